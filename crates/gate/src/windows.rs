//! Requests and resources by the second for ten minutes, and by the minute for a day.

mod sums;

use sums::add_time;
pub use sums::{add_node, fill_percentiles};
pub(crate) use sums::{add_rpc, note_latency};

use prost::Message as _;
use std::collections::VecDeque;
use vicinal_api::v1::{Window, WindowsRequest};
use vicinal_types::{Error, Result};

/// How far back single seconds are answered.
const FINE_S: u64 = 600;
const DAY_S: u32 = 24 * 60 * 60;

/// Together 4 MiB. A window takes about 150 bytes for each RPC in it.
const SECONDS_BYTES_MAX: usize = 1 << 20;
const MINUTES_BYTES_MAX: usize = 3 << 20;

/// The windows of one node.
#[derive(Default)]
pub struct Windows {
    seconds: Ring,
    minutes: Ring,
    /// The minute that has not ended.
    minute: Option<Window>,
}

/// Encoded windows with their starts, oldest first.
#[derive(Default)]
struct Ring {
    all: VecDeque<(u64, Box<[u8]>)>,
    bytes: usize,
}

/// Stretches of time that follow each other.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Stretches {
    start_unix_s: u64,
    step_s: u32,
    count: u32,
}

impl Windows {
    /// Adds the second that has just ended.
    pub fn push(&mut self, second: &Window) {
        let start_unix_s = second.start_unix_s / 60 * 60;
        if let Some(ended) = self.minute.take_if(|open| open.start_unix_s != start_unix_s) {
            self.minutes.push(&ended, 24 * 60, MINUTES_BYTES_MAX);
        }
        let new = || Window { start_unix_s, span_s: 60, ..Window::default() };
        add_time(self.minute.get_or_insert_with(new), second);
        // Some more, for a question that another node asked a moment ago.
        self.seconds.push(second, 610, SECONDS_BYTES_MAX);
    }

    /// Sums up each stretch. Percentiles are left out.
    pub fn read(&self, stretches: Stretches) -> Vec<Window> {
        let Stretches { start_unix_s, step_s, .. } = stretches;
        let mut windows = stretches.empty();
        let (count, step) = (windows.len(), u64::from(step_s));
        let place = |start: u64| {
            usize::try_from(start.checked_sub(start_unix_s)? / step).ok().filter(|at| *at < count)
        };
        let are_minutes = start_unix_s % 60 == 0 && step % 60 == 0;
        for (start, bytes) in &if are_minutes { &self.minutes } else { &self.seconds }.all {
            if let Some(at) = place(*start) {
                add_time(&mut windows[at], &Window::decode(&**bytes).expect("push encoded it"));
            }
        }
        if let Some(open) = self.minute.as_ref().filter(|_| are_minutes)
            && let Some(at) = place(open.start_unix_s)
        {
            add_time(&mut windows[at], open);
        }
        windows
    }
}

impl Ring {
    fn push(&mut self, window: &Window, count_max: usize, bytes_max: usize) {
        let bytes = window.encode_to_vec();
        self.bytes += bytes.len();
        self.all.push_back((window.start_unix_s, bytes.into()));
        while self.all.len() > count_max || self.bytes > bytes_max {
            self.bytes -= self.all.pop_front().map_or(0, |(_, bytes)| bytes.len());
        }
    }
}

impl Stretches {
    /// The stretches that a client asks for. Beyond ten minutes they are whole minutes.
    ///
    /// # Errors
    /// `Invalid` if they are longer than a day.
    pub fn asked(request: &WindowsRequest, now_unix_s: u64) -> Result<Self> {
        let span_s = if request.span_s == 0 { 10 } else { request.span_s };
        if span_s > DAY_S {
            return Err(Error::invalid(format!(
                "a span of {span_s} s is more than the {DAY_S} s that a node keeps; ask Prometheus for more"
            )));
        }
        let step_s = if request.step_s == 0 { span_s } else { request.step_s.min(span_s) };
        let end = Some(request.end_unix_s).filter(|end| (1..now_unix_s).contains(end));
        let exact = Self::ending(end.unwrap_or(now_unix_s), span_s, step_s);
        if exact.start_unix_s + FINE_S >= now_unix_s {
            return Ok(exact);
        }
        let end = end.unwrap_or(now_unix_s).next_multiple_of(60);
        Ok(Self::ending(end, span_s, step_s.next_multiple_of(60)))
    }

    /// The stretches that another node has fixed by [`request`](Self::request).
    pub fn fixed(request: &WindowsRequest) -> Self {
        Self::ending(request.end_unix_s, request.span_s.min(2 * DAY_S), request.step_s.max(1))
    }

    /// Asks another node for the same.
    pub fn request(self) -> WindowsRequest {
        let (span_s, step_s) = (self.count * self.step_s, self.step_s);
        let end_unix_s = self.start_unix_s + u64::from(span_s);
        WindowsRequest { span_s, step_s, end_unix_s, node_id: 0 }
    }

    /// A window without figures for each.
    pub fn empty(self) -> Vec<Window> {
        let window = |at: u32| Window {
            start_unix_s: self.start_unix_s + u64::from(at * self.step_s),
            span_s: self.step_s,
            ..Window::default()
        };
        (0..self.count).map(window).collect()
    }

    fn ending(end_unix_s: u64, span_s: u32, step_s: u32) -> Self {
        let count = span_s.div_ceil(step_s);
        Self { start_unix_s: end_unix_s.saturating_sub(u64::from(count * step_s)), step_s, count }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use vicinal_api::v1::RpcWindow;

    const START: u64 = 1_800_000_007;

    /// Windows of a node that has run for so long, with one request a second of each RPC.
    fn after(seconds: u64, rpcs: u64) -> Windows {
        let mut windows = Windows::default();
        for at in 0..seconds {
            let rpc = |number| {
                let mut rpc =
                    RpcWindow { rpc: format!("Service.Method{number}"), ..Default::default() };
                note_latency(&mut rpc, 1 << (at % 24));
                rpc
            };
            let rpcs = (0..rpcs).map(rpc).collect();
            windows.push(&Window {
                start_unix_s: START + at,
                span_s: 1,
                covered_s: 1,
                rpcs,
                resources: None,
            });
        }
        windows
    }

    fn requests(
        windows: &Windows,
        now_s: u64,
        (span_s, step_s, ago_s): (u32, u32, u64),
    ) -> Vec<u64> {
        let request =
            WindowsRequest { span_s, step_s, end_unix_s: START + now_s - ago_s, node_id: 0 };
        let stretches = Stretches::asked(&request, START + now_s).unwrap();
        assert_eq!(Stretches::fixed(&stretches.request()), stretches);
        let count = |window: &Window| window.rpcs.first().map_or(0, |rpc| rpc.requests);
        windows.read(stretches).iter().map(count).collect()
    }

    #[test]
    fn seconds_are_kept_for_ten_minutes_and_minutes_for_a_day() {
        let (now, windows) = (90_000, after(90_000, 1));
        assert_eq!(requests(&windows, now, (0, 0, 0)), [10]);
        assert_eq!(requests(&windows, now, (600, 1, 0)), [1; 600]);
        assert_eq!(requests(&windows, now, (120, 1, 3_600)), [60, 60]);
        assert_eq!(requests(&windows, now, (DAY_S, 0, 0)), [u64::from(DAY_S) - 53]);
        assert_eq!(requests(&windows, now, (60, 0, 88_000)), [0]);
        let longer = WindowsRequest { span_s: DAY_S + 1, ..Default::default() };
        assert!(Stretches::asked(&longer, START).unwrap_err().to_string().contains("86400 s"));
    }

    #[test]
    fn many_rpcs_shorten_the_past_and_take_no_more_memory() {
        let windows = after(620, 70);
        assert!(windows.seconds.all.len() < 610 && windows.seconds.bytes <= SECONDS_BYTES_MAX);
        assert_eq!(requests(&windows, 620, (10, 0, 0)), [10]);
    }
}
