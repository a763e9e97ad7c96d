//! Samples allocations with jemalloc's profiler: one for every 512 KiB, on average.

use super::{Caller, Samples};
use jemalloc_pprof::{JemallocProfCtl, PROF_CTL};
use std::io::BufReader;
use std::sync::LazyLock;
use std::time::Duration;
use tokio::sync::MutexGuard;
use vicinal_types::{Error, Result};

/// The beginnings of the names through which a stack enters the allocator.
const ALLOCATOR: [&str; 4] = ["__rustc::__rust_", "<tikv_jemallocator::", "_rjem_", "imalloc"];

/// Whether the process was started with `prof_active:true`.
pub(in crate::profile) fn samples_heap_from_start() -> bool {
    // Every profile asks before it takes the lock, so the first look finds it free.
    static FROM_START: LazyLock<bool> = LazyLock::new(|| {
        PROF_CTL.as_ref().is_some_and(|control| control.try_lock().is_ok_and(|it| it.activated()))
    });
    *FROM_START
}

/// What is allocated within this time, and still in use at its end.
pub(super) fn sample(duration: Duration, caller: &Caller) -> Result<Samples> {
    control()?.activate().map_err(failed)?;
    let samples = caller.stays_for(duration).and_then(|()| in_use());
    // This also forgets the samples, so that the next profile begins empty.
    control()?.deactivate().map_err(failed)?;
    samples
}

/// The sampled allocations that are still in use.
pub(super) fn in_use() -> Result<Samples> {
    let dump = control()?.dump().map_err(failed)?;
    let profile = pprof_util::parse_jeheap(BufReader::new(dump), None).map_err(failed)?;
    let mut samples = Samples::new();
    // A stack whose memory is all freed has no number as its weight.
    for (stack, _) in profile.iter().filter(|(stack, _)| stack.weight >= 1.0) {
        let calls = stack.addrs.iter().filter_map(|address| (*address as u64).checked_sub(1));
        #[expect(clippy::cast_possible_truncation, reason = "an estimate of bytes in memory")]
        let bytes = stack.weight as u64;
        *samples.entry((String::new(), calls.collect())).or_default() += bytes;
    }
    Ok(samples)
}

/// Removes the allocator's own functions, in which every stack ends.
pub(super) fn drop_allocator(stack: &mut Vec<&str>) {
    let is_allocator = |name: &&str| ALLOCATOR.iter().any(|start| name.starts_with(start));
    if let Some(entry) = stack.iter().position(is_allocator) {
        stack.truncate(entry.max(1));
    }
}

fn control() -> Result<MutexGuard<'static, JemallocProfCtl>> {
    PROF_CTL.as_ref().map(|control| control.blocking_lock()).ok_or_else(|| {
        Error::unavailable(
            "the allocator was started without its profiler; start the server with _RJEM_MALLOC_CONF=prof:true,prof_active:false",
        )
    })
}

fn failed(error: impl std::fmt::Display) -> Error {
    Error::unavailable(format!("the profiler of the heap failed: {error}"))
}
