//! Tells the callers of searches apart, within a fixed amount of memory.

use xxhash_rust::xxh3::xxh3_64;

/// The number of cohorts.
pub(super) const COHORTS: usize = 32;

/// Callers whose searches are sampled and watched together. The default is for those without a name.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Cohort(u8);

impl Cohort {
    /// The cohort of the caller with this name.
    pub fn named(name: &str) -> Self {
        Self((xxh3_64(name.as_bytes()) % COHORTS as u64).to_le_bytes()[0])
    }

    pub(super) fn at(self) -> usize {
        self.0.into()
    }
}
