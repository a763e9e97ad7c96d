// The examples of the manual and the README compile, and print what their comments say.

import assert from "node:assert/strict";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { test } from "node:test";
import { build } from "esbuild";
import { chromium } from "playwright-core";
import { listen, listenAsModel, PATIENCE_MS, run, serve } from "./servers.js";

const MANUAL = "../../docs/typescript.md";

/** Writes a page's examples as one program, beside the installed package. */
function extract(page: string, name: string, address: string) {
  const blocks = readFileSync(page, "utf8").matchAll(/^```ts\n(.*?)^```$/gms);
  const source = Array.from(blocks, (block) => block[1]).join("");
  const path = `build/${name}.ts`;
  writeFileSync(path, source.replaceAll("127.0.0.1:7879", address));
  const expected = Array.from(source.matchAll(/console\.log\(.*\); \/\/ (.*)/g), (it) => it[1]);
  assert(expected.length > 0);
  return { path, expected };
}

const PAGES = { manual: MANUAL, readme: "README.md", shop: "../../docs/shop.md" };

for (const [name, page] of Object.entries(PAGES)) {
  test(`the ${name} compiles and runs in Node`, async (t) => {
    const server = await serve(await listenAsModel(t));
    t.after(server.stop);
    const { path, expected } = extract(page, name, server.http);
    const flags = "--ignoreConfig --strict --target es2022 --module nodenext".split(" ");
    await run("tsc", [...flags, path]).catch((error) => assert.fail(error.stdout));
    const { stdout } = await run(process.execPath, [`build/${name}.js`]);
    assert.deepEqual(stdout.trimEnd().split("\n"), expected);
  });
}

test("the tour runs twice", async (t) => {
  const server = await serve();
  t.after(server.stop);
  for (let round = 0; round < 2; round++) {
    const { stdout } = await run(process.execPath, ["build/examples/tour.js", server.http]);
    assert.equal(stdout, "nearest below 100: woollen gloves\nby words: steel kettle\n");
  }
});

test("the manual runs minified in Chromium, on a page of another origin", async (t) => {
  let script = "";
  const site = await listen(t, (request, response) => {
    const isScript = request.url === "/main.js";
    response.setHeader("content-type", isScript ? "text/javascript" : "text/html");
    response.end(isScript ? script : "<!doctype html><title>example</title>");
  });
  const server = await serve({
    ...(await listenAsModel(t)),
    VICINAL_HTTP__ORIGINS: `["http://${site}"]`,
  });
  t.after(server.stop);
  const { path, expected } = extract(MANUAL, "page", server.http);
  const options = { bundle: true, minify: true, format: "esm", write: false } as const;
  script = (await build({ entryPoints: [path], ...options })).outputFiles[0]?.text ?? "";
  t.diagnostic(`the bundle has ${script.length} bytes`);

  const folders = process.env.PATH?.split(delimiter) ?? [];
  const executablePath = folders.map((folder) => join(folder, "chromium")).find(existsSync);
  assert(executablePath, "chromium is not on PATH");
  const browser = await chromium.launch({ executablePath, args: ["--disable-gpu"] });
  t.after(() => browser.close());
  const page = await browser.newPage();
  await page.goto(`http://${site}`, { timeout: PATIENCE_MS });
  const printed = await page.evaluate(`(async () => {
    const lines = [];
    console.log = (line) => lines.push(String(line));
    await import("/main.js");
    return lines;
  })()`);
  assert.deepEqual(printed, expected);
});
