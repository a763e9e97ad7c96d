//! The thread that takes splits on: those of the shards that this node leads, also on a node that is
//! alone. It then lets the writes go on that have waited for them. It also renews text indexes.
//!
//! It remembers nothing that matters. The next leader goes on from the catalogue and the shard's log.

use super::{Applied, Cluster};
use crate::catalogue::{Birth, CatalogueCommand, LiveCollection, Names, Outcome, Place, SplitStep};
use crate::upkeep::periodic::Periodic;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};
use vicinal_cluster::GroupStatus;
use vicinal_shard::{Fork, Reply, Shard};
use vicinal_storage::{LogPosition, Member};
use vicinal_types::{CollectionId, Error, GroupId, Result, Threads};

/// The pauses between two rounds: while writes may be waiting for a split, and otherwise.
const BUSY_PAUSE: Duration = Duration::from_millis(10);
const IDLE_PAUSE: Duration = Duration::from_millis(250);

/// A step that has had no effect is repeated after this time.
const REPEAT_AFTER: Duration = Duration::from_millis(500);

/// A large shard that cannot be halved is looked at again after this time, which reads all its rows.
const LOOK_AGAIN_AFTER: Duration = Duration::from_secs(60);

/// A write waits this long for the end of a split. That outlasts a fail-over in the middle of one.
const WAIT_MAX: Duration = Duration::from_secs(30);

/// What other threads share with this one.
pub(super) struct Splits {
    bytes_max: usize,
    /// `None` once the node has stopped. Rank: a leaf.
    waiting: Mutex<Option<Vec<(Instant, Outdated)>>>,
    /// A replica here has a new fork, which the next report should tell at once.
    pub(super) has_news: AtomicBool,
}

/// A write that a splitting shard has refused.
pub(crate) struct Outdated {
    pub(crate) collection: CollectionId,
    pub(crate) group: GroupId,
    /// The split count that it was cut for.
    pub(crate) splits: u32,
    pub(crate) bytes: usize,
    /// Cuts it again, or tells its caller why not.
    pub(crate) then: Reply<()>,
}

struct Rounds {
    cluster: Arc<Cluster>,
    /// The collections that split or may begin to, as of some names.
    watched: (Weak<Names>, Vec<CollectionId>),
    /// By the child's number.
    progress: BTreeMap<GroupId, Progress>,
    /// The shards whose size is not looked at before a time.
    resting: BTreeMap<GroupId, Instant>,
    may_have_forks: bool,
    next_sweep: Instant,
    next_renewal: Instant,
}

#[derive(Default)]
struct Progress {
    /// The position that the files should reach before the split, once the rows are frozen.
    sealing: Option<LogPosition>,
    /// When a command was last proposed, and whether that was the end.
    proposed: Option<(Instant, bool)>,
    is_reported: bool,
}

/// Starts the thread, unless the rounds are run by hand.
///
/// # Errors
/// `Exhausted` if the operating system cannot start a thread.
pub(crate) fn start_splitter(cluster: &Arc<Cluster>, threads: Threads) -> Result<Periodic> {
    let mut rounds = Rounds {
        cluster: Arc::clone(cluster),
        watched: Default::default(),
        progress: BTreeMap::new(),
        resting: BTreeMap::new(),
        may_have_forks: true,
        next_sweep: cluster.clock.now(),
        next_renewal: cluster.clock.now(),
    };
    let round = move || if rounds.round() { BUSY_PAUSE } else { IDLE_PAUSE };
    Periodic::paced("splitter", BUSY_PAUSE, threads, round)
}

impl Splits {
    pub(super) fn new(bytes_max: usize) -> Self {
        Self { bytes_max, waiting: Mutex::new(Some(Vec::new())), has_news: AtomicBool::new(false) }
    }
}

impl Cluster {
    /// Keeps a write until this node's catalogue has the end of the split.
    pub(crate) fn await_split(&self, write: Outdated) {
        let mut waiting = self.splits.waiting.lock();
        let (bytes, max) =
            (waiting.iter().flatten().map(|of| of.1.bytes).sum::<usize>(), self.splits.bytes_max);
        let refusal = match waiting.as_mut() {
            None => Error::unavailable("this node is stopping; ask another one"),
            Some(_) if bytes > 0 && bytes + write.bytes > max => Error::exhausted(format!(
                "{bytes} bytes of writes wait for shards that split, the limit is {max}; retry with the same request id"
            ))
            .retry_after(IDLE_PAUSE),
            Some(all) => return all.push((self.clock.now(), write)),
        };
        drop(waiting);
        (write.then)(Err(refusal));
    }

    /// Ends the writes that wait for splits, and keeps no more.
    pub(crate) fn end_split_waits(&self) {
        let waiting = self.splits.waiting.lock().take();
        for (_, write) in waiting.into_iter().flatten() {
            (write.then)(Err(Error::unavailable("this node stopped before the write was done")));
        }
    }

    /// Lets the writes go on whose splits have ended, and says whether any still wait.
    /// A node without a majority would not hear of an end, so it refuses the others.
    fn release_writes(&self, names: &Names, now: Instant) -> bool {
        let is_over = |write: &Outdated| {
            let places = names.numbered(write.collection).map_or(&[][..], |live| live.places());
            !places.iter().any(|place| (place.group, place.splits) == (write.group, write.splits))
        };
        let cut_off = self.check_reaches_majority().err();
        let mut waiting = self.splits.waiting.lock();
        let Some(all) = waiting.as_mut() else { return false };
        let due = all.extract_if(.., |(since, write)| {
            is_over(write) || cut_off.is_some() || now >= *since + WAIT_MAX
        });
        let (due, are_waiting) = (Vec::from_iter(due), !all.is_empty());
        drop(waiting);
        for (_, write) in due {
            let (group, seconds) = (write.group, WAIT_MAX.as_secs());
            let outcome = is_over(&write).then_some(()).ok_or_else(|| {
                let why = match &cut_off {
                    Some(error) => format!("shard {group} is splitting, but {error}"),
                    None => format!(
                        "shard {group} has been splitting for {seconds} s, which needs room on the disks of most voters and a majority of the catalogue"
                    ),
                };
                Error::unavailable(format!(
                    "{why}; other shards may have their part of the write, so retry with the same request id"
                ))
            });
            (write.then)(outcome);
        }
        are_waiting
    }

    /// Proposes a step. The next rounds see whether it had its effect.
    fn propose_step(self: &Arc<Self>, collection: CollectionId, step: SplitStep) {
        let id = self.peers.is_in_cluster().then(|| self.new_request_id());
        let ended = match &step {
            SplitStep::End { child, birth, .. } => Some((birth.parent, *child)),
            SplitStep::Begin { .. } => None,
        };
        let command = self.encode(&CatalogueCommand::Split { collection, step }, id);
        // Only the first end takes effect.
        let note = move |is_done: bool| {
            if let Some((shard, child)) = ended.filter(|_| is_done) {
                tracing::info!(%shard, %child, "a shard has split");
            }
        };
        if id.is_some() {
            let done = move |applied: Result<Applied>| note(applied.is_ok());
            self.submit((CollectionId::default(), GroupId::CATALOGUE), command, Box::new(done));
        } else {
            let done = move |outcome| note(matches!(outcome, Ok(Outcome::Catalogue(Ok(_)))));
            self.node.propose(GroupId::CATALOGUE, command, Box::new(done));
        }
    }

    /// The voters with this node's first, once most of them have the fork.
    fn founders_of(&self, group: GroupId, status: &GroupStatus, fork: Fork) -> Option<Vec<Member>> {
        let (own, mut voters) = (self.peers.own(), status.members.voters.clone());
        let has_fork = |voter: &&Member| {
            let report = self.peers.board.report(voter.node);
            let report = report.as_ref().and_then(|report| report.replicas.get(&group));
            voter.node == own
                || report
                    .is_some_and(|it| it.replica == voter.replica && it.fork == Some(fork.child))
        };
        let is_majority = 2 * voters.iter().filter(has_fork).count() > voters.len();
        voters.sort_by_key(|voter| voter.node != own);
        (is_majority && !status.members.is_joint()).then_some(voters)
    }
}

impl Rounds {
    /// Says whether a split is under way, or a write waits for one.
    fn round(&mut self) -> bool {
        let cluster = Arc::clone(&self.cluster);
        let (names, now) = (cluster.catalogue.names(), cluster.clock.now());
        if self.watched.0.as_ptr() != Arc::as_ptr(&names) {
            let is_watched = |live: &&Arc<LiveCollection>| {
                live.info.is_splitting() || live.info.spec.scaling.auto_split
            };
            let watched = names.all().filter(is_watched).map(|live| live.info.id).collect();
            self.watched = (Arc::downgrade(&names), watched);
            self.may_have_forks |= names.all().flat_map(|of| of.places()).any(|of| of.splits > 0);
        }
        let mut earlier = std::mem::take(&mut self.progress);
        self.resting.retain(|_, until| now < *until);
        for live in self.watched.1.clone().into_iter().filter_map(|id| names.numbered(id)) {
            for (place, member) in live.places().iter().zip(live.shards.members()) {
                let Some(split) = place.splitting else {
                    member.opened.iter().for_each(|shard| self.watch_size(live, place, shard));
                    continue;
                };
                let mut progress = earlier.remove(&split.child).unwrap_or_default();
                member.opened.iter().for_each(|shard| progress.go_on(&cluster, live, place, shard));
                self.progress.insert(split.child, progress);
            }
        }
        self.may_have_forks |= !self.progress.is_empty();
        if self.may_have_forks && now >= self.next_sweep {
            self.next_sweep = now + REPEAT_AFTER;
            // A replica that is behind may write a fork long after the end of its split.
            let is_behind = |live: &Arc<LiveCollection>| {
                let mut members = live.shards.members().iter();
                members.any(|of| {
                    of.opened
                        .as_ref()
                        .is_ok_and(|it| it.is_splitting() || it.view().splits < of.splits)
                })
            };
            self.may_have_forks =
                names.all().any(is_behind) | cluster.catalogue.remove_stray_forks();
        }
        if now >= self.next_renewal {
            self.next_renewal = now + REPEAT_AFTER;
            cluster.renew_texts(&names);
        }
        cluster.release_writes(&names, now) || !self.progress.is_empty()
    }

    /// Begins the split of a shard that this node leads, if it has grown too large.
    fn watch_size(&mut self, live: &LiveCollection, place: &Place, shard: &Shard) {
        let (cluster, scaling, group) = (&self.cluster, live.info.spec.scaling, place.group);
        let is_due = scaling.auto_split
            && !live.info.is_splitting()
            && !self.resting.contains_key(&group)
            && shard.view().splits == place.splits
            && shard.live_bytes() >= scaling.split_above_bytes;
        if !is_due || led(cluster, group).is_none() {
            return;
        }
        let step =
            shard.middle_slot().map(|slot| SplitStep::Begin { group, splits: place.splits, slot });
        let check = |step: SplitStep| {
            let command = CatalogueCommand::Split { collection: live.info.id, step: step.clone() };
            cluster.catalogue.read(|state| state.check(&command, None)).map(|()| step)
        };
        let one_slot =
            || Error::invalid("nearly all its rows are in one slot, as those of one tenant are");
        let pause = match step.ok_or_else(one_slot).and_then(check) {
            Ok(step) => {
                cluster.propose_step(live.info.id, step);
                REPEAT_AFTER
            }
            Err(error) => {
                tracing::info!(shard = %group, "a large shard is not split: {error}");
                LOOK_AGAIN_AFTER
            }
        };
        self.resting.insert(group, cluster.clock.now() + pause);
    }
}

impl Progress {
    fn go_on(
        &mut self,
        cluster: &Arc<Cluster>,
        live: &LiveCollection,
        place: &Place,
        shard: &Arc<Shard>,
    ) {
        let Some(split) = place.splitting else { return };
        let fork = shard.fork().filter(|fork| fork.child == split.child);
        if fork.is_some() && !std::mem::replace(&mut self.is_reported, true) {
            cluster.splits.has_news.store(true, Ordering::Relaxed);
        }
        let (group, now) = (place.group, cluster.clock.now());
        let is_early = |(at, was_end)| was_end == fork.is_some() && now < at + REPEAT_AFTER;
        let Some(status) = led(cluster, group).filter(|_| !self.proposed.is_some_and(is_early))
        else {
            return;
        };
        if let Some(fork) = fork {
            let Some(voters) = cluster.founders_of(group, &status, fork) else { return };
            let LogPosition { index, term } = fork.position;
            let voters = voters.iter().map(|voter| (voter.replica, voter.node)).collect();
            let birth = Birth { parent: group, index, term };
            cluster.propose_step(live.info.id, SplitStep::End { child: fork.child, birth, voters });
            self.proposed = Some((now, true));
        } else if shard.view().splits == place.splits && self.is_sealed(cluster, shard) {
            let command = shard.split_command((place.splits, place.slots), split.slot, split.child);
            // If it is lost, a later round repeats it.
            cluster.node.propose(group, command, Box::new(drop));
            self.proposed = Some((now, false));
        }
    }

    /// Seals the shard's rows once, and says whether it is ready for the command. Writes wait from then
    /// on, so nothing may be known that would hold the fork up.
    fn is_sealed(&mut self, cluster: &Cluster, shard: &Arc<Shard>) -> bool {
        let has_room = cluster.background.disk_room().check_write().is_ok();
        if shard.is_splitting() || shard.check_writable().is_err() || !has_room || shard.is_busy() {
            return false;
        }
        let position =
            *self.sealing.get_or_insert_with(|| shard.freeze_up_to_now().unwrap_or_default());
        let is_durable = shard.files().is_durable(position);
        if !is_durable {
            shard.request_flush();
        }
        is_durable && !shard.has_frozen() && shard.files().check_manifest().is_ok()
    }
}

/// The status of a group that this node leads, and has applied the log of.
fn led(cluster: &Cluster, group: GroupId) -> Option<GroupStatus> {
    let status = cluster.node.status(group)?;
    (status.is_leader && status.stopped.is_none() && cluster.node.caught_up(group))
        .then_some(status)
}
