// Stored values, as text.

import { shardKey } from "../lib/catalogue.js";
import { count } from "../lib/format.js";
import { indent, JsonText, stringify } from "../lib/json.js";
import { html, useState } from "../lib/view.js";
import { announce } from "./dialog.js";
import { PICTURE_NAME, urlOf } from "./pictures.js";

/** What the name of a column says of its values. */
export const TITLE_NAME = /^((product|item|display|full|page)[-_.]?)?(title|name|headline|heading|subject|titel|titre|titulo|nom|nombre|bezeichnung)$|^product$/i;
export const PROSE_NAME = /descri|summary|abstract|beschreibung|^(text|body|content)$/i;
export const PRICE_NAME = /price|preis|prix|precio|cost$/i;
export const CODE_NAME = /(^|[-_.])(ur[li]|link|href|sku|id|uuid|ean|asin|hash|code)s?$/i;

/** The columns that a hit shows unasked. */
const HIT_COLUMNS = 6;

/** Letters that a table's cell gets. The row's panel has the rest. */
const CELL_LETTERS = 200;

/** Letters of an id in a heading. A UUID fits. */
const ID_LETTERS = 40;

/** Letters of a value that are laid out before the user asks for all. */
const FIRST_LETTERS = 2000;

/** @param {unknown} value */
export const textOf = (value) => (typeof value === "string" ? value : stringify(value ?? null));

/** A value in full, as it is read and edited. @param {unknown} value */
export const longTextOf = (value) => (value instanceof JsonText ? indent(value.text) : textOf(value));

/** @param {string} type */
export const isNumber = (type) => /^(int|float)/.test(type);

/** @param {unknown} value */
export function brief(value) {
  if (value === null || value === undefined) return html`<span class="null">null</span>`;
  const text = textOf(value);
  return text.length > CELL_LETTERS ? `${text.slice(0, CELL_LETTERS)}…` : text;
}

/** A web address as a link, and any other value in brief. @param {unknown} value @param {number} [letters] of an address */
export function linked(value, letters = 40) {
  const url = urlOf(value);
  if (!url) return brief(value);
  const text = letters === Infinity ? String(value) : url.host + url.pathname + url.search;
  return html`<a href=${url.href} target="_blank" rel="noreferrer">${text.length > letters ? `${text.slice(0, letters)}…` : text}</a>`;
}

/** @param {unknown} value */
export async function copyValue(value) {
  /** @param {ClipboardEvent} event */
  const fill = (event) => {
    event.clipboardData?.setData("text/plain", textOf(value));
    event.preventDefault();
  };
  try {
    await navigator.clipboard.writeText(textOf(value));
  } catch {
    // Pages that come over plain HTTP have only the older way.
    document.addEventListener("copy", fill);
    const isCopied = document.execCommand("copy");
    document.removeEventListener("copy", fill);
    if (!isCopied) return announce("The browser forbids copying. Select the value, and press Ctrl+C.");
  }
  announce("The value is copied.");
}

/** An id that fits a line. @param {string} id */
export const briefId = (id) => (id.length > ID_LETTERS ? `${id.slice(0, ID_LETTERS - 12)}…${id.slice(-11)}` : id);

/** @param {{ value: unknown }} props */
export function Value({ value }) {
  const [isWhole, setWhole] = useState(false);
  if (value === null || value === undefined) return brief(value);
  const text = longTextOf(value);
  if (text.length <= FIRST_LETTERS && urlOf(value)) return linked(value, Infinity);
  const isCut = !isWhole && text.length > FIRST_LETTERS;
  return html`<span class="value ${typeof value === "object" ? "mono" : ""}">${isCut ? `${text.slice(0, FIRST_LETTERS)}… ` : text}</span>
    ${isCut && html`<button type="button" class="small" onClick=${() => setWhole(true)}>Show all ${count(text.length)} characters</button>`}`;
}

/** A text with its matches marked. A long one begins shortly before the first.
 * @param {string} text @param {[number, number][]} ranges of UTF-8 bytes @param {number} [letters] half of the most that are shown */
export function marked(text, ranges, letters = CELL_LETTERS) {
  const encoded = new TextEncoder().encode(text);
  const decoder = new TextDecoder("utf-8", { ignoreBOM: true });
  const edges = [0, ...ranges.flat(), encoded.length];
  const pieces = edges.slice(1).map((end, at) => decoder.decode(encoded.subarray(edges[at], end)));
  if (pieces[0].length > letters) pieces[0] = `…${pieces[0].slice(-letters / 4)}`;
  let room = 2 * letters;
  return pieces.map((piece, at) => {
    if (room < 0) return null;
    const fitting = piece.length > room ? `${piece.slice(0, room)}…` : piece;
    room -= piece.length;
    return at % 2 ? html`<mark>${fitting}</mark>` : fitting;
  });
}

/** The columns that say best what a row is: titles, descriptions, other searched texts, strings, and the rest.
 * Links and codes come last. The shard key says only whose it is.
 * @param {Description} described */
export function tellingColumns(described) {
  const indexed = (described.texts?.indexes ?? []).flatMap((index) => index.columns.map(({ name }) => name));
  indexed.push(...described.spec.vectors.map(({ embed }) => embed?.from ?? ""));
  const names = described.spec.columns.map(({ name }) => name).filter((name) => name !== shardKey(described));
  /** @param {string} name */
  const rank = (name) => {
    const [isString, isIndexed] = [described.types[name] === "string", indexed.includes(name)];
    if (CODE_NAME.test(name) || PICTURE_NAME.test(name)) return 5;
    return [isString && TITLE_NAME.test(name), isString && PROSE_NAME.test(name), isIndexed, isString, true].indexOf(true);
  };
  return names.sort((a, b) => rank(a) - rank(b));
}

/** The most telling columns, with a price and a picture if there are any. @param {Description} described */
export function hitColumns(described) {
  const names = tellingColumns(described);
  const picture = names.find((name) => PICTURE_NAME.test(name) && described.types[name].includes("string"));
  return [...new Set([names.find((name) => PRICE_NAME.test(name)) ?? [], picture ?? [], names].flat())].slice(0, HIT_COLUMNS);
}
