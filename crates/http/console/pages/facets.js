// Facets with their counts. The address has what is ticked in a column as a list in JSON, under `f.COLUMN`.

import { parsed } from "../files/cells.js";
import { count, counted } from "../lib/format.js";
import { change, linkWith } from "../lib/route.js";
import { html } from "../lib/view.js";
import { Check } from "../parts/basics.js";
import { quoteName, quoteText } from "../parts/filter.js";

/** The values of a facet that are shown at first, and on request. */
const [VALUES_FEW, VALUES_MANY] = [5, 100];

/** @param {Query} query */
const tickedColumns = (query) => Object.keys(query).flatMap((key) => (key.startsWith("f.") && query[key] ? key.slice(2) : []));

/** @param {Query} query @param {string} column @returns {Tick[] | undefined} none if they are damaged */
function ticksOf(query, column) {
  const ticks = parsed(query[`f.${column}`] || "[]");
  return Array.isArray(ticks) ? ticks.map((tick) => (Array.isArray(tick) ? tick : String(tick))) : undefined;
}

/** The facets of a request: those that the user counts by, and any other that the address ticks.
 * @param {CollectionPage} page @param {string[]} columns @param {Map<string, number[]>} bounds @returns {Facet[]} */
export function facetsOf({ query, described }, columns, bounds) {
  return [...new Set([...columns, ...tickedColumns(query)])].map((column) => {
    const ticks = Object.hasOwn(described.types, column) && ticksOf(query, column);
    if (!ticks) throw new Error(`The address has a damaged choice of ${column}, or that is no column.`);
    const filter = ticks.map((tick) => termOf(quoteName(column), described.types[column], tick)).join(" or ") || undefined;
    return bounds.has(column) ? { column, bounds: bounds.get(column), filter } : { column, limit: query.more === column ? VALUES_MANY : VALUES_FEW, filter };
  });
}

/** @param {string} name @param {string} type @param {Tick} tick */
function termOf(name, type, tick) {
  if (Array.isArray(tick)) return [">=", "<"].flatMap((sign, at) => (tick[at] === null ? [] : `${name} ${sign} ${tick[at]}`)).join(" and ");
  const constant = type.includes("string") ? quoteText(tick) : tick;
  return type.startsWith("array") ? `contains(${name}, ${constant})` : `${name} = ${constant}`;
}

/** A link that takes all ticks away, if there are any. @param {Query} query */
export function clearingLink(query) {
  const cleared = tickedColumns(query).map((column) => [`f.${column}`, ""]);
  return cleared.length > 0 && html`<a href=${linkWith({ ...Object.fromEntries(cleared), page: "" })}>Clear the ticks</a>`;
}

/** @param {{ query: Query, facets: Facet[], counts: FacetCounts[], children: View }} props */
export function Facets({ query, facets, counts, children }) {
  return html`<aside class="facets" aria-label="Facets">
    <div class="line">${children}</div>
    ${counts.map((of, at) => html`<${Values} key=${of.column} query=${query} facet=${facets[at]} counts=${of} />`)}
  </aside>`;
}

/** @param {{ query: Query, facet: Facet, counts: FacetCounts }} props */
function Values({ query, facet: { column, bounds, limit }, counts }) {
  const ticked = ticksOf(query, column)?.map((tick) => JSON.stringify(tick)) ?? [];
  const present = counts.values.filter((of) => of.count > 0);
  const rows = new Map(present.map((of) => [JSON.stringify(of.range?.map((end) => (end === null ? end : Number(end))) ?? String(of.value)), of.count]));
  const listed = [...new Set([...rows.keys(), ...ticked])];
  const rest = bounds ? 0 : counts.value_count - present.length;
  /** @param {string} tick @param {boolean} isTicked */
  const set = (tick, isTicked) => {
    const next = [...ticked.filter((other) => other !== tick), ...(isTicked ? [tick] : [])];
    change({ [`f.${column}`]: next.length ? `[${next}]` : "", page: "" });
  };
  return listed.length > 0 && html`<fieldset>
    <legend>${column}</legend>
    ${listed.map((tick) => {
      const text = labelOf(JSON.parse(tick));
      return html`<${Check} key=${tick} checked=${ticked.includes(tick)} onValue=${(/** @type {boolean} */ is) => set(tick, is)}
        label=${html`<span title=${text}>${text}</span> <small>${count(rows.get(tick) ?? 0)}</small>`} />`;
    })}
    ${limit === VALUES_MANY
      ? html`${rest > 0 && html`<small>A filter reaches ${counted(rest, "more value")}.</small>`}<a href=${linkWith({ more: "" })}>Fewer</a>`
      : rest > 0 && html`<a href=${linkWith({ more: column })}>${count(rest)} more</a>`}
  </fieldset>`;
}

/** @param {Tick} tick */
function labelOf(tick) {
  if (!Array.isArray(tick)) return tick || "(empty)";
  return tick[0] === null ? `below ${tick[1]}` : tick[1] === null ? `${tick[0]} or more` : `${tick[0]} to below ${tick[1]}`;
}
