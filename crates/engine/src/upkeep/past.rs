//! Ends the past and the drops when they are old, or take room that writes may need.

use super::Upkeep;
use crate::options::EngineOptions;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};
use vicinal_shard::Shard;
use vicinal_types::Result;

/// The drops that a node keeps. A start reads them all.
const DROPS_MAX: usize = 1_000;

/// Each part that goes costs a sync, and the ticker has other work.
const REMOVALS_MAX: usize = 64;

/// Nothing expires for an hour after the wall clock has jumped ahead by more than that. It may come back.
const JUMP: Duration = Duration::from_secs(3_600);

/// The state that one round leaves to the next.
#[derive(Default)]
pub(super) struct Forgetting {
    /// Both clocks in the last round.
    last: Option<(Instant, u64)>,
    jumped_at: Option<Instant>,
    has_failed: bool,
}

/// The past of a shard, or a drop.
struct Holder {
    bytes: u64,
    oldest_micros: u64,
    what: Held,
}

enum Held {
    Past(Arc<Shard>),
    Drop(u64),
}

impl Forgetting {
    pub(super) fn round(&mut self, upkeep: &Upkeep, options: &EngineOptions) {
        upkeep.catalogue.add_old_stages(upkeep.branches.end_leases(None));
        let (shards, room) = (upkeep.catalogue.shards(), upkeep.background.disk_room());
        let count = || {
            let of_shards = shards.iter().map(|shard| shard.files().past_figures().bytes);
            let bytes = of_shards.chain(upkeep.branches.dropped(|of| of.bytes)).sum();
            if bytes < room.past_bytes() {
                room.look();
            }
            room.set_past(bytes);
            bytes
        };
        let mut outcome =
            self.expired(options).map_or(Ok(()), |micros| expire(upkeep, &shards, micros));
        let (bytes, most) = (count(), Some(options.history.bytes).filter(|bytes| *bytes > 0));
        let excess = room.past_excess().max(most.map_or(0, |most| bytes.saturating_sub(most)));
        if bytes.min(excess) > 0 {
            let (free, made) = (room.free_bytes(), make_room(upkeep, excess));
            // Under `storage.limit_bytes` the free bytes may show the removals only in the next round.
            let removed = bytes.saturating_sub(count());
            let unseen = free.zip(room.free_bytes()).map(|(then, now)| then.saturating_sub(now));
            room.add_past(unseen.unwrap_or(0).min(removed));
            // What cannot go is no room for writes.
            outcome = outcome.and(made.inspect_err(|_| room.set_past(0)));
        }
        let had_failed = std::mem::replace(&mut self.has_failed, outcome.is_err());
        if let Some(error) = outcome.err().filter(|_| !had_failed) {
            tracing::warn!("a part of the past stays for now: {error}");
        }
    }

    /// The time up to which all has expired, if the clock can be trusted.
    fn expired(&mut self, options: &EngineOptions) -> Option<u64> {
        let (now, wall) = (options.clock.now(), options.clock.unix_micros());
        if let Some((then, before)) = self.last.replace((now, wall))
            && Duration::from_micros(wall.saturating_sub(before))
                > now.saturating_duration_since(then) + JUMP
        {
            self.jumped_at = Some(now);
        }
        match u64::try_from(options.history.keep.as_micros()).unwrap_or(u64::MAX) {
            0 => Some(u64::MAX),
            keep => {
                self.jumped_at.is_none_or(|at| now >= at + JUMP).then(|| wall.saturating_sub(keep))
            }
        }
    }
}

fn expire(upkeep: &Upkeep, shards: &[Arc<Shard>], micros: u64) -> Result<()> {
    upkeep.background.erased_names.expire(micros);
    let ids = BTreeSet::from_iter(upkeep.branches.dropped(|of| of.drop.id));
    let beyond = ids.iter().nth_back(DROPS_MAX).copied();
    let mut outcome =
        upkeep.branches.remove_dropped(|of| of.micros <= micros || Some(of.id) <= beyond);
    let is_due = |of: &&Arc<Shard>| {
        of.files().past_figures().oldest_micros.is_some_and(|oldest| oldest <= micros)
    };
    for shard in shards.iter().filter(is_due).take(REMOVALS_MAX) {
        outcome = outcome.and(shard.files().expire_past(micros));
    }
    outcome
}

/// Lets the oldest go first, in the database that has most.
fn make_room(upkeep: &Upkeep, mut excess: u64) -> Result<()> {
    let (mut all, mut outcome) = (BTreeMap::<String, Vec<Holder>>::new(), Ok(()));
    for live in upkeep.catalogue.names().all() {
        all.entry(live.info.database.clone())
            .or_default()
            .extend(live.shards.open().filter_map(holder_of));
    }
    for of in upkeep.branches.dropped(Clone::clone) {
        let holder =
            Holder { bytes: of.bytes, oldest_micros: of.drop.micros, what: Held::Drop(of.drop.id) };
        all.entry(of.drop.database).or_default().push(holder);
    }
    let sum = |holders: &[Holder]| holders.iter().map(|of| of.bytes).sum::<u64>();
    for _ in 0..REMOVALS_MAX {
        let Some(holders) = all.values_mut().max_by_key(|of| sum(of)) else { break };
        holders.sort_by_key(|of| std::cmp::Reverse(of.oldest_micros));
        let before = sum(holders);
        let Some(oldest) = holders.pop().filter(|_| excess > 0) else { break };
        let removed = match oldest.what {
            Held::Drop(id) => upkeep.branches.remove_dropped(|of| of.id == id),
            // Its later parts may be younger than those of others, so it gives only its share.
            Held::Past(shard) => {
                let shrunk = shard.files().shrink_past(excess / (before / oldest.bytes));
                shrunk.map(|()| holders.extend(holder_of(&shard)))
            }
        };
        if removed.is_ok() {
            excess = excess.saturating_sub(before.saturating_sub(sum(holders)));
        }
        outcome = outcome.and(removed);
    }
    outcome
}

fn holder_of(shard: &Arc<Shard>) -> Option<Holder> {
    let figures = Some(shard.files().past_figures()).filter(|of| of.bytes > 0)?;
    let oldest_micros = figures.oldest_micros.unwrap_or(0);
    Some(Holder { bytes: figures.bytes, oldest_micros, what: Held::Past(Arc::clone(shard)) })
}
