// The requests that the address of a search stands for.

import { send } from "../lib/api.js";
import { embeddedNames, neededVector, withKey } from "../lib/catalogue.js";
import { count } from "../lib/format.js";
import { quoteName } from "../parts/filter.js";
import { idsOf } from "./examples.js";

const ID_BYTES_MAX = 512;

/** About a line. */
const SNIPPET_LETTERS = 120;

/** The server's limit on `k` plus `offset`, and the rows that a stage hands up if `k` is not more. */
export const [HITS_MAX, DEPTH] = [16_384, 100];

/** @param {Query} asked */
export const isSought = ({ text, id, about, like }) => Boolean(text || id || about || like);

/** @param {Search} search */
export const isByVector = (search) => Boolean(search.id ?? search.vector ?? search.about ?? search.like);

/** @param {string} column */
export const orderKey = (column) => (column === "score" ? "row.score" : quoteName(column));

/** A search without its counts, order and snippets. What is ticked joins its filter. @param {Search} search @returns {Search} */
export function rankingOf(search) {
  const terms = [search, ...(search.facets ?? [])].flatMap(({ filter }) => filter ?? []);
  const filter = terms.length > 1 ? terms.map((term) => `(${term})`).join(" and ") : terms[0];
  return { ...search, filter, total: undefined, facets: undefined, order_by: undefined, snippets: undefined };
}

/** In the result, `search` is the request that gave the hits.
 * @param {CollectionPage} page @param {{ asked: Asked, columns: string[], facets: Facet[] }} wish @param {AbortSignal} signal */
export async function runSearch(page, { asked, columns, facets }, signal) {
  const ranking = searchOf(asked, page.described, await soughtOf(asked, page, signal));
  const isBlank = ranking.text === "";
  const sorted = page.described.spec.columns.map(({ name }) => name).filter((name) => orderKey(name) === asked.order.replace(/^-/, ""));
  /** @type {Search} */
  const whole = {
    ...ranking,
    offset: offsetOf(asked.page, ranking.k),
    columns: withKey(page.described, [...columns, ...sorted]),
    snippets: ranking.text ? SNIPPET_LETTERS : undefined,
    total: true,
    facets: facets.length ? facets : undefined,
    order_by: asked.order ? [asked.order, ...(isBlank ? [] : ["score"])] : undefined,
  };
  const ask = (/** @type {Search} */ body) => send(page.place, "search", body, { signal });
  const isBare = Boolean(asked.bare) && !isBlank;
  // Counts make a vector's search deeper. It would no longer show the recall of its own effort.
  const isPlain = !whole.text && !whole.order_by && !facets.some(({ filter }) => filter);
  const isApart = isBare || (isByVector(whole) && isPlain);
  const search = isApart ? { ...rankingOf(whole), highlight: whole.text ? true : undefined } : whole;
  const counting = { ...whole, columns: [], offset: undefined, snippets: undefined, order_by: undefined };
  const [found, counts] = await Promise.all([ask(search), isApart && !isBare && ask(counting)]);
  const { total, total_is_bounded, facets: counted } = counts || found;
  return { search, answer: { ...found, total, total_is_bounded, facets: counted }, at: performance.now() };
}

/** @param {string} page from 1 @param {number} k */
function offsetOf(page, k) {
  if (!/^([1-9]\d*)?$/.test(page)) throw new Error("The address has a damaged number of a page.");
  if (Number(page || 1) * k > HITS_MAX) throw new Error(`The pages of a search end after ${count(HITS_MAX)} hits.`);
  return (Number(page || 1) - 1) * k || undefined;
}

/** A string id may look like a vector. If there is such a row, it is meant.
 * @param {Asked} asked @param {CollectionPage} page @param {AbortSignal} signal */
async function soughtOf({ id, key }, { place, described }, signal) {
  const question = { filter: "id = {id}", parameters: { id }, key: key || undefined };
  const mayBeBoth = described.types.id === "string" && /^\s*[[{]/.test(id) && id.length <= ID_BYTES_MAX;
  return mayBeBoth && (await send(place, "count", question, { signal })).count > 0 ? { id } : (vectorOf(id) ?? { id });
}

/** @param {Asked} asked @param {Description} described @param {Pick<Search, "id" | "vector">} sought @returns {Omit<Search, "columns">} */
function searchOf({ text, about, id, like, unlike, key, filter, k, aim, amount, fuse, column, index, formula, diverse, ...ticks }, described, sought) {
  const ticked = (/** @type {string} */ name) => (ticks[name] ? true : undefined);
  const reading = { all_words: ticked("all"), syntax: ticked("syntax"), typos: ticked("typos"), prefix: ticked("prefix") };
  const rows = { k: numberOf("The number of hits", k || "10"), key: key || undefined, filter: filter || undefined };
  if (!isSought({ text, id, about, like })) return { text: "", text_index: index || undefined, ...rows };
  const byWords = text && { text, text_index: index || undefined, ...reading };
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
    fuse: text && byVector ? fuse || "dbsf" : undefined,
    formula: formula || undefined,
    ...(diverse && { diverse: numberOf("The diversity", diverse), vector_column: (byVector && byVector.vector_column) || column || neededVector(described) }),
    ...rows,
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
