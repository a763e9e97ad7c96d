// Rows by their ids, in pages, and as an export.

import type { ReadOptions } from "./channel.js";
import { type CountOptions, told } from "./copies.js";
import { VicinalError } from "./errors.js";
import { BATCH_ROWS } from "./loading.js";
import { Parts } from "./parts.js";
import type { Remote } from "./remote.js";
import {
  checkId,
  type Filtered,
  type Id,
  type Integers,
  type Keyed,
  type Row,
  rowReader,
  type Types,
} from "./values.js";

export interface Rows<R = Row> {
  rows: R[];
  /** With `partialOk`, a line for each part that the answer lacks. */
  missingRows: string[];
}

export interface ExportOptions extends ReadOptions, Keyed, Filtered {
  /** Called after the last page, with the cursor from which `changes` goes on. */
  onCursor?: ((cursor: string) => void) | undefined;
}

interface WireRows {
  rows: object[];
  types: Types;
  missing_rows?: string[] | undefined;
}

export function readRows<R>({ rows, types, missing_rows }: WireRows, integers: Integers): Rows<R> {
  return { rows: rows.map(rowReader<R>(types, integers)), missingRows: missing_rows ?? [] };
}

/** Takes one id or many. A string is one. */
export function idList(given: unknown): Id[] {
  const isMany = typeof given === "object" && given !== null && Symbol.iterator in given;
  return Array.from(isMany ? (given as Iterable<unknown>) : [given], (id, place) => {
    checkId(id, `ids[${place}]`);
    return id;
  });
}

export async function deleteIds(
  remote: Remote,
  all: Id[],
  { onCopies, ...options }: CountOptions & Keyed,
): Promise<number> {
  const unique = [...new Map(all.map((id) => [String(id), id])).values()];
  const parts = new Parts();
  let deleted = 0;
  for (let start = 0; start < unique.length; start += BATCH_ROWS) {
    const sizes = unique.slice(start, start + BATCH_ROWS).map((id) => `${id},`.length);
    try {
      await parts.send(sizes, async (from, to) => {
        const ids = unique.slice(start + from, start + to);
        deleted += told(await remote.send("delete", "write", { ids }, options), onCopies).deleted;
      });
    } catch (error) {
      if ((start === 0 && deleted === 0) || !(error instanceof VicinalError)) throw error;
      error.mayBeApplied = true;
      throw new VicinalError(error.code, `${error.message}; ${deleted} rows were deleted`, error);
    }
  }
  return deleted;
}

export async function* exportPages<R>(
  remote: Remote,
  { onCursor, ...options }: ExportOptions,
): AsyncGenerator<Rows<R>, void> {
  const { channel } = remote;
  const fields = { encoding: "base64", ...channel.freshness(options) };
  const lines = await channel.transport.stream(
    ...remote.request("export", "read", fields, options),
  );
  let head: { count: number; types: Types; cursor?: string | null } | undefined;
  let count = 0;
  for await (const line of lines) {
    if (head === undefined) {
      head = channel.read(line) as { count: number; types: Types };
      continue;
    }
    const page = channel.read(line, head.types) as WireRows;
    count += page.rows.length;
    if (page.rows.length > 0) yield readRows({ ...page, types: head.types }, channel.integers);
  }
  // A proxy may end an answer properly although the server did not.
  if (count !== head?.count) throw lines.brokenOff(`after ${count} of ${head?.count} rows`);
  onCursor?.(head.cursor ?? "");
}
