//! The reading of far values, in words and as JSON.

use serde_json::{Value, json};
use vicinal_client::proto::{FarWork, LevelWork};
use vicinal_terminal::output;

/// The levels by their names, nearest first.
pub(crate) fn levels(work: &FarWork) -> [(&'static str, LevelWork); 3] {
    [("L1", work.l1), ("L2", work.l2), ("store", work.store)]
        .map(|(name, level)| (name, level.unwrap_or_default()))
}

/// Counts trips and requests.
pub(crate) fn trips(trips: u64, requests: u64) -> String {
    let counted = |count, noun| {
        format!("{} {noun}{}", output::count(count), if count == 1 { "" } else { "s" })
    };
    format!("{}, {}", counted(trips, "trip"), counted(requests, "request"))
}

/// One line with the levels that were asked.
pub(crate) fn told(work: &FarWork) -> String {
    let asked = levels(work).into_iter().filter(|(_, level)| level.hits + level.misses > 0);
    let asked = asked.map(|(name, LevelWork { hits, misses, bytes, time_us, .. })| {
        let (had, all) = (output::count(hits), output::count(hits + misses));
        let (bytes, ms) = (output::bytes(bytes), time_us as f64 / 1e3);
        format!("; {name} {had} of {all} pieces, {bytes}, {ms:.1} ms")
    });
    format!("far values: {}{}", trips(work.trips, work.requests), asked.collect::<String>())
}

pub(crate) fn work_json(work: &FarWork) -> Value {
    let [l1, l2, store] = levels(work).map(|(_, level)| level_json(&level));
    json!({ "trips": work.trips, "requests": work.requests, "l1": l1, "l2": l2, "store": store })
}

pub(crate) fn level_json(level: &LevelWork) -> Value {
    json!({
        "hits": level.hits, "misses": level.misses, "bytes": level.bytes, "time_us": level.time_us,
    })
}
