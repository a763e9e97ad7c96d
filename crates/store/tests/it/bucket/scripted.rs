//! A bucket on loopback whose answers a test decides.

use parking_lot::Mutex;
use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::{TcpListener, TcpStream};
use std::sync::Arc;
use std::time::Duration;
use vicinal_store::{ObjectsOptions, StoreObjects};

/// It keeps silent where its script has no answer.
pub(super) struct Scripted {
    pub(super) endpoint: String,
    pub(super) options: ObjectsOptions,
    /// The first lines, and `closed` for each silent connection that its client has closed.
    pub(super) seen: Arc<Mutex<Vec<String>>>,
}

pub(super) struct Request {
    pub(super) line: String,
    headers: Vec<String>,
    pub(super) body: Vec<u8>,
}

/// Options with an explicit endpoint and dummy keys, and nothing of the environment.
pub(super) fn options(endpoint: &str, url: &str, secret: &str) -> ObjectsOptions {
    let variables = owned(&[
        ("AWS_ENDPOINT", endpoint),
        ("AWS_ALLOW_HTTP", "true"),
        ("AWS_REGION", "us-east-1"),
        ("AWS_METADATA_ENDPOINT", endpoint),
        ("AWS_ACCESS_KEY_ID", "test"),
        ("AWS_SECRET_ACCESS_KEY", secret),
    ]);
    ObjectsOptions { variables, patience: Duration::from_secs(60), ..ObjectsOptions::new(url) }
}

pub(super) fn owned(variables: &[(&str, &str)]) -> Vec<(String, String)> {
    variables.iter().map(|(name, value)| (name.to_string(), value.to_string())).collect()
}

pub(super) fn http(status: u16, body: &str) -> Option<String> {
    Some(head(status, "", body.len()) + body)
}

/// The start of an answer. Each of `headers` ends with a line break.
pub(super) fn head(status: u16, headers: &str, len: usize) -> String {
    format!(
        "HTTP/1.1 {status} X\r\nconnection: close\r\n{headers}etag: \"1\"\r\ncontent-length: {len}\r\n\r\n"
    )
}

impl Scripted {
    /// Answers by the first line of a request.
    pub(super) fn start(script: impl Fn(&str) -> Option<String> + Send + Sync + 'static) -> Self {
        Self::serving(move |request| script(&request.line).map(String::into_bytes))
    }

    pub(super) fn serving(
        script: impl Fn(Request) -> Option<Vec<u8>> + Send + Sync + 'static,
    ) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
        let endpoint = format!("http://{}", listener.local_addr().expect("an address"));
        let seen = Arc::<Mutex<Vec<String>>>::default();
        let noted = Arc::clone(&seen);
        let serve = move || {
            std::thread::scope(|scope| {
                for stream in listener.incoming().flatten() {
                    scope.spawn(|| answer(stream, &script, &noted));
                }
            });
        };
        std::thread::Builder::new().spawn(serve).expect("a thread");
        Self { options: options(&endpoint, "s3://test/prefix", "testtest"), endpoint, seen }
    }

    pub(super) fn open(&self) -> StoreObjects {
        StoreObjects::open(&self.options).expect("a store")
    }

    pub(super) fn count(&self, words: &str) -> usize {
        self.seen.lock().iter().filter(|line| line.contains(words)).count()
    }

    pub(super) fn sees_soon(&self, words: &str, count: usize) -> bool {
        (0..3_000).any(|_| {
            std::thread::park_timeout(Duration::from_millis(10));
            self.count(words) == count
        })
    }
}

impl Request {
    pub(super) fn header(&self, name: &str) -> Option<&str> {
        self.headers.iter().find_map(|line| line.strip_prefix(name)?.strip_prefix(": "))
    }
}

fn answer(
    stream: TcpStream,
    script: &impl Fn(Request) -> Option<Vec<u8>>,
    seen: &Mutex<Vec<String>>,
) {
    let mut reader = BufReader::new(stream);
    let mut lines = (&mut reader).lines().map_while(Result::ok);
    let Some(line) = lines.next() else { return };
    let headers = lines.take_while(|line| !line.is_empty()).collect();
    let mut request = Request { line, headers, body: Vec::new() };
    let len = request.header("content-length").and_then(|digits| digits.parse().ok());
    request.body.resize(len.unwrap_or(0), 0);
    let _cut = reader.read_exact(&mut request.body);
    seen.lock().push(request.line.clone());
    if let Some(answer) = script(request) {
        let _gone = reader.get_mut().write_all(&answer);
    } else {
        let _reset = reader.read_to_end(&mut Vec::new());
        seen.lock().push("closed".to_owned());
    }
}
