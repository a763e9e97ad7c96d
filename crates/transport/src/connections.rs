//! Counts the open connections of the gRPC port.

use std::sync::Arc;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// Counts and limits the port's connections.
pub struct Connections {
    free: Arc<Semaphore>,
    max: usize,
}

impl Connections {
    /// None yet.
    pub fn new(max: usize) -> Self {
        Self { free: Arc::new(Semaphore::new(max)), max }
    }

    /// Takes a place for a new connection. If there is none, it logs a warning.
    pub fn enter(&self) -> Option<OwnedSemaphorePermit> {
        let permit = Arc::clone(&self.free).try_acquire_owned().ok();
        if permit.is_none() {
            let max = self.max;
            tracing::warn!(max, "a connection was refused: limits.max_connections are open");
        }
        permit
    }

    /// How many are open.
    pub fn open(&self) -> usize {
        self.max.saturating_sub(self.free.available_permits())
    }
}
