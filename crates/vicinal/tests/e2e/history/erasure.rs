//! An erasure removes the bytes, or names the places that have them.

use super::{Desk, SECRET, check_erased, declare_brief, holders, load_expired, paste};
use crate::process::{Starting, json_of, until, write_file};
use crate::standby::tells;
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

#[test]
fn the_undo_of_others_outlasts_the_erasure_of_a_tenant_or_a_row() {
    for scope in ["--key t1", "--key t1 7"] {
        let desk = Desk::loaded(|setup| setup);
        let slips =
            ["t0", "t2"].map(|key| desk.says(&format!("tenants -c docs --drop {key} -y"), &[]));
        desk.says(&format!("erase -c docs {scope} -y"), &["live rows"]);
        let own = desk.says("tenants -c docs --drop t1 -y", &[]);
        check_erased(&desk.server, &[desk.setup.data()], &[&format!("erase -c docs {scope} -y")]);
        slips.iter().for_each(|slip| drop(paste(&desk.server, slip)));
        assert_eq!(desk.count("docs"), 2_000);
        let outcome = if scope.ends_with('7') { "999 rows restored" } else { "error" };
        let undo = own.rsplit_once(": vicinal ").expect("advice").1.trim();
        tells(&desk.server, undo, &[outcome, "were erased"]);
    }
}

#[test]
fn a_cursor_gets_the_deletes_of_erased_rows_and_after_a_restart_only_if_they_are_stored() {
    for stores in [false, true] {
        let tune = |setup: crate::process::Setup| {
            if stores { setup.with("HISTORY__STORE_ERASED_IDS", true) } else { setup }
        };
        let desk = Desk::loaded(tune);
        let read = |name| {
            format!("changes -c docs --cursor-file {}", desk.folder.path().join(name).display())
        };
        let [soon, late, other] = [read("soon"), read("late"), read("other") + " --key t0"];
        [&soon, &late, &other].iter().for_each(|line| drop(desk.says(line, &[])));
        let lines = [
            "update -c docs --key t1 7 --set n=5",
            "delete -c docs --key t1 7",
            "erase -c docs --key t1 -y",
        ];
        check_erased(&desk.server, &[desk.setup.data()], &lines);
        let deleted = desk.says(&soon, &["deleted", r#"{"id":7,"org":"t1"}"#]);
        assert_eq!(deleted.lines().count(), 1, "{deleted}");
        desk.server.kill();
        let server = desk.setup.start();
        let words: &[&str] =
            if stores { &[&deleted, r#""erased""#] } else { &["error", "store_erased_ids"] };
        tells(&server, &format!("{late} --erasures"), words);
        assert_eq!(tells(&server, &format!("{other} --erasures"), &[]), "");
    }
}

#[test]
fn a_row_rule_decides_who_hears_of_an_erased_row() {
    let desk = Desk::loaded(|setup| setup);
    desk.says("delete -c docs --key t1 7", &[]);
    desk.says("erase -c docs -y", &[]);
    let path = |name: &str| desk.folder.path().join(name).display().to_string();
    desk.says(&format!("keys create root --role admin --out {}", path("root")), &[]);
    let read = |name: &str, rule: &str, words: &[&str]| {
        let admin = |line: String| desk.says(&format!("{line} --key-file {}", path("root")), &[]);
        admin(format!("roles grant {name} read --on docs --rows {rule}"));
        admin(format!("keys create {name} --role {name} --out {}", path(name)));
        tells(&desk.server, &format!("changes -c docs --since 1h --key-file {}", path(name)), words)
    };
    read("own", "org='t1'", &["deleted"]);
    assert!(!read("other", "org!='t1'", &[]).contains("deleted"));
    assert!(!read("valued", "n>0", &["error", "row rule"]).contains("deleted"));
}

#[test]
fn a_restored_tenant_and_a_dropped_restore_are_named() {
    let desk = Desk::loaded(|setup| setup);
    let taken = json_of(&desk.server, &["snapshot", "create"]);
    let id = taken["snapshot"].as_str().expect("an id");
    desk.says(&format!("snapshot restore {id} -c docs --key t1 --into tenant"), &[]);
    desk.says(&format!("snapshot restore {id} -c docs --into gone"), &[]);
    desk.says("clone -c gone --into copy", &[]);
    desk.says("drop -c gone -y", &[]);
    desk.says("erase -c docs -y", &["default/tenant", "default/gone", "default/copy"]);
    desk.says("erase -c gone --dropped -y", &["default/docs", id]);
}
