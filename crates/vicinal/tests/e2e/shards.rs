//! A collection with three shards answers like one with a single shard, whatever is done to both.

use crate::process::{Server, Setup, json_of, names, vicinal, write_file};
use serde_json::{Value as Json, json};
use std::path::Path;
use vicinal_client::{Code, Rows};

const ROWS: i64 = 600;

/// Reads whose answers do not depend on the shards.
const READS: [&[&str]; 7] = [
    &["count", "--filter", "price < 40"],
    &["get", "200", "7", "77", "101", "--columns", "**"],
    &["scroll", "--order-by", "price", "--limit", "50", "--columns", "price"],
    &["aggregate", "--by", "kind", "--figures", "min:price,max:price,sum:price"],
    &["search", "--vector", "30,20", "-k", "25", "--exact", "--columns", "kind"],
    &["search", "--vector", "30,20", "-k", "9", "--exact", "--filter", "kind = 'k2'"],
    &["search", "--vector", "5,5", "-k", "4", "--exact", "--group-by", "kind", "--group-size", "3"],
];

fn path(directory: &Path, name: &str) -> String {
    directory.join(name).display().to_string()
}

fn shards_of(server: &Server, collection: &str) -> Vec<Json> {
    let described = json_of(server, &["describe", "-c", collection]);
    described["shards"].as_array().expect("a list").clone()
}

/// Imports the same rows into the collections `one` and `three`.
fn load(server: &Server, directory: &Path) {
    let row =
        |id: i64| format!("{id},k{},{},\"[{}, {}]\"\n", id % 7, id * 13 % 601, id % 61, id % 43);
    let file = path(directory, "rows.csv");
    write_file(
        file.as_ref(),
        format!("id,kind,price,vector\n{}", (0..ROWS).map(row).collect::<String>()),
    );
    server.run(&["import", "-c", "one", &file]);
    server.run(&["import", "-c", "three", &file, "--shards", "3", "--batch-rows", "100"]);
    let refusal = server.fails(&["import", "-c", "three", &file, "--shards", "2"]);
    assert!(refusal.contains("exists with shards: 3"), "{refusal}");
}

fn write_to_both(server: &Server, write: &[&str]) {
    let [one, three] = ["one", "three"].map(|name| server.run(&[write, &["-c", name]].concat()));
    assert_eq!(one, three, "{write:?}");
}

#[track_caller]
fn assert_like_one(server: &Server, collection: &str) {
    for read in READS {
        let [one, other] =
            ["one", collection].map(|name| server.run(&[read, &["-c", name, "--json"]].concat()));
        assert!(!one.is_empty(), "{read:?}");
        assert_eq!(one, other, "{read:?}");
    }
}

#[test]
fn three_shards_answer_like_one_after_writes_a_kill_a_copy_and_a_restore() {
    let directory = tempfile::tempdir().expect("a directory");
    let setup = Setup::new(directory.path());
    let server = setup.start();
    load(&server, directory.path());
    server.run(&["flush", "-c", "three"]);
    write_to_both(&server, &["update", "--filter", "price < 90", "--set", "kind=cheap"]);
    write_to_both(&server, &["delete", "--filter", "price > 550"]);
    write_to_both(&server, &["delete", "3", "4", "5", "4000"]);
    assert_like_one(&server, "three");
    let shown = server.run(&["describe", "-c", "three", "--details"]);
    assert!(
        ["0 to 5460", "5461 to 10921", "10922 to 16383"].iter().all(|of| shown.contains(of)),
        "{shown}"
    );
    assert!(!server.run(&["describe", "-c", "one", "--details"]).contains("slots"));

    server.kill();
    let server = setup.start();
    assert_like_one(&server, "three");

    let file = path(directory.path(), "three.parquet");
    server.run(&["export", "-c", "three", &file]);
    server.run(&["import", "-c", "copy", &file]);
    server.run(&["import", "-c", "five", &file, "--shards", "5"]);
    let snapshot = json_of(&server, &["snapshot", "create", "-c", "three"]);
    assert_eq!(snapshot["collections"][0]["shards"], 3);
    let id = snapshot["snapshot"].as_str().expect("an id");
    server.run(&["snapshot", "verify", id]);
    server.run(&["snapshot", "restore", id, "-c", "three", "--into", "restored"]);
    for (name, shards) in [("copy", 3), ("five", 5), ("restored", 3)] {
        assert_eq!(shards_of(&server, name).len(), shards, "{name}");
        assert_like_one(&server, name);
    }
    server.stop();
    let verified = vicinal(["verify", "--data-dir"]).arg(setup.data()).output().expect("it starts");
    assert!(verified.status.success(), "{verified:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_damaged_shard_is_named_and_the_others_go_on() {
    let directory = tempfile::tempdir().expect("a directory");
    let setup = Setup::new(directory.path());
    let server = setup.start();
    load(&server, directory.path());
    server.run(&["flush", "-c", "three"]);
    let damaged = shards_of(&server, "three").remove(1);
    server.stop();
    let folder = setup.data().join("groups").join(damaged["shard"].to_string());
    let rows = names(&folder).into_iter().find(|name| name.ends_with(".rows"));
    write_file(&folder.join(rows.expect("a segment")), "no segment");

    let server = setup.start();
    let shards = shards_of(&server, "three");
    assert_eq!(
        shards.iter().map(|of| of["problem"] != "").collect::<Vec<_>>(),
        [false, true, false]
    );
    assert!(server.fails(&["count", "-c", "three"]).contains("is missing"));
    let three = server.client().await.collection("three");
    let left = ROWS - damaged["rows"].as_i64().expect("a count");
    assert_eq!(three.count_partial(None).await.expect("the others").value, left.unsigned_abs());
    let mut codes = Vec::new();
    for id in 0..12 {
        let update = three.update(Rows::new([id]).column("kind", vec!["new"])).await;
        codes.push(update.map_or_else(|error| error.code(), |_| Code::Ok));
    }
    assert!(codes.contains(&Code::Ok) && codes.contains(&Code::DataLoss), "{codes:?}");
    server.stop();
}

#[test]
fn a_held_level_refuses_shards_until_the_upgrade() {
    let directory = tempfile::tempdir().expect("a directory");
    let (setup, file) = (Setup::new(directory.path()), path(directory.path(), "c.yaml"));
    let vectors = "vectors:\n  - { name: v, dimension: 2, metric: l2 }\n";
    write_file(file.as_ref(), format!("collection: c\nshards: 3\n{vectors}"));
    let server = setup.start();
    let status = json_of(&server, &["cluster", "status"]);
    let program = &status["nodes"][0]["program_level"];
    assert_eq!((&status["level"], &status["is_held"]), (program, &json!(false)));
    assert_eq!(json_of(&server, &["cluster", "hold", "5"]), json!({ "level": 5, "is_held": true }));

    server.kill();
    let server = setup.start();
    let shown = server.run(&["cluster", "status"]);
    assert!(
        shown.contains("feature level 5, held; `vicinal cluster upgrade` raises it"),
        "{shown}"
    );
    for apply in [&["apply", "-f", &file][..], &["apply", "-f", &file, "--dry-run"]] {
        let refusal = server.fails(apply);
        assert!(
            refusal.contains("held at 5") && refusal.contains("vicinal cluster upgrade"),
            "{refusal}"
        );
    }
    assert_eq!(
        server.run(&["cluster", "upgrade"]),
        format!("feature level raised from 5 to {program}\n")
    );
    assert!(server.run(&["cluster", "upgrade"]).contains("the highest already"));
    server.run(&["apply", "-f", &file]);
    assert_eq!(shards_of(&server, "c").len(), 3);
    server.stop();
}
