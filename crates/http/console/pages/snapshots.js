// Taking, listing, restoring, verifying and deleting snapshots.

import { call, lines } from "../lib/api.js";
import { listCollections } from "../lib/catalogue.js";
import { bytes, counted, moment, sum } from "../lib/format.js";
import { useLoad } from "../lib/load.js";
import { nameOf, placeOf } from "../lib/route.js";
import { may } from "../lib/session.js";
import { html } from "../lib/view.js";
import { Act, badge, Card, Choice, Empty, Field, Head, shown, table, useFirst, warnings } from "../parts/basics.js";
import { announce, ask } from "../parts/dialog.js";

/** @param {{ database: string, collection: string }} named */
const titleOf = ({ database, collection }) => nameOf({ database, name: collection });

/** @param {Page} props */
export function Snapshots({ caller }) {
  const loaded = useLoad((signal) => call("Snapshots.ListSnapshots", {}, { signal }), [], 30_000);
  const [first, more] = useFirst(loaded.data?.snapshots.toReversed() ?? [], 20);
  const rows = first.map((snapshot) => {
    const { id, label, collections, damage } = snapshot;
    const actions = { ...(collections.length > 0 && { Restore: () => restore(snapshot, caller), Verify: () => verify(id) }), Delete: () => remove(id, loaded.reload) };
    return [
      html`<b>${damage ? "" : moment(snapshot.createdUs)}</b> ${label} ${snapshot.scheduled && badge("scheduled")}<br /><small>${id}</small>`,
      damage ? html`${badge("damaged", "bad")} ${damage}` : collections.length > 4 ? counted(collections.length, "collection") : collections.map(titleOf).join(", "),
      counted(sum(collections, (of) => of.rows), "row"),
      bytes(sum(collections, (of) => of.bytes)),
      html`<div class="actions" key=${id}>${Object.entries(actions).map(([verb, action]) => html`<${Act} class="small" aria-label="${verb} ${label || id}" action=${action}>${verb}<//>`)}</div>`,
    ];
  });
  return html`<${Head} title="Snapshots" about="Backups of collections, with their indexes.">
      <${Act} class="primary" action=${() => take(caller, loaded.reload)}>Take a snapshot<//>
    <//>
    ${shown(loaded, () => (rows.length
      ? html`<${Card} title="Newest first"><div class="snapshots">${table("Snapshots", ["Taken", "Collections", "#Rows", "#Size", "#Actions"], rows)}</div>${more}<//>`
      : html`<${Empty} title="There are no snapshots" />`))}
    <small>They lie where this node's setting <code>snapshots.store</code> says. By default that is its data directory, so they are lost with its disk.</small>`;
}

/** Shows the progress of a call, and returns the outcome in its last message.
 * @param {string} method @param {object} message @param {import("../parts/dialog.js").Work} work */
async function follow(method, message, { signal, say }) {
  for await (const line of lines(`/vicinal.v1.Snapshots/${method}`, message, signal)) {
    const { progress, snapshot, restored, verified } = line;
    if (snapshot ?? restored ?? verified) return snapshot ?? restored ?? verified;
    say(Number(progress?.bytesTotal) ? `${bytes(progress.bytes)} of ${bytes(progress.bytesTotal)}` : "Beginning…");
  }
  throw new Error("The answer has ended before the work did.");
}

/** @param {Wire.WhoAmIResponse} caller @param {() => void} reload */
async function take(caller, reload) {
  const places = (await listCollections(caller, "default")).filter((place) => may(caller, "manage", place));
  ask({
    title: "Take a snapshot",
    body: html`<${Choice} label="Of" name="of" options=${[["", "All collections that you manage"], ...places.map(nameOf)]} />
      <${Field} label="Label" name="label" placeholder="such as: before the new prices" />`,
    verb: "Take snapshot",
    canStop: true,
    run: async ({ text }, work) => {
      const { database, name } = placeOf(text("of"));
      /** @type {Wire.Snapshot} */
      const made = await follow("CreateSnapshot", { label: text("label"), ...(name ? { database, collections: [name] } : { database: "*" }) }, work);
      announce(`The snapshot has ${counted(made.collections.length, "collection")}. ${bytes(made.writtenBytes)} were written.`);
      reload();
    },
  });
}

/** @param {Wire.Snapshot} snapshot @param {Wire.WhoAmIResponse} caller */
async function restore({ id, collections }, caller) {
  const taken = (await listCollections(caller, "default")).map(nameOf);
  ask({
    title: "Restore a snapshot",
    body: html`<p class="muted">A restore makes a collection, and replaces none.</p>
      <${Choice} label="Collection" name="of" options=${[...collections.map(titleOf), ...(collections.length > 1 ? [["", "All, under their own names"]] : [])]} />
      <${Field} label="New name" name="into" hint="If you give none, it gets its old name, or NAME_restored if that is taken." />`,
    verb: "Restore",
    run: async ({ text }, work) => {
      const of = placeOf(text("of"));
      const into = text("into").trim() || (taken.includes(text("of")) ? `${of.name}_restored` : "");
      const names = { intoCollection: placeOf(into).name, intoDatabase: into.includes("/") ? placeOf(into).database : "" };
      /** @type {Wire.RestoredSnapshot} */
      const made = await follow("RestoreSnapshot", { snapshot: id, collection: of.name && `${of.database}/${of.name}`, ...names }, work);
      const done = `Restored ${made.collections.map(titleOf).join(", ")} with ${counted(sum(made.collections, ({ rows }) => rows), "row")}.`;
      if (made.warnings.length === 0) return announce(done);
      ask({ title: "The snapshot is incomplete", body: html`<p>${done}</p>${warnings(made.warnings)}` });
    },
  });
}

/** @param {string} snapshot */
function verify(snapshot) {
  ask({
    title: "Verify this snapshot?",
    body: html`<p>The server reads every file of ${snapshot}.</p>`,
    verb: "Verify",
    canStop: true,
    run: async (_, work) => {
      /** @type {Wire.VerifiedSnapshot} */
      const { files, damaged } = await follow("VerifySnapshot", { snapshot }, work);
      if (damaged.length === 0) return announce(`The snapshot is intact: ${counted(files, "file")} read.`);
      ask({ title: counted(damaged.length, "damaged file"), body: warnings(damaged.map((file) => `${titleOf(file)}, ${file.name}: ${file.reason}`)) });
    },
  });
}

/** @param {string} snapshot @param {() => void} reload */
function remove(snapshot, reload) {
  ask({
    title: "Delete this snapshot?",
    body: html`<p>${snapshot} is deleted for good. The collections stay.</p>`,
    verb: "Delete snapshot",
    isDangerous: true,
    run: async () => {
      const { removedBytes } = await call("Snapshots.DeleteSnapshot", { snapshot }, { timeoutS: 3600 });
      announce(`The snapshot is deleted, which frees ${bytes(removedBytes)}.`);
      reload();
    },
  });
}
