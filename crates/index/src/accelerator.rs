//! Searching whole segments on a device beside the CPU.
//!
//! A device sums in a different order and with fewer bits, so its result is not final. It returns
//! [`Candidates`] and a bound for all other rows. [`settle`] compares the candidates with the CPU's
//! kernels and checks whether the bound proves that they contain the answer. A proven answer equals
//! a scan's bit for bit. Otherwise the caller scans.

mod question;
mod simulated;

use crate::{Clustering, Ivf, Neighbor, RowOrder, TopK, Vectors};
use vicinal_types::{Bitmap, Cancel, Stopped, VectorType};

pub use question::Question;
pub use simulated::{Faults, SimulatedAccelerator};

/// Devices that hold rows and search all of them for many queries at once.
///
/// Rows are identified by their [`Vectors`]: clones that share their bytes are the same rows.
pub trait Accelerator: IndexWork + Send + Sync {
    /// The devices and what they hold.
    fn devices(&self) -> Vec<DeviceState>;

    /// Whether rows of this type can be searched for `k` neighbours, or in `k` lists.
    fn takes(&self, vector: VectorType, k: usize) -> bool;

    /// The index in [`devices`](Self::devices) of the working device that holds the rows.
    fn home(&self, rows: &Vectors) -> Option<usize>;

    /// The device memory that the rows need, whether loaded or not. 0 if no device supports such
    /// rows.
    fn bytes(&self, rows: &Vectors) -> u64;

    /// Copies the rows to a device, evicting the least recently used rows if necessary. Rows that
    /// are already loaded stay.
    ///
    /// # Errors
    /// [`AcceleratorError`]; no new rows are resident in that case.
    fn load(&self, rows: &Vectors) -> Result<(), AcceleratorError>;

    /// Evicts the rows. Does nothing if they are not loaded.
    fn evict(&self, rows: &Vectors);

    /// Candidates for each query, in order.
    ///
    /// # Errors
    /// [`AcceleratorError`] if the rows are not resident or the device fails; no query
    /// has an answer then.
    fn search(
        &self,
        rows: &Vectors,
        batch: &Batch<'_>,
    ) -> Result<Vec<Candidates>, AcceleratorError>;
}

/// The work that devices do for indexes, besides searching rows.
pub trait IndexWork {
    /// Trains the centroids of a sample as [`Clustering::train_by`] does. It uses only free memory
    /// and releases it when done. Searches continue meanwhile.
    ///
    /// # Errors
    /// [`DeviceWorkError`] if no device has room, it fails, or training is cancelled.
    fn train(&self, clustering: &Clustering, cancel: &Cancel) -> Result<Vec<f32>, DeviceWorkError>;

    /// Copies an index's lists to the device that holds its rows, replacing another index's lists.
    /// Uses only free memory. The lists are evicted with the rows.
    ///
    /// # Errors
    /// [`AcceleratorError`] if the rows are not resident or there is no room beside them.
    fn load_lists(&self, rows: &Vectors, ivf: &Ivf) -> Result<(), AcceleratorError>;

    /// Returns slightly more than `k` near rows per query from its nearest `probes` lists, or from
    /// all lists if there are fewer. Returns fewer rows if those lists do not have enough allowed
    /// ones.
    ///
    /// # Errors
    /// [`AcceleratorError`] if rows or these lists are not resident, more neighbours or lists
    /// are asked for than [`takes`](Accelerator::takes) allows, or the device fails.
    fn search_lists(
        &self,
        rows: &Vectors,
        ivf: &Ivf,
        batch: &Batch<'_>,
        probes: usize,
    ) -> Result<Vec<Vec<u32>>, AcceleratorError>;
}

/// Queries that go over the rows together.
#[derive(Clone, Copy, Debug)]
pub struct Batch<'a> {
    /// Stored vectors of the rows' type, contiguous.
    pub queries: &'a [u8],
    /// Neighbours per query.
    pub k: usize,
    /// The allowed rows; `None` allows all.
    pub allowed: Option<&'a Bitmap>,
}

/// The candidates for a query's neighbours.
#[derive(Clone, Debug, PartialEq)]
pub struct Candidates {
    /// Allowed rows, each once.
    pub rows: Vec<u32>,
    /// No other allowed row has a smaller key, by any table of
    /// [`Kernels`](vicinal_distance::Kernels). `None`: there is no other allowed row.
    pub beyond: Option<f32>,
}

/// A device and what it holds.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DeviceState {
    /// The manufacturer's name for the device.
    pub name: String,
    /// Total memory.
    pub memory_bytes: u64,
    /// The memory that rows may use.
    pub budget_bytes: u64,
    /// The memory that rows use, in whole pages.
    pub used_bytes: u64,
    /// The part of `used_bytes` lost by rounding up to whole pages.
    pub rounding_bytes: u64,
    /// Sets of rows that it holds.
    pub resident: usize,
    /// Whether the device is unusable until the process restarts.
    pub is_lost: bool,
}

/// Why a device did not do what it was asked for.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AcceleratorError {
    /// There is no room, even after all permitted evictions.
    #[error("{wanted_bytes} bytes do not fit the {budget_bytes} of a device")]
    OutOfMemory {
        /// The size of the data to load.
        wanted_bytes: u64,
        /// The most that is available.
        budget_bytes: u64,
    },
    /// More is asked for than a search of lists on a device can keep.
    #[error(
        "{wanted} {what} are asked for, and a device finds {max} at most in lists: search \
             all rows there, or the lists on the CPU"
    )]
    TooMany {
        /// Lists or neighbours.
        what: &'static str,
        /// The number requested.
        wanted: usize,
        /// The most that is available.
        max: usize,
    },
    /// No working device holds the rows.
    #[error("the rows are on no device")]
    NotResident,
    /// The device is gone, and all that it held.
    #[error("device {device} is lost: {reason}")]
    Lost {
        /// Its name.
        device: String,
        /// The driver's error message.
        reason: String,
    },
    /// The operation failed, but a retry may work.
    #[error("device {device} failed: {reason}")]
    Failed {
        /// Its name.
        device: String,
        /// The driver's error message.
        reason: String,
    },
}

/// Why long-running work on a device did not finish.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum DeviceWorkError {
    /// The device refused or failed.
    #[error(transparent)]
    Device(#[from] AcceleratorError),
    /// It was stopped.
    #[error(transparent)]
    Stopped(#[from] Stopped),
}

/// The `k` nearest candidates, if they are proven to be the nearest of all rows. Ties are broken by
/// `order`.
///
/// # Panics
/// If a candidate is out of range, or `query` is not one stored vector.
pub fn settle(
    vectors: &Vectors,
    query: &[u8],
    k: usize,
    candidates: &Candidates,
    order: &RowOrder<'_>,
) -> Option<Vec<Neighbor>> {
    let mut top = TopK::new(k);
    for row in &candidates.rows {
        top.push_tied(vectors.key(query, *row), *row);
    }
    top.settle(order);
    let is_full = top.len() == k;
    let farthest = top.threshold();
    let is_proven = match candidates.beyond {
        None => true,
        // An equally near row might come first.
        Some(beyond) => is_full && farthest < beyond,
    };
    is_proven.then(|| top.into_sorted())
}

/// Whether two handles refer to the same rows.
pub fn are_same_rows(a: &Vectors, b: &Vectors) -> bool {
    a.bytes().as_ptr() == b.bytes().as_ptr()
        && a.len() == b.len()
        && a.vector_type() == b.vector_type()
}

#[cfg(test)]
mod tests {
    use super::*;
    use bytes::Bytes;
    use vicinal_types::{ElementType, Metric};

    fn rows() -> Vectors {
        let kind = VectorType::new(1, ElementType::U8, Metric::L2).expect("a kind");
        Vectors::new(kind, Bytes::from_static(&[0, 1, 2, 3, 4])).expect("five rows")
    }

    fn settled(k: usize, rows_found: &[u32], beyond: Option<f32>) -> Option<Vec<u32>> {
        let candidates = Candidates { rows: rows_found.to_vec(), beyond };
        let found = settle(&rows(), &[0], k, &candidates, &|a, b| a.cmp(&b))?;
        Some(found.iter().map(|neighbor| neighbor.row).collect())
    }

    #[test]
    fn what_the_bound_does_not_prove_is_no_answer() {
        assert_eq!(settled(2, &[2, 1, 0], Some(1.5)), Some(vec![0, 1]));
        assert_eq!(settled(2, &[2, 1, 0], Some(1.0)), None); // an equal row may be lower
        assert_eq!(settled(2, &[0], Some(9.0)), None);
        assert_eq!(settled(2, &[0], None), Some(vec![0]));
        assert_eq!(settled(2, &[2, 1, 0], Some(f32::NAN)), None);
    }

    #[test]
    fn equally_near_candidates_come_by_the_order_named() {
        let candidates = Candidates { rows: vec![1, 2, 3], beyond: None };
        let settled = |order: &RowOrder<'_>| {
            let found = settle(&rows(), &[2], 2, &candidates, order).expect("all are there");
            found.iter().map(|neighbor| neighbor.row).collect::<Vec<_>>()
        };
        assert_eq!(settled(&|a, b| a.cmp(&b)), [2, 1]);
        assert_eq!(settled(&|a, b| b.cmp(&a)), [2, 3]);
    }

    #[test]
    fn equal_bytes_elsewhere_are_other_rows() {
        let rows = rows();
        assert!(are_same_rows(&rows, &rows.clone()));
        let copy = Bytes::copy_from_slice(rows.bytes());
        let copy = Vectors::new(rows.vector_type(), copy).expect("five rows");
        assert!(!are_same_rows(&rows, &copy));
    }
}
