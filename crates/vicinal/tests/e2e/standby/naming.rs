//! A copy takes its name when it has all rows.

use super::{Pair, rows};
use crate::history::say;
use crate::process::{Setup, Starting, write_file};

/// A pair whose primary has three rows in `c`.
fn loaded() -> Pair {
    let pair = Pair::start();
    pair.with_file("import --metric l2 -c c", "c.csv", "id,vector\n1,[1 2]\n2,[2 2]\n3,[3 2]");
    pair
}

/// Starts the standby again with room for so many rows. A copy that needs more stays unfinished.
fn with_room(pair: Pair, rows: u32) -> Pair {
    let file = pair.path("room.yaml");
    write_file(file.as_ref(), format!("quotas:\n  databases:\n    default: {{rows: {rows}}}\n"));
    let mut serve = Setup::new(&pair.folder.path().join("b")).command();
    serve.args(["-c", &file]);
    pair.standby.stop();
    Pair { standby: Starting::new(serve).up().expect("it starts"), ..pair }
}

fn declare(pair: &Pair, columns: &str) {
    let vectors = "vectors: [{name: vector, dimension: 2, metric: l2}]";
    let text = format!("collection: c\n{vectors}\ncolumns: [{columns}]");
    pair.with_file("apply --drop-columns -f", "c.yaml", &text);
}

#[test]
fn coming_back_from_an_unfinished_copy_leaves_the_original_alone() {
    let pair = with_room(loaded(), 2);
    let before = rows(&pair.primary, "c");
    pair.sync("--once", &["error", "quota"]);
    write_file(pair.path("state").as_ref(), r#"{"clusters": [], "copies": {}}"#);
    let pair = Pair { primary: pair.standby, standby: pair.primary, ..pair };
    pair.sync("--once --overwrite", &[]);
    assert_eq!(rows(&pair.standby, "c"), before);
    pair.primary.fails(&["count", "-c", "c"]);
}

#[test]
fn the_earlier_copy_serves_until_that_of_an_undrop_is_filled() {
    let pair = with_room(loaded(), 5);
    pair.run("alias set live c");
    pair.sync("--once", &[]);
    pair.run("drop -c c -y; undrop -c c");
    pair.sync("--once", &["error", "quota"]);
    assert_eq!(rows(&pair.standby, "c"), rows(&pair.primary, "c"));
    let pair = with_room(pair, 100);
    pair.run("delete -c c 1");
    pair.sync("--once", &["c.kept-"]);
    pair.assert_same(&["c", "live"]);
    assert!(!say(&pair.standby, "list").contains("partial"));
}

#[test]
fn the_earlier_copy_serves_until_one_with_another_column_type_is_filled() {
    // The clone that keeps the earlier column takes three rows too.
    let pair = with_room(loaded(), 8);
    declare(&pair, "{name: m, type: int8, default: 1}");
    pair.sync("--once", &[]);
    let before = rows(&pair.standby, "c");
    declare(&pair, "");
    declare(&pair, "{name: m, type: string, default: x}");
    pair.sync("--once", &["error", "copied anew", "quota"]);
    assert_eq!(rows(&pair.standby, "c"), before);
    let pair = with_room(pair, 100);
    pair.sync("--once", &[]);
    pair.assert_same(&["c"]);
}

#[test]
fn rows_that_came_under_the_name_meanwhile_are_guarded() {
    let pair = with_room(loaded(), 2);
    pair.sync("--once", &["error", "quota"]);
    let pair = with_room(pair, 100);
    say(&pair.standby, &format!("import --metric l2 -c c {}", pair.path("c.csv")));
    let foreign = rows(&pair.standby, "c");
    pair.run("delete -c c 1");
    pair.sync("--once", &["error", "3 rows", "c.partial-1", "--overwrite"]);
    pair.sync("--once --overwrite", &["c.kept-2"]);
    pair.assert_same(&["c"]);
    assert_eq!(rows(&pair.standby, "c.kept-2"), foreign);
}

#[test]
fn a_copy_is_put_aside_although_its_usual_name_is_taken() {
    let pair = loaded();
    pair.sync("--once", &[]);
    say(&pair.standby, "clone -c c --into c.kept-1");
    pair.run("drop -c c -y; undrop -c c; delete -c c 1");
    pair.sync("--once", &["c.kept-2"]);
    pair.assert_same(&["c"]);
}

#[test]
fn a_key_for_only_the_name_fills_the_copy_there() {
    let pair = loaded();
    let root = pair.path("root");
    let key = pair.path("key");
    say(&pair.standby, &format!("keys create root --role admin --out {root}"));
    say(&pair.standby, &format!("roles grant one manage --on c --key-file {root}"));
    say(&pair.standby, &format!("keys create one --role one --out {key} --key-file {root}"));
    pair.sync(&format!("--once --key-file {key}"), &["while it is filled"]);
    pair.sync(&format!("--check --key-file {key}"), &["3 rows equal"]);
}
