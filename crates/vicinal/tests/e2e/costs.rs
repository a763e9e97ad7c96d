//! What one request may cost a real server: its memory, its CPU time, and the wait of others.

mod announced;
mod groups;
mod grown_json;
mod grown_protobuf;
mod hunt;
mod lateness;
mod neighbour;
mod nesting;
mod patterns;
mod products;
mod sample;
mod strangers;

use crate::process::{Server, Setup, Starting, until};
use serde_json::{Value, json};
use std::io::{Read as _, Write as _};
use std::net::{SocketAddr, TcpStream};
use std::process::{Command, Stdio};
use std::time::Duration;
use tempfile::TempDir;

/// What `ulimit -d` allows the server.
const DATA_BYTES: u64 = 768 << 20;

/// The timeout of a request that should not meet it.
const PATIENCE: Duration = Duration::from_secs(60);

/// A server with little memory and the collection `c`.
struct Small {
    server: Server,
    setup: Setup,
    _folder: TempDir,
}

impl Small {
    fn start() -> Self {
        let small = Self::empty(|setup| setup);
        small.declare();
        small
    }

    /// One without a collection, whose settings `change` adds to.
    fn empty(change: impl FnOnce(Setup) -> Setup) -> Self {
        let folder = TempDir::new().expect("a folder");
        let setup = Setup::new(folder.path()).with("MEMORY__LIMIT_BYTES", 512 << 20);
        let setup = change(setup).with("MCP__ENABLED", true).with("MCP__WRITES", true);
        let server = Starting::new(limited(&setup.command())).up().expect("it starts");
        Self { server, setup, _folder: folder }
    }

    /// Makes the collection, unless it is there.
    fn declare(&self) {
        // A request may have made it a standby, which would refuse the later ones.
        self.send("POST", "/vicinal.v1.Standby/Promote", br#"{"force":true}"#);
        if self.send("GET", "/v1/collections/c", b"").0 == 200 {
            return;
        }
        let declaration = json!({
            "vectors": [{"name": "vector", "dimension": 2, "metric": "l2"}],
            "columns": [{"name": "t", "type": "string"}, {"name": "j", "type": "json", "nullable": true}],
            "texts": [{"name": "text", "columns": ["t"]}],
        });
        let (status, answer) =
            self.send("PUT", "/v1/collections/c", declaration.to_string().as_bytes());
        assert_eq!(status / 100, 2, "{answer}");
        let rows = json!({"rows": [{"id": 1, "vector": [1, 0], "t": "a b", "j": {"a": [1]}}]});
        assert_eq!(self.post("upsert", &rows).0, 200);
    }

    /// Asks a short path of the collection.
    fn post(&self, verb: &str, body: &Value) -> (u16, String) {
        self.send("POST", &format!("/v1/collections/c/{verb}"), body.to_string().as_bytes())
    }

    fn send(&self, method: &str, path: &str, body: &[u8]) -> (u16, String) {
        send(self.server.http_address(), method, path, body)
    }

    fn figures(&self, file: &str) -> String {
        std::fs::read_to_string(format!("/proc/{}/{file}", self.server.id())).unwrap_or_default()
    }

    /// The CPU time of the server so far.
    fn cpu_time(&self) -> Duration {
        cpu_time_of(self.server.id())
    }

    /// A figure of its memory, like `VmHWM:`. None if the server has ended.
    fn bytes(&self, name: &str) -> Option<u64> {
        let status = self.figures("status");
        let line = status.lines().find_map(|line| line.strip_prefix(name)?.strip_suffix("kB"));
        line.and_then(|kb| kb.trim().parse::<u64>().ok()).map(|kb| 1_024 * kb)
    }

    /// The rise of the server's memory at its peak, and its CPU time, during some work.
    fn cost<T>(&self, work: impl FnOnce() -> T) -> (T, u64, Duration) {
        // This sets the peak to what the process has now.
        crate::process::write_file(format!("/proc/{}/clear_refs", self.server.id()).as_ref(), "5");
        let (bytes, time) = (self.bytes("VmHWM:").expect("the server lives"), self.cpu_time());
        let outcome = work();
        let peak = self.bytes("VmHWM:").unwrap_or(DATA_BYTES);
        (outcome, peak.saturating_sub(bytes), self.cpu_time().saturating_sub(time))
    }
}

fn cpu_time_of(process: u32) -> Duration {
    let stat = std::fs::read_to_string(format!("/proc/{process}/stat")).unwrap_or_default();
    let times = stat.rsplit(')').next().unwrap_or_default().split(' ').skip(12).take(2);
    Duration::from_millis(10 * times.filter_map(|ticks| ticks.parse::<u64>().ok()).sum::<u64>())
}

/// The same command under `ulimit -d`.
fn limited(command: &Command) -> Command {
    let mut shell = Command::new("sh");
    shell.arg("-c").arg(format!(r#"ulimit -d {} && exec "$0" "$@""#, DATA_BYTES >> 10));
    shell.arg(command.get_program()).args(command.get_args()).stdin(Stdio::null());
    for (name, value) in command.get_envs() {
        match value {
            Some(value) => shell.env(name, value),
            None => shell.env_remove(name),
        };
    }
    shell
}

fn send(address: SocketAddr, method: &str, path: &str, body: &[u8]) -> (u16, String) {
    send_within(address, (method, path), body, PATIENCE)
}

/// The status is 0 if the connection ends without an answer.
pub(crate) fn send_within(
    address: SocketAddr,
    (method, path): (&str, &str),
    body: &[u8],
    timeout: Duration,
) -> (u16, String) {
    let head = format!(
        "{method} {path} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\nContent-Type: application/json\r\nAccept: application/json, text/event-stream\r\nConnect-Timeout-Ms: {}\r\nContent-Length: {}\r\n\r\n",
        timeout.as_millis(),
        body.len()
    );
    let mut answer = Vec::new();
    let _is_whole = TcpStream::connect(address).and_then(|mut stream| {
        stream.write_all(head.as_bytes()).and_then(|()| stream.write_all(body))?;
        stream.read_to_end(&mut answer)
    });
    let answer = String::from_utf8_lossy(&answer);
    let status = answer.split(' ').nth(1).and_then(|status| status.parse().ok());
    (status.unwrap_or(0), answer.split_once("\r\n\r\n").unwrap_or_default().1.to_owned())
}

#[test]
fn memory_that_was_freed_no_longer_counts_against_the_limit() {
    let (small, body) = (Small::start(), vec![b'x'; 60 << 20]);
    let counted = || small.bytes("VmData:").expect("the server lives");
    let before = counted();
    for _ in 0..2 {
        assert_eq!(small.send("POST", "/v1/collections/c/count", &body).0, 400);
    }
    until("the return of its addresses", || (counted() < before + body.len() as u64).then_some(()));
}
