//! A connection that must begin to speak HTTP/2 in time, and that can be held back.

use crate::rest::RestDoor;
use std::io::{self, IoSlice};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Duration;
use tokio::io::{AsyncBufReadExt as _, AsyncRead, AsyncWrite, ReadBuf};
use tokio::time::Sleep;
use vicinal_transport::{Remote, Stream};

/// Bytes of HTTP/2's connection preface and the header of the frame behind it.
const HANDSHAKE_BYTES: usize = 24 + 9;

/// A stream that fails if the handshake takes too long. Afterwards, keep-alive pings detect dead
/// peers.
pub(super) struct Connection {
    stream: Stream,
    handshake: Option<Handshake>,
    remote: Arc<Remote>,
    /// Nothing is read until it ends. Answers are sent meanwhile.
    pause: Option<Pin<Box<Sleep>>>,
    /// Whether the last read found nothing. Only then does a pause begin, so no byte waits for two.
    is_drained: bool,
}

struct Handshake {
    bytes_left: usize,
    deadline: Pin<Box<Sleep>>,
}

/// Whether a client has chosen HTTP/1 in its TLS, or has chosen nothing and begins a request of Milvus' REST API.
/// Other requests get no HTTP/1, by which our clients know that they have the wrong port.
pub(super) async fn speaks_http1(stream: &mut Stream, timeout: Duration) -> io::Result<bool> {
    let mut peeked = [0; 16];
    let start = match stream {
        Stream::Right(tls) => match tls.get_ref().1.alpn_protocol().map(|name| name == b"http/1.1")
        {
            Some(is_chosen) => return Ok(is_chosen),
            None => tokio::time::timeout(timeout, tls.fill_buf()).await??,
        },
        Stream::Left(plain) => {
            let len = tokio::time::timeout(timeout, plain.peek(&mut peeked)).await??;
            &peeked[..len]
        }
    };
    Ok(String::from_utf8_lossy(start).split(' ').nth(1).is_some_and(RestDoor::serves))
}

impl Connection {
    /// A new connection.
    pub(super) fn new(stream: Stream, remote: Arc<Remote>, timeout: Duration) -> Self {
        let deadline = Box::pin(tokio::time::sleep(timeout));
        let handshake = Some(Handshake { bytes_left: HANDSHAKE_BYTES, deadline });
        Self { stream, handshake, remote, pause: None, is_drained: false }
    }

    fn poll_pause(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        if self.is_drained
            && let Some(time) = self.remote.hold.take()
        {
            self.pause.get_or_insert_with(|| Box::pin(tokio::time::sleep(time)));
        }
        if let Some(pause) = &mut self.pause {
            ready!(pause.as_mut().poll(cx));
            self.pause = None;
        }
        Poll::Ready(())
    }
}

impl AsyncRead for Connection {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        ready!(self.poll_pause(cx));
        let before = buf.filled().len();
        let polled = Pin::new(&mut self.stream).poll_read(cx, buf);
        self.is_drained = polled.is_pending();
        let Some(handshake) = &mut self.handshake else {
            return polled;
        };
        let read = buf.filled().len() - before;
        handshake.bytes_left = handshake.bytes_left.saturating_sub(read);
        if handshake.bytes_left == 0 {
            self.handshake = None;
            return polled;
        }
        match (polled, handshake.deadline.as_mut().poll(cx)) {
            (Poll::Ready(outcome), _) => Poll::Ready(outcome),
            (Poll::Pending, Poll::Pending) => Poll::Pending,
            (Poll::Pending, Poll::Ready(())) => Poll::Ready(Err(io::Error::new(
                io::ErrorKind::TimedOut,
                "the HTTP/2 handshake took longer than server.handshake_timeout_ms",
            ))),
        }
    }
}

impl AsyncWrite for Connection {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(cx, buf)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bufs: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write_vectored(cx, bufs)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }
}
