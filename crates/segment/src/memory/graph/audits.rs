//! The audits of a graph over a segment in memory.

use super::{GrowingGraph, Kind, Linked, vector};
use crate::auditor::{Asked, Auditor, Find, Setting, keys, reruns_until, spot};
use crate::memory::MemoryView;
use crate::rows::Stretch;
use std::sync::atomic::Ordering;
use vicinal_index::{Neighbor, Scratch, Search, SearchError, TopK, Vicinity, Work, scan_many};
use vicinal_planner::{Audit, Indexed};
use vicinal_types::{Bitmap, Cancel, Stopped};

/// Rows that are audited each time the graph doubles.
const AUDITED_ROWS: u32 = 256;

/// Searches learn of so many of these audits at a time.
const PUBLISHED_TOGETHER: u32 = 16;

/// Searches share a pass over all rows if their masks halve the rows at most so often. It keeps so many
/// times the rows that they want.
const SHARED_HALVINGS_MAX: u8 = 2;
const SHARED_TIMES: usize = 12;

impl GrowingGraph {
    /// Audits the next row to be inserted, if it is one of the sample. It is a fair query, because the
    /// graph was not built around it.
    ///
    /// # Errors
    /// If `cancel` says to stop.
    pub fn audit_next(
        &self,
        view: &MemoryView,
        scratch: &mut Scratch,
        cancel: &Cancel,
    ) -> Result<(), SearchError> {
        let rows = self.inserted();
        let step = (1 << rows.max(Auditor::ROWS_MIN).ilog2()) / AUDITED_ROWS;
        if rows < Auditor::ROWS_MIN || !rows.is_multiple_of(step) {
            return Ok(());
        }
        if rows.is_power_of_two() {
            self.auditor.amend(|ledger| *ledger = std::mem::take(ledger).grown(2.0));
        }
        let members = rows - self.left_out();
        if !self.needs_row_audits() || members < Auditor::ROWS_MIN {
            return Ok(());
        }
        let ladder = Indexed::new(self.params, members.into()).ladder(1, members.into());
        let setting = Setting { ladder, allowed: None, rows };
        let asked = Asked::new(vector(view, self.column, rows), setting, Default::default());
        let truth = self.true_neighbors(view, &asked, cancel)?;
        let audit = self.audit(view, &asked, &truth, scratch, cancel)?;
        self.auditor.book_row(&Audit { is_row: true, ..audit });
        if rows.is_multiple_of(step * PUBLISHED_TOGETHER) {
            self.auditor.publish();
            self.is_walked.store(false, Ordering::Relaxed);
        }
        Ok(())
    }

    /// Rows tell about walks from the start. An extension needs those only while searches take them, or
    /// while its ledger knows no onward walks. Their audits would cost half as much as its inserts.
    fn needs_row_audits(&self) -> bool {
        !self.is_extension()
            || self.is_walked.load(Ordering::Relaxed)
            || !self.auditor.verdicts().know_onward_walks()
    }

    /// Audits and books searches that want equally many rows.
    pub(crate) fn audit_searches(
        &self,
        view: &MemoryView,
        all: &[Asked],
        scratch: &mut Scratch,
        cancel: &Cancel,
    ) -> Result<(), SearchError> {
        let Some(wanted) = all.first().map(|asked| asked.setting.ladder.group.wanted()) else {
            return Ok(());
        };
        let shares = |asked: &&Asked| asked.setting.ladder.group.halvings <= SHARED_HALVINGS_MAX;
        let queries = Vec::from_iter(all.iter().filter(shares).map(|asked| &asked.query[..]));
        let rows = self.inserted().min(view.row_count);
        let shared = self.nearest(view, &queries, wanted * SHARED_TIMES, None, rows, cancel)?;
        let mut shared = shared.into_iter();
        for asked in all {
            let mut truth = shares(&asked).then(|| shared.next()).flatten().unwrap_or_default();
            let allowed = asked.setting.allowed.as_deref();
            let visible = self.visible(view, &asked.setting);
            truth.retain(|of| of.row < visible && allowed.is_none_or(|all| all.contains(of.row)));
            truth.truncate(wanted);
            // Rows may have been inserted since the shared pass.
            if truth.len() < wanted || visible > rows {
                truth = self.true_neighbors(view, asked, cancel)?;
            }
            self.auditor.book(&self.audit(view, asked, &truth, scratch, cancel)?, asked);
        }
        Ok(())
    }

    /// The rows that an audit sees. A mask does not cover those that have come since its search.
    fn visible(&self, view: &MemoryView, setting: &Setting) -> u32 {
        let is_as_then = setting.allowed.is_some() || self.is_extension();
        if is_as_then { setting.rows } else { self.inserted() }.min(view.row_count)
    }

    fn true_neighbors(
        &self,
        view: &MemoryView,
        Asked { query, setting, .. }: &Asked,
        cancel: &Cancel,
    ) -> Result<Vec<Neighbor>, Stopped> {
        let allowed = setting.allowed.as_deref();
        let rows = self.visible(view, setting);
        Ok(self
            .nearest(view, &[query], setting.ladder.group.wanted(), allowed, rows, cancel)?
            .concat())
    }

    /// Compares queries with the allowed ones of the first rows, or else with all of those that it has.
    fn nearest(
        &self,
        view: &MemoryView,
        queries: &[&[u8]],
        k: usize,
        allowed: Option<&Bitmap>,
        rows: u32,
        cancel: &Cancel,
    ) -> Result<Vec<Vec<Neighbor>>, Stopped> {
        let mut tops = vec![TopK::new(k); queries.len()];
        let rows = if queries.is_empty() { 0 } else { rows };
        let queries = queries.concat();
        let members = self.members();
        let allowed = allowed.or(members.as_deref());
        for Stretch { part, first_row, rows } in view.stretches(self.column, 0..rows) {
            // The range starts at row 0, so each stretch starts at the start of its part.
            let work = &mut Work::default();
            scan_many(&part.some(rows), &queries, allowed, first_row, &mut tops, work, cancel)?;
        }
        Ok(tops.into_iter().map(TopK::into_sorted).collect())
    }

    /// Searches for a query at each rung.
    fn audit(
        &self,
        view: &MemoryView,
        Asked { query, setting, rivalry, vicinity, .. }: &Asked,
        truth: &[Neighbor],
        scratch: &mut Scratch,
        cancel: &Cancel,
    ) -> Result<Audit, SearchError> {
        let Setting { ladder, allowed, .. } = setting;
        let wanted = ladder.group.wanted();
        let linked =
            Linked { view, visible: self.visible(view, setting), vicinity: vicinity.as_deref() };
        let find: Find<'_> = &|effort, guide, scratch| {
            let search = Search { allowed: allowed.as_deref(), ..Search::new(wanted, effort) };
            Ok(self.search(linked, query, &search, guide, scratch, cancel)?)
        };
        let visits = |work: &Work| match self.graph {
            Kind::Records(_) | Kind::Extension { .. } => work.expanded,
            Kind::Hnsw(_) => work.distances,
        };
        let owed = match vicinity {
            Some(vicinity) => Some(keys(&truth[..owed_beside(vicinity, truth, wanted)])),
            None => truth.get(..wanted).map(keys),
        };
        let rerun = |owed: &Vec<f32>| reruns_until(ladder, owed, find, visits, scratch);
        let reruns = owed.as_ref().map(rerun).transpose()?.unwrap_or_default();
        let sorter = ladder.sorter(self.gauge.bearing(query, scratch), *rivalry);
        let spot = spot(truth.iter().map(|near| near.row));
        Ok(Audit { sorter, is_row: false, spot, truth: owed.unwrap_or_default(), reruns })
    }
}

/// How many of an extension's nearest rows are among the `wanted` nearest, beside the results of its base.
fn owed_beside(vicinity: &Vicinity, nearest: &[Neighbor], wanted: usize) -> usize {
    let rivals = (0..wanted).rev().map(|at| vicinity.keys().get(at));
    let pairs = nearest.iter().zip(rivals);
    pairs.take_while(|(own, rival)| rival.is_none_or(|rival| own.key <= *rival)).count()
}
