// Changing and adding rows. Only the columns that the user has touched are sent.

import { hasCode, send } from "../lib/api.js";
import { allColumns, isVector, keyOf, requiredNames, shardKey } from "../lib/catalogue.js";
import { counted } from "../lib/format.js";
import { compact, JsonText, stringify } from "../lib/json.js";
import { html, useId, useState } from "../lib/view.js";
import { Check } from "../parts/basics.js";
import { announce, ask } from "../parts/dialog.js";
import { briefId, longTextOf } from "../parts/values.js";

/** The new text of each touched column, or null. @typedef {Map<string, string | null>} Edits */

/** @param {CollectionPage} page @param {Row} shown @param {() => void} onSaved */
export const editAnew = (page, shown, onSaved) =>
  reread(page, shown).then(({ row }) => editRow(page, row, onSaved), (error) => announce(error.message));

/** @param {CollectionPage} page @param {Row} row */
async function reread({ place, described }, row) {
  const columns = Object.keys(row).filter((name) => name !== "id");
  const wanted = { ids: [row.id], key: keyOf(described, row), columns, consistency: "strong" };
  const { rows, versions } = await send(place, "get", { ...wanted, with_versions: true }).catch((error) => {
    // A held feature level refuses versions. Any other fault of the request comes again without them.
    if (hasCode(error, "invalid_argument")) return send(place, "get", wanted);
    throw error;
  });
  if (!rows[0]) throw new Error("The row is gone.");
  return { row: rows[0], versions };
}

/** @param {CollectionPage} page @param {Row} before @param {Record<string, unknown>} values */
async function update(page, before, values) {
  let refused;
  for (let saves = 0; saves < 10; saves++) {
    const { row, versions } = await reread(page, before);
    const changed = Object.keys(values).filter((name) => stringify(row[name]) !== stringify(before[name]));
    if (changed.length) throw new Error(`Somebody else has changed ${changed.join(", ")}. Edit the row again.`);
    if (saves && versions?.[0] === refused) throw new Error("The row is not yours to change.");
    const { updated, copies } = await send(page.place, "update", { rows: [{ id: row.id, ...values }], key: keyOf(page.described, row), versions });
    if (updated || copies?.pending) return;
    refused = versions?.[0];
  }
  throw new Error("The row changes all the time. Save again.");
}

/** @param {CollectionPage} page @param {Row | undefined} row none for a new one @param {() => void} onSaved */
export function editRow(page, row, onSaved) {
  const { place, described } = page;
  const { spec, types } = described;
  const required = row ? [] : ["id", ...requiredNames(described)];
  const names = Object.keys(types).filter((name) => !row || (name !== "id" && name !== shardKey(described) && Object.hasOwn(row, name)));
  /** @type {Edits} */
  const edits = new Map();
  const fields = names.map((name) => html`<${Editor} name=${name} type=${types[name]} stored=${row?.[name]} edits=${edits}
    column=${allColumns(described).find((column) => column.name === name)} isRequired=${required.includes(name)} />`);
  const save = async () => {
    const lacking = required.filter((name) => !edits.has(name));
    if (lacking.length) throw new Error(`The row needs ${lacking.join(", ")}.`);
    const values = Object.fromEntries([...edits].map(([name, text]) => [name, valueOf(name, types[name], text)]));
    if (!row) {
      const { inserted, copies } = await send(place, "insert", { rows: [values] });
      if (!inserted && !copies?.pending) throw new Error("A row with this id exists already.");
    } else if (edits.size) {
      await update(page, row, values);
    }
    announce(edits.size ? "The row is saved." : "Nothing was changed.");
    onSaved();
  };
  const note = row ? "Only the columns that you change are written." : "A column that is not required, and that you leave alone, gets its default, or null.";
  const made = spec.vectors.map(({ name, embed }) => embed && `A model makes ${name} of ${embed.from}, unless you give it. `);
  ask({ title: row ? `Edit row ${briefId(row.id)}` : "New row", body: html`<p class="muted">${note} ${made}</p>${fields}`, verb: "Save", run: save, hasEdits: () => edits.size > 0 });
}

/** @param {{ name: string, type: string, stored: unknown, column?: { nullable: boolean, dimension?: number }, isRequired: boolean, edits: Edits }} props */
function Editor({ name, type, stored, column, isRequired, edits }) {
  const id = useId();
  const before = stored === null || stored === undefined ? stored : longTextOf(stored);
  const [{ text, isNull }, setState] = useState({ text: before ?? "", isNull: before === null });
  /** @param {string} text @param {boolean} isNull */
  const set = (text, isNull) => {
    const after = isNull ? null : withLineEnds(text, before ?? "");
    if (after === before || (before === undefined && after === "" && type !== "string")) edits.delete(name);
    else edits.set(name, after);
    setState({ text, isNull });
  };
  const isLong = name !== "id" && (/^(string|json|array)/.test(type) || isVector(type));
  const lines = Math.min(8, Math.max(text.split("\n", 8).length, Math.ceil(text.length / 60)));
  return html`<div class="field">
    <div class="line">
      <label class="grow" for=${id}>${name}</label>${isRequired && html`<span class="badge warn">required</span>`}<small>${type}</small>
      ${edits.has(name) && before !== undefined && html`<span class="badge accent">changed</span>`}
      ${column?.nullable && html`<${Check} label="null" aria-label="${name} is null" checked=${isNull} onValue=${(/** @type {boolean} */ is) => set(text, is)} />`}
    </div>
    <${isLong ? "textarea" : "input"} id=${id} class=${type === "string" ? "" : "mono"} rows=${isLong ? lines : undefined} spellcheck=${false}
      value=${isNull ? "" : text} placeholder=${isNull ? "null" : exampleOf(type, column?.dimension)} aria-required=${isRequired} onInput=${(/** @type {Typed} */ event) => set(event.currentTarget.value, false)} />
  </div>`;
}

/** A field turns all line ends into \n. This puts them back. @param {string} typed @param {string} stored */
function withLineEnds(typed, stored) {
  if (!stored.includes("\r")) return typed;
  const [ends, old, lines] = [stored.match(/\r\n|\r|\n/g) ?? [], stored.split(/\r\n|\r|\n/), typed.split(/\r\n|\r|\n/)];
  const added = lines.length - old.length;
  const same = lines.findIndex((line, at) => line !== old[at]);
  /** @param {number} at */
  const endOf = (at) => (same < 0 || at < same ? ends[at] : at - added >= same ? ends[at - added] : undefined) ?? ends[0];
  return lines.map((line, at) => (at ? endOf(at - 1) + line : line)).join("");
}

/** @param {string} type @param {number} [dimension] */
function exampleOf(type, dimension) {
  if (dimension) {
    const [length, unit] = type.includes("binary") ? [dimension / 8, "byte"] : [dimension, "number"];
    const vector = `[${(/f\d/.test(type) ? [0.1, 0.9, 0.4] : [1, 9, 4]).slice(0, length).join(", ")}${length > 3 ? ", …" : ""}]`;
    return type.startsWith("multi") ? `lists of ${counted(length, unit)}, such as [${vector}, …]` : `${counted(length, unit)}, such as ${vector}`;
  }
  const examples = { bool: "true", timestamp: "2027-01-05T10:30:00Z", sparse: '{"7": 0.5}', array: type.includes("string") ? '["a", "b"]' : "[]" };
  const example = new Map(Object.entries(examples)).get(type.split("<")[0]);
  return example ? `such as ${example}` : "";
}

/** Numbers and documents travel as they were typed, and the server checks them.
 * @param {string} name @param {string} type @param {string | null} text */
function valueOf(name, type, text) {
  if (text === null || type === "string") return text;
  if (type === "timestamp" || type === "int64") return text.trim();
  try {
    JSON.parse(text);
  } catch (error) {
    throw new Error(`${name}: this is no ${type}: ${/** @type {Error} */ (error).message}`, { cause: error });
  }
  return new JsonText(type === "json" ? compact(text) : text);
}
