//! Makes this node's report, and sends it to the others.

use super::Cluster;
use super::reception::take_receipt;
use crate::catalogue::Hosted;
use crate::peers::format::Call;
use crate::peers::{MembersReport, ReplicaReport, Report, Standing};
use crate::upkeep::{far_bytes_of_shard, holding_of_shard};
use bytes::Bytes;
use std::sync::Arc;
use std::time::Duration;
use vicinal_types::{ErrorKind, GroupId, ReplicaId, Result};

/// A report that takes longer is worthless, and its receiver counts as unreachable.
const REPORT_TIMEOUT: Duration = Duration::from_secs(2);

impl Cluster {
    /// Posts this node's report on its own board, and returns it.
    pub(crate) fn post_report(&self) -> Report {
        let mut catalogue = self.of_group(GroupId::CATALOGUE, ReplicaId(self.peers.own().0));
        catalogue.is_serving = catalogue.problem.is_none()
            && matches!(self.peers.standing(), Standing::Alone | Standing::Member);
        let hosted = self.catalogue.hosted();
        let shards = hosted.iter().map(|(group, hosted)| (*group, self.of_shard(*group, hosted)));
        let (index_builds, build_cpu, indexes_fetched) = self.background.build_figures();
        let roster = self.peers.roster();
        let others = roster.nodes.keys().copied().filter(|node| *node != self.peers.own());
        let report = Report {
            applicant: self.peers.applicant(),
            process: self.peers.processes.own,
            roster_version: roster.version,
            roster: None,
            is_short_of_room: self.is_short_of_room(),
            is_short_of_disk: self.background.disk_room().check_write().is_err(),
            heard: Some(others.filter(|node| self.peers.board.is_alive(*node)).collect()),
            broken_links: self.links.lasting(),
            is_poorly_linked: self.is_poorly_linked(),
            is_slow: self.is_slow.load(std::sync::atomic::Ordering::Relaxed),
            has_wrong_clock: self.peers.clocks.check().is_err(),
            is_out_of_service: self.is_out_of_service(),
            index_builds,
            build_cpu,
            indexes_fetched,
            skipped_sweep: self.sweeps.skipped(),
            replicas: shards.chain([(GroupId::CATALOGUE, catalogue)]).collect(),
        };
        self.peers.board.post(self.peers.own(), report.clone());
        report
    }

    pub(super) fn send_reports(&self) {
        let (report, roster) = (self.post_report(), self.peers.roster());
        for node in roster.nodes.keys().copied().filter(|node| *node != self.peers.own()) {
            let has = self.peers.board.report(node).map(|theirs| theirs.roster_version);
            let roster = (has < Some(roster.version)).then(|| (*roster).clone());
            let (peers, sent) = (Arc::clone(&self.peers), self.clock.now());
            let reply = move |answer: Result<Bytes>| {
                if answer.as_ref().is_err_and(|error| error.kind() == ErrorKind::Denied) {
                    peers.note_removal();
                }
                peers.board.note_call(node, answer.is_ok());
                take_receipt(&peers, node, sent, answer);
            };
            let call = Call::Report(Box::new(Report { roster, ..report.clone() }));
            self.peers.call(node, &call, REPORT_TIMEOUT, Box::new(reply));
        }
    }

    /// Why a local replica cannot go on. A failed log is the node's problem, and not the replica's.
    pub(crate) fn problem_of(&self, group: GroupId, hosted: &Hosted) -> Option<String> {
        let unopened = hosted.opened.as_ref().err().filter(|(kind, _)| *kind == ErrorKind::Corrupt);
        let stopped = || self.node.status(group)?.stopped.filter(|_| self.node.failure().is_none());
        let given_up = self.peers.why_given_up(group, hosted.fellows.replica);
        given_up.or_else(|| unopened.map(|(_, reason)| reason.clone())).or_else(stopped)
    }

    fn of_shard(&self, group: GroupId, hosted: &Hosted) -> ReplicaReport {
        let problem = self.problem_of(group, hosted);
        let holding = hosted.seeded().map(|shard| holding_of_shard(shard));
        let is_serving = holding.is_some() && problem.is_none();
        let holding = holding.unwrap_or_default();
        ReplicaReport {
            is_serving,
            rows: holding.rows,
            memory_bytes: holding.memory_bytes,
            disk_bytes: holding.disk_bytes,
            far_bytes: hosted.seeded().map_or(0, |shard| far_bytes_of_shard(shard)),
            fork: hosted.seeded().and_then(|shard| shard.fork()).map(|fork| fork.child),
            renewed: hosted.seeded().and_then(|shard| self.renewed_version(shard)),
            awaits_seed: hosted.opened.is_ok() && hosted.seeded().is_none(),
            seed_bytes: hosted.opened.as_ref().ok().and_then(|shard| shard.seed_progress()),
            problem,
            ..self.of_group(group, hosted.fellows.replica)
        }
    }

    fn of_group(&self, group: GroupId, replica: ReplicaId) -> ReplicaReport {
        let unknown = ReplicaReport { replica, ..ReplicaReport::default() };
        let Some(status) = self.node.status(group) else { return unknown };
        ReplicaReport {
            term: status.term,
            is_leader: status.is_leader && status.stopped.is_none(),
            applied: status.applied,
            last: (status.term > 0).then_some(status.last),
            members: MembersReport::of(&status.members),
            problem: status.stopped,
            ..unknown
        }
    }
}
