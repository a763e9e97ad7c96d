// Writes the rows of a file in batches, and accounts for each of them.

import { ApiError, sendPatiently } from "../lib/api.js";
import { JsonText, stringify } from "../lib/json.js";
import { rowOf } from "./plan.js";

/**
 * @typedef {object} Job
 * @property {Place} place
 * @property {import("./survey.js").Survey} survey
 * @property {import("./plan.js").Planned[]} columns with `id`, unless the rows are numbered
 * @property {bigint} firstId of numbered rows
 * @property {string[]} notNull the columns in which a null stands for the default
 * @property {"insert" | "upsert"} verb
 */

/** @typedef {{ line: number, row?: JsonText, fault?: string }} Item */

/** A batch stays below the 1 MB that nginx allows by default. */
const BATCH_LETTERS = 700_000;
const BATCH_ROWS = 2000;

/** So many rows that are left out are named. If as many are bad before one is good, the load ends. */
const NAMED_MAX = 100;

export class Upload {
  /** Rows that are dealt with. Another run goes on behind them. */
  done = 0;
  written = 0;
  existing = 0;
  bad = 0;
  /** @type {[line: number, reason: string][]} */
  named = [];
  key = crypto.getRandomValues(new Uint32Array(4)).join("-");

  /** @param {Job} job @param {AbortSignal} signal @param {() => void} onProgress */
  constructor(job, signal, onProgress) {
    this.job = job;
    this.signal = signal;
    this.onProgress = onProgress;
  }

  async run() {
    /** @type {Item[]} */
    const batch = [];
    let [passed, letters] = [0, 0];
    for await (const row of this.job.survey.read()) {
      if (passed++ < this.done) continue;
      const item = this.itemOf(row, passed - 1);
      letters += item.row?.text.length ?? 0;
      if (batch.push(item) < BATCH_ROWS && letters < BATCH_LETTERS) continue;
      await this.write(batch.splice(0));
      letters = 0;
    }
    await this.write(batch);
  }

  /** @param {FileRow} row @param {number} index @returns {Item} */
  itemOf(row, index) {
    const { columns, firstId, notNull } = this.job;
    try {
      const values = rowOf(row, columns);
      for (const name of notNull) if (values[name] === null) delete values[name];
      return { line: row.line, row: new JsonText(stringify({ id: String(firstId + BigInt(index)), ...values })) };
    } catch (error) {
      return { line: row.line, fault: /** @type {Error} */ (error).message };
    }
  }

  /** A batch that is refused is halved, until its bad rows stand alone. @param {Item[]} items */
  async write(items) {
    const good = items.filter(({ row }) => row);
    const options = { signal: this.signal, timeoutS: 600, headers: { "idempotency-key": `${this.key}-${this.done}-${items.length}` } };
    try {
      const answer = good.length > 0 && (await sendPatiently(this.job.place, this.job.verb, { rows: good.map(({ row }) => row) }, options));
      const existing = !answer ? [] : "already_exists" in answer ? answer.already_exists : answer.left_out;
      for (const at of existing) this.name(good[at].line, "a row with this id is there already");
      this.existing += existing.length;
      this.written += good.length - existing.length;
    } catch (error) {
      if (!(error instanceof ApiError) || (error.status !== 400 && error.status !== 413)) throw error;
      if (good.length > 1) {
        await this.write(items.slice(0, items.length >> 1));
        await this.write(items.slice(items.length >> 1));
        return;
      }
      good[0].fault = error.status === 413 ? "it is too large for the server or its proxy" : error.message.replace(/^rows\[0\][.: ]*/, "");
    }
    for (const { line, fault } of items) if (fault) this.name(line, fault);
    this.bad += items.filter(({ fault }) => fault).length;
    this.done += items.length;
    this.onProgress();
    if (this.bad === this.done && this.bad >= NAMED_MAX) throw new Error(`None of the first ${this.bad} rows fits, so the load has ended. Check the columns and their types.`);
  }

  /** @param {number} line @param {string} reason */
  name(line, reason) {
    if (this.named.length < NAMED_MAX) this.named.push([line, reason]);
  }
}
