//! Searches an index at one rung after another, as an audit does.

use std::cell::Cell;
use vicinal_index::{Attempt, Guide, Neighbor, Scratch, SearchError, Work};
use vicinal_planner::{Ladder, Rerun, Route};
use vicinal_types::Standing;

/// An audit ends at the rung that misses at most one in so many rows.
const MISSED_ONE_IN: usize = 500;

/// Searches one index for one query, with an effort.
pub(crate) type Find<'a> =
    &'a dyn Fn(usize, Guide<'_>, &mut Scratch) -> Result<Attempt, SearchError>;

/// The keys of some rows.
pub(crate) fn keys(rows: &[Neighbor]) -> Vec<f32> {
    rows.iter().map(|row| row.key).collect()
}

/// The standing of a search that has ended with these rows, and is no walk.
pub(crate) fn standing_of(rows: &[Neighbor], ladder: &Ladder) -> Standing {
    let key = |at: usize| rows.get(at).map_or(f32::INFINITY, |row| row.key);
    Standing {
        first: key(0),
        last: key(ladder.group.wanted() - 1),
        passing_links: None,
        vertices: 0,
    }
}

/// Searches at one rung. Returns no standing if the route does not suit the query.
pub(crate) fn run_once(
    ladder: &Ladder,
    rung: usize,
    find: Find<'_>,
    scratch: &mut Scratch,
) -> Result<(Attempt, Option<Standing>), SearchError> {
    let guide = match ladder.group.route {
        Route::Codes => Guide::Codes,
        Route::Lists => Guide::Lists,
        Route::Own => Guide::Own,
        Route::Walk => {
            let reached = Cell::new(0);
            let last = Cell::new(None);
            let judge = |standing| {
                last.set(Some(standing));
                reached.set(reached.get() + 1);
                (reached.get() <= rung).then(|| ladder.effort(reached.get()))
            };
            return Ok((find(ladder.effort(0), Guide::Walk(&judge), scratch)?, last.get()));
        }
    };
    let attempt = find(ladder.effort(rung), guide, scratch)?;
    let standing = attempt.neighbors.as_ref().map(|rows| standing_of(rows, ladder));
    Ok((attempt, standing))
}

/// Searches from rung 0 on, until the true neighbours are found or the ladder ends.
pub(crate) fn reruns(
    ladder: &Ladder,
    truth: &[Neighbor],
    find: Find<'_>,
    visits_of: impl Fn(&Work) -> u64,
    scratch: &mut Scratch,
) -> Result<Vec<Option<Rerun>>, SearchError> {
    let mut reruns = Vec::new();
    let Some(last) = truth.get(ladder.group.wanted() - 1) else { return Ok(reruns) };
    for rung in (0..).take_while(|rung| ladder.has(*rung)) {
        let (Attempt { neighbors, work }, standing) = run_once(ladder, rung, find, scratch)?;
        let keys = keys(neighbors.as_deref().unwrap_or_default());
        neighbors.into_iter().for_each(|rows| scratch.give_back(rows));
        let found = keys.partition_point(|key| *key <= last.key);
        reruns.push(standing.map(|standing| Rerun { standing, keys, visits: visits_of(&work) }));
        if found + truth.len() / MISSED_ONE_IN >= truth.len() {
            break;
        }
    }
    Ok(reruns)
}
