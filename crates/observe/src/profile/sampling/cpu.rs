//! Samples the running threads with `pprof`, whose handler of SIGPROF unwinds their stacks.

use super::{Caller, Samples};
use pprof::ProfilerGuardBuilder;
use rustix::process::{Signal, kill_process};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use vicinal_types::{Error, Result};

/// Samples for each second of CPU time. With 100 they would keep step with periodic work.
const HERTZ: u16 = 99;

/// A frequency whose period rounds to zero microseconds, which leaves the timer off.
const HERTZ_OF_NO_TIMER: i32 = 2_000_000;

/// `pprof` keeps a kilobyte for each stack and thread, and spills into a temporary file. Emptying
/// it this often bounds both.
const ROUND: Duration = Duration::from_secs(30);

/// The handler asks these two for the starts of functions, so it must not interrupt them. libc is
/// not among them, or all copying and all time in the kernel would be missing.
const NOT_INTERRUPTED: [&str; 2] = ["libgcc", "ld-linux"];

/// Whether the unwinder has read the program's tables.
static HAS_TABLES: AtomicBool = AtomicBool::new(false);

pub(super) fn sample(duration: Duration, caller: &Caller) -> Result<Samples> {
    prepare()?;
    let (mut samples, mut left) = (Samples::new(), duration);
    while !left.is_zero() {
        let round = left.min(ROUND);
        left -= round;
        let builder = ProfilerGuardBuilder::default().frequency(HERTZ.into());
        let guard = builder.blocklist(&NOT_INTERRUPTED).build().map_err(failed)?;
        caller.stays_for(round)?;
        let report = guard.report().build_unresolved().map_err(failed)?;
        drop(guard);
        for (stack, count) in report.data {
            let thread = String::from_utf8_lossy(&stack.thread_name[..stack.thread_name_length]);
            let pool = thread.trim_end_matches(|last: char| last.is_ascii_digit() || last == '-');
            // Callers are known by their return addresses, which may lie in the next function.
            let frames = stack.frames.iter().enumerate().rev();
            let addresses =
                frames.map(|(at, frame)| (frame.ip as u64).saturating_sub((at > 0).into()));
            let micros = count.unsigned_abs() as u64 * (1_000_000 / u64::from(HERTZ));
            *samples.entry((pool.to_owned(), addresses.collect())).or_default() += micros;
        }
    }
    Ok(samples)
}

/// Takes one sample of this thread, at a point where that is safe.
///
/// The unwinder is built within the first signal, and allocates megabytes. If that signal
/// interrupted the allocator, the process would hang or damage its heap. Stopping also gives
/// `pprof` a new temporary file, in case that a cleaner has removed the last one.
fn prepare() -> Result<()> {
    let has_file = std::env::current_exe().is_ok_and(|program| program.exists());
    if !has_file && !HAS_TABLES.load(Ordering::Relaxed) {
        return Err(Error::unavailable(
            "the program's file was replaced or removed, and stacks cannot be read without it; restart the server",
        ));
    }
    let builder = ProfilerGuardBuilder::default().frequency(HERTZ_OF_NO_TIMER);
    let _guard = builder.build().map_err(failed)?;
    // Linux hands the signal to the thread whose number it is sent to, before the call returns.
    kill_process(rustix::thread::gettid(), Signal::PROF).map_err(failed)?;
    HAS_TABLES.store(true, Ordering::Relaxed);
    Ok(())
}

fn failed(error: impl std::fmt::Display) -> Error {
    Error::unavailable(format!("the profiler of the CPU failed: {error}"))
}
