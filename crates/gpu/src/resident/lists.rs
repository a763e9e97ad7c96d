//! The lists of an IVF index on a device.

use super::{Kind, Resident};
use crate::device::{Buffer, Device, Taken};
use crate::launch::{DeviceFacts, LIST_ROWS_MAX, count_u32};
use crate::probe::{ProbePlan, ProbeSize, ProbeSource};
use std::sync::Arc;
use vicinal_index::{AcceleratorError, Ivf, IvfLists, ListCodes, are_same_rows};
use zerocopy::{Immutable, IntoBytes};

/// The lists of an index on a device.
pub(crate) struct Lists<D: Device> {
    pub(crate) centroids: Resident<D>,
    /// The start offset of each list among the members or blocks, followed by the end offset.
    pub(crate) starts: Buffer<D>,
    pub(crate) source: Source<D>,
}

pub(crate) enum Source<D: Device> {
    Rows { members: Buffer<D> },
    Codes(Codes<D>),
}

pub(crate) struct Codes<D: Device> {
    pub(crate) row_counts: Buffer<D>,
    pub(crate) blocks: Buffer<D>,
    pub(crate) codebook: Buffer<D>,
    pub(crate) dim: u32,
    pub(crate) groups: u32,
    pub(crate) planes: u32,
    pub(crate) block_words: u32,
}

fn put<D: Device, T: IntoBytes + Immutable>(
    device: &Arc<D>,
    values: &[T],
) -> Result<Buffer<D>, AcceleratorError> {
    let buffer = Buffer::new(device, size_of_val(values))?;
    // SAFETY: nothing is launched with this memory yet.
    unsafe { buffer.upload(0, values.as_bytes())? };
    Ok(buffer)
}

/// Turns counts into start offsets, followed by the end offset.
fn starts(counts: impl Iterator<Item = u32>) -> Vec<u32> {
    let ends = counts.scan(0, |end, count| {
        *end += count;
        Some(*end)
    });
    std::iter::once(0).chain(ends).collect()
}

/// The device memory that an index's lists need in addition to rows of this kind.
pub(crate) fn taken(
    facts: &DeviceFacts,
    kind: Kind,
    lists: &IvfLists<'_>,
) -> Result<Taken, AcceleratorError> {
    let count = lists.row_counts.len();
    let words = match usable_codes(facts, kind, lists) {
        Some(codes) => vec![count + 1, count, codes.blocks.len(), codes.codebook.len()],
        None => vec![count + 1, lists.members.len()],
    };
    let centroids = centroid_kind(lists)?.pieces(lists.centroids.len());
    Ok(Taken::by(facts, centroids.into_iter().chain(words.into_iter().map(|of| 4 * of as u64))))
}

/// The lists' codes, if they are precise enough to search. Codes below one bit per dimension are
/// too coarse for the number of rows kept.
fn usable_codes<'a, 'b>(
    facts: &DeviceFacts,
    kind: Kind,
    lists: &'b IvfLists<'a>,
) -> Option<&'b ListCodes<'a>> {
    lists.codes.as_ref().filter(|codes| {
        let source = ProbeSource::Codes(count_u32(codes.groups));
        let element = kind.element;
        let size = ProbeSize { element, source, queries: 1, probes: 1, k: LIST_ROWS_MAX };
        4 * codes.groups * codes.planes >= codes.dim && ProbePlan::new(facts, size).is_some()
    })
}

fn centroid_kind(lists: &IvfLists<'_>) -> Result<Kind, AcceleratorError> {
    Kind::of(lists.centroids.vector_type()).ok_or(AcceleratorError::NotResident)
}

impl<D: Device> Lists<D> {
    /// Copies lists to the device that holds their rows, which are of `kind`.
    pub(crate) fn load(
        device: &Arc<D>,
        kind: Kind,
        lists: &IvfLists<'_>,
    ) -> Result<Self, AcceleratorError> {
        let centroids = Resident::load(device, lists.centroids, centroid_kind(lists)?)?;
        let counts = lists.row_counts.iter().copied();
        let Some(codes) = usable_codes(device.facts(), kind, lists) else {
            let members = put(device, &lists.members)?;
            let starts = put(device, &starts(counts))?;
            return Ok(Self { centroids, starts, source: Source::Rows { members } });
        };
        let source = Source::Codes(Codes {
            row_counts: put(device, lists.row_counts)?,
            blocks: put(device, codes.blocks)?,
            codebook: put(device, &codes.codebook)?,
            dim: count_u32(codes.dim),
            groups: count_u32(codes.groups),
            planes: count_u32(codes.planes),
            block_words: count_u32(codes.block_words),
        });
        let starts = put(device, &starts(counts.map(|rows| rows.div_ceil(32))))?;
        Ok(Self { centroids, starts, source })
    }

    /// Whether the lists belong to this index.
    pub(crate) fn are_of(&self, ivf: &Ivf) -> bool {
        are_same_rows(&self.centroids.vectors, ivf.centroids())
    }
}
