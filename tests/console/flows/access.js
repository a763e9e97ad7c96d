// From an open server to users, keys and a tenant.

import assert from "node:assert/strict";
import { Server } from "../servers.js";

export async function start() {
  const server = await new Server().start();
  for (const name of ["orders", "secrets"]) {
    await server.ask(name, { vectors: [{ name: "vector", dimension: 2, metric: "l2" }], columns: [{ name: "tenant", type: "string" }] }, "PUT");
    await server.ask(`${name}/insert`, { rows: ["acme", "acme", "rival"].map((tenant, id) => ({ id, vector: [id, 1], tenant })) });
  }
  return [server];
}

/** Reads a new key from its dialog. @param {import("../visit.js").Visit} visit */
async function takeKey(visit) {
  const key = await visit.page.getByLabel("The key", { exact: true }).innerText();
  await visit.page.waitForFunction(() => document.querySelectorAll("dialog").length === 1);
  await visit.confirm("Close");
  return key;
}

/** @type {import("../run.js").Flows} */
export const flows = {
  async "the first key ends the open time, and no secret is kept"(visit, server) {
    visit.expected.push(/401/);
    await visit.open("access");
    await visit.sees("There are no keys");
    await visit.pictures("access-empty");
    await visit.click("New key");
    await visit.fill({ Name: "root" });
    await visit.pictures("access-new-key");
    await visit.click("Make key");
    server.key = await takeKey(visit);
    await visit.sees("You are key:root");
    await visit.click("Dark");
    await visit.page.reload();
    await visit.sees("You are key:root");
    const kept = await visit.page.evaluate(() => [{ ...localStorage }, { ...sessionStorage }, document.cookie]);
    assert.deepEqual(kept, [{ "vicinal-theme": "Dark" }, {}, ""]);
    const [{ httpOnly, sameSite, value }] = await visit.page.context().cookies();
    assert.deepEqual([httpOnly, sameSite, value.includes(server.key)], [true, "Strict", false]);
    await visit.signOut();
    await visit.page.reload();
    await visit.sees("Sign in to Vicinal");
  },

  async "an admin makes a tenant's key, and the tenant gets a console without errors"(visit, server) {
    await visit.enter(server.key);
    await visit.open("access");
    await visit.click("Grant a right");
    await visit.fill({ Role: "tenant", Right: "read", Scope: "default/orders", "Row rule": "tenant = {claim_tenant}" });
    await visit.confirm("Grant");
    await visit.sees("read on default/orders");
    await visit.click("Grant a right");
    await visit.fill({ Role: "auditor", Right: "read", Scope: "default/orders" });
    await visit.page.getByLabel("With history").check();
    await visit.confirm("Grant");
    await visit.sees("read on default/orders, with history");
    await visit.click("New key");
    await visit.fill({ Name: "acme", "Claims for row rules, one on each line": "tenant=acme", "Requests a second": "500" });
    await visit.page.getByLabel("tenant", { exact: true }).check();
    await visit.click("Make key");
    const first = await takeKey(visit);
    await visit.click("Rights: acme");
    await visit.sees('tenant = "acme"', "dialog");
    await visit.picture("access-rights");
    await visit.confirm("Close");
    await visit.click("Rotate: acme");
    await visit.click("Rotate key");
    const key = await takeKey(visit);
    assert.notEqual(key, first);
    await visit.audit("access");
    await visit.signOut();
    await visit.signIn(key);
    await visit.sees("orders", "tbody");
    await visit.picture("overview-tenant");
    const pages = { Browser: "1 to 2 of 2 rows", Playground: "Rows like", Map: "All 2 rows", Schema: "May be null", Indexes: "Declaration", Access: 'tenant = "acme"', Overview: "orders" };
    for (const [page, text] of Object.entries(pages)) {
      await visit.click(page);
      await visit.sees(text);
      if (page === "Playground") {
        await visit.click("acme");
        await visit.unfold("Plan and recall");
        await visit.sees("Your row rule hides costs and work");
      }
      await visit.settled();
      assert.doesNotMatch(await visit.page.locator("body").innerText(), /rival|secrets|New row|New collection|Load a file|Add a column|Snapshots|Topology|Permission denied/);
    }
    await visit.open("health");
    await visit.sees("This page is for admins");
  },

  async "a password signs in, and the cookie ends when it changes"(visit, server) {
    const password = "größer: 向量 1";
    await visit.enter(server.key);
    await visit.open("access");
    await visit.click("New user");
    await visit.fill({ Name: "ada", "New password": password, "The same again": password });
    await visit.page.getByLabel("reader", { exact: true }).check();
    await visit.confirm("Make user");
    await visit.signOut();
    await visit.fill({ User: "ada", Password: "not this one" });
    await visit.click("Sign in");
    await visit.sees("Unauthenticated");
    await visit.audit("sign-in");
    await visit.fill({ Password: password });
    await visit.click("Sign in");
    await visit.click("Change password");
    await visit.fill({ "Old password": password, "New password": "a second one", "The same again": "a second one" });
    visit.expected.push(/401/);
    await visit.confirm("Save");
    await visit.click("Browser");
    await visit.sees("of 3 rows");
    await server.call("Access.UpdateUser", { name: "ada", password: "a third one" });
    await visit.page.evaluate(() => (location.hash = "#/browser?c=secrets"));
    await visit.sees("Your session has ended");
    await visit.fill({ User: "ada", Password: "a third one" });
    await visit.click("Sign in");
    await visit.sees("of 3 rows");
    assert.match(visit.page.url(), /c=secrets/);
  },

  async "keys, users and roles are changed and dropped"(visit, server) {
    await visit.enter(server.key);
    await visit.open("access");
    await visit.click("Edit: acme");
    await visit.fill({ Expires: "in a day" });
    await visit.confirm("Save");
    const key = (await server.call("Access.ListKeys", {})).keys.find(({ name }) => name === "acme");
    assert.deepEqual([key?.roles, key?.claims, key?.limits?.requestsPerS], [["tenant"], { tenant: { stringValue: "acme" } }, 500]);
    assert(key?.expiresUs);
    const steps = [["Drop: acme", "Drop key"], ["Drop: ada", "Drop user"], ["Revoke: read on default/orders of tenant", "Revoke"], ["Drop: tenant", "Drop role"]];
    for (const [button, verb] of steps) {
      await visit.click(button);
      await visit.confirm(verb);
      await visit.gone(`[aria-label="${button}"]`);
    }
    visit.expected.push(/40\d.*DropKey/);
    await visit.click("Drop: root");
    await visit.click("Drop key");
    await visit.sees("admin", "dialog [role=alert]");
  },
};
