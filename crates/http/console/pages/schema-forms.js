// The questions that change a declaration.

import { parsed } from "../files/cells.js";
import { call, target } from "../lib/api.js";
import { textIndexes } from "../lib/catalogue.js";
import { counted, spoken } from "../lib/format.js";
import { members } from "../lib/json.js";
import { change, nameOf, placeOf } from "../lib/route.js";
import { html, useState } from "../lib/view.js";
import { Check, Choice, Field, table } from "../parts/basics.js";
import { announce, ask } from "../parts/dialog.js";
import { LANGUAGES, METRICS, TYPES } from "./declaring.js";

const COLUMN_INDEXES = ["auto", "none", "bitmap", "sorted", "inverted", "trigram"];
const VECTOR_INDEXES = ["auto", "flat", "hnsw", "ivf flat", "ivf sq8", "ivf pq", "ivf rabitq", "scann"];

/** The reverse of `spoken`. The server checks the word. @param {string} prefix @param {string} word */
const constant = (prefix, word) => /** @type {never} */ (`${prefix}_${word.toUpperCase().replaceAll(" ", "_")}`);

/** @param {Place} place */
const specOf = async (place) => /** @type {Wire.CollectionSpec} */ ((await call("Collections.DescribeCollection", target(place))).spec);

/** @param {CollectionPage} page @param {import("../parts/dialog.js").Question} question its `run` may return a remark */
const askChange = (page, question) => ask({
  ...question,
  run: async (form, work) => {
    const remark = await question.run?.(form, work);
    announce(`${page.place.name} is changed. ${typeof remark === "string" ? remark : ""}`);
    page.describeAgain();
  },
});

function ColumnFields() {
  const [type, setType] = useState("string");
  return html`<${Field} label="Name" name="name" required /><${Choice} label="Type" name="type" options=${TYPES} value=${type} onValue=${setType} />
    ${type === "vector" && html`<${Field} label="Dimensions" name="dimension" type="number" min="1" required /><${Choice} label="Metric" name="metric" options=${METRICS} />`}
    ${type !== "vector" && type !== "sparse" && html`<${Field} label="Default" name="default" hint="The rows that are there get it too. Without one, they get null." />
      <${Check} label="May be null" name="nullable" defaultChecked />`}`;
}

/** @param {string} text @param {string} type @returns {Wire.Value} */
function defaultOf(text, type) {
  if (type === "string" || type === "json") return { stringValue: text };
  text = text.trim();
  const value = parsed(text);
  if (type.startsWith("array") && Array.isArray(value)) {
    return { listValue: { values: members(text, 0).map(({ from, to }, at) => defaultOf(typeof value[at] === "string" ? value[at] : text.slice(from, to), type.slice(6, -1))) } };
  }
  if (type === "bool" && /^(true|false)$/i.test(text)) return { boolValue: /^t/i.test(text) };
  if (type.startsWith("int") && /^-?\d+$/.test(text)) return { intValue: text };
  if (type.startsWith("float") && typeof value === "number") return { doubleValue: value };
  if (type === "timestamp" && /^\d{4}-\d\d-\d\d(T[\d:]+Z)?$/.test(text) && new Date(text).toJSON()?.startsWith(text.slice(0, 10))) return { intValue: String(BigInt(Date.parse(text)) * 1000n) };
  const example = { a: "a list in JSON", b: "true", i: "42", f: "1.5", t: "2027-01-05 or 2027-01-05T10:30:00Z" }[type[0]];
  throw new Error(`The default ${text} is no ${type}. Write it like ${example}.`);
}

/** @param {CollectionPage} page */
export const addColumn = (page) => askChange(page, {
  title: "Add a column",
  body: html`<${ColumnFields} />`,
  verb: "Add column",
  run: ({ text }) => {
    const [name, type] = [text("name").trim(), text("type")];
    const add = (/** @type {Loose<Wire.AddColumnRequest>} */ part) => call("Collections.AddColumn", { ...target(page.place), ...part });
    if (type === "sparse") return add({ sparse: { name, nullable: true } });
    if (type === "vector") return add({ vector: { name, nullable: true, dimension: Number(text("dimension")), metric: constant("METRIC", text("metric").replace("ip", "inner product")) } });
    const defaultValue = text("default") ? defaultOf(text("default"), type) : undefined;
    return add({ column: { name, type: constant("SCALAR_TYPE", type.replace(/array<|>/g, "")), isArray: type.startsWith("array"), nullable: Boolean(text("nullable")), defaultValue } });
  },
});

/** @param {CollectionPage} page @param {string} column */
export const dropColumn = (page, column) => askChange(page, {
  title: `Drop the column ${column}?`,
  body: html`<p>Its values go from all rows. History can bring them back in a copy, while the server keeps them.</p>
    <${Field} label="Type its name to confirm" name="name" required />`,
  verb: "Drop column",
  isDangerous: true,
  run: async ({ text }) => {
    if (text("name") !== column) throw new Error(`The name is ${column}.`);
    return (await call("Collections.DropColumn", { ...target(page.place), column })).notKept;
  },
});

/** @param {CollectionPage} page @param {string} name */
export function changeIndex(page, name) {
  const isIt = (/** @type {{ name: string }} */ column) => column.name === name;
  const { columns, vectors } = page.described.spec;
  const scalar = columns.find(isIt);
  const present = scalar ? spoken(scalar.index, "COLUMN_INDEX") : spoken(vectors.find(isIt)?.index?.kind ?? "auto", "INDEX_KIND");
  const about = scalar && "Bitmap suits few different values, sorted many, inverted arrays, and trigram parts of strings.";
  askChange(page, {
    title: `The index of ${name}`,
    body: html`<p class="muted">${about} Segments get the new index in the background.</p>
      <${Choice} label="Index" name="index" options=${[...new Set([present, ...(scalar ? COLUMN_INDEXES : VECTOR_INDEXES)])]} />`,
    verb: "Change index",
    run: async ({ text }) => {
      const spec = await specOf(page.place);
      const [column, index] = [spec.columns.find(isIt), spec.vectors.find(isIt)?.index];
      if (column) column.index = constant("COLUMN_INDEX", text("index"));
      else if (index) index.kind = constant("INDEX_KIND", text("index"));
      else throw new Error("The column is gone.");
      await call("Collections.ApplyCollection", { database: page.place.database, spec });
    },
  });
}

/** @param {CollectionPage} page */
export const addText = (page) => askChange(page, {
  title: "Add a text index",
  body: html`<${Field} label="Name" name="name" required defaultValue=${textIndexes(page.described).length ? "" : "text"} />
    <fieldset><legend>Columns</legend>
      ${page.described.spec.columns.map(({ name, type }) => type === "SCALAR_TYPE_STRING" && html`<${Check} label=${name} name="column" value=${name} />`)}
    </fieldset>
    <${Choice} label="Language" name="language" options=${LANGUAGES} />`,
  verb: "Add index",
  run: ({ text, all }) =>
    call("Collections.AddColumn", { ...target(page.place), text: { name: text("name").trim(), language: text("language"), columns: all("column").map((name) => ({ name })) } }),
});

/** @param {CollectionPage} page @param {string} text */
export const dropText = (page, text) => askChange(page, {
  title: `Drop the text index ${text}?`,
  body: html`<p>Searches that use it will fail. Its columns stay.</p>`,
  verb: "Drop index",
  isDangerous: true,
  run: () => call("Collections.DropColumn", { ...target(page.place), text }),
});

/** @param {CollectionPage} page */
export const addAlias = (page) => askChange(page, {
  title: "Add an alias",
  body: html`<${Field} label="Alias" name="alias" required hint="A second name for requests." /><${Check} label="Move it here if another collection has it" name="move" />`,
  verb: "Add alias",
  run: async ({ text }) => {
    const alias = text("alias").trim();
    const holder = (await call("Collections.ListAliases", { database: page.place.database })).aliases.find((of) => of.alias === alias);
    if (holder && !text("move")) throw new Error(`${alias} is an alias of ${holder.collection}.`);
    await call("Collections.SetAlias", { ...target(page.place), alias });
  },
});

/** @param {CollectionPage} page @param {string} alias */
export const dropAlias = (page, alias) => askChange(page, {
  title: `Drop the alias ${alias}?`,
  body: html`<p>Requests with this name will fail. The collection stays.</p>`,
  verb: "Drop alias",
  isDangerous: true,
  run: () => call("Collections.DropAlias", { database: page.place.database, alias }).then(() => change({ c: nameOf(page.place) })),
});

/** @param {CollectionPage} page */
export const rename = ({ place }) => ask({
  title: `Rename ${nameOf(place)}`,
  body: html`<p>Requests with the old name will fail. Aliases follow, but grants and quotas stay with the old name.</p>
    <${Field} label="New name" name="name" required defaultValue=${place.name} hint="DATABASE/NAME moves it to another database." />`,
  verb: "Rename",
  run: async ({ text }) => {
    const name = text("name").trim();
    const next = name.includes("/") ? placeOf(name) : { ...place, name };
    await call("Collections.RenameCollection", { ...target(place), newName: next.name, newDatabase: next.database });
    change({ c: nameOf(next) });
  },
});

/** Every other setting. The changes are shown before they are made. @param {CollectionPage} page */
export async function editAll(page) {
  const { place } = page;
  const read = async () => JSON.stringify(await specOf(place), null, 2);
  const before = await read();
  let typed = before;
  /** @param {boolean} dryRun */
  const apply = async (dryRun) => {
    const spec = JSON.parse(typed);
    if (spec?.name !== place.name) throw new Error("Another name would declare another collection. Use Rename.");
    if ((await read()) !== before) throw new Error("Somebody else has changed the declaration. Edit it again.");
    return call("Collections.ApplyCollection", { database: place.database, spec, dryRun });
  };
  ask({
    title: "Edit the declaration",
    body: html`<textarea class="mono" aria-label="Declaration" rows="22" spellcheck=${false} defaultValue=${before}
      onInput=${(/** @type {Typed} */ event) => (typed = event.currentTarget.value)} />`,
    verb: "Show changes",
    hasEdits: () => typed !== before,
    run: async () => {
      const { changes, segmentsToReindex } = await apply(true);
      if (changes.length === 0) return announce("Nothing was changed.");
      const body = html`${table("Changes", ["Setting", "From", "To"], changes.map(({ field, from, to }) => [field, from, to]))}
        <p class="muted">${counted(segmentsToReindex, "segment")} will get a new index.</p>`;
      askChange(page, { title: "Apply these changes?", body, verb: "Apply", run: () => apply(false) });
    },
  });
}
