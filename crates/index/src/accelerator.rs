//! Searching whole segments on a device beside the CPU.
//!
//! A device sums in another order and with fewer bits, so it does not answer: it names
//! [`Candidates`] and a bound for all other rows. [`settle`] compares the candidates by
//! the CPU's kernels and says whether the bound proves them to be the answer. What is
//! proven is bit for bit what a scan finds; what is not, the caller scans for.

mod question;
mod simulated;

use crate::{Clustering, Ivf, Neighbor, RowOrder, TopK, Vectors};
use vicinal_types::{Bitmap, Cancel, Stopped, VectorType};

pub use question::Question;
pub use simulated::{Faults, SimulatedAccelerator};

/// Devices that hold rows and search all of them for many queries at once.
///
/// Rows are those of [`Vectors`]: clones that share their bytes are the same rows.
pub trait Accelerator: IndexWork + Send + Sync {
    /// The devices and what they hold.
    fn devices(&self) -> Vec<DeviceState>;

    /// Whether rows of a type can be searched for so many neighbours, or in so many lists.
    fn takes(&self, vector: VectorType, k: usize) -> bool;

    /// The place among the [`devices`](Self::devices) of the one that has the rows and
    /// works.
    fn home(&self, rows: &Vectors) -> Option<usize>;

    /// Memory that the rows take on a device, whether they are there or not; 0 if none takes
    /// such rows.
    fn bytes(&self, rows: &Vectors) -> u64;

    /// Copies the rows to a device, which gives up others that were used longer ago, if
    /// it must. Rows that are there already stay.
    ///
    /// # Errors
    /// [`AcceleratorError`]; nothing is resident then that was not before.
    fn load(&self, rows: &Vectors) -> Result<(), AcceleratorError>;

    /// Forgets the rows; those that are not there are forgotten already.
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

/// What devices do for indexes, beside searching rows.
pub trait IndexWork {
    /// The centroids of a sample, found as [`Clustering::train_by`] does. It takes room that
    /// nothing else has, until it is done; searches go on meanwhile.
    ///
    /// # Errors
    /// [`DeviceWorkError`] if no device has room, it fails, or training is cancelled.
    fn train(&self, clustering: &Clustering, cancel: &Cancel) -> Result<Vec<f32>, DeviceWorkError>;

    /// Copies the lists of an index of the rows to the device that has these, into room that
    /// nothing else has, in the place of another index's. They are given up with the rows.
    ///
    /// # Errors
    /// [`AcceleratorError`] if the rows are not resident or there is no room beside them.
    fn load_lists(&self, rows: &Vectors, ivf: &Ivf) -> Result<(), AcceleratorError>;

    /// Rows near each query: some more than `k` of those in its nearest `probes` lists, or in
    /// all if there are fewer. Where these have fewer allowed rows, there are fewer.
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
    /// Neighbours of each.
    pub k: usize,
    /// Rows that count; `None`: all.
    pub allowed: Option<&'a Bitmap>,
}

/// Where a query's neighbours are.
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
    /// As its maker calls it.
    pub name: String,
    /// Memory in all.
    pub memory_bytes: u64,
    /// How much of it rows may take.
    pub budget_bytes: u64,
    /// How much they take, in whole pages.
    pub used_bytes: u64,
    /// How much of this is left over at the ends of pages.
    pub rounding_bytes: u64,
    /// Sets of rows that it holds.
    pub resident: usize,
    /// Whether it is gone until the process starts anew.
    pub is_lost: bool,
}

/// Why a device did not do what it was asked for.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AcceleratorError {
    /// There is no room, whatever may be given up.
    #[error("{wanted_bytes} bytes do not fit the {budget_bytes} of a device")]
    OutOfMemory {
        /// What was to be loaded.
        wanted_bytes: u64,
        /// What can be had.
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
        /// So many of them.
        wanted: usize,
        /// What can be had.
        max: usize,
    },
    /// The rows are on no device that works.
    #[error("the rows are on no device")]
    NotResident,
    /// The device is gone, and all that it held.
    #[error("device {device} is lost: {reason}")]
    Lost {
        /// Its name.
        device: String,
        /// What the driver says.
        reason: String,
    },
    /// This did not work; another time may.
    #[error("device {device} failed: {reason}")]
    Failed {
        /// Its name.
        device: String,
        /// What the driver says.
        reason: String,
    },
}

/// Why longer work on a device did not come to its end.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum DeviceWorkError {
    /// The device does not do it.
    #[error(transparent)]
    Device(#[from] AcceleratorError),
    /// It was stopped.
    #[error(transparent)]
    Stopped(#[from] Stopped),
}

/// The `k` nearest of the candidates, if these are proven to be the nearest of all; of equally
/// near ones those that come first in an order.
///
/// # Panics
/// If a candidate is no row, or `query` not one stored vector.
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

/// Whether two handles are of the same rows.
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
