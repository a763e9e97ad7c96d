//! Rows in memory that extend a sealed compact graph.

use crate::blocking::{Blocking as _, until};
use crate::fixture::{
    NAME, after_crash, filter, flush, hit_ids, one_column, options, range, search,
};
use crate::searches::explain::explain;
use std::ops::Range;
use std::sync::Arc;
use vicinal_engine::{Compaction, Engine, EngineOptions, ExplainedSegment, Search, Write};
use vicinal_storage::SimDisk;
use vicinal_types::{ColumnId, Effort, Ids, IndexKind, IndexSpec, Metric, RowBatch, VectorInput};
use xxhash_rust::xxh3::xxh3_64_with_seed;

const DIM: usize = 384;
const ROWS: i64 = 6_000;
const FRESH: i64 = 1_000;
const QUERIES: i64 = 150;

/// The topics of the sealed rows, and one that they lack.
const USUAL: Range<i64> = 0..6;
const NEW: Range<i64> = 6..7;

const EXTENDED: &str = "linked to the graph of a sealed segment";

/// A point of one of some topics. It spreads in 24 directions.
fn point(number: i64, topics: &Range<i64>) -> Vec<f32> {
    let noise = |number: i64, at: usize| {
        (xxh3_64_with_seed(&number.to_le_bytes(), (at as u64) << 32) % 2_001) as f32 / 1_000.0 - 1.0
    };
    let topic = topics.start + number % (topics.end - topics.start);
    (0..DIM).map(|at| 0.5 * noise(!topic, at) + noise(number, at % 24)).collect()
}

/// Writes the points from `first` on.
fn upsert(engine: &Engine, ids: Range<i64>, first: i64, topics: &Range<i64>) {
    let points = (first..).zip(ids.clone()).flat_map(|(number, _)| point(number, topics));
    let vectors = vec![(ColumnId(1), VectorInput::Floats(points.collect()))];
    let rows =
        RowBatch { ids: Ids::Int(range(ids)), vectors, scalars: vec![], null_vectors: vec![] };
    engine.write_blocking("", NAME, Write::Upsert(rows), None).expect("a write");
}

fn opened(disk: &SimDisk, compaction: Compaction) -> Engine {
    let options = EngineOptions { compaction, ..options(Arc::new(disk.clone())) };
    Engine::open(options).expect("it opens")
}

fn loaded(disk: &SimDisk, compaction: Compaction) -> Engine {
    let engine = opened(disk, compaction);
    let spec =
        one_column(DIM, Metric::L2, IndexSpec { kind: IndexKind::Hnsw, ..IndexSpec::default() });
    engine.create_collection("", spec, None).expect("a declaration");
    upsert(&engine, 0..ROWS, 0, &USUAL);
    flush(&engine);
    engine
}

fn question(number: i64, topics: &Range<i64>) -> Search {
    Search::new(VectorInput::Floats(point(1_000_000 + number, topics)), 10)
}

/// The latest segment, as a search with a named effort goes through it.
fn latest(engine: &Engine) -> ExplainedSegment {
    let asked = Search { effort: Effort::Candidates(10), ..question(0, &USUAL) };
    explain(engine, asked, true).segments.pop().expect("there are segments")
}

/// Whether hardly a row in memory is scanned, by its vector or by its code.
fn is_linked(engine: &Engine) -> bool {
    let segment = latest(engine);
    let work = segment.analysis.expect("it was analysed").work;
    segment.index.contains(EXTENDED) && (1..500).contains(&work.estimates) && work.distances < 100
}

fn await_extension(engine: &Engine) {
    until("the rows in memory are linked", || is_linked(engine));
}

/// Checks that the searches have a recall of 0.95, within four standard errors.
fn check(engine: &Engine, what: &str, asked: impl Fn(i64) -> Search) {
    let recall = |number| {
        let truth = hit_ids(&search(engine, Search { effort: Effort::Exact, ..asked(number) }), 0);
        let found = hit_ids(&search(engine, asked(number)), 0);
        assert_eq!(found.len(), truth.len(), "{what}");
        found.iter().filter(|id| truth.contains(id)).count() as f64 / truth.len() as f64
    };
    let recalls = Vec::from_iter((0..QUERIES).map(recall));
    let mean = recalls.iter().sum::<f64>() / QUERIES as f64;
    let squares = recalls.iter().map(|recall| (recall - mean).powi(2)).sum::<f64>();
    let error = squares.sqrt() / QUERIES as f64;
    assert!(mean + 4.0 * error >= 0.95, "{what}: {mean} ± {error}");
}

/// Whether most of fifty new searches have a bound, and expand at most eight vertices in memory.
fn go_onward(engine: &Engine, first: i64) -> bool {
    let is_short = |number: &i64| {
        let recall = search(engine, question(*number, &USUAL)).report.recall.expect("a report");
        let segment = explain(engine, question(*number, &USUAL), true).segments.pop();
        let work = segment.and_then(|of| of.analysis).expect("it was analysed").work;
        recall.at_least >= 0.95 && work.expanded <= 8 && work.distances < 30
    };
    (first..first + 50).filter(is_short).count() >= 30
}

fn teach(engine: &Engine) {
    let mut first = QUERIES;
    until("searches go on from the walk over the sealed graph", || {
        first += 50;
        go_onward(engine, first)
    });
}

#[test]
fn searches_learn_to_go_on_from_the_sealed_graph_and_keep_their_recall() {
    let disk = SimDisk::new(1);
    let engine = loaded(&disk, Compaction::OnRequest);
    upsert(&engine, 0..FRESH, ROWS, &USUAL);
    await_extension(&engine);
    let usual = |number| question(number, &USUAL);
    check(&engine, "at first", usual);
    teach(&engine);
    check(&engine, "once learned", usual);
    check(&engine, "one row", |number| Search { k: 1, ..usual(number) });
    check(&engine, "a hundred rows", |number| Search { k: 100, ..usual(number) });
    check(&engine, "an offset", |number| Search { offset: 15, ..usual(number) });
    check(&engine, "an effort", |number| Search {
        effort: Effort::Candidates(64),
        ..usual(number)
    });
    for text in ["id >= 500", "id < 900", "id >= 700 and id < 2000"] {
        check(&engine, text, |number| Search { filter: Some(filter(text)), ..usual(number) });
    }
    upsert(&engine, ROWS..ROWS + FRESH, 2 * ROWS, &NEW);
    await_extension(&engine);
    check(&engine, "a new topic", |number| question(number, &NEW));
    upsert(&engine, 0..FRESH / 2, 3 * ROWS, &USUAL);
    await_extension(&engine);
    check(&engine, "deleted fresh rows", usual);
    let engine = after_crash(&disk, engine);
    await_extension(&engine);
    check(&engine, "after a crash", usual);
    engine.close();
}

#[test]
fn every_written_row_is_found_at_once_and_through_merges() {
    let engine = loaded(&SimDisk::new(2), Compaction::Automatic);
    let first = || engine.describe("", NAME).expect("it is there").segments.remove(0).segment;
    let is_found = |id: i64, number: i64| {
        let asked = Search::new(VectorInput::Floats(point(number, &USUAL)), 10);
        hit_ids(&search(&engine, asked), 0)[0] == id
    };
    let mut written = 0;
    for _ in 0..2 {
        let before = first();
        until("the segment was merged", || {
            let id = written % ROWS;
            upsert(&engine, id..id + 40, ROWS + written, &USUAL);
            assert!(is_found(id + 39, ROWS + written + 39), "row {} was acknowledged", id + 39);
            written += 40;
            std::thread::park_timeout(std::time::Duration::from_millis(40));
            first() != before
        });
        check(&engine, "after a merge", |number| question(number, &USUAL));
    }
    engine.close();
}

/// Whether the rows in memory were linked before the merge ended. Otherwise it has shown nothing.
fn check_merge_beside_extension(seed: u64) -> bool {
    let disk = SimDisk::new(seed);
    let engine = loaded(&disk, Compaction::OnRequest);
    upsert(&engine, 0..2 * FRESH, ROWS, &USUAL);
    flush(&engine);
    upsert(&engine, ROWS..ROWS + FRESH, 2 * ROWS, &USUAL);
    let first =
        |engine: &Engine| engine.describe("", NAME).expect("it is there").segments[0].segment;
    let before = first(&engine);
    // The deletions are in files, so this engine merges without a flush.
    disk.power_off();
    engine.close();
    drop(engine);
    disk.restart();
    let engine = opened(&disk, Compaction::Automatic);
    await_extension(&engine);
    let is_in_time = first(&engine) == before;
    if is_in_time {
        until("the sealed graph was merged", || first(&engine) != before);
        assert!(is_linked(&engine), "{:?}", latest(&engine));
        check(&engine, "beside the merged graph", |number| question(number, &USUAL));
    }
    engine.close();
    is_in_time
}

#[test]
fn rows_in_memory_are_linked_to_a_merged_graph_before_searches_see_it() {
    assert!(
        (3..13).any(check_merge_beside_extension),
        "each merge ended before the rows were linked"
    );
}

/// A walk that gives up may have ended anywhere, so the fresh rows near the query need not be listed there.
#[test]
fn no_search_goes_on_from_a_walk_that_has_given_up() {
    let engine = loaded(&SimDisk::new(1), Compaction::OnRequest);
    upsert(&engine, 0..FRESH, ROWS, &USUAL);
    await_extension(&engine);
    teach(&engine);
    let mut given_up = 0;
    for number in 0..QUERIES {
        // It is as far from the mean as the rows are, but spreads in all directions.
        let hash = |at: usize| xxh3_64_with_seed(&at.to_le_bytes(), number.cast_unsigned() << 32);
        let stranger = (0..DIM).map(|at| (hash(at) % 2_201) as f32 / 1_000.0 - 1.1).collect();
        let said = explain(&engine, Search::new(VectorInput::Floats(stranger), 10), true);
        let [sealed, fresh] = &said.segments[..] else { panic!("{said:?}") };
        if sealed.ways[sealed.chosen].reason.contains("so it scanned") {
            given_up += 1;
            let work = fresh.analysis.as_ref().expect("it was analysed").work;
            // A walk of its own first expands 24 vertices of the base.
            let is_scanned = work.estimates + work.distances >= FRESH.cast_unsigned();
            assert!(work.expanded >= 24 || is_scanned, "{number}: {work:?}");
        }
    }
    assert!(given_up >= 10, "only {given_up} walks have given up");
    engine.close();
}
