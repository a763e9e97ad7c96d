//! A data directory with an index of JSON paths. Its terms must keep their meaning.

use super::{check_released, kill_and_keep};
use crate::process::{Server, Setup, write_file};

const DECLARATION: &str = "\
collection: paths
id: int64
vectors:
  - { name: v, dimension: 1, metric: l2 }
columns:
  - { name: meta, type: json }
";

/// Each class of terms, items, and positions.
const CONDITIONS: [&str; 9] = [
    "json_get(meta, '$.even') = true",
    "json_get(meta, '$.big') > 9007199254741001",
    "json_get(meta, '$.by.score') <= -3.5",
    "json_get(meta, '$.by.name') like 'n1%'",
    "json_get(meta, '$.long') = {long}",
    "contains(json_get(meta, '$.tags'), 4)",
    "json_get(meta, '$.tags[1]') = 1",
    "length(json_get(meta, '$.tags')) = 3",
    "json_get(meta, '$.by') is not null",
];

fn long(id: u64) -> String {
    format!("{id:0200}")
}

fn row(id: u64) -> String {
    let (even, big, long) = (id.is_multiple_of(2), (1 << 53) + id, long(id % 4));
    let (by, tags) =
        (format!(r#"{{"score":-{}.5,"name":"n{id}"}}"#, id % 9), Vec::from_iter(0..id % 7));
    let meta =
        format!(r#"{{"even":{even},"big":{big},"by":{by},"long":"{long}","tags":{tags:?}}}"#);
    format!("{{\"id\":{id},\"v\":[{id}],\"meta\":{meta}}}\n")
}

fn answers(server: &Server) -> String {
    let described = server.run(&["describe", "-c", "paths", "--json"]);
    assert!(described.contains("every path, 7 in all"), "{described}");
    let count = |condition: &str| {
        let filter = condition.replace("{long}", &format!("'{}'", long(1)));
        format!("{condition}: {}", server.run(&["count", "-c", "paths", "--filter", &filter]))
    };
    CONDITIONS.map(count).concat()
}

#[test]
fn indexes_of_paths_of_released_versions_give_their_answers() {
    check_released("paths", Setup::new, answers, |_| ());
}

/// Also generates the folder `paths` of a release.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_of_everything_in_json_survives_a_kill() {
    let directory = tempfile::tempdir().expect("a directory");
    let [declaration, rows] = ["paths.yaml", "rows.jsonl"].map(|name| directory.path().join(name));
    let setup = Setup::new(directory.path());
    let server = setup.start();
    write_file(&declaration, DECLARATION);
    write_file(&rows, (0..300).map(row).collect::<String>());
    server.run(&["apply", "-f", &declaration.display().to_string()]);
    server.run(&["import", "-c", "paths", "--wait-indexed", &rows.display().to_string()]);
    let expected = answers(&server);
    let counts = expected.lines().filter_map(|line| line.rsplit_once(": ")).map(|(_, count)| count);
    assert_eq!(
        Vec::from_iter(counts),
        ["150", "290", "198", "111", "75", "85", "214", "43", "300"]
    );
    kill_and_keep(server, &setup, "paths", &expected).await;
    assert_eq!(answers(&setup.start()), expected);
}
