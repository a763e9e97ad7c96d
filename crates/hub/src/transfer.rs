//! Downloads a blob. It goes on where an earlier try, or an earlier process, has stopped.

#![expect(clippy::disallowed_methods, reason = "the cache is no data directory")]

use crate::cache::{Cache, has_hash, make_parent};
use crate::error::HubError;
use crate::remote::{Head, Place, Remote, cause};
use reqwest::StatusCode;
use std::fs::{self, File, TryLockError};
use std::io::{self, Write as _};
use std::path::Path;
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// A download is given up after so many tries in a row that got no further.
const FRUITLESS_MAX: u32 = 4;

/// Between two tries, two looks at a lock, and two lines of progress.
const PAUSE: Duration = Duration::from_secs(1);

/// One file on its way.
pub(crate) struct Transfer<'a> {
    pub(crate) remote: &'a Remote,
    pub(crate) place: Place<'a>,
    pub(crate) head: &'a Head,
}

impl Transfer<'_> {
    /// Makes sure that the cache has the blob. A damaged one is replaced.
    pub(crate) async fn run(&self, cache: &Cache) -> Result<(), HubError> {
        let blob = cache.blob(&self.head.hash);
        let lock = cache.lock_file(&self.head.hash)?;
        self.wait_for(&lock).await.map_err(HubError::at(&blob))?;
        if blob.exists() && has_hash(&blob, &self.head.hash)? {
            return Ok(());
        }
        let part = blob.with_extension("incomplete");
        make_parent(&part)?;
        self.fill(&part).await?;
        if !has_hash(&part, &self.head.hash)? {
            // What an earlier process has left may be damaged.
            fs::remove_file(&part).map_err(HubError::at(&part))?;
            self.fill(&part).await?;
            if !has_hash(&part, &self.head.hash)? {
                fs::remove_file(&part).map_err(HubError::at(&part))?;
                let cause = "its download has twice had another hash than the hub names";
                return Err(self.place.unreached(cause.to_owned()));
            }
        }
        fs::rename(&part, &blob).map_err(HubError::at(&blob))
    }

    async fn wait_for(&self, lock: &File) -> io::Result<()> {
        let mut is_said = false;
        loop {
            match lock.try_lock() {
                Ok(()) => return Ok(()),
                Err(TryLockError::Error(error)) => return Err(error),
                Err(TryLockError::WouldBlock) if is_said => {}
                Err(TryLockError::WouldBlock) => {
                    tracing::info!("waiting for another program that downloads {}", self.place);
                    is_said = true;
                }
            }
            sleep(PAUSE).await;
        }
    }

    async fn fill(&self, part: &Path) -> Result<(), HubError> {
        let at_part = HubError::at(part);
        let file = File::options().append(true).create(true).open(part).map_err(&at_part)?;
        let length = || file.metadata().map(|of| of.len()).map_err(&at_part);
        let mut furthest = length()?;
        let mut fruitless = 0;
        while length()? < self.head.bytes {
            let failure = match self.append(&file, part, length()?).await {
                Ok(()) if length()? >= self.head.bytes => break,
                Ok(()) => self.place.unreached("its download ends too early".to_owned()),
                Err(failure @ HubError::Unreached { .. }) => failure,
                Err(other) => return Err(other),
            };
            fruitless = if length()? > furthest { 0 } else { fruitless + 1 };
            furthest = furthest.max(length()?);
            if fruitless == FRUITLESS_MAX {
                return Err(failure);
            }
            tracing::warn!("{failure}; trying again");
            sleep(PAUSE).await;
        }
        file.sync_all().map_err(&at_part)
    }

    async fn append(&self, mut file: &File, part: &Path, mut done: u64) -> Result<(), HubError> {
        let mut response = self.remote.get(self.place, done).await?;
        if response.status() != StatusCode::PARTIAL_CONTENT {
            file.set_len(0).map_err(HubError::at(part))?;
            done = 0;
        }
        let broken =
            |error| self.place.unreached(format!("its download broke off: {}", cause(error)));
        self.show(done);
        let mut shown = Instant::now();
        while done <= self.head.bytes
            && let Some(chunk) = response.chunk().await.map_err(broken)?
        {
            file.write_all(&chunk).map_err(HubError::at(part))?;
            done += chunk.len() as u64;
            if shown.elapsed() >= PAUSE || done == self.head.bytes {
                self.show(done);
                shown = Instant::now();
            }
        }
        Ok(())
    }

    /// Python's `vicinal.local` reads these lines.
    fn show(&self, done: u64) {
        const MB: u64 = 1_000_000;
        if self.head.bytes >= MB {
            let total = self.head.bytes / MB;
            tracing::info!("downloading {}: {} of {total} MB", self.place, done / MB);
        }
    }
}
