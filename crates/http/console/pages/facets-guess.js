// Which columns make good facets, by their names and by the first rows.

import { send } from "../lib/api.js";
import { PICTURE_NAME, urlOf } from "../parts/pictures.js";
import { CODE_NAME, isNumber, PRICE_NAME, PROSE_NAME, TITLE_NAME } from "../parts/values.js";

const SAMPLE = { limit: 500, page_bytes: 500_000 };
const KIND_NAME = /categor|kategor|brand|marke|genre|author|colou?r|(^|_)(tags?|type|kind)$/i;

/** A longer value is no category, and numbers with more values are cut into ranges. */
const [VALUE_LETTERS_MAX, NUMBERS_MAX] = [80, 12];

/** @param {CollectionPage} page @param {AbortSignal} signal @returns {Promise<FacetGuesses>} */
export async function guessFacets({ place, described: { spec, types, tiering } }, signal) {
  const names = spec.columns.map(({ name }) => name).filter((name) => !/json|timestamp|<float/.test(types[name]) && !tiering?.far_columns.includes(name));
  const isUnlikely = (/** @type {string} */ name) => [TITLE_NAME, PROSE_NAME, CODE_NAME, PICTURE_NAME].some((kind) => kind.test(name));
  const columns = names.filter((name) => isNumber(types[name]) || !isUnlikely(name));
  const rows = columns.length ? (await send(place, "scroll", { ...SAMPLE, columns }, { signal })).rows : [];
  const bounds = new Map();
  /** @param {string} name */
  const meritOf = (name) => {
    const values = rows.flatMap((row) => row[name] ?? []);
    const different = new Set(values).size;
    if (types[name].startsWith("float") || (isNumber(types[name]) && different > NUMBERS_MAX)) bounds.set(name, boundsOf(values.map(Number)));
    if (isUnlikely(name) || different === 0 || values.some((value) => String(value).length > VALUE_LETTERS_MAX || urlOf(value))) return 0;
    if (bounds.has(name)) return different < 2 ? 0 : PRICE_NAME.test(name) ? 3 : 1;
    return KIND_NAME.test(name) ? 4 : different > 1 && different <= values.length / 2 ? 2 : 0;
  };
  const merits = new Map(names.map((name) => [name, meritOf(name)]));
  const all = names.sort((a, b) => Number(merits.get(b)) - Number(merits.get(a)));
  return { all, likely: all.filter((name) => merits.get(name)), bounds, at: performance.now() };
}

/** Round numbers that cut values into about five equal parts. The server needs at least one. @param {number[]} values */
function boundsOf(values) {
  const sorted = values.filter(Number.isFinite).sort((a, b) => a - b);
  const cuts = [0.2, 0.4, 0.6, 0.8].map((share) => sorted[Math.floor(share * sorted.length)] ?? 0);
  const rounded = [1, 2, 3, 4].map((digits) => [...new Set(cuts.map((cut) => Number(cut.toPrecision(digits))))]);
  return rounded.find(({ length }) => length === rounded[3].length) ?? cuts;
}
