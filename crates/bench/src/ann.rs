//! `vicinal bench ann`: benchmarks indexes in process.

mod cold_search;
mod data;
mod index_files;
mod mask;
mod memory;
mod parameters;
mod passes;
mod planned_effort;
mod plot;
mod report;

use crate::curve::{self, Curve, Point, Workload};
pub(super) use data::hold_out;
pub use data::{Dataset, stored};
pub(super) use mask::{Spread, order};
pub use memory::HeldBytes;
use memory::Resident;
use parameters::NamedIndex;
pub use passes::{Measurement, Searcher, Segment};
use planned_effort::RecallCurves;
pub use plot::Figure;
use report::Line;
use std::path::{Path, PathBuf};
use std::time::Duration;
use vicinal_client::{ElementType, Metric};
use vicinal_files::Format;
use vicinal_index::{Index, IndexParams, Progress, Vectors, profile, sample_curves};
use vicinal_planner::{EffortUnit, Hardness, IndexForecast, SAMPLE_ROWS, SegmentFacts};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::flags::{parse_element, parse_metric};
use vicinal_terminal::output;
use vicinal_types::{Bitmap, Cancel, Clock as _, SystemClock};

pub(crate) const EXAMPLES: &str = "\
Examples:
  vicinal bench ann --base base.npy --query query.npy --truth truth.npy --metric l2
  vicinal bench ann --base base.npy --hold-out 1000 --metric cosine --index HNSW,m=32 --index HNSW,engine=hnsw_rs --effort 16,32,64
  vicinal bench ann --base base.npy --query query.npy --metric l2 --index IVF_PQ,lists=4096,bits=4 --index FLAT --threads 2 --json
  vicinal bench ann --base base.npy --query query.npy --metric l2 --index FLAT --batch 16
  vicinal bench ann --base base.npy --query query.npy --metric l2 --index HNSW --save built --load built --compare peers.jsonl --plot ann.svg
  vicinal bench ann --base base.npy --query query.npy --metric l2 --index HNSW,layout=paged --save built --load built --cold
  vicinal bench ann --base sift.hdf5 --query sift.hdf5 --truth sift.hdf5 --metric l2
  vicinal bench ann --base bits.npy --query query.npy --metric jaccard --element binary

--index takes a kind (AUTO, FLAT, IVF_FLAT, IVF_SQ8, IVF_PQ, IVF_RABITQ, SCANN, HNSW)
and the parameters that configs/collection.yaml explains: m, ef_construction (or efc),
codes, layout, lists, pq_bits (or bits), pq_subvectors (or subvectors), objective,
engine, flat_below_rows, dimensions. `seed` sets the seed of the build.

Recall counts rows that are no farther than the last true neighbour. --compare and
`vicinal bench table` read the lines that --json prints.";

/// Default efforts for graphs, the same as in the peers' script.
const CANDIDATES: [usize; 9] = [16, 24, 32, 48, 64, 96, 128, 200, 320];

/// Default numbers of lists to probe.
const LISTS: [usize; 8] = [1, 2, 4, 8, 16, 32, 64, 128];

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// The file of rows, in any format that `vicinal import` reads.
    #[arg(long, value_name = "FILE")]
    base: PathBuf,

    /// The column of the rows, if several hold vectors.
    #[arg(long, value_name = "NAME")]
    column: Option<String>,

    /// The format of the files of rows and queries, if it is not found out.
    #[arg(long)]
    format: Option<Format>,

    /// The file of queries.
    #[arg(long, value_name = "FILE")]
    query: Option<PathBuf>,

    /// Remove N rows from the base and use them as queries. Every run picks the same rows.
    #[arg(long, value_name = "N", conflicts_with_all = ["query", "truth"])]
    hold_out: Option<usize>,

    /// The true neighbours of each query, nearest first, in a file. Without it they are computed.
    #[arg(long, value_name = "FILE")]
    truth: Option<PathBuf>,

    /// How vectors are compared.
    #[arg(long, value_parser = parse_metric, value_name = "l2|ip|cosine|hamming|jaccard")]
    metric: Metric,

    /// An index with its parameters; may be given several times.
    #[arg(long, value_parser = parameters::parse, default_value = "AUTO", value_name = "KIND[,KEY=VALUE]…")]
    index: Vec<NamedIndex>,

    /// Number of neighbours to find.
    #[arg(long, short, default_value_t = 10)]
    k: usize,

    /// Candidates kept (graphs) or lists probed (IVF, SCANN). Each value gives one line of results.
    #[arg(long, value_delimiter = ',', value_name = "N,…")]
    effort: Vec<usize>,

    /// Skip the remaining efforts of an index once it has reached this recall.
    #[arg(long, value_parser = parse_share, value_name = "RECALL")]
    until_recall: Option<f64>,

    /// Also measure the efforts that the index's curve forecasts for these mean recalls, and compare them with
    /// the fastest result.
    #[arg(long, value_delimiter = ',', value_parser = parse_share, conflicts_with_all = ["passing", "cold", "batch"], value_name = "RECALL,…")]
    min_recall: Vec<f64>,

    /// Also use N of the queries to calibrate --min-recall.
    /// They are excluded from the measurement.
    #[arg(long, default_value_t = 0, requires = "min_recall", value_name = "N")]
    teach: usize,

    /// Use only this many rows from the start of the base.
    #[arg(long, value_name = "ROWS", conflicts_with = "truth")]
    limit: Option<usize>,

    /// Number of search threads. With 1, each query is timed separately.
    #[arg(long, default_value_t = 1, value_name = "N")]
    threads: usize,

    /// Queries per batch. Only FLAT is faster with batches.
    #[arg(long, default_value_t = 1, value_name = "N", conflicts_with = "threads")]
    batch: usize,

    /// Simulate a filter that this fraction of the rows passes.
    #[arg(long, value_parser = parse_share, conflicts_with_all = ["truth", "cold"], value_name = "SHARE")]
    passing: Option<f64>,

    /// With --passing, pick rows that are near each other instead of scattered rows.
    #[arg(long, requires = "passing")]
    clumped: bool,

    /// Split the rows into N segments with one index each, searched one after another.
    #[arg(long, default_value_t = 1, value_name = "N", conflicts_with_all = ["cold", "batch"])]
    segments: usize,

    /// Search each segment independently of the others.
    #[arg(long, requires = "segments")]
    apart: bool,

    /// Number of passes over all queries. The fastest is reported.
    #[arg(long, default_value_t = 3, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    passes: u32,

    /// Number of build threads; 0 means one per core.
    #[arg(long, default_value_t = 0, value_name = "N")]
    build_threads: usize,

    /// How the rows are stored.
    #[arg(long, value_parser = parse_element, default_value = "f32", value_name = "f32|f16|bf16|i8|u8|binary")]
    element: ElementType,

    /// Save built indexes in this directory.
    #[arg(long, value_name = "DIR")]
    save: Option<PathBuf>,

    /// Load indexes from this directory. Missing ones are built.
    #[arg(long, value_name = "DIR")]
    load: Option<PathBuf>,

    /// Evict the index's pages from memory before every query, and report how many are read from
    /// disk. Needs --index HNSW,layout=paged and --save. Runs one pass on one thread.
    #[arg(long, requires = "save", conflicts_with_all = ["threads", "passes"])]
    cold: bool,

    /// Compare with other results on the same data, one JSON object per line. May be given several
    /// times. Lines about other data or queries are ignored.
    #[arg(long, value_name = "FILE")]
    compare: Vec<PathBuf>,

    /// Draw recall against queries per second.
    #[arg(long, value_name = "FILE.svg", value_parser = parse_plot)]
    plot: Option<PathBuf>,

    /// Name of the data set in the plot [default: the name of the base file].
    #[arg(long, value_name = "TEXT")]
    name: Option<String>,

    /// Print JSON: one line for each index and effort.
    #[arg(long)]
    json: bool,
}

fn parse_plot(text: &str) -> Result<PathBuf, String> {
    let path = PathBuf::from(text);
    if path.extension().is_some_and(|ending| ending.eq_ignore_ascii_case("svg")) {
        return Ok(path);
    }
    Err("plots are SVG: give a name that ends in .svg, and convert the file if need be".into())
}

fn parse_share(text: &str) -> Result<f64, String> {
    let share = text.parse::<f64>().ok().filter(|share| *share > 0.0 && *share <= 1.0);
    share.ok_or_else(|| "a share is above 0, and at most 1".to_owned())
}

pub(crate) fn run(args: &Args, held: HeldBytes) -> Result<(), Failure> {
    if args.segments > 1 && !args.min_recall.is_empty() {
        return Err(Failure::new("--min-recall goes with one segment"));
    }
    if args.effort.contains(&0) || args.threads == 0 || args.batch == 0 || args.segments == 0 {
        return Err(Failure::new("--effort, --threads, --batch and --segments are at least 1"));
    }
    let mut others = curve::read(&args.compare)?;
    let build_pool = pool(args.build_threads)?;
    let data = Dataset::read(args, &build_pool)?;
    let (rows, kind) = (data.vectors.len(), data.vectors.vector_type());
    let indexes = resolve(&args.index, &data.vectors, &build_pool)?;
    if let Some(params) =
        indexes.iter().map(|of| of.params).find(|params| !Index::takes_many(params))
        && args.batch > 1
    {
        return Err(Failure::new(format!(
            "--batch {}: {params} answers queries one by one; use --index FLAT, or leave --batch out",
            args.batch
        )));
    }
    let search_pool = pool(args.threads)?;
    let process = Process { build_pool: &build_pool, search_pool: &search_pool, held };
    let mut lines = Vec::new();
    for forecast in indexes {
        measure(args, &data, forecast, process, &mut lines)?;
    }
    if !args.json {
        report::print_lines(&lines, args.k)?;
        if !args.min_recall.is_empty() {
            output::line("")?;
            planned_effort::print(&lines)?;
        }
    }
    let mut curves = Vec::new();
    let task = Workload { data: title(args), queries: queries_name(args) };
    let curve_points = lines.iter().filter(|line| line.min_recall.is_none());
    for Line { index, params, recall, qps, .. } in curve_points {
        let (name, params, task) = (index.clone(), params.clone(), task.clone());
        let of = Curve { task, name, params, is_ours: true, ..Curve::default() };
        curve::add(&mut curves, of, Point { recall: *recall, qps: *qps });
    }
    others.retain(|other| other.task.agrees(&task));
    curves.extend(others);
    if !args.compare.is_empty() && !args.json {
        output::line("")?;
        report::print_comparison(&curves)?;
    }
    if let Some(path) = &args.plot {
        let threads = args.threads;
        let figure = Figure { title: title(args), rows, kind, k: args.k, threads };
        let svg = figure.draw(&curves);
        #[expect(clippy::disallowed_methods, reason = "a picture for people, not data")]
        std::fs::write(path, svg).map_err(|error| Failure::file(path, error))?;
        output::note(format_args!("drawn: {}", path.display()));
    }
    Ok(())
}

/// The indexes that a segment of these vectors would get.
fn resolve(
    named: &[NamedIndex],
    vectors: &Vectors,
    pool: &rayon::ThreadPool,
) -> Result<Vec<IndexForecast>, Failure> {
    let never = Cancel::never();
    let profile = profile(vectors, &never).map_err(|stopped| Failure::new(stopped.to_string()))?;
    let mut facts = SegmentFacts::new(vectors.len().into(), vectors.vector_type());
    facts.profile = Some(&profile);
    if let Some(indexes) = named.iter().find_map(|index| index.to_measure(&facts)) {
        let curves = sample_curves(vectors, SAMPLE_ROWS, indexes, pool, &never)?;
        facts.hardness = Some(Hardness::of(&facts, &curves));
    }
    named.iter().map(|index| index.resolve(&facts).map_err(Failure::new)).collect()
}

/// The data set's name: `sift1m.base.npy` gives `sift1m`.
fn title(args: &Args) -> String {
    let of_file = || stem(&args.base).split(".base").next().unwrap_or_default().to_owned();
    args.name.clone().unwrap_or_else(of_file)
}

/// The name of the queries: `sift1m.held.npy` gives `held`.
fn queries_name(args: &Args) -> String {
    let Some(path) = &args.query else { return "hold-out".to_owned() };
    let stem = stem(path);
    let of_data = stem.strip_prefix(&format!("{}.", title(args)));
    of_data.unwrap_or(&stem).to_owned()
}

fn stem(path: &Path) -> String {
    path.file_stem().unwrap_or_default().to_string_lossy().into_owned()
}

/// The threads and the allocator of this process.
#[derive(Clone, Copy)]
struct Process<'a> {
    build_pool: &'a rayon::ThreadPool,
    search_pool: &'a rayon::ThreadPool,
    held: HeldBytes,
}

/// Measures one index at every effort.
fn measure(
    args: &Args,
    data: &Dataset,
    IndexForecast { params, searches_per_s, .. }: IndexForecast,
    Process { build_pool, search_pool, held }: Process<'_>,
    lines: &mut Vec<Line>,
) -> Result<(), Failure> {
    let before = Resident::now(held)?;
    let (mut segments, mut built) = (Vec::new(), Duration::ZERO);
    for (vectors, allowed) in data.segments(args.segments) {
        let (index, took) = build(args, &vectors, params, build_pool)?;
        built += took;
        let known = allowed.as_ref().and_then(|allowed| index.know(allowed));
        segments.push(Segment { vectors, allowed, known, index });
    }
    let built = Built { segments: &segments, took: built };
    let unit = EffortUnit::of(&params);
    let (passes, batch, apart) = (args.passes, args.batch, args.apart);
    let searched = Searcher { segments: &segments, apart, data, passes, batch };
    for effort in efforts(args, unit) {
        let measured = if args.cold {
            searched.measure_cold(args.k, effort)?
        } else {
            searched.measure(args.k, effort, search_pool)?
        };
        let grown = Resident::now(held)?.since(before);
        let line = line(args, data, built, Run { effort, measured, grown });
        let line = Line { forecast_qps: Some(searches_per_s), ..line };
        if args.json {
            output::json(&line)?;
        }
        lines.push(line);
        if args.until_recall.is_some_and(|enough| measured.recall >= enough) {
            break;
        }
    }
    if args.min_recall.is_empty() {
        return Ok(());
    }
    let known = RecallCurves::measure(&segments[0], &data.taught, build_pool)?;
    for &asked in &args.min_recall {
        #[expect(clippy::cast_possible_truncation, reason = "recalls are asked for as such floats")]
        let asked = asked as f32;
        let plan = known.plan(args.k, asked);
        let (effort, measured) = planned_effort::search(&searched, args.k, plan, search_pool)?;
        let grown = Resident::now(held)?.since(before);
        let line = line(args, data, built, Run { effort, measured, grown });
        let line = Line { min_recall: Some(asked), ..line };
        if args.json {
            output::json(&line)?;
        }
        lines.push(line);
    }
    Ok(())
}

fn efforts(args: &Args, unit: EffortUnit) -> Vec<usize> {
    match unit {
        EffortUnit::Nothing => vec![args.k],
        EffortUnit::Candidates | EffortUnit::Lists(_) if !args.effort.is_empty() => {
            args.effort.clone()
        }
        EffortUnit::Candidates => CANDIDATES.to_vec(),
        EffortUnit::Lists(lists) => {
            LISTS.into_iter().filter(|effort| *effort <= lists as usize).collect()
        }
    }
}

/// The indexes of all segments, and the time of their builds.
#[derive(Clone, Copy)]
struct Built<'a> {
    segments: &'a [Segment],
    took: Duration,
}

/// The searches at one effort.
struct Run {
    effort: usize,
    measured: Measurement,
    grown: Resident,
}

fn line(
    args: &Args,
    data: &Dataset,
    Built { segments, took: built }: Built<'_>,
    Run { effort, measured, grown }: Run,
) -> Line {
    let (params, kind) = (segments[0].index.params(), data.vectors.vector_type());
    let text = params.to_string();
    let (name, parameters) = split_name(&text);
    let unit = EffortUnit::of(&params);
    let is_lists = matches!(unit, EffortUnit::Lists(_));
    let index_bytes = segments.iter().map(|segment| segment.index.bytes()).sum::<usize>();
    let all_bytes = index_bytes + data.vectors.bytes().len();
    Line {
        lib: curve::OURS,
        index: name.to_owned(),
        params: parameters.to_owned(),
        ef: (unit == EffortUnit::Candidates && effort > 0).then_some(effort),
        nprobe: (is_lists && effort > 0).then_some(effort),
        min_recall: None,
        forecast_qps: None,
        recall: rounded(measured.recall, 4),
        bad_answers: measured.bad_answers,
        qps: rounded(measured.qps, 1),
        build_s: rounded(built.as_secs_f64(), 2),
        mem_mb: rounded(megabytes(all_bytes as i64), 1),
        grown_mb: rounded(megabytes(grown.anonymous), 1),
        mapped_mb: rounded(megabytes(grown.mapped), 1),
        distances: rounded(measured.distances, 1),
        expanded: rounded(measured.expanded, 1),
        pages: rounded(measured.pages, 1),
        pages_read: measured.pages_read.map(|pages| rounded(pages, 1)),
        index_bytes,
        bytes_per_row: rounded(index_bytes as f64 / f64::from(data.vectors.len()), 1),
        k: args.k,
        threads: args.threads,
        batch: args.batch,
        element: kind.element().name(),
        metric: kind.metric().name(),
        rows: data.vectors.len(),
        segments: segments.len(),
        passing: data.allowed.as_ref().map(Bitmap::count),
        dim: kind.dim(),
        data: title(args),
        queries: queries_name(args),
    }
}

fn megabytes(bytes: i64) -> f64 {
    bytes as f64 / f64::from(1 << 20)
}

/// Splits `hnsw_rs HNSW m=16` into `hnsw_rs HNSW` and `m=16`.
fn split_name(text: &str) -> (&str, &str) {
    let name_end = text.find('=').and_then(|at| text[..at].rfind(' ')).unwrap_or(text.len());
    (&text[..name_end], text[name_end..].trim_start())
}

fn rounded(number: f64, digits: i32) -> f64 {
    let scale = 10_f64.powi(digits);
    (number * scale).round() / scale
}

/// Builds an index, or loads a saved one.
fn build(
    args: &Args,
    vectors: &Vectors,
    params: IndexParams,
    pool: &rayon::ThreadPool,
) -> Result<(Index, Duration), Failure> {
    // FLAT has nothing to save.
    let is_kept = params != IndexParams::Flat && (args.save.is_some() || args.load.is_some());
    let number = if is_kept { index_files::fingerprint(&params, vectors) } else { 0 };
    if let Some(dir) = args.load.as_ref().filter(|_| is_kept) {
        if let Some(loaded) = index_files::load(dir, number, &params, vectors)? {
            return Ok(loaded);
        }
        output::note(format_args!("{}: {params} is not there and is built", dir.display()));
    }
    let (progress, cancel) = (Progress::default(), Cancel::never());
    let started = SystemClock.now();
    let index = Index::build(&params, vectors, pool, &progress, &cancel)
        .map_err(|error| Failure::new(format!("{params}: {error}")))?;
    let built = SystemClock.now().saturating_duration_since(started);
    if let Some(dir) = args.save.as_ref().filter(|_| is_kept) {
        index_files::save(dir, number, &params, &index, built)?;
        if let Some(saved) = args.cold.then(|| index_files::load(dir, number, &params, vectors)) {
            return saved?.ok_or_else(|| Failure::file(dir, "what was saved is gone"));
        }
    }
    Ok((index, built))
}

fn pool(threads: usize) -> Result<rayon::ThreadPool, Failure> {
    let pool = rayon::ThreadPoolBuilder::new().num_threads(threads).build();
    pool.map_err(|error| Failure::new(format!("cannot start threads: {error}")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_index_is_named_apart_from_its_parameters() {
        let check = |text, expected| assert_eq!(split_name(text), expected);
        check("FLAT", ("FLAT", ""));
        check("HNSW m=16 ef_construction=128", ("HNSW", "m=16 ef_construction=128"));
        check("hnsw_rs HNSW m=16", ("hnsw_rs HNSW", "m=16"));
    }
}
