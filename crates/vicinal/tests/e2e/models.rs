//! A new embedding model takes over from the old one, as the manual describes it.

use crate::process::{Setup, write_file};
use vicinal_client::{ElementType, IndexKind, IndexSpec, Metric, Rows, VectorSpec, VectorType};

const OLD: &str = "collection: c\nvectors:\n  - { name: old, dimension: 2, metric: l2 }\n";
const NEW: &str = "  - { name: new, dimension: 2, metric: cosine, nullable: true }\n";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_column_is_added_filled_and_made_the_default() {
    let directory = tempfile::tempdir().expect("a directory");
    let server = Setup::new(directory.path()).with("CACHE__RESULT_BYTES", 1 << 20).start();
    let file = |name: &str, text: &str| {
        write_file(&directory.path().join(name), text);
        directory.path().join(name).display().to_string()
    };
    let apply = |more: &str| server.run(&["apply", "-f", &file("c.yaml", &format!("{OLD}{more}"))]);
    let refused =
        |more: &str| server.fails(&["apply", "-f", &file("c.yaml", &format!("{OLD}{more}"))]);
    let nearest = |more: &[&str]| -> Vec<serde_json::Value> {
        let search = ["search", "-c", "c", "--vector", "1,0", "--json", "--allow-cached"];
        let id = |line| serde_json::from_str::<serde_json::Value>(line).expect("JSON")["id"].take();
        let hits = server.run(&[&search, more].concat());
        hits.lines().map(id).collect()
    };
    apply("");
    let collection = server.client().await.collection("c");
    let rows = Rows::new([1, 2, 3]).vectors("old", &[1.0, 0.0, 2.0, 0.0, 3.0, 0.0]);
    collection.insert(rows).await.expect("rows");
    assert!(refused(&NEW.replace("true", "false")).contains("nullable: true"));
    let kind = VectorType::new(2, ElementType::F32, Metric::Cosine).expect("a type");
    let index = IndexSpec { kind: IndexKind::Flat, ..IndexSpec::default() };
    collection
        .add_vector_column(VectorSpec::new("new", kind).with_index(index))
        .await
        .expect("added");
    assert!(apply(NEW).contains("FLAT"), "the column had the index that it was added with");
    assert!(nearest(&["--vector-column", "new"]).is_empty());

    let done = file("done.jsonl", "{\"id\":2,\"new\":[0,1]}\n{\"id\":3,\"new\":[1,0]}\n");
    server.run(&["import", "-c", "c", &done, "--update"]);
    assert_eq!(server.run(&["count", "-c", "c", "--filter", "new is null"]).trim(), "1");
    assert!(
        server.run(&["get", "-c", "c", "1", "--columns", "new", "--json"]).contains("\"new\":null")
    );
    assert_eq!(nearest(&[]), [1, 2, 3]);
    assert!(
        refused(&format!("{NEW}default_vector: newer")).contains("not among the vector columns")
    );
    assert!(apply(&format!("{NEW}default_vector: new")).contains("default_vector"));
    assert_eq!(nearest(&[]), [3, 2]);
    assert!(
        server.fails(&["search", "-c", "c", "--id", "1"]).contains("no vector in column `new`")
    );
    apply(&format!("{NEW}default_vector: old"));
    assert_eq!(nearest(&[]), [1, 2, 3]);

    // Files from before the new model still load.
    server.run(&["import", "-c", "c", &file("more.jsonl", "{\"id\":4,\"old\":[4,0]}\n")]);
    assert_eq!(server.run(&["count", "-c", "c", "--filter", "new is null"]).trim(), "2");
}
