//! Small cases of the faults that the simulator has found.

use super::by_hand::open;
use super::warnings::Warnings;
use crate::blocking::Blocking as _;
use crate::crash::change::Change;
use crate::crash::driver::Driver;
use crate::crash::past::erasure;
use crate::crash::points::{crash_everywhere, record};
use crate::crash::scheduler::Scheduler;
use crate::crash::script::Script;
use crate::crash::step::{Step, Stop};
use crate::crash::store::{Named, check_named, listing, tiers_of};
use crate::fixture::{NAME, insert, range, rows};
use std::sync::Arc;
use std::time::Duration;
use vicinal_engine::{EngineThread, JobKind, Write};
use vicinal_storage::{DiskCall, SimDisk};
use vicinal_types::{Clock as _, CollectionSpec, ErrorKind, RequestId, TestClock};

#[test]
fn a_restore_does_not_share_its_folder_with_an_earlier_one_when_the_clock_repeats() {
    let write = Step::Write { to: NAME, change: Change::Insert(range(0..5), 0), request: None };
    let mut steps = vec![Step::Create(NAME), write, Step::Pin(NAME, "kept"), Step::Keep("kept")];
    for copy in ["first", "second"] {
        steps.extend([Step::Restart(Stop::Clean), Step::Restore("kept", copy)]);
    }
    let mut script = Script::new("two restores at one time", steps);
    script.driver.options.clock = Arc::new(TestClock::default());
    // A clock that stands has no moments.
    script.driver.options.history.keep = Duration::ZERO;
    let mut images = record(&script, &SimDisk::new(1));
    images.retain(|image| image.disk.tag == 2 * script.steps.len() as u64 - 1);
    let tally = crash_everywhere(&script, &images, 0).expect("the second restore is atomic");
    assert!(tally.different > 5, "{tally:?}");
}

#[test]
fn a_flush_that_meets_a_drop_does_not_complain() {
    for dropped_at in [".rows", ".requests"] {
        let (disk, warnings) = (SimDisk::new(1), Warnings::default());
        let _listening = tracing::subscriber::set_default(warnings.clone());
        let engine = open(&disk);
        let write = Write::Insert(rows(&range(0..50), 0));
        engine.write_blocking("", NAME, write, Some(RequestId([1; 16]))).expect("an insert");
        let dropping = engine.clone();
        disk.watch(move |call, path| {
            if call == DiskCall::Create && path.to_string_lossy().contains(dropped_at) {
                dropping.drop_collection("", NAME, None).expect("a drop");
            }
        });
        assert!(engine.step(EngineThread::Job(JobKind::Flush)));
        disk.watch(|_, _| ());
        assert!(engine.collection("", NAME).is_err(), "no file {dropped_at} was written");
        assert_eq!(warnings.take(), [""; 0]);
    }
}

#[test]
fn an_erasure_fails_at_once_if_a_failed_manifest_hides_which_packs_are_needed() {
    let (disk, scheduler) = (SimDisk::new(1), Scheduler::new(1));
    let driver =
        Driver { scheduler: Some(Arc::clone(&scheduler)), ..Driver::default() }.with_store(1);
    let engine = driver.open(&disk).expect("an empty disk");
    engine.create_collection("", driver.spec.clone(), None).expect("a right declaration");
    let other = CollectionSpec { name: "other".to_owned(), ..driver.spec.clone() };
    engine.create_collection("", other, None).expect("a right declaration");
    let failing = disk.clone();
    disk.watch(move |call, path| {
        if call == DiskCall::Rename && path.to_string_lossy().contains("groups/1/MANIFEST") {
            failing.fail_sync(1);
        }
    });
    insert(&engine, &range(0..50), 0).expect("rows");
    scheduler.pass(&engine, Duration::from_secs(30));
    disk.watch(|_, _| ());
    assert_eq!(disk.struck().map(|(call, _)| call), Some(DiskCall::SyncDir));
    let began = scheduler.clock.now();
    let error = engine.erase(&erasure("other"), &scheduler.begin_call()).expect_err("no names");
    assert_eq!(error.kind(), ErrorKind::Unavailable);
    assert!(error.to_string().contains("takes nothing until a restart"), "{error}");
    let waited = scheduler.clock.now() - began;
    assert!(waited < Duration::from_secs(30), "it has waited {waited:?}");
    engine.close();
}

#[test]
fn a_sweep_keeps_the_pack_of_a_manifest_whose_commit_is_in_doubt() {
    let (disk, scheduler) = (SimDisk::new(1), Scheduler::new(1));
    let driver =
        Driver { scheduler: Some(Arc::clone(&scheduler)), ..Driver::default() }.with_store(1);
    let objects = driver.store.as_ref().expect("a store").objects();
    let engine = driver.open(&disk).expect("an empty disk");
    let (failing, store) = (disk.clone(), objects.clone());
    disk.watch(move |call, path| {
        let is_commit = call == DiskCall::Rename && path.to_string_lossy().contains("1/MANIFEST");
        if is_commit && listing(&store).iter().any(|name| name.ends_with(".pack")) {
            failing.fail_sync(1);
        }
    });
    engine.create_collection("", driver.spec.clone(), None).expect("a right declaration");
    insert(&engine, &range(0..50), 0).expect("rows");
    scheduler.pass(&engine, Duration::from_secs(30));
    disk.watch(|_, _| ());
    assert_eq!(disk.struck().map(|(call, _)| call), Some(DiskCall::SyncDir));
    let named = Named::on(&disk, &tiers_of(&engine));
    assert!(named[0].segments.values().any(Option::is_some), "{named:?}");
    assert_eq!(check_named(&named, &objects), Ok(()));
    engine.close();
}
