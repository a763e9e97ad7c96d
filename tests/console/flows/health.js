// An empty server, and what the pages say of its first load.

import { runCommand, Server, until } from "../servers.js";

// With this threshold, an insert of 3,000 rows is a slow request on any machine.
export const start = async () => [await new Server().start({ SLOW__THRESHOLD_MS: "1" })];

/** @type {import("../run.js").Flows} */
export const flows = {
  async "an empty server explains itself on every page"(visit, server) {
    await visit.page.goto(`${visit.origin}/console`);
    await visit.sees("This server has no collections yet");
    await visit.audit("overview-empty");
    for (const page of ["Browser", "Playground", "Map", "Indexes"]) {
      await visit.click(page);
      await visit.sees(page, "h1");
      await visit.sees("Load the demo's words");
      await visit.pictures(`${page.toLowerCase()}-empty`);
    }
    await visit.click("Topology");
    await visit.sees("The cluster is whole");
    await visit.pictures("topology-alone");
    await visit.open("health", { tab: "Slow requests" });
    await visit.sees("Newest first");
    await visit.pictures("health-empty");
    await visit.click("Overview");
    await visit.page.getByText("From a terminal").click();
    await runCommand(await visit.page.locator(".welcome pre").innerText());
    const texts = { Browser: "has no rows", Playground: "no rows to search", Map: "no vectors to draw", Indexes: "No segments" };
    for (const [page, text] of Object.entries(texts)) {
      await visit.open(page.toLowerCase(), { c: "docs" });
      await visit.sees(text);
      await visit.pictures(`${page.toLowerCase()}-no-rows`);
    }
    await server.ask("docs", {}, "DELETE");
  },

  async "overview and health show the load"(visit, server) {
    await server.ask("notes", { vectors: [{ name: "vector", dimension: 2, metric: "l2" }], columns: [{ name: "text", type: "string" }] }, "PUT");
    await server.ask("notes/insert", { rows: Array.from({ length: 3000 }, (_, id) => ({ id, vector: [id, 1], text: `a note, number ${id}` })) });
    const search = () => server.ask("notes/search", { id: 1, filter: `text matches 'a.*${Math.random()}'` });
    await search();
    await visit.open("overview");
    await visit.sees("3,000", "td");
    await visit.sees(/median \d/);
    await visit.audit("overview");
    await visit.click("Health");
    await visit.sees("What the doctor finds");
    await visit.pictures("health-findings");
    await visit.click("Trends");
    await visit.sees("Search.Search", "td");
    await visit.audit("health-trends");
    await visit.click("1 day");
    await visit.sees(/^\d\d-\d\d \d\d:\d\d$/, ".plot");
    await visit.click("Slow requests");
    await visit.sees("Caller");
    await visit.audit("health-slow");
    await visit.click("Grouped");
    await visit.sees(/Rows.Insert notes.*longest: .*1 request/, ".fold");
    await visit.pictures("health-grouped");
    await visit.click("Jobs");
    await visit.sees("Threads");
    await visit.audit("health-jobs");
    await visit.click("Flame graph");
    await visit.fill({ Seconds: "1 s" });
    await until("a profile with samples", async () => {
      // The form ignores this while it samples.
      await visit.page.evaluate(() => void (document.querySelector(".flames") ?? document.forms[0].requestSubmit()));
      await Promise.all([search(), search(), search()]);
      return visit.page.locator(".flames").count();
    });
    await visit.audit("health-flames");
    await visit.page.locator(".flames button").first().press("ArrowDown");
    await visit.page.keyboard.press("Enter");
    await visit.click("Show all");
  },

  async "the overview names the role of a standby"(visit, server) {
    const role = { database: "mirror", token: "9" };
    await server.call("Standby.Follow", { ...role, sourceId: "ab", source: "primary:7878", progress: { listedUs: `${Date.now() * 1000}` } });
    await visit.open("overview");
    await visit.sees("Its copies are whole, with a lag of");
    await server.call("Standby.Promote", role);
  },

  async "history takes back a delete and a drop, and erases"(visit, server) {
    await server.ask("slip", { vectors: [{ name: "vector", dimension: 1, metric: "l2" }] }, "PUT");
    await server.ask("slip/insert", { rows: [1, 2, 3].map((id) => ({ id, vector: [id] })) });
    await server.ask("slip/delete", { filter: "id < 3" });
    await server.ask("slip", {}, "DELETE");
    await visit.open("history");
    await visit.click("Undrop slip");
    await visit.confirm("Undrop");
    await visit.sees("delete by a filter");
    await visit.audit("history");
    await visit.click("Undo slip");
    await visit.sees("There will be 2 rows restored");
    await visit.confirm("Undo");
    await visit.click("Clone slip");
    await visit.confirm("Clone");
    await visit.sees("slip_copy is there with 3 rows");
    await visit.click("Verify slip");
    await visit.sees("slip has 0 problems");
    await visit.confirm("Close");
    await visit.click("Erase slip");
    await visit.fill({ "Type its name to confirm": "slip" });
    await visit.click("Erase");
    await visit.sees("default/slip_copy may still have the rows");
  },
};
