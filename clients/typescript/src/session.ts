// What a connection has written and read.

import type { Position } from "./settings.js";

/** The latest position of each shard. */
export class Session {
  readonly #indexes = new Map<string, bigint>();

  advance(positions: readonly Position[] = []): void {
    for (const position of positions) {
      const [shard, index] = [String(position.shard), BigInt(position.index)];
      if (index > (this.#indexes.get(shard) ?? -1n)) this.#indexes.set(shard, index);
    }
  }

  /** Takes the positions of an answer, from a short path or from a call. */
  observe(answer: unknown): void {
    const found = answer as Record<string, Position[] | undefined>;
    for (const key of ["positions", "read_at", "readAt"]) {
      if (Array.isArray(found[key])) this.advance(found[key]);
    }
  }

  positions(): Position[] {
    return Array.from(this.#indexes, ([shard, index]) => ({ shard, index: String(index) }));
  }
}
