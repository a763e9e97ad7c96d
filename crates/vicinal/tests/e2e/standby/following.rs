//! A standby follows erasures, and users, keys and roles.

use super::{Pair, rows, tells};
use crate::history::{SECRET, holders, say};
use crate::process::{Setup, Starting, json_of, until};

impl Pair {
    fn standby_has_secret(&self) -> bool {
        !holders(&self.folder.path().join("b"), SECRET.as_bytes()).is_empty()
    }
}

#[test]
fn a_standby_erases_what_its_primary_has_erased() {
    for lines in [
        "delete -c docs --key t1 7; erase -c docs --key t1 7 -y",
        "tenants -c docs --drop t1 -y; erase -c docs --key t1 -y",
        "update -c docs --key t1 7 --set body=x; erase -c docs -y",
        "drop -c docs --erase -y",
    ] {
        let pair = Pair::in_step();
        assert!(pair.standby_has_secret());
        pair.run(lines);
        assert!(!pair.follow("--once", &["erased, as on the primary"]).contains("compared"));
        assert!(!pair.standby_has_secret(), "{lines}");
        assert!(!pair.follow("--once", &[]).contains("erased"));
        pair.follow("--check", &[]);
    }
}

#[test]
fn the_erasure_of_another_collection_with_its_number_spares_a_copy() {
    let pair = Pair::in_step();
    let [newer, older] = ["a", "older"].map(|name| Setup::new(&pair.folder.path().join(name)));
    pair.primary.stop();
    crate::golden::copy(newer.data(), older.data());
    let pair = Pair { primary: newer.start(), ..pair };
    pair.run("clone -c docs --into lost");
    pair.follow("--once", &[]);
    let pair = pair.with_primary_from("older");
    pair.run("clone -c docs --into trial; drop -c trial --erase -y");
    pair.follow("--once", &["default/lost: it stays"]);
    assert_eq!(rows(&pair.standby, "lost").len(), 3_000);
}

#[test]
fn keys_come_and_go_with_those_of_the_primary() {
    let pair = Pair::in_step();
    let [root, own, old, new] = ["root", "own", "old", "new"].map(|name| pair.path(name));
    pair.run(&format!("keys create root --role admin --out {root}"));
    pair.follow(&format!("--once --access --from-key-file {root}"), &["error", "create a key"]);
    say(&pair.standby, &format!("keys create own --role admin --out {own}"));
    let both = format!("--access --from-key-file {root} --key-file {own}");
    let admin = |line: &str| pair.run(&format!("{line} --key-file {root}"));
    let count = |key: &str, words: &[&str]| {
        tells(&pair.standby, &format!("count -c docs --key-file {key}"), words)
    };
    admin("roles grant some read --on docs --rows org='t1'");
    admin(&format!("keys create old --role some --out {old}"));
    pair.follow(&format!("--once {both}"), &[]);
    count(&old, &["1000"]);
    let shown = tells(&pair.standby, &format!("standby status --key-file {old}"), &["whole"]);
    assert!(!shown.contains(&pair.primary.address()), "{shown}");
    tells(&pair.standby, &format!("keys drop old --key-file {root}"), &["error", "is a standby"]);
    admin("keys drop old");
    let lesser = pair.path("lesser");
    admin("roles grant boss manage --on *");
    admin(&format!("keys create lesser --role boss --out {lesser}"));
    // The standby remembers it.
    let both = both.replace("--access ", "");
    admin(&format!("keys create new --role some --out {new}"));
    pair.follow(&format!("--check {both}"), &["error", "key/old: only on", "key/new"]);
    pair.follow(&format!("--once {both}"), &["key/old: removed"]);
    count(&old, &["error"]);
    count(&new, &["1000"]);
    pair.follow(
        &format!("--once --access=false --from-key-file {root} --key-file {lesser}"),
        &["error", "admin"],
    );
    assert!(!pair.follow(&format!("--check {both}"), &[]).contains("not compared"));
}

#[test]
fn an_erasure_that_a_drop_has_overtaken_is_named() {
    let pair = Pair::in_step();
    pair.run("delete -c docs --key t1 7; erase -c docs -y; drop -c docs -y");
    pair.follow("--once", &["default/docs: it may have rows that were erased"]);
    tells(&pair.standby, "standby promote", &["the primary has erased: default/docs"]);
}

#[test]
fn a_key_that_sees_only_some_collections_makes_no_standby() {
    let pair = Pair::in_step();
    let [root, narrow] = ["root", "narrow"].map(|name| pair.path(name));
    pair.run(&format!(
        "clone -c docs --into unseen; keys create root --role admin --out {root}; \
         roles grant some read --on docs --key-file {root}; \
         keys create narrow --role some --out {narrow} --key-file {root}"
    ));
    pair.follow(&format!("--once --from-key-file {narrow}"), &["error", "could lack collections"]);
}

#[test]
fn a_sync_that_has_waited_keeps_the_later_choice_of_access() {
    let pair = Pair::in_step();
    let [root, own] = ["root", "own"].map(|name| pair.path(name));
    pair.run(&format!("keys create root --role admin --out {root}"));
    say(&pair.standby, &format!("keys create own --role admin --out {own}"));
    let keys = format!("--from-key-file {root} --key-file {own}");
    let line = format!("sync {} --standby --access {keys}", pair.source());
    let _service = Starting::new(pair.standby.command(&Vec::from_iter(line.split(' '))));
    let running = || {
        let status = json_of(&pair.standby, &["standby", "status", "--key-file", &own]);
        Some(status["roles"][0].clone()).filter(|role| !role["reported_us"].is_null())
    };
    assert_eq!(until("the service owns it", running)["has_access"], true);
    pair.follow(&format!("--once --access=false {keys}"), &[]);
    assert_eq!(until("it owns it again", running)["has_access"], false);
}
