//! Gathers what a connection writes in one turn of its task, and sends it with one system call.
//!
//! h2 flushes after every message of more than 256 bytes. The trailers of an answer would take a
//! second call and wake the client twice, and answers that are ready together would leave one by one.

use parking_lot::Mutex;
use std::future::poll_fn;
use std::io::{self, IoSlice};
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use vicinal_transport::Connections;

/// Copying more would cost as much as another system call.
const HELD_BYTES_MAX: usize = 32 * 1024;

/// An idle connection keeps no larger buffer.
const KEPT_BYTES_MAX: usize = 2 * 1024;

/// A stream whose small writes wait for the end of a turn of [`drive`](Self::drive). Only that
/// future may use it.
pub(super) struct Corked<S>(Arc<Mutex<State<S>>>);

struct State<S> {
    stream: S,
    held: Vec<u8>,
    /// Whether anything was written since the last flush.
    is_unflushed: bool,
    connections: Arc<Connections>,
}

impl<S: AsyncWrite + Unpin> Corked<S> {
    /// The stream twice: for the protocol, and to drive it.
    pub(super) fn new(stream: S, connections: Arc<Connections>) -> (Self, Self) {
        let state = Arc::new(Mutex::new(State {
            stream,
            held: Vec::new(),
            is_unflushed: false,
            connections,
        }));
        (Self(Arc::clone(&state)), Self(state))
    }

    /// Runs the future that writes to the stream, and flushes after each of its turns.
    pub(super) async fn drive<T>(&self, work: impl Future<Output = T>) -> io::Result<T> {
        let mut work = pin!(work);
        poll_fn(|cx| match (work.as_mut().poll(cx), self.0.lock().poll_flush(cx)) {
            (Poll::Ready(outcome), _) => Poll::Ready(Ok(outcome)),
            (Poll::Pending, Poll::Ready(Err(error))) => Poll::Ready(Err(error)),
            (Poll::Pending, Poll::Ready(Ok(())) | Poll::Pending) => Poll::Pending,
        })
        .await
    }
}

impl<S: AsyncWrite + Unpin> State<S> {
    fn poll_send(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        while !self.held.is_empty() {
            match ready!(Pin::new(&mut self.stream).poll_write(cx, &self.held))? {
                0 => return Poll::Ready(Err(io::ErrorKind::WriteZero.into())),
                sent => self.connections.count_sent(self.held.drain(..sent).len()),
            }
        }
        self.held.shrink_to(KEPT_BYTES_MAX);
        Poll::Ready(Ok(()))
    }

    fn poll_flush(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        if self.is_unflushed {
            ready!(self.poll_send(cx))?;
            ready!(Pin::new(&mut self.stream).poll_flush(cx))?;
            self.is_unflushed = false;
        }
        Poll::Ready(Ok(()))
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for Corked<S> {
    fn poll_read(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let (mut state, before) = (self.0.lock(), buf.filled().len());
        ready!(Pin::new(&mut state.stream).poll_read(cx, buf))?;
        state.connections.count_received(buf.filled().len() - before);
        Poll::Ready(Ok(()))
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for Corked<S> {
    fn poll_write(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &[u8],
    ) -> Poll<io::Result<usize>> {
        self.poll_write_vectored(cx, &[IoSlice::new(buf)])
    }

    fn poll_write_vectored(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bufs: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let (mut state, bytes) = (self.0.lock(), bufs.iter().map(|buf| buf.len()).sum::<usize>());
        state.is_unflushed = true;
        if state.held.len() + bytes > HELD_BYTES_MAX {
            ready!(state.poll_send(cx))?;
        }
        if bytes > HELD_BYTES_MAX {
            let sent = ready!(Pin::new(&mut state.stream).poll_write_vectored(cx, bufs))?;
            state.connections.count_sent(sent);
            return Poll::Ready(Ok(sent));
        }
        state.held.reserve(bytes);
        bufs.iter().for_each(|buf| state.held.extend_from_slice(buf));
        Poll::Ready(Ok(bytes))
    }

    fn is_write_vectored(&self) -> bool {
        true
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let mut state = self.0.lock();
        ready!(state.poll_flush(cx))?;
        Pin::new(&mut state.stream).poll_shutdown(cx)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, duplex};

    #[tokio::test]
    async fn the_writes_of_one_turn_leave_together() {
        let (near, mut far) = duplex(1_024);
        let (mut stream, driver) = Corked::new(near, Arc::new(Connections::new(1)));
        let talk = async {
            stream.write_all(b"message").await?;
            stream.flush().await?;
            assert_eq!(driver.0.lock().held, b"message");
            stream.write_all(b", trailers").await?;
            let mut came = [0; 64];
            let count = far.read(&mut came).await?;
            io::Result::Ok(came[..count].to_vec())
        };
        assert_eq!(driver.drive(talk).await.flatten().expect("a pipe"), b"message, trailers");
    }

    #[tokio::test]
    async fn a_slow_reader_gets_small_and_large_writes_in_order() {
        let (near, mut far) = duplex(100);
        let (mut stream, driver) = Corked::new(near, Arc::new(Connections::new(1)));
        let parts =
            Vec::from_iter((0..).zip([5, 30_000, 9_000, 70_000, 1]).map(|(at, len)| vec![at; len]));
        let write = driver.drive(async {
            for part in &parts {
                stream.write_all(part).await?;
            }
            stream.shutdown().await
        });
        let mut came = Vec::new();
        let (written, read) = tokio::join!(write, far.read_to_end(&mut came));
        written.flatten().and(read).expect("a pipe");
        assert_eq!(came, parts.concat());
    }
}
