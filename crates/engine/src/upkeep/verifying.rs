//! Verifies all shards of a node at intervals, one at a time. Files that a reader has found damaged
//! are verified at once.
//!
//! A file says how far the node is, so that restarts neither put a pass off nor begin it again.

use super::Upkeep;
use crate::options::EngineOptions;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::sync::mpsc::{self, Receiver, TryRecvError};
use std::time::Duration;
use vicinal_shard::{Shard, Suspect, Verified};
use vicinal_storage::{read_file, replace_file};
use vicinal_types::{Cancel, Result};

/// The file in the data directory. If it is lost or damaged, the interval begins with the start.
const FILE: &str = "VERIFIED";

/// A node that has just started has other work.
const QUIET_START: Duration = Duration::from_mins(10);

/// The passes over a node's shards.
pub(super) struct Verifying {
    started_us: u64,
    /// None until the file is read.
    pass: Option<Pass>,
    running: Option<Receiver<Result<Verified>>>,
    /// Its sender lives while a suspect file is checked.
    repairing: Option<Receiver<()>>,
}

#[derive(Serialize, Deserialize)]
struct Pass {
    began_us: u64,
    /// The shards from this number on are still to do.
    next_shard: Option<u64>,
}

impl Verifying {
    pub(super) fn new(options: &EngineOptions) -> Self {
        Self { started_us: options.clock.unix_micros(), pass: None, running: None, repairing: None }
    }

    /// Queues the next shard, if one is due and none runs.
    pub(super) fn round(&mut self, upkeep: &Upkeep, options: &EngineOptions) {
        if upkeep.background.checks().take_news() {
            // It may hold what a damaged file has answered.
            upkeep.resources.filter_cache.clear();
        }
        self.repair(upkeep);
        let (every, now_us) = (options.verify_every, options.clock.unix_micros());
        // A time in the far future, from a clock that was wrong, must not put the next pass off.
        let since = |then_us| Duration::from_micros(now_us.abs_diff(then_us));
        if every.is_zero() || since(self.started_us) < QUIET_START.min(every) {
            return;
        }
        let pass = self.pass.get_or_insert_with(|| Pass::load(options, self.started_us));
        match self.running.as_ref().map(Receiver::try_recv) {
            Some(Err(TryRecvError::Empty)) => return,
            Some(Ok(Ok(_))) => pass.save(options),
            Some(Ok(Err(error))) => tracing::info!("a shard was not verified: {error}"),
            Some(Err(TryRecvError::Disconnected)) | None => {}
        }
        self.running = None;
        if pass.next_shard.is_none() && since(pass.began_us) >= every {
            *pass = Pass { began_us: now_us, next_shard: Some(0) };
        }
        let Some(first) = pass.next_shard else { return };
        let left = upkeep.catalogue.shards().into_iter().filter(|shard| shard.group.0 >= first);
        let Some(shard) = left.min_by_key(|shard| shard.group) else {
            pass.next_shard = None;
            return pass.save(options);
        };
        let (next, (done, running)) = (shard.group.0 + 1, mpsc::channel());
        let job = move || drop(done.send(shard.verify(&Cancel::never())));
        if upkeep.background.store_workers().submit(job).is_ok() {
            (pass.next_shard, self.running) = (Some(next), Some(running));
        }
    }

    /// Queues the check of the next suspect file, unless one runs.
    fn repair(&mut self, upkeep: &Upkeep) {
        if self.repairing.as_ref().map(Receiver::try_recv) == Some(Err(TryRecvError::Empty)) {
            return;
        }
        let checks = upkeep.background.checks();
        let Some(suspect) = checks.take_suspect() else { return };
        let shards = possible_users(upkeep, &suspect);
        let file = suspect.file.clone();
        let (running, repairing) = mpsc::channel();
        self.repairing = Some(repairing);
        let job = move || {
            for shard in shards {
                if let Err(error) = shard.verify_suspect(&file) {
                    tracing::info!(shard = %shard.group, "{file} was not verified: {error}");
                }
            }
            drop(running);
        };
        if upkeep.background.store_workers().submit(job).is_err() {
            checks.suspect(suspect);
        }
    }
}

/// The shards on this node that may have a link to a file: those of its collection's family.
fn possible_users(upkeep: &Upkeep, suspect: &Suspect) -> Vec<Arc<Shard>> {
    let names = upkeep.catalogue.names();
    let Some(reader) = names.numbered(suspect.collection) else { return Vec::new() };
    let family = reader.entry.family(reader.info.id);
    let relatives = names.all().filter(|live| live.entry.family(live.info.id) == family);
    let shards = relatives.flat_map(|live| live.shards.open());
    shards.filter(|shard| Some(shard.group) != suspect.checked).cloned().collect()
}

impl Pass {
    fn load(options: &EngineOptions, started_us: u64) -> Self {
        let bytes = read_file(&*options.disk, &options.directory.join(FILE)).unwrap_or_default();
        serde_json::from_slice(&bytes).unwrap_or_else(|_| {
            let first = Self { began_us: started_us, next_shard: None };
            first.save(options);
            first
        })
    }

    fn save(&self, options: &EngineOptions) {
        let bytes = serde_json::to_vec(self).expect("numbers are always JSON");
        if let Err(error) = replace_file(&*options.disk, &options.directory.join(FILE), &bytes) {
            tracing::info!("a restart may verify shards again: {}", error.into_source());
        }
    }
}
