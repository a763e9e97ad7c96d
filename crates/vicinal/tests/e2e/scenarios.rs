//! Load scenarios and the benchmark of writes.

use crate::process::{Server, Setup, Starting, one_line, vicinal, write_file};
use serde_json::{Value, json};
use std::path::Path;
use std::process::Output;
use vicinal_client::{CollectionSpec, ElementType, IdType, Metric, Rows, ScalarType, VectorType};

const HEAD: &str = "users: 20\nrate: 10\nduration: 500ms\n";

fn scenario(directory: &Path, text: impl AsRef<[u8]>) -> String {
    let path = directory.join("scenario.yaml");
    write_file(&path, text);
    path.to_string_lossy().into_owned()
}

fn load(server: &Server, file: &str) -> std::process::Command {
    server.command(&["bench", "load", "-c", "rows", "--scenario", file, "--json"])
}

fn report(output: &Output) -> Value {
    let said = String::from_utf8_lossy(&output.stderr);
    serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("no report: {said}"))
}

/// A server with 100 rows in the collection `rows`.
fn filled(directory: &Path) -> Server {
    let server = Setup::new(directory).start();
    let ingest = "bench ingest --rows 100 --dim 4 --batch-rows 30 --workers 2 --keep rows";
    server.run(&ingest.split(' ').collect::<Vec<_>>());
    server
}

#[tokio::test(flavor = "multi_thread")]
async fn a_scenario_keeps_its_mix_and_overwrites_only_when_told() {
    let directory = tempfile::tempdir().expect("a directory");
    let server = Setup::new(directory.path()).start();
    let client = server.client().await;
    let kind = VectorType::new(2, ElementType::U8, Metric::L2).expect("a type");
    let spec = CollectionSpec::new("rows").id(IdType::String).vector("v", kind);
    client.create(spec.column("word", ScalarType::String)).await.expect("created");
    let (rows, ids) = (client.collection("rows"), vec!["0".to_owned(), "1".to_owned()]);
    let vectors = vicinal_client::Vectors::packed(ElementType::U8, vec![1, 2, 3, 4]);
    let own = Rows::new(ids).vectors("v", vectors).column("word", vec!["own"; 2]);
    rows.insert(own).await.expect("written");
    let counts = async || {
        let own = rows.count_where("word = 'own'").await.expect("counted");
        (rows.count().await.expect("counted"), own)
    };
    let run = |text: Vec<u8>| {
        let output = load(&server, &scenario(directory.path(), text)).output().expect("it starts");
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        report(&output)
    };

    write_file(&directory.path().join("words.jsonl"), "{\"w\": \"own\"}\n");
    let mix = "mix:
  - search: {weight: 8, filter: 'word = {w}', values: words.jsonl, columns: [word]}
  - insert: {rows: 2, name: new}
  - replace: {ids: 5, rows: 3}\n";
    let utf16 = format!("\u{feff}{HEAD}{mix}").replace('\n', "\r\n");
    let found = run(utf16.encode_utf16().flat_map(u16::to_le_bytes).collect());
    let sent = |at: usize| found["operations"][at]["requests"].as_u64().expect("a count");
    assert_eq!((&found["total"]["requests"], &found["errors"]), (&json!(100), &json!({})));
    assert!(sent(1).abs_diff(10) <= 1 && sent(2).abs_diff(10) <= 1, "{found}");
    assert_eq!(found["operations"][1]["name"], "new");
    assert!(found["timeline"][0]["memory_bytes"][0].as_u64() > Some(1 << 20), "{found}");
    assert_eq!(counts().await, (2, 2), "its rows are gone, and ours are untouched");

    run(format!("{HEAD}keep_rows: true\n{mix}  - replace: {{ids: 1, overwrite_from: 1}}").into());
    let (all, own) = counts().await;
    assert!(own == 1 && all.abs_diff(2 + 5 + 2 * 9) <= 2, "{all} rows, {own} untouched");
}

#[test]
fn a_killed_server_misses_the_share_and_still_gives_a_report() {
    let directory = tempfile::tempdir().expect("a directory");
    let server = filled(directory.path());
    let text = "users: 10\nrate: 10\nduration: 2s\nsuccess_percent: 95\nmix:\n  - search:\n";
    let mut command = load(&server, &scenario(directory.path(), text));
    let piped = std::process::Stdio::piped;
    let mut child = command.stdout(piped()).stderr(piped()).spawn().expect("it starts");
    let progress = child.stderr.as_mut().expect("it is piped");
    std::io::Read::read_exact(progress, &mut [0]).expect("a line of progress");
    server.kill();
    let output = child.wait_with_output().expect("it ends");
    let (found, said) = (report(&output), String::from_utf8_lossy(&output.stderr));
    assert_eq!((output.status.code(), &found["total"]["requests"]), (Some(1), &json!(200)));
    assert!(found["errors"]["Unavailable"]["count"].as_u64() > Some(10), "{found}");
    assert!(said.contains("asks that 95 % succeed"), "{said}");
    assert_eq!(found["memory"][0]["last_half"], Value::Null);
}

#[test]
fn a_wrong_scenario_is_refused_before_it_connects() {
    let directory = tempfile::tempdir().expect("a directory");
    let check = |text: &str, words: &[&str]| {
        let file = scenario(directory.path(), text);
        let mut command = vicinal(["bench", "load", "-c", "rows", "--scenario", &file]);
        let line = one_line(&command.args(["-A", "no address"]).output().expect("it starts"));
        assert!(words.iter().all(|word| line.contains(word)), "{line}");
    };
    check("users: 1\nrate: 1\nduration: 10\n", &["line 3", "10min"]);
    check(&format!("{HEAD}mix:\n  - serch: {{}}"), &["line 5", "serch"]);
    check(&format!("{HEAD}mix:\n  - search: {{top: 1}}"), &["line 5", "top"]);
    check("# nothing", &["vicinal help bench load"]);
    check(&format!("{HEAD}mix:\n  search: 9"), &["line 5", "`mix` is a list"]);
    check(&format!("{HEAD}mix: []"), &["`mix` needs"]);
    check(&format!("{HEAD}mix:\n  - replace: {{ids: 1, rows: 2}}"), &["entry 1", "`ids` is 1"]);
    check(&format!("{HEAD}success_percent: 0.99\nmix: []"), &["such as 99.9"]);
}

#[test]
fn benchmarks_leave_nothing_behind_even_when_interrupted() {
    let directory = tempfile::tempdir().expect("a directory");
    let server = filled(directory.path());
    let words = |text: &'static str| text.split(' ').collect::<Vec<_>>();
    let lines = server.run(&words("bench ingest --rows 50 --batch-rows 7,50 --workers 3 --json"));
    let reports = lines.lines().map(|line| serde_json::from_str(line).expect("JSON"));
    let reports: Vec<Value> = reports.collect();
    assert_eq!(reports.iter().map(|of| &of["batch_rows"]).collect::<Vec<_>>(), [7, 50]);
    for name in ["rows_per_second", "p99_us", "server_memory_bytes_max"] {
        assert!(reports[0][name].as_f64() > Some(0.0), "{lines}");
    }
    let taken = server.fails(&words("bench ingest --batch-rows 1 --workers 1 --keep rows"));
    assert!(taken.contains("`rows`"), "{taken}");

    let ingest = Starting::new(server.command(&words("bench ingest --batch-rows 1")));
    let has_scratch = || server.run(&["list"]).contains("bench_ingest");
    crate::process::until("a scratch collection", || has_scratch().then_some(()));
    ingest.terminate();
    ingest.ended().says(&["interrupted"]);
    assert!(!has_scratch());

    let text = "users: 10\nrate: 10\nduration: 1min\nmix:\n  - insert:\n  - replace: {ids: 9}";
    let mut running = Starting::new(load(&server, &scenario(directory.path(), text)));
    running.line_with("of 60 s").expect("a line of progress");
    running.terminate();
    running.ended().says(&["interrupted"]);
    assert_eq!(server.run(&["count", "-c", "rows"]).trim(), "100");
}

#[test]
fn writes_that_time_out_while_the_server_is_paused_leave_no_rows() {
    use rustix::process::{Pid, Signal, kill_process};
    let directory = tempfile::tempdir().expect("a directory");
    let server = filled(directory.path());
    let text = "users: 50\nrate: 4\nduration: 4s\ntimeout: 100ms\nmix:\n  - replace: {ids: 500, rows: 20}\n";
    let mut run = Starting::new(load(&server, &scenario(directory.path(), text)));
    let count = || server.run(&["count", "-c", "rows"]).trim().to_owned();
    crate::process::until("the run's rows", || (count() == "600").then_some(()));
    let pid = Pid::from_raw(server.id().cast_signed()).expect("a process");
    kill_process(pid, Signal::STOP).expect("a process of ours");
    let said = run.line_with("late writes");
    kill_process(pid, Signal::CONT).expect("a process of ours");
    let ended = run.ended();
    assert!(said.is_some(), "{ended:#?}");
    assert_eq!(count(), "100");
}
