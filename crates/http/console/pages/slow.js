// The last slow requests, with their phases and plans.

import { call } from "../lib/api.js";
import { bytes, count, counted, micros, moment, sum } from "../lib/format.js";
import { useLoad } from "../lib/load.js";
import { change, nameOf } from "../lib/route.js";
import { html } from "../lib/view.js";
import { badge, Card, Empty, facts, Fold, shown, silentNodes, Switch, useFirst } from "../parts/basics.js";
import { stackedBar } from "../parts/plot.js";
import { named, timeBars } from "./explain.js";

const ORDERS = ["Newest first", "Slowest first", "Grouped"];

/** @param {{ nodeId: string, query: Query }} props */
export function SlowRequests({ nodeId, query }) {
  const loaded = useLoad((signal) => call("Admin.Slow", { nodeId }, { signal }), []);
  const order = ORDERS.find((name) => name === query.order) ?? ORDERS[0];
  const newest = loaded.data?.entries ?? [];
  const entries = order === ORDERS[0] ? newest : newest.toSorted((a, b) => Number(b.tookUs) - Number(a.tookUs));
  const [folds, more] = useFirst(order === "Grouped" ? groups(entries) : entries.map(fold), 25);
  const aside = html`<${Switch} label="Order" options=${ORDERS} value=${order} onValue=${(/** @type {string} */ order) => change({ order })} />
    <button type="button" class="small" onClick=${loaded.reload}>Refresh</button>`;
  const none = html`<${Empty} title="No request was slow"><p>A request is slow above <code>slow.threshold_ms</code>, or at ten times its predicted cost.</p><//>`;
  return html`<${Card} title="The last slow requests" aside=${aside}>
    ${shown(loaded, ({ silent }) => html`${silentNodes(silent)}${folds.length ? html`<div>${folds}</div>${more}` : none}`)}
  <//>`;
}

/** What some requests of one kind asked, and their longest phase. @param {Wire.SlowEntry[]} entries */
function gist(entries) {
  const [{ rpc, database, collection, filter }] = entries;
  /** @type {Map<string, number>} */
  const times = new Map();
  for (const { phase, tookUs } of entries.flatMap(({ phases }) => phases)) times.set(phase, (times.get(phase) ?? 0) + Number(tookUs));
  const [longest] = [...times].sort((a, b) => b[1] - a[1]);
  return html`<span class="grow pointed"><b>${rpc}</b> ${collection && nameOf({ database, name: collection })} <code class="muted">${filter}</code></span>
    ${longest && badge(`longest: ${longest[0]}`)}`;
}

/** @param {Wire.SlowEntry} entry @param {number} at */
function fold(entry, at) {
  const summary = html`<span class="muted">${moment(entry.startUnixUs)}</span>${gist([entry])}
    ${entry.code !== "OK" && badge(entry.code, "bad")}<b>${micros(entry.tookUs)}</b>`;
  return html`<${Fold} key=${entry.requestId} summary=${summary} open=${at === 0} show=${() => details(entry)} />`;
}

/** By call, collection and filter, with the most time first. @param {Wire.SlowEntry[]} entries */
function groups(entries) {
  const kinds = entries.map(({ rpc, database, collection, filter }) => JSON.stringify([rpc, database, collection, filter]));
  const all = [...new Set(kinds)].map((kind) => ({ kind, members: entries.filter((_, at) => kinds[at] === kind) }));
  const total = (/** @type {Wire.SlowEntry[]} */ members) => sum(members, ({ tookUs }) => tookUs);
  return all.sort((a, b) => total(b.members) - total(a.members)).map(({ kind, members }) => {
    const summary = html`${gist(members)}<span class="muted">${counted(members.length, "request")}</span><b>${micros(total(members))} in all</b>`;
    return html`<${Fold} key=${kind} summary=${summary} show=${() => html`<div>${members.map(fold)}</div>`} />`;
  });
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
      ${timeBars(ways.map(({ way, predictedUs }, at) => ({ ...named(way, at === 0), us: predictedUs })))}`)}`;
}
