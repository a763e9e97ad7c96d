// One row in full, with its similar rows and, on request, its vectors.

import { hasCode, send } from "../lib/api.js";
import { hasVectors, isVector, neededVector } from "../lib/catalogue.js";
import { useLoad } from "../lib/load.js";
import { change, link, linkWith } from "../lib/route.js";
import { may } from "../lib/session.js";
import { html, useEffect, useState } from "../lib/view.js";
import { Fold, shown } from "../parts/basics.js";
import { announce, ask } from "../parts/dialog.js";
import { Narrow } from "../parts/filter.js";
import { picture } from "../parts/pictures.js";
import { brief, briefId, copyValue, tellingColumns, Value } from "../parts/values.js";
import { editAnew } from "./row-editor.js";

const SIMILAR_ROWS = 8;

/** @param {CollectionPage & { id: string, onChange: () => void }} props */
export function RowPanel(props) {
  const { caller, place, described, query, id, onChange } = props;
  const [withVectors, setWithVectors] = useState(false);
  const loaded = useLoad((signal) => send(place, "get", { ids: [id], key: query.key, columns: [withVectors ? "**" : "*"] }, { signal }), [withVectors]);
  const close = () => {
    /** @type {HTMLElement | null} */ (document.querySelector("tr.chosen a"))?.focus();
    change({ row: "", key: "" });
  };
  useEffect(() => {
    /** @param {KeyboardEvent} event */
    const onKey = (event) => event.key === "Escape" && !event.defaultPrevented && !document.querySelector("dialog") && close();
    addEventListener("keydown", onKey);
    return () => removeEventListener("keydown", onKey);
  }, []);
  const changed = () => [loaded.reload, onChange].forEach((reload) => reload());
  /** @param {Verbs["get"]} answer */
  const content = ({ rows: [row] }) => {
    if (!row) return html`<p class="muted">There is no row with this id.</p>`;
    const columns = Object.entries(described.types).filter(([name]) => Object.hasOwn(row, name));
    return html`<div class="line">
        ${may(caller, "write", place) && html`
          <button type="button" class="small" onClick=${() => editAnew(props, row, changed)}>Edit</button>
          <button type="button" class="small" onClick=${() => deleteRow(place, { id, key: query.key }, onChange)}>Delete</button>`}
        ${hasVectors(described) && html`
          <button type="button" class="small" aria-pressed=${withVectors} onClick=${() => setWithVectors(!withVectors)}>Vectors</button>
          <a class="button small" href=${link("playground", { c: query.c, id, key: query.key })}>Search by it</a>`}
      </div>
      <dl class="values">
        ${columns.map(([name, type]) => html`<dt class="line"><span class="grow">${name} <small>${type}</small></span>
            ${name !== "id" && html`<${Narrow} class="quiet" described=${described} query=${query} name=${name} value=${row[name]}>Only<//>`}
            <button type="button" class="quiet" aria-label="Copy ${name}" onClick=${() => copyValue(row[name])}>Copy</button>
          </dt>
          <dd class=${isVector(type) ? "vector" : ""} tabindex=${isVector(type) ? 0 : undefined}>${picture(name, row[name])}<${Value} value=${row[name]} /></dd>`)}
      </dl>
      ${hasVectors(described) && html`<${Fold} summary=${html`<b>Similar rows</b>`} open show=${() => html`<${Similar} ...${props} />`} />`}`;
  };
  return html`<aside class="card panel" aria-label="Row">
    <header><h2>Row ${briefId(id)}${query.key && ` of ${briefId(query.key)}`}</h2><button type="button" class="small" onClick=${close}>Close</button></header>
    ${shown(loaded, content)}
  </aside>`;
}

/** @param {CollectionPage & { id: string }} props */
function Similar({ place, described, query, id }) {
  const columns = tellingColumns(described).slice(0, 2);
  const body = { id, key: query.key, k: SIMILAR_ROWS + 1, columns, vector_column: neededVector(described) };
  /** @param {AbortSignal} signal */
  const lacksVector = async (signal) => {
    const column = body.vector_column || described.spec.default_vector || described.spec.vectors[0].name;
    const { rows } = await send(place, "get", { ids: [id], key: query.key, columns: [column] }, { signal });
    return rows[0]?.[column] === null;
  };
  const found = useLoad((signal) => send(place, "search", body, { signal }).catch(async (error) => {
    if (hasCode(error, "invalid_argument") && (await lacksVector(signal))) return { hits: null };
    throw error;
  }), [body]);
  return shown(found, ({ hits }) => {
    if (!hits) return html`<p class="muted">This row has no vector to search by.</p>`;
    const others = hits.filter((hit) => hit.id !== id).slice(0, SIMILAR_ROWS);
    if (others.length === 0) return html`<p class="muted">There is no other row.</p>`;
    return html`<ol class="similar">${others.map((hit) => html`<li><a href=${linkWith({ row: hit.id })}>
      <span><b>${brief(hit.row?.[columns[0]] || briefId(hit.id))}</b> ${brief(hit.row?.[columns[1]] ?? "")}</span>
      <small>${hit.score.toPrecision(3)}</small>
    </a></li>`)}</ol>`;
  });
}

/** @param {Place} place @param {{ id: string, key?: string }} row @param {() => void} onChange */
function deleteRow(place, { id, key }, onChange) {
  ask({
    title: "Delete this row?",
    body: html`<p>Row <b>${id}</b> of ${key && html`tenant <b>${key}</b> in `}${place.name} is deleted.</p>`,
    verb: "Delete row",
    isDangerous: true,
    run: async () => {
      const { deleted, copies } = await send(place, "delete", { ids: [id], key });
      announce(copies?.pending ? "The row is being deleted." : deleted ? "The row is deleted." : "Nothing is deleted: the row is gone, or not yours to change.");
      change({ row: "", key: "" });
      onChange();
    },
  });
}
