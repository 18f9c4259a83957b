// The rules for every JavaScript file of the repository. Paths start at its root, where .ci/scripts runs.
import js from "@eslint/js";
import { defineConfig, globalIgnores } from "eslint/config";
import globals from "globals";

export default defineConfig(
  globalIgnores(["build/", "bin/"]),
  js.configs.recommended,
  { files: ["server/console/**/*.js"], rules: { "max-len": ["error", 110] } },
  {
    languageOptions: { globals: globals.browser },
    linterOptions: { reportUnusedDisableDirectives: "error" },
  },
);
