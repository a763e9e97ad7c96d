//! One record per vertex, holding all that a search needs there.
//!
//! | bytes                           | field                                         |
//! |--------------------------------:|-----------------------------------------------|
//! | a vector, filled up to 64       | the vertex's own vector                       |
//! | `degree / 32` blocks of 4 · dim | signs of the rotated way to every neighbour   |
//! | 4 · `degree`                    | what an estimate adds, for every neighbour    |
//! | 4 · `degree`                    | what it multiplies the sum of signs with      |
//! | 4 · `degree`                    | the neighbours                                |
//!
//! A free lane adds infinity, so no walk follows it. Most built graphs have [short terms](super::short)
//! in place of the last three fields. These follow the vector at the next multiple of 4 bytes, and the
//! signs follow them at the next multiple of 16.
//!
//! # The estimate
//! All vectors are taken relative to the rows' mean, and rotated. The key of a neighbour `v`
//! follows from the exact key of the vertex `p` and from `<w, q>`, where `w` is the way from `p`
//! to `v` and `q` the query. With `s` the signs of `w`, `<w, y>` is about
//! `<s, y> |w|² / <s, w>` for any `y` (RaBitQ). Its error grows with `|w|` and with `|y|`, so both
//! are kept short:
//!
//! 1. The way begins at `(1 - pull) p`, the point nearest to `v` on the line from `p` to the mean.
//!    The keys of `p` and of the mean give that point's key exactly. The pull stands in the
//!    lowest byte of the factor, signed, in steps of [`PULL_STEP`]. Version 1 has none.
//! 2. `y` is `q - c`, where `c` is the centre of the vertex's nearest neighbours. Queries that
//!    come by are nearer to it than to the vertex.
//!
//! Everything that does not depend on `q` is in the number to add.

use super::query::Query;
pub(super) use super::short::LANES;
use super::short::{Lanes, ShortLanes, rounded};
use std::ops::Range;
use vicinal_distance::{Estimate, Kernels, kernels};
use vicinal_types::{GraphParams, Metric};
use zerocopy::{FromBytes, Immutable, IntoBytes, KnownLayout};

/// The unit of a pull.
const PULL_STEP: f32 = 1.0 / 64.0;

/// Fields begin at a multiple of a cache line.
const LINE: usize = 64;

/// Where the fields of a record lie.
#[derive(Clone, Debug)]
pub(super) struct Layout {
    pub(super) vector: Range<usize>,
    pub(super) codes: Range<usize>,
    pub(super) adds: Range<usize>,
    pub(super) factors: Range<usize>,
    pub(super) ids: Range<usize>,
    pub(super) bytes: usize,
    pub(super) degree: usize,
    /// The measured number of lines that a walk prefetches. If unset, it prefetches one record.
    pub(super) ahead: Option<usize>,
    /// Whether factors carry pulls, as they do from version 2 on.
    pub(super) has_pulls: bool,
    /// Whether `ids` has the short terms of all blocks. `adds` and `factors` are empty then.
    pub(super) is_short: bool,
}

impl Layout {
    pub(super) fn new(vector_bytes: usize, rotated_dim: usize, degree: usize) -> Self {
        assert!(degree.is_multiple_of(LANES), "neighbours come in blocks");
        let codes = vector_bytes.next_multiple_of(LINE);
        let adds = codes + degree * rotated_dim / 8;
        let factors = adds + 4 * degree;
        let ids = factors + 4 * degree;
        let end = ids + 4 * degree;
        let bytes = end.next_multiple_of(LINE);
        Self {
            vector: 0..vector_bytes,
            codes: codes..adds,
            adds: adds..factors,
            factors: factors..ids,
            ids: ids..end,
            bytes,
            degree,
            ahead: None,
            has_pulls: true,
            is_short: false,
        }
    }

    /// The same with short terms.
    pub(super) fn shortened(self) -> Self {
        let terms = self.vector.end.next_multiple_of(4);
        let ids = terms..terms + self.degree / LANES * size_of::<ShortLanes>();
        let codes = ids.end.next_multiple_of(16);
        let bytes = codes + self.codes.len();
        Self { codes: codes..bytes, adds: 0..0, factors: 0..0, ids, bytes, is_short: true, ..self }
    }
}

/// One link in a record: its target and the points it connects.
pub(super) struct RecordLink<'a> {
    pub(super) at: usize,
    pub(super) vertex: u32,
    pub(super) from: Point<'a>,
    pub(super) to: Point<'a>,
    /// The rotated point at which the estimate should be most accurate.
    pub(super) centre: &'a [f32],
}

/// A row minus the mean.
#[derive(Clone, Copy)]
pub(super) struct Point<'a> {
    pub(super) rotated: &'a [f32],
    /// Its inner product with the mean.
    pub(super) mean_dot: f32,
}

/// Memory for writing lanes.
#[derive(Debug, Default)]
pub(super) struct LaneScratch {
    signs: Vec<u8>,
    end: Vec<f32>,
}

/// The inputs for estimating the neighbours of a vertex.
#[derive(Clone, Copy)]
pub(super) struct Outlook<'a> {
    /// The exact key of the vertex.
    pub(super) key: f32,
    /// The amount subtracted from sums of signs.
    pub(super) caution: f32,
    /// Only keys below this are of interest.
    pub(super) bound: f32,
    /// Memory to prefetch meanwhile.
    pub(super) ahead: &'a [u8],
}

impl Outlook<'_> {
    /// Plain estimates of all neighbours of a vertex with this key.
    pub(super) fn at(key: f32) -> Self {
        Self { key, caution: 0.0, bound: f32::INFINITY, ahead: &[] }
    }
}

/// The neighbours of one block.
pub(super) struct Block<'a> {
    codes: &'a [u8],
    pub(super) adds: &'a [f32; LANES],
    factors: &'a [f32; LANES],
    pub(super) ids: &'a [u32; LANES],
    has_pulls: bool,
}

impl Block<'_> {
    /// Writes the estimated keys of all lanes, and returns a bit for each that is below the bound.
    #[inline]
    pub(super) fn estimate(
        &self,
        kernels: &Kernels,
        query: &Query,
        Outlook { key, caution, bound, ahead }: Outlook<'_>,
        keys: &mut [f32; LANES],
    ) -> u32 {
        let mut sums = [0; LANES];
        kernels.fastscan_ahead(self.codes, query.tables.bytes(), ahead, &mut sums);
        let step = if self.has_pulls { (query.mean_key - key) * PULL_STEP } else { 0.0 };
        let mut adds = [0.0; LANES];
        for ((sum, add), factor) in adds.iter_mut().zip(self.adds).zip(self.factors) {
            let pull = factor.to_bits().cast_signed() << 24 >> 24;
            *sum = add * query.stretch + pull as f32 * step;
        }
        let estimate =
            Estimate { base: key, scale: query.scale, shift: query.shift - caution, bound };
        kernels.estimates(&sums, &adds, self.factors, estimate, keys)
    }
}

impl Layout {
    /// Lines of a record.
    pub(super) fn lines(&self) -> usize {
        self.bytes.div_ceil(LINE)
    }

    /// Bytes that a walk prefetches, at most two records.
    pub(super) fn bytes_ahead(&self) -> usize {
        self.ahead.map_or(self.bytes, |lines| (lines * LINE).min(2 * self.bytes))
    }

    /// Writes one lane. The terms must not be short.
    pub(super) fn put(
        &self,
        metric: Metric,
        lane: &RecordLink<'_>,
        scratch: &mut LaneScratch,
        record: &mut [u8],
    ) {
        let terms = self.put_code(metric, lane, scratch, record);
        self.put_terms(lane.at, &terms, lane.vertex, record);
    }

    /// Writes the lanes from the first on, and marks the others as unused.
    pub(super) fn put_all<'a>(
        &self,
        metric: Metric,
        mut links: impl Iterator<Item = RecordLink<'a>>,
        scratch: &mut LaneScratch,
        record: &mut [u8],
    ) {
        if !self.is_short {
            (0..self.degree).for_each(|lane| self.put_nothing(lane, record));
            return links.for_each(|link| self.put(metric, &link, scratch, record));
        }
        for start in self.ids.clone().step_by(size_of::<ShortLanes>()) {
            let mut lanes = Lanes { adds: [f32::INFINITY; LANES], ..Lanes::default() };
            for (at, link) in links.by_ref().take(LANES).enumerate() {
                let Terms { add, factor } = self.put_code(metric, &link, scratch, record);
                (lanes.adds[at], lanes.factors[at], lanes.ids[at]) = (add, factor, link.vertex);
            }
            record[start..][..size_of::<ShortLanes>()]
                .copy_from_slice(ShortLanes::new(&lanes).as_bytes());
        }
    }

    fn put_code(
        &self,
        metric: Metric,
        lane: &RecordLink<'_>,
        scratch: &mut LaneScratch,
        record: &mut [u8],
    ) -> Terms {
        let code_bytes = self.codes.len() / (self.degree / LANES);
        let block = &mut record[self.codes.clone()][lane.at / LANES * code_bytes..][..code_bytes];
        let terms = terms(metric, lane, |of| if self.is_short { rounded(of) } else { of }, scratch);
        put_signs(&scratch.signs, lane.at % LANES, block);
        terms
    }

    /// Calls `visit` with the neighbours in a record.
    pub(super) fn links(&self, record: &[u8], mut visit: impl FnMut(u32)) {
        let mut lanes = Lanes::default();
        for block in 0..self.degree / LANES {
            let block = self.widened(record, block, &mut lanes);
            let ways = block.ids.iter().zip(block.adds).filter(|(_, add)| **add < f32::INFINITY);
            ways.for_each(|(&neighbor, _)| visit(neighbor));
        }
    }

    /// Marks a lane as unused.
    pub(super) fn put_nothing(&self, lane: usize, record: &mut [u8]) {
        self.put_terms(lane, &Terms { add: f32::INFINITY, factor: 0.0 }, 0, record);
    }

    fn put_terms(&self, lane: usize, terms: &Terms, vertex: u32, record: &mut [u8]) {
        let word = 4 * lane..4 * lane + 4;
        record[self.adds.clone()][word.clone()].copy_from_slice(&terms.add.to_le_bytes());
        record[self.factors.clone()][word.clone()].copy_from_slice(&terms.factor.to_le_bytes());
        record[self.ids.clone()][word].copy_from_slice(&vertex.to_le_bytes());
    }

    /// A block of a record, which begins at an address divisible by four.
    #[inline]
    pub(super) fn widened<'a>(
        &self,
        record: &'a [u8],
        block: usize,
        lanes: &'a mut Lanes,
    ) -> Block<'a> {
        if !self.is_short {
            return self.block(record, block);
        }
        let (code_bytes, bytes) =
            (self.codes.len() / (self.degree / LANES), size_of::<ShortLanes>());
        words_of::<ShortLanes>(&record[self.ids.start + block * bytes..][..bytes]).widen(lanes);
        let Lanes { adds, factors, ids } = lanes;
        let codes = &record[self.codes.start + block * code_bytes..][..code_bytes];
        Block { codes, adds, factors, ids, has_pulls: true }
    }

    /// The same where the terms are not short.
    #[inline]
    pub(super) fn block<'a>(&self, record: &'a [u8], block: usize) -> Block<'a> {
        let code_bytes = self.codes.len() / (self.degree / LANES);
        let words = block * LANES * 4..(block + 1) * LANES * 4;
        Block {
            codes: &record[self.codes.clone()][block * code_bytes..][..code_bytes],
            adds: words_of(&record[self.adds.clone()][words.clone()]),
            factors: words_of(&record[self.factors.clone()][words.clone()]),
            ids: words_of(&record[self.ids.clone()][words]),
            has_pulls: self.has_pulls,
        }
    }
}

fn words_of<T: FromBytes + KnownLayout + Immutable>(bytes: &[u8]) -> &T {
    T::ref_from_bytes(bytes).expect("records are aligned and as long as their layout says")
}

/// The terms needed to estimate one neighbour, besides the signs.
struct Terms {
    add: f32,
    factor: f32,
}

/// The terms of a lane; its signs are left in the scratch.
fn terms(
    metric: Metric,
    lane: &RecordLink<'_>,
    round: impl Fn(f32) -> f32,
    LaneScratch { signs, end }: &mut LaneScratch,
) -> Terms {
    let (kernels, from, to) = (kernels(), lane.from.rotated, lane.to.rotated);
    signs.resize(from.len() / 8, 0);
    let (along, length) = (kernels.way(from, to, signs).from_dot, kernels.dot_f32(from, from));
    #[expect(clippy::cast_possible_truncation, reason = "it saturates, and no number becomes 0")]
    let steps = (-along / length / PULL_STEP) as i8;
    let pull = f32::from(steps) * PULL_STEP;
    // The difference vector, moved so that it begins at the centre.
    let ends = from.iter().zip(to).zip(lane.centre);
    end.clear();
    end.extend(ends.map(|((from, to), centre)| to - from + pull * from + centre));
    let way = kernels.way(lane.centre, end, signs);
    let ratio = if way.absolute > 0.0 { way.squared / way.absolute } else { 0.0 };
    let (times, fixed) = match metric {
        Metric::L2 => (2.0, way.squared + (1.0 - pull) * (2.0 * along + pull * length)),
        Metric::InnerProduct | Metric::Cosine | Metric::Hamming | Metric::Jaccard => {
            (1.0, (1.0 - pull) * lane.from.mean_dot - lane.to.mean_dot)
        }
    };
    let factor = round(-times * ratio).to_bits() & !0xff | u32::from(steps.cast_unsigned());
    let factor = f32::from_bits(factor);
    Terms { add: fixed - times * way.from_dot - factor * way.signed_from, factor }
}

/// Writes signs into one lane of a block of codes.
fn put_signs(signs: &[u8], lane: usize, block: &mut [u8]) {
    let (shift, others) = if lane < LANES / 2 { (0, 0xf0) } else { (4, 0x0f) };
    for (pair, signs) in block.as_chunks_mut::<32>().0.iter_mut().zip(signs) {
        let (low, high) = (pair[lane % 16] & others, pair[16 + lane % 16] & others);
        pair[lane % 16] = low | (*signs & 15) << shift;
        pair[16 + lane % 16] = high | (*signs >> 4) << shift;
    }
}

/// Links per vertex, rounded up to full blocks.
pub(super) fn degree(params: GraphParams) -> usize {
    (2 * params.m as usize).next_multiple_of(LANES)
}
