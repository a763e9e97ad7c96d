// JSON with exact integers. `JSON.stringify` refuses a bigint, and writes NaN as null.

import { invalid } from "./errors.js";
import { timeJson } from "./times.js";

/** Twice the depth that the server takes, so that only a circle gets here. */
const DEPTH_MAX = 256;

/** JSON that is written already. */
export class Verbatim {
  constructor(readonly text: string) {}
}

/** Writes a value as JSON. A failure names the place, beginning with `root`. */
export function stringify(value: unknown, root = ""): string {
  return write(value, [root]);
}

type Place = (string | number)[];

function write(value: unknown, place: Place): string {
  switch (typeof value) {
    case "string":
      return JSON.stringify(value);
    case "bigint":
    case "boolean":
      return String(value);
    case "number":
      if (!Number.isFinite(value)) refuse(place, `it is ${value}; give a finite number`);
      // Its digits would spell another integer.
      return Math.abs(value) > Number.MAX_SAFE_INTEGER ? value.toExponential() : String(value);
    case "object":
      return value === null ? "null" : writeObject(value, place);
    default:
      return refuse(place, `JSON has no ${typeof value}`);
  }
}

function writeObject(value: object, place: Place): string {
  if (value instanceof Verbatim) return value.text;
  if (place.length > DEPTH_MAX) refuse(place.slice(0, 4), "it contains itself, or is too deep");
  if (value instanceof Date) return timeJson(value) ?? refuse(place, "it is an invalid Date");
  const inner = (item: unknown, key: string | number) => {
    place.push(key);
    const text = write(item, place);
    place.pop();
    return text;
  };
  if (Array.isArray(value) && value.length > 0 && isAllFinite(value)) return JSON.stringify(value);
  if (!(value instanceof Map)) {
    const { toJSON } = value as { toJSON?: unknown };
    if (typeof toJSON === "function" && toJSON !== plainJson && !ArrayBuffer.isView(value)) {
      return inner(toJSON.call(value), "toJSON()");
    }
    if (Symbol.iterator in value) {
      return `[${Array.from(value as Iterable<unknown>, inner).join(",")}]`;
    }
    const kind = Object.prototype.toString.call(value).slice(8, -1);
    if (kind === "Promise") refuse(place, "it is a Promise; await it");
    if (kind !== "Object") refuse(place, `JSON has no ${kind}`);
  }
  const members: string[] = [];
  for (const [key, item] of value instanceof Map ? value : Object.entries(value)) {
    if (item !== undefined) members.push(`${JSON.stringify(`${key}`)}:${inner(item, `${key}`)}`);
  }
  return `{${members.join(",")}}`;
}

/** Unlike `every`, the loop also sees the holes of an array. */
function isAllFinite(items: unknown[]): boolean {
  for (const item of items) if (!Number.isFinite(item)) return false;
  return true;
}

function refuse(place: Place, why: string): never {
  const path = place.map((key) => (typeof key === "number" ? `[${key}]` : key && `.${key}`));
  throw invalid(`${path.join("").replace(/^\./, "")}: ${why}`);
}

/** Lets `JSON.stringify` write a vector as an array, and the bigints of a document as texts. */
export function serializable<T>(value: T): T {
  if (typeof value !== "object" || value === null) return value;
  const items = ArrayBuffer.isView(value) ? undefined : Object.values(value).map(serializable);
  const isPlain = items?.every((item) => typeof item !== "bigint") || "toJSON" in value;
  return isPlain ? value : Object.defineProperty(value, "toJSON", { value: plainJson });
}

function plainJson(this: object): unknown {
  const plain = (item: unknown) => (typeof item === "bigint" ? String(item) : item);
  if (Symbol.iterator in this) return Array.from(this as Iterable<unknown>, plain);
  return Object.fromEntries(Object.entries(this).map(([key, item]) => [key, plain(item)]));
}

/** Like `JSON.parse`, but an integer that a number would round becomes a bigint. */
export function parseExactly(text: string): unknown {
  if (!/[:,[]\s*-?\d{16}/.test(text)) return JSON.parse(text);
  // Such integers are wrapped in strings, behind a mark that no string of the text has.
  let mark = "bigint";
  while (text.includes(mark)) mark += Math.random().toString(36).slice(2);
  const parts: string[] = [];
  const token = /"|-?\d[\d.eE+-]*/g;
  let copied = 0;
  for (let found = token.exec(text); found; found = token.exec(text)) {
    const [word] = found;
    if (word === '"') {
      token.lastIndex = stringEnd(text, token.lastIndex);
    } else if (/^-?\d{16,}$/.test(word) && !Number.isSafeInteger(Number(word))) {
      parts.push(text.slice(copied, found.index), `"${mark}${word}"`);
      copied = token.lastIndex;
    }
  }
  return JSON.parse(parts.join("") + text.slice(copied), (_, value: unknown) =>
    typeof value === "string" && value.startsWith(mark) ? BigInt(value.slice(mark.length)) : value,
  );
}

/** The place behind a closing quote. A pattern for strings would overflow on megabytes of escapes. */
function stringEnd(text: string, start: number): number {
  let at = start;
  while (at < text.length && text[at] !== '"') at += text[at] === "\\" ? 2 : 1;
  return at + 1;
}
