//! Counting words in a segment, and finding its best rows for a text or a sparse vector.

mod pruned;

use std::sync::Arc;

use vicinal_planner::PostingsWay;
use vicinal_postings::{Asked, Postings, Scored, Search, SparseVector, Statistics, TextQuery, Way};
use vicinal_text::Query;
use vicinal_types::{Bitmap, Cancel, ColumnId, Result};

use crate::filters::Passing;
use crate::names::NameRef;
use crate::postings::{Recipe, Slice};
use crate::view::SegmentView;

pub use pruned::{PrunedPlan, learn_pruning, next_pruning_lesson};

/// The postings of one index in one segment.
pub struct Slices<'a> {
    segment: &'a SegmentView,
    /// The number of the index or the column.
    id: ColumnId,
    /// Their first rows count in the segment.
    all: Vec<Slice>,
}

/// The keys that rows are scored by.
#[derive(Clone, Copy)]
pub enum Keys<'a> {
    /// Words, by BM25.
    Text(TextQuery<'a>),
    /// Indexes, by the inner product.
    Sparse(&'a SparseVector),
}

/// What a search by keys wants of each segment.
#[derive(Clone, Copy)]
pub struct KeysQuestion<'a> {
    /// The keys.
    pub keys: Keys<'a>,
    /// How many rows.
    pub k: usize,
    /// Lower scores are not wanted.
    pub score_min: f32,
    /// The last row of the pages so far.
    pub after: Option<(f32, NameRef<'a>)>,
    /// Stops the search.
    pub cancel: &'a Cancel,
}

/// The best rows of a segment, and the work for them.
#[derive(Debug, Default)]
pub struct KeysFound {
    /// At most `k`, in no order.
    pub hits: Vec<Scored>,
    /// Blocks of the lists that were unpacked.
    pub blocks_read: u64,
    /// Their other blocks.
    pub blocks_skipped: u64,
}

impl<'a> Keys<'a> {
    /// The lists that it reads.
    pub fn asked(self) -> Asked<'a> {
        match self {
            Self::Text(text) => Asked::Words(text.query),
            Self::Sparse(vector) => Asked::Indexes(vector),
        }
    }

    /// The lengths of the lists that are not empty.
    fn lengths(self, postings: &Postings) -> Vec<usize> {
        let mut lengths: Vec<_> = match self {
            Self::Text(text) => {
                text.query.words().map(|(word, _)| postings.word_rows(word)).collect()
            }
            Self::Sparse(vector) => {
                vector.pairs().iter().map(|(index, _)| postings.index_rows(*index)).collect()
            }
        };
        lengths.retain(|length| *length > 0);
        lengths
    }
}

impl<'a> Slices<'a> {
    /// Takes the postings of a segment, and makes those that are missing. They may have no more than
    /// what is asked.
    ///
    /// # Errors
    /// `Unavailable` if that needs far values, or if it is cancelled.
    pub fn of(
        segment: &'a SegmentView,
        (recipe, asked): (&Recipe, Asked<'_>),
        cancel: &Cancel,
    ) -> Result<Self> {
        let mut all = Vec::new();
        if let SegmentView::Sealed(sealed) = segment {
            all.clone_from(&sealed.file.postings_for((recipe, asked), cancel)?.slices);
        } else {
            for (first_row, shelf, rows) in segment.shelves() {
                let made = shelf.complete(recipe, rows, cancel)?;
                all.extend(made.slices.iter().map(|slice| slice.moved(first_row)));
            }
        }
        if let Asked::Words(query) = asked
            && query.patterns().len() > 0
        {
            for slice in &mut all {
                *slice = slice.widened(query, cancel).map_err(|error| recipe.unmade(error))?;
            }
        }
        Ok(Self { segment, id: recipe.id, all })
    }

    /// Adds the counts over the rows in a scope. Scopes with one name should differ little.
    pub fn count(&self, query: &Query, (name, scope): (u64, &Passing), sum: &mut Statistics) {
        for slice in &self.all {
            match part_of(scope, slice) {
                (_, 0) => {}
                (None, _) => sum.add(&slice.postings().statistics(query, None)),
                (Some(rows), _) => sum.add(&slice.statistics(query, name, &rows)),
            }
        }
    }

    /// The nanoseconds of [each way](PostingsWay::ALL), if `passing` rows pass. The largest slice
    /// stands for all.
    pub fn costs(&self, keys: Keys<'_>, passing: u64, k: usize) -> [f64; 3] {
        let Some(largest) = self.all.iter().max_by_key(|slice| slice.rows().len()) else {
            return [0.0; _];
        };
        let (own, all) = (largest.rows().len() as u64, u64::from(self.segment.row_count()));
        let costs = PostingsWay::costs(&keys.lengths(largest.postings()), passing * own / all, k);
        costs.map(|nanos| nanos * all as f64 / own as f64)
    }

    /// Finds the best rows among those that pass. Ties go to the lower id.
    ///
    /// # Errors
    /// If it is cancelled.
    pub fn search(
        &self,
        question: &KeysQuestion<'_>,
        passing: &Passing,
        way: PostingsWay,
    ) -> Result<KeysFound> {
        let KeysQuestion { keys, k, mut score_min, after, cancel } = *question;
        let way = match way {
            PostingsWay::MaxScore => Way::MaxScore,
            PostingsWay::AllLists => Way::AllLists,
            PostingsWay::Survivors => Way::Survivors,
        };
        let mut all = KeysFound::default();
        let file = if let SegmentView::Sealed(of) = self.segment { Some(&of.file) } else { None };
        let ids = file.and_then(|file| file.ascending_ids());
        let order = |a: u32, b| if ids.is_some() { a.cmp(&b) } else { self.segment.id_order(a, b) };
        for slice in &self.all {
            let (first, (passing, 1..)) = (slice.first_row, part_of(passing, slice)) else {
                continue;
            };
            let tie = &|a, b| order(first + a, first + b);
            let is_later: &dyn Fn(Scored) -> bool = &|hit| {
                after.is_none_or(|(score, name)| {
                    hit.score < score || hit.score == score && self.name(first + hit.row) > name
                })
            };
            let (passing, is_later) = (passing.as_deref(), after.map(|_| is_later));
            let search = Search { k, passing, score_min, tie, is_later, way, cancel };
            let found = match keys {
                Keys::Text(text) => slice.postings().search_text(&text, &search)?,
                Keys::Sparse(vector) => slice.postings().search_sparse(vector, &search)?,
            };
            all.blocks_read += found.blocks_read;
            all.blocks_skipped += found.blocks_skipped;
            all.hits.extend(found.hits.iter().map(|hit| Scored { row: first + hit.row, ..*hit }));
            if all.hits.len() >= k && self.all.len() > 1 && !found.hits.is_empty() {
                let best_first = |a: &Scored, b: &Scored| {
                    b.score.total_cmp(&a.score).then_with(|| order(a.row, b.row))
                };
                score_min = all.hits.select_nth_unstable_by(k - 1, best_first).1.score;
                all.hits.truncate(k);
            }
        }
        // The caller reads them one by one.
        let numbers = file.and_then(|file| file.numeric_ids());
        let named = all.hits.iter().filter_map(|hit| numbers?.get(hit.row as usize));
        named.map(std::slice::from_ref).for_each(vicinal_distance::prefetch);
        Ok(all)
    }

    /// Adds the rows that a text matches to a set over the segment.
    ///
    /// # Errors
    /// If it is cancelled.
    pub fn add_matches(
        &self,
        query: &Query,
        words_min: usize,
        rows: &mut Bitmap,
        cancel: &Cancel,
    ) -> Result<()> {
        for slice in &self.all {
            rows.insert_from(
                slice.first_row,
                &slice.postings().rows_matching(query, words_min, cancel)?,
            );
        }
        Ok(())
    }

    /// The lengths of the lists of a query's words together.
    pub fn listed_rows(&self, query: &Query) -> u64 {
        let of_slice = |slice: &Slice| {
            query.words().map(|(word, _)| slice.postings().word_rows(word) as u64).sum::<u64>()
        };
        self.all.iter().map(of_slice).sum()
    }

    /// The scores of some ascending rows.
    pub fn scores(&self, text: &TextQuery<'_>, mut rows: &[u32]) -> Vec<f32> {
        let mut scores = Vec::with_capacity(rows.len());
        for slice in &self.all {
            let own = rows.split_off(..rows.partition_point(|row| *row < slice.rows().end));
            if let Some(own @ [_, ..]) = own {
                scores.extend(
                    slice
                        .postings()
                        .scores(text, own.iter().map(|row| row - slice.first_row).collect()),
                );
            }
        }
        scores
    }

    /// For each word of a query, its count in one row and its summand.
    pub fn summands(&self, text: &TextQuery<'_>, row: u32) -> Vec<(u32, f64)> {
        let slice = &self.all[self.all.partition_point(|slice| slice.first_row <= row) - 1];
        slice.postings().summands(text, row - slice.first_row)
    }

    fn name(&self, row: u32) -> NameRef<'a> {
        let (rows, row) = self.segment.locate(row);
        rows.name(row)
    }
}

/// The rows of a slice that pass, unless all do, and their number.
fn part_of(passing: &Passing, slice: &Slice) -> (Option<Arc<Bitmap>>, u64) {
    let row_count = slice.postings().row_count();
    match &passing.rows {
        None => (None, row_count.into()),
        Some(rows) if rows.len() == row_count as usize => (Some(Arc::clone(rows)), passing.count),
        Some(rows) => {
            let own = rows.cut(slice.first_row, row_count);
            let count = own.count();
            ((count < own.len()).then(|| Arc::new(own)), count as u64)
        }
    }
}
