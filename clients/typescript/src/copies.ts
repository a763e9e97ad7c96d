// How safe a write was when it was acknowledged.

import type { CallOptions, Optional, Position } from "./settings.js";

/** It tells of the batch and the shard with the fewest copies. */
export interface Copies {
  /** The voting copies that had the write on their disks. */
  synced: number;
  voters: number;
  /** With the replication "async": a part was not applied yet, and is missing from the counts. */
  pending: boolean;
}

export type WriteOptions = CallOptions &
  Optional<{
    /** Is told the positions of each request, by which `undo` takes it back. */
    onPositions: (positions: Position[]) => void;
  }>;

/** The options of a write that returns a number of rows. */
export type CountOptions = WriteOptions &
  Optional<{
    /** Is told the copies of each request, unless the only copy has applied it. */
    onCopies: (copies: Copies) => void;
  }>;

export function weakest(one: Copies | undefined, other: Copies): Copies {
  const fewer = one && one.synced <= other.synced ? one : other;
  return { ...fewer, pending: other.pending || one?.pending === true };
}

/** Tells the copies of an answer, and hands it on. */
export function told<T extends { copies?: Copies | null | undefined }>(
  answer: T,
  onCopies: CountOptions["onCopies"],
): T {
  if (answer.copies) onCopies?.(answer.copies);
  return answer;
}
