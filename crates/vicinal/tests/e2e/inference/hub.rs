//! Downloads, from a mock of the hub on loopback.

use super::tiny::Tiny;
use super::{Desk, assert_vector, nearest};
use crate::process::{Ended, Server, Starting, free_address, http, until, write_file};
use serde_json::json;
use sha2::{Digest as _, Sha256};
use std::collections::BTreeMap;
use std::io::{BufRead as _, BufReader, Write as _};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::sync::{Arc, Mutex, MutexGuard};

const GRAPH: &str = "onnx/model.onnx";

#[derive(Clone)]
struct Hub {
    address: SocketAddr,
    state: Arc<Mutex<State>>,
}

#[derive(Default)]
struct State {
    /// By name. The commit of each is made of `digit`.
    models: BTreeMap<&'static str, Tiny>,
    digit: u8,
    /// The heads of the requests, in lower case.
    seen: Vec<String>,
    /// A download ends after so many bytes.
    piece_bytes: Option<usize>,
    is_lying: bool,
    /// Where graphs are, as on the real hub.
    other_host: Option<SocketAddr>,
}

impl Hub {
    fn start(name: &'static str, model: Tiny) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let state = State { models: BTreeMap::from([(name, model)]), ..State::default() };
        let hub = Self { address: listener.local_addr().unwrap(), state: Arc::new(state.into()) };
        let serving = hub.clone();
        let serve = move || listener.incoming().flatten().for_each(|it| serving.answer(it));
        std::thread::Builder::new().spawn(serve).unwrap();
        hub
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap()
    }

    fn answer(&self, mut stream: TcpStream) {
        let lines = BufReader::new(&stream).lines().map_while(Result::ok);
        let head =
            Vec::from_iter(lines.take_while(|line| !line.is_empty())).join("\n").to_lowercase();
        let mut state = self.state();
        state.seen.push(head.clone());
        let path = head.split(' ').nth(1).unwrap();
        let (repository, rest) = path[1..].split_once("/resolve/").unwrap();
        let name = rest.split_once('/').unwrap().1;
        let files = state.models.get(repository).map(|model| &model.0);
        let file = files.into_iter().flatten().find(|file| file.0.eq_ignore_ascii_case(name));
        let bytes = file.map_or(&[][..], |file| file.1);
        let hash = String::from_iter(Sha256::digest(bytes).iter().map(|it| format!("{it:02x}")));
        let start = head.split_once("range: bytes=").map(|it| it.1.split('-').next().unwrap());
        let mut body = bytes[start.map_or(0, |start| start.parse().unwrap())..].to_vec();
        let mut more = format!("etag: \"{hash}\"\r\n");
        let status = match (file, state.other_host.filter(|_| name == GRAPH)) {
            (None, _) if files.is_none() => 401,
            (None, _) => 404,
            (_, Some(host)) => {
                let size = std::mem::take(&mut body).len();
                more = format!(
                    "location: http://{host}{path}\r\nx-linked-{more}x-linked-size: {size}\r\n"
                );
                302
            }
            _ if start.is_some() => 206,
            _ => 200,
        };
        let commit = state.digit.to_string().repeat(40);
        let length = body.len();
        body.truncate(if head.starts_with("head") {
            0
        } else {
            state.piece_bytes.unwrap_or(length)
        });
        body.iter_mut().filter(|_| state.is_lying).for_each(|byte| *byte ^= 1);
        let head = format!(
            "HTTP/1.1 {status} X\r\nconnection: close\r\nx-repo-commit: {commit}\r\n{more}content-length: {length}\r\n\r\n"
        );
        let _has_left = stream.write_all(&[head.as_bytes(), &body].concat());
    }
}

fn start(desk: &Desk, hub: SocketAddr, source: &str, more: &[[&str; 2]]) -> Result<Server, Ended> {
    spawn(desk, hub, source, more).up()
}

fn spawn(desk: &Desk, hub: SocketAddr, source: &str, more: &[[&str; 2]]) -> Starting {
    let mut command = desk.setup.clone().with("MODELS__MINI__SOURCE", source).command();
    for (name, _) in std::env::vars_os() {
        let text = name.to_string_lossy().to_uppercase();
        if text.starts_with("HF_") || text.starts_with("HUGGING") || text.ends_with("_PROXY") {
            command.env_remove(name);
        }
    }
    command.env("HF_HOME", desk.directory.path().join("hf"));
    command.env("HF_ENDPOINT", format!("http://{hub}"));
    command.envs(more.iter().map(|[name, value]| (name, value)));
    Starting::new(command)
}

#[track_caller]
fn refused(started: Result<Server, Ended>, cause: &str) {
    started.err().expect("it does not start").says(&[cause]);
}

#[test]
fn an_export_is_loaded_once_with_its_originals_settings_and_stays_at_its_commit() {
    let export = Tiny::embedder().with("config.json", &json!({ "_name_or_path": "b/original" }));
    let hub = Hub::start("a/export", export.clone());
    let storage = Hub::start("a/export", export);
    let original = Tiny::embedder().with_modules(&["Pooling"]);
    let original = original.with("Pooling/config.json", &json!({ "pooling_mode": "max" }));
    hub.state().models.insert("b/original", original);
    hub.state().other_host = Some(storage.address);
    let desk = Desk::new(&Tiny::embedder());
    let server = start(&desk, hub.address, "a/export", &[["HF_TOKEN", "hush"]]).unwrap();
    assert!(hub.state().seen.drain(..).all(|head| head.contains("bearer hush")));
    assert!(matches!(&storage.state().seen[..], [only] if !only.contains("hush")));
    desk.import(&server, &["dog cat", "rain"]);
    assert_vector(&server, 0, [8.0, 8.0, 0.0, 1.0]);
    assert!(!server.stop().lines.concat().contains("hush"));

    hub.state().digit = 1;
    let folder = desk.directory.path().join("hf/hub/models--a--export");
    write_file(&folder.join("refs/main"), "1".repeat(40));
    assert_eq!(nearest(&start(&desk, hub.address, "a/export", &[]).unwrap(), "rain"), 1);
    assert_eq!(hub.state().seen, [""; 0]);
    assert!(folder.join("snapshots").join("0".repeat(40)).join(GRAPH).is_symlink());
}

#[test]
fn a_download_goes_on_where_it_broke_off_and_wrong_bytes_are_never_kept() {
    let model = Tiny::embedder();
    let hub = Hub::start("a/b", model.clone());
    let desk = Desk::new(&model);
    hub.state().is_lying = true;
    refused(start(&desk, hub.address, "a/b", &[]), "another hash");
    let blobs = desk.directory.path().join("hf/hub/models--a--b/blobs");
    assert_eq!(crate::process::names(&blobs), [""; 0]);

    let part = |name: &str| {
        let hash = Sha256::digest(&model.0[name]);
        blobs.join(String::from_iter(hash.iter().map(|it| format!("{it:02x}"))) + ".incomplete")
    };
    write_file(&part(GRAPH), &model.0[GRAPH][..100]);
    write_file(&part("config.json"), "damaged");
    hub.state().is_lying = false;
    hub.state().piece_bytes = Some(300);
    hub.state().seen.clear();
    start(&desk, hub.address, "a/b", &[]).unwrap();
    let seen = std::mem::take(&mut hub.state().seen);
    let asked = |name, range| seen.iter().any(|head| head.contains(name) && head.contains(range));
    assert!(asked(GRAPH, "bytes=100-") && asked("tokenizer.json", "bytes=300-"), "{seen:#?}");
}

#[test]
fn a_damaged_file_of_the_cache_is_downloaded_again_or_named() {
    let model = Tiny::embedder();
    let hub = Hub::start("a/b", model.clone());
    let desk = Desk::new(&model);
    start(&desk, hub.address, "a/b", &[]).unwrap().stop();
    let snapshot = desk.directory.path().join("hf/hub/models--a--b/snapshots").join("0".repeat(40));
    let blob = snapshot.join(GRAPH).canonicalize().unwrap();
    let mut flipped = model.0[GRAPH].clone();
    flipped[model.0[GRAPH].len() / 2] ^= 1;
    for damaged in [&flipped[..], &flipped[..100]] {
        write_file(&blob, damaged);
        let cause = format!("{} is damaged; copy it again", blob.display());
        refused(start(&desk, hub.address, "a/b", &[["HF_HUB_OFFLINE", "1"]]), &cause);
        start(&desk, hub.address, "a/b", &[]).unwrap().stop();
        assert_eq!(std::fs::read(&blob).unwrap(), model.0[GRAPH]);
    }
}

#[test]
fn a_server_that_waits_for_the_hub_says_so() {
    let silent = TcpListener::bind("127.0.0.1:0").unwrap();
    let page = free_address();
    let mut desk = Desk::new(&Tiny::embedder());
    desk.setup = desk.setup.with("HTTP__ADDRESS", page);
    let starting = spawn(&desk, silent.local_addr().unwrap(), "a/b", &[]);
    let _asked = silent.accept().unwrap();
    let (status, reason) = until("an answer", || http(page, "/readyz"));
    assert!(status == 503 && reason.contains("models are being downloaded"), "{reason}");
    starting.kill();
}

#[test]
fn a_model_that_is_not_at_hand_is_refused_with_the_cause() {
    let hub = Hub::start("a/b", Tiny::embedder());
    let desk = Desk::new(&Tiny::embedder());
    refused(start(&desk, hub.address, "a/typo", &[]), "the hub answers 401");
    refused(start(&desk, free_address(), "a/b", &[]), "the hub is not reached");
    refused(start(&desk, hub.address, "a/b", &[["HF_HUB_OFFLINE", "1"]]), "HF_HUB_OFFLINE");
    assert_eq!(hub.state().seen.len(), 1);
}
