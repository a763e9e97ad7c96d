//! Kernels over 1-bit codes and queries of 4 bits (RaBitQ; Gao and Long, 2024).

use super::Kernels;

/// Records that [`Kernels::bit_keys`] compares with at once.
pub const RECORDS_AT_ONCE: usize = 16;

/// Bytes behind a record's code that hold its three floats and one more.
const TAIL_BYTES: usize = 16;

/// A query as [`Kernels::bit_keys`] compares records with it.
///
/// A record is a code of one bit an element, then three binary32: `add`, `scale`, and how
/// many bits the code has. Its key is `add - factor · scale · (step · sum + low · bits -
/// base)`, `sum` being that of the levels whose bit the code has.
#[derive(Clone, Copy, Debug)]
pub struct Levels<'a> {
    /// The elements of the query, 0 to 15 each.
    pub levels: &'a [u8],
    /// The same as planes; see [`Kernels::bit_dot`]. Which of both is read is the
    /// instruction set's choice.
    pub planes: &'a [u8],
    /// What the sum of levels counts.
    pub step: f32,
    /// What a bit counts.
    pub low: f32,
    /// What is subtracted from the product.
    pub base: f32,
    /// What the product counts.
    pub factor: f32,
}

impl Levels<'_> {
    /// The key of a record whose floats are `floats` and whose levels' sum is `sum`.
    #[inline]
    pub fn key(&self, [add, scale, bits]: [f32; 3], sum: u32) -> f32 {
        let product = self.step * sum as f32 + self.low * bits - self.base;
        // Floats read from damaged bytes may be no numbers; keys are.
        (add - self.factor * scale * product).min(f32::INFINITY)
    }
}

impl Kernels {
    /// The inner product of a 4-bit query and a 1-bit code.
    ///
    /// The query is given as four bit planes behind each other, the lowest bits
    /// first, each as long as the code: the sum over the planes b of 2^b times
    /// the bits that are in the plane and in the code.
    ///
    /// # Panics
    /// If `planes` is not four times as long as `code`.
    #[inline]
    pub fn bit_dot(&self, planes: &[u8], code: &[u8]) -> u32 {
        assert_eq!(planes.len(), 4 * code.len(), "each plane has a bit for each of the code's");
        // SAFETY: the instruction set is present, by the invariant of `Kernels`.
        unsafe { (self.bit_dot)(planes, code) }
    }

    /// The keys of those `records` of `record_bytes` bytes that `rows` numbers, at most
    /// [`RECORDS_AT_ONCE`]. The bits of the answer are the rows whose key is below `bound`.
    /// The same on every instruction set; `keys` behind the last row's are of no use.
    ///
    /// # Panics
    /// If there are no or too many rows, there is no record of one of them, the query has
    /// not 64 levels and their planes or a multiple of that, or records have no room for it
    /// or are no multiple of 32 bytes.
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
        // SAFETY: the instruction set is present, by the invariant of `Kernels`; what else
        // is asked for was found just now.
        unsafe { (self.bit_keys)(query, records, record_bytes, rows, bound, keys) }
    }
}
