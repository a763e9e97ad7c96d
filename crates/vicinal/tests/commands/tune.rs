//! `vicinal tune` on a file, without a server.

use super::bench::write_rows;
use super::{text, vicinal};
use serde_json::Value;

const DECLARED: &str = "\
collection: points # mine
vectors:
  - name: vector
    dimension: 32
    metric: l2
    # The graph.
    index:
      kind: HNSW
      codes: none
      min_recall: 0.9
      m: 64 # many
";

const SETTINGS: &str = "\
strategy: grid
objective: memory
min_queries_per_s: 1
queries: 100
parameters: { m: [4, 8], kind: [HNSW], codes: [none] }
";

#[test]
fn the_best_index_is_found_shown_and_written() {
    let dir = tempfile::tempdir().expect("a directory");
    let file = |name: &str| dir.path().join(name).display().to_string();
    let (rows, yaml, settings, svg) =
        (file("rows.npy"), file("points.yaml"), file("tune.yaml"), file("tuned.svg"));
    write_rows(rows.as_ref(), 3_000, 32);
    for (path, content) in [(&yaml, DECLARED), (&settings, SETTINGS)] {
        #[expect(clippy::disallowed_methods, reason = "a test's input, not data")]
        std::fs::write(path, content).expect("written");
    }
    let tune = |more: &[&str]| {
        let common = ["tune", &rows, "--settings", &settings, "--write", &yaml];
        let output = vicinal(&[&common[..], more].concat());
        assert!(output.status.success(), "{}", text(&output.stderr));
        (text(&output.stdout).to_owned(), text(&output.stderr).to_owned())
    };
    let (found, _) = tune(&["--json", "--plot", &svg]);
    let found: Value = serde_json::from_str(&found).expect("JSON");
    assert_eq!(found["min_recall"], 0.9, "as declared");
    let trials = found["trials"].as_array().expect("a list");
    assert_eq!(trials.len(), 3, "the declared one, and two others: {found}");
    let bytes = |trial: &Value| trial["bytes_per_row"].as_f64().expect("a number");
    let best = trials.iter().find(|trial| trial["is_best"] == true).expect("there is one");
    assert_eq!((&trials[0]["is_declared"], &best["is_declared"]), (&true.into(), &false.into()));
    assert!(bytes(best) < bytes(&trials[0]) * 0.8, "{found}");
    let points = best["points"].as_array().expect("a list");
    assert!(points.iter().any(|point| point["on_front"] == true), "{found}");
    let picture = std::fs::read_to_string(&svg).expect("it was drawn");
    assert!(picture.contains("HNSW (declared)") && picture.contains("HNSW (best)"));

    let m = best["index"]["m"].as_u64().expect("a number");
    let expected = DECLARED.replace("m: 64 # many", &format!("m: {m} # many"));
    let expected = expected.trim_end().to_owned() + "\n      objective: memory\n";
    assert_eq!(std::fs::read_to_string(&yaml).expect("it is there"), expected);

    let (table, notes) = tune(&[]);
    assert!(table.contains("BYTES/ROW") && table.contains("declared"), "{table}");
    assert!(notes.contains("2,900 of 3,000 rows, 100 queries"), "{notes}");
}

#[test]
fn what_cannot_be_tuned_is_said_in_one_line() {
    let dir = tempfile::tempdir().expect("a directory");
    let rows = dir.path().join("rows.npy");
    write_rows(&rows, 100, 8);
    let rows = rows.display().to_string();
    let check = |arguments: &[&str], code: i32, expected: &str| {
        let output = vicinal(&[&["tune"], arguments].concat());
        let said = text(&output.stderr);
        assert_eq!(output.status.code(), Some(code), "{said}");
        assert!(said.contains(expected), "{said}");
    };
    check(&[&rows], 1, "100 rows are searched in no time by any index");
    check(&[&rows, "--min-recall", "95"], 1, "min_recall 95 is not between 0 and 1");
    check(&[&rows, "--column", "a"], 1, "no column `a`; its columns are `vector`");
    check(&[&rows, "--apply"], 2, "cannot be used with");
    check(&[], 2, "--collection <NAME>");
}
