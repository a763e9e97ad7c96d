//! The messages of the stream, and gRPC's frames around them.

use bytes::{Buf as _, BufMut as _, Bytes, BytesMut};
use http::header::AUTHORIZATION;
use http::{HeaderMap, HeaderName, HeaderValue};
use prost::Message;

pub(crate) use generated::{Call, Header, Headers, Reply};

mod generated {
    #![expect(unreachable_pub, reason = "generated")]
    include!(concat!(env!("OUT_DIR"), "/vicinal.multiplex.v1.rs"));
}

/// The path of the request that opens a stream.
pub const PATH: &str = "/vicinal.multiplex.v1.Multiplex/Carry";

/// The bytes before a gRPC message: its compression and its length.
pub const PREFIX_BYTES: usize = 5;

/// Bytes of a call or a reply. A server holds as much of an unfinished call without charging it.
pub(crate) const MESSAGE_BYTES_MAX: usize = 64 << 10;

/// Bytes of a request, or of a part of an answer. Others wait a quarter of a millisecond for them at
/// 1 Gbit/s. The rest of a message is left for headers.
pub const PART_BYTES_MAX: usize = MESSAGE_BYTES_MAX / 2;

/// What HTTP/2 counts for a header beside its name and value.
const HEADER_EXTRA_BYTES: usize = 32;

pub(crate) const CALLS_MAX: HeaderName = HeaderName::from_static("vicinal-calls-max");
pub(crate) const HEADER_BYTES_MAX: HeaderName = HeaderName::from_static("vicinal-header-bytes-max");
pub(crate) const GRPC_STATUS: HeaderName = HeaderName::from_static("grpc-status");
pub(crate) const GRPC: HeaderValue = HeaderValue::from_static("application/grpc");

/// How the other end has broken the protocol.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Fault {
    #[error("a message of the stream is compressed")]
    Compressed,
    #[error("a message of the stream has {0} bytes, the limit is {MESSAGE_BYTES_MAX}")]
    Long(usize),
    #[error("{0}")]
    Undecodable(#[from] prost::DecodeError),
    #[error("a header has a name or a value that HTTP does not allow")]
    Header,
    #[error("the headers of a call have more than {0} bytes")]
    LongHeaders(usize),
    #[error("the id of a call is not above that of the call before")]
    Id,
    #[error("more than {0} calls are unanswered")]
    Calls(usize),
}

/// Cuts the bytes of a body into messages. Only one that spans two chunks is copied.
#[derive(Default)]
pub(crate) struct Messages {
    chunk: Bytes,
    begun: BytesMut,
}

impl Messages {
    /// Takes the next bytes, once [`next`](Self::next) has found no message.
    pub(crate) fn push(&mut self, chunk: Bytes) {
        assert!(self.chunk.is_empty(), "the last chunk is read first");
        self.chunk = chunk;
    }

    pub(crate) fn next<M: Message + Default>(&mut self) -> Result<Option<M>, Fault> {
        while !self.chunk.is_empty() {
            let mut whole = if self.begun.is_empty() && needed(&self.chunk)? <= self.chunk.len() {
                self.chunk.split_to(needed(&self.chunk)?)
            } else {
                let lacking = needed(&self.begun)? - self.begun.len();
                self.begun.put(self.chunk.split_to(lacking.min(self.chunk.len())));
                if self.begun.len() < needed(&self.begun)? {
                    continue;
                }
                std::mem::take(&mut self.begun).freeze()
            };
            whole.advance(PREFIX_BYTES);
            return Ok(Some(M::decode(whole)?));
        }
        Ok(None)
    }
}

impl Headers {
    pub(crate) fn of(map: &HeaderMap) -> Self {
        let header = |(name, value): (&HeaderName, &HeaderValue)| Header {
            name: Bytes::copy_from_slice(name.as_ref()),
            value: Bytes::copy_from_slice(value.as_bytes()),
        };
        Self { all: map.iter().map(header).collect() }
    }

    pub(crate) fn into_map(self, bytes_max: usize) -> Result<HeaderMap, Fault> {
        let bytes = |of: &Header| of.name.len() + of.value.len() + HEADER_EXTRA_BYTES;
        if self.all.iter().map(bytes).sum::<usize>() > bytes_max {
            return Err(Fault::LongHeaders(bytes_max));
        }
        let mut map = HeaderMap::new();
        for Header { name, value } in self.all {
            let name = HeaderName::from_bytes(&name).map_err(|_| Fault::Header)?;
            let mut value = HeaderValue::from_bytes(&value).map_err(|_| Fault::Header)?;
            value.set_sensitive(name == AUTHORIZATION);
            map.try_append(name, value).map_err(|_| Fault::Header)?;
        }
        Ok(map)
    }
}

/// The size of headers, as HTTP/2 counts it.
pub(crate) fn header_bytes(headers: &HeaderMap) -> usize {
    headers.iter().map(|(name, value)| name.as_str().len() + value.len() + HEADER_EXTRA_BYTES).sum()
}

/// The message in these bytes, if they hold exactly one and it is not compressed.
pub fn whole_message(framed: &[u8]) -> Option<&[u8]> {
    let (&[0, length @ ..], message) = framed.split_first_chunk::<PREFIX_BYTES>()? else {
        return None;
    };
    ((&length[..]).get_u32() as usize == message.len()).then_some(message)
}

/// The trailers of a call that has ended well.
pub fn ok_trailers() -> HeaderMap {
    let mut trailers = HeaderMap::with_capacity(1);
    trailers.insert(GRPC_STATUS, const { HeaderValue::from_static("0") });
    trailers
}

/// Appends a message with its prefix.
pub(crate) fn put(message: &impl Message, bytes: &mut Vec<u8>) {
    let length = message.encoded_len();
    bytes.reserve(PREFIX_BYTES + length);
    put_prefix(length, bytes);
    message.encode_raw(bytes);
}

/// A length beyond 32 bits becomes the largest, which every reader refuses.
pub(crate) fn put_prefix(length: usize, bytes: &mut Vec<u8>) {
    bytes.put_u8(0);
    bytes.put_u32(u32::try_from(length).unwrap_or(u32::MAX));
}

/// The bytes of the message that begins so, with its prefix. Only those of the prefix while it is incomplete.
fn needed(start: &[u8]) -> Result<usize, Fault> {
    match start.first_chunk::<PREFIX_BYTES>() {
        None => Ok(PREFIX_BYTES),
        Some([0, length @ ..]) => match (&length[..]).get_u32() as usize {
            length @ ..=MESSAGE_BYTES_MAX => Ok(PREFIX_BYTES + length),
            length => Err(Fault::Long(length)),
        },
        Some(_) => Err(Fault::Compressed),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn chunks_of_any_size_give_the_same_messages() {
        let calls = [0, 3, 200, 0, 41]
            .map(|bytes| Call { message: vec![7; bytes].into(), ..Call::default() });
        let mut body = Vec::new();
        calls.iter().for_each(|call| put(call, &mut body));
        for step in 1..=body.len() {
            let (mut messages, mut seen) = (Messages::default(), Vec::<Call>::new());
            for chunk in body.chunks(step) {
                messages.push(Bytes::copy_from_slice(chunk));
                seen.extend(std::iter::from_fn(|| messages.next::<Call>().expect("a call")));
            }
            assert_eq!(seen, calls, "chunks of {step}");
        }
    }
}
