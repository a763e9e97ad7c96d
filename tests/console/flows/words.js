// A newcomer's way: the demo's words, and every page with them.

import assert from "node:assert/strict";
import { PATIENCE_MS, runCommand, Server, until } from "../servers.js";

const c = "words";
const MONSOON = "6476";

export const start = async () => [await new Server().start()];

/** @type {import("../run.js").Flows} */
export const flows = {
  async "the demo's words load, also after a failed batch"(visit, server) {
    visit.expected.push(/ERR_FAILED.*upsert/);
    await visit.page.route("**/upsert", (route) => route.abort(), { times: 1 });
    await visit.open("overview");
    await visit.click("Load the demo's words");
    await visit.sees("the server cannot be reached", "dialog");
    await visit.picture("loading");
    const since = Date.now();
    await visit.click("Try again");
    await until("the playground", () => visit.page.url().includes("playground"));
    const took = Date.now() - since;
    await visit.sees("monsoon", ".hits");
    assert.equal((await server.ask("words/count")).count, 10_000);
    return `loaded in ${took} ms`;
  },

  async "the browser completes a filter, sorts, turns pages and shows similar rows"(visit) {
    const { page } = visit;
    await visit.open("browser");
    await visit.sees("1 to 50 of 10,000 rows");
    await visit.click("Next");
    await visit.sees("51 to 100 of");
    await page.getByLabel("Filter").pressSequentially("cat");
    await page.getByRole("option", { name: "category" }).click();
    await page.keyboard.type("= 'noun.f");
    await page.getByRole("option", { name: "'noun.food'" }).waitFor();
    await visit.picture("browser-completing");
    await page.getByRole("option", { name: "'noun.food'" }).click();
    await page.keyboard.press("Enter");
    await visit.sees(/1 to 50 of \d\d\d rows/);
    await visit.click("word string");
    await page.locator('th[aria-sort="ascending"]').waitFor();
    await visit.settled();
    const words = await page.locator("tbody td:nth-child(2)").allInnerTexts();
    assert.deepEqual(words, [...words].sort());
    await page.locator("tbody tr").nth(2).click();
    await page.locator(".similar a").first().waitFor();
    assert.equal(await page.locator(".vector").count(), 0);
    await visit.audit("browser");
    await visit.click("Vectors");
    await visit.sees(/^\[-?0\.\d+,/, ".vector");
    visit.expected.push(/400/);
    await visit.fill({ Filter: "wrod = 1" });
    await visit.click("Show rows");
    await visit.sees("did you mean `word`?", "[role=alert]");
  },

  async "the playground searches by words, by a row and by both"(visit, server) {
    // It is built at low priority, so other tests on the same cores hold it up.
    await until("the index", async () => (await server.ask(c, {}, "GET")).fully_indexed, 4 * PATIENCE_MS);
    await visit.open("playground", { c });
    await visit.sees("Rows like");
    await visit.picture("playground-unasked");
    await visit.fill({ Words: "heavy rain" });
    await visit.click("Search");
    await visit.sees("rain", ".hits mark");
    await visit.unfold("Plan and recall");
    await visit.sees("By stage");
    await visit.fill({ "Like the row": MONSOON });
    await visit.click("Search");
    await visit.sees("#1 by vector");
    await visit.sees(/\d+ of 10$/);
    await visit.audit("playground-both");
    await visit.fill({ "Why is a row found, or not?": MONSOON });
    await visit.click("Explain the row");
    await visit.sees(/^rank 1, score/);
    await visit.click(`Search by it: row ${MONSOON}`);
    await visit.sees("By phase");
    await visit.sees("By segment, with the ways not taken");
    await visit.click("Time every way");
    await visit.sees("measured, with recall");
    await visit.audit("playground-row");
    await visit.page.goBack();
    await visit.sees("#1 by vector");
    assert.equal(await visit.page.getByLabel("Words", { exact: true }).inputValue(), "heavy rain");
  },

  async "the true recall is that of an exact search, and the curl command runs"(visit, server) {
    const filter = "word != 'it\\'s $HOME'";
    const search = { id: MONSOON, k: 100, filter };
    const idsOf = (/** @type {Verbs["search"]} */ { hits }) => hits.map(({ id }) => id);
    const found = idsOf(await server.ask("words/search", { ...search, effort: 1 }));
    const exact = idsOf(await server.ask("words/search", { ...search, exact: true }));
    await visit.open("playground", { c, id: MONSOON, k: "100", filter, aim: "effort", amount: "1" });
    await visit.unfold("Plan and recall");
    await visit.sees(/\d+ of 100$/);
    const titles = await visit.page.locator(".hits:not(.missed) .title").evaluateAll((links) => links.map((link) => link.getAttribute("href")));
    const shown = titles.map((href) => href?.split("row=")[1] ?? "");
    const right = shown.filter((id) => exact.includes(id)).length;
    await visit.sees(`${right} of 100`);
    await visit.click("As code");
    await visit.click("curl");
    const command = await visit.page.getByLabel("The request").innerText();
    assert.equal(idsOf(await runCommand(command))[0], found[0]);
    await visit.click("Python");
    await visit.sees(`collection.get([${MONSOON}]`);
    await visit.click("TypeScript");
    await visit.sees(`${MONSOON}n`);
    return `${right} of 100`;
  },

  async "the map is drawn, coloured and read"(visit) {
    await visit.open("map", { c, rows: "1000", queries: "1" });
    await visit.sees("A sample of 1,000 of 10,000 rows");
    await visit.fill({ "Colour by": "category" });
    await visit.sees("noun.", ".groups");
    await visit.page.locator("canvas").press("ArrowRight");
    await visit.sees("gloss", ".point");
    const inked = await visit.page.locator("canvas").evaluate((/** @type {HTMLCanvasElement} */ canvas) => {
      const pixels = canvas.getContext("2d")?.getImageData(0, 0, canvas.width, canvas.height).data ?? [];
      return new Set(new Uint32Array(Uint8Array.from(pixels).buffer)).size;
    });
    assert(inked > 12, "the canvas has the colours of the legend");
    await visit.audit("map");
    await visit.fill({ "Colour by": "relations" });
    await visit.sees(/^from \d/, ".groups");
    await visit.click("Open");
    await visit.sees("Similar rows");
  },

  async "the indexes give their reasons, and a trial starts and stops"(visit, server) {
    await visit.open("indexes", { c });
    await visit.sees("Recall against effort");
    await visit.sees("chosen", "td");
    await visit.audit("indexes");
    await visit.click("Try another index");
    await visit.fill({ Kind: "IVF_FLAT" });
    await visit.confirm("Start the trial");
    await visit.sees("Column vector.");
    // It may have ended by itself.
    await server.call("Trials.CancelTrial", { collection: c }).catch((error) => assert.match(error.message, / 40\d /));
    await visit.sees(/^(ended|won|lost)$/);
  },
};
