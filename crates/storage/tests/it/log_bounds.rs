//! The log's size stays bounded while it is purged.

use crate::log_model::{contents, entry, log_files, open_with, position};
use vicinal_storage::{LogEntry, LogOptions, SimDisk};
use vicinal_types::GroupId;

const MIB: u64 = 1024 * 1024;

fn batch(first: u64, count: u64) -> Vec<LogEntry> {
    (first..first + count).map(|index| entry(index, 1, 8)).collect()
}

#[test]
fn five_million_entries_in_three_groups_fit_into_a_few_files() {
    let disk = SimDisk::new(1);
    let file_bytes = 4 * MIB;
    let options = LogOptions { file_bytes, cache_bytes: 1 << 20, ..LogOptions::default() };
    let (mut log, _) = open_with(&disk, options.clone()).unwrap();
    let (catalogue, busy, slow) = (GroupId(0), GroupId(1), GroupId(2));
    // The catalogue is written first and never purged, yet it must not pin the first file.
    log.append(catalogue, &batch(1, 100)).unwrap();
    let (mut appended, mut bytes_max, mut used_max) = (100, 0, 0);
    let (mut busy_last, mut slow_last) = (0, 0);
    for round in 0..1_000_u64 {
        log.append(busy, &batch(busy_last + 1, 4_900)).unwrap();
        busy_last += 4_900;
        log.append(slow, &batch(slow_last + 1, 100)).unwrap();
        slow_last += 100;
        appended += 5_000;
        log.sync().unwrap();
        if round % 10 == 9 {
            log.purge(busy, position(busy_last - 2_000, 1)).unwrap();
        }
        if round % 100 == 99 {
            log.purge(slow, position(slow_last, 1)).unwrap();
        }
        bytes_max = bytes_max.max(log.stats().bytes);
        if round % 50 == 0 {
            used_max = used_max.max(disk.used_bytes());
        }
    }
    assert!(appended >= 5_000_000);
    let stats = log.stats();
    assert!(bytes_max <= 6 * file_bytes, "{bytes_max} bytes at most");
    assert!(used_max <= bytes_max, "what the log says is what the disk has");
    assert!(stats.moved_entries >= 100, "the catalogue moved on: {stats:?}");
    assert!(stats.freed_bytes > 200 * MIB, "{stats:?}");
    assert!(stats.index_bytes < 4 << 20, "{stats:?}");
    log.sync().unwrap();
    let before = contents(&log).unwrap();
    drop(log);
    disk.crash();
    let (log, report) = open_with(&disk, options).unwrap();
    assert_eq!(report.torn, None);
    assert!(contents(&log).unwrap() == before, "a crash changes nothing that was synced");
    assert_eq!(before[&catalogue].entries.len(), 100);
}

#[test]
fn group_too_big_to_move_pins_its_files_until_it_is_purged() {
    let disk = SimDisk::new(1);
    let options = LogOptions { file_bytes: MIB, cache_bytes: 0, ..LogOptions::default() };
    let (mut log, _) = open_with(&disk, options).unwrap();
    let (big, busy) = (GroupId(1), GroupId(2));
    log.append(big, &[entry(1, 1, 500_000)]).unwrap();
    for index in 1..=100 {
        log.append(busy, &[entry(index, 1, 100_000)]).unwrap();
        log.sync().unwrap();
        log.purge(busy, position(index, 1)).unwrap();
    }
    assert_eq!(log.stats().moved_entries, 0);
    assert!(log.stats().files > 8);
    let freed = log.purge(big, position(1, 1)).unwrap();
    assert!(freed > 8 * MIB);
    assert_eq!(log.stats().files, 1);
}

#[test]
fn group_that_is_never_purged_moves_on_whatever_its_size() {
    let disk = SimDisk::new(1);
    let options = LogOptions { file_bytes: MIB, cache_bytes: 0, ..LogOptions::default() };
    let (mut log, _) = open_with(&disk, options.clone()).unwrap();
    let (big, busy) = (GroupId(1), GroupId(2));
    // The big group fills three files, with an entry of the busy group after each of its own.
    let mut moves = 0;
    for index in 1..=200 {
        if index <= 30 {
            log.append(big, &[entry(index, 1, 100_000)]).unwrap();
        }
        log.append(busy, &[entry(index, 1, 100_000)]).unwrap();
        log.sync().unwrap();
        log.purge(busy, position(index, 1)).unwrap();
        let before = log.stats();
        assert_eq!(before.oldest, Some(big));
        let freed = log.shorten(&[big, GroupId(7)]).unwrap();
        let copied = log.stats().moved_entries - before.moved_entries;
        assert!(copied * 100_000 <= freed, "{copied} entries for {freed} bytes");
        moves += u64::from(copied > 0);
    }
    let stats = log.stats();
    assert!(moves > 2 && stats.bytes <= 8 * MIB, "{moves} times: {stats:?}");
    log.sync().unwrap();
    let before = contents(&log).unwrap();
    assert_eq!(before[&big].entries.len(), 30);
    drop(log);
    disk.crash();
    assert!(contents(&open_with(&disk, options).unwrap().0).unwrap() == before);
}

#[test]
fn group_that_cannot_be_read_stays_where_it_is_and_stops_nobody() {
    let options = LogOptions { file_bytes: MIB, cache_bytes: 0, ..LogOptions::default() };
    let (damaged, busy, whole) = (GroupId(1), GroupId(2), GroupId(3));
    // Every purge would move the small entry. The large one moves only when the log is too long.
    for bytes in [1_000, 500_000] {
        let disk = SimDisk::new(1);
        let (mut log, _) = open_with(&disk, options.clone()).unwrap();
        log.append(damaged, &[entry(1, 1, bytes)]).unwrap();
        log.append(whole, &[entry(1, 1, 500_000)]).unwrap();
        log.sync().unwrap();
        disk.flip(&log_files(&disk)[0], 500, 1).unwrap();
        for index in 1..=50 {
            log.append(busy, &[entry(index, 1, 100_000)]).unwrap();
            log.sync().unwrap();
            log.purge(busy, position(index, 1)).unwrap();
        }
        let moved = log.stats().moved_entries;
        for _ in 0..3 {
            log.shorten(&[damaged, whole]).unwrap();
        }
        assert!(log.stats().moved_entries <= moved + 1, "others are not moved for nothing");
        assert_eq!(log.stuck().keys().collect::<Vec<_>>(), [&damaged]);
        assert_eq!(log.stats().oldest, Some(damaged));
        log.append(busy, &[entry(51, 1, 100_000)]).unwrap();
        log.sync().unwrap();
    }
}
