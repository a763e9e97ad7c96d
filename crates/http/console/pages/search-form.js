// The fields of a search.

import { embeddedNames, isVector, shardKey, textIndexes } from "../lib/catalogue.js";
import { link } from "../lib/route.js";
import { html, useLayoutEffect, useState } from "../lib/view.js";
import { Check, Choice, Field, Fold } from "../parts/basics.js";
import { FilterField } from "../parts/filter.js";

const OPTIONS = ["aim", "amount", "fuse", "column", "index", "all", "syntax", "prefix", "formula", "diverse", "bare"];

/** The keys of the address that the form holds. */
export const FIELDS = ["text", "about", "id", "like", "unlike", "key", "filter", "k", "typos", ...OPTIONS];

/** @param {CollectionPage & { asked: Asked, onAsk: (query: Query) => void }} props */
export function SearchForm({ place, described, query, asked, onAsk }) {
  const [draft, setDraft] = useState(asked);
  useLayoutEffect(() => setDraft(asked), [JSON.stringify(asked)]);
  const set = (/** @type {Asked} */ changes) => setDraft((last) => ({ ...last, ...changes }));
  /** @param {string} key */
  const bind = (key) => ({ value: draft[key], onValue: (/** @type {string} */ value) => set({ [key]: value }) });
  /** @param {string} key */
  const tick = (key) => ({ checked: Boolean(draft[key]), onValue: (/** @type {boolean} */ is) => set({ [key]: is ? "1" : "" }) });
  const indexes = textIndexes(described).map(({ name }) => name);
  const columns = Object.keys(described.types).filter((name) => isVector(described.types[name]));
  const [byWords, byVector, bySentence] = [indexes.length > 0, columns.length > 0, embeddedNames(described).length > 0];
  const aims = [["", "The declared recall"], ["recall", "A recall"], ["effort", "An effort"], ["exact", "The exact answer"]];
  const options = () => html`<div class="line fields">
    <${Field} label="Hits" type="number" min="1" placeholder="10" ...${bind("k")} />
    ${byVector && html`<${Choice} label="Aim for" options=${aims} value=${draft.aim}
      onValue=${(/** @type {string} */ aim) => set({ aim, amount: { recall: "0.99", effort: "16" }[aim] ?? "" })} />`}
    ${draft.aim === "recall" && html`<${Field} label="Recall" type="number" min="0" max="1" step="any" required ...${bind("amount")} />`}
    ${draft.aim === "effort" && html`<${Field} label="Effort" type="number" min="1" required ...${bind("amount")} />`}
    ${columns.length > 1 && html`<${Choice} label="Vector column" options=${[["", "Default"], ...columns]} ...${bind("column")} />`}
    ${indexes.length > 1 && html`<${Choice} label="Text index" options=${[["", "Default"], ...indexes]} ...${bind("index")} />`}
    ${byWords && byVector && html`<${Choice} label="Fuse by" options=${[["", "dbsf"], "rrf", "min_max", "arctan"]} ...${bind("fuse")} />`}
    ${byWords && html`<${Check} label="Need all words" ...${tick("all")} /><${Check} label=${'Read "phrases", +must, -not and prefix*'} ...${tick("syntax")} />
      <${Check} label="Match the last word as a prefix" ...${tick("prefix")} />`}
    <${Field} label="Formula" wide class="mono" placeholder="such as score * ln(2 + likes)" ...${bind("formula")} />
    ${described.spec.vectors.length > 0 && html`<${Field} label="Diversity" type="number" min="0" max="1" step="any" placeholder="0" ...${bind("diverse")} />`}
    <${Check} label="Hits alone, without counts" ...${tick("bare")} />
  </div>`;
  const lacksStems = byWords && textIndexes(described).every(({ language }) => !language || language === "none");
  const ask = (/** @type {Query} */ next) => onAsk(next.id || next.about ? { ...next, like: "", unlike: "" } : next);
  const submit = (/** @type {Event} */ event) => {
    event.preventDefault();
    ask(draft);
  };
  return html`<form class="card question" onSubmit=${submit}>
    <div class="line fields">
      ${bySentence && html`<${Field} label="Sentence" wide data-main placeholder="What is it about?" ...${bind("about")} />`}
      ${byWords && html`<${Field} label="Words" wide data-main placeholder="What are you looking for?" ...${bind("text")} />`}
      ${byVector && html`<${Field} label="Like the row" wide=${!byWords && !bySentence} data-main placeholder="An id, or [0.1, …]" ...${bind("id")} />`}
      ${shardKey(described) && html`<${Field} label="Tenant" placeholder="All" ...${bind("key")} />`}
      <${FilterField} place=${place} described=${described} ...${bind("filter")} />
      ${byWords && html`<${Check} label="Allow typos" checked=${Boolean(draft.typos)} onValue=${(/** @type {boolean} */ is) => ask({ ...draft, typos: is ? "1" : "" })} />`}
      <button class="primary">Search</button>
    </div>
    <${Fold} summary="Options" open=${OPTIONS.some((key) => asked[key])} show=${options} />
    ${lacksStems && html`<small>Only whole words match. For stems, <a href=${link("schema", { c: query.c })}>add a text index with a language</a>.</small>`}
  </form>`;
}
