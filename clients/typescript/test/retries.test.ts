// The cases of clients/retries.json, which the Rust and Python clients pass too.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import type { ServerResponse } from "node:http";
import { text } from "node:stream/consumers";
import { type TestContext, test } from "node:test";
import { connect, VicinalError } from "vicinal";
import { listen } from "./servers.js";

interface Refusal {
  code: string;
  message: string;
  reason?: string;
  retry_after_ms?: number;
}

interface Case {
  name: string;
  answers: string[];
  calls?: number;
  attempts: number;
  waits_ms?: number;
  error: { reason: string; may_be_applied: boolean; retry_after_ms: number | null } | null;
}

interface Table {
  reasons: string[];
  codes: Record<string, { http: number }>;
  refusals: Record<string, Refusal>;
  cases: Case[];
}

const table: Table = JSON.parse(readFileSync("../retries.json", "utf8"));

/** The seconds of the header `Retry-After`, as the server sends it. */
function headerOf({ code, retry_after_ms: ms }: Refusal): number | undefined {
  if (ms !== undefined) return Math.floor(ms / 1000) + 1;
  return code === "unavailable" ? 1 : undefined;
}

function refuse(response: ServerResponse, refusal: Refusal): void {
  const { code, message, reason, retry_after_ms: ms } = refusal;
  const details = ms === undefined ? [] : [{ type: "google.rpc.RetryInfo", value: "" }];
  const seconds = headerOf(refusal);
  if (seconds !== undefined) response.setHeader("retry-after", seconds);
  response.writeHead(table.codes[code]?.http ?? assert.fail(code));
  response.end(JSON.stringify({ ...(reason ? refusal : { code, message }), details }));
}

/** Where the body has no time to retry, this client reports that of the header. */
function expectedOf({ error, answers }: Case): Case["error"] {
  const last = table.refusals[answers.at(-1) ?? ""];
  if (!error || !last || error.reason === "MODEL_FAILED") return error;
  const seconds = last.reason && last.retry_after_ms ? undefined : headerOf(last);
  return seconds === undefined ? error : { ...error, retry_after_ms: seconds * 1000 };
}

function fieldsOf(error: unknown): Case["error"] {
  assert.ok(error instanceof VicinalError);
  const { reason, mayBeApplied, retryAfterMs = null } = error;
  return { reason, may_be_applied: mayBeApplied, retry_after_ms: retryAfterMs };
}

async function check(t: TestContext, given: Case): Promise<void> {
  let attempts = 0;
  const address = await listen(t, async (request, response) => {
    await text(request);
    const answer = given.answers[attempts++] ?? given.answers.at(-1) ?? "";
    if (answer === "ok") response.end('{"inserted": 1, "already_exists": [], "positions": []}');
    else if (answer === "cut") response.destroy();
    else refuse(response, table.refusals[answer] ?? assert.fail(answer));
  });
  const rows = connect(address, { retries: 2 }).collection("rows");
  const start = performance.now();
  const write = () => rows.insert({ id: 1 }).then(() => null, fieldsOf);
  for (const outcome of await Promise.all(Array.from({ length: given.calls ?? 1 }, write))) {
    assert.deepEqual(outcome, expectedOf(given));
  }
  assert.equal(attempts, given.attempts);
  assert.ok(performance.now() - start >= (given.waits_ms ?? 0));
}

test("retries are those of the shared table", { concurrency: true }, async (t) => {
  await Promise.all(table.cases.map((given) => t.test(given.name, (t) => check(t, given))));
});

test("all reasons are known", async (t) => {
  for (const reason of table.reasons) {
    const refusal = { code: "invalid_argument", message: "no", reason };
    const address = await listen(t, (_, response) => refuse(response, refusal));
    await assert.rejects(connect(address).collection("rows").count(), { reason });
  }
});

test("a write that is canceled between attempts keeps its doubt", async (t) => {
  const controller = new AbortController();
  const refusal = {
    code: "resource_exhausted",
    message: "later",
    reason: "MODEL_FAILED",
    may_be_applied: true,
    retry_after_ms: 1,
  };
  const address = await listen(t, (_, response) => refuse(response, refusal));
  const rows = connect(address, { onModelWait: () => controller.abort() }).collection("rows");
  const write = rows.insert({ id: 1 }, { signal: controller.signal });
  await assert.rejects(write, { code: "canceled", mayBeApplied: true });
});
