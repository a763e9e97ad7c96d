// The page of a search: its form, facets, hits and plan. The address holds the whole search.

import { send } from "../lib/api.js";
import { embeddedNames, hasVectors, keyOf, textIndexes, withKey } from "../lib/catalogue.js";
import { useLoad } from "../lib/load.js";
import { change, linkWith } from "../lib/route.js";
import { html } from "../lib/view.js";
import { Empty, Fold, shown } from "../parts/basics.js";
import { useColumns } from "../parts/columns.js";
import { brief, hitColumns, tellingColumns } from "../parts/values.js";
import { Plan } from "./explain.js";
import { clearingLink, facetsOf, Facets } from "./facets.js";
import { guessFacets } from "./facets-guess.js";
import { Hits } from "./hits.js";
import { Recall, UNASKED_ROWS_MAX } from "./recall.js";
import { FIELDS, SearchForm } from "./search-form.js";
import { isSought, rankingOf, runSearch } from "./search-request.js";

/** The facets that are shown unasked, and the most that the server counts. */
const [FACETS_USUAL, FACETS_MAX] = [4, 32];

/** @param {CollectionPage} props */
export function Playground(props) {
  const { place, described, query } = props;
  const asked = Object.fromEntries(FIELDS.map((key) => [key, query[key]?.trim() ? query[key] : ""]));
  const isAsked = isSought(asked);
  const mayList = textIndexes(described).length > 0 && described.rows > 0 && (described.rows <= UNASKED_ROWS_MAX || Boolean(query.list));
  const hasResults = isAsked || mayList;
  const guesses = useLoad((signal) => guessFacets(props, signal), [described.types, described.rows > 0]);
  const onAsk = (/** @type {Query} */ next) => change({ ...next, page: "", list: isSought(next) ? "" : "1" }) || guesses.reload();
  return html`<${SearchForm} ...${props} asked=${asked} onAsk=${onAsk} />
    ${!isAsked && html`<${Invitation} place=${place} described=${described} isBrief=${hasResults} />`}
    ${hasResults && shown(guesses, (found) => html`<${Results} ...${props} asked=${asked} guesses=${found} />`)}`;
}

/** @param {CollectionPage & { asked: Asked, guesses: FacetGuesses }} props */
function Results(props) {
  const { place, described, query, guesses } = props;
  const [columns, chooser] = useColumns(props, "hits", { all: tellingColumns(described), usual: hitColumns(described) });
  const [counted, facetChooser] = useColumns(props, "facets", { all: guesses.all, usual: guesses.likely.slice(0, FACETS_USUAL), noun: "Facets", most: FACETS_MAX });
  const asked = { ...props.asked, page: query.page ?? "", order: query.order ?? "" };
  const found = useLoad(
    async (signal) => {
      const facets = facetsOf(props, counted, guesses.bounds);
      return { ...(await runSearch(props, { asked, columns, facets }, signal)), facets };
    },
    [query, columns, counted, guesses.at],
  );
  const clearing = clearingLink(query);
  return html`${found.error && clearing}${shown(found, ({ search, answer, facets, at }) => {
    const hasFacets = guesses.all.length > 0 && answer.total !== undefined;
    const plan = () => html`<div class="columns" key=${at}>
      <${Plan} place=${place} search=${rankingOf(search)} /><${Recall} ...${props} search=${search} answer=${answer} />
    </div>`;
    return html`<div class="results" aria-busy=${found.isLoading}>
      <div class="stack">
        <${Hits} ...${props} search=${search} answer=${answer} chooser=${chooser} />
        ${search.text !== "" && html`<${Fold} summary="Plan and recall" show=${plan} />`}
      </div>
      ${hasFacets ? html`<${Facets} query=${query} facets=${facets} counts=${answer.facets ?? []}>${facetChooser}${clearing}<//>` : clearing}
    </div>`;
  })}`;
}

/** Offers some rows to begin with, since nobody knows an id by heart. @param {{ place: Place, described: Description, isBrief: boolean }} props */
function Invitation({ place, described, isBrief }) {
  const columns = tellingColumns(described).slice(0, 1);
  const some = useLoad((signal) => send(place, "scroll", { limit: 6, columns: withKey(described, columns) }, { signal }), []);
  const ways = [embeddedNames(described).length && "by a sentence", textIndexes(described).length && "by words", hasVectors(described) && "by a row"].filter(Boolean);
  return shown(some, ({ rows }) => {
    if (rows.length === 0) return html`<${Empty} title="This collection has no rows to search" />`;
    const title = `Search ${ways.join(" or ")}`;
    const examples = hasVectors(described) && html`<p class="line">Rows like
      ${rows.map((row) => html`<a class="button small" href=${linkWith({ id: row.id, key: keyOf(described, row), page: "" })}><span>${brief(row[columns[0]] || row.id)}</span></a>`)}
    </p>`;
    return isBrief ? html`<div class="line invitation muted"><span>${title}, or narrow the rows below.</span>${examples}</div>` : html`<${Empty} title=${title}>${examples}<//>`;
  });
}
