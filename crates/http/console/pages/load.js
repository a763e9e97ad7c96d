// Loads a file into a collection that is there.

import { checkPlan, isNamedId, planInto } from "../files/plan.js";
import { send } from "../lib/api.js";
import { allColumns, isVeiled, requiredNames } from "../lib/catalogue.js";
import { link } from "../lib/route.js";
import { html, useState } from "../lib/view.js";
import { Act, Check, Choice, table, warnings } from "../parts/basics.js";
import { examplesOf, upload, useFile } from "./file.js";

/** @param {CollectionPage} props */
export function Load(props) {
  const { view, key, found, isReading } = useFile();
  return html`${view}${found && html`<${Form} key=${key} ...${props} found=${found} isReading=${isReading} />`}`;
}

/** @param {CollectionPage & { found: import("./file.js").Survey, isReading: boolean }} props */
function Form({ place, described, query, found, isReading }) {
  const { types } = described;
  const guesses = found.columns;
  const [names, setNames] = useState(() => planInto(guesses, types).map(({ name }) => name));
  const [idName, setIdName] = useState((guesses.find(isNamedId) ?? guesses.find(({ isId, type }) => isId && type === types.id))?.name ?? "");
  const [replaces, setReplaces] = useState(false);
  const id = idName ? guesses.find(({ name }) => name === idName) : undefined;
  const unused = guesses.filter((guess, at) => !names[at] && guess !== id).map(({ name }) => name);
  const load = async () => {
    const columns = guesses.flatMap((from, at) => (names[at] ? { name: names[at], type: types[names[at]], from } : []));
    if (id) columns.push({ name: "id", type: types.id, from: id });
    checkPlan(columns);
    const lacking = requiredNames(described).filter((name) => !names.includes(name));
    if (lacking.length) throw new Error(`Every row needs ${lacking.join(", ")}. Choose the column of the file that goes there.`);
    const notNull = allColumns(described).filter(({ nullable }) => !nullable).map(({ name }) => name);
    const firstId = id ? 0n : await freeId(place, described);
    upload({ place, survey: found, columns, firstId, notNull, verb: id && replaces ? "upsert" : "insert" }, (written) => {
      if (written) location.hash = link("browser", { c: query.c });
    });
  };
  const targets = Object.entries(types).filter(([name]) => name !== "id").map(([name, type]) => [name, `${name} (${type})`]);
  const rows = guesses.map((guess, at) => [
    html`<b>${guess.name}</b>`,
    html`<${Choice} label="${guess.name} goes into" options=${[["", guess === id ? "Only the id" : "Leave it out"], ...targets]} value=${names[at]}
      onValue=${(/** @type {string} */ name) => setNames(names.with(at, name))} />`,
    examplesOf({ ...guess, type: types[names[at]] ?? "string", note: guess === id ? guess.note : "" }),
  ]);
  return html`<section class="card plan">
    <div class="line fields">
      <${Choice} label="Ids" options=${[["", "Give the rows new numbers"], ...guesses.map(({ name }) => name)]} value=${idName} onValue=${setIdName} />
      ${id && html`<${Check} label="Replace rows whose id exists" checked=${replaces} onValue=${setReplaces} />`}
      <span class="grow"></span><${Act} class="primary" disabled=${isReading} action=${load}>Load<//>
    </div>
    ${unused.length > 0 && warnings([`Not loaded: ${unused.join(", ")}. The page Schema adds columns.`])}
    ${table("Columns", ["Column", "Goes into", "In the file"], rows)}
  </section>`;
}

/** The number behind the greatest id. Where that cannot be known, a random one. @param {Place} place @param {Description} described */
async function freeId(place, described) {
  if (isVeiled(described) || described.types.id === "string") return crypto.getRandomValues(new BigUint64Array(1))[0] >> 12n;
  const { rows } = await send(place, "scroll", { order_by: "id", descending: true, limit: 1, columns: [] });
  return BigInt(rows[0]?.id ?? -1) + 1n;
}
