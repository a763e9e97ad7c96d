// Writes rows as CSV or JSON Lines, by the rules of `vicinal export`.

import { compact, JsonText, stringify } from "../lib/json.js";

/** @typedef {{ names: string[], types: Types, pages: AsyncIterable<Record<string, unknown>[]> }} Table */

/** A reader that expects another separator does not heed the quotes, and may cut after any of these. */
const AFTER_CUT = /(?<=[,;\t\n\r\v\f\x85\u2028\u2029])/;
const FORMULA = /^[\s\p{Cc}"]*[-=+@＝＋－＠]/u;
/** Between two commas this is only a number, so vectors can stay as they are. */
const NEGATIVE_ITEM = /^ *-\d+(\.\d*)?(e[-+]?\d+)?[\]},]*$/i;

/** Answers have 64-bit integers as texts, and documents may have line ends. @param {unknown} value @param {string} [type] */
export function exact(value, type) {
  if (value instanceof JsonText) return new JsonText(compact(value.text));
  return value && type?.includes("int64") ? new JsonText(stringify(value).replaceAll('"', "")) : (value ?? null);
}

/** Puts an apostrophe wherever a cell could begin with a formula. @param {string} text */
function disarmed(text) {
  const cells = text.split(AFTER_CUT).map((cell, at, all) => {
    const isFormula = FORMULA.test(cell) || (at === 0 && /^ *[\t\r]/.test(cell));
    return isFormula && !(all[at - 1]?.endsWith(",") && NEGATIVE_ITEM.test(cell)) ? `'${cell}` : cell;
  });
  return cells.join("");
}

/** @param {unknown[]} values @param {string} format */
function csvLine(values, format) {
  const fields = values.map((value, at) => {
    if (value === null) return "";
    const text = typeof value === "string" ? value : stringify(value);
    // To a reader that does not cut at commas, a negative id would make a formula of the line.
    const beginsFormula = format === "sheet" && at === 0 && text.startsWith("-");
    if (typeof value !== "string" && !/[",]/.test(text) && !beginsFormula) return text;
    return `"${(format === "sheet" ? disarmed(text) : text).replaceAll('"', '""')}"`;
  });
  return `${fields.join(",")}\r\n`;
}

/** By the space before its colon, `vicinal import` keeps a JSON column whole. @param {unknown[]} values @param {Table} table */
function jsonLine(values, { names, types }) {
  const members = names.map((name, at) => `${stringify(name)}${types[name] === "json" ? " :" : ":"}${stringify(values[at])}`);
  return `{${members.join(",")}}\n`;
}

/** @param {Table} table @param {string} format csv, jsonl, or sheet for CSV without formulas */
export async function linesFile(table, format) {
  const { names, types, pages } = table;
  const line = (/** @type {unknown[]} */ values) => (format === "jsonl" ? jsonLine(values, table) : csvLine(values, format));
  // Each page becomes a blob, which the browser may move to its disk. Excel needs the mark to read UTF-8.
  const parts = format === "jsonl" ? [] : [new Blob([format === "sheet" ? "\ufeff" : "", line(names)])];
  for await (const rows of pages) {
    parts.push(new Blob([rows.map((row) => line(names.map((name) => exact(row[name], types[name])))).join("")]));
  }
  return new Blob(parts);
}
