//! What a page of results has beside its hits.

use vicinal_filter::RowFilter;
use vicinal_types::ScalarValue;

use super::groups::{GroupColumn, GroupOrder};

/// What a search wants beside the best rows.
#[derive(Clone, Debug, Default)]
pub struct ResultPage {
    /// Whether the matches are counted. Facets imply it.
    pub total: bool,
    /// What they are counted by.
    pub facets: Vec<Facet>,
    /// Whether the total and the facets count the groups of `group_by`, and not rows. It implies the total.
    pub counts_groups: bool,
    /// The keys that order all matches, in the place of their scores.
    pub order: Vec<RowFilter>,
    /// The length of snippets; 0 for none.
    pub snippet_characters: usize,
}

/// Counts the matches by their values.
#[derive(Clone, Debug)]
pub struct Facet {
    /// Where the values are.
    pub by: GroupColumn,
    /// Ascending. If there are any, the ranges before, between and behind them are counted.
    pub bounds: Vec<ScalarValue>,
    /// The most values in the answer.
    pub limit: usize,
    /// Which come first.
    pub order: GroupOrder,
    /// Whether only the least and the greatest number are wanted, and no counts.
    pub is_min_max: bool,
    /// Holds for the hits, the total and the other facets.
    pub filter: Option<RowFilter>,
}

/// The rows that the texts of a tree find, and those that its other searches hand up.
#[derive(Clone, Debug, PartialEq)]
pub struct Matches {
    /// How many they are.
    pub total: u64,
    /// Whether one of those searches has reached its depth.
    pub is_bounded: bool,
    /// One for each facet.
    pub facets: Vec<FacetCounts>,
}

/// The outcome of a facet.
#[derive(Clone, Debug, PartialEq)]
pub struct FacetCounts {
    /// Its column or path.
    pub column: String,
    /// The first values and those that its filter names, or all ranges, each with its matches.
    pub values: Vec<(FacetValue, u64)>,
    /// How many there are in all.
    pub value_count: u64,
    /// The least and the greatest number, if they were asked for and a match has one.
    pub min_max: Option<[ScalarValue; 2]>,
}

/// What the matches of one count have in common.
#[derive(Clone, Debug, PartialEq)]
pub enum FacetValue {
    /// This value.
    Value(ScalarValue),
    /// A value from the first bound on, and below the second. None is an open end.
    Range([Option<ScalarValue>; 2]),
}

impl ResultPage {
    /// Whether the matches are counted.
    pub fn counts(&self) -> bool {
        self.total || self.counts_groups || !self.facets.is_empty()
    }

    /// Whether all matches are counted or ordered, and not only the best are found.
    pub fn has_all_matches(&self) -> bool {
        self.counts() || !self.order.is_empty()
    }
}
