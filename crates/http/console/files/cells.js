// Values as people write them, turned into those of a column's type. Numbers keep their digits.

import { JsonText } from "../lib/json.js";

export const MISSING = /^(|null|none|nan|na|#?n\/a|-)$/i;
export const BOOL = /^(?:(true|yes|wahr|vrai)|false|no|falsch|faux)$/i;
export const CURRENCY = /(?<=^-?)\p{Sc}\s?|\s?\p{Sc}$/u;

const NUMBERS = {
  ".": /^([-+]?)(\d*|[1-9]\d{0,2}(?:,\d\d)*(?:[,'’\s]\d{3})+)(?:\.(\d+))?(e[-+]?\d+)?$/i,
  ",": /^([-+]?)(\d*|[1-9]\d{0,2}(?:[.'’\s]\d{3})+)(?:,(\d+))?(e[-+]?\d+)?$/i,
};
const TIME = /(?:T|,? )(\d\d?:\d\d(?::\d\d(?:\.\d+)?)?(?:\s?[AP]M)? ?(?:Z|UTC|[-+]\d\d(?::?\d\d)?)?)$/i;
const MONTHS = "january february march april may june july august september october november december".split(" ");

/** @param {string | JsonText} cell */
export const textIn = (cell) => (cell instanceof JsonText ? cell.text : cell);

/** A number as JSON spells it, if it is one with this decimal mark. @param {string} text @param {string} mark */
export function numberOf(text, mark) {
  const [, sign, whole, fraction, power = ""] = NUMBERS[mark === "," ? "," : "."].exec(text.replace(CURRENCY, "").replace("−", "-")) ?? [];
  if (!whole && !fraction) return undefined;
  return `${sign === "-" ? "-" : ""}${whole.replace(/^0+|\D/g, "") || 0}${fraction ? `.${fraction}` : ""}${power}`;
}

/** A date with the year first, if it is one in this order. The server reads its time. @param {string} text @param {string} order day or month first */
export function dateOf(text, order) {
  const [, first, between, second, third] = /^(\w+)([-/. ])(\w+),?\2(\d+)$/.exec(text.replace(TIME, "")) ?? [];
  if (!first) return undefined;
  const monthOf = (/** @type {string} */ name) => (name.length > 2 ? MONTHS.findIndex((month) => month.startsWith(name.toLowerCase())) + 1 : 0);
  let parts = order === "day" || between === "." ? [third, second, first] : [third, first, second];
  if (monthOf(first)) parts = [third, `${monthOf(first)}`, second];
  else if (monthOf(second)) parts = [third, `${monthOf(second)}`, first];
  else if (between === " ") return undefined;
  else if (first.length === 4) parts = [first, second, third];
  const day = parts.map((part) => part.padStart(2, "0")).join("-");
  if (day.length !== 10 || !new Date(day).toJSON()?.startsWith(day)) return undefined;
  return [day, TIME.exec(text)?.[1].replace(/\s/g, " ")].filter(Boolean).join(" ");
}

/** @param {string} text @returns {unknown} undefined if it is no JSON */
export function parsed(text) {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

/** The items of a list as JSON, Python, NumPy or Postgres prints it. @param {string} text @returns {unknown[] | undefined} */
export function listOf(text) {
  const list = parsed(text);
  if (list !== undefined) return Array.isArray(list) ? list : undefined;
  if (/^\[\s*(('[^'\\]*'|"[^"\\]*"),?\s*)+\]$/.test(text)) return text.match(/'[^']*'|"[^"]*"/g)?.map((item) => item.slice(1, -1));
  const inner = text.replace(/^[[{(](.*)[\]})]$/s, "$1").trim();
  const numbers = (inner.includes(";") ? inner.replaceAll(",", ".") : inner).split(/\s*[,;|]\s*|\s+/).map((item) => (item ? Number(item) : NaN));
  return numbers.every(Number.isFinite) ? numbers : undefined;
}

/** Reads by the known way, or else by the only one that fits.
 * @param {typeof numberOf} read @param {string} text @param {string[]} ways */
function either(read, text, ways) {
  const [one, other] = new Set(ways.flatMap((way) => read(text, way) ?? []));
  if (other) throw new Error(`${text} can be ${one} or ${other}`);
  return one;
}

/** @param {Cell} cell @param {string} type @param {Spelling} spelling @returns {unknown} null for a missing value */
export function valueOf(cell, type, spelling) {
  if (cell === null || type === "string") return cell && textIn(cell);
  const text = textIn(cell).trim();
  if (type === "json") return spelling.isJson || parsed(text) === undefined ? cell : new JsonText(text);
  if (MISSING.test(text)) return null;
  let value;
  if (type === "bool") value = BOOL.test(text) ? Boolean(BOOL.exec(text)?.[1]) : /^[01tfyn]$/i.test(text) ? /[1ty]/i.test(text) : undefined;
  else if (type === "timestamp") value = either(dateOf, text, spelling.order ? [spelling.order] : ["day", "month"]) ?? text;
  else if (/^(int|float)/.test(type)) {
    const number = either(numberOf, text, cell instanceof JsonText ? ["."] : spelling.mark ? [spelling.mark] : [".", ","]);
    value = number && new JsonText(number);
  } else if (typeof parsed(text) === "object") value = new JsonText(text);
  else if (type.startsWith("array") && !/^\[\s*['"]/.test(text)) {
    const items = text.replace(/^[[{](.*)[\]}]$/s, "$1").trim().split(/[;|]/.test(text) ? /[;|]/ : /string|time/.test(type) ? "," : /[,\s]+/);
    value = items.map((item) => valueOf(item.trim(), type.slice(6, -1), spelling));
  } else value = listOf(text);
  if (value === undefined) throw new Error(`"${text.slice(0, 60)}" is no ${type}`);
  return value;
}
