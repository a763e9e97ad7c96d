// How many of the true hits a search has found, and which it has missed.

import { send } from "../lib/api.js";
import { keyOf } from "../lib/catalogue.js";
import { capital, count, micros } from "../lib/format.js";
import { useLoad } from "../lib/load.js";
import { html, useState } from "../lib/view.js";
import { Card, facts, Problem } from "../parts/basics.js";
import { HitList } from "./hit-list.js";
import { isByVector } from "./search-request.js";

/** Up to this many rows, reading them all costs milliseconds and is done unasked. */
export const UNASKED_ROWS_MAX = 100_000;

/** @param {SearchPage} props */
export function Recall(props) {
  const { place, described, search, answer } = props;
  const { hits, report } = answer;
  const mayMiss = isByVector(search) && !search.exact;
  const [isCompared, compare] = useState(described.rows <= UNASKED_ROWS_MAX);
  const exactly = { ...search, exact: true, min_recall: undefined, effort: undefined, highlight: undefined, snippets: undefined };
  const exact = useLoad((signal) => (mayMiss && isCompared ? send(place, "search", exactly, { signal }) : undefined), [isCompared]);
  const missed = exact.data && missedOf(hits, exact.data.hits, described);
  const wanted = exact.data?.hits.length ?? 0;
  /** @type {View} */
  let truth = mayMiss ? "…" : "1, it is exact";
  if (missed) truth = wanted ? `${((wanted - missed.length) / wanted).toFixed(2)}, ${count(wanted - missed.length)} of ${count(wanted)}` : "1";
  else if (exact.error) truth = "unknown";
  else if (mayMiss && !isCompared) truth = html`<button type="button" class="small" onClick=${() => compare(true)}>Run an exact search</button>`;
  return html`<${Card} title="Recall" aside=${html`<small>${capital(answer.nearer)} scores are nearer</small>`}>
    ${facts([
      ["Took", report.engine_us > 0 && micros(report.engine_us)],
      ["Expected recall", mayMiss && report.recall?.mean.toFixed(3)],
      ["True recall", truth],
      ["Rows that pass", search.filter && count(report.passing_rows)],
    ])}
    <${Problem} error=${exact.error} retry=${exact.reload} />
    ${missed?.length ? html`<h3>Only the exact search finds</h3><${HitList} ...${props} hits=${missed} isMissed />` : null}
  <//>`;
}

/** The exact hits that a search lacks. A row that ties with the last one is as good as that.
 * @param {Hit[]} hits @param {Hit[]} exact @param {Description} described */
function missedOf(hits, exact, described) {
  const nameOf = (/** @type {Hit} */ { id, row }) => JSON.stringify([keyOf(described, row), id]);
  const [found, wanted] = [hits, exact].map((list) => new Set(list.map(nameOf)));
  const ties = hits.filter((hit) => !wanted.has(nameOf(hit)) && hit.score === exact.at(-1)?.score).length;
  const missed = exact.filter((hit) => !found.has(nameOf(hit)));
  return missed.slice(0, Math.max(0, missed.length - ties));
}
