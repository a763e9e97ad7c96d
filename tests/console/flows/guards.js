// Markup in the data stays text, and pages of other origins get nothing.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { Server } from "../servers.js";
import { POLICY, SOURCE } from "../visit.js";

const MARKUP = `"'></td><img id=planted src=x onerror=alert(1)><script>alert(2)</script>`;
const ZONE = "<img id=planted src=x onerror=alert(3)>";
const FIRST_BYTES_MAX = 260_000;

export async function start() {
  const server = await new Server().start({ CLUSTER__ZONE: ZONE, SLOW__THRESHOLD_MS: "1" }, ["--cluster-address", "127.0.0.1:0"]);
  const columns = [{ name: "text", type: "string" }, { name: "list", type: "array<string>" }, { name: "meta", type: "json" }, { name: "constructor", type: "string", nullable: true }];
  const vectors = [{ name: "vector", dimension: 2, metric: "l2" }];
  await server.ask("traps", { id: "string", vectors, columns, texts: [{ name: "words", columns: ["text", "list"] }] }, "PUT");
  // A document that looks like an element to Preact.
  const meta = { type: "img", props: { id: "planted", dangerouslySetInnerHTML: { __html: MARKUP } }, [MARKUP]: MARKUP };
  const rows = [MARKUP, "javascript:alert(4)"].map((text, at) => ({ id: text, vector: [at, 1], text, list: [text], meta }));
  await server.ask("traps/insert", { rows });
  await server.ask("traps/flush");
  return [server];
}

/** Lets a page on another port of this machine try the server, and checks that it has had no effect.
 * @param {import("../visit.js").Visit} visit @param {Server} server */
async function tryFromElsewhere(visit, server) {
  const site = createServer((_, response) => response.setHeader("content-type", "text/html").end("<!doctype html><title>Elsewhere</title>"));
  await new Promise((done) => site.listen(0, "127.0.0.1", () => done(null)));
  const page = await visit.page.context().newPage();
  try {
    await page.goto(`http://127.0.0.1:${/** @type {import("node:net").AddressInfo} */ (site.address()).port}/`);
    const read = await page.evaluate(async (origin) => {
      const body = JSON.stringify({ filter: "text != ''" });
      const bodies = {
        "/v1/collections/traps/delete": body,
        "/v1/collections/traps/scroll": body,
        "/vicinal.v1.Collections/DropCollection": '{"collection": "traps"}',
      };
      /** @type {[string, RequestInit][]} */
      const tries = [["/v1/collections", {}], ["/v1/session", {}], ["/v1/session", { method: "DELETE" }], ["/v1/collections/traps", { method: "DELETE" }]];
      for (const [path, body] of Object.entries(bodies)) {
        tries.push([path, { method: "POST", body, headers: { "content-type": "application/json" } }]);
        tries.push([path, { method: "POST", body, mode: "no-cors" }]);
        tries.push([path, { method: "POST", body: new Blob([body]), mode: "no-cors" }]);
      }
      const texts = tries.map(([path, how]) => fetch(origin + path, { ...how, credentials: "include" }).then((answer) => answer.text(), () => ""));
      // A form can send JSON as plain text, and a frame can lure clicks.
      document.body.innerHTML = `<iframe name="answer"></iframe><iframe name="console"></iframe>
        <form method="post" enctype="text/plain" target="answer" action="${origin}/v1/collections/traps/delete">
        <input name='{"filter": "text !' value=' \\u0027\\u0027"}'></form>`;
      const frames = [...document.querySelectorAll("iframe")];
      const loads = frames.map((frame) => new Promise((done) => (frame.onload = done)));
      document.forms[0].submit();
      frames[1].src = `${origin}/console/`;
      await Promise.all(loads);
      return (await Promise.all(texts)).join("");
    }, server.origin);
    assert.equal(read, "");
    assert.equal((await server.ask("traps/count")).count, 2);
    assert.equal(await page.frame("console")?.locator("#console").count(), 0);
  } finally {
    await page.close();
    site.close();
  }
}

/** @type {import("../run.js").Flows} */
export const flows = {
  async "the first page is small, and comes with its policy"(visit) {
    /** @type {Set<string>} */
    const asked = new Set();
    visit.page.on("request", (request) => asked.add(new URL(request.url()).pathname));
    await visit.open("overview");
    await visit.sees("traps");
    const paths = [...asked].filter((path) => path.startsWith("/console/")).map((path) => path.slice("/console/".length) || "index.html");
    assert(paths.includes("pages/overview.js"));
    const size = paths.reduce((total, path) => total + readFileSync(join(SOURCE, path)).length, 0);
    assert(size < FIRST_BYTES_MAX, `the first page has ${size} bytes`);
    assert.equal((await fetch(`${visit.origin}/console/`)).headers.get("content-security-policy"), POLICY);
    return `${size} bytes in ${paths.length} files`;
  },

  async "a cookie adds sources of pictures to the policy, and nothing else"(visit) {
    const cookie = "a=b; vicinal-pictures=https://pictures.test:8443|*|http:|https://*|https://a.test script-src|https://a.test,b|'unsafe-inline'|data:; script-src *";
    const { headers } = await fetch(`${visit.origin}/console/`, { headers: { cookie } });
    assert.equal(headers.get("content-security-policy"), `${POLICY}; img-src 'self' https://pictures.test:8443 data:`);
  },

  async "another origin can neither read nor write an open server"(visit, server) {
    await tryFromElsewhere(visit, server);
  },

  async "another origin can neither read nor write with the user's cookie"(visit, server) {
    await server.lock();
    await visit.signIn(server.key);
    await tryFromElsewhere(visit, server);
    await visit.click("Browser");
    await visit.sees("of 2 rows");
  },

  async "markup in rows, filters and names changes nothing on any page"(visit, server) {
    const { page } = visit;
    const [c, filter] = ["traps", `text != '${MARKUP.replace("'", "''")}!'`];
    await server.call("Access.GrantRight", { role: "trap", grant: { right: "RIGHT_READ", scope: "default/traps", rows: `${filter} and text != {claim_a}` } });
    await server.call("Access.CreateKey", { name: "trap", roles: ["trap"], claims: { a: { stringValue: MARKUP } } });
    await visit.enter(server.key);
    /** @param {string} within */
    const isText = async (within) => {
      await visit.sees("<img id=planted", within);
      await visit.settled();
      assert.equal(await page.locator('#planted, body script, a[href^="javascript"], img:not([src="icon.svg"])').count(), 0);
    };
    await visit.open("browser", { c, filter, row: MARKUP });
    await isText(".rows");
    await isText(".panel");
    await visit.click("Edit");
    await isText("dialog");
    await visit.confirm("Cancel");
    await visit.fill({ Filter: "text = " });
    await isText(".offers");
    await visit.open("playground", { c, filter, text: MARKUP, id: MARKUP });
    await isText(".hits");
    await visit.click("As code");
    await isText(".code");
    await visit.confirm("Close");
    await visit.open("map", { c, filter, colour: "text" });
    await isText(".groups");
    await page.locator("canvas").press("ArrowLeft");
    await isText(".point");
    await visit.open("requests");
    await visit.click("Send");
    await isText(".code");
    await visit.open("new-collection");
    await page.locator("input[type=file]").setInputFiles({ name: ZONE, mimeType: "text/plain", buffer: Buffer.from(JSON.stringify({ [MARKUP]: MARKUP })) });
    await isText(".plan table");
    await visit.open("topology");
    await isText(".zones");
    await visit.open("access");
    await visit.click("Rights: trap");
    await isText("dialog");
    await visit.confirm("Close");
    await isText("main");
    for (const [name, text] of [["overview", "traps"], ["indexes", "Segments"], ["health", "What the doctor finds"]]) {
      await visit.open(name, { c, tab: MARKUP, span: MARKUP });
      await visit.sees(text, "main");
      assert.equal(await page.locator("#planted").count(), 0);
    }
    visit.expected.push(/40[04]/);
    await visit.open("browser", { c, filter: `\`${MARKUP}\` = 1` });
    await isText("[role=alert]");
    await visit.open("indexes", { c: ZONE });
    await page.getByRole("alert").first().waitFor();
    assert.equal(await page.getByLabel("Collection").inputValue(), ZONE);
    assert.equal(await page.locator("#planted").count(), 0);
  },
};
