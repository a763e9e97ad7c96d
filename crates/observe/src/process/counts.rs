//! What the system has counted for this process: open files, and the time of pools.

use rustix::process::{Resource, getrlimit};
use std::collections::BTreeMap;
use std::time::Duration;
use vicinal_os::{Thread, open_file_count, threads};

/// CPU time by pool. It keeps what threads had used when they were last seen, so it never falls.
#[derive(Default)]
pub struct PoolTimes {
    seen: BTreeMap<u32, Duration>,
    pools: BTreeMap<String, Duration>,
}

/// The files that are open, and those that may be.
pub fn open_files() -> Option<(u64, u64)> {
    Some((open_file_count()?, getrlimit(Resource::Nofile).current?))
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
