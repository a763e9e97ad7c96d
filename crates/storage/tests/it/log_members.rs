//! The members of groups in the log.

use crate::golden::check_golden;
use crate::log_model::{DIR, entry, log_files, open, position};
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use vicinal_storage::{Disk, Log, Member, Members, Membership, Salvage, SimDisk};
use vicinal_types::{GroupId, NodeId, ReplicaId};

const SHARED: GroupId = GroupId(1);
const ALONE: GroupId = GroupId(2);

/// The offset of the features that a reader must have, in a file's header.
const FEATURES: usize = 24;

fn membership(own: u64, index: u64) -> Membership {
    let member = |number| Member { replica: ReplicaId(number), node: NodeId(10 + number) };
    let members = Members {
        index,
        replica_max: ReplicaId(5),
        voters: vec![member(1), member(2), member(4)],
        outgoing: vec![member(1), member(2), member(3)],
        learners: vec![member(5)],
    };
    Membership { own: ReplicaId(own), members }
}

fn features(disk: &SimDisk) -> Vec<u8> {
    log_files(disk).iter().map(|path| disk.contents(path).unwrap()[FEATURES]).collect()
}

/// Writes and purges so much that all earlier files go.
fn churn(log: &mut Log) {
    let first = log.last_index(ALONE) + 1;
    (first..first + 40).for_each(|index| log.append(ALONE, &[entry(index, 1, 100)]).unwrap());
    log.purge(ALONE, position(first + 39, 1)).unwrap();
    log.sync().unwrap();
}

#[test]
fn only_a_log_with_members_needs_the_feature_and_its_bytes_stay() {
    let disk = SimDisk::new(0);
    let (mut log, _) = open(&disk).unwrap();
    log.append(SHARED, &[entry(1, 1, 10)]).unwrap();
    log.sync().unwrap();
    assert_eq!((features(&disk), log.membership(SHARED)), (vec![0], None));

    log.adopt(SHARED, position(9, 2), membership(4, 7)).unwrap();
    log.sync().unwrap();
    assert_eq!(features(&disk), [0, 1]);
    check_golden("log-members-v1.bin", &disk.contents(&log_files(&disk)[1]).unwrap());
}

#[test]
fn members_outlive_their_files_restarts_and_a_salvage() {
    let disk = SimDisk::new(0);
    let (mut log, _) = open(&disk).unwrap();
    log.set_membership(SHARED, membership(1, 7)).unwrap();
    for _ in 0..3 {
        let before = log_files(&disk);
        churn(&mut log);
        assert!(log_files(&disk).iter().all(|file| !before.contains(file)));
        disk.crash();
        log = open(&disk).unwrap().0;
        assert_eq!(
            (log.membership(SHARED), log.membership(ALONE)),
            (Some(&membership(1, 7)), None)
        );
    }
    drop(log);
    let shared: Arc<dyn Disk> = Arc::new(disk.clone());
    let salvage = Salvage::read(&shared, Path::new(DIR), &BTreeMap::new()).unwrap();
    salvage.write(Path::new("given-up")).unwrap();
    assert_eq!(open(&disk).unwrap().0.membership(SHARED), Some(&membership(1, 7)));
    assert!(features(&disk).iter().all(|features| *features == 1));
}

#[test]
fn a_crash_keeps_a_seeds_position_and_members_together_and_no_old_tail() {
    let (mut kept, mut lost) = (0, 0);
    for seed in 0..200 {
        let disk = SimDisk::new(seed);
        let (mut log, _) = open(&disk).unwrap();
        log.set_membership(SHARED, membership(1, 0)).unwrap();
        (1..=seed % 12 + 6).for_each(|index| log.append(SHARED, &[entry(index, 1, 30)]).unwrap());
        log.sync().unwrap();
        disk.crash_at(1 + seed % 5);
        drop(log.adopt(SHARED, position(4, 2), membership(1, 3)).and_then(|()| log.sync()));
        disk.crash();

        let (log, _) = open(&disk).unwrap();
        let found = (log.membership(SHARED).unwrap(), log.purged(SHARED), log.last_index(SHARED));
        if found.1.index == 0 {
            assert_eq!(found, (&membership(1, 0), position(0, 0), seed % 12 + 6));
            lost += 1;
        } else {
            assert_eq!(found, (&membership(1, 3), position(4, 2), 4));
            kept += 1;
        }
    }
    assert!(kept > 10 && lost > 10, "{kept} kept, {lost} lost");
}

#[test]
fn a_forgotten_group_returns_as_another_replica() {
    let disk = SimDisk::new(0);
    let (mut log, _) = open(&disk).unwrap();
    log.adopt(SHARED, position(90, 3), membership(1, 7)).unwrap();
    log.append(SHARED, &[entry(91, 3, 10)]).unwrap();
    log.forget(SHARED).unwrap();
    assert_eq!(log.membership(SHARED), None);
    log.adopt(SHARED, position(20, 2), membership(5, 8)).unwrap();
    log.append(SHARED, &[entry(21, 2, 10)]).unwrap();
    log.sync().unwrap();
    disk.crash();

    let (log, _) = open(&disk).unwrap();
    assert_eq!(log.membership(SHARED), Some(&membership(5, 8)));
    assert_eq!((log.purged(SHARED), log.last_index(SHARED)), (position(20, 2), 21));
}
