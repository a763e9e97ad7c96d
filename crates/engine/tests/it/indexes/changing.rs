//! Tests that searches stay cheap while rows change.

use crate::blocking::Blocking as _;
use crate::fixture::{NAME, flush, options, range, rows, spec, vector};
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;
use vicinal_engine::{Compaction, Engine, EngineOptions, Search, SearchAnswer, Write};
use vicinal_storage::SimDisk;
use vicinal_types::{
    Cancel, Clock as _, ColumnType, Effort, ElementType, IdType, IndexKind, IndexSpec, Metric,
    Schema, SystemClock, VectorInput, VectorType,
};

/// A vector of 256 floats that spreads in four of them.
fn wide(id: i64, form: i64) -> Vec<f32> {
    vector(id, form).repeat(64)
}

fn upsert(engine: &Engine, ids: Range<i64>, form: i64) {
    let mut rows = rows(&range(ids.clone()), form);
    rows.vectors[0].1 = VectorInput::Floats(ids.flat_map(|id| wide(id, form)).collect());
    engine.write_blocking("", NAME, Write::Upsert(rows), None).expect("a write");
}

/// A collection of 4,000 sealed rows with a graph.
fn indexed(compaction: Compaction) -> Engine {
    let options = EngineOptions { compaction, ..options(Arc::new(SimDisk::new(7))) };
    let (engine, mut declared) = (Engine::open(options).expect("an empty disk"), spec(Metric::L2));
    let mut columns = declared.schema.columns().to_vec();
    let kind = VectorType::new(256, ElementType::F32, Metric::L2).expect("a right type");
    columns[0].kind = ColumnType::Vector(kind);
    declared.schema = Schema::new(IdType::Int64, columns).expect("a right schema");
    declared
        .indexes
        .insert("v".into(), IndexSpec { kind: IndexKind::Hnsw, ..IndexSpec::default() });
    engine.create_collection("", declared, None).expect("a right declaration");
    upsert(&engine, 0..4_000, 0);
    flush(&engine);
    engine
}

fn wait_until(mut is_done: impl FnMut() -> bool) {
    let end = SystemClock.now() + Duration::from_secs(600);
    while !is_done() {
        assert!(SystemClock.now() < end, "it did not happen");
        std::thread::park_timeout(Duration::from_millis(20));
    }
}

#[test]
fn rows_that_replace_others_go_into_their_segment_in_one_merge() {
    let engine = indexed(Compaction::Automatic);
    let first = || engine.describe("", NAME).expect("it is there").segments.remove(0);
    let before = first().segment;
    upsert(&engine, 0..1_000, 1);
    wait_until(|| {
        upsert(&engine, 0..1, 1);
        first().segment != before
    });
    assert_eq!(first().rows, 4_000);
    engine.close();
}

#[test]
fn new_rows_keep_their_codes_when_their_chunks_are_joined() {
    let engine = indexed(Compaction::OnRequest);
    let search = |id, effort| -> SearchAnswer {
        let search = Search { effort, ..Search::new(VectorInput::Floats(wide(id, 2)), 10) };
        engine.search_blocking("", NAME, search, Cancel::never()).expect("a search")
    };
    let distances = || search(0, Effort::Candidates(32)).report.distances;
    let at_rest = distances();
    upsert(&engine, 4_000..4_600, 0);
    wait_until(|| distances() < at_rest + 100);
    // They are joined to the 600, and replace some of them.
    upsert(&engine, 4_500..4_800, 1);
    assert!(distances() < at_rest + 500, "{} after {at_rest}", distances());
    for id in 0..50 {
        let [found, exact] = [Effort::Candidates(64), Effort::Exact].map(|of| search(id, of));
        assert_eq!(found.results[0].rows.ids, exact.results[0].rows.ids);
    }
    engine.close();
}
