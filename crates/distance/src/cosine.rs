//! Cosine keys: between -1 and 1, and -1 only for equal vectors.
//!
//! Vectors are stored at length 1, within the precision of their elements. 32-bit elements are
//! precise enough, so their negated inner product is the key. Rounding to 16 bits changes a length
//! by more than near rows differ, so those kernels divide by the true lengths.
//!
//! For nearly equal vectors, the rounding error of the inner product exceeds their difference.
//! Another vector could then rank before the vector itself. Such keys are recomputed from the
//! difference of the vectors, which stays accurate however near they are.

use crate::kernels::tiles::Job;
use crate::kernels::{Kernel, Pair};
use vicinal_types::{ElementType, VectorType};

/// The smallest key of two different vectors: the next float above -1.
const APART: f32 = -1.0 + f32::EPSILON / 2.0;

/// Maximum distance between stored binary32 vectors of the same direction. A vector and three times
/// that vector are rounded differently, each by up to half of the last bit. With 16-bit elements,
/// nearly all round to the same value.
const SAME: f32 = 1.0 / (1u32 << 22) as f32;

/// The data that cosine needs in addition to the comparison kernel.
#[derive(Clone, Copy)]
pub(crate) struct Cosine {
    /// Keys up to this value are recomputed.
    near: f32,
    /// The largest squared distance at which vectors count as equal.
    same: f32,
    /// How far the product of two stored lengths may be from 1.
    stretch: f32,
    l2: Pair,
    /// The inner product kernel. Many-to-many comparisons use its tiles and then divide by the
    /// lengths.
    pub(crate) dot: Kernel,
}

impl Cosine {
    /// Takes the kernels of the vectors' element type.
    pub(crate) fn new(vector: VectorType, l2: Pair, dot: Kernel) -> Self {
        // A length is off by half of an element's last bit, at most, and by a little more where
        // elements of f16 are below 2^-14.
        let stretch = match vector.element() {
            ElementType::F16 => 1.02 / 1024.0,
            ElementType::Bf16 => 1.02 / 128.0,
            ElementType::F32 | ElementType::I8 | ElementType::U8 | ElementType::Binary => 0.0,
        };
        Self {
            // A rounding for each element, in either sum, and some for the last steps.
            near: (vector.dim() + 8) as f32 * f32::EPSILON - 1.0,
            same: if stretch > 0.0 { 0.0 } else { SAME * SAME },
            stretch,
            l2,
            dot,
        }
    }

    /// The final key of two vectors, given the kernel's result.
    #[inline]
    pub(crate) fn settle(&self, key: f32, a: &[u8], b: &[u8]) -> f32 {
        if key > self.near { key.min(1.0) } else { self.near_key(a, b) }
    }

    /// Finalises the keys of a query and several rows. `row` returns the row for a key's position.
    #[inline]
    pub(crate) fn settle_all<'a>(
        &self,
        keys: &mut [f32],
        query: &[u8],
        row: impl Fn(usize) -> &'a [u8],
    ) {
        let mut any_is_near = false;
        for key in &mut *keys {
            *key = key.min(1.0);
            any_is_near |= *key <= self.near;
        }
        if any_is_near {
            for (at, key) in keys.iter_mut().enumerate().filter(|(_, key)| **key <= self.near) {
                *key = self.near_key(query, row(at));
            }
        }
    }

    /// Converts the negated inner products of every query with every row into keys.
    pub(crate) fn settle_many(
        &self,
        Job { queries, rows, row_bytes, .. }: Job<'_>,
        products: &mut [f32],
    ) {
        let share = |vector: &[u8]| self.squared_length(vector).sqrt().recip();
        let shares: Option<Vec<f32>> =
            (self.stretch > 0.0).then(|| rows.chunks_exact(row_bytes).map(share).collect());
        let row_count = (rows.len() / row_bytes).max(1);
        let queries = queries.chunks_exact(row_bytes);
        for (query, keys) in queries.zip(products.chunks_exact_mut(row_count)) {
            if let Some(shares) = &shares {
                let own = share(query);
                keys.iter_mut().zip(shares).for_each(|(key, share)| *key *= own * share);
            }
            self.settle_all(keys, query, |row| &rows[row * row_bytes..][..row_bytes]);
        }
    }

    /// The greatest negated inner product of stored vectors whose key is at most `key`.
    pub(crate) fn product_within(&self, key: f32) -> f32 {
        key + self.stretch * key.abs()
    }

    #[cold]
    fn near_key(&self, a: &[u8], b: &[u8]) -> f32 {
        // SAFETY: the instruction set is present, by the invariant of `Kernels`.
        let squared = unsafe { (self.l2)(a, b) };
        if squared <= self.same {
            return -1.0;
        }
        let apart = if self.stretch > 0.0 {
            let (a, b) = (self.squared_length(a), self.squared_length(b));
            // Remove the part of the distance that comes from the difference in length.
            let longer = (a - b) / (a.sqrt() + b.sqrt());
            (squared - longer * longer) / (2.0 * (a * b).sqrt())
        } else {
            squared / 2.0
        };
        (apart - 1.0).max(APART)
    }

    fn squared_length(&self, vector: &[u8]) -> f32 {
        // SAFETY: the instruction set is present, by the invariant of `Kernels`.
        unsafe { (self.dot.pair)(vector, vector) }
    }
}
