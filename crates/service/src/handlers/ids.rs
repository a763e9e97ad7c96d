//! Hands out automatic ids from the block that this node has reserved.

use super::Service;
use crate::route::Name;
use parking_lot::Mutex;
use std::ops::Range;
use vicinal_gate::Call;
use vicinal_types::Result;

/// Ids of a block. A node changes the catalogue once for this many rows, and once after each start.
const BLOCK_IDS: u32 = 1 << 20;

/// The ids that this node has reserved and not yet handed out. Rank: a leaf.
#[derive(Default)]
pub(super) struct IdBlock(Mutex<Range<i64>>);

impl Service {
    /// Takes consecutive ids for rows of a collection, after checking the call's right on it.
    pub(super) async fn take_ids(
        &self,
        call: &Call,
        Name { database, name }: Name<'_>,
        count: u32,
    ) -> Result<Range<i64>> {
        call.granted(&self.local.engine, database, name)?;
        if let Some(ids) = self.ids.take(count) {
            return Ok(ids);
        }
        let (cancel, wanted) = (self.local.cancel(call, 0), count.max(BLOCK_IDS));
        let block = self.local.blocking(call, &cancel, move |engine, _| engine.reserve_ids(wanted));
        Ok(self.ids.refill(block.await?, count))
    }
}

impl IdBlock {
    fn take(&self, count: u32) -> Option<Range<i64>> {
        let mut left = self.0.lock();
        if left.end - left.start < i64::from(count) {
            return None;
        }
        let first = left.start;
        left.start += i64::from(count);
        Some(first..left.start)
    }

    /// Takes the first ids of a new block. Requests may reserve side by side, and the rest of the
    /// highest block is kept, so that ids never fall.
    fn refill(&self, block: Range<i64>, count: u32) -> Range<i64> {
        let (end, mut left) = (block.start + i64::from(count), self.0.lock());
        if block.end > left.end {
            *left = end..block.end;
        }
        block.start..end
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ids_are_given_once_and_never_fall() {
        let ids = IdBlock::default();
        assert_eq!(ids.take(1), None);
        assert_eq!(ids.refill(20..30, 4), 20..24);
        assert_eq!(ids.refill(10..20, 3), 10..13, "it was reserved first, and came back last");
        assert_eq!([ids.take(5), ids.take(2), ids.take(1)], [Some(24..29), None, Some(29..30)]);
    }
}
