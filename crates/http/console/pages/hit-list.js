// Hits, each with a title, a snippet and some values.

import { hasVectors, keyOf, shardKey } from "../lib/catalogue.js";
import { link, linkWith } from "../lib/route.js";
import { html } from "../lib/view.js";
import { badge, useFirst } from "../parts/basics.js";
import { picture, pictureOf, urlOf } from "../parts/pictures.js";
import { briefId, linked, marked, PRICE_NAME, PROSE_NAME, TITLE_NAME } from "../parts/values.js";
import { exampleLinks } from "./examples.js";
import { isByVector } from "./search-request.js";

/** A longer text is no title, unless its column is named like one. Prose is one only while it fits a line. */
const [TITLE_LETTERS, PROSE_LETTERS] = [400, 120];

/** The lowest float stands for none. */
const NO_SCORE = -3.4e38;

/** @param {SearchPage & { hits: Hit[], isMissed?: boolean }} props */
export function HitList(props) {
  const [first, more] = useFirst(props.hits, props.isMissed ? 10 : 100);
  const style = { counterReset: `hit ${props.search.offset ?? 0}` };
  return html`<ol class="hits ${props.isMissed ? "missed" : ""}" style=${style}>${first.map((hit) => hitOf(hit, props))}</ol>${more}`;
}

/** A whole title, with the marks of its snippet. @param {string} title @param {Match} [found] */
function titleOf(title, found) {
  if (!found?.snippet) return found ? marked(title, found.ranges) : title;
  const core = title.includes(found.snippet) ? found.snippet : found.snippet.replace(/^…|…$/g, "");
  const bytes = (/** @type {string} */ text, /** @type {number} */ end) => new TextEncoder().encode(text.slice(0, end)).length;
  const shift = bytes(title, title.indexOf(core)) - bytes(found.snippet, found.snippet.indexOf(core));
  return marked(title, found.ranges.map(([start, end]) => [start + shift, end + shift]), Infinity);
}

/** @param {Hit} hit @param {SearchPage} props */
function hitOf({ id, score, row = {}, stages = {}, highlights = [] }, { search, query, described }) {
  const matches = highlights.filter(({ ranges }) => ranges.length > 0);
  const matchesIn = (/** @type {string} */ name) => matches.filter(({ column }) => column === name);
  /** @param {string} name */
  const value = (name, stored = row[name]) => (matchesIn(name).length === 0
    ? linked(Array.isArray(stored) && described.types[name] === "array<string>" ? stored.join(", ") : stored)
    : matchesIn(name).map(({ item, ranges, snippet }, at) => [at ? ", " : "", marked(snippet ?? String(Array.isArray(stored) ? stored[item] : stored), ranges)]));
  const filled = search.columns.filter((name) => String(row[name] ?? "") !== "");
  const pictured = filled.filter((name) => picture(name, row[name]));
  const isProse = (/** @type {string} */ name) => !urlOf(row[name]) && !pictureOf(name, row[name]) && !PRICE_NAME.test(name);
  const texts = search.columns.filter((name) => described.types[name] === "string" && name !== shardKey(described) && isProse(name)).slice(0, 2);
  const title = String(row[texts[0]] ?? "");
  const hasTitle = title.trim() !== "" && (TITLE_NAME.test(texts[0]) || title.length <= (PROSE_NAME.test(texts[0]) ? PROSE_LETTERS : TITLE_LETTERS));
  // A hit whose words are all in hidden columns shows one of those.
  const reason = matches.some(({ column }) => filled.includes(column)) ? [] : matches.slice(0, 1).map(({ column }) => column);
  const ranks = (search.text && isByVector(search)) || search.formula || search.diverse ? Object.entries(stages) : [];
  const key = keyOf(described, row);
  return html`<li key=${JSON.stringify([key, id])}>
    ${pictured.length > 0 && html`<div>${pictured.map((name) => picture(name, row[name]))}</div>`}
    <div class="grow">
      <a class="title" title=${hasTitle ? title : undefined} href=${link("browser", { c: query.c, row: id, key })}>${
        hasTitle ? titleOf(title, matchesIn(texts[0])[0]) : `Row ${briefId(id)}`}</a>
      ${texts.slice(Number(hasTitle)).map((name) => row[name] && html`<p class="snippet">${value(name)}</p>`)}
      <p class="about">
        ${reason.map((name) => html`<span class="reason">${name} <b>${value(name)}</b></span>`)}
        ${filled.filter((name) => !texts.includes(name) && !pictured.includes(name)).map((name) => html`<span>${name} <b>${value(name)}</b></span>`)}
        ${hasTitle && html`<span>id <b>${briefId(id)}</b></span>`}
        ${ranks.map(([name, { rank }]) => badge(`#${rank} by ${name}`))}
      </p>
    </div>
    <div class="score">
      ${search.text !== "" && score > NO_SCORE && html`<span title="Score">${score.toPrecision(3)}</span>`}
      ${hasVectors(described) && html`<span class="steer">${exampleLinks(search, id, key)}</span>
        <a href=${linkWith({ id, key, text: "", about: "", like: "", unlike: "", page: "", order: "" })} aria-label="Search by it: row ${id}">Search by it</a>`}
    </div>
  </li>`;
}
