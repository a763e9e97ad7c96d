//! The segments that a merge reads, and the rows that it keeps of each.

use std::ops::Range;
use vicinal_segment::{Downloaded, SealedView, SegmentPart, Tombstone};
use vicinal_types::{Bitmap, SegmentId, TenantKey};

/// A segment that is merged.
#[derive(Debug)]
pub(super) struct Input {
    pub(super) view: SealedView,
    /// The rows that are copied to the new segment.
    live: Bitmap,
    /// The copied rows as an ascending list.
    kept: Vec<u32>,
    /// The run of the tenant that moves out. The segment then stays.
    pub(super) run: Option<Range<u32>>,
    /// The tombstones of the rows that are left out.
    pub(super) ended: Vec<Tombstone>,
}

impl Input {
    /// An input that keeps all rows, or those of a tenant, unless they are deleted or have moved.
    pub(super) fn new(
        view: SealedView,
        deleted: &[Tombstone],
        moved: &[Range<u32>],
        tenant: Option<&TenantKey>,
    ) -> Self {
        let (len, run) =
            (view.file.rows.len() as usize, tenant.map(|key| view.file.run_of(key.into())));
        let of_run = |run: &Range<u32>| Bitmap::of_range(run.start as usize..run.end as usize, len);
        let mut live = run.as_ref().map_or_else(|| Bitmap::full(len), of_run);
        moved.iter().cloned().flatten().for_each(|row| _ = live.remove(row));
        let ended =
            deleted.iter().copied().filter(|tombstone| live.remove(tombstone.row)).collect();
        let kept = live.iter().collect();
        Self { view, live, kept, run, ended }
    }

    pub(super) fn id(&self) -> SegmentId {
        self.view.file.id
    }

    /// Bytes that copying reads.
    pub(super) fn bytes(&self) -> u64 {
        let file = &self.view.file;
        let share =
            |run: &Range<u32>| file.file_bytes / u64::from(file.rows.len()) * run.len() as u64;
        self.run.as_ref().map_or(file.file_bytes, share)
    }

    /// Whether the new segment takes its place.
    pub(super) fn is_replaced(&self) -> bool {
        self.run.is_none()
    }

    /// How many of its rows the new segment has.
    pub(super) fn kept_count(&self) -> usize {
        self.kept.len()
    }

    /// The rows that are copied, ascending.
    pub(super) fn kept(&self) -> &[u32] {
        &self.kept
    }

    /// Whether a row is copied.
    pub(super) fn keeps(&self, row: u32) -> bool {
        self.live.contains(row)
    }

    /// Its kept rows, with the far values if they are needed.
    pub(super) fn part<'a>(
        &'a self,
        downloaded: Option<&'a Downloaded>,
    ) -> Option<SegmentPart<'a>> {
        let (rows, kept) = (&self.view.file.rows, self.kept.clone());
        (!kept.is_empty()).then_some(SegmentPart { rows, hashes: None, kept, downloaded })
    }

    /// The position of a row among the kept rows.
    pub(super) fn place(&self, row: u32) -> Option<usize> {
        self.kept.binary_search(&row).ok()
    }
}
