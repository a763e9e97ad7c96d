//! Which sealed graph the rows in memory are linked to, and what becomes of them when it is replaced.
//!
//! A merge links them to its own graph before it is installed, so searches never have to scan them. An
//! extension whose base goes in any other way is dropped, and the rows get a new graph.

use super::Indexes;
use crate::shard::write::State;
use std::sync::Arc;
use vicinal_index::Scratch;
use vicinal_planner::{GROWING_GRAPH_ROWS_MIN, INTERIM_ROWS_MIN};
use vicinal_segment::{BuiltIndex, GrowingGraph, MemoryView, SealedView, SegmentView, View};
use vicinal_types::{Cancel, ColumnId, Result, SegmentId};

/// A merge links at most so many rows again. A segment with more is sealed instead.
const RELINKED_ROWS_MAX: u64 = 2 * INTERIM_ROWS_MIN;

/// It takes the rows that have come meanwhile up to so many times.
const ROUNDS_MAX: usize = 4;

/// Extensions of a merge's graphs, each with the segment whose rows it has.
#[derive(Default)]
pub(crate) struct Relinked(Vec<(SegmentId, Arc<GrowingGraph>)>);

impl Indexes {
    /// The largest segment whose graph the fresh rows of a column can extend, with that graph. A tenant's
    /// search does not walk the graph of others, and inserts would wait for one that is on the disk.
    pub(super) fn base_for<'a>(
        &self,
        view: &'a View,
        column: ColumnId,
    ) -> Option<(&'a SealedView, &'a BuiltIndex)> {
        if self.base.settings().schema.shard_key().is_some() {
            return None;
        }
        let graphs = view.sealed().filter_map(|sealed| Some((sealed, sealed.index(column)?)));
        let suits = |(sealed, built): &(&SealedView, &BuiltIndex)| {
            u64::from(sealed.file.rows.len()) >= GROWING_GRAPH_ROWS_MIN && built.is_extensible()
        };
        graphs.filter(suits).max_by_key(|(sealed, _)| sealed.searched_count())
    }

    /// Drops the extensions whose base is gone.
    pub(super) fn drop_baseless(&self) {
        let view = self.base.view();
        let mut graphs = view.segments.iter().filter_map(in_memory).flat_map(|of| &of.graphs);
        if graphs.any(|graph| lacks_base(graph, view.sealed().flat_map(|of| &of.indexes))) {
            let mut state = self.base.state.write();
            Relinked::default().install(&mut state);
            self.base.publish(&mut state);
        }
    }

    /// Links the rows that extend the graphs of a merge's inputs to the graphs of its output.
    pub(crate) fn relink(
        &self,
        inputs: &[SegmentId],
        heirs: &[&BuiltIndex],
        cancel: &Cancel,
    ) -> Relinked {
        let view = self.base.view();
        let replaced = view.sealed().filter(|of| inputs.contains(&of.file.id));
        let replaced = Vec::from_iter(replaced.flat_map(|of| &of.indexes));
        let staying = view.segments.iter().filter(|of| !inputs.contains(&of.id()));
        let mut relinked = Relinked::default();
        for memory in staying.filter_map(in_memory) {
            let is_left = |graph: &&Arc<GrowingGraph>| {
                is_relinked(memory) && replaced.iter().any(|built| built.is_base_of(graph))
            };
            for former in memory.graphs.iter().filter(is_left) {
                let suits =
                    |heir: &&&BuiltIndex| heir.column == former.column && heir.is_extensible();
                let Some(heir) = heirs.iter().find(suits) else { continue };
                match self.link_again(memory, former, heir, cancel) {
                    Ok(graph) => relinked.0.push((memory.id, Arc::new(graph))),
                    Err(_) if cancel.check().is_err() => return relinked,
                    Err(error) => {
                        tracing::warn!(group = %self.base.group, "rows in memory lose their graph: {error}");
                    }
                }
            }
        }
        relinked
    }

    fn link_again(
        &self,
        memory: &MemoryView,
        former: &GrowingGraph,
        heir: &BuiltIndex,
        cancel: &Cancel,
    ) -> Result<GrowingGraph> {
        let graph = heir.extension(memory, former.capacity(), &former.auditor().ledger())?;
        let mut scratch = Scratch::default();
        for _ in 0..ROUNDS_MAX {
            let view = self.base.view();
            let now = view.segments.iter().filter_map(in_memory).find(|of| of.id == memory.id);
            let Some(now) = now.filter(|of| is_relinked(of)) else {
                break;
            };
            for _ in 0..graph.missing(now) {
                cancel.check()?;
                graph.audit_next(now, &mut scratch, cancel)?;
                self.insert_next(&graph, now)?;
            }
        }
        Ok(graph)
    }
}

impl Relinked {
    /// Puts them in place of the extensions whose base is gone, and drops the others of those.
    pub(crate) fn install(&self, state: &mut State) {
        let bases = Vec::from_iter(state.sealed.iter().flat_map(|of| of.view.indexes.clone()));
        let is_lost = |graph: &GrowingGraph| lacks_base(graph, bases.iter());
        let mend = |memory: &mut MemoryView| {
            let lost = Vec::from_iter(memory.graphs.extract_if(.., |graph| is_lost(graph)));
            let replaces = |(segment, new): &&(SegmentId, Arc<GrowingGraph>)| {
                *segment == memory.id
                    && !is_lost(new)
                    && new.suits(memory)
                    && lost.iter().any(|of| of.column == new.column)
            };
            let new =
                Vec::from_iter(self.0.iter().filter(replaces).map(|(_, new)| Arc::clone(new)));
            memory.graphs.extend(new);
        };
        state.memory.iter_mut().for_each(|segment| mend(&mut segment.view));
        for sealed in &mut state.sealed {
            if let Some(retained) = &mut sealed.view.retained
                && retained.memory.graphs.iter().any(|graph| is_lost(graph))
            {
                mend(Arc::make_mut(&mut retained.memory));
            }
            sealed.view.retained.take_if(|retained| retained.memory.graphs.is_empty());
        }
    }
}

fn is_relinked(memory: &MemoryView) -> bool {
    u64::from(memory.own_count(0..memory.row_count)) <= RELINKED_ROWS_MAX
}

fn lacks_base<'a>(
    graph: &GrowingGraph,
    mut all: impl Iterator<Item = &'a Arc<BuiltIndex>>,
) -> bool {
    graph.is_extension() && !all.any(|built| built.is_base_of(graph))
}

/// The rows of a segment in memory, also if it is sealed and retained.
fn in_memory(segment: &SegmentView) -> Option<&MemoryView> {
    match segment {
        SegmentView::Memory(memory) => Some(memory),
        SegmentView::Sealed(sealed) => sealed.retained.as_ref().map(|retained| &*retained.memory),
    }
}
