//! The crash harness. It runs a database on a simulated disk, crashes it in every way at every disk
//! call, and restarts it.
//!
//! A [`script`] is a list of steps, and a [`world`] is the model of their effects. One run takes an
//! image of the disk before each call. [`points`] drops the unsynced data from each image, opens
//! the rest and compares it with the model. [`failures`] makes each call fail instead, and
//! [`flips`] flips bits in durable data. Deliberate bugs (`seeded`)
//! show that the harness detects them. The [`driver`] gives an engine its threads, or a
//! [`scheduler`] that stands in for them. A node with far collections also has a [`store`].
//!
//! `VICINAL_CRASH_SEEDS` is the number of torn disks for each call,
//! `VICINAL_CRASH_EVERY=1` takes every call instead of a sample, as `make crash` does.

pub(crate) mod change;
pub(crate) mod check;
pub(crate) mod driver;
pub(crate) mod failures;
mod flips;
pub(crate) mod past;
mod planted;
pub(crate) mod points;
pub(crate) mod scheduler;
pub(crate) mod script;
pub(crate) mod snapshots;
pub(crate) mod step;
pub(crate) mod store;
pub(crate) mod world;

use crate::blocking::Blocking as _;
use crate::fixture::{
    NAME, contents, delete, engine, flush, forms, insert, open, options, range, spec, upsert,
};
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use vicinal_engine::{
    Aggregate, Count, Engine, EngineOptions, Get, GroupOrder, RowFilter, Scroll, Search,
    SegmentState,
};
use vicinal_filter::Expression;
use vicinal_storage::{Disk, SimDisk};
use vicinal_types::{Cancel, Clock as _, Error, ErrorKind, Ids, Metric, SystemClock, VectorInput};

/// Prints a script's result even if its test passes. The test harness only captures output from the
/// print macros.
pub(crate) fn say(line: &str) {
    writeln!(std::io::stderr(), "{line}").expect("somebody reads the standard error");
}

/// Two collections, with one bit flipped in the first segment's file. Also returns that file's
/// path.
fn damaged() -> (SimDisk, PathBuf) {
    let (disk, engine) = engine();
    insert(&engine, &range(0..30), 0).expect("an insert");
    flush(&engine);
    insert(&engine, &range(100..110), 0).expect("an insert");
    delete(&engine, &[7, 105]).expect("a delete");
    flush(&engine);
    let other = vicinal_types::CollectionSpec { name: "other".into(), ..spec(Metric::L2) };
    engine.create_collection("", other, None).expect("another collection");
    engine.close();
    let dir = Path::new("data/groups/1");
    let names = disk.list(dir).expect("a group's directory");
    let file = names.iter().find(|name| name.ends_with(".rows")).expect("a sealed segment");
    let file = dir.join(file);
    flip(&disk, &file);
    (disk, file)
}

fn flip(disk: &SimDisk, file: &Path) {
    disk.flip(file, 4_096 + 17, 1).expect("a file");
}

/// Which rows of [`damaged`] are missing.
const MISSING: &str = "segment 1 with 30 rows is missing (29 of them live, ids from 0 to 29): ";

#[test]
fn a_flipped_byte_in_a_segment_is_an_error_and_spares_the_others() {
    let (disk, file) = damaged();
    let engine = open(&disk).expect("one bad file does not stop the server");
    let says = |error: Error| {
        assert_eq!(error.kind(), ErrorKind::Corrupt, "{error}");
        let file = file.display().to_string();
        for words in [MISSING, &file, "put undamaged files in their place"] {
            assert!(error.to_string().contains(words), "`{error}` does not say `{words}`");
        }
    };
    says(engine.count("", NAME).expect_err("rows are missing"));
    says(insert(&engine, &[99], 0).expect_err("its ids are unknown"));
    says(
        engine
            .collection("", NAME)
            .and_then(|of| of.pin(&Cancel::never()))
            .err()
            .expect("no snapshot without them"),
    );
    assert_eq!(engine.count("", "other").expect("the other collection serves"), 0);
    engine.close();
    drop(engine);
    let disk: Arc<dyn Disk> = Arc::new(disk);
    let found = vicinal_engine::verify(&disk, Path::new("data")).expect("a data directory");
    let problem = found.files.into_iter().find_map(|of| of.problem.filter(|_| of.path == file));
    assert!(problem.as_ref().is_some_and(|text| text.contains(MISSING)), "{problem:?}");
}

#[test]
fn the_rest_of_a_damaged_collection_serves_those_who_ask_for_it() {
    let (disk, _) = damaged();
    let engine = open(&disk).expect("one bad file does not stop the server");
    let walk = |partial_ok| {
        let columns = vec!["**".to_owned()];
        let scroll = Scroll { limit: 100, columns, partial_ok, ..Scroll::default() };
        engine.scroll_where("", NAME, &scroll, &Cancel::never())
    };
    let error = walk(false).expect_err("nobody asked for less");
    assert!(error.to_string().contains(MISSING), "{error}");
    let mut found = forms(&walk(true).expect("the rest").rows);
    found.sort_unstable();
    let rest: Vec<_> = (100..110).filter(|id| *id != 105).map(|id| (id, 0)).collect();
    assert_eq!(found, rest);
    let query = VectorInput::Floats(crate::fixture::vector(3, 0).to_vec());
    let search = Search { partial_ok: true, ..Search::new(query, 50) };
    let answer = engine.search_blocking("", NAME, search, Cancel::never()).expect("the rest");
    assert_eq!(answer.results[0].scores.len(), rest.len());
    assert_eq!(answer.report.recall, None, "nobody knows what the damaged segment held");
    reads_in_part(&engine, &rest);
    engine.close();
}

/// Checks gets, counts and aggregates, with and without partial answers allowed.
fn reads_in_part(engine: &Engine, rest: &[(i64, i64)]) {
    let ids = Ids::Int((0..120).collect());
    let get = |partial_ok| {
        let get = Get { ids: ids.clone(), columns: vec!["**".to_owned()], partial_ok };
        engine.collection("", NAME).and_then(|of| of.get(&get, &Cancel::never()))
    };
    assert_eq!(forms(&get(true).expect("the rest").rows), rest);
    let count = |filter: Option<&str>, partial_ok| {
        let filter = filter.map(|text| RowFilter::new(Expression::parse(text).expect("a filter")));
        engine.count_rows("", NAME, &Count { filter, partial_ok }, &Cancel::never())
    };
    assert_eq!(count(None, true).expect("the rest"), rest.len() as u64);
    assert_eq!(count(Some("id < 103"), true).expect("the rest"), 3);
    let aggregate = |partial_ok| {
        let (figures, order) = (Vec::new(), GroupOrder::Key);
        let group_by = vec![];
        let asked = Aggregate { filter: None, group_by, figures, order, limit: 1, partial_ok };
        engine.aggregate("", NAME, &asked, &Cancel::never())
    };
    assert_eq!(aggregate(true).expect("the rest").rows, rest.len() as u64);
    let errors = [
        get(false).expect_err("nobody asked for less"),
        count(None, false).expect_err("nobody asked for less"),
        count(Some("id < 3"), false).expect_err("nobody asked for less"),
        aggregate(false).expect_err("nobody asked for less"),
    ];
    for error in errors {
        assert_eq!(error.kind(), ErrorKind::Corrupt);
        assert!(error.to_string().contains(MISSING), "{error}");
    }
    let missing = engine
        .collection("", NAME)
        .and_then(|of| of.missing_rows())
        .expect("the collection is there");
    assert!(missing.len() == 1 && missing[0].contains(MISSING), "{missing:?}");
    assert!(
        engine
            .collection("", "other")
            .and_then(|of| of.missing_rows())
            .expect("the other one, too")
            .is_empty()
    );
}

#[test]
fn a_damaged_file_stays_where_it_is_and_an_undamaged_one_in_its_place_ends_it() {
    let (disk, file) = damaged();
    for _ in 0..2 {
        let engine = open(&disk).expect("one bad file does not stop the server");
        engine.count("", NAME).expect_err("rows are missing");
        engine.close();
    }
    flip(&disk, &file);
    let engine = open(&disk).expect("a restart");
    insert(&engine, &[99], 0).expect("its ids are known");
    let live = (0..30).chain(99..110).filter(|id| ![7, 105].contains(id));
    assert_eq!(contents(&engine), live.map(|id| (id, 0)).collect::<Vec<_>>());
    engine.close();
}

#[test]
fn a_damaged_collection_keeps_the_log_from_nobody() {
    const LOG_MAX: u64 = 96 * 1024;
    let disk = SimDisk::new(11);
    let open = |log_max_bytes| {
        let disk = Arc::new(disk.clone());
        let small = EngineOptions { log_file_bytes: 64 * 1024, log_max_bytes, ..options(disk) };
        Engine::open(small).expect("one bad file does not stop the server")
    };
    let engine = open(u64::MAX);
    let other = vicinal_types::CollectionSpec { name: "other".into(), ..spec(Metric::L2) };
    for spec in [spec(Metric::L2), other] {
        engine.create_collection("", spec, None).expect("a collection");
    }
    insert(&engine, &range(0..30), 0).expect("an insert");
    flush(&engine);
    delete(&engine, &[7]).expect("a delete from the segment");
    for first in (100..5_100).step_by(500) {
        insert(&engine, &range(first..first + 500), 0).expect("an insert");
    }
    let (expected, kept) = (contents(&engine), engine.stats().log.bytes);
    assert!(kept > 2 * LOG_MAX, "{kept} bytes");
    engine.close();
    drop(engine);
    let file = disk.paths().into_iter().find(|path| path.extension() == Some("rows".as_ref()));
    let file = file.expect("a sealed segment");
    flip(&disk, &file);
    let engine = open(LOG_MAX);
    engine.count("", NAME).expect_err("rows are missing");
    let insert_other = |ids: std::ops::Range<i64>| {
        let write = vicinal_engine::Write::Insert(crate::fixture::rows(&range(ids), 0));
        engine.write_blocking("", "other", write, None).expect("an insert");
    };
    insert_other(0..10);
    // Four times as long as the ticker takes to look at the log.
    std::thread::park_timeout(std::time::Duration::from_secs(1));
    let sealed = engine.describe("", "other").expect("there").segments;
    let sealed = sealed.iter().filter(|of| of.state == SegmentState::Sealed).count();
    assert_eq!(sealed, 0, "who does not keep the log is not sealed for it");
    for first in (1_000..41_000).step_by(1_000) {
        insert_other(first..first + 1_000);
    }
    let end = SystemClock.now() + std::time::Duration::from_secs(60);
    while engine.stats().log.bytes > 3 * kept {
        assert!(SystemClock.now() < end, "the log still has {} bytes", engine.stats().log.bytes);
        std::thread::park_timeout(std::time::Duration::from_millis(10));
    }
    engine.close();
    drop(engine);
    flip(&disk, &file);
    let engine = open(LOG_MAX);
    assert_eq!(contents(&engine), expected, "the log has its writes, wherever they stand");
    assert_eq!(engine.count("", "other").expect("a count"), 40_010);
    engine.close();
}

/// Gives up the damaged parts of a data directory, and returns the reported losses.
fn give_up(disk: &Arc<dyn Disk>) -> vicinal_types::Result<Vec<String>> {
    let mut lost = Vec::new();
    vicinal_engine::give_up_damaged(disk, Path::new("data"), &mut |line| lost.push(line))?;
    Ok(lost)
}

#[test]
fn a_collection_goes_on_without_what_is_given_up() {
    let (disk, file) = damaged();
    let (shared, dir): (Arc<dyn Disk>, _) = (Arc::new(disk.clone()), Path::new("data"));
    let give_up = || give_up(&shared).expect("a data directory");
    let lost = give_up();
    assert!(lost.len() == 1 && lost[0].contains(MISSING), "{lost:?}");
    assert!(lost[0].starts_with("collection `"), "{lost:?}");
    assert!(give_up().is_empty(), "nothing else is damaged");
    let kept = disk.list("data/given-up".as_ref()).expect("a folder of damaged files");
    let name = file.file_name().expect("a file").to_string_lossy();
    assert!(kept.contains(&format!("1-{name}")), "{kept:?}");
    let engine = open(&disk).expect("a restart");
    insert(&engine, &[3, 99], 1).expect("what is lost may come again");
    let rest = (100..110).filter(|id| *id != 105).map(|id| (id, 0));
    let expected: Vec<_> = [(3, 1), (99, 1)].into_iter().chain(rest).collect();
    assert_eq!(contents(&engine), expected);
    engine.close();
    drop(engine);
    assert!(vicinal_engine::verify(&shared, dir).expect("a data directory").is_sound());
}

#[test]
fn a_damaged_log_is_given_up_but_for_what_can_be_read() {
    const ROWS: i64 = 30;
    let (disk, engine) = engine();
    let other = vicinal_types::CollectionSpec { name: "other".into(), ..spec(Metric::L2) };
    engine.create_collection("", other, None).expect("another collection");
    insert(&engine, &range(100..110), 0).expect("an insert");
    flush(&engine);
    for id in 0..ROWS {
        insert(&engine, &[id], 0).expect("an insert");
        let write = vicinal_engine::Write::Insert(crate::fixture::rows(&[id], 0));
        engine.write_blocking("", "other", write, None).expect("an insert");
    }
    engine.close();
    drop(engine);
    let dir = Path::new("data");
    let log = disk.paths().into_iter().find(|path| path.starts_with("data/log")).expect("a log");
    let bytes = disk.contents(&log).expect("a file").len() as u64;
    let (mut losses, mut unnamed) = (0, 0);
    for at in (0..bytes - 200).step_by(331) {
        let disk = disk.fork(at);
        disk.flip(&log, at, 1).expect("a file");
        open(&disk).map(drop).expect_err("the log is damaged");
        let shared: Arc<dyn Disk> = Arc::new(disk.clone());
        let lost = give_up(&shared).expect("what is left");
        assert!(lost[0].contains("of log file data/log/"), "{lost:?}");
        let found = vicinal_engine::verify(&shared, dir).expect("a data directory");
        assert!(found.is_sound(), "{:?}", found.files);
        let engine = open(&disk).expect("a log without damage");
        for (name, rows) in [(NAME, ROWS + 10), ("other", ROWS)] {
            let says = format!("collection `{name}`: the writes of log entries ");
            let missing = lost.iter().filter(|line| line.starts_with(&says)).count();
            let count = engine.count("", name).expect("a count");
            // If its record's header is damaged, the group of the newest write is unknown.
            unnamed += rows.cast_unsigned() - count - missing as u64;
            losses += missing;
        }
        insert(&engine, &[1_000], 0).expect("writes go on");
        engine.close();
    }
    assert!(losses > 10 && unnamed <= 2, "{losses} writes were hit, and {unnamed} unnamed");
}

#[test]
fn what_cannot_be_read_for_a_moment_is_not_given_up() {
    let (disk, file) = damaged();
    flip(&disk, &file);
    let shared: Arc<dyn Disk> = Arc::new(disk.clone());
    let mut refused = 0;
    for ahead in 1.. {
        let at = disk.calls() + ahead;
        disk.fail_at(at, vicinal_storage::Failure::Io);
        match give_up(&shared) {
            Ok(lost) => assert!(lost.is_empty(), "call {ahead}: {lost:?}"),
            Err(_) => refused += 1,
        }
        if disk.calls() < at {
            break;
        }
    }
    disk.fail_at(u64::MAX, vicinal_storage::Failure::Io);
    assert!(refused > 5, "{refused} calls matter");
    let engine = open(&disk).expect("a restart");
    assert_eq!(contents(&engine).len(), 38);
    engine.close();
}

#[test]
fn the_log_stays_small_under_writes_without_end() {
    let disk = SimDisk::new(10);
    let engine = Engine::open(EngineOptions {
        log_file_bytes: 64 * 1024,
        ..options(Arc::new(disk.clone()))
    })
    .expect("an empty disk");
    let mut spec = spec(Metric::L2);
    spec.segments.max_rows = 5_000;
    engine.create_collection("", spec, None).expect("a right declaration");
    let most = AtomicU64::new(0);
    for round in 0..60 {
        // Writing the same ids again adds segments and tombstones, but no rows. On a busy machine
        // the disk may lag, and the error says when to retry.
        while let Err(error) = upsert(&engine, &range(0..2_000), round) {
            let wait = error.retry_hint().expect("nothing else is wrong");
            std::thread::park_timeout(wait);
        }
        most.fetch_max(engine.stats().log.bytes, Ordering::Relaxed);
    }
    flush(&engine);
    let (most, entry) = (most.into_inner(), 2_000 * 64);
    assert!(most < 40 * entry, "the log grew to {most} bytes");
    assert_eq!(contents(&engine).len(), 2_000);
    engine.close();
}
