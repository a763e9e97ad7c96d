//! Counts the connections of clients, over gRPC and HTTP, and their bytes.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// Counts and limits the connections of clients.
pub struct Connections {
    free: Arc<Semaphore>,
    max: usize,
    opened: AtomicU64,
    received_bytes: AtomicU64,
    sent_bytes: AtomicU64,
}

/// Their traffic since the start, before TLS.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Traffic {
    /// Connections that were opened.
    pub opened: u64,
    /// Bytes that came.
    pub received_bytes: u64,
    /// Bytes that left.
    pub sent_bytes: u64,
}

impl Connections {
    /// None yet.
    pub fn new(max: usize) -> Self {
        Self {
            free: Arc::new(Semaphore::new(max)),
            max,
            opened: AtomicU64::new(0),
            received_bytes: AtomicU64::new(0),
            sent_bytes: AtomicU64::new(0),
        }
    }

    /// Takes a place for a new connection. If there is none, it logs a warning.
    pub fn enter(&self) -> Option<OwnedSemaphorePermit> {
        self.count_opened();
        let permit = self.place();
        if permit.is_none() {
            let max = self.max;
            tracing::warn!(max, "a connection was refused: limits.max_connections are open");
        }
        permit
    }

    /// Takes a place for a connection that is not counted yet.
    pub fn place(&self) -> Option<OwnedSemaphorePermit> {
        Arc::clone(&self.free).try_acquire_owned().ok()
    }

    /// Whether less than an eighth of the places is free.
    pub fn is_crowded(&self) -> bool {
        self.free.available_permits() < self.max.div_ceil(8)
    }

    /// Counts a new connection.
    pub fn count_opened(&self) {
        self.opened.fetch_add(1, Ordering::Relaxed);
    }

    /// Counts bytes that came.
    pub fn count_received(&self, bytes: usize) {
        self.received_bytes.fetch_add(bytes as u64, Ordering::Relaxed);
    }

    /// Counts bytes that left.
    pub fn count_sent(&self, bytes: usize) {
        self.sent_bytes.fetch_add(bytes as u64, Ordering::Relaxed);
    }

    /// What was counted.
    pub fn traffic(&self) -> Traffic {
        let [opened, received_bytes, sent_bytes] =
            [&self.opened, &self.received_bytes, &self.sent_bytes]
                .map(|of| of.load(Ordering::Relaxed));
        Traffic { opened, received_bytes, sent_bytes }
    }

    /// How many are open.
    pub fn open(&self) -> usize {
        self.max.saturating_sub(self.free.available_permits())
    }
}
