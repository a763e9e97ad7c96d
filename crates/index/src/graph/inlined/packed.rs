//! Making packed codes, and preparing queries for them.
//!
//! A row is the centre `c` of its region plus a way `w`. With `y` the query minus that centre, both
//! rotated, its key is:
//!
//! * by L2, `|y|² + |w|² - 2 <w, y>`;
//! * by inner product, `-<query, c> - <c, w> - <w, y>`.
//!
//! A code rounds `w` to levels `u` around zero, and takes `<w, y>` for `<u, y> |w|² / <u, w>`. That
//! has no bias, and no error where `y` points along `w` (extended RaBitQ, Gao and others, 2025).
//! A second code can round what the first has left of `w`. Its key is added to the first.

use super::origin::Origin;
use super::query::Query;
use super::regions::Regions;
use crate::Vectors;
use crate::codes::floats;
use crate::codes::rotation::Rotation;
use crate::lines::Lines;
use vicinal_distance::{
    PACKED_SPARE_BYTES, PACKED_TERMS_BYTES, PackedBits, PackedCodes, PackedQuery, PackedView,
    kernels,
};
use vicinal_types::{Metric, VectorType};

/// Turns rows into codes, and queries into views.
#[derive(Clone, Debug)]
pub(super) struct Packer {
    kind: VectorType,
    rotation: Rotation,
    pub(super) regions: Regions,
    /// For each region, the way from the mean to its centre, rotated.
    offsets: Vec<f32>,
    /// The inner product of that way and the mean.
    mean_dots: Vec<f32>,
    /// The squared length of each centre.
    squares: Vec<f32>,
}

/// The part of a row that no code holds yet.
#[derive(Debug, Default)]
pub(super) struct Remainder {
    way: Vec<f32>,
    add: f32,
    /// The weight of `<w, y>` in a key.
    times: f32,
    region: u8,
    levels: Vec<u8>,
    rounded: Vec<f32>,
}

/// A query as each region sees it.
#[derive(Debug, Default)]
pub(super) struct Views {
    values: Lines,
    way: Vec<f32>,
    /// For first and second codes.
    views: [Vec<PackedView>; 2],
    stretch: f32,
    /// For each region, the part of a key that would come from the `add` of the query's own code.
    own_adds: Vec<f32>,
}

impl Packer {
    pub(super) fn new(kind: VectorType, origin: &Origin, regions: Regions) -> Self {
        let (mean, rotation) = (origin.mean.floats(), origin.rotation.clone());
        let (mut offsets, mut mean_dots) = (Vec::new(), Vec::new());
        for centre in regions.centres() {
            let mut way: Vec<f32> = centre.iter().zip(mean).map(|(to, from)| to - from).collect();
            mean_dots.push(kernels().dot_f32(&way, mean));
            way.resize(rotation.rotated_dim(), 0.0);
            rotation.rotate(&mut way);
            offsets.append(&mut way);
        }
        let squares = regions.centres().map(|centre| kernels().dot_f32(centre, centre)).collect();
        Self { kind, rotation, regions, offsets, mean_dots, squares }
    }

    /// Codes all rows from their mean.
    pub(super) fn around_mean(kind: VectorType, origin: &Origin) -> Self {
        let regions = Regions::new(origin.mean.clone(), kind.dim()).expect("a mean is one centre");
        Self::new(kind, origin, regions)
    }

    /// The dimensions of codes.
    pub(super) fn dim(&self) -> usize {
        self.rotation.rotated_dim()
    }

    /// Begins to code a stored vector.
    pub(super) fn begin(&self, row: &[u8], out: &mut Remainder) {
        out.way.clear();
        out.way.resize(self.dim(), 0.0);
        let values = &mut out.way[..self.kind.dim()];
        floats::decode(self.kind.element(), row, values);
        let (region, squared) = self.regions.of(values);
        let centre = self.regions.centre(region);
        values.iter_mut().zip(centre).for_each(|(value, centre)| *value -= centre);
        (out.add, out.times) = if self.kind.metric() == Metric::L2 {
            (squared, -2.0)
        } else {
            (-kernels().dot_f32(values, centre), -1.0)
        };
        out.region = region;
        self.rotation.rotate(&mut out.way);
    }

    /// A function for the key of one row as the query, and the code of another.
    pub(super) fn keys(
        &self,
        vectors: &Vectors,
        origin: &Origin,
        bits: PackedBits,
    ) -> impl FnMut(u32, u32) -> f32 {
        let (mut query, mut views, mut remainder) = <(Query, Views, Remainder)>::default();
        let (mut code, mut asked) = (vec![0; self.dim() + PACKED_TERMS_BYTES], None);
        move |row, other| {
            if asked.replace(row) != Some(row) {
                query.rotate(self.kind, vectors.row(row), origin);
                self.prepare(&query, [bits; 2], &mut views);
            }
            self.begin(vectors.row(other), &mut remainder);
            remainder.pack(bits, &mut code);
            key(&views.queries()[0], bits, &code)
        }
    }

    /// Writes the way that a code of eight bits stands for. Unless the metric is L2, it returns the
    /// inner product of that way and the centre.
    pub(super) fn unpack(&self, code: &[u8], way: &mut [f32]) -> f32 {
        let (levels, terms) = code.split_at(way.len());
        let [add, factor] = *terms.as_chunks().0 else { panic!("two floats follow the levels") };
        let times = if self.kind.metric() == Metric::L2 { -2.0 } else { -1.0 };
        let (scale, middle) = (f32::from_le_bytes(factor) / times, middle(PackedBits::Eight));
        for (value, level) in way.iter_mut().zip(levels) {
            *value = scale * (f32::from(*level) - middle);
        }
        -f32::from_le_bytes(add)
    }

    /// Prepares a rotated query for first and second codes of these bits.
    pub(super) fn prepare(&self, query: &Query, bits: [PackedBits; 2], out: &mut Views) {
        let (kernels, dim, stretch) = (kernels(), self.dim(), query.stretch);
        let Views { values, way, views, own_adds, .. } = out;
        own_adds.clear();
        values.resize(self.offsets.len() + PACKED_SPARE_BYTES);
        views.iter_mut().for_each(Vec::clear);
        let regions = self.offsets.chunks_exact(dim).zip(self.mean_dots.iter().zip(&self.squares));
        for ((offset, (mean_dot, square)), values) in
            regions.zip(values.bytes_mut().chunks_exact_mut(dim))
        {
            way.clear();
            way.extend(query.rotated().iter().zip(offset).map(|(to, from)| to - stretch * from));
            let base = if self.kind.metric() == Metric::L2 {
                kernels.dot_f32(way, way)
            } else {
                query.mean_key - kernels.dot_f32(query.rotated(), offset) - stretch * mean_dot
            };
            let is_l2 = self.kind.metric() == Metric::L2;
            own_adds.push(if is_l2 { base } else { base + stretch * square });
            let step = largest(way) / 127.0;
            kernels.quantise_u8(way, -128.0 * step, step.recip(), values);
            let sum = values.iter().fold(0_u32, |sum, value| sum.wrapping_add((*value).into()));
            let sum = sum as f32 - 128.0 * dim as f32;
            values.iter_mut().for_each(|value| *value ^= 0x80);
            for ((views, bits), base) in views.iter_mut().zip(bits).zip([base, 0.0]) {
                views.push(PackedView { base, step, middle: sum * middle(bits) });
            }
        }
        out.stretch = stretch;
    }
}

impl Remainder {
    /// Writes a code to the beginning of `out`, and keeps what rounding has lost.
    pub(super) fn pack(&mut self, bits: PackedBits, out: &mut [u8]) {
        let (kernels, Self { way, levels, rounded, .. }) = (kernels(), &mut *self);
        let (squared, middle) = (kernels.dot_f32(way, way), middle(bits));
        let deviation = (squared / way.len() as f32).sqrt();
        // The steps with the least error for a normal distribution (Max, 1960).
        let step = match bits {
            PackedBits::Two => 0.996 * deviation,
            PackedBits::Four => 0.335 * deviation,
            PackedBits::Eight => f32::INFINITY,
        };
        let step = step.min(largest(way) / (middle + 0.5));
        levels.resize(way.len(), 0);
        kernels.quantise_u8(way, -middle * step, step.recip(), levels);
        let level_max = bits.level_max();
        levels.iter_mut().for_each(|level| *level = level_max.min(*level));
        rounded.clear();
        rounded.extend(levels.iter().map(|level| f32::from(*level) - middle));
        let scale = Some(squared / kernels.dot_f32(rounded, way)).filter(|of| of.is_finite());
        let scale = scale.unwrap_or(0.0);
        way.iter_mut().zip(&*rounded).for_each(|(value, level)| *value -= scale * level);
        let (bytes, terms) = out.split_at_mut(bits.bytes(way.len()));
        bytes.fill(0);
        for (shift, field) in (0..8).step_by(bits as usize).zip(levels.chunks_exact(bytes.len())) {
            bytes.iter_mut().zip(field).for_each(|(byte, level)| *byte |= level << shift);
        }
        let factor = (self.times * scale).to_bits() & !0xff | u32::from(self.region);
        terms[..4].copy_from_slice(&std::mem::take(&mut self.add).to_le_bytes());
        terms[4..8].copy_from_slice(&factor.to_le_bytes());
    }
}

impl Views {
    /// The query for first codes, and for second codes.
    #[inline]
    pub(super) fn queries(&self) -> [PackedQuery<'_>; 2] {
        let (dim, values, stretch) = (self.way.len(), self.values.bytes(), self.stretch);
        self.views.each_ref().map(|views| PackedQuery { dim, values, views, stretch })
    }

    /// The key that a first code would have if its way were at right angles to the query's. Also by
    /// how much that is less than for a row which lies as far out as the query.
    #[inline]
    pub(super) fn standing(&self, code: &[u8]) -> (f32, f32) {
        let (add, region) = terms(code);
        let (add, region) = (self.stretch * add, usize::from(region).min(self.own_adds.len() - 1));
        (self.views[0][region].base + add, self.own_adds[region] - add)
    }
}

/// The `add` of a code, and its region. The nearer a row is to the centre, the less is its `add`.
#[inline]
pub(super) fn terms(code: &[u8]) -> (f32, u8) {
    let [a, b, c, d, region, ..] = *code.last_chunk::<PACKED_TERMS_BYTES>().expect("a whole code");
    (f32::from_le_bytes([a, b, c, d]), region)
}

/// The key of one code.
#[inline]
pub(super) fn key(query: &PackedQuery<'_>, bits: PackedBits, code: &[u8]) -> f32 {
    let mut key = [0.0];
    kernels().packed_keys(
        query,
        PackedCodes { bytes: code, stride: 0, bits, ahead: &[] },
        &[0],
        &mut key,
    );
    key[0]
}

/// The level that would stand for zero.
fn middle(bits: PackedBits) -> f32 {
    f32::from(bits.level_max()) / 2.0
}

fn largest(values: &[f32]) -> f32 {
    let (low, high) = kernels().min_max(values);
    high.max(-low)
}
