//! Converts search plans to messages.

use super::collections::state_out;
use super::hits::recall_out;
use vicinal_api::v1;
use vicinal_engine::{
    Analysis, Candidate, Cost, Explain, ExplainedSegment, Explanation, Placement, SearchPlan,
    SegmentAnalysis, Way, WayRun,
};
use vicinal_types::{Error, Result};

/// Turns an explanation into its message. The server adds its own fields afterwards.
pub(crate) fn explanation_out(explanation: Explanation) -> v1::ExplainResponse {
    let Explanation {
        vector_column,
        k,
        effort: _,
        segments,
        predicted,
        latency_nanos,
        filter_nanos,
        placement,
        recall,
        far,
        analysis,
    } = explanation;
    let (placement, threads) = placement_out(placement);
    v1::ExplainResponse {
        segments: segments.into_iter().map(segment_out).collect(),
        vector_column,
        k: small(k),
        predicted: Some(cost_out(predicted)),
        predicted_latency_us: micros(latency_nanos),
        predicted_filter_us: micros(filter_nanos),
        placement: placement.into(),
        threads: small(threads),
        in_result_cache: false,
        analysis: analysis.map(analysis_out),
        missing_rows: Vec::new(),
        recall: recall.map(recall_out),
        nodes: Vec::new(),
        stages: Vec::new(),
        models: Vec::new(),
        round: Vec::new(),
        predicted_network_us: 0.0,
        far: far.map(|far| v1::FarForecast {
            trips: far.trips,
            requests: far.requests,
            bytes: far.bytes,
        }),
    }
}

fn segment_out(segment: ExplainedSegment) -> v1::SegmentPlan {
    let chosen = segment.chosen;
    let runs = segment.runs.into_iter().chain(std::iter::repeat(None));
    let ways = segment.ways.iter().zip(runs).enumerate();
    let ways = ways.map(|(at, (way, run))| v1::PlanCandidate {
        run: run.map(run_out),
        chosen: at == chosen,
        ..way_out(way)
    });
    v1::SegmentPlan {
        shard: segment.shard.0,
        segment: segment.segment.0,
        state: state_out(segment.state).into(),
        rows: segment.rows,
        passing_rows: segment.passing,
        filter_remembered: segment.filter_remembered,
        indexed_paths: segment.indexed_paths,
        index: segment.index,
        ways: ways.collect(),
        analysis: segment.analysis.map(segment_analysis_out),
    }
}

fn way_out(candidate: &Candidate) -> v1::PlanCandidate {
    let way = match candidate.way {
        Way::Skip => v1::PlanWay::Skip,
        Way::Index => v1::PlanWay::Index,
        Way::PartialIndex => v1::PlanWay::PartialIndex,
        Way::Codes | Way::FarCodes => v1::PlanWay::Codes,
        Way::Survivors | Way::FarRows => v1::PlanWay::Survivors,
        Way::Scan => v1::PlanWay::Scan,
    };
    let effort = candidate.predicted.map_or(0, |predicted| match predicted.plan {
        SearchPlan::Index { effort } => small(effort),
        SearchPlan::Skip | SearchPlan::Scan => 0,
    });
    v1::PlanCandidate {
        way: way.into(),
        chosen: false,
        effort,
        predicted: candidate.predicted.map(|predicted| cost_out(predicted.cost)),
        recall: candidate.predicted.map(|predicted| recall_out(predicted.recall)),
        reason: candidate.reason.to_owned(),
        run: None,
        is_far: matches!(candidate.way, Way::FarCodes | Way::FarRows),
    }
}

fn run_out(run: WayRun) -> v1::PlanRun {
    let WayRun { nanos, rounds, recall } = run;
    v1::PlanRun { us: micros(nanos), rounds: small(rounds), recall }
}

/// How much is to be explained.
///
/// # Errors
/// `Invalid` if the request asks to run a batch.
pub(super) fn explain_in(request: &v1::ExplainRequest) -> Result<Explain> {
    match (request.batch_queries, request.compare_rounds, request.analyze) {
        (0 | 1, 0, false) => Ok(Explain::Plan),
        (0 | 1, 0, true) => Ok(Explain::Analyze),
        (0 | 1, rounds, _) => Ok(Explain::Compare(rounds as usize)),
        (queries, 0, false) => Ok(Explain::Batch(queries as usize)),
        (queries, ..) => Err(Error::invalid(format!(
            "a query among {queries} of a batch is planned, not run; leave out `analyze` and `compare_rounds`, or `batch_queries`"
        ))),
    }
}

fn cost_out(cost: Cost) -> v1::PlanCost {
    let Cost { nanos, latency_nanos, memory_bytes, pages } = cost;
    let (cpu_us, latency_us) = (micros(nanos), micros(latency_nanos));
    v1::PlanCost { cpu_us, latency_us, memory_bytes, pages }
}

fn segment_analysis_out(analysis: SegmentAnalysis) -> v1::SegmentAnalysis {
    let SegmentAnalysis { nanos, work, pages, found, thread } = analysis;
    v1::SegmentAnalysis {
        us: micros(nanos),
        distances: work.distances,
        estimates: work.estimates,
        expanded: work.expanded,
        lists: work.lists,
        pages,
        found,
        thread,
    }
}

fn analysis_out(analysis: Analysis) -> v1::SearchAnalysis {
    let Analysis {
        filter_nanos,
        plan_nanos,
        search_nanos,
        merge_nanos,
        columns_nanos,
        total_nanos,
        hits,
        distances,
        far,
    } = analysis;
    v1::SearchAnalysis {
        filter_us: micros(filter_nanos),
        plan_us: micros(plan_nanos),
        search_us: micros(search_nanos),
        merge_us: micros(merge_nanos),
        columns_us: micros(columns_nanos),
        total_us: micros(total_nanos),
        hits,
        distances,
        far: far.map(super::tiers::far_work_out),
    }
}

pub(super) fn micros(nanos: u64) -> f64 {
    nanos as f64 / 1_000.0
}

pub(super) fn small(number: usize) -> u32 {
    u32::try_from(number).unwrap_or(u32::MAX)
}

/// Where a search runs, and on how many threads.
pub(super) fn placement_out(placement: Placement) -> (v1::Placement, usize) {
    match placement {
        Placement::Inline => (v1::Placement::Inline, 1),
        Placement::Pool => (v1::Placement::Pool, 1),
        Placement::Spread(threads) => (v1::Placement::Spread, threads),
    }
}
