// Sentences, typos, examples, formulas and lists of vectors, with a model on loopback.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { json } from "node:stream/consumers";
import { runCommand, Server, until } from "../servers.js";

const c = "notes";

export async function start() {
  const model = createServer(async (request, response) => {
    const { input } = /** @type {{ input: string[] }} */ (await json(request));
    const data = input.map((text, index) => ({ index, embedding: [..."abc"].map((letter) => text.split(letter).length - 0.99) }));
    response.end(JSON.stringify({ data }));
  });
  await once(model.listen(0, "127.0.0.1").unref(), "listening");
  const { port } = /** @type {import("node:net").AddressInfo} */ (model.address());
  const server = await new Server().start({ MODELS__MINI__URL: `http://127.0.0.1:${port}/v1`, MODELS__MINI__MODEL: "letters" });
  const vectors = [
    { name: "vector", metric: "cosine", embed: { model: "mini", from: "body" }, index: { dimensions: 2 } },
    { name: "tokens", dimension: 2, metric: "ip", multi: true, nullable: true },
  ];
  await server.ask(c, { vectors, columns: [{ name: "body", type: "string" }], texts: [{ name: "text", columns: ["body"] }] }, "PUT");
  const rows = ["aaaaa", "aaaab", "bbb", "acc"].map((body, id) => ({ id, body, tokens: [[id, 1], [0, 0.5]] }));
  await server.ask(`${c}/insert`, { rows });
  return [server];
}

/** Waits for these hits. @param {import("../visit.js").Visit} visit @param {string} titles */
const seesHits = (visit, titles) =>
  until(`the hits ${titles}`, async () => (await visit.page.locator(".hits .title").allInnerTexts()).join(" ") === titles);

/** @type {import("../run.js").Flows} */
export const flows = {
  async "a sentence finds rows, and hits become examples"(visit) {
    await visit.open("playground", { c, k: "2" });
    await visit.fill({ Sentence: "b" });
    await visit.click("Search");
    await seesHits(visit, "bbb aaaab");
    await visit.unfold("Plan and recall");
    await visit.sees("Model mini");
    await visit.click("More like this: row 1");
    await seesHits(visit, "aaaaa acc");
    await visit.click("Less like this: row 0");
    await seesHits(visit, "bbb acc");
    await visit.sees("examples in the column vector");
    await visit.audit("playground-examples");
    await visit.click("Remove the example 0");
    await seesHits(visit, "aaaaa acc");
  },

  async "typos, a formula and MMR rank, and the plan says how"(visit) {
    await visit.open("playground", { c, text: "aaaac", typos: "1" });
    await seesHits(visit, "aaaaa aaaab");
    await visit.unfold("Options");
    await visit.fill({ Formula: "score + id", Diversity: "0.1" });
    await visit.click("Search");
    await seesHits(visit, "aaaab aaaaa");
    await visit.unfold("Plan and recall");
    await visit.fill({ "Why is a row found, or not?": "1" });
    await visit.click("Explain the row");
    await visit.sees("relevance 1.00");
    await visit.pictures("playground-formula");
    await visit.click("As code");
    await visit.click("curl");
    assert.equal((await runCommand(await visit.page.getByLabel("The request").innerText())).hits[0].id, "1");
    await visit.click("Python");
    await visit.sees('query = q.Formula("score + id", query)');
  },

  async "a model makes the vectors of a file's rows"(visit, server) {
    await visit.open("new-collection");
    await visit.page.locator("input[type=file]").setInputFiles({ name: "lines.csv", mimeType: "text/csv", buffer: Buffer.from("line\naaa\nccc") });
    await visit.sees("aaa");
    await visit.fill({ "Model that makes vectors": "mini", "From the column": "line" });
    await visit.click("Create");
    await visit.sees("Search by a sentence");
    assert.equal((await server.ask("lines/search", { about: "c" })).hits[0].id, "1");
  },

  async "the new columns are shown, written and searched"(visit, server) {
    await visit.open("indexes", { c });
    await visit.sees("made of body by the model mini");
    await visit.sees("of the first 2 dimensions");
    await visit.sees("lists of vectors, 2 dimensions");
    await visit.open("browser", { c });
    await visit.click("New row");
    await visit.fill({ id: "9", body: "ccc", tokens: "[[7, 7]]" });
    await visit.confirm("Save");
    assert.equal((await server.ask(`${c}/search`, { about: "c" })).hits[0].id, "9");
    await visit.open("playground", { c, id: "[[1, 0], [0, 1]]", column: "tokens", k: "2" });
    await seesHits(visit, "ccc acc");
    await visit.unfold("Plan and recall");
    await visit.sees("MaxSim in the column tokens");
  },
};
