// Real servers and mocks on loopback, with ports that the system chooses.

import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { json } from "node:stream/consumers";
import type { TestContext } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";

export const PATIENCE_MS = 120_000;
export const run = promisify(execFile);

const program = process.env.VICINAL_PROGRAM ?? "";
const inherited = Object.fromEntries(
  Object.entries(process.env).filter(([name]) => !/^(VICINAL|AWS)_/.test(name)),
);
const SETTINGS = {
  VICINAL_SERVER__ADDRESS: "127.0.0.1:0",
  VICINAL_HTTP__ADDRESS: "127.0.0.1:0",
  VICINAL_STORAGE__DISK_RESERVE_BYTES: "1048576",
  VICINAL_STORAGE__LOG_FILE_BYTES: "1048576",
  VICINAL_SEARCH__PROFILE_MACHINE: "false",
};

export interface Server {
  grpc: string;
  http: string;
  stop(): Promise<void>;
}

/** Starts a server, which has a store unless the flags make it a node. `token` lets it join. */
export async function serve(settings = {}, flags: string[] = [], token = ""): Promise<Server> {
  const cwd = mkdtempSync(join(tmpdir(), "vicinal-typescript."));
  writeFileSync(join(cwd, "token"), token, { mode: 0o600 });
  const store = flags.length > 0 ? {} : { VICINAL_TIERING__STORE: `file://${cwd}/store` };
  const env = { ...inherited, ...SETTINGS, ...store, ...settings };
  const child = spawn(program, ["serve", ...flags], { cwd, env });
  const exited = once(child, "exit");
  process.once("exit", () => child.kill("SIGKILL"));
  const stop = async () => {
    child.kill("SIGKILL");
    await exited;
    rmSync(cwd, { recursive: true, force: true });
  };
  let log = "";
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (part) => (log += part));
  for (const end = Date.now() + PATIENCE_MS; Date.now() < end && child.exitCode === null;) {
    const [, grpc, http] = / serves (\S+) \(gRPC\) and (\S+) \(HTTP\)/.exec(log) ?? [];
    if (grpc && http && (await fetch(`http://${http}/readyz`)).ok) return { grpc, http, stop };
    await sleep(50);
  }
  await stop();
  throw new Error(`the server did not start:\n${log}`);
}

/** Starts three nodes, which stop with the test. */
export async function serveCluster(t: TestContext): Promise<Server[]> {
  const peer = ["--cluster-address", "127.0.0.1:0"];
  const first = await serve({}, peer);
  const nodes = [first];
  t.after(() => Promise.all(nodes.map((node) => node.stop())));
  while (nodes.length < 3) {
    const invite = ["cluster", "invite", "--address", first.grpc];
    const { stdout } = await run(program, invite, { env: inherited });
    nodes.push(await serve({}, [...peer, "--join", first.grpc, "--token-file", "token"], stdout));
  }
  return nodes;
}

/** Serves HTTP until the test ends, and returns the address. */
export async function listen(t: TestContext, listener: RequestListener): Promise<string> {
  const server = createServer(listener);
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close().closeAllConnections());
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** Serves a model that counts a, b and c, and refuses "!". Returns the settings that name it `mini`. */
export async function listenAsModel(t: TestContext): Promise<Record<string, string>> {
  const address = await listen(t, async (request, response) => {
    const { input, documents } = (await json(request)) as { input: string[]; documents?: string[] };
    if (documents) {
      const results = documents.map((text, index) => ({ index, relevance_score: text.length }));
      response.end(JSON.stringify({ results }));
      return;
    }
    const vector = (text: string) => [..."abc"].map((it) => text.split(it).length - 1 + 1 / 1024);
    const data = input.map((text, index) => ({ index, embedding: vector(text) }));
    response.statusCode = input.join().includes("!") ? 400 : 200;
    response.end(JSON.stringify(response.statusCode === 200 ? { data } : { error: "too loud" }));
  });
  const url = `http://${address}/v1`;
  return {
    VICINAL_MODELS__MINI__URL: url,
    VICINAL_MODELS__MINI__MODEL: "letters",
    VICINAL_MODELS__LONG__MODEL: "length",
    VICINAL_MODELS__LONG__URL: `${url}/rerank`,
  };
}
