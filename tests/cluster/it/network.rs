//! A network that loses, delays, repeats and cuts frames.

use crate::time::{Micros, millis};
use bytes::Bytes;
use parking_lot::Mutex;
use rand::RngExt as _;
use rand::rngs::SmallRng;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use vicinal_cluster::{Lane, Transport};
use vicinal_cluster_tests::Trace;
use vicinal_types::{NodeId, limits};

pub(crate) const EVENTS: &[&str] = &[
    "frame: lost",
    "frame: stopped by a partition",
    "frame: repeated",
    "frame: cut",
    "frame: seconds late",
    "frame: overtakes another",
    "frame: its lane is full",
];

/// The direction and the lane of a frame.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Way {
    pub(crate) from: NodeId,
    pub(crate) to: NodeId,
    pub(crate) lane: Lane,
}

/// The faults of the moment. Each share is a probability.
#[derive(Clone, Default)]
pub(crate) struct Weather {
    /// Pairs of a sender and a receiver that are cut off.
    pub(crate) partition: BTreeSet<(NodeId, NodeId)>,
    /// If set, the partition comes and goes with this period.
    pub(crate) flap: Option<Micros>,
    pub(crate) lost_share: f64,
    pub(crate) repeated_share: f64,
    pub(crate) cut_share: f64,
    pub(crate) late_share: f64,
    /// The longest usual delay is 2 ms more than this.
    pub(crate) delay_ms: u64,
    /// If set, a lane holds only so many bytes.
    pub(crate) lane_bytes: Option<usize>,
}

/// The links between all nodes.
#[derive(Default)]
pub(crate) struct Network {
    pub(crate) weather: Weather,
    pub(crate) nodes: BTreeSet<NodeId>,
    /// Frames whose fate is not decided yet.
    sent: Vec<(Way, Bytes)>,
    refused: usize,
    lanes: BTreeMap<Way, LaneState>,
}

#[derive(Default)]
struct LaneState {
    bytes: usize,
    last_arrival: Micros,
}

/// One node's way into the network.
pub(crate) struct Port {
    pub(crate) node: NodeId,
    pub(crate) network: Arc<Mutex<Network>>,
}

impl Transport for Port {
    fn send(&self, to: NodeId, lane: Lane, frame: Bytes) -> bool {
        let network = &mut *self.network.lock();
        if !network.nodes.contains(&to) {
            return false;
        }
        let bytes_max = network.weather.lane_bytes.unwrap_or(match lane {
            Lane::Beat => 16 * limits::BEAT_FRAME_BYTES_MAX,
            Lane::Entries => limits::FRAME_BYTES_MAX,
        });
        let way = Way { from: self.node, to, lane };
        let state = network.lanes.entry(way).or_default();
        if state.bytes > 0 && state.bytes + frame.len() > bytes_max {
            network.refused += 1;
            return false;
        }
        state.bytes += frame.len();
        network.sent.push((way, frame));
        true
    }
}

impl Network {
    /// The frames that nodes have sent since the last call. Each holds room in its lane until it
    /// has [`left`](Self::left).
    pub(crate) fn take_sent(&mut self, trace: &mut Trace) -> Vec<(Way, Bytes)> {
        (0..std::mem::take(&mut self.refused)).for_each(|_| trace.count("frame: its lane is full"));
        std::mem::take(&mut self.sent)
    }

    pub(crate) fn left(&mut self, way: Way, frame: &Bytes) {
        self.lanes.entry(way).or_default().bytes -= frame.len();
    }

    /// Decides what becomes of a frame: the copies that arrive, each with its delay.
    pub(crate) fn fate(
        &mut self,
        (way, frame): (Way, Bytes),
        now: Micros,
        rng: &mut SmallRng,
        trace: &mut Trace,
    ) -> Vec<(Micros, Bytes)> {
        let Weather { partition, flap, .. } = &self.weather;
        let is_parted = partition.contains(&(way.from, way.to))
            && flap.is_none_or(|period| (now / period).is_multiple_of(2));
        let state = self.lanes.entry(way).or_default();
        state.bytes -= frame.len();
        if is_parted {
            trace.count("frame: stopped by a partition");
            return Vec::new();
        }
        let weather = &self.weather;
        let mut strikes = |share: f64, event, rng: &mut SmallRng| {
            (share > 0.0 && rng.random_bool(share)).then(|| trace.count(event)).is_some()
        };
        if strikes(weather.lost_share, "frame: lost", rng) {
            return Vec::new();
        }
        let copies = 1 + usize::from(strikes(weather.repeated_share, "frame: repeated", rng));
        let mut arrivals = Vec::with_capacity(copies);
        for _ in 0..copies {
            let is_late = strikes(weather.late_share, "frame: seconds late", rng);
            let delay = millis(rng, if is_late { 500..4_000 } else { 0..2 + weather.delay_ms });
            let is_cut = strikes(weather.cut_share, "frame: cut", rng);
            let copy =
                frame.slice(..if is_cut { rng.random_range(0..frame.len()) } else { frame.len() });
            if now + delay < state.last_arrival {
                strikes(1.0, "frame: overtakes another", rng);
            }
            state.last_arrival = now + delay;
            state.bytes += copy.len();
            arrivals.push((delay, copy));
        }
        arrivals
    }
}

#[test]
fn the_simulated_network_is_a_transport() {
    let nodes = [NodeId(1), NodeId(2)].into();
    let network = Arc::new(Mutex::new(Network { nodes, ..Network::default() }));
    let port = Port { node: NodeId(1), network: Arc::clone(&network) };
    vicinal_cluster::check_transport(&port, NodeId(2), || {
        let mut network = network.lock();
        let sent = network.take_sent(&mut Trace::default());
        sent.into_iter().inspect(|(way, frame)| network.left(*way, frame)).map(|it| it.1).collect()
    });
}
