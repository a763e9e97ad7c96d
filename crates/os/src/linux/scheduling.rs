//! Where the calling thread runs, and at which priority.

use rustix::process::{getpid, getpriority_process, setpriority_process};
use rustix::thread::{CpuSet, gettid, sched_getaffinity, sched_getcpu, sched_setaffinity};
use std::io;

/// Whether the system binds threads to cores at all.
pub const CAN_PIN: bool = true;

/// The core that the calling thread runs on, if the system tells it.
pub fn current_core() -> Option<usize> {
    Some(sched_getcpu())
}

/// The cores that the calling thread may run on.
///
/// # Errors
/// The system's error.
pub fn own_cores() -> io::Result<Vec<usize>> {
    let set = sched_getaffinity(None)?;
    Ok((0..CpuSet::MAX_CPU).filter(|&core| set.is_set(core)).collect())
}

/// Binds the calling thread to some cores.
///
/// # Errors
/// If it may use none of them.
pub fn bind(cores: &[usize]) -> io::Result<()> {
    let mut set = CpuSet::new();
    cores.iter().filter(|&&core| core < CpuSet::MAX_CPU).for_each(|&core| set.set(core));
    Ok(sched_setaffinity(None, &set)?)
}

/// Makes the calling thread that much nicer than the main thread, up to Linux's highest value.
///
/// Unlike POSIX, Linux keeps a nice value per thread. A fixed value would put builds before searches
/// in a process that was started nice.
///
/// # Errors
/// Some containers forbid it.
pub fn be_nice(nice: i32) -> io::Result<()> {
    Ok(setpriority_process(Some(gettid()), getpriority_process(Some(getpid()))? + nice)?)
}
