//! Finds lines of the audit log that were changed, moved or cut.

use super::format::{self, FileName, HEAD_LOST, Head, Link};
use serde::Serialize;
use std::io;
use std::path::Path;
use vicinal_storage::Disk;

/// The result of a verification.
#[derive(Debug, Default, Serialize)]
pub struct AuditReport {
    /// Files read.
    pub files: usize,
    /// Lines that match their own hashes.
    pub lines: u64,
    /// The hash of the last of them.
    pub last_hash: String,
    /// One sentence for each finding. Empty if the log is intact.
    pub problems: Vec<String>,
}

/// Follows the chain through all files. A server may append meanwhile.
///
/// Anybody who can write the files can also compute a whole new chain. `anchor` detects that:
/// it is a hash from an earlier report, kept elsewhere, which must still be in the chain.
///
/// # Errors
/// Those of the disk.
pub fn verify_audit(
    disk: &dyn Disk,
    directory: &Path,
    mut anchor: Option<&str>,
    progress: &mut dyn FnMut(&AuditReport),
) -> io::Result<AuditReport> {
    let head = Head::read(disk, directory)?;
    let mut report = AuditReport::default();
    let first = head.as_ref().map_or(1, |head| head.first);
    let (mut next, mut is_after_damage) = (first, false);
    for name in FileName::list(disk, directory)?.iter().filter(|name| name.first >= first) {
        let name = name.text();
        for (place, line) in (1_u64..).zip(format::lines(&disk.map(&directory.join(&name))?)) {
            let link = Link::decode(line);
            let problem = match &link {
                // A damaged stretch is reported once.
                _ if is_after_damage => None,
                None => Some("the line was changed".to_owned()),
                Some(link) => break_before(link, next, &report.last_hash),
            };
            let problem = problem.or_else(|| against_head(link.as_ref()?, head.as_ref()?));
            report.problems.extend(problem.map(|text| format!("{name}, line {place}: {text}")));
            is_after_damage = link.is_none();
            next = link.as_ref().map_or(next, |link| link.number).saturating_add(1);
            let Some(link) = link else { continue };
            anchor = anchor.filter(|anchor| *anchor != link.hash);
            report.lines += 1;
            report.last_hash = link.hash;
        }
        report.files += 1;
        progress(&report);
    }
    report.problems.extend(match head {
        None => Some("the file HEAD is missing or damaged, so the end may be cut".to_owned()),
        Some(Head { last, .. }) => {
            (next <= last).then(|| format!("entries {next} to {last} are missing at the end"))
        }
    });
    report.problems.extend(anchor.map(|anchor| {
        format!("no line has the hash {anchor}: the log was rewritten, or that line has aged out")
    }));
    Ok(report)
}

fn break_before(link: &Link, expected: u64, last_hash: &str) -> Option<String> {
    if link.number > expected {
        return Some(format!("entries {expected} to {} are missing before it", link.number - 1));
    }
    let follows = link.number == expected && (last_hash.is_empty() || link.previous == last_hash);
    (!follows).then(|| "it does not follow the line before it".to_owned())
}

fn against_head(link: &Link, head: &Head) -> Option<String> {
    if link.action == HEAD_LOST {
        return Some("the file HEAD was lost here, so lines before may be cut".to_owned());
    }
    (link.number == head.last && link.hash != head.hash)
        .then(|| "it is not the line that the file HEAD names".to_owned())
}
