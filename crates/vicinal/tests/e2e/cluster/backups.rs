//! Backups of three nodes, with a far collection that splits.

use super::rig::Rig;
use crate::history::say;
use crate::process::{Setup, names, write_file};
use crate::snapshots::backups::{TICKETS, load, rows};
use crate::snapshots::losses::damage_rows;

#[test]
fn a_far_tenant_and_its_cluster_come_back_from_the_backups_of_a_split_72() {
    let folder = tempfile::tempdir().expect("a directory");
    let path = |name| folder.path().join(name).display().to_string();
    let settings = [
        ("SNAPSHOTS__STORE", &*path("backups")),
        ("SNAPSHOTS__EVERY_S", "1"),
        ("SNAPSHOTS__KEEP__LAST", "1000"),
        ("TIERING__STORE", &path("packs")),
        ("TIERING__TIER", "far"),
        ("TIERING__L2_BYTES", "33554432"),
    ]
    .map(|(key, value)| (key, value.to_owned()));
    let rig = Rig::start_with(3, settings.to_vec());
    let (node, file) = (rig.server(1), path("tickets.yaml"));
    load(node, folder.path());
    let expected = rows(node, "-c tickets");
    write_file(file.as_ref(), format!("{TICKETS}shards: 4"));
    say(node, &format!("apply -f {file}"));
    let id = rig.until("a backup of the split", || {
        let all = node.run(&["snapshot", "list", "--json"]);
        let line = all.lines().find(|line| line.contains("\"shards\":4"))?;
        Some(serde_json::from_str::<serde_json::Value>(line).ok()?["snapshot"].as_str()?.to_owned())
    });
    say(node, "tenants -c tickets --drop 7 --yes");
    assert!(say(node, &format!("snapshot restore {id} -c tickets --key 7")).contains("29 rows"));
    assert_eq!(rows(node, "-c tickets"), expected);
    drop(rig);
    let new =
        settings.iter().fold(Setup::new(folder.path()), |it, (key, value)| it.with(key, value));
    let new = new.with("TIERING__STORE", path("others")).start();
    say(&new, &format!("snapshot restore {id} --everything"));
    assert_eq!(rows(&new, "-c tickets"), expected);
}

#[test]
fn a_snapshot_that_finds_damage_has_the_replica_replaced_92() {
    let folder = tempfile::tempdir().expect("a directory");
    let rig = Rig::start_with(3, vec![("FLUSH__COMPACTION", "false".to_owned())]);
    let node = rig.server(0);
    load(node, folder.path());
    rig.until_whole();
    let expected = rows(node, "-c tickets");
    let create = ["snapshot", "create", "-c", "tickets"];
    node.run(&create);
    let groups = rig.data(0).join("groups");
    let shard = names(&groups).into_iter().find(|name| name.starts_with('2'));
    let damaged = damage_rows(&groups.join(shard.expect("the second collection's shard")));
    rig.until("a snapshot of a new replica", || {
        let output = node.command(&create).output().expect("it starts");
        (output.status.success() && !damaged.exists()).then_some(())
    });
    rig.until_whole();
    say(node, "snapshot restore latest -c tickets --into copy");
    assert_eq!(rows(node, "-c tickets"), expected);
    assert_eq!(rows(node, "-c copy"), expected);
}
