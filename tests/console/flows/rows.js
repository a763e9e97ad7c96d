// Changing rows, the keyboard, and what an untidy day brings.

import assert from "node:assert/strict";
import { Server } from "../servers.js";

const LARGEST = "9223372036854775807";
const DOCUMENT = '{"2":9007199254740993,"1":[18446744073709551615,"}\\"]"],"__proto__":{}}';

export async function start() {
  const server = await new Server().start();
  const columns = [
    { name: "title", type: "string" },
    { name: "body", type: "string", nullable: true },
    { name: "meta", type: "json", nullable: true },
    { name: "stock", type: "int64", default: 0 },
    { name: "tags", type: "array<string>", default: [] },
    { name: "sold", type: "timestamp", nullable: true },
  ];
  await server.ask("shop", { vectors: [{ name: "vector", dimension: 2, metric: "l2" }], columns, texts: [{ name: "text", columns: ["title"] }] }, "PUT");
  const rows = ["lamp", "desk", "sofa"].map((title, at) => ({ id: at + 1, vector: [at, 1], title }));
  await server.ask("shop/insert", { rows });
  const exact = `{"id": "${LARGEST}", "vector": [9, 9], "title": "safe", "body": "one\\r\\ntwo", "stock": "9007199254740993", "meta": ${DOCUMENT}}`;
  await server.ask("shop/insert", `{"rows": [${exact}]}`);
  await server.ask("notes?database=other", { id: "string", columns: [{ name: "body", type: "string" }], texts: [{ name: "text", columns: ["body"] }] }, "PUT");
  const notes = [{ id: "a/b?c=d#e &%", body: "Größe 😀 向量 café crème" }, { id: "w".repeat(500), body: `${"long".repeat(50_000)} crème` }];
  await server.ask("notes/insert?database=other", { rows: notes });
  const vectors = [{ name: "dense", dimension: 2, metric: "cosine", nullable: true }, { name: "terms", sparse: true }];
  await server.ask("twins", { vectors }, "PUT");
  await server.ask("twins/insert", { rows: [{ id: 1, dense: [0, 1], terms: { 3: 1 } }, { id: 2, terms: { 7: 3 } }] });
  const owned = [{ name: "title", type: "string" }, { name: "org", type: "string" }];
  await server.ask("wiki", { vectors: [{ name: "vector", dimension: 2, metric: "l2" }], columns: owned, shard_key: "org" }, "PUT");
  const pages = [["acme", 1], ["o'neil", 1], ["o'neil", 2]].map(([org, id], at) => ({ id, org, title: `page ${at}`, vector: [at, 0] }));
  await server.ask("wiki/insert", { rows: pages });
  return [server];
}

/** @type {import("../run.js").Flows} */
export const flows = {
  async "an edit rounds nothing, and writes only what was touched"(visit, server) {
    const stored = () => server.askText("POST", "/v1/collections/shop/get", { ids: [LARGEST] });
    await visit.open("browser", { c: "shop", row: LARGEST });
    await visit.sees("18446744073709551615", ".panel");
    await visit.click("Edit");
    await visit.fill({ title: "strongbox" });
    await visit.audit("browser-edit");
    await server.ask("shop/update", { rows: [{ id: LARGEST, tags: ["meanwhile"] }] });
    await visit.confirm("Save");
    await visit.sees("strongbox", ".panel");
    for (const kept of ['"9007199254740993"', "one\\r\\ntwo", "meanwhile", DOCUMENT]) assert((await stored()).includes(kept), kept);
    await visit.click("Edit");
    const text = await visit.page.getByLabel("meta", { exact: true }).inputValue();
    await visit.fill({ meta: "{" });
    await visit.click("Save");
    await visit.sees("meta: this is no json", "dialog");
    await visit.fill({ meta: text.replace("993", "995") });
    await visit.page.getByLabel("body is null").check();
    await visit.confirm("Save");
    for (const now of [DOCUMENT.replace("993", "995"), '"body":null']) assert((await stored()).includes(now), now);

    const write = (/** @type {string} */ body) => server.ask("shop/update", { rows: [{ id: LARGEST, body }] });
    const body = visit.page.getByLabel("body", { exact: true });
    await write("one\r\ntwo\nthree");
    await visit.click("Edit");
    await body.fill(`${await body.inputValue()}!`);
    await visit.confirm("Save");
    assert((await stored()).includes("one\\r\\ntwo\\nthree!"), "the editor starts from the row as it is, and keeps its line ends");
    await visit.click("Edit");
    await body.fill("mine");
    await write("theirs");
    await visit.click("Save");
    await visit.sees("Somebody else has changed body", "dialog");
    await visit.page.keyboard.press("Escape");
    await visit.sees("Drop your changes?");
    await visit.confirm("Drop changes");
    assert((await stored()).includes("theirs"));
  },

  async "a row is added once, and deleted only after a question"(visit, server) {
    const count = async () => (await server.ask("shop/count", { filter: "id = 7" })).count;
    visit.expected.push(/400.*insert/);
    await visit.open("browser", { c: "shop" });
    await visit.click("New row");
    await visit.fill({ id: "7", title: "rug", vector: "[1, 2, 3]" });
    await visit.click("Save");
    await visit.sees("Invalid argument", "dialog");
    await visit.fill({ vector: "[1, 2]" });
    let inserts = 0;
    visit.page.on("request", (request) => (inserts += Number(request.url().endsWith("/insert"))));
    await visit.page.getByRole("button", { name: "Save" }).evaluate((/** @type {HTMLElement} */ button) => [button.click(), button.click()]);
    await visit.gone("dialog");
    assert.equal(inserts, 1);
    await visit.click("7");
    await visit.click("Delete");
    await visit.confirm("Cancel");
    assert.equal(await count(), 1);
    await visit.click("Delete");
    await visit.confirm("Delete row");
    await visit.sees("of 4 rows");
    assert.equal(await count(), 0);
  },

  async "the keyboard alone filters, edits and searches"(visit, server) {
    const { page } = visit;
    const press = async (/** @type {string[]} */ ...keys) => {
      for (const key of keys) await page.keyboard.press(key);
    };
    /** @param {string} name */
    const tabTo = async (name) => {
      for (let stops = 0; stops < 40; stops++) {
        await press("Tab");
        const label = await page.evaluate(() => {
          const focused = /** @type {HTMLInputElement} */ (document.activeElement);
          return (focused.labels?.[0] ?? focused).textContent;
        });
        if (label === name) return;
      }
      assert.fail(`the tab key does not reach ${name}`);
    };
    await visit.open("overview");
    await visit.sees("Collections");
    await press("?");
    await visit.sees("The page's main field");
    await press("Escape");
    await visit.gone("dialog");
    await press("g", "b");
    await visit.sees("of 4 rows");
    await press("/", "t", "i");
    await page.getByRole("option", { name: "title" }).waitFor();
    await press("Tab");
    await page.keyboard.type("in ['de");
    await page.getByRole("option", { name: "'desk'" }).waitFor();
    await press("ArrowDown", "Enter");
    await page.keyboard.type(", 'lamp']");
    await press("Enter");
    await visit.sees("of 2 rows");
    await visit.settled();
    await tabTo("1");
    await press("ArrowDown", "Enter");
    await visit.sees("Similar rows");
    await tabTo("Edit");
    await press("Enter");
    await visit.sees("Edit row 2");
    await tabTo("stock");
    await page.keyboard.type("12");
    await press("Enter");
    await visit.gone("dialog");
    assert.equal((await server.ask("shop/get", { ids: [2] })).rows[0].stock, "12");
    await press("Escape");
    await visit.gone(".panel");
    await press("g", "p");
    await visit.sees("Rows like");
    await press("/");
    await page.keyboard.type("sofa\n");
    await visit.sees("sofa", ".hits mark");
  },

  async "another database, string ids, long texts and no vectors work"(visit) {
    await visit.open("overview");
    await visit.click("other/notes");
    await visit.click("a/b?c=d#e &%");
    await visit.sees("Größe", ".panel");
    await visit.page.reload();
    await visit.sees("Größe", ".panel");
    await visit.click(`${"w".repeat(28)}…${"w".repeat(11)}`);
    await visit.sees("Show all 200,006 characters");
    await visit.audit("browser-long");
    await visit.click("Playground");
    await visit.fill({ Words: "creme 向量" });
    await visit.click("Search");
    await visit.sees("2 hits");
    await visit.sees("向量", "mark");
    assert.deepEqual(await visit.page.locator("mark").allInnerTexts(), ["向量", "crème", "crème"]);
    await visit.audit("playground-long");
    await visit.click("Map");
    await visit.sees("This collection has no dense vectors");
    await visit.click("Indexes");
    await visit.click("Seal and index now");
    await visit.sees("sealed", ".badge");
  },

  async "the playground takes typed vectors, and a row may lack one"(visit) {
    await visit.open("playground", { c: "twins", id: "[0.1, 0.9]" });
    await visit.sees("0.994", ".hits");
    for (const [id, score] of [['{"7": 0.5}', "1.50"], ['{"indices":[7],"values":[2]}', "6.00"]]) {
      await visit.open("playground", { c: "twins", id, column: "terms" });
      await visit.sees(score, ".hits");
    }
    visit.expected.push(/400.*search/);
    await visit.open("browser", { c: "twins", row: "2" });
    await visit.sees("This row has no vector to search by");
  },

  async "the panel and the editor go by the codes of errors, and not by their words"(visit) {
    const refusal = { status: 400, json: { code: "invalid_argument", message: "any words" } };
    visit.expected.push(/400.*(search|get)/);
    await visit.page.route("**/twins/search*", (route) => route.fulfill(refusal), { times: 1 });
    await visit.open("browser", { c: "twins", row: "2" });
    await visit.sees("This row has no vector to search by");
    await visit.page.route("**/twins/get*", (route) => route.fulfill(refusal), { times: 1 });
    await visit.click("Edit");
    await visit.sees("Save", "dialog");
  },

  async "rows with one id are told apart by their tenants, which are listed and dropped"(visit, server) {
    await visit.open("playground", { c: "wiki", id: "[0, 0]" });
    await visit.unfold("Plan and recall");
    await visit.sees("3 of 3");
    await visit.click("page 1");
    await visit.sees("Row 1 of o'neil");
    await visit.sees("page 2", ".similar");
    await visit.click("Edit");
    await visit.fill({ title: "minutes" });
    await visit.confirm("Save");
    await visit.sees("minutes", "tr.chosen");
    await visit.sees("page 0", "table");
    await visit.open("map", { c: "wiki", colour: "org" });
    await visit.sees("o'neil", ".groups");
    await visit.click("Indexes");
    await visit.sees("Shard key");
    await visit.click("Tenants");
    await visit.sees("2 tenants with 3 rows");
    await visit.audit("tenants");
    await visit.click("Drop acme");
    await visit.fill({ "Type its key to confirm": "acme" });
    await visit.confirm("Drop tenant");
    await visit.sees("1 tenant with 2 rows");
    await visit.click("o'neil");
    await visit.sees("of 2 rows");
    assert.equal((await server.ask("wiki/count")).count, 2);
    await server.ask("wiki/insert", { rows: [1, 2].map((id) => ({ id, org: "zeta", title: `zeta ${id}`, vector: [0, 0] })) });
    await visit.open("browser", { c: "wiki" });
    for (const hasText of ["zeta 2", "minutes"]) await visit.page.locator("tr", { hasText }).getByRole("checkbox").check();
    await visit.click("Delete selected");
    await visit.confirm("Delete rows");
    assert.deepEqual((await server.ask("wiki/scroll", { order_by: "id" })).rows.map((/** @type {Row} */ row) => row.title), ["zeta 1", "page 2"]);
  },

  async "a dropped collection and a stopped server are named, and the page comes back"(visit, server) {
    visit.expected.push(/404/, /ERR_CONNECTION|ERR_EMPTY_RESPONSE|503/);
    await visit.open("overview");
    await visit.click("Drop other/notes");
    await visit.fill({ "Type its name to confirm": "nodes" });
    await visit.click("Drop collection");
    await visit.sees("The name is notes.");
    await visit.fill({ "Type its name to confirm": "notes" });
    await visit.confirm("Drop collection");
    await visit.open("browser", { c: "other/notes" });
    await visit.sees("This collection is not there");
    await visit.open("nowhere");
    await visit.sees("No such page");
    await visit.click("Topology");
    await visit.sees("The cluster is whole");
    await server.kill();
    await visit.sees("the server cannot be reached");
    for (const page of ["Overview", "Browser", "Playground", "Map", "Indexes", "Health", "Access", "Topology"]) {
      await visit.click(page);
      await visit.sees(page, "h1");
      await visit.sees("the server cannot be reached", "[role=alert]");
      if (page === "Overview") await visit.pictures("overview-stopped");
    }
    await server.start();
    await visit.sees("The cluster is whole");
  },
};
