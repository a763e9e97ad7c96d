// A first pass over all rows of a file. It finds the layout, and the type of each column.

import { JsonText } from "../lib/json.js";
import { BOOL, CURRENCY, dateOf, listOf, MISSING, numberOf, parsed, textIn } from "./cells.js";
import { csvRows, layoutOf } from "./csv.js";
import { innerList, objectRows } from "./objects.js";
import { EncodingError, encodingOf, headOf, piecesOf } from "./text.js";

/** @typedef {Awaited<ReturnType<typeof surveyAs>>} Survey */
/** @typedef {ReturnType<Seen["guess"]>} Guess */
/** @typedef {{ signal?: AbortSignal, onBytes?: (bytes: number) => void }} Watch */

/** Those of a collection, and its id. */
const COLUMNS_MAX = 257;

/** So many first values show whether a column can be the id. The load reports later repeats. */
const IDS_COMPARED = 100_000;
const ID_NAME = /^(_?ids?|pk|uuid|sku|(doc|product|item)[_ ]?id)$/i;

/** What values say about two ways to read them, such as the two decimal marks. */
class Ways {
  /** Those that some value needs. @type {Set<string>} */
  needed = new Set();
  /** The first value that both read, with different results. */
  doubt = "";

  /** @param {typeof numberOf} read @param {string[]} ways */
  constructor(read, ways) {
    this.read = read;
    this.ways = ways;
  }

  /** @param {string} text @param {number} line */
  see(text, line) {
    const [one, other] = this.ways.map((way) => this.read(text, way));
    if (!one !== !other) this.needed.add(this.ways[one ? 0 : 1]);
    else if (one !== other) this.doubt ||= `${text} on line ${line} can be ${one} or ${other}`;
    return [one, other];
  }
}

/** @template T @param {Iterable<T>} items */
const only = (items) => (new Set(items).size === 1 ? [...items][0] : undefined);

/** What the values of one column have shown. */
class Seen {
  /** @type {Map<string, { rows: number, first: string }>} */
  kinds = new Map();
  marks = new Ways(numberOf, [".", ","]);
  orders = new Ways(dateOf, ["day", "month"]);
  /** The marks by which some number has a fraction. @type {Set<string>} */
  fractions = new Set();
  /** @type {Set<string>} */
  currencies = new Set();
  /** How many lists of numbers have each length. @type {Map<number, number>} */
  lengths = new Map();
  /** @type {Set<string>} */
  ids = new Set();
  /** @type {string[]} */
  examples = [];
  filled = 0;

  /** @param {string} name @param {boolean} isJson */
  constructor(name, isJson) {
    this.name = name;
    this.isJson = isJson;
    this.mayBeId = ID_NAME.test(name);
    this.isVectorName = /embed|(^|_)(emb|vec)($|_)|vector/i.test(name);
  }

  /** @param {string | JsonText} cell @param {number} line */
  see(cell, line) {
    const text = textIn(cell).trim();
    if (text && this.examples.length < 3) this.examples.push(text.slice(0, 100));
    if (MISSING.test(text)) return;
    // A copy, since a slice would keep its whole piece of the file alive.
    if (++this.filled <= IDS_COMPARED && this.mayBeId) this.ids.add(JSON.stringify(text));
    const kind = cell instanceof JsonText && /^[-\d]/.test(text) ? this.numberKind([text, text]) : this.kindOf(text, line, this.isJson && typeof cell === "string");
    const seen = this.kinds.get(kind) ?? { rows: 0, first: `line ${line} has "${text.slice(0, 40)}"` };
    seen.rows += 1;
    this.kinds.set(kind, seen);
  }

  /** @param {(string | undefined)[]} numbers one value by each mark */
  numberKind(numbers) {
    for (const [at, number = "0"] of numbers.entries()) {
      // Frames write the id 1 as 1.0.
      if (this.mayBeId && /^\d{1,15}\.0$/.test(number)) continue;
      if (/[.e]/i.test(number)) this.fractions.add(this.marks.ways[at]);
      else if (number.length > 18 && BigInt.asIntN(64, BigInt(number)) !== BigInt(number)) return "string";
    }
    return "number";
  }

  /** @param {string} text @param {number} line @param {boolean} isText JSON says that it is one */
  kindOf(text, line, isText) {
    if (text.length < 50) {
      const numbers = this.marks.see(text, line);
      if (numbers.some(Boolean)) {
        // Postal codes, telephone numbers and codes such as 12E3 would lose something.
        if (isText || /^(0\d|\+[\d ]{7,}$|\d+e\d+$)/i.test(text)) return "string";
        this.currencies.add(CURRENCY.exec(text)?.[0].trim() ?? "");
        return this.numberKind(numbers);
      }
      if (this.orders.see(text, line).some(Boolean)) return "timestamp";
      if (BOOL.test(text) && !isText) return "bool";
    }
    if (!this.isVectorName && (isText || !/^[[{]/.test(text))) return /^(https?:\/\/|data:)\S+$/.test(text) ? "link" : "string";
    const list = listOf(text);
    if (list?.length === 0) return "empty";
    if (list?.every((item) => typeof item === "string")) return "array<string>";
    if (!list?.every((item) => typeof item === "number")) return parsed(text) === undefined ? "string" : "json";
    this.lengths.set(list.length, (this.lengths.get(list.length) ?? 0) + 1);
    if (/[.e]/i.test(text)) this.fractions.add("list");
    return "numbers";
  }

  /** @param {number} rows @param {Spelling} chosen by the user @param {Spelling} usual in this file */
  guess(rows, chosen, usual) {
    const mark = chosen.mark || only(this.marks.needed) || usual.mark;
    const order = chosen.order || only(this.orders.needed) || usual.order;
    const kinds = [...this.kinds].sort((a, b) => b[1].rows - a[1].rows);
    const isNested = kinds.length > 0 && kinds.every(([kind]) => /^(empty|array|numbers|json)/.test(kind));
    const [[kind] = [isNested ? "json" : "string"], other] = kinds.filter(([kind]) => !isNested || kind !== "empty");
    const [[dimension] = [0]] = [...this.lengths].sort((a, b) => b[1] - a[1]);
    const currencies = [...this.currencies].filter(Boolean);
    let [type, note] = [kind, ""];
    if (kind === "numbers" && (this.isVectorName || (dimension >= 16 && this.lengths.size === 1 && this.fractions.has("list")))) type = "vector";
    else if (kind === "string" || kind === "link") type = "string";
    else if (other) [type, note] = isNested ? ["json", ""] : ["string", `Text, since ${other[1].first}.`];
    else if (kind === "numbers") type = this.fractions.has("list") ? "array<float64>" : "array<int64>";
    else if (this.marks.needed.size > 1 || this.orders.needed.size > 1 || currencies.length > 1) [type, note] = ["string", "Text, since it mixes decimal marks, currencies or orders of dates."];
    else if (kind === "number") [type, note] = [this.fractions.has(mark ?? ".") ? "float64" : "int64", currencies.map((sign) => `The sign ${sign} is not stored.`).join("")];
    const isId = this.filled === rows && this.ids.size === Math.min(rows, IDS_COMPARED);
    if (/^id$/i.test(this.name) && !isId) note = "Some rows lack or repeat this id.";
    const doubts = { mark: mark ? "" : this.marks.doubt, order: order ? "" : this.orders.doubt };
    const { name, examples, isJson } = this;
    return { name, type, dimension, note, examples, doubts, spelling: { mark, order, isJson }, isId, isLink: kind === "link", isFull: this.filled === rows };
  }
}

/** @param {File} file @param {Reading} reading what the user has chosen @param {Watch} [watch] */
export async function survey(file, reading, watch = {}) {
  const encoding = await encodingOf(file);
  try {
    return await surveyAs(file, { ...reading, encoding: reading.encoding || encoding }, watch);
  } catch (error) {
    if (!(error instanceof EncodingError) || reading.encoding || encoding !== "utf-8") throw error;
    const found = await surveyAs(file, { ...reading, encoding: "windows-1252" }, watch);
    found.notes.push("The file is not in UTF-8, so it is read as windows-1252. If letters look wrong, choose another encoding.");
    return found;
  }
}

/** @param {File} file @param {Reading & { encoding: string }} reading @param {Watch} watch */
async function surveyAs(file, reading, { signal, onBytes }) {
  const head = await headOf(file, reading.encoding);
  const isJson = /^\s*(\[\s*)?\{/.test(head) || /\.(nd)?jsonl?(\.gz)?$/i.test(file.name);
  const layout = isJson ? undefined : layoutOf(head, reading);
  const list = isJson && !/\.(jsonl|ndjson)/i.test(file.name) ? innerList(head) : undefined;
  /** @param {Watch["onBytes"]} [onBytes] */
  const read = (onBytes) => {
    const pieces = piecesOf(file, reading.encoding, onBytes);
    return layout ? csvRows(pieces, layout) : objectRows(pieces, list?.from ?? 0);
  };
  /** @type {Map<string, Seen>} */
  const seen = new Map();
  let [rows, faults, firstFault] = [0, 0, ""];
  for await (const { line, cells, fault } of read(onBytes)) {
    signal?.throwIfAborted();
    rows += 1;
    if (fault && faults++ === 0) firstFault = `Line ${line}: ${fault}.`;
    for (const [name, cell] of fault ? [] : cells) {
      if (!seen.has(name)) seen.set(name, new Seen(name, isJson));
      if (cell !== null) seen.get(name)?.see(cell, line);
    }
    if (seen.size > COLUMNS_MAX) throw new Error(`The file has more than ${COLUMNS_MAX} columns. The command vicinal import can join them into a vector, or leave some out.`);
  }
  if (rows === faults) throw new Error(firstFault || "The file has no rows.");
  const all = [...seen.values()].filter(({ name, examples }) => examples.length || !/^column\d+$/.test(name));
  const marks = all.flatMap(({ kinds, marks }) => (only([...kinds.keys()]) === "number" ? [...marks.needed] : []));
  const usual = { mark: only(marks) ?? (!layout || layout.separator === "," ? "." : undefined) };
  const notes = [
    faults > 0 && `${faults} of ${rows} rows cannot be read, and will be left out. ${firstFault}`,
    list && `The rows are those under ${list.key}.`,
    layout?.namesLine === 0 && "No line names the columns, so they are numbered.",
    layout && layout.namesLine > 1 && `Line ${layout.namesLine} names the columns. What stands above it is left out.`,
  ].flatMap((note) => note || []);
  return { read, rows, notes, layout, encoding: reading.encoding, columns: all.map((column) => column.guess(rows - faults, reading, usual)) };
}
