//! A data directory with a shard key, a large tenant and splits, in files and in the log.

use super::{check_released, kill_and_keep};
use crate::process::{Server, Setup, write_file};

const DECLARATION: &str = "\
collection: tenants
shard_key: org
replication: sync
auto_split: true
segments: { max_rows: 1100 }
vectors:
  - { name: v, dimension: 2, metric: l2 }
columns:
  - { name: org, type: string }
";

const READS: [&[&str]; 6] = [
    &["count", "--key", "org5"],
    &["tenants", "--order", "key", "--all"],
    &["search", "--key", "large", "--vector", "7.2,3", "-k", "8"],
    &["search", "--key", "org3", "--vector", "7.2,3", "-k", "8"],
    &["search", "--vector", "2.2,3", "-k", "20"],
    &["get", "--key", "org5", "1", "3", "4"],
];

/// The first rows are of one tenant, and each other one has 20.
fn row(at: usize) -> String {
    let (org, id) = match at.checked_sub(1_200) {
        None => ("large".to_owned(), at),
        Some(at) => (format!("org{}", at / 20), at % 20),
    };
    format!("{{\"id\":{id},\"org\":\"{org}\",\"v\":[{id},{}]}}\n", at % 7)
}

fn answers(server: &Server) -> String {
    let read = |flags: &[&str]| {
        let found = server.run(&[flags, &["-c", "tenants", "--json"]].concat());
        let stable = found.lines().map(|line| {
            let mut line: serde_json::Value = serde_json::from_str(line).expect("a line of JSON");
            // It is estimated from the segments, which merges change.
            line.as_object_mut().map(|fields| fields.remove("bytes"));
            format!("{line}\n")
        });
        format!("{flags:?}\n{}", String::from_iter(stable))
    };
    READS.map(read).concat()
}

#[test]
fn tenants_and_splits_of_released_versions_give_their_answers() {
    check_released("tenants", Setup::new, answers, |server| {
        server.run(&["delete", "-c", "tenants", "--key", "org1", "1"]);
    });
}

/// Also generates the folder `tenants` of a release.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_of_everything_with_tenants_and_splits_survives_a_kill() {
    let directory = tempfile::tempdir().expect("a directory");
    let [declaration, rows] =
        ["tenants.yaml", "rows.jsonl"].map(|name| directory.path().join(name));
    let setup = Setup::new(directory.path());
    let server = setup.start();
    for (shards, ids) in [(1, 0..1_400), (2, 1_400..1_500), (3, 1_500..1_600)] {
        write_file(&declaration, format!("{DECLARATION}shards: {shards}\n"));
        server.run(&["apply", "--wait", "-f", &declaration.display().to_string()]);
        write_file(&rows, ids.map(row).collect::<String>());
        let flags: &[&str] = if shards < 3 { &["--wait-indexed"] } else { &[] };
        server.run(&[&["import", "-c", "tenants", &rows.display().to_string()], flags].concat());
    }
    server.run(&["delete", "-c", "tenants", "--key", "org5", "2"]);
    server.run(&["tenants", "-c", "tenants", "--drop", "org7", "--yes"]);
    let expected = answers(&server);
    assert!(expected.lines().count() > 60, "{expected}");
    kill_and_keep(server, &setup, "tenants", &expected).await;
    assert_eq!(answers(&setup.start()), expected);
}
