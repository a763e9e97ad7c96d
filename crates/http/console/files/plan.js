// Which column of a file becomes which column of a collection.

import { valueOf } from "./cells.js";

/** @typedef {import("./survey.js").Guess} Guess */
/** @typedef {{ name: string, type: string, dimension?: number, hasWords?: boolean, from?: Guess }} Planned without a type it is left out */

export const TEXT_COLUMNS_MAX = 16;

/** A name that the server allows, or "". @param {string} text */
export const allowedName = (text) =>
  text.replaceAll("ß", "ss").normalize("NFKD").replace(/\p{M}/gu, "").replace(/^[^\w]+|[^\w]+$/g, "").replace(/[^\w.-]+/g, "_").slice(0, 120);

/** @param {string} type */
export const isText = (type) => type.includes("string");

/** @param {Guess} guess */
export const isNamedId = ({ name }) => /^id$/i.test(name);

/** The columns of a new collection. @param {Guess[]} guesses @returns {Planned[]} */
export function planNew(guesses) {
  const taken = new Set(["id"]);
  let texts = 0;
  return guesses.map((from, at) => {
    let name = allowedName(from.name) || `column${at + 1}`;
    while (taken.has(name)) name += `_${at + 1}`;
    taken.add(name);
    const hasWords = isText(from.type) && !from.isLink && !isNamedId(from) && ++texts <= TEXT_COLUMNS_MAX;
    return { name, type: from.type, dimension: from.dimension, hasWords, from };
  });
}

/** Matches names, whatever their letter case, and a file's only vectors with a collection's.
 * @param {Guess[]} guesses @param {Types} types @returns {Planned[]} */
export function planInto(guesses, types) {
  const names = Object.keys(types).filter((name) => name !== "id");
  const plain = (/** @type {string} */ name) => name.toLowerCase().replace(/[-_.]/g, "");
  const vectors = names.filter((name) => types[name].startsWith("vector"));
  const isSingle = vectors.length === 1 && guesses.filter(({ type }) => type === "vector").length === 1;
  return planNew(guesses).map(({ name: own, type, from }) => {
    const name = names.find((name) => name === own) ?? names.find((name) => plain(name) === plain(own)) ?? (isSingle && type === "vector" ? vectors[0] : "");
    return { name, type: name && types[name], from };
  });
}

/** Fails before anything is written, if values can be read in two ways. @param {Planned[]} columns */
export function checkPlan(columns) {
  for (const [at, { name, type, from }] of columns.entries()) {
    if (columns.findIndex((other) => other.name === name) < at) throw new Error(`Two columns have the name ${name}.`);
    if (/^(int|float)/.test(type) && from?.doubts.mark) throw new Error(`${from.name}: ${from.doubts.mark}. Choose the decimal mark.`);
    if (type === "timestamp" && from?.doubts.order) throw new Error(`${from.name}: ${from.doubts.order}. Choose the order of dates.`);
  }
}

/** A value that the file lacks is left out, so that the column's default applies. @param {FileRow} row @param {Planned[]} columns */
export function rowOf({ cells, fault }, columns) {
  if (fault) throw new Error(fault);
  return Object.fromEntries(columns.map(({ name, type, from }) => {
    try {
      const cell = from && cells.get(from.name);
      return [name, from && cell !== undefined ? valueOf(cell, type, from.spelling) : undefined];
    } catch (cause) {
      throw new Error(`${name}: ${/** @type {Error} */ (cause).message}`, { cause });
    }
  }));
}
