//! Lists whose codes and rows are elsewhere, and come in pieces.
//!
//! A search takes two steps, and its caller brings the bytes for each. The codes of the nearest
//! lists give an estimate for each of their rows. The rows with the best estimates are then compared.
//! The rows of a segment are stored list after list. A row's position in that order is its *place*.

mod build;
mod margins;

pub use build::{BuiltLists, RowSource};

use crate::codes::blocks::{Blocks, LANES, block_count};
use crate::codes::floats;
use crate::codes::rabitq::Rabitq;
use crate::codes::tables::Tables;
use crate::gauge::Gauge;
use crate::kmeans::coarse::{self, Coarse, CoarseScratch};
use crate::kmeans::probing_metric;
use crate::neighbors::Ranked;
use crate::vectors::Vectors;
use crate::words::Words;
use bytes::Bytes;
use margins::Margins;
use std::ops::Range;
use std::sync::OnceLock;
use vicinal_distance::{Facts, kernels};
use vicinal_types::{Bitmap, ElementType, Metric, VectorType};

/// The seed of the codes' rotation. Stored codes depend on it.
const ROTATION_SEED: u64 = 0x0066_6172;

/// A search for fewer rows compares as many as one for this number, for which recall is measured.
const K_MIN: usize = 10;

/// Above this effort, more rows are compared too.
const EFFORT_USUAL: f64 = 64.0;

/// A row is also compared if its estimate lies within so many of its deviations of the k-th, up to
/// so many times the usual number of rows.
const DEVIATIONS: f32 = 2.0;
const DOUBTED_TIMES: usize = 4;

/// The centroids and sizes of the lists of one column.
#[derive(Debug)]
pub struct FarLists {
    kind: VectorType,
    coarse: Coarse,
    rabitq: Rabitq,
    /// Subtracted from queries before their tables are made.
    origin: Vec<f32>,
    /// The squared length of each centroid.
    norms: Vec<f32>,
    /// The first place of each list, and the end of the last.
    starts: Vec<u32>,
    /// Rows that are compared for each one wanted. It is measured, and follows the codes' error.
    depth: u32,
    /// Made by the first search.
    margins: OnceLock<Margins>,
    gauge: OnceLock<Gauge>,
}

/// The rows that a search may find.
#[derive(Clone, Copy, Debug)]
pub struct Allowed<'a> {
    /// The mask of rows and its count. None allows all.
    pub mask: Option<(&'a Bitmap, u64)>,
    /// The row at each place.
    pub rows: &'a [u32],
}

/// One query's look at some lists.
#[derive(Debug, Default)]
pub struct Probe {
    tables: Tables,
    /// The lists to read, nearest first.
    pub lists: Vec<(u32, Terms)>,
}

/// What a query and a list add to the estimates of the list's rows.
#[derive(Clone, Copy, Debug)]
pub struct Terms {
    /// The centroid's term in the keys.
    base: f32,
    /// The length that scales the errors of the codes.
    reach: f32,
}

/// Codes of consecutive places of one list.
#[derive(Clone, Debug)]
pub struct ListPiece<'a> {
    /// Whole blocks.
    pub codes: &'a Bytes,
    /// Their places.
    pub places: Range<u32>,
    /// The caller's number for their segment.
    pub segment: u32,
}

/// The best estimates of one query, over any number of segments.
#[derive(Clone, Debug)]
pub struct Estimates {
    k: usize,
    /// The rows that are compared in any case.
    count: usize,
    /// No worse estimate can be among the best.
    bound: f32,
    best: Vec<Estimate>,
}

#[derive(Clone, Copy, Debug)]
struct Estimate {
    key: f32,
    deviation: f32,
    segment: u32,
    place: u32,
}

impl FarLists {
    /// Lists from their stored parts. None if these do not fit together.
    pub fn new(kind: VectorType, centroids: Bytes, sizes: &[u32], depth: u32) -> Option<Self> {
        let of_centroids =
            VectorType::new(kind.dim().try_into().ok()?, ElementType::F32, probing_metric(kind));
        let centroids = Vectors::new(of_centroids.ok()?, centroids).ok()?;
        let mut starts = vec![0_u32];
        for size in sizes {
            starts.push(starts.last()?.checked_add(*size)?);
        }
        let is_whole = !sizes.is_empty() && centroids.len() as usize == sizes.len() && depth > 0;
        let square =
            |row: &[u8]| row.as_chunks().0.iter().map(|x| f32::from_le_bytes(*x).powi(2)).sum();
        is_whole.then(|| Self {
            kind,
            rabitq: Rabitq::new(kind.dim(), 1, ROTATION_SEED),
            origin: coarse::origin(&centroids),
            norms: (0..centroids.len()).map(|list| square(centroids.row(list))).collect(),
            coarse: Coarse::new(centroids),
            starts,
            depth,
            margins: OnceLock::new(),
            gauge: OnceLock::new(),
        })
    }

    /// The number of lists.
    pub fn list_count(&self) -> u32 {
        self.coarse.centroids().len()
    }

    /// The centroids, as little-endian floats.
    pub fn centroids(&self) -> &Bytes {
        self.coarse.centroids().bytes()
    }

    /// The rows that are compared for each one wanted, at usual efforts.
    pub fn depth(&self) -> u32 {
        self.depth
    }

    /// Tells where a query lies among its rows.
    pub fn gauge(&self) -> &Gauge {
        self.gauge.get_or_init(|| Gauge::of_centroids(self.kind, self.coarse.centroids()))
    }

    /// The places of a list.
    pub fn places(&self, list: u32) -> Range<u32> {
        self.starts[list as usize]..self.starts[list as usize + 1]
    }

    /// The list that has a place.
    pub fn list_of(&self, place: u32) -> usize {
        self.starts.partition_point(|start| *start <= place) - 1
    }

    /// The bytes of the codes of so many rows of one list.
    pub fn code_bytes(&self, rows: u32) -> usize {
        block_count(rows as usize) * self.rabitq.layout().words() * size_of::<u32>()
    }

    /// The most rows whose codes are whole blocks within `bytes`, and at least one block.
    pub fn rows_within(&self, bytes: usize) -> u32 {
        u32::try_from((bytes / self.code_bytes(1)).max(1) * LANES).unwrap_or(u32::MAX)
    }

    /// How many rows a search for `k` compares.
    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "it saturates")]
    pub fn compared(&self, k: usize, effort: usize) -> usize {
        let more = (effort as f64 / EFFORT_USUAL).max(1.0);
        (k.max(K_MIN) as f64 * f64::from(self.depth) * more) as usize
    }

    /// How many lists with allowed rows a search reads at least. Where few rows pass, the nearest of
    /// them are farther away.
    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "at most all")]
    pub fn probed(&self, effort: usize, passing: u64) -> usize {
        let rarity = (f64::from(self.row_count()) / passing.max(1) as f64).cbrt();
        (effort.max(1) as f64 * rarity).round().clamp(1.0, self.list_count().into()) as usize
    }

    /// Chooses the lists for a query, which is given as it is stored.
    pub fn probe(&self, query: &[u8], (k, effort): (usize, usize), allowed: Allowed<'_>) -> Probe {
        let mut values = vec![0.0; self.kind.dim()];
        floats::decode(self.kind.element(), query, &mut values);
        let (mut probe, mut rotated) = (Probe::default(), Vec::new());
        let shifted: Vec<f32> = values.iter().zip(&self.origin).map(|(a, b)| a - b).collect();
        self.rabitq.rotate(&shifted, &mut rotated);
        self.rabitq.prepare(&rotated, &mut probe.tables);
        probe.tables.drop_floats();
        let passing = allowed.mask.map_or(self.row_count().into(), |(_, count)| count);
        let (all, lists) = (self.list_count() as usize, self.probed(effort, passing));
        // If a query is far from the allowed rows, its nearest lists have few of them.
        let usual = allowed.mask.map_or(0, |_| passing * effort.min(all) as u64 / all as u64);
        let (rows, square) = (usual.max(k as u64), values.iter().map(|x| x * x).sum::<f32>());
        let mut scratch = CoarseScratch::default();
        for asked in [(lists + lists / 4).max(margins::NEAREST), all] {
            let nearest = self.coarse.nearest(&values, asked.min(all), &mut scratch);
            let (limit, mut seen) = (self.limit(nearest, lists), 0);
            probe.lists.clear();
            for near in nearest {
                let is_within = near.key() < limit;
                if probe.lists.len() >= lists && seen >= rows && !is_within {
                    return probe;
                }
                let count = allowed.count(self.places(near.id()));
                if count > 0 {
                    probe.lists.push((near.id(), self.terms(near.id(), near.key(), square)));
                    seen += count;
                }
            }
            if asked >= all {
                break;
            }
        }
        probe
    }

    /// Adds the estimates of the allowed rows of a piece. `terms` are those of its list in the probe.
    /// Returns false if the piece has other codes than those of its places.
    #[must_use]
    pub fn estimate(
        &self,
        (probe, terms): (&Probe, Terms),
        ListPiece { codes, places, segment }: ListPiece<'_>,
        allowed: Allowed<'_>,
        estimates: &mut Estimates,
    ) -> bool {
        let blocks = Words::new(codes.clone()).and_then(|of| Blocks::new(of, self.rabitq.layout()));
        let Some(blocks) = blocks.filter(|of| of.len() == block_count(places.len())) else {
            return false;
        };
        let (tables, mut keys) = (&probe.tables, [0.0; LANES]);
        for (first, block) in places.clone().step_by(LANES).zip(blocks.range(0..blocks.len())) {
            let lanes = allowed.lanes(first..places.end.min(first + u32::BITS));
            if lanes == 0 {
                continue;
            }
            let facts = Facts {
                biases: block.bias(),
                scales: block.scale(),
                errors: block.error(),
                base: terms.base,
                step: tables.step,
                offset: tables.offset,
                reach: 0.0,
                bound: estimates.bound,
            };
            let good = kernels().least_keys(&tables.sums(block.codes), &facts, &mut keys);
            // Until there are enough, even an estimate that is not a number must count.
            let mut good = if estimates.bound == f32::INFINITY { lanes } else { good & lanes };
            while good != 0 {
                let lane = good.trailing_zeros();
                let (key, error) = (keys[lane as usize], block.error()[lane as usize]);
                estimates.best.push(Estimate {
                    key,
                    deviation: error * terms.reach,
                    segment,
                    place: first + lane,
                });
                good &= good - 1;
            }
            if estimates.best.len() >= 2 * estimates.kept() {
                estimates.trim();
            }
        }
        true
    }

    fn row_count(&self) -> u32 {
        self.starts[self.starts.len() - 1]
    }

    /// Lists with a key below this are read too. Inner products have no margin: their keys grow with
    /// the query's length.
    fn limit(&self, nearest: &[Ranked], lists: usize) -> f32 {
        if self.kind.metric() == Metric::InnerProduct {
            return f32::NEG_INFINITY;
        }
        self.margins.get_or_init(|| Margins::new(&self.coarse)).limit(nearest, lists)
    }

    /// The terms of a list, from its centroid's key.
    fn terms(&self, list: u32, key: f32, query_square: f32) -> Terms {
        let (base, reach) = match self.kind.metric() {
            Metric::Cosine => ((key - query_square - self.norms[list as usize]) / 2.0, key.sqrt()),
            Metric::InnerProduct => (key, query_square.sqrt()),
            Metric::L2 | Metric::Hamming | Metric::Jaccard => (key, key.sqrt()),
        };
        Terms { base, reach }
    }
}

impl Allowed<'_> {
    /// Whether the row at a place may be found.
    #[inline]
    pub fn contains(&self, place: u32) -> bool {
        self.mask.is_none_or(|(mask, _)| mask.contains(self.rows[place as usize]))
    }

    fn count(&self, places: Range<u32>) -> u64 {
        match self.mask {
            None => places.len() as u64,
            Some(_) => places.filter(|place| self.contains(*place)).count() as u64,
        }
    }

    /// One bit for each of 1 to 32 places.
    #[inline]
    fn lanes(&self, places: Range<u32>) -> u32 {
        match self.mask {
            None => u32::MAX >> (LANES - places.len()),
            Some(_) => places.rev().fold(0, |lanes, at| lanes << 1 | u32::from(self.contains(at))),
        }
    }
}

impl Estimates {
    /// For a search of `k` rows that compares at least `count`.
    pub fn new(k: usize, count: usize) -> Self {
        Self { k: k.max(K_MIN), count: count.max(1), bound: f32::INFINITY, best: Vec::new() }
    }

    /// The segments and places of the rows to compare. They do not depend on the order of the pieces.
    pub fn into_places(mut self) -> impl Iterator<Item = (u32, u32)> {
        self.trim();
        self.best.sort_unstable_by(Self::order);
        let last = self.best.get(self.k - 1).map_or(f32::INFINITY, |last| last.key);
        let counts = move |(at, of): &(usize, Estimate)| {
            *at < self.count || of.key - DEVIATIONS * of.deviation <= last
        };
        self.best.into_iter().enumerate().filter(counts).map(|(_, of)| (of.segment, of.place))
    }

    fn kept(&self) -> usize {
        self.count.saturating_mul(DOUBTED_TIMES).min(usize::MAX / 2)
    }

    fn trim(&mut self) {
        let kept = self.kept();
        if self.best.len() > kept {
            let (_, last, _) = self.best.select_nth_unstable_by(kept - 1, Self::order);
            self.bound = if last.key.is_nan() { f32::INFINITY } else { last.key };
            self.best.truncate(kept);
        }
    }

    fn order(a: &Estimate, b: &Estimate) -> std::cmp::Ordering {
        a.key.total_cmp(&b.key).then((a.segment, a.place).cmp(&(b.segment, b.place)))
    }
}
