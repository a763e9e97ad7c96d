//! Graphs over segments in memory, which follow the writes a little behind.

use super::Indexes;
use super::interim_codes::Parts;
use crate::background::Background;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use vicinal_exec::Pools;
use vicinal_index::{HnswParams, Scratch};
use vicinal_planner::{INTERIM_ROWS_MIN, choose_growing, choose_interim, extends_graph};
use vicinal_segment::{
    BuiltIndex, GrowingGraph, Insertion, MemoryView, Pressure, SegmentView, View,
};
use vicinal_types::{ColumnId, Result, SegmentId, VectorType, limits};

/// Rows inserted between two checks of whether a segment still grows.
const ROWS_PER_LOOK: u32 = 64;

/// A graph is started only if the segment grew by at most this many rows since the last check. A
/// segment that fills within seconds, as in an import, is sealed before a graph would help.
const GROWTH_MAX: u32 = 8_192;

/// If a graph lacks this many rows, the segment is sealed instead of waiting for the graph.
const BURST_ROWS_MIN: u64 = 2 * INTERIM_ROWS_MIN;

/// A burst is over after this many consecutive checks with few new rows, one second in total.
const BURST_LOOKS: u32 = 4;

/// Fewer rows wait for the next check, since waking a thread costs more than scanning them.
const LINKED_AT_ONCE_MIN: u32 = 16;

/// Maximum rows in a graph. Further rows are scanned.
const GRAPH_ROWS_MAX: u64 = 1 << 20;

impl Indexes {
    /// Starts graphs over the growing segment if they pay off, and queues the insertion of new
    /// rows. Returns whether the segment should rather be sealed.
    #[must_use]
    pub(crate) fn request_growth(self: &Arc<Self>) -> bool {
        let Some(background) = self.base.background.upgrade() else {
            return false;
        };
        self.drop_baseless();
        if background.budget().pressure() != Pressure::Calm {
            self.give_back_interims();
            return false;
        }
        let view = self.base.view();
        let memory = || view.segments.iter().filter_map(in_memory);
        let is_behind = |of: &MemoryView| of.graphs.iter().any(|graph| graph.missing(of) > 0);
        let slow_looks = self.slow_looks(&view);
        let wanted = || {
            view.growing().filter(|growing| !self.is_holding() && self.makes_interims(growing.id))
        };
        let is_burst = wanted().any(|growing| self.lacks_most(growing));
        if is_burst && slow_looks >= BURST_LOOKS {
            return true;
        }
        let lacks_graphs = |growing: &MemoryView| !self.missing_graphs(&view, growing).is_empty();
        let is_new = slow_looks > 0 && !is_burst && wanted().any(lacks_graphs);
        let is_idle = !is_new
            && !memory().any(is_behind)
            && self.uncoded(&view, Parts::All).is_empty()
            && self.unlisted(&view).is_none();
        if !is_idle {
            self.submit_growth(&background, Some(Arc::clone(background.pools())), move |this| {
                this.code_rows();
                this.list_rows();
                let begin = |growing: &MemoryView| this.begin_graphs(growing);
                if is_new && let Err(error) = this.base.view().growing().try_for_each(begin) {
                    tracing::warn!(group = %this.base.group, "a growing segment stays without a graph: {error}");
                }
                this.insert_rows();
            });
        }
        false
    }

    /// Queues the insertion of rows that were just written, if they are for an extension. Searches scan
    /// them until then, which soon takes longer than its walk.
    pub(crate) fn request_links(self: &Arc<Self>) {
        let is_behind = |growing: &MemoryView| {
            let mut extensions = growing.graphs.iter().filter(|graph| graph.is_extension());
            extensions.any(|graph| {
                let first = graph.inserted();
                growing.own_count(first..first + graph.missing(growing)) >= LINKED_AT_ONCE_MIN
            })
        };
        if self.base.view().growing().any(is_behind)
            && let Some(background) = self.base.background.upgrade()
            && background.budget().pressure() == Pressure::Calm
        {
            self.submit_growth(&background, None, Self::insert_rows);
        }
    }

    /// Queues a job, unless one of this shard is queued or runs. It has `pools` if it uses their threads.
    fn submit_growth(
        self: &Arc<Self>,
        background: &Background,
        pools: Option<Arc<Pools>>,
        job: impl FnOnce(&Self) + Send + 'static,
    ) {
        if self.is_growing.swap(true, Ordering::AcqRel) {
            return;
        }
        let this = Arc::clone(self);
        let meter = Arc::clone(background.meter());
        let submitted = background.growers().submit(move || {
            let _metering = meter.begin_with(pools.as_deref().map(Pools::grow));
            job(&this);
            this.is_growing.store(false, Ordering::Release);
        });
        if submitted.is_err() {
            self.is_growing.store(false, Ordering::Release);
        }
    }

    /// Whether rows lack codes, lists or a graph, whichever replica would make them.
    pub(super) fn lacks_interims(&self, view: &View) -> bool {
        let is_behind = |of: &MemoryView| of.graphs.iter().any(|graph| graph.missing(of) > 0);
        view.growing().any(|of| self.lacks_most(of) || !self.missing_graphs(view, of).is_empty())
            || view.segments.iter().filter_map(in_memory).any(is_behind)
            || !self.uncoded(view, Parts::Large).is_empty()
            || self.unlisted(view).is_some()
    }

    /// Drops the interim structures of sealed segments. These segments are then scanned until they
    /// have their index.
    fn give_back_interims(&self) {
        let is_held = |segment: &SegmentView| match segment {
            SegmentView::Sealed(sealed) => sealed.has_interims(),
            SegmentView::Memory(_) => false,
        };
        if self.base.view().segments.iter().any(is_held) {
            let mut state = self.base.state.write();
            state.sealed.iter_mut().for_each(|sealed| sealed.view.forget_interims());
            self.base.publish(&mut state);
        }
    }

    /// The number of consecutive checks at which the segment grew slowly enough for a graph.
    fn slow_looks(&self, view: &View) -> u32 {
        let Some(growing) = view.growing().find(|of| !of.is_sibling) else { return 0 };
        let rows: u32 = view.growing().map(|of| of.row_count).sum();
        let mut seen = self.seen_growing.lock();
        if seen.segment != growing.id {
            *seen = Seen { segment: growing.id, ..Seen::default() };
        }
        let grown = rows - seen.rows;
        seen.rows = rows;
        seen.slow_looks = if grown <= GROWTH_MAX { seen.slow_looks + 1 } else { 0 };
        seen.slow_looks
    }

    /// Whether a burst of rows makes it better to seal the segment. Building lists over a file is
    /// faster than inserting rows into a graph one by one.
    fn lacks_most(&self, growing: &MemoryView) -> bool {
        let settings = self.base.settings();
        settings.schema.vectors().filter(|(column, _)| growing.has_vectors(column.search_id())).any(
            |(column, kind)| {
                let spec = settings.indexes.get(&column.search_id()).copied().unwrap_or_default();
                let inserted = growing.graph(column.search_id()).map_or(0, GrowingGraph::inserted);
                let lacking = u64::from(growing.own_count(inserted..growing.row_count));
                lacking >= BURST_ROWS_MIN && choose_interim(lacking, kind, &spec).is_some()
            },
        )
    }

    fn missing_graphs<'a>(&self, view: &'a View, growing: &MemoryView) -> Vec<WantedGraph<'a>> {
        let settings = self.base.settings();
        let columns =
            settings.schema.vectors().filter(|(column, _)| growing.has_vectors(column.search_id()));
        let wanted = columns.filter_map(|(column, kind)| {
            let spec = settings.indexes.get(&column.search_id()).copied().unwrap_or_default();
            let column = Some(column.search_id()).filter(|id| growing.graph(*id).is_none())?;
            let rows = u64::from(growing.own_count(0..growing.row_count));
            match self.base_for(view, column) {
                Some((sealed, base)) => extends_graph(rows, sealed.searched_count(), &spec)
                    .then_some(WantedGraph::Extension(base)),
                None => {
                    Some(WantedGraph::Alone { column, kind, params: choose_growing(rows, &spec)? })
                }
            }
        });
        wanted.collect()
    }

    fn begin_graphs(&self, growing: &MemoryView) -> Result<()> {
        let rows = self.base.settings().segments.max_rows + limits::WRITE_ROWS_MAX as u64;
        let capacity = u32::try_from(rows.min(GRAPH_ROWS_MAX)).unwrap_or(u32::MAX);
        let view = self.base.view();
        let wanted = self.missing_graphs(&view, growing).into_iter();
        for wanted in wanted.filter(|_| self.makes_interims(growing.id)) {
            let graph = Arc::new(match wanted {
                WantedGraph::Extension(base) => {
                    base.extension(growing, capacity, &base.auditor.ledger())?
                }
                WantedGraph::Alone { column, kind, params } => {
                    GrowingGraph::new(column, params, kind, growing, capacity)?
                }
            });
            let column = graph.column;
            let mut state = self.base.state.write();
            // If the segment was sealed meanwhile, its file gets an index instead.
            let segment = state.all_growing().find(|segment| segment.view.id == growing.id);
            if let Some(segment) = segment {
                segment.view.graphs.retain(|of| of.column.stored() != column.stored());
                segment.view.graphs.push(graph);
                self.base.publish(&mut state);
            }
        }
        Ok(())
    }

    /// Inserts the rows that the graphs lack. The graph of a frozen segment is finished only if it
    /// has most rows already. Otherwise the segment's index will be ready first.
    fn insert_rows(&self) {
        let (view, mut scratch) = (self.base.view(), Scratch::default());
        for memory in view.segments.iter().filter_map(in_memory) {
            for graph in &memory.graphs {
                for row in 0..graph.missing(memory) {
                    let is_look = row % ROWS_PER_LOOK == 0;
                    if is_look {
                        if self.base.cancel.check().is_err() || self.is_lost(memory.id, graph) {
                            break;
                        }
                        self.code_rows();
                    }
                    if graph.audit_next(memory, &mut scratch, &self.base.cancel).is_err() {
                        break;
                    }
                    if let Err(error) = self.insert_next(graph, memory) {
                        tracing::warn!(group = %self.base.group, "a growing graph lacks rows: {error}");
                        break;
                    }
                }
            }
        }
    }

    /// Gives a graph the next row of its segment, and counts it if it is linked.
    pub(super) fn insert_next(&self, graph: &GrowingGraph, memory: &MemoryView) -> Result<()> {
        if graph.insert_next(memory)? == Insertion::Linked {
            self.base
                .background
                .upgrade()
                .inspect(|background| background.meter().count_inserts(1));
        }
        Ok(())
    }

    fn is_lost(&self, segment: SegmentId, graph: &GrowingGraph) -> bool {
        let view = self.base.view();
        let now = view.segments.iter().filter_map(in_memory).find(|of| of.id == segment);
        now.is_none_or(|of| {
            let is_replaced = !of.graphs.iter().any(|own| std::ptr::eq(&**own, graph));
            is_replaced
                || (of.is_frozen || self.is_holding()) && graph.missing(of) > of.row_count / 8
        })
    }
}

/// The growing segment as of the last check.
#[derive(Debug, Default)]
pub(super) struct Seen {
    segment: SegmentId,
    rows: u32,
    /// The number of consecutive checks that saw few new rows.
    slow_looks: u32,
}

/// A graph to start.
enum WantedGraph<'a> {
    Extension(&'a BuiltIndex),
    Alone { column: ColumnId, kind: VectorType, params: HnswParams },
}

fn in_memory(segment: &SegmentView) -> Option<&MemoryView> {
    match segment {
        SegmentView::Memory(memory) => Some(memory),
        SegmentView::Sealed(_) => None,
    }
}
