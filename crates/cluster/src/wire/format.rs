//! Frames between nodes, version 1.
//!
//! | offset | bytes | field                                  |
//! |-------:|------:|----------------------------------------|
//! |      0 |     4 | magic `VICF`                           |
//! |      4 |     4 | crc32c of everything behind this field |
//! |      8 |     2 | version                                |
//! |     10 |     1 | lane: 0 beat, 1 entries                |
//! |     11 |     1 | reserved, zero                         |
//! |     12 |    16 | cluster id                             |
//! |     28 |    16 | incarnation of the sender              |
//! |     44 |    16 | incarnation of the receiver            |
//! |     60 |       | messages, to the end                   |
//!
//! A message has its group, sender, receiver and term in eight bytes each, then its kind in one
//! byte, then the fields of its [`Body`] in their order. A position is an index and a term. Bytes
//! and lists have a count of four bytes in front. An entry is its term, its kind and its bytes; its
//! index follows from its place. Members have the form that they have in the log. Integers are
//! little-endian.

use super::{Address, Ballot, Body, Frame, Message};
use crate::{Lane, ReceiveError};
use bytes::{Buf, BufMut, Bytes};
use std::ops::Range;
use vicinal_storage::{LogEntry, LogPosition, Members};
use vicinal_types::{GroupId, ReplicaId, limits};

const VERSION: u16 = 1;
const MAGIC: [u8; 4] = *b"VICF";
const CRC: Range<usize> = MAGIC.len()..MAGIC.len() + 4;
const HEADER_BYTES: usize = CRC.end + 2 + 1 + 1 + 3 * 16;
const _: () = assert!(HEADER_BYTES == 60, "the table above says so");

const LANES: [Lane; 2] = [Lane::Beat, Lane::Entries];
const BALLOTS: [Ballot; 3] = [Ballot::Trial, Ballot::Real, Ballot::Handover];

const APPEND: u8 = 1;
const APPENDED: u8 = 2;
const REJECTED: u8 = 3;
const SEED_WANTED: u8 = 4;
const BEAT: u8 = 5;
const BEAT_ANSWER: u8 = 6;
const VOTE_REQUEST: u8 = 7;
const VOTE: u8 = 8;
const TAKE_OVER: u8 = 9;
const READ_REQUEST: u8 = 10;
const READ_ANSWER: u8 = 11;
const SEED: u8 = 12;
const STAGING: u8 = 13;
const INQUIRY: u8 = 14;
const REMOVED: u8 = 15;

/// A frame that is being filled.
pub(crate) struct FrameWriter {
    bytes: Vec<u8>,
}

impl FrameWriter {
    pub(crate) fn new(address: &Address) -> Self {
        // Room for a few small messages, which is the usual frame.
        let mut bytes = Vec::with_capacity(4 * HEADER_BYTES);
        bytes.put_slice(&MAGIC);
        bytes.put_u32_le(0);
        bytes.put_u16_le(VERSION);
        bytes.put_slice(&[address.lane as u8, 0]);
        for id in [address.cluster, address.from, address.to] {
            bytes.put_slice(&id);
        }
        Self { bytes }
    }

    /// The size of the frame so far.
    pub(crate) fn bytes(&self) -> usize {
        self.bytes.len()
    }

    pub(crate) fn push(&mut self, message: &Message) {
        let Message { group, from, to, term, body } = message;
        self.numbers([group.0, from.0, to.0, *term]);
        match body {
            Body::Append { previous, commit, entries } => {
                self.body(APPEND, [previous.index, previous.term, *commit]);
                self.count(entries.len());
                for entry in entries {
                    self.numbers([entry.term]);
                    self.bytes.put_u8(entry.kind);
                    self.data(&entry.data);
                }
            }
            Body::Appended { index, commit } => self.body(APPENDED, [*index, *commit]),
            Body::Rejected { index, hint, commit } => {
                self.body(REJECTED, [*index, hint.index, hint.term, *commit]);
            }
            Body::SeedWanted => self.body(SEED_WANTED, []),
            Body::Beat { commit, read } => {
                self.body(BEAT, [*commit]);
                self.bytes.put_u128_le(*read);
            }
            Body::BeatAnswer { commit, read } => {
                self.body(BEAT_ANSWER, [*commit]);
                self.bytes.put_u128_le(*read);
            }
            Body::VoteRequest { ballot, last, commit } => {
                self.bytes.put_slice(&[VOTE_REQUEST, *ballot as u8]);
                self.numbers([last.index, last.term, commit.index, commit.term]);
            }
            Body::Vote { ballot, is_granted, commit } => {
                self.bytes.put_slice(&[VOTE, *ballot as u8, u8::from(*is_granted)]);
                self.numbers([commit.index, commit.term]);
            }
            Body::TakeOver => self.body(TAKE_OVER, []),
            Body::ReadRequest { id } => self.body(READ_REQUEST, [*id]),
            Body::ReadAnswer { id, index } => self.body(READ_ANSWER, [*id, *index]),
            Body::Seed { position, members, data } => {
                self.body(SEED, [position.index, position.term]);
                self.data(&members.to_bytes());
                self.data(data);
            }
            Body::Staging { index } => self.body(STAGING, [*index]),
            Body::Inquiry => self.body(INQUIRY, []),
            Body::Removed => self.body(REMOVED, []),
        }
    }

    pub(crate) fn finish(mut self) -> Bytes {
        let crc = crc32c::crc32c(&self.bytes[CRC.end..]);
        self.bytes[CRC].copy_from_slice(&crc.to_le_bytes());
        self.bytes.into()
    }

    fn body<const N: usize>(&mut self, kind: u8, numbers: [u64; N]) {
        self.bytes.put_u8(kind);
        self.numbers(numbers);
    }

    fn numbers<const N: usize>(&mut self, numbers: [u64; N]) {
        numbers.into_iter().for_each(|number| self.bytes.put_u64_le(number));
    }

    fn count(&mut self, count: usize) {
        self.bytes
            .put_u32_le(u32::try_from(count).expect("commands and seeds are far below 4 GiB"));
    }

    fn data(&mut self, data: &[u8]) {
        self.count(data.len());
        self.bytes.put_slice(data);
    }
}

/// Decodes a frame. Magic, checksum and version keep their places in every version.
pub(super) fn decode(mut bytes: Bytes) -> Result<Frame, ReceiveError> {
    let damaged = |reason| ReceiveError::Damaged { reason };
    if bytes.len() > limits::FRAME_BYTES_MAX {
        return Err(damaged("it is larger than any node sends"));
    }
    if bytes.len() < HEADER_BYTES || !bytes.starts_with(&MAGIC) {
        return Err(damaged("it does not begin like a frame"));
    }
    if bytes[CRC] != crc32c::crc32c(&bytes[CRC.end..]).to_le_bytes() {
        return Err(damaged("its checksum is wrong"));
    }
    bytes.advance(CRC.end);
    let found = bytes.get_u16_le();
    if found != VERSION {
        return Err(ReceiveError::UnknownVersion { found, supported: VERSION });
    }
    let mut reader = Reader { bytes };
    let address = reader.address().ok_or(damaged("its header cannot be read"))?;
    let mut messages = Vec::new();
    while !reader.bytes.is_empty() {
        messages.push(reader.message().ok_or(damaged("one of its messages cannot be read"))?);
    }
    Ok(Frame { address, messages })
}

/// The unread rest of a frame. Each method returns `None` if the bytes do not fit.
struct Reader {
    bytes: Bytes,
}

impl Reader {
    fn address(&mut self) -> Option<Address> {
        let lane = self.one_of(&LANES)?;
        self.one_of(&[()])?;
        Some(Address { cluster: self.id()?, from: self.id()?, to: self.id()?, lane })
    }

    fn message(&mut self) -> Option<Message> {
        Some(Message {
            group: GroupId(self.number()?),
            from: ReplicaId(self.number()?),
            to: ReplicaId(self.number()?),
            term: self.number()?,
            body: self.body()?,
        })
    }

    fn body(&mut self) -> Option<Body> {
        Some(match self.byte()? {
            APPEND => {
                let previous = self.position()?;
                Body::Append { previous, commit: self.number()?, entries: self.entries(previous)? }
            }
            APPENDED => Body::Appended { index: self.number()?, commit: self.number()? },
            REJECTED => {
                let index = self.number()?;
                Body::Rejected { index, hint: self.position()?, commit: self.number()? }
            }
            SEED_WANTED => Body::SeedWanted,
            BEAT => Body::Beat { commit: self.number()?, read: self.wide()? },
            BEAT_ANSWER => Body::BeatAnswer { commit: self.number()?, read: self.wide()? },
            VOTE_REQUEST => {
                let ballot = self.one_of(&BALLOTS)?;
                Body::VoteRequest { ballot, last: self.position()?, commit: self.position()? }
            }
            VOTE => Body::Vote {
                ballot: self.one_of(&BALLOTS)?,
                is_granted: self.one_of(&[false, true])?,
                commit: self.position()?,
            },
            TAKE_OVER => Body::TakeOver,
            READ_REQUEST => Body::ReadRequest { id: self.number()? },
            READ_ANSWER => Body::ReadAnswer { id: self.number()?, index: self.number()? },
            SEED => Body::Seed {
                position: self.position()?,
                members: Members::from_bytes(&self.data()?)?,
                data: self.data()?,
            },
            STAGING => Body::Staging { index: self.number()? },
            INQUIRY => Body::Inquiry,
            REMOVED => Body::Removed,
            _ => return None,
        })
    }

    /// The list grows with the entries that are really there, whatever the count claims.
    fn entries(&mut self, previous: LogPosition) -> Option<Vec<LogEntry>> {
        let count = self.bytes.try_get_u32_le().ok()?;
        let entry = |place: u32| {
            let index = previous.index.checked_add(u64::from(place))?;
            Some(LogEntry { index, term: self.number()?, kind: self.byte()?, data: self.data()? })
        };
        (1..=count).map(entry).collect()
    }

    fn byte(&mut self) -> Option<u8> {
        self.bytes.try_get_u8().ok()
    }

    fn one_of<T: Copy>(&mut self, choices: &[T]) -> Option<T> {
        choices.get(usize::from(self.byte()?)).copied()
    }

    fn number(&mut self) -> Option<u64> {
        self.bytes.try_get_u64_le().ok()
    }

    fn wide(&mut self) -> Option<u128> {
        self.bytes.try_get_u128_le().ok()
    }

    fn id(&mut self) -> Option<[u8; 16]> {
        self.wide().map(u128::to_le_bytes)
    }

    fn position(&mut self) -> Option<LogPosition> {
        Some(LogPosition { index: self.number()?, term: self.number()? })
    }

    fn data(&mut self) -> Option<Bytes> {
        let len = usize::try_from(self.bytes.try_get_u32_le().ok()?).ok()?;
        (len <= self.bytes.len()).then(|| self.bytes.split_to(len))
    }
}

#[cfg(test)]
mod tests;
