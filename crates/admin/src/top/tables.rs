//! Windows as tables.

use crate::watching::{method, moment, print_silent, time};
use std::collections::BTreeMap;
use vicinal_client::proto::{RpcWindow, Window, WindowsResponse};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output::{self, Align, Grid};

/// The letters of the longest bar of a history.
const BAR_WIDTH: f64 = 20.0;

pub(super) fn print(answer: &WindowsResponse) -> Result<(), Failure> {
    match &answer.total[..] {
        all if all.iter().all(|window| window.covered_s == 0) => {
            output::line(
                "Nothing is known of that time. A node's windows begin a second after its start.",
            )?;
        }
        [total] => {
            let end = moment(total.start_unix_s + u64::from(total.span_s));
            output::line(format_args!("{} s until {end}\n", total.covered_s))?;
            requests(total)?;
            output::line("")?;
            nodes(answer, total)?;
            caches(total)?;
        }
        all => history(all)?,
    }
    print_silent(&answer.silent);
    Ok(())
}

fn grid(first: &str, numbers: &[&str]) -> Grid {
    let numbers = numbers.iter().map(|name| (*name, Align::Right));
    Grid::new(&Vec::from_iter([(first, Align::Left)].into_iter().chain(numbers)))
}

fn per_second(count: u64, window: &Window) -> f64 {
    count as f64 / f64::from(window.covered_s.max(1))
}

fn rate(count: u64, window: &Window) -> String {
    let rate = per_second(count, window);
    if rate < 10.0 && count > 0 { format!("{rate:.1}") } else { output::rate(rate) }
}

fn sum(window: &Window, figure: impl Fn(&RpcWindow) -> u64) -> u64 {
    window.rpcs.iter().map(figure).sum()
}

fn cpu(window: &Window) -> String {
    let share =
        |of: &vicinal_client::proto::Resources| per_second(of.cpu_us, window) / 1e4 / of.cores;
    window.resources.as_ref().map_or_else(String::new, |of| format!("{:.0} %", share(of)))
}

fn requests(window: &Window) -> Result<(), Failure> {
    if window.rpcs.is_empty() {
        return output::line("No requests.");
    }
    let names = [
        "per s", "errors", "p50", "p95", "p99", "p99.9", "max", "recall", "batch", "at once",
        "slow",
    ];
    let mut grid = grid("call", &names);
    let mut rpcs = Vec::from_iter(&window.rpcs);
    rpcs.sort_by_key(|of| std::cmp::Reverse(of.requests));
    for of in rpcs {
        let name = method(&of.rpc).to_owned();
        let times =
            [of.p50_us, of.p95_us, of.p99_us, of.p999_us, of.max_us].map(|us| time(us as f64));
        let recall =
            (of.recall_count > 0).then(|| format!("{:.3}", of.recall_sum / of.recall_count as f64));
        let batch = (of.items > 0).then(|| output::rate(of.items as f64 / of.requests as f64));
        let at_once = format!("{:.1}", per_second(of.total_us, window) / 1e6);
        let rest = [
            recall.unwrap_or_default(),
            batch.unwrap_or_default(),
            at_once,
            output::count(of.slow),
        ];
        grid.row(
            [name, rate(of.requests, window), output::count(of.errors)]
                .into_iter()
                .chain(times)
                .chain(rest),
        );
    }
    grid.print()
}

fn nodes(answer: &WindowsResponse, total: &Window) -> Result<(), Failure> {
    let names =
        ["per s", "cpu", "memory", "disk free", "read/s", "written/s", "in/s", "out/s", "clients"];
    let mut grid = grid("node", &names);
    let each =
        answer.nodes.iter().filter_map(|of| Some((of.node_id.to_string(), of.windows.first()?)));
    for (name, window) in each.chain((answer.nodes.len() > 1).then(|| ("all".to_owned(), total))) {
        let of = window.resources.clone().unwrap_or_default();
        let flows = [of.disk_read_bytes, of.disk_written_bytes, of.received_bytes, of.sent_bytes];
        let flows = flows.map(|bytes| bytes / u64::from(window.covered_s.max(1)));
        let bytes =
            [of.memory_bytes, of.disk_free_bytes].into_iter().chain(flows).map(output::bytes);
        let first = [name, rate(sum(window, |of| of.requests), window), cpu(window)];
        grid.row(first.into_iter().chain(bytes).chain([output::count(of.connections)]));
    }
    grid.print()
}

fn caches(window: &Window) -> Result<(), Failure> {
    let caches = window.resources.iter().flat_map(|of| &of.caches);
    let hits = caches.map(|of| {
        format!("{} {:.0} %", of.cache, 100.0 * of.hits as f64 / (of.hits + of.misses) as f64)
    });
    let hits: Vec<_> = hits.collect();
    if hits.is_empty() {
        Ok(())
    } else {
        output::line(format_args!("\nCache hits: {}", hits.join(", ")))
    }
}

/// The call whose latencies a history shows: the most frequent kind of search, or else of any call.
fn main_call(all: &[Window]) -> &str {
    let mut counts = BTreeMap::<&str, u64>::new();
    for of in all.iter().flat_map(|window| &window.rpcs) {
        *counts.entry(&of.rpc).or_default() += of.requests;
    }
    let rank = |(rpc, count): &(&str, u64)| {
        (rpc.starts_with("Search.Search"), !rpc.starts_with("Admin."), *count)
    };
    counts.into_iter().max_by_key(rank).map_or("Search.Search", |(rpc, _)| rpc)
}

fn history(all: &[Window]) -> Result<(), Failure> {
    let call = main_call(all);
    let latencies = |window: &Window| {
        window.rpcs.iter().find(|of| of.rpc == call).map(|of| (of.p50_us, of.p99_us))
    };
    let median = format!("{} p50", method(call));
    let slowest = all.iter().filter_map(latencies).map(|(_, p99)| p99).max().unwrap_or(0).max(1);
    let numbers = ["per s", "errors", "slow", "cpu", "memory", &median, "p99"]
        .map(|name| (name, Align::Right));
    let mut grid =
        Grid::new(&[&[("from", Align::Left)], &numbers[..], &[("", Align::Left)]].concat());
    for window in all.iter().filter(|window| window.covered_s > 0) {
        let mut cells = vec![
            moment(window.start_unix_s),
            rate(sum(window, |of| of.requests), window),
            output::count(sum(window, |of| of.errors)),
            output::count(sum(window, |of| of.slow)),
            cpu(window),
            output::bytes(window.resources.as_ref().map_or(0, |of| of.memory_bytes)),
        ];
        if let Some((p50, p99)) = latencies(window) {
            let length = BAR_WIDTH * p99 as f64 / slowest as f64;
            let bar = (0_u8..).take_while(|at| f64::from(*at) < length).map(|_| '█').collect();
            cells.extend([time(p50 as f64), time(p99 as f64), bar]);
        }
        grid.row(cells);
    }
    grid.print()
}
