// The client in ordinary programs: with JSON.stringify, with require, and behind a gateway.

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { text } from "node:stream/consumers";
import { after, test } from "node:test";
import { connect } from "vicinal";
import { listen, PATIENCE_MS, run, serve } from "./servers.js";

const LARGEST = 2n ** 63n - 1n;
const DECLARATION = {
  vectors: [{ name: "vector", dimension: 2, metric: "l2" }],
  columns: [
    { name: "sizes", type: "array<int64>", nullable: true },
    { name: "meta", type: "json", nullable: true },
  ],
} as const;

const server = await serve();
after(server.stop);

test("with `integers`, answers are plain JSON and lose no digit", async () => {
  const db = connect(server.http, { integers: "number", timeoutMs: PATIENCE_MS });
  const items = await db.create("plain", DECLARATION);
  const row = { vector: [0, 1], sizes: [2, LARGEST], meta: { n: [LARGEST] } };
  await items.insert([1, LARGEST].map((id) => ({ id, ...row })));
  const found = await items.search({ vector: [0, 1], columns: ["**"] });
  assert(found.hits[0]?.id === 1);
  const large = `${LARGEST}`;
  const shown = { vector: [0, 1], sizes: [2, large], meta: { n: [large] } };
  assert.deepEqual(JSON.parse(JSON.stringify(found)).hits[1], { id: large, score: 0, row: shown });
  assert.equal(await items.count({ filter: "id = {large}", parameters: { large } }), 1);
  const { groups } = await items.aggregate({ groupBy: ["sizes"], order: "key" });
  assert.equal(groups[0]?.sizes, 2);
  assert.deepEqual(JSON.parse(JSON.stringify(await items.map())).ids.sort(), [1, large]);

  await items.upsert(items.export());
  const [exact] = (await connect(server.http).collection("plain").get(1)).rows;
  assert.deepEqual(exact, { id: 1n, sizes: [2n, LARGEST], meta: row.meta });
  const texts = connect(server.http, { integers: "string" }).collection("plain");
  assert.equal((await texts.get(1)).rows[0]?.id, "1");
});

test("a gateway gets its header, and lists in parts that it takes", async (t) => {
  let refusals = 0;
  const gateway = await listen(t, async (request, response) => {
    const body = await text(request);
    if (request.headers["x-gate"] !== "open") return void response.writeHead(403).end();
    if (body.length > 1000) return void response.writeHead(413).end(`refusal ${++refusals}`);
    const headers = { "content-type": "application/json" };
    const init = body ? { method: "POST", headers, body } : {};
    const answer = await fetch(`http://${server.http}${request.url}`, init);
    response.writeHead(answer.status).end(await answer.text());
  });
  const options = { headers: { "X-Gate": "open" }, timeoutMs: PATIENCE_MS };
  const items = await connect(new URL(`http://${gateway}`), options).create("gated", DECLARATION);
  const rows = Array.from({ length: 400 }, (_, id) => ({ id, vector: [id, 0] }));
  const ids = rows.map((it) => BigInt(it.id));
  await items.insert(rows.slice(300, 301));
  assert.deepEqual(await items.insert(rows), { inserted: 399, updated: 0, skipped: [300] });
  assert.equal(refusals, 4, "11 KB are halved four times, and stay so");
  const found = await items.searchBatch({ vectors: rows.map((it) => it.vector), k: 1 });
  assert.deepEqual(
    found.map((it) => it.hits[0]?.id),
    ids,
  );
  const long = { id: 400, vector: [0, 0], meta: "a".repeat(1000) };
  await assert.rejects(items.upsert([...rows, long]), { status: 413, acknowledged: 400 });
  await assert.rejects(items.upsert([...rows, { id: 400, vector: [0] }]), /rows\[400\]/);
  assert.equal(await items.delete(ids), 400);

  assert.throws(() => connect(gateway, { headers: { "Idempotency-Key": "1" } }), /client sets/);
  assert.throws(() => connect(gateway, { headers: { a: "se\ncret" } }), /no header can have$/);
});

test("CommonJS gets the package with its types, also where it cannot require ESM", async () => {
  const source = `import { connect } from "vicinal";
    connect("${server.http}").databases().then((names) => console.log(names.join()));`;
  writeFileSync("build/common.cts", source);
  const flags = "--ignoreConfig --strict --target es2022 --module node16".split(" ");
  await run("tsc", [...flags, "build/common.cts"]).catch((error) => assert.fail(error.stdout));
  const old = ["--no-experimental-require-module"];
  for (const flags of [[], old.filter((it) => process.allowedNodeEnvironmentFlags.has(it))]) {
    assert.equal((await run(process.execPath, [...flags, "build/common.cjs"])).stdout, "default\n");
  }
});
