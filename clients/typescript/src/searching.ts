// The requests and the hits of searches.

import type { AnswerOf, Message, ReadOptions } from "./channel.js";
import { invalid, VicinalError } from "./errors.js";
import { type Highlight, indexer } from "./highlights.js";
import { stringify, Verbatim } from "./json.js";
import { BATCH_CHARACTERS, renumbered } from "./loading.js";
import { snake } from "./names.js";
import { Parts } from "./parts.js";
import type { Remote } from "./remote.js";
import type { Optional } from "./settings.js";
import {
  checkId,
  type Filtered,
  type Id,
  type IdOf,
  type Integers,
  type Keyed,
  packed,
  type Row,
  readValue,
  rowReader,
  type Selected,
  type Value,
  type VectorInput,
  wireParameters,
} from "./values.js";

/** The most queries in one request. It keeps answers far below the limit of a message. */
const BATCH_QUERIES = 1024;
const BATCH_HITS = 65_536;
/** The server's model must embed them within the time of a request. */
const BATCH_SENTENCES = 128;

export type Fusion = "rrf" | "min_max" | "dbsf" | "arctan";

/** A row's id, or a vector. */
export type Example = Id | VectorInput;

/** Search for the examples' mean, for each of them, or by the sum of the scores with them. */
export type LikeMethod = "average" | "best" | "sum";

type Examples = Optional<{
  /** Rows and vectors to be near to. No example is among the hits. */
  like: Iterable<Example> & object;
  /** Rows and vectors to be far from. */
  unlike: Iterable<Example> & object;
  /** Leave out ids without a row or a vector, which are otherwise `not_found`. */
  skipMissing: boolean;
}>;

/** How hard to try. Give at most one. */
type Effort = Optional<{ minRecall: number; effort: number; exact: boolean }>;

type Wording = Optional<{
  /** Whether a row needs all words. */
  allWords: boolean;
  /** How many of the different words a row needs, by default 1. */
  minWords: number;
  /** The same as a share, from 0 to 100. */
  minPercent: number;
  /** Read `"a phrase"`, `+must`, `-not`, `prefix*`, `column:word`, `OR` and brackets. */
  syntax: boolean;
  /** Words of 5 letters allow one edit, and words of 9 letters two. */
  typos: boolean;
  /** The word at the very end is the beginning of one, as while it is typed. */
  prefix: boolean;
}>;

/** A stage of a tree. It ranks by words, vectors or examples, or ranks the rows of its inputs anew. */
export type Stage = (
  | ({ text: string } & Wording & Optional<{ index: string; scope: string }>)
  | (({ vector: VectorInput } | { id: Id } | { about: string }) &
      Effort &
      Optional<{ column: string }>)
  | (Examples &
      ({ like: object } | { unlike: object }) &
      Effort &
      Keyed &
      Optional<{ method: LikeMethod; column: string }>)
  | ({ fuse: Fusion; inputs: readonly Stage[] } & Optional<{ rrfK: number }>)
  | { formula: string; inputs: readonly Stage[] }
  | ({ rerank: string; model: string; inputs: readonly [Stage] } & Optional<{
      columns: readonly string[];
    }>)
  | {
      diverse: true | number | Optional<{ column: string; diversity: number }>;
      inputs: readonly [Stage];
    }
) &
  Filtered &
  Optional<{
    /** The stages whose rows it scores. */
    inputs: readonly Stage[];
    /** Its name in the `stages` of a hit. */
    name: string;
    /** Its weight as an input of a fusion, by default 1. */
    weight: number;
    /** The rows that it passes on, by default 100. */
    depth: number;
    /** The score at which its rows end. */
    radius: number;
  }>;

/** What is searched for. */
export type Sought = Examples &
  Optional<{
    /** A dense or a sparse vector, or a list of vectors. */
    vector: VectorInput;
    /** A row, whose vector is searched for. */
    id: Id;
    /** A sentence, which the column's model embeds. */
    about: string;
    /** Words to rank by. With any of the others, both rankings are fused. */
    text: string;
    /** How `like` and `unlike` become a search, by default "average". */
    likeMethod: LikeMethod;
    /** A tree of stages. */
    query: Stage;
  }>;

/** What a batch searches for. With `texts` too, each vector or sentence is fused with its text. */
export type SoughtBatch = Optional<{
  vectors: Iterable<VectorInput>;
  abouts: Iterable<string>;
  texts: Iterable<string>;
  queries: Iterable<Stage>;
}>;

/**
 * A column, a path like "meta.color", a unit like "month(created)", "min_max(price)" for the ends of a
 * slider, or one of these with options.
 */
export type Facet =
  | string
  | ({ column: string } & Optional<{
      /** Ascending numbers or times. The ranges before, between and behind them are counted. */
      bounds: readonly (number | bigint | Date)[];
      /** The most values, by default 10. */
      limit: number;
      order: "count" | "key";
      /** What the user has chosen here. It holds for the hits and the other facets, not for this one. */
      filter: string;
    }>);

/** The matches of each value or range of a facet. */
export interface FacetCounts {
  column: string;
  /** A range has `value` null, and null for an open end. */
  values: { value: Value; range?: [lower: Value, upper: Value]; count: number }[];
  /** All different values, also those past the limit. */
  valueCount: number;
  /** For "min_max(column)", the least and the greatest value, unless no match has one. */
  min?: Value;
  max?: Value;
}

export type SearchOptions<Names = string> = ReadOptions &
  Keyed &
  Filtered &
  Effort &
  Wording &
  Optional<{
    /** How many hits, by default 10. It may be 0 if the matches are counted. */
    k: number;
    /** What `row` holds, by default nothing. "*" is all scalar columns, and "**" adds vectors. */
    columns: readonly Names[];
    /** Also return the searched texts, and where the words stand in them. */
    highlight: boolean;
    /** Return so many characters of each text around the words, as `highlights`. */
    snippets: number;
    /** Count all matches. */
    total: boolean;
    /** Count them by these too. */
    facets: readonly Facet[];
    /** Let the total and the facets count the groups of `groupBy`, and not rows. */
    countGroups: boolean;
    /** Order all matches by keys like "-published" and "score". A search for nothing then matches all rows. */
    orderBy: readonly string[];
    /** A reranker of the server. It scores the first rows for `text`, or else for `about`. */
    rerank: string;
    /** The columns that it reads, by default those of the text index. */
    rerankColumns: readonly string[];
    /** The column to search, if not the default one. */
    vectorColumn: string;
    /** The text index to search, if not the default one. */
    textIndex: string;
    /** How the rankings by words and by a vector are fused, by default "rrf". */
    fuse: Fusion;
    /** The weight of the words in a fusion. */
    textWeight: number;
    /** Ranks the rows anew, like "score * ln(2 + likes)". It shares `parameters` with `filter`. */
    formula: string;
    /** Orders the rows by MMR. A number is the diversity, from 0 to 1; true is 0.5. */
    diverse: boolean | number;
    /** The rows of each ranking that a fusion, a reranker, a formula or MMR sees. */
    depth: number;
    /** The score at which hits end. */
    radius: number;
    /** The score at which hits begin. */
    innerRadius: number;
    /** How many of the nearest rows to skip. */
    offset: number;
    /** Find `k` groups by this column, or by a path like "meta.brand". */
    groupBy: string;
    /** The rows of each group. */
    groupSize: number;
    /** Accept an answer from the result cache. */
    allowCached: boolean;
    /** Accept an answer that lacks shards or segments. */
    partialOk: boolean;
  }>;

export interface Hit<R = Row, Names = never> {
  id: IdOf<R>;
  score: number;
  /** Across tenants it has the shard key too, since ids may repeat. */
  row: Omit<Selected<R, Names>, "id">;
  /** With `groupBy`, the value of that column. */
  group?: Value;
  /** The score and the rank, from 1, of each stage that handed the row up. */
  stages?: Record<string, { score: number; rank: number }>;
  /** With `highlight`, the texts that have words of the search. */
  highlights?: Highlight[];
}

export interface Hits<R = Row, Names = never> {
  /** Nearest first. */
  hits: Hit<R, Names>[];
  /** With `total` or `facets`, all rows that the text finds, and those that a vector returns. */
  total?: number;
  /** Whether a stage has reached its `depth`, so that more rows might match. */
  totalIsBounded?: boolean;
  facets?: FacetCounts[];
  /** Set if there are fewer than `k` hits because a stage has reached its `depth`. */
  endedByDepth?: boolean;
  /** Which way the scores point. */
  nearer: "higher" | "lower";
  /** The work that the search did, and its expected recall. */
  report: Message<NonNullable<AnswerOf<"search">["report"]>>;
  /** With `partialOk`, a line for each part that the answer lacks. */
  missingRows: string[];
}

/** Parts what is searched for from the options, and puts it in the form of the wire. */
export function sought<T extends Sought>(request: T) {
  if (typeof request !== "object" || request === null || Symbol.iterator in request) {
    throw invalid("give an object, like {vector, k: 10} or {text}");
  }
  const { vector, id, text, query, like, unlike, ...options } = request;
  if (id !== undefined) checkId(id, "id");
  const examples = { like: wireExamples(like, "like"), unlike: wireExamples(unlike, "unlike") };
  const fields = { vector: packed(vector), id, text, query: query && wireStage(query) };
  return [{ ...fields, ...examples }, options] as const;
}

/** Vectors stay numbers here, since a text is an id. */
function wireExamples(given: Examples["like"], name: string): Example[] | undefined {
  if (given === undefined) return undefined;
  if (typeof given !== "object" || given === null || !(Symbol.iterator in given)) {
    throw invalid(`${name}: give a list of ids and vectors`);
  }
  return Array.from(given, (example, at) => {
    if (typeof example !== "object") checkId(example, `${name}[${at}]`);
    return example;
  });
}

function wireStage(stage: Stage): object {
  const { inputs, parameters, ...rest } = stage;
  if ("id" in rest) checkId(rest.id, "query.id");
  if ("key" in rest && rest.key !== undefined) checkId(rest.key, "query.key");
  return {
    ...snake(rest),
    vector: "vector" in rest ? packed(rest.vector) : undefined,
    like: wireExamples((rest as Examples).like, "query.like"),
    unlike: wireExamples((rest as Examples).unlike, "query.unlike"),
    parameters: wireParameters(parameters),
    inputs: inputs?.map(wireStage),
  };
}

type WireHits = Omit<AnswerOf<"search">, "next">;

export function readHits<R, Names>(
  answer: WireHits,
  options: SearchOptions,
  integers: Integers,
): Hits<R, Names> {
  const { types } = answer;
  const readRow = rowReader<Record<string, unknown>>(types, integers);
  const hits = answer.hits.map((wire) => {
    const row = readRow(wire.row);
    const hit = { ...wire, id: readValue(wire.id, types.id, integers), row } as unknown as Hit;
    if (options.groupBy)
      hit.group = readValue(wire.group ?? null, types[options.groupBy], integers);
    if (options.highlight || options.snippets)
      hit.highlights = (wire.highlights ?? []).map((it) => placed(it, row));
    return hit as unknown as Hit<R, Names>;
  });
  const report = answer.report as Hits["report"];
  const found: Hits<R, Names> = {
    hits,
    nearer: answer.nearer,
    report,
    missingRows: answer.missing_rows ?? [],
  };
  if (answer.total != null) {
    found.total = Number(answer.total);
    found.totalIsBounded = answer.total_is_bounded ?? false;
    found.facets = (answer.facets ?? []).map((it) => readFacet(it, types[it.column], integers));
  }
  if (answer.ended_by_depth) found.endedByDepth = true;
  return found;
}

function readFacet(
  facet: NonNullable<WireHits["facets"]>[number],
  type: string | undefined,
  integers: Integers,
): FacetCounts {
  const read = (wire: unknown) =>
    readValue(wire ?? null, type?.replace(/^array<(.*)>$/, "$1"), integers);
  const values = facet.values.map(({ value, range, count }) => ({
    value: read(value),
    ...(range && { range: [read(range[0]), read(range[1])] as [Value, Value] }),
    count: Number(count),
  }));
  const ends = facet.min == null ? {} : { min: read(facet.min), max: read(facet.max) };
  return { column: facet.column, values, valueCount: Number(facet.value_count), ...ends };
}

function placed(
  { column, item, ranges, snippet }: NonNullable<WireHits["hits"][number]["highlights"]>[number],
  row: Record<string, unknown>,
): Highlight {
  const text = snippet || ([row[column]].flat()[item ?? 0] as string);
  const index = indexer(text);
  const spans = ranges.map((range) => range.map(index) as [number, number]);
  return { column, item: item ?? 0, text, spans, words: spans.map((it) => text.slice(...it)) };
}

/** Sends any number of queries, in requests of a bounded size. */
export async function searchBatch<R, Names>(
  remote: Remote,
  { vectors, abouts, texts, queries, ...options }: SoughtBatch & SearchOptions,
): Promise<Hits<R, Names>[]> {
  for (const [name, list] of Object.entries({ texts, abouts })) {
    if (typeof list === "string") throw invalid(`\`${name}\` is one string; give a list`);
  }
  const written = <T>(name: string, all: Iterable<T> | undefined, wire: (it: T) => unknown) =>
    all && Array.from(all, (it, at) => new Verbatim(stringify(wire(it), `${name}[${at}]`)));
  const lists = [
    written("vectors", vectors, packed),
    written("abouts", abouts, (text) => text),
    written("texts", texts, (text) => text),
    written("queries", queries, wireStage),
  ];
  const [count, ...others] = lists.flatMap((list) => (list ? [list.length] : []));
  if (count === undefined) throw invalid("give `vectors`, `abouts`, `texts` or `queries`");
  if (others.some((other) => other !== count)) {
    throw invalid(`the lists have ${[count, ...others].join(" and ")} items; give as many of each`);
  }
  const hitCount = (options.k ?? 10) * (options.groupSize ?? 1);
  const queriesMax = abouts ? BATCH_SENTENCES : BATCH_QUERIES;
  const countMax = Math.max(Math.min(queriesMax, Math.floor(BATCH_HITS / hitCount)) || 1, 1);
  const found: Hits<R, Names>[] = [];
  const send = async (start: number, end: number) => {
    const [vectors, abouts, texts, queries] = lists.map((list) => list?.slice(start, end));
    const fields = { vectors, abouts, texts, queries, encoding: "base64" };
    const answer = await remote.read("search_batch", fields, options).catch((error: unknown) => {
      throw error instanceof VicinalError
        ? renumbered(error, "vectors|abouts|texts|queries", start)
        : error;
    });
    for (const result of answer.results) {
      found.push(readHits({ ...answer, ...result }, options, remote.channel.integers));
    }
  };
  const parts = new Parts();
  for (let [start, end] = [0, 0]; start < count; start = end) {
    const sizes: number[] = [];
    for (let size = 0; end < Math.min(count, start + countMax) && size < BATCH_CHARACTERS; end++) {
      const own = lists.reduce((sum, list) => sum + (list?.[end]?.text.length ?? 0), 0);
      sizes.push(own);
      size += own;
    }
    await parts.send(sizes, (from, to) => send(start + from, start + to));
  }
  return found;
}
