//! Profiles of this process's CPU time and heap, as stacks of named functions.

mod format;
#[cfg(all(feature = "profiles", target_os = "linux"))]
mod sampling;

use std::time::Duration;
use vicinal_types::Result;

/// A sampler of stacks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Profiler {
    /// Samples the threads that run.
    Cpu,
    /// Samples allocations, and forgets those that are freed.
    Heap,
}

/// What a profiler has seen.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Profile {
    /// Who took it.
    pub profiler: Profiler,
    /// How long it sampled. Zero for a heap that is sampled from the start of the process.
    pub duration: Duration,
    /// The names that the stacks refer to.
    pub functions: Vec<String>,
    /// The largest first.
    pub stacks: Vec<Stack>,
}

/// The samples with the same callers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Stack {
    /// The thread's name without its number. Empty for the heap.
    pub thread: String,
    /// Places in [`Profile::functions`], from the outermost caller inwards.
    pub functions: Vec<u32>,
    /// Microseconds of CPU time, or bytes.
    pub value: u64,
}

#[cfg(all(feature = "profiles", target_os = "linux"))]
impl Profiler {
    /// The profiler that may run now and then: that of the CPU, unless the heap's is always on.
    ///
    /// # Errors
    /// `Unavailable` in a program without profilers.
    pub fn for_continuous_use() -> Result<Self> {
        Ok(if sampling::samples_heap_from_start() { Self::Heap } else { Self::Cpu })
    }

    /// Samples for this long, after the profile before it has ended. Dropping the future ends it.
    ///
    /// # Errors
    /// `Unavailable` or `Conflict` with what keeps the profiler from running.
    pub async fn take(self, duration: Duration) -> Result<Profile> {
        sampling::take(self, duration).await
    }
}

#[cfg(not(all(feature = "profiles", target_os = "linux")))]
impl Profiler {
    /// Always fails, because this program has no profilers.
    pub fn for_continuous_use() -> Result<Self> {
        Err(Self::absent())
    }

    /// Always fails, because this program has no profilers.
    pub async fn take(self, _: Duration) -> Result<Profile> {
        Err(Self::absent())
    }

    fn absent() -> vicinal_types::Error {
        vicinal_types::Error::unavailable(
            "this program has no profilers of CPU and heap; build it with the feature `profiles`, for Linux",
        )
    }
}
