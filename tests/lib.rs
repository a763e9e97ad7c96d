//! What the tests of all crates share. The package also has the tree's own rules, in `tidy`.

use std::io::Write as _;

/// Says that the current test cannot run here, and why. The test then returns.
///
/// Rust's test harness knows no such outcome. `tests/run.py` reads this line, and counts the test as
/// skipped instead of passed.
///
/// # Panics
/// If standard error is closed.
pub fn skip(reason: &str) {
    let thread = std::thread::current();
    let line = format!("\nSKIPPED {}: {reason}\n", thread.name().unwrap_or("a test"));
    // The harness would hide what `eprintln!` prints in a test that does not fail.
    std::io::stderr().write_all(line.as_bytes()).expect("standard error takes a line");
}
