// Writes rows as an Excel workbook with typed cells. `xlsx_writer.rs` writes the same, and gives the reasons.

import { counted } from "../lib/format.js";
import { stringify } from "../lib/json.js";
import { exact } from "./lines.js";
import { zipFile } from "./zip.js";

/** @typedef {import("./lines.js").Table} Table */

const ROWS_MAX = 1_048_575;
const COLUMNS_MAX = 16_384;
const CELL_LETTERS_MAX = 32_767;
const SHEET_BYTES_MAX = 4_000_000_000;
/** So many letters are compressed at once. */
const PIECE_LETTERS = 1 << 18;

const FORBIDDEN = String.raw`\x00-\x08\x0b\x0c\x0e-\x1f\ufffe\uffff`;
const ESCAPED = new RegExp(`[&<>\r${FORBIDDEN}]|_(?=x[0-9a-fA-F]{1,4}[_${FORBIDDEN}])`, "g");
/** @type {Record<string, string>} */
const ENTITIES = { "&": "&amp;", "<": "&lt;", ">": "&gt;", "\r": "&#13;" };

const PROLOGUE = `<?xml version="1.0" encoding="UTF-8" standalone="yes"?>`;
const PACKAGE = "http://schemas.openxmlformats.org/package/2006";
const LINKS = "http://schemas.openxmlformats.org/officeDocument/2006/relationships";
const MAIN = "http://schemas.openxmlformats.org/spreadsheetml/2006/main";
const TYPE = "application/vnd.openxmlformats-officedocument.spreadsheetml";
const PARTS = {
  "[Content_Types].xml": `<Types xmlns="${PACKAGE}/content-types">
<Default Extension="rels" ContentType="application/vnd.openxmlformats-package.relationships+xml"/>
<Override PartName="/xl/workbook.xml" ContentType="${TYPE}.sheet.main+xml"/>
<Override PartName="/xl/styles.xml" ContentType="${TYPE}.styles+xml"/>
<Override PartName="/xl/worksheets/sheet1.xml" ContentType="${TYPE}.worksheet+xml"/>
</Types>`,
  "_rels/.rels": `<Relationships xmlns="${PACKAGE}/relationships">
<Relationship Id="rId1" Type="${LINKS}/officeDocument" Target="xl/workbook.xml"/>
</Relationships>`,
  "xl/_rels/workbook.xml.rels": `<Relationships xmlns="${PACKAGE}/relationships">
<Relationship Id="rId1" Type="${LINKS}/worksheet" Target="worksheets/sheet1.xml"/>
<Relationship Id="rId2" Type="${LINKS}/styles" Target="styles.xml"/>
</Relationships>`,
  "xl/workbook.xml": `<workbook xmlns="${MAIN}" xmlns:r="${LINKS}">
<sheets><sheet name="Rows" sheetId="1" r:id="rId1"/></sheets>
</workbook>`,
  "xl/styles.xml": `<styleSheet xmlns="${MAIN}">
<fonts count="1"><font><sz val="11"/><name val="Calibri"/></font></fonts>
<fills count="2"><fill><patternFill patternType="none"/></fill><fill><patternFill patternType="gray125"/></fill></fills>
<borders count="1"><border/></borders>
<cellStyleXfs count="1"><xf numFmtId="0" fontId="0" fillId="0" borderId="0"/></cellStyleXfs>
<cellXfs count="3">
<xf numFmtId="0" fontId="0" fillId="0" borderId="0" xfId="0"/>
<xf numFmtId="49" fontId="0" fillId="0" borderId="0" xfId="0" applyNumberFormat="1"/>
<xf numFmtId="1" fontId="0" fillId="0" borderId="0" xfId="0" applyNumberFormat="1"/>
</cellXfs>
<cellStyles count="1"><cellStyle name="Normal" xfId="0" builtinId="0"/></cellStyles>
</styleSheet>`,
};
const SHEET_START = `<worksheet xmlns="${MAIN}">
<sheetFormatPr defaultColWidth="22" defaultRowHeight="15"/><sheetData>`;

/** @param {string} text */
const escaped = (text) => text.replace(ESCAPED, (sign) => ENTITIES[sign] ?? `_x${sign.charCodeAt(0).toString(16).toUpperCase().padStart(4, "0")}_`);

/** @param {number} column @returns {string} A for 0, and AA for 26 */
const columnLetters = (column) => (column < 26 ? "" : columnLetters(Math.floor(column / 26) - 1)) + String.fromCharCode(65 + (column % 26));

/** @param {Record<string, unknown>} row @param {number} line from 1 @param {Omit<Table, "pages">} table */
function rowXml(row, line, { names, types }) {
  const cells = names.map((name, column) => {
    const value = exact(row[name], types[name]);
    if (value === null) return "";
    const start = `<c r="${columnLetters(column)}${line}"`;
    const text = typeof value === "string" ? value : stringify(value);
    if (typeof value === "boolean") return `${start} t="b"><v>${Number(value)}</v></c>`;
    if (/^int\d+$/.test(types[name]) && /^-?\d{1,15}$/.test(text)) return `${start} s="2"><v>${text}</v></c>`;
    if (typeof value === "number") return `${start}><v>${text}</v></c>`;
    if (text.length > CELL_LETTERS_MAX) {
      throw new Error(`The column ${name} of row ${row.id} has ${counted(text.length, "letter")}, and a cell holds ${counted(CELL_LETTERS_MAX, "letter")}. Leave that column out, or choose another format.`);
    }
    return `${start} s="1" t="inlineStr"><is><t xml:space="preserve">${escaped(text)}</t></is></c>`;
  });
  return `<row r="${line}">${cells.join("")}</row>`;
}

/** @param {string} limit */
const overfull = (limit) => new Error(`A sheet holds ${limit}, and this one would have more. Download a part, or choose another format.`);

/** @param {Table} table */
async function* sheetXml(table) {
  const { names, pages } = table;
  let piece = PROLOGUE + SHEET_START + rowXml(Object.fromEntries(names.map((name) => [name, name])), 1, { names, types: Object.create(null) });
  let rowCount = 0;
  let bytes = 0;
  for await (const rows of pages) {
    if (rowCount + rows.length > ROWS_MAX) throw overfull(counted(ROWS_MAX, "row"));
    for (const row of rows) {
      rowCount += 1;
      piece += rowXml(row, rowCount + 1, table);
      if (piece.length < PIECE_LETTERS) continue;
      bytes += new TextEncoder().encode(piece).length;
      if (bytes > SHEET_BYTES_MAX) throw overfull(counted(SHEET_BYTES_MAX, "byte"));
      yield piece;
      piece = "";
    }
  }
  yield `${piece}</sheetData></worksheet>`;
}

/** @param {Table} table */
export async function workbookFile(table) {
  if (table.names.length > COLUMNS_MAX) throw overfull(counted(COLUMNS_MAX, "column"));
  const fixed = Object.fromEntries(Object.entries(PARTS).map(([name, xml]) => [name, [PROLOGUE, xml]]));
  return zipFile({ ...fixed, "xl/worksheets/sheet1.xml": sheetXml(table) });
}
