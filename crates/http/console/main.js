// Starts the console: finds out who calls, and shows the page that the address names.

import { useLoad } from "./lib/load.js";
import { useRoute } from "./lib/route.js";
import { may, maySomewhere, whoAmI } from "./lib/session.js";
import { html, render, useErrorBoundary, useLayoutEffect, useRef } from "./lib/view.js";
import { Browser } from "./pages/browser.js";
import { WithCollection } from "./pages/collection.js";
import { Overview } from "./pages/overview.js";
import { SignIn } from "./pages/sign-in.js";
import { Empty, Head, Problem, shown } from "./parts/basics.js";
import { Navigation, pageOf } from "./parts/navigation.js";
import { onDemand } from "./parts/on-demand.js";

const Access = onDemand(async () => (await import("./pages/access.js")).Access);
const Create = onDemand(async () => (await import("./pages/create.js")).Create);
const Health = onDemand(async () => (await import("./pages/health.js")).Health);
const Indexes = onDemand(async () => (await import("./pages/indexes.js")).Indexes);
const Load = onDemand(async () => (await import("./pages/load.js")).Load);
const Manual = onDemand(async () => (await import("./pages/manual.js")).Manual);
const MapPage = onDemand(async () => (await import("./pages/map.js")).MapPage);
const Past = onDemand(async () => (await import("./pages/past.js")).Past);
const Playground = onDemand(async () => (await import("./pages/playground.js")).Playground);
const Requests = onDemand(async () => (await import("./pages/requests.js")).Requests);
const Schema = onDemand(async () => (await import("./pages/schema.js")).Schema);
const Snapshots = onDemand(async () => (await import("./pages/snapshots.js")).Snapshots);
const Tenants = onDemand(async () => (await import("./pages/tenants.js")).Tenants);
const Topology = onDemand(async () => (await import("./pages/topology.js")).Topology);

/** @type {import("./parts/navigation.js").Entry[]} */
const PAGES = [
  { title: "Overview", key: "o", view: Overview, icon: "M3 3h6v8H3zM13 3h4v4h-4zM13 11h4v6h-4zM3 15h6v2H3z" },
  { title: "Browser", key: "b", view: Browser, help: { part: "browsing-and-editing" }, group: "Collection", icon: "M3 4h14v12H3zM3 8h14M3 12h14M8 8v8" },
  { title: "Playground", key: "p", view: Playground, help: { part: "searching" }, group: "Collection", icon: "M9 3a6 6 0 100 12A6 6 0 009 3zM13.5 13.5L17 17" },
  { title: "Map", key: "m", view: MapPage, help: { part: "reading-a-map" }, group: "Collection", icon: "M3 5l5-2 4 2 5-2v12l-5 2-4-2-5 2zM8 3v12M12 5v12" },
  { title: "Schema", key: "c", view: Schema, help: { page: "collections" }, group: "Collection", icon: "M3 5h2M8 5h9M3 10h2M8 10h9M3 15h2M8 15h9" },
  { title: "Indexes", key: "i", view: Indexes, group: "Collection", icon: "M10 3l7 4-7 4-7-4zM3 10.5l7 4 7-4M3 14l7 4 7-4" },
  { title: "Tenants", key: "n", view: Tenants, group: "Collection", icon: "M3 17V7h6v10M9 17V3h8v14M2 17h16M12 7h2M12 11h2" },
  { title: "History", key: "y", view: Past, group: "Server", icon: "M3 10a7 7 0 102-5L3 7M3 3v4h4M10 6v4l3 2" },
  { title: "Snapshots", key: "s", view: Snapshots, help: { page: "backups" }, group: "Server", isForManagers: true, icon: "M2 4h16v4H2zM4 8v9h12V8M8 11h4" },
  { title: "Requests", key: "r", view: Requests, help: { part: "sending-requests" }, group: "Server", icon: "M3 5l5 5-5 5M11 15h6" },
  { title: "Topology", key: "t", view: Topology, group: "Server", isForAdmins: true, icon: "M8 3h4v4H8zM2 13h4v4H2zM14 13h4v4h-4zM10 7v3M4 13v-3h12v3" },
  { title: "Health", key: "h", view: Health, group: "Server", isForAdmins: true, icon: "M2 10h4l2-6 4 12 2-6h4" },
  { title: "Access", key: "a", view: Access, group: "Server", icon: "M4 9h12v8H4zM7 9V6a3 3 0 016 0v3" },
  { title: "New collection", view: Create, help: { part: "loading-a-file" }, isForManagers: true },
  { title: "Load a file", view: Load, help: { part: "loading-a-file" }, group: "Collection" },
  { title: "Manual", view: Manual },
];

/** How often the caller's rights are read again. */
const CALLER_EVERY_MS = 30_000;

function Console() {
  const session = useLoad(whoAmI, [], CALLER_EVERY_MS);
  const wasSignedIn = useRef(false);
  useLayoutEffect(() => {
    addEventListener("caller", session.reload);
    return () => removeEventListener("caller", session.reload);
  }, []);
  const caller = session.data;
  wasSignedIn.current ||= Boolean(caller);
  if (caller) return html`<${Frame} key=${caller.caller} caller=${caller} />`;
  return html`<main class="alone">${shown(session, () => html`<${SignIn} hasEnded=${wasSignedIn.current} />`)}</main>`;
}

/** @param {{ caller: Wire.WhoAmIResponse }} props */
function Frame({ caller }) {
  const { page, query } = useRoute();
  const entry = PAGES.find((entry) => pageOf(entry) === page);
  const allowed = PAGES.filter(({ isForAdmins, isForManagers }) => (isForAdmins ? may(caller, "admin") : !isForManagers || maySomewhere(caller, "manage")));
  const main = useRef(/** @type {HTMLElement | null} */ (null));
  const lastPage = useRef(page);
  useLayoutEffect(() => {
    document.title = [entry?.title, query.c, "Vicinal"].filter(Boolean).join(" · ");
    if (lastPage.current !== page) {
      main.current?.focus({ preventScroll: true });
      scrollTo(0, 0);
    }
    lastPage.current = page;
  }, [page, query.c]);
  let content = html`<${Head} title="No such page" /><p><a href="#/overview">Go to the overview</a></p>`;
  if (entry && !allowed.includes(entry)) {
    content = html`<${Head} title=${entry.title} /><${Empty} title="This page is for ${entry.isForAdmins ? "admins" : "managers"}">
      <p>It needs the right ${entry.isForAdmins ? "admin on everything" : "manage"}. <a href="#/access">See your rights</a>.</p>
    <//>`;
  } else if (entry) {
    const view = entry.group === "Collection" ? WithCollection : entry.view;
    content = html`<${view} caller=${caller} query=${query} entry=${entry} />`;
  }
  return html`<div class="frame">
    <${Navigation} caller=${caller} entries=${allowed.filter(({ icon }) => icon)} current=${entry} collection=${query.c} skip=${() => main.current?.focus()} />
    <main ref=${main} tabindex="-1"><${Guard} key=${page}>${content}<//></main>
    <div id="announcements" role="status"></div>
  </div>`;
}

/** Shows a page's own failure, in place of nothing. @param {{ children: View }} props */
function Guard({ children }) {
  const [error, retry] = useErrorBoundary((thrown) => console.error(thrown));
  return error ? html`<${Problem} error=${error} retry=${retry} />` : children;
}

render(html`<${Console} />`, /** @type {HTMLElement} */ (document.getElementById("console")));
