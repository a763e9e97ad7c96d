// Every method, against a real server.

import assert from "node:assert/strict";
import { after, test } from "node:test";
import { connect, LoadError, marked, type Position } from "vicinal";
import { PATIENCE_MS, serve } from "./servers.js";

const LARGEST = 2n ** 63n - 1n;
const VECTORS = [{ name: "vector", dimension: 2, metric: "l2" }] as const;
const SHOP = {
  vectors: VECTORS,
  columns: [
    { name: "title", type: "string" },
    { name: "price", type: "int32" },
  ],
  texts: [{ name: "text", columns: ["title"] }],
} as const;

const server = await serve();
after(server.stop);
let databaseCount = 0;

/** Each test has a database of its own, so a call that forgets its database fails. */
function database() {
  return connect(server.http, { database: `test${databaseCount++}`, timeoutMs: PATIENCE_MS });
}

async function shop() {
  const db = database();
  const items = await db.create("items", SHOP);
  const titles = ["é 🦊 red fox", "blue whale"];
  const row = (id: number) => ({ id, vector: [id, 0], title: titles[id % 2], price: id });
  await items.insert(Array.from({ length: 10 }, (_, id) => row(id)));
  return { db, items };
}

async function all<T>(pages: AsyncIterable<T>): Promise<T[]> {
  const found = [];
  for await (const page of pages) found.push(page);
  return found;
}

const ids = (items: { id: unknown }[]) => items.map((it) => Number(it.id));

test("every type comes back as it was written, and a copy is exact", async () => {
  const db = database();
  const types = {
    flag: "bool",
    small: "int8",
    large: "int64",
    ratio: "float64",
    name: "string",
    made: "timestamp",
    extra: "json",
    larges: "array<int64>",
    times: "array<timestamp>",
  } as const;
  const declaration = {
    vectors: [
      ...VECTORS,
      { name: "half", dimension: 2, metric: "l2", element: "f16", nullable: true },
      { name: "signed", dimension: 2, metric: "l2", element: "i8", nullable: true },
      { name: "bits", dimension: 16, metric: "hamming", element: "binary", nullable: true },
      { name: "terms", sparse: true, nullable: true },
    ],
    columns: Object.entries(types).map(([name, type]) => ({ name, type, nullable: true })),
    defaultVector: "vector",
  } as const;
  const full = {
    id: LARGEST,
    vector: new Float32Array([0.1, -2]),
    half: new Float32Array([0.5, 2]),
    signed: new Int8Array([-128, 127]),
    bits: new Uint8Array([1, 255]),
    terms: { indices: [7, 9], values: [0.5, 2] },
    flag: true,
    small: -3,
    large: -LARGEST - 1n,
    ratio: 1e18,
    name: 'a "b"\n🦊',
    made: new Date("2027-01-05T10:30:00.123Z"),
    extra: { a: [1, null, "x"], large: LARGEST },
    larges: [LARGEST, 1n],
    times: [new Date(0)],
  };
  const nulls = Object.fromEntries(Object.keys(full).map((name) => [name, null]));
  const rows = [full, { ...nulls, id: 1n, vector: new Float32Array(2) }];
  const [source, copy] = [await db.create("a", declaration), await db.create("b", declaration)];
  await source.insert(rows);
  await copy.insert(source.export());
  for (const it of [source, copy]) {
    assert.deepEqual((await it.get([LARGEST, 1], { columns: ["**"] })).rows, rows);
  }
  const parameters = { made: full.made, ids: [LARGEST], ratio: 0.5, flag: true };
  const chosen = { filter: "made = {made} and id in {ids} and ratio > {ratio} and flag = {flag}" };
  assert.equal(await source.count({ ...chosen, parameters }), 1);
  assert.deepEqual((await source.map({ ...chosen, parameters })).ids, [LARGEST]);
  for (const colourBy of ["flag", "large", "ratio", "name", "made", "extra", "larges"] as const) {
    const { ids, colours } = await source.map({ colourBy });
    assert.deepEqual(
      [colours[ids.indexOf(LARGEST)], colours[ids.indexOf(1n)]],
      [full[colourBy], null],
    );
  }
  const sparse = await source.search({ vector: new Map([[7, 1]]), vectorColumn: "terms" });
  assert.equal(sparse.hits[0]?.id, LARGEST);
});

test("ids of text stay texts", async () => {
  const names = await database().create("names", { id: "string", vectors: VECTORS });
  await names.insert({ id: "42", vector: [0, 0] });
  assert.deepEqual((await names.get("42")).rows, [{ id: "42" }]);
  assert.equal((await names.search({ id: "42" })).hits[0]?.id, "42");
  assert.deepEqual((await names.map()).ids, ["42"]);
});

test("writes say what they did", async () => {
  const { items } = await shop();
  const row = (id: number) => ({ id, vector: [id, 1], title: "new", price: 50 });
  assert.deepEqual(await items.insert([row(10), row(1)]), {
    inserted: 1,
    updated: 0,
    skipped: [1],
  });
  const cheap = { condition: "price < {most}", parameters: { most: 2 } };
  const upserted = await items.upsert([row(1), row(2), row(11)], cheap);
  assert.deepEqual(upserted, { inserted: 1, updated: 1, skipped: [2] });
  const updated = await items.update([
    { id: 3, price: 0 },
    { id: 4, title: "x" },
    { id: 99, price: 0 },
  ]);
  assert.deepEqual(updated, { inserted: 0, updated: 2, skipped: [99] });
  assert.equal(await items.updateWhere("price = 50", { price: 60 }), 3);
  assert.equal(await items.delete({ filter: "price = {it}", parameters: { it: 60 } }), 3);
  assert.equal(await items.delete([0, 0n, 99]), 1);
  assert.equal(await items.count(), 8);
});

test("an update in parts is interrupted, goes on, and is undone", async () => {
  const items = await database().create("items", SHOP);
  const row = (id: number) => ({ id, vector: [id, 0], title: "", price: 1 });
  await items.insert(Array.from({ length: 70_000 }, (_, id) => row(id)));
  await assert.rejects(items.updateWhere("price > 0", { price: 2 }), /in_parts/);
  const positions: Position[] = [];
  const onPositions = (some: Position[]) => positions.push(...some);
  let rest = "";
  const stop = (rows: number, cursor: string | undefined) => {
    rest = cursor ?? "";
    if (rows > 10_000) throw new Error("enough");
  };
  const first = { inParts: true, progress: stop, onPositions };
  await assert.rejects(items.updateWhere("price > 0", { price: 2 }, first), /enough/);
  const done = await items.count({ filter: "price = 2" });
  const second = { inParts: true, cursor: rest, onPositions };
  assert.equal(await items.updateWhere("price > 0", { price: 2 }, second), 70_000 - done);
  assert.equal(await items.count({ filter: "price = 2" }), 70_000);
  assert.equal((await items.undo({ positions })).restored, 70_000);
  await assert.rejects(items.updateWhere("true", { price: 2 }, { cursor: rest }), /inParts/);
});

test("tenants have their own ids, and are listed and dropped", async () => {
  const columns = [
    { name: "org", type: "int64" },
    { name: "n", type: "int32", default: 0 },
  ] as const;
  const declaration = { vectors: VECTORS, columns, shardKey: "org", replication: "sync" } as const;
  const db = database();
  const docs = await db.create("docs", declaration);
  const rows = [0, 1].flatMap((id) =>
    [7n, 8n, LARGEST].map((org) => ({ id, org, vector: [id, 0] })),
  );
  const done: number[] = [];
  assert.equal((await docs.insert(rows, { progress: (it) => done.push(it) })).inserted, 6);
  assert.deepEqual(done, [1, 6]);
  await assert.rejects(docs.get(0), { code: "invalid_argument" });
  assert.equal((await docs.update({ id: 0, n: 5 }, { key: LARGEST })).updated, 1);
  assert.deepEqual((await docs.get(0, { key: LARGEST })).rows, [{ id: 0n, org: LARGEST, n: 5 }]);
  const { hits } = await docs.search({ vector: [0, 0], k: 2 });
  assert.deepEqual(
    hits.map((it) => [it.row.org, it.id]),
    [
      [7n, 0n],
      [8n, 0n],
    ],
  );
  assert.deepEqual(ids((await docs.search({ id: 1, key: 8 })).hits), [1, 0]);
  assert.deepEqual(
    (await docs.map()).keys.filter((it) => it === 7n),
    [7n, 7n],
  );
  assert.equal(await docs.delete(0, { key: 7 }), 1);
  assert.equal(await docs.delete({ filter: "id = 0", key: 8 }), 1);
  const { id = "" } = await db.createSnapshot({ collections: [docs.name] });
  assert.equal(await docs.dropTenant(8), 1);
  assert.equal((await db.restoreTenant("latest", { collection: docs.name, key: 8 })).snapshot, id);
  await db.deleteSnapshot(id);
  assert.equal(await docs.dropTenant(8), 1);
  assert.deepEqual(
    (await docs.tenants()).map((it) => [it.key, it.rows]),
    [
      [7n, 1],
      [LARGEST, 2],
    ],
  );
});

test("a load that fails names the row, and how far it got", async () => {
  const points = await database().create("points", { vectors: VECTORS });
  // The repeated id begins a second batch.
  const rows = [[0, 0], [1, 1], [1]].map((vector, at) => ({ id: at >> 1, vector }));
  await assert.rejects(points.upsert(rows), (error) => {
    assert(error instanceof LoadError);
    assert.match(error.message, /^rows\[2\]\.vector/);
    assert.deepEqual([error.code, error.status, error.acknowledged], ["invalid_argument", 400, 1]);
    return error.requestId !== undefined;
  });
});

test("rows are read in pages, in groups and as a map", async () => {
  const { items } = await shop();
  const pages = await all(items.scroll({ pageRows: 4, orderBy: "price", descending: true }));
  assert.deepEqual(
    pages.map((page) => ids(page.rows)),
    [
      [9, 8, 7, 6],
      [5, 4, 3, 2],
      [1, 0],
    ],
  );
  assert.deepEqual(
    await items.aggregate({ groupBy: ["title"], figures: ["avg(price)"], order: "key", limit: 1 }),
    {
      groups: [{ title: "blue whale", "count(*)": 5, "avg(price)": 5 }],
      groupCount: 2,
      count: 10,
    },
  );
  const picture = await items.map({ rows: 4, consistency: "strong" });
  assert.deepEqual([picture.ids.length, picture.points.length, picture.passingRows], [4, 8, 10]);
  assert.deepEqual((await items.map({ filter: "price < 0" })).ids, []);
});

test("searches take vectors, words, trees, batches and pages", async () => {
  const { items } = await shop();
  const vector = new Float32Array([9, 0]);
  const near = await items.search({ vector, k: 2, columns: ["price"], exact: true });
  assert.deepEqual([near.nearer, near.hits[0]], ["lower", { id: 9n, score: 0, row: { price: 9 } }]);
  const [hit] = (await items.search({ vector, text: "fox", highlight: true })).hits;
  assert.deepEqual([hit?.id, hit?.highlights?.map((it) => marked(it))], [8n, ["é 🦊 red **fox**"]]);
  const query = { vector, name: "near", inputs: [{ text: "red fox", allWords: true }] };
  assert.equal((await items.search({ query })).hits[0]?.stages?.near?.rank, 1);
  const grouped = await items.search({ vector, groupBy: "title", groupSize: 1 });
  assert.deepEqual(
    grouped.hits.map((it) => it.group),
    ["blue whale", "é 🦊 red fox"],
  );
  const batch = await items.searchBatch({ vectors: [vector, [0, 0]], k: 1 });
  assert.deepEqual(
    batch.map((it) => ids(it.hits)),
    [[9], [0]],
  );
  const pages = await all(items.searchPages({ vector, k: 6 }));
  assert.deepEqual(
    pages.map((page) => ids(page.hits)),
    [
      [9, 8, 7, 6, 5, 4],
      [3, 2, 1, 0],
    ],
  );
  assert((await items.explain({ vector, analyze: true })).analysis);
  const words = await items.analyze("é Fox");
  assert.deepEqual(words.at(-1), { word: "fox", position: 1, start: 2, end: 5 });
});

test("collections, columns and aliases are made and dropped", async () => {
  const { db, items } = await shop();
  await db.create("items", SHOP, { existOk: true });
  await assert.rejects(db.create("items", { vectors: VECTORS }, { existOk: true }), {
    code: "already_exists",
  });
  const wider = {
    ...SHOP,
    columns: [...SHOP.columns, { name: "n", type: "bool", default: true }],
  } as const;
  assert.equal((await db.apply("items", wider, { dryRun: true })).changes.length, 1);
  await items.addColumn("tags", { type: "array<string>", default: ["a"], index: "inverted" });
  await items.addColumn("more", {
    dimension: 2,
    metric: "ip",
    nullable: true,
    index: { kind: "HNSW", efConstruction: 64 },
  });
  await items.addColumn("terms", { sparse: true, nullable: true });
  await items.addTextIndex("tagged", { columns: { tags: 2 } });
  assert.equal((await items.search({ text: "a", textIndex: "tagged" })).hits.length, 10);
  for (const _ of [1, 2]) await items.dropTextIndex("tagged", { missingOk: true });
  await items.dropColumn("price");
  await items.flush({ waitIndexed: true });
  const { rows, types } = await items.describe();
  assert.deepEqual(
    [rows, Object.keys(types).sort().join()],
    [10, "id,more,tags,terms,title,vector"],
  );

  assert.equal(await db.setAlias("wares", "items"), undefined);
  assert.deepEqual(await db.aliases(), { wares: "items" });
  await db.dropAlias("wares");
  assert.deepEqual(await db.list(), ["items"]);
  for (const _ of [1, 2]) await db.drop("items", { missingOk: true });
  await assert.rejects(db.drop("items"), { code: "not_found" });
});

test("collections are renamed, and databases are made and dropped", async () => {
  const { db, items } = await shop();
  await db.rename("items", "wares");
  assert.equal((await db.collection("wares").describe()).rows, 10);
  await assert.rejects(items.describe(), { code: "not_found" });

  for (const _ of [1, 2]) await db.createDatabase("spare", { existOk: true });
  await assert.rejects(db.createDatabase("spare"), { code: "already_exists" });
  assert.ok((await db.databases()).includes("spare"));
  await db.rename("wares", "wares", { database: "spare" });
  assert.deepEqual(await db.list(), []);
  await assert.rejects(db.dropDatabase("spare"), { code: "invalid_argument" });
  await db.call("Collections/DropCollection", { database: "spare", collection: "wares" });
  for (const _ of [1, 2]) await db.dropDatabase("spare", { missingOk: true });
  await assert.rejects(db.dropDatabase("spare"), { code: "not_found" });
});

test("an added column gives its default to the rows that exist", async () => {
  const { items } = await shop();
  const row = { id: 1n, a: { snake_case: [1], camelCase: 2 }, b: new Date(5), c: LARGEST, d: 0.5 };
  const types = { a: "json", b: "timestamp", c: "int64", d: "float32" } as const;
  const columns = ["a", "b", "c", "d"] as const;
  for (const it of columns) await items.addColumn(it, { type: types[it], default: row[it] });
  assert.deepEqual((await items.get(1, { columns })).rows, [row]);

  const declared = columns.map((name) => ({ name, type: types[name], default: row[name] }));
  const twin = await database().create("twin", { vectors: VECTORS, columns: declared });
  await twin.insert({ id: 1, vector: [0, 0] });
  assert.deepEqual((await twin.get(1)).rows, [row]);
});

test("a snapshot has one database, or all", async () => {
  const [{ db }, other] = [await shop(), await shop()];
  const databases = async (allDatabases: boolean) => {
    const { id = "", collections } = await db.createSnapshot({ allDatabases });
    await db.deleteSnapshot(id);
    return new Set(collections.map((it) => it.database)).size;
  };
  assert.equal(await other.db.collection("items").count(), 10);
  assert.equal(await databases(false), 1);
  assert.ok((await databases(true)) > 1);
});

test("a snapshot is taken, verified, restored and deleted", async () => {
  const { db } = await shop();
  const { id = "" } = await db.createSnapshot({ collections: ["items"], label: "first" });
  assert.deepEqual(
    (await db.snapshots()).map((it) => it.label),
    ["first"],
  );
  assert.deepEqual(await db.verifySnapshot(id), []);
  assert.deepEqual(await db.restoreSnapshot(id, { collection: "items", into: "back" }), ["back"]);
  assert.equal(await db.collection("back").count(), 10);
  await db.deleteSnapshot(id);
  assert.deepEqual(await db.snapshots(), []);
});

test("monitoring, calls and streams answer", async () => {
  const { db } = await shop();
  await db.windows({ spanS: 5 });
  assert(Array.isArray((await db.slow({ limit: 1 })).entries));
  assert(Array.isArray((await db.findings()).findings));
  assert.equal((await db.call("Rows/Count", { collection: "items" })).rows, "10");
  assert((await all(db.stream("Rows/Export", { collection: "items" }))).length > 0);
});

test("a far collection is warmed and verified, with a key and with a password", async (t) => {
  const own = await serve();
  t.after(own.stop);
  const open = connect(own.http, { timeoutMs: PATIENCE_MS });
  const { secret } = await open.call("Access/CreateKey", { name: "root", roles: ["admin"] });
  await assert.rejects(open.list(), { code: "unauthenticated", status: 401 });
  const db = connect(own.http, { key: async () => secret ?? "", timeoutMs: PATIENCE_MS });
  const far = await db.create("far", { vectors: VECTORS, tier: "far" });
  assert.equal((await far.warm()).length, 1);
  assert.deepEqual(await db.verifyStore(), []);
  assert((await db.claimStore()) > 0);
  const password = "grüne: Äpfel schmecken";
  await db.call("Access/CreateUser", { name: "ada", password, roles: ["admin"] });
  assert.deepEqual(
    await connect(own.http, { user: "ada", password, timeoutMs: PATIENCE_MS }).list(),
    ["far"],
  );
});

test("no value is stored as another", async () => {
  const columns = [
    { name: "n", type: "int64" },
    { name: "x", type: "float64" },
    { name: "m", type: "json" },
    { name: "list", type: "array<float32>" },
  ] as const;
  const rows = await database().create("rows", { vectors: VECTORS, columns });
  const [floats, large] = [new Float32Array([1, 2]), 2 ** 60];
  const row = { id: 1, vector: floats, n: 1, x: large, m: floats, list: floats };
  await rows.upsert(row);
  const [stored] = (await rows.get(1)).rows;
  assert.deepEqual(stored, { id: 1n, n: 1n, x: large, m: [1, 2], list: [1, 2] });
  await assert.rejects(rows.upsert({ ...row, n: large }), /rows\[0\]\.n: .* may be rounded/);
  await assert.rejects(rows.updateWhere("true", { n: large }), /may be rounded/);
  const filtered = { filter: "n in {some}", parameters: { some: [1, large] } };
  await assert.rejects(rows.count(filtered), /parameters\.some: .* may be rounded/);
  await rows.update({ id: 1, m: { large } });
  assert.deepEqual((await rows.get(1)).rows[0]?.m, { large });
});

test("changes of one row at the same time are all kept", async () => {
  const { items } = await shop();
  const raise = () => items.modify(0, ({ price }) => ({ price: Number(price) + 1 }));
  assert.deepEqual(await Promise.all(Array.from({ length: 8 }, raise)), Array(8).fill(true));
  assert.equal((await items.get(0)).rows[0]?.price, 8);
  assert.equal(await items.modify(77, () => ({ price: 1 })), false);
});

test("the feed tells of the erasure of a row, and the server is no standby", async () => {
  const { db, items } = await shop();
  await items.delete([0, 1]);
  await items.erase({ ids: [0] });
  const times: Date[] = [];
  for await (const page of items.changes({ since: { agoMs: 600_000 } })) {
    times.push(...(page.erasures ?? []));
  }
  assert.equal(times.length, 1);
  assert.deepEqual(await db.standby(), []);
});
