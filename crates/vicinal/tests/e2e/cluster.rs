//! Clusters of real processes under load, with killed leaders, bad disks and cut networks.
//!
//! Each test ends by comparing every node with a ledger of the acknowledged writes. The variables
//! `CLUSTER_KILLS`, `CLUSTER_HANGS` and `CLUSTER_ROWS` ask for long runs, which also hold the gaps
//! against their bounds. See `benches/cluster/cluster.sh`.

mod backups;
mod disks;
mod history;
mod import;
mod load;
mod messages;
mod ranking;
mod recovery;
mod relay;
mod rig;
mod scaling;
mod standby;
mod upgrade;

use crate::message::rows_stub;
use disks::Mount;
use load::{Gaps, Load};
use rig::Rig;
use std::time::Duration;
use tonic::Code;
use vicinal_client::proto;

/// The number of faults that a variable asks for.
fn long_run(variable: &str) -> Option<usize> {
    std::env::var(variable).ok().map(|count| count.parse().expect("a number of faults"))
}

/// Prints the distribution of the longest gaps. With a bound, 99 of 100 must be below it.
#[expect(clippy::print_stdout, reason = "the figures of a run")]
fn report(fault: &str, rounds: &[Gaps], bound: Option<Duration>) {
    let writes = rounds.iter().map(|gaps| gaps.writes).collect();
    let reads = rounds.iter().map(|gaps| gaps.reads).collect();
    let mut all: [(&str, Vec<Duration>); 2] = [("writes", writes), ("strong reads", reads)];
    let part = |gaps: &[Duration], percent: usize| gaps[(gaps.len() * percent).div_ceil(100) - 1];
    for (kind, gaps) in &mut all {
        gaps.sort();
        let [least, median, p90, p99, most] =
            [gaps[0], part(gaps, 50), part(gaps, 90), part(gaps, 99), part(gaps, 100)]
                .map(|gap| gap.as_millis());
        let count = gaps.len();
        println!("| {fault} | {count} | {kind} | {least} | {median} | {p90} | {p99} | {most} |");
    }
    for (kind, gaps) in all {
        assert!(bound.is_none_or(|bound| part(&gaps, 99) < bound), "{kind}: {gaps:?}");
    }
}

fn kill_leaders(nodes: usize, shards: u32, short_run: usize) {
    let (mut rig, asked) = (Rig::start(nodes, shards, &[]), long_run("CLUSTER_KILLS"));
    let load = Load::start(&rig);
    let rounds: Vec<_> = (0..asked.unwrap_or(short_run))
        .map(|_| {
            let leader = rig.leader();
            load.advance(20);
            load.take_gaps();
            rig.kill(leader);
            load.advance(20);
            rig.restart(leader);
            rig.until_whole();
            load.take_gaps()
        })
        .collect();
    rig.check(&load.finish());
    let bound = asked.map(|_| Duration::from_secs(2));
    report(&format!("leader of {nodes} killed"), &rounds, bound);
}

#[test]
fn three_nodes_outlive_their_killed_leaders() {
    kill_leaders(3, 1, 3);
}

#[test]
fn five_nodes_outlive_their_killed_leaders() {
    kill_leaders(5, 2, 1);
}

#[test]
fn a_leader_whose_disk_hangs_is_replaced() {
    let Some(disks) = (0..3).map(|_| Mount::freezable()).collect::<Option<Vec<_>>>() else {
        return vicinal_tests::skip("it needs the right to mount a file system");
    };
    let (rig, asked) = (Rig::start(3, 1, &disks), long_run("CLUSTER_HANGS"));
    let load = Load::start(&rig);
    let rounds: Vec<_> = (0..asked.unwrap_or(1))
        .map(|_| {
            let leader = rig.leader();
            load.advance(20);
            load.take_gaps();
            let frozen = disks[leader].freeze();
            load.advance(20);
            assert_ne!(rig.leader_seen_by((leader + 1) % 3), leader);
            drop(frozen);
            rig.until_whole();
            load.take_gaps()
        })
        .collect();
    rig.check(&load.finish());
    report("leader's disk hangs", &rounds, asked.map(|_| Duration::from_secs(3)));
}

#[test]
fn a_minority_that_is_cut_off_refuses_writes_and_heals() {
    let rig = Rig::start(5, 2, &[]);
    let (load, leader) = (Load::start(&rig), rig.leader());
    load.advance(20);
    let minority = [leader, (leader + 1) % 5];
    rig.relay.cut_off(&minority);
    for node in minority {
        let mut rows = rows_stub(&rig.channel(node));
        // No writer uses this id, so the outcome does not touch the ledger.
        let write = proto::DeleteRequest {
            options: Some(proto::WriteOptions { timeout_ms: 1_000, ..Default::default() }),
            ..load::delete([-1])
        };
        let written = rig.runtime.block_on(rows.delete(write)).map(drop);
        let read = rig.runtime.block_on(rows.get(load::strong_get([0]))).map(drop);
        for outcome in [written, read] {
            let status = outcome.expect_err("a minority neither writes nor reads strongly");
            let code = status.code();
            assert!([Code::Unavailable, Code::DeadlineExceeded].contains(&code), "{status}");
        }
        assert_eq!(rig.server(node).http("/readyz").0, 200, "readiness is about the node itself");
        rig.until("its probe for writes fails", || {
            let (status, reason) = rig.server(node).http("/readyz?writes");
            (status == 503 && reason.contains("no majority")).then_some(())
        });
    }
    load.advance(20);
    rig.relay.cut_off(&[]);
    rig.until_whole();
    load.advance(10);
    rig.check(&load.finish());
}

#[test]
fn a_full_disk_on_one_node_costs_the_others_nothing() {
    let Some(disks) = (0..3).map(|_| Mount::small()).collect::<Option<Vec<_>>>() else {
        return vicinal_tests::skip("it needs the right to mount a file system");
    };
    let rig = Rig::start(3, 1, &disks);
    let (load, full) = (Load::start(&rig), rig.leader());
    load.advance(20);
    load.take_gaps();
    let filling = disks[full].fill();
    let other = (full + 1) % 3;
    rig.until("the full node is behind", || {
        filling.top_up();
        let status = rig.status(other)?;
        let replicas = &status.shards.get(1)?.replicas;
        let replica = replicas.iter().find(|replica| replica.node_id == full as u64 + 1)?;
        (replica.lag > 50 || status.nodes[full].state() == proto::NodeState::Away).then_some(())
    });
    load.advance(20);
    rig.create(other, "second", 1);
    assert_eq!(rig.server(other).http("/readyz").0, 200);
    let gaps = load.take_gaps();
    drop(filling);
    rig.until_whole();
    rig.check(&load.finish());
    report("leader's disk full", &[gaps], None);
}

#[test]
fn a_search_that_waits_for_a_silent_node_is_hedged() {
    let rig = Rig::start(3, 1, &[]);
    let collection = rig.runtime.block_on(rig.server(0).client()).collection(rig::COLLECTION);
    let search = |count| {
        for _ in 0..count {
            let search = collection.search(vec![0.0_f32; rig::DIM as usize]);
            rig.runtime.block_on(search.send()).expect("a replica answers");
        }
    };
    let hedged = || {
        let (_, page) = rig.server(0).http("/metrics");
        let mut lines = page.lines();
        let count = lines.find_map(|line| line.strip_prefix("vicinal_searches_hedged_total "));
        count.map_or(0, |count| count.parse::<u64>().expect("a number"))
    };
    // On a busy machine the node may count as away before a search goes to it.
    rig.until("a hedge", || {
        search(100);
        let before = hedged();
        rig.relay.cut_off(&[2]);
        search(3);
        rig.relay.cut_off(&[]);
        rig.until_whole();
        (hedged() > before).then_some(())
    });
}
