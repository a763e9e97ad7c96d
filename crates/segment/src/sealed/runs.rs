//! The runs of a file whose rows are sorted by a shard key, and windows on them.

use super::{IdOrder, SegmentFile};
use crate::columns::IdRef;
use crate::names::key_ref;
use crate::postings::{Made, Recipe, Shelf, Slice};
use crate::rows::{ColumnSizes, Rows};
use arrow_array::{Array as _, ArrayRef};
use parking_lot::Mutex;
use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::ops::Range;
use std::sync::{Arc, OnceLock};
use vicinal_planner::LARGE_TENANTS_MAX;
use vicinal_postings::Asked;
use vicinal_types::{Cancel, ColumnId, Result};

/// A window remembers so many cuts. A search prices, counts and ranks with the same ones.
const CUTS_MAX: usize = 16;

/// The tenants that a file has.
#[derive(Debug)]
pub(super) enum Tenancy {
    /// The collection has no shard key.
    None,
    /// One, with the hash of its key.
    One(u64),
    /// Several. These are the longest runs, whose tenants may be large.
    Shared(Vec<Range<u32>>),
}

/// What makes a file a window on another.
#[derive(Debug)]
pub(super) struct Window {
    pub(super) whole: Arc<SegmentFile>,
    run: Range<u32>,
    /// The postings that were cut, the latest last. Rank: a leaf.
    cuts: Mutex<Vec<Cut>>,
}

#[derive(Debug)]
struct Cut {
    index: ColumnId,
    keys: Vec<Vec<u8>>,
    made: Arc<Made>,
}

impl Tenancy {
    /// None unless the rows are sorted by their keys.
    pub(super) fn of(rows: &Rows) -> Option<Self> {
        if rows.key.is_none() {
            return Some(Self::None);
        }
        let keys = rows.keys().filter(|keys| keys.null_count() == 0 && !keys.is_empty())?;
        if !(0..keys.len()).map(|row| key_ref(keys, row)).is_sorted() {
            return None;
        }
        let mut longest = BinaryHeap::new();
        for (_, run) in runs_from(keys, 0) {
            longest.push(Reverse((run.len(), run.start, run.end)));
            if longest.len() > 2 * LARGE_TENANTS_MAX {
                longest.pop();
            }
        }
        Some(match longest.len() {
            1 => Self::One(key_ref(keys, 0).hash()),
            _ => Self::Shared(longest.into_iter().map(|Reverse((_, from, to))| from..to).collect()),
        })
    }
}

impl SegmentFile {
    /// Whether it has rows of several tenants.
    #[inline]
    pub fn is_shared(&self) -> bool {
        matches!(self.tenancy, Tenancy::Shared(_))
    }

    /// Whether it is a window on a run of another file, which lives for one request.
    #[inline]
    pub fn is_window(&self) -> bool {
        self.window.is_some()
    }

    /// The hash of the key that all its rows have.
    #[inline]
    pub fn only_key_hash(&self) -> Option<u64> {
        if let Tenancy::One(hash) = self.tenancy { Some(hash) } else { None }
    }

    /// The key that all its rows have.
    pub fn only_key(&self) -> Option<IdRef<'_>> {
        self.only_key_hash().and_then(|_| self.rows.name(0).key)
    }

    /// The longest runs of a shared file, each with its key.
    pub fn long_runs(&self) -> impl Iterator<Item = (IdRef<'_>, Range<u32>)> {
        let runs = if let Tenancy::Shared(runs) = &self.tenancy { &runs[..] } else { &[] };
        runs.iter().filter_map(|run| Some((self.rows.name(run.start).key?, run.clone())))
    }

    /// The rows of a tenant, deleted ones included.
    pub fn run_of(&self, key: IdRef<'_>) -> Range<u32> {
        let Some(keys) = self.rows.keys() else { return 0..0 };
        let first = first_not(0..self.rows.len(), |row| key_ref(keys, row as usize) < key);
        first..end_of(keys, first, key)
    }

    /// The tenants whose keys are greater than `after`, in order, each with its rows.
    pub fn runs_behind(
        &self,
        after: Option<IdRef<'_>>,
    ) -> impl Iterator<Item = (IdRef<'_>, Range<u32>)> {
        let first = after.map_or(0, |after| self.run_of(after).end);
        self.rows.keys().into_iter().flat_map(move |keys| runs_from(keys, first))
    }

    /// The run of one tenant as a file. Its sizes are its share of this one's.
    pub(crate) fn window(self: &Arc<Self>, run: Range<u32>) -> Self {
        let rows = self.rows.window(run.clone());
        Self {
            shard: self.shard,
            id: self.id,
            tenancy: rows.name(0).key.map_or(Tenancy::None, |key| Tenancy::One(key.hash())),
            file_bytes: self.file_bytes / u64::from(self.rows.len()) * u64::from(rows.len()),
            rows,
            postings: Shelf::default(),
            far_auditors: Vec::new(),
            ids: OnceLock::new(),
            id_range: None,
            ids_ascend: false,
            id_runs: None,
            id_order: IdOrder::default(),
            column_bytes: Vec::new(),
            sizes: ColumnSizes::default(),
            home: OnceLock::new(),
            stored: Arc::clone(&self.stored),
            window: Some(Window { whole: Arc::clone(self), run, cuts: Mutex::default() }),
        }
    }

    /// Whether both are windows on the same run of the same file.
    pub(crate) fn is_same_window(&self, other: &Self) -> bool {
        let both = self.window.as_ref().zip(other.window.as_ref());
        both.is_some_and(|(own, other)| {
            Arc::ptr_eq(&own.whole, &other.whole) && own.run == other.run
        })
    }

    /// The file that has the postings of these rows.
    pub(crate) fn whole(&self) -> &Self {
        self.window.as_ref().map_or(self, |window| &window.whole)
    }

    /// The number of its first row in that file.
    pub(crate) fn first_row(&self) -> u32 {
        self.window.as_ref().map_or(0, |window| window.run.start)
    }

    /// Postings of all rows that have at least what is asked. Those that are missing are made now.
    pub(crate) fn postings_for(
        &self,
        (recipe, asked): (&Recipe, Asked<'_>),
        cancel: &Cancel,
    ) -> Result<Arc<Made>> {
        let Some(Window { whole, run, cuts }) = &self.window else {
            return self.postings.complete(recipe, &self.rows, cancel);
        };
        let keys = asked.keys();
        if let Some(cut) = cuts.lock().iter().find(|of| of.index == recipe.id && of.keys == keys) {
            return Ok(Arc::clone(&cut.made));
        }
        let mut slices = Vec::new();
        for slice in &whole.postings.complete(recipe, &whole.rows, cancel)?.slices {
            let (from, to) = (run.start.max(slice.first_row), run.end.min(slice.rows().end));
            if from < to {
                let own = from - slice.first_row..to - slice.first_row;
                let cut = slice.postings().cut(own, asked, cancel);
                slices.push(Slice::new(from - run.start, cut.map_err(|of| recipe.unmade(of))?));
            }
        }
        let (made, mut cuts) = (Arc::new(Made::of(slices)), cuts.lock());
        if cuts.len() == CUTS_MAX {
            cuts.remove(0);
        }
        cuts.push(Cut { index: recipe.id, keys, made: Arc::clone(&made) });
        Ok(made)
    }
}

/// The runs of sorted keys from a row on.
fn runs_from(keys: &ArrayRef, mut first: u32) -> impl Iterator<Item = (IdRef<'_>, Range<u32>)> {
    std::iter::from_fn(move || {
        let key = ((first as usize) < keys.len()).then(|| key_ref(keys, first as usize))?;
        let end = end_of(keys, first, key);
        Some((key, std::mem::replace(&mut first, end)..end))
    })
}

/// The first row from `first` on that has another key. Most runs are short, so the steps double.
fn end_of(keys: &ArrayRef, first: u32, key: IdRef<'_>) -> u32 {
    let len = u32::try_from(keys.len()).expect("rows have 32-bit offsets");
    let is_own = |row: u32| key_ref(keys, row as usize) == key;
    let (mut low, mut high, mut step) = (first, first, 1);
    while high < len && is_own(high) {
        (low, high, step) = (high + 1, high.saturating_add(step).min(len), step * 2);
    }
    first_not(low..high, is_own)
}

/// The first row of a range for which a test fails. It fails for all later ones too.
fn first_not(Range { mut start, mut end }: Range<u32>, holds: impl Fn(u32) -> bool) -> u32 {
    while start < end {
        let middle = start + (end - start) / 2;
        if holds(middle) { start = middle + 1 } else { end = middle }
    }
    start
}
