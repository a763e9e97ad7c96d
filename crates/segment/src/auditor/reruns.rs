//! Searches an index at one rung after another, as an audit does.

use std::cell::Cell;
use vicinal_index::{Attempt, Guide, Judge, Neighbor, Scratch, SearchError, Work};
use vicinal_planner::{Ladder, Rerun, Route};
use vicinal_types::Standing;
use xxhash_rust::xxh3::xxh3_64;

/// Queries lie on one spot if so many of their nearest rows are the same.
const SPOT_ROWS: usize = 3;

/// An audit ends at the rung that misses at most one in so many rows.
const MISSED_ONE_IN: usize = 500;

/// Searches one index for one query, with an effort.
pub(crate) type Find<'a> =
    &'a dyn Fn(usize, Guide<'_>, &mut Scratch) -> Result<Attempt, SearchError>;

/// The keys of some rows.
pub(crate) fn keys(rows: &[Neighbor]) -> Vec<f32> {
    rows.iter().map(|row| row.key).collect()
}

/// The spot of a query, from the numbers of its true neighbours in order.
pub(crate) fn spot(nearest: impl Iterator<Item = u32>) -> u64 {
    nearest.take(SPOT_ROWS).map(|row| xxh3_64(&row.to_le_bytes())).fold(0, u64::wrapping_add)
}

/// Whether a search with these ascending keys has found so much of the truth that its audit ends.
pub(crate) fn finds_all(keys: &[f32], truth: &[f32]) -> bool {
    let found = truth.last().map_or(0, |last| keys.partition_point(|key| key <= last));
    found + truth.len() / MISSED_ONE_IN >= truth.len()
}

/// The standing of a search that has ended with these rows, and is no walk.
pub(crate) fn standing_of(rows: &[Neighbor], ladder: &Ladder) -> Standing {
    standing_by(ladder, |at| rows.get(at).map(|row| row.key))
}

/// The same from the key at each rank.
pub(crate) fn standing_by(ladder: &Ladder, key: impl Fn(usize) -> Option<f32>) -> Standing {
    let key = |at| key(at).unwrap_or(f32::INFINITY);
    Standing {
        first: key(0),
        last: key(ladder.group.wanted() - 1),
        passing_links: None,
        vertices: 0,
    }
}

/// The way of a route that walks.
pub(crate) fn walk_of<'a>(ladder: &Ladder, judge: Judge<'a>) -> Guide<'a> {
    assert!(ladder.group.route.walks(), "other routes have no judge");
    if ladder.group.route == Route::Gather { Guide::Gather(judge) } else { Guide::Walk(judge) }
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
        Route::Own | Route::Far => Guide::Own,
        Route::Walk | Route::Gather | Route::Onward => {
            let reached = Cell::new(0);
            let last = Cell::new(None);
            let judge = |standing| {
                last.set(Some(standing));
                reached.set(reached.get() + 1);
                (reached.get() <= rung).then(|| ladder.effort(reached.get()))
            };
            let attempt = find(ladder.effort(0), walk_of(ladder, &judge), scratch)?;
            let is_suited = ladder.group.route == Route::Walk || attempt.neighbors.is_some();
            return Ok((attempt, last.get().filter(|_| is_suited)));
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
    let Some(truth) = truth.get(..ladder.group.wanted()).map(keys) else { return Ok(Vec::new()) };
    reruns_until(ladder, &truth, find, visits_of, scratch)
}

/// The same until rows with these ascending keys are found.
pub(crate) fn reruns_until(
    ladder: &Ladder,
    truth: &[f32],
    find: Find<'_>,
    visits_of: impl Fn(&Work) -> u64,
    scratch: &mut Scratch,
) -> Result<Vec<Option<Rerun>>, SearchError> {
    let mut reruns = Vec::new();
    for rung in (0..).take_while(|rung| ladder.has(*rung)) {
        let (Attempt { neighbors, work }, standing) = run_once(ladder, rung, find, scratch)?;
        let keys = keys(neighbors.as_deref().unwrap_or_default());
        neighbors.into_iter().for_each(|rows| scratch.give_back(rows));
        // The last search stands for all higher rungs, with its class. A beam below the wanted rows may leave
        // a vertex of the way there in the last place, so that an easy query looks like a hard one.
        let is_settled =
            !ladder.group.route.walks() || ladder.effort(rung) >= ladder.group.wanted();
        let is_last = is_settled && finds_all(&keys, truth);
        reruns.push(standing.map(|standing| Rerun { standing, keys, visits: visits_of(&work) }));
        if is_last {
            break;
        }
    }
    Ok(reruns)
}

#[cfg(test)]
mod tests {
    use super::*;
    use vicinal_planner::EffortUnit;

    /// The last keys of an audit's searches, all of which find the whole answer. A walk gleans most of it, and
    /// has a far vertex in its last place until its beam covers the ten rows.
    fn lasts(route: Route) -> Vec<f32> {
        let truth = Vec::from_iter((0..10).map(|row| Neighbor { row, key: 0.5 }));
        let find: Find<'_> = &|effort, guide, _| {
            if let Guide::Walk(judge) = guide {
                let mut next = Some(effort);
                while let Some(beam) = next {
                    let last = if beam < 10 { 0.9 } else { 0.5 };
                    next = judge(Standing { first: 0.5, last, passing_links: None, vertices: 0 });
                }
            }
            Ok(Attempt { neighbors: Some(truth.clone()), work: Work::default() })
        };
        let ladder = Ladder::new(route, EffortUnit::Candidates, 10, 10_000, 10_000);
        let reruns = reruns(&ladder, &truth, find, |_| 0, &mut Scratch::default());
        let reruns = reruns.expect("it is not stopped").into_iter().flatten();
        reruns.map(|rerun| rerun.standing.last).collect()
    }

    #[test]
    fn a_walk_stands_for_higher_rungs_only_once_its_class_is_settled() {
        assert_eq!(lasts(Route::Walk), [0.9, 0.9, 0.5]);
        assert_eq!(lasts(Route::Codes), [0.5]);
    }
}
