//! The operating system's statistics and limits for this process.

mod counts;

pub use counts::{PoolTimes, open_files};
pub use vicinal_os::{Thread, disk_bytes, threads, throttled};

use rustix::process::{Resource, getrlimit, setrlimit};
use rustix::time::{ClockId, clock_gettime};
use std::sync::OnceLock;
use std::time::Duration;
use vicinal_types::{Error, Result};

/// Resident memory.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ProcessMemory {
    /// Anonymous: heap, stacks, huge pages.
    pub anonymous_bytes: u64,
    /// File-backed: mapped segments and the binary.
    pub mapped_bytes: u64,
    /// Anonymous memory in large pages, where the system says it.
    pub large_page_bytes: Option<u64>,
}

/// Open files other than connections: the log, segments and indexes.
const OTHER_FILES: u64 = 1_024;

/// Reads resident memory from the kernel's account.
///
/// # Errors
/// [`Internal`](vicinal_types::ErrorKind::Internal) if the system does not tell it.
pub fn memory() -> Result<ProcessMemory> {
    Ok(ProcessMemory { large_page_bytes: vicinal_os::large_page_bytes(), ..resident_memory()? })
}

/// Like [`memory`], without the large pages. To count those, the kernel walks all page tables.
///
/// # Errors
/// As [`memory`].
pub fn resident_memory() -> Result<ProcessMemory> {
    let vicinal_os::Resident { anonymous_bytes, mapped_bytes } = vicinal_os::resident()
        .map_err(|error| Error::internal(format!("cannot read the memory in use: {error}")))?;
    Ok(ProcessMemory { anonymous_bytes, mapped_bytes, large_page_bytes: None })
}

/// Reads only the anonymous memory, which is fast.
pub fn anonymous_bytes() -> u64 {
    resident_memory().map_or(0, |memory| memory.anonymous_bytes)
}

/// User and system time of all threads since the process began.
pub fn cpu_time() -> Duration {
    let time = clock_gettime(ClockId::ProcessCPUTime);
    let seconds = u64::try_from(time.tv_sec).unwrap_or(0);
    Duration::new(seconds, u32::try_from(time.tv_nsec).unwrap_or(0))
}

/// The cores that the process may use, by its affinity and its control group's quota at the first call.
pub fn cores() -> usize {
    static CORES: OnceLock<usize> = OnceLock::new();
    *CORES.get_or_init(|| std::thread::available_parallelism().map_or(1, usize::from))
}

/// The instruction set of the distance kernels.
pub fn isa() -> &'static str {
    vicinal_distance::kernels().isa().name()
}

/// Raises the open file limit to its maximum. Connections and mapped segments both count against
/// it. Warns if it is too low for `connections`.
pub fn raise_open_files(connections: usize) {
    let (limit, most) = (getrlimit(Resource::Nofile), vicinal_os::open_files_max());
    if limit.current != most {
        let raised = rustix::process::Rlimit { current: most, maximum: limit.maximum };
        if let Err(error) = setrlimit(Resource::Nofile, raised) {
            let current = limit.current;
            tracing::warn!(%error, ?current, "cannot raise the limit of open files");
        }
    }
    if let Some(warning) = too_few_files(getrlimit(Resource::Nofile).current, connections) {
        tracing::warn!("{warning}");
    }
}

/// The warning to log if the limit `files` is too low. `None` for `files` means no limit.
fn too_few_files(files: Option<u64>, connections: usize) -> Option<String> {
    let needed = connections as u64 + OTHER_FILES;
    let files = files.filter(|files| *files < needed)?;
    Some(format!(
        "the process may have {files} open files, and limits.max_connections {connections} and {OTHER_FILES} for data need {needed}: connections beyond will not be accepted; raise the limit (ulimit -n, LimitNOFILE in a systemd unit) or lower limits.max_connections"
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn too_few_open_files_are_said_with_the_way_out() {
        assert_eq!(too_few_files(None, 10_000), None, "no limit");
        assert_eq!(too_few_files(Some(11_024), 10_000), None);
        let warning = too_few_files(Some(11_023), 10_000).expect("one is missing");
        for part in ["11023 open files", "max_connections 10000", "11024", "ulimit -n"] {
            assert!(warning.contains(part), "{warning:?} does not say {part:?}");
        }
    }

    #[test]
    fn this_process_uses_memory_and_time() {
        assert!(memory().expect("the system tells").anonymous_bytes > 0);
        assert!(cpu_time() > Duration::ZERO);
    }
}
