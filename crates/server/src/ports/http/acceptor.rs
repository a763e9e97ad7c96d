//! The thread that accepts the connections of the HTTP port, and answers health checks.
//!
//! With thousands of busy connections, a task waits for a second at each of its steps. A supervisor would
//! take that for a dead server, and restart it in the middle of a load. So a connection that begins with a
//! health check is answered here, and closed. All others go on to the threads that read requests.

use super::HttpPort;
use super::connection::Seat;
use crate::ports::ACCEPT_PAUSE;
use std::io;
use std::sync::Arc;
use std::thread::JoinHandle;
use std::time::Duration;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{mpsc, watch};
use tokio::time::{Instant, timeout};
use vicinal_transport::Handshakes;

/// How health checks begin, if they have no TLS.
const CHECKS: [&[u8]; 3] = [b"GET /healthz ", b"GET /readyz ", b"GET /readyz?"];

/// A connection that says nothing for so long is passed on.
const FIRST_BYTES_WAIT: Duration = Duration::from_secs(1);

/// How often the other threads show that they run.
const BEAT: Duration = Duration::from_secs(2);

/// If they have not for so long, they hang. Health checks are then left to them, and fail.
const SILENCE_MAX: Duration = Duration::from_secs(15);

/// The thread. It has closed the port when this is dropped.
pub(super) struct Acceptor {
    /// Each has a seat, which bounds their number.
    arrivals: mpsc::UnboundedReceiver<Arrival>,
    beat: watch::Sender<Instant>,
    thread: Option<JoinHandle<()>>,
}

/// A connection that is passed on.
pub(super) struct Arrival {
    pub(super) stream: std::net::TcpStream,
    pub(super) seat: Seat,
}

struct Accepting {
    port: Arc<HttpPort>,
    handshakes: Handshakes,
    arrivals: mpsc::UnboundedSender<Arrival>,
    beat: watch::Receiver<Instant>,
}

impl Acceptor {
    pub(super) fn start(
        port: Arc<HttpPort>,
        listener: TcpListener,
        handshakes: Handshakes,
    ) -> io::Result<Self> {
        let (sender, arrivals) = mpsc::unbounded_channel();
        let beat = watch::Sender::new(Instant::now());
        let accepting =
            Arc::new(Accepting { port, handshakes, arrivals: sender, beat: beat.subscribe() });
        let listener = listener.into_std()?;
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        let listener = {
            let _inside = runtime.enter();
            TcpListener::from_std(listener)?
        };
        let run = move || runtime.block_on(accepting.run(listener));
        let thread = std::thread::Builder::new().name("health".to_owned()).spawn(run)?;
        Ok(Self { arrivals, beat, thread: Some(thread) })
    }

    /// Waits for a connection. Its caller thereby shows that it runs.
    pub(super) async fn next(&mut self) -> Arrival {
        loop {
            self.beat.send_replace(Instant::now());
            if let Ok(arrival) = timeout(BEAT, self.arrivals.recv()).await {
                return arrival.expect("the thread runs until this is dropped");
            }
        }
    }
}

impl Drop for Acceptor {
    fn drop(&mut self) {
        self.arrivals.close();
        if self.thread.take().is_some_and(|thread| thread.join().is_err()) {
            tracing::error!("the HTTP port ended in a bug");
        }
    }
}

impl Accepting {
    async fn run(self: Arc<Self>, listener: TcpListener) {
        loop {
            let accepted = tokio::select! {
                accepted = listener.accept() => accepted,
                () = self.arrivals.closed() => return,
            };
            match accepted {
                Ok((stream, _)) => {
                    let Some(seat) = self.port.seat() else { continue };
                    tokio::spawn(Arc::clone(&self).sort(stream, seat));
                }
                Err(error) => {
                    tracing::warn!(%error, "cannot accept an HTTP connection");
                    tokio::time::sleep(ACCEPT_PAUSE).await;
                }
            }
        }
    }

    async fn sort(self: Arc<Self>, stream: TcpStream, seat: Seat) {
        let mut start = [0; 16];
        // Whoever serves the connection meets its silence or its error again.
        let _peeked = timeout(FIRST_BYTES_WAIT, stream.peek(&mut start)).await;
        let is_check = CHECKS.iter().any(|check| start.starts_with(check));
        let is_running = self.beat.borrow().elapsed() < SILENCE_MAX;
        let ended = if is_check && is_running {
            self.port.converse(stream, &self.handshakes, seat.for_one_request()).await
        } else {
            // Nobody receives it if the port is closing.
            stream.into_std().map(|stream| drop(self.arrivals.send(Arrival { stream, seat })))
        };
        if let Err(error) = ended {
            tracing::debug!(%error, "an HTTP connection ended early");
        }
    }
}
