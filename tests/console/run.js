// Runs the flows: node run.js PROGRAM [WORDS]. The flows of one file share its servers, in order.

import assert from "node:assert/strict";
import { downloadChecks } from "./downloads.js";
import { checks } from "./files.js";
import * as access from "./flows/access.js";
import * as catalogue from "./flows/catalogue.js";
import * as cluster from "./flows/cluster.js";
import * as guards from "./flows/guards.js";
import * as health from "./flows/health.js";
import * as meaning from "./flows/meaning.js";
import * as ranking from "./flows/ranking.js";
import * as rows from "./flows/rows.js";
import * as shop from "./flows/shop.js";
import * as words from "./flows/words.js";
import { launch, openTab, Visit } from "./visit.js";

/** @typedef {import("./servers.js").Server} Server */
/** @typedef {Record<string, (visit: Visit, ...servers: Server[]) => Promise<string | void>>} Flows a flow may return what it has measured */

/** The longest first. @type {Record<string, { start: () => Promise<Server[]>, flows: Flows }>} */
const FILES = { words, shop, rows, catalogue, health, access, cluster, guards, ranking, meaning };

const wanted = process.argv[3] ?? "";
const seconds = (/** @type {number} */ since) => `${((performance.now() - since) / 1000).toFixed(1)} s`;
for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => process.exit(1));

const began = performance.now();
const browser = await launch();
let [passed, failed] = [0, 0];

/** @param {string} name @param {unknown} error */
function fail(name, error) {
  failed += 1;
  console.log(`FAILED ${name}\n${error instanceof Error ? error.stack : error}\n`);
}

/** @param {string} file @param {import("playwright-core").Page} tab */
async function runFile(file, tab) {
  const { start, flows } = FILES[file];
  const chosen = Object.entries(flows).filter(([claim]) => `${file}: ${claim}`.includes(wanted));
  if (chosen.length === 0) return;
  const servers = await start();
  for (const [claim, flow] of chosen) {
    const since = performance.now();
    const visit = new Visit(tab, servers[0].origin);
    try {
      const measured = await flow(visit, ...servers);
      assert(visit.faults.length === 0, "the browser has noted faults");
      passed += 1;
      console.log(`ok ${file}: ${claim} (${seconds(since)})${measured ? `: ${measured}` : ""}`);
    } catch (error) {
      fail(`${file}: ${claim}`, error);
      console.log([...new Set(visit.faults)].join("\n"), await visit.page.getByRole("alert").allInnerTexts());
      await visit.picture(`failed-${file}`);
      // The later flows build on this one.
      break;
    } finally {
      await visit.end();
    }
  }
  await Promise.all(servers.map((server) => server.kill()));
}

for (const [claim, check] of Object.entries({ ...checks, ...downloadChecks }).filter(([claim]) => `files: ${claim}`.includes(wanted))) {
  try {
    await check();
    passed += 1;
    console.log(`ok files: ${claim}`);
  } catch (error) {
    fail(`files: ${claim}`, error);
  }
}

// Three at a time: a flow spends much of its time waiting.
const waiting = Object.keys(FILES);
const work = async () => {
  const tab = await openTab(browser);
  for (let file; (file = waiting.shift()); ) await runFile(file, tab).catch(fail.bind(null, file));
};
await Promise.all([work(), work(), work()]);
await browser.close();
console.log(`the flows took ${seconds(began)}\n${passed} passed, ${failed} failed`);
process.exit(failed || !passed ? 1 : 0);
