// Rows as a file. Values are spelled as in the files of `vicinal export`.

import { counted } from "../lib/format.js";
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

const FORMATS = [
  ["xlsx", "Excel workbook: texts and long ids stay as they are"],
  ["sheet", "CSV for a spreadsheet: an apostrophe disarms formulas"],
  ["csv", "CSV with exact values"],
  ["jsonl", "JSON Lines"],
];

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
      let done = 0;
      async function* countedPages() {
        for await (const rows of pages(names, signal)) {
          yield rows;
          say(`${counted((done += rows.length), "row")} so far…`);
        }
      }
      const table = { names, types, pages: countedPages() };
      const file = format === "xlsx"
        ? await (await import("../files/workbook.js")).workbookFile(table)
        : await (await import("../files/lines.js")).linesFile(table, format);
      signal.throwIfAborted();
      const href = URL.createObjectURL(new Blob([file], { type: "application/octet-stream" }));
      Object.assign(document.createElement("a"), { href, download: `${name}.${format === "sheet" ? "csv" : format}` }).click();
      setTimeout(() => URL.revokeObjectURL(href), 60_000);
      announce(`The file has ${counted(done, "row")}.`);
    },
  });
}
