//! Planning a search: the rows that pass in each segment, and the cheapest way to them.

use super::threads::Threads;
use super::{Plan, Request};
use vicinal_planner::{Prediction, SearchPlan};
use vicinal_segment::{ComparedEntry, Passing, SegmentPlan, SegmentView};
use vicinal_types::{Error, ErrorKind, Phase, Result, Stopped};

impl Request {
    /// About how long it takes to find the rows that pass.
    pub(super) fn evaluation_nanos(&self) -> u64 {
        self.filter.as_ref().map_or(0, |filter| filter.estimated_nanos(&self.view))
    }

    /// Evaluates the filter and plans each segment.
    pub(super) fn plan(self, threads: Threads) -> Result<Plan> {
        self.lap_if_filtered(Phase::Plan);
        let mut parts = self.compared_rows(threads)?;
        self.add_partial_indexes(&self.view, &mut parts);
        self.lap_if_filtered(Phase::Filter);
        for (at, part) in parts.iter_mut().enumerate() {
            let candidates = self.candidates(&self.view.segments[at], &part.passing);
            self.note_ways(at, &candidates);
            *part = SegmentPlan::new(&candidates.best(), std::mem::take(&mut part.passing));
        }
        self.keep_filtered_sample(&parts);
        self.weigh_partial_indexes(&parts);
        let per_query: u64 = parts.iter().map(|part| part.nanos).sum();
        let searching = per_query.saturating_mul(self.query_count() as u64);
        let estimated_nanos = searching.saturating_add(self.columns_nanos());
        self.note_plan(&parts, estimated_nanos);
        self.lap(Phase::Plan);
        Ok(Plan { request: self, parts, estimated_nanos })
    }

    /// The rows of each segment that are compared, with no way to them yet.
    fn compared_rows(&self, threads: Threads) -> Result<Vec<SegmentPlan>> {
        let unplanned = |rows| SegmentPlan::new(&Prediction::SKIPPED, rows);
        let kept = self.filter.as_ref().and_then(|of| of.compared_entry(&self.view, self.column));
        if let Some(all) = kept.as_ref().and_then(ComparedEntry::get) {
            return Ok(all.iter().cloned().map(unplanned).collect());
        }
        let count = self.view.segments.len();
        let mut parts = threads.map(count, |at| self.passing_at(at).map(unplanned))?;
        self.view.pass_to_proxies(&mut parts);
        // A search that is late may have left out some segments.
        if let Some(kept) = kept.filter(|_| self.cancel.check().is_ok()) {
            kept.put(parts.iter().map(|part| part.passing.clone()).collect());
        }
        Ok(parts)
    }

    fn lap_if_filtered(&self, phase: Phase) {
        if self.filter.is_some() {
            self.lap(phase);
        }
    }

    /// The live rows of a segment that pass. After the deadline, a partial answer goes without them.
    fn passing_at(&self, at: usize) -> Result<Passing> {
        let segment = &self.view.segments[at];
        match self.cancel.check().map_err(Error::from).and_then(|()| self.passing(segment)) {
            Err(error) if error.kind() == ErrorKind::Deadline => {
                self.forgo(Stopped::Deadline, at, self.query_count())?;
                Ok(Passing::default())
            }
            outcome => outcome,
        }
    }

    /// Time to read the answer's columns from the disk. Assumes one page per value, up to the
    /// number of pages in the columns.
    pub(super) fn columns_nanos(&self) -> u64 {
        let (mut part, mut pages) = (0.0_f32, 0);
        for segment in &self.view.segments {
            if let SegmentView::Sealed(sealed) = segment
                && let Some(rows) = sealed.file.rows.vectors_at_hand(self.column)
                && rows.vectors.on_disk().part() > 0.0
            {
                part = part.max(rows.vectors.on_disk().part());
                let vectors = sealed.file.rows.vectors.iter();
                let vectors: usize = vectors.map(|(_, part)| part.vectors.bytes().len()).sum();
                pages += sealed.file.file_bytes.saturating_sub(vectors as u64) / 4_096;
            }
        }
        if pages == 0 {
            return 0;
        }
        let names = &self.search.columns;
        let are_all = names.iter().any(|name| name.starts_with('*'));
        let columns =
            if are_all { self.live.info.spec.schema.columns().len() } else { names.len() };
        let values = (self.query_count() * self.search.k * (1 + columns)) as f64;
        let read = values.min(pages as f64) * f64::from(part);
        #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "it saturates")]
        let nanos = (read * self.cost.disk.together_page_nanos) as u64;
        nanos
    }
}

impl Plan {
    /// Predicted time of the work that threads can share. For one query this is only the computing
    /// time. For several it is all time, because their disk waits can overlap.
    pub(super) fn shared_nanos(&self) -> u64 {
        match self.query_count() {
            1 => self.parts.iter().map(|part| part.computing_nanos).sum(),
            _ => self.estimated_nanos,
        }
    }

    /// Whether most of its time goes into comparing with the rows of files one by one.
    pub(super) fn is_mostly_scanned(&self) -> bool {
        let scanned = (0..self.parts.len()).filter(|at| self.scanned_rows(*at).is_some());
        let nanos: u64 = scanned.map(|at| self.parts[at].nanos).sum();
        let all: u64 = self.parts.iter().map(|part| part.nanos).sum();
        nanos > all / 8 * 7
    }

    /// How many rows a segment's file has, if the query is compared with them one by one.
    pub(super) fn scanned_rows(&self, at: usize) -> Option<u32> {
        let (part, SegmentView::Sealed(sealed)) = (&self.parts[at], &self.view.segments[at]) else {
            return None;
        };
        let column = sealed.file.rows.vectors_at_hand(self.column)?;
        let is_scan = part.plan == SearchPlan::Scan && self.retained(sealed).is_none();
        (is_scan && !self.goes_by_codes(column)).then(|| column.vectors.len())
    }
}
