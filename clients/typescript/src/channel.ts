// The typed requests of one connection, with its database and its session.

import { TRAITS } from "./calls.js";
import { invalid } from "./errors.js";
import { parseExactly } from "./json.js";
import { named } from "./names.js";
import { Session } from "./session.js";
import type {
  Address,
  Balance,
  CallOptions,
  ConnectOptions,
  Consistency,
  Optional,
} from "./settings.js";
import { type Answer, type Effect, type Lines, type Request, Transport } from "./transport.js";
import type { Integers, Types } from "./values.js";
import type { Calls, Routes, Streams } from "./wire.js";

/** A message as a request takes it: each field may be left out, and an integer may be a bigint. */
export type Given<T> = T extends readonly (infer Item)[]
  ? readonly Given<Item>[]
  : T extends object
    ? { readonly [Key in keyof T]?: Given<T[Key]> | undefined }
    : string extends T
      ? T | bigint | number
      : T;

/** A message as an answer has it. Its lists are always there. */
export type Message<T> = T extends readonly (infer Item)[]
  ? Message<Item>[]
  : T extends object
    ? { [Key in keyof T as IsList<T[Key], never, Key>]: Message<T[Key]> } & {
        [Key in keyof T as IsList<T[Key], Key, never>]-?: Message<NonNullable<T[Key]>>;
      }
    : T;

type IsList<T, Yes, No> = NonNullable<T> extends readonly unknown[] ? Yes : No;

export type ReadOptions = CallOptions &
  Optional<{
    /** How fresh this read must be, if not as the connection says. */
    consistency: Consistency;
    /** How this read chooses a replica, if not as the connection says. */
    balance: Balance;
  }>;

type PathOf<V extends string> = `POST /v1/collections/{collection}/${V}`;
type VerbOf<Route> = Route extends PathOf<infer V> ? V : never;
export type Verb = VerbOf<keyof Routes>;
export type RequestOf<V extends Verb> = Routes[PathOf<V>]["request"];
export type AnswerOf<V extends Verb> = Routes[PathOf<V>]["answer"];

/** Makes a key that the path does not have an error of the compiler. */
export type Only<Body, Wire> = Body & Record<Exclude<keyof Body, keyof Wire>, never>;

/** Calls without options that change nothing, or nothing more when they are repeated. */
const HARMLESS =
  /\/(List|Describe|Get|Verify|Warm|Flush|Analyze|Embed|Explain|WhoAmI|Stats|Status|Route|RestartCheck|Windows|Slow|Findings|Changes)/;

/** Calls that take as long as their work. */
const LONG = /\/(Flush|Embed|Warm|Verify|Profile|DeleteSnapshot|Clone|Undo|Erase)/;

export class Channel {
  readonly transport: Transport;
  readonly session = new Session();
  readonly database: string;
  readonly integers: Integers;
  readonly #defaults: Pick<ReadOptions, "consistency" | "balance">;

  constructor(address: Address, options: ConnectOptions) {
    this.transport = new Transport(address, options);
    this.database = options.database ?? "default";
    this.integers = options.integers ?? "bigint";
    this.#defaults = { consistency: options.consistency, balance: options.balance };
    this.session.advance(options.session);
  }

  /** The path of a collection, or of one of its verbs. */
  path(collection: string, verb = "", flags: Record<string, boolean | undefined> = {}): string {
    // `fetch` would resolve dots, and so call another path.
    if (typeof collection !== "string" || /^\.{0,2}$/.test(collection)) {
      throw invalid(`"${collection}" cannot name a collection in a URL`);
    }
    const query = new URLSearchParams({ database: this.database });
    for (const [flag, isSet] of Object.entries(flags)) if (isSet) query.set(flag, "true");
    return `/v1/collections/${encodeURIComponent(collection)}${verb && `/${verb}`}?${query}`;
  }

  async send<Route extends keyof Routes>(
    request: Request,
    options: CallOptions,
  ): Promise<Routes[Route]["answer"]> {
    return this.read(await this.transport.unary(request, options)) as Routes[Route]["answer"];
  }

  /** Takes in an answer of a short path. */
  read({ value, text }: Answer, types = (value as { types?: Types }).types): object {
    this.session.observe(value);
    return Object.values(types ?? {}).includes("json") ? (parseExactly(text) as object) : value;
  }

  /** Completes the options of a read. */
  freshness(own: Pick<ReadOptions, "consistency" | "balance">) {
    const consistency = own.consistency ?? this.#defaults.consistency;
    const session = consistency === "session" ? this.session.positions() : undefined;
    return { consistency, balance: own.balance ?? this.#defaults.balance, session };
  }

  async call<Name extends keyof Calls>(
    name: Name,
    message: Given<Calls[Name]["request"]>,
    options: CallOptions,
  ): Promise<Message<Calls[Name]["answer"]>> {
    const { value } = await this.transport.unary(this.#request(name, message, "call"), options);
    this.session.observe(value);
    return value as Message<Calls[Name]["answer"]>;
  }

  stream<Name extends keyof Streams>(
    name: Name,
    message: Given<Streams[Name]["request"]>,
    options: CallOptions,
  ): Promise<Lines> {
    return this.transport.stream(this.#request(name, message, "stream"), options);
  }

  #request(name: keyof typeof TRAITS, message: unknown, way: "call" | "stream"): Request {
    if (!Object.hasOwn(TRAITS, name)) {
      throw invalid(`there is no call "${name}"; write it like "Rows/Count"`);
    }
    const traits = TRAITS[name].split(" ");
    const isStream = traits.includes("stream");
    if (isStream !== (way === "stream")) {
      throw invalid(`use \`${isStream ? "stream" : "call"}\` for "${name}"`);
    }
    const body: { database?: string; options?: object } = { ...(message as object) };
    if (traits.includes("database")) body.database ??= this.database;
    let effect: Effect = HARMLESS.test(name) ? "read" : "action";
    if (traits.includes("write")) effect = "write";
    if (traits.includes("read")) [effect, body.options] = ["read", this.#readOptions(body.options)];
    const isLong = isStream || LONG.test(name);
    return { method: "POST", path: `/vicinal.v1.${name}`, body, effect, isLong };
  }

  #readOptions(own: { consistency?: unknown; balance?: unknown; session?: unknown } = {}): object {
    const consistency = own.consistency ?? named("CONSISTENCY", this.#defaults.consistency);
    const balance = own.balance ?? named("BALANCE", this.#defaults.balance);
    const kept = consistency === "CONSISTENCY_SESSION" ? this.session.positions() : undefined;
    return { ...own, consistency, balance, session: own.session ?? kept };
  }
}
