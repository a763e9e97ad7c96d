// The address after `#`. It holds the page and its question, so that reload, back and links work.

import { useEffect, useState } from "./view.js";

/** @returns {{ page: string, query: Query }} */
function current() {
  const [, page, query] = /^#?\/?([^?]*)\??(.*)$/s.exec(location.hash) ?? [];
  return { page: page || "overview", query: Object.fromEntries(new URLSearchParams(query)) };
}

export function useRoute() {
  const [route, setRoute] = useState(current);
  useEffect(() => {
    const follow = () => setRoute(current());
    addEventListener("hashchange", follow);
    follow();
    return () => removeEventListener("hashchange", follow);
  }, []);
  return route;
}

/** @param {string} page @param {Query} [query] */
export function link(page, query = {}) {
  const pairs = Object.entries(query).flatMap(([key, value]) => (value ? [[key, value]] : []));
  return `#/${page}${pairs.length ? `?${new URLSearchParams(pairs)}` : ""}`;
}

/** The present address with some changes. @param {Query} changes */
export function linkWith(changes) {
  const { page, query } = current();
  return link(page, { ...query, ...changes });
}

/** Goes there, and says whether that is another address. @param {Query} changes */
export function change(changes) {
  const [before, after] = [linkWith({}), linkWith(changes)];
  if (after !== before) location.hash = after;
  return after !== before;
}

/** A collection as it is shown, and as it stands in an address. @param {Place} place */
export const nameOf = ({ database, name }) => (database === "default" ? name : `${database}/${name}`);

/** @param {string} text @returns {Place} */
export function placeOf(text) {
  const slash = text.indexOf("/");
  return { database: slash < 0 ? "default" : text.slice(0, slash), name: text.slice(slash + 1) };
}
