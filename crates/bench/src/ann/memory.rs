//! How much memory the process has.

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
        let now = vicinal_os::resident()
            .map_err(|error| Failure::new(format!("cannot read the memory in use: {error}")))?;
        let anonymous = now.anonymous_bytes.cast_signed() - held().cast_signed();
        Ok(Self { anonymous, mapped: now.mapped_bytes.cast_signed() })
    }

    pub(super) fn since(self, before: Self) -> Self {
        let anonymous = self.anonymous - before.anonymous;
        Self { anonymous, mapped: self.mapped - before.mapped }
    }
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
}
