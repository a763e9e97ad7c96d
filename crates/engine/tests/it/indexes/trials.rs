//! Index trials. The better index stays, and nothing else is left behind.

use crate::blocking::Blocking as _;
use crate::fixture::{NAME, flush, insert, nearest, open, range, spec};
use crate::searches::explain::filtered;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use vicinal_engine::{
    Engine, FileRole, Search, Trial, TrialReport, TrialRequest, TrialState, verify,
};
use vicinal_storage::{Disk, SimDisk, Survivors};
use vicinal_types::{
    Cancel, CollectionSpec, Effort, ErrorKind, IndexCodes, IndexKind, IndexObjective, IndexSpec,
    Metric, Result,
};

const ROWS: i64 = 2_000;

/// A graph whose memory is mostly links.
fn graph(m: u32) -> IndexSpec {
    IndexSpec {
        kind: IndexKind::Hnsw,
        codes: IndexCodes::None,
        objective: IndexObjective::Memory,
        m,
        ..IndexSpec::default()
    }
}

/// A collection with a segment under an index.
fn indexed(index: IndexSpec) -> (SimDisk, Engine) {
    let disk = SimDisk::new(1);
    let engine = open(&disk).expect("an empty disk");
    let mut spec = spec(Metric::L2);
    spec.indexes.insert("v".into(), index);
    engine.create_collection("", spec, None).expect("a right declaration");
    insert(&engine, &range(0..ROWS), 0).expect("rows");
    flush(&engine);
    (disk, engine)
}

fn request(index: IndexSpec) -> TrialRequest {
    TrialRequest { column: "v".into(), index, min_recall: 0.9 }
}

fn prepare(engine: &Engine, request: TrialRequest) -> Result<Trial> {
    engine.collection("", NAME)?.prepare_trial(request)
}

fn tried(engine: &Engine, index: IndexSpec) -> Result<TrialReport> {
    let trial = prepare(engine, request(index))?;
    engine.run_trial(&trial);
    assert!(trial.is_over());
    Ok(trial.report())
}

/// The index that is declared, and the one that the segment has.
fn indexes(engine: &Engine) -> (IndexSpec, String) {
    let described = engine.describe("", NAME).expect("it is there");
    let declared = described.collection.spec.index("v");
    let [segment] = &described.segments[..] else { panic!("one segment") };
    (declared, segment.indexes[0].index.clone())
}

/// Checks that the disk has only files that manifests name, and that all are intact.
fn is_sound(disk: &SimDisk) {
    let disk: Arc<dyn Disk> = Arc::new(disk.clone());
    let found = verify(&disk, Path::new("data")).expect("it can be read");
    for file in found.files {
        assert!(file.problem.is_none() && file.kind != FileRole::Leftover, "{file:?}");
    }
}

#[test]
fn an_index_that_is_clearly_better_takes_the_place() {
    let (disk, engine) = indexed(graph(64));
    for id in 0..100 {
        nearest(&engine, id * 7, 3, 5);
    }
    let report = tried(&engine, graph(4)).expect("it can be tried");
    assert_eq!(report.state, TrialState::Won, "{report:?}");
    assert_eq!((report.segments, report.built_segments, report.rows), (1, 1, 2_000));
    assert_eq!((report.recorded_queries, report.made_queries, report.k), (100, 0, 10));
    let (live, new) = (report.live.expect("measured"), report.tried.expect("measured"));
    assert!(new.recall >= 0.9 && new.bytes * 2 < live.bytes, "{live:?} {new:?}");
    flush(&engine);
    let name = "HNSW m=4 ef_construction=128";
    assert_eq!(indexes(&engine), (graph(4), name.to_owned()));
    assert_eq!(nearest(&engine, 42, 0, 1), [42]);
    engine.close();
    drop(engine);
    is_sound(&disk);
    let engine = open(&disk).expect("it opens");
    assert_eq!(indexes(&engine), (graph(4), name.to_owned()));
}

#[test]
fn a_trial_takes_the_largest_segments_of_all_shards() {
    let disk = SimDisk::new(1);
    let engine = open(&disk).expect("an empty disk");
    let mut spec = CollectionSpec { shards: 3, ..spec(Metric::L2) };
    spec.indexes.insert("v".into(), graph(64));
    engine.create_collection("", spec, None).expect("a right declaration");
    insert(&engine, &range(0..ROWS), 0).expect("rows");
    flush(&engine);
    (0..100).for_each(|id| drop(nearest(&engine, id * 7, 3, 5)));
    let report = tried(&engine, graph(4)).expect("it can be tried");
    assert_eq!(report.state, TrialState::Won, "{report:?}");
    assert_eq!((report.segments, report.built_segments, report.recorded_queries), (2, 2, 100));
    flush(&engine);
    let segments = engine.describe("", NAME).expect("it is there").segments;
    let indexes: Vec<_> = segments.iter().map(|of| of.indexes[0].index.as_str()).collect();
    assert_eq!(indexes, ["HNSW m=4 ef_construction=128"; 3]);
    assert!((0..20).all(|id| nearest(&engine, id, 0, 1) == [id]));
    engine.close();
    drop(engine);
    is_sound(&disk);
}

#[test]
fn queries_by_usual_filters_are_asked_again_by_these() {
    let (_, engine) = indexed(graph(64));
    // The first search leaves no trace, and the next 64 make the filter a frequent one.
    for id in 0..81 {
        let search = Search { effort: Effort::MinRecall(0.9), ..filtered(id, "number >= 900") };
        engine.search_blocking("", NAME, search, Cancel::never()).expect("a search");
    }
    let report = tried(&engine, graph(4)).expect("it can be tried");
    assert_eq!((report.recorded_queries, report.made_queries), (16, 48), "{report:?}");
    assert_eq!(report.state, TrialState::Won, "{report:?}");
    let live = report.live.expect("measured");
    assert!(live.recall >= 0.9 && live.query_us > 0.0, "{live:?}");
    engine.close();
}

#[test]
fn an_index_that_is_no_better_leaves_everything_as_it_was() {
    let (disk, engine) = indexed(graph(4));
    let (paths, before) = (disk.paths(), indexes(&engine));
    let report = tried(&engine, graph(64)).expect("it can be tried");
    assert_eq!(report.state, TrialState::Lost, "{report:?}");
    assert_eq!((report.recorded_queries, report.made_queries), (0, 64), "nobody asked anything");
    assert_eq!((disk.paths(), indexes(&engine)), (paths, before));
    engine.close();
    drop(engine);
    is_sound(&disk);
}

#[test]
fn a_trial_that_is_cancelled_leaves_everything_as_it_was() {
    let (disk, engine) = indexed(graph(64));
    let (paths, before) = (disk.paths(), indexes(&engine));
    let trial = prepare(&engine, request(graph(4))).expect("it can be tried");
    trial.cancel();
    engine.run_trial(&trial);
    let TrialState::Failed(reason) = trial.report().state else { panic!("{:?}", trial.report()) };
    assert!(reason.contains("cancelled"), "{reason}");
    assert_eq!((disk.paths(), indexes(&engine)), (paths, before));
}

#[test]
fn a_trial_ends_at_the_collection_that_it_began_with() {
    let (_disk, engine) = indexed(graph(64));
    let other = CollectionSpec { name: "other".into(), ..spec(Metric::L2) };
    engine.create_collection("", other, None).expect("a right declaration");
    engine.set_alias("", "p", NAME, None).expect("an alias");
    let found = engine.collection("", "p").expect("the alias");
    let trial = found.prepare_trial(request(graph(4))).expect("it can be tried");
    engine.set_alias("", "p", "other", None).expect("moved");
    engine.run_trial(&trial);
    assert_eq!(trial.report().state, TrialState::Won, "{:?}", trial.report());
    assert_eq!(indexes(&engine).0.m, 4);
}

#[test]
fn a_crash_at_any_call_of_a_trial_forgets_its_files() {
    let (disk, engine) = indexed(graph(64));
    disk.record(Arc::new(AtomicU64::new(0)));
    let report = tried(&engine, graph(4)).expect("it can be tried");
    assert_eq!(report.state, TrialState::Won, "{report:?}");
    let mut images = disk.take_images();
    engine.close();
    images.dedup_by_key(|image| image.state);
    assert!(images.len() > 10, "{} pictures", images.len());
    let mut declared = Vec::new();
    for image in images {
        for survivors in [Survivors::Nothing, Survivors::Everything] {
            let disk = image.disk(1);
            disk.crash_leaving(survivors);
            let engine = open(&disk).unwrap_or_else(|error| panic!("{image:?}: {error}"));
            assert_eq!(engine.count("", NAME).expect("a count"), 2_000, "{image:?}");
            assert_eq!(nearest(&engine, 42, 0, 1), [42], "{image:?}");
            declared.push(indexes(&engine).0.m);
            engine.close();
            drop(engine);
            is_sound(&disk);
        }
    }
    declared.dedup();
    assert!(declared.first() == Some(&64) && declared.last() == Some(&4), "{declared:?}");
}

#[test]
fn what_cannot_be_tried_is_refused_with_a_way_out() {
    let (_disk, engine) = indexed(graph(8));
    let check = |request: TrialRequest, kind, expected: &str| {
        let Err(error) = prepare(&engine, request) else { panic!("it was taken") };
        assert_eq!(error.kind(), kind, "{error}");
        assert!(error.to_string().contains(expected), "{error}");
    };
    let right = || request(graph(4));
    let missing = TrialRequest { column: "word".into(), ..right() };
    check(missing, ErrorKind::NotFound, "has no vector column `word`");
    check(request(graph(1)), ErrorKind::Invalid, "m 1 is not between 2 and 256");
    check(
        request(graph(8)),
        ErrorKind::Invalid,
        "would get another index by HNSW objective=memory codes=none m=8",
    );
    let all = TrialRequest { min_recall: 1.5, ..right() };
    check(all, ErrorKind::Invalid, "min_recall 1.5");
}
