//! Profiles of a running server.

#![cfg(feature = "profiles")]
#![expect(clippy::unwrap_used, reason = "a failure in a helper is a failure of its test")]

use crate::process::{Server, Setup, Starting, until, vicinal};
use serde_json::Value;
use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::path::Path;
use std::process::{Child, Stdio};
use vicinal_client::{Client, CollectionSpec, ElementType, Metric, Rows, VectorType};

const DIM: usize = 256;
const BATCH_ROWS: usize = 500;
const PLANTED: &str = "planted";
const LOCALHOST: &str = "Host: localhost";
const GZIP: [u8; 2] = [0x1f, 0x8b];

/// Starts a server with variables that are no settings.
fn start_with(folder: &Path, variables: &[(&str, &str)]) -> Server {
    let mut command = vicinal(["serve"]);
    command
        .envs(variables.iter().copied())
        .env("VICINAL_STORAGE__DIRECTORY", folder.join("data"))
        .envs([
            ("VICINAL_SERVER__ADDRESS", "127.0.0.1:0"),
            ("VICINAL_HTTP__ADDRESS", "127.0.0.1:0"),
            ("VICINAL_STORAGE__DISK_RESERVE_BYTES", "0"),
            ("VICINAL_STORAGE__LOG_FILE_BYTES", "1048576"),
            ("VICINAL_SEARCH__PROFILE_MACHINE", "false"),
        ]);
    Starting::new(command).up().unwrap()
}

fn send(server: &Server, path: &str, headers: &str) -> TcpStream {
    let mut stream = TcpStream::connect(server.http_address()).unwrap();
    write!(stream, "GET {path} HTTP/1.1\r\n{headers}\r\nConnection: close\r\n\r\n").unwrap();
    stream
}

/// Checks the status of a page, and returns its body.
#[track_caller]
fn get(server: &Server, path: &str, headers: &str, status: u16) -> Vec<u8> {
    let mut answer = Vec::new();
    send(server, path, headers).read_to_end(&mut answer).unwrap();
    let text = String::from_utf8_lossy(&answer);
    assert!(text.starts_with(&format!("HTTP/1.1 {status} ")), "{path} {headers}: {text}");
    let head = answer.windows(4).position(|bytes| bytes == b"\r\n\r\n").unwrap();
    answer.split_off(head + 4)
}

/// Waits until the server has, or has not, a thread that takes a profile.
fn until_profiling(server: &Server, is_expected: bool) {
    until("the start or end of a profile", || {
        let threads = std::fs::read_dir(format!("/proc/{}/task", server.id())).unwrap();
        let name = |thread: std::fs::DirEntry| std::fs::read(thread.path().join("comm")).ok();
        let has = threads.flatten().filter_map(name).any(|name| name == b"profiler\n");
        (has == is_expected).then_some(())
    });
}

fn begin(server: &Server, arguments: &[&str]) -> Child {
    let mut command = server.command(arguments);
    let child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    until_profiling(server, true);
    child
}

async fn create(server: &Server) -> Client {
    let vector = VectorType::new(DIM.try_into().unwrap(), ElementType::F32, Metric::L2).unwrap();
    let client = server.client().await;
    client.create(CollectionSpec::new(PLANTED).vector("v", vector)).await.unwrap();
    client
}

async fn write(client: &Client, batch: usize) {
    let ids: Vec<_> = (0..BATCH_ROWS).map(|row| (batch * BATCH_ROWS + row) as i64).collect();
    let vectors: Vec<_> = (0..BATCH_ROWS * DIM).map(|at| ((at + batch) % 1009) as f32).collect();
    client.collection(PLANTED).insert(Rows::new(ids).vectors("v", &vectors)).await.unwrap();
}

/// The share of a profile whose stacks have a function with these words.
fn share(profile: &Value, words: &str) -> f64 {
    let stacks = profile["stacks"].as_array().unwrap().iter();
    let with = stacks.filter(|stack| stack["functions"].to_string().contains(words));
    let sum: f64 = with.map(|stack| stack["value"].as_f64().unwrap()).sum();
    sum / profile["total"].as_f64().unwrap()
}

fn result(child: Child) -> Value {
    let output = child.wait_with_output().unwrap();
    assert!(output.status.success(), "{output:?}");
    assert!(!String::from_utf8_lossy(&output.stdout).contains(PLANTED));
    serde_json::from_slice(&output.stdout).unwrap()
}

#[tokio::test]
async fn profiles_name_what_takes_the_memory_and_the_cpu() {
    let folder = tempfile::tempdir().unwrap();
    let server = Setup::new(folder.path()).start();
    let client = create(&server).await;
    let child = begin(&server, &["profile", "heap", "--seconds", "2", "--json"]);
    for batch in 0..40 {
        write(&client, batch).await;
    }
    let heap = result(child);
    assert!(share(&heap, "vicinal_segment::") > 0.3, "{heap}");
    assert!(share(&heap, "_rjem_") + share(&heap, "Jemalloc") == 0.0, "{heap}");

    let [svg, pprof] = ["a.svg", "a.pb.gz"].map(|name| folder.path().join(name));
    let files = ["--svg", svg.to_str().unwrap(), "--pprof", pprof.to_str().unwrap()];
    let child = begin(&server, &[&["profile", "--seconds", "2", "--json"], &files[..]].concat());
    let (collection, query) = (client.collection(PLANTED), [0.5_f32; DIM]);
    let mut waiting = tokio::task::spawn_blocking(|| result(child));
    let cpu = loop {
        tokio::select! {
            cpu = &mut waiting => break cpu.unwrap(),
            hits = collection.search(&query).exact().send() => drop(hits.unwrap()),
        }
    };
    assert!(share(&cpu, "vicinal_distance::") > 0.2, "{cpu}");
    // The stacks reach from the kernels to the start of their threads.
    assert!(share(&cpu, "thread_start") > 0.9, "{cpu}");
    assert!(std::fs::read_to_string(svg).unwrap().contains("vicinal_distance::"));
    assert!(std::fs::read(pprof).unwrap().starts_with(&GZIP));
    server.stop();
}

#[test]
fn one_profile_runs_until_its_caller_leaves_or_the_server_stops() {
    let folder = tempfile::tempdir().unwrap();
    let server = Setup::new(folder.path()).with("SERVER__SHUTDOWN_GRACE_MS", 600_000).start();
    let mut child = begin(&server, &["profile", "cpu", "--seconds", "600"]);
    assert!(server.fails(&["profile", "heap"]).contains("only one runs at a time"));
    get(&server, "/debug/heap", LOCALHOST, 429);
    assert!(server.run(&["profile", "tasks", "--json"]).contains("\"threads\""));
    child.kill().unwrap();
    child.wait().unwrap();
    until_profiling(&server, false);

    let stream = send(&server, "/debug/heap?seconds=600", LOCALHOST);
    until_profiling(&server, true);
    drop(stream);
    until_profiling(&server, false);

    let child = begin(&server, &["profile", "cpu", "--seconds", "600"]);
    server.stop();
    let output = child.wait_with_output().unwrap();
    assert!(String::from_utf8_lossy(&output.stderr).contains("shutting down"), "{output:?}");
}

#[test]
fn mistakes_are_refused_before_the_wait() {
    let folder = tempfile::tempdir().unwrap();
    let server =
        start_with(folder.path(), &[("TMPDIR", folder.path().join("none").to_str().unwrap())]);
    for query in ["seconds=abc", "seconds=0", "seconds=-1", "seconds=601", "gc=1&seconds="] {
        get(&server, &format!("/debug/cpu?{query}"), LOCALHOST, 400);
    }
    for (line, expected) in [
        ("profile --seconds 601", "at most 600 seconds"),
        ("profile cpu 10", "--seconds"),
        ("profile tasks --svg a.svg", "are for `cpu`"),
        ("profile --svg no/such/folder.svg", "no/such/folder.svg"),
        ("profile list", "set profiles.continuous"),
        ("profile", "set TMPDIR"),
    ] {
        let error = server.fails(&line.split(' ').collect::<Vec<_>>());
        assert!(error.contains(expected), "{line}: {error}");
    }
    std::fs::create_dir(folder.path().join("none")).unwrap();
    assert!(get(&server, "/debug/cpu?seconds=1", LOCALHOST, 200).starts_with(&GZIP));
}

#[test]
fn web_pages_and_callers_without_admin_get_no_profile() {
    let folder = tempfile::tempdir().unwrap();
    let server = Setup::new(folder.path()).start();
    let paths = ["/debug/cpu", "/debug/heap", "/debug/tasks"];
    let check = |headers: &str, status| paths.map(|path| get(&server, path, headers, status));
    check("Host: pages.example", 403);
    check("Host: localhost\r\nSec-Fetch-Site: cross-site", 403);
    check("Host: localhost\r\nOrigin: https://pages.example", 403);
    get(&server, "/debug/tasks", "Host: 127.0.0.1:1\r\nSec-Fetch-Site: none", 200);

    let admin = server.run(&["keys", "create", "root", "--role", "admin"]);
    let mut command = server.command(&["keys", "create", "watch", "--role", "reader"]);
    let reader = command.env("VICINAL_KEY", admin.trim()).output().unwrap();
    assert!(reader.status.success(), "{reader:?}");
    let bearer = |key: &str| format!("Host: db.example\r\nAuthorization: Bearer {}", key.trim());
    check(LOCALHOST, 401);
    check(&bearer(&String::from_utf8_lossy(&reader.stdout)), 403);
    let tasks = get(&server, "/debug/tasks", &bearer(&admin), 200);
    assert!(serde_json::from_slice::<Value>(&tasks).unwrap()["requests"].is_array());
}

#[tokio::test]
async fn a_heap_that_is_sampled_from_the_start_is_kept_and_excludes_the_other_profiler() {
    let folder = tempfile::tempdir().unwrap();
    let variables =
        [("_RJEM_MALLOC_CONF", "prof_active:true"), ("VICINAL_PROFILES__CONTINUOUS", "true")];
    let server = start_with(folder.path(), &variables);
    let client = create(&server).await;
    for batch in 0..40 {
        write(&client, batch).await;
    }
    // The second shows that a profile does not forget the samples.
    for _ in 0..2 {
        let heap: Value = server.run(&["profile", "heap", "--json"]).parse().unwrap();
        assert!(heap["duration_us"] == 0 && share(&heap, "vicinal_segment::") > 0.2, "{heap}");
    }
    assert!(server.fails(&["profile", "cpu"]).contains("two profilers must not run at once"));
    until("a kept profile", || server.run(&["profile", "list"]).contains("heap").then_some(()));
    assert!(server.run(&["profile", "show", "1"]).contains("of heap in use"));
}

#[test]
fn continuous_profiles_give_way_to_callers() {
    let folder = tempfile::tempdir().unwrap();
    let server = Setup::new(folder.path()).with("PROFILES__CONTINUOUS", true).start();
    until_profiling(&server, true);
    assert!(server.run(&["profile", "heap", "--seconds", "1"]).contains("in 1 s"));
    assert!(server.run(&["profile", "list"]).contains("not finished its first"));
    assert!(server.fails(&["profile", "show", "1"]).contains("keeps no profile 1"));
    // It begins again after the caller's.
    until_profiling(&server, true);
    server.stop();
}
