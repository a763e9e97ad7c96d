//! Drops and erasure on three nodes.

use super::rig::Rig;
use crate::history::{
    MARK, builds, check_erased, contents, holders, load, load_expired, paste, say,
};

#[test]
fn a_drop_comes_back_without_a_node_and_erasure_reaches_all_71() {
    let (mut rig, inputs) = (Rig::start(3, 1, &[]), tempfile::tempdir().expect("a directory"));
    load(rig.server(0), inputs.path(), "near");
    rig.until_whole();
    let state =
        |rig: &Rig| [0, 1].map(|at| (builds(rig.server(at)), contents(rig.server(at), "docs")));
    let (before, dropped) = (state(&rig), say(rig.server(2), "drop -c docs -y"));
    rig.kill(2);
    paste(rig.server(1), &dropped);
    assert!(state(&rig) == before);
    say(rig.server(0), "delete -c docs --filter n<0");
    let refusal = rig.server(0).fails(&["erase", "-c", "docs", "-y"]);
    assert!(refusal.contains("node 3"), "{refusal}");
    rig.restart(2);
    rig.until_whole();
    check_erased(rig.server(1), &[0, 1, 2].map(|node| rig.data(node)), &["erase -c docs -y"]);
}

#[test]
fn erasure_reaches_the_store_of_a_cluster_71() {
    let [store, inputs] = [(); 2].map(|()| tempfile::tempdir().expect("a directory"));
    let rig = Rig::start_with(
        3,
        vec![
            ("TIERING__L2_BYTES", (32 << 20).to_string()),
            ("TIERING__STORE", store.path().display().to_string()),
        ],
    );
    load(rig.server(0), inputs.path(), "far");
    rig.until_whole();
    let has_vector = || holders(store.path(), &MARK.to_le_bytes().repeat(2)).pop();
    crate::process::until("a far vector", has_vector);
    let lines = ["delete -c docs --filter n<0", "erase -c docs -y"];
    check_erased(rig.server(1), &[0, 1, 2].map(|node| rig.data(node)), &lines);
    assert_eq!(has_vector(), None);
}

#[test]
fn expired_rows_are_erased_on_all_nodes_although_writes_are_acknowledged_early() {
    let inputs = tempfile::tempdir().expect("a directory");
    let rig = Rig::start(3, 1, &[]);
    load_expired(rig.server(0), inputs.path(), "replication: async");
    rig.until_whole();
    let folders = [0, 1, 2].map(|node| rig.data(node));
    for folder in folders {
        crate::process::until("a copy", || holders(folder, &MARK.to_le_bytes().repeat(2)).pop());
    }
    check_erased(rig.server(1), &folders, &["erase -c brief -y"]);
    let said = say(rig.server(2), "erase -c brief --key a -y");
    assert!(said.contains("has 1 live rows") && !said.contains("snapshot"), "{said}");
}
