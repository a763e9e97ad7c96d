//! What the system has counted for this process: disk traffic, throttling, files and threads.
//!
//! A sandbox may hide these files. Their figures are then 0.

use rustix::process::{Resource, getrlimit};
use std::collections::BTreeMap;
use std::fs::{read_dir, read_to_string};
use std::time::Duration;

/// One thread.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Thread {
    /// The system's number for it.
    pub id: u32,
    /// Its name.
    pub name: String,
    /// The system's letter for its state.
    pub state: String,
    /// Its CPU time.
    pub cpu: Duration,
}

/// CPU time by pool. It keeps what threads had used when they were last seen, so it never falls.
#[derive(Default)]
pub struct PoolTimes {
    seen: BTreeMap<u32, Duration>,
    pools: BTreeMap<String, Duration>,
}

/// Bytes that were read from and written to disks.
pub fn disk_bytes() -> (u64, u64) {
    let text = read_to_string("/proc/self/io").unwrap_or_default();
    (field(&text, "read_bytes:").unwrap_or(0), field(&text, "write_bytes:").unwrap_or(0))
}

/// The time in which the control group has held threads back.
pub fn throttled() -> Duration {
    let of_group = |line: &str| {
        let mut parts = line.splitn(3, ':').skip(1);
        let (controllers, group) = (parts.next()?, parts.next()?);
        let has_cpu = controllers.is_empty() || controllers.split(',').any(|name| name == "cpu");
        // A container may see its group as the root.
        let read = |group| read_to_string(format!("/sys/fs/cgroup/{controllers}{group}/cpu.stat"));
        let text = has_cpu.then(|| read(group).or_else(|_| read("")))?.ok()?;
        let first_version = || field(&text, "throttled_time").map(Duration::from_nanos);
        field(&text, "throttled_usec").map(Duration::from_micros).or_else(first_version)
    };
    let groups = read_to_string("/proc/self/cgroup").unwrap_or_default();
    groups.lines().find_map(of_group).unwrap_or_default()
}

/// The files that are open, and those that may be.
pub fn open_files() -> Option<(u64, u64)> {
    Some((read_dir("/proc/self/fd").ok()?.count() as u64, getrlimit(Resource::Nofile).current?))
}

/// The threads that live now.
pub fn threads() -> Vec<Thread> {
    let entries = read_dir("/proc/self/task").into_iter().flatten().flatten();
    entries
        .filter_map(|entry| parse_thread(&read_to_string(entry.path().join("stat")).ok()?))
        .collect()
}

impl PoolTimes {
    /// Looks at the threads, and returns the time of each pool.
    pub fn update(&mut self) -> &BTreeMap<String, Duration> {
        let before = std::mem::take(&mut self.seen);
        for Thread { id, name, cpu, .. } in threads() {
            let pool = name.trim_end_matches(|it: char| it.is_ascii_digit() || it == '-');
            let used = cpu.saturating_sub(before.get(&id).copied().unwrap_or_default());
            *self.pools.entry(pool.to_owned()).or_default() += used;
            self.seen.insert(id, cpu);
        }
        &self.pools
    }
}

fn field(text: &str, key: &str) -> Option<u64> {
    text.lines().find_map(|line| line.strip_prefix(key)?.trim().parse().ok())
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
    fn a_thread_is_read_from_the_kernels_line() {
        let thread = parse_thread("7 (a (b) c) R 1 2 3 4 5 6 7 8 9 10 150 50 0 0").unwrap();
        assert_eq!((thread.id, &*thread.name, &*thread.state), (7, "a (b) c", "R"));
        assert_eq!(thread.cpu, Duration::from_secs(2));
        assert!(threads().iter().any(|thread| thread.state == "R"));
    }
}
