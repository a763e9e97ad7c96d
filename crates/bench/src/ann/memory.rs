//! How much memory the process has.

use std::path::Path;
use vicinal_terminal::failure::Failure;

/// Asks the program's allocator how many freed bytes it keeps for later.
pub type HeldBytes = fn() -> u64;

/// Resident bytes, or their growth.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Resident {
    /// Anonymous memory, excluding memory that the allocator keeps for reuse.
    pub(super) anonymous: i64,
    /// File-backed memory, which the system may reclaim at any time.
    pub(super) mapped: i64,
}

impl Resident {
    /// Reads the current values from the system.
    pub(super) fn now(held: HeldBytes) -> Result<Self, Failure> {
        let path = Path::new("/proc/self/status");
        let text = std::fs::read_to_string(path).map_err(|error| Failure::file(path, error))?;
        let read = || {
            let held = i64::try_from(held()).ok()?;
            let (anonymous, mapped) = (field(&text, "RssAnon:")?, field(&text, "RssFile:")?);
            Some(Self { anonymous: anonymous - held, mapped })
        };
        read().ok_or_else(|| Failure::file(path, "it does not say RssAnon and RssFile"))
    }

    pub(super) fn since(self, before: Self) -> Self {
        let anonymous = self.anonymous - before.anonymous;
        Self { anonymous, mapped: self.mapped - before.mapped }
    }
}

/// A line like `RssAnon:      1024 kB`, in bytes.
fn field(text: &str, name: &str) -> Option<i64> {
    let line = text.lines().find_map(|line| line.strip_prefix(name))?;
    let kilobytes: i64 = line.trim().strip_suffix("kB")?.trim().parse().ok()?;
    Some(kilobytes * 1024)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn memory_that_is_used_is_counted_until_it_is_given_back() {
        const BYTES: usize = 256 << 20;
        const OTHERS: i64 = 64 << 20;
        let now = || Resident::now(|| 0).expect("the system says it");
        let grown = || {
            let before = now();
            let block = std::hint::black_box(vec![1_u8; BYTES]);
            let with = now().since(before).anonymous - BYTES as i64;
            drop(block);
            [with, now().since(before).anonymous]
        };
        // Concurrent tests also allocate and free memory.
        let is_right = |grown: [i64; 2]| grown.iter().all(|grown| grown.abs() < OTHERS);
        assert!((0..20).any(|_| is_right(grown())), "{:?}", grown());
    }

    #[test]
    fn a_field_is_found_by_its_name() {
        let text = "VmRSS:\t    9000 kB\nRssAnon:\t    12 kB\nRssFile:\tmany\n";
        let check = |name, expected| assert_eq!(field(text, name), expected, "{name}");
        check("RssAnon:", Some(12 * 1024));
        check("RssFile:", None);
        check("RssShmem:", None);
    }
}
