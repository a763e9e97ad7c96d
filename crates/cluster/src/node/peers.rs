//! The other nodes: which frames are taken from them, and the frames that go to them.

use crate::planted::Planted;
use crate::wire::FrameWriter;
use crate::{Address, Frame, Incarnation, Lane, Message, Peering, ReceiveError};
use bytes::Bytes;
use parking_lot::RwLock;
use std::collections::BTreeMap;
use vicinal_storage::Bug;
use vicinal_types::{NodeId, limits};

/// A frame of entries is closed at this size. One more message always fits below the limit.
const ENTRIES_FRAME_BYTES: usize = 4 * 1024 * 1024;
const _: () = assert!(
    2 * ENTRIES_FRAME_BYTES + limits::COMMAND_BYTES_MAX < limits::FRAME_BYTES_MAX,
    "the largest command and its neighbours must fit"
);

/// A frame of beats is closed at this size. Each of its messages has less than 100 bytes.
const BEAT_FRAME_BYTES: usize = limits::BEAT_FRAME_BYTES_MAX - 128;

/// The nodes of the cluster, as this one knows them.
pub(super) struct Peers {
    node: NodeId,
    peering: Option<Peering>,
    planted: Planted,
    /// Guards the incarnations of the other nodes. Rank: a leaf.
    known: RwLock<BTreeMap<NodeId, Incarnation>>,
}

impl Peers {
    pub(super) fn new(node: NodeId, peering: Option<Peering>, planted: Planted) -> Self {
        Self { node, peering, planted, known: RwLock::default() }
    }

    pub(super) fn set(&self, known: BTreeMap<NodeId, Incarnation>) {
        *self.known.write() = known;
    }

    /// Reads a frame, and checks that both of its ends are the nodes that the other one knows.
    pub(super) fn open(&self, from: NodeId, frame: Bytes) -> Result<Frame, ReceiveError> {
        let stranger = || ReceiveError::Stranger { node: from };
        let own = self.address(from, Lane::Beat).ok_or_else(stranger)?;
        let frame = Frame::decode(frame)?;
        if frame.address.cluster != own.cluster {
            return Err(stranger());
        }
        let ends = [(from, frame.address.from, own.to), (self.node, frame.address.to, own.from)];
        match ends.into_iter().find(|(_, claimed, known)| claimed != known) {
            Some((node, ..)) if !self.planted.is(Bug::LostDiskVotes) => {
                Err(ReceiveError::LostDisk { node })
            }
            Some(_) | None => Ok(frame),
        }
    }

    /// Sends the messages of a round in as few frames as their lanes allow. Returns those that
    /// the lane of entries dropped.
    pub(super) fn send(&self, messages: &mut Vec<(NodeId, Message)>) -> Vec<Message> {
        let way = |(to, message): &(NodeId, Message)| (*to, message.body.lane());
        messages.sort_by_key(way);
        let mut dropped = Vec::new();
        for mut rest in messages.chunk_by(|a, b| way(a) == way(b)) {
            let (to, lane) = way(&rest[0]);
            let Some((address, peering)) = self.address(to, lane).zip(self.peering.as_ref()) else {
                tracing::debug!(%to, "messages to a node that is no peer were dropped");
                continue;
            };
            while !rest.is_empty() {
                let (frame, count) = pack(&address, rest);
                let (packed, later) = rest.split_at(count);
                if !peering.transport.send(to, lane, frame) && lane == Lane::Entries {
                    dropped.extend(packed.iter().map(|(_, message)| message.clone()));
                }
                rest = later;
            }
        }
        messages.clear();
        dropped
    }

    /// The address of frames from this node to a peer.
    fn address(&self, to: NodeId, lane: Lane) -> Option<Address> {
        let Peering { cluster, incarnation, .. } = self.peering.as_ref()?;
        Some(Address {
            cluster: *cluster,
            from: *incarnation,
            to: *self.known.read().get(&to)?,
            lane,
        })
    }
}

/// One frame with the first messages, and how many it holds.
fn pack(address: &Address, messages: &[(NodeId, Message)]) -> (Bytes, usize) {
    let full_bytes = match address.lane {
        Lane::Beat => BEAT_FRAME_BYTES,
        Lane::Entries => ENTRIES_FRAME_BYTES,
    };
    let mut frame = FrameWriter::new(address);
    let mut count = 0;
    while count < messages.len() && frame.bytes() < full_bytes {
        frame.push(&messages[count].1);
        count += 1;
    }
    (frame.finish(), count)
}
