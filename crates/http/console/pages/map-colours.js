// Turns the values of a column into groups of points, each with a colour.

import { figure } from "../lib/format.js";
import { brief } from "../parts/values.js";

/** @typedef {{ groups: { name: View, tone: string, size: number }[], groupOf: number[] }} Colours */

/** They can be told apart on light and on dark. */
const KINDS = ["#4c78ee", "#f08c2e", "#2bab72", "#e5506a", "#9b6bf0", "#1fb3cf", "#d4b12a", "#e070c4", "#8bb83a", "#a9744f", "#2d7f87", "#f2a0a0"];
const RAMP = ["#5b48c9", "#3f7fe0", "#22aab8", "#46bd72", "#c4c030", "#f2882e"];
const REST = "#98a1b0";

/** @param {unknown[]} values @param {string} [type] none without a column @returns {Colours} */
export function colouring(values, type) {
  if (!type) return { groups: [{ name: "", tone: KINDS[0], size: values.length }], groupOf: values.map(() => 0) };
  /** @type {Map<unknown, number>} */
  const sizes = new Map();
  for (const value of values) if (value !== null) sizes.set(value, (sizes.get(value) ?? 0) + 1);
  const isOrdered = /^(int|float|timestamp)/.test(type) && sizes.size > KINDS.length;
  const { named, find } = isOrdered ? ranges(values, type) : commonest(sizes);
  const groups = [...named, { name: "others", tone: REST }, { name: brief(null), tone: "#6b7380" }].map((group) => ({ ...group, size: 0 }));
  const places = values.map((value) => (value === null ? named.length + 1 : (find(value) ?? named.length)));
  for (const place of places) groups[place].size += 1;
  const used = groups.filter(({ size }) => size > 0);
  return { groups: used, groupOf: places.map((place) => used.indexOf(groups[place])) };
}

/** @param {Map<unknown, number>} sizes */
function commonest(sizes) {
  const top = [...sizes].sort(([, a], [, b]) => b - a).slice(0, KINDS.length);
  const places = new Map(top.map(([value], at) => [value, at]));
  return { named: top.map(([value], at) => ({ name: brief(value), tone: KINDS[at] })), find: (/** @type {unknown} */ value) => places.get(value) };
}

/** Ranges with about as many points each. @param {unknown[]} values @param {string} type */
function ranges(values, type) {
  const numberOf = (/** @type {unknown} */ value) => (type === "timestamp" ? Date.parse(String(value)) : Number(value));
  const told = (/** @type {number} */ value) => (type === "timestamp" ? new Date(value).toJSON()?.slice(0, 19) : figure(value));
  const sorted = values.filter((value) => value !== null).map(numberOf).sort((a, b) => a - b);
  const starts = [...new Set(RAMP.map((_, at) => sorted[Math.floor((at * sorted.length) / RAMP.length)]))];
  const toneOf = (/** @type {number} */ at) => RAMP[Math.round((at * (RAMP.length - 1)) / Math.max(1, starts.length - 1))];
  return {
    named: starts.map((start, at) => ({ name: /** @type {View} */ (`from ${told(start)}`), tone: toneOf(at) })),
    find: (/** @type {unknown} */ value) => Math.max(0, starts.findLastIndex((start) => start <= numberOf(value))),
  };
}
