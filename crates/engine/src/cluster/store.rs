//! Questions about the store that all nodes answer, and the jobs that wait for the store.
//!
//! No job waits for another node. So a node's few store workers cannot wait for each other.

use super::Cluster;
use crate::peers::format::{Call, StoreAsk, to_json};
use bytes::Bytes;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use vicinal_cluster::Freshness;
use vicinal_segment::SegmentView;
use vicinal_shard::{Reply, Shard};
use vicinal_tier::{NodeNames, StoredPack};
use vicinal_types::{
    Cancel, CollectionId, Error, ErrorKind, GroupId, NodeId, Result, RowId, TenantKey,
};
use xxhash_rust::xxh3::xxh3_64;

/// The longest time that a job gets, whatever its caller allows.
const JOB_TIME_MAX: Duration = Duration::from_secs(24 * 3_600);

/// The time of one look at the store's health.
const LOOK_TIME: Duration = Duration::from_secs(20);

/// The lost rows of one shard and pack that are named. The others are only counted.
const LOST_NAMES_MAX: usize = 65_536;

/// The kind of error by which a node says that it cannot name its packs until it restarts. Only nodes
/// see it: [`unanimous`] makes every refusal `Unavailable`.
pub(super) const LASTING_REFUSAL: ErrorKind = ErrorKind::Corrupt;

/// For each shard, the count of the rows that it has lost with a pack, and the names of the first.
pub(crate) type LostRows = BTreeMap<u64, (u64, Vec<(RowId, Option<TenantKey>)>)>;

/// Collections that are warmed on request at once. The other store workers stay free for updates.
const WARMS_MAX: usize = 2;

/// The answer of each node, by number.
pub(crate) type Answers = Vec<(NodeId, Result<Bytes>)>;

/// The jobs that are queued or running. Rank: a leaf.
#[derive(Default)]
pub(super) struct Jobs(Mutex<JobsState>);

#[derive(Default)]
struct JobsState {
    last: u64,
    cancels: BTreeMap<u64, Cancel>,
    warms: usize,
    is_closed: bool,
}

/// Answers that are still coming.
struct Gathering {
    answers: Answers,
    done: Option<Reply<Answers>>,
}

impl Cluster {
    /// A token that ends after some time.
    pub(crate) fn within(&self, time: Duration) -> Cancel {
        Cancel::new(Arc::clone(&self.clock), Some(self.clock.now() + time.min(JOB_TIME_MAX)))
    }

    /// Starts the warm-ups and sweeps that are due. Call this periodically.
    pub(crate) fn tend_store(self: &Arc<Self>) {
        let tiers = self.background.tiers();
        if tiers.tend() {
            let tiers = Arc::clone(tiers);
            self.on_store_worker(self.within(JOB_TIME_MAX), Box::new(move |it| tiers.work(it)));
        }
        let is_claimed = || self.catalogue.read(|state| state.owner().is_some());
        if tiers.has_store() && is_claimed() && tiers.wants_look() {
            let tiers = Arc::clone(tiers);
            self.on_store_worker(self.within(LOOK_TIME), Box::new(move |it| tiers.look(it)));
        }
        self.sweep_if_due();
    }

    /// Ends the waits of all jobs, also of later ones.
    pub(crate) fn cancel_store_jobs(&self) {
        let mut jobs = self.store_jobs.0.lock();
        jobs.is_closed = true;
        jobs.cancels.values().for_each(Cancel::cancel);
    }

    /// All nodes that this node's catalogue names, or this node if it is alone.
    pub(crate) fn all_nodes(&self) -> Vec<NodeId> {
        let nodes: Vec<_> =
            self.catalogue.read(|state| state.roster.nodes.keys().copied().collect());
        if nodes.is_empty() { vec![self.peers.own()] } else { nodes }
    }

    /// Asks some nodes at once, which may include this one.
    pub(crate) fn ask_store(
        self: &Arc<Self>,
        nodes: Vec<NodeId>,
        ask: StoreAsk,
        cancel: &Cancel,
        done: Reply<Answers>,
    ) {
        if nodes.is_empty() {
            return done(Ok(Vec::new()));
        }
        let (count, within) = (nodes.len(), cancel.time_left().min(JOB_TIME_MAX));
        let gathering = Arc::new(Mutex::new(Gathering { answers: Vec::new(), done: Some(done) }));
        for node in nodes {
            let gathering = Arc::clone(&gathering);
            let reply = Box::new(move |answer| {
                let mut all = gathering.lock();
                all.answers.push((node, answer));
                let is_last = all.answers.len() == count;
                let Some(done) = all.done.take_if(|_| is_last) else { return };
                let mut answers = std::mem::take(&mut all.answers);
                drop(all);
                answers.sort_by_key(|(node, _)| *node);
                done(Ok(answers));
            });
            if node == self.peers.own() {
                self.answer_store(ask, cancel.part(), reply);
            } else {
                self.peers.call(node, &Call::Store { ask, within }, within, reply);
            }
        }
    }

    pub(super) fn answer_store(
        self: &Arc<Self>,
        ask: StoreAsk,
        cancel: Cancel,
        done: Reply<Bytes>,
    ) {
        let groups = match ask {
            StoreAsk::Names { index } | StoreAsk::Packs { index, .. }
                if self.peers.is_in_cluster() =>
            {
                vec![(GroupId::CATALOGUE, Freshness::After(index))]
            }
            StoreAsk::Names { .. }
            | StoreAsk::Packs { .. }
            | StoreAsk::Marker
            | StoreAsk::Lost { .. }
            | StoreAsk::Warm { .. } => Vec::new(),
        };
        let cluster = Arc::clone(self);
        let submit = move |fresh: Result<()>| {
            if let Err(error) = fresh {
                return done(Err(error));
            }
            let own = Arc::clone(&cluster);
            cluster.on_store_worker(cancel, Box::new(move |it| done(own.answer_now(ask, it))));
        };
        self.await_fresh(groups, self.patience(), Box::new(submit));
    }

    /// Queues a job. If the workers take none, it runs here with a cancelled token, so that it
    /// still tells its caller.
    pub(crate) fn on_store_worker(
        self: &Arc<Self>,
        cancel: Cancel,
        job: Box<dyn FnOnce(&Cancel) + Send>,
    ) {
        let id = {
            let mut jobs = self.store_jobs.0.lock();
            if jobs.is_closed {
                cancel.cancel();
            }
            let id = jobs.last + 1;
            jobs.last = id;
            jobs.cancels.insert(id, cancel.clone());
            id
        };
        let (cluster, job, own) =
            (Arc::clone(self), Arc::new(Mutex::new(Some(job))), cancel.clone());
        let run = move || {
            let job = job.lock().take();
            job.into_iter().for_each(|job| job(&own));
            cluster.store_jobs.0.lock().cancels.remove(&id);
        };
        if let Err(error) = self.background.store_workers().submit(run.clone()) {
            tracing::debug!("a job for the store is cancelled: {error}");
            cancel.cancel();
            run();
        }
    }

    fn answer_now(&self, ask: StoreAsk, cancel: &Cancel) -> Result<Bytes> {
        cancel.check().map_err(|_| {
            Error::unavailable("it is stopping, or its workers for the store are busy; try again")
        })?;
        match ask {
            StoreAsk::Marker => self.background.tiers().check_marker(cancel).map(|()| Bytes::new()),
            StoreAsk::Names { .. } => self.node_names().map(|names| to_json(&names)),
            StoreAsk::Packs { collection, .. } => self.packs(collection).map(|all| to_json(&all)),
            StoreAsk::Lost { collection, pack } => {
                self.lost_rows(collection, pack, cancel).map(|rows| to_json(&rows))
            }
            StoreAsk::Warm { collection } => self.warm(collection, cancel),
        }
    }

    /// What this node needs of the store. A replica that cannot tell refuses for the node.
    fn node_names(&self) -> Result<NodeNames> {
        let mut names = NodeNames::default();
        for (_, shard) in self.replicas(None)? {
            let group = shard.group;
            let status = self.node.status(group).filter(|it| it.stopped.is_none());
            let Some(status) = status.filter(|it| it.leader.is_some()) else {
                return Err(Error::unavailable(format!(
                    "its replica of shard {group} has stopped or knows no leader"
                )));
            };
            names.applied.insert(group.0, status.applied);
        }
        // A seed may have replaced a shard since, so they are looked up again.
        for (_, shard) in self.replicas(None)? {
            if shard.staged_seed().is_some() {
                let group = shard.group;
                return Err(Error::unavailable(format!(
                    "its replica of shard {group} is taking a seed"
                )));
            }
            names.names.extend(shard.pack_names());
        }
        names.names.extend(self.background.tiers().names());
        // After a failed commit the disk may have a manifest with other names than the one in memory.
        // That is checked last, since a merge holds its pack until its commit has failed.
        for (_, shard) in self.replicas(None)? {
            let checked = shard.files().check_manifest();
            checked.map_err(|error| Error::new(LASTING_REFUSAL, error.to_string()))?;
        }
        Ok(names)
    }

    fn packs(&self, collection: Option<CollectionId>) -> Result<Vec<(CollectionId, StoredPack)>> {
        let mut packs = Vec::new();
        for (collection, shard) in self.replicas(collection)? {
            packs.extend(shard.files().packs().into_iter().map(|pack| (collection, pack)));
        }
        Ok(packs)
    }

    /// The live rows with a value in a piece that the store does not give whole.
    fn lost_rows(&self, collection: CollectionId, pack: u64, cancel: &Cancel) -> Result<LostRows> {
        let mut all = LostRows::new();
        for (_, shard) in self.replicas(Some(collection))? {
            for segment in &shard.view().segments {
                let (SegmentView::Sealed(sealed), Some(far)) = (segment, segment.far()) else {
                    continue;
                };
                if xxh3_64(far.pack.name().as_bytes()) != pack {
                    continue;
                }
                let (pieces, rows) =
                    (self.background.tiers().lost_pieces(&far.pack, cancel)?, &sealed.file.rows);
                let is_lost = |row: &u32| far.pieces_of(*row).any(|piece| pieces.contains(&piece));
                let (count, names) = all.entry(shard.group.0).or_default();
                for row in (0..rows.len()).filter(|row| sealed.is_live(*row)).filter(is_lost) {
                    *count += 1;
                    let name = (names.len() < LOST_NAMES_MAX).then(|| rows.name(row));
                    names.extend(name.map(|of| (of.id.to_id(), of.key.map(|key| key.to_key()))));
                }
            }
        }
        Ok(all)
    }

    /// The shards of the replicas that the catalogue gives this node, of one collection or of all.
    pub(crate) fn replicas(
        &self,
        only: Option<CollectionId>,
    ) -> Result<Vec<(CollectionId, Arc<Shard>)>> {
        let (own, mut declared) = (self.peers.own(), Vec::new());
        self.catalogue.read(|state| {
            for (id, entry) in state.collections().filter(|(id, _)| only.is_none_or(|it| it == *id))
            {
                let here = entry.places.iter().filter(|place| place.copies.on(own).is_some());
                declared.extend(here.map(|place| (id, place.group)));
            }
        });
        let (hosted, mut replicas) = (self.catalogue.hosted(), Vec::new());
        for (collection, group) in declared {
            let Some(shard) = hosted.get(&group).and_then(|it| it.seeded()) else {
                return Err(Error::unavailable(format!(
                    "its replica of shard {group} is not open, or is still being copied"
                )));
            };
            replicas.push((collection, Arc::clone(shard)));
        }
        Ok(replicas)
    }

    fn warm(&self, collection: CollectionId, cancel: &Cancel) -> Result<Bytes> {
        self.replicas(Some(collection))?;
        let tiers = self.background.tiers();
        let packs = tiers.packs_of(collection);
        let packs: Vec<_> = packs.iter().map(Arc::as_ref).collect();
        let mut jobs = self.store_jobs.0.lock();
        if jobs.warms >= WARMS_MAX {
            return Err(Error::exhausted(format!(
                "it is warming {WARMS_MAX} collections, which is the limit; retry when one is done"
            )));
        }
        jobs.warms += 1;
        drop(jobs);
        let warmed = tiers.warm(&packs, cancel);
        self.store_jobs.0.lock().warms -= 1;
        warmed.map(|warmed| to_json(&warmed))
    }
}

/// The answers of all nodes. Otherwise the error of the first one that has none, after `what`.
pub(crate) fn unanimous(answers: Answers, what: &str) -> Result<Vec<Bytes>> {
    let named = |(node, answer): (NodeId, Result<Bytes>)| {
        answer.map_err(|error| Error::unavailable(format!("node {node} {what}: {error}")))
    };
    answers.into_iter().map(named).collect()
}
