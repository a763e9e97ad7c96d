// Searching by words, by a sentence, by rows, or by words and one of these. The address holds the whole search.

import { send } from "../lib/api.js";
import { embeddedNames, hasVectors, isVector, keyOf, neededVector, shardKey, textIndexes, withKey } from "../lib/catalogue.js";
import { useLoad } from "../lib/load.js";
import { change, linkWith } from "../lib/route.js";
import { html, useLayoutEffect, useState } from "../lib/view.js";
import { Check, Choice, Empty, Field, Fold, shown } from "../parts/basics.js";
import { useColumns } from "../parts/columns.js";
import { FilterField } from "../parts/filter.js";
import { brief, hitColumns, tellingColumns } from "../parts/values.js";
import { idsOf } from "./examples.js";
import { Plan } from "./explain.js";
import { Hits } from "./hits.js";
import { RequestCode } from "./request-code.js";

const ID_BYTES_MAX = 512;
const OPTIONS = ["aim", "amount", "fuse", "column", "index", "all", "syntax", "typos", "prefix", "formula", "diverse"];
const KEYS = ["text", "about", "id", "like", "unlike", "key", "filter", "k", ...OPTIONS];

/** @param {CollectionPage} props */
export function Playground(props) {
  const { place, described, query } = props;
  const asked = Object.fromEntries(KEYS.map((key) => [key, query[key] ?? ""]));
  const isAsked = Boolean(asked.text || asked.about || asked.id || asked.like);
  const [columns, chooser] = useColumns(props, "hits", { all: tellingColumns(described), usual: hitColumns(described) });
  const found = useLoad(
    async (signal) => {
      if (!isAsked) return undefined;
      const search = { ...searchOf(asked, described, await soughtOf(asked, props, signal)), columns: withKey(described, columns) };
      return { search, answer: await send(place, "search", search, { signal }), at: performance.now() };
    },
    [asked, columns],
  );
  /** @param {{ search: Search, answer: Verbs["search"], at: number }} result */
  const show = ({ search, answer, at }) => html`<div class="columns results" key=${at} aria-busy=${found.isLoading}>
    <${Hits} ...${props} search=${search} answer=${answer} chooser=${chooser} />
    <div class="stack"><${Plan} place=${place} search=${search} /><${RequestCode} ...${props} search=${search} /></div>
  </div>`;
  return html`<${Question} ...${props} asked=${asked} onAsk=${(/** @type {Query} */ next) => change(next) || found.reload()} />
    ${isAsked ? shown(found, show) : html`<${Invitation} ...${props} />`}`;
}

/** A string id may look like a vector. If there is such a row, it is meant.
 * @param {Record<string, string>} asked @param {CollectionPage} page @param {AbortSignal} signal */
async function soughtOf({ id, key }, { place, described }, signal) {
  const question = { filter: "id = {id}", parameters: { id }, key: key || undefined };
  const mayBeBoth = described.types.id === "string" && /^\s*[[{]/.test(id) && id.length <= ID_BYTES_MAX;
  return mayBeBoth && (await send(place, "count", question, { signal })).count > 0 ? { id } : (vectorOf(id) ?? { id });
}

/** @param {Record<string, string>} asked @param {Description} described @param {Pick<Search, "id" | "vector">} sought @returns {Omit<Search, "columns">} */
function searchOf({ text, about, id, like, unlike, key, filter, k, aim, amount, fuse, column, index, formula, diverse, ...ticks }, described, sought) {
  const ticked = (/** @type {string} */ name) => (ticks[name] ? true : undefined);
  const reading = { all_words: ticked("all"), syntax: ticked("syntax"), typos: ticked("typos"), prefix: ticked("prefix") };
  const byWords = text && { text, text_index: index || undefined, ...reading, highlight: true };
  const byVector = (id || about || like) && {
    ...(id && sought),
    ...(about && { about }),
    ...(like && { like: idsOf(like), unlike: unlike ? idsOf(unlike) : undefined }),
    vector_column: column || (about ? embeddedNames(described).find((name) => name === described.spec.default_vector) ?? embeddedNames(described)[0] : neededVector(described)),
    ...(aim === "exact" && { exact: true }),
    ...(aim === "recall" && { min_recall: numberOf("The recall", amount) }),
    ...(aim === "effort" && { effort: numberOf("The effort", amount) }),
  };
  return {
    ...byWords,
    ...byVector,
    fuse: (text && byVector && fuse) || undefined,
    formula: formula || undefined,
    ...(diverse && { diverse: numberOf("The diversity", diverse), vector_column: (byVector && byVector.vector_column) || column || neededVector(described) }),
    k: numberOf("The number of hits", k || "10"),
    key: key || undefined,
    filter: filter || undefined,
  };
}

/** A list of numbers or of such lists, `{"7": 0.5}` or what the browser shows of that, is a vector. Anything else is an id. @param {string} text */
function vectorOf(text) {
  if (!/^\s*(\[[-+\d\s.,eE[\]]+\]|\{[-+\d\s.,eE":]+\})\s*$/.test(text.replace(/"(indices|values)"\s*:\s*\[([^\]]*)\]/g, "$2"))) return undefined;
  try {
    const vector = JSON.parse(text);
    /** @type {{ indices?: number[], values: number[] }} */
    const { indices, values } = vector;
    return { vector: indices ? Object.fromEntries(indices.map((index, at) => [index, values[at]])) : vector };
  } catch (error) {
    throw new Error(`The vector is no JSON: ${/** @type {Error} */ (error).message}`, { cause: error });
  }
}

/** @param {string} name @param {string} text */
function numberOf(name, text) {
  if (!text || !Number.isFinite(Number(text))) throw new Error(`${name} is no number.`);
  return Number(text);
}

/** @param {CollectionPage & { asked: Record<string, string>, onAsk: (query: Query) => void }} props */
function Question({ place, described, asked, onAsk }) {
  const [draft, setDraft] = useState(asked);
  useLayoutEffect(() => setDraft(asked), [JSON.stringify(asked)]);
  const set = (/** @type {Record<string, string>} */ changes) => setDraft((last) => ({ ...last, ...changes }));
  /** @param {string} key */
  const bind = (key) => ({ value: draft[key], onValue: (/** @type {string} */ value) => set({ [key]: value }) });
  /** @param {string} key */
  const tick = (key) => ({ checked: Boolean(draft[key]), onValue: (/** @type {boolean} */ is) => set({ [key]: is ? "1" : "" }) });
  const indexes = textIndexes(described).map(({ name }) => name);
  const columns = Object.keys(described.types).filter((name) => isVector(described.types[name]));
  const [byWords, byVector, bySentence] = [indexes.length > 0, columns.length > 0, embeddedNames(described).length > 0];
  const aims = [["", "The declared recall"], ["recall", "A recall"], ["effort", "An effort"], ["exact", "The exact answer"]];
  const options = () => html`<div class="line fields">
    ${byVector && html`<${Choice} label="Aim for" options=${aims} value=${draft.aim}
      onValue=${(/** @type {string} */ aim) => set({ aim, amount: { recall: "0.99", effort: "16" }[aim] ?? "" })} />`}
    ${draft.aim === "recall" && html`<${Field} label="Recall" type="number" min="0" max="1" step="any" required ...${bind("amount")} />`}
    ${draft.aim === "effort" && html`<${Field} label="Effort" type="number" min="1" required ...${bind("amount")} />`}
    ${columns.length > 1 && html`<${Choice} label="Vector column" options=${[["", "Default"], ...columns]} ...${bind("column")} />`}
    ${indexes.length > 1 && html`<${Choice} label="Text index" options=${[["", "Default"], ...indexes]} ...${bind("index")} />`}
    ${byWords && byVector && html`<${Choice} label="Fuse by" options=${[["", "rrf"], "min_max", "dbsf", "arctan"]} ...${bind("fuse")} />`}
    ${byWords && html`<${Check} label="Need all words" ...${tick("all")} /><${Check} label=${'Read "phrases", +must, -not and prefix*'} ...${tick("syntax")} />
      <${Check} label="Allow typos" ...${tick("typos")} /><${Check} label="The last word is begun" ...${tick("prefix")} />`}
    <${Field} label="Formula" wide class="mono" placeholder="such as score * ln(2 + likes)" ...${bind("formula")} />
    ${described.spec.vectors.length > 0 && html`<${Field} label="Diversity" type="number" min="0" max="1" step="any" placeholder="0" ...${bind("diverse")} />`}
  </div>`;
  /** @param {Event} event */
  const submit = (event) => {
    event.preventDefault();
    onAsk(draft.id || draft.about ? { ...draft, like: "", unlike: "" } : draft);
  };
  return html`<form class="card" onSubmit=${submit}>
    <div class="line fields">
      ${bySentence && html`<${Field} label="Sentence" wide data-main placeholder="What is it about?" ...${bind("about")} />`}
      ${byWords && html`<${Field} label="Words" wide data-main placeholder="What are you looking for?" ...${bind("text")} />`}
      ${byVector && html`<${Field} label="Like the row" wide=${!byWords && !bySentence} data-main placeholder="An id, or [0.1, …]" ...${bind("id")} />`}
      ${shardKey(described) && html`<${Field} label="Tenant" placeholder="All" ...${bind("key")} />`}
      <${FilterField} place=${place} described=${described} ...${bind("filter")} />
      <${Field} label="Hits" type="number" min="1" placeholder="10" ...${bind("k")} />
      <button class="primary">Search</button>
    </div>
    <${Fold} summary="Options" open=${OPTIONS.some((key) => asked[key])} show=${options} />
  </form>`;
}

/** Offers some rows to begin with, since nobody knows an id by heart. @param {CollectionPage} props */
function Invitation({ place, described }) {
  const columns = tellingColumns(described).slice(0, 1);
  const some = useLoad((signal) => send(place, "scroll", { limit: 6, columns: withKey(described, columns) }, { signal }), []);
  const ways = [embeddedNames(described).length && "by a sentence", textIndexes(described).length && "by words", hasVectors(described) && "by a row"].filter(Boolean);
  return shown(some, ({ rows }) => {
    if (rows.length === 0) return html`<${Empty} title="This collection has no rows to search" />`;
    return html`<${Empty} title="Search ${ways.join(" or ")}">
      <p>You get the hits, their true recall, the server's plan, and the request as code.</p>
      ${hasVectors(described) && html`<p class="line">Rows like
        ${rows.map((row) => html`<a class="button small" href=${linkWith({ id: row.id, key: keyOf(described, row) })}><span>${brief(row[columns[0]] || row.id)}</span></a>`)}
      </p>`}
    <//>`;
  });
}
