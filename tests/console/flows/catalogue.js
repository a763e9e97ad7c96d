// The search page with a wide table: 28 columns, long titles, facets, orders and pages.

import assert from "node:assert/strict";
import { runCommand, Server, until } from "../servers.js";

/** @typedef {import("../visit.js").Visit} Visit */

const c = "catalogue";
const TRAP = `<img id=planted src=x> O'Neil \\ "&" {it}`;
const BRANDS = ["Acme", "Acme", "Acme", "Borealis", "Borealis", "Corvid", "Dunmore", "Elm & Oak", "Fjell", "Gale", TRAP];
const THINGS = ["robot", "chair", "lamp"];

const PRODUCTS = Array.from({ length: 330 }, (_, at) => {
  const [thing, colour] = [THINGS[at % 3], ["black", "white", "red", "teal"][at % 4]];
  const price = ((at * 7919) % 33_000) / 100 + 4.99;
  return {
    sku: `P-${1000 + at}`,
    url: `https://shop.example/p/${at}`,
    title: `${["Café", "Nordic", "Compact", "Deluxe", "Classic"][at % 5]} ${thing} ${at} in ${colour}, with an adjustable stand and a two-year warranty, for the living room, the office and the garden, easy to assemble, a gift for men and women${at === 6 ? " <b>zeppelin</b>" : ""}`,
    description: `${"It is packed with care and ships in a week. ".repeat(at % 7)}This ${thing} is made of ${["oak", "steel"][at % 2]}, and it lasts for years. ${"Wipe it with a dry cloth. ".repeat(9)}`.trim(),
    brand: BRANDS[at % 11],
    categories: ["Home", ["Toys", "Furniture", "Lighting"][at % 3]],
    final_price: Number(price.toFixed(2)),
    list_price: Math.ceil(price * 1.2),
    currency: "USD",
    color: colour,
    in_stock: at % 5 > 0,
    rating: 3 + (at % 21) / 10,
    score: (at * 13) % 331,
    added: new Date(Date.UTC(2024, 0, 1 + at)).toISOString(),
    top_review: at === 9 ? "My parrot is afraid of it." : `Bought ${at + 2} of them.`,
    ...Object.fromEntries("seller origin model size weight depth width height material finish delivery returns barcode".split(" ").map((name, of) => [name, `${name} ${(at * 31) % (200 + of)}`])),
  };
});
const ROBOTS = PRODUCTS.filter(({ title }) => title.includes("robot"));

export async function start() {
  const server = await new Server().start();
  const columns = [{ name: "title", type: "string" }, { name: "shelf", type: "string" }, { name: "price", type: "float32" }];
  await server.ask("near", { vectors: [{ name: "vector", dimension: 2, metric: "l2" }], columns, texts: [{ name: "text", columns: ["title"] }] }, "PUT");
  await server.ask("near/insert", { rows: Array.from({ length: 305 }, (_, id) => ({ id, vector: [id, 0], title: `box ${id}`, shelf: `s${id % 3}`, price: (305 - id) / 10 })) });
  return [server];
}

/** @param {Visit} visit */
const titlesOf = (visit) => visit.page.locator(".found .title").allTextContents();

/** Waits for the titles of these products. @param {Visit} visit @param {{ title: string }[]} products */
const seesProducts = (visit, products) =>
  until(`the hits from ${products[0].title}`, async () => (await titlesOf(visit)).join() === products.map(({ title }) => title).join());

/** @param {Visit} visit @param {number} total */
const seesTotal = (visit, total) => visit.sees(new RegExp(`^${total} hits?\\b`), ".found h2");

/** The box of a facet's value. @param {Visit} visit @param {string} column @param {string | RegExp} value */
const boxOf = (visit, column, value) => visit.page.getByRole("group", { name: column, exact: true }).getByRole("checkbox", { name: value });

/** @type {import("../run.js").Flows} */
export const flows = {
  async "a wide table gets its language, and ten hits with long titles fit a screen"(visit) {
    const { page } = visit;
    assert.equal(Object.keys(PRODUCTS[0]).length, 28);
    await visit.open("new-collection");
    await page.locator("input[type=file]").setInputFiles({ name: `${c}.json`, mimeType: "text/plain", buffer: Buffer.from(JSON.stringify(PRODUCTS)) });
    const language = page.getByLabel("Language of the words");
    assert.equal(await language.inputValue(), "english");
    const [choice, button] = await Promise.all([language, page.getByRole("button", { name: "Create" })].map((of) => of.boundingBox()));
    assert(choice && button && Math.abs(choice.y - button.y) < 10, "the language is beside Create");
    await visit.picture("catalogue-new");
    await visit.click("Create");
    await seesTotal(visit, PRODUCTS.length);
    await visit.picture("catalogue-unasked");
    await visit.fill({ Words: "robots" });
    await visit.click("Search");
    await seesTotal(visit, ROBOTS.length);
    const titles = await titlesOf(visit);
    assert(titles.length === 10 && titles.every((title) => title.length > 120 && ROBOTS.some((robot) => robot.title === title)), titles.join("\n"));
    for (const part of [".title", ".snippet"]) assert.deepEqual(await page.locator(`.hits ${part} mark`).allInnerTexts(), Array(10).fill("robot"));
    assert.equal(await page.getByRole("heading", { name: "Plan" }).count(), 0);
    await page.setViewportSize({ width: 1440, height: 900 });
    const bottom = await page.locator(".hits li").last().evaluate((hit) => hit.getBoundingClientRect().bottom + scrollY);
    assert(bottom <= 900, `the tenth hit ends at ${bottom}`);
    await visit.audit("catalogue");
    return `the tenth hit ends at ${Math.round(bottom)} of 900 pixels`;
  },

  async "facets, an order and pages agree with the rows, and the address keeps them"(visit) {
    const { page } = visit;
    await visit.open("playground", { c, text: "robot" });
    await visit.click("11");
    await visit.sees("101 to 110");
    assert.equal(await page.getByRole("link", { name: "Next" }).count(), 0);
    await boxOf(visit, "brand", "Acme 30").click();
    await seesTotal(visit, 30);
    await visit.sees(/^1 to 10$/, "h2");
    await boxOf(visit, "brand", "Borealis 20").click();
    await seesTotal(visit, 50);
    await boxOf(visit, "categories", "Toys 50").click();
    await visit.fill({ Order: "-final_price" });
    const chosen = ROBOTS.filter(({ brand }) => /Acme|Borealis/.test(brand)).sort((a, b) => b.final_price - a.final_price);
    await seesProducts(visit, chosen.slice(0, 10));
    await visit.click("Next");
    await seesProducts(visit, chosen.slice(10, 20));
    await page.reload();
    await seesProducts(visit, chosen.slice(10, 20));
    assert(await boxOf(visit, "brand", "Acme").isChecked());
    await visit.picture("catalogue-narrowed");
    await visit.click("As code");
    await visit.click("curl");
    const { hits, total } = await runCommand(await page.getByLabel("The request").innerText());
    assert.deepEqual([total, hits.map((/** @type {Hit} */ { id }) => id)], [50, chosen.slice(10, 20).map(({ sku }) => sku)]);
    await visit.click("TypeScript");
    await visit.sees('orderBy: ["-final_price","score"]');
    await visit.click("Python");
    await visit.sees(`vicinal.Facet("brand", limit=5, filter="brand = 'Acme' or brand = 'Borealis'")`);
    await visit.audit("catalogue-code");
    await visit.confirm("Close");
    const range = boxOf(visit, "final_price", /to below/).first();
    const [from, to, rows] = (await range.locator("..").innerText()).match(/[\d.]+/g)?.map(Number) ?? [];
    await range.click();
    await seesTotal(visit, rows);
    await seesProducts(visit, chosen.filter(({ final_price }) => final_price >= from && final_price < to).slice(0, 10));
    await page.goBack();
    await seesProducts(visit, chosen.slice(10, 20));
    await visit.unfold("Plan and recall");
    await visit.fill({ "Why is a row found, or not?": chosen[0].sku });
    await visit.click("Explain the row");
    await visit.sees("in 110 rows, adds");
    await visit.click("Clear the ticks");
    await seesTotal(visit, ROBOTS.length);
  },

  async "every order works, also by a column with the name score"(visit) {
    await visit.open("playground", { c, text: "robot" });
    for (const column of /** @type {const} */ (["score", "added", "title"])) {
      await visit.page.getByLabel("Order").selectOption({ label: `${column}, ${{ score: "highest first", added: "newest first", title: "Z to A" }[column]}` });
      await seesProducts(visit, ROBOTS.toSorted((a, b) => (a[column] < b[column] ? 1 : -1)).slice(0, 10));
      if (column !== "title") await visit.sees(column, ".about");
    }
  },

  async "markup in titles and facets is text, and a rare ticked value stays listed"(visit) {
    const { page } = visit;
    await visit.open("playground", { c, text: "zeppelin" });
    await seesProducts(visit, [PRODUCTS[6]]);
    assert.equal(await page.locator(".title mark").textContent(), "zeppelin");
    await visit.open("playground", { c, text: "parrot" });
    await visit.sees("My parrot is afraid", ".reason");
    await visit.open("playground", { c });
    await page.getByRole("group", { name: "brand" }).getByRole("link", { name: "3 more" }).click();
    await boxOf(visit, "brand", TRAP).click();
    await seesTotal(visit, 30);
    await boxOf(visit, "brand", "Gale").click();
    await seesTotal(visit, 60);
    await visit.click("Fewer");
    await visit.sees(/^[12] more$/);
    await boxOf(visit, "brand", "Gale 30").waitFor();
    assert(await boxOf(visit, "brand", "Gale").isChecked());
    await visit.click("Facets: 4 of 27");
    await page.getByLabel("in_stock bool").check();
    await visit.confirm("Show");
    await boxOf(visit, "in_stock", "false 12").click();
    await seesTotal(visit, 12);
    assert.equal(await page.locator("#planted, .title b").count(), 0);
  },

  async "typos are one click away, and a damaged address says so"(visit) {
    await visit.open("playground", { c, text: "rubot" });
    await visit.click("Search again with typos");
    await seesTotal(visit, ROBOTS.length);
    await visit.page.getByLabel("Allow typos").click();
    await visit.sees("Nothing is found");
    await visit.open("playground", { c, text: "robot", "f.brand": "[" });
    await visit.sees("damaged choice of brand");
    await visit.click("Clear the ticks");
    await seesTotal(visit, ROBOTS.length);
    for (const [page, said] of [["x", "damaged number"], ["2000", "end after 16,384 hits"], ["12", "The hits end before this page"]]) {
      await visit.open("playground", { c, text: "robot", page });
      await visit.sees(said);
    }
    await visit.open("playground", { c, text: "robot", bare: "1" });
    await seesTotal(visit, 10);
    assert.equal(await visit.page.locator(".title mark").count(), 10);
    await visit.gone(".facets");
  },

  async "pages reach the last match, also with a vector or a formula"(visit) {
    const { page } = visit;
    /** @type {Record<string, string>[]} */
    const searches = [{ id: "0" }, { id: "0", order: "price" }, { id: "0", text: "box" }, { id: "0", text: "box", order: "price" },
      { like: '["0"]' }, { text: "box", formula: "price" }, { text: "box", diverse: "0.5" }, { id: "0", diverse: "0.5", order: "price" }];
    for (const search of searches) {
      await visit.open("playground", { c: "near", ...search });
      await visit.sees(/^1 to 10$/, "h2");
      await visit.settled();
      await page.locator(".pager a").nth(-2).click();
      await visit.sees(search.text ? "301 to 305" : "91 to 100", "h2");
      assert.equal(await page.getByRole("link", { name: "Next" }).count(), 0);
    }
    await visit.open("playground", { c: "near", text: "box" });
    await visit.click("31");
    await visit.sees("301 to 305");
    await visit.open("playground", { c: "near", id: "0" });
    await boxOf(visit, "shelf", "s1 33").click();
    await seesProducts(visit, Array.from({ length: 10 }, (_, at) => ({ title: `box ${3 * at + 1}` })));
    await boxOf(visit, "shelf", "s2 33").waitFor();
    await visit.click("4");
    await visit.sees("31 to 33", "h2");
    await visit.pictures("catalogue-vector");
  },
};
