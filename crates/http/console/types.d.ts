// The console's own types, and those of the short paths. tests/console/messages.js makes `Wire`,
// `Plain` and `Calls` from the protos.

type Loose<T> = T extends object ? { [K in keyof T]?: Loose<T[K]> } : T;
type View = import("preact").ComponentChildren;
type Typed = { currentTarget: HTMLInputElement };
type Right = "read" | "write" | "manage" | "admin";
type Query = Record<string, string | undefined>;
type Types = Record<string, string>;
type Row = { id: string } & Record<string, unknown>;

type Tenant = { key: string; rows: number; bytes: number; shard: string };

/** Where a collection is. */
interface Place {
  database: string;
  name: string;
}

interface Description extends Plain.DescribeCollectionResponse {
  spec: Plain.CollectionSpec;
  types: Types;
}

/** What every page gets. */
interface Page {
  caller: Wire.WhoAmIResponse;
  query: Query;
}

/** What a page about one collection gets. */
interface CollectionPage extends Page {
  place: Place;
  described: Description;
  describeAgain: () => void;
}

interface Loaded<T> {
  data?: T;
  error?: Error;
  isLoading: boolean;
  reload: () => void;
}

interface Hit {
  id: string;
  score: number;
  row?: Record<string, unknown>;
  stages?: Record<string, { score: number; rank: number }>;
  highlights?: Match[];
}

/** The ranges are in the snippet, if there is one. */
type Match = { column: string; item: number; ranges: [number, number][]; snippet?: string };
type Facet = { column: string; bounds?: number[]; limit?: number; filter?: string };
type FacetCounts = { column: string; values: { value: unknown; range?: unknown[]; count: number }[]; value_count: number };

/** The answers of the short paths. */
interface Verbs {
  insert: { inserted: number; already_exists: number[]; copies?: Plain.Copies };
  upsert: { inserted: number; replaced: number; left_out: number[] };
  update: { updated: number; missing: number[]; copies?: Plain.Copies };
  delete: { deleted: number; copies?: Plain.Copies };
  drop_tenant: Verbs["delete"];
  tenants: { tenants: Tenant[]; next: string | null };
  get: { rows: Row[]; types: Types; versions?: string[] };
  scroll: { rows: Row[]; types: Types; next: string | null };
  count: { count: number };
  aggregate: { groups: Record<string, unknown>[]; group_count: number };
  search: { hits: Hit[]; nearer: string; types: Types; report: Plain.SearchReport; total?: number; total_is_bounded?: boolean; facets?: FacetCounts[] };
  explain: Plain.ExplainResponse;
  flush: { sealed_segments: number };
}

/** The body of a search. */
interface Search {
  text?: string;
  id?: string;
  key?: string;
  about?: string;
  like?: string[];
  unlike?: string[];
  vector?: number[] | number[][] | Record<string, number>;
  k: number;
  columns: string[];
  filter?: string;
  min_recall?: number;
  effort?: number;
  exact?: boolean;
  vector_column?: string;
  text_index?: string;
  all_words?: boolean;
  syntax?: boolean;
  typos?: boolean;
  prefix?: boolean;
  fuse?: string;
  formula?: string;
  diverse?: number;
  highlight?: boolean;
  snippets?: number;
  total?: boolean;
  facets?: Facet[];
  order_by?: string[];
  offset?: number;
}

/** What the parts of a page of hits get. */
type SearchPage = CollectionPage & { search: Search; answer: Verbs["search"] };

/** The keys of a search's address. One that is absent is "". */
type Asked = Record<string, string>;

/** What is ticked in a facet: a value, or a range with null for an open end. */
type Tick = string | (number | null)[];

/** The columns that can be facets, the likely ones with the best first, and the bounds of those that have ranges. */
type FacetGuesses = { all: string[]; likely: string[]; bounds: Map<string, number[]>; at: number };

/** A value in a file. What JSON does not spell as a text stays JSON. */
type Cell = string | import("./lib/json.js").JsonText | null;
type FileRow = { line: number; cells: Map<string, Cell>; fault?: string };

/** How a column writes its values: the decimal mark, and whether the day or the month comes first. */
type Spelling = { mark?: string; order?: string; isJson?: boolean };

/** What the user says about a file. The rest is guessed. */
type Reading = { encoding?: string; separator?: string; namesLine?: string; mark?: string; order?: string };
