//! What `top`, `slow` and `doctor` print.

use crate::process::{Setup, until, vicinal};
use serde_json::Value;

fn json(bytes: impl AsRef<[u8]>) -> Value {
    serde_json::from_slice(bytes.as_ref()).expect("JSON")
}

#[test]
fn top_and_slow_show_what_clients_did_without_their_values() {
    let folder = tempfile::tempdir().expect("a directory");
    let server = Setup::new(folder.path()).with("SLOW__THRESHOLD_MS", 1).start();
    let run = |line: &str| server.run(&Vec::from_iter(line.split(' ')));
    let until_history_has = |header: &str| {
        let history = || run("top --span 10min --step 1s").to_lowercase();
        until(header, || history().contains(header).then_some(()));
    };
    run("bench ingest --rows 20000 --dim 8 --batch-rows 1000 --workers 1 --keep rows");
    until_history_has("latencies of insert");

    let filter = Vec::from_iter((0..50).map(|at| format!("id % 98765{at} = 7"))).join(" or ");
    server.run(&["search", "-c", "rows", "--id", "1", "--filter", &filter]);
    until_history_has("latencies of search");
    let top = json(run("top --span 10min --json"));
    let mut calls = top["total"][0]["rpcs"].as_array().expect("calls").iter();
    assert_eq!(calls.find(|of| of["rpc"] == "Rows.Insert").expect("inserts")["items"], 20_000);
    assert!(run("top --span 10min").lines().any(|line| line.trim_start().starts_with("Search ")));
    for shown in [run("slow -n 1"), run("slow -n 1 --plans"), run("slow -n 1 --json")] {
        assert!(shown.contains("id % ? = ?") && !shown.contains("% 98765"), "{shown}");
    }
    assert!(server.fails(&["top", "--node", "2"]).contains("the nodes are 1"));
}

#[test]
fn the_doctor_fails_for_an_urgent_finding_until_its_command_is_followed() {
    let folder = tempfile::tempdir().expect("a directory");
    let setup = Setup::new(folder.path()).with("MEMORY__LIMIT_BYTES", 1_u64 << 45);
    let server = setup.start();
    let output = server.command(&["doctor", "--json"]).output().expect("it starts");
    assert_eq!(output.status.code(), Some(1));
    let finding = &json(output.stdout)["findings"][0];
    assert_eq!(finding["command"], "VICINAL_MEMORY__LIMIT_BYTES=0 vicinal serve");
    server.stop();

    let mut offline = vicinal(["doctor", "--data-dir"]);
    offline.arg(setup.data()).env("VICINAL_MEMORY__LIMIT_BYTES", (1_u64 << 45).to_string());
    let printed = String::from_utf8(offline.output().expect("it starts").stdout).expect("UTF-8");
    assert!(printed.contains("Priority 1  memory_limit\n"), "{printed}");
    let server = setup.with("MEMORY__LIMIT_BYTES", 0).start();
    assert_eq!(server.run(&["doctor"]), "Nothing is wrong.\n");
}

#[test]
fn the_doctor_tells_a_disk_that_others_have_filled() {
    let folder = tempfile::tempdir().expect("a directory");
    let server = Setup::new(folder.path()).with("STORAGE__DISK_RESERVE_BYTES", 1_u64 << 50).start();
    let finding = until("the finding", || {
        let all = json(server.command(&["doctor", "--json"]).output().expect("it starts").stdout);
        all["findings"].as_array()?.iter().find(|of| of["rule"] == "disk_full").cloned()
    });
    assert!(finding["figures"]["own_bytes"].as_f64() > Some(0.0), "{finding}");
    assert!(finding["advice"].to_string().contains("Other files fill the disk"), "{finding}");
}
