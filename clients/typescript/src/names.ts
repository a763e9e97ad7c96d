// Keys are in camelCase for programs, and in snake_case on the short paths.

import type { CallOptions } from "./settings.js";

type CamelCase<Name> = Name extends `${infer Head}_${infer Rest}`
  ? `${Head}${Capitalize<CamelCase<Rest>>}`
  : Name;

type SnakeCase<Name> = Name extends `${infer First}${infer Rest}`
  ? `${First extends Lowercase<First> ? First : `_${Lowercase<First>}`}${SnakeCase<Rest>}`
  : Name;

/** A type of the wire, with its keys in camelCase at every depth. */
export type Camel<T> = T extends readonly (infer Item)[]
  ? readonly Camel<Item>[]
  : T extends object
    ? { [Key in keyof T as CamelCase<Key>]: Camel<T[Key]> }
    : T;

/** An object with its own keys in snake_case. */
export type Snake<T> = { [Key in keyof T as SnakeCase<Key>]: T[Key] };

export function snakeCase(name: string): string {
  return name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
}

export function snake<T extends object>(options: T): Snake<T> {
  const entries = Object.entries(options).map(([key, value]) => [snakeCase(key), value]);
  return Object.fromEntries(entries);
}

/** The name of a value in protobuf. The server refuses those that it lacks. */
export function named(prefix: string, value: unknown): string | undefined {
  return value == null ? undefined : `${prefix}_${String(value).toUpperCase()}`;
}

/** Parts the options of the call from those of its request. The server refuses unknown ones. */
export function parted<T extends CallOptions>(options: T) {
  const { signal, timeoutMs, traceparent, ...rest } = options;
  const call: CallOptions = { signal, timeoutMs, traceparent };
  return [call, rest] as const;
}
