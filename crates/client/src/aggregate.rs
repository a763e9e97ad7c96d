//! Aggregates over groups of rows.

use crate::collection::Collection;
use crate::error::Result;
use crate::filter::Filter;
use crate::link::Link;
use crate::probe::Feature;
use crate::rows::Value;
use crate::{proto, unfrozen};

/// An aggregation, created by [`Collection::aggregate`]. By default it treats all rows as one
/// group.
#[derive(Clone, Debug)]
pub struct Aggregate {
    collection: Collection,
    filter: Option<Filter>,
    message: unfrozen::AggregateRequest,
}

/// The groups that an aggregation found.
#[derive(Clone, Debug, PartialEq)]
pub struct Groups {
    /// Rows that pass the filter.
    pub rows: u64,
    /// Total number of groups, including those cut off by the limit.
    pub group_count: u64,
    /// The first groups, up to the limit.
    pub groups: Vec<Group>,
    /// The rows missing from a partial answer, with one line per damaged segment.
    pub missing_rows: Vec<String>,
}

/// One group of rows.
#[derive(Clone, Debug, PartialEq)]
pub struct Group {
    keys: Vec<proto::Value>,
    /// Number of rows in the group.
    pub rows: u64,
    values: Vec<proto::Value>,
}

impl Collection {
    /// Computes aggregates over groups of rows: counts, minimums, maximums, sums and means.
    pub fn aggregate(&self) -> Aggregate {
        Aggregate::new(self.clone())
    }
}

impl Aggregate {
    fn new(collection: Collection) -> Self {
        Self { collection, filter: None, message: unfrozen::AggregateRequest::default() }
    }

    /// Aggregates only the rows that pass the filter.
    #[must_use]
    pub fn filter(mut self, filter: impl Into<Filter>) -> Self {
        self.filter = Some(filter.into());
        self
    }

    /// Groups rows by a column, or by a path such as `meta.brand`. Call it repeatedly to group by several columns.
    #[must_use]
    pub fn group_by(self, column: impl Into<String>) -> Self {
        self.group_by_time(column, proto::TimeUnit::Unspecified)
    }

    /// Groups rows by a timestamp column, truncated to `unit`.
    #[must_use]
    pub fn group_by_time(mut self, column: impl Into<String>, unit: proto::TimeUnit) -> Self {
        let column = proto::GroupColumn { column: column.into(), time_unit: unit.into() };
        self.message.group_by.push(column);
        self
    }

    /// Adds an aggregate of a column, computed for each group. At most 32 are allowed.
    #[must_use]
    pub fn figure(mut self, function: proto::Function, column: impl Into<String>) -> Self {
        let figure = proto::Figure { function: function.into(), column: column.into() };
        self.message.figures.push(figure);
        self
    }

    /// Says which groups come first. Default: those with the most rows.
    #[must_use]
    pub fn order(mut self, order: proto::GroupOrder) -> Self {
        self.message.order = order.into();
        self
    }

    /// Reverses that order: the fewest rows first, or descending keys. Nulls still come last.
    #[must_use]
    pub fn reversed(mut self) -> Self {
        self.message.reversed = true;
        self
    }

    /// Sets how many groups are wanted; 1 to 65,536. Default: 100.
    #[must_use]
    pub fn limit(mut self, limit: u32) -> Self {
        self.message.limit = limit;
        self
    }

    /// Sets the options of the read: consistency, partial answers.
    #[must_use]
    pub fn options(mut self, options: proto::ReadOptions) -> Self {
        self.message.options = Some(options);
        self
    }

    /// Sends the aggregation.
    ///
    /// # Errors
    /// `INVALID_ARGUMENT` naming what is wrong: a column, a function, a limit, too many
    /// groups.
    pub async fn send(self) -> Result<Groups> {
        let client = self.collection.client();
        let mut message = unfrozen::AggregateRequest {
            database: client.database(),
            collection: self.collection.name().to_owned(),
            filter: self.filter.map(Filter::into_message),
            ..self.message
        };
        let options = message.options.get_or_insert_default();
        let aim = client.aim_read(&message.collection, options, message.filter.as_ref());
        let needed = (self.collection.name(), message.reversed.then_some(Feature::Pages));
        let send = |link: Link, request| {
            client.ask::<_, proto::AggregateResponse>(
                link,
                ("/vicinal.v1.Rows/Aggregate", request),
                needed,
            )
        };
        let answer = client.call_aimed((aim, message), send, |answer| &answer.read_at).await?;
        let proto::AggregateResponse { rows, group_count, groups, missing_rows, .. } = answer;
        let group = |proto::Group { keys, rows, values }| Group { keys, rows, values };
        let groups = groups.into_iter().map(group).collect();
        Ok(Groups { rows, group_count, groups, missing_rows })
    }
}

impl Group {
    /// The group's keys, one per grouping column. Each is null, a bool, an integer or a string.
    /// Timestamps are given as microseconds.
    pub fn keys(&self) -> impl Iterator<Item = Value<'_>> {
        self.keys.iter().map(Value::of)
    }

    /// One value per figure. It is null if all inputs were null.
    pub fn values(&self) -> impl Iterator<Item = Value<'_>> {
        self.values.iter().map(Value::of)
    }
}
