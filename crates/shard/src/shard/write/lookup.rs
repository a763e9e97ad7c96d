//! Locates rows by id, with a view that contains them.

use super::state::LiveRow;
use crate::shard::Shard;
use std::sync::Arc;
use vicinal_segment::{RowNames, Source, View};
use vicinal_types::Result;

/// A row of a view: its segment's position in the view, and its offset.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RowPlace {
    /// The segment's position in the view.
    pub segment: usize,
    /// The row's number in the segment.
    pub row: u32,
    /// The place of its id among those that were asked for.
    pub asked: usize,
}

impl Shard {
    /// Where the live rows of the ids are, in the order of the ids; ids that
    /// have none are left out.
    pub fn locate<'a>(&self, names: impl Into<RowNames<'a>>) -> (Arc<View>, Vec<RowPlace>) {
        let names = names.into();
        self.locate_among(names, 0..names.ids.len())
    }

    /// Like [`locate`](Self::locate), for the ids at some places.
    pub fn locate_among(
        &self,
        names: RowNames<'_>,
        places: impl Iterator<Item = usize>,
    ) -> (Arc<View>, Vec<RowPlace>) {
        let state = self.base.state.read();
        // Views are published under the state's write lock, so this one is of
        // the same moment.
        let view = self.base.view.load_full();
        let sealed = state.sealed.len();
        let places = places.filter_map(|asked| {
            let place = state.find(&names.get(asked).into())?;
            Some(match place {
                LiveRow::Sealed(segment, row) => RowPlace { segment, row, asked },
                LiveRow::Memory(segment, row) => RowPlace { segment: sealed + segment, row, asked },
            })
        });
        let places = places.collect();
        (view, places)
    }

    /// Which of some rows are the live version of their name, in a shard that has ended so many splits.
    ///
    /// # Errors
    /// If a row could be missing although no write has ended it: `Unavailable` after another split,
    /// and `Corrupt` if a segment is damaged.
    pub fn are_live(&self, rows: &[Option<Source<'_>>], splits: u32) -> Result<Vec<bool>> {
        let state = self.base.state.read();
        self.base.check_all_rows(&self.base.view.load(), splits)?;
        let is_live = |(block, row): Source<'_>| {
            state.find(&block.name(row).into()).is_some_and(|place| {
                let (live_block, live_row) = state.source(place);
                live_block.versions.get(live_row) == block.versions.get(row)
            })
        };
        Ok(rows.iter().map(|row| row.is_some_and(is_live)).collect())
    }
}
