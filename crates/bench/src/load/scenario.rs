//! `vicinal bench load --scenario`: many users with a mix of searches and writes.
//!
//! A user is no task, only a share of the rate and a connection. One thread starts each request
//! when it is due, whether or not earlier ones have their answers.

mod books;
mod file;
mod mix;
mod report;
mod writes;

use super::{Args, allow_connections, code_name, without_retries};
use crate::interrupt::Interrupt;
use crate::nodes::Nodes;
use books::{Books, Point};
use file::Scenario;
use mix::Mix;
use report::Report;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::Semaphore;
use vicinal_client::Code;
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output;
use vicinal_types::{Clock as _, SystemClock};

/// Requests that wait for their answers. It bounds the memory while a server hangs.
const IN_FLIGHT_MAX: u32 = 65_536;

/// The error of a request that found no place in flight, or whose time was over before its turn.
const NOT_SENT: &str = "NotSent";

/// The points of a timeline: one a second, within these bounds.
const POINTS_MIN: u32 = 8;
const POINTS_MAX: u32 = 60;

/// The longest time for which the pacer does not look for Ctrl-C.
const PAUSE_MAX: Duration = Duration::from_millis(100);

/// What the pacer, the requests and the timeline share.
struct Run {
    scenario: Scenario,
    mix: Arc<Mix>,
    books: Books,
    in_flight: Arc<Semaphore>,
    interrupt: Interrupt,
    started: Instant,
}

pub(super) async fn run(args: &Args, path: &Path) -> Result<(), Failure> {
    let mut scenario = Scenario::read(path)?;
    if let Some(seconds) = args.seconds {
        scenario.duration = Duration::from_secs_f64(seconds);
    }
    let connection = &args.target.connection;
    let nodes = Nodes::new(connection)?;
    let addresses = u32::try_from(nodes.addresses().len()).unwrap_or(u32::MAX);
    let each = scenario.connections.unwrap_or(scenario.users).div_ceil(addresses);
    allow_connections(connection, each, "`connections` in the scenario")?;
    let builder = without_retries(connection)?.connections(each as usize);
    let client = builder.connect(&connection.address).await?;
    // Preparing and cleaning up are not measured, so they may retry.
    let patient = args.target.connect().await?;
    // The server hears the deadline. The client does not give up by itself, see `Run::send`.
    let loaded = client.with_timeout(None).with_write_timeout(scenario.timeout);
    let loaded = loaded.collection(&args.target.collection);
    let mix = Arc::new(Mix::new(args, &scenario, &patient.describe().await?, loaded)?);

    let interrupt = Interrupt::listen()?;
    let keeps_rows = scenario.keep_rows;
    let outcome = async {
        mix.prepare(&patient, &interrupt).await?;
        let report = measure(scenario, Arc::clone(&mix), nodes, interrupt).await?;
        let printed = if args.json { output::json(&report) } else { report.print() };
        report.verdict().and(printed)
    };
    let outcome = outcome.await;
    let cleaned = if keeps_rows { Ok(()) } else { mix.clean_up(&patient).await };
    if let (Err(Failure::Message(_)), Err(left)) = (&outcome, &cleaned) {
        output::note(left);
        return outcome;
    }
    cleaned.and(outcome)
}

async fn measure(
    scenario: Scenario,
    mix: Arc<Mix>,
    mut nodes: Nodes,
    interrupt: Interrupt,
) -> Result<Report, Failure> {
    let seconds = u32::try_from(scenario.duration.as_secs()).unwrap_or(u32::MAX);
    let points = seconds.clamp(POINTS_MIN, POINTS_MAX);
    let mut before = nodes.sample().await;
    let run = Arc::new(Run {
        books: Books::new(mix.names()),
        scenario,
        mix,
        in_flight: Arc::new(Semaphore::new(IN_FLIGHT_MAX as usize)),
        interrupt,
        started: SystemClock.now(),
    });
    let (paced, ending) = (Arc::clone(&run), Arc::clone(&run));
    let pacer = tokio::task::spawn_blocking(move || paced.pace());
    let mut end = tokio::spawn(async move {
        let paced = pacer.await;
        drop(ending.in_flight.acquire_many(IN_FLIGHT_MAX).await);
        paced
    });
    let mut timeline: Vec<Point> = Vec::new();
    for number in 1..=points {
        let due = run.started + run.scenario.duration * number / points;
        // The last point waits for the last answer.
        let ended = if number < points {
            tokio::time::timeout_at(due.into(), &mut end).await.ok()
        } else {
            Some((&mut end).await)
        };
        let since = timeline.last().map_or(0.0, |point| point.at_s);
        let (at_s, interval) = (run.elapsed().as_secs_f64(), run.books.take_interval());
        let now = nodes.sample().await;
        let point = Point::new(since..at_s, &interval, before.iter().zip(&now));
        output::note(point.progress(run.scenario.duration));
        timeline.push(point);
        before = now;
        if let Some(ended) = ended {
            ended.flatten().map_err(|error| Failure::new(format!("pacing stopped: {error}")))?;
            break;
        }
    }
    let report = Report::new(&run.scenario, &run.books, timeline, nodes.addresses())?;
    Ok(Report { interrupted: run.interrupt.has_come(), ..report })
}

impl Run {
    fn elapsed(&self) -> Duration {
        SystemClock.now().saturating_duration_since(self.started)
    }

    /// Starts each request at its time. It needs a thread of its own, because the runtime's timer is
    /// only accurate to a millisecond, and that error would count as latency.
    fn pace(self: Arc<Self>) {
        let Scenario { users, rate, duration, timeout, .. } = self.scenario;
        let per_second = f64::from(users) * rate;
        for number in 0_u64.. {
            let due =
                Duration::from_secs_f64((number as f64 / per_second).min(duration.as_secs_f64()));
            while let Some(wait) = due.checked_sub(self.elapsed())
                && !self.interrupt.has_come()
            {
                std::thread::park_timeout(wait.min(PAUSE_MAX));
            }
            if due + Duration::from_nanos(1) >= duration || self.interrupt.has_come() {
                return;
            }
            let operation = self.mix.choose(number);
            let place = Arc::clone(&self.in_flight).try_acquire_owned();
            let Some(place) = place.ok().filter(|_| self.elapsed() < due + timeout) else {
                let reason =
                    || "the benchmark cannot keep up, or too many requests wait".to_owned();
                self.books.failed(operation, NOT_SENT.to_owned(), reason);
                continue;
            };
            let run = Arc::clone(&self);
            tokio::spawn(async move {
                run.send(operation, number, due).await;
                drop(place);
            });
        }
    }

    async fn send(&self, operation: usize, number: u64, due: Duration) {
        let deadline = self.started + due + self.scenario.timeout;
        let mut sent = Box::pin(Arc::clone(&self.mix).send(operation, number));
        let answer = tokio::time::timeout_at(deadline.into(), &mut sent).await;
        let latency = self.elapsed().saturating_sub(due);
        if answer.is_err() {
            self.mix.follow(operation, sent);
        }
        match answer {
            Ok(Ok(())) if latency <= self.scenario.timeout => {
                self.books.answered(operation, latency)
            }
            Ok(Err(error)) => {
                self.books.failed(operation, code_name(error.code().into()), || error.to_string());
            }
            Ok(Ok(())) | Err(_) => {
                let reason = || format!("no answer within {:?}", self.scenario.timeout);
                self.books.failed(operation, code_name(Code::DeadlineExceeded.into()), reason);
            }
        }
    }
}
