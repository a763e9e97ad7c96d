//! `vicinal explain`.

mod stages;
mod summary;

use super::search::SearchArgs;
use crate::reading::print_missing;
use crate::{far_work, recall};
use serde_json::{Value, json};
use vicinal_client::Explain;
use vicinal_client::proto::{
    ExpectedRecall, ExplainResponse, ModelWork, NodePlan, Placement, PlanCandidate, PlanCost,
    PlanRun, PlanWay, SearchAnalysis, SegmentAnalysis, SegmentPlan, SegmentState,
};
use vicinal_terminal::connection::{block_on, parse_ids};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output::{self, Align, Grid};

/// Examples for the help.
pub const EXAMPLES: &str = "\
Examples:
  vicinal explain -c words --id 42
  vicinal explain -c words --id 42 --details
  vicinal explain -c words --id 42 -k 100 --min-recall 0.99 --analyze
  vicinal explain -c words --id 42 --filter 'relations >= 5' --analyze --json
  vicinal explain -c words --id 42 --filter 'relations >= 5' --compare 9
  vicinal explain -c words --id 42 --exact --batch 64
  vicinal explain -c words --text 'heavy rain' --id 42 --analyze
  vicinal explain -c words --text 'heavy rain' --why 6476
  vicinal explain -c words --id 42 --formula 'score + 0.01 * relations' --why 6476

With --details, a table for each segment lists every way to search it. `>` marks
the cheapest, which is taken. The filter is evaluated even without --analyze,
because the costs depend on how many rows pass.";

/// The arguments of `vicinal explain`.
#[derive(Debug, clap::Args)]
#[command(override_usage = "vicinal explain -c <NAME> [OPTIONS] <WORDS|--about|--id|--vector|…>")]
pub struct Args {
    #[command(flatten)]
    search: SearchArgs,

    /// Also run the search, and report the time of each phase.
    #[arg(long)]
    analyze: bool,

    /// Show every way to search each segment, with its costs. --compare does so too.
    #[arg(long)]
    details: bool,

    /// Also run every candidate plan of every segment this many times, interleaved.
    #[arg(long, value_name = "ROUNDS")]
    compare: Option<u32>,

    /// Plan the search as part of a batch of this many queries, which share their scans.
    #[arg(long, value_name = "QUERIES", conflicts_with_all = ["analyze", "compare"])]
    batch: Option<u32>,

    /// Run the search, and show how each stage scores the row with this id, or why it loses it.
    #[arg(long, value_name = "ID", allow_hyphen_values = true, conflicts_with_all = ["compare", "batch"])]
    why: Option<String>,

    /// Print JSON: one object.
    #[arg(long)]
    json: bool,
}

/// Runs the command.
pub fn run(args: &Args) -> Result<(), Failure> {
    block_on(async {
        let collection = args.search.read.connect(&args.search.target).await?;
        let search = args.search.request(&collection).await?;
        let explain = match (args.compare, args.batch) {
            (Some(rounds), _) => Explain::Compare(rounds),
            (None, Some(queries)) => Explain::Batch(queries),
            (None, None) if args.analyze => Explain::Analyze,
            (None, None) => Explain::Plan,
        };
        let said = match &args.why {
            Some(id) => {
                let spec = collection.describe().await?.spec.unwrap_or_default();
                search.why(parse_ids(std::slice::from_ref(id), &spec)?.get(0)).await?
            }
            None => search.explain(explain).await?,
        };
        if args.json {
            return output::json(&json_of(&said));
        }
        if args.details || args.compare.is_some() {
            print(&said)?;
        } else {
            summary::print(&said)?;
        }
        if is_concealed(&said) {
            output::note(
                "the predicted time and the work on words and filters need a grant with history",
            );
        }
        Ok(())
    })
}

/// Whether the server has left out what deleted rows influence.
fn is_concealed(said: &ExplainResponse) -> bool {
    said.placement() == Placement::Unspecified
        && !(said.segments.is_empty() && said.stages.is_empty())
}

fn print(said: &ExplainResponse) -> Result<(), Failure> {
    said.models.iter().map(model_line).try_for_each(output::sentence)?;
    if !said.stages.is_empty() {
        return stages::print(said);
    }
    output::sentence(headline(said))?;
    if let Some(far) = &said.far {
        let (trips, bytes) = (far_work::trips(far.trips, far.requests), output::bytes(far.bytes));
        output::sentence(format_args!("with empty caches: {trips}, {bytes} from the store"))?;
    }
    if let Some(analysis) = &said.analysis {
        output::sentence(format_args!(
            "took {}: {}; {} rows found by {} distances",
            micros(analysis.total_us),
            phases(analysis),
            output::count(analysis.hits),
            output::count(analysis.distances),
        ))?;
        analysis.far.iter().map(far_work::told).try_for_each(output::sentence)?;
    }
    if let Some(recall) = &said.recall {
        output::sentence(recall::told(recall))?;
    }
    said.nodes.iter().map(node_line).try_for_each(output::sentence)?;
    print_missing(&said.missing_rows, output::Form::Text)?;
    for segment in &said.segments {
        output::line("")?;
        output::sentence(segment_line(segment))?;
        if segment.rows == 0 {
            continue;
        }
        print_ways(segment)?;
        if let Some(analysis) = &segment.analysis {
            output::labelled("  took ", work(analysis))?;
        }
    }
    Ok(())
}

fn headline(said: &ExplainResponse) -> String {
    if said.in_result_cache {
        return format!("the result cache has the answer for column `{}`", said.vector_column);
    }
    let Some(cost) = said.predicted else {
        let (column, placed) = (&said.vector_column, placed(said));
        return format!("by column `{column}`{placed}; your row rule hides costs and work");
    };
    let latency = (!is_concealed(said)).then(|| format!("{}, ", micros(said.predicted_latency_us)));
    let mut line = format!(
        "{} of each segment by column `{}`{}: predicted {}{} of CPU, {} read",
        output::count(said.k.into()),
        said.vector_column,
        placed(said),
        latency.unwrap_or_default(),
        micros(cost.cpu_us),
        output::bytes(cost.memory_bytes),
    );
    if cost.pages > 0 {
        line.push_str(&format!(", {} pages from the disk", output::count(cost.pages)));
    }
    if said.predicted_filter_us > 0.0 {
        line.push_str(&format!("; the filter {} of it", micros(said.predicted_filter_us)));
    }
    if said.predicted_network_us > 0.0 {
        line.push_str(&format!("; the network {} of it", micros(said.predicted_network_us)));
    }
    line
}

fn model_line(work: &ModelWork) -> String {
    let ModelWork { column, model, texts, cached, us, .. } = work;
    let noun = if *texts == 1 { "text" } else { "texts" };
    let took = micros(*us);
    format!(
        "model {model} embedded {texts} {noun} for `{column}` in {took}, {cached} from the cache"
    )
}

fn node_line(node: &NodePlan) -> String {
    let shards: Vec<_> = node.shards.iter().map(u64::to_string).collect();
    let noun = if shards.len() == 1 { "shard" } else { "shards" };
    let mut line = format!("node {} searches {noun} {}", node.node_id, shards.join(", "));
    if node.predicted_latency_us > 0.0 {
        line.push_str(&format!(": predicted {}", micros(node.predicted_latency_us)));
    }
    if node.network_us > 0.0 {
        line.push_str(&format!(", and {} to get there and back", micros(node.network_us)));
    }
    line
}

fn placed(said: &ExplainResponse) -> String {
    match said.placement() {
        Placement::Unspecified => String::new(),
        Placement::Inline => ", on the thread that receives it".to_owned(),
        Placement::Pool => ", on a thread of the search pool".to_owned(),
        Placement::Spread => format!(", on {} threads of the search pool", said.threads),
    }
}

fn phases(analysis: &SearchAnalysis) -> String {
    let phases = [
        ("filter", analysis.filter_us),
        ("plan", analysis.plan_us),
        ("search", analysis.search_us),
        ("merge", analysis.merge_us),
        ("columns", analysis.columns_us),
    ];
    phases.map(|(name, us)| format!("{name} {}", micros(us))).join(", ")
}

fn segment_line(segment: &SegmentPlan) -> String {
    let mut line = format!(
        "segment {} of shard {}, {}, {}: {} rows",
        segment.segment,
        segment.shard,
        state(segment.state()),
        segment.index,
        output::count(segment.rows),
    );
    if segment.passing_rows != segment.rows {
        line.push_str(&format!(", {} pass", output::count(segment.passing_rows)));
    }
    if segment.filter_remembered {
        line.push_str(" (remembered)");
    }
    if !segment.indexed_paths.is_empty() {
        line.push_str(&format!("; indexed: {}", segment.indexed_paths.join(", ")));
    }
    line
}

fn print_ways(segment: &SegmentPlan) -> Result<(), Failure> {
    let mut grid = Grid::new(&[
        ("  way", Align::Left),
        ("effort", Align::Right),
        ("recall", Align::Right),
        ("at least", Align::Right),
        ("predicted", Align::Right),
        ("took", Align::Right),
        ("read", Align::Right),
        ("pages", Align::Right),
        ("why", Align::Left),
    ])
    .whole(&[]);
    for candidate in &segment.ways {
        let took = segment.analysis.as_ref().filter(|_| candidate.chosen);
        let run = candidate.run.or(took.map(|of| PlanRun { us: of.us, ..PlanRun::default() }));
        grid.row(way_cells(&PlanCandidate { run, ..candidate.clone() }));
    }
    grid.print()
}

fn way_cells(candidate: &PlanCandidate) -> [String; 9] {
    let mark = if candidate.chosen { ">" } else { " " };
    let or_none = |is_there: bool, text: String| if is_there { text } else { String::new() };
    let cost = candidate.predicted.unwrap_or_default();
    let is_way = candidate.predicted.is_some();
    let recall = candidate.recall.unwrap_or_default();
    [
        format!("{mark} {}", way(candidate)),
        or_none(candidate.effort > 0, output::count(candidate.effort.into())),
        or_none(is_way, format!("{:.4}", recall.mean)),
        or_none(is_way && recall.at_least > 0.0, format!("{:.4}", recall.at_least)),
        or_none(is_way, micros(cost.latency_us)),
        candidate.run.map(|run| micros(run.us)).unwrap_or_default(),
        or_none(is_way, output::bytes(cost.memory_bytes)),
        or_none(cost.pages > 0, output::count(cost.pages)),
        candidate.reason.clone(),
    ]
}

/// Lists the work counters that are not zero.
fn work(analysis: &SegmentAnalysis) -> String {
    let counts = [
        ("distances", analysis.distances),
        ("estimates", analysis.estimates),
        ("vertices", analysis.expanded),
        ("lists", analysis.lists),
        ("pages from the disk", analysis.pages),
    ];
    let done = counts.into_iter().filter(|(_, count)| *count > 0);
    let done = done.map(|(name, count)| format!("{} {name}, ", output::count(count)));
    let on = if analysis.thread.is_empty() { "" } else { ", on " };
    format!(
        "{}: {}{} found{on}{}",
        micros(analysis.us),
        done.collect::<String>(),
        output::count(analysis.found),
        analysis.thread,
    )
}

fn way(candidate: &PlanCandidate) -> &'static str {
    match candidate.way() {
        PlanWay::Codes if candidate.is_far => "far codes",
        PlanWay::Survivors if candidate.is_far => "far rows",
        PlanWay::Unspecified => "unknown",
        PlanWay::Skip => "skip",
        PlanWay::Index => "index",
        PlanWay::PartialIndex => "partial index",
        PlanWay::Codes => "codes",
        PlanWay::Survivors => "survivors",
        PlanWay::Scan => "scan",
    }
}

fn state(state: SegmentState) -> &'static str {
    match state {
        SegmentState::Unspecified => "unknown",
        SegmentState::Growing => "growing",
        SegmentState::Frozen => "frozen",
        SegmentState::Sealed => "sealed",
    }
}

/// A time in the unit that fits it.
fn micros(us: f64) -> String {
    if us < 1_000.0 { format!("{us:.1} µs") } else { format!("{:.1} ms", us / 1e3) }
}

fn json_of(said: &ExplainResponse) -> Value {
    let placement = said.placement().as_str_name().trim_start_matches("PLACEMENT_");
    json!({
        "vector_column": said.vector_column,
        "k": said.k,
        "predicted": cost_json(said.predicted.as_ref()),
        "predicted_latency_us": said.predicted_latency_us,
        "predicted_filter_us": said.predicted_filter_us,
        "predicted_network_us": said.predicted_network_us,
        "nodes": said.nodes.iter().map(|node| json!({
            "node_id": node.node_id,
            "shards": node.shards,
            "network_us": node.network_us,
            "predicted_latency_us": node.predicted_latency_us,
        })).collect::<Vec<_>>(),
        "far": said.far.map(|far| {
            json!({ "trips": far.trips, "requests": far.requests, "bytes": far.bytes })
        }),
        "placement": placement.to_lowercase(),
        "threads": said.threads,
        "in_result_cache": said.in_result_cache,
        "recall": recall_json(said.recall.as_ref()),
        "missing_rows": said.missing_rows,
        "models": said.models.iter().map(|of| json!({
            "column": of.column, "model": of.model, "texts": of.texts, "cached": of.cached,
            "us": of.us,
        })).collect::<Vec<_>>(),
        "stages": said.stages.iter().map(stages::json_of).collect::<Vec<_>>(),
        "segments": said.segments.iter().map(segment_json).collect::<Vec<_>>(),
        "analysis": said.analysis.as_ref().map(|analysis| json!({
            "filter_us": analysis.filter_us,
            "plan_us": analysis.plan_us,
            "search_us": analysis.search_us,
            "merge_us": analysis.merge_us,
            "columns_us": analysis.columns_us,
            "total_us": analysis.total_us,
            "hits": analysis.hits,
            "far": analysis.far.as_ref().map(far_work::work_json),
            "distances": analysis.distances,
        })),
    })
}

fn cost_json(cost: Option<&PlanCost>) -> Value {
    let Some(cost) = cost else { return Value::Null };
    json!({
        "cpu_us": cost.cpu_us,
        "latency_us": cost.latency_us,
        "memory_bytes": cost.memory_bytes,
        "pages": cost.pages,
    })
}

fn recall_json(recall: Option<&ExpectedRecall>) -> Value {
    let Some(recall) = recall else { return Value::Null };
    let grounds = recall.grounds().as_str_name().trim_start_matches("RECALL_GROUNDS_");
    json!({
        "mean": recall.mean,
        "at_least": recall.at_least,
        "grounds": grounds.to_lowercase(),
        "queries": recall.queries,
    })
}

fn segment_json(segment: &SegmentPlan) -> Value {
    let ways = segment.ways.iter().map(|candidate| {
        json!({
            "way": way(candidate),
            "chosen": candidate.chosen,
            "effort": candidate.effort,
            "predicted": cost_json(candidate.predicted.as_ref()),
            "recall": recall_json(candidate.recall.as_ref()),
            "reason": candidate.reason,
            "run": candidate.run.map(|run| {
                json!({ "us": run.us, "rounds": run.rounds, "recall": run.recall })
            }),
        })
    });
    json!({
        "shard": segment.shard,
        "segment": segment.segment,
        "state": state(segment.state()),
        "rows": segment.rows,
        "passing_rows": segment.passing_rows,
        "filter_remembered": segment.filter_remembered,
        "indexed_paths": segment.indexed_paths,
        "index": segment.index,
        "ways": ways.collect::<Vec<_>>(),
        "analysis": segment.analysis.as_ref().map(|analysis| json!({
            "us": analysis.us,
            "distances": analysis.distances,
            "estimates": analysis.estimates,
            "expanded": analysis.expanded,
            "lists": analysis.lists,
            "pages": analysis.pages,
            "found": analysis.found,
            "thread": analysis.thread,
        })),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_chosen_way_is_marked_and_a_way_without_cost_says_why() {
        let cost = PlanCost { latency_us: 1_500.0, memory_bytes: 2_048, ..PlanCost::default() };
        let recall = ExpectedRecall { mean: 0.98, at_least: 0.95, ..ExpectedRecall::default() };
        let chosen = PlanCandidate {
            way: PlanWay::Index.into(),
            chosen: true,
            effort: 1_200,
            predicted: Some(cost),
            recall: Some(recall),
            reason: "so".into(),
            run: Some(PlanRun { us: 1_700.0, rounds: 9, recall: 1.0 }),
            is_far: false,
        };
        let cells =
            ["> index", "1,200", "0.9800", "0.9500", "1.5 ms", "1.7 ms", "2.00 KiB", "", "so"];
        assert_eq!(way_cells(&chosen), cells);
        let unmeasured = Some(ExpectedRecall { at_least: 0.0, ..recall });
        assert_eq!(
            way_cells(&PlanCandidate { recall: unmeasured, ..chosen })[2..4],
            ["0.9800", ""]
        );
        let none = PlanCandidate {
            way: PlanWay::Scan.into(),
            reason: "why not".into(),
            ..PlanCandidate::default()
        };
        assert_eq!(way_cells(&none), ["  scan", "", "", "", "", "", "", "", "why not"]);
    }

    #[test]
    fn what_was_not_done_is_not_told() {
        let analysis =
            SegmentAnalysis { us: 12.34, distances: 7, found: 3, ..SegmentAnalysis::default() };
        assert_eq!(work(&analysis), "12.3 µs: 7 distances, 3 found");
    }
}
