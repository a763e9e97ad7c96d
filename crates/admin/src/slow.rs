//! `vicinal slow`.

use crate::watching::{Flags, method, moment, print_silent, silent_json, time};
use serde_json::{Value, json};
use vicinal_client::proto::{PhaseTime, SlowAttempt, SlowEntry, SlowRequest, SlowSegment};
use vicinal_terminal::connection::block_on;
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output::{self, Align, Grid};

/// Examples for the help.
pub const EXAMPLES: &str = "\
Examples:
  vicinal slow                    the last 20, a line each
  vicinal slow -n 3 --plans       with their phases and plans
  vicinal slow -n 1000 --json

It needs admin on *. A request is slow above slow.threshold_ms, or at ten times its predicted cost.";

/// The arguments of `vicinal slow`.
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(flatten)]
    flags: Flags,

    /// The most requests to show. A node keeps 1,000.
    #[arg(long, short = 'n', value_name = "N", default_value_t = 20, value_parser = clap::value_parser!(u32).range(1..))]
    limit: u32,

    /// Show the phases and the plan of each.
    #[arg(long)]
    plans: bool,
}

/// Runs the command.
pub fn run(args: &Args) -> Result<(), Failure> {
    let mut request = SlowRequest::default();
    (request.node_id, request.limit) = (args.flags.node.unwrap_or(0), args.limit);
    let answer =
        block_on(async { Ok(args.flags.connection.connect().await?.slow(request).await?) })?;
    if args.flags.json {
        let entries: Value = answer.entries.iter().map(entry_json).collect();
        return output::json(&json!({ "entries": entries, "silent": silent_json(&answer.silent) }));
    }
    if answer.entries.is_empty() {
        let scope = if answer.silent.is_empty() { "" } else { " on a node that answered" };
        output::line(format_args!("No request was slow{scope}."))?;
    } else if args.plans {
        answer.entries.iter().try_for_each(print_entry)?;
    } else {
        print_table(&answer.entries)?;
    }
    print_silent(&answer.silent);
    Ok(())
}

fn collection(of: &SlowEntry) -> String {
    match of.database.as_str() {
        "default" | "" => of.collection.clone(),
        database => format!("{database}/{}", of.collection),
    }
}

fn print_table(entries: &[SlowEntry]) -> Result<(), Failure> {
    let (text, number) = (Align::Left, Align::Right);
    let mut grid = Grid::new(&[
        ("time", text),
        ("node", number),
        ("call", text),
        ("collection", text),
        ("took", number),
        ("mostly", text),
        ("code", text),
        ("filter", text),
    ]);
    for of in entries {
        let longest = of.phases.iter().max_by_key(|phase| phase.took_us);
        grid.row([
            moment(of.start_unix_us / 1_000_000).chars().skip(11).collect(),
            of.node_id.to_string(),
            method(&of.rpc).to_owned(),
            collection(of),
            time(of.took_us as f64),
            longest.map(|phase| phase.phase.clone()).unwrap_or_default(),
            of.code.clone(),
            of.filter.clone(),
        ]);
    }
    grid.print()
}

fn print_entry(of: &SlowEntry) -> Result<(), Failure> {
    let SlowEntry {
        node_id,
        request_id,
        trace_id,
        rpc,
        caller,
        code,
        filter,
        distances,
        pages,
        ..
    } = of;
    let (start, took) = (moment(of.start_unix_us / 1_000_000), time(of.took_us as f64));
    output::line(format_args!("{start}  {rpc}  {}  {took}  {code}", collection(of)))?;
    let trace = if trace_id.is_empty() { String::new() } else { format!(", trace {trace_id}") };
    field("request", &format!("{request_id} by {caller} on node {node_id}{trace}"))?;
    field("filter", filter)?;
    field("phases", &phases(&of.phases))?;
    if of.predicted_us > 0 {
        let (predicted, distances) = (time(of.predicted_us as f64), output::count(*distances));
        field("work", &format!("predicted {predicted}; {distances} distances, {pages} pages"))?;
    }
    print_plan(&of.plan)?;
    for SlowAttempt { node_id, took_us, outcome, is_hedge, phases: there, plan, .. } in &of.attempts
    {
        let (hedge, took) = (if *is_hedge { "hedge " } else { "" }, time(*took_us as f64));
        field(
            &format!("node {node_id}"),
            format!("{hedge}{outcome} after {took}; {}", phases(there)).trim_end_matches("; "),
        )?;
        print_plan(plan)?;
    }
    output::line("")
}

fn field(name: &str, text: &str) -> Result<(), Failure> {
    if text.is_empty() { Ok(()) } else { output::line(format_args!("  {name:<8} {text}")) }
}

/// The phases that took a hundredth of the time or more.
fn phases(all: &[PhaseTime]) -> String {
    let whole: u64 = all.iter().map(|of| of.took_us).sum();
    let long = all.iter().filter(|of| of.took_us >= whole / 100);
    Vec::from_iter(long.map(|of| format!("{} {}", of.phase, time(of.took_us as f64)))).join(", ")
}

fn print_plan(plan: &[SlowSegment]) -> Result<(), Failure> {
    plan.iter().try_for_each(|of| {
        let ways: Vec<_> =
            of.ways.iter().map(|it| format!("{} ({})", it.way, time(it.predicted_us))).collect();
        let took = if of.took_us > 0 {
            format!(", took {}", time(of.took_us as f64))
        } else {
            String::new()
        };
        let (rows, ways) = (output::count(of.rows), ways.join(", not "));
        field(
            "segment",
            &format!(
                "{} of shard {}, {}, {rows} rows: {ways}{took}",
                of.segment_id, of.shard, of.index
            ),
        )
    })
}

fn entry_json(of: &SlowEntry) -> Value {
    let phases =
        |all: &[PhaseTime]| Value::from_iter(all.iter().map(|it| (it.phase.clone(), it.took_us)));
    let plan = |all: &[SlowSegment]| all.iter().map(segment_json).collect::<Value>();
    let attempt = |it: &SlowAttempt| {
        json!({
            "node_id": it.node_id, "took_us": it.took_us, "outcome": it.outcome,
            "is_hedge": it.is_hedge, "phases_us": phases(&it.phases), "plan": plan(&it.plan),
        })
    };
    json!({
        "node_id": of.node_id, "start_unix_us": of.start_unix_us, "request_id": of.request_id,
        "trace_id": of.trace_id, "rpc": of.rpc, "caller": of.caller, "database": of.database,
        "collection": of.collection, "code": of.code, "took_us": of.took_us,
        "predicted_us": of.predicted_us, "phases_us": phases(&of.phases), "items": of.items,
        "request_bytes": of.request_bytes, "filter": of.filter, "distances": of.distances,
        "pages": of.pages, "plan": plan(&of.plan),
        "attempts": of.attempts.iter().map(attempt).collect::<Value>(),
    })
}

fn segment_json(of: &SlowSegment) -> Value {
    let ways = of.ways.iter().map(|it| json!({ "way": it.way, "predicted_us": it.predicted_us }));
    json!({
        "shard": of.shard, "segment_id": of.segment_id, "rows": of.rows, "index": of.index,
        "took_us": of.took_us, "ways": ways.collect::<Value>(),
    })
}
