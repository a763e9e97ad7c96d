//! Reruns the queries that wait with the indexes, by kinds of searches that are alike.

use super::{Learning, SHARES, search_error, share};
use std::sync::Arc;
use std::time::Duration;
use vicinal_index::{Neighbor, Scratch, Search, Vectors, truths};
use vicinal_segment::{AlikeSearches, AskedQuery, BuiltIndex, SegmentView, View};
use vicinal_types::{Bitmap, Cancel, Result};

/// Queries share a pass over all rows if more than one in this many passes their filters.
const ROWS_PER_PASSING: usize = 16;

/// That pass keeps so many times the rows that it should take to find enough that pass.
const SPARE: usize = 4;

/// The queries from one storing of a curve to the next.
const STORED_QUERIES: u32 = 256;

/// A kind of searches with queries that wait.
pub(super) struct AlikeLesson<'a> {
    built: &'a BuiltIndex,
    /// None if the column was dropped.
    vectors: Option<&'a Vectors>,
    alike: Arc<AlikeSearches>,
    /// The queries that it has had.
    known: f32,
}

/// The kind that is known least.
pub(super) fn next(view: &View) -> Option<AlikeLesson<'_>> {
    let sealed = view.segments.iter().filter_map(|segment| match segment {
        SegmentView::Sealed(sealed) => Some(sealed),
        SegmentView::Memory(_) => None,
    });
    let indexes = sealed.flat_map(|sealed| sealed.indexes.iter().map(move |built| (sealed, built)));
    let lessons = indexes.flat_map(|(sealed, built)| {
        let vectors = sealed.file.rows.vectors(built.column).map(|part| &part.vectors);
        let lesson = move |alike: Arc<AlikeSearches>| AlikeLesson {
            built,
            vectors,
            known: alike.recalls.queries(),
            alike,
        };
        built.alike.waiting().into_iter().map(lesson)
    });
    lessons.min_by(|a, b| a.known.total_cmp(&b.known))
}

impl Learning {
    /// Whether queries wait and the pause is over. It is shorter for a kind that is known little.
    pub(super) fn are_alike_due(&self, view: &View) -> bool {
        let Some(AlikeLesson { known, .. }) = next(view) else { return false };
        let last = *self.alike_rerun.lock();
        last.is_none_or(|(began, took)| {
            self.base.clock.now().saturating_duration_since(began)
                >= took * share(SHARES, known.into())
        })
    }

    /// Reruns queries for `time`, at least one batch.
    pub(super) fn learn_alike(&self, time: Duration) {
        let (began, view, mut scratch) =
            (self.base.clock.now(), self.base.view(), Scratch::default());
        let spent = || self.base.clock.now().saturating_duration_since(began);
        let mut first_share = None;
        while let Some(lesson) = next(&view) {
            // A kind that is known better waits for its longer pause.
            let share = share(SHARES, lesson.known.into());
            if *first_share.get_or_insert(share) != share {
                break;
            }
            if let Err(error) = self.learn_kind(&lesson, &mut scratch) {
                if self.base.cancel.check().is_ok() {
                    tracing::warn!(group = %self.base.group, "queries were not asked again: {error}");
                }
                break;
            }
            if spent() >= time {
                break;
            }
        }
        *self.alike_rerun.lock() = Some((began, spent()));
    }

    /// Takes the queries of a kind. Its curve is stored when it is new, and now and then afterwards.
    fn learn_kind(&self, lesson: &AlikeLesson<'_>, scratch: &mut Scratch) -> Result<u32> {
        let (queries, recalls) = (lesson.alike.take(), &lesson.alike.recalls);
        let stage = || recalls.curve().as_ref().map(|curve| curve.queries / STORED_QUERIES);
        self.unless_resting(&recalls.steadiness, queries.len(), || {
            let before = stage();
            lesson.rerun(&queries, scratch, &self.base.cancel)?;
            if stage() != before {
                self.store_learned()?;
            }
            Ok(share(SHARES, recalls.queries().into()))
        })
    }
}

impl AlikeLesson<'_> {
    fn rerun(&self, queries: &[AskedQuery], scratch: &mut Scratch, cancel: &Cancel) -> Result<()> {
        let (k, index) = (self.alike.k(), self.built.index());
        let Some(vectors) = self.vectors else { return Ok(()) };
        for (query, truth) in queries.iter().zip(true_neighbors(vectors, queries, k, cancel)?) {
            let allowed = query.allowed.as_deref();
            let allowed_count = allowed.map(Bitmap::count);
            let asked = self.alike.recalls.ask(&truth, |effort| {
                let search = Search { allowed, allowed_count, ..Search::new(k, effort) };
                index
                    .search(vectors, &query.vector, &search, scratch, cancel)
                    .map(|found| found.neighbors)
            });
            asked.map_err(search_error)?;
        }
        Ok(())
    }
}

/// The `k` nearest allowed rows of each query.
fn true_neighbors(
    vectors: &Vectors,
    queries: &[AskedQuery],
    k: usize,
    cancel: &Cancel,
) -> Result<Vec<Vec<Neighbor>>> {
    let rarity = |rows: &Arc<Bitmap>| rows.len().div_ceil(rows.count().max(1));
    let mut nearest =
        match queries.iter().filter_map(|query| query.allowed.as_ref()).map(rarity).max() {
            Some(ROWS_PER_PASSING..) => vec![Vec::new(); queries.len()],
            rarity => {
                let all: Vec<u8> =
                    queries.iter().flat_map(|query| &query.vector).copied().collect();
                truths(vectors, &all, rarity.map_or(k, |rarity| k * rarity * SPARE), None, cancel)?
            }
        };
    for (query, nearest) in queries.iter().zip(&mut nearest) {
        let Some(allowed) = query.allowed.as_deref() else { continue };
        nearest.retain(|near| allowed.contains(near.row));
        nearest.truncate(k);
        if nearest.len() < k {
            *nearest = truths(vectors, &query.vector, k, Some(allowed), cancel)?.concat();
        }
    }
    Ok(nearest)
}
