//! Dumps a database's answers to all kinds of requests as text.
//!
//! The text covers the behaviour that users rely on: declarations, every value of every row, filter
//! results and search results. It omits how the server computes them.

use super::life::{VECTORS, VectorColumn};
use crate::process::Server;
use std::fmt::Write as _;
use vicinal_client::{
    Client, Collection, Effort, Hits, Ids, IndexSpec, Rows, Value, column_index, default_value,
    index_spec, proto, scalar_type, vector_type,
};
use xxhash_rust::xxh3::xxh3_64;

/// Filters for counting and listing the scalar collection. They cover each test of each type and
/// index.
const FILTERS: [&str; 24] = [
    "bool = true",
    "bool is null",
    "int8 in [-128, -120, -3]",
    "int16 > 32730",
    "int64 = 9223372036854775807",
    "float32 = 0.8",
    "float32 between 1 and 2",
    "float64 < -20",
    "string like '%日本%'",
    "string = 'tea 6'",
    "string is null",
    "word >= 'word 7'",
    "word matches r'^word 1\\d$'",
    "timestamp < timestamp'1970-01-01T00:00:12Z'",
    "json_get(json, '$.a[0]') > 50",
    "json_get(json, '$.b') = 'x1'",
    "contains(bools, true)",
    "contains(shorts, 5)",
    "contains_any(longs, [1, 2])",
    "contains_all(tags, ['t5'])",
    "contains(times, timestamp(3))",
    "length(floats) = 1 and not bool = true",
    "seven != 7",
    "late is not null or id = 'thing 003'",
];

/// Candidates that a search looks at: more than there are rows, so that every index finds what
/// a scan would.
const EFFORT: usize = 400;

/// An effort (candidates, or lists out of six) low enough that every index is used.
const FEW: usize = 2;

/// All answers of a server.
pub(crate) async fn answers(server: &Server) -> String {
    let mut text = String::new();
    for database in ["default", "tenant"] {
        let client = server.client().await.with_database(database);
        writeln!(text, "# database {database}").expect("a text");
        for alias in client.aliases().await.expect("aliases") {
            writeln!(text, "alias {} of {}", alias.alias, alias.collection).expect("a text");
        }
        for summary in client.list().await.expect("collections") {
            let (name, number) = (&summary.name, summary.collection_id);
            writeln!(text, "\n## collection {name}, number {number}").expect("a text");
            describe(&client, name, &mut text).await;
        }
        text.push('\n');
    }
    text
}

async fn describe(client: &Client, name: &str, text: &mut String) {
    let collection = client.collection(name);
    let described = collection.describe().await.expect("a description");
    let spec = described.spec.unwrap_or_default();
    declaration(&spec, text);
    // Releases before 0.9.0 had no line for their only shard.
    for shard in described.shards.iter().filter(|_| spec.shards > 1) {
        let (number, first, last) = (shard.shard, shard.first_slot, shard.last_slot);
        writeln!(text, "shard {number}: slots {first} to {last}").expect("a text");
    }
    let count = collection.count().await.expect("a count");
    let rows = rows(&collection).await;
    writeln!(text, "{count} rows").expect("a text");
    if name == "vectors" {
        vectors(&collection, &rows, text).await;
        return;
    }
    for (id, row) in sorted(&rows) {
        writeln!(text, "{id}: {}", values(&rows, row)).expect("a text");
    }
    for filter in FILTERS.iter().filter(|_| name == "things") {
        let count = collection.count_where(*filter).await.expect(filter);
        writeln!(text, "{count} where {filter}").expect("a text");
    }
    let found = collection.search(&[7.0, 12.0]).exact().k(5).send().await.expect("hits");
    writeln!(text, "nearest: {}", hits(&found.hits)).expect("a text");
}

/// Writes the declaration, parameter by parameter.
fn declaration(spec: &proto::CollectionSpec, text: &mut String) {
    let proto::SegmentLimits { max_rows, max_bytes, max_interval_s } =
        spec.segments.unwrap_or_default();
    let ttl = spec.ttl.as_ref().map_or("none", |ttl| ttl.column.as_str());
    let id = spec.id_type().as_str_name();
    writeln!(text, "{id}, segments {max_rows} {max_bytes} {max_interval_s}, ttl {ttl}")
        .expect("a text");
    for column in &spec.vectors {
        let kind = vector_type(column).expect("a known type");
        let (element, dim, metric) = (kind.element(), kind.dim(), kind.metric());
        let index = parameters(&index_spec(column).expect("known parameters"));
        writeln!(text, "vector {}: {element} {dim} {metric}, {index}", column.name)
            .expect("a text");
    }
    for column in &spec.columns {
        let scalar = scalar_type(column).expect("a known type");
        let index = column_index(column).expect("a known index");
        let nulls = if column.nullable { "nullable" } else { "not null" };
        let default = default_value(column).map_or("none".to_owned(), |value| value.to_string());
        let name = &column.name;
        writeln!(text, "column {name}: {scalar} {nulls}, default {default}, index {index}")
            .expect("a text");
    }
}

fn parameters(index: &IndexSpec) -> String {
    let IndexSpec { kind, engine, objective, codes, layout, .. } = index;
    let numbers = [index.m, index.ef_construction, index.lists, index.pq_bits, index.pq_subvectors];
    let (recall, budget, below) = (index.min_recall, index.memory_budget, index.flat_below_rows);
    format!("{kind} {engine} {objective} {codes} {layout} {numbers:?} {recall} {budget} {below}")
}

async fn rows(collection: &Collection) -> Rows {
    let mut pages = collection.scroll().columns(["**"]).page_rows(1_000);
    let mut all =
        pages.next_page().await.expect("a page").unwrap_or_else(|| Rows::new(Vec::<i64>::new()));
    while let Some(page) = pages.next_page().await.expect("a page") {
        all.append(page).expect("the same columns");
    }
    all
}

/// The ids with their row positions, sorted by id.
fn sorted(rows: &Rows) -> Vec<(String, usize)> {
    let mut ids: Vec<(String, usize)> = match rows.ids() {
        Ids::Int(ids) => ids.iter().map(|id| format!("{id:04}")).zip(0..).collect(),
        Ids::Str(ids) => ids.iter().cloned().zip(0..).collect(),
    };
    ids.sort();
    ids
}

fn values(rows: &Rows, row: usize) -> String {
    let value = |name| match rows.value(name, row) {
        None | Some(Value::Null) => "null".to_owned(),
        Some(value) => value.to_string(),
    };
    rows.column_names().map(value).collect::<Vec<_>>().join("; ")
}

fn hits(hits: &Hits) -> String {
    let ids = match hits.rows.ids() {
        Ids::Int(ids) => ids.iter().map(ToString::to_string).collect::<Vec<_>>(),
        Ids::Str(ids) => ids.clone(),
    };
    let pairs = ids.iter().zip(&hits.scores).map(|(id, score)| format!("{id} {score:.3}"));
    pairs.collect::<Vec<_>>().join(", ")
}

/// Writes each column's vectors and search results.
async fn vectors(collection: &Collection, rows: &Rows, text: &mut String) {
    let order = sorted(rows);
    let ids: Vec<&str> = order.iter().map(|(id, _)| id.as_str()).collect();
    writeln!(text, "{}", ids.join(" ")).expect("a text");
    for column in &VECTORS {
        let vector = |(_, row): &(String, usize)| rows.vector(column.name, *row);
        let floats = order.iter().filter_map(vector).flatten();
        let bytes: Vec<u8> = floats.flat_map(f32::to_le_bytes).collect();
        writeln!(text, "{}: xxh3 {:016x}", column.name, xxh3_64(&bytes)).expect("a text");
        for query in [4_000, 5_000] {
            let found = nearest(collection, column, query, Effort::Candidates(EFFORT)).await;
            writeln!(text, "  nearest: {found}").expect("a text");
            let exact = nearest(collection, column, query, Effort::Exact).await;
            assert_eq!(found, exact, "{}: the index finds what a scan finds", column.name);
        }
        is_searched_by_its_index(collection, column).await;
    }
}

/// Checks that the index is really used. A scan would otherwise hide an unusable index.
async fn is_searched_by_its_index(collection: &Collection, column: &VectorColumn) {
    let search = |effort| {
        let search = collection.search(column.of([4_000])).vector_column(column.name).k(5);
        search.effort(effort).send()
    };
    let few = search(Effort::Candidates(FEW)).await.expect("hits");
    let by_index = few.report.segments - few.report.scanned_segments;
    // This column is declared without an index.
    assert_eq!(by_index > 0, column.name != "binary_jaccard", "{}: {:?}", column.name, few.report);
    let exact = search(Effort::Exact).await.expect("hits");
    let near = few.hits.scores.iter().filter(|score| exact.hits.scores.contains(score));
    assert!(near.count() >= 2, "{}: {:?} {:?}", column.name, few.hits.scores, exact.hits.scores);
}

async fn nearest(
    collection: &Collection,
    column: &VectorColumn,
    query: i64,
    effort: Effort,
) -> String {
    let search = collection.search(column.of([query])).vector_column(column.name).k(5);
    hits(&search.effort(effort).send().await.expect("hits").hits)
}
