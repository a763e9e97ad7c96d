//! Indexes over the first dimensions keep the recall that is asked for, whatever the vectors are.

use crate::blocking::Blocking as _;
use crate::catalogue::documents::document;
use crate::fixture::{NAME, delete, flush, index, one_column, open, range};
use crate::searches::explain::{explain, filtered};
use std::collections::BTreeSet;
use vicinal_engine::{ApplyMode, Engine, Search, TrialRequest, TrialState, Write};
use vicinal_storage::SimDisk;
use vicinal_types::{
    Cancel, CollectionSpec, ColumnId, Effort, Ids, IndexCodes, IndexKind, IndexSpec, Metric,
    Result, RowBatch, Tier, Tiering, VectorInput,
};

const DIM: i64 = 192;
const FIRST: u32 = 32;
const ROWS: i64 = 2_000;
const QUERIES: i64 = 20;

/// Where a model puts what tells its vectors apart.
#[derive(Clone, Copy, PartialEq)]
enum Model {
    Matryoshka,
    /// Into the dimensions that the index lacks.
    Backwards,
}

/// Twelve numbers decide, and the rest is noise that still changes the order.
fn vector(model: Model, id: i64) -> impl Iterator<Item = f32> {
    (0..DIM).map(move |at| {
        let mixed = (id * DIM + at + 1).cast_unsigned().wrapping_mul(0x9e37_79b9_7f4a_7c15);
        let mixed = (mixed ^ mixed >> 31).wrapping_mul(0x94d0_49bb_1331_11eb);
        let value = f32::from(u16::try_from(mixed >> 48).expect("sixteen bits")) / 65_536.0 - 0.5;
        let place = if model == Model::Matryoshka { at } else { DIM - 1 - at };
        if place < 12 { value } else { value * 0.1 }
    })
}

fn truncated(kind: IndexKind) -> IndexSpec {
    IndexSpec {
        kind,
        dimensions: FIRST,
        ef_construction: 32,
        flat_below_rows: 1_000,
        ..IndexSpec::default()
    }
}

fn declared(index: IndexSpec) -> CollectionSpec {
    one_column(192, Metric::Cosine, index)
}

fn apply(engine: &Engine, spec: CollectionSpec) -> Result<()> {
    engine.apply_collection("", spec, ApplyMode::default(), None).map(drop)
}

fn insert(engine: &Engine, model: Model, ids: Vec<i64>) {
    let floats = ids.iter().flat_map(|id| vector(model, *id)).collect();
    let (vectors, ids) = (vec![(ColumnId(1), VectorInput::Floats(floats))], Ids::Int(ids));
    let rows = RowBatch { ids, vectors, scalars: Vec::new(), null_vectors: Vec::new() };
    engine.write_blocking("", NAME, Write::Insert(rows), None).expect("an insert");
}

fn sealed(model: Model, index: IndexSpec) -> (SimDisk, Engine) {
    let disk = SimDisk::new(1);
    let engine = open(&disk).expect("an empty disk");
    apply(&engine, declared(index)).expect("a right declaration");
    insert(&engine, model, range(0..ROWS));
    flush(&engine);
    (disk, engine)
}

fn query(model: Model, number: i64) -> Search {
    let vector = VectorInput::Floats(vector(model, 1_000_000 + number).collect());
    Search { effort: Effort::MinRecall(0.95), ..Search::new(vector, 10) }
}

/// Checks the mean recall against exact searches, and that all scores are exact. Returns whether
/// every search went through an index.
fn check(engine: &Engine, model: Model, form: impl Fn(Search) -> Search) -> bool {
    let (mut recall, mut is_indexed) = (0.0, true);
    for asked in (0..QUERIES).map(|number| form(query(model, number))) {
        let run = |search| engine.search_blocking("", NAME, search, Cancel::never());
        let exact = run(Search { effort: Effort::Exact, ..asked.clone() }).expect("a search");
        let found = run(asked).expect("a search");
        is_indexed &= found.report.scanned_segments < found.report.segments;
        let [exact, found] = [exact, found].map(|answer| {
            let Ids::Int(ids) = &answer.results[0].rows.ids else { panic!("integer ids") };
            let scores = answer.results[0].scores.iter().map(|score| score.to_bits());
            ids.iter().copied().zip(scores).collect::<BTreeSet<_>>()
        });
        assert_eq!(found.len(), exact.len());
        recall += found.intersection(&exact).count() as f64 / exact.len() as f64;
    }
    assert!(recall >= 0.95 * QUERIES as f64, "{recall} of {QUERIES}");
    is_indexed
}

fn among(filter: &'static str) -> impl Fn(Search) -> Search {
    move |search| Search { filter: filtered(0, filter).filter, ..search }
}

#[test]
fn it_serves_through_filters_growth_merges_and_restarts() {
    let model = Model::Matryoshka;
    let (disk, engine) = sealed(model, truncated(IndexKind::Hnsw));
    let name = "HNSW m=16 ef_construction=32 codes=compact dimensions=32";
    assert_eq!(index(&engine).index, name);
    assert_eq!(explain(&engine, query(model, 0), true).segments[0].index, name);
    assert!(check(&engine, model, |search| search), "the index is searched");
    check(&engine, model, |search| Search { k: 100, ..search });
    check(&engine, model, among("id % 2 = 0"));
    check(&engine, model, among("id % 20 = 3"));

    insert(&engine, model, range(ROWS..ROWS + 300));
    delete(&engine, &range(0..200)).expect("a delete");
    check(&engine, model, |search| search);
    flush(&engine);
    assert_eq!(engine.compact("", NAME, &Cancel::never()).expect("merges"), 1);
    assert!(check(&engine, model, |search| search));
    engine.close();
    drop(engine);
    for group in [0, 1] {
        let needs = document(&disk, group)["needs"].to_string();
        assert!(needs.contains("indexes over the first dimensions"), "{group}: {needs}");
    }
    let engine = open(&disk).expect("it opens");
    assert_eq!(index(&engine).index, name);
    assert!(check(&engine, model, |search| search));
    engine.close();
}

#[test]
fn it_changes_online_and_leaves_no_trace() {
    let model = Model::Matryoshka;
    let (disk, engine) = sealed(model, truncated(IndexKind::Auto));
    assert!(index(&engine).index.ends_with("dimensions=32"), "{}", index(&engine).index);
    check(&engine, model, |search| search);
    let codes = IndexSpec { codes: IndexCodes::Sq8, ..truncated(IndexKind::Flat) };
    let lists = IndexSpec { dimensions: 16, lists: 40, ..truncated(IndexKind::IvfSq8) };
    for (spec, expected) in [
        (truncated(IndexKind::Flat), "FLAT dimensions=32"),
        (codes, "FLAT codes=sq8 dimensions=32"),
        (lists, "IVF_SQ8 lists=40 dimensions=16"),
        (IndexSpec { dimensions: 0, ..lists }, "IVF_SQ8 lists=40"),
    ] {
        apply(&engine, declared(spec)).expect("a right declaration");
        flush(&engine);
        assert_eq!(index(&engine).index, expected);
        check(&engine, model, |search| search);
    }
    engine.close();
    drop(engine);
    assert!([0, 1].iter().all(|group| !document(&disk, *group).to_string().contains("dimensions")));
}

#[test]
fn vectors_that_do_not_suit_it_are_scanned() {
    let model = Model::Backwards;
    let (_, engine) = sealed(model, truncated(IndexKind::Auto));
    let reason = &engine.describe("", NAME).expect("there").segments[0].indexes[0].reason;
    assert!(reason.contains("searches that ask for more compare every row"), "{reason}");
    assert!(!check(&engine, model, |search| search));
    check(&engine, model, among("id % 2 = 0"));
    check(&engine, model, |search| Search { k: 100, ..search });
    engine.close();
}

/// Whether it wins depends on the clock too.
#[test]
fn a_trial_measures_it_against_whole_vectors() {
    let whole = IndexSpec { dimensions: 0, lists: 40, ..truncated(IndexKind::IvfFlat) };
    let (_, engine) = sealed(Model::Matryoshka, whole);
    let index = IndexSpec { dimensions: FIRST, ..whole };
    let request = TrialRequest { column: "v".into(), index, min_recall: 0.9 };
    let collection = engine.collection("", NAME).expect("it is there");
    let trial = collection.prepare_trial(request).expect("it can be tried");
    engine.run_trial(&trial);
    let report = trial.report();
    let (live, tried) = (report.live.expect("measured"), report.tried.expect("measured"));
    assert_eq!(tried.index, "IVF_FLAT lists=40 dimensions=32");
    assert!(tried.recall >= 0.9 && tried.bytes < live.bytes, "{live:?} {tried:?}");
    let declared = engine.describe("", NAME).expect("it is there").collection.spec.index("v");
    assert_eq!(declared, if report.state == TrialState::Won { index } else { whole });
    engine.close();
}

#[test]
fn far_collections_and_older_nodes_refuse_it() {
    let engine = open(&SimDisk::new(1)).expect("an empty disk");
    let spec = declared(truncated(IndexKind::Auto));
    let tiering = Tiering { tier: Tier::Far, far_above_bytes: 0 };
    let error = CollectionSpec { tiering, ..spec.clone() }.check().expect_err("it is far");
    assert!(error.to_string().contains("set `dimensions: 0` or `tier: near`"), "{error}");
    engine.hold_level(13).expect("nothing needs more");
    let error = apply(&engine, spec).expect_err("the level is held");
    assert!(error.to_string().contains("need feature level 14"), "{error}");
    engine.close();
}
