//! The role of a standby.

use super::history::micros_out;
use prost::Message as _;
use vicinal_api::v1;
use vicinal_engine::{Standby, StandbyCopy, StandbyProgress};
use vicinal_types::{CollectionId, Error, Result, limits};

/// The copies of the most collections and shards take less.
const PROGRESS_BYTES_MAX: usize = 2 << 20;

/// Each collection may be kept, missing and failing.
const PROGRESS_ENTRIES_MAX: usize = 4 * limits::COLLECTIONS_MAX;

pub(crate) fn standby_progress_in(
    progress: Option<v1::StandbyProgress>,
) -> Result<StandbyProgress> {
    let progress = progress.unwrap_or_default();
    let bytes = progress.encoded_len();
    let v1::StandbyProgress { copies, missing, failures, listed_us } = progress;
    let entries = copies.len() + missing.len() + failures.len();
    if bytes > PROGRESS_BYTES_MAX || entries > PROGRESS_ENTRIES_MAX {
        return Err(Error::invalid(format!(
            "`progress` has {bytes} bytes in {entries} entries, the limits are {PROGRESS_BYTES_MAX} and {PROGRESS_ENTRIES_MAX}"
        )));
    }
    let copy_in = |copy: v1::StandbyCopy| StandbyCopy {
        source_id: copy.source_id,
        id: CollectionId(copy.collection_id),
        name: copy.name,
        cursor: copy.cursor,
        in_step_micros: copy.in_step_us.unsigned_abs(),
        has_caught_up: copy.has_caught_up,
        owes_erasure: copy.owes_erasure,
        lineage: copy.lineage,
    };
    let copies = copies.into_iter().map(copy_in).collect();
    Ok(StandbyProgress { copies, missing, failures, listed_micros: listed_us.unsigned_abs() })
}

/// It leaves `kept` and `unerased` to the caller.
pub(crate) fn standby_out(database: String, role: Standby, now_micros: u64) -> v1::StandbyRole {
    let partial = role.partial();
    let in_step = role.in_step_micros();
    let end = role.promoted_micros.unwrap_or(now_micros);
    let following = role.following.unwrap_or_default();
    let StandbyProgress { copies, missing, failures, listed_micros } = role.progress;
    let copy_out = |copy: StandbyCopy| v1::StandbyCopy {
        source_id: copy.source_id,
        collection_id: copy.id.0,
        name: copy.name,
        cursor: copy.cursor,
        in_step_us: micros_out(copy.in_step_micros),
        has_caught_up: copy.has_caught_up,
        owes_erasure: copy.owes_erasure,
        lineage: copy.lineage,
    };
    let copies = copies.into_iter().map(copy_out).collect();
    let listed_us = micros_out(listed_micros);
    v1::StandbyRole {
        database,
        promoted_us: role.promoted_micros.map_or(0, micros_out),
        is_whole: partial.is_empty() && !following.source_id.is_empty(),
        source_id: following.source_id,
        source: following.source,
        owner: following.owner,
        reported_us: micros_out(role.reported_micros),
        partial,
        in_step_us: micros_out(in_step),
        lag_us: if in_step == 0 { 0 } else { end.saturating_sub(in_step) },
        has_access: following.has_access,
        was_demoted: role.was_demoted,
        kept: Vec::new(),
        unerased: Vec::new(),
        successor_id: role.successor_id.unwrap_or_default(),
        is_handed_over: role.is_handed_over,
        progress: Some(v1::StandbyProgress { copies, missing, failures, listed_us }),
    }
}
