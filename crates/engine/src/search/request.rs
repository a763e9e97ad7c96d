//! Checking a search against its collection and the limits.

use super::groups::Grouping;
use super::pages::Paging;
use super::{Kind, Request};
use crate::catalogue::LiveCollection;
use crate::request::Search;
use crate::resources::Resources;
use crate::resources::sights::{Sight, only_key};
use std::sync::Arc;
use vicinal_index::KeyRange;
use vicinal_planner::RowCost;
use vicinal_segment::{Cohort, CompiledFilter, Question, Shortfall, View, Wanted, vectors};
use vicinal_types::{
    Cancel, Error, Metric, Nearer, Result, Schema, TenantKey, VectorInput, VectorType, limits,
};

impl Request {
    /// Checks a search, takes a view of the segments and compiles the filter.
    ///
    /// # Errors
    /// `Invalid` for the search, `Exhausted` for a quota, `Corrupt` if a segment is damaged.
    pub(crate) fn new(
        resources: Arc<Resources>,
        live: Arc<LiveCollection>,
        search: Search,
        cancel: Cancel,
    ) -> Result<Self> {
        resources.quotas.admit_cpu(&live.info)?;
        Self::checked(resources, live, search, cancel, None)
    }

    /// Like [`new`](Self::new). A stage of a tree is `given` its view and its compiled filter, and
    /// always hands up whole names.
    pub(crate) fn checked(
        resources: Arc<Resources>,
        live: Arc<LiveCollection>,
        mut search: Search,
        cancel: Cancel,
        given: Option<Seen>,
    ) -> Result<Self> {
        let schema = &live.info.spec.schema;
        let (column, vector) = schema.vector_column(&search.vector_column)?;
        Wanted::new(schema, &search.columns)?;
        search.effort.check()?;
        let grouping = grouping(&resources, schema, &search)?;
        let count = checked_query_count(&column.name, vector, &search)?;
        let queries = vectors::encode(&column.name, vector, count, &search.queries)?.bytes;
        let is_stage = given.is_some();
        let (view, filter, tenants) =
            given.map_or_else(|| seen(&resources, &live, &search, &cancel), Ok)?;
        let paging =
            Paging::new(&live, &resources, (column.search_id(), vector), &search, &queries)?;
        let kind = grouping.map(Kind::Groups).or(paging.map(Kind::Page)).unwrap_or(Kind::Nearest);
        let mut question = Question {
            column: column.search_id(),
            vector,
            k: search.k + search.offset,
            keys: keys_of(&search, vector.metric())?,
            effort: search.effort,
            cost: RowCost { queries: 1.0, ..resources.profiler.profile().row_cost(vector) },
            filter,
            passed_over: None,
            takes_partial: false,
            cohort: Cohort::default(),
            cancel,
            shortfall: Shortfall::default(),
        };
        match &kind {
            Kind::Nearest => {
                question.cost.queries = count.min(resources.together_max) as f64;
                question.takes_partial = search.partial_ok;
            }
            // The grouping applies the offset itself, to groups.
            Kind::Groups(grouping) => (question.k, search.offset) = (grouping.first_rows(), 0),
            Kind::Page(paging) => ask_for_page(&mut question, &live, &view, paging),
        }
        Ok(Self {
            room: resources.room(),
            fetcher: None,
            journal: None,
            is_derived: false,
            shows_keys: is_stage || only_key(tenants.as_deref()).is_none(),
            tenants,
            filter_nanos: 0,
            resources,
            live,
            view,
            search,
            kind,
            question,
            queries,
        })
    }
}

/// The groups that a search asks for, if any.
fn grouping(resources: &Resources, schema: &Schema, search: &Search) -> Result<Option<Grouping>> {
    Grouping::new(schema, search, || resources.group_texts(limits::MESSAGE_BYTES_MAX))
}

/// Makes a question ask for the rows behind the earlier pages.
fn ask_for_page(question: &mut Question, live: &LiveCollection, view: &View, paging: &Paging) {
    question.k = paging.rows_of_an_index();
    question.keys.least = question.keys.least.max(paging.least());
    question.passed_over = Some(passed_over(live, view, paging));
}

/// The segments that a search sees, the filter for their rows, and the tenants that they are narrowed to.
type Seen = (Arc<View>, Option<Arc<CompiledFilter>>, Option<Vec<TenantKey>>);

fn seen(
    resources: &Resources,
    live: &LiveCollection,
    search: &Search,
    cancel: &Cancel,
) -> Result<Seen> {
    // Most searches see all rows, and then need not move the room for a filter around.
    if search.filter.is_none() && live.info.spec.ttl.is_none() {
        return Ok((live.shards.view(search.partial_ok)?, None, None));
    }
    let Sight { view, filter, keys } =
        resources.sight(live, search.filter.as_ref(), search.partial_ok, cancel)?;
    Ok((view, filter.map(Arc::new), keys))
}

/// About how many rows of each segment were on the pages before this one.
fn passed_over(live: &LiveCollection, view: &View, paging: &Paging) -> usize {
    let share = usize::try_from(live.shards.share_of(paging.seen())).unwrap_or(usize::MAX);
    share / view.segments.len().max(1)
}

/// Checks `k` and the offset.
pub(crate) fn check_window(search: &Search) -> Result<()> {
    let (k, k_max) = (search.k, limits::K_MAX);
    if k == 0 || k > k_max {
        return Err(Error::invalid(format!("k {k} is not between 1 and {k_max}")));
    }
    let offset = search.offset;
    if offset > k_max - k {
        return Err(Error::invalid(format!(
            "offset {offset} and k {k} are together more than the limit of {k_max}"
        )));
    }
    Ok(())
}

/// Checks the search's limits and returns the number of query vectors.
fn checked_query_count(column: &str, kind: VectorType, search: &Search) -> Result<usize> {
    check_window(search)?;
    let (len, unit) = match &search.queries {
        VectorInput::Packed { element, bytes } => (bytes.len(), element.row_bytes(kind.dim())),
        VectorInput::Floats(floats) => (floats.len(), kind.dim()),
    };
    if len == 0 || !len.is_multiple_of(unit) {
        let (dim, what) = match &search.queries {
            VectorInput::Packed { .. } => (unit, "bytes"),
            VectorInput::Floats(_) => (unit, "floats"),
        };
        return Err(Error::invalid(format!(
            "a query vector of column `{column}` has {dim} {what} ({} dimensions), {len} were sent",
            kind.dim()
        )));
    }
    let (count, max) = (len / unit, limits::QUERIES_MAX);
    if count > max {
        return Err(Error::invalid(format!("{count} queries are not the 1 to {max} of one batch")));
    }
    let k = (search.k + search.offset) * search.group_by.as_ref().map_or(1, |groups| groups.size);
    let (hits, hits_max) = (count * k, limits::HITS_MAX);
    if hits > hits_max {
        return Err(Error::invalid(format!(
            "{count} queries for {k} rows each are {hits} hits, more than the {hits_max} of one batch; send fewer queries at once"
        )));
    }
    check_only_groups(search, count).map(|()| count)
}

/// Checks the lists of groups to which a search of `query_count` queries is restricted.
fn check_only_groups(search: &Search, query_count: usize) -> Result<()> {
    let Some(keys) = search.only_groups.iter().map(Vec::len).max() else { return Ok(()) };
    let (lists, max) = (search.only_groups.len(), search.k + search.offset);
    if search.group_by.is_none() {
        return Err(Error::invalid("only_groups is set and group_by is not; name the column"));
    }
    if lists != query_count {
        return Err(Error::invalid(format!(
            "only_groups has {lists} lists for {query_count} queries; send one for each query"
        )));
    }
    if keys > max {
        return Err(Error::invalid(format!(
            "only_groups names {keys} groups, more than the {max} of k and offset; raise k"
        )));
    }
    Ok(())
}

/// The keys that a search wants.
///
/// # Errors
/// `Invalid` if a bound is not a finite number, or if the range is empty.
pub(super) fn keys_of(search: &Search, metric: Metric) -> Result<KeyRange> {
    let nearer = Nearer::of(metric);
    let key = |name: &str, score: f32| {
        if !score.is_finite() {
            return Err(Error::invalid(format!("{name} {score} is no finite number")));
        }
        Ok(match nearer {
            Nearer::Lower => score,
            Nearer::Higher => -score,
        })
    };
    let most = search.radius.map(|radius| key("radius", radius)).transpose()?;
    let least = search.inner_radius.map(|radius| key("inner_radius", radius)).transpose()?;
    if let (Some(radius), Some(inner), Some(most), Some(least)) =
        (search.radius, search.inner_radius, most, least)
        && least >= most
    {
        let rule = match nearer {
            Nearer::Lower => "at least inner_radius and below radius",
            Nearer::Higher => "above radius and at most inner_radius",
        };
        return Err(Error::invalid(format!(
            "no score of {metric} is {rule} for radius {radius} and inner_radius {inner}"
        )));
    }
    Ok(KeyRange {
        least: least.unwrap_or(f32::NEG_INFINITY),
        most: most.map_or(f32::INFINITY, f32::next_down),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use vicinal_types::VectorInput;

    fn search(radius: Option<f32>, inner_radius: Option<f32>) -> Search {
        let search = Search::new(VectorInput::Floats(vec![0.0]), 1);
        Search { radius, inner_radius, ..search }
    }

    #[test]
    fn the_radius_is_outside_and_the_inner_radius_inside() {
        let keys = |metric, radius, inner| keys_of(&search(radius, inner), metric).expect("bounds");
        let lower = keys(Metric::L2, Some(2.0), Some(0.5));
        assert_eq!([0.4, 0.5, 1.9, 2.0].map(|key| lower.contains(key)), [false, true, true, false]);
        let higher = keys(Metric::Cosine, Some(0.2), Some(0.8));
        let score = |score: f32| higher.contains(-score);
        assert_eq!([0.9, 0.8, 0.3, 0.2].map(score), [false, true, true, false]);
        assert!(!keys(Metric::L2, Some(0.0), None).contains(0.0));
        assert!(!keys(Metric::InnerProduct, Some(0.0), None).contains(-0.0));
        assert_eq!(keys(Metric::L2, None, None), KeyRange::ALL);
    }

    #[test]
    fn bounds_that_nothing_is_between_are_refused() {
        let refused = |metric, radius, inner, expected: &str| {
            let error = keys_of(&search(radius, inner), metric).expect_err("wrong bounds");
            assert!(error.to_string().contains(expected), "{error}");
        };
        refused(Metric::L2, Some(1.0), Some(1.0), "radius 1 and inner_radius 1");
        refused(Metric::Cosine, Some(0.8), Some(0.2), "above radius");
        refused(Metric::L2, Some(f32::NAN), None, "radius NaN");
        refused(Metric::L2, None, Some(f32::INFINITY), "inner_radius inf");
    }
}
