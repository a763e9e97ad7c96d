//! The power fails at every disk call of every script.

use super::check::{Expected, check};
use super::say;
use super::script::{CALLS_MIN, Script};
use super::store::listing;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use vicinal_storage::{DiskCall, DiskImage, SimDisk, SimObjects, Survivors};

/// `make test` crashes at one in so many calls. It is prime, so it does not keep step with the calls
/// of a flush.
const SAMPLE_EVERY: usize = 13;

/// Where the harness found something.
#[derive(Debug)]
pub(crate) struct Caught {
    /// The disk call, from 1.
    pub(crate) at: usize,
    pub(crate) how: String,
}

/// The counts for one script.
#[derive(Debug, Default)]
pub(crate) struct Tally {
    /// Crash points times kinds of crashes.
    pub(crate) crashes: usize,
    /// Crashes that differ in disk contents or in acknowledged steps.
    pub(crate) different: usize,
}

/// The disk before a call, and the store at that moment.
pub(crate) struct Image {
    /// The call, from 1.
    pub(crate) at: u64,
    pub(crate) disk: DiskImage,
    objects: Option<SimObjects>,
}

/// Runs a script once, taking an image before each disk call.
pub(crate) fn record(script: &Script, disk: &SimDisk) -> Vec<Image> {
    let counter = Arc::new(AtomicU64::new(0));
    disk.record(Arc::clone(&counter));
    script.driver.store.iter().for_each(|store| store.record());
    let played = script.play(disk, &counter);
    if let Some(engine) = &played.engine {
        engine.close();
    }
    assert_eq!((played.failed, played.said), (None, vec![]), "{} runs cleanly", script.name);
    let (disks, stores) = (disk.take_images(), script.driver.store.as_ref().map(|it| it.images()));
    assert!(stores.as_ref().is_none_or(|stores| stores.len() == disks.len()), "one for each call");
    let mut stores = stores.into_iter().flatten();
    (1..).zip(disks).map(|(at, disk)| Image { at, disk, objects: stores.next() }).collect()
}

/// Crashes at every call of a recorded run in every way, until something is wrong.
pub(crate) fn crash_everywhere(
    script: &Script,
    images: &[Image],
    seeds: u64,
) -> Result<Tally, Caught> {
    let worlds = script.worlds();
    let mut seen = BTreeSet::new();
    let mut tally = Tally::default();
    for &Image { at, disk: ref image, ref objects } in images {
        let expected = Expected::at(script, &worlds, image.tag);
        let torn = (0..seeds).map(|seed| (Survivors::Torn, seed));
        let others = Survivors::ALL.into_iter().filter(|survivors| *survivors != Survivors::Torn);
        for (survivors, seed) in others.map(|survivors| (survivors, 0)).chain(torn) {
            let disk = image.disk(at << 8 | seed);
            disk.crash_leaving(survivors);
            tally.crashes += 1;
            if !seen.insert((disk.fingerprint(), objects.as_ref().map(listing), image.tag)) {
                continue;
            }
            tally.different += 1;
            if let Some((store, objects)) = script.driver.store.as_ref().zip(objects.as_ref()) {
                store.replace(objects.copy(at));
            }
            check(&disk, &expected).map_err(|error| Caught {
                at: usize::try_from(at).unwrap_or(usize::MAX),
                how: format!("{survivors:?} survived {image:?}: {error}"),
            })?;
        }
    }
    Ok(tally)
}

/// One in how many calls a sweep takes, and the first of them. The seed of the run chooses that.
/// A run with a share of the seeds takes the same share of the usual calls.
pub(crate) fn sample(usual: usize) -> (usize, usize) {
    let asked = |name| std::env::var(name).ok().and_then(|text| text.parse::<usize>().ok());
    let one_in = usize::try_from(vicinal_cluster_tests::seeds_one_in()).expect("a small number");
    let every = asked("VICINAL_CRASH_EVERY").unwrap_or(usual * one_in).max(1);
    (every, asked("PROPTEST_RNG_SEED").unwrap_or(0) % every)
}

/// Torn disks for each crash point.
pub(crate) fn seeds() -> u64 {
    let asked = std::env::var("VICINAL_CRASH_SEEDS").ok().and_then(|seeds| seeds.parse().ok());
    asked.unwrap_or(2)
}

/// Crashes a script at a sample of its calls, and summarises how many crashes were checked.
fn passes(script: &Script) -> String {
    let images = record(script, &SimDisk::new(1));
    assert!(images.len() as u64 >= CALLS_MIN, "{}: {} calls", script.name, images.len());
    let (every, first) = sample(SAMPLE_EVERY);
    let images = Vec::from_iter(images.into_iter().skip(first).step_by(every));
    let tally = crash_everywhere(script, &images, seeds())
        .unwrap_or_else(|caught| panic!("{}, call {}: {}", script.name, caught.at, caught.how));
    let (name, points) = (script.name, images.len());
    let Tally { crashes, different } = tally;
    format!("{name}: {points} crash points, {crashes} crashes, {different} different disks")
}

#[test]
fn a_crash_at_any_call_of_the_log_loses_nothing() {
    say(&passes(&Script::log()));
}

#[test]
fn a_crash_at_any_call_of_sealing_loses_nothing() {
    say(&passes(&Script::seal()));
}

#[test]
fn a_crash_at_any_call_of_indexing_loses_nothing() {
    say(&passes(&Script::index()));
}

#[test]
fn a_crash_at_any_call_of_merging_loses_nothing() {
    say(&passes(&Script::compaction()));
}

#[test]
fn a_crash_at_any_call_of_the_catalogue_loses_nothing() {
    say(&passes(&Script::catalogue()));
}

#[test]
fn a_crash_at_any_call_of_opening_loses_nothing() {
    say(&passes(&Script::recovery()));
}

#[test]
fn a_crash_at_any_call_with_request_ids_does_each_write_once() {
    say(&passes(&Script::requests()));
}

#[test]
fn a_crash_at_any_call_of_snapshots_loses_nothing() {
    say(&passes(&Script::snapshot()));
}

#[test]
fn a_crash_at_any_call_of_far_segments_loses_nothing() {
    say(&passes(&Script::far(1)));
}

#[test]
fn a_crash_at_any_call_of_history_loses_nothing() {
    say(&passes(&Script::history()));
}

#[test]
fn every_kind_of_disk_call_is_made_by_some_script() {
    let mut total = [0; DiskCall::ALL.len()];
    let scripts = Script::all();
    let columns: Vec<_> = scripts.iter().map(|script| script.word()).collect();
    say(&format!("{:<16}{:>11}", "disk call", columns.join("   ")));
    let disks = scripts.iter().map(|script| {
        let disk = SimDisk::new(1);
        drop(record(script, &disk));
        disk
    });
    let disks: Vec<_> = disks.collect();
    for (call, total) in DiskCall::ALL.into_iter().zip(&mut total) {
        let counts: Vec<_> = disks.iter().map(|disk| disk.calls_of(call)).collect();
        *total = counts.iter().sum();
        let cells = counts.iter().zip(&columns);
        let cells: String =
            cells.map(|(count, name)| format!("{count:>width$}", width = name.len() + 3)).collect();
        say(&format!("{:<12}{cells}{total:>8}", format!("{call:?}")));
    }
    for (call, total) in DiskCall::ALL.into_iter().zip(total) {
        assert!(total > 0, "no script makes the call {call:?}");
    }
}
