//! A collection that grows over more nodes under load, and the modes of replication.

use super::load::{Load, upsert};
use super::rig::{COLLECTION, Ledger, Rig};
use super::{long_run, report};
use crate::message::{collections_stub, rows_stub};
use crate::process::{built_program, write_file};
use std::collections::BTreeSet;
use std::time::Duration;
use tonic::{Code, Status};
use vicinal_client::proto;

/// The ids of rows that lie still begin here, beyond those of the writers.
const FIRST_STILL_ID: i64 = 1_000_000;

const DECLARATION: &str = "\
collection: ledger
replicas: 3
sync_wait_ms: 5000
vectors: [{ name: v, dimension: 8, metric: l2 }]
columns: [{ name: form, type: int64 }]
";

pub(super) fn declare(rig: &Rig, spec: proto::CollectionSpec) {
    let request = proto::ApplyCollectionRequest { spec: Some(spec), ..Default::default() };
    let mut stub = collections_stub(&rig.channel(0));
    rig.runtime.block_on(stub.apply_collection(request)).expect("a declaration");
}

fn write(rig: &Rig, node: usize, ids: &BTreeSet<i64>) -> Result<proto::UpsertResponse, Status> {
    Ok(rig.runtime.block_on(rows_stub(&rig.channel(node)).upsert(upsert(ids, 1)))?.into_inner())
}

/// The number of shards, and of replicas on each node.
fn spread(rig: &Rig) -> Option<(usize, [usize; 5])> {
    let status = rig.status(0).filter(|status| status.is_whole)?;
    let mut counts = [0; 5];
    for replica in status.shards[1..].iter().flat_map(|shard| &shard.replicas) {
        counts[usize::try_from(replica.node_id).ok()? - 1] += 1;
    }
    Some((status.shards.len() - 1, counts))
}

/// The steward balances after a calm minute. A short run does not wait for that, and moves two replicas.
#[test]
fn one_shard_on_three_nodes_becomes_six_on_five_under_load() {
    let (mut rig, asked) = (Rig::start(3, 1, &[]), long_run("CLUSTER_ROWS"));
    let segments = asked.map_or(Rig::spec("", 1, 3).segments, |_| None);
    let spec = |shards| proto::CollectionSpec { segments, ..Rig::spec(COLLECTION, shards, 3) };
    declare(&rig, spec(1));
    let still = Vec::from_iter((FIRST_STILL_ID..).take(asked.unwrap_or(1_000)));
    for ids in still.chunks(10_000) {
        write(&rig, 0, &ids.iter().copied().collect()).expect("rows");
    }
    let load = Load::start(&rig);
    load.advance(20);
    load.take_gaps();
    (0..2).for_each(|_| rig.add_node(&built_program(), None));
    declare(&rig, spec(6));
    rig.until("six shards", || spread(&rig).filter(|(shards, _)| *shards == 6));
    let of_splits = load.take_gaps();
    for (shard, to) in [("2", "4"), ("3", "5")].into_iter().filter(|_| asked.is_none()) {
        rig.server(0).run(&["cluster", "move", "--shard", shard, "--from", "1", "--to", to]);
    }
    let least = if asked.is_some() { 3 } else { 1 };
    let is_spread =
        || spread(&rig).filter(|(_, counts)| counts.iter().all(|count| *count >= least));
    (0..10).find_map(|_| super::rig::patiently(is_spread)).expect("the new nodes get replicas");
    let of_moves = load.take_gaps();
    assert_eq!(load.errors(), [""; 0]);
    let mut ledger: Ledger = load.finish();
    ledger.extend(still.into_iter().map(|id| (id, 1)));
    let bound = asked.map(|_| Duration::from_secs(2));
    report("growth: two nodes join, and one shard splits into six", &[of_splits], bound);
    report("growth: the steward spreads them", &[of_moves], bound);
    if asked.is_some() {
        // Replicas have other segments than their leader until its merges have built their indexes.
        rig.server(0).run(&["flush", "-c", COLLECTION, "--wait-indexed"]);
    }
    rig.check(&ledger);
}

#[test]
fn a_write_says_how_many_copies_have_it_in_each_mode() {
    let mut rig = Rig::start(3, 1, &[]);
    let directory = tempfile::tempdir().expect("a directory");
    let set = |rig: &Rig, node, mode: &str, is_strict: bool| {
        let file = directory.path().join("ledger.yaml");
        write_file(&file, format!("{DECLARATION}replication: {mode}\nsync_strict: {is_strict}\n"));
        rig.server(node).run(&["apply", "-f", &file.display().to_string()]);
    };
    let copies = |rig: &Rig, node, id| {
        let answer = write(rig, node, &[id].into())?;
        let copies = answer.copies.expect("copies");
        Ok::<_, Status>((copies.synced, copies.voters, copies.pending, answer.inserted))
    };
    assert!(matches!(copies(&rig, 0, 1).expect("quorum"), (2 | 3, 3, false, 1)));
    set(&rig, 0, "sync", false);
    assert_eq!(copies(&rig, 1, 2).expect("sync"), (3, 3, false, 1));
    set(&rig, 0, "async", false);
    // A leader that has stood still for a moment waits for a majority.
    let early = rig.until("an early answer", || copies(&rig, 2, 3).ok().filter(|copies| copies.2));
    assert_eq!((early.1, early.3), (3, 0), "it has no counts");
    rig.check(&[(1, 1), (2, 1), (3, 1)].into());

    let leader = rig.leader();
    rig.kill((leader + 1) % 3);
    set(&rig, leader, "sync", true);
    let refusal = rig.until("a refusal", || {
        copies(&rig, leader, 4).err().filter(|status| status.message().contains("nothing is heard"))
    });
    assert_eq!(refusal.code(), Code::Unavailable);
    set(&rig, leader, "sync", false);
    assert_eq!(copies(&rig, leader, 5).expect("most voters"), (2, 3, false, 1));
}
