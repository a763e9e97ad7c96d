//! An erasure removes the bytes, or names the places that have them.

use super::{Desk, SECRET, check_erased, declare_brief, holders, load_expired};
use crate::process::{Starting, json_of, until, write_file};
use serde_json::json;

#[test]
fn expired_rows_are_erased_and_do_not_come_back() {
    let desk = Desk::start(|setup| setup);
    load_expired(&desk.server, desk.folder.path(), "");
    let lines = ["flush -c brief", "tenants -c brief --drop a -y", "erase -c brief --key a -y"];
    check_erased(&desk.server, &[desk.setup.data()], &lines);
    declare_brief(&desk.server, desk.folder.path(), "");
    assert_eq!(desk.count("brief"), 2, "only the other tenant's expired row is back");
}

#[test]
fn without_expired_rows_a_reader_of_the_feed_goes_on() {
    let desk = Desk::start(|setup| setup);
    load_expired(&desk.server, desk.folder.path(), "");
    check_erased(&desk.server, &[desk.setup.data()], &["erase -c brief -y"]);
    let read =
        format!("changes -c brief --cursor-file {}", desk.folder.path().join("at").display());
    desk.says(&read, &[]);
    desk.says("erase -c brief -y", &[]);
    desk.says("delete -c brief --key b 4", &[]);
    desk.says(&read, &["deleted"]);
}

#[test]
fn files_that_outlived_their_shard_are_erased() {
    let desk = Desk::loaded(|setup| setup);
    desk.says("drop -c docs -y", &[]);
    let folder = desk.setup.data().join("groups/1");
    std::fs::create_dir(&folder).expect("the drop has removed it");
    write_file(&folder.join("00000099.rows"), SECRET);
    check_erased(&desk.server, &[desk.setup.data()], &["erase -c docs --dropped -y"]);
}

#[test]
fn live_rows_of_the_tenant_are_counted() {
    let desk = Desk::loaded(|setup| setup);
    desk.says("erase -c docs --key t1 -y", &["still has 1000 live rows"]);
    desk.says("tenants -c docs --drop t1 -y", &[]);
    assert!(!desk.says("erase -c docs --key t1 -y", &["erased"]).contains("warning"));
}

#[test]
fn restored_copies_are_named_with_their_clones_and_snapshots() {
    let desk = Desk::loaded(|setup| setup);
    let take =
        |name| json_of(&desk.server, &["snapshot", "create", "-c", name])["snapshot"].clone();
    let first = take("docs");
    desk.says(
        &format!("snapshot restore {} -c docs --into d", first.as_str().expect("an id")),
        &[],
    );
    desk.says("clone -c d --into e", &[]);
    let second = take("e");
    load_expired(&desk.server, desk.folder.path(), "");
    take("brief");
    for (name, other) in [("docs", "default/e"), ("e", "default/docs")] {
        let erased = json_of(&desk.server, &["erase", "-c", name, "-y"]);
        assert_eq!(erased["clones"], json!(["default/d", other]));
        let snapshots = erased["snapshots"].as_array().expect("a list");
        assert!(snapshots.len() == 2 && snapshots.contains(&first) && snapshots.contains(&second));
        assert_eq!(erased["warnings"], json!([]));
    }
}

#[test]
fn a_snapshot_that_is_being_written_is_named() {
    let desk = Desk::loaded(|setup| setup.with("SNAPSHOTS__BYTES_PER_SECOND", 65_536));
    let taking = Starting::new(desk.server.command(&["snapshot", "create"]));
    let store = desk.setup.data().join("snapshots");
    until("its first file", || holders(&store, &[0]).pop());
    desk.says("delete -c docs --filter n<0", &[]);
    // On a slow machine it has ended by now, and is named by its id.
    desk.says("erase -c docs -y", &["snapshot", "have the rows"]);
    assert!(taking.ended().status.success() && !holders(&store, SECRET.as_bytes()).is_empty());
    assert!(!desk.says("erase -c docs -y", &["snapshot `"]).contains("warning"));
}
