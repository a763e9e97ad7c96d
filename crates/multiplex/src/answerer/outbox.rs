//! The answers that wait to be sent. Small ones go first, and large ones take turns by parts.

use super::{Answered, Prepared};
use crate::format::{Headers, PART_BYTES_MAX, Reply, put, put_prefix};
use bytes::Bytes;
use prost::Message as _;
use std::collections::VecDeque;

#[derive(Default)]
pub(super) struct Outbox {
    /// The replies of the next chunk.
    encoded: Vec<u8>,
    /// What is left of the large answers, by the ids of their calls.
    large: VecDeque<(u64, Answered)>,
}

impl Outbox {
    pub(super) fn push(&mut self, id: u64, answered: Answered) {
        if answered.message.len() <= PART_BYTES_MAX {
            self.encode_part(id, answered);
        } else {
            self.large.push_back((id, answered));
        }
    }

    /// Protobuf merges messages that follow each other, so only the id is encoded.
    pub(super) fn refuse(&mut self, id: u64, Prepared(rest): &Prepared) {
        let start = Reply { id, ..Reply::default() };
        put_prefix(start.encoded_len() + rest.len(), &mut self.encoded);
        start.encode_raw(&mut self.encoded);
        self.encoded.extend_from_slice(rest);
    }

    /// Says that no call above this id will be begun.
    pub(super) fn close(&mut self, id: u64) {
        put(&Reply { id, closes: true, ..Reply::default() }, &mut self.encoded);
    }

    pub(super) fn remove(&mut self, id: u64) {
        self.large.retain(|(of, _)| *of != id);
    }

    /// Counts the answers that will not have left with the next chunk.
    pub(super) fn unfinished_count(&self) -> usize {
        self.large.len()
    }

    /// All small answers, and one part of a large one.
    pub(super) fn next_chunk(&mut self) -> Option<Bytes> {
        if let Some((id, answered)) = self.large.pop_front() {
            self.encode_part(id, answered);
        }
        (!self.encoded.is_empty()).then(|| std::mem::take(&mut self.encoded).into())
    }

    fn encode_part(&mut self, id: u64, Answered { headers, mut message }: Answered) {
        let rest = message.split_off(message.len().min(PART_BYTES_MAX));
        let rest_bytes = u32::try_from(rest.len()).expect("gRPC's lengths have 32 bits");
        let headers = headers.as_deref().map(Headers::of);
        put(&Reply { id, headers, message, rest_bytes, closes: false }, &mut self.encoded);
        if !rest.is_empty() {
            self.large.push_back((id, Answered { headers: None, message: rest }));
        }
    }
}
