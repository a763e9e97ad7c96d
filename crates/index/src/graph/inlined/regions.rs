//! Regions: clusters that lie far from the rows' mean, compared with their own size.
//!
//! The error of a code grows with the length of what it codes. So the rows of such a cluster are
//! coded from its own centre. Most data has one region.

use super::origin::mean;
use crate::Vectors;
use crate::codes::floats;
use crate::words::Words;
use vicinal_distance::kernels;

/// Regions at most. A query is prepared for each, which takes as long as half a step of a walk.
pub(super) const REGIONS_MAX: usize = 32;

/// Rows in which regions are looked for, and how many of them a region needs.
const SAMPLE_ROWS: u32 = 2_048;
const MEMBERS_MIN: usize = 6;

/// A centre must divide the squared distances of its rows by this. That is worth 1.5 bits.
const GAIN_MIN: f32 = 8.0;

/// From this gain on, the rounding of a query's tables blurs inlined codes as much as their own error.
const BLURRING_GAIN: f32 = 2_000.0;

/// The centres that rows are coded from, a float a dimension each. There is at least one.
#[derive(Clone, Debug)]
pub(super) struct Regions {
    centres: Words,
    dim: usize,
}

impl Regions {
    /// Looks for regions in a sample.
    pub(super) fn find(vectors: &Vectors) -> Self {
        let (sample, mut centres) = (sample(vectors), vec![mean(vectors)]);
        for cell in cells(&sample, &seeds(&sample)).iter().filter(|of| of.len() >= MEMBERS_MIN) {
            let centre = mean_of(cell);
            let near: f32 = cell.iter().map(|row| kernels().l2_f32(row, &centre)).sum();
            let far: f32 = cell.iter().map(|row| nearest(&centres, row).1).sum();
            if near > 0.0 && near * GAIN_MIN < far && centres.len() < REGIONS_MAX {
                centres.push(centre);
            }
        }
        if centres.len() > 1 {
            centres = cells(&sample, &centres).iter().map(|cell| mean_of(cell)).collect();
        }
        Self { centres: Words::from_floats(&centres.concat()), dim: vectors.vector_type().dim() }
    }

    /// Takes stored centres, if they are whole and not too many.
    pub(super) fn new(centres: Words, dim: usize) -> Option<Self> {
        let len = centres.get().len();
        let is_right = len.is_multiple_of(dim) && (1..=REGIONS_MAX).contains(&(len / dim));
        is_right.then_some(Self { centres, dim })
    }

    pub(super) fn words(&self) -> &Words {
        &self.centres
    }

    pub(super) fn centres(&self) -> impl ExactSizeIterator<Item = &[f32]> {
        self.centres.floats().chunks_exact(self.dim)
    }

    pub(super) fn centre(&self, region: u8) -> &[f32] {
        &self.centres.floats()[usize::from(region) * self.dim..][..self.dim]
    }

    /// The region of a vector, and its squared distance from that centre.
    pub(super) fn of(&self, values: &[f32]) -> (u8, f32) {
        nearest(self.centres(), values)
    }

    /// Whether the distances between the regions are most of the rows' spread. The mean then says
    /// nothing about a row.
    pub(super) fn are_far(&self, vectors: &Vectors) -> bool {
        if self.centres().len() == 1 {
            return false;
        }
        let (sample, mean) = (sample(vectors), mean(vectors));
        let within: f32 = sample.iter().map(|row| self.of(row).1).sum();
        2.0 * within < sample.iter().map(|row| kernels().l2_f32(row, &mean)).sum()
    }
}

/// Whether the rows lie in far regions, of which one is too small for inlined codes.
pub(crate) fn has_far_clusters(vectors: &Vectors) -> bool {
    let regions = Regions::find(vectors);
    if !regions.are_far(vectors) {
        return false;
    }
    let (mean, mut sums) = (mean(vectors), [(0.0, 0.0); REGIONS_MAX]);
    for row in sample(vectors) {
        let (region, squared) = regions.of(&row);
        let (near, far) = &mut sums[usize::from(region)];
        *near += squared;
        *far += kernels().l2_f32(&row, &mean);
    }
    sums.into_iter().any(|(near, far)| near > 0.0 && near * BLURRING_GAIN < far)
}

fn sample(vectors: &Vectors) -> Vec<Vec<f32>> {
    let kind = vectors.vector_type();
    let decoded = |row| {
        let mut values = vec![0.0; kind.dim()];
        floats::decode(kind.element(), vectors.row(row), &mut values);
        values
    };
    floats::sample(vectors, SAMPLE_ROWS).map(decoded).collect()
}

/// Rows spread evenly, which meet the large clusters. Then each time the row farthest from all so
/// far, which meets the small ones.
fn seeds(sample: &[Vec<f32>]) -> Vec<Vec<f32>> {
    let count = (sample.len() / (8 * MEMBERS_MIN)).clamp(1, REGIONS_MAX);
    let step = sample.len().div_ceil(count.div_ceil(2)).max(1);
    let mut seeds: Vec<_> = sample.iter().step_by(step).cloned().collect();
    let mut gaps: Vec<f32> = sample.iter().map(|row| nearest(&seeds, row).1).collect();
    for _ in 0..count {
        let farthest = sample.iter().zip(&gaps).max_by(|a, b| a.1.total_cmp(b.1));
        let Some((seed, _)) = farthest else { break };
        for (gap, row) in gaps.iter_mut().zip(sample) {
            *gap = gap.min(kernels().l2_f32(row, seed));
        }
        seeds.push(seed.clone());
    }
    seeds
}

/// The rows by their nearest centre, the largest group first. None is empty.
fn cells<'a>(sample: &'a [Vec<f32>], centres: &[Vec<f32>]) -> Vec<Vec<&'a [f32]>> {
    let mut cells = vec![Vec::new(); centres.len()];
    sample.iter().for_each(|row| cells[usize::from(nearest(centres, row).0)].push(&row[..]));
    cells.retain(|cell| !cell.is_empty());
    cells.sort_by_key(|cell| std::cmp::Reverse(cell.len()));
    cells
}

fn nearest(centres: impl IntoIterator<Item = impl AsRef<[f32]>>, values: &[f32]) -> (u8, f32) {
    let keys = (0..).zip(centres).map(|(at, of)| (at, kernels().l2_f32(values, of.as_ref())));
    keys.min_by(|a, b| a.1.total_cmp(&b.1)).expect("there is a centre")
}

fn mean_of(rows: &[&[f32]]) -> Vec<f32> {
    let mut mean = vec![0.0; rows[0].len()];
    for (before, row) in rows.iter().enumerate() {
        let share = ((before + 1) as f32).recip();
        mean.iter_mut().zip(*row).for_each(|(mean, value)| *mean += (value - *mean) * share);
    }
    mean
}
