// Up to a day of the server's windows, as plots.

import { call } from "../lib/api.js";
import { bytes, count, figure, micros, moment, percent, sum } from "../lib/format.js";
import { useLoad } from "../lib/load.js";
import { change } from "../lib/route.js";
import { html } from "../lib/view.js";
import { ALL, cpu, latency, memory, rate, READS, recall, resource, SEARCHES, WRITES } from "../lib/windows.js";
import { Card, shown, silentNodes, Switch, table } from "../parts/basics.js";
import { Plot } from "../parts/plot.js";

/** The span and the step, in seconds. */
const SPANS = new Map([["10 min", [600, 5]], ["1 h", [3600, 60]], ["6 h", [21_600, 180]], ["1 day", [86_400, 600]]]);

/** @param {"receivedBytes" | "sentBytes" | "diskReadBytes" | "diskWrittenBytes"} field */
const flow = (field) => resource((used, seconds) => Number(used[field]) / seconds);

/** @param {RegExp} kind */
const percentiles = (kind) => ({ median: latency(kind, 0.5), p95: latency(kind, 0.95), p99: latency(kind, 0.99) });

const cacheHits = resource(({ caches }) => {
  const asked = sum(caches, ({ hits, misses }) => Number(hits) + Number(misses));
  return asked ? sum(caches, ({ hits }) => hits) / asked : undefined;
});

/** @type {[string, (value: number) => string, Record<string, import("../lib/windows.js").Measure>][]} */
const PLOTS = [
  ["Requests a second", figure, { searches: rate(SEARCHES, "requests"), reads: rate(READS, "requests"), writes: rate(WRITES, "requests") }],
  ["Time of a search", micros, percentiles(SEARCHES)],
  ["Time of a write", micros, percentiles(WRITES)],
  ["Failed and slow, a second", figure, { slow: rate(ALL, "slow"), failed: rate(ALL, "errors") }],
  ["CPU", percent, { used: cpu }],
  ["Memory", bytes, { counted: memory, "by the system": resource((used) => used.anonymousBytes) }],
  ["Network, a second", bytes, { in: flow("receivedBytes"), out: flow("sentBytes") }],
  ["Disk, a second", bytes, { read: flow("diskReadBytes"), written: flow("diskWrittenBytes") }],
  ["Recall and caches", percent, { "expected recall": recall, "cache hits": cacheHits }],
];

/** @param {{ nodeId: string, query: Query }} props */
export function Trends({ nodeId, query }) {
  const span = query.span && SPANS.has(query.span) ? query.span : "10 min";
  const [spanS, stepS] = SPANS.get(span) ?? [];
  const loaded = useLoad(
    (signal) => Promise.all([stepS, 0].map((stepS) => call("Admin.Windows", { nodeId, spanS, stepS }, { signal }))),
    [span],
    Math.min(stepS, 30) * 1000,
  );
  return html`<div class="line">
      <${Switch} label="Span" options=${[...SPANS.keys()]} value=${span} onValue=${(/** @type {string} */ span) => change({ span })} />
      <small>A node keeps a day in memory. A restart empties it.</small>
    </div>
    ${shown(loaded, ([{ total, silent }, whole]) => {
      const steps = total.map(({ startUnixS }) => moment(Number(startUnixS) * 1e6).slice(spanS > 21_600 ? 5 : 11, stepS < 60 ? 19 : 16));
      const plots = PLOTS.map(([title, format, measures]) => {
        const lines = Object.entries(measures).map(([name, measure]) => ({ name, values: total.map(measure) }));
        return html`<div class="card"><${Plot} title=${title} steps=${steps} lines=${lines} format=${format} base=${format === bytes ? 1024 : 1000}
          range=${format === percent ? [0, 1] : undefined} /></div>`;
      });
      return html`${silentNodes(silent)}<div class="plots">${plots}</div>${calls(whole.total.at(-1)?.rpcs ?? [])}`;
    })}`;
}

/** @param {Wire.RpcWindow[]} rpcs */
function calls(rpcs) {
  const rows = [...rpcs]
    .sort((a, b) => Number(b.totalUs) - Number(a.totalUs))
    .map((rpc) => [rpc.rpc, ...[rpc.requests, rpc.errors, rpc.slow].map(count), ...[rpc.p50Us, rpc.p95Us, rpc.p99Us, rpc.maxUs].map(micros)]);
  const heads = ["Call", "#Requests", "#Failed", "#Slow", "#Median", "#p95", "#p99", "#Longest"];
  return html`<${Card} title="Calls in this span">${table("Calls", heads, rows)}<//>`;
}
