//! Vector columns that are added to rows that are there.

mod embedded;
mod model;

use crate::blocking::Blocking as _;
use crate::fixture::{NAME, after_crash, engine, filter, flush, insert, open, range, vector};
use crate::segments::snapshot::{named, restore, take};
use model::{Model, hits, nullable};
use rand::SeedableRng as _;
use rand::rngs::SmallRng;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use vicinal_engine::{ApplyMode, Engine, Search, Selection, Update, Write};
use vicinal_storage::{ManifestStore, SimDisk};
use vicinal_types::{
    Bitmap, Cancel, ColumnId, Effort, Ids, IndexKind, IndexSpec, Result, RowBatch, Schema,
    VectorInput, VectorOptions,
};

/// Gives rows their vector of form 1 in a column.
fn fill(engine: &Engine, column: ColumnId, ids: &[i64]) {
    let floats = VectorInput::Floats(ids.iter().flat_map(|id| vector(*id, 1)).collect());
    let rows = Selection::Ids(Ids::Int(ids.to_vec()));
    let update =
        Update { rows, vectors: vec![(column, floats)], null_vectors: vec![], scalars: vec![] };
    engine.write_blocking("", NAME, Write::Update(update), None).expect("an update");
}

fn search(column: &str, id: i64) -> Search {
    let search = Search::new(VectorInput::Floats(vector(id, 1).to_vec()), 10);
    Search { vector_column: column.to_owned(), effort: Effort::Candidates(64), ..search }
}

fn declare(engine: &Engine, name: &str, options: VectorOptions) -> Result<()> {
    let mut spec = engine.collection("", NAME)?.spec.clone();
    let mut columns = spec.schema.columns().to_vec();
    columns.iter_mut().find(|column| column.name == name).expect("there").vector = options;
    spec.schema = Schema::new(spec.schema.id_type(), columns)?;
    engine.apply_collection("", spec, ApplyMode::default(), None).map(drop)
}

/// Some sealed rows, in a collection whose segments fill after a few writes.
fn prepared() -> (SimDisk, Engine) {
    prepared_with(1)
}

fn prepared_with(shards: u32) -> (SimDisk, Engine) {
    let disk = SimDisk::new(1);
    let engine = open(&disk).expect("an empty disk");
    engine.create_collection("", crate::fixture::sharded(shards), None).expect("a declaration");
    let mut spec = engine.collection("", NAME).expect("there").spec.clone();
    spec.segments.max_rows = 40;
    engine.apply_collection("", spec, ApplyMode::default(), None).expect("other limits");
    insert(&engine, &range(0..40), 0).expect("rows");
    flush(&engine);
    (disk, engine)
}

#[test]
fn random_histories_with_merges_crashes_and_snapshots_agree_with_the_model() {
    for (seed, shards) in (0..).zip([1, 1, 1, 1, 3, 3]) {
        println!("seed {seed}");
        let (mut disk, mut engine) = prepared_with(shards);
        let (mut model, mut random) = (Model::read(&engine), SmallRng::seed_from_u64(seed));
        for step in 1..=80 {
            model.step(&engine, &mut random).expect("a step");
            if step % 13 == 0 {
                engine = after_crash(&disk, engine);
            }
            if step % 35 == 0 {
                let snapshot = take(&engine);
                engine.close();
                disk = SimDisk::new(seed);
                engine = open(&disk).expect("an empty disk");
                restore(&engine, &snapshot, &named(NAME)).expect("restored");
            }
            model.check(&engine);
        }
        engine.close();
    }
}

#[test]
fn a_power_failure_at_any_disk_call_keeps_each_step_whole_or_not_at_all() {
    let (start, engine) = prepared();
    engine.close();
    drop(engine);
    for call in 1.. {
        let disk = start.fork(call);
        let engine = open(&disk).expect("it opens");
        let (mut model, mut random) = (Model::read(&engine), SmallRng::seed_from_u64(1));
        let mut before = model.clone();
        disk.crash_at(call);
        let steps = (0..8).try_for_each(|_| {
            model.step(&engine, &mut random)?;
            before = model.clone();
            Ok(())
        });
        let steps = steps.and_then(|()| engine.compact("", NAME, &Cancel::never()));
        let engine = after_crash(&disk, engine);
        let found = Model::read(&engine);
        assert!(found == model || found == before, "call {call}: {found:?}");
        engine.close();
        if steps.is_ok() {
            assert!(call > 60, "the steps took only {call} calls");
            break;
        }
    }
}

#[test]
fn rows_with_and_without_a_vector_get_their_own_graphs_and_files() {
    let (_, engine) = engine();
    let graph =
        IndexSpec { kind: IndexKind::Hnsw, m: 8, ef_construction: 16, ..IndexSpec::default() };
    let column =
        engine.add_indexed_column("", NAME, nullable("w"), Some(graph), None).expect("added");
    for first in (0..10_000).step_by(500) {
        insert(&engine, &range(first..first + 500), 0).expect("rows");
        fill(&engine, column, &(first..first + 500).step_by(2).collect::<Vec<_>>());
    }
    assert_eq!(engine.describe("", NAME).expect("there").segments.len(), 2);
    let uses_a_graph = || {
        let found = hits(&engine, search("w", 42));
        assert!(found.len() == 10 && found.iter().all(|id| id % 2 == 0), "{found:?}");
        let answer = engine.search_blocking("", NAME, search("w", 42), Cancel::never());
        found[0] == 42 && answer.expect("a search").report.distances < 4_000
    };
    let mut looks = (0..2_400).inspect(|_| std::thread::park_timeout(Duration::from_millis(50)));
    assert!(looks.any(|_| uses_a_graph()), "the growing segment never had a graph");
    assert_eq!(flush(&engine), 2);
    assert_eq!(engine.compact("", NAME, &Cancel::never()).expect("nothing to merge"), 2);
    assert!(uses_a_graph() && engine.describe("", NAME).expect("there").fully_indexed);
    let explained = crate::searches::explain::explain(&engine, search("w", 42), true);
    assert_eq!(explained.segments[0].index, "none");
    engine.close();
}

#[test]
fn the_default_survives_a_crash_and_the_old_column_can_retire() {
    let (disk, engine) = prepared();
    let column = engine.add_column("", NAME, nullable("w"), None).expect("added");
    fill(&engine, column, &[3]);
    assert_eq!(hits(&engine, search("", 3)).len(), 10);
    declare(&engine, "w", VectorOptions { nullable: true, is_default: true, any_metric: false })
        .expect("the switch");
    let engine = after_crash(&disk, engine);
    assert_eq!(hits(&engine, search("", 3)), [3]);
    let bare = || Write::Insert(RowBatch { vectors: vec![], ..crate::fixture::rows(&[99], 0) });
    engine.write_blocking("", NAME, bare(), None).expect_err("`v` is required");
    declare(&engine, "v", VectorOptions { nullable: true, is_default: false, any_metric: false })
        .expect("nullable");
    engine.write_blocking("", NAME, bare(), None).expect("a row without any vector");
    engine.drop_column("", NAME, "v", None).expect("dropped");
    let engine = after_crash(&disk, engine);
    engine.compact("", NAME, &Cancel::never()).expect("merged");
    assert_eq!((hits(&engine, search("", 3)), engine.count("", NAME).ok()), (vec![3], Some(41)));
    let clear = Update {
        rows: Selection::Where(filter("id < 9")),
        vectors: vec![(column, VectorInput::Floats(vec![0.0; 4]))],
        null_vectors: vec![(column, Bitmap::full(1))],
        scalars: vec![],
    };
    engine.write_blocking("", NAME, Write::Update(clear), None).expect("an update");
    assert!(hits(&engine, search("", 3)).is_empty());
    engine.close();
}

#[test]
fn a_filter_is_replayed_after_a_vector_column_took_the_name_of_its_column() {
    let (disk, engine) = prepared();
    engine
        .write_blocking("", NAME, Write::DeleteWhere(filter("number < 30")), None)
        .expect("a delete");
    engine.drop_column("", NAME, "number", None).expect("dropped");
    engine.add_column("", NAME, nullable("number"), None).expect("added");
    let engine = after_crash(&disk, engine);
    assert_eq!(engine.count("", NAME).expect("a count"), 37);
    engine.close();
}

#[test]
fn refusals_name_the_way_out() {
    let (_, engine) = engine();
    let check = |outcome: Result<()>, expected: &str| {
        let error = outcome.expect_err(expected).to_string();
        assert!(error.contains(expected), "{error}");
    };
    let wrong = Some(IndexSpec { m: 1, ..IndexSpec::default() });
    check(
        engine.add_indexed_column("", NAME, nullable("a"), wrong, None).map(drop),
        "index of `a`",
    );
    let add = |name| engine.add_column("", NAME, nullable(name), None).map(drop);
    check(
        ["a", "b", "c", "d", "e", "f", "g"].into_iter().try_for_each(add),
        "7 nullable vector columns",
    );
    check(declare(&engine, "a", VectorOptions::default()), "declare it with `nullable: true`");
    let write = |write| engine.write_blocking("", NAME, write, None).map(drop);
    check(write(Write::DeleteWhere(filter("a is null"))), "write by id");
    check(write(Write::DeleteWhere(filter("a = true"))), "only ask whether it `is null`");
    let null_vectors = vec![(ColumnId(1), Bitmap::full(1))];
    check(
        write(Write::Insert(RowBatch { null_vectors, ..crate::fixture::rows(&[1], 0) })),
        "takes no nulls",
    );
    engine.close();
}

#[test]
fn the_catalogue_needs_the_feature_only_while_it_is_used() {
    let (disk, engine) = engine();
    let catalogue = || {
        let opened = ManifestStore::open(Arc::new(disk.fork(1)), Path::new("data/groups/0"));
        String::from_utf8(opened.expect("there").1.expect("written")).expect("JSON")
    };
    assert!(!catalogue().contains("needs") && !catalogue().contains("is_default"));
    engine.add_column("", NAME, nullable("w"), None).expect("added");
    let needs = r#"{"needs":[{"feature":"nullable and default vector columns","since":"0.8.0"}],"#;
    assert!(catalogue().starts_with(needs));
    assert!(catalogue().contains(r#""vector":{"nullable":true,"is_default":false}"#));
    let engine = after_crash(&disk, engine);
    engine.drop_column("", NAME, "w", None).expect("dropped");
    assert!(!catalogue().contains("needs"));
    engine.close();
}
