//! Messages of Postgres on a stream: a tag, a length that counts itself, and a body.

use super::Frame;
use crate::error::{Error, Result};
use bytes::{Buf as _, BytesMut};
use std::pin::Pin;
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};
use tokio_postgres::error::SqlState;

const HEADER_BYTES: usize = 5;
const READ_BYTES: usize = 64 << 10;

/// Either kind of socket, with TLS or without.
pub(super) struct Stream {
    pub(super) reader: Pin<Box<dyn AsyncRead + Send + Sync>>,
    pub(super) writer: Pin<Box<dyn AsyncWrite + Send + Sync>>,
}

/// A connection whose messages the caller writes and reads.
pub(in crate::postgres) struct Link {
    pub(super) stream: Stream,
    pub(super) unread: BytesMut,
    /// It is small until the other side has proved to be Postgres.
    pub(super) frame_bytes_max: usize,
    /// Present under TLS.
    pub(super) channel: Option<Channel>,
}

/// What signing in must know of TLS.
pub(super) struct Channel {
    /// The hash of the server's certificate, if its signature names a kind of hash.
    pub(super) binding: Option<Vec<u8>>,
    pub(super) has_sent_certificate: bool,
}

impl Stream {
    pub(super) fn new(both: impl AsyncRead + AsyncWrite + Send + Sync + 'static) -> Self {
        let (reader, writer) = tokio::io::split(both);
        Self { reader: Box::pin(reader), writer: Box::pin(writer) }
    }
}

impl Link {
    pub(super) fn new(stream: Stream) -> Self {
        Self { stream, unread: BytesMut::new(), frame_bytes_max: READ_BYTES, channel: None }
    }

    /// Writes and flushes whole messages. It must not be cancelled.
    pub(in crate::postgres) async fn send(&mut self, bytes: &[u8]) -> Result<()> {
        self.stream.writer.write_all(bytes).await.map_err(broken)?;
        self.stream.writer.flush().await.map_err(broken)
    }

    /// The next message that is neither a notice nor a setting. Cancelling it loses nothing.
    pub(in crate::postgres) async fn next(&mut self) -> Result<Frame> {
        let frame = self.next_or_refusal().await?;
        if frame.tag == b'E' { Err(refusal(&frame.body)) } else { Ok(frame) }
    }

    pub(super) async fn next_or_refusal(&mut self) -> Result<Frame> {
        loop {
            while let Some(frame) = self.take()? {
                if !b"NS".contains(&frame.tag) {
                    return Ok(frame);
                }
            }
            // Frames share the buffer, so a new one for each read would be kept by each small frame.
            if self.unread.capacity() == self.unread.len() {
                self.unread.reserve(READ_BYTES);
            }
            if self.stream.reader.read_buf(&mut self.unread).await.map_err(broken)? == 0 {
                return Err(Error::passing("Postgres: connection closed"));
            }
        }
    }

    fn take(&mut self) -> Result<Option<Frame>> {
        let Some(mut header) = self.unread.get(..HEADER_BYTES) else { return Ok(None) };
        let tag = header.get_u8();
        let frame_bytes = 1 + header.get_u32() as usize;
        if !(HEADER_BYTES..=self.frame_bytes_max).contains(&frame_bytes) {
            return Err(strange(tag));
        }
        Ok((self.unread.len() >= frame_bytes).then(|| Frame {
            tag,
            body: self.unread.split_to(frame_bytes).freeze().slice(HEADER_BYTES..),
        }))
    }
}

/// Reads the body of an `ErrorResponse`.
pub(super) fn refusal(body: &[u8]) -> Error {
    let body = String::from_utf8_lossy(body);
    let field = |kind| body.split('\0').find_map(|field| field.strip_prefix(kind));
    let state = SqlState::from_code(field('C').unwrap_or_default());
    Error::of_postgres(&state, field('M').unwrap_or_default(), field('H'))
}

/// A certificate that is refused counts as invalid data.
pub(super) fn broken(error: std::io::Error) -> Error {
    let is_passing = error.kind() != std::io::ErrorKind::InvalidData;
    Error {
        is_passing,
        ..Error::new(format!("Postgres: error communicating with the server: {error}"))
    }
}

/// An answer outside the protocol. A server that cannot fork sends a bare `E` and a text.
pub(super) fn strange(tag: u8) -> Error {
    if tag == b'E' {
        return Error::passing("Postgres cannot begin a session; its log says why");
    }
    Error::new("the server does not answer as Postgres does; check the host and the port")
}
