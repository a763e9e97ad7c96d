//! Sets every pair of limits of a search or an aggregation to their maxima, and holds the bytes that the allocator
//! has handed out against the server's memory limit.
//!
//! jemalloc counts for the whole process. So the test starts itself again, alone and under `ulimit -d`.

mod fields;
mod groups;
mod shape;

use crate::serving::TestServer;
use shape::{MAXIMA, Maximum, Shape};
use std::io::{Read as _, Write as _};
use std::net::{Shutdown, SocketAddr, TcpStream};
use std::process::Command;
use std::thread::{Builder, park_timeout};
use std::time::Duration;
use tikv_jemalloc_ctl::{epoch, stats};

/// It is set in the process that measures.
const ALONE: &str = "VICINAL_PAIRS_ALONE";

/// The smallest limit of which a request gets its usual share. A larger one only takes longer to reach.
const LIMIT_BYTES: usize = 192 << 20;

/// Many pairs would compute for minutes in little memory, so their caller leaves. Its patience is CPU time, which
/// a busy machine does not use up: some for each request, more for reading a batch, and more for each mebibyte
/// that the request has taken. So one that keeps growing runs to its end. `make hunt` has more patience.
const PATIENCE_MS: u64 = 40;
const BATCH_PATIENCE: Duration = Duration::from_millis(700);
const PATIENCE_PER_MIB: Duration = Duration::from_millis(20);

/// These always run to their end, and must be refused. They show that the test reaches the budget.
const TOO_LARGE: [&str; 4] =
    ["queries and bounds", "rows and keys", "rows and columns", "columns and groups"];

/// The time between two looks at the allocator. It hands out a few megabytes meanwhile.
const PAUSE: Duration = Duration::from_millis(8);

struct Cost {
    /// Zero if the caller has left.
    status: u16,
    /// The start of the answer.
    answer: String,
    peak_bytes: usize,
    cpu_time: Duration,
}

#[test]
fn no_pair_of_limits_takes_more_than_the_memory_limit_90() {
    if std::env::var_os(ALONE).is_none() {
        let mut again = Command::new("sh");
        again.args(["-c", r#"ulimit -d 1048576; exec "$0" pairs::no_pair --nocapture"#]);
        let ran = again.arg(std::env::current_exe().unwrap()).env(ALONE, "1").output().unwrap();
        let said = String::from_utf8_lossy(&ran.stdout) + String::from_utf8_lossy(&ran.stderr);
        println!("{said}");
        assert!(ran.status.success() && said.contains("1 passed"), "see its last lines");
        return;
    }
    let patience_ms =
        std::env::var("VICINAL_PAIRS_MS").map_or(PATIENCE_MS, |ms| ms.parse().unwrap());
    let only = std::env::var("VICINAL_PAIRS_WITH").unwrap_or_default();
    let runtime =
        tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build().unwrap();
    let server = runtime.block_on(async {
        let server =
            TestServer::start_with(|config| config.memory.limit_bytes = LIMIT_BYTES as u64).await;
        shape::fill(&server.web()).await;
        groups::fill(&server.web()).await;
        server
    });
    let mut findings = Vec::new();
    for (at, first) in MAXIMA.iter().enumerate() {
        for second in MAXIMA[at..]
            .iter()
            .filter(|second| only.is_empty() || [first.name, second.name].contains(&&*only))
        {
            let patience = Duration::from_millis(patience_ms);
            findings.extend(finding(server.running.http_addr(), [first, second], patience));
        }
    }
    if only.is_empty() || only == groups::NAME {
        let patience = Duration::from_millis(patience_ms);
        for groups::Case { name, request } in groups::cases() {
            let cost = told_cost(server.running.http_addr(), &name, &request, patience);
            let is_beyond_limit = cost.status == 400 && cost.answer.contains("than the limit of");
            let is_orderly = is_beyond_limit || matches!(cost.status, 0 | 200 | 429);
            findings.extend((!is_orderly || cost.peak_bytes > LIMIT_BYTES).then_some(name));
        }
    }
    assert_eq!(findings, [""; 0]);
}

/// Tries a pair, and returns its name if it has failed.
fn finding(address: SocketAddr, pair: [&Maximum; 2], mut patience: Duration) -> Option<String> {
    let name = format!("{} and {}", pair[0].name, pair[1].name);
    let mut shape = Shape::default();
    pair.iter().for_each(|maximum| (maximum.set)(&mut shape));
    let is_too_large = TOO_LARGE.contains(&&*name);
    if is_too_large {
        patience = Duration::from_secs(600);
    } else if shape.is_batch() {
        patience += BATCH_PATIENCE;
    }
    let Cost { status, peak_bytes, .. } = told_cost(address, &name, &shape.request(), patience);
    let is_orderly = match status {
        429 => true,
        _ if is_too_large => false,
        // Some pairs rule each other out. A maximum that is invalid by itself would test nothing.
        400 => pair[0].name != pair[1].name,
        _ => matches!(status, 0 | 200),
    };
    (!is_orderly || peak_bytes > LIMIT_BYTES).then_some(name)
}

/// Like [`cost`], and prints it. If the process ends, the name is its last line.
fn told_cost(address: SocketAddr, name: &str, request: &str, patience: Duration) -> Cost {
    let say = |text: &str| std::io::stderr().write_all(text.as_bytes()).expect("somebody reads it");
    say(&format!("{name}: "));
    let cost = cost(address, request, patience);
    let said = if cost.status == 200 { "" } else { cost.answer.trim() };
    say(&format!(
        "{}, {} MiB, {:?} {said:.160}\n",
        cost.status,
        cost.peak_bytes >> 20,
        cost.cpu_time
    ));
    cost
}

/// Sends a request, and then a small search that waits for what is left of its work.
fn cost(address: SocketAddr, request: &str, patience: Duration) -> Cost {
    let connect = || TcpStream::connect(address).expect("a connection");
    let stream = connect();
    let mut has_left = false;
    let bytes_before = allocated_bytes();
    let time_before = cpu_time();
    let mut peak = bytes_before;
    let outcome = std::thread::scope(|scope| {
        let asking = || {
            let outcome = send(&stream, request);
            let (status, answer) = send(&connect(), &Shape::follower()).expect("the server lives");
            assert!(matches!(status, 200 | 429 | 504), "{answer}");
            outcome
        };
        let caller =
            Builder::new().name("caller".into()).spawn_scoped(scope, asking).expect("a thread");
        while !caller.is_finished() {
            park_timeout(PAUSE);
            peak = peak.max(allocated_bytes());
            let mebibytes = u32::try_from((peak - bytes_before) >> 20).expect("below the ulimit");
            if !has_left && cpu_time() - time_before > patience + PATIENCE_PER_MIB * mebibytes {
                has_left = true;
                let _was_open = stream.shutdown(Shutdown::Both);
            }
        }
        caller.join().expect("the server answers")
    });
    assert!(outcome.is_some() || has_left, "the server has closed the connection");
    let (status, answer) = outcome.unwrap_or_default();
    Cost { status, answer, peak_bytes: peak - bytes_before, cpu_time: cpu_time() - time_before }
}

/// Keeps only the start of the answer, since the rest would count as memory of the server.
/// None if the connection ends before that.
fn send(mut stream: &TcpStream, request: &str) -> Option<(u16, String)> {
    stream.write_all(request.as_bytes()).ok()?;
    let mut start = Vec::new();
    stream.take(2_048).read_to_end(&mut start).ok()?;
    std::io::copy(&mut stream, &mut std::io::sink()).ok()?;
    let start = String::from_utf8_lossy(&start);
    let (head, body) = start.split_once("\r\n\r\n")?;
    Some((head.split(' ').nth(1)?.parse().ok()?, body.to_owned()))
}

fn allocated_bytes() -> usize {
    epoch::advance().and_then(|_| stats::allocated::read()).expect("the allocator's figures")
}

/// That of this process.
fn cpu_time() -> Duration {
    let stat = std::fs::read_to_string("/proc/self/stat").expect("Linux has it");
    let times = stat.rsplit(')').next().unwrap_or_default().split(' ').skip(12).take(2);
    Duration::from_millis(10 * times.filter_map(|ticks| ticks.parse::<u64>().ok()).sum::<u64>())
}
