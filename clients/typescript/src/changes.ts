// The feed of changes.

import { invalid } from "./errors.js";
import type { Moment } from "./history.js";
import type { Remote } from "./remote.js";
import type { CallOptions, Optional, Position } from "./settings.js";
import { type Filtered, type Id, type Keyed, type Row, rowReader } from "./values.js";

export type ChangesOptions<Names = string> = CallOptions &
  Keyed &
  Filtered &
  Optional<{
    /** From a page, an export or a snapshot. Without it and `since`, the feed begins now. */
    cursor: string;
    since: Moment;
    /** Wait for more, instead of ending when it has caught up. Pages may be empty. */
    follow: boolean;
    /** Those of written rows. Default: all. */
    columns: readonly Names[];
  }>;

/** What one write did. Rows that are gone, or no longer pass, have only `id` and the shard key. */
export type Change<R = Row> = { position: Position; time: Date } & (
  | { isDeleted: false; rows: R[] }
  | { isDeleted: true; rows: (Partial<R> & { id: Id })[] }
);

export interface ChangePage<R = Row> {
  changes: Change<R>[];
  /** Save it after you have dealt with the changes. */
  cursor: string;
  isCaughtUp: boolean;
  addedColumns: string[];
  /** The times of the erasures since the page before, if any. The deletes of their rows have come. */
  erasures?: Date[];
}

export async function* changePages<R>(
  remote: Remote,
  { cursor, since, follow, timeoutMs, ...rest }: ChangesOptions,
): AsyncGenerator<ChangePage<R>, void> {
  if (cursor === "") throw invalid("the cursor is empty; leave it out to begin now");
  if (since !== undefined && !(since instanceof Date) && !Number.isFinite(since?.agoMs)) {
    throw invalid("a moment is a valid Date, or like { agoMs: 60_000 }");
  }
  const options = { ...rest, timeoutMs: timeoutMs ?? (follow ? 30_000 : undefined) };
  const waitMs = follow ? Math.ceil(Math.min(timeoutMs ?? 30_000, 30_000) / 2) : 0;
  let start: object = since instanceof Date ? { cursor, since } : { cursor, ago_ms: since?.agoMs };
  for (;;) {
    const page = await remote.send("changes", "read", { ...start, encoding: "base64" }, options);
    const read = rowReader<R>(page.types, remote.channel.integers);
    const changes = page.changes.map(({ position, time, is_deleted: isDeleted, rows }) => {
      return { position, time: new Date(time), isDeleted, rows: rows.map(read) } as Change<R>;
    });
    const { is_caught_up: isCaughtUp, added_columns: addedColumns } = page;
    const erased = page.erasures && { erasures: page.erasures.map((time) => new Date(time)) };
    yield { changes, cursor: page.cursor, isCaughtUp, addedColumns, ...erased };
    if (isCaughtUp && !follow) return;
    start = { cursor: page.cursor, wait_ms: waitMs };
  }
}
