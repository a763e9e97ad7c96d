//! `vicinal size`.

use serde::Serialize;
use serde_json::json;
use std::path::PathBuf;
use std::sync::Arc;
use vicinal_bench::Sample;
use vicinal_files::Role;
use vicinal_planner::{INDEX_MEMORY_PERCENT, SegmentFacts, Sizing};
use vicinal_server::{measure_machine, memory_limit};
use vicinal_storage::FileDisk;
use vicinal_terminal::failure::Failure;
use vicinal_terminal::flags::{parse_element, parse_metric};
use vicinal_terminal::output::{self, Align, Grid};
use vicinal_types::{ElementType, IndexObjective, IndexSpec, Metric, SystemClock, VectorType};

pub(crate) const EXAMPLES: &str = "\
Examples:
  vicinal size --rows 1000000 --dimension 768
  vicinal size --rows 50M --dimension 1536 --element f16 --memory 128GiB
  vicinal size --rows 10M --sample part-0.parquet --metric cosine --json

It needs no server, and measures this machine for about a second. The figures are for one node with
default settings, ten neighbours and recall 0.95. Scalar columns are not included. Times depend on the
vectors, so they are rough, and better with a sample.";

/// No product of sizes overflows up to here.
const ROWS_MAX: u64 = 1_000_000_000_000;

/// A smaller amount is a unit that was forgotten.
const MEMORY_BYTES_MIN: u64 = 64 << 20;

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// The number of rows, such as 250000, 1,000,000 or 10M [default: those of the sample].
    #[arg(long, value_name = "N", value_parser = parse_rows, required_unless_present = "sample")]
    rows: Option<u64>,

    /// The dimensions of a vector.
    #[arg(
        long,
        alias = "dim",
        value_name = "D",
        required_unless_present = "sample",
        conflicts_with = "sample"
    )]
    dimension: Option<u32>,

    /// A file with such vectors, in any format that `vicinal import` reads.
    #[arg(long, value_name = "FILE")]
    sample: Option<PathBuf>,

    /// The sample's column of vectors, if it has several.
    #[arg(long, value_name = "NAME", requires = "sample")]
    column: Option<String>,

    /// How vectors are compared [default: l2, or hamming for binary ones].
    #[arg(long, value_parser = parse_metric, value_name = "l2|ip|cosine|hamming|jaccard")]
    metric: Option<Metric>,

    /// How the rows are stored [default: f32, or as an import of the sample would].
    #[arg(long, value_parser = parse_element, value_name = "f32|f16|bf16|i8|u8|binary")]
    element: Option<ElementType>,

    /// The node's memory, such as 64GiB [default: this machine's].
    #[arg(long, value_name = "BYTES", value_parser = parse_memory)]
    memory: Option<u64>,

    /// Print JSON.
    #[arg(long)]
    json: bool,
}

/// The forecast for one tier and objective.
#[derive(Serialize)]
struct Line {
    tier: &'static str,
    objective: &'static str,
    #[serde(flatten)]
    sizing: Sizing,
}

pub(crate) fn run(args: &Args) -> Result<(), Failure> {
    let is_binary = args.element == Some(ElementType::Binary);
    let metric = args.metric.unwrap_or(if is_binary { Metric::Hamming } else { Metric::L2 });
    let role = args.column.as_deref().map_or(Role::Rows, Role::Column);
    let spinner = output::spinner("measuring");
    let sample = args.sample.as_ref().map(|path| Sample::read(path, role, args.element, metric));
    let sample = sample.transpose()?;
    let vector = match &sample {
        Some(sample) => sample.vector,
        None => VectorType::new(
            args.dimension.unwrap_or(0),
            args.element.unwrap_or(ElementType::F32),
            metric,
        )?,
    };
    let rows =
        args.rows.or(sample.map(|sample| sample.rows)).expect("one of the flags is required");
    let folder = tempfile::tempdir().map_err(|error| {
        Failure::new(format!("the disk cannot be measured: {error}; set TMPDIR to a folder on it"))
    })?;
    let measured = measure_machine(&FileDisk, folder.path(), Arc::new(SystemClock))?;
    spinner.finish_and_clear();
    let (cores, memory) = (measured.machine.cores, args.memory.unwrap_or_else(memory_limit));
    let (profile, machine) = (sample.as_ref().map(|sample| &sample.profile), &measured.profile);
    let facts = SegmentFacts { profile, machine, cores, ..SegmentFacts::new(rows, vector) };
    let (sizes, raw_bytes) = (lines(&facts, memory), rows * vector.row_bytes() as u64);
    if args.json {
        return output::json(&json!({
            "rows": rows, "dimension": vector.dim(), "raw_bytes": raw_bytes,
            "cores": cores, "memory_limit_bytes": memory, "sizes": sizes,
        }));
    }
    let (count, dim, element) = (output::count(rows), vector.dim(), vector.element());
    let (raw, limit) = (output::bytes(raw_bytes), output::bytes(memory));
    output::line(format_args!(
        "{count} rows of {dim} × {element} are {raw}. With {cores} cores and {limit}:"
    ))?;
    print(&sizes)?;
    advise(&facts, memory)
}

fn lines(facts: &SegmentFacts<'_>, memory: u64) -> Vec<Line> {
    use IndexObjective::{Latency, Memory, Throughput};
    let spec = IndexSpec::default();
    let near = [(Latency, "latency"), (Throughput, "throughput"), (Memory, "memory")];
    let near = near.map(|(objective, name)| {
        let sizing = Sizing::near(facts, &IndexSpec { objective, ..spec }, memory);
        Line { tier: "near", objective: name, sizing }
    });
    let far = || Line { tier: "far", objective: "any", sizing: Sizing::far(facts, &spec, memory) };
    near.into_iter().chain((facts.vector.element() != ElementType::Binary).then(far)).collect()
}

/// Prints a column for each line, which fits a narrow terminal.
fn print(lines: &[Line]) -> Result<(), Failure> {
    let objectives = lines.iter().map(|line| (line.objective, Align::Right));
    let mut grid =
        Grid::new(&[("objective", Align::Left)].into_iter().chain(objectives).collect::<Vec<_>>());
    let mut row = |name: &str, cell: &dyn Fn(&Line) -> String| {
        grid.row([name.to_owned()].into_iter().chain(lines.iter().map(cell)));
    };
    row("tier", &|of| of.tier.to_owned());
    row("index", &|of| short_name(&of.sizing.index));
    row("segments", &|of| output::count(of.sizing.segments));
    row("index size", &|of| output::bytes(of.sizing.index_bytes));
    row("memory", &|of| output::bytes(of.sizing.memory_bytes));
    row("peak", &|of| output::bytes(of.sizing.peak_bytes));
    row("disk", &|of| output::bytes(of.sizing.disk_bytes));
    row("store", &|of| output::bytes(of.sizing.store_bytes));
    row("build, s", &|of| output::count(of.sizing.build_s));
    row("searches/s", &|of| output::count(of.sizing.searches_per_s));
    grid.print()?;
    output::line(
        "`memory` includes as many rows as fit. For the tier `far`, add the size of its caches.",
    )
}

/// The kind of an index, and its codes.
fn short_name(index: &str) -> String {
    let mut words = index.split([' ', '(', ')', ',']);
    let kind = words.next().into_iter();
    kind.chain(words.find_map(|word| word.strip_prefix("codes="))).collect::<Vec<_>>().join(" ")
}

/// Says how much memory the usual index needs, if there is less.
fn advise(facts: &SegmentFacts<'_>, memory: u64) -> Result<(), Failure> {
    let usual = Sizing::near(facts, &IndexSpec::default(), u64::MAX);
    let needed = usual.index_bytes / INDEX_MEMORY_PERCENT * 100;
    if needed <= memory {
        return Ok(());
    }
    let (name, nodes) = (short_name(&usual.index), output::count(needed.div_ceil(memory)));
    output::line(format_args!(
        "Memory is short. {name} needs {}, or {nodes} such nodes.",
        output::bytes(needed)
    ))
}

fn parse_rows(text: &str) -> Result<u64, &'static str> {
    let rows = amount(text, &[("", 1.0), ("k", 1e3), ("m", 1e6), ("b", 1e9), ("g", 1e9)]);
    rows.filter(|rows| (1..=ROWS_MAX).contains(rows))
        .ok_or("write 1 to 1000B rows, such as 250000 or 2.5M")
}

fn parse_memory(text: &str) -> Result<u64, &'static str> {
    let [m, g, t] = [2, 3, 4].map(|power| 1_024_f64.powi(power));
    let binary = [
        ("m", m),
        ("g", g),
        ("t", t),
        ("mi", m),
        ("gi", g),
        ("ti", t),
        ("mib", m),
        ("gib", g),
        ("tib", t),
    ];
    let bytes = amount(text, &[("", 1.0), ("mb", 1e6), ("gb", 1e9), ("tb", 1e12)])
        .or(amount(text, &binary));
    bytes
        .filter(|bytes| *bytes >= MEMORY_BYTES_MIN)
        .ok_or("write at least 64MiB, such as 512MB or 1.5GiB")
}

/// A number with one of these units. Separators must stand between groups of three digits, so that
/// neither 1,5M nor 1.000 is misread.
#[expect(
    clippy::cast_possible_truncation,
    clippy::cast_sign_loss,
    reason = "callers check the range"
)]
fn amount(text: &str, units: &[(&str, f64)]) -> Option<u64> {
    let text = text.trim().to_ascii_lowercase();
    let (number, unit) = text.split_at(text.trim_end_matches(char::is_alphabetic).len());
    let (_, times) = units.iter().find(|(name, _)| *name == unit)?;
    let is_whole = unit.is_empty() && !number.contains('e');
    let groups: Vec<_> =
        number.trim().split(|of| ",_' ".contains(of) || is_whole && of == '.').collect();
    let number: f64 = groups.concat().parse().ok()?;
    groups[1..].iter().all(|group| group.len() == 3).then_some((number * times).round() as u64)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn amounts_are_read_as_people_write_them() {
        for text in [
            "2500000",
            "2,500,000",
            "2.500.000",
            "2_500_000",
            "2 500 000",
            "2.5M",
            " 2500 k",
            "2.5e6",
        ] {
            assert_eq!(parse_rows(text), Ok(2_500_000), "{text}");
        }
        for text in ["", "0", "-5", "2,5M", "2.5", "many", "inf", "1e30", "5 µ"] {
            assert!(parse_rows(text).is_err(), "{text}");
        }
        let memory = ["1.5GiB", "2 gb", "4Gi", "64"].map(|text| parse_memory(text).ok());
        assert_eq!(memory, [Some(3 << 29), Some(2_000_000_000), Some(4 << 30), None]);
    }
}
