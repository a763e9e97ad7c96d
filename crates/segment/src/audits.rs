//! Runs the audits of a segment's indexes: finds the true neighbours, and searches at each rung.

mod far;
mod truths;

use crate::auditor::{Asked, Auditor, Batch, Find, Setting, keys, reruns, spot};
use crate::memory::{GrowingGraph, MemoryView};
use crate::sealed::{BuiltIndex, PartialIndex};
use crate::view::{SegmentView, View};
use std::sync::Arc;
use truths::true_neighbors;
use vicinal_index::{
    Index, RowQueries, Scratch, Search, SearchError, Vectors, recall_of, visits_of,
};
use vicinal_planner::{Audit, Indexed, Ladder, Rivalry, Route};
use vicinal_types::{Bitmap, Cancel, Result};

/// The stored rows that share one pass over all rows.
pub const AUDITED_TOGETHER: usize = 64;

/// An index that has a ledger.
pub enum Audited<'a> {
    /// That of a sealed segment, with its rows.
    Built(&'a BuiltIndex, &'a Vectors),
    /// That of a frequent filter.
    Partial(Arc<PartialIndex>),
    /// That of a segment in memory.
    Growing(&'a GrowingGraph, &'a MemoryView),
}

/// The audits of one batch.
#[derive(Clone, Copy, Debug, Default)]
pub struct AuditCount {
    /// Those of users' queries.
    pub queries: usize,
    /// Those of stored rows.
    pub rows: usize,
}

impl SegmentView {
    /// Its indexes that have a ledger.
    pub fn audited(&self) -> Vec<Audited<'_>> {
        let mut all = Vec::new();
        let memory = match self {
            Self::Memory(memory) => Some(memory),
            Self::Sealed(sealed) => {
                for built in &sealed.indexes {
                    let part = sealed.file.rows.vectors_at_hand(built.column);
                    all.extend(part.map(|part| Audited::Built(built, &part.vectors)));
                    all.extend(built.partial.values().into_iter().map(Audited::Partial));
                }
                sealed.retained.as_ref().map(|retained| &*retained.memory)
            }
        };
        if let Some(memory) = memory {
            all.extend(memory.graphs.iter().map(|graph| Audited::Growing(graph, memory)));
        }
        all
    }
}

impl View {
    /// Hands what an extension has learned to its base. That ledger is stored, and later extensions begin
    /// with it.
    pub fn keep_lessons(&self, extension: &GrowingGraph) {
        for segment in &self.segments {
            let SegmentView::Sealed(sealed) = segment else { continue };
            let bases = sealed.indexes.iter().filter(|built| built.is_base_of(extension));
            bases.for_each(|built| built.auditor.keep_onward(&extension.auditor));
        }
    }
}

impl Audited<'_> {
    /// The keeper of its ledger.
    pub fn auditor(&self) -> &Auditor {
        match self {
            Self::Built(built, _) => &built.auditor,
            Self::Partial(partial) => &partial.auditor,
            Self::Growing(graph, _) => &graph.auditor,
        }
    }

    /// Does the waiting audits that are needed most. If they fail, they are not tried again.
    ///
    /// # Errors
    /// If `cancel` says to stop, or an engine fails.
    pub fn audit(&self, scratch: &mut Scratch, cancel: &Cancel) -> Result<AuditCount> {
        let auditor = self.auditor();
        let Some(batch) = auditor.take() else { return Ok(AuditCount::default()) };
        match (self, &batch) {
            (Self::Built(built, vectors), _) => {
                let auditing = Auditing { auditor, index: &built.index(), vectors, cancel };
                auditing.book(&batch, Some(built), scratch)?;
            }
            (Self::Partial(partial), _) => {
                let auditing = Auditing {
                    auditor,
                    index: partial.index(),
                    vectors: partial.vectors(),
                    cancel,
                };
                auditing.book(&batch, None, scratch)?;
            }
            (Self::Growing(graph, memory), Batch::Queries(all)) => {
                graph.audit_searches(memory, all, scratch, cancel)?;
            }
            // It cannot hide a row, and audits some just before it takes them in.
            (Self::Growing(..), Batch::Rows { .. }) => return Ok(AuditCount::default()),
        }
        auditor.publish();
        Ok(match batch {
            Batch::Queries(all) => AuditCount { queries: all.len(), rows: 0 },
            Batch::Rows { .. } => AuditCount { queries: 0, rows: AUDITED_TOGETHER },
        })
    }
}

/// The audits of a built index.
pub struct Auditing<'a> {
    /// The keeper of its ledger.
    pub auditor: &'a Auditor,
    /// The index.
    pub index: &'a Index,
    /// Its rows.
    pub vectors: &'a Vectors,
    /// Stops the audits.
    pub cancel: &'a Cancel,
}

impl Auditing<'_> {
    /// Audits a batch of stored rows, as searches for `k` of all rows. It books nothing.
    ///
    /// # Errors
    /// If it is stopped, or an engine fails.
    pub fn plain_rows(&self, k: usize, seed: u64) -> Result<Vec<Audit>, SearchError> {
        let Self { index, vectors, cancel, .. } = *self;
        self.plain(k, &RowQueries::draw(index, vectors, None, AUDITED_TOGETHER, seed, cancel)?)
    }

    /// The same for a batch of chosen rows.
    ///
    /// # Errors
    /// If it is stopped, or an engine fails.
    pub fn chosen_rows(&self, k: usize, rows: &[u32]) -> Result<Vec<Audit>, SearchError> {
        self.plain(k, &RowQueries::of(self.index, self.vectors, rows, self.cancel)?)
    }

    fn plain(&self, k: usize, queries: &RowQueries<'_>) -> Result<Vec<Audit>, SearchError> {
        let rows = self.vectors.len().into();
        let ladder = Indexed::new(self.index.params(), rows).ladder(k, rows);
        self.rows(&ladder, queries, &mut Scratch::default())
    }

    fn rows(
        &self,
        ladder: &Ladder,
        rows: &RowQueries<'_>,
        scratch: &mut Scratch,
    ) -> Result<Vec<Audit>, SearchError> {
        let Self { auditor, index, vectors, cancel } = *self;
        let wanted = ladder.group.wanted();
        let mut audits = Vec::new();
        for (at, truth) in rows.truths(wanted, cancel)?.iter().enumerate() {
            let find: Find<'_> = &|effort, guide, scratch| {
                rows.attempt(at, &Search::new(wanted, effort), guide, scratch, cancel)
            };
            let reruns = reruns(ladder, truth, find, |work| visits_of(index, work), scratch)?;
            let bearing = auditor.gauge(vectors).bearing(rows.vector(at), scratch);
            let sorter = ladder.sorter(bearing, Rivalry::NONE);
            let spot = spot(truth.iter().map(|near| near.row));
            audits.push(Audit { sorter, is_row: true, spot, truth: keys(truth), reruns });
        }
        Ok(audits)
    }

    /// Audits a batch and books it. A segment's own index also measures its drift.
    fn book(
        &self,
        batch: &Batch,
        built: Option<&BuiltIndex>,
        scratch: &mut Scratch,
    ) -> Result<(), SearchError> {
        let Self { auditor, index, vectors, cancel } = *self;
        let all = match batch {
            Batch::Queries(all) => all,
            Batch::Rows { setting, seed } => {
                let allowed = setting.allowed.as_deref();
                let rows =
                    RowQueries::draw(index, vectors, allowed, AUDITED_TOGETHER, *seed, cancel)?;
                self.rows(&setting.ladder, &rows, scratch)?
                    .iter()
                    .for_each(|audit| auditor.book_row(audit));
                return Ok(());
            }
        };
        for (asked, truth) in all.iter().zip(true_neighbors(vectors, all, cancel)?) {
            let Asked { query, setting: Setting { ladder, allowed, .. }, .. } = asked;
            let allowed = allowed.as_deref();
            let allowed_count = allowed.map(Bitmap::count);
            let find: Find<'_> = &|effort, guide, scratch| {
                let search =
                    Search { allowed, allowed_count, ..Search::new(ladder.group.wanted(), effort) };
                index.attempt(vectors, query, &search, guide, scratch, cancel)
            };
            let reruns = reruns(ladder, &truth, find, |work| visits_of(index, work), scratch)?;
            let sorter =
                ladder.sorter(auditor.gauge(vectors).bearing(query, scratch), asked.rivalry);
            let spot = spot(truth.iter().map(|near| near.row));
            auditor
                .book(&Audit { sorter, is_row: false, spot, truth: keys(&truth), reruns }, asked);
            let is_plain = ladder.group.halvings == 0 && ladder.group.route != Route::Codes;
            if let Some(built) = built.filter(|_| asked.is_fair && is_plain)
                && let Some(curve) = built.measured()
                && let Some(truth) = truth.get(..curve.k as usize)
            {
                built.learn(&recall_of(
                    index,
                    vectors,
                    (query, truth),
                    allowed,
                    curve,
                    scratch,
                    cancel,
                )?);
            }
        }
        Ok(())
    }
}
