//! Kernels that add up inner products of sparse vectors, with one sum for each row of a window.

use super::Kernels;

/// The sums of a window. They fit the first cache.
pub const WINDOW_SUMS: usize = 4_096;

/// The sums that [`Kernels::clear_below`] looks at together.
pub const SUMS_AT_ONCE: usize = 32;

/// Takes the sums, the places, the values and the weight.
pub(crate) type AddProducts = unsafe fn(&mut [f64; WINDOW_SUMS], &[[u8; 2]], &[[u8; 4]], f32);

impl Kernels {
    /// Adds `weight` times each stored `f32` to the sum at its stored place, modulo the window. The
    /// places must differ, or a product may be lost. Products are exact, so all tables agree.
    ///
    /// # Panics
    /// If places and values differ in number.
    #[inline]
    pub fn add_products(
        &self,
        sums: &mut [f64; WINDOW_SUMS],
        (places, values): (&[[u8; 2]], &[[u8; 4]]),
        weight: f32,
    ) {
        assert_eq!(places.len(), values.len(), "each value has one place");
        // SAFETY: the instruction set is present, by the invariant of `Kernels`.
        unsafe { (self.add_products)(sums, places, values, weight) }
    }

    /// Fills groups of sums with -0, up to the first that has a sum of at least `bound`. Returns how
    /// many it has filled. A group with NaN may count as either kind.
    #[inline]
    pub fn clear_below(&self, groups: &mut [[f64; SUMS_AT_ONCE]], bound: f64) -> usize {
        // SAFETY: the instruction set is present, by the invariant of `Kernels`.
        unsafe { (self.clear_below)(groups, bound) }
    }
}
