//! Rules about a cluster as a whole.

use super::evidence::{ClusterSigns, MemberSigns, ShardSigns};
use super::finding::{Finding, Priority, percent, serve_with, time};

/// The shards that a finding names.
const NAMED_MAX: usize = 8;

pub(super) fn findings(signs: &ClusterSigns) -> Vec<Finding> {
    let of_each =
        signs.nodes.iter().flat_map(|it| [away(it), link(it), clock(it), uneven(signs, it)]);
    of_each.chain([majority(signs), two_nodes(signs), one_zone(signs)]).flatten().collect()
}

fn away(of: &MemberSigns) -> Option<Finding> {
    Some(Finding {
        rule: "node_away",
        priority: Priority::Now,
        subject: format!("node {}", of.node),
        sign: format!("Node {} does not answer.", of.node),
        figures: Vec::new(),
        cause: of.silence.clone()?,
        advice: format!(
            "Start it again. If it will not come back, run `vicinal cluster remove {} --force`.",
            of.node
        ),
        command: "vicinal cluster status".to_owned(),
        gain: None,
    })
}

fn link(of: &MemberSigns) -> Option<Finding> {
    (!of.broken_links.is_empty()).then(|| Finding {
        rule: "broken_link",
        priority: Priority::Now,
        subject: format!("node {}", of.node),
        sign: format!("The network is partly broken: {}.", of.broken_links.join("; ")),
        figures: vec![("faults", of.broken_links.len() as f64)],
        cause: "A firewall, a route or a wrong MTU drops packets between two nodes.".to_owned(),
        advice: "Check the peer ports of both, also with large packets. Stop no node meanwhile."
            .to_owned(),
        command: "vicinal cluster status".to_owned(),
        gain: None,
    })
}

fn clock(of: &MemberSigns) -> Option<Finding> {
    (of.clock_nanos >= 1_000_000_000).then(|| Finding {
        rule: "clocks_apart",
        priority: Priority::Felt,
        subject: format!("node {}", of.node),
        sign: format!(
            "Its clock differs by {} from that of the node that ran this check.",
            time(of.clock_nanos as f64)
        ),
        figures: vec![("apart_us", of.clock_nanos as f64 / 1e3)],
        cause: "Expiry and `now()` follow the clock of the node that takes a request.".to_owned(),
        advice: "Synchronise the clocks of all nodes.".to_owned(),
        command: "timedatectl set-ntp true".to_owned(),
        gain: None,
    })
}

fn uneven(signs: &ClusterSigns, of: &MemberSigns) -> Option<Finding> {
    let others: Vec<_> =
        signs.nodes.iter().filter(|it| it.node != of.node).filter_map(|it| it.load).collect();
    let (own, mean) = (of.load?, others.iter().sum::<f64>() / others.len().max(1) as f64);
    (!others.is_empty() && own >= 0.5 && own >= 2.0 * mean).then(|| Finding {
        rule: "uneven_load",
        priority: Priority::Later,
        subject: format!("node {}", of.node),
        sign: format!("It uses {} of its cores, and the others {}.", percent(own), percent(mean)),
        figures: vec![("cpu_share", own), ("others_cpu_share", mean)],
        cause: "Clients know only its address, or it has the busy shards.".to_owned(),
        advice: "Give the clients all addresses, or move a shard with `vicinal cluster move`."
            .to_owned(),
        command: "vicinal top --once".to_owned(),
        gain: None,
    })
}

/// The number of the shards that are meant, and the first of them in words.
fn listed(signs: &ClusterSigns, is_meant: impl Fn(&ShardSigns) -> bool) -> Option<(f64, String)> {
    let name = |of: &ShardSigns| match of.shard.0 {
        0 => "the catalogue".to_owned(),
        shard => format!("shard {shard}"),
    };
    let all: Vec<_> = signs.shards.iter().filter(|it| is_meant(it)).map(name).collect();
    let more = all
        .len()
        .checked_sub(NAMED_MAX + 1)
        .map_or(String::new(), |more| format!(" and {} more", more + 1));
    (!all.is_empty())
        .then(|| (all.len() as f64, all[..all.len().min(NAMED_MAX)].join(", ") + &more))
}

fn majority(signs: &ClusterSigns) -> Option<Finding> {
    let (count, names) = listed(signs, |it| !it.has_majority)?;
    Some(Finding {
        rule: "no_majority",
        priority: Priority::Now,
        subject: String::new(),
        sign: format!("These have no majority, and take no writes: {names}."),
        figures: vec![("groups", count)],
        cause: "Half of their voters or more are away.".to_owned(),
        advice: "Bring the nodes back. If they are lost, see `vicinal cluster recover --help`."
            .to_owned(),
        command: "vicinal cluster status".to_owned(),
        gain: None,
    })
}

fn two_nodes(signs: &ClusterSigns) -> Option<Finding> {
    (signs.nodes.len() == 2).then(|| Finding {
        rule: "two_nodes",
        priority: Priority::Later,
        subject: String::new(),
        sign: "The cluster has two nodes.".to_owned(),
        figures: vec![("nodes", 2.0)],
        cause: "One of two is no majority, so the loss of a node can stop all writes.".to_owned(),
        advice: "Add a third node.".to_owned(),
        command: "vicinal cluster invite".to_owned(),
        gain: None,
    })
}

fn one_zone(signs: &ClusterSigns) -> Option<Finding> {
    let zone = |node: &_| signs.nodes.iter().find(|it| it.node == *node).map_or("", |it| &it.zone);
    let is_together = |of: &ShardSigns| match &of.voters[..] {
        [first, _, ..] => {
            !zone(first).is_empty() && of.voters.iter().all(|it| zone(it) == zone(first))
        }
        [] | [_] => false,
    };
    let (count, names) = listed(signs, is_together)?;
    Some(Finding {
        rule: "one_zone",
        priority: Priority::Later,
        subject: String::new(),
        sign: format!("These have all their voters in one zone: {names}."),
        figures: vec![("groups", count)],
        cause: "The nodes of a zone may fail together.".to_owned(),
        advice: "Add nodes in two other zones. Replicas then spread by themselves.".to_owned(),
        command: serve_with("cluster.zone", "NAME"),
        gain: None,
    })
}
