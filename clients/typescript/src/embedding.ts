// The server's models, and filling a column by one.

import type { Channel } from "./channel.js";
import type { CallOptions, Optional } from "./settings.js";

/** A model in the server's configuration. */
export interface Model {
  /** For `embed.model` in a declaration. */
  name: string;
  /** The name that it has at its endpoint. */
  ownName: string;
  queryPrefix: string;
  rowPrefix: string;
}

export type EmbedOptions = CallOptions &
  Optional<{
    /** By default the only nullable column with a model. */
    column: string;
    /** Pass over the rows whose texts the model refuses. */
    skipRefused: boolean;
    /** Is told after each page how many rows have got a vector. */
    progress: (rows: number) => void;
  }>;

/** What became of the rows that had no vector. */
export interface Embedded {
  embedded: number;
  /** Rows whose text is null or blank. They stay without a vector. */
  blank: number;
  /** Rows that were deleted or got another text meanwhile. */
  changed: number;
  /** With a shard key, `key` is the row's tenant. */
  refused: { id: bigint | string; key?: bigint | string; reason: string }[];
}

export async function fill(
  channel: Channel,
  collection: string,
  { column, skipRefused, progress, ...options }: EmbedOptions,
): Promise<Embedded> {
  const done: Embedded = { embedded: 0, blank: 0, changed: 0, refused: [] };
  let cursor: string | undefined;
  do {
    const request = { collection, column, skipRefused, cursor };
    const answer = await channel.call("Rows/Embed", request, options);
    for (const count of ["embedded", "blank", "changed"] as const) {
      done[count] += Number(answer[count] ?? 0);
    }
    for (const { id, key, reason = "" } of answer.refused) {
      done.refused.push({ id: idOf(id, channel), ...(key && { key: idOf(key, channel) }), reason });
    }
    progress?.(done.embedded);
    cursor = answer.next;
  } while (cursor);
  return done;
}

function idOf(value: object | undefined, { integers }: Channel): bigint | string {
  const { intValue, stringValue } = value as { intValue: string; stringValue?: string };
  return stringValue ?? (integers === "bigint" ? BigInt(intValue) : intValue);
}
