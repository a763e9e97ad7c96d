// The methods of a collection.

import { type ChangePage, type ChangesOptions, changePages } from "./changes.js";
import type { AnswerOf, Channel, Message, ReadOptions } from "./channel.js";
import { type CountOptions, told, type WriteOptions } from "./copies.js";
import {
  addedColumn,
  type ScalarColumn,
  type TextIndex,
  textMessage,
  type VectorColumn,
} from "./declarations.js";
import { type Embedded, type EmbedOptions, fill } from "./embedding.js";
import { invalid, tolerating, VicinalError } from "./errors.js";
import { indexer } from "./highlights.js";
import { constant, filterMessage, type Moment, momentFields, type Undone } from "./history.js";
import { load, type ModelColumn, type Plan, type Source, type Written } from "./loading.js";
import { drawMap, type MapOptions, type Picture } from "./maps.js";
import { parted } from "./names.js";
import {
  deleteIds,
  type ExportOptions,
  exportPages,
  idList,
  type Rows,
  readRows,
} from "./reading.js";
import { Remote } from "./remote.js";
import {
  type Hits,
  readHits,
  type SearchOptions,
  type Sought,
  type SoughtBatch,
  searchBatch,
  sought,
} from "./searching.js";
import type { CallOptions, Optional, Position } from "./settings.js";
import { listTenants, type Tenant } from "./tenants.js";
import {
  type Column,
  checkId,
  type Filtered,
  type Id,
  type IdInput,
  type Keyed,
  needsTypes,
  type Parameters,
  packedRow,
  type Row,
  type RowInput,
  rowReader,
  type Selected,
  type Types,
  type Value,
  type Values,
} from "./values.js";
import type { Calls, Routes } from "./wire.js";

export type Description = Message<Routes["GET /v1/collections/{collection}"]["answer"]>;

export type LoadOptions = WriteOptions &
  Optional<{
    /** Is told after each batch how many rows are done. */
    progress: (rows: number) => void;
  }>;

type Conditional = Optional<{
  /** What a row that exists must pass, like "version < {version}". */
  condition: string;
  parameters: Parameters;
}>;

export type GetOptions<Names> = ReadOptions &
  Optional<{
    /** By default "*", which is all scalar columns. "**" adds the vectors. */
    columns: readonly Names[];
    /** Accept an answer that lacks shards or segments. */
    partialOk: boolean;
  }>;

export type ScrollOptions<Names> = GetOptions<Names> &
  Keyed &
  Filtered &
  Optional<{
    orderBy: string;
    descending: boolean;
    /** The most rows in a page, by default 1,000. */
    pageRows: number;
  }>;

export type AggregateOptions = ReadOptions &
  Keyed &
  Filtered &
  Optional<{
    /** Each is count, min, max, sum or avg of a column, like "avg(price)". */
    figures: readonly string[];
    /** Columns, paths like "meta.brand", or a timestamp by a unit, like "month(created)". */
    groupBy: readonly string[];
    order: "count" | "key";
    /** Put the fewest rows or the highest keys first. */
    reversed: boolean;
    limit: number;
  }>;

export type UpdateWhereOptions = CountOptions &
  Keyed &
  Optional<{
    parameters: Parameters;
    /** Update any number of rows, in several writes. */
    inParts: boolean;
    /** Is told after each part the rows of this call so far, and the `cursor` of the rest. */
    progress: (rows: number, cursor: string | undefined) => void;
    /** The same update goes on from there. */
    cursor: string;
  }>;

/** The outcome of `replace`. */
export interface Replaced {
  inserted: number;
  updated: number;
  deleted: number;
}

export interface Groups {
  /** Each has its keys, `count(*)` and the figures. */
  groups: Record<string, Value>[];
  /** All groups, also those beyond `limit`. */
  groupCount: number;
  /** The rows that pass. */
  count: number;
}

export type ExplainOptions<R> = Optional<{
  /** Also run the search, and measure it. */
  analyze: boolean;
  /** A row. Each stage says how it scores that row, or loses it. */
  why: IdInput<R>;
  /** How often to run each way that was not taken. */
  compareRounds: number;
}>;

/** A word as a text index keeps it. It was made of `text.slice(start, end)`. */
export interface Word {
  word: string;
  position: number;
  start: number;
  end: number;
}

/** How long the types of columns are kept, so that writes of single rows do not each ask. */
const TYPES_MS = 1000;

/** A collection. `R` describes its rows to the compiler; the server checks them by the declaration. */
export class Collection<R extends object = Row> {
  /** The collection's name or alias. */
  readonly name: string;
  readonly #channel: Channel;
  readonly #remote: Remote;
  #known: { types: Types; untilMs: number } | undefined;

  /** @internal Use `Database.collection`. */
  constructor(channel: Channel, name: string) {
    this.name = name;
    this.#channel = channel;
    this.#remote = new Remote(channel, name);
  }

  /** Returns the declaration, the number of rows, the shards, and the segments and indexes. */
  async describe(options: CallOptions = {}): Promise<Description> {
    const request = { method: "GET", path: this.#channel.path(this.name), effect: "read" } as const;
    const answer = await this.#channel.send<"GET /v1/collections/{collection}">(request, options);
    return answer as Description;
  }

  /** Adds a scalar or a vector column. The rows that exist get its default, or null. */
  async addColumn(
    name: string,
    column: ScalarColumn | VectorColumn,
    options: CallOptions = {},
  ): Promise<void> {
    const request = { collection: this.name, ...addedColumn(name, column) };
    await this.#channel.call("Collections/AddColumn", request, options);
  }

  /** Drops a column and its values. */
  async dropColumn(column: string, options: CallOptions = {}): Promise<void> {
    await this.#channel.call("Collections/DropColumn", { collection: this.name, column }, options);
  }

  /** Adds a text index. Existing rows are found by it at once. */
  async addTextIndex(name: string, index: TextIndex, options: CallOptions = {}): Promise<void> {
    const request = { collection: this.name, text: textMessage(name, index) };
    await this.#channel.call("Collections/AddColumn", request, options);
  }

  /** Drops a text index. Its columns stay. */
  async dropTextIndex(
    name: string,
    { missingOk, ...options }: CallOptions & Optional<{ missingOk: boolean }> = {},
  ): Promise<void> {
    const request = { collection: this.name, text: name };
    const dropping = this.#channel.call("Collections/DropColumn", request, options);
    // The collection itself must exist.
    if (await tolerating(missingOk && "not_found", dropping)) await this.describe(options);
  }

  /** Seals the growing segments. Writes are durable and searchable without it. */
  async flush(options: CallOptions & Optional<{ waitIndexed: boolean }> = {}): Promise<void> {
    await this.#remote.send("flush", "read", {}, options);
  }

  /** Loads a far collection into the caches. Returns the bytes of each node, or its `failure`. */
  async warm(
    options: CallOptions = {},
  ): Promise<Message<Calls["Store/WarmCollection"]["answer"]>["nodes"]> {
    const request = { collection: this.name };
    return (await this.#channel.call("Store/WarmCollection", request, options)).nodes;
  }

  /** Adds rows, and skips those whose ids exist. */
  insert(data: Source<RowInput<R>>, { progress, ...options }: LoadOptions = {}): Promise<Written> {
    const send: Plan["send"] = async (rows) => {
      const answer = await this.#remote.send("insert", "write", { rows }, options);
      return {
        inserted: answer.inserted,
        updated: 0,
        skipped: answer.already_exists,
        copies: answer.copies,
      };
    };
    const shardKey = () => this.#shardKey(options);
    const models = () => this.#models(options);
    return load(data, {
      send,
      shardKey,
      models,
      types: () => this.#types(options),
      isUniform: false,
      signal: options.signal,
      progress,
    });
  }

  /** Adds rows, and replaces those whose ids exist if they pass `condition`. */
  upsert(
    data: Source<RowInput<R>>,
    { progress, ...options }: LoadOptions & Conditional & Optional<{ existingOnly: boolean }> = {},
  ): Promise<Written> {
    const send: Plan["send"] = async (rows) => {
      const answer = await this.#remote.send("upsert", "write", { rows }, options);
      return {
        inserted: answer.inserted,
        updated: answer.replaced,
        skipped: answer.left_out,
        copies: answer.copies,
      };
    };
    const shardKey = () => this.#shardKey(options);
    const models = () => this.#models(options);
    return load(data, {
      send,
      shardKey,
      models,
      types: () => this.#types(options),
      isUniform: false,
      signal: options.signal,
      progress,
    });
  }

  /**
   * Upserts rows and deletes the others that pass `filter`, such as a document's old chunks.
   * It is one request, and no reader of a shard sees both.
   */
  async replace(
    filter: string,
    data: Iterable<RowInput<R>>,
    options: WriteOptions & Optional<{ parameters: Parameters }> = {},
  ): Promise<Replaced> {
    const given = Array.from(data) as Record<string, unknown>[];
    if (given.length === 0) {
      const { deleted } = await this.#remote.send("delete", "write", { filter }, options);
      return { inserted: 0, updated: 0, deleted };
    }
    const types = given.some(needsTypes) ? await this.#types(options) : {};
    const rows = given.map((row, at) => packedRow(row, types, `rows[${at}]`));
    const answer = await this.#remote.send("upsert", "write", { rows, replace: filter }, options);
    return { inserted: answer.inserted, updated: answer.replaced, deleted: answer.deleted ?? 0 };
  }

  /**
   * Sets the given columns of existing rows, if they pass `condition`. Other columns stay.
   * With a shard key, all rows have one tenant.
   */
  update(
    data: Source<RowInput<R>>,
    { progress, condition: filter, ...options }: LoadOptions & Conditional & Keyed = {},
  ): Promise<Written> {
    const send: Plan["send"] = async (rows) => {
      const answer = await this.#remote.send("update", "write", { rows, filter }, options);
      return {
        inserted: 0,
        updated: answer.updated,
        skipped: answer.missing,
        copies: answer.copies,
      };
    };
    const models = () => this.#models(options);
    const types = () => this.#types(options);
    return load(data, { send, models, types, isUniform: true, signal: options.signal, progress });
  }

  /**
   * Reads a row, and sets the columns that `change` returns. If somebody else writes the row in
   * between, it begins again, so no change is lost. Returns whether the row exists.
   */
  async modify<const Names extends Column<R> = "*">(
    id: IdInput<R>,
    change: (row: Selected<R, Names | "id">) => Values<R> | Promise<Values<R>>,
    { columns, ...options }: CallOptions & Keyed & Optional<{ columns: readonly Names[] }> = {},
  ): Promise<boolean> {
    const ids = idList(id);
    const wanted = { ids, columns, encoding: "base64", with_versions: true, consistency: "strong" };
    for (;;) {
      const answer = await this.#remote.send("get", "read", wanted, options);
      const [row] = readRows<Selected<R, Names | "id">>(answer, this.#channel.integers).rows;
      if (row === undefined) return false;
      const values = await change(row);
      const types = needsTypes(values) ? await this.#types(options) : undefined;
      const rows = [{ ...packedRow(values, types, "values"), id: ids[0] }];
      const fields = { rows, versions: answer.versions };
      if ((await this.#remote.send("update", "write", fields, options)).updated) return true;
      // With the same version, it is a row rule that has kept the row.
      const now = await this.#remote.send("get", "read", { ...wanted, columns: [] }, options);
      if (now.versions?.[0] === answer.versions?.[0]) {
        throw new VicinalError("permission_denied", "the row is not yours to change");
      }
    }
  }

  /**
   * Gives all rows that pass the same values, at once in each shard. Returns their number. With
   * `inParts`, any number of rows may pass, and others see the update happen bit by bit.
   */
  async updateWhere(
    filter: string,
    values: Values<R>,
    { onCopies, inParts, progress, cursor, ...options }: UpdateWhereOptions = {},
  ): Promise<number> {
    if (!inParts && (progress || cursor)) throw invalid("`progress` and `cursor` need `inParts`");
    const types = needsTypes(values) ? await this.#types(options) : undefined;
    const fields = { filter, values: packedRow(values, types, "values") };
    let updated = 0;
    do {
      const part = inParts ? { ...fields, in_parts: true, cursor: cursor ?? "" } : fields;
      const answer = told(await this.#remote.send("update", "write", part, options), onCopies);
      updated += answer.updated;
      cursor = answer.next ?? undefined;
      progress?.(updated, cursor);
    } while (cursor);
    return updated;
  }

  /** Embeds the rows that lack a vector in a column with a model. If it fails, run it again. */
  embed(options: EmbedOptions = {}): Promise<Embedded> {
    return fill(this.#channel, this.name, options);
  }

  /** Deletes rows by one id, by many, or by a filter. Returns how many there were. */
  async delete(
    chosen: IdInput<R> | Iterable<IdInput<R>> | ({ filter: string } & Filtered & Keyed),
    options: CountOptions & Keyed = {},
  ): Promise<number> {
    if (typeof chosen !== "object" || chosen === null || Symbol.iterator in chosen) {
      return deleteIds(this.#remote, idList(chosen), options);
    }
    const { onCopies, ...all } = { ...options, ...(chosen as Filtered & Keyed) };
    if (typeof all.filter !== "string") throw invalid("give ids, or an object with `filter`");
    return told(await this.#remote.send("delete", "write", {}, all), onCopies).deleted;
  }

  /** Returns all tenants that have rows, in the order of their keys. */
  tenants(options: ReadOptions = {}): Promise<Tenant[]> {
    return listTenants(this.#remote, options);
  }

  /** Deletes all rows of a tenant at once. Returns how many there were. */
  async dropTenant(key: Id, { onCopies, ...options }: CountOptions = {}): Promise<number> {
    checkId(key, "key");
    const answer = await this.#remote.send("drop_tenant", "write", {}, { ...options, key });
    return told(answer, onCopies).deleted;
  }

  /** Takes back the writes at some positions, or all since a moment. It is sent once. */
  async undo(
    writes: { positions: readonly Optional<Position>[] } | { since: Moment },
    options: CallOptions & Filtered & Keyed & Optional<{ dryRun: boolean }> = {},
  ): Promise<Undone> {
    const [call, { filter, parameters, key, ...rest }] = parted(options);
    const chosen =
      "since" in writes ? momentFields("sinceUs", writes.since) : { positions: writes.positions };
    const only = { filter: filterMessage({ filter, parameters }), key: constant(key) };
    const request = { ...rest, ...chosen, ...only, collection: this.name };
    const done = await this.#channel.call("History/Undo", request, call);
    const counts = { restored: Number(done.restored), removed: Number(done.removed) };
    return { ...counts, skipped: Number(done.skipped), positions: done.positions as Position[] };
  }

  /** Makes a writable copy, as the collection is or as it was `at` a moment. */
  async clone(into: string, options: CallOptions & Optional<{ at: Moment }> = {}) {
    const [call, { at, ...rest }] = parted(options);
    const request = { ...rest, collection: this.name, into, ...momentFields("atUs", at) };
    return this.#channel.call("History/CloneCollection", request, call);
  }

  /** Removes deleted rows and drops for good: all, those of some `ids`, or the `dropped` collections. */
  async erase(
    options: CallOptions & Keyed & Optional<{ dropped: boolean; ids: Iterable<IdInput<R>> }> = {},
  ) {
    const [call, { key, ids, ...rest }] = parted(options);
    const request = { ...rest, collection: this.name, key: constant(key) };
    if (ids === undefined) return this.#channel.call("History/Erase", request, call);
    const values = idList(ids).map(String);
    const named = { collection: this.name };
    const { spec } = await this.#channel.call("Collections/DescribeCollection", named, call);
    const typed =
      spec?.idType === "ID_TYPE_STRING" ? { strings: { values } } : { ints: { values } };
    return this.#channel.call("History/Erase", { ...request, ids: typed }, call);
  }

  /** Has every replica check its files and graphs. Returns those that have `problems`. */
  async verify(options: CallOptions = {}) {
    const request = { collection: this.name };
    const { replicas } = await this.#channel.call("History/VerifyCollection", request, options);
    return replicas.filter((it) => it.problems.length > 0);
  }

  /** Reads up to 16,384 rows by id, in the given order. Unknown ids are left out. */
  async get<const Names extends Column<R> = "*">(
    ids: IdInput<R> | Iterable<IdInput<R>>,
    options: GetOptions<Names> & Keyed = {},
  ): Promise<Rows<Selected<R, Names | "id">>> {
    const fields = { ids: idList(ids), encoding: "base64" };
    if (fields.ids.length === 0) return { rows: [], missingRows: [] };
    const answer = await this.#remote.read("get", fields, options as GetOptions<string> & Keyed);
    return readRows(answer, this.#channel.integers);
  }

  /** Counts all rows, or those that pass a filter. */
  async count(options: ReadOptions & Keyed & Filtered = {}): Promise<number> {
    return (await this.#remote.read("count", {}, options)).count;
  }

  /** Yields pages of rows. Every row that exists from the first page to the last comes once. */
  async *scroll<const Names extends Column<R> = "*">(
    options: ScrollOptions<Names> = {},
  ): AsyncGenerator<Rows<Selected<R, Names | "id">>, void> {
    const { pageRows: limit = 1000, ...rest } = options as ScrollOptions<string>;
    let cursor: string | null | undefined;
    do {
      const answer = await this.#remote.read("scroll", { limit, cursor, encoding: "base64" }, rest);
      const page = readRows<Selected<R, Names | "id">>(answer, this.#channel.integers);
      if (page.rows.length > 0 || page.missingRows.length > 0) yield page;
      cursor = answer.next;
    } while (cursor);
  }

  /** Yields pages with all columns, as the collection was when the first page was asked for. */
  export(options: ExportOptions = {}): AsyncGenerator<Rows<R>, void> {
    return exportPages(this.#remote, options);
  }

  /** Yields pages of what was written and deleted after a cursor, a moment, or now. */
  changes<const Names extends Column<R> = "**">(
    options: ChangesOptions<Names> = {},
  ): AsyncGenerator<ChangePage<Selected<R, Names | "id">>, void> {
    return changePages(this.#remote, options);
  }

  /** Counts rows by groups, and computes figures of each group. */
  async aggregate(options: AggregateOptions = {}): Promise<Groups> {
    const answer = await this.#remote.read("aggregate", {}, options);
    const read = rowReader<Record<string, Value>>(answer.types, this.#channel.integers);
    return { groups: answer.groups.map(read), groupCount: answer.group_count, count: answer.count };
  }

  /** Draws a sample of the vectors as points in a plane. This takes up to some seconds. */
  map(options: MapOptions = {}): Promise<Picture<R>> {
    return drawMap(this.#remote, options);
  }

  /** Finds the `k` rows nearest to a vector, a sentence or examples, or the best ones for words. */
  async search<const Names extends Column<R> = never>(
    request: Sought & SearchOptions<Names>,
  ): Promise<Hits<R, Names>> {
    const [fields, options] = sought<Sought & SearchOptions>(request);
    const answer = await this.#remote.read("search", { ...fields, encoding: "base64" }, options);
    return readHits(answer, options, this.#channel.integers);
  }

  /** Searches for each of any number of vectors, sentences, texts or trees. */
  searchBatch<const Names extends Column<R> = never>(
    request: SoughtBatch & SearchOptions<Names>,
  ): Promise<Hits<R, Names>[]> {
    return searchBatch(this.#remote, request);
  }

  /** Yields pages of `k` hits, by default 100, until there are no more. */
  async *searchPages<const Names extends Column<R> = never>(
    request: Sought & SearchOptions<Names>,
  ): AsyncGenerator<Hits<R, Names>, void> {
    const [what, options] = sought<Sought & SearchOptions>(request);
    let cursor: string | null | undefined = "";
    do {
      const fields: typeof what & { cursor: string } = { ...what, cursor };
      const all = { ...fields, k: options.k ?? 100, encoding: "base64" };
      const answer: AnswerOf<"search"> = await this.#remote.read("search", all, options);
      const page = readHits<R, Names>(answer, options, this.#channel.integers);
      if (page.hits.length > 0 || page.missingRows.length > 0) yield page;
      cursor = answer.next;
    } while (cursor);
  }

  /** Returns a search's plan. */
  async explain(
    request: Sought & SearchOptions<Column<R>> & ExplainOptions<R>,
  ): Promise<Message<AnswerOf<"explain">>> {
    const [fields, options] = sought(request as Sought & SearchOptions & ExplainOptions<Row>);
    if (options.why !== undefined) checkId(options.why, "why");
    return (await this.#remote.read("explain", fields, options)) as Message<AnswerOf<"explain">>;
  }

  /** Returns the words that a text index makes of a text. */
  async analyze(
    text: string,
    options: CallOptions & Optional<{ index: string }> = {},
  ): Promise<Word[]> {
    const { words } = await this.#remote.send("analyze", "read", { text }, options);
    const index = indexer(text);
    return (words as Word[]).map((it) => ({ ...it, start: index(it.start), end: index(it.end) }));
  }

  /** Who may only write cannot know them, and sends batches of the usual size. */
  async #models({ signal, timeoutMs, traceparent }: CallOptions): Promise<ModelColumn[]> {
    try {
      const { embeddings = [] } = await this.describe({ signal, timeoutMs, traceparent });
      return embeddings.map(({ column = "", embed }) => ({
        column,
        from: [embed?.from ?? "", ...(embed?.also_from ?? [])],
      }));
    } catch (error) {
      if (error instanceof VicinalError && error.code === "permission_denied") return [];
      throw error;
    }
  }

  /** Who may only write cannot know them. */
  async #types({ signal, timeoutMs, traceparent }: CallOptions): Promise<Types> {
    if (!this.#known || this.#known.untilMs < performance.now()) {
      const describing = this.describe({ signal, timeoutMs, traceparent });
      const isDenied = await tolerating("permission_denied", describing);
      const types = isDenied ? {} : (await describing).types;
      this.#known = { types, untilMs: performance.now() + TYPES_MS };
    }
    return this.#known.types;
  }

  async #shardKey({ signal, timeoutMs, traceparent }: CallOptions): Promise<string | undefined> {
    return (await this.describe({ signal, timeoutMs, traceparent })).scaling?.shard_key;
  }
}
