//! Notes, ids, databases and new names on every node, and after a recovery.

use super::rig::{Cluster, until};
use crate::catalogue::notes::{change, notes};
use crate::fixture::{NAME, insert, range, sharded};
use std::path::Path;
use std::sync::Arc;
use vicinal_engine::{Recovery, Survey};
use vicinal_storage::Disk;
use vicinal_types::{Clock as _, CollectionSpec, ErrorKind, SystemClock};

#[test]
fn all_nodes_and_a_lone_survivor_have_the_same_notes_and_names_but_never_the_same_ids() {
    let cluster = Cluster::of(3);
    let spec = CollectionSpec { name: "old".into(), replicas: Some(3), ..sharded(2) };
    cluster.node(1).create_with_notes("far", spec, Some(b"first"), None).expect("a new name");
    cluster.node(2).rename_collection(("far", "old"), ("", NAME), None).expect("a new name");
    cluster.node(3).drop_database("far", None).expect("it is empty");
    cluster.node(3).create_database("empty", Some(b"kept"), None).expect("a new name");
    insert(&cluster.node(3), &range(0..9), 0).expect("rows");
    let rows = Vec::from_iter((0..9).map(|id| (id, 0)));
    (1..=3).for_each(|node| cluster.wait_rows(node, &rows));

    let changes = [1, 2, 3].map(|node| (cluster.node(node), change(&cluster.node(node), b"won")));
    let outcomes = std::thread::scope(|scope| {
        let racing = changes.map(|(engine, change)| {
            scope.spawn(move || (engine.set_notes(change, None, None), engine.reserve_ids(1 << 20)))
        });
        racing.map(|thread| thread.join().expect("no panic"))
    });
    let lost = outcomes.iter().filter_map(|(set, _)| set.as_ref().err().map(|error| error.kind()));
    assert_eq!(Vec::from_iter(lost), [ErrorKind::Conflict; 2]);
    let mut blocks = Vec::from_iter(outcomes.map(|(_, block)| block.expect("a block")));
    until("node 3 has the notes", || notes(&cluster.node(3), NAME).0 == 2);

    cluster.stop(3);
    until("two nodes go on", || cluster.node(1).reserve_ids(9).map(|it| blocks.push(it)).is_ok());
    [1, 2].into_iter().for_each(|node| cluster.crash(node));
    let disk: Arc<dyn Disk> = Arc::new(cluster.disk(3).clone());
    let survey = Survey::of(&disk, Path::new("data")).expect("it is stopped");
    let recovery = Recovery::plan(vec![survey]).expect("a plan");
    recovery.apply(&disk, Path::new("data")).expect("recovered");
    let survivor = cluster.start(3);
    cluster.wait_rows(3, &rows);
    assert_eq!(notes(&survivor, NAME), (2, b"won".to_vec()));
    assert_eq!(survivor.database("empty").expect("it is there").notes.bytes(), b"kept");
    // Each millisecond has 2^18 ids, so the three large blocks reach 12 ms ahead. No real recovery is that quick.
    let taken = blocks.iter().map(|block| block.end).max().expect("four blocks").cast_unsigned();
    until("the clock has passed all blocks", || (SystemClock.unix_micros() / 1_000) << 18 >= taken);
    until("the survivor leads", || survivor.reserve_ids(9).map(|it| blocks.push(it)).is_ok());
    blocks.sort_by_key(|block| block.start);
    assert!(blocks.windows(2).all(|two| two[0].end <= two[1].start), "{blocks:?}");
}
