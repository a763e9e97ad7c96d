// The rows that a search is to be like and unlike. The address has each list as JSON.

import { linkWith } from "../lib/route.js";
import { html } from "../lib/view.js";
import { briefId } from "../parts/values.js";

/** @param {string} [text] @returns {string[]} */
export function idsOf(text) {
  try {
    return text ? JSON.parse(text).map(String) : [];
  } catch (error) {
    throw new Error("The address has a damaged list of rows.", { cause: error });
  }
}

/** @param {string[]} ids */
const listed = (ids) => (ids.length ? JSON.stringify([...new Set(ids)]) : "");

/** Links that make a hit one more example. The examples of a search have one tenant.
 * @param {Search} search @param {string} id @param {string} [key] */
export function exampleLinks(search, id, key) {
  const own = search.key === key ? search : undefined;
  const [like, unlike] = [own?.like ?? (own?.id ? [own.id] : []), own?.unlike ?? []];
  const others = like.filter((other) => other !== id);
  /** @param {string} side @param {string[]} like @param {string[]} unlike */
  const link = (side, like, unlike) => html`<a class="button" title="${side} like this" aria-label="${side} like this: row ${id}"
    href=${linkWith({ like: listed(like), unlike: listed(unlike), key, id: "", about: "", text: "", page: "" })}>${side === "More" ? "+" : "−"}</a>`;
  return html`${link("More", [...like, id], unlike)}${others.length > 0 && link("Less", others, [...unlike, id])}`;
}

/** The examples of a search, each with a link that takes it out. @param {Search} search */
export function exampleList({ like = [], unlike = [] }) {
  /** @param {string} side @param {string[]} ids */
  const links = (side, ids) => ids.map((id) => html`<a class="button small" aria-label="Remove the example ${briefId(id)}"
    href=${linkWith({ [side]: listed(ids.filter((other) => other !== id)), page: "" })}><span>${briefId(id)} ×</span></a>`);
  return like.length > 0 && html`<p class="line">Like ${links("like", like)}${unlike.length > 0 && html`unlike ${links("unlike", unlike)}`}</p>`;
}
