//! Making the records of a finished graph.

use super::links::Targets;
use super::origin::Origin;
use super::packed::{Packer, Remainder};
use super::records::{LaneScratch, Layout, Point, RecordLink};
use super::stored::{self, Own};
use crate::hot::Hot;
use crate::{IndexError, Vectors};
use rayon::prelude::*;
use vicinal_distance::{PACKED_TERMS_BYTES, PackedBits, prefetch};
use vicinal_types::{Cancel, Stopped};

/// Records between two deadline checks.
const RECORDS_PER_CHECK: u32 = 1_024;

/// The centre of a vertex is the mean of this many nearest neighbours and the vertex itself, which
/// has the weight below.
const CENTRE_NEIGHBORS: usize = 16;
const CENTRE_OWN_WEIGHT: f32 = 4.0;

/// The input for records: the row of every vertex, minus the mean and rotated.
pub(super) struct Encoder<'a> {
    vectors: &'a Vectors,
    rows: &'a [u32],
    origin: &'a Origin,
    pub(super) dim: usize,
    /// A code of eight bits for every row. Without these, a row is rotated each time it is needed.
    packed: Option<(&'a Packer, Hot)>,
}

/// Memory of an encoding thread.
#[derive(Default)]
struct Scratch {
    rotated: Vec<f32>,
    mean_dots: Vec<f32>,
    centre: Vec<f32>,
    lane: LaneScratch,
}

impl<'a> Encoder<'a> {
    /// Takes a packer if its codes tell the rows apart. Runs on the pool it is called in.
    pub(super) fn new(
        (vectors, rows): (&'a Vectors, &'a [u32]),
        origin: &'a Origin,
        packer: Option<&'a Packer>,
    ) -> Result<Self, IndexError> {
        let dim = origin.rotation.rotated_dim();
        let mut encoder = Self { vectors, rows, origin, dim, packed: None };
        if let Some(packer) = packer {
            let mut codes = Hot::zeroed(vectors.len() as usize * (dim + PACKED_TERMS_BYTES))?;
            let each = codes.bytes_mut().par_chunks_exact_mut(dim + PACKED_TERMS_BYTES);
            each.zip(0..vectors.len()).for_each_init(
                Remainder::default,
                |remainder, (code, row)| {
                    packer.begin(vectors.row(row), remainder);
                    remainder.pack(PackedBits::Eight, code);
                },
            );
            encoder.packed = Some((packer, codes));
        }
        Ok(encoder)
    }

    /// The code of a vertex, or its row.
    fn source(&self, vertex: u32) -> &[u8] {
        let (row, bytes) = (self.rows[vertex as usize], self.dim + PACKED_TERMS_BYTES);
        match &self.packed {
            Some((_, codes)) => &codes.bytes()[row as usize * bytes..][..bytes],
            None => self.vectors.row(row),
        }
    }

    /// Encodes the ways from the mean to some vertices.
    pub(super) fn block(&self, layout: &Layout, ends: &[u32], record: &mut [u8]) {
        self.ways(layout, (None, ends), &mut Scratch::default(), record);
    }

    /// Encodes the ways from a vertex, or else the mean, to some vertices.
    fn ways(
        &self,
        layout: &Layout,
        (start, ends): (Option<u32>, &[u32]),
        Scratch { rotated, mean_dots, centre, lane }: &mut Scratch,
        record: &mut [u8],
    ) {
        let (kind, dim) = (self.vectors.vector_type(), self.dim);
        ends.iter().for_each(|to| prefetch(self.source(*to)));
        rotated.resize((ends.len() + 1) * dim, 0.0);
        mean_dots.resize(ends.len() + 1, 0.0);
        let points = rotated.chunks_exact_mut(dim).zip(mean_dots.iter_mut());
        for ((out, mean_dot), &vertex) in points.zip(ends.iter().chain(&start)) {
            *mean_dot = match &self.packed {
                Some((packer, _)) => packer.unpack(self.source(vertex), out),
                None => self.origin.rotate(kind, self.source(vertex), out),
            };
        }
        let point =
            |at: usize| Point { rotated: &rotated[at * dim..][..dim], mean_dot: mean_dots[at] };
        let (from, near) = (point(ends.len()), start.map_or(0, |_| ends.len()));
        centre_of(from.rotated, rotated.chunks_exact(dim).take(near), centre);
        let link = |(at, &vertex)| RecordLink { at, vertex, from, to: point(at), centre };
        layout.put_all(kind.metric(), ends.iter().enumerate().map(link), lane, record);
    }

    /// Writes the records of all vertices.
    pub(super) fn records(
        &self,
        (layout, own): (&Layout, &Own),
        targets: &Targets,
        out: &mut [u8],
        cancel: &Cancel,
    ) -> Result<(), Stopped> {
        let records = out.par_chunks_exact_mut(layout.bytes).zip(0..u32::MAX);
        records.try_for_each_init(Scratch::default, |scratch, (record, vertex)| {
            self.ways(layout, (Some(vertex), targets.taken(vertex)), scratch, record);
            let (row, out) =
                (self.vectors.row(self.rows[vertex as usize]), &mut record[layout.vector.clone()]);
            match own {
                Own::Plain(of) => {
                    stored::convert(self.vectors.vector_type(), row, of.vector_type(), out)
                }
                Own::Packed(_) => out.copy_from_slice(self.source(vertex)),
            }
            if vertex.is_multiple_of(RECORDS_PER_CHECK) { cancel.check() } else { Ok(()) }
        })
    }
}

/// Writes the weighted mean of a vertex and its first neighbours.
pub(super) fn centre_of<'a>(
    own: &[f32],
    near: impl Iterator<Item = &'a [f32]>,
    centre: &mut Vec<f32>,
) {
    centre.clear();
    centre.resize(own.len(), 0.0);
    let mut count = CENTRE_OWN_WEIGHT;
    for other in near.take(CENTRE_NEIGHBORS) {
        centre.iter_mut().zip(other).zip(own).for_each(|((sum, other), own)| *sum += other - own);
        count += 1.0;
    }
    centre.iter_mut().zip(own).for_each(|(sum, own)| *sum = own + *sum / count);
}
