//! Data directories with a past: one with a clone and a drop, and one with a backup and a cursor.

use super::{check_released, copy, folders, kill_and_keep};
use crate::process::{Server, Setup, until, write_file};
use std::path::Path;

/// The directory is to keep its past for ten years, which is the most.
fn setup(directory: &Path) -> Setup {
    Setup::new(directory).with("HISTORY__KEEP_S", "315360000")
}

fn answers(server: &Server) -> String {
    let history: serde_json::Value =
        serde_json::from_str(&server.run(&["history", "--json"])).expect("JSON");
    format!("{}\n{}\n", history["collections"][0]["writes"], history["drops"])
}

fn take_all_back(server: &Server) {
    let counts =
        || ["docs", "gone"].map(|name| server.run(&["count", "-c", name]).trim().to_owned());
    server.run(&["undrop", "-c", "gone"]);
    assert_eq!(counts(), ["2", "7"]);
    let writes: serde_json::Value =
        serde_json::from_str(answers(server).lines().next().expect("a line")).expect("JSON");
    for listed in writes.as_array().expect("writes") {
        server.run(&[
            "undo",
            "-c",
            "docs",
            "--write",
            listed["write"].as_str().expect("a position"),
        ]);
    }
    assert_eq!(counts(), ["9", "7"]);
}

#[test]
fn the_past_of_released_versions_can_be_taken_back() {
    check_released("past", setup, answers, take_all_back);
}

/// Also generates the folder `past` of a release.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_of_everything_with_a_past_survives_a_kill() {
    let directory = tempfile::tempdir().expect("a directory");
    let (setup, rows) = (setup(directory.path()), directory.path().join("rows.jsonl"));
    let server = setup.start();
    write_file(
        &rows,
        (0..9).map(|id| format!("{{\"id\":{id},\"v\":[{id}.5,1.5]}}\n")).collect::<String>(),
    );
    server.run(&["import", "-c", "docs", &rows.display().to_string()]);
    let delete = |filter| server.run(&["delete", "-c", "docs", "--filter", filter]);
    delete("id < 2");
    server.run(&["clone", "-c", "docs", "--into", "gone"]);
    server.run(&["drop", "-c", "gone", "--yes"]);
    delete("id < 6");
    server.run(&["flush", "-c", "docs"]);
    delete("id = 6");
    let expected = answers(&server);
    kill_and_keep(server, &setup, "past", &expected).await;
    let server = setup.start();
    assert_eq!(answers(&server), expected);
    take_all_back(&server);
}

/// The changes behind the cursor in a data directory, and the rows of its backup.
fn check_feed(setup: &Setup, expected: &str) {
    let (server, cursor) = (setup.start(), setup.data().join("cursor").display().to_string());
    assert_eq!(server.run(&["changes", "-c", "docs", "--cursor-file", &cursor]), expected);
    server.run(&["drop", "-c", "docs", "--yes"]);
    server.run(&["snapshot", "restore", "latest"]);
    assert_eq!(server.run(&["count", "-c", "docs"]).trim(), "1");
}

#[test]
fn cursors_and_backups_of_released_versions_are_taken() {
    for folder in folders("feed") {
        let directory = tempfile::tempdir().expect("a directory");
        let setup = setup(directory.path());
        copy(&folder.join("data"), setup.data());
        check_feed(&setup, &std::fs::read_to_string(folder.join("answers.txt")).expect("a text"));
    }
}

/// Also generates the folder `feed` of a release.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_of_everything_with_a_feed_survives_a_kill() {
    let directory = tempfile::tempdir().expect("a directory");
    let (plain, rows) = (setup(directory.path()), directory.path().join("rows.jsonl"));
    write_file(&rows, "{\"id\":1,\"v\":[0.5,1.5]}\n");
    let (server, import) =
        (plain.start(), ["import", "-c", "docs", "--upsert", &rows.display().to_string()]);
    let cursors =
        [plain.data(), directory.path()].map(|at| at.join("cursor").display().to_string());
    let changes = |server: &Server, at: usize| {
        server.run(&["changes", "-c", "docs", "--cursor-file", &cursors[at]])
    };
    server.run(&import);
    (0..2).for_each(|at| drop(changes(&server, at)));
    (0..2).for_each(|_| drop(server.run(&import)));
    server.stop();
    let server = setup(directory.path()).with("SNAPSHOTS__EVERY_S", 3_600).start();
    until("a backup", || server.run(&["snapshot", "list", "--json"]).find("docs"));
    server.run(&["delete", "-c", "docs", "--filter", "id = 1"]);
    let expected = changes(&server, 1);
    assert_eq!(expected.lines().count(), 3);
    kill_and_keep(server, &plain, "feed", &expected).await;
    check_feed(&plain, &expected);
}
