// Writes any number of rows, in batches.

import { type Copies, weakest } from "./copies.js";
import { canceled, invalid, reasonOf, VicinalError } from "./errors.js";
import { stringify, Verbatim } from "./json.js";
import { Parts } from "./parts.js";
import { checkId, type Id, needsTypes, packedRow, type Types } from "./values.js";

/** Large enough to hide the cost of a request, and small enough to be repeated. */
export const BATCH_CHARACTERS = 2 * 1024 * 1024;

/** The most that the server takes in one write. */
export const BATCH_ROWS = 65_536;

/** The most rows that the server's model must embed within the time of one request. */
const BATCH_EMBEDDED_ROWS = 256;

/** How long the rows of a slow iterator wait for more. */
const LINGER_MS = 1000;

/** The outcome of an insert, an upsert or an update. */
export interface Written {
  inserted: number;
  /** Rows that were replaced or changed. */
  updated: number;
  /** Ids, as you gave them, that existed in an insert, were missing in an update, or failed the condition. */
  skipped: Id[];
  /** It is left out if the only copy has applied the write. */
  copies?: Copies;
  /** With the replication "async": rows that were acknowledged before they could be counted. */
  pending?: number;
}

/** A write that failed part-way. A load is not one transaction. */
export class LoadError extends VicinalError {
  override name = "LoadError";
  /** So many rows from the start are done. The batch after them may be written too. */
  readonly acknowledged: number;
  /** What became of these rows. */
  readonly written: Written;

  constructor(failure: VicinalError, acknowledged: number, written: Written) {
    const rows = acknowledged === 1 ? "row was" : "rows were";
    super(failure.code, `${failure.message}; ${acknowledged} ${rows} acknowledged`, failure);
    this.mayBeApplied ||= acknowledged > 0;
    this.acknowledged = acknowledged;
    this.written = written;
  }
}

/** One row, or any iterable of rows or of pages. */
export type Source<Item> =
  | Item
  | Iterable<Item | { readonly rows: readonly Item[] }>
  | AsyncIterable<Item | { readonly rows: readonly Item[] }>;

interface Outcome {
  inserted: number;
  updated: number;
  skipped: number[];
  copies: Copies | null | undefined;
}

/** A row as JSON, so that it may change after it was yielded. */
interface Held {
  id: Id;
  text: string;
}

/** A vector column with a model, and the columns of its texts. */
export interface ModelColumn {
  column: string;
  from: string[];
}

export interface Plan {
  /** Writes a JSON array of rows. `skipped` has places in it. */
  send(rows: Verbatim): Promise<Outcome>;
  /** Asks for the shard key. It is needed only once an id comes twice. */
  shardKey?: () => Promise<string | undefined>;
  /** Asks for the columns with models. They are needed only once a batch of texts is long. */
  models(): Promise<ModelColumn[]>;
  /** Asks for the types of the columns. Only some values need them. */
  types(): Promise<Types>;
  /** Whether the rows of a batch must have the same keys. */
  isUniform: boolean;
  signal: AbortSignal | undefined;
  progress: ((rows: number) => void) | undefined;
}

/** Writes all rows of a source. Those before a failure of the source are still written. */
export async function load(source: unknown, plan: Plan): Promise<Written> {
  const batches = new Batches(plan);
  try {
    try {
      await drain(source, batches, plan.signal);
    } catch (thrown) {
      if (!plan.signal?.aborted) await batches.flush();
      throw thrown;
    }
    await batches.flush();
    return batches.written;
  } catch (cause) {
    const failure =
      cause instanceof VicinalError
        ? cause
        : new VicinalError("unknown", `the load was stopped by: ${reasonOf(cause)}`, { cause });
    throw new LoadError(failure, batches.acknowledged, batches.written);
  }
}

async function drain(source: unknown, batches: Batches, signal: AbortSignal | undefined) {
  if (typeof source !== "object" || source === null) {
    throw invalid("give a row, or an iterable of rows");
  }
  if (!(Symbol.asyncIterator in source)) {
    const items = Symbol.iterator in source ? (source as Iterable<unknown>) : [source];
    for (const item of items) await batches.add(item);
    return;
  }
  const iterator = (source as AsyncIterable<unknown>)[Symbol.asyncIterator]();
  let isWaiting = false;
  try {
    for (;;) {
      const next = Promise.resolve(iterator.next());
      isWaiting = true;
      while (!(await settles(next, batches.lingerMs(), signal))) await batches.flush();
      isWaiting = false;
      const { done, value } = await next;
      if (done) return;
      await batches.add(value);
    }
  } catch (thrown) {
    // A generator closes only after its pending step, which may never end. As in `for await`,
    // the first failure is the one that is reported.
    const closed = Promise.resolve(iterator.return?.()).catch(() => undefined);
    if (!isWaiting) await closed;
    throw thrown;
  }
}

/** Whether a promise settles within a time. */
function settles(promise: Promise<unknown>, ms: number, signal: AbortSignal | undefined) {
  return new Promise<boolean>((resolve, reject) => {
    const end = (hasSettled: boolean) => {
      clearTimeout(timer);
      signal?.removeEventListener("abort", giveUp);
      if (signal?.aborted) reject(canceled(signal));
      else resolve(hasSettled);
    };
    const [giveUp, finish] = [() => end(false), () => end(true)];
    const timer = ms < Infinity ? setTimeout(giveUp, ms) : undefined;
    signal?.addEventListener("abort", giveUp);
    promise.then(finish, finish);
    if (signal?.aborted) giveUp();
  });
}

/** The batch that is being filled, and the outcome of those before it. */
class Batches {
  acknowledged = 0;
  readonly written: Written = { inserted: 0, updated: 0, skipped: [] };
  readonly #plan: Plan;
  readonly #parts = new Parts();
  /** The rows by their tenants and ids. */
  #rows = new Map<string, Held>();
  /** The column of the tenants. It is null until it has been asked for. */
  #shardKey: string | undefined | null = null;
  #models: ModelColumn[] | undefined;
  #types: Types | undefined;
  #characters = 0;
  #keys = "";
  #dueMs = Infinity;

  constructor(plan: Plan) {
    this.#plan = plan;
  }

  lingerMs(): number {
    return Math.max(this.#dueMs - performance.now(), 0);
  }

  async add(item: unknown): Promise<void> {
    const { id, rows } = (item ?? {}) as { id?: unknown; rows?: unknown };
    const isPage = id === undefined && Array.isArray(rows);
    for (const row of isPage ? (rows as unknown[]) : [item]) {
      if (!this.#types && needsTypes(row ?? {})) this.#types = await this.#plan.types();
      const { id, text, keys } = this.#encode(row);
      const isFull =
        this.#rows.size === BATCH_ROWS || this.#characters + text.length > BATCH_CHARACTERS;
      // The server takes each row once in a batch.
      const isRepeat = this.#rows.has(this.#nameOf(id, row));
      if (isFull || keys !== this.#keys || isRepeat) await this.flush();
      if (this.#rows.size >= BATCH_EMBEDDED_ROWS && (await this.#needsModel(row)))
        await this.flush();
      if (isRepeat && this.#shardKey === null) this.#shardKey = await this.#plan.shardKey?.();
      if (this.#rows.size === 0) this.#dueMs = performance.now() + LINGER_MS;
      this.#rows.set(this.#nameOf(id, row), { id, text });
      this.#characters += text.length;
      this.#keys = keys;
    }
    if (this.lingerMs() === 0) await this.flush();
  }

  async flush(): Promise<void> {
    const rows = [...this.#rows.values()];
    [this.#rows, this.#characters, this.#dueMs] = [new Map(), 0, Infinity];
    const sizes = rows.map((row) => row.text.length);
    await this.#parts.send(sizes, (start, end) => this.#send(rows.slice(start, end)));
  }

  async #send(rows: Held[]): Promise<void> {
    const json = new Verbatim(`[${rows.map((row) => row.text).join(",")}]`);
    const outcome = await this.#plan.send(json).catch((error: unknown) => {
      throw error instanceof VicinalError ? renumbered(error, "rows", this.acknowledged) : error;
    });
    this.acknowledged += rows.length;
    this.written.inserted += outcome.inserted;
    this.written.updated += outcome.updated;
    for (const place of outcome.skipped) this.written.skipped.push(rows[place]?.id as Id);
    if (outcome.copies) this.written.copies = weakest(this.written.copies, outcome.copies);
    if (outcome.copies?.pending) {
      const { inserted, updated, skipped } = this.written;
      this.written.pending = this.acknowledged - inserted - updated - skipped.length;
    }
    this.#plan.progress?.(this.acknowledged);
  }

  async #needsModel(given: unknown): Promise<boolean> {
    const row = given as Record<string, unknown>;
    const hasText = () => Object.keys(row).some((it) => it !== "id" && typeof row[it] === "string");
    if (this.#models === undefined && hasText()) this.#models = await this.#plan.models();
    return (
      this.#models?.some(({ column, from }) => from.some((it) => row[it]) && row[column] == null) ??
      false
    );
  }

  #nameOf(id: Id, row: unknown): string {
    const key = this.#shardKey ? (row as Record<string, unknown>)[this.#shardKey] : "";
    return `${String(key).length}:${String(key)}${id}`;
  }

  #encode(row: unknown): { id: Id; text: string; keys: string } {
    const place = `rows[${this.acknowledged + this.#rows.size}]`;
    if (row instanceof Promise) throw invalid(`${place}: it is a Promise; await it`);
    if (typeof row !== "object" || row === null || Symbol.iterator in row) {
      throw invalid(`${place}: a row is an object, like {id: 1, vector: [0, 1]}`);
    }
    const columns = packedRow(row, this.#types, place);
    const { id } = columns;
    checkId(id, `${place}.id`);
    const names = this.#plan.isUniform ? Object.keys(columns) : [];
    const keys = names.filter((name) => columns[name] !== undefined).sort();
    return { id, text: stringify(columns, place), keys: keys.join() };
  }
}

/** Makes a place like `rows[3]` in a message count from the start of the caller's list. */
export function renumbered(error: VicinalError, list: string, offset: number): VicinalError {
  const pattern = new RegExp(`^(${list})\\[(\\d+)\\]`);
  const message = error.message.replace(
    pattern,
    (_, name, at) => `${name}[${offset + Number(at)}]`,
  );
  return message === error.message ? error : new VicinalError(error.code, message, error);
}
