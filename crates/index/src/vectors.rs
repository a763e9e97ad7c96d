//! The stored vectors that an index covers.

use crate::error::check_parameter;
use crate::{IndexError, OnDisk};
use bytes::Bytes;
use std::ops::Range;
use std::sync::Arc;
use vicinal_distance::{Comparer, kernels, prefetch, prefetch_far, prefetch_pages};
use vicinal_types::{ElementType, Metric, VectorType, limits};

/// Bytes prefetched ahead: about as many cache lines as a core can have in flight.
const BYTES_AHEAD: usize = 2_048;

/// Rows up to this size are asked for whole.
const SHORT_ROW_BYTES: usize = 512;

const PAGE_BYTES: usize = 4_096;

/// Bytes read from disk at once during a sequential scan.
const WINDOW_BYTES: usize = 1024 * 1024;

/// Stored vectors, row after row, contiguous; clones share the bytes.
#[derive(Clone, Debug)]
pub struct Vectors {
    comparer: Comparer,
    row_bytes: usize,
    /// Bytes from one row to the next. More than a row has, if these are the prefixes of longer ones.
    stride: usize,
    /// For prefixes under cosine, which are no unit vectors: their inner product.
    products: Option<Arc<Comparer>>,
    len: u32,
    bytes: Bytes,
    on_disk: OnDisk,
}

impl Vectors {
    /// Takes little-endian rows of `vector`'s element type.
    ///
    /// # Errors
    /// [`IndexError`] if the bytes are not whole rows, or too many.
    pub fn new(vector: VectorType, bytes: Bytes) -> Result<Self, IndexError> {
        let row_bytes = vector.row_bytes();
        if !bytes.len().is_multiple_of(row_bytes) {
            return Err(IndexError::PartialVector { bytes: bytes.len(), row_bytes });
        }
        let (rows, max) = (bytes.len() / row_bytes, limits::SEGMENT_ROWS_MAX);
        let len = u32::try_from(rows).ok().filter(|_| rows <= max);
        let len = len.ok_or(IndexError::TooManyRows { rows, max })?;
        Ok(Self {
            comparer: Comparer::new(vector, kernels()),
            row_bytes,
            stride: row_bytes,
            products: None,
            len,
            bytes,
            on_disk: OnDisk::default(),
        })
    }

    /// The same bytes under another metric. None if it does not go with the elements.
    pub fn under(&self, metric: Metric) -> Option<Self> {
        let vector = self.vector_type().under(metric).ok()?;
        Some(Self { comparer: Comparer::new(vector, kernels()), ..self.clone() })
    }

    /// The first dimensions of each row, in place. They can be read and compared only row by row.
    ///
    /// # Errors
    /// [`IndexError`] unless they are numbers, and fewer than a row has.
    pub(crate) fn prefixes(&self, dimensions: u32) -> Result<Self, IndexError> {
        let whole = self.vector_type();
        if whole.element() == ElementType::Binary {
            return Err(IndexError::BinaryLists);
        }
        let max = u32::try_from(whole.dim() - 1).unwrap_or(u32::MAX);
        check_parameter("dimensions", dimensions, 1, max)?;
        let kind = whole.truncated(dimensions);
        let products = (kind.metric() == Metric::Cosine).then(|| {
            let kind = kind.under(Metric::InnerProduct).expect("all numbers have products");
            Arc::new(Comparer::new(kind, kernels()))
        });
        let (comparer, row_bytes) = (Comparer::new(kind, kernels()), kind.row_bytes());
        Ok(Self { comparer, row_bytes, products, ..self.clone() })
    }

    /// Whether these are the [prefixes](Self::prefixes) of longer rows.
    #[inline]
    pub(crate) fn are_prefixes(&self) -> bool {
        self.stride != self.row_bytes
    }

    /// How many rows there are.
    pub fn len(&self) -> u32 {
        self.len
    }

    /// Whether there are no rows.
    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// The stored bytes of one row.
    ///
    /// # Panics
    /// If `row` is not below [`len`](Self::len).
    #[inline]
    pub fn row(&self, row: u32) -> &[u8] {
        let start = row as usize * self.stride;
        &self.bytes[start..start + self.row_bytes]
    }

    /// All rows.
    pub fn bytes(&self) -> &Bytes {
        &self.bytes
    }

    /// How much of the rows is only on disk.
    #[inline]
    pub fn on_disk(&self) -> &OnDisk {
        &self.on_disk
    }

    /// The vectors of consecutive rows.
    ///
    /// # Panics
    /// If the range extends beyond the rows.
    pub fn some(&self, rows: Range<u32>) -> Self {
        let bytes = rows.start as usize * self.stride..rows.end as usize * self.stride;
        Self { len: rows.end - rows.start, bytes: self.bytes.slice(bytes), ..self.clone() }
    }

    /// Asks for one of several scattered rows that are compared soon.
    ///
    /// For a long row, one line of each page is enough to start the address translation. The CPU
    /// streams the rest faster by itself.
    #[inline]
    pub(crate) fn ask_memory(&self, row: u32) {
        let row = self.row(row);
        if row.len() <= SHORT_ROW_BYTES {
            return prefetch_far(row);
        }
        row.chunks(PAGE_BYTES).for_each(|page| prefetch_far(&page[..1]));
        prefetch_far(&row[row.len() - 1..]);
    }

    /// Prefetches rows that will be compared soon, if some rows are only on disk.
    #[inline]
    pub fn ask_disk(&self, rows: impl IntoIterator<Item = u32>) {
        if self.on_disk.is_any() {
            rows.into_iter().for_each(|row| prefetch_pages(self.row(row)));
        }
    }

    /// Periodically reads ahead from disk for a sequential scan, which has reached row `first` in
    /// steps of `block` rows.
    #[inline]
    pub(crate) fn ask_disk_in_order(&self, first: u32, block: usize) {
        if self.on_disk.is_any() {
            let start = first as usize * self.stride;
            let before = start.saturating_sub(block * self.stride);
            if first == 0 || start / WINDOW_BYTES > before / WINDOW_BYTES {
                let end = self.bytes.len().min(start + block * self.stride + 2 * WINDOW_BYTES);
                prefetch_pages(&self.bytes[start..end]);
            }
        }
    }

    /// The type of the vectors.
    pub fn vector_type(&self) -> VectorType {
        self.comparer.vector_type()
    }

    /// How the vectors are compared.
    pub fn comparer(&self) -> &Comparer {
        &self.comparer
    }

    /// How many scattered rows to prefetch.
    #[inline]
    pub(crate) fn rows_ahead(&self) -> usize {
        (BYTES_AHEAD / self.row_bytes).clamp(2, 16)
    }

    /// The stored bytes of `count` rows from `first` on.
    #[inline]
    pub(crate) fn rows(&self, first: u32, count: usize) -> &[u8] {
        assert!(!self.are_prefixes(), "prefixes are not contiguous");
        let start = first as usize * self.row_bytes;
        &self.bytes[start..start + count * self.row_bytes]
    }

    /// The key of a query and a row.
    #[inline]
    pub(crate) fn key(&self, query: &[u8], row: u32) -> f32 {
        match &self.products {
            None => self.comparer.key(query, self.row(row)),
            Some(products) => cosine_key(products, query, self.row(row)),
        }
    }

    /// The keys of a query and the rows from `first` on.
    #[inline]
    pub(crate) fn keys(&self, query: &[u8], first: u32, keys: &mut [f32]) {
        /// The CPU does not stream across the gaps between prefixes.
        const AHEAD: u32 = 8;
        if !self.are_prefixes() {
            return self.comparer.keys(query, self.rows(first, keys.len()), keys);
        }
        for (key, row) in keys.iter_mut().zip(first..) {
            prefetch(self.row((row + AHEAD).min(self.len - 1)));
            *key = self.key(query, row);
        }
    }
}

/// The key of a unit vector and a row of any length. Zeros are at right angles to everything.
#[inline(never)]
fn cosine_key(products: &Comparer, query: &[u8], row: &[u8]) -> f32 {
    let key = products.key(query, row) / (-products.key(row, row)).sqrt();
    if key.is_finite() { key } else { 0.0 }
}
