//! Rows on a device.

pub(crate) mod lists;

use crate::arguments::NormsArgs;
use crate::device::{Buffer, Device, Taken};
use crate::launch::{Compare, DeviceFacts, norms};
use crate::sources::{Element, Family, Module};
use lists::Lists;
use parking_lot::Mutex;
use std::sync::Arc;
use vicinal_index::{AcceleratorError, Ivf, Vectors};
use vicinal_types::{ElementType, Metric, VectorType};
use zerocopy::{FromBytes, IntoBytes};

/// Vectors are padded to a multiple of this many bytes, one tensor core step.
const PITCH: usize = 32;

/// Bytes copied at once where rows must be padded.
const STAGED_BYTES: usize = 8 << 20;

/// The properties of a vector type that kernels need.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Kind {
    pub(crate) vector: VectorType,
    pub(crate) element: Element,
    pub(crate) compare: Compare,
}

/// Rows on a device, and the squares of their lengths.
pub(crate) struct Resident<D: Device> {
    pub(crate) vectors: Vectors,
    pub(crate) kind: Kind,
    pub(crate) rows: Buffer<D>,
    pub(crate) norms: Buffer<D>,
    /// The squares of the lengths of the shortest and the longest row.
    pub(crate) norm_bounds: (f32, f32),
    /// The lists of an index over these rows, if loaded, and their memory use. Rank 2.
    pub(crate) lists: Mutex<Option<(Arc<Lists<D>>, Taken)>>,
}

impl Kind {
    /// `None` if there are no kernels for this vector type.
    pub(crate) fn of(vector: VectorType) -> Option<Self> {
        let element = match vector.element() {
            ElementType::F32 => Element::F32,
            ElementType::F16 => Element::F16,
            ElementType::Bf16 => Element::Bf16,
            ElementType::I8 => Element::I8,
            ElementType::U8 => Element::U8,
            ElementType::Binary => return None,
        };
        let compare = match vector.metric() {
            Metric::L2 => Compare::L2,
            Metric::InnerProduct | Metric::Cosine => Compare::Dot,
            Metric::Hamming | Metric::Jaccard => return None,
        };
        Some(Self { vector, element, compare })
    }

    pub(crate) fn is_integer(self) -> bool {
        match self.element {
            Element::I8 | Element::U8 => true,
            Element::F32 | Element::F16 | Element::Bf16 => false,
        }
    }

    pub(crate) fn element_bytes(self) -> usize {
        match self.element {
            Element::F32 => 4,
            Element::F16 | Element::Bf16 => 2,
            Element::I8 | Element::U8 => 1,
        }
    }

    /// Bytes of a vector on the device.
    pub(crate) fn pitch(self) -> usize {
        self.vector.row_bytes().next_multiple_of(PITCH)
    }

    #[expect(clippy::cast_possible_truncation, reason = "a vector has at most 128 KiB")]
    pub(crate) fn words(self) -> u32 {
        (self.pitch() / 4) as u32
    }

    /// Pads each vector with zeros.
    pub(crate) fn padded(self, stored: &[u8]) -> Vec<u8> {
        let mut padded = Vec::with_capacity(stored.len() / self.vector.row_bytes() * self.pitch());
        for row in stored.chunks_exact(self.vector.row_bytes()) {
            padded.extend_from_slice(row);
            padded.resize(padded.len().next_multiple_of(self.pitch()), 0);
        }
        padded
    }

    /// Sizes in bytes of the two allocations: the rows and their lengths.
    pub(crate) fn pieces(self, rows: u32) -> [u64; 2] {
        [self.pitch() as u64, 4].map(|each| u64::from(rows) * each)
    }

    /// The device memory that `rows` rows need.
    pub(crate) fn taken(self, facts: &DeviceFacts, rows: u32) -> Taken {
        Taken::by(facts, self.pieces(rows))
    }
}

impl<D: Device> Resident<D> {
    /// Copies rows to the device.
    pub(crate) fn load(
        device: &Arc<D>,
        vectors: &Vectors,
        kind: Kind,
    ) -> Result<Self, AcceleratorError> {
        // A search holds up all others of its device, so it must not be the one that compiles.
        for family in [Family::Flat, Family::Rerank] {
            device.prepare(Module::typed(family, kind.element))?;
        }
        let count = vectors.len() as usize;
        let rows = Buffer::new(device, count * kind.pitch())?;
        let row_bytes = kind.vector.row_bytes();
        let staged_rows = (STAGED_BYTES / kind.pitch()).max(1);
        let chunks = vectors.bytes().chunks(staged_rows * row_bytes);
        for (at, chunk) in chunks.enumerate() {
            let to = at * staged_rows * kind.pitch();
            let padded = if row_bytes == kind.pitch() { Vec::new() } else { kind.padded(chunk) };
            let bytes = if padded.is_empty() { chunk } else { &padded };
            // SAFETY: nothing is launched with this memory yet.
            unsafe { rows.upload(to, bytes)? };
        }
        let (norms, norm_bounds) = measure(device, kind, &rows, vectors.len())?;
        let (vectors, lists) = (vectors.clone(), Mutex::new(None));
        Ok(Self { vectors, kind, rows, norms, norm_bounds, lists })
    }

    /// The loaded lists, if they belong to this index.
    pub(crate) fn lists_of(&self, ivf: &Ivf) -> Option<Arc<Lists<D>>> {
        let lists = self.lists.lock().as_ref().map(|(lists, _)| Arc::clone(lists))?;
        lists.are_of(ivf).then_some(lists)
    }

    /// The device memory used by the rows and their lists.
    pub(crate) fn taken(&self) -> Taken {
        let lists = self.lists.lock().as_ref().map(|(_, taken)| *taken);
        std::iter::once(self.kind.taken(self.rows.facts(), self.vectors.len())).chain(lists).sum()
    }
}

/// Computes the squared lengths on the device. Returns them with the least and the largest.
fn measure<D: Device>(
    device: &Arc<D>,
    kind: Kind,
    rows: &Buffer<D>,
    count: u32,
) -> Result<(Buffer<D>, (f32, f32)), AcceleratorError> {
    let norms_of = Buffer::new(device, count as usize * 4)?;
    let args = NormsArgs {
        rows: rows.address(),
        norms: norms_of.address(),
        row_count: count,
        words: kind.words(),
    };
    let launch = norms(device.facts(), kind.element, count);
    // SAFETY: there are `count` rows of the stated number of words, and four output bytes per row.
    // The download below waits for the launch.
    unsafe { device.launch(&launch, args.as_bytes())? };
    let mut lengths = vec![0u32; count as usize];
    norms_of.download(0, lengths.as_mut_bytes())?;
    if kind.is_integer() {
        return Ok((norms_of, (0.0, 0.0))); // integers, of which nothing is lost
    }
    let lengths = <[f32]>::ref_from_bytes(lengths.as_bytes());
    let bounds = lengths.map_or((0.0, f32::INFINITY), |lengths| {
        let fold = |from, by: fn(f32, f32) -> f32| lengths.iter().copied().fold(from, by);
        (fold(f32::INFINITY, f32::min), fold(0.0, f32::max))
    });
    Ok((norms_of, bounds))
}
