//! The door for HTTP, through a client that sends exactly the bytes it is given.

#![expect(clippy::unwrap_used, reason = "a failure in a helper is a failure of its test")]

mod cluster;
mod conditions;
mod faults;
mod forms;
mod mcp;
mod port;
mod ranking;
mod rows;
mod searches;
mod tenants;

use crate::serving::TestServer;
use serde_json::{Value, json};
use std::net::SocketAddr;
use tokio::io::{AsyncBufReadExt as _, AsyncRead, AsyncReadExt as _, AsyncWrite};
use tokio::io::{AsyncWriteExt as _, BufReader};
use tokio::net::TcpStream;

/// A caller of the HTTP port, with the headers of all its requests.
#[derive(Clone)]
pub(crate) struct Web {
    address: SocketAddr,
    headers: Vec<(String, String)>,
}

#[derive(Debug)]
pub(crate) struct Answer {
    pub(crate) status: u16,
    head: String,
    pub(crate) bytes: Vec<u8>,
}

impl TestServer {
    pub(crate) fn web(&self) -> Web {
        let web = Web { address: self.running.http_addr(), headers: Vec::new() };
        web.with("host", "localhost").with("content-type", "application/json")
    }
}

impl Web {
    pub(crate) fn of(address: SocketAddr) -> Self {
        Self {
            address,
            headers: vec![
                ("host".into(), address.to_string()),
                ("content-type".into(), "application/json".into()),
            ],
        }
    }

    /// Sets a header. An empty value removes it.
    pub(crate) fn with(&self, name: &str, value: &str) -> Self {
        let mut web = self.clone();
        web.headers.retain(|(known, _)| known != name);
        web.headers.extend((!value.is_empty()).then(|| (name.to_owned(), value.to_owned())));
        web
    }

    pub(crate) fn key(&self, key: &str) -> Self {
        self.with("authorization", &format!("Bearer {key}"))
    }

    async fn connect(&self) -> BufReader<TcpStream> {
        BufReader::new(TcpStream::connect(self.address).await.unwrap())
    }

    /// `line` is a method and a path.
    fn head(&self, line: &str, length: usize) -> String {
        let headers: String =
            self.headers.iter().map(|(name, value)| format!("{name}: {value}\r\n")).collect();
        format!("{line} HTTP/1.1\r\n{headers}content-length: {length}\r\n\r\n")
    }

    pub(crate) async fn send(&self, line: &str, body: impl AsRef<[u8]>) -> Answer {
        self.send_on(&mut self.connect().await, line, body).await
    }

    pub(crate) async fn send_on(
        &self,
        stream: &mut BufReader<impl AsyncRead + AsyncWrite + Unpin>,
        line: &str,
        body: impl AsRef<[u8]>,
    ) -> Answer {
        let head = self.head(line, body.as_ref().len());
        stream.write_all(&[head.as_bytes(), body.as_ref()].concat()).await.unwrap();
        Answer::read(stream).await
    }

    /// Asks a verb, as in `docs/count`.
    pub(crate) async fn ask(&self, verb: &str, body: Value) -> Answer {
        self.send(&format!("POST /v1/collections/{verb}"), body.to_string()).await
    }

    /// Calls an RPC, as in `Rows/Count`.
    pub(crate) async fn rpc(&self, name: &str, message: Value) -> Answer {
        self.send(&format!("POST /vicinal.v1.{name}"), message.to_string()).await
    }

    /// Asks a verb, which must succeed.
    pub(crate) async fn ok(&self, verb: &str, body: Value) -> Value {
        self.ask(verb, body).await.ok()
    }

    pub(crate) async fn declare(&self, name: &str, declaration: Value) -> Value {
        self.send(&format!("PUT /v1/collections/{name}"), declaration.to_string()).await.ok()
    }

    /// Calls a tool of MCP. Returns its answer, or the sentence of its failure.
    pub(crate) async fn tool(&self, name: &str, arguments: Value) -> Result<Value, String> {
        let params = json!({ "name": name, "arguments": arguments });
        let call = json!({ "jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": params });
        let result = self.send("POST /mcp", call.to_string()).await.ok()["result"].take();
        let text = result["content"][0]["text"].as_str().unwrap();
        assert!(text.len() <= 32 * 1024, "{} bytes", text.len());
        if result["isError"] == true {
            Err(text.to_owned())
        } else {
            Ok(serde_json::from_str(text).unwrap())
        }
    }
}

impl Answer {
    async fn read(stream: &mut BufReader<impl AsyncRead + Unpin>) -> Self {
        let mut head = String::new();
        while !head.ends_with("\r\n\r\n") {
            assert!(
                stream.read_line(&mut head).await.unwrap() > 0,
                "the connection ended: {head:?}"
            );
        }
        let status = head.split(' ').nth(1).unwrap().parse().unwrap();
        let mut answer = Self { status, head, bytes: Vec::new() };
        let is_chunked = answer.header("transfer-encoding").is_some();
        let length = answer.header("content-length").map_or(0, |digits| digits.parse().unwrap());
        (&mut *stream).take(length).read_to_end(&mut answer.bytes).await.unwrap();
        let mut length = u64::from(is_chunked);
        while length > 0 {
            let mut line = String::new();
            stream.read_line(&mut line).await.unwrap();
            length = u64::from_str_radix(line.trim(), 16).unwrap();
            (&mut *stream).take(length).read_to_end(&mut answer.bytes).await.unwrap();
            stream.read_line(&mut line).await.unwrap();
        }
        answer
    }

    pub(crate) fn header(&self, name: &str) -> Option<&str> {
        self.head.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(": "))
    }

    pub(crate) fn text(&self) -> String {
        String::from_utf8_lossy(&self.bytes).into_owned()
    }

    /// The last message of a stream that has succeeded.
    #[track_caller]
    pub(crate) fn last(&self) -> Value {
        let text = self.text();
        let last: Value = serde_json::from_str(text.lines().next_back().unwrap()).unwrap();
        assert!(self.status == 200 && last.get("error").is_none(), "{text}");
        last
    }

    #[track_caller]
    pub(crate) fn ok(&self) -> Value {
        assert_eq!(self.status, 200, "{}", self.text());
        serde_json::from_slice(&self.bytes).unwrap()
    }

    /// Asserts a failure with that status, whose sentence says `expected`.
    #[track_caller]
    pub(crate) fn fails(&self, status: u16, expected: &str) {
        let failure: Value = serde_json::from_slice(&self.bytes).unwrap_or_default();
        let says = failure["message"].as_str().is_some_and(|message| message.contains(expected));
        assert!(
            self.status == status && says,
            "{} {}, not {status} {expected:?}",
            self.status,
            self.text()
        );
    }
}

/// The ids of rows or hits.
pub(crate) fn ids(list: &Value) -> Vec<&str> {
    list.as_array().unwrap().iter().map(|of| of["id"].as_str().unwrap()).collect()
}

#[tokio::test]
async fn openapi_is_that_of_the_file_and_refers_only_to_what_it_has() {
    let served = TestServer::start().await.web().send("GET /openapi.json", "").await;
    let (document, text) = (served.ok(), served.text());
    for rest in text.split("\"$ref\": \"#").skip(1) {
        let place = rest.split('"').next().unwrap();
        assert!(document.pointer(place).is_some_and(Value::is_object), "{place}");
    }
    let path = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("../../proto/openapi.json");
    if std::env::var_os("UPDATE").is_some() {
        vicinal_storage::replace_file(&vicinal_storage::FileDisk, &path, text.as_bytes()).unwrap();
    }
    let stored = std::fs::read_to_string(path).unwrap();
    assert!(
        stored == text,
        "proto/openapi.json is stale: run UPDATE=1 make t CRATE=server TEST=openapi"
    );
}
