// The parts of the calls that take back writes and drops.

import { invalid } from "./errors.js";
import type { Position } from "./settings.js";
import type { Filtered } from "./values.js";

/** A time, or so long before now by the server's clock. */
export type Moment = Date | { agoMs: number };

export interface Undone {
  restored: number;
  removed: number;
  /** Rows that were left alone, because another write has changed them since. */
  skipped: number;
  /** The writes that it made. They can be undone in turn. */
  positions: Position[];
}

export function momentFields(field: "atUs" | "sinceUs", moment: Moment | undefined): object {
  if (moment === undefined) return {};
  const ms = moment instanceof Date ? moment.getTime() : moment?.agoMs;
  if (!Number.isFinite(ms)) throw invalid("a moment is a valid Date, or like { agoMs: 60_000 }");
  return { [moment instanceof Date ? field : "agoUs"]: BigInt(Math.round(ms * 1000)) };
}

export function filterMessage({ filter, parameters = {} }: Filtered): object | undefined {
  const entries = Object.entries(parameters).map(([name, value]) => [name, constant(value)]);
  return filter == null ? undefined : { text: filter, parameters: Object.fromEntries(entries) };
}

/** The value of a parameter or of a shard key, in protobuf's JSON. */
export function constant(value: unknown): object | undefined {
  if (value === undefined) return undefined;
  if (Array.isArray(value)) return { listValue: { values: value.map(constant) } };
  if (value instanceof Date) return { timestampValue: `${value.getTime() * 1000}` };
  if (typeof value === "bigint" || Number.isSafeInteger(value)) return { intValue: `${value}` };
  if (typeof value === "number") return { floatValue: value };
  return typeof value === "boolean" ? { boolValue: value } : { stringValue: value };
}
