//! Reruns the sparse queries that wait with the segments, to learn what pruning misses.

use super::Learning;
use std::time::Duration;
use vicinal_segment::{Recipe, SegmentView, View, learn_pruning, next_pruning_lesson};

/// The segment and the column whose next query is of the kind that is known least, and the divisor
/// of its share of a thread.
pub(super) fn next<'a>(
    view: &'a View,
    recipes: &'a [Recipe],
) -> Option<(&'a SegmentView, &'a Recipe, u32)> {
    let all = recipes.iter().flat_map(|recipe| view.segments.iter().map(move |of| (of, recipe)));
    let waiting =
        all.filter_map(|(of, recipe)| Some((next_pruning_lesson(of, recipe)?, of, recipe)));
    let (known, segment, recipe) = waiting.min_by_key(|(known, ..)| *known)?;
    Some((
        segment,
        recipe,
        match known {
            ..512 => 4,
            512..1_024 => 50,
            _ => 100,
        },
    ))
}

impl Learning {
    /// Whether queries wait and the pause is over.
    pub(super) fn are_sparse_due(&self, view: &View) -> bool {
        let is_over = || self.sparse_pause.lock().is_none_or(|end| self.base.clock.now() >= end);
        next(view, &self.base.recipes.load()).is_some() && is_over()
    }

    /// Reruns queries for `time`, at least one, and sets when to continue.
    pub(super) fn learn_sparse(&self, time: Duration) {
        let (began, view, recipes) =
            (self.base.clock.now(), self.base.view(), self.base.recipes.load_full());
        let spent = || self.base.clock.now().saturating_duration_since(began);
        let mut divisor = 1;
        while let Some((segment, recipe, share)) = next(&view, &recipes) {
            divisor = share;
            if let Err(error) = learn_pruning(segment, recipe, &self.base.cancel) {
                if self.base.cancel.check().is_ok() {
                    tracing::warn!(group = %self.base.group, "queries were not asked again: {error}");
                }
                break;
            }
            metrics::counter!("vicinal_recall_samples_total").increment(1);
            if spent() >= time {
                break;
            }
        }
        *self.sparse_pause.lock() = self.base.clock.now().checked_add(spent() * (divisor - 1));
    }
}
