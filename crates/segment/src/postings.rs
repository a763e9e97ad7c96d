//! The postings of rows that never change: those of a chunk, or of a sealed segment.
//!
//! Whoever needs them first makes them, slice by slice. So a search that runs out of time leaves
//! its work to the next. A worker later joins the slices, or replaces them with a file.

mod format;
mod lessons;
mod multi;
mod recipe;
mod slice;

use std::sync::Arc;

use parking_lot::Mutex;
use vicinal_postings::{Part, Postings};
use vicinal_types::{Cancel, ColumnId, Result};

use crate::arrangement::Arrangement;
use crate::labels::KeptLabels;
use crate::late_swap::LateSwap;
use crate::rows::Rows;

use format::Contents;
pub use format::StoredPostings;
pub(crate) use lessons::{Alike, Lesson};
pub use multi::StoredMulti;
pub use recipe::Recipe;
pub(crate) use recipe::Values;
pub(crate) use slice::Slice;

/// A chunk's slices are joined from this number on. Joining each pair would copy a row a dozen times.
const SLICES_MAX: usize = 4;

/// A chunk with more rows hardly grows again, so it gets a single slice.
const GROWN_ROWS: u32 = 4_096;

/// The postings that some rows have so far, for each text index and sparse column.
#[derive(Debug, Default)]
pub struct Shelf {
    made: LateSwap<Vec<(ColumnId, Arc<Made>)>>,
    /// The indexes of columns with several vectors a row. Only a sealed segment has them.
    multi: LateSwap<Vec<(ColumnId, Arc<StoredMulti>)>>,
    /// Held while a slice is made, and for every change. Rank: a leaf.
    making: Mutex<()>,
    /// What facets have left here.
    pub labels: KeptLabels,
}

/// Slices by ascending first row. There may be gaps between them.
#[derive(Debug, Default)]
pub(crate) struct Made {
    pub(crate) slices: Vec<Slice>,
    /// The size of the file, if the only slice is stored.
    file_bytes: Option<u64>,
}

/// The rows that a new segment takes from a chunk or a sealed segment.
pub struct KeptRows<'a> {
    /// The postings of all its rows.
    pub shelf: &'a Shelf,
    /// All its rows.
    pub rows: &'a Rows,
    /// Those that are taken, ascending.
    pub kept: &'a [u32],
}

impl Made {
    /// Slices that have no file.
    pub(crate) fn of(slices: Vec<Slice>) -> Self {
        Self { slices, file_bytes: None }
    }

    fn row_count(&self) -> u32 {
        self.slices.iter().map(|slice| slice.postings().row_count()).sum()
    }
}

impl Shelf {
    /// The slices of two chunks that become one. The first has `row_count` rows.
    pub(crate) fn concat(first: &Self, row_count: u32, second: &Self) -> Self {
        let both = Self::default();
        both.made.store(first.made.load().clone());
        for (id, made) in second.made.load().as_deref().into_iter().flatten() {
            let mut slices = both.find(*id).map_or_else(Vec::new, |made| made.slices.clone());
            slices.extend(made.slices.iter().map(|slice| slice.moved(row_count)));
            both.replace(*id, Some(Made { slices, file_bytes: None }));
        }
        both
    }

    /// Slices for all rows. Those that are missing are made now.
    pub(crate) fn complete(
        &self,
        recipe: &Recipe,
        rows: &Rows,
        cancel: &Cancel,
    ) -> Result<Arc<Made>> {
        match self.get(recipe).filter(|made| made.row_count() == rows.len()) {
            Some(made) => Ok(made),
            None => self.complete_from(recipe, (&recipe.values(rows, &[])?, rows.len()), cancel),
        }
    }

    pub(crate) fn complete_from(
        &self,
        recipe: &Recipe,
        (values, row_count): (&[Values], u32),
        cancel: &Cancel,
    ) -> Result<Arc<Made>> {
        loop {
            let making = self.making.lock();
            let made = self.get(recipe).unwrap_or_default();
            if made.row_count() == row_count {
                return Ok(made);
            }
            cancel.check()?;
            let (mut slices, mut at, mut start) = (made.slices.clone(), 0, 0);
            while let Some(slice) = slices.get(at).filter(|slice| slice.first_row == start) {
                (at, start) = (at + 1, slice.rows().end);
            }
            let gap = start..slices.get(at).map_or(row_count, |next| next.first_row);
            slices.insert(at, Slice::new(start, recipe.make_first(values, gap)?));
            self.replace(recipe.id, Some(Made { slices, file_bytes: None }));
            // Those who wait must get to look at their deadlines.
            parking_lot::MutexGuard::unlock_fair(making);
        }
    }

    /// Whether all rows have their postings.
    pub fn is_complete(&self, recipe: &Recipe, rows: &Rows) -> bool {
        self.get(recipe).map_or(0, |made| made.row_count()) == rows.len()
    }

    /// About the bytes of the values that have no postings yet.
    pub fn waiting_bytes(&self, recipe: &Recipe, rows: &Rows) -> u64 {
        match rows.len() - self.get(recipe).map_or(0, |made| made.row_count()) {
            0 => 0,
            waiting => recipe.value_bytes(rows) * u64::from(waiting) / u64::from(rows.len()),
        }
    }

    /// Whether a chunk has slices for all rows, and few enough.
    pub fn is_settled(&self, recipe: &Recipe, rows: &Rows) -> bool {
        let too_many = if rows.len() > GROWN_ROWS { 2 } else { SLICES_MAX };
        self.is_complete(recipe, rows)
            && self.get(recipe).is_none_or(|made| made.slices.len() < too_many)
    }

    /// Makes the missing slices of a chunk, and joins them if they are many.
    ///
    /// # Errors
    /// If it is cancelled.
    pub fn settle(&self, recipe: &Recipe, rows: &Rows, cancel: &Cancel) -> Result<()> {
        self.complete(recipe, rows, cancel)?;
        if !self.is_settled(recipe, rows) {
            let all = KeptRows { shelf: self, rows, kept: &Vec::from_iter(0..rows.len()) };
            self.put(recipe.id, merge(recipe, (&[all], &Arrangement::default()), cancel)?, None);
        }
        Ok(())
    }

    /// Puts a file in place of all slices.
    pub fn store(&self, id: ColumnId, stored: StoredPostings) {
        match stored.0 {
            Contents::Postings(postings, file_bytes) => self.put(id, *postings, Some(file_bytes)),
            Contents::Multi(index) => self.put_multi(id, Some(*index)),
        }
    }

    /// The size of the file, if there is one with today's words.
    pub fn stored_bytes(&self, recipe: &Recipe) -> Option<u64> {
        self.get(recipe)?.file_bytes
    }

    /// The numbers of the indexes that it has beside these.
    pub fn others(&self, recipes: &[Recipe]) -> Vec<ColumnId> {
        let is_other = |id: &ColumnId| recipes.iter().all(|of| of.id != *id);
        self.made.read(|all| all.map(|(id, _)| *id).filter(is_other).collect())
    }

    /// Drops the postings of an index.
    pub fn forget(&self, id: ColumnId) {
        let _making = self.making.lock();
        self.replace(id, None);
    }

    /// Bytes of all files.
    pub fn file_bytes(&self) -> u64 {
        let of_multi: u64 = self.multi.read(|all| all.map(|(_, of)| of.file_bytes).sum());
        of_multi + self.made.read(|all| all.filter_map(|(_, made)| made.file_bytes).sum::<u64>())
    }

    /// Bytes of the slices that have no file, and of what searches have left with them.
    pub fn memory_bytes(&self) -> usize {
        let of = |(_, made): &(ColumnId, Arc<Made>)| -> usize {
            made.slices.iter().map(|slice| slice.memory_bytes(made.file_bytes.is_some())).sum()
        };
        self.labels.bytes() + self.made.read(|all| all.map(of).sum::<usize>())
    }

    pub(crate) fn get(&self, recipe: &Recipe) -> Option<Arc<Made>> {
        // Only a file can be of another release, whose analyser differs.
        let fits = |made: &Arc<Made>| {
            made.file_bytes.is_none() || *made.slices[0].postings().kind() == recipe.kind
        };
        self.find(recipe.id).filter(fits)
    }

    fn find(&self, id: ColumnId) -> Option<Arc<Made>> {
        self.made.read(|mut all| all.find(|(own, _)| *own == id).map(|(_, made)| Arc::clone(made)))
    }

    fn put(&self, id: ColumnId, postings: Postings, file_bytes: Option<u64>) {
        let _making = self.making.lock();
        self.replace(id, Some(Made { slices: vec![Slice::new(0, postings)], file_bytes }));
    }

    fn replace(&self, id: ColumnId, made: Option<Made>) {
        let mut all = self.made.read(|all| all.as_slice().to_vec());
        all.retain(|(own, _)| *own != id);
        all.extend(made.map(|made| (id, Arc::new(made))));
        self.made.store(Some(Arc::new(all)));
    }
}

/// The postings of the kept rows, in the given order.
fn merge(
    recipe: &Recipe,
    (inputs, order): (&[KeptRows<'_>], &Arrangement),
    cancel: &Cancel,
) -> Result<Postings> {
    let (mut all, mut next) = (Vec::new(), 0..);
    for KeptRows { shelf, rows, kept } in inputs.iter().filter(|input| !input.kept.is_empty()) {
        let mut new_rows = vec![Part::GONE; rows.len() as usize];
        kept.iter()
            .zip(&mut next)
            .for_each(|(old, new)| new_rows[*old as usize] = order.place(new));
        all.push((shelf.complete(recipe, rows, cancel)?, new_rows));
    }
    let parts = all.iter().flat_map(|(made, new_rows)| {
        made.slices.iter().map(|slice| Part {
            postings: slice.postings(),
            new_rows: &new_rows[slice.first_row as usize..slice.rows().end as usize],
        })
    });
    Postings::merge(&recipe.kind, &Vec::from_iter(parts), cancel)
        .map_err(|error| recipe.unmade(error))
}
