//! The data directory of a node in a cluster.
//!
//! The node joined a cluster of one, got its replicas as seeds, and then removed the other node. So
//! it holds the stored forms of a cluster, and one process can open it.

use super::far::text;
use super::{GOLDEN, copy, versions};
use crate::process::{Server, Setup, free_address, until, write_file};
use std::path::Path;

const DECLARATION: &str = "\
collection: points
id: int64
shards: 2
vectors:
  - { name: v, dimension: 2, metric: l2, index: { kind: HNSW, flat_below_rows: 0 } }
columns:
  - { name: form, type: int64 }
";

fn setup(directory: &Path) -> Setup {
    Setup::new(directory).with("CLUSTER__ADDRESS", free_address())
}

fn import(server: &Server, directory: &Path, ids: std::ops::Range<i64>) {
    let row = |id| format!("{{\"id\":{id},\"v\":[{},{}],\"form\":{}}}\n", id % 17, id / 17, id * 3);
    let file = directory.join("rows.jsonl");
    write_file(&file, ids.map(row).collect::<String>());
    server.run(&["import", "-c", "points", text(&file)]);
}

/// Starts a node in a folder of its own, and waits until it has its replicas.
fn join(member: &Server, directory: &Path) -> (Setup, Server) {
    let token = directory.join("token");
    write_file(&token, member.run(&["cluster", "invite"]));
    let setup = setup(&directory.join("joiner"))
        .with("CLUSTER__JOIN", member.address())
        .with("CLUSTER__TOKEN_FILE", token.display());
    let server = setup.start();
    server.run(&["cluster", "status", "--wait", "whole"]);
    (setup, server)
}

/// Lets a third node take the only replica of another collection, and loses that node.
fn give_up_a_shard(member: &Server, directory: &Path) {
    let (home, file) = (tempfile::tempdir().expect("a directory"), directory.join("lost.yaml"));
    let (_, third) = join(member, home.path());
    write_file(&file, DECLARATION.replace("points", "lost").replace("shards: 2", "replicas: 1"));
    member.run(&["apply", "-f", text(&file)]);
    // The cluster may have chosen that node by itself.
    member
        .command(&["cluster", "move", "--shard", "3", "--from", "2", "--to", "3"])
        .output()
        .expect("it runs");
    member.run(&["cluster", "status", "--wait", "whole"]);
    third.kill();
    let mut give_up = member.command(&["cluster", "give-up", "--shard", "3", "--accept-loss"]);
    until("the shard is given up", || give_up.output().ok()?.status.success().then_some(()));
    member.run(&["cluster", "remove", "3"]);
    member.run(&["cluster", "status", "--wait", "whole"]);
}

/// All rows, one a line.
fn rows(server: &Server, directory: &Path) -> String {
    let folder = tempfile::tempdir_in(directory).expect("a directory");
    let file = folder.path().join("all.jsonl");
    server.run(&["export", "-c", "points", text(&file)]);
    let all = std::fs::read_to_string(file).expect("the export");
    let mut lines: Vec<_> = all.lines().map(|line| format!("{line}\n")).collect();
    lines.sort();
    lines.concat()
}

#[test]
fn a_node_of_a_released_version_has_its_rows_and_lets_another_join() {
    let folders = versions().into_iter().map(|version| Path::new(GOLDEN).join(version));
    let folders: Vec<_> = folders.filter(|folder| folder.join("member").exists()).collect();
    assert!(!folders.is_empty(), "no release in {GOLDEN} has the folder of a member");
    for folder in folders {
        let directory = tempfile::tempdir().expect("a directory");
        let setup = setup(directory.path());
        copy(&folder.join("member"), setup.data());
        let server = setup.start();
        let expected = std::fs::read_to_string(folder.join("member.jsonl")).expect("a text");
        assert_eq!(rows(&server, directory.path()), expected);
        let (_, joiner) = join(&server, directory.path());
        assert_eq!(rows(&joiner, directory.path()), expected);
    }
}

/// Also generates the folder `member` of a release.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_of_everything_moves_to_another_node_and_survives_a_kill() {
    let directory = tempfile::tempdir().expect("a directory");
    let (root, file) = (directory.path(), directory.path().join("points.yaml"));
    let first = setup(root).start();
    write_file(&file, DECLARATION);
    first.run(&["apply", "-f", text(&file)]);
    import(&first, root, 0..100);
    let (setup, second) = join(&first, root);
    second.run(&["cluster", "drain", "1", "--wait"]);
    second.run(&["cluster", "remove", "1"]);
    first.stop();
    give_up_a_shard(&second, root);
    import(&second, root, 100..200);
    second.run(&["flush", "-c", "points"]);
    // These stay in the log, with a fence.
    write_file(&file, format!("{DECLARATION}  - {{ name: late, type: bool, nullable: true }}\n"));
    second.run(&["apply", "-f", text(&file)]);
    import(&second, root, 200..220);
    second.run(&["delete", "-c", "points", "--filter", "form < 30"]);
    let expected = rows(&second, root);
    assert_eq!(expected.lines().count(), 210);
    let version = second.client().await.stats().await.expect("figures").version;
    second.kill();
    let killed = root.join("killed");
    copy(setup.data(), &killed);
    assert_eq!(rows(&setup.start(), root), expected);
    if std::env::var_os("UPDATE").is_some() && std::env::var_os("BINARY").is_some() {
        let golden = Path::new(GOLDEN).join(version);
        copy(&killed, &golden.join("member"));
        write_file(&golden.join("member.jsonl"), expected);
    }
}
