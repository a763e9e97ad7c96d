//! A data directory with renamed collections and an empty database.

use super::{check_released, kill_and_keep};
use crate::process::{Server, Setup, write_file};

const DECLARATION: &str = "\
collection: first
vectors:
  - { name: v, dimension: 2, metric: l2 }
";

const READS: [&[&str]; 5] = [
    &["databases", "list"],
    &["alias", "list"],
    &["count", "-c", "second"],
    &["count", "-c", "live"],
    &["count", "-c", "moved", "--database", "attic"],
];

const EXPECTED: &str = r#"{"database":"attic","collections":1}
{"database":"default","collections":1}
{"database":"empty","collections":0}
{"alias":"live","collection":"second"}
"#;

fn answers(server: &Server) -> String {
    READS.map(|flags| server.run(&[flags, &["--json"]].concat())).concat()
}

#[test]
fn names_and_databases_of_released_versions_give_their_answers() {
    check_released("names", Setup::new, answers, |server| {
        server.run(&["rename", "-c", "second", "third"]);
        server.run(&["databases", "drop", "empty"]);
    });
}

/// Also generates the folder `names` of a release.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_of_everything_with_new_names_and_databases_survives_a_kill() {
    let directory = tempfile::tempdir().expect("a directory");
    let [declaration, rows] = ["first.yaml", "rows.jsonl"].map(|name| directory.path().join(name));
    write_file(&declaration, DECLARATION);
    let setup = Setup::new(directory.path());
    let server = setup.start();
    let renames: [&[&str]; 2] = [&["moved", "--to-database", "attic"], &["second"]];
    for (count, to) in [3, 5].into_iter().zip(renames) {
        server.run(&["apply", "-f", &declaration.display().to_string()]);
        let lines = (0..count).map(|id| format!("{{\"id\":{id},\"v\":[{id},1]}}\n"));
        write_file(&rows, lines.collect::<String>());
        server.run(&["import", "-c", "first", &rows.display().to_string()]);
        server.run(&[&["rename", "-c", "first"], to].concat());
    }
    server.run(&["alias", "set", "live", "second"]);
    for [verb, name] in [["create", "empty"], ["create", "gone"], ["drop", "gone"]] {
        server.run(&["databases", verb, name]);
    }
    let refusal = server.fails(&["databases", "drop", "attic"]);
    assert!(refusal.contains("still has the collection `moved`"), "{refusal}");
    let expected = answers(&server);
    let parsed = |text: &str| -> Vec<serde_json::Value> {
        text.lines().map(|line| serde_json::from_str(line).expect("a line of JSON")).collect()
    };
    assert_eq!(parsed(&expected)[..4], parsed(EXPECTED));
    assert_eq!(Vec::from_iter(parsed(&expected)[4..].iter().map(|of| &of["rows"])), [5, 5, 3]);
    kill_and_keep(server, &setup, "names", &expected).await;
    assert_eq!(answers(&setup.start()), expected);
}
