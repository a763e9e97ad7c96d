//! A page of results: the total, facets, the order of all matches, and snippets.

use super::Search;
use crate::filter::Filter;
use crate::rows::Value;
use crate::{convert, proto};
use vicinal_api::v1;
use vicinal_types::ScalarValue;

/// Counts the matches of a search by their values.
#[derive(Clone, Debug, PartialEq)]
pub struct Facet {
    pub(crate) message: proto::Facet,
}

/// All rows that the texts of a search find, and those that its vectors hand up.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct Matches {
    /// How many they are.
    pub total: u64,
    /// Whether a stage has handed up as many rows as its depth allows.
    pub is_bounded: bool,
    /// One for each facet.
    pub facets: Vec<FacetCounts>,
}

/// The outcome of a facet.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct FacetCounts {
    /// Its column or path.
    pub column: String,
    /// The first values, or all ranges.
    pub values: Vec<FacetValue>,
    /// How many there are in all.
    pub value_count: u64,
    min_max: Option<[proto::Value; 2]>,
}

/// A value or a range.
#[derive(Clone, Debug, PartialEq)]
pub struct FacetValue {
    /// The matches that have it.
    pub rows: u64,
    value: Option<proto::Value>,
    range: [Option<proto::Value>; 2],
}

impl Facet {
    /// Counts by a column, or by a path such as `meta.brand`. Nulls are left out.
    pub fn new(column: impl Into<String>) -> Self {
        Self { message: proto::Facet { column: column.into(), ..Default::default() } }
    }

    /// Counts the ranges before, between and behind these ascending numbers or timestamps.
    #[must_use]
    pub fn ranges(mut self, bounds: impl IntoIterator<Item = ScalarValue>) -> Self {
        self.message.bounds =
            bounds.into_iter().map(|bound| convert::current(&v1::Value::from(bound))).collect();
        self
    }

    /// Asks for the [least and the greatest](FacetCounts::min_max) number or timestamp, and for no counts.
    #[must_use]
    pub fn min_max(mut self) -> Self {
        self.message.min_max = true;
        self
    }

    /// Counts timestamps by a unit of time.
    #[must_use]
    pub fn time_unit(mut self, unit: proto::TimeUnit) -> Self {
        self.message.time_unit = unit.into();
        self
    }

    /// Sets how many values are wanted. Default: 10.
    #[must_use]
    pub fn limit(mut self, limit: u32) -> Self {
        self.message.limit = limit;
        self
    }

    /// Says which values come first. Default: those with the most rows.
    #[must_use]
    pub fn order(mut self, order: proto::GroupOrder) -> Self {
        self.message.order = order.into();
        self
    }

    /// Sets what the user has chosen here. It holds for the hits and the other facets, and not for this one.
    #[must_use]
    pub fn filter(mut self, filter: impl Into<Filter>) -> Self {
        self.message.filter = Some(filter.into().into_message());
        self
    }
}

impl<T: Into<String>> From<T> for Facet {
    fn from(column: T) -> Self {
        Self::new(column)
    }
}

impl FacetCounts {
    /// The least and the greatest value, if they were [asked for](Facet::min_max) and a match has one.
    pub fn min_max(&self) -> Option<[Value<'_>; 2]> {
        self.min_max.as_ref().map(|ends| ends.each_ref().map(Value::of))
    }
}

impl FacetValue {
    /// The value. It is null for a range.
    pub fn value(&self) -> Value<'_> {
        self.value.as_ref().map_or(Value::Null, Value::of)
    }

    /// The bound that a range includes, and the one before which it ends. An open end is null.
    pub fn range(&self) -> Option<[Value<'_>; 2]> {
        self.value
            .is_none()
            .then(|| self.range.each_ref().map(|end| end.as_ref().map_or(Value::Null, Value::of)))
    }
}

pub(super) fn read(proto::Matches { total, is_bounded, facets }: proto::Matches) -> Matches {
    let value = |proto::FacetValue { value, rows, lower, upper }| FacetValue {
        rows,
        value,
        range: [lower, upper],
    };
    let facet = |proto::FacetCounts { column, values, value_count, min, max }| FacetCounts {
        column,
        values: values.into_iter().map(value).collect(),
        value_count,
        min_max: min.zip(max).map(<[_; 2]>::from),
    };
    Matches { total, is_bounded, facets: facets.into_iter().map(facet).collect() }
}

macro_rules! page_options {
    ($($queries:ty),+) => {$(
        impl Search<$queries> {
            /// Asks for the number of all [matches](crate::Ranked::matches).
            #[must_use]
            pub fn total(mut self) -> Self {
                self.message.total = true;
                self
            }

            /// Asks for the total, and lets it and the facets count the groups of `group_by`.
            #[must_use]
            pub fn count_groups(mut self) -> Self {
                self.message.count_groups = true;
                self
            }

            /// Adds a facet, and asks for the total.
            #[must_use]
            pub fn facet(mut self, facet: impl Into<Facet>) -> Self {
                self.message.facets.push(facet.into().message);
                self
            }

            /// Adds a key that orders all matches, such as `price`, `-published` or `score`. Nulls come last.
            #[must_use]
            pub fn order_by(mut self, key: impl Into<Filter>) -> Self {
                self.message.order_by.push(key.into().into_message());
                self
            }

            /// Asks for highlights with [snippets](crate::Highlight::snippet) of about this length.
            #[must_use]
            pub fn snippets(mut self, characters: u32) -> Self {
                self.message.snippet_characters = characters;
                self
            }
        }
    )+};
}

page_options!(super::OneTree, super::ManyTrees);
