//! Backups: snapshots of all databases that are taken on a schedule, read back and thinned out.

use super::create::{Unreadable, publish};
use super::format::{Gap, Manifest, Scheduled, SnapshotId};
use super::gaps;
use super::list::{manifest, manifests};
use super::namesakes::namesakes;
use super::verify::read_back;
use super::{Create, Extent, Job, Listed, Snapshots, Work, blocking};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};
use vicinal_config::KeepConfig;
use vicinal_storage::Bug;
use vicinal_store::Store;
use vicinal_types::{Cancel, Clock, Error, ErrorKind, Result};

const SECOND_US: u64 = 1_000_000;
const DAY_US: u64 = 86_400 * SECOND_US;

/// The pause after a failure doubles from the first to the second. A split is over within the first.
const RETRY_S_MIN: u64 = 5;
const RETRY_S_MAX: u64 = 240;

/// How a node's backups fare.
pub struct Backups {
    /// Seconds between them.
    pub interval_s: u64,
    /// Seconds since the newest began. Without one: since the start, or the first collection.
    pub age_s: u64,
    /// Why the last attempt failed.
    pub failure: Option<String>,
    /// The attempts that failed since the start.
    pub failure_count: u64,
    /// Whether they lie in the data directory.
    pub is_beside_data: bool,
    /// The last copies of lost collections, which stay whatever `keep` says.
    pub held: Vec<String>,
}

/// What the schedule remembers between attempts.
pub(super) struct State {
    next: Instant,
    saved_us: u64,
    retry_s: u64,
    failure: Option<String>,
    failure_count: u64,
    held: Vec<String>,
}

/// One attempt at a backup.
struct Attempt {
    /// The cluster's newest backup.
    last: Option<(Scheduled, Manifest)>,
    began_us: u64,
    unreadable: Unreadable,
}

impl State {
    pub(super) fn new(clock: &dyn Clock) -> Self {
        let (next, saved_us) = (clock.now(), clock.unix_micros());
        Self { next, saved_us, retry_s: 0, failure: None, failure_count: 0, held: Vec::new() }
    }
}

impl Snapshots {
    /// How the backups fare, if this node has a schedule.
    pub fn backups(&self) -> Option<Backups> {
        let state = self.schedule.borrow();
        (self.config.every_s > 0).then(|| Backups {
            interval_s: self.config.every_s,
            age_s: self.clock.unix_micros().saturating_sub(state.saved_us) / SECOND_US,
            failure: state.failure.clone(),
            failure_count: state.failure_count,
            is_beside_data: self.is_beside_data,
            held: state.held.clone(),
        })
    }

    /// Takes a backup if one is due, and deletes those that `snapshots.keep` does not name. Call it often.
    ///
    /// # Errors
    /// Why the attempt has failed. A later call repeats it.
    pub fn tend<'a>(&'a self, cancel: &'a Cancel) -> Work<'a, ()> {
        Box::pin(async move {
            if self.config.every_s == 0 || self.clock.now() < self.schedule.borrow().next {
                return Ok(());
            }
            let outcome = self.attempt(cancel).await;
            self.schedule.send_modify(|state| {
                state.failure = outcome.as_ref().err().map(Error::to_string);
                let pause_us = if let Ok(due_us) = &outcome {
                    state.retry_s = 0;
                    due_us.saturating_sub(self.clock.unix_micros())
                } else {
                    state.failure_count += 1;
                    state.retry_s = (2 * state.retry_s).clamp(RETRY_S_MIN, RETRY_S_MAX);
                    state.retry_s * SECOND_US
                };
                state.next = self.clock.now()
                    + Duration::from_micros(pause_us.min(self.config.every_s * SECOND_US));
            });
            outcome.map(drop)
        })
    }

    /// Says when to look again.
    async fn attempt(&self, cancel: &Cancel) -> Result<u64> {
        let (store, every_us) = (self.open("").await?, self.config.every_s * SECOND_US);
        let last = self.own_backups(&store).await?.into_iter().next();
        let (now_us, node) = (self.clock.unix_micros(), self.engine.node_id());
        let note = |saved_us| self.schedule.send_modify(|state| state.saved_us = saved_us);
        // A first failure may pass, as with an election or a repair.
        let has_failed = self.schedule.borrow().failure.is_some();
        let mut unreadable = if has_failed { Unreadable::LeavesGap } else { Unreadable::Fails };
        let mut open_gaps = Vec::new();
        if let Some((of, manifest)) = &last {
            note(of.began_us);
            // Each node has files of its own to upload. So another one only stands in.
            let due_us = of.began_us + if of.node == node { every_us } else { 2 * every_us };
            if now_us < due_us {
                if manifest.gaps().is_empty() || of.node != node {
                    return self.thin_out(&store).await.map(|()| due_us);
                }
                // Only a complete backup comes early. Others would push out the older ones.
                unreadable = Unreadable::Fails;
                open_gaps = manifest.gaps().to_vec();
            }
        }
        let engine = self.engine.clone();
        let all = blocking(move || engine.catch_up().map(|()| engine.databases())).await?;
        if all.iter().all(|database| self.engine.collections(&database.name).is_empty()) {
            note(now_us);
            return Ok(now_us + RETRY_S_MAX * SECOND_US);
        }
        let attempt = Attempt { last, began_us: now_us, unreadable };
        let taken = self.back_up(&store, attempt, cancel).await;
        let taken = taken.map_err(|error| with_gaps(&open_gaps, error))?;
        note(now_us);
        self.thin_out(&store).await?;
        match taken.gaps().first() {
            Some(gap) => Err(with_gaps(taken.gaps(), Error::unavailable(gap.reason.clone()))),
            None => Ok(now_us + every_us),
        }
    }

    async fn back_up(&self, store: &Store, attempt: Attempt, cancel: &Cancel) -> Result<Manifest> {
        let Attempt { last, began_us, unreadable } = attempt;
        let (config, _changes) = (&self.config, self.changes.lock().await);
        let job = Arc::new(Job::new(cancel.clone(), self.clock.clone(), config.bytes_per_second));
        let wanted = Create {
            store: String::new(),
            databases: self.engine.databases().iter().map(|it| it.name.clone()).collect(),
            collections: Vec::new(),
            label: String::new(),
            extent: Extent::Cluster,
        };
        let mut created = self.copy(store, wanted, unreadable, &job).await?;
        if let Some((_, last)) = &last {
            gaps::fill(&mut created.manifest, last, &self.engine);
        }
        // A file that an interrupted attempt has written is not new, and yet was never read.
        let last = last.filter(|(of, _)| {
            config.verify_s == 0
                || began_us.saturating_sub(of.verified_us) / SECOND_US < config.verify_s
        });
        let known =
            BTreeSet::from_iter(last.iter().flat_map(|(_, it)| it.files()).map(|it| it.sha256));
        let mut verified =
            read_back(store, &created.manifest, &(&known - &created.written), job.clone()).await?;
        gaps::drop_damaged_copies(&mut created.manifest, &mut verified.damaged);
        created.manifest.label = gaps::summary(created.manifest.gaps());
        if let Some(file) = verified.damaged.first()
            && !self.engine.has_planted(Bug::BackupsGoUnverified)
        {
            return Err(Error::corrupt(format!("the backup does not verify: {}", file.reason)));
        }
        let (node, verified_us) =
            (self.engine.node_id(), last.map_or(began_us, |(of, _)| of.verified_us));
        let whole = created.manifest.whole.as_mut().expect("it is of all databases");
        whole.scheduled = Some(Scheduled { node, began_us, verified_us });
        publish(store, &created, &job).await?;
        let read = manifest(store, &created.manifest.id).await;
        if read.as_ref().is_err_and(|error| error.kind() == ErrorKind::Corrupt) {
            store.remove(&created.manifest.id.key()).await?;
        }
        read
    }

    /// Deletes what `keep` does not name and is no last copy, if this node took the newest backup.
    async fn thin_out(&self, store: &Store) -> Result<()> {
        let Ok(_no_restore) = self.restores.try_write() else { return Ok(()) };
        let all = self.own_backups(store).await?;
        let held = self.hold(&Vec::from_iter(all.iter().map(|(_, manifest)| manifest)));
        if all.first().is_some_and(|(of, _)| of.node == self.engine.node_id()) {
            let kept =
                kept(&Vec::from_iter(all.iter().map(|(of, _)| of.began_us)), self.config.keep);
            for (of, manifest) in &all {
                if !kept.contains(&of.began_us) && !held.contains(&manifest.id) {
                    self.delete("", &manifest.id.to_string()).await.map_err(|error| {
                        Error::new(error.kind(), format!("old backups are not deleted: {error}"))
                    })?;
                }
            }
        }
        Ok(())
    }

    /// The backups with the last copies of lost or unreadable collections. It notes the lost ones
    /// for the doctor.
    fn hold(&self, newest_first: &[&Manifest]) -> BTreeSet<SnapshotId> {
        let mut held = BTreeSet::new();
        let mut described = Vec::new();
        for names in namesakes(newest_first).values() {
            for lost in &names.lost {
                // The newcomer's backup is the evidence of the loss, also after its own drop.
                held.extend([lost.manifest.id.clone(), names.newest.manifest.id.clone()]);
                described.push(lost.to_string());
            }
        }
        self.schedule.send_modify(|state| state.held = described);
        let gaps = newest_first.iter().take(1).flat_map(|newest| newest.gaps());
        for gap in gaps.filter(|gap| gap.copy_from.is_none()) {
            let holders = newest_first
                .iter()
                .filter(|it| it.collections.iter().any(|stored| gap.names(stored)));
            held.extend(holders.map(|manifest| manifest.id.clone()));
        }
        held
    }

    /// This cluster's backups, the newest first. Those that a wrong clock has put into the future
    /// must neither hold up the schedule nor push out the others.
    async fn own_backups(&self, store: &Store) -> Result<Vec<(Scheduled, Manifest)>> {
        let (listed, cluster, now_us) =
            (manifests(store).await?, self.cluster(), self.clock.unix_micros());
        let mut all = Vec::from_iter(listed.into_iter().filter_map(|listed| {
            let Listed::Whole(it) = listed else { return None };
            let of = it.whole.as_ref().filter(|whole| whole.cluster == cluster)?.scheduled?;
            (of.began_us <= now_us).then_some((of, it))
        }));
        all.sort_by_key(|(of, _)| std::cmp::Reverse(of.began_us));
        Ok(all)
    }
}

/// Adds to a failure what the newest backup could not read.
fn with_gaps(open: &[Gap], error: Error) -> Error {
    if open.is_empty() {
        return error;
    }
    Error::new(error.kind(), format!("{}: {error}", gaps::summary(open)))
}

/// The times that stay. Only days and weeks with a backup count, so a long pause deletes no more.
fn kept(descending_us: &[u64], keep: KeepConfig) -> BTreeSet<u64> {
    let newest_of_each = |(span_us, count): (u64, usize)| {
        // 1970 began three days after a Monday.
        let span = move |us: &u64| (us + 3 * DAY_US) / span_us;
        descending_us.chunk_by(move |a, b| span(a) == span(b)).take(count).map(|of| of[0])
    };
    let rules = [(1, keep.last), (DAY_US, keep.days), (7 * DAY_US, keep.weeks)];
    rules.into_iter().flat_map(newest_of_each).collect()
}
