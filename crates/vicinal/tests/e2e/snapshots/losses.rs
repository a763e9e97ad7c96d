//! Backups and `latest` after a collection was lost or damaged.

use super::backups::{TICKETS, await_backup, load};
use super::{Desk, json, text};
use crate::history::say;
use crate::process::{Server, Setup, names, until, write_file};
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};

/// Changes a bit of the first rows in a shard's folder, in place. Returns the file.
pub(crate) fn damage_rows(folder: &Path) -> PathBuf {
    let name = names(folder).into_iter().filter(|name| name.ends_with(".rows")).min();
    let path = folder.join(name.expect("a sealed segment"));
    let at = 4_096 + 17;
    let mut byte = [0];
    let file = std::fs::File::options().read(true).write(true).open(&path).expect("a file");
    file.read_exact_at(&mut byte, at).expect("a section");
    file.write_all_at(&[byte[0] ^ 1], at).expect("a disk that works");
    path
}

/// A server that takes a backup every second, and keeps one.
fn scheduled(desk: &Desk, name: &str) -> Setup {
    let setup = desk.setup(name).with("SNAPSHOTS__EVERY_S", 1).with("SNAPSHOTS__KEEP__LAST", 1);
    setup.with("SNAPSHOTS__KEEP__DAYS", 0).with("SNAPSHOTS__KEEP__WEEKS", 0)
}

fn create_empty(desk: &Desk, server: &Server, database: &str) {
    let file = desk.directory.path().join("empty.yaml");
    write_file(&file, TICKETS);
    say(server, &format!("apply -f {} --database {database}", file.display()));
}

#[track_caller]
fn check_says(server: &Server, line: &str, words: &str) {
    let said = say(server, line);
    assert!(said.contains(words), "{line}: {said}");
}

/// Checks that a restore offers the full and the empty collection. Returns the full one's snapshot.
#[track_caller]
fn check_in_doubt(server: &Server, flags: &[&str]) -> String {
    let refusal = server.fails(&[&["snapshot", "restore", "latest"], flags].concat());
    assert!(refusal.contains("with 0 rows in "), "{refusal}");
    let (_, rest) = refusal.split_once("with 290 rows in ").expect(&refusal);
    rest.split_once(" of cluster ").expect(&refusal).0.to_owned()
}

fn await_finding(server: &Server, words: &str) {
    until(words, || {
        let output = server.command(&["doctor", "--json"]).output().expect("it starts");
        String::from_utf8_lossy(&output.stdout).find(words)
    });
}

#[test]
fn a_new_empty_collection_does_not_pass_for_that_of_a_lost_server_92() {
    let desk = Desk::new();
    let old = desk.setup("old").start();
    load(&old, desk.directory.path());
    say(&old, "snapshot create");
    old.kill();
    let new = desk.setup("new").start();
    create_empty(&desk, &new, "default");
    say(&new, "snapshot create");
    say(&new, "drop -c tickets --yes");
    let id = check_in_doubt(&new, &[]);
    assert_eq!(check_in_doubt(&new, &["-c", "tickets"]), id);
    assert_eq!(check_in_doubt(&new, &["-c", "tickets", "--key", "7"]), id);
    check_says(&new, &format!("snapshot restore {id} --everything"), "290 rows");

    // It stays the same collection through a restore and an undrop, however it shrinks.
    say(&new, "snapshot create");
    say(&new, "drop -c tickets --yes");
    say(&new, "undrop -c tickets");
    say(&new, "delete -c tickets --filter n<280");
    say(&new, "snapshot create");
    check_says(&desk.setup("third").start(), "snapshot restore latest", ": 20 rows");
}

#[test]
fn latest_stays_in_its_database_and_follows_a_rebuild_92() {
    let desk = Desk::new();
    let server = desk.setup("node").start();
    load(&server, desk.directory.path());
    say(&server, "snapshot create -c tickets");
    create_empty(&desk, &server, "test");
    say(&server, "snapshot create -c tickets --database test");
    say(&server, "drop -c tickets --yes");
    check_says(&server, "snapshot restore latest -c tickets --into-database default", "290 rows");
    check_in_doubt(&server, &["-c", "tickets", "--into", "copy"]);

    say(&server, "drop -c tickets --yes");
    load(&server, desk.directory.path());
    say(&server, "delete -c tickets --filter n<100");
    say(&server, "snapshot create");
    let restore = "snapshot restore latest -c tickets --into-database default --into copy";
    check_says(&server, restore, "200 rows");
}

#[test]
fn the_last_backup_of_a_lost_collection_outlives_those_of_its_namesake_92() {
    let desk = Desk::new();
    let server = scheduled(&desk, "node").start();
    load(&server, desk.directory.path());
    await_backup(&server, &[]);
    say(&server, "drop -c tickets --yes");
    create_empty(&desk, &server, "default");
    await_backup(&server, &[]);
    create_empty(&desk, &server, "other");
    say(&server, "drop -c tickets --yes");
    await_backup(&server, &[]);
    check_says(&server, "snapshot list --json", "\"rows\":290");
    await_finding(&server, "backup_held");
    let id = check_in_doubt(&server, &["-c", "default/tickets"]);
    check_says(&server, &format!("snapshot restore {id}"), "290 rows");
    until("it expires", || (!say(&server, "snapshot list").contains(&id)).then_some(()));
}

#[test]
fn a_damaged_collection_keeps_its_last_copy_and_stops_no_other_backup_92() {
    let desk = Desk::new();
    let setup = scheduled(&desk, "node");
    let server = setup.start();
    load(&server, desk.directory.path());
    await_backup(&server, &[]);
    server.stop();
    // The clone shares the file, and is in no backup.
    let server = desk.setup("node").start();
    say(&server, "clone -c tickets --into twin");
    create_empty(&desk, &server, "sound");
    server.stop();
    damage_rows(&setup.data().join("groups/1"));
    let server = setup.start();
    await_backup(&server, &[]);
    await_finding(&server, "could not read `default/tickets`");
    server.kill();

    let new = desk.setup("new").start();
    let label = text(&json(&new, &["snapshot", "list"]).pop().expect("a backup"), "label");
    let said = say(&new, "snapshot restore latest");
    for words in ["`default/tickets`, and has it as it was in", "`default/twin`, and lacks it"] {
        assert!(label.contains(words) && said.contains(words), "{label}\n{said}");
    }
    assert!(said.contains("`tickets`: 290 rows") && said.contains("`sound/tickets`"), "{said}");
    check_says(&new, "snapshot restore latest -c default/tickets --key 7", "as it was in");

    desk.files().iter().for_each(|file| write_file(file, "damaged in the store too"));
    let server = setup.with("SNAPSHOTS__VERIFY_S", 1).start();
    await_backup(&server, &[]);
    check_says(&server, "snapshot list --json", "`default/tickets`, and lacks it");
    check_says(&server, "snapshot list --json", "\"rows\":290");
}

#[test]
fn whoever_finds_damage_keeps_all_users_of_the_file_from_serving_it_92() {
    for finder in [&["snapshot", "create", "-c", "tickets"][..], &["verify", "-c", "tickets"]] {
        let desk = Desk::new();
        let setup = desk.setup("node").with("STORAGE__VERIFY_S", 0);
        let server = setup.start();
        load(&server, desk.directory.path());
        say(&server, "clone -c tickets --into twin");
        damage_rows(&setup.data().join("groups/1"));
        server.fails(finder);
        for name in ["tickets", "twin"] {
            until("a refusal that names the file", || {
                let output = server.command(&["count", "-c", name]).output().expect("it starts");
                String::from_utf8_lossy(&output.stderr).find(".rows")
            });
        }
    }
}

#[test]
fn a_merge_copies_no_damage_and_starts_the_repair_92() {
    let desk = Desk::new();
    let setup = desk.setup("node").with("STORAGE__VERIFY_S", 0);
    let server = setup.start();
    load(&server, desk.directory.path());
    say(&server, "clone -c tickets --into twin");
    damage_rows(&setup.data().join("groups/1"));
    // It merges each segment that has deleted rows.
    server.fails(&["erase", "-c", "tickets", "-y"]);
    for name in ["tickets", "twin"] {
        until("a refusal that names the file", || {
            let output = server.command(&["count", "-c", name]).output().expect("it starts");
            String::from_utf8_lossy(&output.stderr).find(".rows")
        });
    }
}

#[test]
fn the_doctor_tells_of_backups_in_the_data_directory_92() {
    let desk = Desk::new();
    let server = Setup::new(desk.directory.path()).with("SNAPSHOTS__EVERY_S", 3_600).start();
    await_finding(&server, "backups_beside_data");
}

#[test]
fn latest_names_the_later_snapshots_of_single_collections_and_what_it_leaves_92() {
    let desk = Desk::new();
    let old = desk.setup("old").start();
    load(&old, desk.directory.path());
    say(&old, "snapshot create");
    say(&old, "delete -c tickets --filter n<100");
    let later = text(&json(&old, &["snapshot", "create", "-c", "tickets"])[0], "snapshot");
    old.kill();
    let new = desk.setup("new").start();
    let warning = format!("`default/tickets` has the later snapshot {later}, with 200 rows");
    check_says(&new, "snapshot restore latest", &warning);
    check_says(&new, "snapshot restore latest", "it keeps all changes since");
}
