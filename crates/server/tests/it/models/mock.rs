//! An endpoint on loopback that speaks OpenAI's protocol for embeddings, or misbehaves.

use serde_json::{Value, json};
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::sync::{Arc, Condvar, Mutex, MutexGuard};

/// What a server embeds to know its model. Stored fingerprints depend on it, so it never changes.
pub(crate) const FIXED_TEXT: &str =
    "Seven herons wait by the river while the night train leaves for Lisbon.";

/// A running endpoint. It ends with the process.
#[derive(Clone)]
pub(crate) struct Mock {
    pub(crate) address: SocketAddr,
    shared: Arc<(Mutex<State>, Condvar)>,
}

struct State {
    seen: Vec<Seen>,
    reply: Box<dyn FnMut(&Seen) -> Reply + Send>,
    /// Counts the calls of `release`.
    releases: usize,
    /// The last good reply to the fixed text. It is repeated, unseen, once other texts have come.
    identity: Option<Reply>,
    has_had_texts: bool,
}

/// A request.
#[derive(Clone, Debug)]
pub(crate) struct Seen {
    /// Its first line and its headers.
    pub(crate) head: String,
    pub(crate) body: Value,
}

/// What a request gets.
#[derive(Clone)]
pub(crate) enum Reply {
    /// The vectors, last one first.
    Right,
    /// The same, after the next `release`.
    Held,
    /// A status with further lines of the head, and a body.
    Raw(String, String),
    /// A body that never ends.
    Endless,
    /// The connection is closed.
    Nothing,
}

/// The vector of a text: whole numbers that f16 holds exactly.
pub(crate) fn vector(text: &str) -> Value {
    let mut hasher = DefaultHasher::new();
    text.hash(&mut hasher);
    hasher.finish().to_le_bytes()[..4].iter().map(|byte| f64::from(*byte) + 1.0).collect()
}

impl Mock {
    pub(crate) fn start() -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
        let state = State {
            seen: Vec::new(),
            reply: Box::new(|_| Reply::Right),
            releases: 0,
            identity: None,
            has_had_texts: false,
        };
        let address = listener.local_addr().expect("an address");
        let mock = Self { address, shared: Arc::new((Mutex::new(state), Condvar::new())) };
        let serving = mock.clone();
        spawn(move || {
            for stream in listener.incoming().flatten() {
                let mock = serving.clone();
                // The server may hang up at any time.
                spawn(move || drop(mock.serve(stream)));
            }
        });
        mock
    }

    pub(crate) fn url(&self) -> String {
        format!("http://{}/v1", self.address)
    }

    pub(crate) fn reply(&self, reply: impl FnMut(&Seen) -> Reply + Send + 'static) {
        self.state().reply = Box::new(reply);
    }

    /// Answers the fixed text rightly from now on, unseen.
    pub(crate) fn settle(&self) {
        let mut state = self.state();
        (state.identity, state.has_had_texts) = (Some(Reply::Right), true);
    }

    /// Lets the next replies decide about the fixed text too, as if another model had started.
    pub(crate) fn restart(&self) {
        let mut state = self.state();
        (state.identity, state.has_had_texts) = (None, false);
    }

    /// Answers the requests that are held.
    pub(crate) fn release(&self) {
        self.state().releases += 1;
        self.shared.1.notify_all();
    }

    /// The requests since this was last asked.
    pub(crate) fn take(&self) -> Vec<Seen> {
        std::mem::take(&mut self.state().seen)
    }

    /// Their texts, sorted.
    pub(crate) fn texts(&self) -> Vec<String> {
        let mut texts = Vec::from_iter(self.take().iter().flat_map(Seen::texts));
        texts.sort();
        texts
    }

    pub(crate) fn count(&self) -> usize {
        self.state().seen.len()
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.shared.0.lock().expect("no reply panics")
    }

    fn serve(&self, mut stream: TcpStream) -> std::io::Result<()> {
        let (mut reader, mut head) = (BufReader::new(&stream), String::new());
        while !head.ends_with("\r\n\r\n") && reader.read_line(&mut head)? > 0 {}
        let length = head.lines().find_map(|line| line.strip_prefix("content-length: "));
        let mut body = vec![0; length.and_then(|digits| digits.parse().ok()).unwrap_or(0)];
        reader.read_exact(&mut body)?;
        let seen = Seen { head, body: serde_json::from_slice(&body).unwrap_or_default() };
        let mut state = self.state();
        let (reply, releases) = (state.reply_to(&seen), state.releases);
        let is_held =
            |state: &mut State| matches!(reply, Reply::Held) && state.releases == releases;
        drop(self.shared.1.wait_while(state, is_held));
        let (status, body) = match reply {
            Reply::Right | Reply::Held => ("200 OK".to_owned(), seen.answer(vector).to_string()),
            Reply::Raw(status, body) => (status, body),
            Reply::Nothing => return Ok(()),
            Reply::Endless => {
                stream.write_all(b"HTTP/1.1 200 OK\r\n\r\n")?;
                loop {
                    stream.write_all(&[b' '; 4096])?;
                }
            }
        };
        let head =
            format!("HTTP/1.1 {status}\r\nconnection: close\r\ncontent-length: {}", body.len());
        stream.write_all(format!("{head}\r\n\r\n{body}").as_bytes())
    }
}

impl State {
    fn reply_to(&mut self, seen: &Seen) -> Reply {
        let is_fixed = seen.texts() == [FIXED_TEXT];
        self.has_had_texts |= !is_fixed;
        if let Some(reply) = self.identity.clone().filter(|_| is_fixed && self.has_had_texts) {
            return reply;
        }
        self.seen.push(seen.clone());
        let reply = (self.reply)(seen);
        let is_good = matches!(&reply, Reply::Raw(status, _) if status == "200 OK");
        if is_fixed && (is_good || matches!(reply, Reply::Right)) {
            self.identity = Some(reply.clone());
        }
        reply
    }
}

impl Seen {
    pub(crate) fn texts(&self) -> Vec<String> {
        serde_json::from_value(self.body["input"].clone()).unwrap_or_default()
    }

    /// An answer with these vectors.
    pub(crate) fn answer(&self, vector: impl Fn(&str) -> Value) -> Value {
        let item = |(at, text): (usize, &String)| json!({ "index": at, "embedding": vector(text) });
        let data = Value::from_iter(self.texts().iter().enumerate().rev().map(item));
        json!({ "data": data, "usage": { "total_tokens": 7 } })
    }
}

impl Reply {
    pub(crate) fn raw(status: &str, body: impl ToString) -> Self {
        Self::Raw(status.to_owned(), body.to_string())
    }

    /// Refuses a request in which a text has this word.
    pub(crate) fn refusing(word: &'static str) -> impl FnMut(&Seen) -> Self {
        move |seen| match seen.texts().iter().any(|text| text.contains(word)) {
            true => Self::raw("400 Bad Request", json!({ "error": { "message": "too long" } })),
            false => Self::Right,
        }
    }
}

fn spawn(work: impl FnOnce() + Send + 'static) {
    std::thread::Builder::new().name("mock".into()).spawn(work).expect("a thread");
}
