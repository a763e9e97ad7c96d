//! The sums over the requests of one second.

use crate::ended::micros;
use crate::histogram::nanos;
use crate::record::{Facts, Record};
use crate::rpc::Rpc;
use crate::windows::{add_rpc, note_latency};
use tonic::Code;
use vicinal_api::v1::RpcWindow;
use vicinal_engine::Notes;
use vicinal_engine::advice::{Habits, Searches, Workload};
use vicinal_types::Phase;

/// A write of fewer rows is small.
const BATCH_ROWS_MIN: u64 = 10;

/// Smaller answers are sent as fast as a connection gets its turn.
const LARGE_ANSWER_BYTES: u64 = 8 * 1024;

/// Sums over requests.
#[derive(Default)]
pub struct Tally {
    /// The requests of clients, ordered by RPC.
    pub rpcs: Vec<RpcWindow>,
    /// What the doctor reads.
    pub workload: Workload,
    /// Requests that were refused because of the load.
    pub shed: u64,
    /// Queries of searches.
    pub queries: u64,
    /// Rows that were inserted, changed or deleted.
    pub rows_written: u64,
    /// The predicted time of the segments whose search was timed.
    pub predicted_nanos: u64,
    /// Their real time.
    pub real_nanos: u64,
}

impl Tally {
    pub(super) fn add(&mut self, more: &Self) {
        more.rpcs.iter().for_each(|rpc| add_rpc(&mut self.rpcs, rpc));
        self.workload.add(&more.workload);
        self.shed += more.shed;
        self.queries += more.queries;
        self.rows_written += more.rows_written;
        self.predicted_nanos += more.predicted_nanos;
        self.real_nanos += more.real_nanos;
    }

    pub(super) fn note(&mut self, record: &Record, facts: &Facts, notes: &Notes, is_slow: bool) {
        self.note_search(record, facts, notes);
        self.shed += u64::from(facts.is_shed);
        if record.forwarded.is_some() {
            return;
        }
        let rpc = self.of(record.rpc);
        // Refusals are quick, and would hide the wait of those who are answered.
        if facts.is_shed {
            rpc.requests += 1;
        } else {
            note_latency(rpc, micros(record.journal.total()));
        }
        rpc.errors += u64::from(facts.code != Some(Code::Ok));
        rpc.slow += u64::from(is_slow);
        rpc.items += facts.items();
        rpc.recall_sum += f64::from(facts.recall.unwrap_or(0.0));
        rpc.recall_count += u64::from(facts.recall.is_some());
        self.queries += facts.queries.unwrap_or(0);
        if record.rpc.writes_rows() {
            self.rows_written += facts.rows.unwrap_or(0);
        }
        if let Some(habits) = habits(record, facts) {
            self.workload.clients.entry(record.remote.address.ip()).or_default().add(&habits);
        }
    }

    pub(super) fn note_unread(&mut self, rpc: Rpc) {
        self.shed += 1;
        let window = self.of(rpc);
        window.requests += 1;
        window.errors += 1;
    }

    fn of(&mut self, rpc: Rpc) -> &mut RpcWindow {
        let name = rpc.name();
        let at = self.rpcs.binary_search_by(|of| of.rpc.as_str().cmp(name)).unwrap_or_else(|at| {
            self.rpcs.insert(at, RpcWindow { rpc: name.to_owned(), ..RpcWindow::default() });
            at
        });
        &mut self.rpcs[at]
    }

    /// Adds a search of this node's replicas.
    fn note_search(&mut self, record: &Record, facts: &Facts, notes: &Notes) {
        let (Some(report), Some(collection)) = (&facts.search, record.collection.get()) else {
            return;
        };
        let (whole, phase) = (nanos(record.journal.total()), |of| nanos(record.journal.time(of)));
        let answer = [Phase::Columns, Phase::Handler, Phase::Send].map(phase).iter().sum();
        let (is_paging, far) = (notes.pages > 0, report.far.unwrap_or_default());
        let missing = notes.missing_index.as_deref().cloned();
        self.workload.searches.entry(collection.id).or_default().add(&Searches {
            count: 1,
            nanos: whole,
            filter_nanos: phase(Phase::Filter),
            answer_nanos: if facts.answer_bytes >= LARGE_ANSWER_BYTES { answer } else { 0 },
            paging: is_paging.into(),
            paging_nanos: if is_paging { whole } else { 0 },
            page_nanos: notes.page_nanos.min(whole),
            l2_nanos: nanos(far.l2.time),
            store_nanos: nanos(far.store.time),
            missing_index: missing.map(|missing| (missing, phase(Phase::Filter))),
        });
        self.workload.tail.note(whole, phase(Phase::Wait));
        for note in notes.segments.iter().filter(|note| notes.predicted_nanos > 0 && note.nanos > 0)
        {
            self.predicted_nanos += note.predicted_nanos();
            self.real_nanos += note.nanos;
        }
    }
}

/// The request, if a batch could replace it.
fn habits(record: &Record, facts: &Facts) -> Option<Habits> {
    let (whole, phase) = (nanos(record.journal.total()), |of| nanos(record.journal.time(of)));
    match (record.rpc.name(), facts.rows?) {
        ("Search.Search", _) => {
            let searching = [Phase::Search, Phase::Merge, Phase::Columns, Phase::Forward];
            let searching_nanos = searching.map(phase).iter().sum();
            Some(Habits { searches: 1, search_nanos: whole, searching_nanos, ..Habits::default() })
        }
        ("Rows.Insert" | "Rows.Upsert", rows @ 1..BATCH_ROWS_MIN) => Some(Habits {
            writes: 1,
            write_nanos: whole,
            rows,
            bytes: facts.bytes,
            ..Habits::default()
        }),
        _ => None,
    }
}
