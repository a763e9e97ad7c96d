//! Range search on top of an index that only finds the k nearest rows.
//!
//! A graph cannot stop at a distance; its cost depends on the number of rows requested. So we
//! request a few rows, then four times as many, for as long as all results are in range. The last
//! search costs more than all earlier ones together. A range with few rows is therefore cheap,
//! whatever `k` is.

use crate::pools::Memory;
use crate::{Found, Search, Work};

/// Rows requested at first, or the effort if that is larger.
const FIRST: usize = 32;

/// The factor by which the request grows when all results are within the bound.
const GROWTH: usize = 4;

/// Finds with `find` the nearest `search.k` rows within `search.within`, asking for
/// no more rows than that makes necessary.
pub(crate) fn widen<S, E>(
    search: &Search<'_>,
    scratch: &mut Memory<'_, S>,
    mut find: impl FnMut(&Search<'_>, &mut Memory<'_, S>) -> Result<Found, E>,
) -> Result<Found, E> {
    let is_bounded = search.within < f32::INFINITY;
    let mut k = if is_bounded { search.effort.max(FIRST).min(search.k) } else { search.k };
    let mut work = Work::default();
    loop {
        // An effort below `k` holds only for the `k` that it was measured with.
        let effort = if is_bounded { search.effort.max(k) } else { search.effort };
        let mut found = find(&Search { k, effort, ..*search }, scratch)?;
        work += found.work;
        let came = found.neighbors.len();
        found.cut(search.within);
        if work.is_cut || k == search.k || came < k || found.neighbors.len() < came {
            return Ok(Found { work, ..found });
        }
        scratch.pools.put_results(found.neighbors);
        k = k.saturating_mul(GROWTH).min(search.k);
    }
}
