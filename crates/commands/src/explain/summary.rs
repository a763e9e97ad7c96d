//! A plan in a few lines: the way, the time and the recall.

use super::{is_concealed, micros, model_line, node_line, phases, stages, way};
use crate::reading::print_missing;
use crate::{far_work, recall};
use std::collections::{BTreeMap, BTreeSet};
use vicinal_client::proto::{ExplainResponse, PlanWay, SegmentPlan, StagePlan};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output;

pub(super) fn print(said: &ExplainResponse) -> Result<(), Failure> {
    let analysis = said.analysis.as_ref();
    entry("why", said.stages.last().and_then(|top| top.why.as_ref()).map(stages::verdict))?;
    entry("way", ways(said))?;
    entry("time", time(said))?;
    entry("recall", said.recall.iter().map(|of| recall::told(of).replacen("recall ", "", 1)))?;
    entry("rows", rows(said))?;
    entry("phases", analysis.filter(|_| said.stages.is_empty()).map(phases))?;
    let forecast = said.far.map(|far| {
        let trips = far_work::trips(far.trips, far.requests);
        format!("with empty caches: {trips}, {}", output::bytes(far.bytes))
    });
    let read = analysis.and_then(|of| of.far.as_ref()).map(far_work::told);
    entry("store", forecast.into_iter().chain(read))?;
    entry("models", said.models.iter().map(model_line))?;
    entry("nodes", said.nodes.iter().map(node_line))?;
    print_missing(&said.missing_rows, output::Form::Text)?;
    if said.stages.len() > 1 {
        output::line("")?;
        stages::print_outline(said)?;
    }
    let mut told = said.stages.iter().filter(|of| of.kind == "text" || of.why.is_some());
    told.try_for_each(stages::print_stage)?;
    if output::is_terminal() {
        output::note("\n--details shows every way to search each segment");
    }
    Ok(())
}

/// Prints lines, the first of them with the label.
fn entry(mut label: &str, lines: impl IntoIterator<Item = String>) -> Result<(), Failure> {
    for line in lines {
        output::labelled(&format!("{:<8}", std::mem::take(&mut label)), line)?;
    }
    Ok(())
}

/// A line for each way that is taken, that of the most rows first.
fn ways(said: &ExplainResponse) -> Vec<String> {
    if said.in_result_cache {
        return vec!["the result cache has the answer".to_owned()];
    }
    if !said.stages.is_empty() {
        return vec![Vec::from_iter(said.stages.iter().map(stage_way)).join(", ")];
    }
    let mut rows = BTreeMap::<String, u64>::new();
    for segment in said.segments.iter().filter(|of| of.rows > 0) {
        if let Some(way) = segment_way(segment) {
            *rows.entry(way).or_default() += segment.rows;
        }
    }
    if rows.is_empty() {
        return vec!["no segment is searched".to_owned()];
    }
    let mut all = Vec::from_iter(rows);
    all.sort_by_key(|(_, rows)| std::cmp::Reverse(*rows));
    let is_counted = all.len() > 1;
    let line = |(way, rows)| {
        if is_counted { format!("{way} ({} rows)", output::count(rows)) } else { way }
    };
    all.into_iter().map(line).collect()
}

fn segment_way(segment: &SegmentPlan) -> Option<String> {
    let chosen = segment.ways.iter().find(|of| of.chosen)?;
    let meaning = match chosen.way() {
        PlanWay::Unspecified => chosen.reason.as_str(),
        PlanWay::Skip => "no row passes the filter",
        PlanWay::Index => &segment.index,
        PlanWay::PartialIndex => "an index of just the rows that pass the filter",
        PlanWay::Codes => "scans short codes of the vectors, and compares the best",
        PlanWay::Survivors => "compares every row that passes",
        PlanWay::Scan => "compares every row",
    };
    Some(format!("{}: {meaning}", way(chosen)))
}

fn stage_way(stage: &StagePlan) -> String {
    let then = if stage.inputs.is_empty() { "" } else { "then " };
    let ways = stage.segments.iter().filter_map(|of| of.ways.first()).map(stages::way_name);
    let ways = Vec::from_iter(BTreeSet::from_iter(ways)).join(" and ");
    let by = if ways.is_empty() { "" } else { " by " };
    format!("{then}{}{by}{ways}", stage.kind)
}

fn time(said: &ExplainResponse) -> Option<String> {
    let known = |us: f64| (us > 0.0).then(|| micros(us));
    let predicted = known(said.predicted_latency_us)
        .or_else(|| known(said.stages.iter().map(|of| of.predicted_us).sum()))
        .filter(|_| !is_concealed(said));
    match (said.analysis.as_ref().and_then(|of| known(of.total_us)), predicted) {
        (Some(took), Some(predicted)) => Some(format!("took {took}, predicted {predicted}")),
        (Some(took), None) => Some(format!("took {took}")),
        (None, Some(predicted)) => Some(format!("predicted {predicted}")),
        (None, None) => {
            (!said.in_result_cache && said.stages.is_empty() && said.predicted.is_none())
                .then(|| "your row rule hides costs and work".to_owned())
        }
    }
}

fn rows(said: &ExplainResponse) -> Option<String> {
    let sum = |count: fn(&SegmentPlan) -> u64| said.segments.iter().map(count).sum::<u64>();
    let (all, passing) = (sum(|of| of.rows), sum(|of| of.passing_rows));
    let paths = said.segments.iter().flat_map(|of| &of.indexed_paths).map(String::as_str);
    let paths = Vec::from_iter(BTreeSet::from_iter(paths)).join(", ");
    // A row rule leaves only the number of the rows that pass.
    let is_whole = said.predicted.is_some();
    let parts = [
        (is_whole && all > 0).then(|| format!("{} in all", output::count(all))),
        (passing < all || !is_whole && all > 0).then(|| format!("{} pass", output::count(passing))),
        said.analysis.as_ref().map(|of| format!("{} found", output::count(of.hits))),
        (!paths.is_empty()).then(|| format!("indexed: {paths}")),
    ];
    parts.into_iter().flatten().reduce(|all, part| format!("{all}, {part}"))
}
