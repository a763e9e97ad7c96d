// Sentences, examples, formulas, MMR, typos and lists of vectors, against a real server.

import assert from "node:assert/strict";
import { test } from "node:test";
import { connect, type MultiVector, type Stage } from "vicinal";
import { listenAsModel, PATIENCE_MS, serve } from "./servers.js";

const ids = ({ hits }: { hits: { id: unknown }[] }) => hits.map((it) => Number(it.id));
const BODY = [{ name: "body", type: "string", nullable: true }] as const;
const embed = { model: "mini", from: "body" };

test("ranking", async (t) => {
  const server = await serve(await listenAsModel(t));
  t.after(server.stop);
  const db = connect(server.http, { timeoutMs: PATIENCE_MS });
  const docs = await db.create("docs", {
    vectors: [{ name: "vector", metric: "cosine", embed, index: { dimensions: 2 } }],
    columns: BODY,
    texts: [{ name: "text", columns: ["body"] }],
  });
  const bodies = ["aaaaa", "aaaaaaaab", "bbb", "bcc"];
  await docs.insert(bodies.map((body, id) => ({ id, body })));

  await t.test("a sentence stands for a vector", async () => {
    assert.deepEqual(
      (await db.models()).map((it) => [it.name, it.ownName]),
      [["mini", "letters"]],
    );
    assert.deepEqual(ids(await docs.search({ about: "b", k: 2 })), [2, 3]);
    assert.deepEqual(ids(await docs.search({ about: "b", text: "bcc", k: 1 })), [3]);
    const abouts = Array.from({ length: 130 }, (_, at) => (at % 2 ? "c" : "a"));
    assert.deepEqual((await docs.searchBatch({ abouts, k: 1 })).flatMap(ids).slice(-2), [0, 3]);
    assert.equal((await docs.explain({ query: { about: "b" } })).models[0]?.model, "mini");
  });

  await t.test(
    "a page has totals, facets, orders and snippets, and a document is replaced",
    async () => {
      const shop = await db.create("shop", {
        vectors: [
          { name: "vector", metric: "cosine", embed: { model: "mini", from: ["brand", "body"] } },
        ],
        columns: [...BODY, { name: "brand", type: "string" }, { name: "day", type: "timestamp" }],
      });
      await shop.addTextIndex("text", {
        columns: ["body"],
        stopWords: "english",
        synonyms: [{ TV: ["television"] }],
      });
      const row = (id: number, brand: string, body: string) => ({
        id,
        brand,
        body,
        day: new Date(id),
      });
      await shop.insert([
        row(1, "a", "the télévision"),
        row(2, "a", "a tv, and a big one"),
        row(3, "b", "tv"),
        row(4, "b", "the radio"),
      ]);
      const facets = ["brand", { column: "day", bounds: [new Date(2)] }];
      const page = await shop.search({
        text: "the tv",
        facets,
        orderBy: ["day"],
        snippets: 50,
        k: 2,
      });
      assert.deepEqual(
        [ids(page), page.total, page.hits[0]?.highlights?.[0]?.words],
        [[1, 2], 3, ["télévision"]],
      );
      assert.deepEqual(
        page.facets?.map((it) => it.values),
        [
          [
            { value: "a", count: 2 },
            { value: "b", count: 1 },
          ],
          [
            { value: null, range: [null, new Date(2)], count: 1 },
            { value: null, range: [new Date(2), null], count: 2 },
          ],
        ],
      );
      assert.deepEqual(ids(await shop.search({ text: "tv", rerank: "long" })), [2, 1, 3]);
      const replaced = await shop.replace("brand = {it}", [row(2, "a", "tv"), row(5, "a", "tv")], {
        parameters: { it: "a" },
      });
      assert.deepEqual(replaced, { inserted: 1, updated: 1, deleted: 1 });
      const { groups } = await shop.aggregate({ groupBy: ["brand"], order: "key", reversed: true });
      assert.deepEqual(
        groups.map((it) => it.brand),
        ["b", "a"],
      );
      assert.equal((await shop.replace("brand = 'b'", [])).deleted, 2);
    },
  );

  await t.test("examples, formulas, MMR and typos rank", async () => {
    assert.deepEqual(ids(await docs.search({ like: [0n], k: 1 })), [1]);
    const like = new Set([new Float32Array([0, 1, 1])]);
    assert.deepEqual(ids(await docs.search({ like, unlike: [3], likeMethod: "sum", k: 1 })), [2]);
    assert.deepEqual(
      ids(await docs.search({ query: { like: [0, 9], skipMissing: true }, k: 1 })),
      [1],
    );
    await assert.rejects(docs.search({ like: [2 ** 60] }), /like\[0\].*rounded/);
    const formula = { formula: "id * {by}", parameters: { by: 2 } };
    assert.equal((await docs.search({ about: "a", ...formula })).hits[0]?.score, 6);
    assert.deepEqual(ids(await docs.search({ about: "a", diverse: 0.9, k: 2 })), [0, 2]);
    const inputs: [Stage] = [{ ...formula, inputs: [{ about: "a" }] }];
    assert.deepEqual(
      ids(await docs.search({ query: { diverse: { diversity: 0 }, inputs } })),
      [3, 2, 1, 0],
    );
    assert.deepEqual(ids(await docs.search({ text: "aaaac", typos: true })), [0]);
    assert.deepEqual(ids(await docs.search({ query: { text: "bc", prefix: true } })), [3]);
  });

  await t.test("a new column is filled, and long loads come in small batches", async () => {
    const notes = await db.create("notes", {
      columns: BODY,
      texts: [{ name: "text", columns: ["body"] }],
    });
    const rows = Array.from({ length: 300 }, (_, id) => ({ id, body: "a" }));
    await notes.insert([...rows, { id: 300, body: null }, { id: 301, body: "!" }]);
    await notes.addColumn("meaning", {
      metric: "l2",
      nullable: true,
      embed: { ...embed, rowPrefix: "c" },
    });
    const { refused, ...counts } = await notes.embed({ skipRefused: true });
    assert.deepEqual(
      [counts, refused.map((it) => it.id)],
      [{ embedded: 300, blank: 1, changed: 0 }, [301n]],
    );
    const done: number[] = [];
    await notes.upsert(rows, { progress: (it) => done.push(it) });
    assert.deepEqual(done, [256, 300]);
    assert.equal((await notes.search({ about: "ac" })).hits[0]?.score, 0);
  });

  await t.test("lists of vectors come back, and are scored by MaxSim", async () => {
    await docs.addColumn("tokens", {
      dimension: 2,
      metric: "ip",
      element: "f16",
      multi: true,
      nullable: true,
    });
    const late = db.collection<{ id: bigint; tokens: MultiVector | null }>("docs");
    const tokens = [new Float32Array([1, 0]), new Float32Array([0, 3])];
    await late.update([
      { id: 0, tokens },
      { id: 1, tokens: [[2, 0]] },
    ]);
    const { hits } = await late.search({
      vector: tokens,
      vectorColumn: "tokens",
      columns: ["tokens"],
    });
    assert.deepEqual(
      hits.map((it) => it.score),
      [10, 2],
    );
    assert.deepEqual(hits[0]?.row.tokens, tokens);
    assert.equal((await late.get(2, { columns: ["tokens"] })).rows[0]?.tokens, null);
  });
});
