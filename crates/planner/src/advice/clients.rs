//! Rules about how clients use the server.

use super::evidence::Evidence;
use super::finding::{Finding, Gain, Priority, share};
use super::workload::Habits;
use std::net::IpAddr;

/// The size of the batches that are advised.
const BATCH: f64 = 100.0;

/// What a byte of a write costs on its way through the log into a segment.
const WRITTEN_BYTE_NANOS: f64 = 6.0;

pub(super) fn findings(evidence: &Evidence) -> Vec<Finding> {
    let of_each = evidence.workload.clients.iter().flat_map(|(client, habits)| {
        [single_searches(evidence, *client, habits), small_writes(evidence, *client, habits)]
    });
    of_each.chain([connections(evidence)]).flatten().collect()
}

fn single_searches(evidence: &Evidence, client: IpAddr, of: &Habits) -> Option<Finding> {
    let rate = evidence.per_second(of.searches);
    let (before, searching) =
        (share(of.search_nanos, of.searches), share(of.searching_nanos, of.searches));
    (rate >= 1_000.0).then(|| Finding {
        rule: "single_searches",
        priority: Priority::Later,
        subject: client.to_string(),
        sign: format!("One client sends {rate:.0} single searches a second."),
        figures: vec![("searches_per_s", rate)],
        cause: "Each request is received, checked, planned and answered by itself.".to_owned(),
        advice: "Where it has several queries at once, send them in one batch.".to_owned(),
        command: "vicinal top --once --details".to_owned(),
        gain: Gain::of_nanos(
            "time of a query, in batches of 100",
            before,
            searching + (before - searching) / BATCH,
        ),
    })
}

fn small_writes(evidence: &Evidence, client: IpAddr, of: &Habits) -> Option<Finding> {
    let (rate, rows) = (evidence.per_second(of.writes), share(of.rows, of.writes));
    let of_row = share(of.bytes, of.rows) * WRITTEN_BYTE_NANOS;
    let (before, after) =
        (share(of.write_nanos, of.rows), share(of.write_nanos, of.writes) / BATCH + of_row);
    (rate >= 50.0 && of.rows > 0).then(|| Finding {
        rule: "small_writes",
        priority: Priority::Later,
        subject: client.to_string(),
        sign: format!("One client sends {rate:.0} writes a second, with {rows:.1} rows each."),
        figures: vec![("writes_per_s", rate), ("rows", rows)],
        cause: "Each write waits for a sync of the log, however few rows it has.".to_owned(),
        advice: "Write 100 rows or more at once. The clients' `Writer` gathers them.".to_owned(),
        command: "vicinal bench ingest".to_owned(),
        gain: Gain::of_nanos("time of a row, in batches of 100", before, after.min(before)),
    })
}

fn connections(evidence: &Evidence) -> Option<Finding> {
    let opened = evidence.sum(|it| it.connections_opened);
    let (rate, requests) =
        (evidence.per_second(opened), share(evidence.sum(|it| it.requests), opened));
    // Many clients that start together open their connections once.
    let busy_seconds = evidence.sum(|it| (it.connections_opened > 0).into());
    let is_steady = evidence.per_second(busy_seconds) > 0.5;
    (rate >= 10.0 && is_steady).then(|| Finding {
        rule: "many_connections",
        priority: Priority::Later,
        subject: String::new(),
        sign: format!(
            "Clients open {rate:.0} connections a second, for {requests:.1} requests each."
        ),
        figures: vec![("connections_per_s", rate), ("requests", requests)],
        cause: "A program makes a new client for each request, and pays for a handshake each time."
            .to_owned(),
        advice: "Make one client when the program starts, and share it between threads.".to_owned(),
        command: "vicinal top --once".to_owned(),
        gain: None,
    })
}
