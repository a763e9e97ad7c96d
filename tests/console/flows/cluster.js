// A cluster of three.

import assert from "node:assert/strict";
import { startCluster, until } from "../servers.js";

/** The aim is 5 s. The test allows for a busy machine, and prints what it has measured. */
const NOTICE_MS_MAX = 30_000;

/** @param {import("../servers.js").Server} node */
const whole = (node) => until("a whole cluster", async () => (await node.call("Cluster.Status", {})).isWhole);

/** On a busy machine a node may miss a heartbeat, and the pages then ask again.
 * @param {import("../visit.js").Visit} visit @param {import("../servers.js").Server} node */
async function enter(visit, node) {
  visit.expected.push(/status of 50[34]/);
  await whole(node);
  await visit.enter(node.key);
}

export async function start() {
  const nodes = await startCluster(["east", "north", "west"]);
  const vectors = [{ name: "vector", dimension: 2, metric: "l2" }];
  const rows = Array.from({ length: 300 }, (_, id) => ({ id, vector: [Math.sin(id), Math.cos(3 * id)] }));
  for (const [name, replicas] of Object.entries({ kept: 3, spread: 1 })) {
    await nodes[0].ask(name, { vectors, shards: 3, replicas }, "PUT");
    await nodes[0].ask(`${name}/insert`, { rows });
  }
  await whole(nodes[0]);
  await nodes[0].lock();
  return nodes;
}

/** @type {import("../run.js").Flows} */
export const flows = {
  async "every node takes the cookie, and the plan names the nodes"(visit, first, second) {
    await enter(visit, first);
    const { request } = visit.page.context();
    // A list may go by the rights that a node knows while it hears no leader. A strong read never does.
    const strong = { method: "POST", headers: { "content-type": "application/json" }, body: '{"consistency": "strong"}' };
    const { status } = await fetch(`${second.origin}/v1/collections/kept/count`, strong);
    assert.ok([401, 503, 504].includes(status), `a stranger got ${status}`);
    await until("node 2 to take the cookie", async () => (await request.get(`${second.origin}/v1/collections`)).ok());
    await visit.open("playground", { c: "spread", id: "5" });
    await visit.unfold("Plan and recall");
    await visit.sees("By node");
    await visit.sees("for the network");
    await visit.picture("playground-cluster");
  },

  async "an admin moves a replica, and drains a node"(visit, first) {
    await enter(visit, first);
    await visit.open("topology");
    await visit.sees("Zone north");
    await visit.pictures("topology");
    const { shard } = (await first.call("Cluster.Status", {})).shards.find(({ collection }) => collection === "spread") ?? assert.fail();
    await visit.click(`Move shard ${shard}`);
    const to = await visit.page.getByLabel("To", { exact: true }).inputValue();
    await visit.confirm("Move replica");
    await until("the replica to arrive", async () => {
      const { shards } = await first.call("Cluster.Status", {});
      return shards.find((status) => status.shard === shard)?.replicas.some(({ nodeId }) => nodeId === to);
    });
    await visit.picture("topology-moving");
    const node = visit.page.getByRole("article", { name: "Node 2" });
    await node.getByRole("button", { name: "Drain" }).click();
    visit.expected.push(/400.*Drain/);
    await visit.click("Drain node");
    await visit.sees("`kept` has 3 voting replicas", "dialog [role=alert]");
    await first.ask("kept", {}, "DELETE");
    await visit.confirm("Drain node");
    await node.getByText("draining").waitFor();
    await visit.click("Undo drain");
    await visit.confirm("Undo drain");
    await node.getByText("up", { exact: true }).waitFor();
  },

  async "a file is loaded into two shards, and a snapshot has its rows"(visit, first) {
    await enter(visit, first);
    await visit.open("new-collection");
    await visit.page.locator("input[type=file]").setInputFiles({ name: "colours.csv", mimeType: "text/csv", buffer: Buffer.from("name\nred\ngreen\nblue") });
    await visit.sees("green");
    await visit.fill({ Shards: "2" });
    await visit.click("Create");
    await visit.sees("Search by words");
    await visit.click("Snapshots");
    await visit.click("Take a snapshot");
    await visit.fill({ Of: "colours" });
    await visit.confirm("Take snapshot");
    await visit.sees("3 rows", "td");
  },

  async "the topology shows a killed node"(visit, first, _, third) {
    await enter(visit, first);
    await visit.open("topology");
    await visit.sees("Zone west");
    const since = Date.now();
    await third.kill();
    await visit.page.waitForFunction(() => document.querySelector('[aria-label="Node 3"]')?.textContent?.includes("away"));
    const took = Date.now() - since;
    assert(took < NOTICE_MS_MAX, `it took ${took} ms`);
    await visit.sees("The cluster is not whole");
    await visit.audit("topology-away");
    await visit.click("Health");
    await visit.sees("Node 3 is left out");
    await visit.sees(/^(Act now|Users feel it|Worth a look)$/);
    await visit.audit("health-away");
    return `after ${took} ms`;
  },
};
