// The head of the pages about one collection. It chooses and describes the collection for them.

import { describe, hasCode } from "../lib/api.js";
import { listCollections } from "../lib/catalogue.js";
import { useLoad } from "../lib/load.js";
import { link, linkWith, nameOf, placeOf } from "../lib/route.js";
import { html, useEffect } from "../lib/view.js";
import { Choice, Empty, Head, Problem, shown } from "../parts/basics.js";
import { pageOf } from "../parts/navigation.js";
import { NoCollections } from "./sample.js";

/** @typedef {Page & { entry: import("../parts/navigation.js").Entry }} Props */

/** @param {Props} props */
export function WithCollection(props) {
  const { caller, query, entry } = props;
  const { database } = placeOf(query.c ?? "");
  const places = useLoad((signal) => listCollections(caller, database, signal), [database, Boolean(query.c)], 15_000);
  const names = places.data?.map(nameOf) ?? [];
  const first = query.c || places.isLoading ? undefined : names[0];
  useEffect(() => {
    if (first) location.replace(linkWith({ c: first }));
  }, [first]);
  const choose = (/** @type {string} */ c) => (location.hash = link(pageOf(entry), { c }));
  const options = query.c && !names.includes(query.c) ? [query.c, ...names] : names;
  return html`<${Head} title=${entry.title}>
      ${query.c && html`<${Choice} label="Collection" options=${options} value=${query.c} onValue=${choose} />`}
    <//>
    ${query.c
      ? html`<${Described} key=${query.c} ...${props} listError=${places.error} />`
      : shown(places, () => names.length === 0 && html`<${NoCollections} caller=${caller} />`)}`;
}

/** @param {Props & { listError?: Error }} props */
function Described({ caller, query, entry, listError }) {
  const place = placeOf(query.c ?? "");
  const loaded = useLoad((signal) => describe(place, { signal }), [], entry.title === "Indexes" ? 2000 : 10_000);
  if (hasCode(loaded.error, "not_found")) {
    return html`<${Problem} error=${loaded.error} /><${Empty} title="This collection is not there">
      <p><a href="#/overview">Go to the overview</a></p>
    <//>`;
  }
  // Rights go by the collection's own name, also where the address has an alias.
  const page = (/** @type {Description} */ described) => html`<${entry.view} key=${described.collection_id} caller=${caller}
    query=${query} place=${{ ...place, name: described.spec.name }} described=${described} describeAgain=${loaded.reload} />`;
  return html`${!loaded.error && html`<${Problem} error=${listError} />`}${shown(loaded, page)}`;
}
