// Lints for the console and its tests. Paths are from the root of the tree.

import js from "@eslint/js";
import globals from "globals";

const AS_TEXT = "Stored text is always shown as text.";
const MARKUP = "/innerHTML|outerHTML|insertAdjacentHTML|dangerouslySetInnerHTML|srcdoc|DOMParser|ContextualFragment/";

export default [
  { ignores: ["**/vendor/", "**/node_modules/"] },
  js.configs.recommended,
  {
    languageOptions: { globals: globals.browser },
    rules: {
      eqeqeq: "error",
      "no-eval": "error",
      "no-implied-eval": "error",
      "no-new-func": "error",
      "no-var": "error",
      "prefer-const": ["error", { destructuring: "all" }],
      "max-lines": ["error", 400],
    },
  },
  {
    files: ["crates/http/console/**"],
    rules: {
      "no-restricted-syntax": [
        "error",
        { selector: `Identifier[name=${MARKUP}]`, message: AS_TEXT },
        { selector: `TemplateElement[value.raw=${MARKUP}]`, message: AS_TEXT },
      ],
    },
  },
  { files: ["tests/console/**"], languageOptions: { globals: globals.node } },
];
