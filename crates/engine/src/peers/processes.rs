//! Which process speaks for each node, and whether the others let this one speak for its own.
//!
//! A copy of a data directory has the number, the key and the votes of its original. Only a number
//! that each start draws tells the two apart. See `docs/internals/identity.md`.

use bytes::Bytes;
use parking_lot::RwLock;
use std::collections::{BTreeMap, VecDeque};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};
use vicinal_cluster::{Lane, Transport};
use vicinal_types::{Error, NodeId, Result};

/// Stands for any process of a release that draws no number.
pub(crate) const UNNUMBERED: u64 = 0;

/// A process that does not answer keeps its place until it has also been silent for this long. That
/// is more than the longest pause between two reports, so one lost call does not displace it.
const SILENCE_MIN: Duration = Duration::from_millis(1_500);

/// The other processes of a node that are remembered, so that the log hears of each only once.
const OTHERS_MAX: usize = 8;

pub(crate) struct Processes {
    /// The number of this process.
    pub(crate) own: u64,
    node: NodeId,
    /// Guards the process that is accepted for each other node. Rank: a leaf.
    seats: RwLock<BTreeMap<NodeId, Seat>>,
    /// Guards the last word of each other node on this process. Rank: a leaf.
    words: RwLock<BTreeMap<NodeId, Word>>,
    /// One of these words is a refusal.
    is_refused: AtomicBool,
    /// Why this process takes no part in its cluster any more.
    bar: OnceLock<Bar>,
    /// A process was seated, and waits for this node's report.
    has_newcomer: AtomicBool,
}

/// A reason that lasts until the process ends.
pub(crate) enum Bar {
    /// It was started at a new address while its node was running.
    Copy,
    /// Its data directory lacks entries that it had acknowledged.
    Outdated,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Word {
    Accepted,
    Refused,
}

struct Seat {
    process: Option<u64>,
    /// The time of that process's last report, or of the first claim to an empty seat.
    heard: Instant,
    /// The last ones that were refused or replaced. A report of a replaced one may arrive late.
    others: VecDeque<u64>,
}

/// Sends frames only to the nodes that have accepted this process.
pub(crate) struct AcceptedOnly {
    pub(crate) processes: Arc<Processes>,
    pub(crate) transport: Arc<dyn Transport>,
}

impl Processes {
    pub(crate) fn new(node: NodeId, random: u64) -> Self {
        Self {
            own: random.max(UNNUMBERED + 1),
            node,
            seats: RwLock::default(),
            words: RwLock::default(),
            is_refused: AtomicBool::new(false),
            bar: OnceLock::new(),
            has_newcomer: AtomicBool::new(false),
        }
    }

    pub(crate) fn is_seated(&self, node: NodeId, process: u64) -> bool {
        self.seats.read().get(&node).is_some_and(|seat| seat.process == Some(process))
    }

    /// Lets a process speak for a node, and notes that it was heard.
    pub(crate) fn seat(&self, node: NodeId, process: u64, now: Instant) {
        let mut seats = self.seats.write();
        let seat = seats.entry(node).or_insert_with(|| Seat::empty(now));
        seat.heard = now;
        let earlier = seat.process.replace(process);
        if earlier != Some(process) {
            earlier.into_iter().for_each(|earlier| seat.remember(earlier));
            self.has_newcomer.store(true, Ordering::Relaxed);
        }
    }

    /// Whether the process of a node has been silent for long enough to be replaced.
    pub(crate) fn is_silent(&self, node: NodeId, now: Instant) -> bool {
        let heard = self.seats.write().entry(node).or_insert_with(|| Seat::empty(now)).heard;
        now.saturating_duration_since(heard) >= SILENCE_MIN
    }

    /// Notes that a second process was refused, and says whether it is news.
    pub(crate) fn note_rival(&self, node: NodeId, process: u64, now: Instant) -> bool {
        let mut seats = self.seats.write();
        let seat = seats.entry(node).or_insert_with(|| Seat::empty(now));
        let is_news = !seat.others.contains(&process);
        if is_news {
            seat.remember(process);
        }
        is_news
    }

    /// Says whether a process was seated since the last call.
    pub(crate) fn take_newcomer(&self) -> bool {
        self.has_newcomer.swap(false, Ordering::Relaxed)
    }

    pub(crate) fn note_acceptance(&self, by: NodeId) {
        self.edit_words(|words| words.insert(by, Word::Accepted));
    }

    /// Says whether the refusal is news.
    pub(crate) fn note_refusal(&self, by: NodeId) -> bool {
        self.edit_words(|words| words.insert(by, Word::Refused)) != Some(Word::Refused)
    }

    /// A refusal counts only as long as it is repeated.
    pub(crate) fn note_no_word(&self, by: NodeId) {
        self.edit_words(|words| words.retain(|node, word| (*node, *word) != (by, Word::Refused)));
    }

    pub(super) fn keep_only(&self, stays: impl Fn(NodeId) -> bool) {
        self.seats.write().retain(|node, _| stays(*node));
        self.edit_words(|words| words.retain(|node, _| stays(*node)));
    }

    /// Ends this process's part in its cluster. The first reason is kept, and logged with `detail`.
    pub(crate) fn bar(&self, bar: Bar, detail: &str) {
        let refusal = self.refusal(&bar);
        if self.bar.set(bar).is_ok() {
            tracing::error!(detail, "{refusal}");
        }
    }

    pub(crate) fn is_outdated(&self) -> bool {
        matches!(self.bar.get(), Some(Bar::Outdated))
    }

    /// Refuses if this process is [barred](Self::bar).
    pub(crate) fn check_unbarred(&self) -> Result<()> {
        self.bar.get().map_or(Ok(()), |bar| Err(self.refusal(bar)))
    }

    /// Refuses if this process is barred, or some node takes another one for this node.
    pub(crate) fn check(&self) -> Result<()> {
        self.check_unbarred()?;
        if !self.is_refused.load(Ordering::Relaxed) {
            return Ok(());
        }
        Err(Error::unavailable(format!(
            "node {} runs twice, and the cluster follows the other process; ask another node. Stop the one that runs on a copy of the data directory",
            self.node
        )))
    }

    /// Whether this process may act as its node towards another one.
    pub(crate) fn may_speak_to(&self, node: NodeId) -> bool {
        let is_free = self.bar.get().is_none() && !self.is_refused.load(Ordering::Relaxed);
        is_free && self.words.read().get(&node) == Some(&Word::Accepted)
    }

    fn edit_words<T>(&self, edit: impl FnOnce(&mut BTreeMap<NodeId, Word>) -> T) -> T {
        let mut words = self.words.write();
        let outcome = edit(&mut words);
        let is_refused = words.values().any(|word| *word == Word::Refused);
        self.is_refused.store(is_refused, Ordering::Relaxed);
        outcome
    }

    fn refusal(&self, bar: &Bar) -> Error {
        let node = self.node;
        Error::unavailable(match bar {
            Bar::Copy => format!(
                "node {node} runs twice, and this process came second; ask another node. Stop it, and see `vicinal cluster fork` for a cluster of its own"
            ),
            Bar::Outdated => format!(
                "the data directory of node {node} is older than what the node has acknowledged; ask another node. Stop it, empty its data directory, let it join again, and run `vicinal cluster remove {node}`"
            ),
        })
    }
}

impl Seat {
    fn empty(now: Instant) -> Self {
        Self { process: None, heard: now, others: VecDeque::new() }
    }

    fn remember(&mut self, process: u64) {
        self.others.truncate(OTHERS_MAX - 1);
        self.others.push_front(process);
    }
}

impl Transport for AcceptedOnly {
    fn send(&self, to: NodeId, lane: Lane, frame: Bytes) -> bool {
        self.processes.may_speak_to(to) && self.transport.send(to, lane, frame)
    }
}
