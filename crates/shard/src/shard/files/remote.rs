//! Pins a shard on another node and fetches its files, for a snapshot.

use super::lending::{LEASE, Lease};
use crate::background::Background;
use crate::shard::{Reply, Request};
use crate::transfers::{self, Ask, Fetch, FileInfo, FileRequest};
use bytes::Bytes;
use std::path::PathBuf;
use std::sync::Arc;
use vicinal_storage::Disk;
use vicinal_types::{Cancel, Clock, Error};

/// A replica on another node.
#[derive(Clone)]
pub struct RemoteShard {
    /// Sends a request to its [`Shard::answer`](crate::Shard::answer), and never waits.
    pub ask: Arc<dyn Fn(Bytes, Reply<Bytes>) + Send + Sync>,
    /// This node's workers.
    pub background: Arc<Background>,
    /// This node's file system.
    pub disk: Arc<dyn Disk>,
    /// The source of time.
    pub clock: Arc<dyn Clock>,
}

/// The files of a [`RemoteShard`] at one moment. The other node keeps them while this lives.
pub struct RemotePin {
    shard: RemoteShard,
    lease: Lease,
}

impl RemoteShard {
    /// Pins the files if they hold the log up to `index_min`. Otherwise the replica begins to seal
    /// its rows, and the answer is `None`: ask again.
    pub fn pin(&self, index_min: u64, done: Reply<Option<Arc<RemotePin>>>) {
        let shard = self.clone();
        let answered = move |answer: Result<Bytes, Error>| {
            let lease = answer.and_then(|answer| transfers::decode("a shard's pin", &answer));
            done(lease.map(|lease: Option<Lease>| lease.map(|lease| shard.hold(lease))));
        };
        self.files()(FileRequest::Pin { index_min }, Box::new(answered));
    }

    fn hold(self, lease: Lease) -> Arc<RemotePin> {
        let (background, mut renewed) = (Arc::clone(&self.background), self.clock.now());
        let pin = Arc::new(RemotePin { shard: self, lease });
        let held = Arc::downgrade(&pin);
        background.transfers().at_ticks(move || {
            let Some(pin) = held.upgrade() else { return false };
            let now = pin.shard.clock.now();
            // Several renewals in a row may be lost.
            if now.saturating_duration_since(renewed) >= LEASE / 6 {
                renewed = now;
                pin.shard.files()(FileRequest::Renew { lease: pin.lease.number }, Box::new(drop));
            }
            true
        });
        pin
    }

    fn files(&self) -> Ask {
        let ask = Arc::clone(&self.ask);
        Arc::new(move |request, done| ask(Request::Files(request).encode(), done))
    }
}

impl RemotePin {
    /// The manifest that names the files.
    pub fn state(&self) -> &serde_json::Value {
        &self.lease.shard.manifest
    }

    /// Rows in the files that are not deleted.
    pub fn rows(&self) -> u64 {
        self.lease.rows
    }

    /// The files.
    pub fn files(&self) -> &[FileInfo] {
        &self.lease.shard.files
    }

    /// Fetches one of the files into a folder, and checks it. After a failure, another call with
    /// that folder goes on where this one ended.
    pub fn fetch(&self, file: &FileInfo, dir: PathBuf, cancel: &Cancel, done: Reply<()>) {
        let RemoteShard { background, disk, clock, .. } = self.shard.clone();
        let (file, ask, cancel) = (file.clone(), self.shard.files(), cancel.clone());
        let done = transfers::Reply::new(done);
        background.transfers().fetch(Fetch { file, ask, disk, dir, clock, cancel, done });
    }
}

impl Drop for RemotePin {
    fn drop(&mut self) {
        // If this is lost, the lease ends by itself.
        self.shard.files()(FileRequest::Release { lease: self.lease.number }, Box::new(drop));
    }
}
