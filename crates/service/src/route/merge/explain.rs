//! The plan of a search over several parts. Their costs add up, and the slowest sets the latency.

use super::reports::recall_of;
use super::{far, lines};
use crate::convert::{self, Found};
use vicinal_api::v1;

/// Explains a search by a vector. For groups, it covers the first round.
pub(super) fn merge(search: &v1::SearchBatchRequest, answers: Vec<Found>) -> v1::ExplainResponse {
    let hits_max = u64::from(search.k) * u64::from(search.group_size.max(1));
    let skipped = if search.group_by.is_empty() { search.offset.into() } else { 0 };
    let mut answers = Vec::from_iter(answers.into_iter().map(Found::into_plan));
    let passing =
        |plan: &v1::ExplainResponse| plan.segments.iter().map(|segment| segment.passing_rows).sum();
    let recall = recall_of(answers.iter().map(|plan| (passing(plan), plan.recall)));
    let missing_rows = lines(answers.iter().map(|plan| &plan.missing_rows));
    answers.sort_by(|a, b| b.predicted_latency_us.total_cmp(&a.predicted_latency_us));
    let mut all = answers.remove(0);
    for part in answers {
        all.segments.extend(part.segments);
        all.predicted = all.predicted.zip(part.predicted).map(|(a, b)| both_costs(a, b));
        all.predicted_filter_us = all.predicted_filter_us.max(part.predicted_filter_us);
        all.far = all.far.into_iter().chain(part.far).reduce(far::both_forecasts);
        all.in_result_cache &= part.in_result_cache;
        all.analysis = all.analysis.zip(part.analysis).map(|(a, b)| both_analyses(a, b));
    }
    // Shards are numbered in the order of their slots.
    all.segments.sort_by_key(|segment| segment.shard);
    if let Some(analysis) = &mut all.analysis {
        analysis.hits = analysis.hits.saturating_sub(skipped).min(hits_max);
    }
    v1::ExplainResponse { recall: recall.map(convert::recall_out), missing_rows, ..all }
}

fn both_costs(a: v1::PlanCost, b: v1::PlanCost) -> v1::PlanCost {
    v1::PlanCost {
        cpu_us: a.cpu_us + b.cpu_us,
        latency_us: a.latency_us + b.latency_us,
        memory_bytes: a.memory_bytes + b.memory_bytes,
        pages: a.pages + b.pages,
    }
}

/// The times are those of the slower part.
fn both_analyses(a: v1::SearchAnalysis, b: v1::SearchAnalysis) -> v1::SearchAnalysis {
    v1::SearchAnalysis {
        hits: a.hits + b.hits,
        distances: a.distances + b.distances,
        far: far::side_by_side(a.far, b.far),
        ..if b.total_us > a.total_us { b } else { a }
    }
}
