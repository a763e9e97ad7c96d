//! Files of columns with several vectors a row, and of columns whose index is truncated.

use super::Desk;
use serde_json::json;

const DECLARATION: &str = "\
collection: c
vectors:
  - { name: v, dimension: 3, metric: l2, index: { kind: HNSW, dimensions: 2 } }
  - { name: token_vectors, dimension: 3, element: f16, metric: cosine, multi: true, nullable: true }
  - { name: t, dimension: 1, metric: ip, multi: true }
";

const ROWS: &str = r#"{"id":1,"v":[1,0,0],"token_vectors":[[0.1,2,3],[4,5,6]],"t":[[0.1],[1e-30]]}
{"id":2,"v":[2,0,0],"token_vectors":[],"t":[[3]]}
{"id":3,"v":[3,0,0],"t":[]}
"#;

#[test]
fn an_export_gives_the_same_lists_and_indexes_in_every_format() {
    let desk = Desk::new();
    desk.put("c.yaml", DECLARATION).run("apply -f c.yaml");
    desk.put("c.jsonl", ROWS).run("import -c c c.jsonl");
    let all = |database: &str| {
        let described = desk.json(&format!("describe -c c --database {database}")).remove(0);
        let rows = desk.json(&format!("scroll -c c --columns ** --database {database}"));
        json!([described["vectors"], rows])
    };
    let expected = all("default");
    assert!(expected[0][0]["index"].to_string().contains("dimensions=2"), "{expected}");
    assert!(expected[1].to_string().contains("[4.0,5.0,6.0]]"), "{expected}");
    for format in ["parquet", "csv", "jsonl"] {
        desk.run(&format!("export -c c e.{format} --declaration e.yaml --overwrite"));
        if format != "parquet" {
            desk.run(&format!("apply -f e.yaml --database {format}"));
        }
        desk.run(&format!("import -c c e.{format} --database {format}"));
        assert_eq!(all(format), expected, "{format}");
    }
    desk.shows("apply -f e.yaml", "is as declared");
    desk.shows("inspect e.parquet", "several vectors of 3 f16");
    let again = desk.json("import -c c c.jsonl").remove(0);
    assert_eq!([&again["already_there"], &again["other_vectors"]], [3, 0]);
    desk.put("c.yaml", &DECLARATION.replace(", dimensions: 2", ""));
    desk.shows("apply -f c.yaml", "dimensions");
    assert!(!desk.run("describe -c c --details").contains("dimensions"));
}

#[test]
fn an_import_makes_such_a_column_and_finds_it_again() {
    let desk = Desk::new();
    desk.put("a.csv", "id,vectors\n1,\"[[1,0,0],[0,1,0]]\"\n2,\"[[0,0,1],[0,0,2]]\"\n");
    desk.run("import -c c a.csv");
    // One row alone, whose list is under another name and looks like a page of rows.
    desk.put("b.jsonl", r#"{"id":3,"embedding":[[0,0,3],[1,1,1]]}"#);
    desk.run("import -c c b.jsonl --multi embedding");
    desk.put("b.jsonl", r#"{"id":4,"vectors":[[0,0,4],[1,1,1]]}"#).run("import -c c b.jsonl");
    desk.put("d.csv", "id,embedding\n5,\"[[0,0,5],[0,1,0]]\"\n").run("import -c c d.csv");
    desk.put("d.csv", "id,vectors\n1,\"[[0,0,6]]\"\n").run("import -c c d.csv --update");
    desk.finds("--vector [[0,0,1]]", &[1, 5, 4, 3, 2]);
    desk.put("d.csv", "id,vectors\n6,\"[[1,2],[3,4]]\"\n");
    desk.refuses("import -c c d.csv", "takes 3 numbers a vector in `vectors`");
    desk.refuses("import -c c d.csv --multi vectors=other", "no column `other` with several");
}
