//! Compressed requests and answers.
//!
//! tonic's own compression does not fit. It unpacks a message before anyone can charge its bytes,
//! and it compresses either all messages of a stream or none. Both directions work in steps here, so
//! that a long message does not hold up the other requests of its thread.

use super::plain::{Plain, ended_early, length};
use bytes::{BufMut as _, Bytes, BytesMut};
use http::{HeaderMap, HeaderName, HeaderValue};
use http_body::{Body, Frame};
use http_body_util::BodyExt as _;
use hyper::body::Incoming;
use std::io::{self, Read, Write as _};
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use tonic::Status;
use vicinal_gate::{Answer, Metered, Peeked};
use vicinal_multiplex::PREFIX_BYTES;

const ENCODING: HeaderName = HeaderName::from_static("grpc-encoding");
const ACCEPT_ENCODING: HeaderName = HeaderName::from_static("grpc-accept-encoding");

/// The work between two turns of other tasks, and the most that is unpacked before it is charged.
const STEP_BYTES: usize = 64 << 10;

/// A zstd frame may ask for a window of 8 MiB, as RFC 8878 recommends. The library allows 128 MiB.
const WINDOW_LOG_MAX: u32 = 23;

/// A shorter answer fits one packet anyway.
const COMPRESSED_BYTES_MIN: usize = 1_024;

/// zstd's fastest regular level.
const LEVEL: i32 = 1;

/// So many pieces of an answer are looked at for texts, each of so many bytes.
const SAMPLES: usize = 16;
const SAMPLE_BYTES: usize = 32;
const _: () = assert!(SAMPLES * SAMPLE_BYTES <= COMPRESSED_BYTES_MIN, "the pieces do not overlap");

/// The bytes of a piece of text that are no letters, such as lengths. Random bytes have 18.
const OTHER_BYTES_MAX: usize = 6;

type Work<T> = Pin<Box<dyn Future<Output = T> + Send>>;

/// A request's body, without its compression.
pub(crate) struct Unpacked(Source);

enum Source {
    Plain(Plain),
    Packed(Work<Result<Option<(Bytes, Messages)>, Status>>),
    Ended,
}

#[derive(Clone, Copy)]
enum Encoding {
    Gzip,
    Zstd,
}

/// The rest of a request whose messages may be compressed.
struct Messages {
    body: Metered<Peeked<Incoming>>,
    encoding: Encoding,
    bytes_max: usize,
    arrived: BytesMut,
}

/// An answer's body that compresses the messages with texts.
struct Packing {
    body: tonic::body::Body,
    /// Whole messages of the last frame that are still to be sent.
    rest: Bytes,
    work: Option<Work<io::Result<Bytes>>>,
}

/// Has `method` answer a request whose messages have at most `bytes_max` bytes when unpacked.
pub(crate) fn answer(
    mut request: http::Request<Metered<Peeked<Incoming>>>,
    bytes_max: usize,
    method: impl FnOnce(http::Request<Unpacked>) -> Answer,
) -> Answer {
    let encoding = match request.headers_mut().remove(ENCODING).as_ref().map(HeaderValue::as_bytes)
    {
        None | Some(b"identity") => None,
        Some(b"gzip") => Some(Encoding::Gzip),
        Some(b"zstd") => Some(Encoding::Zstd),
        Some(_) => return Box::pin(async { Ok(unknown_encoding()) }),
    };
    let is_accepted = accepts_zstd(request.headers());
    let answer = method(request.map(|body| match encoding {
        Some(encoding) => Messages { body, encoding, bytes_max, arrived: BytesMut::new() }.into(),
        None => Unpacked(Source::Plain(Plain::new(body, bytes_max))),
    }));
    if !is_accepted {
        return answer;
    }
    Box::pin(async move {
        let Ok(mut response) = answer.await;
        // A refusal has no body, and must end with its headers.
        if response.extensions().get::<Status>().is_some() {
            return Ok(response);
        }
        // Each message says for itself whether it is compressed.
        response.headers_mut().insert(ENCODING, HeaderValue::from_static("zstd"));
        Ok(response
            .map(|body| tonic::body::Body::new(Packing { body, rest: Bytes::new(), work: None })))
    })
}

/// Whether a request or its answer may be compressed.
pub(super) fn is_named(headers: &HeaderMap) -> bool {
    headers.contains_key(ENCODING) || accepts_zstd(headers)
}

fn unknown_encoding() -> vicinal_gate::Response {
    let status = Status::unimplemented("the request's compression is unknown; use zstd or gzip");
    let mut response = status.into_http();
    response.headers_mut().insert(ACCEPT_ENCODING, HeaderValue::from_static("zstd,gzip,identity"));
    response
}

fn accepts_zstd(headers: &HeaderMap) -> bool {
    let lists = headers.get_all(ACCEPT_ENCODING).iter();
    lists
        .flat_map(|list| list.as_bytes().split(|byte| *byte == b','))
        .any(|name| name.trim_ascii() == b"zstd")
}

impl From<Messages> for Unpacked {
    fn from(mut messages: Messages) -> Self {
        let next = async move { Ok(messages.next().await?.map(|message| (message, messages))) };
        Self(Source::Packed(Box::pin(next)))
    }
}

impl Body for Unpacked {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        let next = match &mut self.0 {
            Source::Plain(body) => return Pin::new(body).poll_frame(cx),
            Source::Packed(work) => ready!(work.as_mut().poll(cx)),
            Source::Ended => return Poll::Ready(None),
        };
        self.0 = Source::Ended;
        Poll::Ready(next.transpose().map(|next| {
            let (message, rest) = next?;
            *self = rest.into();
            Ok(Frame::data(message))
        }))
    }

    fn is_end_stream(&self) -> bool {
        matches!(&self.0, Source::Plain(body) if body.is_end_stream())
    }
}

impl Messages {
    /// The next message with its prefix, unpacked.
    async fn next(&mut self) -> Result<Option<Bytes>, Status> {
        loop {
            match length(&self.arrived) {
                Some(bytes) if bytes > self.bytes_max => return Err(too_long()),
                Some(bytes) if PREFIX_BYTES + bytes <= self.arrived.len() => {
                    let message = self.arrived.split_to(PREFIX_BYTES + bytes).freeze();
                    // tonic refuses flags other than 0.
                    return if message[0] == 1 { self.unpack(message).await } else { Ok(message) }
                        .map(Some);
                }
                Some(_) | None => {}
            }
            match self.body.frame().await.transpose()? {
                Some(frame) => self.arrived.put(frame.into_data().unwrap_or_default()),
                None if self.arrived.is_empty() => return Ok(None),
                None => return Err(ended_early()),
            }
        }
    }

    /// From here on the request is charged for the plain message instead of the compressed one.
    async fn unpack(&mut self, message: Bytes) -> Result<Bytes, Status> {
        let damaged = |error: io::Error| {
            Status::invalid_argument(format!(
                "the request's message cannot be decompressed: {error}"
            ))
        };
        let packed = &message[PREFIX_BYTES..];
        let mut reader: Box<dyn Read + Send> = match self.encoding {
            Encoding::Gzip => Box::new(flate2::bufread::MultiGzDecoder::new(packed)),
            Encoding::Zstd => {
                let mut decoder = zstd::Decoder::with_buffer(packed).map_err(damaged)?;
                decoder.window_log_max(WINDOW_LOG_MAX).map_err(damaged)?;
                Box::new(decoder)
            }
        };
        let mut plain = vec![0; PREFIX_BYTES];
        loop {
            let step =
                (&mut reader).take(STEP_BYTES as u64).read_to_end(&mut plain).map_err(damaged)?;
            if plain.len() - PREFIX_BYTES > self.bytes_max {
                return Err(too_long());
            }
            self.body.charge(step)?;
            if step < STEP_BYTES {
                self.body.refund(packed.len());
                return Ok(framed(0, plain));
            }
            tokio::task::yield_now().await;
        }
    }
}

/// The gate words this code, as it does when tonic finds a message too long.
fn too_long() -> Status {
    Status::out_of_range("the message is too long")
}

/// Fills in the prefix, for which the bytes have room.
fn framed(flag: u8, mut bytes: Vec<u8>) -> Bytes {
    let length = u32::try_from(bytes.len() - PREFIX_BYTES).expect("a message is far below 4 GiB");
    let mut prefix = &mut bytes[..PREFIX_BYTES];
    prefix.put_u8(flag);
    prefix.put_u32(length);
    bytes.into()
}

impl Body for Packing {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        loop {
            if let Some(work) = &mut self.work {
                let message = ready!(work.as_mut().poll(cx));
                self.work = None;
                let failed = |error| Status::internal(format!("zstd has failed: {error}"));
                return Poll::Ready(Some(message.map(Frame::data).map_err(failed)));
            }
            if self.rest.is_empty() {
                match ready!(Pin::new(&mut self.body).poll_frame(cx)) {
                    Some(Ok(frame))
                        if frame.data_ref().is_some_and(|of| of.len() >= COMPRESSED_BYTES_MIN) =>
                    {
                        self.rest = frame.into_data().unwrap_or_default();
                    }
                    other => return Poll::Ready(other),
                }
            }
            let bytes = length(&self.rest).expect("tonic's frames hold whole messages");
            let message = self.rest.split_to(PREFIX_BYTES + bytes);
            if !has_texts(&message[PREFIX_BYTES..]) {
                return Poll::Ready(Some(Ok(Frame::data(message))));
            }
            self.work = Some(Box::pin(pack(message)));
        }
    }

    fn is_end_stream(&self) -> bool {
        self.work.is_none() && self.rest.is_empty() && self.body.is_end_stream()
    }
}

/// Says whether a message is long enough, and at least a quarter of it looks like text. Columns lie
/// one behind the other, so evenly spaced pieces meet each by its share.
fn has_texts(message: &[u8]) -> bool {
    let is_text = |piece: &&[u8]| {
        let letters = piece[..SAMPLE_BYTES].utf8_chunks().flat_map(|chunk| chunk.valid().bytes());
        // A line feed is also the tag of a list's first field.
        let letters = letters.filter(|byte| !byte.is_ascii_control() || *byte == b'\n');
        letters.count() + OTHER_BYTES_MAX >= SAMPLE_BYTES
    };
    message.len() >= COMPRESSED_BYTES_MIN
        && message.chunks_exact(message.len() / SAMPLES).filter(is_text).count() >= SAMPLES / 4
}

/// Compresses a message with its prefix, unless that makes it no shorter.
async fn pack(message: Bytes) -> io::Result<Bytes> {
    let plain = &message[PREFIX_BYTES..];
    let mut encoder = zstd::Encoder::new(vec![0; PREFIX_BYTES], LEVEL)?;
    // A short message then gets small tables.
    encoder.set_pledged_src_size(Some(plain.len() as u64))?;
    for (at, step) in plain.chunks(STEP_BYTES).enumerate() {
        if at > 0 {
            tokio::task::yield_now().await;
        }
        encoder.write_all(step)?;
    }
    let packed = encoder.finish()?;
    Ok(if packed.len() < message.len() { framed(1, packed) } else { message })
}
