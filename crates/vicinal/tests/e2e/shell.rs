//! Command line input and output.

use crate::process::{Setup, write_file};
use vicinal_client::Rows;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn ids_may_be_negative_and_times_are_shown_as_times() {
    let directory = tempfile::tempdir().expect("a directory");
    let server = Setup::new(directory.path()).start();
    let file = directory.path().join("n.yaml");
    let columns = "columns:\n  - { name: at, type: timestamp, nullable: true }\n";
    let vectors = "vectors:\n  - { name: v, dimension: 2, metric: l2 }\n";
    write_file(&file, format!("collection: n\n{vectors}{columns}"));
    server.run(&["apply", "--file", &file.display().to_string()]);
    let rows = Rows::new(vec![-1_i64, -2]).vectors("v", &[0.0, 1.0, 2.0, 3.0]);
    server.client().await.collection("n").insert(rows).await.expect("rows");
    server.run(&["update", "-c", "n", "-1", "--set", "at=2027-01-05T10:30:00Z"]);
    let shown = server.run(&["aggregate", "-c", "n", "--by", "at", "--figures", "max:at"]);
    assert_eq!(shown.matches("2027-01-05T10:30:00Z").count(), 2, "{shown}");
    server.run(&["delete", "-c", "n", "-1"]);
    assert_eq!(server.run(&["count", "-c", "n"]).trim(), "1");
    server.stop();
}
