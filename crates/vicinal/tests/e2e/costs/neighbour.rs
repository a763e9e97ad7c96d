//! Another caller, who searches a collection of its own while a costly request runs.

use super::{Small, send};
use serde_json::json;
use std::sync::mpsc::{RecvTimeoutError, channel};
use std::time::Duration;
use vicinal_types::{Clock as _, SystemClock};

const PATH: &str = "/v1/collections/neighbour";

/// The pause between its searches.
const PAUSE: Duration = Duration::from_millis(10);

/// The times of its searches so far.
#[derive(Default)]
pub(super) struct Neighbour {
    times: Vec<Duration>,
    failures: usize,
    /// Its longest wait beside each request, with that request's name.
    longest: Vec<(Duration, String)>,
}

impl Neighbour {
    /// Searches again and again while `work` runs.
    pub(super) fn beside<T>(&mut self, small: &Small, name: &str, work: impl FnOnce() -> T) -> T {
        if small.send("GET", PATH, b"").0 != 200 {
            let columns = json!({"vectors": [{"name": "vector", "dimension": 2, "metric": "l2"}]});
            assert_eq!(small.send("PUT", PATH, columns.to_string().as_bytes()).0 / 100, 2);
            let rows = br#"{"rows": [{"id": 1, "vector": [1, 0]}]}"#;
            assert_eq!(small.send("POST", &format!("{PATH}/upsert"), rows).0, 200);
        }
        let (address, (running, ended)) = (small.server.http_address(), channel::<()>());
        let search = move || {
            let mut searches = Vec::new();
            while ended.recv_timeout(PAUSE) == Err(RecvTimeoutError::Timeout) {
                let (began, query) = (SystemClock.now(), br#"{"vector": [0, 1]}"#);
                let (status, _) = send(address, "POST", &format!("{PATH}/search"), query);
                searches.push((SystemClock.now().saturating_duration_since(began), status));
            }
            searches
        };
        let thread = std::thread::Builder::new().name("neighbour".into()).spawn(search);
        let outcome = work();
        drop(running);
        let searches = thread.expect("a thread").join().expect("it ends");
        self.failures += searches.iter().filter(|(_, status)| *status != 200).count();
        self.times.extend(searches.iter().map(|(time, _)| time));
        self.longest.extend(searches.iter().max().map(|(time, _)| (*time, name.to_owned())));
        outcome
    }

    /// Its p99, and the requests beside which it waited longest.
    pub(super) fn report(mut self) -> String {
        self.times.sort_unstable();
        self.longest.sort_unstable();
        let (count, failures) = (self.times.len(), self.failures);
        let p99 = self.times.get(count * 99 / 100).copied().unwrap_or_default();
        let longest = self.longest.iter().rev().take(5);
        let longest = longest.map(|(time, name)| format!("\n  {time:.0?} beside {name}"));
        let longest = String::from_iter(longest);
        format!("another caller: {count} searches, {failures} failed, p99 {p99:.0?}{longest}")
    }
}
