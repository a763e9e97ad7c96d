// Ids, vectors and other values: as programs hold them, and as they travel.

import { fromBase64, toBase64 } from "./base64.js";
import { invalid } from "./errors.js";
import { serializable } from "./json.js";
import { timeOf } from "./times.js";

/** Answers have it as `integers` says. A number is whole, and at most 2^53 − 1. */
export type Id = bigint | string | number;

/** How answers have integer ids and `int64`. With "number", those beyond 2^53 − 1 are strings. */
export type Integers = "bigint" | "number" | "string";

/** A document of a `json` column. Integers beyond 2^53 − 1 are bigints. */
export type Json = null | boolean | number | bigint | string | Json[] | { [key: string]: Json };

/** A vector of an answer. A binary one has eight dimensions in each byte, lowest bit first. */
export type Vector = Float32Array | Int8Array | Uint8Array;

export interface SparseVector {
  indices: number[];
  values: number[];
}

/** The vectors of one row in a column with `multi`. */
export type MultiVector = Float32Array[];

/** A dense or a sparse vector of a request, or a list of dense ones. */
export type VectorInput =
  | readonly number[]
  | Vector
  | Float64Array
  | readonly (readonly number[] | Float32Array | Float64Array)[]
  | { readonly indices: Iterable<number>; readonly values: Iterable<number> }
  | ReadonlyMap<number, number>
  | { readonly [index: number]: number };

/** What a column can hold. */
export type Value = Json | Date | Date[] | AnyVector;

type AnyVector = Vector | SparseVector | MultiVector;

/** A row of a collection whose columns the program does not declare. */
export interface Row<Integer extends Id = bigint> {
  id: Integer | string;
  [column: string]: Value;
}

type Written<T> = T extends bigint
  ? bigint | number
  : T extends AnyVector
    ? VectorInput
    : T extends Date
      ? Date | string
      : T extends readonly (infer Item)[]
        ? readonly Written<Item>[]
        : T;

/** Some columns of a row, as a write takes them. */
export type Values<R> = string extends keyof R
  ? object
  : { readonly [Column in Exclude<keyof R, "id">]?: Written<R[Column]> | undefined };

/** A row as a write takes it. A column that is left out gets its default. */
export type RowInput<R> = string extends keyof R
  ? { readonly id: Id } | { readonly id: Id; readonly [column: string]: unknown }
  : { readonly id: IdInput<R> } & Values<R>;

export type IdOf<R> = R extends { id: infer Own } ? Own : bigint | string;
export type IdInput<R> = Written<IdOf<R>> | (Row<string> extends R ? Id : never);

/** The names of columns. "*" is all scalar columns, and "**" adds the vectors. */
export type Column<R> = (keyof R & string) | "*" | "**";

type Scalars<R> = {
  [Name in keyof R as NonNullable<R[Name]> extends AnyVector ? never : Name]: R[Name];
};

/** The part of a row that `columns` asks for. */
export type Selected<R, Names> = string extends keyof R
  ? R
  : "**" extends Names
    ? R
    : ("*" extends Names ? Scalars<R> : unknown) & Pick<R, Names & keyof R>;

type Parameter = boolean | number | bigint | string | Date;

/** The values of `{name}` in a filter. */
export type Parameters = Readonly<Record<string, Parameter | readonly Parameter[]>>;

export interface Filtered {
  /** A condition, like "price < {most}". */
  filter?: string | undefined;
  parameters?: Parameters | undefined;
}

export interface Keyed {
  /** With a shard key, the tenant. Only its rows are seen. Ids need it, unless a row rule fixes it. */
  key?: Id | undefined;
}

/** The type of `id` and of each column, as an answer names them. */
export type Types = Readonly<Record<string, string>>;

/** Refuses an id that JavaScript may have rounded. */
export function checkId(id: unknown, place: string): asserts id is Id {
  if (typeof id === "bigint" || typeof id === "string" || Number.isSafeInteger(id)) return;
  throw invalid(
    Number.isInteger(id)
      ? `${place}: the number ${id} may be rounded; give a bigint`
      : `${place}: it is ${id === undefined ? "missing" : String(id)}; give an integer or a string`,
  );
}

/** Packs a Float32Array. Typed arrays are little-endian wherever JavaScript runs. */
export function packed<T>(value: T): T | string {
  return value instanceof Float32Array ? toBase64(value) : value;
}

/** Whether a number is within int64, but may have been rounded on its way there. */
function isUnsafe(value: unknown): boolean {
  return (
    Number.isInteger(value) && !Number.isSafeInteger(value) && Math.abs(value as number) <= 2 ** 63
  );
}

function checkIntegers(value: unknown, place: string): void {
  const found = (Array.isArray(value) ? value : [value]).find(isUnsafe);
  if (found) throw invalid(`${place}: the number ${found} may be rounded; give a bigint`);
}

/** Whether a row cannot be written without the types of its columns. */
export function needsTypes(row: object): boolean {
  return Object.entries(row).some(
    ([name, value]) =>
      value instanceof Float32Array ||
      (name !== "id" && (Array.isArray(value) ? value.some(isUnsafe) : isUnsafe(value))),
  );
}

/** Packs vectors, and refuses rounded integers. A column of unknown type may hold integers. */
export function packedRow(row: object, types: Types | undefined, place: string) {
  const entries = Object.entries(row).map(([name, value]): [string, unknown] => {
    const type = types && Object.hasOwn(types, name) ? types[name] : undefined;
    if (types && name !== "id" && /^$|int|timestamp/.test(type ?? "")) {
      checkIntegers(value, `${place}.${name}`);
    }
    return [name, type?.startsWith("vector<") ? packed(value) : value];
  });
  return Object.fromEntries(entries);
}

/** Marks dates, since a filter would take their texts for strings. */
export function wireParameters(parameters: Parameters | undefined): object | undefined {
  const wire = (value: unknown): unknown => {
    if (value instanceof Date) return { timestamp: value };
    return Array.isArray(value) ? value.map(wire) : value;
  };
  const entries = parameters && Object.entries(parameters);
  for (const [name, value] of entries ?? []) checkIntegers(value, `parameters.${name}`);
  return entries && Object.fromEntries(entries.map(([name, value]) => [name, wire(value)]));
}

type Reader = (wire: never) => unknown;

const READERS = new Map<string, Reader>([
  ["int64", BigInt],
  // An answer with exact integers has them in these columns too.
  ["float32", Number],
  ["float64", Number],
  ["timestamp", timeOf],
  ["vector<i8>", (text: string) => new Int8Array(fromBase64(text))],
  ["vector<u8>", (text: string) => new Uint8Array(fromBase64(text))],
  ["vector<binary>", (text: string) => new Uint8Array(fromBase64(text))],
  ["sparse", (it: SparseVector) => ({ indices: it.indices, values: it.values.map(Number) })],
]);

/** A value in the form that a connection's `integers` asks for. */
export function presented<T>(value: T, integers: Integers): T | number | string {
  if (integers === "bigint") return value;
  if (typeof value !== "bigint") return serializable(value);
  const number = Number(value);
  return integers === "number" && Number.isSafeInteger(number) ? number : String(value);
}

function readerOf(type: string, integers: Integers): Reader | undefined {
  const item = /^array<(.*)>$/.exec(type)?.[1];
  if (item !== undefined) {
    const read = readerOf(item, integers);
    return read && ((items: never[]) => items.map((it) => read(it)));
  }
  const read = exactReaderOf(type);
  if (integers === "bigint" || !(read || type === "json")) return read;
  return (wire) => presented(read ? read(wire) : wire, integers);
}

function exactReaderOf(type: string): Reader | undefined {
  const floats = (text: string) => new Float32Array(fromBase64(text));
  if (type.startsWith("multi<")) return (texts: string[]) => texts.map(floats);
  return READERS.get(type) ?? (type.startsWith("vector<") ? floats : undefined);
}

/** Reads one value of an answer. */
export function readValue(wire: unknown, type: string | undefined, integers: Integers): Value {
  const read = wire === null || type === undefined ? undefined : readerOf(type, integers);
  return (read ? read(wire as never) : wire) as Value;
}

/** Returns a function that converts the rows of an answer in place. */
export function rowReader<R>(types: Types, integers: Integers): (row: object) => R {
  const readers = Object.entries(types).flatMap(([name, type]) => {
    const read = readerOf(type, integers);
    return read ? [{ name, read }] : [];
  });
  return (wire) => {
    const row = wire as Record<string, unknown>;
    for (const { name, read } of readers) {
      if (Object.hasOwn(row, name) && row[name] !== null) row[name] = read(row[name] as never);
    }
    return row as R;
  };
}
