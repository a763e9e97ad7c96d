//! Making the records of a finished graph.

use super::links::Targets;
use super::origin::Origin;
use super::records::{LaneScratch, Layout, Point, RecordLink};
use crate::Vectors;
use rayon::prelude::*;
use vicinal_distance::prefetch;
use vicinal_types::Metric;

/// The centre of a vertex is the mean of this many nearest neighbours and the vertex itself, which
/// has the weight below.
const CENTRE_NEIGHBORS: usize = 16;
const CENTRE_OWN_WEIGHT: f32 = 4.0;

/// The input for records: the row at every place, minus the mean and rotated.
pub(super) struct Encoder {
    metric: Metric,
    pub(super) dim: usize,
    rotated: Vec<f32>,
    mean_dots: Vec<f32>,
}

impl Encoder {
    /// Rotates these rows, on the pool it is called in.
    pub(super) fn new(vectors: &Vectors, rows: &[u32], origin: &Origin) -> Self {
        let (kind, dim) = (vectors.vector_type(), origin.rotation.rotated_dim());
        let mut rotated = vec![0.0; rows.len() * dim];
        let places = rotated.par_chunks_exact_mut(dim).zip(rows);
        let mean_dots =
            places.map(|(out, &row)| origin.rotate(kind, vectors.row(row), out)).collect();
        Self { metric: kind.metric(), dim, rotated, mean_dots }
    }

    fn point(&self, place: u32) -> Point<'_> {
        let rotated = &self.rotated[place as usize * self.dim..][..self.dim];
        Point { rotated, mean_dot: self.mean_dots[place as usize] }
    }

    /// Encodes the differences from a point to some vertices.
    pub(super) fn block(
        &self,
        layout: &Layout,
        from: Point<'_>,
        centre: &[f32],
        ends: &[u32],
        record: &mut [u8],
    ) {
        record[layout.codes.start..].fill(0);
        let mut scratch = LaneScratch::default();
        (ends.len()..layout.degree).for_each(|lane| layout.put_nothing(lane, record));
        for (at, &vertex) in ends.iter().enumerate() {
            let lane = RecordLink { at, vertex, from, to: self.point(vertex), centre };
            layout.put(self.metric, &lane, &mut scratch, record);
        }
    }

    /// Writes the records of all vertices. `own` writes a vector.
    pub(super) fn records(
        &self,
        layout: &Layout,
        targets: &Targets,
        own: impl Fn(u32, &mut [u8]) + Sync,
        out: &mut [u8],
    ) {
        let records = out.par_chunks_exact_mut(layout.bytes).zip(0..u32::MAX);
        records.for_each_init(Vec::new, |centre, (record, vertex)| {
            let near = targets.taken(vertex);
            near.iter().for_each(|to| prefetch(self.point(*to).rotated));
            own(vertex, &mut record[layout.vector.clone()]);
            let from = self.point(vertex);
            centre_of(from.rotated, near.iter().map(|to| self.point(*to).rotated), centre);
            self.block(layout, from, centre, near, record);
        });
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
