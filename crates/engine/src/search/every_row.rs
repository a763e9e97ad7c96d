//! Comparing a query with every row of a segment, for groups and pages.

use super::{Kind, Plan};
use vicinal_distance::{Comparer, kernels};
use vicinal_segment::{Candidate, LiveRows, Rows, SegmentView, Source, source};
use vicinal_types::Result;

/// Rows compared in one block. Cancellation is checked between blocks.
const BLOCK_ROWS: usize = 512;

impl Plan {
    /// Calls `show` for each row that is compared in a segment and whose key is in the wanted range, or for its successor.
    /// Returns the number of distances computed.
    pub(super) fn each_row<'a>(
        &'a self,
        query: &[u8],
        at: usize,
        mut show: impl FnMut(Candidate, Source<'a>),
    ) -> Result<u64> {
        if let Some(far) = self.far_search().filter(|_| self.is_far(at)) {
            return far
                .each_row(query, at, &mut |found| show(found, source(&self.view, at, found.row)));
        }
        self.count_search(at);
        let all = self.view.present_rows(at, &self.parts[at].passing);
        all.iter().map(|live| self.each_live_row(query, live, &mut show)).sum()
    }

    fn each_live_row<'a>(
        &'a self,
        query: &[u8],
        &LiveRows { segment: at, ref rows }: &LiveRows,
        show: &mut impl FnMut(Candidate, Source<'a>),
    ) -> Result<u64> {
        let blocks: Vec<(&Rows, u32)> = match &self.view.segments[at] {
            SegmentView::Sealed(sealed) => vec![(&sealed.file.rows, 0)],
            SegmentView::Memory(memory) => {
                memory.chunks.iter().map(|placed| (&placed.chunk.rows, placed.first_row)).collect()
            }
        };
        let passing = rows.as_deref();
        let (mut batch, mut keys) = (Vec::with_capacity(BLOCK_ROWS), [0.0; BLOCK_ROWS]);
        let comparer = match &self.kind {
            Kind::Page(paging) => paging.comparer(),
            Kind::Nearest | Kind::Groups(_) => Comparer::new(self.vector, kernels()),
        };
        let mut distances = 0;
        for (rows, first_row) in blocks {
            // Rows written after the column was dropped have no part in this search.
            let Some(part) = rows.vectors(self.column) else { continue };
            let passes =
                |row: &u32| passing.is_none_or(|passing| passing.contains(first_row + row));
            let mut left = (0..rows.len()).filter(passes);
            loop {
                self.cancel.check()?;
                batch.clear();
                batch.extend(left.by_ref().take(BLOCK_ROWS));
                if batch.is_empty() {
                    break;
                }
                let keys = &mut keys[..batch.len()];
                comparer.keys_at(query, part.vectors.bytes(), &batch, keys);
                distances += batch.len() as u64;
                for (&row, &key) in batch.iter().zip(&*keys) {
                    if self.keys.contains(key) {
                        if let Kind::Groups(grouping) = &self.kind {
                            grouping.check_time((rows, row), &self.cancel)?;
                        }
                        show(Candidate { key, segment: at, row: first_row + row }, (rows, row));
                    }
                }
            }
        }
        Ok(distances)
    }
}
