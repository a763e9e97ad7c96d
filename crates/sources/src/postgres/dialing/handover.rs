//! Gives `tokio-postgres` a stream that is signed in already.
//!
//! The library insists on signing in. So its first message is dropped, and it is greeted as by a
//! server that trusts it.

use super::link::{Link, Stream};
use crate::error::Result;
use bytes::Bytes;
use std::io;
use std::pin::Pin;
use std::task::{Context, Poll};
use tokio::io::{AsyncRead, AsyncWrite, BufReader, ReadBuf};
use tokio_postgres::config::SslMode;
use tokio_postgres::tls::NoTlsStream;
use tokio_postgres::{Client, Config, Connection, NoTls};

/// `AuthenticationOk` and `ReadyForQuery`.
const GREETING: &[u8] = b"R\0\0\0\x08\0\0\0\0Z\0\0\0\x05I";

/// The library itself reads 8 KiB at a time.
const READ_BYTES: usize = 128 << 10;

pub(super) struct SignedIn {
    stream: Stream,
    unread: Bytes,
    is_greeted: bool,
}

pub(super) async fn adopt(link: Link) -> Result<(Client, Connection<SignedIn, NoTlsStream>)> {
    let unread = [GREETING, &link.unread].concat().into();
    let reader = Box::pin(BufReader::with_capacity(READ_BYTES, link.stream.reader));
    let stream = SignedIn { stream: Stream { reader, ..link.stream }, unread, is_greeted: false };
    Ok(Config::new().user("unsent").ssl_mode(SslMode::Disable).connect_raw(stream, NoTls).await?)
}

impl AsyncRead for SignedIn {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        if self.unread.is_empty() {
            return self.stream.reader.as_mut().poll_read(context, buffer);
        }
        self.is_greeted = true;
        let count = self.unread.len().min(buffer.remaining());
        buffer.put_slice(&self.unread.split_to(count));
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for SignedIn {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        if !self.is_greeted {
            return Poll::Ready(Ok(bytes.len()));
        }
        self.stream.writer.as_mut().poll_write(context, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.stream.writer.as_mut().poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.stream.writer.as_mut().poll_shutdown(context)
    }
}
