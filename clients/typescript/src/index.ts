// The client of Vicinal, a vector database server.

export type { Change, ChangePage, ChangesOptions } from "./changes.js";
export type { Given, ReadOptions } from "./channel.js";
export type {
  AggregateOptions,
  Description,
  ExplainOptions,
  GetOptions,
  Groups,
  LoadOptions,
  Replaced,
  ScrollOptions,
  UpdateWhereOptions,
  Word,
} from "./collection.js";
export { Collection } from "./collection.js";
export type { Copies, CountOptions, WriteOptions } from "./copies.js";
export type { Answer, Applied, Snapshot, SnapshotOptions, Streamed } from "./database.js";
export { connect, Database } from "./database.js";
export type { Declaration, ScalarColumn, TextIndex, VectorColumn } from "./declarations.js";
export type { Embedded, EmbedOptions, Model } from "./embedding.js";
export { type Code, type Reason, VicinalError } from "./errors.js";
export { type Highlight, marked } from "./highlights.js";
export type { Moment, Undone } from "./history.js";
export { LoadError, type Source, type Written } from "./loading.js";
export type { MapOptions, Picture } from "./maps.js";
export type { ExportOptions, Rows } from "./reading.js";
export type {
  Example,
  Facet,
  FacetCounts,
  Fusion,
  Hit,
  Hits,
  LikeMethod,
  SearchOptions,
  Sought,
  SoughtBatch,
  Stage,
} from "./searching.js";
export type {
  Address,
  Balance,
  CallOptions,
  ConnectOptions,
  Consistency,
  Position,
} from "./settings.js";
export type { Tenant } from "./tenants.js";
export type {
  Filtered,
  Id,
  Integers,
  Json,
  Keyed,
  MultiVector,
  Parameters,
  Row,
  RowInput,
  SparseVector,
  Value,
  Vector,
  VectorInput,
} from "./values.js";
export type * as wire from "./wire.js";
