//! Puts another replica's seed on disk, beside the shard's own state.
//!
//! 1. The files that this replica has already are spared from removal.
//! 2. The others are fetched into the folder `seed`, where they outlast a restart.
//! 3. They move into the shard's folder. All files are opened, as a start would open them.
//! 4. The seed's manifest is written into `seed`. From now on a start keeps the files it names.
//!
//! The shard's own manifest does not change, so a crash leaves only garbage.

use super::SeedData;
use super::adopt::Staged;
use crate::shard::Shard;
use crate::shard::files::{
    Body, FileKind, SEED_DIRECTORY, decode_state, is_index, open_state, remove_folder,
};
use crate::transfers::{self, Ask, Fetch, FileInfo, FileRequest, unusable};
use bytes::Bytes;
use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};
use vicinal_cluster::{Seed, Staging};
use vicinal_storage::{LogPosition, ManifestStore};
use vicinal_types::{Cancel, Error, ErrorKind, NodeId, Result};

/// The pause after a failed attempt. The next one goes on where it ended.
const RETRY_PAUSE: Duration = Duration::from_secs(1);

/// An attempt ends when raft has not asked for so long, because no leader offers the seed.
const UNWANTED: Duration = Duration::from_secs(30);

/// Fetched files wait this long for the next seed, which most likely names them too.
pub(super) const ABANDONED: Duration = Duration::from_secs(600);

/// How far a replica is with a seed.
pub(super) struct Incoming {
    pub(super) staged: Option<Staged>,
    /// The seed's data and the way to stop the work on it. One job at a time uses the folder.
    running: Option<(Bytes, Cancel)>,
    pub(super) has_folder: bool,
    asked_at: Instant,
    /// When and why the last attempt failed.
    failure: Option<(Instant, String)>,
    /// Set once a seed did not open. A file of this replica may be the cause.
    keeps_nothing: bool,
    /// The bytes that the latest attempt has fetched, and those that it needs in all.
    progress: Option<(u64, u64)>,
}

/// One attempt to stage a seed.
struct Attempt {
    shard: Arc<Shard>,
    from: NodeId,
    body: Body,
    /// The files to fetch. Those before `fetched` are there.
    missing: Vec<FileInfo>,
    fetched: usize,
    cancel: Cancel,
    done: transfers::Reply<Staged>,
}

impl Incoming {
    pub(super) fn new(staged: Option<Staged>, has_folder: bool, asked_at: Instant) -> Self {
        let (running, failure, progress) = (None, None, None);
        Self { staged, running, has_folder, asked_at, failure, keeps_nothing: false, progress }
    }
}

impl Shard {
    /// Begins to stage a seed, or says how far that is. Failures are logged and tried again.
    ///
    /// # Errors
    /// If the seed cannot be read, or is not of this shard.
    pub fn stage(self: &Arc<Self>, seed: &Seed) -> Result<Staging> {
        let (now, mut incoming) = (self.base.clock.now(), self.seeds.incoming.lock());
        incoming.asked_at = now;
        if incoming.staged.as_ref().is_some_and(|staged| staged.body.applied() == seed.position) {
            return Ok(Staging::Done);
        }
        if let Some((data, cancel)) = &incoming.running {
            if *data != seed.data {
                cancel.cancel();
            }
            return Ok(Staging::Later);
        }
        let failed_at = incoming.failure.as_ref().map(|(at, _)| *at);
        if failed_at.is_some_and(|at| now.saturating_duration_since(at) < RETRY_PAUSE) {
            return Ok(Staging::Later);
        }
        let (sent, body) = self.read_seed(seed)?;
        let (cancel, keeps_nothing) = (self.base.cancel.part(), incoming.keeps_nothing);
        incoming.running = Some((seed.data.clone(), cancel.clone()));
        (incoming.staged, incoming.has_folder) = (None, true);
        drop(incoming);
        let shard = Arc::clone(self);
        let done = transfers::Reply::new(move |outcome| shard.end_attempt(outcome));
        let (shard, from, mut missing) = (Arc::clone(self), sent.node, sent.shard.files);
        let bytes = missing.iter().chain(&sent.shard.past_files).map(|file| file.bytes).sum();
        if self
            .base
            .background
            .upgrade()
            .is_some_and(|all| all.disk_room().has_room_for_past(bytes))
        {
            missing.extend(sent.shard.past_files);
        }
        let attempt = Attempt { shard, from, body, missing, fetched: 0, cancel, done };
        self.base.on_worker(move || attempt.begin(keeps_nothing));
        Ok(Staging::Later)
    }

    /// The position of the seed that is staged, if there is one.
    pub fn staged_seed(&self) -> Option<LogPosition> {
        self.seeds.incoming.lock().staged.as_ref().map(|staged| staged.body.applied())
    }

    /// The bytes of a seed that are here, and those that have to come in all.
    pub fn seed_progress(&self) -> Option<(u64, u64)> {
        self.seeds.incoming.lock().progress
    }

    /// Stops the work on a seed that nobody offers, and removes one that is of no use any more.
    pub(crate) fn tend_staging(self: &Arc<Self>, now: Instant, abandoned: Duration) {
        if !self.seeds.incoming.lock().has_folder {
            return;
        }
        let applied = self.base.state.read().applied.index;
        let mut incoming = self.seeds.incoming.lock();
        let idle = now.saturating_duration_since(incoming.asked_at);
        if let Some((_, cancel)) = &incoming.running {
            if idle > UNWANTED {
                cancel.cancel();
            }
            return;
        }
        // The log may have moved to a staged seed, so that one stays until the state has passed it.
        let is_garbage = match &incoming.staged {
            Some(staged) => staged.body.applied().index <= applied,
            None => idle > abandoned,
        };
        let shard = Arc::clone(self);
        if is_garbage
            && self.base.cancel.check().is_ok()
            && self.base.on_worker(move || shard.discard_seed())
        {
            (incoming.staged, incoming.running) = (None, Some((Bytes::new(), Cancel::never())));
        }
    }

    fn discard_seed(&self) {
        remove_folder(&**self.files.disk(), &self.files.dir().join(SEED_DIRECTORY));
        self.files.spare_only(BTreeSet::new());
        let mut incoming = self.seeds.incoming.lock();
        (incoming.running, incoming.has_folder, incoming.progress) = (None, false, None);
    }

    /// Lets a seed name this replica's own file for each segment that has the same rows in the same
    /// order. The seed's tombstones and indexes fit that file just as well.
    fn keep_own_rows(&self, seed: &mut Body, own: &Body) {
        for entry in seed.segments.iter_mut().filter(|entry| entry.digest.is_some()) {
            let same =
                own.segments.iter().find(|it| (it.id, it.digest) == (entry.id, entry.digest));
            if let Some(same) =
                same.filter(|it| self.files.file_info(FileKind::Rows, it.file).is_ok())
            {
                entry.file = same.file;
            }
        }
    }

    fn read_seed(&self, seed: &Seed) -> Result<(SeedData, Body)> {
        let sent: SeedData = transfers::decode("a shard's seed", &seed.data)?;
        let body = decode_state(&sent.shard.manifest, self.files.dir())?;
        let listed = sent.shard.files.iter().map(|file| (file.name.clone(), file.number));
        let is_right = body.collection == self.base.collection && body.applied() == seed.position;
        if !is_right || !listed.eq(body.files()) {
            let (node, group) = (sent.node, self.group);
            return Err(Error::corrupt(format!("node {node} sent a wrong seed of shard {group}")));
        }
        Ok((sent, body))
    }

    fn end_attempt(&self, outcome: Result<Staged>) {
        let failure = outcome.as_ref().err().filter(|error| error.kind() != ErrorKind::Cancelled);
        let (failure, mut incoming) = (failure.map(Error::to_string), self.seeds.incoming.lock());
        let before = incoming.failure.as_ref().map(|(_, reason)| reason);
        if let Some(reason) = failure.as_ref().filter(|reason| before != Some(reason)) {
            tracing::warn!(group = %self.group, "a seed is not here yet, and is tried again: {reason}");
        }
        incoming.failure = failure.map(|reason| (self.base.clock.now(), reason));
        (incoming.running, incoming.staged) = (None, outcome.ok());
    }
}

impl Attempt {
    fn begin(mut self, keeps_nothing: bool) {
        match self.plan(keeps_nothing) {
            Ok(()) => self.go_on(),
            Err(error) => self.done.send(Err(error)),
        }
    }

    /// Finds out which files are missing, and removes those of an earlier seed.
    fn plan(&mut self, keeps_nothing: bool) -> Result<()> {
        self.cancel.check()?;
        let (shard, dir) = (&*self.shard, self.dir());
        let is_wanted = |name: &str| {
            self.missing.iter().any(|file| file.name == name.trim_end_matches(".part"))
        };
        let tidy = || {
            shard.files.disk().create_dir_all(&dir)?;
            let names = shard.files.disk().list(&dir)?;
            let mut unwanted = names.iter().filter(|name| !is_wanted(name));
            unwanted.try_for_each(|name| shard.files.disk().remove(&dir.join(name)))?;
            // The earlier manifest must be gone for good before its files are.
            shard.files.disk().sync_dir(&dir)
        };
        tidy().map_err(|error| unusable(&dir, error))?;
        // Files are spared before they are looked for, since a merge could remove them in between.
        let own = shard.files.manifest(Body::clone);
        let names = [self.body.file_names(), own.file_names()].concat();
        shard.files.spare_only(names.iter().map(|name| shard.files.dir().join(name)).collect());
        if !keeps_nothing {
            shard.keep_own_rows(&mut self.body, &own);
        }
        let named = BTreeSet::from_iter(self.body.file_names());
        shard.files.spare_only(named.iter().map(|name| shard.files.dir().join(name)).collect());
        self.missing.retain(|file| {
            named.contains(&file.name)
                && (keeps_nothing || !file.is_in(&**shard.files.disk(), shard.files.dir()))
        });
        Ok(())
    }

    fn go_on(self) {
        let bytes = |files: &[FileInfo]| files.iter().map(|file| file.bytes).sum::<u64>();
        let (before, all) = (bytes(&self.missing[..self.fetched]), bytes(&self.missing));
        self.shard.seeds.incoming.lock().progress = Some((before, all));
        let Some(file) = self.missing.get(self.fetched).cloned() else {
            let staged = self.finish();
            return self.done.send(staged);
        };
        let (shard, dir, cancel) = (Arc::clone(&self.shard), self.dir(), self.cancel.clone());
        let (ask, Some(background)) = (self.counting_ask(before), shard.base.background.upgrade())
        else {
            return;
        };
        let (disk, clock) = (Arc::clone(shard.files.disk()), Arc::clone(&shard.base.clock));
        let done = transfers::Reply::new(move |outcome| self.take(outcome));
        background.transfers().fetch(Fetch { file, ask, disk, dir, clock, cancel, done });
    }

    /// Asks for the chunks of a file, and adds those that arrive to the bytes of the files `before`.
    fn counting_ask(&self, before: u64) -> Ask {
        let (ask, shard) = (self.shard.base.files_of(self.from), Arc::downgrade(&self.shard));
        Arc::new(move |request, done| {
            let FileRequest::Chunk { offset, bytes, .. } = request else {
                return ask(request, done);
            };
            let shard = shard.clone();
            let arrived = move |answer: Result<Bytes>| {
                if let Some(shard) = shard.upgrade().filter(|_| answer.is_ok())
                    && let Some((here, _)) = &mut shard.seeds.incoming.lock().progress
                {
                    *here = (before + offset + bytes).max(*here);
                }
                done(answer);
            };
            ask(request, Box::new(arrived));
        })
    }

    fn take(mut self, outcome: Result<()>) {
        let name = &self.missing[self.fetched].name;
        match outcome {
            Ok(()) => self.fetched += 1,
            // The seed opens without it, and the index is then built again.
            Err(error) if error.kind() == ErrorKind::Corrupt && is_index(name) => {
                self.missing.remove(self.fetched);
            }
            // The horizon moves beyond it.
            Err(error)
                if matches!(error.kind(), ErrorKind::Corrupt | ErrorKind::Exhausted)
                    && self.body.files().iter().all(|(needed, _)| needed != name) =>
            {
                self.missing.remove(self.fetched);
            }
            Err(error) => return self.done.send(Err(error)),
        }
        self.go_on();
    }

    fn finish(&self) -> Result<Staged> {
        self.cancel.check()?;
        let (shard, dir, mut body) = (&*self.shard, self.dir(), self.body.clone());
        let bring = |file: &FileInfo| {
            shard.files.disk().rename(&dir.join(&file.name), &shard.files.dir().join(&file.name))
        };
        // A move is durable only if the name that it starts from is.
        let moved = shard
            .files
            .disk()
            .sync_dir(&dir)
            .and_then(|()| self.missing.iter().try_for_each(bring));
        moved
            .and_then(|()| shard.files.disk().sync_dir(shard.files.dir()))
            .map_err(|e| unusable(&dir, e))?;
        let schema = body.schema_or(&shard.declared().schema);
        let state =
            open_state(&**shard.files.disk(), (shard.group, shard.files.dir()), &schema, &mut body);
        if !state.damaged.is_empty() || body.requests_file != self.body.requests_file {
            shard.seeds.incoming.lock().keeps_nothing = true;
            return Err(Error::corrupt("its files cannot be opened, as the lines before say"));
        }
        let (mut store, _) = ManifestStore::open(Arc::clone(shard.files.disk()), &dir)?;
        store.commit(&body.encode())?;
        Ok(Staged { body, state: Some(state) })
    }

    fn dir(&self) -> PathBuf {
        self.shard.files.dir().join(SEED_DIRECTORY)
    }
}
