// A map of the vectors. It has no short path, so its columns are read here.

import { fromBase64 } from "./base64.js";
import type { Message, ReadOptions } from "./channel.js";
import { parseExactly } from "./json.js";
import { named, parted } from "./names.js";
import type { Remote } from "./remote.js";
import type { Optional } from "./settings.js";
import { timeOf } from "./times.js";
import { type Filtered, type IdOf, presented, type Row, type Value } from "./values.js";
import type { vicinal_v1_ColumnValues } from "./wire.js";

export type MapOptions = ReadOptions &
  Filtered &
  Optional<{
    /** The column to draw, if not the default one. */
    vectorColumn: string;
    /** The size of the sample, at most and by default 10,000. */
    rows: number;
    /** A scalar column whose values come with the points. */
    colourBy: string;
    /** Also place the recent queries of all users. This needs the right `manage`. */
    withQueries: boolean;
    /** Accept an answer that lacks shards or segments. */
    partialOk: boolean;
  }>;

/** A sample of rows as points in a plane. Near vectors have near points. */
export interface Picture<R = Row> {
  ids: IdOf<R>[];
  /** Across tenants, the shard key of each id. */
  keys: Value[];
  /** The x and y of each id in turn, from -1 to 1. */
  points: Float32Array;
  /** With `colourBy`, its value for each id. */
  colours: Value[];
  /** With `withQueries`, the x and y of each query. */
  queryPoints: Float32Array;
  /** For each query, the place in `ids` of its nearest drawn row. */
  queryRows: number[];
  /** The rows that pass the filter and have a vector, drawn or not. */
  passingRows: number;
  /** With `partialOk`, a line for each part that the answer lacks. */
  missingRows: string[];
}

export async function drawMap<R>(remote: Remote, given: MapOptions): Promise<Picture<R>> {
  const [call, { filter, parameters = {}, consistency, balance, partialOk, ...rest }] =
    parted(given);
  const values = Object.entries(parameters).map(([name, value]) => [name, filterValue(value)]);
  const options = {
    consistency: named("CONSISTENCY", consistency) as never,
    balance: named("BALANCE", balance) as never,
    partialOk,
  };
  const passing = filter ? { text: filter, parameters: Object.fromEntries(values) } : undefined;
  const request = { ...rest, collection: remote.name, filter: passing, options };
  const answer = await remote.channel.call("Search/Map", request, call);
  const { ints, strings } = answer.ids ?? {};
  const shown = <T>(value: T) => presented(value, remote.channel.integers) as T;
  return {
    ids: (ints?.values.map(BigInt).map(shown) ?? strings?.values ?? []) as IdOf<R>[],
    keys: valuesOf(answer.keys ?? {}).map(shown),
    points: shown(new Float32Array(fromBase64(answer.points ?? ""))),
    colours: valuesOf(answer.colours ?? {}).map(shown),
    queryPoints: shown(new Float32Array(fromBase64(answer.queryPoints ?? ""))),
    queryRows: answer.queryRows,
    passingRows: Number(answer.passingRows),
    missingRows: answer.missingRows,
  };
}

function filterValue(value: unknown): object {
  if (Array.isArray(value)) return { listValue: { values: value.map(filterValue) } };
  if (value instanceof Date) return { timestampValue: value.getTime() * 1000 };
  if (typeof value === "bigint" || Number.isSafeInteger(value)) return { intValue: value };
  if (typeof value === "number") return { floatValue: value };
  return typeof value === "boolean" ? { boolValue: value } : { stringValue: value };
}

function valuesOf(column: Message<vicinal_v1_ColumnValues>): Value[] {
  const { arrays, bools, doubles, floats, ints, json, strings, timestamps } = column;
  const nulls = new Uint8Array(fromBase64(column.nulls ?? ""));
  const each = <T>(list: { values: T[] } | undefined, read: (it: T) => unknown) =>
    list?.values.map((it, row) => (((nulls[row >> 3] ?? 0) >> (row & 7)) & 1 ? null : read(it)));
  const items = arrays ? valuesOf(arrays) : [];
  let end = 0;
  const take = (length: number) => {
    end += length;
    return items.slice(end - length, end);
  };
  return (each(arrays && { values: arrays.lengths }, take) ??
    each(ints, BigInt) ??
    each(timestamps, (us) => timeOf(`timestamp(${us})`)) ??
    each(json, parseExactly) ??
    each<unknown>(bools ?? doubles ?? floats ?? strings, (it) => it) ??
    []) as Value[];
}
