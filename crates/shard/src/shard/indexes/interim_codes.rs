//! Codes for the rows that searches scan, until a graph has them.

use super::Indexes;
use vicinal_planner::{INTERIM_ROWS_MIN, choose_growing};
use vicinal_segment::{
    BuiltIndex, GrowingGraph, MemoryView, SegmentFile, SegmentView, Stretch, VectorPart, View,
};
use vicinal_types::{ColumnId, ElementType};

/// Minimum number of scanned rows for a part of a segment to get codes. Smaller parts are soon
/// merged with others or inserted into a graph.
const CODED_ROWS_MIN: usize = 4_096;

/// The same in bytes, beside a segment that has an index. Its walk takes about as long as scanning
/// twice as many bytes, and misses more than codes do.
const CODED_BYTES_MIN: usize = 256 * 1024;

/// An extension that lacks no more rows has them in a tenth of a second, and codes would only delay it.
const SOON_LINKED_ROWS: u32 = 512;

/// A segment with successors gets codes only if one live row in so many is none.
const SEARCHED_ONE_IN: u64 = 8;

/// Minimum dimensions for codes to rule out most rows.
const CODED_DIM_MIN: usize = 64;

/// The rows that a flush codes at most. More get interim lists soon after.
const SEALED_ROWS_MAX: u64 = 2 * INTERIM_ROWS_MIN;

/// Which scanned parts are asked about.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Parts {
    All,
    /// Those that make a replica slow. While rows are written, small ones lack codes all the time.
    Large,
}

impl Indexes {
    /// Builds codes for the vectors that searches would have to scan. This takes a hundredth of the
    /// time of a graph.
    pub(super) fn code_rows(&self) {
        self.uncoded(&self.base.view(), Parts::All).iter().for_each(|part| self.code(part));
    }

    /// Codes the file of a segment that was searched by its codes, before searches see it.
    pub(crate) fn code_sealed(&self, frozen: &MemoryView, file: &SegmentFile) {
        for (column, _) in self.base.settings().schema.searched_vectors() {
            let had_codes = frozen.graph(column).is_none()
                && u64::from(frozen.row_count) <= SEALED_ROWS_MAX
                && frozen.stretches(column, 0..u32::MAX).any(|some| some.part.has_useful_codes());
            file.rows.vectors(column).filter(|_| had_codes).inspect(|part| self.code(part));
        }
    }

    fn code(&self, part: &VectorPart) {
        if let Err(error) = part.code(&self.base.cancel)
            && self.base.cancel.check().is_ok()
        {
            tracing::warn!(group = %self.base.group, "rows are scanned without codes: {error}");
        }
    }

    /// Vectors that have neither codes nor an index.
    pub(super) fn uncoded(&self, view: &View, parts: Parts) -> Vec<VectorPart> {
        let settings = self.base.settings();
        let mut uncoded = Vec::new();
        for (column, kind) in settings.schema.vectors() {
            let column = column.search_id();
            let spec = settings.indexes.get(&column).copied().unwrap_or_default();
            if kind.element() == ElementType::Binary || kind.dim() < CODED_DIM_MIN {
                continue;
            }
            let is_indexed = |segment| is_indexed(segment, column);
            let takes_small = parts == Parts::All && view.segments.iter().any(is_indexed);
            let is_worth = |rows: usize, live: u64| {
                rows >= CODED_ROWS_MIN && choose_growing(live, &spec).is_some()
                    || takes_small && rows * kind.row_bytes() >= CODED_BYTES_MIN
            };
            for segment in &view.segments {
                match segment {
                    SegmentView::Sealed(sealed) => {
                        let rows = sealed.file.rows.len() - sealed.successor_count();
                        let is_scanned = sealed.index(column).is_none()
                            && is_worth(rows as usize, sealed.searched_count())
                            && sealed.searched_count() * SEARCHED_ONE_IN >= sealed.live_count();
                        let part = sealed.file.rows.vectors_at_hand(column);
                        uncoded.extend(part.filter(|_| is_scanned).cloned());
                    }
                    SegmentView::Memory(memory) if is_soon_linked(memory, column) => {}
                    SegmentView::Memory(memory) => {
                        let inserted = memory.graph(column).map_or(0, GrowingGraph::inserted);
                        let scanned = memory.stretches(column, inserted..u32::MAX);
                        let scanned = scanned.filter(|Stretch { first_row, rows, .. }| {
                            let own =
                                memory.own_count(first_row + rows.start..first_row + rows.end);
                            is_worth(own as usize, memory.searched_count()) && !memory.is_sparse()
                        });
                        uncoded.extend(scanned.map(|some| some.part.clone()));
                    }
                }
            }
        }
        uncoded.retain(|part| !part.is_coded());
        uncoded
    }
}

fn is_soon_linked(memory: &MemoryView, column: ColumnId) -> bool {
    let graph = memory.graph(column).filter(|graph| graph.is_extension());
    graph.is_some_and(|graph| memory.own_count(graph.inserted()..u32::MAX) <= SOON_LINKED_ROWS)
}

/// Whether a segment's index of a column is approximate.
fn is_indexed(segment: &SegmentView, column: ColumnId) -> bool {
    matches!(segment, SegmentView::Sealed(of) if of.index(column).and_then(BuiltIndex::measured).is_some())
}
