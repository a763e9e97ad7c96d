//! The figures of a collection with several shards, and the work that goes on in the background.

use super::{ids_of, three_shards};
use crate::blocking::Blocking as _;
use crate::blocking::until;
use crate::fixture::{NAME, delete, flush, insert, nearest, open, options, range, sharded, upsert};
use crate::searches::explain::{explain, filtered};
use std::sync::Arc;
use vicinal_engine::{ApplyMode, Compaction, Engine, EngineOptions, EngineThread, Search, Way};
use vicinal_storage::SimDisk;
use vicinal_types::{Cancel, IndexKind, IndexSpec, RowId, SlotRange, VectorInput};

#[test]
fn descriptions_have_totals_and_a_line_for_each_shard() {
    let (_, engine) = three_shards();
    insert(&engine, &range(0..300), 0).expect("rows");
    assert_eq!(flush(&engine), 3);
    let more = ids_of(&engine, 2, &range(300..330));
    insert(&engine, &more, 0).expect("rows");
    nearest(&engine, 1, 0, 1);
    let described = engine.describe("", NAME).expect("there");
    for ((shard, number), slots) in described.shards.iter().zip(1..).zip(SlotRange::cut(3)) {
        let grows = number == 2;
        let rows = ids_of(&engine, number, &range(0..300)).len() + usize::from(grows) * more.len();
        assert_eq!((shard.shard.0, shard.slots, shard.rows), (number, slots, rows as u64));
        assert_eq!((shard.segments, shard.fully_indexed), (1 + u64::from(grows), !grows));
        assert_eq!(shard.log_bytes > 0, grows);
    }
    let rows = 300 + more.len() as u64;
    assert_eq!((described.rows, described.fully_indexed), (rows, false));
    assert_eq!((described.queries.written, described.queries.searches), (rows, 16));
    assert_eq!(described.segments.iter().map(|of| of.shard.0).collect::<Vec<_>>(), [1, 2, 2, 3]);
    assert_eq!(engine.list_collections("").expect("a list")[0].rows, rows);
    let stats = engine.stats().collections.remove(0);
    assert_eq!((stats.rows, stats.sealed_segments, &stats.shards), (rows, 3, &described.shards));
    let file_bytes = described.shards.iter().map(|of| of.file_bytes).sum();
    assert_eq!((stats.file_bytes, stats.space.live_bytes), (file_bytes, file_bytes));
    let explained = explain(&engine, filtered(1, "id < 100"), true).segments;
    for number in 1..=3 {
        let passing = explained.iter().filter(|of| of.shard.0 == number).map(|of| of.passing);
        assert_eq!(passing.sum::<u64>(), ids_of(&engine, number, &range(0..100)).len() as u64);
    }
    engine.close();
}

#[test]
fn a_write_to_any_shard_changes_the_number_of_the_state() {
    let (_, engine) = three_shards();
    let collection = engine.collection("", NAME).expect("there");
    for shard in 1..=3 {
        let before = collection.view_number().expect("open");
        insert(&engine, &ids_of(&engine, shard, &range(0..30)), 0).expect("rows");
        assert!(collection.view_number().expect("open") > before, "shard {shard}");
    }
    engine.close();
}

#[test]
fn merges_reach_all_shards() {
    let (_, engine) = three_shards();
    for form in 0..3 {
        upsert(&engine, &range(form * 50..form * 50 + 100), form).expect("rows");
        flush(&engine);
    }
    delete(&engine, &range(0..25)).expect("a delete");
    assert_eq!(engine.compact("", NAME, &Cancel::never()).expect("merges"), 3);
    let segments = engine.describe("", NAME).expect("there").segments;
    assert_eq!(segments.iter().map(|of| of.rows).sum::<u64>(), 175);
    engine.close();
}

#[test]
fn the_view_of_the_last_read_does_not_keep_replaced_files() {
    let options = options(Arc::new(SimDisk::new(1)));
    let options = EngineOptions { compaction: Compaction::Automatic, ..options };
    let engine = Engine::open(options).expect("an empty disk");
    engine.create_collection("", sharded(3), None).expect("a right declaration");
    insert(&engine, &range(0..300), 0).expect("rows");
    flush(&engine);
    delete(&engine, &range(0..200)).expect("a delete");
    flush(&engine);
    nearest(&engine, 1, 0, 1);
    until("the space is free", || {
        let space = engine.stats().collections.remove(0).space;
        space.deleted_bytes + space.removal_bytes == 0
    });
    engine.close();
}

/// All shards keep the oldest file, so one shard in each round would take too long.
#[test]
fn a_long_log_freezes_all_shards_of_a_collection_in_one_round() {
    let options = EngineOptions {
        log_file_bytes: 32 * 1024,
        log_max_bytes: 64 * 1024,
        ..options(Arc::new(SimDisk::new(1)))
    };
    let write =
        |engine: &Engine| _ = engine.step(EngineThread::Log) | engine.step(EngineThread::Apply);
    let engine = Engine::open_by_hand(options, write).expect("an empty disk");
    engine.create_collection("", sharded(8), None).expect("a right declaration");
    for first in (0..4_000).step_by(200) {
        insert(&engine, &range(first..first + 200), 0).expect("rows");
    }
    engine.step(EngineThread::Ticker);
    assert_eq!(engine.stats().collections[0].frozen_segments, 8);
    engine.close();
}

/// Three sealed segments with graphs, one in each shard.
fn with_graphs(rows: i64) -> Engine {
    let engine = open(&SimDisk::new(5)).expect("an empty disk");
    let mut spec = sharded(3);
    engine.create_collection("", spec.clone(), None).expect("a right declaration");
    insert(&engine, &range(0..rows), 0).expect("rows");
    flush(&engine);
    spec.indexes
        .insert("v".into(), IndexSpec { kind: IndexKind::Hnsw, m: 8, ..IndexSpec::default() });
    let applied = engine.apply_collection("", spec, ApplyMode::default(), None);
    assert_eq!(applied.expect("another index").segments_to_reindex, 3);
    flush(&engine);
    assert!(engine.describe("", NAME).expect("there").fully_indexed);
    engine
}

#[test]
fn every_shard_learns_its_recall_from_the_queries_of_the_collection() {
    let engine = with_graphs(6_000);
    (0..100).for_each(|id| drop(nearest(&engine, id, 5, 10)));
    until("each shard has a drift", || {
        let drifts = engine.stats().collections.remove(0).drifts;
        drifts.iter().map(|of| of.shard.0).eq(1..=3)
    });
    engine.close();
}

#[test]
fn a_usual_filter_gets_an_index_in_each_shard() {
    let engine = with_graphs(18_000);
    let search = || filtered(3, "id < 6000");
    let floats = (0..500).flat_map(|id| crate::fixture::vector(id, 1)).collect();
    let batch = Search { queries: VectorInput::Floats(floats), ..search() };
    until("each shard has a partial index", || {
        engine.search_blocking("", NAME, batch.clone(), Cancel::never()).expect("a search");
        let segments = explain(&engine, search(), false).segments;
        segments.iter().filter(|of| of.ways[of.chosen].way == Way::PartialIndex).count() == 3
    });
    for id in 0..30 {
        let found = engine.search_blocking("", NAME, filtered(id, "id < 6000"), Cancel::never());
        let ids = found.expect("a search").results.remove(0).rows.ids;
        assert_eq!(ids.get(0), RowId::Int(id));
    }
    engine.close();
}
