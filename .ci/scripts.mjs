// Runs eslint and the type check of TypeScript on every JavaScript file of the repository.
import js from "@eslint/js";
import { ESLint } from "eslint";
import globals from "globals";
import ts from "typescript";

const eslint = new ESLint({ overrideConfigFile: true, overrideConfig: [
  { ignores: ["build/", "bin/"] },
  js.configs.recommended,
  { files: ["server/console/**/*.js"], rules: { "max-len": ["error", 110] } },
  { languageOptions: { globals: globals.browser }, linterOptions: { reportUnusedDisableDirectives: "error" } },
] });
const linted = await eslint.lintFiles(".");
ts.sys.write(await (await eslint.loadFormatter()).format(linted));

const files = linted.map((result) => result.filePath);
// The second folder has the types of the module that the node generates.
const rootDirs = ["server/console/static", "server/console"].map((dir) => ts.sys.resolvePath(dir));
const program = ts.createProgram([...files, "server/console/test/node.d.ts"], { rootDirs, allowJs: true, checkJs: true, strict: true, noEmit: true, skipLibCheck: true, types: [],
  target: ts.ScriptTarget.ES2024, module: ts.ModuleKind.ESNext, moduleResolution: ts.ModuleResolutionKind.Bundler });
const errors = ts.sortAndDeduplicateDiagnostics(files.flatMap((file) => ts.getPreEmitDiagnostics(program, program.getSourceFile(file))));
ts.sys.write(ts.formatDiagnostics(errors, { getCanonicalFileName: (name) => name, getCurrentDirectory: ts.sys.getCurrentDirectory, getNewLine: () => "\n" }));

const problems = errors.length + linted.flatMap((result) => result.messages).length;
ts.sys.write(`files checked: ${files.length}, problems: ${problems}\n`);
ts.sys.exit(problems ? 1 : 0);
