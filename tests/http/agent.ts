// Makes calls through an official MCP client, and prints their results. See test_mcp.py.

import { json } from "node:stream/consumers";
import * as next from "@modelcontextprotocol/client";
import { Client } from "@modelcontextprotocol/sdk/client/index.js";
import { StreamableHTTPClientTransport } from "@modelcontextprotocol/sdk/client/streamableHttp.js";

const [library, address = ""] = process.argv.slice(2);
const { key, calls } = (await json(process.stdin)) as {
  key: string;
  calls: [string, Record<string, unknown>][];
};
const identity = { name: "test", version: "1" };
const options = { requestInit: { headers: { authorization: `Bearer ${key}` } } };

function fail(error: Error): void {
  console.error(error);
  process.exitCode = 1;
}

async function connect() {
  if (library === "sdk") {
    const client = new Client(identity);
    client.onerror = fail;
    const transport = new StreamableHTTPClientTransport(new URL(address), options);
    await client.connect(transport);
    await client.ping();
    return { client, revision: transport.protocolVersion };
  }
  const client = new next.Client(identity, { versionNegotiation: { mode: "auto" } });
  client.onerror = fail;
  await client.connect(new next.StreamableHTTPClientTransport(new URL(address), options));
  return { client, revision: client.getNegotiatedProtocolVersion() };
}

const { client, revision } = await connect();
const { tools } = await client.listTools();
const results: unknown[] = [];
for (const [name, given] of calls) results.push(await client.callTool({ name, arguments: given }));
// Closing aborts what is under way, which is no failure.
client.onerror = undefined;
await client.close();
console.log(JSON.stringify({ revision, tools, results }));
