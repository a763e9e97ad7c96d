//! `vicinal cluster recover` on the data of killed servers.

use super::load::Load;
use super::rig::{COLLECTION, Rig};
use crate::process::{one_line, vicinal};
use serde_json::{Value, json};
use std::process::Output;

fn recover(rig: &Rig, node: usize, flags: &[&str]) -> Output {
    let mut command = vicinal(["cluster", "recover", "--data-dir"]);
    command.arg(rig.data(node)).args(flags).output().expect("the binary starts")
}

#[track_caller]
fn printed(output: Output) -> String {
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).expect("UTF-8")
}

/// Waits until a node counts these rows with a strong read.
fn until_rows(rig: &Rig, node: usize, rows: usize) {
    rig.until("all rows", || {
        let output = rig.server(node).command(&["count", "-c", COLLECTION]).output().ok()?;
        let text = String::from_utf8(output.stdout).ok()?;
        let digits: String = text.chars().filter(char::is_ascii_digit).collect();
        (digits == rows.to_string()).then_some(())
    });
}

#[test]
fn survivors_go_on_by_their_surveys_and_then_one_alone() {
    let mut rig = Rig::start(3, 1, &[]);
    let load = Load::start(&rig);
    load.advance(20);
    let rows = load.finish().len();
    assert!(!recover(&rig, 0, &[]).status.success(), "its server runs");
    [1, 2].into_iter().for_each(|node| rig.kill(node));
    let refusal = one_line(&recover(&rig, 1, &["--accept-loss", "--json"]));
    assert!(refusal.contains("would be given up, and it runs at"), "{refusal}");
    rig.kill(0);

    let folder = tempfile::tempdir().expect("a folder");
    let files = ["a", "b"].map(|name| folder.path().join(name).display().to_string());
    for (node, file) in [1, 2].into_iter().zip(&files) {
        printed(recover(&rig, node, &["--write-survey", file]));
    }
    assert!(one_line(&recover(&rig, 1, &["--survey", &files[1]])).contains("node 2 is missing"));
    for node in [1, 2] {
        let flags = ["--survey", &files[0], "--survey", &files[1], "--accept-loss", "--json"];
        let plan: Value =
            serde_json::from_str(&printed(recover(&rig, node, &flags))).expect("JSON");
        assert_eq!(
            (&plan["lost_nodes"], &plan["groups"][1]["fate"]),
            (&json!([1]), &json!("intact"))
        );
    }
    [1, 2].into_iter().for_each(|node| rig.restart(node));
    [1, 2].into_iter().for_each(|node| until_rows(&rig, node, rows));
    [1, 2].into_iter().for_each(|node| rig.kill(node));

    let shown = printed(recover(&rig, 2, &[]));
    assert!(
        shown.contains("nodes given up:   2") && shown.contains("nothing was changed"),
        "{shown}"
    );
    printed(recover(&rig, 2, &["--accept-loss"]));
    rig.restart(2);
    until_rows(&rig, 2, rows);
    rig.create(2, "later", 1);
}
