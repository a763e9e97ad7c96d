// What an empty server offers: a file of the user's, or the demo's words.

import { pathOf, request, send, SERVER } from "../lib/api.js";
import { count } from "../lib/format.js";
import { useAction } from "../lib/load.js";
import { link } from "../lib/route.js";
import { isOpen, may, maySomewhere } from "../lib/session.js";
import { html, useEffect, useRef, useState } from "../lib/view.js";
import { Code, Empty, Fold, Problem } from "../parts/basics.js";
import { announce, ask } from "../parts/dialog.js";
import { DropZone, handTo } from "../parts/drop-zone.js";

/** @typedef {{ declaration: object, rows: Row[] }} Sample */

export const WORDS = { database: "default", name: "words" };
const BATCH_ROWS = 500;

/** @param {{ caller: Wire.WhoAmIResponse }} props */
export function NoCollections({ caller }) {
  if (!maySomewhere(caller, "manage")) {
    return html`<${Empty} title="No collections"><p>There is none that you may read. <a href="#/access">See your rights</a>.</p><//>`;
  }
  const declaration = '{"vectors": [{"name": "vector", "dimension": 384, "metric": "cosine"}]}';
  const key = isOpen(caller) ? "" : ' -H "authorization: Bearer $VICINAL_KEY"';
  const command = `curl ${SERVER}/v1/collections/docs -X PUT${key} --json \\\n  '${declaration}'`;
  return html`<section class="card welcome">
    <h2>This server has no collections yet</h2>
    <${DropZone} onFile=${handTo(link("new-collection"))} />
    <p class="muted">You see its columns before anything is stored. Or <a href=${link("new-collection")}>declare the columns yourself</a>.</p>
    ${may(caller, "manage", WORDS) && html`<p class="muted">No file at hand? Try 10,000 English words, each with a definition and a vector.</p>
      <button type="button" onClick=${loadWords}>Load the demo's words</button>`}
    <${Fold} summary="From a terminal" show=${() => html`<${Code} label="Command" text=${command} />`} />
  </section>`;
}

/** Whether a collection is the demo's, with rows missing. @param {Place} place @param {Description} described */
export const lacksWords = (place, { rows, types, spec }) =>
  pathOf(place) === pathOf(WORDS) && "gloss" in types && spec.vectors[0]?.dimension === 384 && rows < 10_000 && rows % BATCH_ROWS === 0;

export function loadWords() {
  ask({ title: "Loading the demo's words", body: html`<${Loading} />` });
}

/** Upserts, so it may be stopped and repeated. Closing the dialog stops it. */
function Loading() {
  const [{ done, total }, setProgress] = useState({ done: 0, total: 0 });
  const action = useAction();
  const [ending] = useState(() => new AbortController());
  const element = useRef(/** @type {HTMLElement | null} */ (null));
  const sample = useRef(/** @type {Sample | undefined} */ (undefined));
  const load = async () => {
    const options = { signal: ending.signal, timeoutS: 600 };
    const { declaration, rows } = (sample.current ??= /** @type {Sample} */ (await request("GET", "/v1/sample", undefined, options)));
    await request("PUT", pathOf(WORDS), declaration, options);
    for (let from = done; from < rows.length; from += BATCH_ROWS) {
      setProgress({ done: from, total: rows.length });
      await send(WORDS, "upsert", { rows: rows.slice(from, from + BATCH_ROWS) }, options);
    }
    await send(WORDS, "flush", {}, options);
    element.current?.closest("dialog")?.close();
    announce(`${count(rows.length)} words are loaded.`);
    location.hash = link("playground", { c: WORDS.name, text: "which wind brings heavy rain?" });
  };
  useEffect(() => {
    action.run(load);
    return () => ending.abort();
  }, []);
  return html`<div ref=${element} class="stack">
    <progress aria-label="Words loaded" ...${total ? { max: total, value: done } : {}}></progress>
    <p>${total ? `${count(done)} of ${count(total)} words` : "Fetching them from the server…"}</p>
    <p class="muted">Closing this stops it. The overview offers to go on later.</p>
    <${Problem} error=${action.error} retry=${() => action.run(load)} />
  </div>`;
}
