//! Comparing stored vectors of a column's type.

use crate::cosine::Cosine;
use crate::kernels::tiles::{self, Job, order};
use crate::kernels::{Kernel, Kernels};
use vicinal_types::{ElementType, Metric, VectorType};

/// Compares stored vectors: little-endian bytes in the column's element type,
/// at any alignment.
///
/// A *key* is smaller for nearer vectors, whatever the metric. It is the squared distance for L2,
/// the negated inner product for inner product, the negated cosine for cosine, the number of
/// differing bits for Hamming, and the distance itself for Jaccard. A key is never NaN: an
/// undefined result (one overflowed sum minus another) counts as infinitely far.
///
/// Vectors compared by cosine have length 1, up to the rounding of their elements. Their keys are
/// between -1 and 1, and only equal vectors have the key -1.
#[derive(Clone, Copy)]
pub struct Comparer {
    vector: VectorType,
    row_bytes: usize,
    kernel: Kernel,
    sign: f32,
    cosine: Option<Cosine>,
}

impl Comparer {
    /// Picks the kernel for the vector type.
    pub fn new(vector: VectorType, kernels: &'static Kernels) -> Self {
        let of = |l2, dot| (l2, dot, dot);
        let (l2, dot, cosine) = match vector.element() {
            ElementType::F32 => of(kernels.l2_f32, kernels.dot_f32),
            ElementType::F16 => (kernels.l2_f16, kernels.dot_f16, kernels.cosine_f16),
            ElementType::Bf16 => (kernels.l2_bf16, kernels.dot_bf16, kernels.cosine_bf16),
            ElementType::I8 => of(kernels.l2_i8, kernels.dot_i8),
            ElementType::U8 => of(kernels.l2_u8, kernels.dot_u8),
            ElementType::Binary => of(kernels.hamming, kernels.hamming),
        };
        let (kernel, sign) = match vector.metric() {
            Metric::L2 => (l2, 1.0),
            Metric::InnerProduct => (dot, -1.0),
            Metric::Cosine => (cosine, -1.0),
            Metric::Hamming => (kernels.hamming, 1.0),
            Metric::Jaccard => (kernels.jaccard, 1.0),
        };
        let is_cosine = vector.metric() == Metric::Cosine;
        let cosine = is_cosine.then(|| Cosine::new(vector, l2.pair, dot));
        Self { vector, row_bytes: vector.row_bytes(), kernel, sign, cosine }
    }

    /// The type of the vectors compared.
    pub fn vector_type(&self) -> VectorType {
        self.vector
    }

    /// The key of two stored vectors.
    ///
    /// # Panics
    /// If either is not [`VectorType::row_bytes`] long.
    #[inline]
    pub fn key(&self, a: &[u8], b: &[u8]) -> f32 {
        let expected = self.row_bytes;
        assert!(a.len() == expected && b.len() == expected, "a stored vector has {expected} bytes");
        // SAFETY: the instruction set is present, by the invariant of `Kernels`.
        let key = order(self.sign, unsafe { (self.kernel.pair)(a, b) });
        self.cosine.as_ref().map_or(key, |cosine| cosine.settle(key, a, b))
    }

    /// The keys of `query` and every one of the contiguous `rows`.
    ///
    /// # Panics
    /// If `query` is not [`VectorType::row_bytes`] long, or the number of vectors in `rows` differs
    /// from the length of `out`.
    #[inline]
    pub fn keys(&self, query: &[u8], rows: &[u8], out: &mut [f32]) {
        let (expected, count) = (self.row_bytes, out.len());
        assert_eq!(query.len(), expected, "a stored vector has {expected} bytes");
        assert_eq!(rows.len(), expected * count, "{count} results take {count} rows");
        // SAFETY: the instruction set is present, by the invariant of `Kernels`.
        unsafe { (self.kernel.rows)(query, rows, out) };
        for key in &mut *out {
            *key = order(self.sign, *key);
        }
        if let Some(cosine) = &self.cosine {
            cosine.settle_all(out, query, |row| &rows[row * expected..][..expected]);
        }
    }

    /// The keys of `query` and the `rows` listed in `at`. The rows are stored contiguously and are
    /// prefetched a few steps ahead.
    ///
    /// # Panics
    /// If `query` is not [`VectorType::row_bytes`] long, `at` and `out` differ in length, or a row
    /// is out of range.
    #[inline]
    pub fn keys_at(&self, query: &[u8], rows: &[u8], at: &[u32], out: &mut [f32]) {
        let expected = self.row_bytes;
        assert_eq!(query.len(), expected, "a stored vector has {expected} bytes");
        assert_eq!(at.len(), out.len(), "each row has one result");
        // SAFETY: the instruction set is present, by the invariant of `Kernels`.
        unsafe { (self.kernel.scattered)(query, rows, at, out) };
        for key in &mut *out {
            *key = order(self.sign, *key);
        }
        if let Some(cosine) = &self.cosine {
            cosine.settle_all(out, query, |key| &rows[at[key] as usize * expected..][..expected]);
        }
    }

    /// The keys of every one of the contiguous `queries` and every one of the
    /// contiguous `rows`: `out[q * rows + r]` is the key of query q and row r.
    ///
    /// Floats are summed in a different order than in [`Self::key`]. With four or more queries,
    /// this is cheaper than one call per query. Split large inputs into pieces whose keys fit the
    /// cache.
    ///
    /// # Panics
    /// If `queries` or `rows` do not hold whole vectors, or `out` does not have exactly one entry
    /// per pair.
    pub fn keys_many(&self, queries: &[u8], rows: &[u8], out: &mut [f32]) {
        let row_bytes = self.row_bytes;
        assert!(
            queries.len().is_multiple_of(row_bytes) && rows.len().is_multiple_of(row_bytes),
            "a stored vector has {row_bytes} bytes"
        );
        let (query_count, row_count) = (queries.len() / row_bytes, rows.len() / row_bytes);
        assert_eq!(out.len(), query_count * row_count, "each query meets each row once");
        let job = Job { queries, rows, row_bytes, sign: self.sign };
        let kernel = self.cosine.as_ref().map_or(&self.kernel, |cosine| &cosine.dot);
        // SAFETY: the instruction set is present, by the invariant of `Kernels`; the
        // lengths were checked above.
        unsafe { tiles::compare(kernel, job, out) };
        if let Some(cosine) = &self.cosine {
            cosine.settle_many(job, out);
        }
    }

    /// Converts a bound on keys into a bound for codes. Codes estimate inner products, even for
    /// cosine. There a row may be nearer than its product with the query suggests, because rounding
    /// changed its length.
    #[inline]
    pub fn bound_of_codes(&self, key: f32) -> f32 {
        self.cosine.as_ref().map_or(key, |cosine| cosine.product_within(key))
    }

    /// Converts a key to the metric's own score, which users see.
    #[inline]
    pub fn score(&self, key: f32) -> f32 {
        // Adding zero turns the -0.0 of a negated product into 0.0.
        self.sign * key + 0.0
    }
}

impl std::fmt::Debug for Comparer {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Comparer").field("vector", &self.vector).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests;
