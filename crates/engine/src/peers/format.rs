//! The bytes of calls between nodes, and of their answers.
//!
//! | offset | bytes | field                                 |
//! |-------:|------:|---------------------------------------|
//! |      0 |     4 | length n of the head, little-endian   |
//! |      4 |     n | the head, as JSON                     |
//! |  4 + n |     … | the payload: a command, or any answer |
//!
//! The head of a call names its kind. The head of an answer is `null`, or an error. Unknown fields
//! are ignored, so a later release may add some. TLS keeps the bytes whole.

use super::{CallLane, Report};
use bytes::{BufMut as _, Bytes, BytesMut};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::time::Duration;
use vicinal_types::{
    CollectionId, Error, ErrorFacts, ErrorKind, GroupId, NodeId, Reason, Result, limits,
};

const LENGTH_BYTES: usize = 4;

/// The payload of a probe. It exceeds a jumbo frame.
static PROBE: [u8; 10_000] = [0; 10_000];

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Call {
    Report(Box<Report>),
    /// Is answered with the number of the node's process.
    WhichProcess,
    /// Asks a leader to propose a command.
    Propose {
        group: GroupId,
        /// The time that its caller has left, which ends the trial of its filter.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        within: Option<Duration>,
        /// The sender does not reach the leader, and asks the receiver to take the command there.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        is_relayed: bool,
        #[serde(skip)]
        command: Bytes,
    },
    /// Is too large for one packet, and is answered at once.
    Probe {
        is_bulk: bool,
    },
    /// Is answered when the node's catalogue has applied an entry.
    AwaitCatalogue {
        index: u64,
    },
    /// Is answered with the applied index, once the node's replica of a shard has every
    /// acknowledged write.
    AwaitLatest {
        group: GroupId,
    },
    /// Is answered with the last index in the node's log of the catalogue. Release 0.11.0 answers
    /// that it cannot read the call.
    CatalogueEnd,
    /// Asks a leader to hand over to the voter on a node.
    HandOver {
        group: GroupId,
        to: NodeId,
    },
    /// Is answered by the node's replica of a shard.
    Shard {
        group: GroupId,
        is_bulk: bool,
        #[serde(skip)]
        request: Bytes,
    },
    /// Is answered by a job that may wait for the store, at most for so long.
    Store {
        ask: StoreAsk,
        within: Duration,
    },
    /// Is about the past, and is answered by such a job too.
    History {
        within: Duration,
        #[serde(skip)]
        request: Bytes,
    },
}

/// What a node is asked about the store.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum StoreAsk {
    /// Whether it sees its cluster's marker.
    Marker,
    /// The names that it needs, once its catalogue has applied an entry.
    Names { index: u64 },
    /// The packs in its manifests with their collections, once its catalogue has applied an entry.
    Packs { index: u64, collection: Option<CollectionId> },
    /// The rows that its replicas have lost with a pack, which is named by the hash of its name.
    Lost { collection: CollectionId, pack: u64 },
    /// To load a collection into its caches.
    Warm { collection: CollectionId },
}

/// An error on its way to another node.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Failure {
    kind: ErrorKind,
    message: String,
    retry_after: Option<Duration>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    earliest_micros: Option<u64>,
    /// A name, so that a later release may add reasons. Earlier releases send none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    reason: Option<Box<str>>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    may_be_applied: bool,
}

impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        Self {
            kind: error.kind(),
            message: error.to_string(),
            retry_after: error.retry_hint(),
            earliest_micros: error.earliest_micros(),
            reason: Some(error.reason().name().into()),
            may_be_applied: error.may_be_applied(),
        }
    }
}

impl From<Failure> for Error {
    fn from(failure: Failure) -> Self {
        let Failure { kind, message, retry_after, earliest_micros, reason, may_be_applied } =
            failure;
        let facts = match reason {
            Some(name) => {
                ErrorFacts { reason: Reason::named(&name), may_be_applied, ..ErrorFacts::default() }
            }
            None => ErrorFacts::from_phrases(kind, &message),
        };
        let error = Self::new(kind, message).with_facts(ErrorFacts { retry_after, ..facts });
        earliest_micros.into_iter().fold(error, Self::reaching_back_to)
    }
}

pub(super) fn encode_call(call: &Call) -> (CallLane, Bytes) {
    let (lane, payload): (_, &[u8]) = match call {
        Call::Propose { command, .. } => (CallLane::Entries, command),
        Call::Shard { is_bulk: true, request, .. } | Call::History { request, .. } => {
            (CallLane::Files, request)
        }
        Call::Shard { is_bulk: false, request, .. } => (CallLane::Beat, request),
        Call::Probe { is_bulk: false } => (CallLane::Entries, &PROBE),
        Call::Probe { is_bulk: true } => (CallLane::Files, &PROBE),
        // A list of names may be long.
        Call::Store { .. } => (CallLane::Files, &[]),
        Call::Report(_)
        | Call::WhichProcess
        | Call::AwaitCatalogue { .. }
        | Call::AwaitLatest { .. }
        | Call::CatalogueEnd
        | Call::HandOver { .. } => (CallLane::Beat, &[]),
    };
    let bytes = encode(call, payload);
    let is_large = lane == CallLane::Beat && bytes.len() > limits::BEAT_FRAME_BYTES_MAX;
    (if is_large { CallLane::Entries } else { lane }, bytes)
}

pub(crate) fn decode_call(bytes: Bytes) -> Result<Call> {
    let (mut call, payload) = decode(bytes)?;
    if let Call::Propose { command: place, .. }
    | Call::Shard { request: place, .. }
    | Call::History { request: place, .. } = &mut call
    {
        *place = payload;
    }
    Ok(call)
}

pub(crate) fn encode_answer(answer: Result<Bytes>) -> Bytes {
    match answer {
        Ok(payload) => encode(&None::<Failure>, &payload),
        Err(error) => encode(&Some(Failure::from(error)), &[]),
    }
}

pub(super) fn decode_answer(bytes: Bytes) -> Result<Bytes> {
    let (failure, payload) = decode::<Option<Failure>>(bytes)?;
    failure.map_or(Ok(payload), |failure| Err(failure.into()))
}

pub(crate) fn to_json(value: &impl Serialize) -> Bytes {
    serde_json::to_vec(value).expect("names, numbers and lists are always JSON").into()
}

pub(crate) fn from_json<T: DeserializeOwned>(bytes: &[u8]) -> Result<T> {
    serde_json::from_slice(bytes).map_err(|error| unreadable().caused_by(error))
}

fn encode(head: &impl Serialize, payload: &[u8]) -> Bytes {
    let head = to_json(head);
    let mut bytes = BytesMut::with_capacity(LENGTH_BYTES + head.len() + payload.len());
    bytes.put_u32_le(u32::try_from(head.len()).expect("a head is far below 4 GiB"));
    bytes.put_slice(&head);
    bytes.put_slice(payload);
    bytes.freeze()
}

fn decode<T: DeserializeOwned>(bytes: Bytes) -> Result<(T, Bytes)> {
    let (length, rest) = bytes.split_first_chunk::<LENGTH_BYTES>().ok_or_else(unreadable)?;
    let head = rest.get(..u32::from_le_bytes(*length) as usize).ok_or_else(unreadable)?;
    Ok((from_json(head)?, bytes.slice(LENGTH_BYTES + head.len()..)))
}

fn unreadable() -> Error {
    Error::invalid("a message of another node cannot be read; run the same release on all nodes")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_call_keeps_its_form_and_a_cut_one_is_refused() {
        let call = Call::Propose {
            group: GroupId(7),
            within: None,
            is_relayed: false,
            command: "rows".into(),
        };
        let (lane, bytes) = encode_call(&call);
        assert_eq!(lane, CallLane::Entries);
        assert_eq!(&bytes[..], b"\x17\0\0\0{\"propose\":{\"group\":7}}rows");
        let decoded = decode_call(bytes.clone()).expect("a whole call");
        assert!(
            matches!(decoded, Call::Propose { group: GroupId(7), within: None, is_relayed: false, command } if command == "rows")
        );
        for len in 0..bytes.len() - "rows".len() {
            assert!(decode_call(bytes.slice(..len)).is_err(), "{len} bytes");
        }
    }

    #[test]
    fn an_error_arrives_with_its_kind_and_hint() {
        let wait = Duration::from_secs(2);
        let sent = encode_answer(Err(Error::exhausted("full").retry_after(wait)));
        let error = decode_answer(sent).expect_err("an error");
        assert_eq!((error.kind(), error.retry_hint()), (ErrorKind::Exhausted, Some(wait)));
        assert_eq!(error.to_string(), "full");
    }

    #[test]
    fn facts_arrive_from_this_release_and_from_others() {
        let error = Error::exhausted("other words").because(Reason::DiskFull).in_doubt();
        let sent = error.facts();
        assert_eq!(decode_answer(encode_answer(Err(error))).expect_err("an error").facts(), sent);
        let check = |text: &str, reason, may_be_applied| {
            let error = Error::from(crate::released_texts::read::<Failure>(text));
            assert_eq!(
                (error.reason(), error.may_be_applied()),
                (reason, may_be_applied),
                "{text}"
            );
        };
        check(r#"{"kind":"unavailable","message":"the write is applied"}"#, Reason::Other, true);
        check(
            r#"{"kind":"exhausted","message":"raise memory.limit_bytes"}"#,
            Reason::MemoryFull,
            false,
        );
        check(r#"{"kind":"invalid","message":"","earliest_micros":1}"#, Reason::OutOfReach, false);
        check(
            r#"{"kind":"invalid","message":"may still happen","reason":"NEW"}"#,
            Reason::Other,
            false,
        );
    }
}
