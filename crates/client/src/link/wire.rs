//! The last step of a request: it takes a connection of the pool, and is compressed on request.

use bytes::{BufMut as _, Bytes};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::task::{Context, Poll};
use tonic::body::Body;
use tonic::codegen::{Service, http};
use vicinal_multiplex::{Ahead, Multiplexed, PREFIX_BYTES};

/// A shorter message fits one packet anyway.
const COMPRESSED_BYTES_MIN: usize = 1_024;

/// zstd's fastest regular level.
const LEVEL: i32 = 1;

/// Channels that take requests in turn.
#[derive(Clone)]
pub(crate) struct Wire {
    pool: Arc<Pool>,
    compresses: bool,
}

struct Pool {
    channels: Vec<Multiplexed>,
    turn: AtomicUsize,
}

impl Wire {
    /// There must be a channel.
    pub(super) fn new(channels: Vec<Multiplexed>) -> Self {
        Self { pool: Arc::new(Pool { channels, turn: AtomicUsize::new(0) }), compresses: false }
    }

    pub(super) fn compressing(self) -> Self {
        Self { compresses: true, ..self }
    }
}

impl Service<http::Request<Body>> for Wire {
    type Response = <Multiplexed as Service<http::Request<Body>>>::Response;
    type Error = <Multiplexed as Service<http::Request<Body>>>::Error;
    type Future = <Multiplexed as Service<http::Request<Body>>>::Future;

    /// A call waits for its channel itself.
    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Self::Error>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: http::Request<Body>) -> Self::Future {
        let Pool { channels, turn } = &*self.pool;
        let mut channel = channels[turn.fetch_add(1, Ordering::Relaxed) % channels.len()].clone();
        channel.call(if self.compresses { compress(request) } else { request })
    }
}

/// Compresses the message if that pays. tonic's own compression would also take the smallest messages, and
/// those that do not shrink.
fn compress(request: http::Request<Body>) -> http::Request<Body> {
    // Every request has one message, which is there from the start.
    let mut request = request.map(Ahead::new);
    if let Some(message) = request.body_mut().first()
        && let Some(short) = compressed(message)
    {
        *message = short;
        request.headers_mut().insert("grpc-encoding", http::HeaderValue::from_static("zstd"));
    }
    request.map(Body::new)
}

/// A message with its prefix, if it shrinks by an eighth.
fn compressed(framed: &[u8]) -> Option<Bytes> {
    let message = framed.get(PREFIX_BYTES..).filter(|of| of.len() >= COMPRESSED_BYTES_MIN)?;
    let mut short = vec![0; PREFIX_BYTES + message.len() / 8 * 7];
    // It fails if there is not enough room, and the message then goes as it is.
    let length = zstd::bulk::compress_to_buffer(message, &mut short[PREFIX_BYTES..], LEVEL).ok()?;
    let mut prefix = &mut short[..PREFIX_BYTES];
    prefix.put_u8(1);
    prefix.put_u32(u32::try_from(length).ok()?);
    short.truncate(PREFIX_BYTES + length);
    Some(short.into())
}
