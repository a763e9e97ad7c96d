// Timestamps as dates. The server counts microseconds, and a Date only milliseconds.

/** The JSON of each date that lost something when it was read, so that a copy of a row is exact. */
const exact = new WeakMap<Date, { ms: number; json: string }>();

/** Reads a timestamp of an answer. One that no Date can hold gives an invalid Date. */
export function timeOf(text: string): Date {
  // This is the spelling outside the years 0 to 9999.
  const us = /^timestamp\((-?\d+)\)$/.exec(text)?.[1];
  const date = new Date(us ? Number(BigInt(us) / 1000n) : text.replace(/(\.\d{3})\d+/, "$1"));
  if (us || /\.\d{3}(?!0*Z)/.test(text)) exact.set(date, { ms: +date, json: us ?? `"${text}"` });
  return date;
}

/** Writes a date for a request, unless it is invalid. */
export function timeJson(date: Date): string | undefined {
  const [read, ms] = [exact.get(date), date.getTime()];
  if (read && Object.is(read.ms, ms)) return read.json;
  if (Number.isNaN(ms)) return undefined;
  const text = date.toISOString();
  return /^\d/.test(text) ? `"${text}"` : `${ms}000`;
}
