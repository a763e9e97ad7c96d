//! Kernels over 1-bit codes and queries of 4 bits (RaBitQ; Gao and Long, 2024).

use super::Kernels;

/// Records that [`Kernels::bit_keys`] compares with at once.
pub const RECORDS_AT_ONCE: usize = 16;

/// Bytes after a record's code: room for its three floats and one more.
const TAIL_BYTES: usize = 16;

/// A query prepared for [`Kernels::bit_keys`].
///
/// A record is a code of one bit per element, then three binary32: `add`, `scale`, and the number
/// of set bits in the code. Its key is `add - factor · scale · (step · sum + low · bits -
/// base)`, where `sum` adds up the levels whose bit is set in the code.
#[derive(Clone, Copy, Debug)]
pub struct Levels<'a> {
    /// The elements of the query, 0 to 15 each.
    pub levels: &'a [u8],
    /// The levels as bit planes; see [`Kernels::bit_dot`]. Each instruction set chooses which of
    /// the two forms it reads.
    pub planes: &'a [u8],
    /// The weight of the sum of levels.
    pub step: f32,
    /// The weight of each set bit.
    pub low: f32,
    /// The offset subtracted from the product.
    pub base: f32,
    /// The weight of the product.
    pub factor: f32,
}

impl Levels<'_> {
    /// The key of a record whose floats are `floats` and whose levels' sum is `sum`.
    #[inline]
    pub fn key(&self, [add, scale, bits]: [f32; 3], sum: u32) -> f32 {
        let product = self.step * sum as f32 + self.low * bits - self.base;
        // Floats read from damaged bytes may be NaN, but keys must not be.
        (add - self.factor * scale * product).min(f32::INFINITY)
    }
}

impl Kernels {
    /// The inner product of a 4-bit query and a 1-bit code.
    ///
    /// The query is given as four consecutive bit planes, lowest first, each as long as the code.
    /// The result is the sum over the planes b of 2^b times the number of bits set in both the
    /// plane and the code.
    ///
    /// # Panics
    /// If `planes` is not four times as long as `code`.
    #[inline]
    pub fn bit_dot(&self, planes: &[u8], code: &[u8]) -> u32 {
        assert_eq!(planes.len(), 4 * code.len(), "each plane has a bit for each of the code's");
        // SAFETY: the instruction set is present, by the invariant of `Kernels`.
        unsafe { (self.bit_dot)(planes, code) }
    }

    /// Computes the keys of the `records` listed in `rows`, at most [`RECORDS_AT_ONCE`]. Each
    /// record has `record_bytes` bytes. Returns a bit mask of the rows whose key is below `bound`.
    /// Results are the same on every instruction set. Entries of `keys` after the last row are
    /// unspecified.
    ///
    /// # Panics
    /// If there are no rows or too many, or a row has no record. If the query does not have a
    /// multiple of 64 levels with matching planes. If records are too short for the query or not a
    /// multiple of 32 bytes.
    #[inline]
    pub fn bit_keys(
        &self,
        query: &Levels<'_>,
        (records, record_bytes): (&[u8], usize),
        rows: &[u32],
        bound: f32,
        keys: &mut [f32; RECORDS_AT_ONCE],
    ) -> u32 {
        assert!((1..=RECORDS_AT_ONCE).contains(&rows.len()), "there are one to sixteen rows");
        let levels = query.levels.len();
        assert!(levels > 0 && levels.is_multiple_of(64), "levels come in sixty-fours");
        assert_eq!(2 * query.planes.len(), levels, "a level has a bit in each of four planes");
        let has_room = levels / 8 + TAIL_BYTES <= record_bytes && record_bytes.is_multiple_of(32);
        assert!(has_room, "a record has a code, its floats, and whole blocks of 32 bytes");
        let last = rows.iter().fold(0, |last, row| last.max(*row)) as usize;
        let is_there = (last + 1).checked_mul(record_bytes).is_some_and(|end| end <= records.len());
        assert!(is_there, "row {last} has a record");
        // SAFETY: the instruction set is present, by the invariant of `Kernels`; the other
        // preconditions were checked above.
        unsafe { (self.bit_keys)(query, records, record_bytes, rows, bound, keys) }
    }
}
