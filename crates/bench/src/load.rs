//! `vicinal bench load`: a server under load.

mod filters;
mod idle;
mod observers;
mod outcome;
mod pacing;
mod queries;
mod scenario;

use crate::latency::{Latencies, Percentiles};
use idle::Idle;
pub(super) use idle::allow_connections;
use observers::Observers;
use outcome::Outcome;
pub(super) use outcome::Tally;
pub(super) use pacing::Pacing;
pub(super) use queries::Queries;
use serde::Serialize;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use tokio::task::JoinSet;
use vicinal_client::proto::ReadOptions;
use vicinal_client::{ClientBuilder, Code, Collection, Effort, Filter, Retry};
use vicinal_files::{Matrix, Role, VectorFile};
use vicinal_planner::{BadAnswers, Recalls};
use vicinal_terminal::connection::{Connection, Target, block_on};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::flags::{EffortArgs, ReplicaArgs};
use vicinal_terminal::output;
use vicinal_types::{Clock as _, SystemClock};

pub(crate) const EXAMPLES: &str = "\
Examples:
  vicinal bench load -c sift --query query.npy --truth truth.npy --k 10 --effort 64 --clients 8 --seconds 10
  vicinal bench load -c sift --query query.npy --truth truth.npy --min-recall 0.95 --rate 5000 --json
  vicinal bench load --address 127.0.0.1:7878 -c words --query query.npy --clients 1
  vicinal bench load -c docs --query query.npy --filter 'tenant = {t}' --values tenants.jsonl --columns title
  vicinal bench load -c sift --query query.npy --clients 64 --idle 10000
  vicinal bench load --address a:7878,b:7878,c:7878 -c sift --query query.npy --consistency bounded
  vicinal bench load -c sift --scenario users-100.yaml

Without --rate, each client sends its next query when it has the answer (closed loop). With
--rate, queries are due at a fixed rate (open loop). Latency then counts from the moment a
query is due, even if it is sent later.

A scenario is a YAML file like this one. The exit code is 1 if too few requests succeed.

  users: 100
  rate: 10              # requests a second, for each user
  duration: 10min
  success_percent: 99.9
  mix:
    - search: {weight: 9, k: 10}
    - replace: {weight: 1, ids: 10000}";

/// How long a load lasts by default.
const SECONDS: f64 = 10.0;

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    #[command(flatten)]
    target: Target,

    /// The file of queries, in any format that `vicinal import` reads. A scenario makes its own
    /// vectors without it.
    #[arg(long, value_name = "FILE", required_unless_present = "scenario")]
    query: Option<PathBuf>,

    /// A YAML file with users, their rate, and a mix of searches and writes.
    #[arg(long, value_name = "FILE", conflicts_with_all = [
        "truth", "k", "filter", "values", "columns", "effort", "min_recall", "exact", "clients", "idle", "rate",
    ])]
    scenario: Option<PathBuf>,

    /// The true neighbours of each query, as ids, in a file. Without it there is no recall.
    #[arg(long, value_name = "FILE")]
    truth: Option<PathBuf>,

    /// Number of rows to find per query.
    #[arg(long, short, default_value_t = 10)]
    k: u32,

    /// Search only the rows that pass this filter.
    #[arg(long, value_name = "TEXT")]
    filter: Option<String>,

    /// Values for the filter's parameters, a JSON object on each line. Each request takes the next
    /// line. The truth is for the first pass over the queries; -1 stands for no row.
    #[arg(long, value_name = "FILE", requires = "filter")]
    values: Option<PathBuf>,

    /// The columns to return with each hit.
    #[arg(long, value_name = "NAMES", value_delimiter = ',')]
    columns: Vec<String>,

    #[command(flatten)]
    how: EffortArgs,

    #[command(flatten)]
    replicas: ReplicaArgs,

    /// The vector column, if there are several.
    #[arg(long, default_value = "", hide_default_value = true, value_name = "NAME")]
    vector_column: String,

    /// Number of clients, each with its own connection.
    #[arg(long, default_value_t = 8, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=4_096))]
    clients: u32,

    /// Number of extra idle connections to hold open.
    #[arg(long, default_value_t = 0, value_name = "N", value_parser = clap::value_parser!(u32).range(..=65_536))]
    idle: u32,

    /// Queries per second. If omitted, clients send as fast as they can.
    #[arg(long, value_name = "QPS", value_parser = clap::value_parser!(u32).range(1..))]
    rate: Option<u32>,

    /// How long the load lasts. Default: 10, or the scenario's duration.
    #[arg(long, value_name = "S")]
    seconds: Option<f64>,

    /// Print JSON.
    #[arg(long)]
    json: bool,
}

/// The results of a run.
#[derive(Clone, Debug, Serialize)]
struct Report {
    qps: f64,
    success_rate: f64,
    #[serde(flatten)]
    latency: Percentiles,
    recall: Option<f64>,
    bad_answers: Option<BadAnswers>,
    errors: BTreeMap<String, u64>,
    server_cpu_us_per_query: f64,
    /// In a cluster, how many answers each node had a part in.
    answered_by: BTreeMap<u64, u64>,
    queries: u64,
    seconds: f64,
    clients: u32,
    /// Idle connections opened, and how many were still open at the end.
    idle: u32,
    idle_held: u64,
    rate: Option<u32>,
    k: u32,
    effort: String,
}

/// State shared by all clients.
pub(super) struct Load {
    pub(super) queries: Arc<Queries>,
    pub(super) pacing: Pacing,
    pub(super) k: u32,
    pub(super) effort: Option<Effort>,
    pub(super) vector_column: String,
    /// Requests take them in turn. Empty for no filter.
    pub(super) filters: Vec<Filter>,
    pub(super) columns: Vec<String>,
    pub(super) options: ReadOptions,
}

pub(crate) fn run(args: &Args) -> Result<(), Failure> {
    if args.seconds.is_some_and(|seconds| !(seconds > 0.0 && seconds <= 86_400.0)) {
        return Err(Failure::new("--seconds is above 0 and at most a day"));
    }
    if let Some(path) = &args.scenario {
        return block_on(scenario::run(args, path));
    }
    let query = args.query.as_deref().expect("clap asks for it without a scenario");
    block_on(async {
        let report = measure(args, query).await?;
        if args.json { output::json(&report) } else { print(&report) }
    })
}

async fn measure(args: &Args, query: &Path) -> Result<Report, Failure> {
    let observers = Observers::connect(&args.target.connection).await?;
    let described = observers.first().collection(&args.target.collection).describe().await?;
    let spec = described.spec.unwrap_or_default();
    let queries = Queries::read(query, &spec, &args.vector_column)?;
    let read = |path| VectorFile::open(path, Role::Neighbors, None)?.read_integers();
    let truth = args.truth.as_deref().map(read).transpose()?;
    if let (Some(truth), Some(path)) = (&truth, &args.truth) {
        queries.check_truth(path, truth, args.k)?;
    }
    let filters = filters::read(args.filter.as_deref(), args.values.as_deref())?;
    let idle = Idle::open(&args.target, args.idle, args.clients).await?;
    let clients = connect(&args.target, args.clients).await?;
    warm_up(args, &clients, &queries, filters.last()).await?;

    let cpu_before = observers.cpu_times().await?;
    let started = SystemClock.now();
    let lasts = Duration::from_secs_f64(args.seconds.unwrap_or(SECONDS));
    let pacing = Pacing::start(started, lasts, args.rate);
    let pacer = pacing.pacer();
    let load = Load {
        queries: Arc::new(queries),
        pacing,
        k: args.k,
        effort: args.how.effort(),
        vector_column: args.vector_column.clone(),
        filters,
        columns: args.columns.clone(),
        options: args.replicas.options(),
    };
    let mut tally = Tally::new(load.queries.len());
    drive(&clients, load, &mut tally).await?;
    let elapsed = SystemClock.now().saturating_duration_since(started);
    if let Some(pacer) = pacer {
        pacer.await.map_err(|error| Failure::new(format!("pacing stopped: {error}")))?;
    }
    let cpu_us = observers.cpu_us_since(&cpu_before).await?;
    let idle_held = idle.held(observers.first(), args.clients).await?;
    if tally.cached() > 0 {
        let answers = tally.cached();
        return Err(Failure::new(format!(
            "{answers} answers came from a cache although none may; nothing was measured"
        )));
    }
    Ok(Report { idle_held, ..report(args, &tally, truth.as_ref(), elapsed, cpu_us) })
}

/// Runs all clients against the server until the load ends.
pub(super) async fn drive(
    clients: &[Collection],
    load: Load,
    tally: &mut Tally,
) -> Result<(), Failure> {
    let load = Arc::new(load);
    let mut running = JoinSet::new();
    for client in clients {
        running.spawn(send_until_the_end(client.clone(), Arc::clone(&load)));
    }
    while let Some(outcome) = running.join_next().await {
        tally.add(outcome.map_err(|error| Failure::new(format!("a client stopped: {error}")))?)?;
    }
    Ok(())
}

/// Connects `count` clients, each with its own connection.
pub(super) async fn connect(target: &Target, count: u32) -> Result<Vec<Collection>, Failure> {
    let connection = &target.connection;
    let mut clients = Vec::new();
    for _ in 0..count {
        let client = without_retries(connection)?.connect(&connection.address).await?;
        clients.push(client.collection(&target.collection));
    }
    Ok(clients)
}

/// Retries would hide failures that should be counted. In a cluster, a request may still pass over a
/// dead node.
fn without_retries(connection: &Connection) -> Result<ClientBuilder, Failure> {
    let retry = Retry { retries: connection.address.contains(',').into(), ..Retry::NEVER };
    Ok(connection.builder()?.retry(retry))
}

/// Sends one query per client before timing starts, because a connection's first query also pays
/// for the handshake. This also catches invalid requests.
async fn warm_up(
    args: &Args,
    clients: &[Collection],
    queries: &Queries,
    filter: Option<&Filter>,
) -> Result<(), Failure> {
    for client in clients {
        let mut search = client
            .search(queries.vector(0))
            .vector_column(&args.vector_column)
            .columns(&args.columns);
        if let Some(filter) = filter {
            search = search.filter(filter.clone());
        }
        search.k(args.k).effort(args.how.effort()).options(args.replicas.options()).send().await?;
    }
    Ok(())
}

/// Runs one client, sending queries until the time is up.
async fn send_until_the_end(client: Collection, load: Arc<Load>) -> Outcome {
    let mut outcome = Outcome::new();
    while let Some((number, due)) = load.pacing.next().await {
        let query = load.queries.number(number);
        let mut search = client.search(load.queries.vector(query)).k(load.k).effort(load.effort);
        let turn = usize::try_from(number).unwrap_or_default();
        if let Some(at) = turn.checked_rem(load.filters.len()) {
            search = search.filter(load.filters[at].clone());
        }
        search = search.columns(&load.columns);
        // Later passes pair a query with other values than its truth is for.
        let judged = (load.filters.len() < 2 || turn == query).then_some(query);
        let answer =
            search.vector_column(&load.vector_column).options(load.options.clone()).send().await;
        let latency = SystemClock.now().saturating_duration_since(due);
        match answer {
            Ok(found) => outcome.answered(judged, latency, found),
            Err(error) => outcome.failed(error.code()),
        }
    }
    outcome
}

fn report(
    args: &Args,
    tally: &Tally,
    truth: Option<&Matrix<i32>>,
    elapsed: Duration,
    cpu_us: u64,
) -> Report {
    let (answered, asked) = (tally.answered() as f64, tally.asked() as f64);
    let errors = tally.errors().iter().map(|(code, count)| (code_name(*code), *count));
    let recalls = truth.map(|truth| tally.recalls(truth, args.k as usize));
    Report {
        qps: answered / elapsed.as_secs_f64(),
        success_rate: answered / asked.max(1.0),
        latency: tally.percentiles(),
        recall: recalls.as_ref().map(Recalls::mean),
        bad_answers: recalls.as_ref().map(Recalls::bad_answers),
        errors: errors.collect(),
        server_cpu_us_per_query: cpu_us as f64 / asked.max(1.0),
        answered_by: tally.answered_by().clone(),
        queries: tally.asked(),
        seconds: elapsed.as_secs_f64(),
        clients: args.clients,
        idle: args.idle,
        idle_held: 0,
        rate: args.rate,
        k: args.k,
        effort: match args.how.effort() {
            Some(Effort::Exact) => "exact".to_owned(),
            Some(Effort::Candidates(effort)) => effort.to_string(),
            Some(Effort::MinRecall(recall)) => format!("min_recall {recall}"),
            None => "as declared".to_owned(),
        },
    }
}

/// The code as the gRPC documentation writes it.
fn code_name(code: i32) -> String {
    format!("{:?}", Code::from_i32(code))
}

fn print(report: &Report) -> Result<(), Failure> {
    let Report { qps, success_rate, queries, seconds, clients, effort, k, .. } = report;
    let pace = match report.rate {
        Some(rate) => format!("due at {rate}/s"),
        None => "in a closed loop".to_owned(),
    };
    output::line(format_args!(
        "{queries} queries in {seconds:.1} s, {clients} clients {pace}, k {k}, effort {effort}"
    ))?;
    output::line(format_args!("qps {qps:.0}  success_rate {success_rate:.4}"))?;
    let Percentiles { min_us, mean_us, p50_us, p90_us, p95_us, p99_us, p999_us, max_us } =
        report.latency;
    output::line(format_args!(
        "min_us {min_us:.0}  mean_us {mean_us:.0}  p50_us {p50_us:.0}  p90_us {p90_us:.0}  p95_us {p95_us:.0}  p99_us {p99_us:.0}  p999_us {p999_us:.0}  max_us {max_us:.0}"
    ))?;
    if let Some(recall) = report.recall
        && let Some(BadAnswers { below_0_8, below_0_5 }) = report.bad_answers
    {
        output::line(format_args!(
            "recall {recall:.4}  below_0_8 {below_0_8:.4}  below_0_5 {below_0_5:.4}"
        ))?;
    }
    output::line(format_args!("server_cpu_us_per_query {:.0}", report.server_cpu_us_per_query))?;
    for (node, count) in &report.answered_by {
        let percent = 100.0 * *count as f64 / *queries as f64;
        output::line(format_args!("node {node} answered {count} ({percent:.1} %)"))?;
    }
    if report.idle > 0 {
        let Report { idle, idle_held, .. } = report;
        output::line(format_args!("idle connections {idle}, still open {idle_held}"))?;
    }
    for (code, count) in &report.errors {
        output::line(format_args!("errors {code} {count}"))?;
    }
    Ok(())
}
