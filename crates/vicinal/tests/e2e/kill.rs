//! SIGKILL at any moment: nothing acknowledged is lost, nothing deleted comes
//! back, every start works, and the log stays small.
//!
//! Some kills are timed by watching the data directory. The page cache survives a kill, so unsynced
//! writes are not lost here. The engine's tests do the same on a disk that loses them.

mod aim;
mod check;
mod writer;

use crate::message::{collections_stub, scalar_column, vector_column};
use crate::process::Setup;
use aim::{Aim, Watch};
use rand::rngs::SmallRng;
use rand::{RngExt as _, SeedableRng as _};
use std::collections::BTreeMap;
use std::time::Duration;
use tonic::transport::Channel;
use vicinal_client::proto;
use vicinal_types::{Clock as _, SystemClock};
use writer::{DIM, Writer};

/// The moments that kills aim at, in rotation.
const AIMS: [Aim; 10] = [
    Aim::AnyTime,
    Aim::Sealing,
    Aim::ManifestChange,
    Aim::LogPurge,
    Aim::StartUp,
    Aim::AnyTime,
    Aim::Sealing,
    Aim::ManifestChange,
    Aim::LogPurge,
    Aim::AnyTime,
];

/// Kills of one run.
const KILLS: usize = 50;

/// After this many kills the collections are dropped and recreated. None of their old data may
/// reappear.
const KILLS_OF_A_LIFE: usize = 12;

/// Several clients write to the first collection without a pause. One client writes to the second
/// now and then.
const COLLECTIONS: [&str; 2] = ["busy", "calm"];

/// Rows of a segment: a few dozen writes.
const SEGMENT_ROWS: u64 = 400;

/// Above this log size the server seals early to free its log.
const LOG_BYTES: u64 = 8 << 20;

/// Upper bound on the log's size. It allows for writes beyond `LOG_BYTES` between two checks by the
/// server and while a segment is sealed. Without the server's limit, the log would grow forever if
/// kills came faster than seals.
const LOG_BYTES_MAX: u64 = 3 * LOG_BYTES;

/// The server, the clients, and what happened so far.
struct Run {
    setup: Setup,
    random: SmallRng,
    writers: Vec<Writer>,
    hits: BTreeMap<Aim, (u32, u32)>,
    log_bytes_max: u64,
    starts_ms: Vec<u128>,
}

fn spec(name: &str) -> proto::CollectionSpec {
    let kind = proto::IndexKind::Hnsw.into();
    let index = proto::IndexSpec { kind, m: 8, ..Default::default() };
    let vector = vector_column("v", u32::try_from(DIM).expect("few"), proto::Metric::L2);
    proto::CollectionSpec {
        name: name.to_owned(),
        id_type: proto::IdType::Int64.into(),
        vectors: vec![proto::VectorColumn { index: Some(index), ..vector }],
        columns: vec![
            scalar_column("form", proto::ScalarType::Int64),
            scalar_column("text", proto::ScalarType::String),
        ],
        segments: Some(proto::SegmentLimits {
            max_rows: SEGMENT_ROWS,
            max_interval_s: 1,
            ..Default::default()
        }),
        ttl: None,
        default_vector: String::new(),
        shards: 1,
        replicas: 0,
        readers: 0,
    }
}

impl Run {
    fn new(setup: Setup, seed: u64) -> Self {
        let mut random = SmallRng::seed_from_u64(seed);
        let mut writer = |collection, first: i64| {
            Writer::new(collection, first..first + 800, SmallRng::from_rng(&mut random))
        };
        let mut writers = vec![writer("busy", 0), writer("busy", 1_000), writer("busy", -1_000)];
        let mut calm = writer("calm", 0);
        calm.pause = Duration::from_millis(30);
        writers.push(calm);
        let hits = AIMS.iter().map(|aim| (*aim, (0, 0))).collect();
        Self { setup, random, writers, hits, log_bytes_max: 0, starts_ms: Vec::new() }
    }

    /// Drops the collections, if they are there, and makes them anew.
    async fn renew(&mut self, channel: &Channel) {
        let mut stub = collections_stub(channel);
        for name in COLLECTIONS {
            let collection = name.to_owned();
            let request = proto::DropCollectionRequest { collection, ..Default::default() };
            if let Err(status) = stub.drop_collection(request).await {
                assert_eq!(status.code(), tonic::Code::NotFound, "{status}");
            }
            let request =
                proto::CreateCollectionRequest { spec: Some(spec(name)), ..Default::default() };
            stub.create_collection(request).await.expect("a collection");
        }
        for writer in &mut self.writers {
            writer.model.clear();
        }
    }

    /// Compares everything with what was acknowledged.
    async fn check(&mut self, channel: &Channel) {
        for name in COLLECTIONS {
            let found = check::contents(channel, name).await;
            let mut known = BTreeMap::new();
            for writer in self.writers.iter_mut().filter(|writer| writer.collection == name) {
                let asks = self.random.random();
                check::settle(channel, writer, &found, asks).await;
                known.extend(writer.model.clone());
            }
            let strays: Vec<_> = found.keys().filter(|id| !is_owned(&self.writers, id)).collect();
            assert!(strays.is_empty(), "nobody wrote {strays:?}");
            check::searches(channel, name, &known).await;
        }
    }

    /// Runs one server from start to kill.
    async fn round(&mut self, kill: usize) {
        let aim = AIMS[kill % AIMS.len()];
        if aim == Aim::StartUp {
            self.kill_at_start().await;
        }
        let aim = if aim == Aim::StartUp { Aim::AnyTime } else { aim };
        let started = SystemClock.now();
        let server = self.setup.start();
        self.starts_ms.push(SystemClock.now().saturating_duration_since(started).as_millis());
        let channel = server.channel();
        if kill > 0 {
            self.check(&channel).await;
        }
        if kill.is_multiple_of(KILLS_OF_A_LIFE) {
            self.renew(&channel).await;
        }
        let writers = std::mem::take(&mut self.writers).into_iter();
        let writers: Vec<_> =
            writers.map(|writer| tokio::spawn(writer.run(channel.clone()))).collect();
        let run = Duration::from_millis(self.random.random_range(50..700));
        let watch = Watch::new(self.setup.data());
        let killed = tokio::task::spawn_blocking(move || watch.kill(server, aim, run)).await;
        for writer in writers {
            self.writers.push(writer.await.expect("a writer that was not refused"));
        }
        let killed = killed.expect("a watch");
        self.log_bytes_max = self.log_bytes_max.max(killed.log_bytes_max);
        self.record(aim, killed.is_hit, &killed.lines);
    }

    /// Kills a server during startup.
    async fn kill_at_start(&mut self) {
        let starting = self.setup.spawn();
        let typical = self.starts_ms.iter().min().copied().unwrap_or(50);
        let typical = u64::try_from(typical).expect("milliseconds");
        let wait = Duration::from_micros(self.random.random_range(0..typical * 1_000));
        tokio::time::sleep(wait).await;
        let ended = starting.kill();
        let has_served = ended.lines.iter().any(|line| line.contains("(gRPC)"));
        self.record(Aim::StartUp, !has_served, &ended.lines);
    }

    fn record(&mut self, aim: Aim, is_hit: bool, lines: &[String]) {
        let (kills, hits) = self.hits.entry(aim).or_default();
        *kills += 1;
        *hits += u32::from(is_hit);
        let wrong = lines.iter().find(|line| line.contains("ERROR") || line.contains("panic"));
        assert_eq!(wrong, None, "{lines:#?}");
    }

    fn table(&self) -> String {
        let mut lines = vec![format!("{:<16} {:>5} {:>5}", "aimed at", "kills", "hits")];
        for (aim, (kills, hits)) in &self.hits {
            lines.push(format!("{:<16} {kills:>5} {hits:>5}", format!("{aim:?}")));
        }
        let writes: u64 = self.writers.iter().map(|writer| writer.acknowledged).sum();
        let put_off: u64 = self.writers.iter().map(|writer| writer.put_off).sum();
        let (log, slowest) = (self.log_bytes_max, self.starts_ms.iter().max());
        lines.push(format!("{writes} writes acknowledged, {put_off} put off"));
        lines.push(format!("at most {log} bytes of log; slowest start {slowest:?} ms"));
        lines.join("\n")
    }
}

fn is_owned(writers: &[Writer], id: &i64) -> bool {
    writers.iter().any(|writer| writer.ids.contains(id))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn fifty_kills_lose_nothing_acknowledged_and_bring_nothing_back() {
    let seed = std::env::var("SEED").ok().and_then(|seed| seed.parse().ok());
    let seed = seed.unwrap_or_else(|| SystemClock.unix_micros());
    println!("SEED={seed}");
    let directory = tempfile::tempdir().expect("a directory");
    let setup = Setup::new(directory.path())
        .with("STORAGE__LOG_CACHE_BYTES", 1 << 20)
        .with("STORAGE__LOG_MAX_BYTES", LOG_BYTES);
    let mut run = Run::new(setup, seed);
    for kill in 0..KILLS {
        run.round(kill).await;
    }
    let server = run.setup.start();
    run.check(&server.channel()).await;
    server.stop();
    let server = run.setup.start();
    run.check(&server.channel()).await;
    let table = run.table();
    println!("{table}");
    for (aim, (kills, hits)) in &run.hits {
        // Startup is very short, so some kills may miss it.
        assert!(*kills >= 5 && 2 * hits > *kills, "{aim:?} was met {hits} times\n{table}");
    }
    assert!(run.log_bytes_max <= LOG_BYTES_MAX, "the log grew\n{table}");
}
