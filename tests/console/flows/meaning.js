// A real model that the server runs.

import assert from "node:assert/strict";
import { Server, until } from "../servers.js";

const TABLE = "code,name,description\n1,Kettle,It boils a litre of water in a minute\n2,Parka,A lined coat for snow and frost\n3,Torch,A small lamp with batteries";

export async function start() {
  const patience = { MODELS__MINI__QUERY_TIMEOUT_MS: "120000" };
  return Promise.all([new Server().start(patience, ["--model", "mini=Xenova/all-MiniLM-L6-v2"]), new Server().start()]);
}

/** @param {import("../visit.js").Visit} visit */
async function dropTable(visit) {
  await visit.open("new-collection");
  await visit.page.locator("input[type=file]").setInputFiles({ name: "goods.csv", mimeType: "text/csv", buffer: Buffer.from(TABLE) });
  await visit.sees("Kettle");
}

/** @type {import("../run.js").Flows} */
export const flows = {
  async "a dropped table is searched by a sentence"(visit) {
    await dropTable(visit);
    await visit.sees("From the column");
    assert.equal(await visit.page.getByLabel("From the column").inputValue(), "description");
    await visit.picture("table-with-a-model");
    await visit.click("Create");
    await visit.sees("Search by a sentence");
    await visit.fill({ Sentence: "what keeps me warm in winter?" });
    await visit.click("Search");
    await until("the coat first", async () => (await visit.page.locator(".hits .title").allInnerTexts())[0] === "Parka");
  },

  async "without a model, the form says how to get one"(visit, _, plain) {
    visit.origin = plain.origin;
    visit.origins.push(plain.origin);
    await dropTable(visit);
    await visit.sees("vicinal serve --model mini=");
  },
};
