//! The past where the simulations do not reach: counts, limits, room, other releases, and erased bytes.

use crate::blocking::Blocking as _;
use crate::cluster::rig::{Cluster, until};
use crate::crash::past::{erasure, undrop};
use crate::crash::scheduler::work;
use crate::crash::world::Collection;
use crate::fixture::*;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use vicinal_engine::{
    Changes, ChangesPage, CollectionHandle, Engine, EngineOptions, EngineThread, FeedCursor,
    FeedStart, FeedVersions, Slip, Undo, Write,
};
use vicinal_storage::{Disk, ManifestStore, SimDisk};
use vicinal_types::{Cancel, Clock, Metric, Result, TestClock};

const OUT_OF_REACH: &str = "the history goes back only to 2";

/// The files that contain some bytes.
pub(crate) fn files_with(disk: &SimDisk, bytes: &[u8]) -> Vec<String> {
    let has = |path: &Path| {
        disk.contents(path).is_ok_and(|all| all.windows(bytes.len()).any(|some| some == bytes))
    };
    disk.paths().iter().filter(|path| has(path)).map(|path| path.display().to_string()).collect()
}

fn points(engine: &Engine) -> CollectionHandle {
    engine.collection("", NAME).expect("it is there")
}

/// The rows that are restored, removed and skipped.
fn undo(engine: &Engine, slip: Slip, only: Option<&str>, dry_run: bool) -> Result<[u64; 3]> {
    let outcome =
        points(engine).undo(&Undo { slip, filter: only.map(filter), dry_run }, &Cancel::never())?;
    Ok([outcome.restored, outcome.removed, outcome.skipped])
}

fn count_since(engine: &Engine, micros: u64) -> Result<[u64; 3]> {
    undo(engine, Slip::Since(micros), None, true)
}

/// Inserts 40 rows, and then deletes 12 that leave their segment. Returns a time in between.
fn slip(engine: &Engine, moment: impl Fn() -> u64) -> u64 {
    upsert(engine, &range(0..40), 0).expect("rows");
    flush(engine);
    let micros = moment();
    delete(engine, &range(10..22)).expect("a delete");
    points(engine).compact(&Cancel::never()).expect("a merge");
    micros
}

fn by_hand(disk: &SimDisk, clock: &Arc<TestClock>, tune: impl Fn(&mut EngineOptions)) -> Engine {
    let mut options = EngineOptions { clock: clock.clone(), ..options(Arc::new(disk.clone())) };
    tune(&mut options);
    let engine = Engine::open_by_hand(options, work).expect("a sound disk");
    engine.apply_collection("", spec(Metric::L2), Default::default(), None).expect("a declaration");
    engine
}

fn tick(engine: &Engine, clock: &TestClock, seconds: u64) -> u64 {
    clock.advance(Duration::from_secs(seconds));
    engine.step(EngineThread::Ticker);
    work(engine);
    clock.unix_micros() - 1
}

#[test]
fn an_undo_spares_later_changes_and_can_be_undone() {
    let (_, engine) = engine();
    insert(&engine, &range(0..6), 0).expect("rows");
    let first = upsert(&engine, &range(3..9), 1).expect("rows").positions;
    let writes =
        Slip::Writes([first, delete(&engine, &[0, 1, 3, 8]).expect("a delete").positions].concat());
    // Row 0 comes and goes again, so its version alone would not show that.
    upsert(&engine, &[0, 4, 6], 2).and_then(|_| delete(&engine, &[0])).expect("later writes");
    let (before, micros) = (contents(&engine), moment());
    assert_eq!(undo(&engine, writes.clone(), None, true).expect("counts"), [3, 1, 3]);
    assert_eq!(contents(&engine), before);
    assert_eq!(
        undo(&engine, writes.clone(), Some("number = 51 or number = 10"), false).expect("a part"),
        [2, 0, 0]
    );
    assert_eq!(undo(&engine, writes, None, false).expect("the rest"), [1, 1, 5]);
    assert_eq!(contents(&engine), [(1, 0), (2, 0), (3, 0), (4, 2), (5, 0), (6, 2)]);
    assert_eq!(undo(&engine, Slip::Since(micros), None, false).expect("back"), [2, 2, 0]);
    assert_eq!(contents(&engine), before);
    let at = |shard, index| {
        undo(&engine, Slip::Writes(vec![(vicinal_types::GroupId(shard), index)]), None, false)
    };
    refused(at(1, 999), "there is no write 1:999 yet");
    refused(at(7, 2), "which has no shard 7");
    refused(count_since(&engine, micros + 3_600_000_000), "check the time zone");
}

#[test]
fn a_listed_write_has_its_small_parts_too() {
    let engine = open(&SimDisk::new(1)).expect("an empty disk");
    engine.create_collection("", sharded(4), None).expect("a declaration");
    insert(&engine, &range(0..500), 0).and_then(|_| delete(&engine, &[499])).expect("small writes");
    let large = delete(&engine, &range(0..398)).expect("some shard ends 100 rows, and some fewer");
    flush(&engine);
    points(&engine).write_blocking(Write::DeleteWhere(filter("id = 400")), None).expect("a delete");
    let writes = points(&engine).history(&Cancel::never()).expect("a history").writes;
    assert_eq!(
        Vec::from_iter(writes.iter().map(|of| (of.kind, of.has_filter, of.ended))),
        [("delete", true, 1), ("delete", false, 398)]
    );
    assert_eq!(writes[1].positions, large.positions);
}

#[test]
fn the_past_and_the_drops_end_after_a_day_or_when_they_are_turned_off() {
    for is_turned_off in [false, true] {
        let (disk, clock) = (SimDisk::new(1), Arc::new(TestClock::default()));
        let mut engine = by_hand(&disk, &clock, |_| ());
        let micros = slip(&engine, || tick(&engine, &clock, 1));
        engine.drop_column("", NAME, "word", None).expect("a column");
        tick(&engine, &clock, 86_399);
        assert_eq!(count_since(&engine, micros).expect("in reach"), [12, 0, 0]);
        assert_eq!(undrop(&engine, NAME, "whole", &Cancel::never()).expect("it is kept"), 28);
        assert_eq!(Collection::read(&engine, "whole").expect("all columns").rows.len(), 28);
        if is_turned_off {
            drop(engine);
            engine = by_hand(&disk, &clock, |options| options.history.keep = Duration::ZERO);
        }
        tick(&engine, &clock, u64::from(!is_turned_off));
        refused(
            count_since(&engine, micros),
            if is_turned_off { "history.keep_s is 0" } else { OUT_OF_REACH },
        );
        assert!(engine.drops(&Cancel::never()).expect("a list").kept.is_empty());
        assert_eq!((engine.history_figures().bytes, engine.history_figures().cut_short), (0, None));
        assert!(files_with(&disk, b"word 17.0").iter().all(|path| path.contains("/log/")));
    }
}

#[test]
fn the_oldest_past_gives_way_to_writes() {
    const DISK_BYTES: u64 = 2 << 20;
    for most in [0, DISK_BYTES / 4] {
        let (disk, clock) = (SimDisk::new(1), Arc::new(TestClock::default()));
        disk.set_capacity(Some(DISK_BYTES));
        let engine = by_hand(&disk, &clock, |of| {
            (of.disk_reserve_bytes, of.history.bytes) = (128 << 10, most)
        });
        let round = |form| {
            let micros = tick(&engine, &clock, 1);
            assert!(
                points(&engine).write_delay().is_zero()
                    && (most == 0 || engine.history_figures().bytes <= most)
            );
            upsert(&engine, &range(0..1_000), form).expect("no write is refused");
            points(&engine).compact(&Cancel::never()).map(|_| micros).expect("nor a merge")
        };
        let moments = Vec::from_iter((0..60).map(round));
        assert_eq!(count_since(&engine, moments[58]).expect("the latest stays"), [1_000, 0, 0]);
        refused(count_since(&engine, moments[30]), OUT_OF_REACH);
        assert!(engine.history_figures().cut_short.is_some_and(|reach| reach.as_secs() < 30));
    }
}

#[test]
fn a_past_that_is_damaged_or_has_met_an_earlier_release_is_refused() {
    for mishap in ["a flipped bit", "its start", "its merge"] {
        let (disk, engine) = engine();
        let micros = slip(&engine, moment);
        let rows = contents(&engine);
        drop(engine);
        let file = files_with(&disk, b"word 17.0")
            .into_iter()
            .find(|path| path.ends_with(".rows"))
            .expect("the past");
        match mishap {
            "a flipped bit" => disk.flip(file.as_ref(), 4_100, 1).expect("a file"),
            "its start" => disk.remove(file.as_ref()).expect("a leftover"),
            _ => {
                let (mut store, body) =
                    ManifestStore::open(Arc::new(disk.clone()), "data/groups/1".as_ref())
                        .expect("a shard");
                let mut body: serde_json::Value =
                    serde_json::from_slice(&body.expect("a manifest")).expect("JSON");
                (body["segments"][0]["id"], body["next_segment"]) = (90.into(), 91.into());
                store.commit(body.to_string().as_bytes()).expect("a manifest");
            }
        }
        let engine = open(&disk).expect("the present is whole");
        count_since(&engine, micros).expect_err(mishap);
        refused(count_since(&engine, micros), OUT_OF_REACH);
        assert_eq!(contents(&engine), rows);
        assert_eq!(count_since(&engine, slip(&engine, moment)).expect("a new past"), [12, 0, 0]);
    }
}

#[test]
fn of_clones_at_once_one_gets_the_name_and_none_is_told_to_drop_it() {
    const CLONES: usize = 4;
    let (_, engine) = engine();
    insert(&engine, &range(0..20), 0).expect("an insert");
    let start = std::sync::Barrier::new(CLONES);
    for round in 0..10 {
        let name = format!("copy{round}");
        let copy = || {
            start.wait();
            points(&engine).clone_as(&name, None, &Cancel::never())
        };
        let outcomes = std::thread::scope(|scope| {
            [(); CLONES].map(|()| scope.spawn(copy)).map(|it| it.join().expect("no panic"))
        });
        let refusals = Vec::from_iter(outcomes.into_iter().filter_map(Result::err));
        assert_eq!(refusals.len(), CLONES - 1, "{refusals:?}");
        for refusal in refusals {
            assert!(refusal.message().ends_with("give the copy another with `into`"), "{refusal}");
        }
        assert_eq!(engine.count("", &name).expect("a count"), 20);
    }
}

#[test]
fn an_erasure_names_a_copy_that_was_made_while_it_ran() {
    let ((_, engine), cancel) = (engine(), &Cancel::never());
    insert(&engine, &range(0..20), 0).expect("an insert");
    let start = std::sync::Barrier::new(2);
    let mut copies = 0;
    for round in 0..30 {
        let into = format!("copy{round}");
        points(&engine).clone_as("gone", None, cancel).expect("a clone");
        engine.drop_collection("", "gone", None).expect("a drop");
        let (copied, erased) = std::thread::scope(|scope| {
            let copied = scope.spawn(|| {
                start.wait();
                undrop(&engine, "gone", &into, cancel)
            });
            start.wait();
            let erased = engine.erase(&erasure("gone"), cancel).expect("an erasure");
            (copied.join().expect("no panic"), erased)
        });
        let is_named = erased.clones.contains(&("default".to_owned(), into));
        assert_eq!(is_named, copied.is_ok(), "round {round}: {copied:?}");
        copies += usize::from(is_named);
    }
    assert!(copies > 0, "the erasure always came first");
}

#[test]
fn an_erasure_names_the_clones_and_leaves_no_byte() {
    let ((disk, engine), cancel) = (engine(), &Cancel::never());
    let micros = slip(&engine, moment);
    points(&engine).clone_as("copy", Some(micros), cancel).expect("a clone");
    // One row is in a segment that no merge would take, and one only in the log.
    insert(&engine, &[50], 0).and_then(|_| delete(&engine, &[1, 50])).expect("writes");
    let is_there = |id: i64| {
        !files_with(&disk, &Vec::from_iter(vector(id, 0).iter().flat_map(|x| x.to_le_bytes())))
            .is_empty()
    };
    assert_eq!([1, 17, 50, 2].map(is_there), [true; 4]);
    engine.drop_collection("", "copy", None).expect("a drop");
    let erased = engine.erase(&erasure(NAME), cancel).expect("an erasure");
    assert_eq!(erased.clones, [("default".to_owned(), "copy".to_owned())].into());
    assert_eq!(engine.erase(&erasure("copy"), cancel).expect("an erasure").drops, 1);
    assert_eq!([1, 17, 50, 2].map(is_there), [false, false, false, true]);
    refused(count_since(&engine, micros), OUT_OF_REACH);
    engine
        .drop_column("", NAME, "word", None)
        .and_then(|_| engine.erase(&erasure(NAME), cancel))
        .expect("a column");
    assert_eq!((files_with(&disk, b"word 2.0"), is_there(2)), (vec![], true));
}

#[test]
fn a_new_replica_gets_the_past_and_an_erasure_needs_every_node() {
    let mut rig = Cluster::of(1);
    rig.node(1).create_collection("", spec(Metric::L2), None).expect("a declaration");
    let micros = slip(&rig.node(1), moment);
    let (second, _) = (rig.add(), rig.add());
    rig.wait_whole();
    rig.stop(1);
    until("the others have a leader", || {
        count_since(&rig.node(second), micros).is_ok_and(|of| of == [12, 0, 0])
    });
    let erase = || rig.node(second).erase(&erasure(NAME), &Cancel::never());
    assert!(erase().expect_err("a node is away").to_string().contains("on node 1"));
    rig.start(1);
    until("it is erased", || erase().is_ok());
    (1..=3).for_each(|node| assert_eq!(files_with(rig.disk(node), b"word 17.0"), [""; 0]));
}

fn page_after(engine: &Engine, start: FeedStart) -> Result<ChangesPage> {
    let asked = Changes {
        start,
        versions: FeedVersions::All,
        filter: None,
        columns: Vec::new(),
        bytes_max: 1 << 20,
    };
    crate::blocking::wait_for(|done| points(engine).changes(asked, Cancel::never(), done))
}

#[test]
fn a_cursor_of_lost_writes_is_refused_and_that_of_a_snapshot_goes_on() {
    let (disk, engine) = engine();
    insert(&engine, &range(0..5), 0).expect("rows");
    let pinned = points(&engine).pin(&Cancel::never()).expect("a snapshot").collection;
    let of_snapshot = FeedStart::After(FeedCursor::decode(&pinned.cursor()).expect("a cursor"));
    let survivor = disk.fork(2);
    (0..3).for_each(|id| drop(delete(&engine, &[id]).expect("a delete")));
    let lost = FeedStart::After(page_after(&engine, FeedStart::Now).expect("a cursor").cursor);
    let engine = open(&survivor).expect("an earlier state");
    for count in 1..6 {
        upsert(&engine, &[9], 0).expect("a row");
        (count > 3).then(|| flush(&engine));
        refused(page_after(&engine, lost.clone()), "of another history");
        assert_eq!(page_after(&engine, of_snapshot.clone()).expect("a page").changes.len(), count);
    }
    let word = points(&engine).spec.schema.column("word").expect("it is there").clone();
    engine.drop_column("", NAME, "word", None).expect("a column");
    engine.add_column("", NAME, word, None).expect("its name again");
    assert_eq!(
        page_after(&engine, of_snapshot).expect("a page").added_columns,
        Some(vec!["word".to_owned()])
    );
}

#[test]
fn an_undo_deletes_no_row_whose_earlier_form_is_erased() {
    let (_, engine) = engine();
    insert(&engine, &range(0..3), 0).expect("rows");
    let micros = moment();
    upsert(&engine, &range(0..4), 1).expect("rows");
    let ids = vicinal_types::Ids::Int(vec![1]);
    let only = vicinal_engine::ErasureScope::of_rows(vicinal_engine::RowNames::from(&ids).iter());
    let asked = vicinal_engine::Erasure { only, ..erasure(NAME) };
    engine.erase(&asked, &Cancel::never()).expect("an erasure");
    assert_eq!(undo(&engine, Slip::Since(micros), None, false).expect("an undo"), [2, 1, 1]);
    assert_eq!(contents(&engine), [(0, 0), (1, 1), (2, 0)]);
}
