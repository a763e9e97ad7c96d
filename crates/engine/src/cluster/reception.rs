//! Takes the reports of other nodes, and their receipts for this node's.
//!
//! A report from a process that is new to this node is answered only after a call to the address
//! at which its node is known. So a restart is told from a copy that runs beside its original.

use super::{Cluster, title};
use crate::peers::format::{Call, from_json, to_json};
use crate::peers::{Bar, Peers, Report, UNNUMBERED, WallTime};
use bytes::Bytes;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::time::{Duration, Instant};
use vicinal_shard::Reply;
use vicinal_types::{ErrorKind, NodeId, Result};

/// The time for that call. The report's sender waits twice as long.
const PROBE_TIMEOUT: Duration = Duration::from_secs(1);

/// The answer to a report. Releases that draw no process numbers send no bytes instead.
#[derive(Serialize, Deserialize)]
struct Receipt {
    reception: Reception,
    time: WallTime,
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Reception {
    Accepted,
    /// The earlier process does not answer, but was heard a moment ago.
    Later,
    /// Another process answers as that node, at this address.
    Second(String),
    /// The sender lacks these entries, which its earlier process had applied.
    Outdated(String),
}

impl Cluster {
    pub(super) fn receive_report(
        self: &Arc<Self>,
        from: NodeId,
        report: Report,
        done: Reply<Bytes>,
    ) {
        let peers = &self.peers;
        if report.process == UNNUMBERED || peers.processes.is_seated(from, report.process) {
            return done(Ok(self.receipt(from, self.accept(from, report))));
        }
        // A node that joined while this one was away has no address here yet.
        if let Some(roster) = report.roster.as_ref().filter(|_| peers.address_of(from).is_none()) {
            peers.learn(roster);
        }
        let cluster = Arc::clone(self);
        let reply = move |answer: Result<Bytes>| {
            let reception = cluster.judge(from, report, answer.and_then(|it| from_json(&it)));
            done(Ok(cluster.receipt(from, reception)));
        };
        peers.call(from, &Call::WhichProcess, PROBE_TIMEOUT, Box::new(reply));
    }

    /// Decides on a new process, given the one that answers at its node's known address.
    fn judge(&self, from: NodeId, report: Report, answering: Result<u64>) -> Reception {
        let (processes, now) = (&self.peers.processes, self.clock.now());
        let answering = match answering {
            // It answered that it cannot read the question.
            Err(error) if error.kind() == ErrorKind::Invalid => Some(UNNUMBERED),
            answering => answering.ok(),
        };
        match answering {
            Some(process) if process != report.process => {
                let first = self.peers.address_of(from).unwrap_or_default();
                if processes.note_rival(from, report.process, now) {
                    let second = &report.applicant.contact.peer_address;
                    tracing::error!(
                        "node {from} runs twice: it answers at {first}, so the process that says it is at {second} is refused"
                    );
                }
                Reception::Second(first)
            }
            None if !processes.is_silent(from, now) => Reception::Later,
            Some(_) | None => {
                let earlier = self.peers.board.report(from);
                match earlier.and_then(|earlier| lost_entries(&earlier, &report)) {
                    Some(lost) => Reception::Outdated(lost),
                    None => self.accept(from, report),
                }
            }
        }
    }

    fn accept(&self, from: NodeId, report: Report) -> Reception {
        let process = report.process;
        self.peers.hear(from, report);
        self.peers.processes.seat(from, process, self.clock.now());
        Reception::Accepted
    }

    fn receipt(&self, to: NodeId, reception: Reception) -> Bytes {
        to_json(&Receipt { reception, time: self.peers.clocks.tell(to) })
    }
}

/// Takes the outcome of a report that was sent at `sent`.
pub(super) fn take_receipt(peers: &Peers, from: NodeId, sent: Instant, answer: Result<Bytes>) {
    let processes = &peers.processes;
    if answer.as_ref().is_ok_and(Bytes::is_empty) {
        return processes.note_acceptance(from);
    }
    let Ok(Receipt { reception, time }) = answer.and_then(|bytes| from_json(&bytes)) else {
        return processes.note_no_word(from);
    };
    peers.clocks.note(from, time, sent);
    match reception {
        Reception::Accepted => processes.note_acceptance(from),
        Reception::Later => processes.note_no_word(from),
        Reception::Outdated(lost) => {
            processes.bar(Bar::Outdated, &format!("node {from} says that {lost}"));
        }
        Reception::Second(address) => {
            let detail = format!("node {from} reaches the other process at {address}");
            if peers.has_moved() {
                processes.bar(Bar::Copy, &detail);
            } else if processes.note_refusal(from)
                && let Err(refusal) = processes.check()
            {
                tracing::error!(detail, "{refusal}");
            }
        }
    }
}

/// Compares the reports of two processes. An entry is durable before it is applied, and is never
/// taken back.
fn lost_entries(earlier: &Report, later: &Report) -> Option<String> {
    if earlier.process == later.process {
        return None;
    }
    later.replicas.iter().find_map(|(group, now)| {
        let applied = earlier.replicas.get(group).filter(|it| it.replica == now.replica)?.applied;
        let last = now.last.filter(|last| *last < applied)?;
        Some(format!(
            "it had applied {} up to entry {applied}, and its log ends at {last}",
            title(*group)
        ))
    })
}

#[cfg(test)]
mod tests;
