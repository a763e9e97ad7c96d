// Figures as people read them. 64-bit integers arrive as texts, so all of these take both.

/** @typedef {number | string} Figure */

const whole = new Intl.NumberFormat("en", { maximumFractionDigits: 0 });
const short = new Intl.NumberFormat("en", { maximumSignificantDigits: 3 });

/** @param {Figure} value */
export const count = (value) => whole.format(Number(value));

/** Three digits, or all before the point. @param {Figure} value */
export const figure = (value) => (Math.abs(Number(value)) >= 1000 ? whole : short).format(Number(value));

/** @param {Figure} value @param {string} one @param {string} [many] */
export const counted = (value, one, many = `${one}s`) => `${count(value)} ${Number(value) === 1 ? one : many}`;

/** @param {number} share */
export const percent = (share) => `${share < 0.1 ? Number((share * 100).toFixed(1)) : Math.round(share * 100)} %`;

/** @param {Figure} value */
export function bytes(value) {
  const power = Math.min(4, Math.floor(Math.log2(Math.max(1, Number(value))) / 10));
  return `${figure(Number(value) / 1024 ** power)} ${["B", "KiB", "MiB", "GiB", "TiB"][power]}`;
}

/** @type {[number, string][]} */
const TIME_UNITS = [[864e8, "d"], [36e8, "h"], [6e7, "min"], [1e6, "s"], [1e3, "ms"]];

/** @param {Figure} value */
export function micros(value) {
  const [size, unit] = TIME_UNITS.find(([size]) => Number(value) >= size) ?? [1, "µs"];
  return `${figure(Number(value) / size)} ${unit}`;
}

/** A time in whole units. @param {Figure} seconds */
export function age(seconds) {
  const [size, unit] = TIME_UNITS.slice(0, 3).find(([size]) => Number(seconds) * 1e6 >= 2 * size) ?? [1e6, "s"];
  return `${count(Math.floor((Number(seconds) * 1e6) / size))} ${unit}`;
}

/** A moment in the browser's time zone. @param {Figure} unixUs */
export const moment = (unixUs) => new Date(Number(unixUs) / 1000).toLocaleString("sv");

/** `PLAN_WAY_PARTIAL_INDEX` as `partial index`. @param {string} value @param {string} prefix */
export const spoken = (value, prefix) => value.replace(`${prefix}_`, "").replaceAll("_", " ").toLowerCase();

/** @param {string} text */
export const capital = (text) => text.charAt(0).toUpperCase() + text.slice(1);

/** @template T @param {T[]} items @param {(item: T) => Figure} of */
export const sum = (items, of) => items.reduce((total, item) => total + Number(of(item)), 0);

/** @template T @param {T[]} items @param {(item: T) => Figure} of */
export const most = (items, of) => items.reduce((top, item) => Math.max(top, Number(of(item))), 0);
