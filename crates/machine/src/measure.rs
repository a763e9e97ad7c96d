//! Measuring this machine.
//!
//! The fastest repetition of a measurement counts, because other load can only slow code down.
//! Waits for disk pages and sleeping threads have no such floor, so their median counts.

mod disk;
mod hand_off;
mod kernels;
mod memory;
mod sample;

use crate::{Machine, Measured};
use rustix::time::{ClockId, clock_gettime};
use sample::{Watch, middle};
use std::path::Path;
use std::sync::Arc;
use vicinal_exec::Pools;
use vicinal_planner::{Gpu, MachineProfile};
use vicinal_storage::Disk;
use vicinal_types::{Cancel, Clock, Stopped};

/// A measurement whose spread exceeds this fraction of its fastest repetition gets a note.
const NOTED_SPREAD: f64 = 0.5;

/// A clock stands still if it shows nothing of so much CPU time. Coarse clocks tick every 10 ms.
const UNSEEN_NANOS_MAX: f64 = 50e6;

/// The resources to measure.
pub struct Setup<'a> {
    /// Where pages are read from.
    pub disk: &'a dyn Disk,
    /// A directory on the disk, in which a file is created and removed.
    pub directory: &'a Path,
    /// The clock used for timing.
    pub clock: Arc<dyn Clock>,
    /// The threads that tasks are given to.
    pub pools: &'a Pools,
}

/// Why there are no figures.
#[derive(Debug, thiserror::Error)]
pub enum MeasureError {
    /// The caller no longer waits for the figures.
    #[error("measuring the machine was stopped: {0}")]
    Stopped(#[from] Stopped),
    /// The clock does not move, or moves back.
    #[error("the clock stands still: {what} took no time")]
    Clock {
        /// The measurement that failed.
        what: &'static str,
    },
}

/// Measures the machine. Runs on the calling thread, apart from the tasks given to the pools.
///
/// It takes about a second of one core, 8 MiB of disk and [`working_bytes`] of memory. That is four
/// times the last-level cache, 64 to 256 MiB, and at most an eighth of the process's limit. If the
/// disk or the system prevents measuring pages, a note says so and the times of a typical disk are
/// used.
///
/// # Errors
/// [`MeasureError`]; then there are no figures.
pub fn measure(setup: &Setup<'_>, cancel: &Cancel) -> Result<Measured, MeasureError> {
    let machine = Machine::detect();
    let watch = Watch { clock: &*setup.clock, cancel };
    check_clock(&watch)?;
    let started = setup.clock.now();
    let (mut spreads, mut notes) = (Vec::new(), Vec::new());
    let computed_before = computed_nanos();
    let kernels = kernels::measure(&watch, &mut spreads)?;
    // A repetition is far shorter than a time slice, so most of them miss that the core is shared.
    let waited = watch.nanos_since(started) / (computed_nanos() - computed_before).max(1.0) - 1.0;
    let memory = memory::measure(&watch, memory_len(&machine), setup.pools, &mut spreads)?;
    let disk = disk::measure(&watch, setup.disk, setup.directory, &mut notes)?;
    let hand_off_nanos = hand_off::measure(&watch, &setup.clock, setup.pools)?;
    for (what, spread) in &spreads {
        if *spread > NOTED_SPREAD {
            let percent = spread * 100.0;
            notes.push(format!(
                "{what}: the middle repetition took {percent:.0} % longer than the fastest"
            ));
        }
    }
    let mut spreads: Vec<_> = spreads.into_iter().map(|(_, spread)| spread).collect();
    let took = setup.clock.now().saturating_duration_since(started);
    let profile = MachineProfile { kernels, memory, disk, hand_off_nanos, gpu: Gpu::None };
    if !profile.is_sound() {
        return Err(MeasureError::Clock { what: "some measurement" });
    }
    Ok(Measured {
        machine,
        unix_micros: setup.clock.unix_micros(),
        took_millis: u64::try_from(took.as_millis()).unwrap_or(u64::MAX),
        spread: middle(&mut spreads).max(waited),
        notes,
        profile,
    })
}

/// Bytes of memory that [`measure`] uses, enough for most of them to be outside the caches.
pub fn working_bytes(machine: &Machine) -> u64 {
    const MIB: u64 = 1024 * 1024;
    let wanted = machine.last_cache_bytes.saturating_mul(4).clamp(64 * MIB, 256 * MIB);
    wanted.min((vicinal_exec::memory_limit() / 8).max(MIB))
}

/// Waits until the clock moves. If it never did, each measurement would be repeated thousands of
/// times before it gave up.
fn check_clock(watch: &Watch<'_>) -> Result<(), MeasureError> {
    let started = watch.clock.now();
    let computed_before = computed_nanos();
    while watch.nanos_since(started) == 0.0 {
        watch.cancel.check()?;
        if computed_nanos() - computed_before > UNSEEN_NANOS_MAX {
            return Err(MeasureError::Clock { what: "a busy wait" });
        }
    }
    Ok(())
}

/// The CPU time of this thread.
fn computed_nanos() -> f64 {
    let time = clock_gettime(ClockId::ThreadCPUTime);
    time.tv_sec as f64 * 1e9 + time.tv_nsec as f64
}

fn memory_len(machine: &Machine) -> usize {
    usize::try_from(working_bytes(machine)).unwrap_or(usize::MAX)
}

#[cfg(test)]
mod tests;
