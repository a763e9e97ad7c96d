//! Probing lists, nearest first.

use super::{Ivf, IvfScratch};
use crate::codes::blocks::LANES;
use crate::codes::coded::{BLOCKS_AHEAD, Certainty, Codec, CodedScratch, Part, Wanted, alive};
use crate::codes::floats;
use crate::neighbors::Ranked;
use crate::pools::Memory;
use crate::scan::exact;
use crate::{Found, Search, Vectors, Work};
use std::ops::RangeInclusive;
use vicinal_distance::{prefetch_far, prefetch_pages};
use vicinal_types::{Bitmap, Cancel, Metric, Stopped};

/// Lists probed between two deadline checks.
const LISTS_PER_CHECK: u64 = 16;

/// The fixed cost of probing a list, in rows compared.
const LIST_COST: f32 = 8.0;

/// A mask counts as strewn if the nearest lists have so many times its share of all rows.
const STREWN: RangeInclusive<f32> = 0.4..=2.5;

/// The lists that this is judged by, and the allowed rows that each should show.
const JUDGED_LISTS: usize = 8;
const JUDGED_ROWS: f32 = 4.0;

struct Probing<'a> {
    ivf: &'a Ivf,
    wanted: Wanted<'a>,
    /// The query as floats.
    values: &'a [f32],
    query_square: f32,
    /// Lists with allowed rows to probe.
    lists: usize,
    /// Allowed rows to see at least.
    rows: usize,
    cancel: &'a Cancel,
    listed: usize,
    seen: usize,
}

pub(super) fn search(
    ivf: &Ivf,
    vectors: &Vectors,
    query: &[u8],
    search: &Search<'_>,
    Memory { own: scratch, pools, .. }: &mut Memory<'_, IvfScratch>,
    cancel: &Cancel,
) -> Result<Found, Stopped> {
    assert_eq!(vectors.len(), ivf.rows, "an index is searched with the vectors it was built for");
    let passing = search.allowed.map_or(ivf.rows as usize, Bitmap::count);
    let allowed = search.allowed.filter(|_| passing < ivf.rows as usize);
    let k = search.k.min(passing);
    let search = Search { k, allowed, ..*search };
    let mut work = Work::default();
    if k == 0 {
        return Ok(Found { neighbors: Vec::new(), work });
    }
    let lists = ivf.lists_to_probe(search.effort, passing);
    if !ivf.probing_pays(lists, passing) {
        return exact(vectors, query, &search, pools, work, cancel);
    }
    let kind = vectors.vector_type();
    let mut values = pools.vector(kind.dim());
    floats::decode(kind.element(), query, &mut values);
    ivf.coded.codec.prepare(&values, &ivf.origin, &mut scratch.coded);
    scratch.coded.begin(k);
    scratch.probed.clear();
    let certainty = ivf.certainty();
    let wanted = Wanted { vectors, query, allowed, within: search.within, certainty, late: None };
    let query_square = values.iter().map(|value| value * value).sum();
    let rows = if allowed.is_some() { ivf.rows_to_see(search.effort, passing).max(k) } else { k };
    let (listed, seen) = (0, 0);
    let mut probing =
        Probing { ivf, wanted, values: &values, query_square, lists, rows, cancel, listed, seen };
    let probed = probing.nearest_lists(scratch, &mut work);
    pools.put_vector(values);
    search.cut(probed, &mut work)?;
    scratch.coded.compare(&wanted, &mut work);
    if !work.is_cut && scratch.coded.top.len() < k && search.within == f32::INFINITY {
        // Some keys are not finite, which happens with sums of huge values.
        return exact(vectors, query, &search, pools, work, cancel);
    }
    let mut neighbors = pools.results(k);
    scratch.coded.top.drain_into(&mut neighbors);
    Ok(Found { neighbors, work })
}

pub(super) fn search_strewn(
    ivf: &Ivf,
    vectors: &Vectors,
    query: &[u8],
    search: &Search<'_>,
    Memory { own: scratch, pools, .. }: &mut Memory<'_, IvfScratch>,
    cancel: &Cancel,
) -> Result<Option<Found>, Stopped> {
    let Search { k, effort: lists, allowed: late, within, .. } = *search;
    let (kind, mut work) = (vectors.vector_type(), Work::default());
    let mut values = pools.vector(kind.dim());
    floats::decode(kind.element(), query, &mut values);
    let order = ivf.coarse.nearest(&values, lists, &mut scratch.coarse);
    let share = search.passing(ivf.rows) as f32 / ivf.rows as f32;
    if !STREWN.contains(&(ivf.share_in(order, late, share) / share)) {
        pools.put_vector(values);
        return Ok(None);
    }
    ivf.coded.codec.prepare(&values, &ivf.origin, &mut scratch.coded);
    scratch.coded.begin(k);
    let wanted = Wanted { vectors, query, allowed: None, within, certainty: ivf.certainty(), late };
    let (query_square, listed, seen) = (values.iter().map(|value| value * value).sum(), 0, 0);
    let mut probing = Probing {
        ivf,
        wanted,
        values: &values,
        query_square,
        lists,
        rows: 0,
        cancel,
        listed,
        seen,
    };
    let probed = probing.probe(order, &[], &mut scratch.coded, &mut work);
    pools.put_vector(values);
    search.cut(probed, &mut work)?;
    scratch.coded.compare(&wanted, &mut work);
    let is_whole = work.is_cut || scratch.coded.top.len() == k || within < f32::INFINITY;
    Ok(is_whole.then(|| {
        let mut neighbors = pools.results(k);
        scratch.coded.top.drain_into(&mut neighbors);
        Found { neighbors, work }
    }))
}

impl Ivf {
    /// The share of allowed rows in the first of some lists, by a sample that suits the `usual` share.
    /// The blocks of the sample are spread, since neighbouring rows often pass together.
    fn share_in(&self, order: &[Ranked], allowed: Option<&Bitmap>, usual: f32) -> f32 {
        #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "it saturates")]
        let sampled = (JUDGED_ROWS / usual / LANES as f32).ceil() as usize;
        let (mut passing, mut all) = (0, 0);
        for list in order.iter().take(JUDGED_LISTS).map(|list| list.id()) {
            let (first, rows) = (self.starts[list as usize], self.list_rows(list));
            let blocks = self.starts[list as usize + 1] - first;
            for at in (0..blocks).step_by((blocks / sampled).max(1)) {
                let count = (rows - at * LANES).min(LANES);
                let blocks = self.coded.blocks.range(first + at..first + at + 1);
                passing +=
                    blocks.map(|block| alive(&block, count, allowed).count_ones()).sum::<u32>();
                all += count;
            }
        }
        passing as f32 / all as f32
    }

    /// Lists with allowed rows to probe: the `effort`, and more where few rows
    /// pass, because the nearest of these are farther.
    #[expect(
        clippy::cast_possible_truncation,
        clippy::cast_sign_loss,
        reason = "at most all lists"
    )]
    fn lists_to_probe(&self, effort: usize, passing: usize) -> usize {
        let rarity = (f64::from(self.rows) / passing as f64).cbrt();
        let lists = (effort.max(1) as f64 * rarity).ceil();
        lists.min(self.list_count() as f64) as usize
    }

    /// The minimum number of allowed rows to see: as many as the probed lists would hold at the
    /// mask's average density. If a query is far from the allowed rows, its nearest lists have few.
    fn rows_to_see(&self, effort: usize, passing: usize) -> usize {
        passing * effort.min(self.list_count()) / self.list_count().max(1)
    }

    /// Whether probing is likely to be cheaper than comparing with every passing
    /// row.
    fn probing_pays(&self, lists: usize, passing: usize) -> bool {
        let rows_per_list = self.rows as f32 / self.list_count().max(1) as f32;
        lists as f32 * (LIST_COST + rows_per_list * self.row_cost()) < passing as f32
    }

    /// The cost per row of a list, in rows compared by a scan.
    fn row_cost(&self) -> f32 {
        match &self.coded.codec {
            Codec::Rows => 0.9,
            Codec::Scalar(_) => 0.4,
            Codec::Product(product) if product.shape().bits == 8 => 0.5,
            Codec::Product(_) => 0.15,
            Codec::Rabitq(rabitq) => 0.1 + 0.03 * rabitq.bits() as f32,
        }
    }

    /// Within how many deviations of its estimate a row is compared: fewer miss
    /// some, more compare many in vain. Measured.
    fn certainty(&self) -> Certainty {
        Certainty::Deviations(match &self.coded.codec {
            Codec::Rows => 0.0,
            Codec::Scalar(_) => 3.0,
            // Each extra bit halves the deviation, so more deviations still cover few rows.
            Codec::Rabitq(rabitq) if rabitq.bits() == 1 => 2.0,
            Codec::Rabitq(_) => 2.5,
            Codec::Product(_) => 2.0,
        })
    }
}

impl Probing<'_> {
    /// Probes as many lists as are asked for, and further ones while too few
    /// rows were seen.
    fn nearest_lists(&mut self, scratch: &mut IvfScratch, work: &mut Work) -> Result<(), Stopped> {
        let all = self.ivf.list_count();
        // A mask may leave lists empty.
        let ask = if self.wanted.allowed.is_some() { 2 * self.lists } else { self.lists };
        scratch.order.clear();
        scratch.order.extend(self.ivf.coarse.nearest(self.values, ask, &mut scratch.coarse));
        self.probe(&scratch.order, &[], &mut scratch.coded, work)?;
        if self.is_done() || scratch.order.len() >= all {
            return Ok(());
        }
        scratch.probed.resize(all, false);
        for list in &scratch.order {
            scratch.probed[list.id() as usize] = true;
        }
        scratch.order.clear();
        scratch.order.extend(self.ivf.coarse.nearest(self.values, all, &mut scratch.coarse));
        self.probe(&scratch.order, &scratch.probed, &mut scratch.coded, work)
    }

    fn is_done(&self) -> bool {
        self.listed >= self.lists && self.seen >= self.rows
    }

    fn probe(
        &mut self,
        order: &[Ranked],
        probed: &[bool],
        scratch: &mut CodedScratch,
        work: &mut Work,
    ) -> Result<(), Stopped> {
        self.ask_disk(order, probed);
        for (at, nearest) in order.iter().enumerate() {
            let list = nearest.id();
            if self.is_done() {
                break;
            }
            if probed.get(list as usize).is_some_and(|probed| *probed) {
                continue;
            }
            let rows = self.ivf.list_rows(list);
            let comparer = self.wanted.vectors.comparer();
            let bound = comparer.bound_of_codes(scratch.bound(&self.wanted));
            if bound < f32::INFINITY && self.least(list, nearest.key()) > bound {
                // None of its rows can be near enough: as good as probed.
                self.listed += 1;
                self.seen += if self.wanted.allowed.is_none() { rows } else { 0 };
                continue;
            }
            if work.lists.is_multiple_of(LISTS_PER_CHECK) {
                self.cancel.check()?;
            }
            work.lists += 1;
            if let Some(next) = order.get(at + 1) {
                self.ask_for(next.id());
            }
            let part = self.part(list, nearest.key());
            let seen = self.ivf.coded.scan(&part, &self.wanted, scratch, work);
            if !matches!(self.ivf.coded.codec, Codec::Rows) {
                work.estimates += rows as u64;
            }
            self.seen += seen;
            self.listed += usize::from(seen > 0);
        }
        Ok(())
    }

    /// Prefetches the first lists to probe, if some lists are only on disk.
    fn ask_disk(&self, order: &[Ranked], probed: &[bool]) {
        if self.ivf.on_disk.is_any() {
            let is_new = |list: &&Ranked| !probed.get(list.id() as usize).is_some_and(|is| *is);
            for list in order.iter().filter(is_new).take(self.lists) {
                let at = list.id() as usize;
                let blocks = self.ivf.starts[at]..self.ivf.starts[at + 1];
                prefetch_pages(self.ivf.coded.blocks.bytes_of(blocks));
            }
        }
    }

    /// Prefetches the first blocks of a list.
    #[inline]
    fn ask_for(&self, list: u32) {
        let (start, end) = (self.ivf.starts[list as usize], self.ivf.starts[list as usize + 1]);
        for block in start..end.min(start + BLOCKS_AHEAD) {
            prefetch_far(self.ivf.coded.blocks.words_of(block));
        }
    }

    fn metric(&self) -> Metric {
        self.wanted.vectors.vector_type().metric()
    }

    /// The blocks of a list; `key` is its centroid's key.
    fn part(&self, list: u32, key: f32) -> Part {
        let at = list as usize;
        let (base, reach) = match self.metric() {
            Metric::L2 | Metric::Hamming | Metric::Jaccard => (key, key.sqrt()),
            Metric::Cosine => ((key - self.query_square - self.ivf.norms[at]) / 2.0, key.sqrt()),
            Metric::InnerProduct => (key, self.query_square.sqrt()),
        };
        let blocks = self.ivf.starts[at]..self.ivf.starts[at + 1];
        Part { blocks, rows: self.ivf.list_rows(list), base, reach }
    }

    /// The least key that a row of a list can have, by its distance or product.
    fn least(&self, list: u32, key: f32) -> f32 {
        let radius = self.ivf.radius(list);
        let least_square = || {
            let distance = (key.sqrt() - radius).max(0.0);
            distance * distance
        };
        match self.metric() {
            Metric::L2 | Metric::Hamming | Metric::Jaccard => least_square(),
            // Rows are of unit length, but for rounding.
            Metric::Cosine => (least_square() - self.query_square - 1.01) / 2.0,
            Metric::InnerProduct => key - self.query_square.sqrt() * radius,
        }
    }
}
