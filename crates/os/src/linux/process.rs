//! What `/proc` says about this process. A sandbox may hide its files.

use crate::figures::{Resident, Thread};
use rustix::process::{Resource, getrlimit};
use std::fs::{read_dir, read_to_string};
use std::io;
use std::path::PathBuf;
use std::time::Duration;

/// The resident memory.
///
/// # Errors
/// If the system does not tell it.
pub fn resident() -> io::Result<Resident> {
    resident_at("/proc/self/status")
}

/// The resident memory of a child process.
///
/// # Errors
/// If the system does not tell it, or the process has ended.
pub fn resident_of(process_id: u32) -> io::Result<Resident> {
    resident_at(&format!("/proc/{process_id}/status"))
}

/// A path that starts this same program, also after an upgrade has replaced its file.
///
/// # Errors
/// If the system does not tell it.
pub fn own_program() -> io::Result<PathBuf> {
    let path = std::env::current_exe()?;
    // The path of a replaced file ends in " (deleted)".
    Ok(if path.exists() { path } else { "/proc/self/exe".into() })
}

fn resident_at(path: &str) -> io::Result<Resident> {
    let text = read_to_string(path)
        .map_err(|error| io::Error::new(error.kind(), format!("{path}: {error}")))?;
    let bytes =
        |key| bytes(&text, key).ok_or_else(|| io::Error::other(format!("{path} has no `{key}`")));
    Ok(Resident { anonymous_bytes: bytes("RssAnon:")?, mapped_bytes: bytes("RssFile:")? })
}

/// Anonymous memory in large pages. To count it, the kernel walks all page tables.
pub fn large_page_bytes() -> Option<u64> {
    bytes(&read_to_string("/proc/self/smaps_rollup").ok()?, "AnonHugePages:")
}

/// Bytes that were read from and written to disks.
pub fn disk_bytes() -> (u64, u64) {
    let text = read_to_string("/proc/self/io").unwrap_or_default();
    (field(&text, "read_bytes:").unwrap_or(0), field(&text, "write_bytes:").unwrap_or(0))
}

/// The files that are open.
pub fn open_file_count() -> Option<u64> {
    Some(read_dir("/proc/self/fd").ok()?.count() as u64)
}

/// How far the process may raise its limit of open files. `None` means no bound.
pub fn open_files_max() -> Option<u64> {
    getrlimit(Resource::Nofile).maximum
}

/// The threads that live now.
pub fn threads() -> Vec<Thread> {
    let entries = read_dir("/proc/self/task").into_iter().flatten().flatten();
    entries
        .filter_map(|entry| parse_thread(&read_to_string(entry.path().join("stat")).ok()?))
        .collect()
}

/// The number after `key`, which begins a line.
pub(super) fn field(text: &str, key: &str) -> Option<u64> {
    text.lines().find_map(|line| line.strip_prefix(key)?.split_whitespace().next()?.parse().ok())
}

/// Reads a line like `RssAnon:      1024 kB`.
fn bytes(text: &str, key: &str) -> Option<u64> {
    Some(field(text, key)? * 1024)
}

/// Reads a line of `stat`. The name may hold spaces and parentheses.
fn parse_thread(stat: &str) -> Option<Thread> {
    let (id, rest) = stat.split_once(" (")?;
    let (name, rest) = rest.rsplit_once(") ")?;
    let fields: Vec<_> = rest.split(' ').collect();
    let ticks = |at: usize| fields.get(at)?.parse::<u64>().ok();
    let us = (ticks(11)? + ticks(12)?) * 1_000_000 / rustix::param::clock_ticks_per_second();
    let (name, state) = (name.to_owned(), (*fields.first()?).to_owned());
    Some(Thread { id: id.parse().ok()?, name, state, cpu: Duration::from_micros(us) })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn memory_is_read_from_the_kernels_words() {
        let text = "VmRSS:\t    9000 kB\nRssAnon:\t    12 kB\nRssFile:\tmany\n";
        let read = ["RssAnon:", "RssFile:", "RssShmem:"].map(|key| bytes(text, key));
        assert_eq!(read, [Some(12 * 1024), None, None]);
    }

    #[test]
    fn a_thread_is_read_from_the_kernels_line() {
        let thread = parse_thread("7 (a (b) c) R 1 2 3 4 5 6 7 8 9 10 150 50 0 0").unwrap();
        assert_eq!((thread.id, &*thread.name, &*thread.state), (7, "a (b) c", "R"));
        assert_eq!(thread.cpu, Duration::from_secs(2));
        assert!(threads().iter().any(|thread| thread.state == "R"));
    }
}
