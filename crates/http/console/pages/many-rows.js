// Downloading and deleting the selected rows, or all that pass the filter.

import { send, sendPatiently } from "../lib/api.js";
import { counted } from "../lib/format.js";
import { html } from "../lib/view.js";
import { announce, ask } from "../parts/dialog.js";
import { askDownload } from "../parts/download.js";

/** @typedef {{ row: string, key?: string }} Address */

const UNDO = "The page History can take this back while the server keeps the past.";

/** A request by ids is for one tenant. @param {Address[]} selected */
const byTenant = (selected) =>
  [...new Set(selected.map(({ key }) => key))].map((key) => ({ key, ids: selected.filter((of) => of.key === key).map(({ row }) => row) }));

/** @param {CollectionPage} page @param {{ names: string[], selected: Address[], question: object }} shown */
export function downloadRows({ place, described: { types }, query }, { names, selected, question }) {
  askDownload({
    title: `Download ${selected.length ? counted(selected.length, "selected row") : query.filter ? "all rows that pass the filter" : "all rows"}`,
    name: place.name,
    types,
    columns: ["id", ...names],
    others: Object.keys(types).filter((name) => name !== "id" && !names.includes(name)),
    async *pages([, ...columns], signal) {
      for (const wanted of byTenant(selected)) yield (await sendPatiently(place, "get", { ...wanted, columns }, { signal })).rows;
      if (selected.length) return;
      /** @type {string | null | undefined} */
      let cursor;
      do {
        const page = await sendPatiently(place, "scroll", { ...question, columns, cursor, limit: 5000 }, { signal });
        yield page.rows;
        cursor = page.next;
      } while (cursor);
    },
  });
}

/** @param {CollectionPage} page @param {Address[]} selected @param {() => void} onChange */
export async function deleteRows({ place, query: { filter } }, selected, onChange) {
  const rows = selected.length || (await send(place, "count", { filter })).count;
  const which = selected.length ? "The selected rows are deleted." : html`All rows that pass <code>${filter}</code> are deleted, on every page.`;
  let [deleted, isPending] = [0, false];
  ask({
    title: `Delete ${counted(rows, "row")} of ${place.name}?`,
    body: html`<p>${which}</p><p class="muted">${UNDO}</p>`,
    verb: "Delete rows",
    isDangerous: true,
    run: async () => {
      try {
        for (const body of selected.length ? byTenant(selected) : [{ filter }]) {
          const answer = await send(place, "delete", body, { timeoutS: 600 });
          deleted += answer.deleted;
          isPending ||= Boolean(answer.copies?.pending);
        }
      } finally {
        onChange();
      }
      announce(isPending ? "The rows are being deleted." : `${counted(deleted, "row")} deleted.${deleted < rows ? " The others are gone, or not yours to change." : ""}`);
    },
  });
}
