//! Compares this node's wall clock with those of the others.
//!
//! A reading is carried forward by the monotonic clock. So a jump of the own wall clock shows at
//! once, and a slow answer only makes a reading less exact.

use parking_lot::RwLock;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};
use vicinal_types::{Clock, Error, NodeId, Result, limits};

/// Two clocks agree if they are at most as far apart as a leader allows a write to be.
const APART_MAX: Duration = limits::CLOCK_AHEAD_MAX;

/// How long the reading of a silent node counts. Its clock may have been set since.
const READING_LIFE: Duration = Duration::from_secs(900);

pub(crate) struct Clocks {
    node: NodeId,
    clock: Arc<dyn Clock>,
    /// Guards the latest reading of each other node. Rank: a leaf.
    readings: RwLock<BTreeMap<NodeId, Reading>>,
}

/// A node's wall clock, as it tells another node.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct WallTime {
    micros: u64,
    /// It agrees with the clock of a third node.
    is_confirmed: bool,
}

/// A wall time that was true at some moment between two instants.
struct Reading {
    time: WallTime,
    asked: Instant,
    answered: Instant,
}

/// How this node's clock stands to that of another.
struct Comparison {
    node: NodeId,
    side: Side,
    /// They are at least this far apart.
    apart: Duration,
    is_confirmed: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Side {
    Ahead,
    Behind,
    Level,
}

impl Clocks {
    pub(super) fn new(node: NodeId, clock: Arc<dyn Clock>) -> Self {
        Self { node, clock, readings: RwLock::default() }
    }

    pub(crate) fn tell(&self, to: NodeId) -> WallTime {
        let is_confirmed = self.compare().iter().any(|it| it.node != to && it.side == Side::Level);
        WallTime { micros: self.clock.unix_micros(), is_confirmed }
    }

    /// Takes the answer to a question that was sent at `asked`.
    pub(crate) fn note(&self, node: NodeId, time: WallTime, asked: Instant) {
        let reading = Reading { time, asked, answered: self.clock.now() };
        self.readings.write().insert(node, reading);
    }

    pub(super) fn keep_only(&self, stays: impl Fn(NodeId) -> bool) {
        self.readings.write().retain(|node, _| stays(*node));
    }

    /// The other nodes, each with the least distance of its clock from this one.
    pub(crate) fn distances(&self) -> Vec<(NodeId, Duration)> {
        self.compare().iter().map(|it| (it.node, it.apart)).collect()
    }

    /// The nodes whose clocks do not agree with this one.
    pub(crate) fn differing(&self) -> Vec<NodeId> {
        self.compare().iter().filter(|it| it.side != Side::Level).map(|it| it.node).collect()
    }

    /// Refuses if this node's clock is too far from the median of all. Of two clocks, one is wrong
    /// only if a third agrees with the other.
    pub(crate) fn check(&self) -> Result<()> {
        let all = self.compare();
        for (side, word) in [(Side::Ahead, "ahead of"), (Side::Behind, "behind")] {
            let against = || all.iter().filter(|it| it.side == side);
            let is_outvoted = 2 * against().count() > all.len() + 1
                || all.len() == 1 && against().any(|it| it.is_confirmed);
            if let Some(apart) = against().map(|it| it.apart).min().filter(|_| is_outvoted) {
                let (node, apart, max) = (self.node, apart.as_secs(), APART_MAX.as_secs());
                return Err(Error::unavailable(format!(
                    "the clock of node {node} is {apart} s {word} those of the other nodes, and {max} s are allowed; ask another node, and synchronise the clocks"
                )));
            }
        }
        Ok(())
    }

    fn compare(&self) -> Vec<Comparison> {
        // The thread may be paused between two looks at a clock.
        let (before, own, after) = (self.clock.now(), self.clock.unix_micros(), self.clock.now());
        let own = Duration::from_micros(own);
        let compare = |(node, reading): (&NodeId, &Reading)| {
            let age = before.saturating_duration_since(reading.answered);
            let then = Duration::from_micros(reading.time.micros);
            let latest = then + after.saturating_duration_since(reading.asked);
            let (ahead, behind) = (own.saturating_sub(latest), (then + age).saturating_sub(own));
            let side = match (ahead > APART_MAX, behind > APART_MAX) {
                (true, _) => Side::Ahead,
                (_, true) => Side::Behind,
                (false, false) => Side::Level,
            };
            let (apart, is_confirmed) = (ahead.max(behind), reading.time.is_confirmed);
            (age < READING_LIFE).then_some(Comparison { node: *node, side, apart, is_confirmed })
        };
        self.readings.read().iter().filter_map(compare).collect()
    }
}
