//! Shared codes: each vertex has one [packed code](super::packed), which steers every walk to it.
//!
//! These first codes lie in a table of their own. It is small, so much of it stays in the caches.
//! A record is read only when its vertex is expanded:
//!
//! | bytes         | field                                                       |
//! |--------------:|-------------------------------------------------------------|
//! | 4 · `degree`  | the neighbours; a free place names the vertex itself        |
//! | a packed code | the second code, which makes the estimate nearly exact      |

use super::links::Targets;
use super::origin::Origin;
use super::packed::{Packer, Remainder, Views, key};
use super::places::NO_PLACE;
use super::probes::Probes;
use crate::hot::Hot;
use crate::words::Words;
use crate::{IndexError, Vectors};
use bytes::Bytes;
use rayon::prelude::*;
use vicinal_distance::{PACKED_TERMS_BYTES, PackedBits, PackedCodes, kernels, prefetch_each};
use vicinal_types::Cancel;
use zerocopy::{FromBytes, IntoBytes};

/// Rows that are coded between two deadline checks.
const BATCH_ROWS: usize = 2_048;

/// The part of the rows whose neighbours first codes may blur.
const BLURRED_MAX: f32 = 0.05;

/// The blur that is allowed: half as much again as on a million random vectors, where both still steer.
const BLURS: [(PackedBits, f32); 2] = [(PackedBits::Two, 1.6), (PackedBits::Four, 0.5)];

/// The sizes of codes and records.
#[derive(Clone, Copy, Debug)]
pub(super) struct Shape {
    /// The bits of first and second codes.
    pub(super) bits: [PackedBits; 2],
    pub(super) code_bytes: usize,
    pub(super) record_bytes: usize,
    links_bytes: usize,
}

/// All that a walk over shared codes needs beside the records.
#[derive(Clone, Debug)]
pub(super) struct Shared {
    pub(super) shape: Shape,
    pub(super) packer: Packer,
    /// The first code of every vertex.
    pub(super) codes: Bytes,
    /// The vertices that walks begin at.
    pub(super) landmarks: Words,
    /// The part of their lead that a walk takes from [hubs](super::hubs). Mostly 0.
    pub(super) handicap: f32,
}

/// The fewest bits with which first codes steer a walk. In a dense cluster, hundreds of rows may be
/// nearer to each other than coarse codes can tell.
pub(super) fn first_bits(
    vectors: &Vectors,
    probes: &Probes,
    (packer, origin): (&Packer, &Origin),
) -> PackedBits {
    let steers = |&(bits, blur): &_| {
        probes.blurred_by(blur, packer.keys(vectors, origin, bits)) <= BLURRED_MAX
    };
    BLURS.into_iter().find(steers).map_or(PackedBits::Eight, |(bits, _)| bits)
}

impl Shape {
    pub(super) fn new(dim: usize, degree: usize, first: PackedBits) -> Self {
        let bits = [first, PackedBits::Four];
        let [first, second] = bits.map(|bits| bits.bytes(dim) + PACKED_TERMS_BYTES);
        let (code_bytes, links_bytes) = (first, 4 * degree);
        Self { bits, code_bytes, record_bytes: links_bytes + second, links_bytes }
    }

    /// The bytes of a second code.
    pub(super) fn second_bytes(self) -> usize {
        self.record_bytes - self.links_bytes
    }

    /// Makes the first codes and the records. `places` has the vertex of each row. The rows are read
    /// in their order, since they may not fit into memory.
    pub(super) fn encode(
        self,
        packer: &Packer,
        (vectors, places): (&Vectors, &[u32]),
        targets: &Targets,
        cancel: &Cancel,
    ) -> Result<[Bytes; 2], IndexError> {
        let Self { bits, code_bytes, record_bytes, links_bytes } = self;
        let mut codes = Hot::zeroed(targets.len() * code_bytes)?;
        let mut records = Hot::zeroed(targets.len() * record_bytes)?;
        let both = code_bytes + record_bytes;
        let mut batch = vec![0; BATCH_ROWS.min(places.len()) * both];
        for (first, places) in (0..).step_by(BATCH_ROWS).zip(places.chunks(BATCH_ROWS)) {
            cancel.check()?;
            let rows = batch.par_chunks_exact_mut(both).zip(places).zip(first..vectors.len());
            let rows = rows.filter(|((_, place), _)| **place != NO_PLACE);
            rows.for_each_init(Remainder::default, |remainder, ((out, &place), row)| {
                let (code, record) = out.split_at_mut(code_bytes);
                record[..links_bytes].copy_from_slice(targets.of(place).as_bytes());
                packer.begin(vectors.row(row), remainder);
                remainder.pack(bits[0], code);
                remainder.pack(bits[1], &mut record[links_bytes..]);
            });
            for (made, &place) in
                batch.chunks_exact(both).zip(places).filter(|of| *of.1 != NO_PLACE)
            {
                let (code, record) = made.split_at(code_bytes);
                for (all, one) in [(&mut codes, code), (&mut records, record)] {
                    all.bytes_mut()[place as usize * one.len()..][..one.len()].copy_from_slice(one);
                }
            }
        }
        Ok([codes.freeze(), records.freeze()])
    }
}

impl Shared {
    /// The neighbours in a record.
    #[inline]
    pub(super) fn links<'a>(&self, record: &'a [u8]) -> &'a [u32] {
        <[u32]>::ref_from_bytes(&record[..self.shape.links_bytes]).expect("records are aligned")
    }

    /// The second code in a record.
    #[inline]
    pub(super) fn second_code<'a>(&self, record: &'a [u8]) -> &'a [u8] {
        &record[self.shape.links_bytes..]
    }

    /// The first code of a vertex.
    #[inline]
    pub(super) fn code(&self, vertex: u32) -> &[u8] {
        &self.codes[vertex as usize * self.shape.code_bytes..][..self.shape.code_bytes]
    }

    /// Prefetches the first codes of some vertices.
    #[inline]
    pub(super) fn ask(&self, vertices: &[u32]) {
        prefetch_each(&self.codes, self.shape.code_bytes, vertices);
    }

    /// Estimates the keys of some vertices by their first codes.
    #[inline]
    pub(super) fn estimate(&self, views: &Views, vertices: &[u32], keys: &mut [f32]) {
        self.estimate_before(views, (vertices, &[]), keys);
    }

    /// The same, and meanwhile prefetches the codes of the vertices `ahead`.
    #[inline]
    pub(super) fn estimate_before(
        &self,
        views: &Views,
        (vertices, ahead): (&[u32], &[u32]),
        keys: &mut [f32],
    ) {
        let Shape { bits: [bits, _], code_bytes: stride, .. } = self.shape;
        let codes = PackedCodes { bytes: &self.codes, stride, bits, ahead };
        kernels().packed_keys(&views.queries()[0], codes, vertices, keys);
    }

    /// Corrects the estimate of a vertex by the second code in its record.
    #[inline]
    pub(super) fn refined(&self, views: &Views, estimate: f32, record: &[u8]) -> f32 {
        let second = key(&views.queries()[1], self.shape.bits[1], self.second_code(record));
        (estimate + second).min(f32::INFINITY)
    }
}
