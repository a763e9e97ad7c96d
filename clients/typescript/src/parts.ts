// Lists that a proxy or the server may find too long for one request.

import { VicinalError } from "./errors.js";

/** Sends lists in parts, which become half as long whenever one is refused with 413. */
export class Parts {
  #characters = Infinity;

  /** `sizes` has the characters of each item. `send` gets the items from `start` to before `end`. */
  async send(sizes: number[], send: (start: number, end: number) => Promise<void>): Promise<void> {
    for (let start = 0; start < sizes.length;) {
      let [end, size] = [start, 0];
      do size += sizes[end++] ?? 0;
      while (end < sizes.length && size + (sizes[end] ?? 0) <= this.#characters);
      try {
        await send(start, end);
        start = end;
      } catch (error) {
        const isTooLong = error instanceof VicinalError && error.status === 413;
        if (!isTooLong || end - start === 1) throw error;
        this.#characters = size / 2;
      }
    }
  }
}
