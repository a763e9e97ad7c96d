// A new collection, from the columns of a file or from those that the user types.

import { languageOf } from "../files/language.js";
import { allowedName, checkPlan, isNamedId, isText, planNew } from "../files/plan.js";
import { call, request } from "../lib/api.js";
import { isVector } from "../lib/catalogue.js";
import { useAction, useLoad } from "../lib/load.js";
import { link, nameOf, placeOf } from "../lib/route.js";
import { html, useState } from "../lib/view.js";
import { Check, Choice, Field, Head, Problem, table } from "../parts/basics.js";
import { announce } from "../parts/dialog.js";
import { TITLE_NAME } from "../parts/values.js";
import { LANGUAGES, METRICS, TYPES } from "./declaring.js";
import { examplesOf, upload, useFile } from "./file.js";

/** @typedef {import("../files/plan.js").Planned} Planned */

/** @type {Planned[]} */
const FIRST_COLUMNS = [{ name: "vector", type: "vector", dimension: 384 }, { name: "text", type: "string", hasWords: true }];

export function Create() {
  const { view, key, ...chosen } = useFile();
  return html`<${Head} title="New collection" about=${chosen.file ? "Check the columns, and press Create." : "Begin with a file, or declare the columns yourself."} />
    ${view}${(!chosen.file || chosen.found) && html`<${Form} key=${key} ...${chosen} />`}`;
}

/** @param {{ file?: File, found?: import("./file.js").Survey, isReading: boolean }} props */
function Form({ file, found, isReading }) {
  const guesses = found?.columns ?? [];
  const planned = found ? planNew(guesses) : FIRST_COLUMNS;
  const ids = guesses.filter(({ isId }) => isId);
  const [chosen, setChosen] = useState(/** @type {Record<string, string>} */ ({
    name: allowedName(file?.name.replace(/\.\w+(\.gz)?$/, "") ?? ""),
    id: found ? ((ids.find(isNamedId) ?? ids[0])?.name ?? "") : "int64",
    language: languageOf(planned.flatMap(({ hasWords, from }) => (hasWords && from?.examples) || [])),
    metric: "cosine", shards: "1", tenant: "",
  }));
  // Apart from the guesses, so that they stay when the file is read in another way.
  const [edits, setEdits] = useState(/** @type {Partial<Planned>[]} */ (planned.map(() => ({}))));
  const models = useLoad((signal) => call("Collections.ListModels", { database: placeOf(chosen.name).database }, { signal }), [placeOf(chosen.name).database]);
  const action = useAction();
  const id = chosen.id ? guesses.find(({ name }) => name === chosen.id) : undefined;
  const idType = found ? (!id || id.type === "int64" ? "int64" : "string") : chosen.id;
  const isOnlyId = (/** @type {Planned} */ { from }) => id && from === id && isNamedId(id);
  const all = edits.map((edit, at) => ({ ...(planned[at] ?? { name: "", type: "string" }), ...edit }));
  const columns = all.filter((column) => column.type && !isOnlyId(column));
  const named = (/** @type {RegExp} */ kind) => columns.filter(({ name, type }) => name && kind.test(type)).map(({ name }) => name);
  const source = longestText(columns);
  // An endpoint may cost money, so only a model that the server runs is chosen unasked.
  const own = source && named(/^vector/).length === 0 && models.data?.models.find(({ tokensMax }) => tokensMax);
  /** @type {Record<string, string>} */
  const settings = { model: own ? own.name : "", source, ...chosen };
  /** @param {string} key */
  const bind = (key) => ({ value: settings[key], onValue: (/** @type {string} */ value) => setChosen({ ...chosen, [key]: value }) });
  const create = async () => {
    const place = placeOf(settings.name.trim());
    const loaded = id ? [...columns, { name: "id", type: idType, from: id }] : columns;
    checkPlan(loaded);
    await request("POST", "/v1/collections", { collection: place.name, database: place.database, id: idType, ...declarationOf(columns, settings) });
    const open = (/** @type {number} */ rows) => (location.hash = link(rows ? "playground" : "browser", { c: nameOf(place) }));
    if (found) return upload({ place, survey: found, columns: loaded, firstId: 0n, notNull: [], verb: "insert" }, open);
    announce(`${nameOf(place)} is created.`);
    open(0);
  };
  /** @param {Event} event */
  const submit = (event) => {
    event.preventDefault();
    action.run(create);
  };
  const rows = all.map((column, at) => [
    ...(isOnlyId(column) ? [html`<b>id</b>`, idType, ""] : controls(column, at, (edit) => setEdits(edits.with(at, { ...edits[at], ...edit })))),
    ...(column.from ? [examplesOf(column.from)] : []),
  ]);
  return html`<form class="card plan" onSubmit=${submit}>
    <div class="line fields">
      <${Field} label="Name" wide required data-main placeholder="NAME, or DATABASE/NAME" ...${bind("name")} />
      <${Choice} label="Ids" options=${found ? [["", "Number the rows"], ...guesses.map(({ name }) => name)] : ["int64", "string"]} ...${bind("id")} />
      ${columns.some(({ hasWords }) => hasWords) && html`<${Choice} label="Language of the words" options=${LANGUAGES} ...${bind("language")} />`}
      <button class="primary" disabled=${isReading} aria-disabled=${action.isBusy}>Create</button>
    </div>
    <${Problem} error=${action.error} />
    ${table("Columns", ["Column", "Type", "Search", ...(found ? ["In the file"] : [])], rows)}
    ${!found && html`<p><button type="button" class="small" onClick=${() => setEdits([...edits, {}])}>Add a column</button></p>`}
    <div class="line fields">
      ${Boolean(models.data?.models.length) && html`<${Choice} label="Model that makes vectors" options=${[["", "None"], ...(models.data?.models ?? []).map(({ name }) => name)]} ...${bind("model")} />`}
      ${settings.model && html`<${Choice} label="From the column" required options=${["", ...named(/^string/)]} ...${bind("source")} />`}
      ${(settings.model || named(/^vector/).length > 0) && html`<${Choice} label="Metric" options=${METRICS} ...${bind("metric")} />`}
      <${Choice} label="Tenants by" options=${[["", "No tenants"], ...named(/^(string|int)/)]} ...${bind("tenant")} />
      <${Field} label="Shards" type="number" min="1" required ...${bind("shards")} />
    </div>
    ${models.error && html`<small>No models to offer: ${models.error.message}</small>`}
    ${models.data?.models.length === 0 && html`<small>To search texts by meaning, start the server with a model: <code>vicinal serve --model mini=Xenova/all-MiniLM-L6-v2</code></small>`}
  </form>`;
}

/** The name of the column of words that has the longest texts, or else nothing. @param {Planned[]} columns */
function longestText(columns) {
  const length = (/** @type {Planned} */ { from }) => (from?.examples.join("").length ?? 0) / (from?.examples.length || 1);
  return columns.filter(({ type, hasWords }) => hasWords && type === "string").sort((a, b) => length(b) - length(a))[0]?.name ?? "";
}

/** @param {Planned} column @param {number} at @param {(edit: Partial<Planned>) => void} edit */
function controls({ name, type, dimension, hasWords }, at, edit) {
  const of = `of column ${at + 1}`;
  return [
    html`<${Field} label="Name ${of}" required disabled=${!type} value=${name} onValue=${(/** @type {string} */ name) => edit({ name })} />`,
    html`<${Choice} label="Type ${of}" options=${[["", "Leave it out"], ...TYPES]} value=${type} onValue=${(/** @type {string} */ type) => edit({ type })} />`,
    type === "vector"
      ? html`<div class="check"><${Field} label="Dimensions ${of}" type="number" min="1" required value=${dimension || ""}
          onValue=${(/** @type {string} */ text) => edit({ dimension: Number(text) })} />dimensions</div>`
      : isText(type) && html`<${Check} label="by words" aria-label="by words ${of}" checked=${hasWords} onValue=${(/** @type {boolean} */ hasWords) => edit({ hasWords })} />`,
  ];
}

/** @param {Planned[]} columns @param {Record<string, string>} settings */
function declarationOf(columns, { metric, language, shards, tenant, model, source }) {
  const words = columns.filter(({ type, hasWords }) => hasWords && isText(type)).map(({ name }) => [name, TITLE_NAME.test(name) ? 2 : 1]);
  const vectors = [
    ...(model ? [{ name: `${source}_vector`, metric, nullable: true, embed: { model, from: source } }] : []),
    ...columns.filter(({ type }) => isVector(type)).map(({ name, type, dimension, from }) =>
      ({ name, nullable: from ? !from.isFull : Boolean(model), ...(type === "sparse" ? { sparse: true } : { dimension, metric }) })),
  ];
  if (words.length + vectors.length === 0) throw new Error("A collection needs something to search: a vector column, or a string that is searched by words.");
  return {
    vectors,
    columns: columns.filter(({ type }) => !isVector(type)).map(({ name, type }) => ({ name, type, nullable: name !== tenant })),
    texts: words.length ? [{ name: "text", columns: Object.fromEntries(words), language }] : undefined,
    shard_key: tenant || undefined,
    shards: Number(shards),
  };
}
