//! `vicinal profile`.

mod flame;
mod functions;
mod tasks;

use functions::Measure;
use serde_json::{Value, json};
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::time::Duration;
use vicinal_client::Client;
use vicinal_client::proto::{
    ProfileKind, ProfileRequest, ProfileResponse, ProfileSummary, SampledProfile,
};
use vicinal_terminal::connection::{Connection, block_on};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output::{self, Align, Grid};

/// Examples for the help.
pub const EXAMPLES: &str = "\
Examples:
  vicinal profile                                 the functions that take the CPU, over 30 s
  vicinal profile cpu --seconds 10 --svg cpu.svg  with a flame graph
  vicinal profile heap --pprof heap.pb.gz         what is allocated in 30 s and stays in use
  vicinal profile tasks --node 2                  requests in flight, jobs, queues and threads
  vicinal profile list                            what profiles.continuous has kept
  vicinal profile show 17 --svg night.svg         one of those

It needs admin on *. A node takes one profile at a time. Ctrl-C ends it without a result.";

const SECONDS_DEFAULT: u32 = 30;

const TOP_DEFAULT: usize = 20;

/// The arguments of `vicinal profile`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// What to look at.
    #[arg(value_enum, default_value = "cpu")]
    what: What,

    /// The profile to show, by its number in the list.
    #[arg(required_if_eq("what", "show"))]
    id: Option<u64>,

    /// How long to sample, at most 600 [default: 30].
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    seconds: Option<u32>,

    /// The node of a cluster, by its number [default: the one at the address].
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    node: Option<u64>,

    /// How many functions to print [default: 20].
    #[arg(long, value_name = "N")]
    top: Option<usize>,

    /// Write a flame graph to this file.
    #[arg(long, value_name = "FILE")]
    svg: Option<PathBuf>,

    /// Write the profile to this file, for `go tool pprof`.
    #[arg(long, value_name = "FILE")]
    pprof: Option<PathBuf>,

    /// Print JSON.
    #[arg(long)]
    json: bool,

    #[command(flatten)]
    connection: Connection,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
enum What {
    /// Where threads spend CPU time.
    Cpu,
    /// What is allocated during the profile, and still in use at its end.
    Heap,
    /// Requests in flight, jobs, queues and threads.
    Tasks,
    /// The profiles that `profiles.continuous` has kept.
    List,
    /// One of the kept profiles.
    Show,
}

/// Runs the command.
pub fn run(args: &Args) -> Result<(), Failure> {
    args.check()?;
    let response = block_on(async { ask(&args.connection.connect().await?, args).await })?;
    let node = response.node_id;
    let empty = || Failure::new(format!("the answer of node {node} is empty"));
    match args.what {
        What::Cpu | What::Heap | What::Show => {
            report(args, node, &response.profile.ok_or_else(empty)?)
        }
        What::Tasks => tasks::print(node, &response.tasks.ok_or_else(empty)?, args.json.into()),
        What::List if args.json => {
            let kept: Value = response.kept.iter().map(summary_json).collect();
            output::json(&json!({ "node_id": node, "kept": kept }))
        }
        What::List => print_list(node, &response.kept),
    }
}

impl Args {
    fn samples(&self) -> bool {
        matches!(self.what, What::Cpu | What::Heap)
    }

    /// Finds mistakes before the wait, not after it.
    fn check(&self) -> Result<(), Failure> {
        if self.id.is_some() && self.what != What::Show {
            return Err(Failure::new("only `show` takes a number; for a time, write --seconds"));
        }
        if self.seconds.is_some() && !self.samples() {
            return Err(Failure::new("--seconds is only for `cpu` and `heap`"));
        }
        let wants_stacks = self.svg.is_some() || self.pprof.is_some() || self.top.is_some();
        if wants_stacks && matches!(self.what, What::Tasks | What::List) {
            return Err(Failure::new("--top, --svg and --pprof are for `cpu`, `heap` and `show`"));
        }
        if self.svg.is_some() && self.svg == self.pprof {
            return Err(Failure::new("--svg and --pprof name the same file"));
        }
        self.svg.iter().chain(&self.pprof).try_for_each(|path| check_writable(path))
    }
}

async fn ask(client: &Client, args: &Args) -> Result<ProfileResponse, Failure> {
    let mut request = ProfileRequest::default();
    request.set_kind(match args.what {
        What::Cpu => ProfileKind::Cpu,
        What::Heap => ProfileKind::Heap,
        What::Tasks => ProfileKind::Tasks,
        What::List => ProfileKind::List,
        What::Show => ProfileKind::Kept,
    });
    request.node_id = args.node.unwrap_or(0);
    request.kept_id = args.id.unwrap_or(0);
    if !args.samples() {
        return Ok(client.profile(request).await?);
    }
    request.seconds = args.seconds.unwrap_or(SECONDS_DEFAULT);
    let bar = output::bar(request.seconds.into(), "sampling");
    let style = indicatif::ProgressStyle::with_template("sampling {wide_bar} {pos} of {len} s");
    bar.set_style(style.expect("the template has only known keys"));
    let mut answer = std::pin::pin!(client.profile(request));
    let response = loop {
        match tokio::time::timeout(Duration::from_secs(1), &mut answer).await {
            Ok(response) => break response,
            Err(_) if Some(bar.position()) < bar.length() => bar.inc(1),
            Err(_) => {}
        }
    };
    bar.finish_and_clear();
    Ok(response?)
}

/// Writes the files, and prints the top functions.
fn report(args: &Args, node: u64, profile: &SampledProfile) -> Result<(), Failure> {
    let summary = profile.summary.unwrap_or_default();
    let (measure, title) = (Measure::of(&summary), title(node, &summary));
    let stacks = functions::stacks(profile)?;
    if let Some(path) = &args.pprof {
        write(path, &profile.pprof)?;
    }
    if let Some(path) = &args.svg {
        write(path, flame::svg(&title, &stacks, measure).as_bytes())?;
    }
    let mut top = functions::ranked(&stacks, measure);
    top.truncate(args.top.unwrap_or(TOP_DEFAULT));
    if args.json {
        let mut all = summary_json(&summary);
        all["node_id"] = node.into();
        all["functions"] = top.iter().map(functions::Function::json).collect();
        all["stacks"] = stacks.iter().map(functions::Stack::json).collect();
        return output::json(&all);
    }
    output::line(title)?;
    match (summary.total, measure) {
        (0, Measure::Micros) => output::line("No sample was taken: the node was idle."),
        (0, Measure::Bytes) => output::line("No sample is left: the heap has hardly grown."),
        _ => functions::print(&top, summary.total, measure),
    }
}

fn title(node: u64, summary: &ProfileSummary) -> String {
    let measure = Measure::of(summary);
    let (total, seconds) = (measure.text(summary.total), summary.duration_us / 1_000_000);
    let what = match measure {
        Measure::Micros => format!("{total} of CPU time in {seconds} s"),
        Measure::Bytes if seconds == 0 => format!("{total} of heap in use"),
        Measure::Bytes => format!("{total} allocated in {seconds} s and still in use"),
    };
    format!("node {node} at {}: {what}", ended(summary))
}

fn ended(summary: &ProfileSummary) -> String {
    let micros = i64::try_from(summary.ended_us - summary.ended_us % 1_000_000).ok();
    micros.and_then(vicinal_filter::print_timestamp).unwrap_or_else(|| "?".to_owned())
}

fn summary_json(summary: &ProfileSummary) -> Value {
    let measure = Measure::of(summary);
    json!({
        "id": (summary.id > 0).then_some(summary.id), "kind": measure.kind(),
        "ended": ended(summary), "duration_us": summary.duration_us, "unit": measure.unit(),
        "total": summary.total,
    })
}

fn print_list(node: u64, kept: &[ProfileSummary]) -> Result<(), Failure> {
    if kept.is_empty() {
        return output::line(format!("Node {node} has not finished its first profile yet."));
    }
    let (left, right) = (Align::Left, Align::Right);
    let mut grid = Grid::new(&[("id", right), ("ended", left), ("kind", left), ("total", right)]);
    for summary in kept {
        let measure = Measure::of(summary);
        let (kind, total) = (measure.kind().to_owned(), measure.text(summary.total));
        grid.row([summary.id.to_string(), ended(summary), kind, total]);
    }
    grid.print()
}

/// Checks that a file can be written, and leaves none behind.
fn check_writable(path: &Path) -> Result<(), Failure> {
    let folder = path.parent().filter(|folder| !folder.as_os_str().is_empty());
    let opened = if path.exists() {
        std::fs::OpenOptions::new().write(true).open(path)
    } else {
        tempfile::tempfile_in(folder.unwrap_or(Path::new(".")))
    };
    opened.map(drop).map_err(|error| Failure::file(path, error))
}

fn write(path: &Path, bytes: &[u8]) -> Result<(), Failure> {
    let file = std::fs::OpenOptions::new().write(true).create(true).truncate(true).open(path);
    file.and_then(|mut file| file.write_all(bytes)).map_err(|error| Failure::file(path, error))?;
    output::note(format!("wrote {}", path.display()));
    Ok(())
}
