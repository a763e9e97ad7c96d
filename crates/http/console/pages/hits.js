// A page of hits, with their total, their order and the other pages.

import { count, counted } from "../lib/format.js";
import { change, linkWith } from "../lib/route.js";
import { html } from "../lib/view.js";
import { Choice, Empty } from "../parts/basics.js";
import { askDownload } from "../parts/download.js";
import { PictureChoice } from "../parts/pictures.js";
import { isNumber, TITLE_NAME } from "../parts/values.js";
import { exampleList } from "./examples.js";
import { HitList } from "./hit-list.js";
import { showCode } from "./request-code.js";
import { DEPTH, HITS_MAX, isByVector, orderKey } from "./search-request.js";

/** @param {SearchPage & { chooser: View }} props */
export function Hits(props) {
  const { query, search, answer } = props;
  const { hits, total } = answer;
  const offset = search.offset ?? 0;
  const range = hits.length > 0 && `${count(offset + 1)} to ${count(offset + hits.length)}`;
  return html`<section class="card found">
    <header>
      <h2 aria-live="polite">${counted(total ?? hits.length, "hit")} <small>${total !== hits.length && range}</small></h2>
      <div class="line">
        ${total !== undefined && html`<${Choice} label="Order" options=${ordersOf(props)} value=${query.order ?? ""}
          onValue=${(/** @type {string} */ order) => change({ order, page: "" })} />`}
        ${props.chooser}
        ${hits.length > 0 && html`<button type="button" class="small" onClick=${() => download(props)}>Download</button>`}
        <button type="button" class="small" onClick=${() => showCode(props)}>As code</button>
      </div>
      <${PictureChoice} rows=${hits.map(({ row }) => row ?? {})} />
    </header>
    ${exampleList(search)}
    ${hits.length > 0 ? html`<${HitList} key=${offset} ...${props} hits=${hits} />` : nothing(props)}
    ${pager(props)}
    ${answer.total_is_bounded && html`<small>Every row is near to a vector in some degree. Only the nearest ${count(Math.max(DEPTH, search.k))} count as its hits.</small>`}
  </section>`;
}

/** @param {SearchPage} props */
function ordersOf({ described: { spec, types, tiering }, query: { order }, search }) {
  const orders = spec.columns.filter(({ name }) => !tiering?.far_columns.includes(name)).flatMap(({ name }) => {
    const type = types[name];
    const ends = isNumber(type) ? ["lowest first", "highest first"] : type === "timestamp" ? ["oldest first", "newest first"] : type === "string" && TITLE_NAME.test(name) ? ["A to Z", "Z to A"] : [];
    return ends.map((end, at) => [`${at ? "-" : ""}${orderKey(name)}`, `${name}, ${end}`]);
  });
  return [["", search.text === "" ? "By id" : "Best first"], ...orders, ...(order && !orders.some(([key]) => key === order) ? [order] : [])];
}

/** @param {SearchPage} props */
function nothing({ search }) {
  if (search.offset) return html`<${Empty} title="The hits end before this page"><a href=${linkWith({ page: "1" })}>Go to the first page</a><//>`;
  return html`<${Empty} title="Nothing is found">
    <p>Try other words, or a wider filter.</p>
    ${search.text && !search.typos && html`<a class="button" href=${linkWith({ typos: "1" })}>Search again with typos</a>`}
  <//>`;
}

/** Links to the first, the last and the nearby pages, as far as the server gives them. @param {SearchPage} props */
function pager({ search, answer: { hits, total = 0, total_is_bounded } }) {
  const { k, offset = 0 } = search;
  const page = offset / k + 1;
  // The last page of a vector is full, since a later one would make it hand up more rows.
  const reach = isByVector(search) && !search.text && total_is_bounded ? Math.max(DEPTH, k) : HITS_MAX;
  const last = hits.length < k ? page : total < reach ? Math.ceil(total / k) : Math.floor(reach / k);
  const pages = [...new Set([1, page - 2, page - 1, page, page + 1, page + 2, last])].filter((to) => to >= 1 && to <= last).sort((a, b) => a - b);
  /** @param {number} to @param {string} text */
  const go = (to, text) => html`<a key=${text} class="button small" aria-current=${to === page ? "page" : undefined}
    href=${linkWith({ page: String(to) })} onClick=${() => scrollTo(0, 0)}>${text}</a>`;
  return hits.length > 0 && html`${last > 1 && html`<nav class="line pager" aria-label="Pages of hits">
      ${page > 1 && go(page - 1, "Previous")}
      ${pages.map((to, at) => [to > pages[at - 1] + 1 && html`<span>…</span>`, go(to, count(to))])}
      ${page < last && go(page + 1, "Next")}
    </nav>`}
    ${total > reach && html`<small>The pages end after ${counted(last * k, "hit")}.${isByVector(search) ? "" : " Narrow the search to see the others."}</small>`}`;
}

/** @param {SearchPage} props */
function download({ place, search: { columns }, answer: { hits, types } }) {
  let score = "score";
  while (Object.hasOwn(types, score)) score = `_${score}`;
  const pages = () => [hits.map((hit) => ({ ...hit.row, id: hit.id, [score]: hit.score }))];
  askDownload({ title: `Download ${counted(hits.length, "hit")}`, name: `${place.name}-hits`, types, columns: ["id", score, ...columns], pages });
}
