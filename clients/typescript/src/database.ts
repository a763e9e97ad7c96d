// A connection, and the methods of its database.

import { Channel, type Given, type Message } from "./channel.js";
import { Collection } from "./collection.js";
import { type Declaration, wireDeclaration } from "./declarations.js";
import type { Model } from "./embedding.js";
import { tolerating, VicinalError } from "./errors.js";
import { type Moment, momentFields } from "./history.js";
import { parted } from "./names.js";
import type { Address, CallOptions, ConnectOptions, Optional, Position } from "./settings.js";
import { checkId, type Id, type Row } from "./values.js";
import type { Calls, Routes, Streams } from "./wire.js";

/** The answer of a call, in protobuf's JSON. */
export type Answer<Name extends keyof Calls> = Message<Calls[Name]["answer"]>;

/** One answer of a stream. */
export type Streamed<Name extends keyof Streams> = Message<Streams[Name]["answer"]>;

export type Snapshot = Answer<"Snapshots/ListSnapshots">["snapshots"][number];

export interface Applied {
  /** Whether the collection did not exist. */
  created: boolean;
  /** The differences from the declaration. An added column is `from` "none". */
  changes: { field: string; from: string; to: string }[];
}

type StoreOptions = CallOptions &
  Optional<{
    /** A directory of the server's machine or a bucket, if not that of `snapshots.store`. */
    store: string;
  }>;

export type SnapshotOptions = StoreOptions &
  Optional<{
    progress: (done: NonNullable<Streamed<"Snapshots/CreateSnapshot">["progress"]>) => void;
  }>;

type MonitorOptions = CallOptions &
  Optional<{
    /** The only node to ask. */
    node: number | bigint | string;
  }>;

/**
 * Returns a connection to `host:port` or `https://host:port` of the HTTP port. It sends nothing yet.
 * For a cluster, give a list of addresses, or separate them by commas.
 */
export function connect(
  address?: Address,
  options?: ConnectOptions & { integers?: "bigint" | undefined },
): Database;
export function connect(
  address: Address | undefined,
  options: ConnectOptions & { integers: "number" },
): Database<Row<number>>;
export function connect(
  address: Address | undefined,
  options: ConnectOptions & { integers: "string" },
): Database<Row<string>>;
export function connect(address?: Address, options?: ConnectOptions): Database;
export function connect(
  address: Address = "127.0.0.1:7879",
  options: ConnectOptions = {},
): Database<object> {
  return new Database(new Channel(address, options));
}

/** A connection to a database of a server. It holds no socket, and needs no closing. */
export class Database<Usual extends object = Row> {
  readonly #channel: Channel;

  /** @internal Use `connect`. */
  constructor(channel: Channel) {
    this.#channel = channel;
  }

  /** The address that the next request goes to. */
  get address(): string {
    return this.#channel.transport.address;
  }

  /** What this connection has written and read. `connect` takes it. */
  get session(): Position[] {
    return this.#channel.session.positions();
  }

  /** Returns a collection by name or alias, without asking whether it exists. */
  collection<R extends object = Usual>(name: string): Collection<R> {
    return new Collection(this.#channel, name);
  }

  /** Creates a collection. With `existOk`, it opens one that `apply` would not change. */
  async create<R extends object = Usual>(
    name: string,
    declaration: Declaration,
    { existOk, ...options }: CallOptions & Optional<{ existOk: boolean }> = {},
  ): Promise<Collection<R>> {
    const body = { ...(wireDeclaration(declaration) as object), collection: name };
    const request = { method: "POST", path: this.#root(), body, effect: "write" } as const;
    if (await tolerating(existOk && "already_exists", this.#channel.send(request, options))) {
      await this.#checkSame(name, declaration, options);
    }
    return this.collection(name);
  }

  /** Creates a collection, or changes it to match. */
  async apply(
    name: string,
    declaration: Declaration,
    options: CallOptions & Optional<{ dryRun: boolean; dropColumns: boolean }> = {},
  ): Promise<Applied> {
    const { dryRun, dropColumns, ...call } = options;
    const path = this.#channel.path(name, "", { dry_run: dryRun, drop_columns: dropColumns });
    const body = wireDeclaration(declaration);
    const { created, changes } = await this.#channel.send<"PUT /v1/collections/{collection}">(
      { method: "PUT", path, body, effect: "write" },
      call,
    );
    return { created, changes } as Applied;
  }

  /** Returns the names of the collections. */
  async list(options: CallOptions = {}): Promise<string[]> {
    const request = { method: "GET", path: this.#root(), effect: "read" } as const;
    const answer: Routes["GET /v1/collections"]["answer"] =
      await this.#channel.send<"GET /v1/collections">(request, options);
    return answer.collections.map((it) => it.name);
  }

  /** Drops a collection with its rows and aliases. `undrop` brings it back. */
  async drop(
    name: string,
    { missingOk, ...options }: CallOptions & Optional<{ missingOk: boolean }> = {},
  ): Promise<void> {
    const request = { method: "DELETE", path: this.#channel.path(name), effect: "write" } as const;
    await tolerating(missingOk && "not_found", this.#channel.send(request, options));
  }

  /** Brings back the latest drop of a name, or that with this `id`. That of a column needs `into`. */
  async undrop(
    name: string,
    options: CallOptions & Optional<{ id: string | bigint; into: string; at: Moment }> = {},
  ): Promise<Answer<"History/CloneCollection">> {
    const [call, { id, at, ...rest }] = parted(options);
    const request = { ...rest, collection: name, dropped: true, dropId: id };
    return this.call("History/CloneCollection", { ...request, ...momentFields("atUs", at) }, call);
  }

  /** Returns the drops, and the reach and the large writes of one collection or of all. */
  history(collection = "", options: CallOptions = {}): Promise<Answer<"History/DescribeHistory">> {
    return this.call("History/DescribeHistory", { collection }, options);
  }

  /** Returns the server's roles as a standby. There are none if it never was one. */
  async standby(options: CallOptions = {}): Promise<Answer<"Standby/DescribeStandby">["roles"]> {
    return (await this.call("Standby/DescribeStandby", {}, options)).roles;
  }

  /** Gives a collection another name. Its aliases follow. With `database` it moves there. */
  async rename(
    name: string,
    newName: string,
    { database, ...options }: CallOptions & Optional<{ database: string }> = {},
  ): Promise<void> {
    const request = { collection: name, newName, newDatabase: database };
    await this.call("Collections/RenameCollection", request, options);
  }

  /** Returns the names of the server's databases in which you may read something. */
  async databases(options: CallOptions = {}): Promise<string[]> {
    const { databases } = await this.call("Collections/ListDatabases", {}, options);
    return databases.map((it) => it.name as string);
  }

  /** Creates a database without collections. A database is also made by its first collection. */
  async createDatabase(
    name: string,
    { existOk, ...options }: CallOptions & Optional<{ existOk: boolean }> = {},
  ): Promise<void> {
    const created = this.call("Collections/CreateDatabase", { database: name }, options);
    await tolerating(existOk && "already_exists", created);
  }

  /** Drops a database that has no collections. */
  async dropDatabase(
    name: string,
    { missingOk, ...options }: CallOptions & Optional<{ missingOk: boolean }> = {},
  ): Promise<void> {
    const dropped = this.call("Collections/DropDatabase", { database: name }, options);
    await tolerating(missingOk && "not_found", dropped);
  }

  /** Returns the server's models that a collection may use, or any in the database. */
  async models(options: CallOptions & Optional<{ collection: string }> = {}): Promise<Model[]> {
    const [call, request] = parted(options);
    return (await this.call("Collections/ListModels", request, call)).models as Model[];
  }

  /** Returns the collection of each alias. */
  async aliases(options: CallOptions = {}): Promise<Record<string, string>> {
    const { aliases } = await this.call("Collections/ListAliases", {}, options);
    return Object.fromEntries(aliases.map((it) => [it.alias, it.collection as string]));
  }

  /** Points an alias at a collection, and returns the one that it pointed at before. */
  async setAlias(
    alias: string,
    collection: string,
    options: CallOptions = {},
  ): Promise<string | undefined> {
    const { previous } = await this.call("Collections/SetAlias", { alias, collection }, options);
    return previous || undefined;
  }

  /** Removes an alias. Its collection stays. */
  async dropAlias(alias: string, options: CallOptions = {}): Promise<void> {
    await this.call("Collections/DropAlias", { alias }, options);
  }

  /** Takes a snapshot of some collections, of all in this database, or of `allDatabases`. */
  createSnapshot(
    options: SnapshotOptions &
      Optional<{ collections: readonly string[]; label: string; allDatabases: boolean }> = {},
  ): Promise<Snapshot> {
    const { allDatabases, ...rest } = options;
    const all = { ...rest, database: allDatabases ? "*" : this.#channel.database };
    return this.#job("Snapshots/CreateSnapshot", all, (it) => it.snapshot);
  }

  /** Lists the snapshots of a store, oldest first. */
  async snapshots(options: StoreOptions = {}): Promise<Snapshot[]> {
    const [call, request] = parted(options);
    return (await this.call("Snapshots/ListSnapshots", request, call)).snapshots;
  }

  /**
   * Restores all collections of a snapshot or one, and returns their names. `into` renames it.
   * `snapshot` is an id, or "latest", which without a collection implies `everything`.
   */
  async restoreSnapshot(
    snapshot: string,
    options: SnapshotOptions &
      Optional<{
        collection: string;
        into: string;
        aliases: boolean;
        /** Each collection returns to its own database, with its aliases, unless it has already. */
        everything: boolean;
        /** Also restore users, keys and roles. */
        access: boolean;
        /** Hears what was left out, or came back in an older state. By default `console.warn`. */
        onWarning: (warning: string) => void;
      }> = {},
  ): Promise<string[]> {
    const { into, onWarning = console.warn, ...rest } = options;
    const isWhole = rest.everything || (snapshot === "latest" && !rest.collection);
    const intoDatabase = isWhole ? "" : this.#channel.database;
    const all = { ...rest, snapshot, intoCollection: into, intoDatabase };
    const restored = await this.#job("Snapshots/RestoreSnapshot", all, (it) => it.restored);
    // An older server does not send the field.
    for (const warning of restored.warnings ?? []) onWarning(warning);
    for (const name of restored.access?.leftOut ?? []) {
      onWarning(`left out ${name}, which would replace this server's admin`);
    }
    return restored.collections.map(({ collection }) => collection as string);
  }

  /** Upserts a tenant's rows from a snapshot. */
  async restoreTenant(
    snapshot: string,
    options: SnapshotOptions & { collection: string; key: Id } & Optional<{ into: string }>,
  ) {
    const { collection: name, key, into, ...rest } = options;
    checkId(key, "key");
    const to = { intoDatabase: this.#channel.database, intoCollection: into };
    const collection = name.includes("/") ? name : `${to.intoDatabase}/${name}`;
    const all = { ...rest, ...to, snapshot, collection, key: String(key) };
    return this.#job("Snapshots/RestoreTenant", all, (it) => it.restored);
  }

  /** Reads every file of a snapshot, and returns the damaged ones. */
  verifySnapshot(snapshot: string, options: SnapshotOptions = {}) {
    const all = { ...options, snapshot };
    return this.#job("Snapshots/VerifySnapshot", all, (it) => it.verified?.damaged);
  }

  /** Removes a snapshot, and the files that no other one needs. */
  async deleteSnapshot(snapshot: string, options: StoreOptions = {}): Promise<void> {
    const [call, request] = parted(options);
    await this.call("Snapshots/DeleteSnapshot", { ...request, snapshot }, call);
  }

  /** Reads the packs of one far collection, or of all in all databases. Returns the damaged ones. */
  async verifyStore(options: CallOptions & Optional<{ collection: string }> = {}) {
    const [call, request] = parted(options);
    return (await this.call("Store/VerifyStore", request, call)).damaged;
  }

  /** Makes the store this cluster's. Sweeps then remove all packs that this cluster does not name. */
  async claimStore(options: CallOptions = {}): Promise<number> {
    return Number((await this.call("Store/ClaimStore", {}, options)).ownerNumber);
  }

  /** Returns rates, latencies and resources of the last `spanS` seconds, by default 10. */
  windows(
    options: MonitorOptions & Optional<{ spanS: number; stepS: number; endUnixS: number }> = {},
  ): Promise<Answer<"Admin/Windows">> {
    const [call, { node, ...request }] = parted(options);
    return this.call("Admin/Windows", { ...request, nodeId: node }, call);
  }

  /** Returns the last slow requests as `entries`, newest first. */
  slow(options: MonitorOptions & Optional<{ limit: number }> = {}): Promise<Answer<"Admin/Slow">> {
    const [call, { node, ...request }] = parted(options);
    return this.call("Admin/Slow", { ...request, nodeId: node }, call);
  }

  /** Returns the `findings` of `vicinal doctor`, the most urgent first. */
  findings(
    options: MonitorOptions & Optional<{ spanS: number }> = {},
  ): Promise<Answer<"Admin/Findings">> {
    const [call, { node, ...request }] = parted(options);
    return this.call("Admin/Findings", { ...request, nodeId: node }, call);
  }

  /** Makes any unary call, with its messages in protobuf's JSON. */
  call<Name extends keyof Calls>(
    name: Name,
    request: Given<Calls[Name]["request"]>,
    options: CallOptions = {},
  ): Promise<Answer<Name>> {
    return this.#channel.call(name, request, options);
  }

  /** Makes a call that answers with a stream. */
  async *stream<Name extends keyof Streams>(
    name: Name,
    request: Given<Streams[Name]["request"]>,
    options: CallOptions = {},
  ): AsyncGenerator<Streamed<Name>, void> {
    for await (const { value } of await this.#channel.stream(name, request, options)) {
      yield value as Streamed<Name>;
    }
  }

  #root(): string {
    return `/v1/collections?${new URLSearchParams({ database: this.#channel.database })}`;
  }

  async #checkSame(name: string, declaration: Declaration, options: CallOptions): Promise<void> {
    const differs = (how: string, cause?: unknown) => {
      const message = `collection \`${name}\` exists with another declaration: ${how}`;
      return new VicinalError("already_exists", message, { cause });
    };
    const trial = this.apply(name, declaration, { ...options, dryRun: true, dropColumns: true });
    const { changes } = await trial.catch((error: unknown) => {
      const isRefused = error instanceof VicinalError && error.code === "invalid_argument";
      throw isRefused ? differs(error.message, error) : error;
    });
    const all = changes.map(({ field, from, to }) => `${field} is ${from}, not ${to}`);
    if (all.length > 0) throw differs(`${all.join(", ")}; change it with \`apply\``);
  }

  /** Follows a snapshot's stream to the answer that has its outcome. */
  async #job<Name extends Exclude<keyof Streams, "Rows/Export">, Outcome>(
    name: Name,
    options: SnapshotOptions,
    outcomeOf: (answer: Streamed<Name>) => Outcome | undefined,
  ): Promise<Outcome> {
    const [call, { progress, ...request }] = parted(options);
    const lines = await this.#channel.stream(name, request as never, call);
    for await (const { value } of lines) {
      const done = (value as Streamed<"Snapshots/CreateSnapshot">).progress;
      if (done) progress?.(done);
      const outcome = outcomeOf(value as Streamed<Name>);
      if (outcome !== undefined) return outcome;
    }
    throw lines.brokenOff("before its outcome");
  }
}
