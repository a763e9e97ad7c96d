//! Rows without an index are searched by their codes, which rule out most of them.

use crate::blocking::Blocking as _;
use crate::fixture::{NAME, flush, open};
use crate::searches::explain::explain;
use std::ops::Range;
use vicinal_engine::{Engine, Recall, Search, SearchAnswer, Write};
use vicinal_storage::SimDisk;
use vicinal_types::{
    Cancel, CollectionSpec, Column, ColumnId, ColumnIndex, ColumnType, Effort, ElementType, IdType,
    Ids, IndexKind, IndexSpec, Metric, RowBatch, Schema, VectorInput, VectorType,
};

const ROWS: i64 = 20_000;
/// Enough rows in a burst for the segment to be sealed.
const BURST: i64 = 85_000;
const DIM: u32 = 96;

/// Clusters of vectors.
fn vector(id: i64) -> impl Iterator<Item = f32> {
    let uniform = |number: i64| {
        let bits = number.cast_unsigned().wrapping_mul(0x9e37_79b9_7f4a_7c15);
        let bits = (bits ^ bits >> 31).wrapping_mul(0x94d0_49bb_1331_11eb);
        f32::from(u16::try_from(bits >> 48).expect("sixteen bits")) / 65_536.0 - 0.5
    };
    let dims = 0..i64::from(DIM);
    dims.map(move |dim| 4.0 * uniform(id % 40 * 1_000 + dim) + uniform(-id * 1_000 - dim))
}

fn filled() -> Engine {
    // This index takes a few seconds to build, more than one.
    filled_with(IndexSpec { kind: IndexKind::IvfSq8, lists: 1_024, ..IndexSpec::default() }, ROWS)
}

fn filled_with(index: IndexSpec, rows: i64) -> Engine {
    let engine = open(&SimDisk::new(7)).expect("an empty disk");
    let kind = VectorType::new(DIM, ElementType::F32, Metric::L2).expect("a right type");
    let column = Column {
        is_far: false,
        is_shard_key: false,
        embed: None,
        sparse: None,
        multi: None,
        id: ColumnId(1),
        name: "v".into(),
        kind: ColumnType::Vector(kind),
        default: None,
        index: ColumnIndex::Auto,
        vector: vicinal_types::VectorOptions::default(),
    };
    let schema = Schema::new(IdType::Int64, vec![column]).expect("a right schema");
    let mut spec = CollectionSpec::new(NAME, schema);
    spec.indexes.insert("v".into(), index);
    engine.create_collection("", spec, None).expect("a right declaration");
    insert(&engine, 0..rows);
    engine
}

fn insert(engine: &Engine, ids: Range<i64>) {
    engine.write_blocking("", NAME, Write::Insert(batch(ids)), None).expect("an insert");
}

fn batch(ids: Range<i64>) -> RowBatch {
    let floats = ids.clone().flat_map(vector).collect();
    let vectors = vec![(ColumnId(1), VectorInput::Floats(floats))];
    RowBatch {
        ids: Ids::Int(ids.collect()),
        vectors,
        scalars: Vec::new(),
        null_vectors: Vec::new(),
    }
}

fn search(engine: &Engine, id: i64, effort: Effort) -> (Vec<i64>, SearchAnswer) {
    let search = Search { effort, ..Search::new(VectorInput::Floats(vector(id).collect()), 10) };
    let answer = engine.search_blocking("", NAME, search, Cancel::never()).expect("a search");
    let Ids::Int(ids) = &answer.results[0].rows.ids else { panic!("integer ids") };
    (ids.clone(), answer)
}

#[test]
fn few_of_the_rows_without_an_index_are_compared() {
    let engine = filled();
    let deleted = Ids::Int((0..ROWS).filter(|id| id % 3 == 0).collect());
    engine.write_blocking("", NAME, Write::Delete(deleted), None).expect("a delete");
    let compared = |effort| search(&engine, 1, effort).1.report.distances;
    for _ in 0..1_000 {
        if compared(Effort::DEFAULT) < ROWS.cast_unsigned() / 4 {
            break;
        }
        std::thread::park_timeout(std::time::Duration::from_millis(10));
    }
    assert!(compared(Effort::DEFAULT) < ROWS.cast_unsigned() / 4);
    let recall = |effort| search(&engine, 1, effort).1.report.recall;
    assert_eq!(recall(Effort::DEFAULT), Some(Recall::CODED));
    assert_eq!(recall(Effort::Exact), Some(Recall::EXACT));
    assert!(compared(Effort::Exact) > ROWS.cast_unsigned() / 2, "every row that lives");
    let (mut found, mut wanted) = (0, 0);
    // New points: none of them is a row.
    for id in ROWS..ROWS + 100 {
        let (exact, near) =
            (search(&engine, id, Effort::Exact).0, search(&engine, id, Effort::DEFAULT).0);
        assert!(near.iter().all(|id| id % 3 != 0), "{near:?}");
        found += near.iter().filter(|id| exact.contains(id)).count();
        wanted += exact.len();
    }
    assert!(found * 100 >= wanted * 95, "{found} of {wanted} neighbours were found");
    engine.close();
}

#[test]
fn a_few_rows_get_codes_only_beside_an_index() {
    let engine = filled_with(IndexSpec::default(), 2_000);
    let report = || search(&engine, 1, Effort::DEFAULT).1.report;
    std::thread::park_timeout(std::time::Duration::from_millis(600));
    assert_eq!(report().recall, Some(Recall::EXACT), "a small collection is searched exactly");
    insert(&engine, 2_000..5_000);
    flush(&engine);
    insert(&engine, 5_000..7_000);
    for _ in 0..30_000 {
        if report().distances < 500 {
            break;
        }
        std::thread::park_timeout(std::time::Duration::from_millis(10));
    }
    assert!(report().distances < 500, "{:?}", report());
    let (mut new, mut found) = (0, 0);
    for id in ROWS..ROWS + 100 {
        let (mut exact, near) =
            (search(&engine, id, Effort::Exact).0, search(&engine, id, Effort::DEFAULT).0);
        exact.retain(|id| *id >= 5_000);
        new += exact.len();
        found += exact.iter().filter(|id| near.contains(id)).count();
    }
    assert!(new > 200 && 100 * found >= 99 * new, "{found} of {new} new rows were found");
    engine.close();
}

#[test]
fn lists_lead_to_the_rows_of_a_burst_until_their_index_is_built() {
    // Make the batch first, or a graph would take in most of the first rows meanwhile.
    let burst = batch(ROWS..BURST);
    let engine = filled();
    engine.write_blocking("", NAME, Write::Insert(burst), None).expect("an insert");
    let indexes = || {
        let search = Search::new(VectorInput::Floats(vector(1).collect()), 10);
        let segments = explain(&engine, search, false).segments;
        segments.into_iter().map(|of| of.index).collect::<Vec<_>>()
    };
    let is_listed = || indexes().iter().any(|index| index.contains("until its own is built"));
    for _ in 0..3_000 {
        if is_listed() {
            break;
        }
        std::thread::park_timeout(std::time::Duration::from_millis(10));
    }
    assert!(is_listed(), "{:?}", indexes());
    let (mut found, mut wanted) = (0, 0);
    let mut scans = 0;
    for id in BURST..BURST + 50 {
        let (near, answer) = search(&engine, id, Effort::DEFAULT);
        scans += usize::from(answer.report.distances >= BURST.cast_unsigned() / 20);
        let exact = search(&engine, id, Effort::Exact).0;
        found += near.iter().filter(|id| exact.contains(id)).count();
        wanted += exact.len();
    }
    // The first rung suits 85 % of the queries, and the others may end in a scan.
    assert!(scans <= 15, "{scans} scans");
    assert!(found * 100 >= wanted * 93, "{found} of {wanted} neighbours were found");
    flush(&engine);
    assert!(indexes()[0].starts_with("IVF_SQ8"), "{:?}", indexes());
    assert!(!is_listed(), "the index is in their place");
    engine.close();
}
