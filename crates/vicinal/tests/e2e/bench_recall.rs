//! `vicinal bench recall` on made-up rows.

use crate::process::{Setup, write_file};
use serde_json::{Value, json};

/// So few rows get no index, so every answer is exact.
const BENCH: &str = "bench recall --metric cosine --limit 400 --queries-max 4 -k 1 --min-recall 0.95 --share 0.5 --made-up";

#[test]
fn made_up_cases_show_their_bad_answers_beside_cells_that_lack_them() {
    let directory = tempfile::tempdir().expect("a directory");
    let server = Setup::new(directory.path()).start();
    let bench: Vec<_> = BENCH.split(' ').collect();
    let mut earlier = Vec::new();
    for case in ["chunks", "outliers", "unlike"] {
        for line in server.run(&[&bench[..], &[case, "--json"]].concat()).lines() {
            let mut cell: Value = serde_json::from_str(line).expect("JSON");
            assert_eq!(cell["rows"], 400, "{line}");
            assert_eq!(cell["recall"], 1.0, "{line}");
            let fields = cell.as_object_mut().expect("an object");
            let none = json!({"below_0_8": 0.0, "below_0_5": 0.0});
            assert_eq!(fields.remove("bad_answers"), Some(none));
            assert_eq!(fields.remove("unbounded"), Some(json!(0.0)));
            earlier.push(cell.to_string());
        }
    }
    let file = directory.path().join("cells.jsonl").display().to_string();
    write_file(file.as_ref(), earlier.join("\n"));
    let table = server.run(&[&bench[..], &["chunks", "--with", &file]].concat());
    for part in ["% <0.8/<0.5", "0.0/0.0", "all cells: 12;"] {
        assert!(table.contains(part), "{table}");
    }
    server.stop();
}
