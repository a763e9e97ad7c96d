// The user's choice of the columns that a table or the hits show.

import { keep, kept } from "../lib/kept.js";
import { nameOf } from "../lib/route.js";
import { html, useState } from "../lib/view.js";
import { Check } from "./basics.js";
import { ask } from "./dialog.js";

/** Only what differs from the usual columns is kept, so a new column is not hidden by an old choice.
 * @param {CollectionPage} page @param {string} view @param {{ all: string[], usual: string[], noun?: string, most?: number }} names
 * @returns {[string[], View]} the columns, and the button that changes them */
export function useColumns({ place, described }, view, { all, usual, noun = "Columns", most = Infinity }) {
  const key = `${view}-${nameOf(place)}`;
  const [choice, setChoice] = useState(() => kept(key));
  const marks = choice.split(" ");
  const chosen = all.filter((name) => (usual.includes(name) ? !marks.includes(`-${name}`) : marks.includes(`+${name}`)));
  const choose = () => ask({
    title: `${noun} to show`,
    body: html`<div class="ticks">${all.map((name) => html`<${Check} label=${html`${name} <small>${described.types[name]}</small>`}
      name="column" value=${name} defaultChecked=${chosen.includes(name)} />`)}</div>`,
    verb: "Show",
    run: (form) => {
      if (form.all("column").length > most) throw new Error(`Choose at most ${most}.`);
      const changed = all.filter((name) => form.all("column").includes(name) !== usual.includes(name));
      keep(key, changed.map((name) => (usual.includes(name) ? "-" : "+") + name).join(" "));
      setChoice(kept(key));
    },
  });
  const label = chosen.length < all.length ? `${noun}: ${chosen.length} of ${all.length}` : noun;
  return [chosen, all.length > 0 && html`<button type="button" class="small" onClick=${choose}>${label}</button>`];
}
