//! Gives a shard's files to other nodes, and keeps them while they are fetched.

use super::Files;
use super::pins::PinnedShard;
use crate::transfers::{CHUNK_BYTES, FileInfo, FileRequest, encode, encode_chunk, unusable};
use bytes::Bytes;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};
use vicinal_storage::SectionFile;
use vicinal_types::{Error, ErrorKind, Result};

/// A lease ends when it was not renewed for so long, because its holder has gone.
pub(super) const LEASE: Duration = Duration::from_secs(60);

/// Leases on one shard. A node takes one snapshot at a time, and a cluster has at most 64 nodes.
const LEASES_MAX: usize = 128;

/// The pinned files that other nodes may ask for.
#[derive(Default)]
pub(super) struct Lent {
    /// The pins of seeds and of leases.
    pins: Vec<Weak<PinnedShard>>,
    /// The pin of each lease, and when it ends.
    leases: BTreeMap<u64, (Arc<PinnedShard>, Instant)>,
}

/// A pinned shard, as another node needs to know it.
#[derive(Serialize, Deserialize)]
pub(crate) struct Described {
    pub(crate) manifest: serde_json::Value,
    pub(crate) files: Vec<FileInfo>,
    /// They stand apart, because earlier releases refuse a list with files that they do not know.
    #[serde(default)]
    pub(crate) past_files: Vec<FileInfo>,
}

/// The answer to [`FileRequest::Pin`], once the files are pinned.
#[derive(Serialize, Deserialize)]
pub(super) struct Lease {
    pub(super) number: u64,
    pub(super) rows: u64,
    pub(super) shard: Described,
}

impl Files {
    /// Lets other nodes fetch pinned files for as long as the pin lives.
    pub(crate) fn offer_files(&self, pinned: &Arc<PinnedShard>) -> Described {
        self.lent.lock().pins.push(Arc::downgrade(pinned));
        let [files, past_files] = [&pinned.files, &pinned.past_files]
            .map(|files| files.iter().map(|(name, file)| FileInfo::of(name, file)).collect());
        Described { manifest: pinned.state.clone(), files, past_files }
    }

    /// Answers a request for files. `pin_from` pins them if they hold the log up to an index.
    pub(crate) fn lend(
        &self,
        request: FileRequest,
        pin_from: impl FnOnce(u64) -> Result<Option<PinnedShard>>,
    ) -> Result<Bytes> {
        match request {
            FileRequest::Chunk { name, offset, bytes } => return self.chunk(&name, offset, bytes),
            FileRequest::Pin { index_min } => {
                return Ok(encode(&self.lease(pin_from(index_min)?)?));
            }
            FileRequest::Check { name } => self.check_file(&name)?,
            FileRequest::Renew { lease } => {
                if let Some((_, end)) = self.lent.lock().leases.get_mut(&lease) {
                    *end = self.base.clock.now() + LEASE;
                }
            }
            FileRequest::Release { lease } => drop(self.lent.lock().leases.remove(&lease)),
        }
        Ok(Bytes::new())
    }

    /// Ends the leases that were not renewed.
    pub(crate) fn tend_leases(&self) {
        let (now, mut lent) = (self.base.clock.now(), self.lent.lock());
        lent.leases.retain(|_, (_, end)| *end > now);
        lent.pins.retain(|pin| pin.strong_count() > 0);
    }

    fn lease(&self, pinned: Option<PinnedShard>) -> Result<Option<Lease>> {
        let Some(pinned) = pinned.map(Arc::new) else { return Ok(None) };
        let (shard, rows) = (self.offer_files(&pinned), pinned.rows);
        let mut lent = self.lent.lock();
        if lent.leases.len() >= LEASES_MAX {
            return Err(Error::exhausted(format!(
                "{LEASES_MAX} snapshots hold shard {}, which is the limit; retry in a minute",
                self.base.group
            )));
        }
        // The time keeps a number from coming back after a restart.
        let last = lent.leases.last_key_value().map_or(0, |(number, _)| *number);
        let number = self.base.clock.unix_micros().max(last + 1);
        lent.leases.insert(number, (pinned, self.base.clock.now() + LEASE));
        Ok(Some(Lease { number, rows, shard }))
    }

    fn chunk(&self, name: &str, offset: u64, bytes: u64) -> Result<Bytes> {
        let range =
            || Some(usize::try_from(offset).ok()?..offset.checked_add(bytes)?.try_into().ok()?);
        let range = range().filter(|_| bytes <= CHUNK_BYTES).ok_or_else(|| {
            Error::invalid(format!("a chunk of {bytes} bytes at {offset} is beyond the limits"))
        })?;
        let pins: Vec<_> = self.lent.lock().pins.iter().filter_map(Weak::upgrade).collect();
        let mut pinned = pins.iter().flat_map(|pin| pin.files.iter().chain(&pin.past_files));
        if let Some((_, file)) = pinned.find(|(known, _)| known == name) {
            return Ok(encode_chunk(offset, file.part(range)?));
        }
        self.named_file(name)?;
        let (path, mut data) = (self.dir.join(name), vec![0; range.len()]);
        let read = self.disk.open(&path).and_then(|file| file.read_at(offset, &mut data));
        read.map_err(|error| unusable(&path, error))?;
        Ok(encode_chunk(offset, &data))
    }

    /// Gives this replica up if a file of its rows is damaged. A damaged index is left to the repair,
    /// as are the other shards that share the file.
    fn check_file(&self, name: &str) -> Result<()> {
        let file = SectionFile::open(&*self.disk, &self.dir.join(name), self.named_file(name)?);
        let checked = file.and_then(|file| file.verify_all()).map_err(Error::from);
        if let Err(error) = &checked
            && error.kind() == ErrorKind::Corrupt
        {
            tracing::error!(group = %self.base.group, "another node found a damaged file here: {error}");
            self.suspect(name, error);
            if !super::manifest::is_index(name) {
                self.base.give_up_if_replaceable(&error.to_string());
            }
        }
        checked
    }

    /// The number of a file that the manifest names. No other name becomes a path.
    fn named_file(&self, name: &str) -> Result<u64> {
        let files = self.manifest.lock().body.files();
        let number = files.into_iter().find(|(known, _)| known == name).map(|(_, number)| number);
        let group = self.base.group;
        number.ok_or_else(|| Error::not_found(format!("shard {group} no longer has file {name:?}")))
    }
}

#[cfg(test)]
mod tests;
