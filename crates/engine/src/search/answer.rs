//! From the rows found to the answer: their order, their columns, and the report.
//!
//! Groups, pages and radii may need more rows than planned. Each further round gets the effort for
//! its number of rows, and the answer reports the weakest recall. A page is assumed to miss no
//! larger share of its own rows; measured, it misses less (`vicinal bench recall --form pages`).
//! An inner radius drops the rows that are easiest to find, so the recall of the rest is unknown.

use super::{Kind, Plan, ranking};
use crate::request::{QueryHits, SearchAnswer, SearchReport};
use crate::resources::far_pool::lost_lines;
use vicinal_distance::{Comparer, kernels};
use vicinal_planner::{Recall, SearchPlan};
use vicinal_segment::{
    Candidate, Source, Stage, Wanted, ask_disk, by_distance, fetch, fetch_keys, needs_disk, source,
};
use vicinal_types::{Nearer, Phase, Result};

/// Candidates from several portions kept per query before trimming, as a multiple of k.
const CANDIDATES_KEPT: usize = 4;

/// How the rows of an answer are read and scored.
pub(super) struct Output<'a> {
    pub(super) wanted: Wanted<'a>,
    pub(super) comparer: Comparer,
}

impl Plan {
    pub(super) fn output(&self) -> Result<Output<'_>> {
        let wanted = Wanted::new(&self.live.info.spec.schema, &self.search.columns)?;
        Ok(Output { wanted, comparer: Comparer::new(self.vector, kernels()) })
    }

    /// Keeps the nearest candidates after the offset, in order.
    pub(super) fn keep_nearest(&self, candidates: &mut Vec<Candidate>) {
        self.lap(Phase::Search);
        self.keep_first(candidates);
        candidates.drain(..self.search.offset.min(candidates.len()));
    }

    /// Bounds the rows that a query collects from many portions.
    pub(super) fn trim(&self, candidates: &mut Vec<Candidate>) {
        if candidates.len() > CANDIDATES_KEPT * self.k {
            self.keep_first(candidates);
        }
    }

    /// Keeps the `k` nearest candidates, in order.
    pub(super) fn keep_first(&self, candidates: &mut Vec<Candidate>) {
        ranking::keep_nearest(candidates, self.k, by_distance(&self.view));
    }

    /// The rows of a query's answer. Empty if there is no room for them, which the caller checks
    /// when it combines the answers.
    pub(super) fn hits(&self, output: &Output<'_>, candidates: &[Candidate]) -> QueryHits {
        let sources = candidates.iter().map(|found| source(&self.view, found.segment, found.row));
        self.hits_from(output, candidates, sources)
    }

    /// [`hits`](Self::hits), given the source of each candidate.
    pub(super) fn hits_from<'a>(
        &self,
        output: &Output<'_>,
        candidates: &[Candidate],
        sources: impl Iterator<Item = Source<'a>> + Clone,
    ) -> QueryHits {
        // Groups and pages search and merge in rounds, which all count as searching.
        self.lap(if matches!(self.kind, Kind::Nearest) { Phase::Merge } else { Phase::Search });
        let (schema, is_asked) = (&self.live.info.spec.schema, needs_disk(&self.view));
        if is_asked {
            ask_disk(&output.wanted, sources.clone(), Stage::Places);
        }
        let has_room = match output.wanted.size_of_any(schema) {
            Some(size) => self.room.take(std::iter::repeat_n(size, candidates.len())),
            None => self.room.take(sources.clone().map(|source| output.wanted.size(source))),
        };
        let candidates = if has_room { candidates } else { &[] };
        let sources = sources.take(candidates.len());
        if is_asked {
            ask_disk(&output.wanted, sources.clone(), Stage::Contents);
        }
        let scores = candidates.iter().map(|found| output.comparer.score(found.key)).collect();
        let key = self.shows_keys.then(|| schema.shard_key()).flatten();
        let keys = key.map(|key| fetch_keys(key, sources.clone()));
        let rows = fetch(schema, &output.wanted, sources);
        self.lap(Phase::Columns);
        QueryHits { rows, keys, scores, groups: Vec::new(), next: None }
    }

    /// Puts the hits of all queries together.
    ///
    /// # Errors
    /// `Exhausted` if there was no room for their rows.
    pub(super) fn answer(&self, results: Vec<QueryHits>, distances: u64) -> Result<SearchAnswer> {
        let memory = self.room.check()?;
        let (nearer, report) = (Nearer::of(self.vector.metric()), self.report(distances));
        Ok(SearchAnswer { results, nearer, report, missing: self.missing(), memory })
    }

    /// The statistics of the search.
    pub(super) fn report(&self, distances: u64) -> SearchReport {
        let scanned = self.parts.iter().filter(|part| part.plan == SearchPlan::Scan).count();
        SearchReport {
            segments: count_u32(self.parts.len()),
            scanned_segments: count_u32(scanned),
            distances,
            passing_rows: self.parts.iter().map(|part| part.passing.count).sum(),
            recall: self.recall(),
            far: self.fetcher.as_ref().map(|fetcher| fetcher.work()),
        }
    }

    /// Describes the missing parts of the answer, one line per segment.
    pub(super) fn missing(&self) -> Vec<String> {
        let (missed, count) = (self.shortfall.missed(), self.query_count());
        let line = |(at, queries): (&usize, &usize)| {
            let segment = &self.view.segments[*at];
            let id = match self.live.shards.only() {
                Some(_) => segment.id().to_string(),
                None => format!("{} of shard {}", segment.id(), segment.shard()),
            };
            let rows = segment.live_count();
            let of = if count == 1 {
                "the query".to_owned()
            } else {
                format!("{} of {count} queries", queries.min(&count))
            };
            format!(
                "segment {id}: the deadline came before {of} had been compared with all of its {rows} rows; allow more time or ask for less"
            )
        };
        // Nothing can be missing from an empty segment in memory.
        let has_rows = |(at, _): &(&usize, &usize)| self.view.segments[**at].live_count() > 0;
        let lost = self.fetcher.iter().flat_map(|fetcher| lost_lines(&self.view, fetcher));
        missed.iter().filter(has_rows).map(line).chain(lost).collect()
    }

    /// The expected recall of the answer. For a page, it covers all pages so far. It is unknown if
    /// the deadline left something out, files are damaged, or an index was searched with an inner
    /// radius.
    pub(super) fn recall(&self) -> Option<Recall> {
        let is_whole = self.shortfall.missed().is_empty()
            && self.view.damaged.is_empty()
            && self.fetcher.as_ref().is_none_or(|of| of.lost_count() == 0);
        let before = match &self.kind {
            Kind::Page(paging) => paging.recall(),
            Kind::Nearest | Kind::Groups(_) => Some(Recall::EXACT),
        };
        let recall = self.recall_so_far().weaker(before.filter(|_| is_whole)?);
        (self.search.inner_radius.is_none() || recall == Recall::EXACT).then_some(recall)
    }

    /// The weaker of the segments' recall and that of searches that went farther. Before a run, it is the
    /// planned one.
    pub(super) fn recall_so_far(&self) -> Recall {
        // A further round, or a shared scan, passes its recall on to single queries.
        let queries = if self.is_derived { 1 } else { self.query_count() };
        let climbed = self.shortfall.of_climbs(queries);
        let parts = self.parts.iter().map(|part| {
            (part.passing.count, climbed.filter(|_| part.climb.is_some()).unwrap_or(part.recall))
        });
        self.shortfall.recall(Recall::of_segments(parts))
    }
}

fn count_u32(count: usize) -> u32 {
    u32::try_from(count).unwrap_or(u32::MAX)
}
