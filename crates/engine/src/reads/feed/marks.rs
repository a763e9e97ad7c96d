//! Where a page of the feed begins in each shard, and the refusal of a start that is out of reach.

use super::{Changes, FeedStart};
use crate::catalogue::Member;
use crate::handle::CollectionHandle;
use crate::reads::Reading;
use crate::reads::feed_cursor::FeedCursor;
use crate::reads::past::time_text;
use crate::request::Collection;
use std::sync::Arc;
use vicinal_shard::{FeedMark, Listing, ListingScope, Moment, Shard};
use vicinal_types::{Error, Result, SlotRange, TenantKey};

const OUT_OF_REACH: &str = "the cursor is out of reach";

const OTHER_HISTORY: &str =
    "the cursor is of another history, as after a recovery that has lost writes";

const LACKS_SHARD: &str =
    "the cursor lacks a shard, as does one for other tenants or from a partial export";

/// A shard, and how far a reader has come in its changes.
pub(super) struct ShardMark<'a> {
    pub(super) member: &'a Member,
    pub(super) mark: FeedMark,
}

impl CollectionHandle {
    /// The shards that the filter reaches, and where each begins.
    pub(super) fn first_marks<'a>(
        &self,
        reading: &'a Reading,
        asked: &Changes,
    ) -> Result<Vec<ShardMark<'a>>> {
        let is_reached = |member: &&Member| {
            reading.keys.as_ref().is_none_or(|keys| {
                keys.iter().any(|key| member.slots.contains(SlotRange::slot_of(key.hash())))
            })
        };
        let reached = reading.live.shards.members().iter().filter(is_reached);
        reached
            .map(|member| Ok(ShardMark { member, mark: self.first_mark(reading, member, asked)? }))
            .collect()
    }

    fn first_mark(&self, reading: &Reading, member: &Member, asked: &Changes) -> Result<FeedMark> {
        let collection = &reading.live.info;
        let shard = reading.live.shards.shard(member)?;
        let mark_at = |moment: Option<Moment>| {
            let scope = self.listing_scope(&collection.spec.schema, member, asked);
            shard.files().mark_at(moment, scope)
        };
        let mark = match &asked.start {
            FeedStart::Now => mark_at(None)?.ok_or("the past has just ended"),
            FeedStart::Since(micros) => {
                // No write is passed over for its time, since a gap is worse than an early start.
                let moment = Moment { now_micros: u64::MAX, ..self.engine.moment(*micros)? };
                mark_at(Some(moment))?.ok_or("the moment is out of reach")
            }
            FeedStart::After(cursor) => self.mark_of(cursor, collection, member),
        };
        mark.map_err(|cause| refusal(shard, cause))
    }

    /// A cursor's mark for one shard, or the cause why the cursor does not fit.
    fn mark_of(
        &self,
        cursor: &FeedCursor,
        collection: &Collection,
        member: &Member,
    ) -> std::result::Result<FeedMark, &'static str> {
        if cursor.origin != (self.engine.identity().cluster_id, collection.id) {
            return Err("the cursor is of another collection or cluster");
        }
        if cursor.schema_version > collection.schema_version {
            return Err(OTHER_HISTORY);
        }
        cursor.mark(member.slots).ok_or(LACKS_SHARD)
    }
}

/// The changes after a mark, unless some are missing that a reader of these tenants needs.
pub(super) fn listing_after(
    shard: &Shard,
    mark: FeedMark,
    scope: ListingScope<'_>,
    keys: Option<&[TenantKey]>,
) -> Result<Arc<Listing>> {
    let listing = shard.files().changes(mark, scope)?;
    let listing = listing.ok_or_else(|| refusal(shard, OUT_OF_REACH))?;
    if !listing.knows(mark) {
        return Err(refusal(shard, OTHER_HISTORY));
    }
    if let Some(micros) = listing.gap_micros(mark, keys) {
        let cause = "their ids were kept only in memory, since history.store_erased_ids is false";
        return Err(erased_since(micros, cause));
    }
    Ok(listing)
}

/// Refuses a cursor whose reader cannot be told of the deletes of erased rows.
pub(super) fn erased_since(micros: u64, cause: &str) -> Error {
    Error::invalid(format!(
        "{OUT_OF_REACH}: rows up to {} are erased, and {cause}; export the rows, and go on from the export's cursor",
        time_text(micros)
    ))
    .reaching_back_to(micros)
}

fn refusal(shard: &Shard, cause: &str) -> Error {
    let earliest = shard.files().past_figures().feed_earliest_micros;
    let reach = if earliest == 0 { "its first write".to_owned() } else { time_text(earliest) };
    Error::invalid(format!("{cause}, and the collection's history goes back to {reach}; export the rows, and go on from the export's cursor"))
        .reaching_back_to(earliest)
}
