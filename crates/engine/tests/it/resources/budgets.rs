//! Memory that fills and quotas that are used up.

use crate::blocking::Blocking as _;
use crate::fixture::{
    NAME, contents, delete, flush, insert, nearest, options, range, spec, upsert,
};
use crate::segments::snapshot;
use std::sync::Arc;
use std::time::Duration;
use vicinal_engine::{
    Aggregate, ApplyMode, Engine, EngineOptions, Get, GroupColumn, GroupOrder, MemoryOptions,
    Pressure, RowFilter, Search,
};
use vicinal_filter::{Expression, Parameters};
use vicinal_storage::{SimDisk, WholeFileDisk};
use vicinal_types::{
    Cancel, Clock as _, Error, ErrorKind, Ids, IndexKind, IndexSpec, Metric, Quota, Quotas,
    SystemClock, VectorInput,
};

const MIB: u64 = 1 << 20;

/// Something that takes time and answers with the number of rows.
type Work<'a> = &'a dyn Fn(&Engine) -> Result<u64, Error>;

fn open(change: impl FnOnce(&mut EngineOptions)) -> Engine {
    let mut options = options(Arc::new(SimDisk::new(1)));
    options.log_cache_bytes = 0;
    change(&mut options);
    let engine = Engine::open(options).expect("an empty disk");
    engine.create_collection("", spec(Metric::L2), None).expect("a right declaration");
    engine
}

fn limited(limit_bytes: u64) -> Engine {
    open(|options| options.memory = MemoryOptions { limit_bytes, ..MemoryOptions::default() })
}

/// Tries until it works; a minute is more than any flush of these sizes takes.
fn until<T>(mut attempt: impl FnMut() -> Result<T, Error>) -> T {
    let end = SystemClock.now() + Duration::from_secs(60);
    loop {
        match attempt() {
            Ok(done) => return done,
            Err(error) if SystemClock.now() > end => panic!("still refused: {error}"),
            Err(_) => std::thread::park_timeout(Duration::from_millis(20)),
        }
    }
}

#[test]
fn a_full_memory_is_relieved_though_each_shard_has_little_of_it() {
    let engine = limited(6 * MIB);
    engine.drop_collection("", NAME, None).expect("it is there");
    engine.create_collection("", crate::fixture::sharded(16), None).expect("a right declaration");
    let fill = |first: i64| insert(&engine, &range(first..first + 5_000), 1);
    let next = (0..1_000_000).step_by(5_000).find(|first| fill(*first).is_err());
    until(|| fill(next.expect("the limit holds")));
    engine.close();
}

#[test]
fn a_full_memory_refuses_writes_and_nothing_else_until_there_is_room() {
    let engine = limited(6 * MIB);
    assert_eq!(engine.memory_pressure(), Pressure::Calm);
    let mut next = 0;
    let error = loop {
        match insert(&engine, &range(next..next + 5_000), 1) {
            Ok(_) => next += 5_000,
            Err(error) => break error,
        }
        assert!(next < 1_000_000, "no limit holds");
    };
    assert_eq!(error.kind(), ErrorKind::Exhausted);
    let message = error.to_string();
    assert!(message.contains("bytes of memory are in use") && message.contains("6291456"));
    assert!(error.retry_hint().is_some() && next >= 5_000, "{next}");
    assert!(engine.collection("", NAME).expect("it is there").write_delay() > Duration::ZERO);
    assert_eq!(nearest(&engine, 7, 1, 1), [7]);
    delete(&engine, &[7]).expect("a delete makes room");
    // The ticker seals the growing segment without being asked.
    until(|| insert(&engine, &range(next..next + 100), 1));
    assert!(contents(&engine).len() as i64 == next + 99);
    engine.close();
}

#[test]
fn large_answers_wait_for_each_other_until_they_are_sent() {
    let engine = limited(6 * MIB);
    insert(&engine, &range(0..16_000), 1).expect("there is room");
    flush(&engine);
    let collection = engine.collection("", NAME).expect("it is there");
    let read = |rows: i64| {
        let ids = Ids::Int(range(0..rows));
        let get = Get { ids, columns: vec!["**".to_owned()], partial_ok: false };
        collection.get(&get, &Cancel::never())
    };
    let mut kept = Vec::new();
    let refused = loop {
        assert!(kept.len() < 100, "no limit holds");
        match read(15_000) {
            Ok(page) => kept.push(page),
            Err(error) => break error,
        }
    };
    assert_eq!(refused.kind(), ErrorKind::Exhausted);
    assert!(refused.to_string().contains("others on their way"), "{refused}");
    assert!(refused.retry_hint().is_some() && !kept.is_empty());
    assert_eq!(read(100).expect("small ones are given").rows.ids.len(), 100);
    drop(kept);
    assert_eq!(read(15_000).expect("the others were sent").rows.ids.len(), 15_000);
    engine.close();
}

#[test]
fn an_index_that_does_not_fit_is_not_built_and_rows_are_found_by_a_scan() {
    let engine = limited(6 * MIB);
    for start in (0..20_000).step_by(5_000) {
        insert(&engine, &range(start..start + 5_000), 1).expect("there is room");
    }
    flush(&engine);
    engine.count_memory("somebody else", || 6 * MIB);
    while engine.memory_pressure() != Pressure::Full {
        std::thread::park_timeout(Duration::from_millis(10));
    }
    insert(&engine, &[70_000], 1).expect_err("somebody else fills the memory");
    let mut declared = spec(Metric::L2);
    let index = IndexSpec { kind: IndexKind::Hnsw, ..IndexSpec::default() };
    declared.indexes.insert("v".into(), index);
    engine.apply_collection("", declared, ApplyMode::default(), None).expect("another index");
    // Twice as long as the ticker takes to ask for it.
    std::thread::park_timeout(Duration::from_millis(600));
    let described = engine.describe("", NAME).expect("a collection");
    let reason = &described.segments[0].indexes[0].reason;
    assert!(!described.fully_indexed && reason.contains("bytes of memory, "), "{reason}");
    assert_eq!(nearest(&engine, 123, 1, 1), [123]);
    let stats = engine.stats();
    assert!(stats.memory.contains(&("somebody else", 6 * MIB)) && stats.memory_limit == 6 * MIB);
    engine.close();
}

#[test]
fn files_that_are_not_mapped_are_memory_of_the_node_and_of_their_collection() {
    let home = tempfile::tempdir().expect("a directory");
    let engine = open(|options| {
        options.disk = Arc::new(WholeFileDisk::default());
        options.directory = home.path().to_owned();
    });
    let read_whole = || {
        let memory = engine.stats().memory;
        memory.into_iter().find(|(name, _)| *name == "files read whole").expect("a component").1
    };
    insert(&engine, &range(0..500), 1).expect("rows");
    assert_eq!(read_whole(), 0);
    flush(&engine);
    let of_collection = engine.stats().collections.remove(0);
    assert!(of_collection.file_bytes > 0);
    assert_eq!(read_whole(), of_collection.file_bytes);
    assert!(of_collection.memory_bytes >= of_collection.file_bytes, "{of_collection:?}");
    assert_eq!(contents(&engine).len(), 500);
    engine.drop_collection("", NAME, None).expect("dropped");
    // The shard goes when the last job that holds it has ended.
    until(|| match read_whole() {
        0 => Ok(()),
        bytes => Err(Error::exhausted(format!("{bytes} bytes are still held"))),
    });
    engine.close();
}

fn with_quota(quota: Quota, of_database: Quota) -> Engine {
    open(|options| {
        options.quotas = Quotas {
            databases: [("default".to_owned(), of_database)].into(),
            collections: [(NAME.to_owned(), quota)].into(),
        };
    })
}

#[test]
fn rows_beyond_a_quota_are_refused_and_replacing_goes_on() {
    let engine = with_quota(Quota { rows: Some(10), ..Quota::default() }, Quota::default());
    insert(&engine, &range(0..8), 1).expect("below the quota");
    let error = insert(&engine, &range(8..11), 1).expect_err("beyond it");
    assert_eq!(error.kind(), ErrorKind::Exhausted);
    let message = error.to_string();
    assert!(message.contains("collection `points` has 8 rows and 3 would come, its quota is 10"));
    upsert(&engine, &range(2..10), 2).expect("six of eight replace others");
    upsert(&engine, &range(0..10), 3).expect("all replace others");
    upsert(&engine, &[10], 1).expect_err("an eleventh");
    delete(&engine, &[0]).expect("a delete");
    upsert(&engine, &[10], 1).expect("there is room again");
    assert_eq!(contents(&engine).len(), 10);
    engine.close();
}

#[test]
fn a_database_shares_its_quota_and_other_databases_have_none() {
    let of_database = Quota { rows: Some(10), disk_bytes: Some(MIB), ..Quota::default() };
    let engine = with_quota(Quota::default(), of_database);
    let mut second = spec(Metric::L2);
    second.name = "second".to_owned();
    engine.create_collection("", second, None).expect("another collection");
    engine.create_collection("free", spec(Metric::L2), None).expect("another database");
    let write = |database: &str, name: &str, ids: std::ops::Range<i64>| {
        let rows = crate::fixture::rows(&range(ids), 1);
        engine.write_blocking(database, name, vicinal_engine::Write::Insert(rows), None)
    };
    write("", NAME, 0..6).expect("below the quota");
    write("", "second", 0..4).expect("just as many as allowed");
    let error = write("", "second", 4..5).expect_err("beyond it").to_string();
    assert!(error.contains("database `default` has 10 rows and 1 would come"), "{error}");
    write("free", NAME, 0..100).expect("no quota");
    engine.close();
}

#[test]
fn a_snapshot_beyond_a_quota_is_refused_before_its_files_come() {
    let of_database = Quota { rows: Some(15), disk_bytes: Some(MIB), ..Quota::default() };
    let engine = with_quota(Quota::default(), of_database);
    insert(&engine, &range(0..8), 1).expect("below the quota");
    flush(&engine);
    let kept = snapshot::take(&engine);
    let error = snapshot::restore(&engine, &kept, &snapshot::named("second")).expect_err("beyond");
    assert_eq!(error.kind(), ErrorKind::Exhausted);
    assert!(error.to_string().contains("has 8 rows and 8 would come, its quota is 15"), "{error}");
    delete(&engine, &[0]).expect("a delete");
    snapshot::restore(&engine, &kept, &snapshot::named("second")).expect("there is room");
    engine.close();
}

#[test]
fn aggregates_and_counts_by_filter_use_up_the_share_of_the_processors_as_searches_do() {
    let condition = RowFilter {
        expression: Expression::parse("number >= 0").expect("a condition"),
        parameters: Parameters::default(),
    };
    let all = || Aggregate {
        filter: Some(condition.clone()),
        group_by: vec![GroupColumn::new("word")],
        figures: Vec::new(),
        order: GroupOrder::Count,
        limit: 1,
        partial_ok: false,
    };
    let aggregate = |engine: &Engine| {
        let answer = engine.aggregate("", NAME, &all(), &Cancel::never());
        answer.map(|answer| answer.rows)
    };
    let count = |engine: &Engine| engine.count_where("", NAME, &condition, &Cancel::never());
    let search = |engine: &Engine| {
        let search = Search::new(VectorInput::Floats(vec![1.0; 4]), 1);
        engine.search_blocking("", NAME, search, Cancel::never()).map(|_| 500)
    };
    let kinds: [Work<'_>; 3] = [&aggregate, &count, &search];
    for first in kinds {
        // A thousand years for each second of work.
        let quota = Quota { cpu_share: Some(1e-11), ..Quota::default() };
        let engine = with_quota(quota, Quota::default());
        insert(&engine, &range(0..500), 1).expect("rows");
        assert_eq!(first(&engine).expect("nothing was used"), 500);
        for second in kinds {
            let error = second(&engine).expect_err("the time of the first is owed");
            assert_eq!(error.kind(), ErrorKind::Exhausted);
            assert!(error.to_string().contains("its quota cpu_share"), "{error}");
        }
        engine.close();
    }
}

#[test]
fn bytes_that_come_count_against_a_quota_with_those_that_are_there() {
    const MAX: u64 = 100_000;
    let quotas = [
        ("memory_bytes", Quota { memory_bytes: Some(MAX), ..Quota::default() }),
        ("disk_bytes", Quota { disk_bytes: Some(MAX), ..Quota::default() }),
    ];
    for (name, quota) in quotas {
        let engine = with_quota(quota, Quota::default());
        let refused = |count: i64, why| {
            let error = insert(&engine, &range(1_000..1_000 + count), 1).expect_err(why);
            let message = error.to_string();
            assert!(message.contains(name) && message.contains("would come, its quota is 100000"));
        };
        refused(5_000, "one write is larger than the quota");
        insert(&engine, &range(0..1_000), 1).expect("there is room");
        refused(2_500, "there is no room beside these rows");
        if name == "disk_bytes" {
            flush(&engine);
            refused(2_500, "there is none beside their file");
        }
        engine.close();
    }
}
