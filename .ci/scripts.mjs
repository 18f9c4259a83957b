// Runs eslint and the type check of TypeScript on every JavaScript file of the repository, except for the files in unchecked.
import js from "@eslint/js";
import { ESLint } from "eslint";
import globals from "globals";
import ts from "typescript";

// These files are older than the checks. The list only shrinks. Files that import them get the types that their JSDoc comments state or their code implies.
const unchecked = ["accounts", "api", "audit", "configuration", "device", "doctor", "dom", "events", "explain", "leases", "links", "main", "map", "menu", "names",
  "nodes", "options", "overview", "rehearsal", "reservations", "reservationtable", "search", "subnetforms", "subnets", "table"];

const eslint = new ESLint({ overrideConfigFile: true, overrideConfig: [
  { ignores: ["build/", "bin/", ...unchecked.map((name) => `server/console/static/${name}.js`)] },
  js.configs.recommended,
  { languageOptions: { globals: globals.browser }, linterOptions: { reportUnusedDisableDirectives: "error" } },
] });
const linted = await eslint.lintFiles(".");
ts.sys.write(await (await eslint.loadFormatter()).format(linted));

const files = linted.map((result) => result.filePath);
const program = ts.createProgram(files, { allowJs: true, checkJs: true, strict: true, noEmit: true, skipLibCheck: true, types: [],
  target: ts.ScriptTarget.ES2024, module: ts.ModuleKind.ESNext, moduleResolution: ts.ModuleResolutionKind.Bundler });
const errors = ts.sortAndDeduplicateDiagnostics(files.flatMap((file) => ts.getPreEmitDiagnostics(program, program.getSourceFile(file))));
ts.sys.write(ts.formatDiagnostics(errors, { getCanonicalFileName: (name) => name, getCurrentDirectory: ts.sys.getCurrentDirectory, getNewLine: () => "\n" }));

const problems = errors.length + linted.flatMap((result) => result.messages).length;
ts.sys.write(`files checked: ${files.length}, problems: ${problems}\n`);
ts.sys.exit(problems ? 1 : 0);
