//! Rounds of k-means on a device.
//!
//! The rows stay on the device. It returns each row's nearest centroid, the CPU sorts the rows into
//! clusters, and the device computes the means. The sums and their order are the same as on the
//! CPU.

use crate::arguments::{AssignArgs, MeansArgs};
use crate::device::{Buffer, Device, Taken};
use crate::launch::{DeviceFacts, assign, count_u32, means};
use std::sync::Arc;
use vicinal_index::{AcceleratorError, Clustering, DeviceWorkError};
use vicinal_types::Cancel;
use zerocopy::IntoBytes;

/// The device buffers that a round needs.
struct Rounds<D: Device> {
    device: Arc<D>,
    rows: Buffer<D>,
    centroids: Buffer<D>,
    /// An integer for each row.
    nearest: Buffer<D>,
    /// Rows, cluster after cluster.
    members: Buffer<D>,
    /// The start offset of each cluster's members, followed by the end offset.
    starts: Buffer<D>,
    row_count: usize,
    count: usize,
    dim: usize,
}

/// The device memory that training needs: the buffers of [`Rounds`].
pub(crate) fn taken(facts: &DeviceFacts, clustering: &Clustering) -> Taken {
    let Clustering { rows: ref values, dim, count, .. } = *clustering;
    let rows = values.len() / dim.max(1);
    let words = [values.len(), count * dim, 2 * rows, rows, count + 1];
    Taken::by(facts, words.map(|words| 4 * words as u64))
}

/// Trains the centroids of a non-empty sample.
pub(crate) fn train<D: Device>(
    device: &Arc<D>,
    clustering: &Clustering,
    cancel: &Cancel,
) -> Result<Vec<f32>, DeviceWorkError> {
    let rounds = Rounds::new(device, clustering)?;
    let nearest = |centroids: &[f32]| {
        cancel.check()?;
        Ok(rounds.nearest(centroids)?)
    };
    let means = |members: &[Vec<u32>], centroids: &mut [f32]| {
        cancel.check()?;
        Ok(rounds.means(members, centroids)?)
    };
    clustering.train_by(nearest, means)
}

impl<D: Device> Rounds<D> {
    fn new(device: &Arc<D>, clustering: &Clustering) -> Result<Self, AcceleratorError> {
        let Clustering { rows: ref values, dim, count, .. } = *clustering;
        let row_count = values.len() / dim;
        let words = |count: usize| Buffer::new(device, 4 * count);
        let this = Self {
            device: Arc::clone(device),
            rows: words(values.len())?,
            centroids: words(count * dim)?,
            nearest: words(2 * row_count)?,
            members: words(row_count)?,
            starts: words(count + 1)?,
            row_count,
            count,
            dim,
        };
        // SAFETY: nothing is launched with this memory yet.
        unsafe { this.rows.upload(0, values.as_bytes())? };
        Ok(this)
    }

    /// The nearest centroid of each row.
    fn nearest(&self, centroids: &[f32]) -> Result<Vec<u64>, AcceleratorError> {
        let args = AssignArgs {
            rows: self.rows.address(),
            centroids: self.centroids.address(),
            nearest: self.nearest.address(),
            row_count: count_u32(self.row_count),
            centroid_count: count_u32(self.count),
            dim: count_u32(self.dim),
            padding: 0,
        };
        // SAFETY: the round before has ended with a download; there are as many rows and
        // centroids as the arguments say, and a place for each row.
        unsafe {
            self.centroids.upload(0, centroids.as_bytes())?;
            self.device.launch(&assign(args.row_count), args.as_bytes())?;
        }
        let mut nearest = vec![0u64; self.row_count];
        self.nearest.download(0, nearest.as_mut_bytes())?;
        Ok(nearest)
    }

    /// Moves the most recently uploaded centroids to their means, except those without rows.
    fn means(&self, members: &[Vec<u32>], centroids: &mut [f32]) -> Result<(), AcceleratorError> {
        let mut starts = vec![0];
        starts.extend(members.iter().scan(0, |end, members| {
            *end += count_u32(members.len());
            Some(*end)
        }));
        let args = MeansArgs {
            rows: self.rows.address(),
            members: self.members.address(),
            starts: self.starts.address(),
            centroids: self.centroids.address(),
            dim: count_u32(self.dim),
            padding: 0,
        };
        // SAFETY: the previous launch ended with a download. Every row is a member of one cluster,
        // and every cluster has a start offset.
        unsafe {
            self.members.upload(0, members.concat().as_bytes())?;
            self.starts.upload(0, starts.as_bytes())?;
            self.device.launch(&means(count_u32(self.count)), args.as_bytes())?;
        }
        self.centroids.download(0, centroids.as_mut_bytes())
    }
}
