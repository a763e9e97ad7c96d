//! Pins the shards of a collection in a cluster, and reads the files that lie on other nodes.
//!
//! A shard is pinned on this node if it has a replica here, and otherwise on any node that has one.
//! That replica first catches up with its leader.

use super::{PinnedFile, ShardPin, Source, file_name};
use crate::engine::Engine;
use crate::handle::CollectionHandle;
use crate::peers::format::{Call, from_json};
use crate::reads::routes::{Consistency, ShardRoute};
use bytes::Bytes;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};
use vicinal_shard::{FileInfo, RemotePin, RemoteShard};
use vicinal_storage::SectionFile;
use vicinal_types::{Cancel, Error, ErrorKind, NodeId, Result, ShardId};

/// The pause before a replica that is sealing its rows is asked again.
const POLL_PAUSE: Duration = Duration::from_millis(20);

/// The pause after a failure.
const RETRY_PAUSE: Duration = Duration::from_millis(500);

/// Failures in a row after which a shard or a file is given up. That outlasts an election.
const FAILURES_MAX: usize = 8;

/// A replica that has not sealed its rows in this time is passed over.
const SEALING_MAX: Duration = Duration::from_secs(600);

/// The work on one shard.
#[derive(Default)]
struct Pinning {
    /// The replica that seals its rows.
    chosen: Option<Chosen>,
    failures: usize,
    pinned: Option<ShardPin>,
}

#[derive(Clone, Copy)]
struct Chosen {
    node: NodeId,
    /// Every acknowledged write lies at or before this entry.
    index: u64,
    since: Instant,
}

/// A file that another node has pinned.
pub(super) struct RemoteFile {
    engine: Engine,
    pin: Arc<RemotePin>,
    pub(super) info: FileInfo,
}

impl CollectionHandle {
    /// Pins each of so many shards on one of its replicas. All seal their rows at the same time.
    pub(super) fn pin_replicas(&self, count: usize, cancel: &Cancel) -> Result<Vec<ShardPin>> {
        let mut all: Vec<_> = (0..count).map(|_| Pinning::default()).collect();
        loop {
            let (mut pause, routes) = (POLL_PAUSE, self.routes()?);
            if routes.len() != count {
                return Err(Error::unavailable("a shard has split meanwhile"));
            }
            for (route, pinning) in routes.iter().zip(&mut all) {
                cancel.check()?;
                let Err(error) = self.go_on_pinning(route, pinning) else { continue };
                (pinning.chosen, pause) = (None, RETRY_PAUSE);
                pinning.failures += 1;
                if pinning.failures == FAILURES_MAX {
                    let (shard, name) = (route.shard, &self.spec.name);
                    let text = format!("no replica gives shard {shard} of `{name}`: {error}");
                    return Err(Error::new(error.kind(), text).because(error.reason()));
                }
                // A failure may have taken seconds, and so may that of every further shard.
                break;
            }
            if all.iter().all(|pinning| pinning.pinned.is_some()) {
                // The declaration must know every column that the other nodes' files have.
                self.engine.catch_up()?;
                return Ok(all.into_iter().filter_map(|pinning| pinning.pinned).collect());
            }
            self.engine.rest(pause)?;
        }
    }

    fn go_on_pinning(&self, route: &ShardRoute, pinning: &mut Pinning) -> Result<()> {
        if pinning.pinned.is_some() {
            return Ok(());
        }
        let Chosen { node, index, since } = match pinning.chosen {
            Some(chosen) => chosen,
            None => *pinning.chosen.insert(self.choose(route, pinning.failures)?),
        };
        pinning.pinned = if node == self.engine.node_id() {
            self.pin_here(route, index)?
        } else {
            self.engine.pin_there(route, node, index)?
        };
        let waited = self.engine.options().clock.now().saturating_duration_since(since);
        if pinning.pinned.is_none() && waited > SEALING_MAX {
            let seconds = SEALING_MAX.as_secs();
            return Err(Error::unavailable(format!("node {node} did not seal it in {seconds} s")));
        }
        Ok(())
    }

    /// Takes the replicas in turn, this node's first, and waits until that one is up to date.
    fn choose(&self, route: &ShardRoute, turn: usize) -> Result<Chosen> {
        let (engine, shard) = (&self.engine, route.shard);
        let mut nodes = route.nodes.clone();
        nodes.sort_by_key(|node| (*node != engine.node_id(), *node));
        let Some(&node) = nodes.iter().cycle().nth(turn) else {
            let away = crate::cluster::named(&route.away);
            return Err(Error::unavailable(format!(
                "it lies on {away}; see `vicinal cluster status`"
            )));
        };
        let timeout = engine.cluster().patience();
        let index = if node == engine.node_id() {
            let fresh = |done| self.fresh(&[shard], Consistency::Strong, timeout, done);
            engine.wait_for(fresh)?.iter().map(|(_, index)| *index).max().unwrap_or(0)
        } else {
            let (peers, call) = (&engine.cluster().peers, Call::AwaitLatest { group: shard });
            from_json(&engine.wait_for(|done| peers.call(node, &call, 2 * timeout, done))?)?
        };
        Ok(Chosen { node, index, since: engine.options().clock.now() })
    }

    fn pin_here(&self, route: &ShardRoute, index: u64) -> Result<Option<ShardPin>> {
        let live = self.live()?;
        let member = live.shards.members().iter().find(|member| member.group == route.shard);
        let member = member.ok_or_else(|| Error::unavailable("the collection's shards changed"))?;
        let pinned = live.shards.shard(member)?.pin_from(index)?;
        pinned.map(|pinned| ShardPin::of(route.slots, pinned, self)).transpose()
    }
}

impl Engine {
    fn pin_there(&self, route: &ShardRoute, node: NodeId, index: u64) -> Result<Option<ShardPin>> {
        let remote = self.remote_shard(route.shard, node);
        let Some(pin) = self.wait_for(|done| remote.pin(index, done))? else { return Ok(None) };
        let of_file = |info: &FileInfo| {
            let file =
                RemoteFile { engine: self.clone(), pin: Arc::clone(&pin), info: info.clone() };
            PinnedFile {
                name: file_name(route.slots, info.name.clone()),
                source: Source::There(file),
            }
        };
        let files = pin.files().iter().map(of_file).collect();
        let pin =
            ShardPin { slots: route.slots, state: pin.state().clone(), rows: pin.rows(), files };
        pin.with_packs(self.background().tiers()).map(Some)
    }

    fn remote_shard(&self, group: ShardId, node: NodeId) -> RemoteShard {
        let peers = Arc::clone(&self.cluster().peers);
        RemoteShard {
            ask: Arc::new(move |request, done| {
                peers.ask(node, &Call::Shard { group, is_bulk: true, request }, done);
            }),
            background: Arc::clone(self.background()),
            disk: Arc::clone(&self.options().disk),
            clock: Arc::clone(&self.options().clock),
        }
    }

    /// Lets some time pass.
    fn rest(&self, time: Duration) -> Result<()> {
        let clock = &self.options().clock;
        let end = clock.now() + time;
        while !self.is_closed() {
            match end.checked_duration_since(clock.now()).filter(|left| !left.is_zero()) {
                Some(left) => self.background().pause(left),
                None => return Ok(()),
            }
        }
        Err(Error::unavailable("the node is stopping"))
    }
}

impl RemoteFile {
    /// Fetches the file into a folder of its own. That is removed at once, and the disk has its
    /// room back when the bytes are dropped.
    pub(super) fn read(&self, cancel: &Cancel) -> Result<Bytes> {
        let (engine, FileInfo { name, number, .. }) = (&self.engine, &self.info);
        let time = engine.command_time(engine.catalogue().applied_micros()).order_micros;
        let dir = engine.catalogue().staging_dir().join(format!("fetched-{time:016x}"));
        let disk = &*engine.options().disk;
        let fetched = self.fetch(&dir, cancel);
        let file = fetched.and_then(|()| Ok(SectionFile::open(disk, &dir.join(name), *number)?));
        if let Err(error) = disk.remove_dir_all(&dir)
            && error.kind() != std::io::ErrorKind::NotFound
        {
            tracing::warn!("{} is left for the next start to remove: {error}", dir.display());
        }
        Ok(file?.bytes())
    }

    fn fetch(&self, dir: &Path, cancel: &Cancel) -> Result<()> {
        let is_passing = |error: &Error| {
            matches!(error.kind(), ErrorKind::Unavailable | ErrorKind::Deadline)
                && cancel.check().is_ok()
        };
        let attempt = || {
            self.engine.wait_for(|done| self.pin.fetch(&self.info, dir.to_owned(), cancel, done))
        };
        let mut outcome = attempt();
        for _ in 1..FAILURES_MAX {
            if !outcome.as_ref().is_err_and(is_passing) {
                break;
            }
            self.engine.rest(RETRY_PAUSE)?;
            outcome = attempt();
        }
        outcome.map_err(|error| {
            let name = &self.info.name;
            // The other node has lost its pin in a restart. The collection itself is still there.
            let kind = Some(error.kind()).filter(|kind| *kind != ErrorKind::NotFound);
            let text = format!("file {name} did not come from another node: {error}");
            Error::new(kind.unwrap_or(ErrorKind::Unavailable), text)
        })
    }
}
