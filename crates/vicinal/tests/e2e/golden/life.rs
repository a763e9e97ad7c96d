//! A database with one of everything that can be stored.

use crate::message::{column, ids, packed, rows_stub};
use crate::process::{Server, names, until, write_file};
use std::ops::Range;
use std::path::Path;
use vicinal_client::proto::column_values::Values;
use vicinal_client::{
    Client, ColumnSpec, ElementType, FlushUntil, Rows, ScalarType, ScalarValue, Scalars, Vectors,
    proto,
};

/// Rows in the vector collection, numbered from 1. Just enough to build IVF lists.
const ROWS: i64 = 260;

/// A vector column: its name, elements, metric and index.
pub(crate) struct VectorColumn {
    pub(crate) name: &'static str,
    element: ElementType,
    metric: &'static str,
    index: &'static str,
}

const fn vector(
    name: &'static str,
    element: ElementType,
    metric: &'static str,
    index: &'static str,
) -> VectorColumn {
    VectorColumn { name, element, metric, index }
}

/// Every type of elements with each of its metrics, and every kind of index with its codes.
pub(crate) const VECTORS: [VectorColumn; 19] = [
    vector("f32_l2", ElementType::F32, "l2", "{ kind: HNSW, codes: inlined, m: 8 }"),
    vector("f32_ip", ElementType::F32, "ip", "{ kind: SCANN, lists: 6 }"),
    vector("f32_cosine", ElementType::F32, "cosine", "{ kind: HNSW, engine: hnsw_rs, m: 8 }"),
    vector("f16_l2", ElementType::F16, "l2", "{ kind: HNSW, codes: none, m: 8 }"),
    vector("f16_ip", ElementType::F16, "ip", "{ kind: IVF_FLAT, lists: 6 }"),
    vector("f16_cosine", ElementType::F16, "cosine", "{ kind: HNSW, codes: sq8, m: 8 }"),
    vector("bf16_l2", ElementType::Bf16, "l2", "{ kind: HNSW, codes: sq4, m: 8 }"),
    vector("bf16_ip", ElementType::Bf16, "ip", "{ kind: IVF_RABITQ, pq_bits: 2, lists: 6 }"),
    vector("bf16_cosine", ElementType::Bf16, "cosine", "{ kind: HNSW, codes: rabitq, m: 8 }"),
    vector("i8_l2", ElementType::I8, "l2", "{ kind: IVF_PQ, lists: 6 }"),
    vector("i8_ip", ElementType::I8, "ip", "{ kind: IVF_SQ8, lists: 6 }"),
    vector("u8_l2", ElementType::U8, "l2", "{ kind: IVF_PQ, pq_bits: 8, lists: 6 }"),
    vector("u8_ip", ElementType::U8, "ip", "{ kind: FLAT, codes: rabitq }"),
    vector("binary_hamming", ElementType::Binary, "hamming", "{ kind: HNSW, m: 8 }"),
    vector("binary_jaccard", ElementType::Binary, "jaccard", "{ kind: FLAT }"),
    vector("flat_sq8", ElementType::F32, "l2", "{ kind: FLAT, codes: sq8 }"),
    vector("paged", ElementType::F32, "l2", "{ kind: HNSW, layout: paged, m: 8 }"),
    vector("paged_rabitq", ElementType::F16, "ip", "{ kind: HNSW, layout: paged, codes: rabitq }"),
    vector("auto", ElementType::F32, "l2", "{ kind: AUTO, flat_below_rows: 1, objective: memory }"),
];

/// Every type of scalars, nulls, defaults, and every kind of index.
const THINGS: &str = "\
collection: things
id: string
vectors:
  - { name: v, dimension: 2, metric: l2 }
columns:
  - { name: bool, type: bool, nullable: true, index: bitmap }
  - { name: int8, type: int8, default: -3, index: bitmap }
  - { name: int16, type: int16, nullable: true, index: sorted }
  - { name: int32, type: int32, nullable: true, index: none }
  - { name: int64, type: int64, index: sorted }
  - { name: float32, type: float32, nullable: true, index: sorted }
  - { name: float64, type: float64, default: 0.1 }
  - { name: string, type: string, nullable: true, default: none, index: trigram }
  - { name: word, type: string, index: sorted }
  - { name: timestamp, type: timestamp, nullable: true, index: sorted }
  - { name: json, type: json, nullable: true }
  - { name: bools, type: array<bool>, nullable: true, index: inverted }
  - { name: bytes, type: array<int8>, default: [] }
  - { name: shorts, type: array<int16>, default: [1, -2], index: inverted }
  - { name: ints, type: array<int32>, default: [] }
  - { name: longs, type: array<int64>, nullable: true, index: inverted }
  - { name: floats, type: array<float32>, nullable: true }
  - { name: doubles, type: array<float64>, nullable: true }
  - { name: tags, type: array<string>, default: [], index: inverted }
  - { name: times, type: array<timestamp>, nullable: true, index: inverted }
segments: { max_interval_s: 1000000000 }
";

/// Rows that expire, rows that never do, and texts.
const NOTES: &str = "\
collection: notes
vectors:
  - { name: v, dimension: 2, metric: cosine }
columns:
  - { name: text, type: string }
  - { name: until, type: timestamp, nullable: true }
ttl: { column: until }
segments: { max_rows: 1000, max_interval_s: 1000000000 }
";

/// Rows that are written with request ids.
const REQUESTS: &str = "\
collection: requests
vectors:
  - { name: v, dimension: 2, metric: l2 }
segments: { max_interval_s: 1000000000 }
";

/// A number below 100, derived from the three arguments.
fn number(row: i64, column: usize, at: u32) -> u8 {
    let mut bits = (row.unsigned_abs() << 16 | (column as u64) << 8 | u64::from(at)) + 1;
    bits = bits.wrapping_mul(0x9e37_79b9_7f4a_7c15);
    bits = (bits ^ bits >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    u8::try_from((bits >> 32) % 100).expect("below 100")
}

impl VectorColumn {
    /// Elements of a vector.
    fn dimension(&self) -> u32 {
        if self.element == ElementType::Binary { 64 } else { 8 }
    }

    /// The vectors of some rows. Elements are whole numbers, so sums of products are exact on any
    /// machine.
    pub(crate) fn of(&self, rows: impl IntoIterator<Item = i64>) -> Vectors {
        let column = VECTORS.iter().position(|of| of.name == self.name).expect("one of them");
        let bytes = self.element.row_bytes(self.dimension() as usize);
        let numbers = |row: i64, count: u32| (0..count).map(move |at| number(row, column, at));
        let rows = rows.into_iter();
        match self.element {
            ElementType::F32 | ElementType::F16 | ElementType::Bf16 => {
                let floats = rows.flat_map(|row| numbers(row, self.dimension()).map(f32::from));
                Vectors::from(floats.collect::<Vec<f32>>())
            }
            ElementType::I8 | ElementType::U8 | ElementType::Binary => {
                let count = u32::try_from(bytes).expect("few");
                let packed: Vec<u8> = rows.flat_map(|row| numbers(row, count)).collect();
                Vectors::packed(self.element, packed)
            }
        }
    }
}

fn vector_rows(rows: Range<i64>) -> Rows {
    let ids: Vec<i64> = rows.clone().collect();
    VECTORS.iter().fold(Rows::new(ids), |all, of| all.vectors(of.name, of.of(rows.clone())))
}

/// A value for every number.
fn every<T>(numbers: &Range<i8>, value: impl Fn(i8) -> T) -> Vec<T> {
    numbers.clone().map(value).collect()
}

/// Like `every`, but one value in five is `None`.
fn most<T>(numbers: &Range<i8>, value: impl Fn(i8) -> T) -> Vec<Option<T>> {
    every(numbers, |n| (n % 5 != 0).then(|| value(n)))
}

fn thing(number: i8) -> String {
    format!("thing {number:03}")
}

/// Rows with values in every column but the one that is dropped, some of them at the ends of
/// their ranges.
fn things(of: Range<i8>) -> Rows {
    let few = |n: i8| usize::from(n.unsigned_abs() % 3);
    let text = |n: i8| format!("{} {}", ["tea", "grün", "日本", "🦀"][few(n)], n % 7);
    let json = |n: i8| format!(r#"{{"a": [{n}, 1.50], "b": "x{}"}}"#, n % 3);
    let tags = |n: i8| vec![format!("t{}", n % 6); few(n)];
    Rows::new(every(&of, thing))
        .vectors("v", every(&of, |n| [f32::from(n), f32::from(n % 17)]).concat())
        .column("bool", most(&of, |n| n % 2 == 0))
        .column("int8", every(&of, |n| i8::MIN + n))
        .column("int16", most(&of, |n| i16::MAX - i16::from(n)))
        .column("int64", every(&of, |n| i64::MAX - i64::from(n % 9)))
        .column("float32", most(&of, |n| f32::from(n) / 10.0))
        .column("float64", every(&of, |n| f64::from(n) / -3.0))
        .column("string", most(&of, text))
        .column("word", every(&of, |n| format!("word {}", n % 30)))
        .column("timestamp", Scalars::timestamps(most(&of, |n| i64::from(n) * 1_000_003)))
        .column("json", Scalars::json(most(&of, json)))
        .column("bools", most(&of, |n| vec![n % 2 == 0; few(n)]))
        .column("bytes", every(&of, |n| vec![n; few(n)]))
        .column("shorts", every(&of, |n| vec![i16::from(n % 6), -7]))
        .column("ints", every(&of, |n| vec![i32::MAX - i32::from(n); few(n)]))
        .column("longs", most(&of, |n| vec![i64::from(n % 8), i64::MIN]))
        .column("floats", most(&of, |n| vec![f32::from(n) / 4.0]))
        .column("doubles", most(&of, |n| vec![f64::from(n) / 7.0]))
        .column("tags", every(&of, tags))
        .column("times", Scalars::timestamp_arrays(most(&of, |n| vec![i64::from(n % 6)])))
}

/// Rows of which one in three has expired and one in three will, in a far future.
fn notes(of: Range<i8>) -> Rows {
    const YEAR: i64 = 31_557_600_000_000;
    let until =
        |n: i8| [None, Some(50 * YEAR), Some(1_000 * YEAR)][usize::from(n.unsigned_abs() % 3)];
    Rows::new(every(&of, i64::from))
        .vectors("v", every(&of, |n| [f32::from(n), 20.0]).concat())
        .column("text", every(&of, |n| format!("note {n}")))
        .column("until", Scalars::timestamps(every(&of, until)))
}

/// A vector column that came later and became the default. Rows with and without a vector in it
/// lie in files and in the log.
async fn models(server: &Server, client: &Client, directory: &Path) {
    let first = "collection: models\nsegments: { max_interval_s: 1000000000 }\nvectors:\n  - { name: v, dimension: 2, metric: l2 }\n";
    let second = "  - { name: w, dimension: 2, metric: l2, nullable: true }\ndefault_vector: w\n";
    let points = |of: &Range<i8>, y: f32| every(of, |n| [f32::from(n), y]).concat();
    let rows = |of: &Range<i8>| Rows::new(every(of, i64::from)).vectors("v", points(of, 1.0));
    let both = |of: Range<i8>| {
        let nulls = every(&of, |n| n % 2 == 0);
        rows(&of).vectors("w", Vectors::from(points(&of, 9.0)).with_nulls(nulls))
    };
    let models = client.collection("models");
    declare(server, directory, "default", first);
    models.insert(rows(&(0..4))).await.expect("rows before the column");
    declare(server, directory, "default", &format!("{first}{second}"));
    models.insert(both(4..8)).await.expect("rows for files");
    server.run(&["flush", "-c", "models"]);
    models.insert(both(8..12)).await.expect("rows for the log");
}

/// Texts of more than 64 KiB, in a file and in the log.
async fn books(server: &Server, client: &Client, directory: &Path) {
    declare(server, directory, "default", &NOTES.replace("notes", "books"));
    let book = |id: i64| {
        let text = format!("page {id}. ").repeat(8_200);
        Rows::new([id]).vectors("v", &[1.0, id as f32]).column("text", vec![text])
    };
    let books = client.collection("books");
    books.insert(book(1)).await.expect("a row for a file");
    books.flush(FlushUntil::Sealed).await.expect("a segment");
    books.insert(book(2)).await.expect("a row for the log");
}

/// A collection of three shards, with rows in files, in the log and in the snapshot that follows.
async fn pieces(server: &Server, tenant: &Client, directory: &Path) {
    declare(server, directory, "tenant", &NOTES.replace("notes", "pieces\nshards: 3"));
    let pieces = tenant.collection("pieces");
    pieces.insert(notes(0..30)).await.expect("rows for files");
    pieces.flush(FlushUntil::Sealed).await.expect("a segment in each shard");
    pieces.insert(notes(30..40)).await.expect("rows");
}

/// Declares a collection by the command line, as users do.
fn declare(server: &Server, directory: &Path, database: &str, yaml: &str) {
    let file = directory.join("collection.yaml");
    write_file(&file, yaml);
    server.run(&["apply", "--database", database, "-f", &file.display().to_string()]);
}

/// Runs a workload after which a kill leaves one of everything in the data directory. `directory`
/// is for other files.
pub(crate) async fn live(server: &Server, data: &Path, directory: &Path) {
    let client = server.client().await;
    vectors(server, &client, data, directory).await;
    all_things(server, &client, directory).await;
    requests(server, &client, directory).await;
    models(server, &client, directory).await;
    books(server, &client, directory).await;
    let tenant = client.clone().with_database("tenant");
    declare(server, directory, "tenant", NOTES);
    let all = tenant.collection("notes");
    all.insert(notes(0..30)).await.expect("rows");
    tenant.set_alias("memos", "notes").await.expect("an alias");
    pieces(server, &tenant, directory).await;
    let request = proto::CreateSnapshotRequest { label: "golden".into(), ..Default::default() };
    let snapshot = tenant.create_snapshot(request, |_| ()).await.expect("a snapshot").id;
    restore(&tenant, &snapshot, "notes", "restored").await;
    restore(&tenant, &snapshot, "pieces", "restored_pieces").await;
    tenant.collection("pieces").upsert(notes(38..46)).await.expect("rows for the log");
    tenant.collection("pieces").delete_where("text like '%5'").await.expect("rows of all shards");
    server.run(&["cluster", "hold"]);
    all.insert(notes(30..40)).await.expect("rows");
    declare(server, directory, "tenant", &NOTES.replace("max_rows: 1000", "max_rows: 2000"));
    declare(server, directory, "tenant", &NOTES.replace("notes", "empty"));
    declare(server, directory, "tenant", &NOTES.replace("notes", "gone"));
    tenant.set_alias("old", "gone").await.expect("an alias");
    tenant.drop_alias("old").await.expect("it was there");
    tenant.collection("gone").drop_collection().await.expect("it was there");
}

/// Creates a segment with every index, a recall curve learned from user queries, and rows that are
/// only in the log.
async fn vectors(server: &Server, client: &Client, data: &Path, directory: &Path) {
    let mut yaml = "collection: vectors\nvectors:\n".to_owned();
    for of in &VECTORS {
        let (name, dimension, element) = (of.name, of.dimension(), of.element);
        let (metric, index) = (of.metric, of.index);
        let kind = format!("dimension: {dimension}, element: {element}, metric: {metric}");
        yaml.push_str(&format!("  - {{ name: {name}, {kind}, index: {index} }}\n"));
    }
    yaml.push_str("segments: { max_interval_s: 1000000000 }\n");
    declare(server, directory, "default", &yaml);
    let all = client.collection("vectors");
    all.insert(vector_rows(1..ROWS)).await.expect("rows");
    all.flush(FlushUntil::Indexed).await.expect("a segment");
    for query in 1_000..1_064 {
        let search = all.search(VECTORS[0].of([query])).vector_column(VECTORS[0].name);
        search.min_recall(0.9).send().await.expect("hits");
    }
    // The server replays queries when idle, then stores what it learned.
    until("what queries taught", || has(data, b"\"learned\"").then_some(()));
    all.delete([3, 5, 8]).await.expect("rows");
    all.flush(FlushUntil::Indexed).await.expect("tombstones");
    all.upsert(vector_rows(10..12)).await.expect("rows");
    all.insert(vector_rows(ROWS..ROWS + 9)).await.expect("rows");
    let moved = Rows::new([20]).vectors(VECTORS[0].name, VECTORS[0].of([2_000]));
    all.update(moved).await.expect("a row");
}

/// Creates two segments, adding and dropping columns between them, then makes every kind of write.
async fn all_things(server: &Server, client: &Client, directory: &Path) {
    declare(server, directory, "default", THINGS);
    let all = client.collection("things");
    let dropped = most(&(0..60), |n| i32::MIN + i32::from(n));
    all.insert(things(0..60).column("int32", dropped)).await.expect("rows");
    all.flush(FlushUntil::Indexed).await.expect("a segment");
    let seven = ColumnSpec::new("seven", ScalarType::Int32).with_default(ScalarValue::Int(7));
    all.add_column(seven).await.expect("a column");
    all.add_column(ColumnSpec::new("late", ScalarType::String).nullable()).await.expect("another");
    all.drop_column("int32").await.expect("it was there");
    all.insert(things(60..90)).await.expect("rows");
    all.delete(vec![thing(7)]).await.expect("a row");
    all.flush(FlushUntil::Indexed).await.expect("another segment");
    client.set_alias("stuff", "things").await.expect("an alias");

    // All of this is in the log alone.
    all.insert(things(90..95)).await.expect("rows");
    all.upsert(things(10..13).column("late", vec!["a", "b", "c"])).await.expect("rows");
    let changed = things(20..24).column("seven", vec![8; 4]);
    all.upsert_if(changed, "int8 < -106").send().await.expect("rows");
    let existing = things(94..97).column("seven", vec![9; 3]);
    all.upsert_if(existing, "true").existing_only().send().await.expect("rows");
    all.delete(vec![thing(30), thing(91)]).await.expect("rows");
    all.delete_where("string like '%3' and not contains(tags, 't1')").await.expect("rows");
    let late = Rows::new(vec![thing(40), thing(92)]).column("late", vec!["d", "e"]);
    all.update(late).await.expect("rows");
    let late = Rows::new(vec![thing(41), thing(42)]).column("late", vec!["f", "g"]);
    all.update_if(late, "bool = true").await.expect("rows");
    all.update_where("word matches r'^word 2\\d$'")
        .column("seven", vec![10])
        .send()
        .await
        .expect("rows");
    all.drop_column("bytes").await.expect("it was there");
    all.delete_where("float64 between -20 and -19").await.expect("rows");
}

/// Inserts rows with a request id of 16 `request` bytes, and returns how many are new. A repeated
/// request does nothing and returns its first outcome.
pub(crate) async fn insert_once(server: &Server, request: u8, rows: Range<i64>) -> u64 {
    let vectors: Vec<f32> = rows.clone().flat_map(|_| [1.0, 2.0]).collect();
    let columns = vec![column("v", Values::Vectors(packed(&vectors)))];
    let message = proto::InsertRequest {
        database: String::new(),
        collection: "requests".into(),
        rows: Some(proto::RowBatch { ids: ids(rows), columns }),
        options: Some(proto::WriteOptions { request_id: vec![request; 16], timeout_ms: 0 }),
    };
    let answer = rows_stub(&server.channel()).insert(message).await.expect("an outcome");
    answer.into_inner().inserted
}

/// Makes one request whose outcome is stored in a file, and one that is only in the log.
async fn requests(server: &Server, client: &Client, directory: &Path) {
    declare(server, directory, "default", REQUESTS);
    insert_once(server, 1, 0..3).await;
    client.collection("requests").flush(FlushUntil::Sealed).await.expect("a segment");
    insert_once(server, 2, 3..5).await;
}

/// Restores a collection from a snapshot under a new name.
async fn restore(tenant: &Client, snapshot: &str, collection: &str, name: &str) {
    let request = proto::RestoreSnapshotRequest {
        snapshot: snapshot.to_owned(),
        collection: collection.to_owned(),
        into_collection: name.to_owned(),
        ..Default::default()
    };
    tenant.restore_snapshot(request, |_| ()).await.expect("a collection");
}

/// Asserts that the existing snapshot restores the same collection as before.
pub(crate) async fn check_snapshot(server: &Server) {
    let tenant = server.client().await.with_database("tenant");
    let snapshots = tenant.list_snapshots("").await.expect("a list");
    let [snapshot] = &snapshots[..] else { panic!("one snapshot: {snapshots:?}") };
    let rows = async |name| tenant.collection(name).scroll().columns(["**"]).next_page().await;
    // The numbers are of the rows that have not expired.
    let restores =
        [("notes", "restored", "again", 20), ("pieces", "restored_pieces", "more_pieces", 27)];
    let has_shards = tenant.collection("pieces").describe().await.is_ok();
    for (collection, before, again, count) in restores.into_iter().take(1 + usize::from(has_shards))
    {
        restore(&tenant, &snapshot.id, collection, again).await;
        let [before, again] =
            [rows(before).await, rows(again).await].map(|page| page.expect("a page"));
        assert_eq!(again, before);
        assert_eq!(again.map(|rows| rows.len()), Some(count), "{collection}");
    }
}

/// Writes to every collection, so that as much as possible is rewritten.
pub(crate) async fn go_on(server: &Server, directory: &Path) {
    let client = server.client().await;
    let vectors = client.collection("vectors");
    vectors.upsert(vector_rows(100..130)).await.expect("rows");
    let things_now = client.collection("things");
    things_now.add_column(ColumnSpec::new("new", ScalarType::Bool).nullable()).await.expect("new");
    things_now.delete_where("int64 = 9223372036854775805").await.expect("rows");
    let tenant = client.clone().with_database("tenant");
    tenant.drop_alias("memos").await.expect("it was there");
    tenant.collection("notes").insert(notes(50..60)).await.expect("rows");
    declare(server, directory, "tenant", &NOTES.replace("notes", "more"));
    for collection in [&vectors, &things_now, &tenant.collection("notes")] {
        collection.flush(FlushUntil::Indexed).await.expect("segments");
    }
}

/// Whether a manifest of a collection has these bytes.
fn has(data: &Path, bytes: &[u8]) -> bool {
    let groups = data.join("groups");
    let files = names(&groups).into_iter().flat_map(|group| {
        let group = groups.join(group);
        names(&group).into_iter().map(move |name| group.join(name))
    });
    let manifests = files.filter(|path| path.to_string_lossy().contains("MANIFEST"));
    let read = |path| std::fs::read(path).unwrap_or_default();
    manifests.map(read).any(|file| file.windows(bytes.len()).any(|part| part == bytes))
}
