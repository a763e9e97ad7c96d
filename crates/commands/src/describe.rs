//! `vicinal describe`.

mod choices;
mod shards;
mod summary;
mod values;
mod vectors;
mod words;

pub(crate) use shards::shards_json;
pub(crate) use vectors::multi;

use crate::reading::print_missing;
use crate::standby;
use choices::{forecast_json, profile_json, queries_json};
use serde_json::{Value, json};
use shards::Reach;
use values::spread_json;
use vicinal_client::proto::{
    CalibrationPoint, CollectionSpec, Consistency, DescribeCollectionResponse, IdType, ReadOptions,
    ScalarColumn, SegmentDescription, SegmentIndex, SegmentState, StandbyRole, Tier, Tiering,
    VectorColumn,
};
use vicinal_client::{
    ColumnIndex, ScalarType, column_index, default_value, default_vector, embedding, scalar_type,
    vector_type,
};
use vicinal_terminal::collection_file::index_section;
use vicinal_terminal::connection::{Target, block_on};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output::{self, Align, Grid};
use vicinal_terminal::scaling;

/// Examples for the help.
pub const EXAMPLES: &str = "\
Examples:
  vicinal describe -c words
  vicinal describe -c words --details
  vicinal describe -c words --json
  vicinal describe -c words --json --local      the replicas of one node, with their digests";

/// The arguments of `vicinal describe`.
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(flatten)]
    target: Target,

    /// Also show shards, segments, values, the choice of each index, and recall by effort.
    #[arg(long)]
    details: bool,

    /// In a cluster, describe only the replicas on the node at --address.
    #[arg(long)]
    local: bool,

    /// Print JSON.
    #[arg(long)]
    json: bool,
}

/// Runs the command.
pub fn run(args: &Args) -> Result<(), Failure> {
    block_on(async {
        if args.local && args.target.connection.address.contains(',') {
            return Err(Failure::new("--local describes one node; give only its address"));
        }
        let client = args.target.connection.connect().await?;
        let collection = client.collection(&args.target.collection);
        let described = if args.local {
            collection.describe_local().await
        } else {
            collection.describe().await
        }?;
        // If counting fails right now, still show the rest. It must not wait for a majority.
        let mut options = ReadOptions { partial_ok: true, placed: true, ..Default::default() };
        options.set_consistency(Consistency::Eventual);
        let counted = collection.count_with(None, options).await.ok();
        let missing_rows = counted.map_or_else(Vec::new, |counted| counted.missing_rows);
        let role = standby::role_of(&client, args.target.connection.database()).await;
        let role = role.unwrap_or_else(|failure| {
            output::note(format_args!("warning: this server may be a standby: {failure}"));
            None
        });
        let role = role.filter(|role| role.promoted_us == 0);
        if args.json {
            return print_json(&described, &missing_rows, role.as_ref());
        }
        let reach = if args.local { Reach::Node } else { Reach::Cluster };
        if args.details {
            print_details(&described, reach)
        } else {
            print_summary(&described, reach)
        }?;
        role.iter().map(standby::summary).try_for_each(output::sentence)?;
        print_missing(&missing_rows, output::Form::Text)
    })
}

/// The lower-case name behind a message's enum: `ELEMENT_TYPE_F16` is `f16`.
fn short(name: &str, prefix: &str) -> String {
    name.trim_start_matches(prefix).to_ascii_lowercase()
}

/// The metric by the name that flags and declarations use.
fn metric(column: &VectorColumn) -> &'static str {
    vector_type(column).map_or("unknown", |kind| kind.metric().name())
}

/// The type of a scalar column by the name that declarations use.
fn scalar_name(column: &ScalarColumn) -> &'static str {
    scalar_type(column).map_or("unknown", ScalarType::name)
}

/// The index that was declared for a scalar column.
fn declared_index(column: &ScalarColumn) -> &'static str {
    column_index(column).map_or("unknown", ColumnIndex::name)
}

fn state(segment: &SegmentDescription) -> String {
    match segment.state() {
        SegmentState::Unspecified => "unknown",
        SegmentState::Growing => "growing",
        SegmentState::Frozen => "frozen",
        SegmentState::Sealed => "sealed",
    }
    .to_owned()
}

/// The index that was declared, with the parameters that have an effect.
fn declared(column: &VectorColumn, described: &DescribeCollectionResponse) -> String {
    let index = index_section::of_column(column, &described.index_dimensions);
    index.map_or_else(|_| "unknown".to_owned(), |index| index.to_string())
}

fn tier_name(tiering: &Tiering) -> &'static str {
    if tiering.tier() == Tier::Far { "far" } else { "near" }
}

fn far_bytes(segments: &[SegmentDescription]) -> u64 {
    segments.iter().map(|segment| segment.far_bytes).sum()
}

/// Tells of a collection that is far, or whose segments are still coming back.
fn tier_line(tiering: &Tiering, far_bytes: u64) -> Option<String> {
    let (name, stored) = (tier_name(tiering), output::bytes(far_bytes));
    let above = match tiering.far_above_bytes {
        bytes if bytes > 0 && tiering.tier() == Tier::Far => {
            format!(" above {} a shard", output::bytes(bytes))
        }
        _ => String::new(),
    };
    (tiering.tier() == Tier::Far || far_bytes > 0)
        .then(|| format!("tier       {name}{above}, {stored} in the store"))
}

fn print_json(
    described: &DescribeCollectionResponse,
    missing_rows: &[String],
    role: Option<&StandbyRole>,
) -> Result<(), Failure> {
    let spec = described.spec.clone().unwrap_or_default();
    let tiering = described.tiering.clone().unwrap_or_default();
    let columns = spec.columns.iter().map(|column| {
        json!({
            "name": column.name,
            "type": scalar_name(column),
            "nullable": column.nullable,
            "default": default_value(column),
            "index": declared_index(column),
            "far": tiering.far_columns.contains(&column.name),
        })
    });
    let segments = described.segments.iter().map(segment_json);
    let declared = described.scaling.clone().unwrap_or_default();
    let settings = scaling::settings(&declared);
    output::json(&json!({
        "collection": spec.name,
        "collection_id": described.collection_id,
        "id_type": short(spec.id_type().as_str_name(), "ID_TYPE_"),
        "rows": described.rows,
        "fully_indexed": described.fully_indexed,
        "missing_rows": missing_rows,
        "standby": role.map(standby::role_json),
        "log_bytes": described.log_bytes,
        "queries": described.queries.as_ref().map(queries_json),
        "aliases": described.aliases,
        "vectors": vectors_json(&spec, described),
        "multi": vectors::multi_json(described),
        "sparse": words::sparse_json(described),
        "texts": words::texts_json(described),
        "columns": columns.collect::<Vec<_>>(),
        "ttl": spec.ttl.as_ref().map(|ttl| json!({ "column": ttl.column })),
        "replicas": (spec.replicas > 0).then_some(spec.replicas),
        "readers": spec.readers,
        "tier": tier_name(&tiering),
        "far_above_bytes": tiering.far_above_bytes,
        "far_bytes": far_bytes(&described.segments),
        "shard_key": scaling::shard_key(&declared),
        "auto_split": settings.auto_split, "split_above_bytes": settings.split_above_bytes,
        "replication": settings.replication,
        "sync_wait_ms": settings.sync_wait_ms, "sync_strict": settings.sync_strict,
        "shards_after_splits": scaling::shard_counts(described).1,
        "shards": shards_json(&described.shards),
        "segments": segments.collect::<Vec<_>>(),
    }))
}

fn vectors_json(spec: &CollectionSpec, described: &DescribeCollectionResponse) -> Value {
    let column = |column: &VectorColumn| {
        json!({
            "name": column.name,
            "dimension": column.dimension,
            "element": short(column.element().as_str_name(), "ELEMENT_TYPE_"),
            "metric": metric(column),
            "index": declared(column, described),
            "nullable": column.nullable,
            "is_default": default_vector(spec) == Some(column),
            "embed": embedding(&described.embeddings, &column.name).map(vectors::embed_json),
        })
    };
    spec.vectors.iter().map(column).collect()
}

fn segment_json(segment: &SegmentDescription) -> Value {
    let indexes = segment.indexes.iter().map(|index| {
        let pair = |point: &CalibrationPoint| json!([point.effort, point.recall]);
        let curve = index.calibration.iter().map(pair);
        let live = index.live_calibration.iter().map(pair);
        json!({
            "column": index.column, "index": index.index, "building": index.building,
            "progress": index.progress, "bytes": index.bytes, "reason": index.reason,
            "calibration": curve.collect::<Vec<_>>(),
            "live_queries": index.live_queries,
            "live_calibration": live.collect::<Vec<_>>(),
            "forecasts": index.forecasts.iter().map(forecast_json).collect::<Vec<_>>(),
            "profile": index.profile.as_ref().map(profile_json),
            "distinct_values": index.distinct_values,
            "spread": index.spread.as_ref().map(spread_json),
        })
    });
    json!({
        "shard": segment.shard, "segment": segment.segment, "state": state(segment),
        "rows": segment.rows, "deleted_rows": segment.deleted_rows, "bytes": segment.bytes,
        "far_bytes": segment.far_bytes,
        "digest": Some(&segment.digest).filter(|digest| !digest.is_empty()),
        "indexes": indexes.collect::<Vec<_>>(),
    })
}

fn print_summary(described: &DescribeCollectionResponse, reach: Reach) -> Result<(), Failure> {
    summary::print(described)?;
    print_settings(described, reach)?;
    print_columns(described, |column, declared| summary::index(described, column, declared))?;
    if output::is_terminal() {
        output::note("\n--details adds shards, segments, values and the choice of indexes");
    }
    Ok(())
}

fn print_details(described: &DescribeCollectionResponse, reach: Reach) -> Result<(), Failure> {
    let spec = described.spec.clone().unwrap_or_default();
    let indexed = if described.fully_indexed { "fully indexed" } else { "being indexed" };
    output::sentence(format_args!(
        "collection {}  (number {}, {} rows, {indexed}, {} of log)",
        spec.name,
        described.collection_id,
        output::count(described.rows),
        output::bytes(described.log_bytes),
    ))?;
    print_settings(described, reach)?;
    print_columns(described, |_, declared| declared)?;
    shards::print(&described.shards)?;
    if described.segments.is_empty() {
        return Ok(());
    }
    output::line("")?;
    print_segments(&described.segments)?;
    values::print(described)?;
    choices::print(described)?;
    print_calibration(&described.segments)
}

fn print_settings(described: &DescribeCollectionResponse, reach: Reach) -> Result<(), Failure> {
    let spec = described.spec.clone().unwrap_or_default();
    if !described.aliases.is_empty() {
        output::labelled("aliases    ", described.aliases.join(" "))?;
    }
    if let Some(ttl) = &spec.ttl {
        output::line(format_args!("ttl        rows expire at their {}", ttl.column))?;
    }
    for (name, count) in [("replicas", spec.replicas), ("readers", spec.readers)] {
        if count > 0 {
            output::line(format_args!("{name:<10} {count} of each shard"))?;
        }
    }
    shards::scaling_lines(described, reach).try_for_each(output::sentence)?;
    let tiering = described.tiering.clone().unwrap_or_default();
    tier_line(&tiering, far_bytes(&described.segments)).map_or(Ok(()), output::line)?;
    output::line("")
}

/// Prints columns, text indexes and models. `index` words a column's index from the declared one.
fn print_columns(
    described: &DescribeCollectionResponse,
    index: impl Fn(&str, String) -> String,
) -> Result<(), Failure> {
    let spec = &described.spec.clone().unwrap_or_default();
    let far_columns = described.tiering.clone().unwrap_or_default().far_columns;
    let columns = [("column", Align::Left), ("type", Align::Left), ("index", Align::Left)];
    let mut grid = Grid::new(&columns).whole(&[]);
    let id = if spec.id_type() == IdType::String { "string" } else { "int64" };
    grid.row(["id".to_owned(), id.to_owned(), String::new()]);
    for column in &spec.vectors {
        let element = short(column.element().as_str_name(), "ELEMENT_TYPE_");
        let nullable = if column.nullable { ", nullable" } else { "" };
        let is_default = spec.vectors.len() > 1 && default_vector(spec) == Some(column);
        let default = if is_default { ", default" } else { "" };
        let kind =
            format!("{element} × {}, {}{nullable}{default}", column.dimension, metric(column));
        grid.row([column.name.clone(), kind, index(&column.name, declared(column, described))]);
    }
    for column in words::sparse(described) {
        let nullable = if column.nullable { ", nullable" } else { "" };
        let kind = format!("sparse {}, ip{nullable}", words::element(column));
        grid.row([column.name.clone(), kind, "inverted".to_owned()]);
    }
    multi(described).iter().for_each(|column| grid.row(vectors::multi_cells(column)));
    for column in &spec.columns {
        let kind = scalar_name(column);
        let nullable = if column.nullable { ", nullable" } else { "" };
        let default = default_value(column);
        let default = default.map_or_else(String::new, |value| format!(", default {value}"));
        let far = if far_columns.contains(&column.name) { ", far" } else { "" };
        let kind = format!("{kind}{nullable}{far}{default}");
        grid.row([
            column.name.clone(),
            kind,
            index(&column.name, declared_index(column).to_owned()),
        ]);
    }
    grid.print()?;
    words::print_texts(described)?;
    vectors::print_models(described)
}

fn print_segments(segments: &[SegmentDescription]) -> Result<(), Failure> {
    let mut columns = vec![
        ("segment", Align::Right),
        ("state", Align::Left),
        ("rows", Align::Right),
        ("deleted", Align::Right),
        ("bytes", Align::Right),
        ("column", Align::Left),
        ("index", Align::Left),
        ("index bytes", Align::Right),
        ("why", Align::Left),
    ];
    let far_at = (far_bytes(segments) > 0).then_some(5);
    if let Some(at) = far_at {
        columns.insert(at, ("far bytes", Align::Right));
    }
    let mut grid = Grid::new(&columns).whole(&["column"]);
    for segment in segments {
        let none = SegmentIndex::default();
        let indexes = if segment.indexes.is_empty() { &[none][..] } else { &segment.indexes };
        for index in indexes {
            let searched = if index.building.is_empty() {
                index.index.clone()
            } else {
                let percent = index.progress * 100.0;
                format!("{} → {} {percent:.0} %", index.index, index.building)
            };
            let mut cells = vec![
                format!("{}.{}", segment.shard, segment.segment),
                state(segment),
                output::count(segment.rows),
                output::count(segment.deleted_rows),
                output::bytes(segment.bytes),
                index.column.clone(),
                searched,
                output::bytes(index.bytes),
                index.reason.clone(),
            ];
            if let Some(at) = far_at {
                cells.insert(at, output::bytes(segment.far_bytes));
            }
            grid.row(cells);
        }
    }
    grid.print()
}

/// Prints recall@10 by effort, as measured when the indexes were built. If user queries have been
/// replayed since, also prints the combined curve.
fn print_calibration(segments: &[SegmentDescription]) -> Result<(), Failure> {
    let calibrated = segments.iter().flat_map(|segment| {
        let indexes = segment.indexes.iter().filter(|index| !index.calibration.is_empty());
        indexes.map(move |index| (segment, index))
    });
    let mut calibrated = calibrated.peekable();
    if calibrated.peek().is_none() {
        return Ok(());
    }
    output::line("")?;
    let columns = [
        ("segment", Align::Right),
        ("column", Align::Left),
        ("of", Align::Left),
        ("recall@10 by effort", Align::Left),
    ];
    let mut grid = Grid::new(&columns).whole(&["column"]);
    for (segment, index) in calibrated {
        let mut row = |of: String, points: &[CalibrationPoint]| {
            let points =
                points.iter().map(|point| format!("{}: {:.3}", point.effort, point.recall));
            let segment = format!("{}.{}", segment.shard, segment.segment);
            grid.row([segment, index.column.clone(), of, points.collect::<Vec<_>>().join("  ")]);
        };
        row("rows".to_owned(), &index.calibration);
        if index.live_queries > 0 {
            row(format!("{} queries", index.live_queries), &index.live_calibration);
        }
    }
    grid.print()
}
