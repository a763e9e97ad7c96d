//! The readable part of a damaged log can be salvaged.

use crate::log_model::{DIR, Model, contents, entry, log_files, open, position};
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use vicinal_storage::{Disk, LogError, Salvage, SimDisk, VoteState};
use vicinal_types::GroupId;

const PURGED: GroupId = GroupId(1);
const KEPT: GroupId = GroupId(2);
const GONE: GroupId = GroupId(3);

/// A cleanly closed log of several files. One group is purged now and then, one never, and one was
/// dropped.
fn long_log() -> (SimDisk, Model) {
    let disk = SimDisk::new(0);
    let (mut log, _) = open(&disk).unwrap();
    log.set_vote(KEPT, VoteState { term: 1, vote: 1, commit: 0 }).unwrap();
    for index in 1..=60 {
        log.append(PURGED, &[entry(index, 1 + index / 20, 70)]).unwrap();
        if index % 3 == 0 {
            log.append(KEPT, &[entry(index / 3, 1, 20)]).unwrap();
        }
        if index < 50 {
            log.append(GONE, &[entry(index, 1, 5)]).unwrap();
        }
        log.sync().unwrap();
        if index % 16 == 0 {
            log.purge(PURGED, position(index - 5, 1 + (index - 5) / 20)).unwrap();
        }
    }
    log.forget(GONE).unwrap();
    log.sync().unwrap();
    let model = contents(&log).unwrap();
    log.close().unwrap();
    (disk, model)
}

/// Salvages the log and returns the entries reported as lost.
fn salvage(disk: &SimDisk, model: &Model) -> Result<BTreeMap<GroupId, Vec<u64>>, LogError> {
    let durable = model.iter().map(|(group, of)| (*group, of.purged)).collect();
    let shared: Arc<dyn Disk> = Arc::new(disk.clone());
    let salvage = Salvage::read(&shared, Path::new(DIR), &durable)?;
    let lost = salvage.lost();
    salvage.write(Path::new("given-up"))?;
    Ok(lost)
}

/// The model's entries that are now empty, or missing from the end of their group. Asserts that all
/// others are unchanged.
fn missing(disk: &SimDisk, model: &Model) -> BTreeMap<GroupId, Vec<u64>> {
    let found = contents(&open(disk).unwrap().0).unwrap();
    let mut missing: BTreeMap<_, Vec<u64>> = BTreeMap::new();
    for (group, before) in model {
        let after = &found[group];
        assert_eq!(after.purged, before.purged, "group {group}");
        for (at, entry) in before.entries.iter().enumerate() {
            match after.entries.get(at) {
                Some(now) if now == entry => {}
                Some(now) => {
                    assert!(now.index == entry.index && now.data.is_empty(), "{now:?}");
                    missing.entry(*group).or_default().push(entry.index);
                }
                None => missing.entry(*group).or_default().push(entry.index),
            }
        }
        let term = after.entries.last().map_or(0, |last| last.term);
        assert!(after.vote.unwrap().term >= term, "terms never go back");
    }
    missing
}

#[test]
fn a_flip_anywhere_costs_the_entry_that_it_hits_and_no_other() {
    let (whole, model) = long_log();
    assert!(log_files(&whole).len() >= 3);
    let (mut said, mut silent, mut free) = (0, 0, 0);
    for path in log_files(&whole) {
        let bytes = u64::try_from(whole.contents(&path).unwrap().len()).unwrap();
        for at in (0..bytes).step_by(3) {
            let disk = whole.fork(at);
            disk.flip(&path, at, 1 << (at % 8)).unwrap();
            if open(&disk.fork(0)).is_ok() {
                continue; // the end of the last file, which nothing proves
            }
            let lost = salvage(&disk, &model).unwrap();
            let missing = missing(&disk, &model);
            let context = format!("byte {at} of {}: {missing:?}", path.display());
            assert!(missing.values().map(Vec::len).sum::<usize>() <= 1, "{context}");
            if lost == missing {
                said += missing.len();
                free += usize::from(missing.is_empty());
            } else {
                // If the header of a group's last entry is damaged, that loss cannot be reported.
                assert!(lost.len() <= missing.len(), "{context}, said {lost:?}");
                silent += 1;
            }
        }
    }
    assert!(said > 100 && free > 50 && silent < said / 10, "{said}, {free}, {silent}");
}

#[test]
fn a_missing_file_costs_what_was_in_it() {
    let (whole, model) = long_log();
    let files = log_files(&whole);
    for path in &files[..files.len() - 1] {
        let disk = whole.fork(0);
        disk.remove(path).unwrap();
        open(&disk.fork(0)).unwrap_err();
        let lost = salvage(&disk, &model).unwrap();
        assert_eq!(lost, missing(&disk, &model), "{}", path.display());
        assert!(!lost.is_empty());
    }
}

#[test]
fn a_crash_on_the_way_leaves_a_log_that_can_be_salvaged_or_is_whole() {
    let (whole, model) = long_log();
    let path = log_files(&whole).remove(1);
    let damaged = |seed: u64, at: u64| {
        let disk = whole.fork(seed);
        disk.flip(&path, at, 1).unwrap();
        disk
    };
    let lost_at = |at: u64| salvage(&damaged(0, at), &model).unwrap();
    let at = (100..1_000).step_by(50).find(|at| !lost_at(*at).is_empty()).unwrap();
    let lost = lost_at(at);
    for n in 1.. {
        let disk = damaged(n, at);
        disk.crash_at(n);
        drop(salvage(&disk, &model));
        let went = disk.restart();
        if open(&disk.fork(0)).is_err() {
            salvage(&disk, &model).unwrap();
        }
        assert_eq!(missing(&disk, &model), lost, "crash at call {n}");
        if !went {
            assert!(n > 20, "{n} calls");
            break;
        }
    }
}
