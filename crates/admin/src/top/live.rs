//! The live screen: the tables, the last minutes as curves, and the largest collections.

use super::keyboard;
use super::tables::{self, View, main_call, per_second, sum};
use crate::watching::{method, time};
use std::cell::RefCell;
use std::io::Write as _;
use std::time::Duration;
use tokio::signal::unix::{SignalKind, signal};
use vicinal_client::proto::{CollectionStats, Window, WindowsRequest, WindowsResponse};
use vicinal_client::{Client, Error};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output;

/// The time between two looks.
const PAUSE: Duration = Duration::from_secs(1);

/// The curves have a letter for each step.
const HISTORY_S: u32 = 240;
const STEP_S: u32 = 5;

/// Heads, gaps, curves, the nodes' sum, the caches and the last line.
const FIXED_LINES: usize = 15;

/// Redraws the screen until `q` or a signal comes.
pub(super) async fn watch(
    client: &Client,
    request: WindowsRequest,
    view: View,
) -> Result<(), Failure> {
    // These signals would leave the terminal without its echo.
    let mut interrupt = signal(SignalKind::interrupt()).map_err(Failure::new)?;
    let mut terminate = signal(SignalKind::terminate()).map_err(Failure::new)?;
    let collections = RefCell::new(Ok(Vec::new()));
    tokio::select! {
        outcome = keep_drawing(client, request, view, &collections) => outcome?,
        () = keep_listing(client, &collections) => {}
        () = keyboard::quit() => {}
        _ = interrupt.recv() => {}
        _ = terminate.recv() => {}
    }
    output::line("")
}

/// The cells of each collection, or why they are not known.
type Listing = Result<Vec<Vec<String>>, Error>;

/// A cluster asks every shard for this, so the screen does not wait for it, and a slow list is rare.
async fn keep_listing(client: &Client, collections: &RefCell<Listing>) {
    loop {
        let began = tokio::time::Instant::now();
        let listing = client.stats().await.map(|mut stats| {
            stats.collections.sort_by_key(|of| std::cmp::Reverse(of.rows));
            stats.collections.iter().map(cells).collect()
        });
        *collections.borrow_mut() = listing;
        tokio::time::sleep((20 * began.elapsed()).clamp(2 * PAUSE, 60 * PAUSE)).await;
    }
}

fn cells(of: &CollectionStats) -> Vec<String> {
    let state = if of.shards.iter().any(|shard| !shard.problem.is_empty()) {
        "rows are missing"
    } else if of.shards.iter().all(|shard| shard.fully_indexed) {
        "fully indexed"
    } else {
        "being indexed"
    };
    vec![
        crate::snapshot::shown(&of.database, &of.collection),
        output::count(of.rows),
        output::bytes(of.file_bytes),
        output::bytes(of.memory_bytes),
        state.to_owned(),
    ]
}

async fn keep_drawing(
    client: &Client,
    request: WindowsRequest,
    view: View,
    collections: &RefCell<Listing>,
) -> Result<(), Failure> {
    let mut steps = request;
    (steps.span_s, steps.step_s) = (HISTORY_S, STEP_S);
    loop {
        let answers = tokio::try_join!(client.windows(request), client.windows(steps));
        write("\x1b[H\x1b[2J")?;
        match answers {
            Ok((now, past)) => draw([now, past], &collections.borrow(), view)?,
            // A server that restarts is what people want to watch.
            Err(error) => output::sentence(error)?,
        }
        write("q ends")?;
        tokio::time::sleep(PAUSE).await;
    }
}

fn write(text: &str) -> Result<(), Failure> {
    let mut out = std::io::stdout();
    out.write_all(text.as_bytes()).and_then(|()| out.flush()).map_err(|_| Failure::OutputClosed)
}

fn draw(
    mut answers: [WindowsResponse; 2],
    collections: &Listing,
    view: View,
) -> Result<(), Failure> {
    answers.iter_mut().for_each(|answer| view.sift(answer));
    let [now, past] = answers;
    let taken = FIXED_LINES + now.nodes.len() + now.silent.len();
    let room = output::terminal_height().unwrap_or(usize::MAX).saturating_sub(taken);
    let calls_max = room - collections.as_ref().map_or(0, Vec::len).min(room / 2);
    let call_count = now.total.first().map_or(0, |window| window.rpcs.len());
    let room = room.saturating_sub(call_count.min(calls_max));
    tables::print(now, View { calls_max, ..view })?;
    curves(&past.total)?;
    output::line("")?;
    match collections {
        Ok(rows) if rows.is_empty() => Ok(()),
        Ok(rows) => {
            view.top(&["collection", "rows", "files", "memory", "state"], rows.clone(), room)
        }
        Err(error) => output::sentence(format_args!("The collections are not known: {error}")),
    }
}

fn curves(all: &[Window]) -> Result<(), Failure> {
    let call = main_call(all);
    let rates = all.iter().map(|window| per_second(sum(window, |of| of.requests), window));
    let p99 = |window: &Window| sum(window, |of| if of.rpc == call { of.p99_us } else { 0 }) as f64;
    let [(rates, most), (times, slowest)] =
        [rates.collect(), all.iter().map(p99).collect()].map(curve);
    let rows = [
        ["".to_owned(), format!("THE LAST {} MINUTES", HISTORY_S / 60), "MOST".to_owned()],
        ["per s".to_owned(), rates, format!("{most:.1}")],
        [
            format!("{:.14} p99", method(call)),
            times,
            if slowest > 0.0 { time(slowest) } else { String::new() },
        ],
    ];
    output::line("")?;
    let (indent, width) = (rows[2][0].len(), all.len());
    rows.iter().try_for_each(|[name, curve, most]| {
        output::line(format_args!(" {name:indent$}  {curve:width$} {most:>8}"))
    })
}

/// A bar for each value, and the value of the highest.
fn curve(values: Vec<f64>) -> (String, f64) {
    let most = values.iter().copied().fold(0.0, f64::max);
    let bar = |value: f64| {
        let mut bars = "·▁▂▃▄▅▆▇".chars().zip(0_u8..);
        bars.find(|(_, eighths)| 8.0 * value <= most * f64::from(*eighths))
            .map_or('█', |(bar, _)| bar)
    };
    (values.into_iter().map(bar).collect(), most)
}
