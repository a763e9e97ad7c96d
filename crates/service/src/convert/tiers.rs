//! The tier of a collection, and the figures of the store and its caches.

use std::time::Duration;
use vicinal_api::v1;
use vicinal_engine::{FarWork, LevelFigures};
use vicinal_types::{Error, Result, Tier, Tiering};

/// Parses a declared tier.
pub(super) fn tiering_in(
    number: i32,
    far_above_bytes: Option<u64>,
    default: Tiering,
) -> Result<Tiering> {
    let tier = match v1::Tier::try_from(number) {
        Ok(v1::Tier::Unspecified) => default.tier,
        Ok(v1::Tier::Near) => Tier::Near,
        Ok(v1::Tier::Far) => Tier::Far,
        Err(_) => return Err(Error::invalid(format!("{number} is no Tier; use 0 to 2"))),
    };
    Ok(Tiering { tier, far_above_bytes: far_above_bytes.unwrap_or(default.far_above_bytes) })
}

pub(super) fn tier_out(tiering: Tiering) -> v1::Tier {
    if tiering.is_far() { v1::Tier::Far } else { v1::Tier::Near }
}

/// Repeats what a declaration says about its tier. One of an earlier release's node names none.
pub(crate) fn tiering_of(spec: &v1::CollectionSpec) -> v1::Tiering {
    let far = spec.columns.iter().filter(|column| column.far());
    v1::Tiering {
        tier: spec.tier().max(v1::Tier::Near).into(),
        far_above_bytes: spec.far_above_bytes(),
        far_columns: far.map(|column| column.name.clone()).collect(),
    }
}

pub(super) fn far_work_out(work: FarWork) -> v1::FarWork {
    let FarWork { trips, requests, l1, l2, store } = work;
    let [l1, l2, store] = [l1, l2, store].map(|level| Some(level_out(level)));
    v1::FarWork { trips, requests, l1, l2, store }
}

/// Converts the work of a cache or the store.
pub(crate) fn level_out(level: LevelFigures) -> v1::LevelWork {
    let LevelFigures { hits, misses, bytes, time } = level;
    v1::LevelWork { hits, misses, bytes, time_us: micros(time) }
}

fn micros(time: Duration) -> u64 {
    u64::try_from(time.as_micros()).unwrap_or(u64::MAX)
}
