//! Gives the audits of a shard's indexes their share of a thread, and stores the ledgers.

use super::Learning;
use crate::shard::files::FarLedger;
use std::time::{Duration, Instant};
use vicinal_index::Scratch;
use vicinal_planner::Need;
use vicinal_segment::{Audited, SegmentView, View};
use vicinal_types::Result;

/// The ledgers are stored whenever their audits have doubled, within these bounds, and once nothing
/// urgent is left.
const STORED_MIN: usize = 32;
const STORED_MAX: usize = 1_024;

/// The audits so far.
#[derive(Debug, Default)]
pub(super) struct Pace {
    /// The time up to which they have used their share of a thread, if all of them count as urgent.
    paid_until: Option<Instant>,
    /// When the last began that were not urgent, and how long they took.
    watched: Option<(Instant, Duration)>,
    /// Those that no manifest has.
    unstored: usize,
    /// Those that were stored since the start.
    stored: usize,
}

/// Audits with this need take one part in so many of a thread.
pub(super) fn share(need: Need) -> u32 {
    match need {
        Need::Blind | Need::Urgent => 4,
        Need::Useful => 32,
        Need::Watch => 128,
    }
}

/// The indexes that have audits waiting, each with the need that sets their pace.
fn waiting(view: &View) -> impl Iterator<Item = (Need, Audited<'_>)> {
    let all = view.segments.iter().flat_map(SegmentView::audited);
    all.filter_map(|index| Some((index.auditor().haste()?, index)))
}

/// The greatest need of all audits that wait.
pub(super) fn next(view: &View) -> Option<Need> {
    waiting(view).map(|(need, _)| need).min()
}

impl Learning {
    /// The least need for which the pause is over, if such audits wait.
    pub(super) fn due_audits(&self, view: &View) -> Option<Need> {
        let need = next(view)?;
        let now = self.base.clock.now();
        let pace = self.pace.lock();
        if pace.paid_until.is_some_and(|until| now < until) {
            return None;
        }
        let is_over = |need: &Need| {
            pace.watched.is_none_or(|(began, took)| {
                now.saturating_duration_since(began) >= took * share(*need)
            })
        };
        let due = [Need::Watch, Need::Useful].into_iter().find(is_over).unwrap_or(Need::Urgent);
        (need <= due).then_some(due)
    }

    /// Gives each index with this need or a greater one a batch, and goes on with the urgent ones until
    /// the time is over.
    pub(super) fn audit(&self, least: Need, time: Duration) {
        let began = self.base.clock.now();
        let spent = || self.base.clock.now().saturating_duration_since(began);
        let view = self.base.view();
        let was_urgent = next(&view).is_some_and(|need| need <= Need::Urgent);
        let is_urgent = || next(&view).is_some_and(|need| need <= Need::Urgent);
        let mut scratch = Scratch::default();
        let mut outcome = self.audit_round(&view, least, &mut scratch);
        while outcome.is_ok() && spent() < time && is_urgent() {
            outcome = self.audit_round(&view, Need::Urgent, &mut scratch);
        }
        let has_settled = was_urgent && !is_urgent();
        let paid = spent() * share(Need::Urgent);
        let mut pace = self.pace.lock();
        // The ticker comes late, and up to one pause of that counts towards the next.
        let earliest = began.checked_sub(time * share(Need::Urgent)).unwrap_or(began);
        pace.paid_until =
            pace.paid_until.map_or(began, |until| until.max(earliest)).checked_add(paid);
        let due = if has_settled { STORED_MIN } else { pace.stored.clamp(STORED_MIN, STORED_MAX) };
        if pace.unstored >= due {
            pace.stored += std::mem::take(&mut pace.unstored);
            drop(pace);
            outcome = outcome.and_then(|()| self.store_ledgers());
        }
        if let Err(error) = outcome
            && self.base.cancel.check().is_ok()
        {
            tracing::warn!(group = %self.base.group, "queries were not asked again: {error}");
        }
    }

    fn audit_round(&self, view: &View, least: Need, scratch: &mut Scratch) -> Result<()> {
        let mut watched = None;
        for (need, index) in waiting(view).filter(|(need, _)| *need <= least) {
            let began = self.base.clock.now();
            let count = index.audit(scratch, &self.base.cancel)?;
            let took = self.base.clock.now().saturating_duration_since(began);
            metrics::counter!("vicinal_recall_samples_total").increment(count.queries as u64);
            let is_stored = match index {
                Audited::Built(built, _) => !built.is_interim,
                Audited::Growing(graph, _) if graph.is_extension() => {
                    view.keep_lessons(graph);
                    true
                }
                Audited::Growing(..) | Audited::Partial(_) => false,
            };
            let mut pace = self.pace.lock();
            if need > Need::Urgent {
                watched.get_or_insert((began, Duration::ZERO)).1 += took;
                pace.watched = watched;
            }
            if is_stored {
                pace.unstored += count.queries + count.rows;
            }
        }
        Ok(())
    }

    /// Saves the ledgers of all indexes in the manifest.
    pub(super) fn store_ledgers(&self) -> Result<()> {
        self.files.check_manifest()?;
        let view = self.base.view();
        self.files.commit(|body| {
            for segment in &view.segments {
                let SegmentView::Sealed(sealed) = segment else { continue };
                // A segment may have been merged away meanwhile, or got another index.
                let Some(entry) = body.segment(sealed.file.id) else { continue };
                entry.far_ledgers = FarLedger::all(&sealed.file);
                for index in &mut entry.indexes {
                    let built =
                        sealed.index(index.column).filter(|built| index.has_curve_of(built));
                    built.into_iter().for_each(|built| index.learn(built));
                }
            }
        })
    }
}
