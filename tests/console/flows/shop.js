// A shop's first hour, in a browser alone: a file, pictures, many rows, the schema, snapshots and requests.

import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import { sheetOf } from "../downloads.js";
import { Server, until } from "../servers.js";

/** @typedef {import("../visit.js").Visit} Visit */

const c = "products";

/** The shop's own site, and the headers of what it was asked. */
const site = { origin: "", asked: /** @type {import("node:http").IncomingHttpHeaders[]} */ ([]) };

export async function start() {
  const pictures = createServer((request, response) => {
    site.asked.push(request.headers);
    const shape = `<path d="M3 1h4l2 5H5.5v2H7v1H3V8h1.5V6H1z" fill="hsl(${Number(request.url?.slice(1)) * 47} 60% 55%)"/>`;
    response.writeHead(200, { "content-type": "image/svg+xml", "access-control-allow-origin": "*" });
    response.end(`<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 10 10" width="200" height="200">${shape}</svg>`);
  });
  await once(pictures.listen(0, "127.0.0.1").unref(), "listening");
  site.origin = `http://127.0.0.1:${/** @type {import("node:net").AddressInfo} */ (pictures.address()).port}`;
  return [await new Server().start()];
}

/** As a German spreadsheet saves it. */
function products() {
  const goods = [["Brass lamp", "Lumo", "49,90"], ["Café table", "O'Neil", "1.249,00"], ["Floor lamp", "Lumo", "89,50"], ["Oak desk", "O'Neil", "310,00"], ["=Wool rug", "Weft", ""]];
  const rows = goods.map(([title, brand, price], at) => `A-${at};${site.origin}/buy/${at};${site.origin}/${at};${brand};${title};"Made by hand; ships in ${at + 2} days";${price};${at}`);
  return Buffer.from(["Spring list;;;;;;;", "SKU;Product URL;Image;Brand;Title;Description;Price;Stock", ...rows, ";;;;;;;"].join("\r\n"), "latin1");
}

/** @param {Visit} visit @param {string} name @param {string} text */
const choose = (visit, name, text) => visit.page.locator("input[type=file]").setInputFiles({ name, mimeType: "text/plain", buffer: Buffer.from(text) });

/** @param {Visit} visit @param {string} format */
async function download(visit, format) {
  await visit.click("Download");
  await visit.fill({ Format: format });
  const [file] = await Promise.all([visit.page.waitForEvent("download"), visit.confirm("Download")]);
  const bytes = readFileSync(await file.path());
  return file.suggestedFilename().endsWith(".xlsx") ? sheetOf(bytes) : bytes.toString();
}

/** @param {Visit} visit */
async function showPictures(visit) {
  visit.origins.push(site.origin);
  await visit.click("Show pictures");
  await visit.page.waitForFunction(() => /** @type {HTMLImageElement | null} */ (document.querySelector("img.picture"))?.naturalWidth);
}

/** @type {import("../run.js").Flows} */
export const flows = {
  async "an empty server takes a CSV of products, and words find them with titles, prices and pictures"(visit) {
    const { page } = visit;
    await page.goto(visit.origin);
    await visit.sees("Drop a file");
    await page.evaluate((bytes) => {
      const dataTransfer = new DataTransfer();
      dataTransfer.items.add(new File([Uint8Array.from(bytes)], "products.csv"));
      document.body.dispatchEvent(new DragEvent("drop", { dataTransfer, bubbles: true }));
    }, [...products()]);
    await visit.sees("Café table");
    await visit.audit("new-from-file");
    await visit.click("Create");
    await visit.sees("Search by words");
    await visit.fill({ Words: "lamp" });
    await visit.click("Search");
    await visit.sees("2 hits");
    await visit.pictures("hits-unasked");
    assert.equal(site.asked.length, 0);
    await showPictures(visit);
    assert.deepEqual(await page.locator(".hits .title").allInnerTexts(), ["Brass lamp", "Floor lamp"]);
    assert.match(await page.locator(".hits").innerText(), /Price 49\.9[^]*Price 89\.5/);
    assert(site.asked.every(({ referer }) => !referer));
    await visit.audit("hits-pictures");
  },

  async "columns are chosen and kept, and hits are downloaded"(visit) {
    visit.expected.push(/400/);
    await visit.open("browser", { c, filter: "wool rug" });
    await visit.sees("A filter is a condition");
    assert.equal(await visit.page.getByText("Try again").count(), 0);
    await visit.pictures("browser-words");
    await visit.click("Search for “wool rug”");
    await visit.click("Columns: 6 of 8");
    for (const name of ["Description", "Image"]) await visit.page.getByLabel(`${name} string`).uncheck();
    await visit.page.getByLabel("Product_URL").check();
    await visit.pictures("columns");
    await visit.confirm("Show");
    await visit.page.reload();
    assert.equal(await visit.page.locator(".about a").getAttribute("href"), `${site.origin}/buy/4`);
    assert.match(await download(visit, "sheet"), /^\ufeff"id","score","Title","Brand","Price","Stock","Product_URL"\r\n"A-4",[\d.]+,"'=Wool rug","Weft",,4,"http/);
    assert.match(await download(visit, "xlsx"), /<c r="B2"><v>[\d.]+<.*>=Wool rug<\/t>.*<c r="F2" s="2"><v>4</);
  },

  async "a snapshot brings back the rows that a click, a filter and a selection have deleted"(visit, server) {
    const { page } = visit;
    await visit.open("snapshots");
    await visit.click("Take a snapshot");
    await visit.sees("Label", "dialog");
    await visit.fill({ Label: "spring" });
    await visit.confirm("Take snapshot");
    await visit.click("Browser");
    await page.getByRole("cell", { name: "O'Neil" }).first().hover();
    await visit.click("Only rows with this Brand");
    await visit.sees("1 to 2 of 2 rows");
    assert.deepEqual((await download(visit, "jsonl")).trim().split("\n").map((line) => JSON.parse(line).Price), [1249, 310]);
    await visit.click("Delete all that pass");
    await visit.sees("Delete 2 rows of products?");
    await visit.confirm("Delete rows");
    await visit.click("Show all rows");
    await page.getByLabel("Select this page").check();
    await page.getByLabel("Select row A-2").uncheck();
    await visit.click("A-0");
    await Promise.all([visit.sees("The value is copied"), visit.click("Copy Title")]);
    await page.getByLabel("Filter").press("ControlOrMeta+v");
    assert.equal(await page.getByLabel("Filter").inputValue(), "Brass lamp");
    assert.deepEqual((await download(visit, "csv")).match(/^"A-\d"/gm), ['"A-0"', '"A-4"']);
    await visit.pictures("browser-selected");
    await visit.click("Delete selected");
    await visit.confirm("Delete rows");
    assert.deepEqual((await server.ask("products/scroll", { columns: [] })).rows, [{ id: "A-2" }]);
    await visit.click("Snapshots");
    await visit.click("Restore spring");
    await visit.sees("New name", "dialog");
    await visit.confirm("Restore");
    assert.equal((await server.ask("products_restored/count")).count, 5);
    await page.route("**/RestoreSnapshot", async (route) => {
      const response = await route.fetch();
      const last = JSON.parse((await response.text()).trim().split("\n").at(-1) ?? "");
      last.restored.warnings = ["The backup has products in an older state."];
      return route.fulfill({ body: `${JSON.stringify(last)}\n` });
    }, { times: 1 });
    await visit.click("Restore spring");
    await visit.sees("New name", "dialog");
    await visit.fill({ "New name": "older" });
    await visit.click("Restore");
    await visit.sees("The backup has products in an older state.", "dialog");
    await visit.confirm("Close");
    await visit.audit("snapshots");
    await visit.click("Verify spring");
    await Promise.all([visit.sees("The snapshot is intact"), visit.confirm("Verify")]);
    await visit.click("Delete spring");
    await visit.confirm("Delete snapshot");
    await visit.sees("There are no snapshots");
  },

  async "a form declares a collection, and its schema changes"(visit, server) {
    await visit.open("new-collection");
    await visit.fill({ Name: "drafts", Ids: "string", "Dimensions of column 1": "2" });
    await visit.click("Add a column");
    await visit.fill({ "Name of column 3": "weight", "Type of column 3": "float64" });
    await visit.pictures("new-by-hand");
    await visit.click("Create");
    await visit.click("New row");
    await visit.click("Save");
    await visit.sees("The row needs id, vector.");
    await visit.pictures("new-row");
    await visit.confirm("Cancel");
    await visit.click("Schema");
    /** @type {[string, Record<string, string>, string][]} */
    const steps = [
      ["Add a column", { Name: "stock", Type: "int64", Default: "9007199254740993" }, "Add column"],
      ["Index of stock", { Index: "sorted" }, "Change index"],
      ["Drop index text", {}, "Drop index"],
      ["Drop column text", { "Type its name to confirm": "text" }, "Drop column"],
      ["Add an alias", { Alias: "latest" }, "Add alias"],
      ["Rename", { "New name": "parts" }, "Rename"],
    ];
    visit.expected.push(/404.*(drafts|DescribeCollection)/);
    for (const [button, values, verb] of steps) {
      await visit.click(button);
      await visit.fill(values);
      await visit.confirm(verb);
    }
    await visit.sees("parts", ".facts");
    await visit.click("Edit the declaration");
    const declaration = visit.page.locator("textarea");
    await declaration.fill((await declaration.inputValue()).replace("262144", "5000"));
    await visit.click("Show changes");
    await visit.sees("segments.max_rows");
    await visit.confirm("Apply");
    await visit.sees("9007199254740993");
    await visit.audit("schema");
    const { spec, types } = await server.ask("latest", {}, "GET");
    assert.deepEqual(types, { id: "string", vector: "vector<f32>", weight: "float64", stock: "int64" });
    assert.deepEqual([spec.name, spec.columns[1].index, spec.segments.max_rows], ["parts", "COLUMN_INDEX_SORTED", 5000]);
  },

  async "a load asks about a doubt, outlasts overload and a lost answer, and names each row that it leaves out"(visit, server) {
    const { page } = visit;
    const rows = Array.from({ length: 5200 }, (_, at) => `[${at}];[${at} 1];1.250`);
    visit.expected.push(/(400|429|ERR_FAILED).*insert/);
    let requests = 0;
    await page.route("**/insert", async (route) => {
      if (++requests === 1) return route.fulfill({ status: 429, headers: { "retry-after": "0" } });
      await route.fetch();
      return route.abort();
    }, { times: 2 });
    await visit.open("load-a-file", { c: "parts" });
    await choose(visit, "parts.csv", ["ID;Embedding;WEIGHT", ...rows, "a;[1 2 3];1", "b;[1 2];heavy", "[1];[1 2];1"].join("\n"));
    await visit.click("Load");
    await visit.sees("1.250 on line 2 can be 1.250 or 1250. Choose the decimal mark.");
    await visit.audit("load");
    await visit.fill({ "Decimal mark": "," });
    await visit.click("Load");
    await visit.sees("the server cannot be reached", "dialog");
    await visit.click("Try again");
    await visit.sees("Left out: 2 bad rows, and 1 whose id exists.");
    assert.match(await page.locator("dialog").innerText(), /5,200 of 5,203[^]*5202\s+vector: it has 3[^]*5203\s+weight: "heavy" is no float64\s+5204/);
    await visit.pictures("load-report");
    await visit.confirm("Close");
    assert.equal((await server.ask("parts/count", { filter: "weight = 1250" })).count, 5200);
    assert.equal(new Set((await download(visit, "csv")).match(/^.*,1250,9007199254740993/gm)).size, 5200);
    assert.equal((await download(visit, "xlsx")).match(/<v>1250<\/v><\/c><c [^>]+><is><t [^>]+>9007199254740993</g)?.length, 5200);
    await visit.open("playground", { c: "parts", id: "[1]", k: "1" });
    await visit.sees("Row [1]", ".hits");
  },

  async "any request is completed and sent, and the manual is at hand"(visit, server) {
    await visit.open("requests");
    await visit.fill({ Collection: "products_restored", Request: "count", Body: '{"fil' });
    await visit.sees("A condition", ".keys");
    await visit.page.keyboard.press("Tab");
    await visit.page.keyboard.type("Stock>2");
    await visit.page.keyboard.press("End");
    await visit.page.keyboard.type("}");
    await visit.click("Send");
    await visit.sees('"count": 2');
    await visit.audit("requests");
    await visit.fill({ Request: "Collections.DropCollection" });
    await visit.click("Send");
    await visit.confirm("Cancel");
    assert.equal((await server.ask("products_restored/count")).count, 5);
    await visit.page.goto(`${visit.origin}/console/${await visit.page.getByRole("link", { name: "Manual" }).getAttribute("href")}`);
    await visit.sees("Sending requests", "h3");
    await visit.audit("manual");
  },

  async "pictures in rows and from any site with HTTPS each need their own choice"(visit, server) {
    const { page } = visit;
    const svg = '<svg xmlns="http://www.w3.org/2000/svg" width="9" height="9"/>';
    const images = [`data:image/svg+xml,${encodeURIComponent(svg)}`, "https://shop.test/1", `${site.origin}/2`];
    await server.ask("products/upsert", { rows: images.map((Image, at) => ({ id: `A-${at}`, Image })) });
    await page.route("https://shop.test/*", (route) => route.fulfill({ contentType: "image/svg+xml", body: svg }));
    await visit.open("browser", { c });
    for (const [at, choice] of ["the rows themselves", "any site with HTTPS"].entries()) {
      if (at) visit.origins.push("https://shop.test");
      await visit.click("Choose sites");
      await page.getByLabel(choice).check();
      await visit.click("Save");
      await page.waitForFunction((src) => [...document.images].some((it) => it.src === src && it.naturalWidth), images[at]);
      assert.equal(await page.locator("img.picture").count(), at + 1);
    }
  },

  async "under a row rule a file loads only the user's rows, and pictures get no cookie"(visit, server) {
    await server.lock();
    await server.call("Access.GrantRight", { role: "lumo", grant: { right: "RIGHT_WRITE", scope: "default/products_restored", rows: "Brand = 'Lumo'" } });
    await visit.enter((await server.call("Access.CreateKey", { name: "lumo", roles: ["lumo"] })).secret);
    visit.expected.push(/403.*insert/);
    await visit.open("load-a-file", { c: "products_restored" });
    await choose(visit, "theirs.json", '[{"title": "Mat", "brand": "Weft"}]');
    await visit.click("Load");
    await visit.sees("Permission denied", "dialog");
    await visit.confirm("Close");
    await choose(visit, "ours.jsonl", '{"title": "Torch", "brand": "Lumo"}');
    await visit.sees("Torch");
    await visit.click("Load");
    await visit.sees("of 3 rows");
    site.asked.length = 0;
    await showPictures(visit);
    assert(site.asked.length > 0 && site.asked.every(({ cookie }) => !cookie));
    await visit.click("A-0");
    await visit.pictures("browser-pictures");
    await visit.click("Pictures");
    await visit.page.getByLabel(site.origin).uncheck();
    await visit.click("Save");
    await visit.sees("Show pictures");
    await until("the choice to go", async () => (await visit.page.context().cookies()).length === 1);
  },
};
