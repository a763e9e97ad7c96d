//! Noting a search's plan and its real cost in the request's journal.

use super::{Plan, Request};
use crate::journal::{Journal, SegmentNote};
use crate::resources::plans::IndexLabel;
use std::time::Duration;
use vicinal_planner::Candidates;
use vicinal_segment::{SegmentPlan, Target};
use vicinal_storage::pages_read_by_thread;
use vicinal_types::Phase;

/// A filter that is quicker than this needs no index.
const FILTER_TIME_MIN: Duration = Duration::from_micros(100);

impl Request {
    /// The journal, unless this is a further round or a shared scan. Those only end phases.
    fn noted(&self) -> Option<&Journal> {
        self.journal.as_deref().filter(|_| !self.is_derived)
    }

    /// Counts the way through a segment, and notes it with the others.
    pub(super) fn note_ways(&self, at: usize, candidates: &Candidates) {
        let (segment, queries) = (&self.view.segments[at], self.query_count() as f32);
        let Some(journal) = self.noted().filter(|_| segment.live_count() > 0) else { return };
        let index = IndexLabel::of(segment, self.column);
        self.resources.plans.count(candidates.all()[candidates.best_at()].way, index);
        let mut ways = [None; 3];
        for (way, of) in ways.iter_mut().zip(candidates.all()) {
            *way = of.predicted.map(|it| (of.way, it.cost.latency_nanos as f32 * queries));
        }
        let nanos = |way: &Option<(_, f32)>| way.map_or(f32::INFINITY, |(_, nanos)| nanos);
        ways.sort_by(|a, b| nanos(a).total_cmp(&nanos(b)));
        journal.note_segment(SegmentNote {
            at: u32::try_from(at).unwrap_or(u32::MAX),
            shard: segment.shard(),
            segment: segment.id(),
            rows: u32::try_from(segment.live_count()).unwrap_or(u32::MAX),
            index: index.name(),
            ways,
            nanos: 0,
        });
    }

    /// Notes the predicted cost of the whole search, and the index that a slow filter lacks.
    pub(super) fn note_plan(&self, parts: &[SegmentPlan], estimated_nanos: u64) {
        let Some(journal) = self.noted() else { return };
        let filtered = journal.time(Phase::Filter);
        let passing = || parts.iter().map(|part| part.passing.count).sum();
        let missing = self.filter.as_ref().filter(|_| filtered > FILTER_TIME_MIN);
        let missing = missing.and_then(|filter| filter.missing_index(&self.view, passing()));
        let is_predicted = self.is_top_k() && !self.view.has_far();
        journal.write(|notes| {
            notes.missing_index = missing.map(Box::new);
            if is_predicted {
                notes.predicted_nanos = estimated_nanos.saturating_add(self.filter_nanos);
            }
        });
    }
}

impl Plan {
    /// Runs the search of a portion, and notes its time and the pages that it read.
    pub(super) fn timed<T>(&self, target: Target<'_>, search: impl FnOnce() -> T) -> T {
        let Some(journal) = self.noted().filter(|_| target.part.passing.count > 0) else {
            return search();
        };
        // Counting pages takes two system calls, so only plans that expect some do it.
        let pages = (target.part.nanos > target.part.computing_nanos).then(pages_read_by_thread);
        let start = self.resources.clock.now();
        let found = search();
        let took = self.resources.clock.now().saturating_duration_since(start);
        let nanos = u64::try_from(took.as_nanos()).unwrap_or(u64::MAX);
        let pages = pages.map_or(0, |before| pages_read_by_thread() - before);
        journal.write(|notes| {
            let at = target.portion.segment;
            if let Some(note) = notes.segments.iter_mut().find(|note| note.at as usize == at) {
                note.nanos += nanos;
            }
            if pages > 0 {
                // The plan says which part of the time is computing.
                let waited = target.part.nanos - target.part.computing_nanos;
                let waited = u128::from(nanos) * u128::from(waited) / u128::from(target.part.nanos);
                notes.pages += pages;
                notes.page_nanos += u64::try_from(waited).unwrap_or(nanos);
            }
        });
        found
    }
}
