// Findings, the day's windows, slow requests, jobs and flame graphs.

import { call } from "../lib/api.js";
import { count, micros } from "../lib/format.js";
import { useLoad } from "../lib/load.js";
import { change, link } from "../lib/route.js";
import { html } from "../lib/view.js";
import { Card, Choice, Head, Problem, shown, table } from "../parts/basics.js";
import { findings } from "../parts/findings.js";
import { FlameGraph } from "./flame-graph.js";
import { Trends } from "./trends.js";
import { SlowRequests } from "./slow.js";

const TABS = new Map(Object.entries({ Findings, Trends, "Slow requests": SlowRequests, Jobs, "Flame graph": FlameGraph }));

/** @param {Page} props */
export function Health({ query }) {
  const status = useLoad((signal) => call("Cluster.Status", {}, { signal }), [], 30_000);
  const tab = query.tab && TABS.has(query.tab) ? query.tab : "Findings";
  const nodes = status.data?.nodes.map(({ nodeId }) => [nodeId, `Node ${nodeId}`]) ?? [];
  const any = tab === "Jobs" || tab === "Flame graph" ? "This node" : "All nodes";
  return html`<${Head} title="Health">
      ${nodes.length > 1 && html`<${Choice} label="Node" options=${[["", any], ...nodes]} value=${query.node ?? ""}
        onValue=${(/** @type {string} */ node) => change({ node })} />`}
    <//>
    <nav class="tabs" aria-label="Health">
      ${[...TABS.keys()].map((name) => html`<a href=${link("health", { tab: name, node: query.node })} aria-current=${name === tab ? "page" : undefined}>${name}</a>`)}
    </nav>
    <${Problem} error=${status.error} retry=${status.reload} />
    <${TABS.get(tab)} key=${query.node} nodeId=${query.node ?? "0"} query=${query} />`;
}

/** @param {{ nodeId: string }} props */
function Findings({ nodeId }) {
  const found = useLoad((signal) => call("Admin.Findings", { nodeId }, { signal }), [], 5000);
  return html`<${Card} title="What the doctor finds">${shown(found, (answer) => findings(answer, { open: true }))}<//>`;
}

/** @param {{ nodeId: string }} props */
function Jobs({ nodeId }) {
  const loaded = useLoad((signal) => call("Admin.Profile", { nodeId, kind: "PROFILE_KIND_TASKS" }, { signal }), [], 2000);
  return shown(loaded, ({ tasks }) => {
    const { jobs = [], queues = [], requests = [], threads = [] } = tasks ?? {};
    /** @param {string} title @param {string[]} heads @param {View[][]} rows */
    const card = (title, heads, rows) => html`<${Card} title=${title}>${rows.length ? table(title, heads, rows) : html`<p class="muted">None.</p>`}<//>`;
    const inFlight = requests.map((request) => [request.rpc, request.collection, request.afterPhase, micros(request.ageUs)]);
    const busiest = [...threads].sort((a, b) => Number(b.cpuUs) - Number(a.cpuUs));
    const stateOf = (/** @type {string} */ letter) => ({ R: "runs", S: "sleeps", D: "waits for a disk" })[letter] ?? letter;
    return html`<div class="columns">
      <div class="stack">
        ${card("Background jobs", ["Kind", "#Running", "#Waiting"], jobs.map(({ kind, running, waiting }) => [kind, count(running), count(waiting)]))}
        ${card("Queues", ["Name", "#Waiting"], queues.map(({ name, waiting }) => [name, count(waiting)]))}
        ${card("Requests in flight", ["Call", "Collection", "After phase", "#Age"], inFlight)}
      </div>
      ${card("Threads", ["Name", "State", "#CPU time"], busiest.map(({ name, state, cpuUs }) => [name, stateOf(state), micros(cpuUs)]))}
    </div>`;
  });
}
