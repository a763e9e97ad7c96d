//! The settings of a client's connections.

use super::ClientBuilder;
use std::time::Duration;

impl ClientBuilder {
    /// Sets the number of connections to each address. Calls take them in turn. Default: 1.
    ///
    /// One connection carries many calls at once, but only one thread reads it on each side.
    #[must_use]
    pub fn connections(mut self, count: usize) -> Self {
        self.link.connections = count;
        self
    }

    /// Sets the silence after which a connection sends a ping; none: never. Default: 20 s. A
    /// connection whose ping has no answer after 20 s is closed, and made again by the next call.
    #[must_use]
    pub fn keep_alive(mut self, pause: Option<Duration>) -> Self {
        self.link.ping_pause = pause;
        self
    }

    /// Sets whether small searches, gets and writes share one gRPC stream. Default: true. Turn it off
    /// behind a proxy that balances or checks each request.
    #[must_use]
    pub fn multiplex(mut self, is_on: bool) -> Self {
        self.link.multiplexes = is_on;
        self
    }

    /// Compresses requests from 1 KiB on by zstd if they shrink, and lets the server compress its
    /// answers. It pays for texts on a slow network.
    #[must_use]
    pub fn compress(mut self) -> Self {
        self.link.compresses = true;
        self
    }
}
