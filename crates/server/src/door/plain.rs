//! The body of a request that is not compressed.
//!
//! tonic makes room for a whole message as soon as it reads its length. So it gets to see that length
//! only when a part of the message has arrived, and the rest is charged then. Five bytes can thus take
//! neither the memory nor the budget of 60 MB.

use bytes::{Buf as _, Bytes, BytesMut};
use http_body::{Body, Frame};
use hyper::body::Incoming;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use tonic::Status;
use vicinal_gate::{Metered, Peeked};
use vicinal_multiplex::PREFIX_BYTES;

/// One byte in so many of a message must be here before room is made. Those are copied once more.
const ARRIVED_ONE_IN: usize = 4;

/// A body that holds back the start of a message.
pub(super) struct Plain {
    body: Metered<Peeked<Incoming>>,
    messages: Starts,
}

/// Follows the messages of a body, to find where each starts.
struct Starts {
    bytes_max: usize,
    /// The start of a message of which too little is here.
    held: BytesMut,
    /// The bytes that the last message lacks whose start was passed on.
    lacking: usize,
}

impl Plain {
    /// tonic must refuse messages of more than `bytes_max`.
    pub(super) fn new(body: Metered<Peeked<Incoming>>, bytes_max: usize) -> Self {
        Self { body, messages: Starts { bytes_max, held: BytesMut::new(), lacking: 0 } }
    }
}

impl Starts {
    /// Takes the next bytes of the body. Returns those that tonic may see, and how many it will make room
    /// for beyond them.
    fn pass(&mut self, mut bytes: Bytes) -> (Bytes, usize) {
        if self.held.is_empty() {
            let (passed, ahead) = self.passable(&bytes);
            self.held.extend_from_slice(&bytes[passed..]);
            bytes.truncate(passed);
            return (bytes, ahead);
        }
        let mut held = std::mem::take(&mut self.held);
        held.extend_from_slice(&bytes);
        match self.passable(&held) {
            (0, _) => {
                self.held = held;
                (Bytes::new(), 0)
            }
            (passed, ahead) => {
                self.held.extend_from_slice(&held[passed..]);
                held.truncate(passed);
                (held.freeze(), ahead)
            }
        }
    }

    fn passable(&mut self, bytes: &[u8]) -> (usize, usize) {
        let mut at = self.lacking.min(bytes.len());
        self.lacking -= at;
        while let Some(length) = length(&bytes[at..]) {
            let (whole, here) = (PREFIX_BYTES + length, bytes.len() - at);
            // tonic refuses these at once.
            if bytes[at] != 0 || length > self.bytes_max {
                return (bytes.len(), 0);
            }
            if here >= whole {
                at += whole;
            } else if here * ARRIVED_ONE_IN >= whole {
                self.lacking = whole - here;
                return (bytes.len(), self.lacking);
            } else {
                break;
            }
        }
        (at, 0)
    }
}

impl Body for Plain {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        loop {
            let next = ready!(Pin::new(&mut self.body).poll_frame(cx)).transpose()?;
            let (bytes, ahead) = match next.map(Frame::into_data) {
                Some(Ok(bytes)) => self.messages.pass(bytes),
                _ if !std::mem::take(&mut self.messages.held).is_empty() => {
                    return Poll::Ready(Some(Err(ended_early())));
                }
                Some(Err(trailers)) => return Poll::Ready(Some(Ok(trailers))),
                None => return Poll::Ready(None),
            };
            if ahead > 0 {
                self.body.charge_ahead(ahead)?;
            }
            if !bytes.is_empty() {
                return Poll::Ready(Some(Ok(Frame::data(bytes))));
            }
        }
    }

    fn is_end_stream(&self) -> bool {
        self.messages.held.is_empty() && self.body.is_end_stream()
    }
}

pub(super) fn ended_early() -> Status {
    Status::cancelled("the request ended within its message")
}

/// The length that the prefix of a message gives, once that is there.
pub(super) fn length(framed: &[u8]) -> Option<usize> {
    framed.get(1..PREFIX_BYTES).map(|mut length| length.get_u32() as usize)
}

#[cfg(test)]
mod tests {
    use super::*;
    use bytes::BufMut as _;

    #[test]
    fn frames_of_any_size_pass_unchanged_and_room_is_made_only_for_what_is_charged() {
        let lengths = [0_u32, 3, 200, 0, 41, 1];
        let (mut body, mut ends) = (Vec::new(), Vec::new());
        for length in lengths {
            body.put_u8(0);
            body.put_u32(length);
            body.put_bytes(7, length as usize);
            ends.push(body.len());
        }
        for step in 1..=body.len() {
            let mut starts = Starts { bytes_max: 200, held: BytesMut::new(), lacking: 0 };
            let (mut seen, mut charged) = (Vec::new(), 0);
            for frame in body.chunks(step) {
                let (bytes, ahead) = starts.pass(Bytes::copy_from_slice(frame));
                seen.extend(bytes);
                charged = charged.max(seen.len() + ahead);
                let room = ends.iter().find(|end| **end >= seen.len()).filter(|_| !seen.is_empty());
                assert_eq!(room.copied().unwrap_or(0), charged, "frames of {step}");
                assert!(charged <= ARRIVED_ONE_IN * seen.len(), "frames of {step}");
            }
            assert_eq!(seen, body, "frames of {step}");
        }
    }
}
