//! The work that a server does for a request after its deadline.

use super::{Small, cpu_time_of, send_within};
use serde_json::json;
use std::thread::{Builder, park_timeout};
use std::time::Duration;

/// More is a miss.
const GOAL: Duration = Duration::from_millis(100);

/// A server is at rest if it takes no CPU time for so long. The kernel counts in steps of 10 ms.
const REST: Duration = Duration::from_millis(60);

/// The CPU time after the deadline, for each request that took longer than [`GOAL`] without one.
#[derive(Default)]
pub(super) struct Lateness(Vec<(Duration, String)>);

impl Lateness {
    /// Has a request sent again, with a deadline in the middle of the time that it took.
    pub(super) fn measure(
        &mut self,
        small: &Small,
        (name, took): (&str, Duration),
        send: impl FnOnce(Duration),
    ) {
        if took <= GOAL {
            return;
        }
        at_rest(small);
        let process = small.server.id();
        let waiting = Builder::new().name("deadline".into()).spawn(move || {
            park_timeout(took / 2);
            cpu_time_of(process)
        });
        send(took / 2);
        let at_deadline = waiting.expect("a thread").join().expect("it ends");
        let late = at_rest(small).saturating_sub(at_deadline);
        self.0.push((late, format!("{name}, which takes {took:.0?}")));
    }

    pub(super) fn report(mut self) -> String {
        self.0.sort_unstable();
        let (count, misses) = (self.0.len(), self.0.iter().filter(|of| of.0 > GOAL).count());
        let median = self.0.get(count / 2).map(|of| of.0).unwrap_or_default();
        let most =
            self.0.iter().rev().take(5).map(|(time, name)| format!("\n  {time:.0?} for {name}"));
        let most = String::from_iter(most);
        format!(
            "after a deadline: {count} requests, median {median:.0?}, {misses} above {GOAL:?}{most}"
        )
    }
}

/// Waits until the server rests, and returns its CPU time.
fn at_rest(small: &Small) -> Duration {
    loop {
        let before = small.cpu_time();
        park_timeout(REST);
        if small.cpu_time() == before {
            return before;
        }
    }
}

/// Each body has a fault at its end, which only a server finds that reads on after the deadline.
#[test]
fn a_long_body_is_not_decoded_beyond_its_deadline() {
    let (small, ms) = (Small::start(), Duration::from_millis(1));
    let status = |path, body: &serde_json::Value, timeout| {
        let body = body.to_string().replace("77777", "[]");
        send_within(small.server.http_address(), ("POST", path), body.as_bytes(), timeout).0
    };
    let rows = Vec::from_iter(
        (0..=77_777).step_by(7).map(|id| json!({"id": id, "vector": [1, 0], "t": "a"})),
    );
    let ids = json!({"collection": "c", "ids": {"ints": {"values": Vec::from_iter(0..=77_777)}}});
    let short = "/v1/collections/c/insert";
    for (path, body) in [(short, &json!({"rows": rows})), ("/vicinal.v1.Rows/Get", &ids)] {
        assert_eq!(
            [status(path, body, super::PATIENCE), status(path, body, ms)],
            [400, 504],
            "{path}"
        );
    }
    assert_eq!(status(short, &json!({"rows": rows, "timeout_ms": 1}), super::PATIENCE), 504);
}

#[test]
fn a_short_body_with_many_values_is_not_decoded_beyond_its_deadline_90() {
    let small = Small::start();
    let body = format!(r#"{{"spec": {{"columns": [{}7]}}}}"#, "{},".repeat(80_000));
    let line = ("POST", "/vicinal.v1.Collections/CreateCollection");
    let status =
        |timeout| send_within(small.server.http_address(), line, body.as_bytes(), timeout).0;
    assert_eq!([super::PATIENCE, Duration::from_millis(1)].map(status), [400, 504]);
}

/// The last test has too many words, which only a server finds that analyses all others first.
/// Those have eight million words, and no machine reads them within the timeout.
#[test]
fn the_words_of_a_filter_are_not_analysed_beyond_its_deadline_90() {
    let small = Small::start();
    let mut parameters = json!({"p255": String::from_iter((0..2_000).map(|at| format!("w{at} ")))});
    for at in 0..255 {
        parameters[format!("p{at}")] = format!("{at} {}", "a ".repeat(32_000)).into();
    }
    let filter =
        Vec::from_iter((0..256).map(|at| format!("has_words(text, {{p{at}}})"))).join(" or ");
    for (verb, mut body) in [
        ("count", json!({})),
        ("search", json!({"vector": [1, 0]})),
        ("search", json!({"text": "a"})),
    ] {
        body["filter"] = filter.as_str().into();
        body["parameters"] = parameters.clone();
        body["timeout_ms"] = 500.into();
        let (status, answer) = small.post(verb, &body);
        assert_eq!(status, 504, "{verb}: {answer:.200}");
    }
    let (_, answer) = small.post("delete", &json!({"filter": filter, "parameters": parameters}));
    assert!(answer.contains("cannot test words"), "{answer:.200}");
}
