//! A data directory with a compact graph, and with an inlined one whose own vectors are packed.

use super::{COMPARING_NANOS, check_released, kill_and_keep, setup};
use crate::kinds::compare_slowly;
use crate::process::{Server, write_file};
use serde_json::Value;

const DECLARATION: &str = "\
collection: graphs
id: int64
vectors:
  - { name: compact, dimension: 384, metric: cosine, index: { kind: HNSW } }
  - { name: inlined, dimension: 64, metric: l2, index: { kind: HNSW } }
";

/// The rows lie along a curve, with growing steps. So a row's neighbours are known, and never tie.
fn vector(id: u16, dim: u16) -> Vec<f32> {
    let way = (f32::from(id) + 20.0).powf(1.5) / 40.0;
    let angles = (1..=dim / 2).map(|at| way * f32::from(at) / f32::from(dim));
    angles.flat_map(|angle| [angle.sin(), angle.cos()]).collect()
}

fn row(id: u16) -> String {
    format!("{{\"id\":{id},\"compact\":{:?},\"inlined\":{:?}}}\n", vector(id, 384), vector(id, 64))
}

fn answers(server: &Server) -> String {
    let nearest = |(column, dim)| {
        let query = format!("{:?}", vector(100, dim));
        let words =
            ["-c", "graphs", "--vector-column", column, "--vector", &query, "-k", "5", "--json"];
        let run = |command| server.run(&[&[command, "--effort", "10"], &words[..]].concat());
        let (plan, found) = (run("explain"), run("search"));
        assert!(plan.contains(&format!("codes={column}")), "{plan}");
        let hits = found.lines().map(|hit| serde_json::from_str::<Value>(hit).expect("JSON"));
        format!("{column}: {}\n", Value::from_iter(hits.map(|hit| hit["id"].clone())))
    };
    [("compact", 384), ("inlined", 64)].map(nearest).concat()
}

#[test]
fn graphs_of_released_versions_give_their_answers() {
    check_released("graphs", setup, answers, |_| ());
}

/// Also generates the folder `graphs` of a release.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_of_everything_in_graphs_survives_a_kill() {
    let directory = tempfile::tempdir().expect("a directory");
    let [declaration, rows] = ["graphs.yaml", "rows.jsonl"].map(|name| directory.path().join(name));
    write_file(&declaration, DECLARATION);
    write_file(&rows, (0..200).map(row).collect::<String>());
    let setup = setup(directory.path());
    compare_slowly(setup.data(), COMPARING_NANOS);
    let server = setup.start();
    server.run(&["apply", "-f", &declaration.display().to_string()]);
    server.run(&["import", "-c", "graphs", "--wait-indexed", &rows.display().to_string()]);
    let expected = answers(&server);
    assert_eq!(expected, "compact: [100,99,101,98,102]\ninlined: [100,99,101,98,102]\n");
    kill_and_keep(server, &setup, "graphs", &expected).await;
    assert_eq!(answers(&setup.start()), expected);
}
