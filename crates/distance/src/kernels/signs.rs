//! Kernels over 1-bit codes that hold the signs of a *way*: the difference between two vectors.

use super::Kernels;

/// The sums that [`Kernels::way`] computes.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Way {
    /// The squared length of the difference.
    pub squared: f32,
    /// The sum of the magnitudes of the difference's elements.
    pub absolute: f32,
    /// The inner product of the difference and the start vector.
    pub from_dot: f32,
    /// The elements of the start vector, summed with the signs of the difference.
    pub signed_from: f32,
}

/// The parameters of [`Kernels::estimates`].
#[derive(Clone, Copy, Debug)]
pub struct Estimate {
    /// A term added to the keys of all lanes.
    pub base: f32,
    /// The factor applied to each lane's sum.
    pub scale: f32,
    /// Added to each lane's sum after scaling.
    pub shift: f32,
    /// Lanes with keys below this value pass.
    pub bound: f32,
}

impl Kernels {
    /// Measures the difference `to - from`. Bit i of `signs` is set if element i of the difference
    /// is positive.
    ///
    /// # Panics
    /// If the vectors differ in length, their length is not a multiple of 16, or `signs` does not
    /// have one bit per element.
    #[inline]
    pub fn way(&self, from: &[f32], to: &[f32], signs: &mut [u8]) -> Way {
        assert_eq!(from.len(), to.len(), "a way has two ends of one dimension");
        assert!(from.len().is_multiple_of(16), "elements come in sixteens");
        assert_eq!(signs.len(), from.len() / 8, "an element has one sign");
        // SAFETY: the instruction set is present, by the invariant of `Kernels`.
        unsafe { (self.way)(from, to, signs) }
    }

    /// Makes the tables with which [`Self::fastscan`] sums up values by their signs.
    ///
    /// Every four values get sixteen entries. An entry is the sum of a subset less half of the sum
    /// of all four, which is half of their sum with signs. Returns the largest entry. It is stored
    /// as 254 and its negative as 0. For finite sums, all instruction sets give the same tables.
    ///
    /// # Panics
    /// If the number of values is not a multiple of 32, or `tables` is not four times as long.
    pub fn sign_tables(&self, values: &[f32], tables: &mut [u8]) -> f32 {
        assert!(values.len().is_multiple_of(32), "values come in blocks of 32");
        assert_eq!(tables.len(), 4 * values.len(), "four values have sixteen subsets");
        // SAFETY: the instruction set is present, by the invariant of `Kernels`.
        unsafe { (self.sign_tables)(values, tables) }
    }

    /// Computes `keys[lane] = base + adds[lane] + factors[lane] · (scale · sums[lane] + shift)`.
    /// Returns a bit mask of the lanes whose key is below `bound`. Sums must be below 2^31.
    #[inline]
    pub fn estimates(
        &self,
        sums: &[u32; 32],
        adds: &[f32; 32],
        factors: &[f32; 32],
        estimate: Estimate,
        keys: &mut [f32; 32],
    ) -> u32 {
        // SAFETY: the instruction set is present, by the invariant of `Kernels`.
        unsafe { (self.estimates)(sums, adds, factors, estimate, keys) }
    }
}
