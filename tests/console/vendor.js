// Makes the console's copies of Preact, htm and marked from the locked packages. With `--write` it
// replaces them, and otherwise it fails if they differ.

import { readFileSync, writeFileSync } from "node:fs";

const COPIES = [
  ["preact.js", "preact", "dist/preact.mjs"],
  ["hooks.js", "preact", "hooks/dist/hooks.mjs"],
  ["htm.js", "htm", "dist/htm.module.js"],
  ["marked.js", "marked", "lib/marked.esm.js"],
];

/** @param {string} path */
const read = (path) => readFileSync(new URL(path, import.meta.url), "utf8");

for (const [name, source, file] of COPIES) {
  const { version, license } = JSON.parse(read(`node_modules/${source}/package.json`));
  const code = read(`node_modules/${source}/${file}`)
    .replace('from"preact"', 'from"./preact.js"')
    .replace(/\/\/# sourceMappingURL=.*/, "");
  const licence = `${source}.LICENSE`;
  const copies = {
    [name]: `/*! ${source} ${version}, ${license}; see ${licence} in the source. */\n${code.trim()}\n`,
    [licence]: read(`node_modules/${source}/LICENSE`),
  };
  for (const [copy, text] of Object.entries(copies)) {
    const path = `../../crates/http/console/vendor/${copy}`;
    if (process.argv.includes("--write")) writeFileSync(new URL(path, import.meta.url), text);
    else if (read(path) !== text) throw new Error(`${copy} differs: run node vendor.js --write`);
  }
}
