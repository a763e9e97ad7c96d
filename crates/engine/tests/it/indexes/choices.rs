//! Which index a segment gets, and that it keeps it.

use crate::blocking::Blocking as _;
use crate::fixture::{NAME, flush, flush_collection, index, one_column, open, options};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use vicinal_engine::{ApplyMode, Description, Engine, Search, SegmentIndexDescription, Write};
use vicinal_storage::{Disk, ManifestStore, SimDisk};
use vicinal_types::{
    Cancel, Clock as _, CollectionSpec, ColumnId, Ids, IndexCodes, IndexKind, IndexObjective,
    IndexSpec, Metric, RecallTarget, RowBatch, SystemClock, VectorInput,
};

const DIM: usize = 48;
const ROWS: i64 = 6_000;

/// A row; those of one hundred are near each other.
fn vector(id: i64) -> impl Iterator<Item = f32> {
    (0..DIM as i64).map(move |at| {
        let mix = |number: i64| {
            let mixed = (number * DIM as i64 + at + 1).cast_unsigned();
            let mixed = mixed.wrapping_mul(0x9e37_79b9_7f4a_7c15);
            let mixed = (mixed ^ mixed >> 31).wrapping_mul(0x94d0_49bb_1331_11eb);
            f32::from(u16::try_from(mixed >> 48).expect("sixteen bits")) / 65_536.0
        };
        mix(-1 - id % 60) * 0.4 + mix(id)
    })
}

fn declared(index: IndexSpec) -> CollectionSpec {
    one_column(DIM, Metric::L2, index)
}

/// A collection of one sealed segment.
fn collection(disk: &SimDisk) -> Engine {
    let engine = open(disk).expect("an empty disk");
    create(&engine, NAME);
    engine
}

fn create(engine: &Engine, name: &str) {
    create_as(engine, CollectionSpec { name: name.into(), ..declared(IndexSpec::default()) });
}

fn create_as(engine: &Engine, declared: CollectionSpec) {
    let (name, rows) = (&declared.name.clone(), ROWS * i64::from(declared.shards));
    engine.create_collection("", declared, None).expect("a declaration");
    let ids: Vec<_> = (0..rows).collect();
    let floats = ids.iter().flat_map(|id| vector(*id)).collect();
    let vectors = vec![(ColumnId(1), VectorInput::Floats(floats))];
    let rows =
        RowBatch { ids: Ids::Int(ids), vectors, scalars: Vec::new(), null_vectors: Vec::new() };
    engine.write_blocking("", name, Write::Insert(rows), None).expect("an insert");
    flush_collection(engine, name);
}

fn describe(engine: &Engine) -> Description {
    engine.describe("", NAME).expect("there")
}

/// Changes the declaration while searches run. Returns the resulting index, and whether its build
/// was observed.
fn apply(engine: &Engine, spec: IndexSpec) -> (SegmentIndexDescription, bool) {
    let change = || {
        let mode = ApplyMode::default();
        engine.apply_collection("", declared(spec), mode, None).expect("a right declaration");
        let deadline = SystemClock.now() + Duration::from_secs(600);
        let mut is_seen = false;
        while !describe(engine).fully_indexed {
            assert!(SystemClock.now() < deadline, "{:?}", describe(engine));
            let building = describe(engine).segments[0].indexes[0].building.clone();
            is_seen |= building.is_some_and(|(_, progress)| (0.0..=1.0).contains(&progress));
            std::thread::park_timeout(Duration::from_millis(5));
        }
        (index(engine), is_seen)
    };
    std::thread::scope(|scope| {
        let changing = scope.spawn(change);
        while !changing.is_finished() {
            let query = VectorInput::Floats(vector(17).collect());
            let found = engine.search_blocking("", NAME, Search::new(query, 1), Cancel::never());
            assert_eq!(found.expect("a search").results[0].rows.ids, Ids::Int(vec![17]));
            std::thread::park_timeout(Duration::from_millis(5));
        }
        changing.join().expect("the index is built")
    })
}

#[test]
fn every_constraint_changes_what_live_segments_get() {
    let disk = SimDisk::new(1);
    let engine = collection(&disk);
    let spec = IndexSpec::default();
    let usual = index(&engine);
    assert!(usual.index.ends_with("codes=inlined"), "{usual:#?}");
    assert_eq!(usual.forecasts[0].params.to_string(), usual.index);
    assert!(usual.forecasts.len() > 10, "{usual:#?}");
    let near = usual.profile.and_then(|profile| profile.neighborhood).expect("thousands of rows");
    assert!((0.45..0.65).contains(&near.clustering), "{near:?}");

    let min_recall = RecallTarget::new(1.0).expect("a recall");
    let (exact, _) = apply(&engine, IndexSpec { min_recall, ..spec });
    assert!(exact.index.starts_with("FLAT"), "{exact:#?}");
    let (back, is_seen) = apply(&engine, spec);
    assert_eq!((back.index, is_seen), (usual.index.clone(), true));

    let (small, _) = apply(&engine, IndexSpec { objective: IndexObjective::Memory, ..spec });
    let (bytes, usual_bytes) = (small.forecasts[0].memory_bytes, usual.forecasts[0].memory_bytes);
    assert!(bytes * 4 < usual_bytes, "{small:#?}");
    assert!(small.reason.starts_with("the least memory"), "{}", small.reason);

    let memory_budget = usual_bytes / 3;
    let (limited, _) = apply(&engine, IndexSpec { memory_budget, ..spec });
    assert_ne!(limited.index, usual.index);
    assert!(limited.forecasts[0].memory_bytes <= memory_budget, "{limited:#?}");

    let (named, _) = apply(&engine, IndexSpec { kind: IndexKind::IvfFlat, lists: 50, ..spec });
    assert_eq!(named.index, "IVF_FLAT lists=50");
    assert_eq!(named.reason, "IVF_FLAT is declared; copied to memory");
    engine.close();
}

#[test]
fn the_shards_of_a_collection_share_the_memory_budget_of_its_index() {
    let engine = open(&SimDisk::new(1)).expect("an empty disk");
    let bytes_within = |memory_budget| {
        let index = IndexSpec { memory_budget, ..IndexSpec::default() };
        create_as(&engine, CollectionSpec { shards: 2, ..declared(index) });
        let segments = describe(&engine).segments;
        engine.drop_collection("", NAME, None).expect("it is there");
        segments.iter().map(|of| of.indexes[0].forecasts[0].memory_bytes).sum::<u64>()
    };
    let budget = bytes_within(0) / 4 * 3;
    let bytes = bytes_within(budget);
    assert!(bytes <= budget, "{bytes} of {budget}");
    engine.close();
}

/// All collections share one memory budget.
#[test]
fn later_collections_get_the_memory_that_earlier_ones_leave() {
    let mut options = options(Arc::new(SimDisk::new(4)));
    options.log_cache_bytes = 0;
    options.memory.limit_bytes = 40 << 20;
    let limit = options.memory.limit_bytes / 100 * 60;
    let engine = Engine::open(options).expect("an empty disk");
    let chosen = (0..8).map(|number| {
        let name = format!("c{number}");
        create(&engine, &name);
        let described = engine.describe("", &name).expect("there");
        described.segments[0].indexes[0].forecasts[0]
    });
    let chosen: Vec<_> = chosen.collect();
    let (first, last) = (chosen[0], chosen[7]);
    let as_first = chosen.iter().filter(|chosen| chosen.params == first.params).count() as u64;
    assert_eq!(as_first, limit / first.memory_bytes, "as many as fit: {chosen:#?}");
    assert!(8 * last.memory_bytes < first.memory_bytes, "the others get the smallest: {last:#?}");
    engine.close();
}

#[test]
fn a_choice_outlives_restarts_and_what_is_searched() {
    let disk = SimDisk::new(2);
    let engine = collection(&disk);
    let chosen = index(&engine);
    for id in 0..2_000 {
        let query = VectorInput::Floats(vector(id).collect());
        engine
            .search_blocking("", NAME, Search::new(query, 100), Cancel::never())
            .expect("a search");
    }
    let queries = describe(&engine).queries;
    assert!((1_900..2_100).contains(&queries.searches), "{queries:?}");
    assert_eq!((queries.k(), queries.written), (100, ROWS.cast_unsigned()));
    let same = |engine: &Engine| {
        let now = index(engine);
        assert_eq!((now.index, now.building), (chosen.index.clone(), None));
        assert_eq!((&now.forecasts, now.profile), (&chosen.forecasts, chosen.profile));
    };
    same(&engine);
    engine.close();
    drop(engine);
    let engine = open(&disk).expect("a restart");
    same(&engine);
    engine.close();
}

/// Older manifests have no index choices. The choices are made, and the existing index stays.
#[test]
fn a_segment_without_a_choice_gets_one() {
    let disk = SimDisk::new(3);
    let engine = collection(&disk);
    let chosen = index(&engine);
    engine.close();
    drop(engine);
    let shared: Arc<dyn Disk> = Arc::new(disk.clone());
    let groups = Path::new("data/groups");
    let mut stripped = 0;
    for group in disk.list(groups).expect("a directory") {
        let (mut store, document) =
            ManifestStore::open(Arc::clone(&shared), &groups.join(group)).expect("a manifest");
        let text = String::from_utf8(document.expect("a document")).expect("JSON");
        let mut document: serde_json::Value = serde_json::from_str(&text).expect("JSON");
        let segments = document.get_mut("segments").and_then(|segments| segments.as_array_mut());
        for segment in segments.into_iter().flatten() {
            let old = segment.as_object_mut().expect("a segment").remove("choices");
            stripped += usize::from(old.is_some());
        }
        store.commit(&serde_json::to_vec(&document).expect("JSON")).expect("a disk");
    }
    assert_eq!(stripped, 1);
    let engine = open(&disk).expect("a manifest of old");
    flush(&engine);
    let again = index(&engine);
    assert_eq!((&again.index, again.profile), (&chosen.index, chosen.profile));
    engine.close();
}

#[test]
fn an_equal_index_is_not_built_again() {
    let engine = collection(&SimDisk::new(5));
    let before = index(&engine).index;
    let reindexed = |kind, m| {
        let spec = declared(IndexSpec { kind, m, ..IndexSpec::default() });
        let applied = engine.apply_collection("", spec, ApplyMode::default(), None);
        flush(&engine);
        (applied.expect("a declaration").segments_to_reindex, index(&engine).index != before)
    };
    assert_eq!(reindexed(IndexKind::Auto, 8), (0, false));
    assert_eq!(reindexed(IndexKind::Hnsw, 2), (0, false));
    assert_eq!(reindexed(IndexKind::Hnsw, 17), (1, true));
    engine.close();
}

#[test]
fn a_graph_that_does_not_reach_the_recall_is_replaced_or_says_so() {
    let engine = collection(&SimDisk::new(6));
    let min_recall = RecallTarget::new(0.99).expect("a recall");
    let (kind, codes) = (IndexKind::Hnsw, IndexCodes::None);
    let poor =
        IndexSpec { kind, codes, m: 2, ef_construction: 4, min_recall, ..IndexSpec::default() };
    let (better, _) = apply(&engine, poor);
    assert!(better.index.ends_with("codes=inlined"), "{better:#?}");
    assert!(better.reason.starts_with("in place of HNSW m=2"), "{}", better.reason);
    assert!(!better.reason.contains("every row"), "{}", better.reason);

    // `apply` searches all the while, and finds its row.
    let poor = IndexSpec { codes: IndexCodes::Sq4, ..poor };
    let (no_better, _) = apply(&engine, poor);
    assert_eq!(no_better.index, "HNSW m=2 ef_construction=4");
    assert!(no_better.reason.contains("compare every row"), "{}", no_better.reason);

    let (other, _) = apply(&engine, IndexSpec { kind: IndexKind::Auto, ..poor });
    assert!(!other.index.contains("HNSW") && other.reason.starts_with("in place of"), "{other:#?}");
    engine.close();
}
