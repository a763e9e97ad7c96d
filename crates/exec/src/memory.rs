//! How much memory the process may use.

use rustix::process::{Resource, getrlimit};

/// Bytes of memory that the process may use: the least of the machine's memory, the limits of its
/// control groups, and `ulimit -d`.
pub fn memory_limit() -> u64 {
    vicinal_os::memory_bytes().min(getrlimit(Resource::Data).current.unwrap_or(u64::MAX))
}
