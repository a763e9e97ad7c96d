//! The recall of queries that are unlike the rows. The rows are chunks of documents, so each has many
//! near siblings. The queries are new documents.

use crate::blocking::{Blocking as _, until};
use crate::fixture::{NAME, delete, filter, flush, hit_ids, one_column, open, range, search};
use crate::searches::explain::explain;
use std::ops::Range;
use vicinal_engine::{Engine, Search, Write};
use vicinal_planner::Grounds;
use vicinal_storage::SimDisk;
use vicinal_types::{ColumnId, Effort, Ids, IndexKind, IndexSpec, Metric, RowBatch, VectorInput};
use xxhash_rust::xxh3::xxh3_64_with_seed;

const DIM: usize = 96;
const ROWS: i64 = 12_000;
const CHUNKS: i64 = 40;
const QUERIES: i64 = 200;

fn noise(kind: u64, number: i64) -> impl Iterator<Item = f32> {
    let hash = move |at| xxh3_64_with_seed(&number.to_le_bytes(), kind << 32 | at as u64);
    (0..DIM).map(move |at| (hash(at) % 2_001) as f32 / 1_000.0 - 1.0)
}

fn document(number: i64) -> Vec<f32> {
    noise(0, number % 12).zip(noise(1, number)).map(|(topic, own)| topic + 0.7 * own).collect()
}

fn chunk(id: i64) -> Vec<f32> {
    let document = document(id % ROWS / CHUNKS);
    document.iter().zip(noise(2, id)).map(|(document, own)| document + 0.2 * own).collect()
}

fn add_segment(engine: &Engine, ids: Range<i64>, row: impl Fn(i64) -> Vec<f32>) {
    let vectors = vec![(ColumnId(1), VectorInput::Floats(ids.clone().flat_map(row).collect()))];
    let rows =
        RowBatch { ids: Ids::Int(range(ids)), vectors, scalars: vec![], null_vectors: vec![] };
    engine.write_blocking("", NAME, Write::Insert(rows), None).expect("an insert");
    flush(engine);
}

fn declared(disk: &SimDisk, kind: IndexKind, metric: Metric) -> Engine {
    let engine = open(disk).expect("an empty disk");
    let spec = one_column(DIM, metric, IndexSpec { kind, ..IndexSpec::default() });
    engine.create_collection("", spec, None).expect("a declaration");
    engine
}

fn loaded(disk: &SimDisk, kind: IndexKind, segments: i64) -> Engine {
    let engine = declared(disk, kind, Metric::Cosine);
    (0..segments).for_each(|at| {
        add_segment(&engine, at * ROWS / segments..(at + 1) * ROWS / segments, chunk)
    });
    engine
}

fn question(number: i64) -> Search {
    Search::new(VectorInput::Floats(document(ROWS + number)), 10)
}

/// Checks that 200 searches have a recall of 0.95, within four standard errors. An answer tends to be
/// right or wrong as a whole, and when audits are booked depends on the threads.
fn check(engine: &Engine, what: &str, asked: impl Fn(i64) -> Search) {
    let recall = |number| {
        let truth = hit_ids(&search(engine, Search { effort: Effort::Exact, ..asked(number) }), 0);
        let found = hit_ids(&search(engine, asked(number)), 0);
        assert_eq!(found.len(), truth.len());
        found.iter().filter(|id| truth.contains(id)).count() as f64 / truth.len() as f64
    };
    let recalls = Vec::from_iter((0..QUERIES).map(recall));
    let mean = recalls.iter().sum::<f64>() / QUERIES as f64;
    let error =
        recalls.iter().map(|recall| (recall - mean).powi(2)).sum::<f64>().sqrt() / QUERIES as f64;
    assert!(mean + 4.0 * error >= 0.95, "{what}: {mean} ± {error}");
}

/// The share of some new questions whose bound rests on users' queries.
fn learned_share(engine: &Engine, first: i64) -> f64 {
    let grounds = (first..first + 50)
        .map(|number| search(engine, question(number)).report.recall.expect("a report").grounds);
    grounds.filter(|grounds| matches!(grounds, Grounds::Queries(_))).count() as f64 / 50.0
}

fn teach(engine: &Engine) {
    let mut first = QUERIES;
    until("the questions were audited", || {
        first += 50;
        learned_share(engine, first) >= 0.9
    });
}

#[test]
fn the_first_queries_of_a_new_kind_get_their_recall() {
    for (kind, segments) in [(IndexKind::Hnsw, 1), (IndexKind::Hnsw, 4), (IndexKind::IvfFlat, 1)] {
        let engine = loaded(&SimDisk::new(1), kind, segments);
        let check = |what, asked: &dyn Fn(i64) -> Search| {
            check(&engine, &format!("{kind}, {segments}, {what}"), asked)
        };
        check("rows", &|number| Search::new(VectorInput::Floats(chunk(ROWS + 59 * number)), 10));
        check("questions", &question);
        check("one row", &|number| Search { k: 1, ..question(QUERIES + number) });
        check("many rows", &|number| Search { k: 70, ..question(number) });
        check("a filter", &|number| Search {
            filter: Some(filter("id >= 7000")),
            ..question(number)
        });
        delete(&engine, &Vec::from_iter((0..ROWS).filter(|id| id / CHUNKS % 5 < 3))).unwrap();
        check("deleted rows", &question);
        engine.close();
    }
}

/// A row of one of many unrelated groups of this size.
fn member(id: i64, size: i64, spread: f32) -> Vec<f32> {
    noise(3, id / size).zip(noise(4, id)).map(|(group, own)| group + spread * own).collect()
}

#[test]
fn rows_whose_siblings_fill_most_of_their_answer_vouch_for_no_other_query() {
    for spread in [0.35, 0.7] {
        let engine = declared(&SimDisk::new(1), IndexKind::Hnsw, Metric::Cosine);
        add_segment(&engine, 0..ROWS, |id| member(id, 8, spread));
        // The hash gives low numbers the same noise in all kinds, in another order.
        let asked =
            |number| Search::new(VectorInput::Floats(noise(5, 4 * ROWS + number).collect()), 10);
        for number in QUERIES..QUERIES + 7 {
            let recall = search(&engine, asked(number)).report.recall.unwrap();
            assert!(!matches!(recall.grounds, Grounds::Rows(_)), "{spread}: {recall:?}");
        }
        check(&engine, &format!("a spread of {spread}"), asked);
        engine.close();
    }
}

#[test]
fn the_first_searches_after_many_deletes_or_under_a_new_filter_do_little_more_work() {
    // Four copies of each number keep all angles, and give the graph compact codes.
    for copies in [1, 4] {
        let row = |id| member(id, 60, 0.7).repeat(copies);
        let near = |number: i64| {
            let own = noise(6, 4 * ROWS + number).zip(member(97 * number, 60, 0.7));
            Vec::from_iter(own.map(|(own, row)| row + 0.5 * own)).repeat(copies)
        };
        let engine = open(&SimDisk::new(1)).unwrap();
        let index = IndexSpec { kind: IndexKind::Hnsw, ..IndexSpec::default() };
        engine
            .create_collection("", one_column(DIM * copies, Metric::Cosine, index), None)
            .unwrap();
        add_segment(&engine, 0..2 * ROWS, row);
        let said = explain(&engine, Search::new(VectorInput::Floats(near(0)), 10), false);
        assert_eq!(said.segments[0].index.ends_with("codes=compact"), copies == 4, "{said:?}");
        // One request, so that no audit of these searches comes between them.
        let work = |filter| {
            let queries = VectorInput::Floats((0..20).flat_map(near).collect());
            search(&engine, Search { filter, ..Search::new(queries, 10) }).report.distances
        };
        let at_rest = work(None);
        delete(&engine, &Vec::from_iter((0..2 * ROWS).filter(|id| id % 5 < 2))).unwrap();
        let some = || Some(filter("id % 2 == 0"));
        // Two rungs more double the beam, and under a third of the rows pass.
        let busy = [None, some()].map(work);
        assert!(busy.iter().all(|rows| *rows <= 8 * at_rest), "{copies}: {busy:?} for {at_rest}");
        let asked = |number| Search::new(VectorInput::Floats(near(number)), 10);
        check(&engine, "deleted rows", asked);
        check(&engine, "a filter", |number| Search { filter: some(), ..asked(number) });
        engine.close();
    }
}

#[test]
fn a_query_between_tight_clusters_does_not_end_in_the_first() {
    let engine = declared(&SimDisk::new(1), IndexKind::Hnsw, Metric::L2);
    let row = |id| member(id, 200, 0.1);
    add_segment(&engine, 0..ROWS, row);
    let between = |at: i64| {
        row(59 * at).into_iter().zip(row(4_099 * at % ROWS)).map(|(a, b)| f32::midpoint(a, b))
    };
    check(&engine, "midpoints", |number| {
        Search::new(VectorInput::Floats(between(number).collect()), 10)
    });
    engine.close();
}

#[test]
fn a_bound_comes_only_from_like_queries_and_outlasts_a_restart_and_a_merge() {
    let disk = SimDisk::new(1);
    let engine = loaded(&disk, IndexKind::Hnsw, 1);
    let said = explain(&engine, question(0), true);
    let reason = said.segments[0].ways[said.segments[0].chosen].reason;
    assert!(reason.starts_with("no bound: too few searches like this one"), "{reason}");
    let of_way = said.segments[0].ways[said.segments[0].chosen].predicted.unwrap().recall;
    assert_eq!(of_way.grounds, Grounds::Assumed, "the way shows the run, and not what is usual");
    assert_eq!(
        said.recall.map(|recall| (recall.at_least, recall.grounds)),
        Some((0.0, Grounds::Assumed))
    );
    let like = Search::new(VectorInput::Floats(chunk(ROWS)), 10);
    let recall = search(&engine, like).report.recall.unwrap();
    assert!(recall.at_least == 0.95 && matches!(recall.grounds, Grounds::Rows(_)), "{recall:?}");

    teach(&engine);
    check(&engine, "taught", question);
    delete(&engine, &Vec::from_iter((0..ROWS).step_by(9))).unwrap();
    let five =
        || Search::new(VectorInput::Floats((ROWS - 5..ROWS).flat_map(document).collect()), 10);
    // Teaching ends when nine in ten questions have a bound, and these may be among the others.
    let mut first = ROWS;
    until("the five have a bound", || {
        first += 50;
        learned_share(&engine, first) > 0.99
            && search(&engine, five()).report.recall.unwrap().at_least > 0.0
    });
    engine.compact("", NAME, &vicinal_types::Cancel::never()).unwrap();
    engine.close();
    drop(engine);
    let engine = open(&disk).unwrap();
    let recall = search(&engine, five()).report.recall.unwrap();
    assert!(
        recall.at_least > 0.0 && recall.grounds < Grounds::Codes,
        "five queries teach nothing: {recall:?}"
    );
    engine.close();
}
