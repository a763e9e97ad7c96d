//! A data directory with text indexes and a sparse column, in files and in the log.

use super::{check_released, kill_and_keep};
use crate::process::{Server, Setup, until, write_file};

const DECLARATION: &str = "\
collection: words
id: int64
vectors:
  - { name: terms, sparse: true }
columns:
  - { name: title, type: string }
  - { name: body, type: string }
texts:
  - { name: text, columns: { title: 2, body: 1 }, language: english }
  - { name: code, columns: [title], split: code, accents: keep, positions: false, b: 0.5 }
";

const SEARCHES: [&[&str]; 5] = [
    &["--text", "playing dog n17"],
    &["--text", "\"dogs play\" -cafe", "--syntax"],
    &["--text", "向量"],
    &["--text", "read café", "--text-index", "code"],
    &["--sparse", "0:1,4000000000:2"],
];

fn row(id: usize) -> String {
    let title = ["readFile", "Café", "向量数据库", "A dog"][id % 4];
    let body = format!("{}{}n{id}", "Dogs ".repeat(id % 3), "played. ".repeat(id % 11));
    let terms = format!(r#"{{"0":{}.25,"{}000000000":-{}.5}}"#, id % 53, 1 + id % 4, id % 7);
    format!("{{\"id\":{id},\"title\":\"{title}\",\"body\":\"{body}\",\"terms\":{terms}}}\n")
}

fn answers(server: &Server) -> String {
    let search = |flags: &[&str]| {
        let line =
            [&["search", "-c", "words", "-k", "8", "--columns", "terms", "--json"], flags].concat();
        let found = server.run(&line);
        assert_eq!(found.lines().count(), 8, "{found}");
        format!("{flags:?}\n{found}")
    };
    SEARCHES.map(search).concat()
}

#[test]
fn postings_of_released_versions_give_their_answers() {
    check_released("words", Setup::new, answers, is_renewed);
}

/// An index of the first analysis knows no columns in a query.
fn is_renewed(server: &Server) {
    let count = |text| {
        let flags = ["--text", text, "--syntax", "-k", "500", "--json"];
        server.run(&[&["search", "-c", "words"], &flags[..]].concat()).lines().count()
    };
    until("the index is built anew", || (count("title:dog") == 120).then_some(()));
    assert!(count("dog") > 300);
}

/// Also generates the folder `words` of a release.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_of_everything_with_words_survives_a_kill() {
    let directory = tempfile::tempdir().expect("a directory");
    let [declaration, rows] = ["words.yaml", "rows.jsonl"].map(|name| directory.path().join(name));
    let setup = Setup::new(directory.path());
    let server = setup.start();
    write_file(&declaration, DECLARATION);
    server.run(&["apply", "-f", &declaration.display().to_string()]);
    for (ids, flags) in [(0..400, &["--wait-indexed"][..]), (400..500, &[])] {
        write_file(&rows, ids.map(row).collect::<String>());
        server.run(&[&["import", "-c", "words", &rows.display().to_string()], flags].concat());
    }
    server.run(&["delete", "-c", "words", "--filter", "id % 50 = 3"]);
    let expected = answers(&server);
    kill_and_keep(server, &setup, "words", &expected).await;
    assert_eq!(answers(&setup.start()), expected);
}
