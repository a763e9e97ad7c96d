// Rows of CSV. Unlike Papa Parse, this tells "" from a missing value, takes mixed line ends and knows each row's line.

import { ROW_LETTERS_MAX } from "./text.js";

/** @typedef {{ line: number, fields: (string | null)[], fault?: string }} Fields */
/** @typedef {{ separator: string, namesLine: number, names: string[] }} Layout `namesLine` is 0 without names */

export const SEPARATORS = { "\t": "tab", ";": "semicolon", ",": "comma", "|": "vertical bar" };

/** Cuts text into rows, wherever its pieces end. */
class Cutter {
  line = 1;
  rest = "";

  /** @param {string} separator */
  constructor(separator) {
    this.separator = separator;
    this.fieldEnd = new RegExp(`[${separator}\r\n]|$`, "g");
  }

  /** @param {string} [piece] none at the end @returns {Generator<Fields>} */
  *cut(piece) {
    const text = this.rest + (piece ?? "\n");
    let from = 0;
    for (let row; (row = this.rowAt(text, from)); ) {
      // The next piece may begin with the second half of a line end.
      if (row.to === text.length && text.endsWith("\r")) break;
      if (row.fields.some(Boolean)) yield { line: this.line, fields: row.fields, fault: row.fault };
      this.line += text.slice(from, row.to).match(/\r*\n|\r/g)?.length ?? 0;
      from = row.to;
    }
    this.rest = text.slice(from);
    if (this.rest.length > (piece === undefined ? 0 : ROW_LETTERS_MAX)) {
      throw new Error(`The row on line ${this.line} does not end. Close its quote, and write a quote within quotes twice.`);
    }
  }

  /** @param {string} text @param {number} at @returns the row, if it is complete */
  rowAt(text, at) {
    const fields = [];
    for (let fault; ; ) {
      while (text[at] === " ") at += 1;
      let close = at;
      if (text[at] === '"') {
        while ((close = text.indexOf('"', close + 1)) >= 0 && text[close + 1] === '"') close += 1;
        if (close < 0) return undefined;
      }
      this.fieldEnd.lastIndex = close;
      const end = this.fieldEnd.exec(text)?.index ?? text.length;
      if (end === text.length) return undefined;
      const raw = text.slice(at, end).trim();
      if (close > at && raw.length === close + 1 - at) fields.push(raw.slice(1, -1).replaceAll('""', '"'));
      else {
        if (close > at && (/[\r\n]|\\"/.test(raw) || raw.includes(this.separator))) fault = "a value goes on behind its closing quote; write a quote within quotes twice";
        fields.push(raw === "" || raw === "\\N" || raw === "\x1a" ? null : raw);
      }
      at = end + 1;
      if (text[end] !== this.separator) return { fields, fault, to: at + Number(text.startsWith("\r\n", end)) };
    }
  }
}

/** How well a separator makes a table of the first rows. @param {string} head @param {string} separator */
function tryOut(head, separator) {
  const rows = [];
  for (const row of new Cutter(separator).cut(`${head}\n`)) if (rows.push(row) === 200) break;
  if (/^"?sep=/i.test(head)) rows.shift();
  const filled = (/** @type {Fields} */ { fields }) => fields.filter(Boolean).length;
  const usual = rows.map(filled).sort((a, b) => a - b)[rows.length >> 1];
  // A title above the table fills few fields, and a line of names has no figures.
  const wide = rows.filter((row) => filled(row) > usual / 2 || (!row.fields[0] && usual === 2));
  const first = wide.slice(0, 5).find((row) => filled(row) + Number(!row.fields[0]) >= usual && isNames(row) && isAbove(wide, row)) ?? wide[0];
  const width = first?.fields.length ?? 0;
  const even = rows.filter((row) => !row.fault && row.fields.length > 1 && row.fields.length <= width).length;
  // One word above sentences is the name of the only column.
  const isProse = separator === "," && /^\w+\r?\n.*, /.test(head);
  const fit = usual > 1 ? even / rows.length + Number(isNames(first) && first === wide[0]) / 4 - rows.indexOf(first) / 1000 : Number(width > 1) / 100;
  return { separator, rows, first, score: isProse ? 0 : fit };
}

/** Whether only remarks stand above a row. @param {Fields[]} rows @param {Fields} row */
const isAbove = (rows, row) => rows.every(({ line, fields }) => line >= row.line || /^#|:/.test(fields[0] ?? "") || !isNames({ line, fields }));

/** Years, and the numbers that pandas gives to columns, may be names, but not the first one. @param {Fields} row */
const isNames = ({ fields }) => !fields.some((field, at) => field && /^([-+]?\d[\d.,:/ -]*$|\[[-\d ]|https?:)/.test(field) && !(at && /^\d+$/.test(field)));

/** @param {string} head @param {Reading} reading @returns {Layout} */
export function layoutOf(head, reading) {
  const given = reading.separator || /^"?sep=([,;|\t])/i.exec(head)?.[1];
  const tries = (given ? [given] : Object.keys(SEPARATORS)).map((separator) => tryOut(head, separator));
  const { separator, rows, first } = tries.sort((a, b) => b.score - a.score)[0];
  const namesLine = reading.namesLine ? Number(reading.namesLine) : first && isNames(first) ? first.line : 0;
  const named = rows.find(({ line }) => line === namesLine);
  if (namesLine && !named) throw new Error(`Line ${namesLine} has no names. Give another line, or 0 for none.`);
  /** @type {Set<string>} */
  const names = new Set();
  (named ?? first)?.fields.forEach((field, at) => {
    let name = (named && field?.trim()) || `column${at + 1}`;
    while (names.has(name)) name += `_${at + 1}`;
    names.add(name);
  });
  return { separator, namesLine, names: [...names] };
}

/** @param {AsyncIterable<string>} pieces @param {Layout} layout @returns {AsyncGenerator<FileRow>} */
export async function* csvRows(pieces, { separator, namesLine, names }) {
  const cutter = new Cutter(separator);
  /** @param {string} [piece] */
  function* rows(piece) {
    for (let { line, fields, fault } of cutter.cut(piece)) {
      if (line <= namesLine) continue;
      if (fields.slice(names.length).some(Boolean)) fault ??= `it has ${fields.length} values for ${names.length} columns; put a value that holds the separator in quotes`;
      if (names.length > 1 && names.every((name, at) => name === fields[at])) fault = "it repeats the names of the columns";
      if (names.length > 2 && fields.length === 1) fault ??= `it has one value for ${names.length} columns`;
      yield { line, fault, cells: new Map(names.map((name, at) => [name, fields[at] ?? null])) };
    }
  }
  for await (const piece of pieces) yield* rows(piece);
  yield* rows();
}
