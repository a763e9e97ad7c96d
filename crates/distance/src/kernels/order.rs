//! Kernels for sorted numbers, and for selecting the smallest ones.

use super::Kernels;

/// The numbers among which [`Kernels::find_sorted`] searches.
pub const SORTED_LEN: usize = 128;

/// The numbers that it looks for at most.
pub const SOUGHT_MAX: usize = 64;

pub(crate) type FindSorted = unsafe fn(&[u32; SORTED_LEN], &[u32], &mut [u8; SOUGHT_MAX]) -> Sought;

/// The outcome of [`Kernels::find_sorted`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Sought {
    /// How many numbers were looked for.
    pub count: usize,
    /// A bit for each of them that is there.
    pub found: u64,
}

impl Kernels {
    /// Looks for some numbers among ascending ones. It stops after [`SOUGHT_MAX`], or before one that is above
    /// all of these. For each that is there, `places` gets its first position. The others get any place.
    #[inline]
    pub fn find_sorted(
        &self,
        sorted: &[u32; SORTED_LEN],
        wanted: &[u32],
        places: &mut [u8; SOUGHT_MAX],
    ) -> Sought {
        // SAFETY: the instruction set is present, by the invariant of `Kernels`.
        unsafe { (self.find_sorted)(sorted, wanted, places) }
    }

    /// Inserts `number` into the ascending `numbers` and drops the last one. Returns its position,
    /// which is after all smaller or equal numbers.
    ///
    /// # Panics
    /// If there are no numbers.
    #[inline]
    pub fn insert_sorted(&self, numbers: &mut [u64], number: u64) -> usize {
        assert!(!numbers.is_empty(), "a number needs a place");
        // SAFETY: the instruction set is present, by the invariant of `Kernels`.
        unsafe { (self.insert_sorted)(numbers, number) }
    }

    /// The least of the numbers from `floor` on, or `u64::MAX` if there is none.
    #[inline]
    pub fn least_from(&self, numbers: &[u64], floor: u64) -> u64 {
        // SAFETY: the instruction set is present, by the invariant of `Kernels`.
        unsafe { (self.least_from)(numbers, floor) }
    }

    /// Marks the keys that are at most `bound`. Bit i of `words`, at 64 bits per word, stands for
    /// `keys[i]`. Bits after the last key are zero.
    ///
    /// # Panics
    /// If `words` does not have one word per 64 keys, rounded up.
    #[inline]
    pub fn at_most(&self, keys: &[f32], bound: f32, words: &mut [u64]) {
        assert_eq!(words.len(), keys.len().div_ceil(64), "each key has one bit");
        // SAFETY: the instruction set is present, by the invariant of `Kernels`.
        unsafe { (self.at_most)(keys, bound, words) }
    }
}
