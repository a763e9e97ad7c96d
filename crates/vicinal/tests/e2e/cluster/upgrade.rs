//! A rolling upgrade under load, as `docs/upgrading.md` describes it.
//!
//! `OLD` names the program of an earlier release. Without it, today's stands in for both, and
//! each node restarts once.

use super::load::Load;
use super::rig::{COLLECTION, DIM, Rig};
use crate::history::say;
use crate::process::{built_program, command_of};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use vicinal_client::proto::collections_client::CollectionsClient;
use vicinal_client::{Client, Rows, proto};

const NODES: usize = 3;

/// The collection of the client with default settings.
const STEADY: &str = "steady";

fn old_program() -> PathBuf {
    std::env::var_os("OLD").map_or_else(built_program, PathBuf::from)
}

/// Inserts, counts and searches until it is stopped. Returns how many rows it wrote.
async fn use_steadily(addresses: String, stop: Arc<AtomicBool>) -> vicinal_client::Result<i64> {
    let collection = Client::connect(&addresses).await?.collection(STEADY);
    let mut written = 0;
    while !stop.load(Ordering::Relaxed) {
        let vector = [written as f32; DIM as usize];
        let row = Rows::new([written]).vectors("v", &vector).column("form", vec![written]);
        assert_eq!(collection.insert(row).await?.inserted, 1);
        written += 1;
        assert_eq!(collection.count().await?, written.unsigned_abs());
        assert_eq!(collection.search(&vector).k(1).exact().send().await?.hits.scores, [0.0]);
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    Ok(written)
}

/// The commands of both programs work at every node, and so does a change of the catalogue.
fn use_commands(rig: &Rig, programs: [&Path; 2], name: &str) {
    for node in 0..NODES {
        for program in programs {
            for arguments in [&["count", "-c", COLLECTION][..], &["cluster", "status"]] {
                let mut command = command_of(program, arguments);
                let output = command.env("VICINAL_ADDRESS", rig.server(node).address()).output();
                let output = output.expect("the program starts");
                assert!(output.status.success(), "{program:?} {arguments:?} at {node}: {output:?}");
            }
        }
    }
    rig.create(name.len() % NODES, name, 1);
    rig.until_whole();
    retry_changes(rig, name);
}

/// A change that any node has made is not made again by another.
fn retry_changes(rig: &Rig, collection: &str) {
    for first in 0..NODES {
        let alias = format!("{collection}{first}");
        let request_id = format!("{alias:16}").into_bytes();
        let request = proto::SetAliasRequest {
            database: String::new(),
            alias,
            collection: collection.to_owned(),
            options: Some(proto::WriteOptions { request_id, timeout_ms: 0 }),
        };
        for node in (first..NODES).chain(0..first) {
            let mut stub = CollectionsClient::new(rig.channel(node));
            let answer = rig
                .until("an outcome", || rig.runtime.block_on(stub.set_alias(request.clone())).ok());
            assert_eq!(answer.into_inner().previous, "", "first at {first}, then at {node}");
        }
    }
}

#[test]
fn a_rolling_upgrade_loses_no_write_and_shows_no_error() {
    let new = built_program();
    let old = old_program();
    let mut rig = Rig::start_as(&old, NODES, 2, &[]);
    rig.create(0, STEADY, 2);
    rig.until_whole();
    let addresses: Vec<_> = (0..NODES).map(|node| rig.server(node).address()).collect();
    let stop = Arc::new(AtomicBool::new(false));
    let steady = rig.runtime.spawn(use_steadily(addresses.join(","), Arc::clone(&stop)));
    let load = Load::start(&rig);

    let ways = [("up", &new), ("back", &old), ("again", &new)];
    for &(way, program) in &ways[..if old == new { 1 } else { ways.len() }] {
        for node in 0..NODES {
            rig.server(node).run(&["cluster", "restart-check", "--wait"]);
            rig.replace(node, program);
            rig.until_whole();
            load.advance(20);
            use_commands(&rig, [&old, &new], &format!("{way}{}", "_".repeat(node)));
            let gaps = load.take_gaps();
            println!("{way}: node {} runs {}; longest {gaps:?}", node + 1, program.display());
        }
    }

    let level =
        |rig: &Rig| rig.status(0).and_then(|status| status.level).expect("a level").in_force;
    let before = level(&rig);
    let highest = rig.until("a report of each new program", || {
        let nodes = rig.status(0)?.nodes;
        let is_same = nodes.iter().all(|node| node.program_level == nodes[0].program_level);
        is_same.then(|| nodes[0].program_level)
    });
    rig.server(0).run(&["cluster", "upgrade"]);
    assert_eq!(level(&rig), highest);
    load.advance(20);

    stop.store(true, Ordering::Relaxed);
    let written = rig.runtime.block_on(steady).expect("right answers").expect("no error");
    let ledger = load.finish();
    rig.check(&ledger);
    assert!(written > 0);
    println!("level {before} to {highest}; {} rows are as acknowledged", ledger.len());
    println!("the default client wrote and read {written} rows without an error");
}

#[test]
fn in_a_rolling_upgrade_commands_name_the_nodes_that_are_behind() {
    let old = old_program();
    let mut rig = Rig::start_as(&old, NODES, 1, &[]);
    rig.replace(0, &built_program());
    rig.until_whole();
    let nodes = rig.until("a status", || rig.status(0)).nodes;
    let [own, behind] = [0, 1].map(|node| nodes[node].program_level);
    let release = &nodes[1].version;

    // The first releases cannot erase.
    let help = command_of(&old, ["erase", "--help"]).output().expect("the program starts");
    for node in (0..2).filter(|_| help.status.success()) {
        let name = format!("gone{node}");
        rig.create(0, &name, 1);
        rig.until_whole();
        for line in [format!("erase -c {name} --yes"), format!("drop -c {name} --erase --yes")] {
            let said = say(rig.server(node), &line);
            let warning = format!("runs release {release}, whose erasures can leave rows");
            assert_eq!(said.contains(&warning), behind < 18, "{line} at {node}: {said}");
            assert!(!said.contains("has not finished"), "{line} at {node}: {said}");
        }
    }

    let said = say(rig.server(0), "cluster upgrade");
    let reason = format!("level {own} needs a newer release on node 2 ({release}), node 3 (");
    assert_eq!(said.contains(&reason), behind < own, "{said}");
    assert_eq!(said.contains("the highest already"), behind == own, "{said}");
}
