// Uses a client that openapi-typescript has made with its defaults, and prints what it saw.

import createClient from "openapi-fetch";
import type { components, paths } from "./generated/openapi.js";

const api = createClient<paths>({ baseUrl: process.argv[2] });
const PATH = "/v1/collections/{collection}";
const params = { path: { collection: "compass" } };

async function ok<T>(call: Promise<{ data?: T; error?: unknown }>): Promise<T> {
  const { data, error } = await call;
  if (data === undefined) throw new Error(JSON.stringify(error));
  return data;
}

const body: components["schemas"]["Declaration"] = {
  vectors: [{ name: "vector", dimension: 2, metric: "cosine" }],
  columns: [{ name: "word", type: "string" }],
};
await ok(api.PUT(PATH, { params, body }));
const rows = [
  { id: 1, vector: [1, 0], word: "east" },
  { id: 2, vector: [0, 1], word: "north" },
];
await ok(api.POST(`${PATH}/insert`, { params, body: { rows } }));
const search = { params, body: { query: { vector: [0, 3] }, k: 1 } };
const { hits } = await ok(api.POST(`${PATH}/search`, search));
const others = { filter: "id != {seen}", parameters: { seen: hits[0]?.id } };
const { declaration } = await ok(api.GET(PATH, { params }));
const headers = { accept: "text/plain" };
const exported = await api.POST(`${PATH}/export`, { params, headers, parseAs: "text" });
const seen = {
  others: (await ok(api.POST(`${PATH}/scroll`, { params, body: others }))).rows,
  planned: (await ok(api.POST(`${PATH}/explain`, search))).k,
  changes: (await ok(api.PUT(PATH, { params, body: declaration }))).changes,
  export: [exported.response.headers.get("content-type"), exported.data?.trim().split("\n").length],
  count: (await ok(api.POST("/vicinal.v1.Rows/Count", { body: params.path }))).rows,
  error: (await api.POST(`${PATH}/search`, { params, body: {} })).error?.code,
};
console.log(JSON.stringify(seen));
