// Nodes by zone, shards by nodes, and moves.

import { call } from "../lib/api.js";
import { age, bytes, count, counted, spoken } from "../lib/format.js";
import { useLoad } from "../lib/load.js";
import { nameOf } from "../lib/route.js";
import { html, useState } from "../lib/view.js";
import { badge, Card, Check, Choice, Code, facts, Head, shown, table, useFirst, warnings } from "../parts/basics.js";
import { announce, ask } from "../parts/dialog.js";

/** A silent node counts as away after three seconds. Asking twice a second shows it within four. */
const EVERY_MS = 500;

/** @typedef {{ status: Wire.StatusResponse, reload: () => void }} Props */

export function Topology() {
  const loaded = useLoad((signal) => call("Cluster.Status", {}, { signal, timeoutS: 10 }), [], EVERY_MS);
  const { data, error, reload } = loaded;
  const about = data && `${counted(data.nodes.length, "node")}, feature level ${data.level?.inForce}${data.level?.isHeld ? ", held" : ""}`;
  const verdict = data?.isWhole ? badge("The cluster is whole", "good") : badge("The cluster is not whole", "warn");
  return html`<${Head} title="Topology" about=${about}><span role="status">${data && !error && verdict}</span><//>
    ${shown(loaded, (status) => html`${warnings(troubles(status))}
      <${Zones} status=${status} reload=${reload} /><${Moves} status=${status} reload=${reload} /><${Shards} status=${status} reload=${reload} />`)}`;
}

/** @param {Wire.StatusResponse} status */
function troubles({ shortages, storeFailure, skippedSweep }) {
  const short = shortages.map(
    (lack) => `shard ${lack.shard} has ${lack.voters} of ${lack.votersDeclared} voters and ${lack.readers} of ${lack.readersDeclared} readers`,
  );
  return [
    short.length ? `Copies are missing: ${short.join("; ")}.` : "",
    storeFailure && `The store is away: ${storeFailure}`,
    skippedSweep && `The last sweep of the store was skipped: ${skippedSweep}`,
  ].filter(Boolean);
}

/** @param {Props} props */
function Zones({ status, reload }) {
  const zones = [...new Set(status.nodes.map(({ zone }) => zone))].sort();
  return html`<div class="zones">
    ${zones.map((zone) => {
      const nodes = status.nodes.filter((node) => node.zone === zone);
      return html`<section key=${zone} style=${{ flexGrow: nodes.length, flexBasis: `${nodes.length * 15}rem` }}>
        <h2>${zone ? `Zone ${zone}` : zones.length > 1 ? "No zone" : "Nodes"}</h2>
        <div class="nodes">${nodes.map((node) => nodeCard(node, { status, reload }))}</div>
      </section>`;
    })}
    ${status.nodes.length === 1 && html`<section class="lone"><h2>More nodes</h2><div class="card">
      <p class="muted">With three nodes, every shard has three copies, and one node may fail. Start this one with <code>--cluster-address</code>, and invite each other one:</p>
      <${Code} label="Command" text="vicinal cluster invite" />
    </div></section>`}
  </div>`;
}

/** @param {Wire.ClusterNode} node @param {Props} props */
function nodeCard(node, { status, reload }) {
  const state = spoken(node.state, "NODE_STATE");
  const isDraining = state.startsWith("drain");
  const flags = [
    node.isShortOfRoom && "short of room",
    node.hasWrongClock && "wrong clock",
    Number(node.successor) > 0 && `succeeded by node ${node.successor}`,
  ];
  return html`<article key=${node.nodeId} class="card node ${state}" aria-label="Node ${node.nodeId}">
    <header>
      <h3>Node ${node.nodeId} ${node.nodeId === status.nodeId && html`<small>this one</small>`}</h3>
      ${badge(state === "away" ? `away for ${age(Number(node.silentMs) / 1000)}` : state, { up: "good", away: "bad" }[state] ?? "warn")}
    </header>
    ${facts([["Replicas", node.replicas], ["Leads", node.leads], ["Disk", bytes(node.diskBytes)]])}
    <footer class="line">
      <small class="grow">${[node.clientAddress, `version ${node.version}`].filter(Boolean).join(", ")}</small>
      ${flags.map((flag) => flag && badge(flag, "warn"))}
      ${status.nodes.length > 1 && html`<button type="button" class="small" onClick=${() => drain(node.nodeId, { undo: isDraining }, reload)}>
        ${isDraining ? "Undo drain" : "Drain"}</button>`}
    </footer>
  </article>`;
}

/** @param {Wire.ShardStatus} shard */
const ownerOf = ({ database, collection }) => (collection ? nameOf({ database, name: collection }) : "the catalogue");

/** @param {Props} props */
function Shards({ status, reload }) {
  const [isNarrowed, narrow] = useState(false);
  const away = status.nodes.filter(({ state }) => state === "NODE_STATE_AWAY").map(({ nodeId }) => nodeId);
  /** @param {Wire.ShardStatus} shard */
  const isTroubled = ({ hasMajority, leader, replicas }) =>
    !hasMajority || leader === "0" || replicas.some(({ problem, lag, nodeId }) => problem || lag !== "0" || away.includes(nodeId));
  const [first, more] = useFirst(isNarrowed ? status.shards.filter(isTroubled) : status.shards, 50);
  /** @param {Wire.ShardStatus} shard @param {string} nodeId */
  const cell = (shard, nodeId) => shard.replicas.filter((replica) => replica.nodeId === nodeId).map(({ role, lag, problem }) => {
    const name = shard.leader === nodeId ? "leader" : spoken(role, "REPLICA_ROLE");
    const tone = problem || away.includes(nodeId) ? "bad" : { leader: "accent", joining: "warn", leaving: "warn" }[name];
    return html`${badge(away.includes(nodeId) ? `${name}, away` : name, tone)}${lag !== "0" && html` <small>lag ${count(lag)}</small>`}
      ${problem && !away.includes(nodeId) && html`<p class="failed">${problem}</p>`}`;
  });
  const rows = first.map((shard) => [
    shard.shard,
    html`${ownerOf(shard)} ${!shard.hasMajority ? badge("no majority", "bad") : shard.leader === "0" && badge("no leader", "warn")}`,
    shard.collection ? (shard.areRowsUnknown ? "unknown" : count(shard.rows)) : "",
    ...status.nodes.map(({ nodeId }) => cell(shard, nodeId)),
    shard.collection && freeNodes(shard, status).length > 0 &&
      html`<button type="button" class="small" aria-label="Move shard ${shard.shard}" onClick=${() => move(shard, status, reload)}>Move</button>`,
  ]);
  const heads = ["Shard", "Of", "#Rows", ...status.nodes.map(({ nodeId }) => `Node ${nodeId}`), "#Actions"];
  const aside = (status.shards.length > 10 || isNarrowed) && html`<${Check} label="Only those in trouble" checked=${isNarrowed} onValue=${narrow} />`;
  return html`<${Card} title="Shards" aside=${aside}>${table("Shards by nodes", heads, rows)}${more}<//>`;
}

/** @param {Props} props */
function Moves({ status: { moves }, reload }) {
  if (moves.length === 0) return null;
  const rows = moves.map(({ shard, fromNode, toNode, reason, bytesCopied, bytesTotal }) => [
    shard,
    fromNode === "0" ? `added on node ${toNode}` : toNode === "0" ? `removed from node ${fromNode}` : `from node ${fromNode} to node ${toNode}`,
    reason,
    bytesTotal === "0" ? "" : `${bytes(bytesCopied)} of ${bytes(bytesTotal)}`,
    html`<button type="button" class="small" aria-label="Cancel the move of shard ${shard}" onClick=${() => cancelMove(shard, reload)}>Cancel</button>`,
  ]);
  return html`<${Card} title="Moves">${table("Moves", ["Shard", "Replica", "Reason", "#Copied", "#Actions"], rows)}<//>`;
}

/** @param {Wire.ShardStatus} shard @param {Wire.StatusResponse} status */
const freeNodes = ({ replicas }, { nodes }) =>
  nodes.filter(({ nodeId, state }) => state === "NODE_STATE_UP" && !replicas.some((replica) => replica.nodeId === nodeId));

/** @param {string} nodeId @param {{ undo: boolean }} how @param {() => void} reload */
function drain(nodeId, { undo }, reload) {
  const effect = undo ? "It may hold replicas again." : "Its replicas move to other nodes. Each new one is complete before the old one goes.";
  ask({
    title: undo ? `Undo the drain of node ${nodeId}?` : `Drain node ${nodeId}?`,
    body: html`<p>${effect}</p>`,
    verb: undo ? "Undo drain" : "Drain node",
    run: () => call("Cluster.Drain", { nodeId, undo }).then(reload),
  });
}

/** @param {Wire.ShardStatus} shard @param {Wire.StatusResponse} status @param {() => void} reload */
function move(shard, status, reload) {
  const options = (/** @type {{ nodeId: string }[]} */ nodes) => nodes.map(({ nodeId }) => [nodeId, `Node ${nodeId}`]);
  ask({
    title: `Move a replica of shard ${shard.shard}`,
    body: html`<p>The shard belongs to ${ownerOf(shard)}, and keeps answering meanwhile.</p>
      <${Choice} label="From" name="from" options=${options(shard.replicas)} />
      <${Choice} label="To" name="to" options=${options(freeNodes(shard, status))} />`,
    verb: "Move replica",
    run: async ({ text }) => {
      await call("Cluster.Move", { shard: shard.shard, fromNode: text("from"), toNode: text("to") });
      announce("The move has begun.");
      reload();
    },
  });
}

/** @param {string} shard @param {() => void} reload */
function cancelMove(shard, reload) {
  const body = html`<p>Its replicas stay where they were, and what is copied so far is dropped.</p>`;
  ask({ title: `Stop the move of shard ${shard}?`, body, verb: "Stop the move", run: () => call("Cluster.CancelMove", { shard }).then(reload) });
}
