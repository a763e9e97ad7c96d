/** The Node SDK, over gRPC and REST, and LangChain.js. `test_node.py` gives it a server. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { Milvus } from "@langchain/community/vectorstores/milvus";
import { DataType, HttpClient, MilvusClient, ShowPartitionsType } from "@zilliz/milvus2-sdk-node";

const { ADDRESS: address, TOKEN: token } = process.env;
assert(address, "set ADDRESS");
const rest = new HttpClient({ endpoint: `http://${address}`, token, timeout: 120_000 });
const rows = [0, 1, 2].map((id) => ({ id, vector: [id, 1], colour: id ? "blue" : "red" }));

async function ok<T>(call: Promise<{ code: number; data: T; message?: string }>): Promise<T> {
  const { code, data, message } = await call;
  assert.equal(code, 0, message);
  return data;
}

test("the SDK writes, flushes, searches and lists what is loaded", async (t) => {
  const client = new MilvusClient({ address, token, timeout: 120_000 });
  t.after(() => client.closeConnection());
  const named = { collection_name: "sdk" };
  await client.createCollection({ ...named, dimension: 2, metric_type: "L2" });
  await client.insert({ ...named, data: rows });
  assert((await client.flushSync({ collection_names: ["sdk"] })).flushed);
  const search = { ...named, data: [0, 1], filter: "colour == 'blue'", consistency_level: 0 };
  const { results } = await client.search(search);
  assert.equal(results.map((hit) => `${hit.id}:${hit.score}`).join(), "1:1,2:4");

  await client.createPartition({ ...named, partition_name: "kept" });
  await client.releasePartitions({ ...named, partition_names: ["_default"] });
  const loaded = await client.showPartitions({ ...named, type: ShowPartitionsType.Loaded });
  assert.deepEqual(loaded.partition_names, ["kept"]);

  const { response } = await client.getMetric({ request: { metric_type: "system_info" } });
  type Infos = { type: string; hardware_infos: Record<string, number> };
  const nodes: { infos: Infos }[] = response.nodes_info;
  for (const role of ["rootcoord", "querynode", "datanode"]) {
    const hardware = nodes.find((node) => node.infos.type === role)?.infos.hardware_infos;
    assert(hardware && hardware.cpu_core_count > 0 && hardware.memory > hardware.memory_usage);
  }

  const keyed = { collection_name: "keyed" };
  const fields = [
    { name: "id", data_type: DataType.Int64, is_primary_key: true },
    { name: "tenant", data_type: DataType.Int64, is_partition_key: true },
    { name: "vector", data_type: DataType.FloatVector, dim: 2 },
  ];
  await client.createCollection({ ...keyed, fields });
  const index = await client.createIndex({ ...keyed, field_name: "none" });
  const query = await client.query({ ...keyed, filter: "id > 0", partition_names: ["p"] });
  assert.equal(index.error_code, "UnexpectedError");
  assert.equal(query.status.error_code, "IllegalArgument");
});

test("LangChain adds, searches and deletes documents", async (t) => {
  const embeddings = {
    embedQuery: async (text: string) => [text.length, 1],
    embedDocuments: async (texts: string[]) => texts.map((text) => [text.length, 1]),
  };
  const texts = ["rain", "dry wind", "rain and wind"];
  const documents = texts.map((pageContent, page) => ({ pageContent, metadata: { page } }));
  for (const autoId of [true, false]) {
    const collectionName = `langchain_${autoId}`;
    const clientConfig = { address, token, timeout: 120_000 };
    const store: Milvus = new Milvus(embeddings, { collectionName, autoId, clientConfig });
    t.after(() => store.client.closeConnection());
    const found = async (filter?: string) =>
      (await store.similaritySearch("snow", 3, filter)).map((hit) => hit.pageContent);
    await store.addDocuments(documents, autoId ? {} : { ids: texts });
    const properties = { consistency_level: "Strong" };
    await store.client.alterCollectionProperties({ collection_name: collectionName, properties });
    assert.deepEqual(await found(), texts);
    assert.deepEqual(await found("page > 1"), texts.slice(2));
    await store.delete(autoId ? { filter: "page == 0" } : { ids: ["rain"] });
    assert.deepEqual(await found(), texts.slice(1));
  }
});

test("HttpClient writes, reads and searches rows", async () => {
  const named = { collectionName: "rows" };
  const params = { consistencyLevel: "Strong" };
  await ok(rest.createCollection({ ...named, dimension: 2, metricType: "L2", params }));
  const inserted = await ok(rest.insert({ ...named, data: rows }));
  assert.deepEqual(inserted, { insertCount: 3, insertIds: ["0", "1", "2"] });
  const [row] = await ok(rest.get({ ...named, id: "1", outputFields: ["*"] }));
  assert.deepEqual(row, { id: "1", vector: [1, 1], colour: "blue" });
  await ok(rest.upsert({ ...named, data: [{ ...row, colour: "green" }] }));

  const read = { ...named, outputFields: ["colour"], limit: 1 };
  const green = { id: "1", colour: "green" };
  assert.deepEqual(await ok(rest.query({ ...read, offset: 1 })), [green]);
  const data = [rows[0].vector, rows[2].vector];
  assert.deepEqual(await ok(rest.search({ ...read, data, filter: "id > 0" })), [
    [{ ...green, distance: 1 }],
    [{ id: "2", colour: "blue", distance: 0 }],
  ]);
  const rerank = { strategy: "rrf", params: { k: 3 } };
  const fused = rest.hybridSearch({ ...read, rerank, search: [{ data: [[1, 1]], limit: 2 }] });
  assert.deepEqual(await ok(fused), [{ ...green, distance: 0.25 }]);

  assert.deepEqual(await ok(rest.delete({ ...named, filter: "id < 2" })), { deleteCount: 2 });
  await ok(rest.flushCollection(named));
  assert.deepEqual(await ok(rest.getCollectionStatistics(named)), { rowCount: 1 });
  const { compactionID } = await ok(rest.compactCollection(named));
  const { state } = await ok(rest.getCompactionState({ ...named, compactionID }));
  assert.match(String(state), /Executing|Completed/);
});

test("HttpClient manages collections and what belongs to them", async () => {
  const database = { dbName: "managed" };
  const named = { ...database, collectionName: "first" };
  const set = { properties: { "mmap.enabled": true } };
  const unset = { propertyKeys: ["mmap.enabled"] };
  await ok(rest.createDatabase(database));
  await ok(rest.alterDatabaseProperties({ ...database, ...set }));
  const { properties } = await ok(rest.describeDatabase(database));
  assert.deepEqual(properties, [{ key: "mmap.enabled", value: "true" }]);
  await ok(rest.dropDatabaseProperties({ ...database, ...unset }));

  const fields = [
    { fieldName: "key", dataType: "Int64", isPrimary: true },
    { fieldName: "v", dataType: "FloatVector", elementTypeParams: { dim: 2 } },
  ];
  await ok(rest.createCollection({ ...named, schema: { autoID: true, fields } }));
  const note = { fieldName: "note", dataType: "VarChar", elementTypeParams: { max_length: 1 } };
  await ok(rest.addCollectionField({ ...named, schema: { ...note, nullable: true } }));
  const longer = { fieldName: "note", fieldParams: { max_length: 9 } };
  await ok(rest.alterCollectionFieldProperties({ ...named, ...longer }));
  await ok(rest.alterCollectionProperties({ ...named, ...set }));
  await ok(rest.dropCollectionProperties({ ...named, ...unset }));

  const declared = { fieldName: "v", indexName: "graph", metricType: "IP" };
  const index = { ...named, indexName: "graph" };
  const indexParams = [{ ...declared, params: { index_type: "HNSW", M: "8" } }];
  await ok(rest.createIndex({ ...named, indexParams }));
  await ok(rest.alterIndexProperties({ ...index, ...set }));
  await ok(rest.dropIndexProperties({ ...index, ...unset }));
  assert.equal((await ok(rest.describeIndex(index)))[0].indexType, "HNSW");
  await ok(rest.loadCollection(named));
  await ok(rest.refreshLoad(named));
  const { indexes, load } = await ok(rest.describeCollection(named));
  assert.deepEqual([indexes, load], [[declared], "LoadStateLoaded"]);

  const partition = { ...named, partitionName: "p" };
  await ok(rest.createPartition(partition));
  await ok(rest.insert({ ...partition, data: [{ v: [1, 2], note: "longer" }] }));
  assert.deepEqual(await ok(rest.getPartitionStatistics(partition)), { rowCount: 1 });
  assert.deepEqual(await ok(rest.listPartitions(named)), ["_default", "p"]);
  await ok(rest.releaseCollection(named));
  await ok(rest.loadPartitions({ ...named, partitionNames: ["p"] }));
  await ok(rest.releasePartitions({ ...named, partitionNames: ["p"] }));
  assert.equal((await ok(rest.getCollectionLoadState(named))).loadState, "LoadStateNotLoad");
  await ok(rest.dropPartition(partition));
  assert.deepEqual(await ok(rest.hasPartition(partition)), { has: false });
  await ok(rest.dropIndex(index));
  assert.deepEqual(await ok(rest.listIndexes(named)), []);

  const alias = { ...named, aliasName: "current" };
  await ok(rest.createAlias(alias));
  await ok(rest.alterAlias(alias));
  assert.deepEqual(await ok(rest.describeAlias(alias)), alias);
  await ok(rest.dropAlias(alias));
  assert.deepEqual(await ok(rest.listAliases(database)), []);
  await ok(rest.renameCollection({ ...named, newCollectionName: "second" }));
  assert.deepEqual(await ok(rest.hasCollection(named)), { has: false });
  assert.deepEqual(await ok(rest.listCollections(database)), ["second"]);
  await ok(rest.dropCollection({ ...database, collectionName: "second" }));
  await ok(rest.dropDatabase(database));
  assert.deepEqual(await ok(rest.listDatabases()), ["default"]);
});
