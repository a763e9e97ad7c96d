// Figures of the server's windows. The console's own calls to Admin and Cluster do not count in them.

import { sum } from "./format.js";

/** @typedef {(window: Wire.Window) => number | undefined} Measure undefined where there is no figure */

export const SEARCHES = /^Search\.Search/;
export const READS = /^Rows\.(Get|Count|Scroll|Aggregate)/;
export const WRITES = /^Rows\.(Insert|Upsert|Update|Delete)/;
export const ALL = /^(Search|Rows)\./;

/** @param {Wire.Window} window @param {RegExp} kind */
const callsOf = (window, kind) => window.rpcs.filter(({ rpc }) => kind.test(rpc));

/** @param {RegExp} kind @param {"requests" | "items" | "errors" | "slow"} field @returns {Measure} */
export const rate = (kind, field) => (window) =>
  window.coveredS ? sum(callsOf(window, kind), (rpc) => rpc[field]) / window.coveredS : undefined;

/** @type {Measure} */
export const failures = (window) => sum(callsOf(window, ALL), (rpc) => rpc.errors);

/** Adds the calls' histograms, since percentiles cannot be added. @param {RegExp} kind @param {number} share
 * @returns {Measure} */
export const latency = (kind, share) => (window) => {
  const calls = callsOf(window, kind);
  const buckets = calls.flatMap((rpc) => rpc.buckets.map((size, at) => [rpc.firstBucket + at, Number(size)]));
  let left = share * sum(buckets, ([, size]) => size);
  if (left === 0) return undefined;
  const [bucket] = buckets.sort(([a], [b]) => a - b).find(([, size]) => (left -= size) <= 0) ?? [0];
  const middle = bucket < 8 ? bucket : (8.5 + (bucket % 8)) * 2 ** (Math.floor(bucket / 8) - 1);
  return Math.min(middle, Math.max(...calls.map((rpc) => Number(rpc.maxUs))));
};

/** @type {Measure} */
export function recall(window) {
  const searches = sum(window.rpcs, (rpc) => rpc.recallCount);
  return searches ? sum(window.rpcs, (rpc) => rpc.recallSum) / searches : undefined;
}

/** @param {(resources: Wire.Resources, seconds: number) => number | string | undefined} of @returns {Measure} */
export const resource = (of) => (window) => {
  const value = window.coveredS && window.resources ? of(window.resources, window.coveredS) : undefined;
  return value === undefined ? undefined : Number(value);
};

export const cpu = resource(({ cpuUs, cores }, seconds) => (cores ? Number(cpuUs) / 1e6 / seconds / cores : 0));
export const memory = resource((used) => used.memoryBytes);
