//! The chain of the audit log under edits, rotation and crashes.

#![expect(clippy::unwrap_used, reason = "a failure in a helper is a failure of its test")]

use std::path::{Path, PathBuf};
use std::sync::Arc;
use vicinal_access::{AuditEntry, AuditLog, AuditOptions, AuditReport, verify_audit};
use vicinal_storage::{Disk as _, SimDisk, read_file, replace_file};

const FOLDER: &str = "audit";
const DAY_US: u64 = 86_400_000_000;

fn open(disk: &Arc<SimDisk>) -> AuditLog {
    let options = AuditOptions {
        disk: disk.clone(),
        directory: FOLDER.into(),
        file_bytes: 2_000,
        files_max: 3,
    };
    AuditLog::open(options, 0).expect("the log opens")
}

fn entry(day: u64) -> AuditEntry {
    AuditEntry { time_us: day * DAY_US, action: "Rows.Get", outcome: "OK", ..AuditEntry::default() }
}

fn append(disk: &Arc<SimDisk>, days: &[u64]) {
    let mut log = open(disk);
    days.iter().for_each(|day| log.append(&entry(*day)).unwrap());
    log.sync().unwrap();
}

/// Three files of three lines, and their paths followed by that of `HEAD`.
fn written() -> (Arc<SimDisk>, Vec<PathBuf>) {
    let disk = Arc::new(SimDisk::new(1));
    append(&disk, &[0, 0, 0, 1, 1, 1, 2, 2, 2]);
    let mut names = disk.list(Path::new(FOLDER)).unwrap();
    names.sort();
    (disk, names.iter().map(|name| Path::new(FOLDER).join(name)).collect())
}

fn verify(disk: &SimDisk, anchor: Option<&str>) -> AuditReport {
    verify_audit(disk, Path::new(FOLDER), anchor, &mut |_| {}).unwrap()
}

#[test]
fn the_first_line_is_as_in_version_0_5() {
    let (disk, paths) = written();
    assert!(paths[0].ends_with("000000000001-1970-01-01.jsonl"));
    let text = String::from_utf8(read_file(&*disk, &paths[0]).unwrap()).unwrap();
    assert_eq!(
        text.lines().next(),
        Some(
            r#"{"number":1,"time":"1970-01-01T00:00:00Z","action":"Rows.Get","outcome":"OK","previous":"","hash":"803a02f388dce94c65b891b0d61c8afcf7e1e79a25433d804b5b366f08a5dff3"}"#
        )
    );
}

#[test]
fn every_changed_byte_and_every_cut_is_found_also_after_a_restart() {
    let check = |disk: Arc<SimDisk>, case: String| {
        assert!(!verify(&disk, None).problems.is_empty(), "{case}");
        append(&disk, &[2]);
        assert!(!verify(&disk, None).problems.is_empty(), "{case}, restarted");
    };
    let (whole, paths) = written();
    assert_eq!(verify(&whole, None).problems, [""; 0]);
    for path in &paths[..3] {
        let bytes = read_file(&*whole, path).unwrap();
        for at in 0..bytes.len() {
            let mut flipped = bytes.clone();
            flipped[at] ^= 1;
            for changed in [&flipped, &bytes[..at], &bytes[at + 1..]] {
                let disk = written().0;
                replace_file(&*disk, path, changed).unwrap();
                check(disk, format!("{} at {at}", path.display()));
            }
        }
    }
    for path in &paths {
        let disk = written().0;
        disk.remove(path).unwrap();
        check(disk, format!("without {}", path.display()));
    }
}

#[test]
fn old_files_go_without_an_alarm_and_an_anchor_must_be_there() {
    let disk = written().0;
    let anchor = verify(&disk, None).last_hash;
    append(&disk, &[3]);
    let report = verify(&disk, Some(&anchor));
    assert_eq!((report.files, report.lines, report.problems), (3, 7, vec![]));
    append(&disk, &[3; 40]);
    assert_eq!(verify(&disk, None).problems, [""; 0]);
    assert!(verify(&disk, Some(&anchor)).problems[0].contains("no line has the hash"));
}

#[test]
fn a_crash_keeps_synced_lines_and_raises_no_alarm() {
    for seed in 0..300 {
        let disk = Arc::new(SimDisk::new(seed));
        append(&disk, &vec![0; usize::try_from(seed % 3).unwrap()]);
        let mut log = open(&disk);
        (0..seed % 14).for_each(|_| log.append(&entry(0)).unwrap());
        disk.crash();
        append(&disk, &[0]);
        let report = verify(&disk, None);
        assert!(report.problems.is_empty() && report.lines > seed % 3, "seed {seed}: {report:?}");
    }
}
