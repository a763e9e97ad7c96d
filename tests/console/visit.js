// One user's browser. It notes every error, policy violation and request that leaves the origin.

import assert from "node:assert/strict";
import { existsSync, mkdirSync, readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { delimiter, join } from "node:path";
import { fileURLToPath } from "node:url";
import { chromium } from "playwright-core";
import { PATIENCE_MS, until } from "./servers.js";

export const POLICY = "default-src 'self'; frame-ancestors 'none'; base-uri 'none'; form-action 'self'";
export const SOURCE = fileURLToPath(new URL("../../crates/http/console/", import.meta.url));

const AXE = readFileSync(createRequire(import.meta.url).resolve("axe-core/axe.min.js"), "utf8");
const PICTURES = process.env.CONSOLE_PICTURES;
const [WIDE, NARROW] = [PICTURES ? { width: 1440, height: 900 } : { width: 1200, height: 640 }, { width: 390, height: 800 }];

export function launch() {
  const executablePath = (process.env.PATH ?? "").split(delimiter).map((folder) => join(folder, "chromium")).find(existsSync);
  assert(executablePath, "chromium is not on PATH");
  // Chromium draws parts of its own window as web pages, which costs as much as the flows do.
  const unused = "WebUIOmniboxPopup,WebUIOmniboxAimPopup,WebUIOmniboxFullPopup,InitialWebUI,WebUIReloadButton,SpareRendererForSitePerProcess";
  // This list replaces Playwright's, so it repeats what matters of that.
  const disturbing = "BackForwardCache,ProactivelySwapBrowsingInstance,HttpsUpgrades,MediaRouter,OptimizationHints,PaintHolding,RenderDocument,Translate";
  return chromium.launch({ executablePath, args: ["--disable-gpu", "--disable-quic", "--disable-smooth-scrolling", "--process-per-site", `--disable-features=${unused},${disturbing}`] });
}

/** Opens a tab for many flows, since a new one takes a second. @param {import("playwright-core").Browser} browser */
export async function openTab(browser) {
  const context = await browser.newContext({ viewport: WIDE, deviceScaleFactor: 1 });
  context.setDefaultTimeout(PATIENCE_MS);
  if (process.env.CONSOLE_FROM_SOURCE) {
    await context.route(/:\d+\/console\//, (route) => {
      const path = new URL(route.request().url()).pathname.slice("/console/".length) || "index.html";
      // The page itself comes from the program, which makes its policy.
      if (path === "index.html") return route.continue();
      return route.fulfill({ path: join(SOURCE, path.replace("manual/", "../../../docs/")) });
    });
  }
  return context.newPage();
}

export class Visit {
  /** @type {string[]} */
  faults = [];
  /** The failed requests that the flow brings about. No trial and no kept profile are 404 too. */
  expected = [/404.*(Trials\/GetTrial|Admin\/Profile)/];

  /** @param {import("playwright-core").Page} page @param {string} origin */
  constructor(page, origin) {
    this.page = page;
    this.origin = origin;
    /** Those that the page may ask. */
    this.origins = [origin];
    // Chromium reports a violation of the policy as an error on its console.
    page.on("console", (message) => {
      const text = `${message.text()} ${message.location().url}`;
      if (message.type() === "error" && !this.expected.some((pattern) => pattern.test(text))) this.faults.push(text);
    });
    page.on("pageerror", (error) => this.faults.push(error.stack ?? error.message));
    page.on("dialog", (dialog) => this.faults.push(`a script has said ${dialog.message()}`) && dialog.dismiss());
    page.on("request", (request) => this.origins.includes(new URL(request.url()).origin) || this.faults.push(`a request to ${request.url()}`));
  }

  /** Leaves the tab as it was found. */
  async end() {
    const { page } = this;
    for (const event of ["console", "pageerror", "dialog", "request"]) page.removeAllListeners(event);
    await page.unrouteAll({ behavior: "ignoreErrors" });
    if (page.url().startsWith(this.origin)) {
      // The page leaves by itself, so that Chromium keeps its process.
      await page.evaluate(() => void [localStorage.clear(), setTimeout(() => location.replace("about:blank"))]);
      await page.waitForURL("about:blank");
    }
    await page.context().clearCookies();
  }

  /** @param {string} name @param {Record<string, string>} [query] */
  async open(name, query = {}) {
    await this.page.goto(`${this.origin}/console/#/${name}?${new URLSearchParams(query)}`);
  }

  /** Waits until a text is in view. @param {string | RegExp} text @param {string} [within] a selector */
  sees(text, within = "body") {
    return this.page.locator(within).getByText(text).filter({ visible: true }).first().waitFor();
  }

  /** @param {string} selector */
  gone(selector) {
    return this.page.locator(selector).first().waitFor({ state: "detached" });
  }

  /** Clicks a button or a link, in the dialog if there is one. @param {string} name */
  async click(name) {
    const scope = await this.scope();
    await scope.getByRole("button", { name, exact: true }).or(scope.getByRole("link", { name, exact: true })).first().click();
  }

  /** Fills fields and chooses options by their labels. @param {Record<string, string>} values */
  async fill(values) {
    for (const [label, value] of Object.entries(values)) {
      const field = (await this.scope()).getByLabel(label, { exact: true }).and(this.page.locator("input, textarea, select"));
      await ((await field.evaluate((element) => element.tagName)) === "SELECT" ? field.selectOption(value) : field.fill(value));
    }
  }

  /** Opens a fold, unless it is open. @param {string} summary */
  async unfold(summary) {
    const head = this.page.locator("summary", { hasText: summary });
    if (!(await head.evaluate((element) => element.closest("details")?.open))) await head.click();
  }

  async scope() {
    const dialogs = this.page.locator("dialog[open]");
    return (await dialogs.count()) ? dialogs.last() : this.page.locator("body");
  }

  /** Presses the dialog's button, and waits until it has closed. @param {string} verb */
  async confirm(verb) {
    await this.click(verb);
    await this.gone("dialog");
  }

  /** Takes the cookie without the form, which other flows test. @param {string} key */
  async enter(key) {
    const answer = await until("an answer to signing in", async () => {
      const tried = await this.page.request.post(`${this.origin}/v1/session`, { headers: { authorization: `Bearer ${key}` }, data: {} });
      return tried.status() === 503 ? undefined : tried;
    });
    assert(answer.ok(), await answer.text());
  }

  /** @param {string} key */
  async signIn(key) {
    this.expected.push(/401.*\/v1\/session/);
    await this.open("overview");
    await this.click("Key or token");
    await this.fill({ "Key or token": key });
    await this.click("Sign in");
    await this.sees("Sign out");
  }

  /** Requests that are under way fail. */
  async signOut() {
    this.expected.push(/401/);
    await this.click("Sign out");
    await this.sees("Sign in to Vicinal");
  }

  /** Waits until nothing loads. */
  settled() {
    return until("the page to load", () => this.page.evaluate(() => !document.querySelector('.waiting, [aria-busy="true"]')));
  }

  /** Checks the page with axe, in light and dark, and that it fits a telephone. @param {string} name of its pictures */
  async audit(name) {
    const { page } = this;
    await this.settled();
    if (!(await page.evaluate("'axe' in window"))) await page.evaluate(AXE);
    for (const colorScheme of /** @type {const} */ (["light", "dark"])) {
      await page.emulateMedia({ colorScheme });
      // Only colours differ in the dark.
      const options = { resultTypes: ["violations"], preload: false, selectors: false, ...(colorScheme === "dark" && { runOnly: ["color-contrast", "link-in-text-block"] }) };
      /** @type {import("axe-core").Result[]} */
      const violations = await page.evaluate(`axe.run(${JSON.stringify(options)}).then((result) => result.violations)`);
      this.faults.push(...violations.map(({ id, nodes }) => `axe, ${name}, ${colorScheme}: ${id}: ${nodes[0].html.slice(0, 200)} ${nodes[0].failureSummary}`));
      await this.picture(`${name}-${colorScheme}`);
    }
    await page.emulateMedia({ colorScheme: "light" });
    // The first frame counts, in which no script has yet seen the new sizes of its elements.
    const resized = await page.evaluateHandle((width) => ({
      excess: new Promise((done) => addEventListener("resize", () => innerWidth === width && done(document.documentElement.scrollWidth - width))),
    }), NARROW.width);
    await page.setViewportSize(NARROW);
    const excess = Number(await resized.evaluate(({ excess }) => excess));
    if (excess > 0) this.faults.push(`${name} is ${excess} pixels too wide for a telephone`);
    await this.picture(`${name}-narrow`);
    await page.setViewportSize(WIDE);
  }

  /** Keeps pictures of a page that looks like one that is audited. @param {string} name */
  async pictures(name) {
    if (PICTURES) await this.audit(name);
  }

  /** @param {string} name */
  async picture(name) {
    if (!PICTURES) return;
    mkdirSync(PICTURES, { recursive: true });
    await this.page.evaluate(() => new Promise((done) => requestAnimationFrame(() => setTimeout(done, 100))));
    await this.page.screenshot({ path: join(PICTURES, `${name}.png`), fullPage: true });
  }
}
