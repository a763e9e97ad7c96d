// Rows as a file. Values are spelled as in the files of `vicinal export`.

import { counted } from "../lib/format.js";
import { compact, JsonText, stringify } from "../lib/json.js";
import { html } from "../lib/view.js";
import { Check, Choice } from "./basics.js";
import { announce, ask } from "./dialog.js";

/**
 * @typedef {object} Download
 * @property {string} title
 * @property {string} name of the file, without its ending
 * @property {Types} types
 * @property {string[]} columns those in view
 * @property {(columns: string[], signal: AbortSignal) => AsyncIterable<Record<string, unknown>[]> | Record<string, unknown>[][]} pages
 * @property {string[]} [others] the columns that the user may add
 */

const FORMATS = [["sheet", "CSV for a spreadsheet: an apostrophe disarms formulas"], ["csv", "CSV with exact values"], ["jsonl", "JSON Lines"]];

/** Answers have 64-bit integers as texts, and documents may have line ends. @param {unknown} value @param {string} [type] */
function exact(value, type) {
  if (value instanceof JsonText) return new JsonText(compact(value.text));
  return value && type?.includes("int64") ? new JsonText(stringify(value).replaceAll('"', "")) : (value ?? null);
}

/** @param {unknown} value @param {string} format */
function field(value, format) {
  if (value === null) return "";
  const text = typeof value === "string" ? value : stringify(value);
  if (typeof value !== "string" && !/[",]/.test(text)) return text;
  return `"${format === "sheet" && /^\s*[-=+@\t\r]/.test(text) ? "'" : ""}${text.replaceAll('"', '""')}"`;
}

/** @param {Download} download */
export function askDownload({ title, name, types, columns, pages, others = [] }) {
  ask({
    title,
    body: html`<${Choice} label="Format" name="format" options=${FORMATS} />
      ${others.length > 0 && html`<${Check} label="Also the columns that are not shown: ${others.join(", ")}" name="others" />`}`,
    verb: "Download",
    canStop: true,
    run: async ({ text }, { signal, say }) => {
      const [format, names] = [text("format"), text("others") ? [...columns, ...others] : columns];
      /** @param {unknown[]} values */
      const line = (values) => (format === "jsonl"
        ? `${stringify(Object.fromEntries(names.map((name, at) => [name, values[at]])))}\n`
        : `${values.map((value) => field(value, format)).join(",")}\r\n`);
      // Each page becomes a blob, which the browser may move to its disk. Excel needs the mark to read UTF-8.
      const parts = format === "jsonl" ? [] : [new Blob([format === "sheet" ? "\ufeff" : "", line(names)])];
      let done = 0;
      for await (const rows of pages(names, signal)) {
        parts.push(new Blob([rows.map((row) => line(names.map((name) => exact(row[name], types[name])))).join("")]));
        say(`${counted((done += rows.length), "row")} so far…`);
      }
      const href = URL.createObjectURL(new Blob(parts, { type: "application/octet-stream" }));
      Object.assign(document.createElement("a"), { href, download: `${name}.${format === "jsonl" ? format : "csv"}` }).click();
      setTimeout(() => URL.revokeObjectURL(href), 60_000);
      announce(`The file has ${counted(done, "row")}.`);
    },
  });
}
