//! The doctor's rules: from what a node has seen to findings with a cause, a remedy and a gain.
//!
//! A rule speaks only if it has seen enough to be sure, so a fresh or idle server has no finding.
//! `docs/troubleshooting.md` lists the rules with their thresholds.

mod evidence;
mod finding;
mod workload;

mod clients;
mod cluster;
mod collections;
mod node;
mod searches;
mod standby;
mod tiers;

#[cfg(test)]
mod tests;

pub use evidence::{
    ClusterSigns, CollectionSigns, Evidence, MemberSigns, ModelSigns, Moment, NodeSigns, PoorIndex,
    ShardSigns, StandbySigns, TierSigns,
};
pub use finding::{Finding, Gain, Priority, Unit};
pub use workload::{Habits, MissingIndex, Searches, Tail, Workload};

/// The findings about one node, the most urgent first.
pub fn examine(evidence: &Evidence) -> Vec<Finding> {
    let all = [
        searches::findings(evidence),
        standby::findings(evidence),
        tiers::findings(evidence),
        clients::findings(evidence),
        node::findings(evidence),
        collections::findings(evidence),
    ];
    by_priority(all.concat())
}

/// The findings about a cluster as a whole, the most urgent first.
pub fn examine_cluster(signs: &ClusterSigns) -> Vec<Finding> {
    by_priority(cluster::findings(signs))
}

fn by_priority(mut findings: Vec<Finding>) -> Vec<Finding> {
    findings.sort_by_key(|finding| finding.priority);
    findings
}
