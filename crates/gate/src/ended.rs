//! What is kept of a request that was slow or gets a trace.

use crate::rpc::Rpc;
use crate::trace::Trace;
use bytes::Bytes;
use std::sync::Arc;
use std::time::Duration;
use tonic::Code;
use vicinal_api::v1;
use vicinal_engine::{Collection, Journal, Notes, SearchReport};
use vicinal_types::{NodeId, ShardId};

/// The response header in which a node tells the phases and the plan of a forwarded read.
pub const WORK: &str = "vicinal-work-bin";

/// The record of a request that has ended. It holds no value of the request or its answer.
pub struct Ended {
    /// The request's id.
    pub id: u64,
    /// Its RPC.
    pub rpc: Rpc,
    /// Its trace.
    pub trace: Trace,
    /// Its start, in microseconds since 1970.
    pub start_unix_us: u64,
    /// Its outcome.
    pub code: Code,
    /// Whether it was slow.
    pub is_slow: bool,
    /// Whether it came as JSON over HTTP.
    pub is_json: bool,
    /// Its header `tracestate`.
    pub trace_state: Option<Box<http::HeaderValue>>,
    /// Its collection, if it got one.
    pub collection: Option<Arc<Collection>>,
    /// Its phases.
    pub journal: Arc<Journal>,
    /// What the engine noted.
    pub notes: Notes,
    /// Queries of a search, or rows written or returned.
    pub items: u64,
    /// Bytes of its message.
    pub bytes: u64,
    /// The work of its search on this node.
    pub search: Option<SearchReport>,
    /// Its requests to other nodes.
    pub attempts: Vec<Attempt>,
}

const _: () = assert!(size_of::<Ended>() + size_of::<Journal>() <= 768);

/// A request to another node.
#[derive(Clone, Debug)]
pub struct Attempt {
    /// The node.
    pub node: NodeId,
    /// The shards that it was asked for.
    pub shards: Vec<ShardId>,
    /// Whether another replica was asked before, and was slow.
    pub is_hedge: bool,
    /// When it was sent, from the request's start.
    pub start: Duration,
    /// When it ended. None if the request did not wait for it.
    pub end: Option<Duration>,
    /// `answered`, `refused`, `unreached` or `dropped`.
    pub outcome: &'static str,
    /// The header [`WORK`] of its answer: an encoded `SlowAttempt`.
    pub work: Bytes,
}

/// Whole microseconds.
pub fn micros(time: Duration) -> u64 {
    u64::try_from(time.as_micros()).unwrap_or(u64::MAX)
}

/// The phases that took a microsecond or more.
pub fn phases_out(journal: &Journal) -> Vec<v1::PhaseTime> {
    let times = journal.times().filter(|(_, time)| micros(*time) > 0);
    times
        .map(|(name, time)| v1::PhaseTime { phase: name.to_owned(), took_us: micros(time) })
        .collect()
}

/// The noted segments, the costliest first.
pub fn plan_out(notes: &Notes) -> Vec<v1::SlowSegment> {
    let mut segments: Vec<_> = notes.segments.iter().collect();
    segments.sort_by_key(|note| std::cmp::Reverse(note.nanos.max(note.predicted_nanos())));
    let way = |(way, nanos): &(vicinal_engine::Way, f32)| v1::SlowWay {
        way: way.name().to_owned(),
        predicted_us: (f64::from(*nanos) / 100.0).round() / 10.0,
    };
    let segment = |note: &vicinal_engine::SegmentNote| v1::SlowSegment {
        shard: note.shard.0,
        segment_id: note.segment.0,
        rows: note.rows.into(),
        index: note.index.to_owned(),
        ways: note.ways.iter().flatten().map(way).collect(),
        took_us: note.nanos / 1_000,
    };
    segments.into_iter().map(segment).collect()
}
