//! Kernels over quantised codes.

use super::Kernels;
use crate::prefetch_far;

/// The parameters of [`Kernels::least_keys`].
#[derive(Clone, Copy, Debug)]
pub struct Facts<'a> {
    /// A term added to each lane's key, in addition to `base`.
    pub biases: &'a [f32; 32],
    /// The weight of each lane's sum.
    pub scales: &'a [f32; 32],
    /// The error of each lane's key.
    pub errors: &'a [f32; 32],
    /// A term added to the keys of all lanes.
    pub base: f32,
    /// The factor applied to the raw sums.
    pub step: f32,
    /// Added to the sums after they are multiplied by `step`.
    pub offset: f32,
    /// The multiple of the error that is subtracted from each key.
    pub reach: f32,
    /// Lanes with keys up to this value pass.
    pub bound: f32,
}

impl Kernels {
    /// Sums table entries for a block of 32 codes with four bits per group.
    ///
    /// A group is 16 bytes of `codes`, whose byte j holds lane j in its low half
    /// and lane j + 16 in its high half, and 16 entries of `tables`. Afterwards
    /// `sums[lane]` is the sum of `table[code of the lane]` over all groups.
    ///
    /// # Panics
    /// If `codes` and `tables` differ in length, or their length is not a
    /// multiple of 64 (four groups).
    #[inline]
    pub fn fastscan(&self, codes: &[u8], tables: &[u8], sums: &mut [u32; 32]) {
        assert_eq!(codes.len(), tables.len(), "each group has 16 bytes of codes and of tables");
        assert!(codes.len().is_multiple_of(64), "groups come in fours");
        // SAFETY: the instruction set is present, by the invariant of `Kernels`.
        unsafe { (self.fastscan)(codes, tables, sums) }
    }

    /// Like [`Self::fastscan`], but also prefetches `ahead`, as [`prefetch_far`] does.
    ///
    /// # Panics
    /// As [`Self::fastscan`].
    #[inline]
    pub fn fastscan_ahead(&self, codes: &[u8], tables: &[u8], ahead: &[u8], sums: &mut [u32; 32]) {
        let Some(scan) = self.fastscan_ahead.filter(|_| !ahead.is_empty()) else {
            prefetch_far(ahead);
            return self.fastscan(codes, tables, sums);
        };
        assert_eq!(codes.len(), tables.len(), "each group has 16 bytes of codes and of tables");
        assert!(codes.len().is_multiple_of(64), "groups come in fours");
        // SAFETY: the instruction set is present, by the invariant of `Kernels`.
        unsafe { scan(codes, tables, ahead, sums) }
    }

    /// Turns the sums of 32 lanes into lower bounds on the keys of their rows: `keys[lane] = base +
    /// biases[lane] + scales[lane] · (step · sums[lane] + offset) - reach · errors[lane]`. Returns
    /// a bit mask of the lanes whose key is at most `bound`. Sums must be below 2^31. Results are
    /// the same on every instruction set.
    #[inline]
    pub fn least_keys(&self, sums: &[u32; 32], facts: &Facts<'_>, keys: &mut [f32; 32]) -> u32 {
        // SAFETY: the instruction set is present, by the invariant of `Kernels`.
        unsafe { (self.least_keys)(sums, facts, keys) }
    }

    /// Computes the sixteen subset sums of every four values. Bit i of an entry's index is set if
    /// value i is included. Results are the same on every instruction set.
    ///
    /// # Panics
    /// If the number of values is not a multiple of four or `out` is not four
    /// times as long.
    pub fn subset_sums(&self, values: &[f32], out: &mut [f32]) {
        assert!(values.len().is_multiple_of(4), "values come in fours");
        assert_eq!(out.len(), 4 * values.len(), "four values have sixteen subsets");
        // SAFETY: the instruction set is present, by the invariant of `Kernels`.
        unsafe { (self.subset_sums)(values, out) }
    }

    /// The sum of the entries that a code of 8-bit parts chooses from the parts'
    /// tables of 256 entries each.
    ///
    /// # Panics
    /// If `tables` does not have 256 entries for each part.
    #[inline]
    pub fn table_sum(&self, tables: &[f32], code: &[u8]) -> f32 {
        assert_eq!(tables.len(), 256 * code.len(), "each part has a table of 256 entries");
        // SAFETY: the instruction set is present, by the invariant of `Kernels`.
        unsafe { (self.table_sum)(tables, code) }
    }

    /// [`Self::table_sum`] of every one of the contiguous `codes`.
    ///
    /// # Panics
    /// If `tables` is empty or not whole tables, or `codes` does not hold one code per entry of
    /// `out`. A code has one part per table.
    #[inline]
    pub fn table_sum_rows(&self, tables: &[f32], codes: &[u8], out: &mut [f32]) {
        assert!(tables.len().is_multiple_of(256), "each table has 256 entries");
        check_rows(tables.len() / 256, codes.len(), out.len());
        // SAFETY: the instruction set is present, by the invariant of `Kernels`.
        unsafe { (self.table_sum_rows)(tables, codes, out) }
    }
}

fn check_rows(row_bytes: usize, rows: usize, count: usize) {
    assert!(row_bytes > 0, "codes have bytes");
    assert_eq!(rows, row_bytes * count, "{count} results take {count} codes of {row_bytes} bytes");
}
