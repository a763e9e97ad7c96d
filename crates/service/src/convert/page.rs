//! The total, facets, order and snippets of a search.

use vicinal_api::v1;
use vicinal_engine::{
    Facet, FacetCounts, FacetValue, GroupColumn, Matches, ResultPage, RowFilter, SearchMemory,
};
use vicinal_types::{Error, Result};

use super::aggregate::{order_in, unit_in};
use super::filter::filter_in;

/// The values of a facet that names no limit.
const VALUES_DEFAULT: u32 = 10;

/// Whether a search wants more than its best rows.
pub(super) fn wants_page(batch: &v1::SearchBatchRequest) -> bool {
    wants_all_matches(batch) || batch.snippet_characters > 0
}

/// Whether a search counts or orders all its matches.
pub(crate) fn wants_all_matches(batch: &v1::SearchBatchRequest) -> bool {
    batch.total || batch.count_groups || !batch.facets.is_empty() || !batch.order_by.is_empty()
}

pub(super) fn page_in(
    batch: &mut v1::SearchBatchRequest,
    memory: &SearchMemory,
) -> Result<ResultPage> {
    let key = |key| {
        let key = filter_in(key)
            .map_err(|error| Error::new(error.kind(), format!("in `order_by`, {error}")))?;
        memory.take(key.memory_bytes()).map(|()| key)
    };
    let facet = |facet| {
        let facet = facet_in(facet)?;
        let filter_bytes = facet.filter.as_ref().map_or(0, RowFilter::memory_bytes);
        memory.take(size_of::<Facet>() + filter_bytes).map(|()| facet)
    };
    Ok(ResultPage {
        total: batch.total,
        counts_groups: batch.count_groups,
        facets: batch.facets.drain(..).map(facet).collect::<Result<_>>()?,
        order: batch.order_by.drain(..).map(key).collect::<Result<_>>()?,
        snippet_characters: batch.snippet_characters as usize,
    })
}

fn facet_in(facet: v1::Facet) -> Result<Facet> {
    let v1::Facet { column, bounds, time_unit, limit, order, filter, min_max } = facet;
    let bound = |bound: v1::Value| {
        let bound = bound.read_nullable().and_then(|bound| bound.ok_or("one is null"));
        bound.map_err(|reason| Error::invalid(format!("in the bounds of a facet, {reason}")))
    };
    Ok(Facet {
        by: GroupColumn { column, unit: unit_in(time_unit)? },
        bounds: bounds.into_iter().map(bound).collect::<Result<_>>()?,
        limit: if limit == 0 { VALUES_DEFAULT } else { limit } as usize,
        order: order_in(order, false)?,
        is_min_max: min_max,
        filter: filter.map(filter_in).transpose()?,
    })
}

pub(super) fn matches_out(Matches { total, is_bounded, facets }: Matches) -> v1::Matches {
    let value = |(value, rows)| match value {
        FacetValue::Value(value) => {
            v1::FacetValue { value: Some(value.into()), rows, ..Default::default() }
        }
        FacetValue::Range(ends) => {
            let [lower, upper] = ends.map(|end| end.map(v1::Value::from));
            v1::FacetValue { value: None, rows, lower, upper }
        }
    };
    let facet = |FacetCounts { column, values, value_count, min_max }| {
        let [min, max] = min_max.map_or([None, None], |ends| ends.map(|end| Some(end.into())));
        let values = values.into_iter().map(value).collect();
        v1::FacetCounts { column, values, value_count, min, max }
    };
    v1::Matches { total, is_bounded, facets: facets.into_iter().map(facet).collect() }
}
