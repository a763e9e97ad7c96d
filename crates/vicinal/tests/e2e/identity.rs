//! Commands with addresses of two clusters, and `vicinal cluster fork`.

use crate::process::{Setup, until, vicinal, write_file};
use serde_json::Value;

#[test]
fn commands_leave_out_a_lone_server_and_fork_a_stopped_node() {
    let directory = tempfile::tempdir().expect("a directory");
    let setup = |name: &str| Setup::new(&directory.path().join(name));
    let member = |name| setup(name).with("CLUSTER__ADDRESS", "127.0.0.1:0");
    let (first, lone) = (member("first").start(), setup("lone").start());
    let token = directory.path().join("token");
    write_file(&token, first.run(&["cluster", "invite"]));
    let joining = member("second").with("CLUSTER__TOKEN_FILE", token.display());
    let second = joining.with("CLUSTER__JOIN", first.address()).start();
    let run = |arguments: &[&str]| vicinal(arguments).output().expect("the binary starts");
    let json = |bytes: &[u8]| serde_json::from_slice::<Value>(bytes).expect("one object");

    let both = format!("{},{}", lone.address(), first.address());
    let note = format!("{} is left out", lone.address());
    let status = until("a command names the odd address", || {
        let output = run(&["cluster", "status", "--json", "--address", &both]);
        String::from_utf8_lossy(&output.stderr).contains(&note).then_some(output.stdout)
    });
    assert_eq!(json(&status)["nodes"].as_array().map(Vec::len), Some(2));

    let data = setup("second").data().display().to_string();
    let fork = || run(&["cluster", "fork", "--name", "test", "--data-dir", &data, "--json"]);
    assert!(!fork().status.success(), "a node that runs is not forked");
    second.stop();
    let forked = json(&fork().stdout);
    assert_eq!(forked["nodes"][0]["node_id"], 2);
    assert_eq!(json(&fork().stdout), forked);
}
