//! Windows as tables.

use crate::watching::{method, moment, print_silent, time};
use std::collections::BTreeMap;
use vicinal_client::proto::{RpcWindow, Window, WindowsResponse};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output::{self, Align, Grid};

/// The calls that `top` itself makes.
const OWN_CALLS: [&str; 2] = ["Admin.Windows", "Admin.Stats"];

/// The columns that need --details. The others fit 80 letters.
const DETAILS: [&str; 8] =
    ["p95", "p99.9", "batch", "at once", "read/s", "written/s", "in/s", "out/s"];

/// How much is shown.
#[derive(Clone, Copy)]
pub(super) struct View {
    pub(super) has_details: bool,
    /// The lines that the calls may take.
    pub(super) calls_max: usize,
}

impl View {
    /// Takes the calls of `top` out of an answer, unless they are wanted.
    pub(super) fn sift(self, answer: &mut WindowsResponse) {
        let of_nodes = answer.nodes.iter_mut().flat_map(|of| &mut of.windows);
        for window in answer.total.iter_mut().chain(of_nodes) {
            window.rpcs.retain(|of| self.has_details || !OWN_CALLS.contains(&of.rpc.as_str()));
        }
    }

    /// Prints a table of a name and numbers.
    fn table(self, heads: &[&str], rows: Vec<Vec<String>>) -> Result<(), Failure> {
        let is_shown = |at: &usize| self.has_details || !DETAILS.contains(&heads[*at]);
        let shown = Vec::from_iter((0..heads.len()).filter(is_shown));
        let head = |at: &usize| (heads[*at], if *at == 0 { Align::Left } else { Align::Right });
        let grid = Grid::new(&Vec::from_iter(shown.iter().map(head)));
        let mut grid = if self.has_details { grid.whole(&[]) } else { grid };
        rows.iter().for_each(|cells| grid.row(shown.iter().map(|at| cells[*at].clone())));
        grid.print()
    }

    /// Prints such a table with at most `lines_max` lines below its head, but at least two.
    pub(super) fn top(
        self,
        heads: &[&str],
        mut rows: Vec<Vec<String>>,
        lines_max: usize,
    ) -> Result<(), Failure> {
        if rows.len() <= lines_max.max(2) {
            return self.table(heads, rows);
        }
        let more = rows.split_off(lines_max.max(2) - 1).len();
        self.table(heads, rows)?;
        output::line(format_args!(" and {more} more"))
    }
}

pub(super) fn print(mut answer: WindowsResponse, view: View) -> Result<(), Failure> {
    view.sift(&mut answer);
    match &answer.total[..] {
        all if all.iter().all(|window| window.covered_s == 0) => {
            output::sentence(
                "Nothing is known of that time. A node's windows begin a second after its start.",
            )?;
        }
        [total] => {
            let end = moment(total.start_unix_s + u64::from(total.span_s));
            output::line(format_args!("{} s until {end}\n", total.covered_s))?;
            requests(total, view)?;
            output::line("")?;
            nodes(&answer, total, view)?;
            caches(total)?;
        }
        all => history(all, view)?,
    }
    print_silent(&answer.silent);
    Ok(())
}

pub(super) fn per_second(count: u64, window: &Window) -> f64 {
    count as f64 / f64::from(window.covered_s.max(1))
}

fn rate(count: u64, window: &Window) -> String {
    let rate = per_second(count, window);
    if rate < 10.0 && count > 0 { format!("{rate:.1}") } else { output::rate(rate) }
}

pub(super) fn sum(window: &Window, figure: impl Fn(&RpcWindow) -> u64) -> u64 {
    window.rpcs.iter().map(figure).sum()
}

fn cpu(window: &Window) -> String {
    let share =
        |of: &vicinal_client::proto::Resources| per_second(of.cpu_us, window) / 1e4 / of.cores;
    window.resources.as_ref().map_or_else(String::new, |of| format!("{:.0} %", share(of)))
}

fn requests(window: &Window, view: View) -> Result<(), Failure> {
    if window.rpcs.is_empty() {
        return output::line("No requests.");
    }
    let names = [
        "call", "per s", "errors", "p50", "p95", "p99", "p99.9", "max", "recall", "batch",
        "at once", "slow",
    ];
    let mut rows = Vec::new();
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
        let first = [name, rate(of.requests, window), output::count(of.errors)];
        rows.push(first.into_iter().chain(times).chain(rest).collect());
    }
    view.top(&names, rows, view.calls_max)
}

fn nodes(answer: &WindowsResponse, total: &Window, view: View) -> Result<(), Failure> {
    let names = [
        "node",
        "per s",
        "cpu",
        "memory",
        "disk free",
        "read/s",
        "written/s",
        "in/s",
        "out/s",
        "clients",
    ];
    let mut rows = Vec::new();
    let each =
        answer.nodes.iter().filter_map(|of| Some((of.node_id.to_string(), of.windows.first()?)));
    for (name, window) in each.chain((answer.nodes.len() > 1).then(|| ("all".to_owned(), total))) {
        let of = window.resources.clone().unwrap_or_default();
        let flows = [of.disk_read_bytes, of.disk_written_bytes, of.received_bytes, of.sent_bytes];
        let flows = flows.map(|bytes| bytes / u64::from(window.covered_s.max(1)));
        let bytes =
            [of.memory_bytes, of.disk_free_bytes].into_iter().chain(flows).map(output::bytes);
        let first = [name, rate(sum(window, |of| of.requests), window), cpu(window)];
        rows.push(first.into_iter().chain(bytes).chain([output::count(of.connections)]).collect());
    }
    view.table(&names, rows)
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
pub(super) fn main_call(all: &[Window]) -> &str {
    let mut counts = BTreeMap::<&str, u64>::new();
    for of in all.iter().flat_map(|window| &window.rpcs) {
        *counts.entry(&of.rpc).or_default() += of.requests;
    }
    let rank = |(rpc, count): &(&str, u64)| {
        (rpc.starts_with("Search.Search"), !rpc.starts_with("Admin."), *count)
    };
    counts.into_iter().max_by_key(rank).map_or("Search.Search", |(rpc, _)| rpc)
}

fn history(all: &[Window], view: View) -> Result<(), Failure> {
    let call = main_call(all);
    let latencies = |window: &Window| {
        window.rpcs.iter().find(|of| of.rpc == call).map(|of| (of.p50_us, of.p99_us))
    };
    let known = Vec::from_iter(all.iter().filter(|window| window.covered_s > 0));
    let (median, bar_width) = if view.has_details {
        (format!("{} p50", method(call)), 20.0)
    } else {
        let start = moment(known.first().map_or(0, |window| window.start_unix_s));
        output::line(format_args!("From {start}, with the latencies of {}\n", method(call)))?;
        ("p50".to_owned(), 8.0)
    };
    let slowest = all.iter().filter_map(latencies).map(|(_, p99)| p99).max().unwrap_or(0).max(1);
    let numbers = ["per s", "errors", "slow", "cpu", "memory", &median, "p99"]
        .map(|name| (name, Align::Right));
    let mut grid =
        Grid::new(&[&[("from", Align::Left)], &numbers[..], &[("", Align::Left)]].concat())
            .whole(&[]);
    for window in known {
        let from = moment(window.start_unix_s);
        let of_day = from.rsplit('T').next().unwrap_or_default().trim_end_matches('Z').to_owned();
        let mut cells = vec![
            if view.has_details { from } else { of_day },
            rate(sum(window, |of| of.requests), window),
            output::count(sum(window, |of| of.errors)),
            output::count(sum(window, |of| of.slow)),
            cpu(window),
            output::bytes(window.resources.as_ref().map_or(0, |of| of.memory_bytes)),
        ];
        if let Some((p50, p99)) = latencies(window) {
            let length = bar_width * p99 as f64 / slowest as f64;
            let bar = (0_u8..).take_while(|at| f64::from(*at) < length).map(|_| '█').collect();
            cells.extend([time(p50 as f64), time(p99 as f64), bar]);
        }
        grid.row(cells);
    }
    grid.print()
}
