// The options of a connection and of a call, and their checks.

import { toBase64 } from "./base64.js";
import { invalid } from "./errors.js";
import type { Integers } from "./values.js";

/** The HTTP port of a server, or those of the nodes of a cluster. */
export type Address = string | URL | readonly (string | URL)[];

export type Consistency = "strong" | "session" | "bounded" | "eventual";
export type Balance = "least" | "round_robin" | "hash";

/** A place in the history of a shard. */
export interface Position {
  shard: string;
  index: string;
}

/** An option may also be given as `undefined`, which is the same as leaving it out. */
export type Optional<T> = { [Key in keyof T]?: T[Key] | undefined };

export type ConnectOptions = Optional<{
  /** By default "default". */
  database: string;
  /** A key or a JWT, or a function that gives the current one. It is asked before each attempt. */
  key: string | (() => string | Promise<string>);
  /** With `password`, in place of a key. */
  user: string;
  password: string;
  /** Send credentials to another machine even without TLS. */
  allowPlaintext: boolean;
  /** The time for each attempt, by default 30,000. `Infinity` is no limit. */
  timeoutMs: number;
  /** How often to repeat a call while no server is available, by default 5. */
  retries: number;
  /** Hears of each wait of a write for a model that limits its rate. */
  onModelWait: (ms: number, reason: string) => void;
  /** How fresh reads are in a cluster, by default "strong". */
  consistency: Consistency;
  /** How reads choose a replica, by default as the cluster says. */
  balance: Balance;
  /** The `session` of another connection, whose writes this one shall see. */
  session: readonly Position[];
  /** The type of integer ids and `int64` in answers. Any but "bigint" lets `JSON.stringify` take them. */
  integers: Integers;
  /** Are sent with every request, such as those that a gateway asks for. */
  headers: Readonly<Record<string, string>> | Headers;
  /** In place of the runtime's `fetch`, such as one with a proxy or a client certificate. */
  fetch: (url: string, init: RequestInit) => Promise<Response>;
}>;

/** What every call takes. */
export type CallOptions = Optional<{
  /** Ends the call with the code `canceled`. A write may have happened. */
  signal: AbortSignal;
  /** The time for each attempt, if not the connection's. */
  timeoutMs: number;
  /** A W3C header, which makes the call part of your trace. */
  traceparent: string;
}>;

/** The longest wait of a timer. */
const TIMEOUT_MS_MAX = 2 ** 31 - 1 - 1000;

const CONNECT_KEYS = Object.keys({
  database: 0,
  key: 0,
  user: 0,
  password: 0,
  allowPlaintext: 0,
  timeoutMs: 0,
  retries: 0,
  onModelWait: 0,
  consistency: 0,
  balance: 0,
  session: 0,
  integers: 0,
  headers: 0,
  fetch: 0,
} satisfies Required<Record<keyof ConnectOptions, 0>>);

/** Checks the options, and returns the addresses as URLs without a slash at the end. */
export function checked(address: Address, options: ConnectOptions): string[] {
  const isOne = typeof address === "string" || address instanceof URL;
  if (!isOne && !Array.isArray(address)) {
    throw invalid("give the address first, as a text, a URL or a list, and then the options");
  }
  checkKeys(options, CONNECT_KEYS);
  const { key, user, password, retries = 0, timeoutMs = Infinity } = options;
  if (key !== undefined && user !== undefined) throw invalid("give either `key` or `user`");
  if ((user === undefined) !== (password === undefined)) {
    throw invalid("`user` and `password` go together; give both");
  }
  if (!Number.isInteger(retries) || retries < 0) {
    throw invalid(`\`retries\` cannot be ${retries}; give 0 or more`);
  }
  checkTimeout(timeoutMs);
  checkChoice("consistency", options.consistency, ["strong", "session", "bounded", "eventual"]);
  checkChoice("balance", options.balance, ["least", "round_robin", "hash"]);
  checkChoice("integers", options.integers, ["bigint", "number", "string"]);
  const given = typeof address === "string" ? address.split(",") : [address].flat();
  if (given.length === 0) throw invalid("the list of addresses is empty; give at least one");
  const urls = given.map(urlOf);
  const exposed = urls.find((url) => url.protocol === "http:" && !isLoopback(url.hostname));
  const secret = key ?? user ?? extraHeaders(options).authorization;
  if (exposed && secret !== undefined && options.allowPlaintext !== true) {
    throw invalid(
      `credentials would go to ${exposed.host} without TLS; use https://, or give \`allowPlaintext: true\``,
    );
  }
  return urls.map((url) => url.origin + url.pathname.replace(/\/+$/, ""));
}

/** The option `headers`, with its names in lower case. */
export function extraHeaders({ headers, key, user }: ConnectOptions): Record<string, string> {
  const all: Record<string, string> = {};
  if (headers === undefined) return all;
  try {
    new Headers(headers).forEach((value, name) => {
      all[name] = value;
    });
  } catch {
    // The runtime's error would quote the value, which may be a secret.
    throw invalid("`headers` has a name or a value that no header can have");
  }
  const own = ["content-type", "content-length", "connect-timeout-ms", "idempotency-key"];
  if ((key ?? user) !== undefined) own.push("authorization");
  const taken = own.find((name) => name in all);
  if (taken) throw invalid(`the client sets the header \`${taken}\` itself; leave it out`);
  return all;
}

export function checkTimeout(timeoutMs: number): void {
  if (timeoutMs !== Infinity && !(timeoutMs > 0 && timeoutMs <= TIMEOUT_MS_MAX)) {
    throw invalid(`\`timeoutMs\` cannot be ${timeoutMs}; give milliseconds, or Infinity`);
  }
}

/** Refuses a misspelled option, which plain JavaScript would let pass. */
export function checkKeys(options: object, known: readonly string[]): void {
  const unknown = Object.keys(options).find((key) => !known.includes(key));
  if (unknown !== undefined) {
    throw invalid(`there is no option \`${unknown}\`; choose from ${known.join(", ")}`);
  }
}

/** The header `Authorization`, if there are credentials. */
export async function authorization(options: ConnectOptions): Promise<string | undefined> {
  const { key, user, password } = options;
  if (user !== undefined) {
    return `Basic ${toBase64(new TextEncoder().encode(`${user}:${password}`))}`;
  }
  if (key === undefined) return undefined;
  const given = typeof key === "function" ? await key() : key;
  // The error of `fetch` for such a header would quote the key.
  if (typeof given !== "string" || !/^\s*[!-~]+\s*$/.test(given)) {
    throw invalid("the key is empty, or has characters that no key or token has");
  }
  return `Bearer ${given.trim()}`;
}

function checkChoice(name: string, given: string | undefined, choices: string[]): void {
  if (given !== undefined && !choices.includes(given)) {
    throw invalid(`\`${name}\` cannot be "${given}"; choose from ${choices.join(", ")}`);
  }
}

function urlOf(address: string | URL): URL {
  const text = String(address).trim();
  if (text.includes("@")) throw invalid("an address holds no credentials; give `key` or `user`");
  const wrong = `"${text}" is no address; give host:port or https://host:port`;
  let url: URL;
  try {
    url = new URL(text.includes("://") ? text : `http://${text}`);
  } catch {
    throw invalid(wrong);
  }
  if (!/^https?:$/.test(url.protocol) || url.search || url.hash || text.startsWith("/")) {
    throw invalid(wrong);
  }
  return url;
}

function isLoopback(host: string): boolean {
  return host === "localhost" || host === "[::1]" || /^127(\.\d+){3}$/.test(host);
}
