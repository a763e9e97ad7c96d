// The page History: the past of a database, with undo, undrop, clones, erasure and checks.

import { call } from "../lib/api.js";
import { age, bytes, count, counted, moment, sum } from "../lib/format.js";
import { useLoad } from "../lib/load.js";
import { change } from "../lib/route.js";
import { html } from "../lib/view.js";
import { Act, badge, Card, Choice, Field, Head, shown, table, useFirst, warnings } from "../parts/basics.js";
import { announce, ask } from "../parts/dialog.js";

/** @typedef {{ database: string, collection: string }} Named */

/** These calls take as long as their work. */
const LONG = { timeoutS: 86_400 };

/** @param {Page} props */
export function Past({ query }) {
  const database = query.database ?? "default";
  const all = useLoad((signal) => call("Collections.ListDatabases", {}, { signal }), []);
  const options = [...new Set([database, ...(all.data?.databases ?? []).map(({ name }) => name)])];
  return html`<${Head} title="History">
      <${Choice} label="Database" options=${options} value=${database} onValue=${(/** @type {string} */ name) => change({ database: name })} />
    <//><${Lists} key=${database} database=${database} />`;
}

/** @param {{ database: string }} props */
function Lists({ database }) {
  const loaded = useLoad((signal) => call("History.DescribeHistory", { database }, { signal }), [], 10_000);
  const { data, reload } = loaded;
  const all = (data?.collections ?? []).flatMap(({ collection, writes }) => writes.map((write) => ({ ...write, collection })));
  const [writes, more] = useFirst(all.sort((a, b) => Number(b.timeUs) - Number(a.timeUs)), 20);
  /** @param {string} collection @param {Record<string, (named: Named, reload: () => void) => unknown>} actions */
  const buttons = (collection, actions) => Object.entries(actions).map(([verb, act]) =>
    html` <${Act} key=${verb + collection} class="small" aria-label="${verb} ${collection}" action=${() => act({ database, collection }, reload)}>${verb}<//>`);
  /** @param {string} title @param {string[]} heads @param {View[][]} rows */
  const card = (title, heads, rows) =>
    html`<${Card} title=${title}>${rows.length ? table(title, ["Collection", ...heads, "#Actions"], rows) : html`<p class="muted">None that you may manage.</p>`}<//>`;
  return shown(loaded, (past) => html`${warnings(past.warnings)}
    <p class="muted">${Number(past.keepS) ? `Deleted rows and drops stay for up to ${age(past.keepS)}. Times are in your zone.` : "This server keeps no past."}</p>
    ${card("Reach", ["Back to", "#Size of the past"], past.collections.map((of) => [
      of.collection, Number(of.earliestUs) ? moment(Number(of.earliestUs) + 999_999) : "its creation", bytes(of.bytes),
      buttons(of.collection, { Rewind: rewind, Clone: clone, Verify: verify, Erase: erase }),
    ]))}
    ${card("Writes by a filter or of many rows", ["Time", "Kind", "#Rows ended"], writes.map((of) => [
      of.collection, moment(of.timeUs), `${of.kind}${of.hasFilter ? " by a filter" : ""}`, count(of.ended),
      buttons(of.collection, { Undo: (named) => undo({ ...named, positions: of.positions }, reload) }),
    ]))}${more}
    ${card("Drops", ["Time", "Columns", "#Rows", "#Size"], past.drops.map((of) => [
      of.collection, moment(of.timeUs), of.columns.join(", ") || "all", count(of.rows), of.isWhole ? bytes(of.bytes) : badge("not whole", "bad"),
      buttons(of.collection, { Undrop: (named) => clone(named, reload, of), Erase: (named) => erase({ ...named, dropped: !of.columns.length }, reload) }),
    ]))}`);
}

/** @param {string} local the value of a field for times */
const microsOf = (local) => (local ? `${new Date(local).getTime()}000` : undefined);

/** @param {Named} named @param {() => void} reload */
function rewind(named, reload) {
  const body = html`<${Field} label="Undo all writes since" name="since" type="datetime-local" step="1" required />`;
  ask({ title: `Rewind ${named.collection}`, body, verb: "Count rows", run: ({ text }) => undo({ ...named, sinceUs: microsOf(text("since")) }, reload) });
}

/** @param {Loose<Wire.UndoRequest>} request @param {() => void} reload */
async function undo(request, reload) {
  const told = (/** @type {Wire.UndoResponse} */ of) =>
    `${counted(of.restored, "row")} restored, ${count(of.removed)} removed, and ${count(of.skipped)} skipped as changed since.`;
  const body = html`<p>There will be ${told(await call("History.Undo", { ...request, dryRun: true }, LONG))}</p>`;
  ask({ title: `Undo in ${request.collection}?`, body, verb: "Undo", run: () => call("History.Undo", request, LONG).then(told).then(announce).then(reload) });
}

/** @param {Named} named @param {() => void} reload @param {Wire.KeptDrop} [drop] */
function clone(named, reload, drop) {
  const verb = drop ? "Undrop" : "Clone";
  ask({
    title: `${verb} ${named.collection}`,
    body: html`<${Field} label="Name" name="into" required defaultValue=${named.collection + (drop?.columns.length === 0 ? "" : "_copy")} />
      <${Field} label="As it was at" name="at" type="datetime-local" step="1" hint="Leave it empty for ${drop ? "the time of the drop" : "now"}." />`,
    verb,
    run: async ({ text }) => {
      const made = await call("History.CloneCollection", { ...named, into: text("into"), atUs: microsOf(text("at")), dropId: drop?.id }, LONG);
      announce(`${made.collection} is there with ${counted(made.rows, "row")}. ${made.warnings.join("; ")}`);
      reload();
    },
  });
}

/** @param {Named & { dropped?: boolean }} request @param {() => void} reload */
function erase(request, reload) {
  ask({
    title: `Erase the past of ${request.collection}?`,
    body: html`<p>This removes ${!request.dropped && "its deleted rows and "}all drops of that name for good. Live rows stay.</p>
      <${Field} label="Type its name to confirm" name="name" required />`,
    verb: "Erase",
    isDangerous: true,
    run: async ({ text }) => {
      if (text("name") !== request.collection) throw new Error(`The name is ${request.collection}.`);
      const done = await call("History.Erase", request, LONG);
      const holders = [...done.snapshots.map((id) => `Snapshot ${id}`), ...done.clones].map((name) => `${name} may still have the rows.`);
      ask({ title: "Erased", body: html`<p>${counted(done.segments, "segment")} written anew, ${counted(done.drops, "drop")} removed.</p>${warnings([...holders, ...done.warnings])}` });
      reload();
    },
  });
}

/** @param {Named} named */
async function verify(named) {
  announce(`Verifying ${named.collection}…`);
  const { replicas } = await call("History.VerifyCollection", named, LONG);
  const problems = replicas.flatMap((of) => of.problems.map((text) => `Shard ${of.shard} on node ${of.nodeId}: ${text}`));
  const read = `${counted(sum(replicas, (of) => of.files), "file")} of ${counted(replicas.length, "replica")} read.`;
  ask({ title: `${named.collection} has ${counted(problems.length, "problem")}`, body: html`<p>${read}</p>${warnings(problems)}` });
}
