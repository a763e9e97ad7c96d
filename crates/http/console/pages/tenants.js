// The tenants of a collection with a shard key, and their sizes.

import { send } from "../lib/api.js";
import { shardKey, tenantFilter } from "../lib/catalogue.js";
import { bytes, count, counted, most, sum } from "../lib/format.js";
import { useLoad } from "../lib/load.js";
import { link } from "../lib/route.js";
import { may } from "../lib/session.js";
import { html, useMemo, useState } from "../lib/view.js";
import { bar, Card, Empty, Field, shown, Switch, table, useFirst } from "../parts/basics.js";
import { announce, ask } from "../parts/dialog.js";
import { briefId } from "../parts/values.js";

/** The most that the server lists at once. */
const PAGE_TENANTS = 16_384;

/** @param {CollectionPage} props */
export function Tenants(props) {
  const { place, described } = props;
  const loaded = useLoad((signal) => (shardKey(described) ? listAll(place, signal) : undefined), []);
  if (!shardKey(described)) {
    return html`<${Empty} title="This collection has no shard key">
      <p>With <code>shard_key</code> in the declaration of a new collection, each value of that column is a tenant with its own ids.</p>
    <//>`;
  }
  return shown(loaded, (all) =>
    all.length ? html`<${List} ...${props} all=${all} reload=${loaded.reload} />` : html`<${Empty} title="No tenants"><p>A tenant is there with its first row.</p><//>`);
}

/** @param {Place} place @param {AbortSignal} signal */
async function listAll(place, signal) {
  /** @type {Tenant[]} */
  const all = [];
  /** @type {string | null} */
  let after = null;
  do {
    /** @type {Verbs["tenants"]} */
    const page = await send(place, "tenants", { limit: PAGE_TENANTS, after }, { signal });
    all.push(...page.tenants);
    after = page.next;
  } while (after !== null);
  return all;
}

/** @param {CollectionPage & { all: Tenant[], reload: () => void }} props */
function List({ caller, place, described, query, all, reload }) {
  const [wanted, setWanted] = useState("");
  const [order, setOrder] = useState("Largest");
  const sorted = useMemo(() => (order === "Largest" ? [...all].sort((a, b) => b.rows - a.rows) : all), [all, order]);
  const [first, more] = useFirst(sorted.filter(({ key }) => key.toLowerCase().includes(wanted.toLowerCase())), 50);
  const top = most(all, (tenant) => tenant.rows);
  const rows = first.map((tenant) => [
    html`<a href=${link("browser", { c: query.c, filter: tenantFilter(described, tenant.key) })}>${briefId(tenant.key) || '""'}</a>`,
    count(tenant.rows),
    bar(tenant.rows / top),
    bytes(tenant.bytes),
    tenant.shard,
    may(caller, "write", place) &&
      html`<button type="button" class="small" aria-label="Drop ${tenant.key}" onClick=${() => drop(place, tenant, reload)}>Drop</button>`,
  ]);
  const aside = html`<input type="search" data-main aria-label="Find a tenant" placeholder="Find a tenant" value=${wanted}
      onInput=${(/** @type {Typed} */ event) => setWanted(event.currentTarget.value)} />
    <${Switch} label="Order" options=${["Largest", "By key"]} value=${order} onValue=${setOrder} />`;
  return html`<${Card} title="${counted(all.length, "tenant")} with ${counted(sum(all, (tenant) => tenant.rows), "row")}" aside=${aside}>
    ${table("Tenants", [shardKey(described), "#Rows", "Share", "#Size", "#Shard", "#Actions"], rows)}
    ${first.length === 0 && html`<p class="muted">No key has this text.</p>`}${more}
  <//>`;
}

/** @param {Place} place @param {Tenant} tenant @param {() => void} reload */
function drop(place, { key, rows }, reload) {
  ask({
    title: `Drop tenant ${briefId(key)}?`,
    body: html`<p>This deletes its ${counted(rows, "row")}. History can undo that while the server keeps them.</p><${Field} label="Type its key to confirm" name="key" />`,
    verb: "Drop tenant",
    isDangerous: true,
    run: async ({ text }) => {
      if (text("key") !== key) throw new Error(`The key is ${key}.`);
      const { copies } = await send(place, "drop_tenant", { key });
      announce(`Tenant ${briefId(key)} is ${copies?.pending ? "being " : ""}dropped.`);
      reload();
    },
  });
}
