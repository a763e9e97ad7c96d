// A field for filters that completes columns, operators, functions and stored values.

import { send } from "../lib/api.js";
import { isVector, textIndexes } from "../lib/catalogue.js";
import { counted } from "../lib/format.js";
import { useLoad } from "../lib/load.js";
import { change } from "../lib/route.js";
import { html, useId, useLayoutEffect, useRef, useState } from "../lib/view.js";

/** @typedef {{ text: string, about: string }} Offer */

const KEYWORDS = /^(and|or|not|in|between|i?like|escape|matches|regex|is|null|true|false|timestamp|date|interval)$/i;
const TOKEN = /'(?:[^'\\]|\\.?|'')*'?|"(?:[^"\\]|\\.?)*"?|`[^`]*`?|[\p{L}\w.]+|[=!<>]+|\S/gsu;
const COMPARISONS = ["=", "!=", "<", "<=", ">", ">=", "in [", "between"];
const FUNCTIONS = ["contains(", "contains_any(", "contains_all(", "length(", "item(", "json_get(", "date_trunc(", "now()", "lower(", "upper(", "any_item(", "geo_distance(", "geo_in_box("];

/** The commonest values that are offered, and the pause in typing before they are asked for. */
const VALUES_MAX = 12;
const PAUSE_MS = 150;

/** A column's name in a filter. @param {string} name */
export const quoteName = (name) => (/^[a-z_][\w.]*$/i.test(name) && !KEYWORDS.test(name) ? name : `\`${name}\``);

/** A text as a constant of a filter. @param {string} text */
export function quoteText(text) {
  const escaped = text.replace(/[\\']/g, "\\$&").replaceAll("\n", "\\n").replaceAll("\r", "\\r");
  return `'${escaped}'`;
}

/** Longer texts are no categories, and would not fit an address. */
const CLICKED_LETTERS_MAX = 200;

/** A button that narrows the browser's filter to the rows with a value, if a filter can say that.
 * @param {{ described: Description, query: Query, name: string, value: unknown, children?: View }} props */
export function Narrow({ described, query: { filter }, name, value, children, ...rest }) {
  const [type, column] = [described.types[name], quoteName(name)];
  if (isVector(type) || described.tiering?.far_columns.includes(name) || value === undefined) return null;
  if ((type === "json" && value !== null) || String(value).length > CLICKED_LETTERS_MAX) return null;
  const constant = (/** @type {unknown} */ item) => (/string|timestamp/.test(type) ? quoteText(String(item)) : String(item));
  let term = value === null ? `${column} is null` : `${column} = ${constant(value)}`;
  if (Array.isArray(value)) term = value.length ? `contains_all(${column}, [${value.map(constant).join(", ")}])` : `length(${column}) = 0`;
  const before = filter && filter !== term ? `${/\bor\b|\|\|/i.test(filter) ? `(${filter})` : filter} and ` : "";
  const label = `Only rows with this ${name}`;
  return html`<button type="button" aria-label=${label} title=${label} onClick=${() => change({ filter: before + term })} ...${rest}>${children}</button>`;
}

/** @param {{ place: Place, described: Description, value: string, onValue: (value: string) => void, isMain?: boolean }} props */
export function FilterField({ place, described, value, onValue, isMain }) {
  const id = useId();
  const input = useRef(/** @type {HTMLInputElement | null} */ (null));
  // The list is open while it has a caret.
  const [{ caret, active }, setList] = useState({ caret: -1, active: -1 });
  const spot = spotOf(value.slice(0, Math.max(0, caret)), described.types);
  const column = caret < 0 ? undefined : spot.valueOf;
  const stored = useLoad(
    (signal) => (column ? storedValues(place, column, described.types[column], spot.begun, signal) : undefined),
    [column, column && spot.begun],
  );
  const offers = caret < 0 ? [] : column ? (stored.isLoading ? [] : (stored.data ?? [])) : offersAt(spot, described);
  const taken = useRef(-1);
  useLayoutEffect(() => {
    if (taken.current >= 0) input.current?.setSelectionRange(taken.current, taken.current);
    taken.current = -1;
    document.getElementById(`${id}-${active}`)?.scrollIntoView({ block: "nearest" });
  }, [value, active]);
  const open = () => setList({ caret: input.current?.selectionStart ?? 0, active: -1 });
  const close = () => setList({ caret: -1, active: -1 });
  /** @param {Offer} offer */
  const take = ({ text }) => {
    const before = `${value.slice(0, caret - spot.begun.length)}${text}${/[([]$/.test(text) ? "" : " "}`;
    taken.current = before.length;
    onValue(before + value.slice(caret));
    setList({ caret: before.length, active: -1 });
  };
  /** @param {KeyboardEvent} event */
  const onKeyDown = (event) => {
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    const chosen = offers[event.key === "Tab" && spot.begun && !event.shiftKey ? Math.max(0, active) : active];
    if (step && caret < 0) open();
    else if (step) setList({ caret, active: (Math.max(active, -step) + step + offers.length) % (offers.length || 1) });
    else if (chosen && (event.key === "Enter" || event.key === "Tab")) take(chosen);
    else if (event.key === "Escape" && offers.length) close();
    else return void (/^(Enter|Arrow|Home|End)/.test(event.key) && close());
    event.preventDefault();
  };
  /** @param {Typed} event */
  const onInput = (event) => {
    onValue(event.currentTarget.value);
    open();
  };
  return html`<div class="field wide completing">
    <label for=${id}>Filter</label>
    <input id=${id} ref=${input} class="mono" value=${value} data-main=${isMain} placeholder=${exampleOf(described)}
      role="combobox" aria-autocomplete="list" aria-expanded=${offers.length > 0} aria-controls="${id}-list"
      aria-activedescendant=${offers[active] && `${id}-${active}`} autocomplete="off" autocapitalize="off" spellcheck=${false}
      onInput=${onInput} onKeyDown=${onKeyDown} onClick=${open} onBlur=${close} />
    <ul id="${id}-list" class="offers" role="listbox" aria-label="Completions" tabindex="-1" hidden=${offers.length === 0}
      onMouseDown=${(/** @type {Event} */ event) => event.preventDefault()}>
      ${offers.map((offer, at) => html`<li id="${id}-${at}" role="option" aria-selected=${at === active} onClick=${() => take(offer)}>
        <code>${offer.text}</code><small>${offer.about}</small>
      </li>`)}
    </ul>
    ${column && stored.error && html`<small class="offers" role="status">No values to offer: ${stored.error.message}</small>`}
  </div>`;
}

/** What stands before the caret: the word that is begun, and the tokens before it.
 * @param {string} text @param {Types} types */
function spotOf(text, types) {
  const tokens = [...(text.match(TOKEN) ?? [])];
  const end = tokens.at(-1) ?? "";
  const isClosed = /^(['"`]).*\1$/s.test(end);
  const begun = text.endsWith(end) && /^[\p{L}\w'"`]/u.test(end) && !isClosed ? (tokens.pop() ?? "") : "";
  const words = tokens.map((token) => (KEYWORDS.test(token) ? token.toLowerCase() : token));
  const compared = /(\S+) (?:==?|!=|<>|(?:not )?in [[(](?: [^\])]* ,)?|,(?: \[(?: [^\]]* ,)?)?)$/.exec(words.join(" "));
  const name = compared?.[1].replaceAll("`", "") ?? "";
  const hasValues = name !== "id" && /^(array<)?string/.test(Object.hasOwn(types, name) ? types[name] : "");
  const isText = words.some((word, at) => word.startsWith("has_") && at === words.length - 4);
  return { begun, words, valueOf: hasValues && !isText ? name : undefined };
}

/** @param {{ begun: string, words: string[] }} spot @param {Description} described @returns {Offer[]} */
function offersAt({ begun, words }, described) {
  const { types } = described;
  const typeAt = (/** @type {number} */ at) => new Map(Object.entries(types)).get(words.at(at)?.replaceAll("`", "") ?? "");
  const all = (/** @type {string[]} */ texts, about = "") => texts.map((text) => ({ text, about }));
  const [last = "and", type] = [words.at(-1), typeAt(-1)];
  let offers = all(["and", "or"]);
  if (words.at(-2)?.startsWith("has_")) {
    offers = all(textIndexes(described).map(({ name }) => `${quoteName(name)},`), "text index");
  } else if (["and", "or", "not", "("].includes(last)) {
    const byWords = textIndexes(described).length ? ["has_words(", "has_any_word(", "has_phrase("] : [];
    const columns = Object.entries(types).map(([name, about]) => ({ text: quoteName(name), about }));
    offers = [...columns, ...all([...FUNCTIONS, ...byWords], "function"), ...all(["not"])];
  } else if (type) {
    const isPlain = !isVector(type) && !type.startsWith("array");
    const forTexts = type === "string" ? ["like", "ilike", "matches"] : [];
    offers = all([...(isPlain ? COMPARISONS : []), ...forTexts, "is null", "is not null"], "operator");
  } else if (/^([=!<>,[+*/%-]+|in|i?like|matches|between|is)$/.test(last)) {
    const constants = { bool: ["true", "false"], timestamp: ["now()", "now() - interval'1 day'"] }[typeAt(-2) ?? ""];
    offers = all(constants ?? []);
  }
  const start = begun.replace("`", "").toLowerCase();
  return offers.filter(({ text }) => text !== begun && text.replace("`", "").toLowerCase().startsWith(start));
}

/** @param {Place} place @param {string} column @param {string} type @param {string} begun @param {AbortSignal} signal */
async function storedValues(place, column, type, begun, signal) {
  await new Promise((done) => setTimeout(done, PAUSE_MS));
  const start = begun.replace(/^['"]/, "");
  const pattern = `${start.replace(/[\\%_]/g, "\\$&")}%`;
  const narrowed = start && type === "string" && { filter: `${quoteName(column)} like {pattern}`, parameters: { pattern } };
  const body = { group_by: [column], limit: VALUES_MAX, timeout_ms: 2000, ...narrowed };
  const { groups } = await send(place, "aggregate", body, { signal });
  return groups.flatMap(({ [column]: value, "count(*)": rows }) =>
    typeof value === "string" && value.startsWith(start) ? [{ text: quoteText(value), about: counted(Number(rows), "row") }] : [],
  );
}

/** @param {Description} described */
function exampleOf({ types }) {
  const [name, type] = Object.entries(types).find(([name, type]) => name !== "id" && type === "string") ?? ["id", types.id];
  return `such as ${quoteName(name)} ${type === "string" ? "like 'a%'" : "< 100"}`;
}
