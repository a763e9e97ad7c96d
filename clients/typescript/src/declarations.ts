// Declarations of collections, columns and text indexes.

import type { Given } from "./channel.js";
import { invalid } from "./errors.js";
import { stringify } from "./json.js";
import { type Camel, named, snakeCase } from "./names.js";
import { checkKeys } from "./settings.js";
import type { Calls, Routes } from "./wire.js";

/** The keys of a collection's YAML file, in camelCase. */
export type Declaration = Omit<
  Camel<Routes["PUT /v1/collections/{collection}"]["request"]>,
  "collection" | "database"
>;

type Item<List extends keyof Declaration> = Omit<
  Extract<Declaration[List], readonly unknown[]>[number],
  "name"
>;

export type ScalarColumn = Item<"columns">;
export type VectorColumn = Item<"vectors">;
export type TextIndex = Item<"texts">;

type Addition = Given<Calls["Collections/AddColumn"]["request"]>;

/** Puts the keys in snake_case. Defaults, synonyms and the weights of columns are data, and keep theirs. */
export function wireDeclaration(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(wireDeclaration);
  if (typeof value !== "object" || value === null) return value;
  const entries = Object.entries(value).map(([key, inner]) => {
    const isData =
      key === "default" || key === "synonyms" || (key === "columns" && !Array.isArray(inner));
    return [snakeCase(key), isData ? inner : wireDeclaration(inner)];
  });
  return Object.fromEntries(entries);
}

export function addedColumn(name: string, column: ScalarColumn | VectorColumn | string): Addition {
  const given = typeof column === "string" ? { type: column } : column;
  return ("type" in given ? addedScalar(name, given) : addedVector(name, given)) as Addition;
}

function addedScalar(name: string, column: Record<string, unknown>): object {
  const { type, default: fallback, index, ...rest } = column;
  const item = /^array<(.*)>$/.exec(String(type))?.[1];
  const scalar = item ?? String(type);
  return {
    column: {
      ...rest,
      name,
      type: named("SCALAR_TYPE", scalar),
      isArray: item !== undefined,
      index: named("COLUMN_INDEX", index),
      defaultValue: fallback == null ? undefined : protoValue(fallback, scalar),
    },
  };
}

function protoValue(value: unknown, type: string): object {
  if (type === "json") return { stringValue: stringify(value, "default") };
  if (Array.isArray(value))
    return { listValue: { values: value.map((it) => protoValue(it, type)) } };
  if (type === "timestamp") {
    if (value instanceof Date && !Number.isNaN(+value)) return { intValue: BigInt(+value) * 1000n };
    throw invalid("default: give a valid Date for a timestamp");
  }
  if (type.startsWith("int")) return { intValue: value };
  if (type.startsWith("float")) return { doubleValue: value };
  return type === "bool" ? { boolValue: value } : { stringValue: value };
}

function addedVector(name: string, column: Record<string, unknown>): object {
  const { sparse, multi, element, metric, index, embed, ...rest } = column;
  const { kind, engine, codes, layout, objective, ...numbers } = (index ?? {}) as Record<
    string,
    unknown
  >;
  const enums = Object.entries({ kind, engine, codes, layout, objective }).map(([key, value]) => [
    key,
    named(`INDEX_${key.toUpperCase()}`, value),
  ]);
  return {
    [sparse ? "sparse" : multi ? "multi" : "vector"]: {
      ...rest,
      name,
      element: named("ELEMENT_TYPE", element),
      metric: named("METRIC", metric === "ip" ? "inner_product" : metric),
      embed: embed == null || embed === "none" ? undefined : embedMessage(embed),
      index: index && { ...numbers, ...Object.fromEntries(enums) },
    },
  };
}

function embedMessage({ from, ...rest }: { from?: unknown }): object {
  const [first, ...alsoFrom] = [from].flat();
  return { ...rest, from: first, ...(alsoFrom.length > 0 && { alsoFrom }) };
}

function stopWordsMessage(given: unknown) {
  if (typeof given === "string") return { language: given, words: [] };
  if (Array.isArray(given)) return { language: "", words: given as string[] };
  const [first, ...others] = Object.entries(given as Record<string, string[]>);
  if (!first || others.length > 0) throw invalid("give `stopWords` of one language");
  return { language: first[0], words: first[1] };
}

function synonymMessages(entry: unknown) {
  if (Array.isArray(entry)) return [{ words: entry as string[], also: [] }];
  if (typeof entry !== "object" || entry === null) {
    throw invalid('give `synonyms` like [["tv", "television"], { nyc: ["new york"] }]');
  }
  const oneWay = Object.entries(entry as Record<string, string | string[]>);
  return oneWay.map(([word, also]) => ({ words: [word], also: [also].flat() }));
}

/** A text index in the form of a description, with the server's defaults. */
export function textMessage(name: string, index: TextIndex) {
  checkKeys(index, [
    "name",
    "columns",
    "language",
    "split",
    "accents",
    "positions",
    "k1",
    "b",
    "symbols",
    "stopWords",
    "synonyms",
  ]);
  const given: unknown = index.columns;
  if (typeof given !== "object" || given === null) {
    throw invalid("give the `columns` of a text index as a list, or with their weights");
  }
  const weights = Array.isArray(given) ? given.map((it) => [it, 1]) : Object.entries(given);
  return {
    name,
    columns: weights.map(([name, weight]) => ({ name: name as string, weight: weight as number })),
    language: index.language ?? "none",
    split: index.split ?? "words",
    accents: index.accents ?? "fold",
    positions: index.positions ?? true,
    k1: index.k1 ?? 1.2,
    b: index.b ?? 0.75,
    ...(index.symbols != null && { symbols: index.symbols }),
    ...(index.stopWords != null && { stopWords: stopWordsMessage(index.stopWords) }),
    ...(index.synonyms != null && {
      synonyms: { entries: index.synonyms.flatMap(synonymMessages) },
    }),
  };
}
