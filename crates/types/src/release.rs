//! The number of the release that this process runs.
//!
//! The crates below the program have no version of their own, so that a new release does not compile
//! them again. The program declares its number at its start, and they ask for it here.

use std::sync::OnceLock;

/// What a process that is no release calls itself, such as a test. It sorts before every release.
const UNDECLARED: &str = "0.0.1";

static RELEASE: OnceLock<&str> = OnceLock::new();

/// Declares the release of this process.
///
/// # Panics
/// If the process has already gone by another number.
pub fn declare_release(number: &'static str) {
    assert_eq!(*RELEASE.get_or_init(|| number), number, "the release is declared before its use");
}

/// The release of this process, such as `0.12.1`. It never changes once it was asked for.
pub fn release() -> &'static str {
    RELEASE.get_or_init(|| UNDECLARED)
}
