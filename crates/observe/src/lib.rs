//! What a process tells of itself: logs, metrics, profiles, and its use of memory and CPU.
//!
//! It knows no engine. Other crates record through the facades `tracing` and
//! `metrics`.
//!
//! # Invariants
//! * Every metric is a row of one table. Its help text and the reference page come from there.
//! * A process has one allocator, one recorder and one subscriber.
//! * One profiler runs at a time.
//!
//! # Example
//! ```
//! use vicinal_observe::{Recorder, Scrape};
//!
//! let recorder = Recorder::of_process()?;
//! let mut scrape = Scrape::default();
//! scrape.count("vicinal_connections", &[], 3);
//! assert!(recorder.text(&scrape).contains("\nvicinal_connections 3\n"));
//! # Ok::<(), vicinal_observe::SetupError>(())
//! ```

mod allocator;
mod error;
mod logs;
pub mod process;
mod profile;
mod recorder;
mod scrape;
mod table;

pub use allocator::{cache_only_small_blocks, held_bytes, return_freed_memory};
pub use error::SetupError;
pub use logs::{Tag, start_logs};
pub use profile::{Profile, Profiler, Stack};
pub use recorder::Recorder;
pub use scrape::Scrape;
pub use table::{CLIENT_SECONDS, PHASE_SECONDS, REQUEST_SECONDS};
