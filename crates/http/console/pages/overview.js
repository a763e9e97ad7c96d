// The first page: how the server does, and its collections.

import { call, describe, hasCode, pathOf, request } from "../lib/api.js";
import { isVeiled, listCollections, shardKey, shardsAfterSplits, textIndexes } from "../lib/catalogue.js";
import { age, bytes, count, counted, figure, micros, percent, spoken, sum } from "../lib/format.js";
import { useLoad } from "../lib/load.js";
import { change, link, nameOf } from "../lib/route.js";
import { may, maySomewhere } from "../lib/session.js";
import { html, useState } from "../lib/view.js";
import { cpu, failures, latency, memory, rate, SEARCHES, WRITES } from "../lib/windows.js";
import { badge, Card, Field, Fold, Head, shown, silentNodes, table, useFirst, warnings } from "../parts/basics.js";
import { announce, ask } from "../parts/dialog.js";
import { handTo, useDrop } from "../parts/drop-zone.js";
import { findings } from "../parts/findings.js";
import { sparkline, stackedBar } from "../parts/plot.js";
import { lacksWords, loadWords, NoCollections } from "./sample.js";

/** @param {Page} props */
export function Overview({ caller, query }) {
  const isAdmin = may(caller, "admin");
  const stats = useLoad((signal) => (may(caller, "manage") ? call("Admin.Stats", {}, { signal }) : undefined), [], 5000);
  const places = useLoad((signal) => listCollections(caller, query.database ?? "default", signal), [query.database], 5000);
  const standby = useLoad((signal) => (maySomewhere(caller, "read") ? call("Standby.DescribeStandby", {}, { signal }) : undefined), [], 5000);
  const about = stats.data && `Version ${stats.data.version}, up for ${age(stats.data.uptimeS)}`;
  // One notice is enough for a server that is away.
  const isDown = hasCode(places.error, "unavailable") && places.error?.message === stats.error?.message;
  const list = (/** @type {Place[]} */ all) =>
    all.length ? html`<${Collections} caller=${caller} places=${all} reload=${places.reload} />` : html`<${NoCollections} caller=${caller} />`;
  return html`<${Head} title="Overview" about=${about}>
      ${may(caller, "read") && !may(caller, "manage") && html`<button type="button" onClick=${askDatabase}>Open another database</button>`}
      ${maySomewhere(caller, "manage") && html`<a class="button" href=${link("new-collection")}>New collection</a>`}
    <//>
    ${stats.data?.log?.failure && warnings([`The log has failed, and writes are refused: ${stats.data.log.failure}`])}
    ${standby.data && warnings(standby.data.roles.filter((role) => !Number(role.promotedUs)).map(roleText))}
    ${isAdmin && !isDown && html`<${Tiles} />`}
    ${shown(places, list)}
    <div class="columns" hidden=${isDown}>
      ${isAdmin && html`<${Findings} />`}
      ${may(caller, "manage") && html`<${Card} title="Memory of this node">${shown(stats, memoryOf)}<//>`}
    </div>`;
}

/** @param {Wire.StandbyRole} role */
function roleText(role) {
  const subject = role.database ? `The database ${role.database}` : "This server";
  if (!role.sourceId) return `${subject} is demoted: it refuses writes, and follows no primary yet.`;
  const state = role.isWhole ? `Its copies are whole, with a lag of ${micros(Number(role.lagUs))}` : "Not all its copies are whole";
  return `${subject} is a standby of ${role.source || "another"}, and only ${role.owner || "its sync"} may write it. ${state}.`;
}

/** Only stats list all databases, and they need the right manage. */
function askDatabase() {
  const body = html`<${Field} label="Database" name="name" required />`;
  ask({ title: "Open another database", body, verb: "Open", run: ({ text }) => change({ database: text("name") }) });
}

function Tiles() {
  const options = { timeoutS: 10 };
  const windows = useLoad(
    (signal) => Promise.all([{ spanS: 300, stepS: 5 }, { spanS: 60 }].map((span) => call("Admin.Windows", span, { signal, ...options }))),
    [],
    2000,
  );
  return shown(windows, ([steps, minute]) => {
    const now = minute.total.at(-1);
    /** @param {import("../lib/windows.js").Measure} measure @param {(value: number) => string} format */
    const read = (measure, format) => {
      const value = now && measure(now);
      return value === undefined ? "–" : format(value);
    };
    /** Rare things are told by the minute. @param {string} name @param {import("../lib/windows.js").Measure} measure
     * @returns {[string, import("../lib/windows.js").Measure, (value: number) => string]} */
    const paced = (name, measure) => (((now && measure(now)) ?? 0) < 10 ? [`${name} a minute`, measure, (value) => count(value * 60)] : [`${name} a second`, measure, count]);
    /** @type {[string, import("../lib/windows.js").Measure, (value: number) => string, string][]} */
    const tiles = [
      [...paced("Searches", rate(SEARCHES, "items")), `${read(failures, (errors) => counted(errors, "request"))} failed`],
      ["Search time, p99", latency(SEARCHES, 0.99), micros, `median ${read(latency(SEARCHES, 0.5), micros)}`],
      [...paced("Rows written", rate(WRITES, "items")), `p99 ${read(latency(WRITES, 0.99), micros)}`],
      ["CPU", cpu, percent, `of ${figure(now?.resources?.cores ?? 0)} cores`],
      ["Memory, at most", memory, bytes, `of ${bytes(now?.resources?.memoryLimitBytes ?? 0)}`],
    ];
    return html`${silentNodes(minute.silent)}
      <section class="tiles" aria-label="The last minute">
        ${tiles.map(([name, measure, format, note]) => html`<div class="tile">
          <small>${name}</small><strong>${read(measure, format)}</strong><small>${note}</small>${sparkline(steps.total.map(measure))}
        </div>`)}
      </section>
      <small class="note">Figures of the last minute, and lines of the last five. <a href=${link("health", { tab: "Trends" })}>See the day</a></small>`;
  });
}

function Findings() {
  const found = useLoad((signal) => call("Admin.Findings", {}, { signal }), [], 10_000);
  return html`<${Card} title="Findings">${shown(found, (answer) => findings(answer, { open: false }))}<//>`;
}

/** A part of the memory counts for the first of these that fits its name. @type {[string, RegExp][]} */
const MEMORY_USES = [["caches", /cache|buffers/], ["work under way", /builds|their way|messages|groups/], ["rows and indexes", /segment|id maps|tombstones|index|files/], ["the program itself", /./]];

/** @param {Wire.StatsResponse} stats */
function memoryOf({ memory }) {
  const components = [...(memory?.components ?? [])].sort((a, b) => Number(b.bytes) - Number(a.bytes));
  /** @type {[string, number][]} */
  const uses = MEMORY_USES.map((use) => [use[0], sum(components.filter(({ name }) => MEMORY_USES.find(([, names]) => names.test(name)) === use), (part) => part.bytes)]);
  const parts = () => table("Memory", ["Part", "#Size"], components.map((part) => [part.name, bytes(part.bytes)]));
  return html`${stackedBar(uses.map(([name, size]) => [name, size > sum(uses, (use) => use[1]) / 1000 ? size : 0]), bytes)}<${Fold} summary="All parts" show=${parts} />`;
}

/** @param {{ caller: Wire.WhoAmIResponse, places: Place[], reload: () => void }} props */
function Collections({ caller, places, reload }) {
  const [wanted, setWanted] = useState("");
  useDrop(handTo(link("new-collection")));
  const matching = places.filter((place) => nameOf(place).toLowerCase().includes(wanted.toLowerCase()));
  const [first, more] = useFirst(matching, 20);
  const find = (places.length > 8 || wanted) && html`<input type="search" data-main aria-label="Find a collection"
    placeholder="Find a collection" value=${wanted} onInput=${(/** @type {Typed} */ event) => setWanted(event.currentTarget.value)} />`;
  return html`<${Card} title="Collections" aside=${find}>
    <div class="scroll"><table>
      <thead><tr>
        <th>Name</th><th>State</th><th class="figure">Rows</th><th class="figure">Size</th><th>Searched by</th><th class="figure">Shards</th>
        <th class="figure">Actions</th>
      </tr></thead>
      <tbody>${first.map((place) => html`<${Collection} key=${nameOf(place)} caller=${caller} place=${place} reload=${reload} />`)}</tbody>
    </table></div>
    ${matching.length === 0 && html`<p class="muted">No name has this text.</p>`}${more}
  <//>`;
}

/** @param {{ caller: Wire.WhoAmIResponse, place: Place, reload: () => void }} props */
function Collection({ caller, place, reload }) {
  const { data, error } = useLoad((signal) => describe(place, { signal }), [], 5000);
  const c = nameOf(place);
  const name = html`<th scope="row"><a href=${link("browser", { c })}>${c}</a>
    ${data?.aliases.map((alias) => html` <small>also ${alias}</small>`)}
    ${data && shardKey(data) && html` <small><a href=${link("tenants", { c })}>tenants by ${shardKey(data)}</a></small>`}</th>`;
  if (error || !data) return html`<tr>${name}<td colspan="6" class=${error ? "failed" : "muted"}>${error?.message ?? "…"}</td></tr>`;
  const ways = [
    ...data.spec.vectors.map((vector) => `${count(vector.dimension)} dimensions, ${spoken(vector.metric, "METRIC")}`),
    ...(data.sparse?.columns.length ? ["sparse"] : []),
    ...(textIndexes(data).length ? ["words"] : []),
  ];
  const mayManage = may(caller, "manage", place);
  return html`<tr>
    ${name}<td>${stateOf(data)}</td><td class="figure">${count(data.rows)}</td>
    <td class="figure">${isVeiled(data) ? "–" : bytes(sum(data.segments, (segment) => segment.bytes + segment.far_bytes))}</td>
    <td>${ways.map((way) => badge(way))}</td><td class="figure">${data.shards.length || "–"}</td>
    <td class="figure"><div class="actions">
      ${mayManage && lacksWords(place, data) && html`<button type="button" class="small" onClick=${loadWords}>Load the rest</button>`}
      <a class="button small" href=${link("playground", { c })} aria-label="Search ${c}">Search</a>
      ${mayManage && html`<button type="button" class="small" aria-label="Drop ${c}" onClick=${() => drop(place, data.rows, reload)}>Drop</button>`}
    </div></td>
  </tr>`;
}

/** @param {Description} described */
function stateOf(described) {
  const { shards, segments, fully_indexed, rows } = described;
  if (isVeiled(described)) return badge("your rows");
  const problem = shards.find((shard) => shard.problem)?.problem;
  if (problem) return html`${badge("damaged", "bad")} ${problem}`;
  if (shards.length < shardsAfterSplits(described) || shards.some((shard) => shard.splits_into)) return badge("splitting", "accent");
  if (rows === 0) return badge("empty");
  if (segments.some(({ indexes }) => indexes.some((index) => index.building))) return badge("indexing", "accent");
  return fully_indexed ? badge("indexed", "good") : badge("growing", "accent");
}

/** @param {Place} place @param {number} rows @param {() => void} reload */
function drop(place, rows, reload) {
  ask({
    title: `Drop ${nameOf(place)}?`,
    body: html`<p>This deletes the collection and its ${counted(rows, "row")}. History can bring it back while the server keeps it.</p>
      <${Field} label="Type its name to confirm" name="name" required />`,
    verb: "Drop collection",
    isDangerous: true,
    run: async ({ text }) => {
      if (![place.name, nameOf(place)].includes(text("name"))) throw new Error(`The name is ${place.name}.`);
      const { not_kept } = await request("DELETE", pathOf(place));
      announce(`${nameOf(place)} is dropped. ${not_kept}`);
      reload();
    },
  });
}
