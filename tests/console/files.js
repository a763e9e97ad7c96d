// Files as people save them give the same rows, or a message with cause and way out. This needs no browser.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { gzipSync } from "node:zlib";
import { csvRows } from "../../crates/http/console/files/csv.js";
import { languageOf } from "../../crates/http/console/files/language.js";
import { objectRows } from "../../crates/http/console/files/objects.js";
import { checkPlan, planNew, rowOf } from "../../crates/http/console/files/plan.js";
import { survey } from "../../crates/http/console/files/survey.js";
import { stringify } from "../../crates/http/console/lib/json.js";

const CSV = 'title,price,sold,zip\n"Café ""Nord""",1234.5,2024-01-31,01234\ndesk,,2024-02-01,99999\n';
const ROWS = '[{"title":"Café \\"Nord\\"","price":1234.5,"sold":"2024-01-31","zip":"01234"},{"title":"desk","price":null,"sold":"2024-02-01","zip":"99999"}]';

/** The rows as they would be sent. @param {string | Buffer} content @param {Reading} [reading] */
async function read(content, reading = {}) {
  const found = await survey(new File([Uint8Array.from(Buffer.from(content))], "file"), reading);
  const columns = planNew(found.columns);
  checkPlan(columns);
  const rows = [];
  for await (const row of found.read()) rows.push(rowOf(row, columns));
  return stringify(rows);
}

/** @type {Record<string, () => Promise<void>>} */
export const checks = {
  async "small words show a language, unless they are few or mixed"() {
    const [english, german] = ["The lamp with a shade for the desk", "Die Lampe mit Schirm ist aus Messing"];
    const texts = [[english], [german], ["Une lampe avec du laiton pour le bureau"], [english, german], ["Lamp for desks"], []];
    assert.deepEqual(texts.map(languageOf), ["english", "german", "french", "none", "none", "none"]);
  },

  async "encodings, separators and spellings give the same rows"() {
    const files = [
      CSV, CSV.trim(), `\ufeff${CSV}`, gzipSync(CSV), Buffer.from(CSV, "latin1"), Buffer.from(`\ufeff${CSV}`, "utf16le"), Buffer.from(CSV, "utf16le").swap16(),
      ...["\r\n", "\r", "\n\n,,,\n", ",\n"].map((end) => CSV.replaceAll("\n", end)),
      ...[";", "\t", "|", " , "].map((separator) => CSV.replaceAll(",", separator)),
      ...["sep=,\n", "Prices, spring\n\n", "Prices,,,\n"].map((title) => title + CSV),
      ...['"1,234.5"', '"1.234,5"', "$1234.5", "1'234.5"].map((price) => CSV.replace("1234.5", price)),
      ...[["31.01.2024", "01.02.2024"], ["1/31/2024", "2/1/2024"], ["31 Jan 2024", '"February 1, 2024"']].map(([a, b]) => CSV.replace("2024-01-31", a).replace("2024-02-01", b)),
      CSV.replace(",,", ",N/A,"), ROWS, ROWS.replace("null", "NaN"), ROWS.slice(1, -1).replace("},", "}\r\n"), JSON.stringify({ page: {}, rows: JSON.parse(ROWS), next: { a: "}" } }, null, 2),
    ];
    for (const file of files) assert.equal(await read(file), ROWS, String(file));
  },

  async "separators, decimal marks and dates are guessed as the command guesses them"() {
    /** @typedef {{ type: string, values: unknown[] }} Column */
    /** @type {(Column & { file: string, doubt?: true, console?: Column })[]} */
    const cases = JSON.parse(readFileSync(new URL("../data/tables.json", import.meta.url), "utf8"));
    for (const { file, doubt, console: own, ...column } of cases) {
      if (doubt) {
        await assert.rejects(read(file), / or .*Choose/, file);
        continue;
      }
      const { columns: [{ type }] } = await survey(new File([file], "file"), {});
      const values = JSON.parse(await read(file)).map((/** @type {{ it: unknown }} */ row) => row.it);
      assert.deepEqual({ type, values }, own ?? column, file);
    }
  },

  async "values keep their digits, and texts stay texts"() {
    for (const [file, rows] of [
      ['a,b,c,d\n9007199254740993,18446744073709551616,"",NULL', '[{"a":9007199254740993,"b":"18446744073709551616","c":"","d":"NULL"}]'],
      ['{"a": {"n":9007199254740993}, "b": "7", "c": 1.250}', '[{"a":{"n":9007199254740993},"b":"7","c":1.250}]'],
      ["Größe;ok;tags;vector\n5\" nail;TRUE;['a', 'b'];[1. 2.]", '[{"Grosse":"5\\" nail","ok":true,"tags":["a","b"],"vector":[1,2]}]'],
      ["a,b\n19€99,-$5", '[{"a":"19€99","b":-5}]'],
      ["1,lamp\n2,desk", '[{"column1":1,"column2":"lamp"},{"column1":2,"column2":"desk"}]'],
      ["text\nred, and warm\ncold, blue", '[{"text":"red, and warm"},{"text":"cold, blue"}]'],
    ]) assert.equal(await read(file), rows);
  },

  async "what is in doubt or damaged is named"() {
    /** @type {[string | Buffer, RegExp][]} */
    const cases = [
      ["a;b\nx;1.234", /1.234 on line 2 can be 1.234 or 1234. Choose the decimal mark/],
      ["a,b\nx,01/02/2024", /2024-02-01 or 2024-01-02. Choose the order/],
      ['a,b\nx,y\nx,"y\nz,z', /line 3 does not end/],
      ["a,b\nx,y\nx,y\nx,y,z", /3 values for 2 columns/],
      [ROWS.slice(0, -1), /does not end/],
      [gzipSync(CSV).subarray(0, 60), /damaged/],
      ["PAR1\x15", /vicinal import/],
      ["PK\x03\x04", /Save the sheet as CSV/],
      ["", /no rows/],
    ];
    for (const [file, message] of cases) await assert.rejects(read(file), message);
    assert.equal(await read("a;b\n1.234;01/02/2024", { mark: ",", order: "day" }), '[{"a":1234,"b":"2024-02-01"}]');
  },

  async "rows and their lines do not depend on where pieces end"() {
    async function* letters(/** @type {string} */ text) {
      yield* text;
    }
    const csv = csvRows(letters('a\r\n"x""\r\n}"\r\nz'), { separator: ",", namesLine: 1, names: ["a"] });
    for (const rows of [csv, objectRows(letters('[\n{"a": "x\\"\\r\\n}"},\n\n{"a": "z"}]'), 0)]) {
      const found = [];
      for await (const { line, cells } of rows) found.push([line, cells.get("a")]);
      assert.deepEqual(found, [[2, 'x"\r\n}'], [4, "z"]]);
    }
  },

  async "the last row decides a type too, and the first comes before the file is read"() {
    const file = new File(["a,b\n", `${"x".repeat(1000)},1\n`.repeat(4000), "x,0.5"], "large.csv");
    const found = await survey(file, {});
    assert.deepEqual([found.rows, found.columns[1].type], [4001, "float64"]);
    let bytes = Infinity;
    await found.read((read) => (bytes = read)).next();
    assert(bytes < file.size / 4, `${bytes} bytes are read`);
  },
};
