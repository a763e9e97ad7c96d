// The last slow requests, with their phases and plans.

import { call } from "../lib/api.js";
import { bytes, count, counted, micros, moment } from "../lib/format.js";
import { useLoad } from "../lib/load.js";
import { nameOf } from "../lib/route.js";
import { html } from "../lib/view.js";
import { badge, Card, Empty, facts, Fold, shown, silentNodes, useFirst } from "../parts/basics.js";
import { stackedBar } from "../parts/plot.js";
import { timeBars, wayName } from "./explain.js";

/** @param {{ nodeId: string }} props */
export function SlowRequests({ nodeId }) {
  const loaded = useLoad((signal) => call("Admin.Slow", { nodeId }, { signal }), []);
  const [first, more] = useFirst(loaded.data?.entries ?? [], 25);
  const folds = first.map((entry, at) => {
    const summary = html`<span class="muted">${moment(entry.startUnixUs)}</span>
      <span class="grow"><b>${entry.rpc}</b> ${entry.collection && nameOf({ database: entry.database, name: entry.collection })}</span>
      ${entry.code !== "OK" && badge(entry.code, "bad")}<b>${micros(entry.tookUs)}</b>`;
    return html`<${Fold} key=${entry.requestId} summary=${summary} open=${at === 0} show=${() => details(entry)} />`;
  });
  const none = html`<${Empty} title="No request was slow"><p>A request is slow above <code>slow.threshold_ms</code>, or at ten times its predicted cost.</p><//>`;
  return html`<${Card} title="Newest first" aside=${html`<button type="button" class="small" onClick=${loaded.reload}>Refresh</button>`}>
    ${shown(loaded, ({ silent }) => html`${silentNodes(silent)}${folds.length ? html`<div>${folds}</div>${more}` : none}`)}
  <//>`;
}

/** @param {Wire.SlowEntry} entry */
function details(entry) {
  /** @param {string} value @param {(value: string) => string} format */
  const some = (value, format) => value !== "0" && format(value);
  return html`${facts([
      ["Caller", entry.caller],
      ["Node", some(entry.nodeId, count)],
      ["Predicted", some(entry.predictedUs, micros)],
      ["Queries or rows", count(entry.items)],
      ["Size", bytes(entry.requestBytes)],
      ["Distances", some(entry.distances, count)],
      ["Pages read", some(entry.pages, count)],
      ["Request", entry.requestId],
      ["Trace", entry.traceId],
    ])}
    ${entry.filter && html`<p>Filter: <code>${entry.filter}</code></p>`}
    ${work(entry)}
    ${entry.attempts.map((attempt) => html`
      <p><b>Node ${attempt.nodeId}</b>: ${attempt.outcome} after ${micros(attempt.tookUs)} ${attempt.isHedge && badge("hedge")}</p>${work(attempt)}`)}`;
}

/** @param {{ phases: Wire.PhaseTime[], plan: Wire.SlowSegment[] }} part */
function work({ phases, plan }) {
  return html`${phases.length > 0 && stackedBar(phases.map(({ phase, tookUs }) => [phase, Number(tookUs)]), micros)}
    ${plan.map(({ segmentId, shard, rows, index, tookUs, ways }) => html`
      <small>Segment ${segmentId} of shard ${shard}, ${index}, ${counted(rows, "row")}${tookUs === "0" ? "" : `, took ${micros(tookUs)}`}. Predicted:</small>
      ${timeBars(ways.map(({ way, predictedUs }, at) => ({ name: wayName(way, at === 0), us: predictedUs, isTaken: at === 0 })))}`)}`;
}
