// Downloads begin no formula, and keep their values. This needs no browser.

import assert from "node:assert/strict";
import { gzipSync, inflateRawSync } from "node:zlib";
import { linesFile } from "../../crates/http/console/files/lines.js";
import { workbookFile } from "../../crates/http/console/files/workbook.js";
import { JsonText } from "../../crates/http/console/lib/json.js";

/** @param {Types} types @param {Record<string, unknown>[][]} all */
function table(types, ...all) {
  async function* pages() {
    yield* all;
  }
  return { names: Object.keys(types), types, pages: pages() };
}

/** Finds a workbook's sheet by the archive's directory, and checks its checksum. @param {Buffer} zip */
export function sheetOf(zip) {
  const name = "xl/worksheets/sheet1.xml";
  const entry = zip.indexOf(name, zip.readUInt32LE(zip.length - 6)) - 46;
  const start = zip.readUInt32LE(entry + 42) + 30 + name.length;
  const sheet = inflateRawSync(zip.subarray(start, start + zip.readUInt32LE(entry + 20)));
  assert.equal(zip.readUInt32LE(entry + 16), gzipSync(sheet).subarray(-8).readUInt32LE());
  assert.equal(zip.readUInt32LE(entry + 24), sheet.length);
  return sheet.toString();
}

/** @type {Record<string, () => Promise<void>>} */
export const downloadChecks = {
  async "no cut of the CSV for a spreadsheet begins a formula"() {
    const signs = ["", ...',;\t\r\n" =+-@a'];
    const longer = (/** @type {string[]} */ texts) => texts.flatMap((text) => signs.map((sign) => text + sign));
    const rows = longer(longer(longer(signs))).map((text) => ({ id: "-1", text, list: [text] }));
    const csv = await (await linesFile(table({ id: "int64", text: "string", list: "array<string>" }, rows), "sheet")).text();
    assert.equal(/[,;\t\r\n][" ]*[-=+@].*/.exec(csv)?.[0], undefined);
  },

  async "only the CSV for a spreadsheet gets apostrophes, and none in numbers"() {
    const types = { id: "int64", text: "string", count: "int64", list: "array<float64>" };
    const rows = [{ id: "1", text: "note;=1+1,-1+1;end", count: "-7", list: [-1, -1e-7, -2] }];
    const line = async (/** @type {string} */ format) => (await (await linesFile(table(types, rows), format)).text()).split("\r\n")[1];
    assert.equal(await line("sheet"), `1,"note;'=1+1,'-1+1;end",-7,"[-1,-1e-7,-2]"`);
    assert.equal(await line("csv"), '1,"note;=1+1,-1+1;end",-7,"[-1,-1e-7,-2]"');
  },

  async "JSON Lines mark their JSON columns"() {
    const rows = [{ id: "1", fields: new JsonText('{"a":\n1}') }, { id: "2" }];
    const file = await linesFile(table({ id: "int64", fields: "json" }, rows), "jsonl");
    assert.equal(await file.text(), '{"id":1,"fields" :{"a":1}}\n{"id":2,"fields" :null}\n');
  },

  async "a workbook has typed cells"() {
    const text = (/** @type {string} */ xml) => ` s="1" t="inlineStr"><is><t xml:space="preserve">${xml}</t></is>`;
    /** @type {[string, unknown, string | undefined][]} */
    const cases = [
      ["string", "01234", text("01234")],
      ["string", "=1<&>\r\n_x0041\x01_x9_ a_x1.png", text("=1&lt;&amp;&gt;&#13;\n_x005F_x0041_x0001__x005F_x9_ a_x1.png")],
      ["string", "ä".repeat(32_767), text("ä".repeat(32_767))],
      ["string", null, undefined],
      ["int64", "1152921504606846977", text("1152921504606846977")],
      ["int64", "-999999999999999", ' s="2"><v>-999999999999999</v>'],
      ["float32", 0.1, "><v>0.1</v>"],
      ["bool", false, ' t="b"><v>0</v>'],
      ["json", new JsonText("1.50"), text("1.50")],
      ["array<int64>", ["9007199254740993"], text("[9007199254740993]")],
    ];
    for (const [type, value, expected] of cases) {
      const file = await workbookFile(table({ id: "int64", value: type }, [{ id: "0" }], [{ id: "1", value }]));
      assert.equal(/<c r="B3"(.*)<\/c>/s.exec(sheetOf(Buffer.from(await file.arrayBuffer())))?.[1], expected);
    }
  },

  async "a workbook may have a column that is named like a member of every object"() {
    const file = await workbookFile(table({ constructor: "string" }, [{ constructor: "Lotus" }]));
    assert.match(sheetOf(Buffer.from(await file.arrayBuffer())), />constructor<.*>Lotus</s);
  },

  async "what a sheet cannot hold is refused"() {
    const types = { id: "int64", text: "string" };
    await assert.rejects(workbookFile(table(types, [{ id: "7", text: "😀".repeat(16_384) }])), /text of row 7 has 32,768 letters/);
    await assert.rejects(workbookFile(table(types, [{}], Array(1_048_575).fill({}))), /holds 1,048,575 rows/);
    await assert.rejects(workbookFile({ ...table(types), names: Array(16_385).fill("a") }), /holds 16,384 columns/);
  },
};
