//! What only Linux has, and what takes its place on macOS: pinning, priorities of threads, control
//! groups, the files of `/proc` and `/sys`, and advice about pages.
//!
//! Calls that both systems have are not here. Syncs are among them: on macOS the standard library's
//! `sync_all` and `sync_data` use `F_FULLFSYNC`.
//!
//! # Invariants
//! * Both systems export the same items, so callers need no `cfg`.
//! * Nothing here changes stored bytes or the result of a search.
//!
//! # Example
//! ```
//! let used = vicinal_os::resident()?.anonymous_bytes;
//! assert!(used < vicinal_os::memory_bytes());
//! # Ok::<(), std::io::Error>(())
//! ```

mod figures;
#[cfg(target_os = "linux")]
mod linux;
#[cfg(target_os = "macos")]
mod macos;

pub use figures::{Resident, Thread};
#[cfg(target_os = "linux")]
pub use linux::{cpu::*, groups::*, pages::*, process::*, scheduling::*};
#[cfg(target_os = "macos")]
pub use macos::*;

#[cfg(not(any(target_os = "linux", target_os = "macos")))]
compile_error!("the server builds only for Linux and macOS; elsewhere, run it in a container");
