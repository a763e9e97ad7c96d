// The rows of a collection, page by page.

import { hasCode, send } from "../lib/api.js";
import { keyOf, shardKey, textIndexes, withKey } from "../lib/catalogue.js";
import { count, counted } from "../lib/format.js";
import { useLoad } from "../lib/load.js";
import { change, link, linkWith } from "../lib/route.js";
import { may } from "../lib/session.js";
import { html, useLayoutEffect, useState } from "../lib/view.js";
import { Act, Empty, Problem, shown } from "../parts/basics.js";
import { useColumns } from "../parts/columns.js";
import { DropZone, handTo } from "../parts/drop-zone.js";
import { FilterField, Narrow, quoteName, quoteText } from "../parts/filter.js";
import { picture, PictureChoice } from "../parts/pictures.js";
import { briefId, isNumber, linked } from "../parts/values.js";
import { deleteRows, downloadRows } from "./many-rows.js";
import { editRow } from "./row-editor.js";
import { RowPanel } from "./row-panel.js";

const PAGE_ROWS = 50;

/** Up to this many rows, sorting costs milliseconds, so they come by id unasked. */
const SORTED_ROWS_MAX = 100_000;

/** A page ends early at this size, so that rows with long texts come quickly too. */
const PAGE_BYTES = 4 << 20;

/** @param {CollectionPage} props */
export function Browser(props) {
  const { caller, query, place, described } = props;
  const { filter, descending } = query;
  const [isSmall] = useState(described.rows <= SORTED_ROWS_MAX);
  const order = query.order ?? (isSmall ? "id" : undefined);
  const [draft, setDraft] = useState(filter ?? "");
  useLayoutEffect(() => setDraft(filter ?? ""), [filter]);
  // The pages that lead to the present one. They belong to one filter and order.
  const question = JSON.stringify([filter, order, descending]);
  const [trail, setTrail] = useState({ question, pages: /** @type {{ cursor: string, skipped: number }[]} */ ([]) });
  const pages = trail.question === question ? trail.pages : [];
  const { cursor, skipped = 0 } = pages.at(-1) ?? {};
  const all = described.spec.columns.map(({ name }) => name).filter((name) => name !== shardKey(described));
  const [chosen, chooser] = useColumns(props, "table", { all, usual: all });
  const names = withKey(described, [shardKey(described), ...chosen]);
  // The addresses of the selected rows, as JSON. They stay when a page is turned.
  const [selection, select] = useState(/** @type {string[]} */ ([]));
  useLayoutEffect(() => select([]), [filter]);
  const [mayWrite, loading] = [may(caller, "write", place), link("load-a-file", { c: query.c })];
  const body = { filter, cursor, columns: chosen.length < all.length ? names : undefined, limit: PAGE_ROWS, page_bytes: PAGE_BYTES, order_by: order, descending: order && descending ? true : undefined };
  const page = useLoad((signal) => send(place, "scroll", body, { signal }), [body, described.types]);
  const total = useLoad((signal) => send(place, "count", { filter }, { signal }), [filter]);
  const reload = () => [page, total].forEach((loaded) => loaded.reload());
  /** @param {Event} event */
  const submit = (event) => {
    event.preventDefault();
    if (!change({ filter: draft.trim() })) reload();
  };
  /** @param {Verbs["scroll"]} answer */
  const list = ({ rows, next }) => {
    if (rows.length === 0 && pages.length === 0) {
      return html`<${Empty} title=${filter ? "No row passes this filter" : "This collection has no rows"}>
        ${filter ? html`<a href=${linkWith({ filter: "" })}>Show all rows</a>` : mayWrite && html`<${DropZone} onFile=${handTo(loading)} />`}
      <//>`;
    }
    const forward = () => next && !page.isLoading && setTrail({ question, pages: [...pages, { cursor: next, skipped: skipped + rows.length }] });
    return html`<section class="card rows" aria-busy=${page.isLoading}>
      <${Tools} page=${props} names=${names} question=${body} selection=${selection} select=${select} reload=${reload}>${chooser}<${PictureChoice} rows=${rows} /><//>
      <${Rows} rows=${rows} names=${names} described=${described} query=${query} selection=${selection} select=${select} />
      <footer class="line">
        <span class="grow muted" role="status">
          ${rows.length ? `${count(skipped + 1)} to ${count(skipped + rows.length)}` : "No more"}
          ${total.data && ` of ${counted(total.data.count, "row")}`}
        </span>
        <button type="button" aria-disabled=${!pages.length} onClick=${() => setTrail({ question, pages: pages.slice(0, -1) })}>Previous</button>
        <button type="button" aria-disabled=${!next} onClick=${forward}>Next</button>
      </footer>
    </section>`;
  };
  return html`<form class="line fields" onSubmit=${submit}>
      <${FilterField} place=${place} described=${described} value=${draft} onValue=${setDraft} isMain />
      <button class="primary">Show rows</button>
      ${mayWrite && html`<a class="button" href=${loading}>Load a file</a><button type="button" onClick=${() => editRow(props, undefined, reload)}>New row</button>`}
    </form>
    ${hasCode(page.error, "invalid_argument") && filterHelp(props)}
    <div class="beside">
      <div class="stack">${!page.error && html`<${Problem} error=${total.error} retry=${total.reload} />`}${shown(page, list)}</div>
      ${query.row && html`<${RowPanel} key=${JSON.stringify([query.key, query.row])} ...${props} id=${query.row} onChange=${reload} />`}
    </div>`;
}

/** Words in the place of a filter were probably meant as a search. @param {CollectionPage} page */
function filterHelp({ described, query: { c, filter = "" } }) {
  const words = /^["']?([\p{L}\p{M}\p{N}\s'’.,?&-]+?)["']?$/u.exec(filter)?.[1];
  const strings = described.spec.columns.filter(({ name, far }) => described.types[name] === "string" && !far);
  const within = strings.map(({ name }) => `${quoteName(name)} ilike ${quoteText(`%${words}%`)}`).join(" or ");
  const search = words && (textIndexes(described).length ? link("playground", { c, text: words }) : within && linkWith({ filter: within }));
  return filter && html`<div class="notice offer">
    <p class="grow">A filter is a condition on columns. <a href=${link("manual", { page: "filters" })}>How to write one</a></p>
    ${search && html`<a class="button" href=${search}>Search for “${briefId(words)}”</a>`}
  </div>`;
}

/** @typedef {{ names: string[], selection: string[], select: (selection: string[]) => void }} Shown */

/** @param {Shown & { page: CollectionPage, question: object, reload: () => void, children: View }} props */
function Tools({ page, names, question, selection, select, reload, children }) {
  const selected = selection.map((address) => JSON.parse(address));
  const onDeleted = () => {
    select([]);
    change({ row: "", key: "" });
    reload();
  };
  return html`<div class="line tools">
    ${selected.length > 0 && html`<b>${count(selected.length)} selected</b><button type="button" class="small" onClick=${() => select([])}>Select none</button>`}
    <button type="button" class="small" onClick=${() => downloadRows(page, { names, selected, question })}>Download</button>
    ${may(page.caller, "write", page.place) && (selected.length > 0 || page.query.filter) &&
      html`<${Act} class="small" action=${() => deleteRows(page, selected, onDeleted)}>${selected.length ? "Delete selected" : "Delete all that pass"}<//>`}
    <span class="grow"></span>${children}
  </div>`;
}

/** @param {Shown & { rows: Row[], described: Description, query: Query }} props */
function Rows({ rows, names, described, query, selection, select }) {
  const { types } = described;
  /** Ids repeat in different tenants. @param {Row} row */
  const address = (row) => ({ row: row.id, key: keyOf(described, row) });
  const chosen = rows.find((row) => row.id === query.row && (query.key === undefined || keyOf(described, row) === query.key));
  const align = (/** @type {string} */ name) => (name !== "id" && isNumber(types[name]) ? "figure" : "");
  /** @param {Row[]} some @param {string} label @param {number} tabindex */
  const tick = (some, label, tabindex) => {
    const own = some.map((row) => JSON.stringify(address(row)));
    const isAll = own.every((one) => selection.includes(one));
    const toggle = () => select([...selection.filter((one) => !own.includes(one)), ...(isAll ? [] : own)]);
    return html`<input type="checkbox" aria-label=${label} tabindex=${tabindex} checked=${isAll} onChange=${toggle} />`;
  };
  /** @param {string} name */
  const head = (name) => {
    const label = html`${name} <small>${types[name]}</small>`;
    if (/^(array|json)/.test(types[name])) return html`<th>${label}</th>`;
    const way = query.order !== name ? undefined : query.descending ? "descending" : "ascending";
    const next = { order: way === "descending" ? "" : name, descending: way === "ascending" ? "1" : "" };
    return html`<th class=${align(name)} aria-sort=${way}>${name === "id" && tick(rows, "Select this page", 0)}<button type="button" onClick=${() => change(next)}>${label}</button></th>`;
  };
  /** @param {KeyboardEvent & { target: HTMLElement }} event */
  const onKeyDown = (event) => {
    const row = event.target.closest("tr");
    const link = { ArrowDown: row?.nextElementSibling, ArrowUp: row?.previousElementSibling }[event.key]?.querySelector("a");
    if (!link) return;
    event.preventDefault();
    if (event.target.matches("input")) return link.parentElement?.querySelector("input")?.focus();
    link.focus();
    if (query.row) location.replace(link.href);
  };
  // One row is a stop of the tab key, and the arrows lead to the others.
  const stop = chosen ?? rows[0];
  return html`<div class="scroll" key=${rows[0] && JSON.stringify(address(rows[0]))}><table>
    <thead><tr>${["id", ...names].map(head)}</tr></thead>
    <tbody onKeyDown=${onKeyDown}>
      ${rows.map((row) => html`<tr key=${JSON.stringify(address(row))} class=${row === chosen ? "chosen" : ""}
        onClick=${(/** @type {{ target: Element }} */ { target }) => !target.closest("a, button, input") && getSelection()?.isCollapsed && change(address(row))}>
        <th scope="row">${tick([row], `Select row ${briefId(row.id)}`, row === stop ? 0 : -1)}<a href=${linkWith(address(row))} tabindex=${row === stop ? 0 : -1}>${briefId(row.id)}</a></th>
        ${names.map((name) => html`<td class=${align(name)}>${picture(name, row[name]) ?? (Object.hasOwn(row, name) && linked(row[name]))}
          <${Narrow} class="narrow" tabindex="-1" described=${described} query=${query} name=${name} value=${row[name]} /></td>`)}
      </tr>`)}
    </tbody>
  </table></div>`;
}
