//! Samples allocations with jemalloc's profiler: one for every 512 KiB, on average.
//!
//! The caller holds the profilers' turn, so only one thread at a time uses the controls.

mod dump;

use super::{Caller, Samples};
use std::fs::File;
use std::os::fd::AsRawFd as _;
use std::sync::OnceLock;
use std::time::Duration;
use tikv_jemalloc_ctl::{Access as _, AsName as _, raw};
use vicinal_types::{Error, Result};

/// The beginnings of the names through which a stack enters the allocator.
const ALLOCATOR: [&str; 4] = ["__rustc::__rust_", "<tikv_jemallocator::", "_rjem_", "imalloc"];

/// The file that takes every dump. It has no name in a folder, so no end of the process leaves it
/// behind. It stays open because jemalloc's safe interface wants a path that lives for ever.
struct DumpFile {
    file: File,
    /// Its path in `/proc`, with a zero at the end.
    c_path: String,
}

/// Whether the process was started with `prof_active:true`.
pub(in crate::profile) fn samples_heap_from_start() -> bool {
    check_profiler().is_ok() && b"opt.prof_active\0".name().read() == Ok(true)
}

/// What is allocated within this time, and still in use at its end.
pub(super) fn sample(duration: Duration, caller: &Caller) -> Result<Samples> {
    check_profiler()?;
    let active = b"prof.active\0".name();
    active.write(true).map_err(failed)?;
    let samples = caller.stays_for(duration).and_then(|()| in_use());
    active.write(false).map_err(failed)?;
    // This forgets the samples, so that the next profile begins empty.
    let rate_bits: usize = b"prof.lg_sample\0".name().read().map_err(failed)?;
    b"prof.reset\0".name().write(rate_bits).map_err(failed)?;
    samples
}

/// The sampled allocations that are still in use.
pub(super) fn in_use() -> Result<Samples> {
    let DumpFile { file, c_path } = dump_file()?;
    raw::write_str(b"prof.dump\0", c_path.as_bytes()).map_err(failed)?;
    let text = std::fs::read_to_string(c_path.trim_end_matches('\0')).map_err(failed)?;
    file.set_len(0).map_err(failed)?;
    dump::parse(&text).ok_or_else(|| failed("its dump cannot be read"))
}

/// Removes the allocator's own functions, in which every stack ends.
pub(super) fn drop_allocator(stack: &mut Vec<&str>) {
    let is_allocator = |name: &&str| ALLOCATOR.iter().any(|start| name.starts_with(start));
    if let Some(entry) = stack.iter().position(is_allocator) {
        stack.truncate(entry.max(1));
    }
}

fn dump_file() -> Result<&'static DumpFile> {
    static OPEN: OnceLock<DumpFile> = OnceLock::new();
    if let Some(open) = OPEN.get() {
        return Ok(open);
    }
    let file = tempfile::tempfile().map_err(failed)?;
    let c_path = format!("/proc/self/fd/{}\0", file.as_raw_fd());
    Ok(OPEN.get_or_init(|| DumpFile { file, c_path }))
}

fn check_profiler() -> Result<()> {
    if b"opt.prof\0".name().read().map_err(failed)? {
        return Ok(());
    }
    Err(Error::unavailable(
        "the allocator was started without its profiler; start the server with _RJEM_MALLOC_CONF=prof:true,prof_active:false",
    ))
}

fn failed(error: impl std::fmt::Display) -> Error {
    Error::unavailable(format!("the profiler of the heap failed: {error}"))
}
