//! `vicinal` processes: started, listened to, stopped, killed.

use rustix::process::{Pid, Signal, kill_process};
use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::{SocketAddr, TcpStream};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Output, Stdio};
use std::sync::mpsc::{Receiver, RecvTimeoutError, channel};
use std::time::Duration;
use tonic::transport::{Channel, Endpoint};
use vicinal_client::{Client, Retry};
use vicinal_types::{Clock as _, SystemClock};

/// The timeout for any step, generous enough for a busy machine.
pub(crate) const PATIENCE: Duration = Duration::from_secs(30);

/// The timeout for a state that a server may reach in the background. Beside two busy threads on its
/// core, one of nice 19 gets 15 parts in 2,063. So two seconds of its work take nearly five minutes.
const BACKGROUND_PATIENCE: Duration = Duration::from_secs(300);

/// The polling interval.
pub(crate) const POLL: Duration = Duration::from_millis(5);

/// The binary under test, or the released one that `BINARY` names.
pub(crate) fn built_program() -> PathBuf {
    std::env::var_os("BINARY").unwrap_or(env!("CARGO_BIN_EXE_vicinal").into()).into()
}

/// A command for the binary under test.
pub(crate) fn vicinal<S: AsRef<std::ffi::OsStr>>(
    arguments: impl IntoIterator<Item = S>,
) -> Command {
    command_of(&built_program(), arguments)
}

/// A command that inherits no settings from the test environment.
pub(crate) fn command_of<S: AsRef<std::ffi::OsStr>>(
    program: &Path,
    arguments: impl IntoIterator<Item = S>,
) -> Command {
    let mut command = Command::new(program);
    command.args(arguments).stdin(Stdio::null());
    for (name, _) in std::env::vars_os() {
        if name.to_string_lossy().starts_with("VICINAL_") {
            command.env_remove(name);
        }
    }
    command
}

/// Polls until there is an answer.
#[track_caller]
pub(crate) fn until<T>(what: &str, mut ask: impl FnMut() -> Option<T>) -> T {
    let started = SystemClock.now();
    loop {
        if let Some(found) = ask() {
            return found;
        }
        let waited = SystemClock.now().saturating_duration_since(started);
        assert!(waited < BACKGROUND_PATIENCE, "{what} did not come about in {waited:?}");
        std::thread::park_timeout(POLL);
    }
}

/// How a server is started: its data directory and its settings.
#[derive(Clone, Debug)]
pub(crate) struct Setup {
    pub(crate) program: PathBuf,
    directory: PathBuf,
    settings: Vec<(String, String)>,
    /// The endpoint of its buckets, on loopback.
    bucket: Option<String>,
}

/// A server that is starting, or has failed to start.
pub(crate) struct Starting {
    child: Child,
    lines: Receiver<String>,
    seen: Vec<String>,
}

/// A running server. Dropping it kills the process.
pub(crate) struct Server {
    process: Starting,
    grpc: SocketAddr,
    http: SocketAddr,
}

/// An exited process: its status and its standard error.
#[derive(Debug)]
pub(crate) struct Ended {
    pub(crate) status: ExitStatus,
    pub(crate) lines: Vec<String>,
}

impl Setup {
    /// A server with its data below `directory`, free ports, few threads and no minimum of free
    /// disk space.
    pub(crate) fn new(directory: &Path) -> Self {
        let setup = Self {
            program: built_program(),
            directory: directory.join("data"),
            settings: Vec::new(),
            bucket: None,
        };
        setup
            .with("SERVER__ADDRESS", "127.0.0.1:0")
            .with("HTTP__ADDRESS", "127.0.0.1:0")
            .with("SERVER__WORKER_THREADS", 2)
            .with("STORAGE__LOG_FILE_BYTES", 1 << 20)
            .with("STORAGE__DISK_RESERVE_BYTES", 0)
            .with("SEARCH__THREADS", 1)
            .with("SEARCH__PIN_THREADS", false)
            .with("SEARCH__PROFILE_MACHINE", false)
            .with("FLUSH__WORKERS", 1)
            .with("FLUSH__BUILD_THREADS", 1)
    }

    /// Overrides the setting `SECTION__KEY`.
    pub(crate) fn with(mut self, key: &str, value: impl ToString) -> Self {
        self.settings.retain(|(known, _)| known != key);
        self.settings.push((key.to_owned(), value.to_string()));
        self
    }

    /// Reaches buckets at an endpoint, with dummy keys and no `AWS_` variable of the user's.
    #[cfg(feature = "s3")]
    pub(crate) fn with_bucket_at(self, endpoint: &str) -> Self {
        Self { bucket: Some(endpoint.to_owned()), ..self }
    }

    /// Where the data is.
    pub(crate) fn data(&self) -> &Path {
        &self.directory
    }

    /// Starts the process without waiting for it.
    pub(crate) fn spawn(&self) -> Starting {
        Starting::new(self.command())
    }

    /// The command that starts it.
    pub(crate) fn command(&self) -> Command {
        let mut command = command_of(&self.program, ["serve"]);
        command.env("VICINAL_STORAGE__DIRECTORY", &self.directory);
        if let Some(endpoint) = &self.bucket {
            let names = std::env::vars_os().map(|(name, _)| name);
            for name in names.filter(|name| name.to_string_lossy().starts_with("AWS_")) {
                command.env_remove(name);
            }
            command.env("AWS_ENDPOINT", endpoint).env("AWS_ALLOW_HTTP", "true");
            command.env("AWS_ACCESS_KEY_ID", "test").env("AWS_SECRET_ACCESS_KEY", "testtest");
        }
        for (key, value) in &self.settings {
            command.env(format!("VICINAL_{key}"), value);
        }
        command
    }

    /// Starts a server and waits until it serves.
    #[track_caller]
    pub(crate) fn start(&self) -> Server {
        match self.spawn().up() {
            Ok(server) => server,
            Err(ended) => panic!("the server did not start: {ended:#?}"),
        }
    }

    /// Starts a server that must not come up.
    #[track_caller]
    pub(crate) fn refused(&self) -> Ended {
        match self.spawn().up() {
            Ok(server) => panic!("the server started: {:#?}", server.process.seen),
            Err(ended) => ended,
        }
    }
}

impl Starting {
    /// Runs a command and collects its standard error line by line.
    pub(crate) fn new(mut command: Command) -> Self {
        command.stdout(Stdio::null()).stderr(Stdio::piped());
        let mut child = command.spawn().expect("the binary starts");
        let stderr = child.stderr.take().expect("it is piped");
        let (sender, lines) = channel();
        let read = move || {
            let lines = BufReader::new(stderr).lines();
            // Ends with the process, or when the receiver is dropped.
            let _end = lines.map_while(Result::ok).try_for_each(|line| sender.send(line));
        };
        let reader = std::thread::Builder::new().name("stderr".into()).spawn(read);
        reader.expect("a thread");
        Self { child, lines, seen: Vec::new() }
    }

    /// Waits for a line with these words; none if the process ends before.
    #[track_caller]
    pub(crate) fn line_with(&mut self, words: &str) -> Option<String> {
        loop {
            match self.lines.recv_timeout(PATIENCE) {
                Ok(line) => {
                    self.seen.push(line.clone());
                    if line.contains(words) {
                        return Some(line);
                    }
                }
                Err(RecvTimeoutError::Disconnected) => return None,
                Err(RecvTimeoutError::Timeout) => panic!("no `{words}` in {:#?}", self.seen),
            }
        }
    }

    /// Waits until the server serves or exits.
    #[track_caller]
    pub(crate) fn up(mut self) -> Result<Server, Ended> {
        let Some(line) = self.line_with(" serves ") else {
            return Err(self.ended());
        };
        let address = |before: &str, after: &str| {
            let (_, rest) = line.split_once(before).expect(before);
            let (address, _) = rest.split_once(after).expect(after);
            address.parse().expect("an address")
        };
        let (grpc, http) = (address("serves ", " (gRPC)"), address("(gRPC) and ", " (HTTP)"));
        Ok(Server { process: self, grpc, http })
    }

    /// SIGKILL.
    pub(crate) fn kill(mut self) -> Ended {
        self.child.kill().expect("a process of ours");
        self.ended()
    }

    /// SIGTERM.
    pub(crate) fn terminate(&self) {
        kill_process(Pid::from_child(&self.child), Signal::TERM).expect("a process of ours");
    }

    /// Waits for a process that is about to exit.
    #[track_caller]
    pub(crate) fn ended(mut self) -> Ended {
        let status =
            until("the end of the process", || self.child.try_wait().expect("a process of ours"));
        let mut lines = std::mem::take(&mut self.seen);
        lines.extend(self.lines.iter());
        Ended { status, lines }
    }
}

impl Drop for Starting {
    fn drop(&mut self) {
        // Both calls fail only if the process has already exited.
        let _killed = self.child.kill();
        let _waited = self.child.wait();
    }
}

impl Server {
    /// Where gRPC is served.
    pub(crate) fn address(&self) -> String {
        self.grpc.to_string()
    }

    /// The number of its process.
    pub(crate) fn id(&self) -> u32 {
        self.process.child.id()
    }

    /// A lazy connection, for messages that the client would not send.
    pub(crate) fn channel(&self) -> Channel {
        let endpoint = Endpoint::from_shared(format!("http://{}", self.grpc));
        endpoint.expect("an address").connect_lazy()
    }

    /// A client that reports every failure at once.
    pub(crate) async fn client(&self) -> Client {
        let address = self.address();
        let client = Client::builder().retry(Retry::NEVER).connect(&address);
        client.await.expect("the server answers")
    }

    /// A page of the HTTP port: its status and its body.
    pub(crate) fn http(&self, path: &str) -> (u16, String) {
        http(self.http, path).expect("the server answers")
    }

    /// The address of the HTTP port.
    pub(crate) fn http_address(&self) -> SocketAddr {
        self.http
    }

    /// Runs a client command against this server.
    pub(crate) fn command(&self, arguments: &[&str]) -> Command {
        let mut command = vicinal(arguments);
        command.env("VICINAL_ADDRESS", self.address());
        command
    }

    /// Runs a client command to its end; gives what it wrote to standard output.
    #[track_caller]
    pub(crate) fn run(&self, arguments: &[&str]) -> String {
        let Output { status, stdout, stderr } =
            self.command(arguments).output().expect("the binary starts");
        let stderr = String::from_utf8_lossy(&stderr);
        assert!(status.success(), "vicinal {arguments:?}: {status}: {stderr}");
        String::from_utf8(stdout).expect("UTF-8")
    }

    /// Runs a client command that must fail; gives its one line.
    #[track_caller]
    pub(crate) fn fails(&self, arguments: &[&str]) -> String {
        let output = self.command(arguments).output().expect("the binary starts");
        assert_eq!(output.status.code(), Some(1), "vicinal {arguments:?}");
        one_line(&output)
    }

    /// SIGKILL.
    pub(crate) fn kill(self) -> Ended {
        self.process.kill()
    }

    /// SIGTERM.
    pub(crate) fn terminate(&self) {
        self.process.terminate();
    }

    /// Waits for a process that is about to exit.
    #[track_caller]
    pub(crate) fn ended(self) -> Ended {
        self.process.ended()
    }

    /// SIGHUP.
    pub(crate) fn hang_up(&self) {
        kill_process(Pid::from_child(&self.process.child), Signal::HUP).expect("a process of ours");
    }

    /// Shuts the server down cleanly.
    #[track_caller]
    pub(crate) fn stop(self) -> Ended {
        self.terminate();
        let ended = self.ended();
        assert!(ended.status.success(), "{ended:#?}");
        ended
    }
}

impl Ended {
    /// Asserts that the process failed with one line that has these words.
    #[track_caller]
    pub(crate) fn says(&self, words: &[&str]) {
        assert_eq!(self.status.code(), Some(1), "{self:#?}");
        let errors = self.lines.iter().filter(|line| line.starts_with("error: "));
        let [error] = errors.collect::<Vec<_>>()[..] else {
            panic!("not one line of error: {self:#?}");
        };
        for word in words {
            assert!(error.contains(word), "`{error}` does not say `{word}`");
        }
    }
}

/// The error line of a failed command, without the two extra lines that mark a position in a
/// filter.
#[track_caller]
pub(crate) fn one_line(output: &Output) -> String {
    let mut text = String::from_utf8_lossy(&output.stderr).trim_end().to_owned();
    if text.ends_with('^') {
        assert_eq!(text.lines().count(), 3, "{text}");
        text.truncate(text.find('\n').unwrap_or(text.len()));
    }
    assert!(text.starts_with("error: ") && !text.contains('\n'), "{text}");
    text
}

/// Fetches an HTTP page; `None` if there is no response.
pub(crate) fn http(address: SocketAddr, path: &str) -> Option<(u16, String)> {
    let mut stream = TcpStream::connect(address).ok()?;
    let request = format!("GET {path} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n");
    stream.write_all(request.as_bytes()).ok()?;
    let mut answer = String::new();
    stream.read_to_string(&mut answer).ok()?;
    let (head, body) = answer.split_once("\r\n\r\n")?;
    let status = head.split(' ').nth(1)?.parse().ok()?;
    Some((status, body.to_owned()))
}

/// A port that was free a moment ago.
pub(crate) fn free_address() -> SocketAddr {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").expect("a free port");
    listener.local_addr().expect("an address")
}

/// Writes a file.
#[expect(clippy::disallowed_methods, reason = "files that tests hand to the binary")]
pub(crate) fn write_file(path: &Path, bytes: impl AsRef<[u8]>) {
    path.parent().map(std::fs::create_dir_all).transpose().expect("its folder");
    std::fs::write(path, bytes).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
}

/// The names in a directory, sorted; none if it is not there.
pub(crate) fn names(directory: &Path) -> Vec<String> {
    let Ok(entries) = std::fs::read_dir(directory) else {
        return Vec::new();
    };
    let name = |entry: std::fs::DirEntry| entry.file_name().to_string_lossy().into_owned();
    let mut names: Vec<_> = entries.filter_map(Result::ok).map(name).collect();
    names.sort();
    names
}

#[track_caller]
pub(crate) fn json_of(server: &Server, arguments: &[&str]) -> serde_json::Value {
    serde_json::from_str(&server.run(&[arguments, &["--json"]].concat())).expect("one object")
}

/// Writes rows of f32 as NumPy does.
pub(crate) fn write_npy(path: impl AsRef<Path>, dim: usize, values: impl Iterator<Item = f32>) {
    let values = Vec::from_iter(values.flat_map(f32::to_le_bytes));
    let rows = values.len() / (4 * dim);
    let header = format!("{{'descr': '<f4', 'fortran_order': False, 'shape': ({rows}, {dim}), }}");
    let header = format!("{header:<117}\n");
    write_file(path.as_ref(), [b"\x93NUMPY\x01\x00\x76\x00", header.as_bytes(), &values].concat());
}
