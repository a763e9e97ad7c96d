// The hits of a search, and how many of the true ones they are.

import { send } from "../lib/api.js";
import { hasVectors, keyOf, shardKey } from "../lib/catalogue.js";
import { capital, count, counted, micros, most } from "../lib/format.js";
import { useLoad } from "../lib/load.js";
import { link, linkWith } from "../lib/route.js";
import { html, useState } from "../lib/view.js";
import { badge, bar, Card, Empty, facts, Problem, useFirst } from "../parts/basics.js";
import { askDownload } from "../parts/download.js";
import { picture, PictureChoice, pictureOf, urlOf } from "../parts/pictures.js";
import { briefId, linked, marked, PRICE_NAME } from "../parts/values.js";
import { exampleLinks, exampleList } from "./examples.js";

/** Up to this many rows, the exact search costs milliseconds and runs unasked. */
const UNASKED_ROWS_MAX = 100_000;

/** A longer text is no title. */
const TITLE_LETTERS = 120;

/** @param {CollectionPage & { search: Search, answer: Verbs["search"], chooser: View }} props */
export function Hits(props) {
  const { place, described, search, answer } = props;
  const { hits, report } = answer;
  const mayMiss = isByVector(search) && !search.exact;
  const [isCompared, compare] = useState(described.rows <= UNASKED_ROWS_MAX);
  const exactly = { ...search, exact: true, min_recall: undefined, effort: undefined, highlight: undefined };
  const exact = useLoad((signal) => (mayMiss && isCompared ? send(place, "search", exactly, { signal }) : undefined), [isCompared]);
  const missed = exact.data && missedOf(hits, exact.data.hits, described);
  const wanted = exact.data?.hits.length ?? 0;
  /** @type {View} */
  let truth = mayMiss ? "…" : "1, it is exact";
  if (missed) truth = wanted ? `${((wanted - missed.length) / wanted).toFixed(2)}, ${count(wanted - missed.length)} of ${count(wanted)}` : "1";
  else if (exact.error) truth = "unknown";
  else if (mayMiss && !isCompared) truth = html`<button type="button" class="small" onClick=${() => compare(true)}>Run an exact search</button>`;
  const [first, more] = useFirst(hits, 100);
  const top = most(hits, (hit) => Math.abs(hit.score));
  return html`<${Card} title=${counted(hits.length, "hit")} aside=${hits.length > 0 && html`<small>${capital(answer.nearer)} scores are nearer</small>`}>
    ${hits.length > 0 && html`<div class="line">
      <button type="button" class="small" onClick=${() => download(place, search, answer)}>Download</button>
      ${props.chooser}<${PictureChoice} rows=${first.map(({ row }) => row ?? {})} />
    </div>`}
    ${exampleList(search)}
    ${facts([
      ["Took", report.engine_us > 0 && micros(report.engine_us)],
      ["Expected recall", mayMiss && report.recall?.mean.toFixed(3)],
      ["True recall", truth],
      ["Rows that pass", search.filter && count(report.passing_rows)],
    ])}
    <${Problem} error=${exact.error} retry=${exact.reload} />
    ${hits.length === 0
      ? html`<${Empty} title="Nothing is found"><p>Try other words, or a wider filter.</p><//>`
      : html`<ol class="hits">${first.map((hit) => hitOf(hit, top, props))}</ol>${more}
        ${hasVectors(described) && html`<small>+ asks for more rows like a hit. Once there is an example, − asks for fewer.</small>`}`}
    ${missed?.length ? html`<${Missed} ...${props} missed=${missed} top=${top} />` : null}
  <//>`;
}

/** @param {Place} place @param {Search} search @param {Verbs["search"]} answer */
function download(place, { columns }, { hits, types }) {
  let score = "score";
  while (Object.hasOwn(types, score)) score = `_${score}`;
  const pages = () => [hits.map((hit) => ({ ...hit.row, id: hit.id, [score]: hit.score }))];
  askDownload({ title: `Download ${counted(hits.length, "hit")}`, name: `${place.name}-hits`, types, columns: ["id", score, ...columns], pages });
}

/** @param {Search} search */
const isByVector = (search) => Boolean(search.id ?? search.vector ?? search.about ?? search.like);

/** The exact hits that a search lacks. A row that ties with the last one is as good as that.
 * @param {Hit[]} hits @param {Hit[]} exact @param {Description} described */
function missedOf(hits, exact, described) {
  const nameOf = (/** @type {Hit} */ { id, row }) => JSON.stringify([keyOf(described, row), id]);
  const [found, wanted] = [hits, exact].map((list) => new Set(list.map(nameOf)));
  const ties = hits.filter((hit) => !wanted.has(nameOf(hit)) && hit.score === exact.at(-1)?.score).length;
  const missed = exact.filter((hit) => !found.has(nameOf(hit)));
  return missed.slice(0, Math.max(0, missed.length - ties));
}

/** @param {CollectionPage & { search: Search, missed: Hit[], top: number }} props */
function Missed(props) {
  const [first, more] = useFirst(props.missed, 10);
  return html`<h3>Only the exact search finds</h3><ol class="hits missed">${first.map((hit) => hitOf(hit, props.top, props))}</ol>${more}`;
}

/** @param {Hit} hit @param {number} top @param {CollectionPage & { search: Search }} props */
function hitOf({ id, score, row = {}, stages = {}, highlights = [] }, top, { search, query, described }) {
  /** @param {string} column */
  const value = (column) => {
    const stored = row[column];
    const found = highlights.filter((highlight) => highlight.column === column);
    if (found.length === 0) return linked(stored);
    return found.map(({ item, ranges }, at) => [at ? ", " : "", marked(String(Array.isArray(stored) ? stored[item] : stored), ranges)]);
  };
  const names = [...new Set([...search.columns, ...highlights.map(({ column }) => column)])].filter((name) => String(row[name] ?? "") !== "");
  const pictured = names.filter((name) => picture(name, row[name]));
  const isProse = (/** @type {string} */ name) => !urlOf(row[name]) && !pictureOf(name, row[name]) && !PRICE_NAME.test(name);
  const texts = search.columns.filter((name) => described.types[name] === "string" && name !== shardKey(described) && isProse(name)).slice(0, 2);
  const hasTitle = Boolean(row[texts[0]]) && String(row[texts[0]]).length <= TITLE_LETTERS;
  const ranks = (search.text && isByVector(search)) || search.formula || search.diverse ? Object.entries(stages) : [];
  const key = keyOf(described, row);
  return html`<li key=${JSON.stringify([key, id])}>
    ${pictured.length > 0 && html`<div>${pictured.map((name) => picture(name, row[name]))}</div>`}
    <div class="grow">
      <div class="heading">
        <a class="title" href=${link("browser", { c: query.c, row: id, key })}>${hasTitle ? value(texts[0]) : `Row ${briefId(id)}`}</a>
        <span>${ranks.map(([name, { rank }]) => badge(`#${rank} by ${name}`))}</span>
      </div>
      ${texts.slice(Number(hasTitle)).map((name) => row[name] && html`<p>${value(name)}</p>`)}
      <p class="about">
        ${hasTitle && html`<span>id <b>${briefId(id)}</b></span>`}
        ${names.filter((name) => !texts.includes(name) && !pictured.includes(name)).map((name) => html`<span>${name} <b>${value(name)}</b></span>`)}
      </p>
    </div>
    <div class="score">
      <span>${score.toPrecision(3)}</span>${bar(Math.abs(score) / top)}
      ${hasVectors(described) && html`<a href=${linkWith({ id, key, text: "", about: "", like: "", unlike: "" })} aria-label="Search by it: row ${id}">Search by it</a>
        <span class="steer">${exampleLinks(search, id, key)}</span>`}
    </div>
  </li>`;
}
