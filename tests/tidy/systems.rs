//! What only Linux has stays in the crate `os`.
//!
//! `make macos-check` finds every call that macOS lacks, but takes minutes. This rule finds the usual
//! ones at once. It also finds what compiles there and then goes wrong: paths, and bare syncs.

use crate::offence::Offence;

/// The profilers are compiled only for Linux.
const HOMES: [&str; 2] = ["crates/os/src/linux/", "crates/observe/src/profile/sampling/"];

const ONLY_LINUX: &[&str] = &[
    "\"/proc/",
    "\"/sys/",
    "\"/dev/shm",
    "os::linux",
    "rustix::thread",
    "Advice::Linux",
    "Advice::HugePage",
    "RUSAGE_THREAD",
    "fadvise",
    "sysinfo",
    // Elsewhere these hold for the whole process.
    "process::nice",
    "setpriority_process",
];

/// On macOS these leave the bytes in the drive's cache.
const BARE_SYNCS: &[&str] = &["fsync(", "fdatasync("];

/// Calls and paths of the product that fail on macOS. Tests may use them.
pub(crate) fn only_linux(path: &str, text: &str) -> Vec<Offence> {
    let is_product = path.contains("/src/") && !path.contains("tests");
    if !is_product || HOMES.iter().any(|home| path.starts_with(home)) {
        return Vec::new();
    }
    let lines = text.lines().take_while(|line| *line != "mod tests {");
    let code = (1..).zip(lines).filter(|(_, line)| !line.trim_start().starts_with("//"));
    code.filter_map(|(number, line)| Some(Offence::new(path, number, advice(line)?))).collect()
}

fn advice(line: &str) -> Option<String> {
    let is_in_name = |c: char| c.is_alphanumeric() || c == '_';
    let has =
        |word: &str| line.match_indices(word).any(|(at, _)| !line[..at].ends_with(is_in_name));
    if BARE_SYNCS.iter().any(|word| has(word)) {
        return Some("use `sync_all` or `sync_data`, which take F_FULLFSYNC on macOS".to_owned());
    }
    let word = ONLY_LINUX.iter().find(|word| has(word))?;
    Some(format!("only Linux has `{word}`: move it to the crate `os`, with a fallback"))
}

#[test]
fn calls_of_linux_are_found_only_in_the_product() {
    let count = |path, text| only_linux(path, text).len();
    for bad in [
        "read(\"/proc/self/io\")",
        "use rustix::thread::gettid;",
        "process::nice(1)",
        "fs::fsync(f)",
    ] {
        assert_eq!(count("crates/exec/src/pools.rs", bad), 1, "{bad}");
        assert_eq!(count("crates/exec/src/pools/tests.rs", bad), 0, "{bad}");
        assert_eq!(count("crates/os/src/linux/process.rs", bad), 0, "{bad}");
    }
    for good in ["after_fsync(1)", "// fsync(f)", "mod tests {\nfsync(f)"] {
        assert_eq!(count("crates/exec/src/pools.rs", good), 0, "{good}");
    }
}
