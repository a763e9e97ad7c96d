//! Searches whose rows are grouped by a column: the nearest groups, and the nearest rows
//! of each.
//!
//! The search asks for the nearest rows, then for four times as many, until there are enough groups
//! and each is full. Rows come in order of distance, so an unseen group is never nearer than a
//! known one. Later rounds filter out rows that can no longer count. While there are too few
//! groups, the filter excludes the full groups. After that, it keeps only the groups that are not
//! full. If a scan is planned anyway, or after a few rounds, all rows that can still count are
//! compared. This ends the search for any data.

mod found;
mod scan;

use super::Plan;
use super::answer::Output;
use super::ranking::GroupKey;
use super::threads::Threads;
use crate::paging::scalar_column::{Scalar, check_key};
use crate::request::{QueryHits, Search};
use arrow_array::cast::AsArray as _;
use arrow_array::types::{Int8Type, Int16Type, Int32Type, Int64Type};
use arrow_array::{Array as _, ArrayRef};
use found::Gathered;
use std::sync::Arc;
use vicinal_filter::{Expression, JsonKey, JsonPath, Node, Operator, Parameters, RowFilter, Value};
use vicinal_index::KeyRange;
use vicinal_planner::SearchPlan;
use vicinal_segment::{
    CompiledFilter, GroupTexts, Passing, Question, SegmentPlan, Source, columns,
};
use vicinal_types::{Cancel, Column, Error, Result, ScalarType, Schema, VectorInput, limits};

/// Minimum number of rows requested in the first round.
const FIRST_MIN: usize = 32;

/// Factor by which the number of requested rows grows in each round.
const GROWTH: usize = 4;

/// The first round that filters out rows of full groups, counted from 0. Earlier rounds walk
/// without a filter, which is cheaper.
const NARROWING_ROUND: usize = 2;

/// Rounds until all rows that can still count are compared.
const ROUNDS_MAX: usize = 6;

/// Reading a longer value takes far more time than a look at the clock.
const SHORT_VALUE_BYTES: usize = 512;

/// The name of the parameter that lists the groups in the narrowing filter.
const PARAMETER: &str = "groups";

/// How the rows of an answer are grouped.
pub(crate) struct Grouping {
    column: Column,
    scalar: ScalarType,
    /// No filter says which rows have a value there, so such groups are not narrowed.
    path: Option<JsonPath>,
    /// The one value of rows that are older than the column.
    default: ArrayRef,
    /// Groups wanted, including those that the offset skips.
    wanted: usize,
    offset: usize,
    /// Maximum rows per group.
    size: usize,
    /// The memory budget for the group keys in the answers of all queries.
    pub(crate) texts: GroupTexts,
}

/// Which rows can still count.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Among {
    /// The rows of the given groups.
    Only,
    /// The rows of all other groups.
    AllBut,
}

impl Grouping {
    /// # Errors
    /// `Invalid` if the column's values cannot be group keys, or if the answer would have too many
    /// rows.
    pub(crate) fn new(
        schema: &Schema,
        search: &Search,
        texts: impl FnOnce() -> GroupTexts,
    ) -> Result<Option<Self>> {
        let Some(asked) = &search.group_by else { return Ok(None) };
        let (by @ Scalar { column, scalar }, path) = Scalar::or_path(schema, &asked.column)?;
        path.as_ref().map_or_else(|| check_key(by, None), |_| Ok(()))?;
        let (size, max) = (asked.size, limits::K_MAX);
        if size == 0 || size > max {
            return Err(Error::invalid(format!("group_size {size} is not between 1 and {max}")));
        }
        let wanted = search.k.saturating_add(search.offset);
        if wanted > max / size {
            let rows = wanted.saturating_mul(size);
            return Err(Error::invalid(format!(
                "{wanted} groups, offset included, of group_size {size} are {rows} rows, the limit is {max}; ask for fewer groups or rows of each"
            )));
        }
        Ok(Some(Self {
            default: columns::constant(scalar, column.default.as_ref(), 1),
            column: column.clone(),
            scalar,
            path,
            wanted,
            offset: search.offset,
            size,
            texts: texts(),
        }))
    }

    /// How many rows are asked for at first.
    pub(crate) fn first_rows(&self) -> usize {
        (2 * self.wanted * self.size).clamp(FIRST_MIN, limits::K_MAX)
    }

    /// Looks at the deadline if the key of a row takes long to read.
    ///
    /// # Errors
    /// `Deadline` or `Cancelled`.
    pub(crate) fn check_time(&self, source: Source<'_>, cancel: &Cancel) -> Result<()> {
        if matches!(self.scalar, ScalarType::String | ScalarType::Json) {
            let (array, row) = self.place(source);
            if array.as_string::<i32>().value(row).len() > SHORT_VALUE_BYTES {
                cancel.check()?;
            }
        }
        Ok(())
    }

    /// The array with a row's value, and the position in it.
    fn place<'a>(&'a self, (rows, row): Source<'a>) -> (&'a ArrayRef, usize) {
        rows.scalars(self.column.id).map_or((&self.default, 0), |array| (array, row as usize))
    }

    /// The group of a row.
    pub(crate) fn key<'a>(&'a self, source: Source<'a>) -> GroupKey<'a> {
        let (array, row) = self.place(source);
        if array.is_null(row) {
            return GroupKey::Null;
        }
        if let Some(path) = &self.path {
            return match path.key(array.as_string::<i32>().value(row)) {
                JsonKey::Null => GroupKey::Null,
                JsonKey::Bool(value) => GroupKey::Bool(value),
                JsonKey::Int(value) => GroupKey::Int(value),
                JsonKey::Float(value) => GroupKey::Float(value.to_bits()),
                JsonKey::Text(text) => GroupKey::Text(text),
            };
        }
        match self.scalar {
            ScalarType::Bool => GroupKey::Bool(array.as_boolean().value(row)),
            ScalarType::Int8 => GroupKey::Int(array.as_primitive::<Int8Type>().value(row).into()),
            ScalarType::Int16 => GroupKey::Int(array.as_primitive::<Int16Type>().value(row).into()),
            ScalarType::Int32 => GroupKey::Int(array.as_primitive::<Int32Type>().value(row).into()),
            ScalarType::Int64 | ScalarType::Timestamp => {
                GroupKey::Int(array.as_primitive::<Int64Type>().value(row))
            }
            ScalarType::String => GroupKey::Text(array.as_string::<i32>().value(row).into()),
            ScalarType::Float32 | ScalarType::Float64 | ScalarType::Json | ScalarType::Array(_) => {
                unreachable!("{} values are no keys, which was checked", self.scalar)
            }
        }
    }

    /// A filter for the rows of the given groups, or of all other groups.
    fn filter(&self, groups: &[GroupKey<'_>], among: Among) -> Result<RowFilter> {
        let column = || Node::column(&self.column.name);
        let values: Vec<_> = groups.iter().filter_map(|key| self.constant(key)).collect();
        let has_null = values.len() < groups.len();
        let is_null = Node::call(Operator::IsNull, vec![column()]);
        let not = |node| Node::call(Operator::Not, vec![node]);
        let or = |a, b| Node::call(Operator::Or, vec![a, b]);
        let root = if values.is_empty() {
            match among {
                Among::Only => is_null,
                Among::AllBut => not(is_null),
            }
        } else {
            let is_in = Node::call(Operator::In, vec![column(), Node::parameter(PARAMETER)]);
            // Where the column is null, neither `in` nor `not in` is true.
            match (among, has_null) {
                (Among::Only, true) => or(is_in, is_null),
                (Among::Only, false) => is_in,
                (Among::AllBut, true) => not(is_in),
                (Among::AllBut, false) => or(not(is_in), is_null),
            }
        };
        let mut parameters = Parameters::new();
        if !values.is_empty() {
            parameters.insert(PARAMETER.to_owned(), Value::List(values));
        }
        let expression = Expression::new(root).map_err(|error| {
            Error::internal("the groups of a search make no filter").caused_by(error)
        })?;
        Ok(RowFilter { expression, parameters })
    }

    fn constant(&self, key: &GroupKey<'_>) -> Option<Value> {
        match *key {
            GroupKey::Null => None,
            GroupKey::Bool(value) => Some(Value::Bool(value)),
            GroupKey::Int(value) if self.scalar == ScalarType::Timestamp => {
                Some(Value::Timestamp(value))
            }
            GroupKey::Int(value) => Some(Value::Int(value)),
            GroupKey::Float(bits) => Some(Value::Float(f64::from_bits(bits))),
            GroupKey::Text(ref text) => Some(Value::Text(text.to_string())),
        }
    }
}

impl Plan {
    /// The nearest rows of the nearest groups of the query at an index, and the distances computed.
    pub(super) fn run_grouped(
        &self,
        at: usize,
        grouping: &Grouping,
        output: &Output<'_>,
        threads: Threads,
    ) -> Result<(QueryHits, u64)> {
        let query = self.vectors(&(at..at + 1));
        let mut gathered = Gathered::new(grouping, &self.view);
        let distances = match self.search.only_groups.get(at) {
            None => self.gather(query, &mut gathered, threads)?,
            Some(keys) if keys.is_empty() => 0,
            Some(keys) if grouping.path.is_some() => {
                let keys = keys.iter().map(|key| GroupKey::of(key.as_ref()));
                gathered.only = Some(keys.collect::<Result<_>>()?);
                self.gather(query, &mut gathered, threads)?
            }
            Some(keys) => {
                let keys = keys.iter().map(|key| GroupKey::of(key.as_ref()));
                let filter = grouping.filter(&keys.collect::<Result<Vec<_>>>()?, Among::Only)?;
                let among = self.filtered(&filter, self.k)?;
                let distances = among.gather(query, &mut gathered, threads)?;
                self.shortfall.went_farther(among.recall_so_far());
                distances
            }
        };
        let (candidates, groups) = gathered.finish()?;
        let hits = self.any_hits(output, &candidates)?;
        Ok((QueryHits { groups, ..hits }, distances))
    }

    fn gather(&self, query: &[u8], gathered: &mut Gathered<'_>, threads: Threads) -> Result<u64> {
        let mut distances = 0;
        let mut next: Option<Self> = None;
        // Whether the next search covers only the groups that are not full.
        let mut is_narrow = false;
        for round in 0..ROUNDS_MAX {
            let search = next.as_ref().unwrap_or(self);
            if search.is_scan() {
                break;
            }
            let (found, computed) = search.nearest(query, threads)?;
            distances += computed;
            if round > 0 {
                self.shortfall.went_farther(search.recall_so_far());
            }
            let came = found.len();
            gathered.add(&found, &self.cancel)?;
            let is_all = came as u64 >= search.passing_rows();
            let is_all_within = self.keys != KeyRange::ALL && came < search.k;
            if is_all || is_all_within || gathered.is_done() {
                return Ok(distances);
            }
            if came < search.k {
                break;
            }
            let k = search.k.saturating_mul(GROWTH).min(limits::K_MAX);
            is_narrow = gathered.is_closed();
            let narrows = is_narrow || round + 1 >= NARROWING_ROUND;
            next = Some(if narrows { self.narrowed(gathered, k)? } else { self.widened(k) });
        }
        if !gathered.is_closed() {
            let rest = next.as_ref().unwrap_or(self);
            let (found, computed) = rest.scan_for_groups(query, gathered, threads)?;
            distances += computed;
            gathered.add(&found, &self.cancel)?;
            gathered.close();
        }
        if !gathered.is_done() {
            let rest = match next {
                Some(rest) if is_narrow => rest,
                Some(_) | None => self.narrowed(gathered, self.k)?,
            };
            let (found, computed) = rest.scan_for_rows(query, gathered, threads)?;
            distances += computed;
            gathered.add(&found, &self.cancel)?;
        }
        Ok(distances)
    }

    /// Whether no index would be searched.
    fn is_scan(&self) -> bool {
        self.parts.iter().all(|part| match part.plan {
            SearchPlan::Scan | SearchPlan::Skip => true,
            SearchPlan::Index { .. } => false,
        })
    }

    /// How many rows can be found.
    fn passing_rows(&self) -> u64 {
        self.parts.iter().map(|part| part.passing.count).sum()
    }

    /// The same search for more rows.
    fn widened(&self, k: usize) -> Self {
        let parts = self.parts.iter().map(|part| part.passing.clone()).collect();
        self.round(k, self.filter.clone(), parts)
    }

    /// The same search, among the rows that can still count.
    fn narrowed(&self, gathered: &mut Gathered<'_>, k: usize) -> Result<Self> {
        let Some(filter) = gathered.filter()? else { return Ok(self.widened(k)) };
        self.filtered(&filter, k)
    }

    /// The same search, among the rows that also pass a filter.
    fn filtered(&self, filter: &RowFilter, k: usize) -> Result<Self> {
        let filter = CompiledFilter::new(&self.live.info.spec.schema, filter, 0)?;
        let passing =
            self.view.segments.iter().map(|segment| filter.passing(segment, &self.cancel));
        let mut parts = passing.collect::<Result<Vec<_>>>()?;
        self.view.pass_to_proxies(&mut parts);
        for ((segment, part), rows) in self.view.segments.iter().zip(&self.parts).zip(&mut parts) {
            // The bitmap of all rows may be longer than the segment.
            if rows.count == segment.searched_count() || part.passing.count == 0 {
                *rows = part.passing.clone();
            } else if let Some(all) = &part.passing.rows
                && let Some(mut both) = rows.rows.take()
            {
                Arc::make_mut(&mut both).intersect(all);
                *rows = Passing::some(both, None);
            }
        }
        Ok(self.round(k, Some(Arc::new(filter)), parts))
    }

    /// The same search for `k` rows, among a different set of rows.
    fn round(&self, k: usize, filter: Option<Arc<CompiledFilter>>, rows: Vec<Passing>) -> Self {
        let queries = VectorInput::Floats(Vec::new());
        let search = Search { effort: self.effort, ..Search::new(queries, k) };
        let request =
            self.derived(search, Question { k, filter, ..self.again() }, self.queries.clone());
        let part = |(segment, passing): (_, Passing)| {
            SegmentPlan::new(&request.candidates(segment, &passing).best(), passing)
        };
        let parts = self.view.segments.iter().zip(rows).map(part).collect();
        Self { request, parts, estimated_nanos: 0 }
    }
}
