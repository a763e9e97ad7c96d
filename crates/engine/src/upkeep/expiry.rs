//! Rows that expire: not found from their time on, and deleted an hour later.
//!
//! Times are compared with whole seconds, so that which rows of a segment live is found
//! out once a second, not once a request. What a write finds is decided by the wall
//! clock when it was handed in, in the command itself; declaring another column, or none,
//! changes nothing for commands that are applied again.
//!
//! A wall clock may be ahead for a moment: it was wrong at boot, or in a machine that was
//! resumed, and is set right. Rows that are not found meanwhile must be there afterwards, so
//! none is deleted before its time has been past for an hour in which the clock ran evenly.

use super::Upkeep;
use crate::catalogue::{LiveCollection, Outcome};
use bytes::Bytes;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};
use vicinal_segment::CompiledFilter;
use vicinal_shard::command::{self, CommandClock, Header, expired};
use vicinal_types::{Cancel, Clock, GroupId, Result};

/// Between two looks for expired rows of a collection: what they take comes back a
/// minute later, and a look reads one column.
const PURGE_PERIOD: Duration = Duration::from_secs(60);

/// How long the time of a row has been past when the row is deleted. A clock that is wrong is
/// set right sooner: time servers are asked every few minutes, at boot within one.
const DELETED_AFTER: Duration = Duration::from_secs(3_600);

/// By how much the wall clock may move away from the monotonic one. A leap second is no jump.
const JUMP: Duration = Duration::from_secs(1);

/// Knows which times have been past for so long that rows may be deleted by them.
pub(crate) struct LongPast {
    clock: Arc<dyn Clock>,
    /// Guards since when the wall clock has run evenly, and what it said then. Rank: a leaf.
    even_since: Mutex<(Instant, u64)>,
}

impl LongPast {
    pub(crate) fn new(clock: Arc<dyn Clock>) -> Self {
        let even_since = Mutex::new((clock.now(), clock.unix_micros()));
        Self { clock, even_since }
    }

    /// Looks at the clocks: up to which time, in microseconds since 1970, all has been past
    /// for an hour. None if the wall clock jumped within it, or the engine started.
    pub(crate) fn look(&self) -> Option<u64> {
        let mut even_since = self.even_since.lock();
        let (since, wall_then) = *even_since;
        // The thread may have a pause between two looks, which is no jump.
        let (before, wall, after) = (self.clock.now(), self.clock.unix_micros(), self.clock.now());
        let expected = |now: Instant| wall_then + micros(now.saturating_duration_since(since));
        let (earliest, latest) = (expected(before), expected(after));
        if wall + micros(JUMP) < earliest || wall > latest + micros(JUMP) {
            *even_since = (before, wall);
            return None;
        }
        let is_long_even = before.saturating_duration_since(since) >= DELETED_AFTER;
        is_long_even.then(|| wall.saturating_sub(micros(DELETED_AFTER)))
    }
}

fn micros(duration: Duration) -> u64 {
    u64::try_from(duration.as_micros()).unwrap_or(u64::MAX)
}

/// The command that deletes the rows whose time was past at `long_past`; none if there are
/// none, or if writes cannot be taken now.
pub(crate) fn purge_command(
    live: &LiveCollection,
    long_past: u64,
    times: &CommandClock,
) -> Result<Option<Bytes>> {
    let Ok(shard) = live.shard() else { return Ok(None) };
    if shard.check_writable().is_err() {
        return Ok(None);
    }
    let (spec, time) = (&live.info.spec, times.next(shard.applied_micros()));
    let Some(expired) = expired(spec, long_past) else { return Ok(None) };
    let compiled = CompiledFilter::new(&spec.schema, &expired, time.wall_micros)?;
    if compiled.count(&shard.view(), &Cancel::never())? == 0 {
        return Ok(None);
    }
    let header = Header {
        database: live.database,
        collection: live.info.id,
        schema_version: live.info.schema_version,
        request: None,
        time,
    };
    command::encode_delete_where(&header, &spec.schema, &expired, Vec::new()).map(Some)
}

/// When each collection was looked at last.
#[derive(Default)]
pub(crate) struct Purges(BTreeMap<GroupId, Instant>);

impl Purges {
    /// Proposes the deletion of expired rows where a look is due, and does not wait.
    pub(crate) fn round(&mut self, now: Instant, upkeep: &Upkeep) {
        // In every round, so that no jump of the clock is missed.
        let Some(long_past) = upkeep.long_past.look() else { return };
        let names = upkeep.catalogue.names();
        let expiring = || names.all().filter(|live| live.info.spec.ttl.is_some());
        let groups = || expiring().filter_map(|live| Some(live.shard.as_ref().ok()?.group));
        self.0.retain(|group, _| groups().any(|known| known == *group));
        for live in expiring() {
            let Ok(shard) = &live.shard else { continue };
            let last = self.0.entry(shard.group).or_insert(now);
            if now.saturating_duration_since(*last) < PURGE_PERIOD {
                continue;
            }
            *last = now;
            let collection = live.info.spec.name.clone();
            match purge_command(live, long_past, &upkeep.times) {
                Ok(None) => {}
                Ok(Some(command)) => {
                    let done = move |outcome| report(&collection, outcome);
                    upkeep.node.propose(shard.group, command, Box::new(done));
                }
                Err(error) => {
                    tracing::warn!(%collection, %error, "expired rows could not be deleted");
                }
            }
        }
    }
}

/// Says what a purge came to; the next one tries again.
fn report(collection: &str, outcome: Result<Outcome, vicinal_cluster::ProposeError>) {
    match outcome {
        Ok(Outcome::Shard(Ok(outcome))) => {
            metrics::counter!("vicinal_expired_rows_total").increment(outcome.deleted);
        }
        Ok(Outcome::Shard(Err((_, reason)))) => {
            tracing::warn!(%collection, %reason, "expired rows could not be deleted");
        }
        Ok(Outcome::Catalogue(_)) => {
            tracing::error!(%collection, "the catalogue answered as a shard");
        }
        Err(error) => tracing::warn!(%collection, %error, "expired rows could not be deleted"),
    }
}
