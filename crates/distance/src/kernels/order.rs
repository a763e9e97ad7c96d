//! Kernels for sorted insertion and for selecting the smallest numbers.

use super::Kernels;

impl Kernels {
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
