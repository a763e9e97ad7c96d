// Creates, writes and searches through Connect, and prints what came back. See test_connect.py.

import { create } from "@bufbuild/protobuf";
import { Code, ConnectError, createClient } from "@connectrpc/connect";
import { createConnectTransport } from "@connectrpc/connect-web";
import { Collections, ScalarType } from "./generated/vicinal/v1/collections_pb.js";
import { IntIdsSchema, Metric } from "./generated/vicinal/v1/common_pb.js";
import { Rows } from "./generated/vicinal/v1/rows_pb.js";
import { Search } from "./generated/vicinal/v1/search_pb.js";

const transport = createConnectTransport({
  baseUrl: process.argv[2] ?? "",
  defaultTimeoutMs: 60_000,
  jsonOptions: { ignoreUnknownFields: false },
});
const rows = createClient(Rows, transport);
const floats = (values: number[]) => ({ data: { case: "floats" as const, value: { values } } });

await createClient(Collections, transport).createCollection({
  spec: {
    name: "tour",
    vectors: [{ name: "vector", dimension: 2, metric: Metric.L2 }],
    columns: [{ name: "word", type: ScalarType.STRING }],
  },
});
await rows.insert({
  collection: "tour",
  rows: {
    ids: { kind: { case: "ints", value: create(IntIdsSchema, { values: [2n ** 63n - 1n, 1n] }) } },
    columns: [
      { name: "vector", values: { case: "vectors", value: floats([0, 0, 5, 5]) } },
      { name: "word", values: { case: "strings", value: { values: ["near", "far"] } } },
    ],
  },
});
const { hits } = await createClient(Search, transport).search({
  collection: "tour",
  vector: floats([1, 1]),
  k: 2,
  columns: ["word"],
});
const error = await rows.count({ collection: "absent" }).then(() => undefined, ConnectError.from);

const [ids, words] = [hits?.ids?.kind, hits?.columns[0]?.values];
console.log(
  JSON.stringify({
    ids: ids?.case === "ints" && ids.value.values.map(String),
    words: words?.case === "strings" && words.value.values,
    error: error && {
      code: Code[error.code],
      message: error.rawMessage,
      requestId: error.metadata.get("x-request-id"),
    },
  }),
);
