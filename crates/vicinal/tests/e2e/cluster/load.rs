//! Writers that keep a ledger, and readers that check it, while the nodes fail.
//!
//! A request goes to the nodes in turn until one answers it. A write keeps its request id, so its
//! outcome is always known in the end.

use super::rig::{COLLECTION, DIM, Ledger, Rig, forms, patiently};
use crate::message::{column, ids, int_values, packed, rows_stub};
use rand::rngs::SmallRng;
use rand::{RngExt as _, SeedableRng as _};
use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, AtomicI64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};
use tokio::runtime::Handle;
use tokio::task::JoinHandle;
use tonic::transport::Channel;
use tonic::{Code, Response, Status};
use vicinal_client::proto;
use vicinal_client::proto::column_values::Values;
use vicinal_client::proto::rows_client::RowsClient;
use vicinal_types::{Clock as _, SystemClock};

const WRITERS: i64 = 3;

/// Writer `w` has the ids from `w * IDS` on. The first of them is its beacon: each upsert raises
/// it, and a strong read must see that.
const IDS: i64 = 2_000;

/// How long a node gets before the next one is asked. Each third attempt that is late doubles it,
/// so that a busy machine gets through too.
const ATTEMPT: Duration = Duration::from_secs(1);

/// The pause after each request. It leaves time for five servers on two cores.
const PAUSE: Duration = Duration::from_millis(10);

/// The longest time that any one writer, and any one reader, went without an answer.
#[derive(Clone, Copy, Debug)]
pub(super) struct Gaps {
    pub(super) writes: Duration,
    pub(super) reads: Duration,
}

/// Running writers and readers.
pub(super) struct Load {
    runtime: Handle,
    stop: Arc<AtomicBool>,
    writers: Vec<(Arc<Mutex<Pulse>>, JoinHandle<Ledger>)>,
    readers: Vec<(Arc<Mutex<Pulse>>, JoinHandle<()>)>,
}

/// The answers that one writer or reader got.
struct Pulse {
    answers: u64,
    last: Instant,
    longest_gap: Duration,
    last_failure: String,
    first_error: Option<String>,
}

/// One writer or reader.
struct Worker {
    channels: Vec<Channel>,
    node: usize,
    pulse: Arc<Mutex<Pulse>>,
    stop: Arc<AtomicBool>,
}

impl Load {
    pub(super) fn start(rig: &Rig) -> Self {
        let (runtime, stop) = (rig.runtime.handle().clone(), Arc::new(AtomicBool::new(false)));
        let worker = |node| {
            let (last, longest_gap) = (SystemClock.now(), Duration::ZERO);
            let pulse = Pulse {
                answers: 0,
                last,
                longest_gap,
                last_failure: String::new(),
                first_error: None,
            };
            let (pulse, stop) = (Arc::new(Mutex::new(pulse)), Arc::clone(&stop));
            Worker { channels: rig.channels(), node, pulse, stop }
        };
        let (mut writers, mut readers) = (Vec::new(), Vec::new());
        for (node, first_id) in (0..WRITERS).map(|number| number * IDS).enumerate() {
            let (writer, reader) = (worker(node), worker(node + 1));
            let beacon = Arc::new(AtomicI64::new(0));
            let pulses = (Arc::clone(&writer.pulse), Arc::clone(&reader.pulse));
            writers.push((pulses.0, runtime.spawn(writer.write(first_id, Arc::clone(&beacon)))));
            readers.push((pulses.1, runtime.spawn(reader.read(first_id, beacon))));
        }
        Self { runtime, stop, writers, readers }
    }

    /// Waits until each writer and each reader has got this many more answers.
    #[track_caller]
    pub(super) fn advance(&self, answers: u64) {
        let writers = self.writers.iter().map(|(pulse, task)| (pulse, task.abort_handle()));
        let readers = self.readers.iter().map(|(pulse, task)| (pulse, task.abort_handle()));
        let count = |pulse: &Mutex<Pulse>| pulse.lock().expect("a pulse").answers;
        let goals: Vec<_> =
            writers.chain(readers).map(|one| (count(one.0) + answers, one)).collect();
        for (goal, (pulse, task)) in goals {
            patiently(|| (count(pulse) >= goal || task.is_finished()).then_some(()));
            let failure = pulse.lock().expect("a pulse").last_failure.clone();
            assert!(count(pulse) >= goal, "the load stands still: {failure}");
        }
    }

    /// Returns the longest gaps since the last call.
    pub(super) fn take_gaps(&self) -> Gaps {
        // A gap that is still open counts too.
        self.advance(1);
        let take =
            |pulse: &Mutex<Pulse>| std::mem::take(&mut pulse.lock().expect("a pulse").longest_gap);
        Gaps {
            writes: self.writers.iter().map(|(pulse, _)| take(pulse)).max().unwrap_or_default(),
            reads: self.readers.iter().map(|(pulse, _)| take(pulse)).max().unwrap_or_default(),
        }
    }

    /// The errors that nodes have answered with. A slow answer is none.
    pub(super) fn errors(&self) -> Vec<String> {
        let pulses = self.writers.iter().map(|of| &of.0).chain(self.readers.iter().map(|of| &of.0));
        pulses.filter_map(|pulse| pulse.lock().expect("a pulse").first_error.clone()).collect()
    }

    /// Lets the last requests end, and returns the rows that must exist.
    pub(super) fn finish(self) -> Ledger {
        self.advance(1);
        self.stop.store(true, Ordering::Relaxed);
        for (_, reader) in self.readers {
            self.runtime.block_on(reader).expect("no stale read");
        }
        let ledgers = self.writers.into_iter().map(|(_, writer)| self.runtime.block_on(writer));
        ledgers.flat_map(|ledger| ledger.expect("no wrong answer")).collect()
    }
}

impl Worker {
    /// Upserts and deletes its ids at random. Each answer must count what the ledger says.
    async fn write(mut self, first_id: i64, beacon: Arc<AtomicI64>) -> Ledger {
        let mut random = SmallRng::seed_from_u64(first_id.unsigned_abs());
        let mut ledger = Ledger::new();
        for form in 1.. {
            if self.stop.load(Ordering::Relaxed) {
                break;
            }
            let mut chosen: BTreeSet<_> =
                (0..8).map(|_| first_id + random.random_range(1..IDS)).collect();
            let request_id = random.random::<[u8; 16]>().to_vec();
            let options = Some(proto::WriteOptions { request_id, timeout_ms: 0 });
            if form % 4 == 0 {
                // One row that exists, so that a delete which runs twice is noticed.
                chosen.extend(ledger.range(first_id + form % IDS + 1..).next().map(|(id, _)| *id));
                let request = proto::DeleteRequest { options, ..delete(chosen.iter().copied()) };
                let answer = self.ask(request, async |mut rows, it| rows.delete(it).await).await;
                let known = chosen.iter().filter_map(|id| ledger.remove(id)).count();
                assert_eq!(answer.deleted, known as u64, "delete {form} of {chosen:?}");
            } else {
                chosen.insert(first_id);
                let request = proto::UpsertRequest { options, ..upsert(&chosen, form) };
                let answer = self.ask(request, async |mut rows, it| rows.upsert(it).await).await;
                let known = chosen.iter().filter_map(|id| ledger.insert(*id, form)).count();
                assert_eq!(answer.replaced, known as u64, "upsert {form} of {chosen:?}");
                beacon.store(form, Ordering::SeqCst);
            }
        }
        ledger
    }

    /// Reads a beacon. It must show all that was acknowledged or read before.
    async fn read(mut self, id: i64, beacon: Arc<AtomicI64>) {
        let mut seen = 0;
        while !self.stop.load(Ordering::Relaxed) {
            let least = beacon.load(Ordering::SeqCst).max(seen);
            let answer = self.ask(strong_get([id]), async |mut rows, it| rows.get(it).await).await;
            seen = forms(answer.rows).first().map_or(0, |(_, form)| *form);
            assert!(seen >= least, "a strong read of row {id} saw {seen} after {least}");
        }
    }

    /// Sends a request until a node answers. It stays with that node for the next one.
    async fn ask<Q: Clone, A, F: Future<Output = Result<Response<A>, Status>>>(
        &mut self,
        request: Q,
        send: impl Fn(RowsClient<Channel>, Q) -> F,
    ) -> A {
        let mut late = 0_u32;
        loop {
            tokio::time::sleep(PAUSE).await;
            let stub = rows_stub(&self.channels[self.node % self.channels.len()]);
            let patience = ATTEMPT * 2_u32.pow(late / 3);
            let outcome = tokio::time::timeout(patience, send(stub, request.clone())).await;
            late += u32::from(outcome.is_err());
            let outcome = outcome.unwrap_or_else(|_| Err(Status::deadline_exceeded("no answer")));
            let (mut pulse, now) = (self.pulse.lock().expect("a pulse"), SystemClock.now());
            let status = match outcome {
                Ok(answer) => {
                    pulse.longest_gap = pulse.longest_gap.max(now - pulse.last);
                    (pulse.answers, pulse.last) = (pulse.answers + 1, now);
                    return answer.into_inner();
                }
                Err(status) => status,
            };
            pulse.last_failure = status.to_string();
            if status.code() != Code::DeadlineExceeded {
                pulse.first_error.get_or_insert(status.to_string());
            }
            drop(pulse);
            // A status with a source comes from a broken connection, not from a server.
            let is_passing = [Code::Unavailable, Code::DeadlineExceeded].contains(&status.code());
            assert!(is_passing || std::error::Error::source(&status).is_some(), "{status}");
            self.node += 1;
        }
    }
}

pub(super) fn delete(chosen: impl IntoIterator<Item = i64>) -> proto::DeleteRequest {
    proto::DeleteRequest {
        collection: COLLECTION.to_owned(),
        ids: ids(chosen),
        ..Default::default()
    }
}

pub(super) fn strong_get(chosen: impl IntoIterator<Item = i64>) -> proto::GetRequest {
    let consistency = proto::Consistency::Strong.into();
    proto::GetRequest {
        collection: COLLECTION.to_owned(),
        ids: ids(chosen),
        columns: vec!["form".to_owned()],
        options: Some(proto::ReadOptions { consistency, ..Default::default() }),
        ..Default::default()
    }
}

pub(super) fn upsert(chosen: &BTreeSet<i64>, form: i64) -> proto::UpsertRequest {
    let vector = |id: &i64| {
        let mut random = SmallRng::seed_from_u64((id ^ (form << 20)).unsigned_abs());
        (0..DIM).map(move |_| random.random::<f32>())
    };
    let vectors: Vec<f32> = chosen.iter().flat_map(vector).collect();
    let columns = vec![
        column("v", Values::Vectors(packed(&vectors))),
        column("form", int_values(chosen.iter().map(|_| form))),
    ];
    let rows = Some(proto::RowBatch { ids: ids(chosen.iter().copied()), columns });
    proto::UpsertRequest { collection: COLLECTION.to_owned(), rows, ..Default::default() }
}
