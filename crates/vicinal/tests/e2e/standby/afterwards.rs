//! Undo and erasure on a standby that has taken over.

use super::{Pair, rows, tells};
use crate::history::{load, paste, say};
use crate::process::{Server, json_of};

impl Pair {
    fn switched(self) -> Self {
        say(&self.standby, &format!("standby switch-over {}", self.source()));
        self.swapped()
    }
}

#[test]
fn the_way_back_that_one_site_has_printed_is_refused_at_the_other_92() {
    let pair = Pair::in_step();
    let said = say(&pair.primary, "delete -c docs --filter n<5");
    let pair = pair.switched();
    let before = rows(&pair.primary, "docs");
    let advice = said.rsplit_once(": vicinal ").expect("advice").1.trim();
    // The address that the clients use now leads to the other site.
    let advice = advice.split(" --address").next().expect("a command");
    tells(&pair.primary, advice, &["error", "as before a fail-over"]);
    assert!(rows(&pair.primary, "docs") == before);
}

#[test]
fn the_past_of_a_copy_begins_when_it_is_whole_92() {
    let pair = Pair::in_step();
    let before = rows(&pair.primary, "docs");
    let pair = pair.switched();
    for line in ["undo -c docs --since 1h", "clone -c docs --into early --at 1h"] {
        tells(&pair.primary, line, &["error", "a sync has copied `docs`"]);
    }
    let reach =
        |server: &Server| json_of(server, &["history"])["collections"][0]["earliest_us"].clone();
    assert!(reach(&pair.primary).as_i64() > Some(0));
    paste(&pair.primary, &say(&pair.primary, "delete -c docs --filter n<5"));
    assert!(rows(&pair.primary, "docs") == before);

    // The old primary keeps its own past, and the copy its limit.
    pair.follow("--once", &[]);
    let pair = pair.switched();
    assert_eq!(reach(&pair.primary), 0);
    tells(&pair.standby, "clone -c docs --into early --at 1h", &["error", "a sync has copied"]);
}

#[test]
fn an_erasure_names_the_copies_of_clones_and_restores_and_the_other_site_92() {
    let pair = Pair::start();
    load(&pair.primary, pair.folder.path(), "near");
    pair.run("clone -c docs --into trial; snapshot create -c docs");
    pair.run("snapshot restore latest -c docs --into restored; clone -c restored --into twin");
    pair.with_file("import -c stranger", "own.csv", "id,vector\n1,[1 1]");
    pair.follow("--once", &[]);
    let pair = pair.switched();
    let named = |flags: &[&str]| json_of(&pair.primary, &[&["erase", "-y"], flags].concat());
    let others = serde_json::json!(["default/restored", "default/trial", "default/twin"]);
    assert_eq!(named(&["-c", "docs"])["clones"], others);
    assert_eq!(named(&["-c", "stranger"])["clones"], serde_json::json!([]));
    pair.run("drop -c docs -y");
    for _ in 0..2 {
        let answer = named(&["-c", "docs", "--dropped"]);
        assert_eq!(answer["clones"], others);
        assert!(answer["warnings"].to_string().contains("another site"), "{answer}");
    }
}
