//! The doctor: its answers, and its own looks that log new findings.

use super::Service;
use super::monitoring::Gathered;
use crate::local::shutting_down;
use crate::monitor::cluster_signs;
use parking_lot::Mutex;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use vicinal_access::Object;
use vicinal_api::v1;
use vicinal_engine::advice::{ClusterSigns, Finding, examine, examine_cluster};
use vicinal_gate::Call;
use vicinal_observe::Scrape;
use vicinal_snapshots::Listed;
use vicinal_types::{Error, NodeId, Result};

/// The seconds of requests that are judged by default, and at most.
const SPAN_S: u32 = 60;
const SPAN_S_MAX: u32 = 600;

/// The store of snapshots is listed only if none is known that is younger than this.
const SNAPSHOT_AGE_S: u64 = 26 * 60 * 60;

/// How long a look waits for that list. A slower one serves the next look.
const LISTING_PATIENCE: Duration = Duration::from_millis(300);

/// What the doctor remembers. Its locks are leaves.
pub(super) struct Doctor {
    interval: Duration,
    /// The findings of its last own look, by rule and subject, with their priority.
    open: Mutex<BTreeMap<(&'static str, String), u32>>,
    /// When the last snapshot was taken, in seconds since 1970; 0 for none. Unknown before a listing.
    snapshot_unix_s: Mutex<Option<u64>>,
    listing: Arc<tokio::sync::Mutex<()>>,
}

impl Doctor {
    pub(super) fn new(interval_s: u64) -> Self {
        let interval = Duration::from_secs(interval_s);
        Self {
            interval,
            open: Mutex::default(),
            snapshot_unix_s: Mutex::default(),
            listing: Arc::default(),
        }
    }

    pub(super) fn scrape(&self, scrape: &mut Scrape) {
        let mut counts = BTreeMap::<_, u64>::new();
        for ((rule, _), priority) in &*self.open.lock() {
            *counts.entry((*rule, *priority)).or_default() += 1;
        }
        for ((rule, priority), count) in counts {
            scrape.count("vicinal_findings", &[("rule", &rule), ("priority", &priority)], count);
        }
    }

    /// Logs the findings that are new, and those that are gone.
    fn tell(&self, findings: &[Finding]) {
        let key = |finding: &Finding| (finding.rule, finding.subject.clone());
        let now = findings.iter().map(|finding| (key(finding), finding.priority as u32)).collect();
        let mut gone = std::mem::replace(&mut *self.open.lock(), now);
        for finding in findings.iter().filter(|finding| gone.remove(&key(finding)).is_none()) {
            let Finding { rule, subject, sign, cause, advice, command, .. } = finding;
            let priority = finding.priority as u32;
            tracing::warn!(rule, priority, subject, command, "finding: {sign} {cause} {advice}");
        }
        for (rule, subject) in gone.into_keys() {
            tracing::info!(rule, subject, "a finding is gone");
        }
    }
}

impl Service {
    pub(crate) async fn findings(
        self: &Arc<Self>,
        call: &Call,
        request: v1::FindingsRequest,
    ) -> Result<v1::FindingsResponse> {
        let span_s = if request.span_s == 0 { SPAN_S } else { request.span_s };
        if span_s > SPAN_S_MAX {
            return Err(Error::invalid(format!(
                "a span of {span_s} s is more than the {SPAN_S_MAX} s that the doctor remembers"
            )));
        }
        let here = self.local.engine.node_id();
        let own = async {
            let (findings, load) = self.own_findings(span_s).await?;
            let findings = findings.into_iter().map(|finding| finding_out(here, finding)).collect();
            Ok(v1::FindingsResponse {
                findings,
                silent: Vec::new(),
                node_ids: vec![here.0],
                cpu_shares: vec![load],
            })
        };
        let Gathered { answers, silent } =
            self.gather(call, request.node_id, "/vicinal.v1.Admin/Findings", request, own).await?;
        let mut all = v1::FindingsResponse { silent, ..Default::default() };
        for (_, answer) in answers {
            all.findings.extend(answer.findings);
            all.node_ids.extend(answer.node_ids);
            all.cpu_shares.extend(answer.cpu_shares);
        }
        if call.forwarded().is_none() && request.node_id == 0 {
            let signs = with_answers(cluster_signs(&self.local.engine), &all);
            all.findings.splice(
                ..0,
                examine_cluster(&signs).into_iter().map(|finding| finding_out(NodeId(0), finding)),
            );
        }
        all.findings.sort_by_key(|finding| finding.priority);
        self.local.fits(all)
    }

    /// Looks at intervals, until the task is aborted.
    pub(super) async fn keep_examining(self: Arc<Self>) {
        while !self.doctor.interval.is_zero() {
            tokio::time::sleep(self.doctor.interval).await;
            match self.own_findings(SPAN_S).await {
                Ok((mut findings, _)) => {
                    findings.extend(examine_cluster(&cluster_signs(&self.local.engine)));
                    self.doctor.tell(&findings);
                }
                Err(error) => tracing::warn!(%error, "the doctor could not look"),
            }
        }
    }

    /// The findings about this node, and the share of its cores that it has used.
    async fn own_findings(self: &Arc<Self>, span_s: u32) -> Result<(Vec<Finding>, f64)> {
        let monitor = Arc::clone(&self.monitor);
        let evidence = tokio::task::spawn_blocking(move || monitor.evidence(span_s as usize)).await;
        let mut evidence = evidence.map_err(|error| shutting_down().caused_by(error))?;
        if let Some(backups) = self.snapshots.backups() {
            evidence.node.unsaved_s = Some(backups.age_s);
            evidence.node.backup_interval_s = backups.interval_s;
            evidence.node.backup_failure = backups.failure;
            evidence.node.has_backups_beside_data = backups.is_beside_data;
            evidence.node.held_backups = backups.held;
        } else if evidence.collections.iter().any(|signs| signs.rows > 0) {
            evidence.node.unsaved_s = self.unsaved_s().await;
        }
        for collection in &mut evidence.collections {
            let object = Object::Collection(&collection.database, &collection.name);
            for column in &mut collection.models {
                column.fault = self.models.fault(&column.embedding, object);
            }
        }
        Ok((examine(&evidence), evidence.load()))
    }

    /// The seconds since the last snapshot, or since the start if there is none.
    async fn unsaved_s(self: &Arc<Self>) -> Option<u64> {
        let now_s = self.local.clock.unix_micros() / 1_000_000;
        let known = || *self.doctor.snapshot_unix_s.lock();
        if known().is_none_or(|taken| now_s.saturating_sub(taken) >= SNAPSHOT_AGE_S)
            && let Ok(turn) = Arc::clone(&self.doctor.listing).try_lock_owned()
        {
            let service = Arc::clone(self);
            let listing = tokio::spawn(async move {
                service.note_last_snapshot().await;
                drop(turn);
            });
            let _is_done = tokio::time::timeout(LISTING_PATIENCE, listing).await;
        }
        let uptime = self.local.clock.now().saturating_duration_since(self.started);
        known().map(|taken| if taken == 0 { uptime.as_secs() } else { now_s.saturating_sub(taken) })
    }

    async fn note_last_snapshot(&self) {
        let taken_us = |listed: &Listed| match listed {
            Listed::Whole(manifest) => manifest.created_us,
            Listed::Damaged(..) => 0,
        };
        let listed = self.snapshots.list("").await;
        // A store that cannot be listed has no snapshot that could be restored.
        let listed =
            listed.inspect_err(|error| tracing::debug!(%error, "the doctor cannot list snapshots"));
        let last_us = listed.iter().flatten().map(taken_us).max().unwrap_or(0);
        let mut known = self.doctor.snapshot_unix_s.lock();
        *known = Some(known.unwrap_or(0).max(last_us / 1_000_000));
    }
}

/// Adds what asking the nodes has shown. Reports tell of a lost node only after some seconds.
fn with_answers(mut signs: ClusterSigns, all: &v1::FindingsResponse) -> ClusterSigns {
    for member in &mut signs.nodes {
        let answered =
            all.node_ids.iter().zip(&all.cpu_shares).find(|(id, _)| **id == member.node.0);
        member.load = answered.map(|(_, load)| *load);
        if let Some(silent) = all.silent.iter().find(|node| node.node_id == member.node.0) {
            member
                .silence
                .get_or_insert_with(|| format!("It was asked just now: {}.", silent.reason));
        }
    }
    let silent: BTreeSet<_> = all.silent.iter().map(|node| NodeId(node.node_id)).collect();
    for shard in signs.shards.iter_mut().filter(|shard| !shard.voters.is_empty()) {
        let lost = shard.voters.iter().filter(|node| silent.contains(node)).count();
        shard.has_majority &= 2 * lost < shard.voters.len();
    }
    signs
}

/// The message of a finding. Node 0 is the whole cluster.
fn finding_out(node: NodeId, finding: Finding) -> v1::Finding {
    let Finding { rule, priority, subject, sign, figures, cause, advice, command, gain } = finding;
    let gain = gain.map(|gain| v1::Gain {
        of: gain.of.to_owned(),
        unit: gain.unit.name().to_owned(),
        before: gain.before,
        after: gain.after,
    });
    v1::Finding {
        rule: rule.to_owned(),
        priority: priority as u32,
        node_id: node.0,
        subject,
        sign,
        figures: figures.into_iter().map(|(name, figure)| (name.to_owned(), figure)).collect(),
        cause,
        advice,
        command,
        gain,
    }
}
