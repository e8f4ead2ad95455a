/** ESLint's recommended rules, plus type-aware rules for the pages and the client. */
import js from "@eslint/js";
import { defineConfig } from "eslint/config";
import globals from "globals";
import tseslint from "typescript-eslint";

export default defineConfig(
  js.configs.recommended,
  {
    linterOptions: { reportUnusedDisableDirectives: "error" },
    rules: { eqeqeq: "error" },
  },
  { files: ["**/tests/**/*.js"], languageOptions: { globals: globals.browser } },
  { files: ["examples/*/page/*.js"], languageOptions: { globals: globals.browser } },
  { files: ["scripts/**/*.js", "benches/**/*.js", "client/npm/{node,routing}.js"], languageOptions: { globals: globals.node } },
  { files: ["benches/peers/**/*.js"], languageOptions: { globals: { Bun: "readonly" } } },
  {
    files: ["web/**/*.js", "apps/web/**/*.js", "client/npm/space*.js"],
    plugins: { typescript: tseslint.plugin },
    languageOptions: {
      globals: globals.browser,
      parser: tseslint.parser,
      parserOptions: { project: "scripts/lint.d/tsconfig.json", tsconfigRootDir: process.cwd() },
    },
    rules: {
      "typescript/await-thenable": "error",
      "typescript/no-array-delete": "error",
      "typescript/no-base-to-string": "error",
      "typescript/no-floating-promises": "error",
      "typescript/no-for-in-array": "error",
      // Listeners may be async: they display their own errors.
      "typescript/no-misused-promises": ["error", { checksVoidReturn: false }],
      "typescript/no-unnecessary-type-assertion": "error",
      "typescript/only-throw-error": "error",
      "typescript/restrict-plus-operands": "error",
      "typescript/unbound-method": "error",
    },
  },
);
