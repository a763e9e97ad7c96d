// What the client does when servers fail, with mocks in their place.

import assert from "node:assert/strict";
import type { IncomingHttpHeaders, ServerResponse } from "node:http";
import { text } from "node:stream/consumers";
import { type TestContext, test } from "node:test";
import { connect } from "vicinal";
import { listen } from "./servers.js";

type Reply = (response: ServerResponse) => void;

const answer =
  (body: object, status = 200, headers = {}): Reply =>
  (response) =>
    response.writeHead(status, headers).end(JSON.stringify(body));
const failure = (status: number, code: string, headers = {}) =>
  answer({ code, message: code, details: [] }, status, headers);
const cut: Reply = (response) => response.destroy();
const silence: Reply = () => undefined;
const inserted = answer({
  inserted: 1,
  already_exists: [],
  positions: [{ shard: "1", index: "7" }],
});
const counted = answer({ count: 1, read_at: [{ shard: "1", index: "5" }] });

/** Gives the replies in turn, and the last one from then on. */
async function mock(t: TestContext, ...replies: Reply[]) {
  const seen: { headers: IncomingHttpHeaders; body: string }[] = [];
  const address = await listen(t, async (request, response) => {
    seen.push({ headers: request.headers, body: await text(request) });
    (replies[seen.length - 1] ?? replies.at(-1))?.(response);
  });
  return { address, seen };
}

test("a write keeps its request id through all failures, and the next has another", async (t) => {
  const busy = failure(429, "resource_exhausted", { "retry-after": "0" });
  const proxy: Reply = (response) => response.writeHead(502).end("<h1>Bad Gateway</h1>");
  const { address, seen } = await mock(t, cut, failure(503, "unavailable"), busy, proxy, inserted);
  const rows = connect(address).collection("rows");
  await rows.insert({ id: 1 });
  await rows.insert({ id: 2 });
  const keys = seen.map((it) => it.headers["idempotency-key"]);
  assert.deepEqual(
    keys.map((key) => key === keys[0]),
    [true, true, true, true, true, false],
  );
});

test("the last error of a write says if an earlier attempt may have been applied", async (t) => {
  const away = failure(503, "unavailable");
  const applied = answer({ code: "unavailable", message: "the write is applied, but" }, 503);
  const doubted = "unavailable; an attempt of this write may have been applied";
  const cases: [Reply, string][] = [
    [away, "unavailable"],
    [applied, doubted],
    [cut, doubted],
  ];
  for (const [first, reason] of cases) {
    const { address } = await mock(t, first, away);
    const message = `${reason}; 0 rows were acknowledged`;
    const rows = connect(address, { retries: 1 }).collection("rows");
    await assert.rejects(rows.insert({ id: 1 }), { message });
  }
});

test("a load waits for a model beyond its retries, and a read does not", async (t) => {
  const message = "model `mini` answered 429";
  const limited = answer({ code: "resource_exhausted", message }, 429, { "retry-after": "0" });
  const { address } = await mock(t, limited, limited, limited, inserted, limited);
  const reasons: string[] = [];
  const db = connect(address, { retries: 1, onModelWait: (_, reason) => reasons.push(reason) });
  assert.equal((await db.collection("rows").insert({ id: 1 })).inserted, 1);
  await assert.rejects(db.collection("rows").count(), { code: "resource_exhausted" });
  assert.deepEqual(reasons, [message, message, message]);
});

test("the next address is tried, and then kept", async (t) => {
  const [first, second] = [await mock(t, cut), await mock(t, counted)];
  const rows = connect([first.address, second.address], { retries: 0 }).collection("rows");
  assert.deepEqual([await rows.count(), await rows.count()], [1, 1]);
  assert.deepEqual([first.seen.length, second.seen.length], [1, 2]);
});

test("a session has the latest position, and a Float32Array travels as base64", async (t) => {
  const described = answer({ types: { vector: "vector<f32>" } });
  const { address, seen } = await mock(t, described, inserted, counted);
  const rows = connect(address, { consistency: "session" }).collection("rows");
  await rows.insert({ id: 2n ** 63n - 1n, vector: new Float32Array([9, 1]).subarray(1) });
  await rows.count();
  await rows.count();
  assert.equal(seen[1]?.body, '{"rows":[{"id":9223372036854775807,"vector":"AACAPw=="}]}');
  assert.deepEqual(JSON.parse(seen[3]?.body ?? "").session, [{ shard: "1", index: "7" }]);
});

test("retries end, and refusals are not repeated", async (t) => {
  const redirect: Reply = (response) => response.writeHead(307, { location: "/other" }).end();
  const cases: [Reply, string, number][] = [
    [failure(503, "unavailable"), "unavailable", 3],
    [failure(400, "invalid_argument"), "invalid_argument", 1],
    [failure(429, "resource_exhausted"), "resource_exhausted", 1],
    [redirect, "unknown", 1],
  ];
  for (const [reply, code, attempts] of cases) {
    const { address, seen } = await mock(t, reply);
    await assert.rejects(connect(address, { retries: 2 }).collection("rows").count(), { code });
    assert.equal(seen.length, attempts);
  }
});

test("a call without a request id is not repeated once it may have arrived", async (t) => {
  const { address, seen } = await mock(t, cut);
  await assert.rejects(connect(address).call("Access/CreateKey", {}), { code: "unavailable" });
  assert.equal(seen.length, 1);
});

test("a timeout or a signal ends the wait for a silent server", async (t) => {
  const controller = new AbortController();
  const [silent, aborting] = [await mock(t, silence), await mock(t, () => controller.abort())];
  await assert.rejects(connect(silent.address).list({ timeoutMs: 50 }), {
    code: "deadline_exceeded",
  });
  const { signal } = controller;
  await assert.rejects(connect(aborting.address).list({ signal }), { code: "canceled" });
});

test("an export that ends early fails", async (t) => {
  const begun = '{"count":2,"types":{"id":"int64"}}\n{"rows":[{"id":"1"}]}\n';
  const ends = { "": "unavailable", '{"error":{"code":"data_loss","message":""}}\n': "data_loss" };
  for (const [end, code] of Object.entries(ends)) {
    const { address } = await mock(t, (response) => response.end(begun + end));
    const pages = connect(address).collection("rows").export();
    assert.deepEqual((await pages.next()).value?.rows, [{ id: 1n }]);
    await assert.rejects(pages.next(), { code });
  }
});

test("mistakes are found before anything is sent", async (t) => {
  const { address, seen } = await mock(t, counted);
  const rows = connect(address).collection("rows");
  await assert.rejects(rows.get(2 ** 53), /may be rounded; give a bigint/);
  await assert.rejects(rows.insert({ id: 1, vector: [0, Number.NaN] }), /rows\[0\].vector\[1\]/);
  await assert.rejects(connect(address).drop(".."), /cannot name a collection/);
  assert.throws(() => connect("example.com:7879", { key: "secret" }), /without TLS/);
  // @ts-expect-error: the option is misspelled
  assert.throws(() => connect(address, { timeout: 1 }), /no option `timeout`/);
  assert.equal(seen.length, 0);
});

test("an overloaded server gets a hundred retries, and then one for ten answers", async (t) => {
  const body = { code: "resource_exhausted", message: "the server is overloaded", details: [] };
  const { address, seen } = await mock(t, answer(body, 429, { "retry-after": "0" }));
  const rows = connect(address, { retries: 1 }).collection("rows");
  await Promise.allSettled(Array.from({ length: 130 }, () => rows.count()));
  assert.equal(seen.length, 130 + 100);
});

test("a restore warns of all that it has left out", async (t) => {
  const restored = {
    collections: [{ database: "default", collection: "docs" }],
    snapshot: "first",
    access: { leftOut: ["key/admin"] },
    warnings: ["the backup lacks `scratch`"],
  };
  const expected = [
    "the backup lacks `scratch`",
    "left out key/admin, which would replace this server's admin",
  ];
  const { address, seen } = await mock(t, (to) => to.end(`${JSON.stringify({ restored })}\n`));
  const db = connect(address);
  const printed: string[] = [];
  t.mock.method(console, "warn", (line: string) => printed.push(line));
  assert.deepEqual(await db.restoreSnapshot("latest", { access: true }), ["docs"]);
  assert.deepEqual(printed.splice(0), expected);

  const heard: string[] = [];
  const options = { access: true, onWarning: (line: string) => heard.push(line) };
  await db.restoreSnapshot("latest", options);
  assert.deepEqual({ heard, printed }, { heard: expected, printed: [] });
  assert.equal(seen[1]?.body, seen[0]?.body);
});
