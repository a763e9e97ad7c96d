//! The plan of a search over several parts. Their costs add up, and the slowest sets the latency.

use super::search::{recall_of, without_offset};
use super::{Begun, far, lines, once};
use crate::convert;
use vicinal_api::v1;
use vicinal_engine::CollectionHandle;

/// Explains a search. For groups, it covers the first round.
pub(crate) fn explain(
    _: &CollectionHandle,
    mut request: v1::ExplainRequest,
) -> Begun<'_, v1::ExplainRequest, v1::ExplainResponse> {
    let (mut hits_max, mut skipped) = (0, 0);
    if let Some(search) = &mut request.search {
        hits_max = u64::from(search.k) * u64::from(search.group_size.max(1));
        skipped = if search.group_by.is_empty() { search.offset.into() } else { 0 };
        (search.k, search.offset) = without_offset(search.k, search.offset);
    }
    once(request, move |mut answers: Vec<v1::ExplainResponse>| {
        let passing = |of: &v1::ExplainResponse| of.segments.iter().map(|of| of.passing_rows).sum();
        let recall = recall_of(answers.iter().map(|of| (passing(of), of.recall)));
        let missing_rows = lines(answers.iter().map(|of| &of.missing_rows));
        answers.sort_by(|a, b| b.predicted_latency_us.total_cmp(&a.predicted_latency_us));
        let mut all = answers.remove(0);
        for part in answers {
            all.segments.extend(part.segments);
            all.predicted = all.predicted.zip(part.predicted).map(both_costs);
            all.predicted_filter_us = all.predicted_filter_us.max(part.predicted_filter_us);
            all.far = all.far.into_iter().chain(part.far).reduce(far::both_forecasts);
            all.in_result_cache &= part.in_result_cache;
            all.analysis = all.analysis.zip(part.analysis).map(both_analyses);
        }
        // Shards are numbered in the order of their slots.
        all.segments.sort_by_key(|segment| segment.shard);
        if let Some(analysis) = &mut all.analysis {
            analysis.hits = analysis.hits.saturating_sub(skipped).min(hits_max);
        }
        Ok(v1::ExplainResponse { recall: recall.map(convert::recall_out), missing_rows, ..all })
    })
}

fn both_costs((a, b): (v1::PlanCost, v1::PlanCost)) -> v1::PlanCost {
    v1::PlanCost {
        cpu_us: a.cpu_us + b.cpu_us,
        latency_us: a.latency_us + b.latency_us,
        memory_bytes: a.memory_bytes + b.memory_bytes,
        pages: a.pages + b.pages,
    }
}

/// The times are those of the slower part.
fn both_analyses((a, b): (v1::SearchAnalysis, v1::SearchAnalysis)) -> v1::SearchAnalysis {
    v1::SearchAnalysis {
        hits: a.hits + b.hits,
        distances: a.distances + b.distances,
        far: far::side_by_side(a.far, b.far),
        ..if b.total_us > a.total_us { b } else { a }
    }
}
