//! Finds the true neighbours of searches with as few passes over the rows as their filters allow.
//!
//! A pass waits for the memory, so it serves many queries in little more than the time of one.

use crate::auditor::Asked;
use std::sync::Arc;
use vicinal_index::{Neighbor, Vectors, truths};
use vicinal_types::{Bitmap, Cancel, Stopped};

/// Queries under several filters share a pass over all rows if more than one in this many passes. Others
/// read only the rows that pass.
const ROWS_PER_PASSING: usize = 16;

/// That pass keeps so many times the rows that it should take to find enough that pass.
const SPARE: usize = 4;

/// The nearest allowed rows of searches that want equally many.
pub(super) fn true_neighbors(
    vectors: &Vectors,
    all: &[Asked],
    cancel: &Cancel,
) -> Result<Vec<Vec<Neighbor>>, Stopped> {
    by_passes(all, |queries, k, allowed| truths(vectors, queries, k, allowed, cancel))
}

/// `pass` finds the `k` nearest allowed rows of each of some contiguous queries.
fn by_passes(
    all: &[Asked],
    mut pass: impl FnMut(&[u8], usize, Option<&Bitmap>) -> Result<Vec<Vec<Neighbor>>, Stopped>,
) -> Result<Vec<Vec<Neighbor>>, Stopped> {
    let Some(first) = all.first() else { return Ok(Vec::new()) };
    let k = first.setting.ladder.group.wanted();
    let mask = |asked: &Asked| asked.setting.allowed.as_ref().map(Arc::as_ptr);
    if all.iter().all(|asked| mask(asked) == mask(first)) {
        return pass(&queries(all.iter()), k, first.setting.allowed.as_deref());
    }
    let rarity = |asked: &Asked| 1_usize << asked.setting.ladder.group.halvings;
    let is_broad = |asked: &&Asked| rarity(asked) < ROWS_PER_PASSING;
    // On their own, they would read so many sixteenths of the rows.
    let read: usize = all.iter().filter(is_broad).map(|of| ROWS_PER_PASSING / rarity(of)).sum();
    let shares = |asked: &&Asked| read > ROWS_PER_PASSING && is_broad(asked);
    let sharing = all.iter().filter(shares);
    let depth = sharing.clone().map(|asked| k * rarity(asked) * SPARE).max();
    let shared = depth.map(|depth| pass(&queries(sharing), depth, None)).transpose()?;
    let mut shared = shared.into_iter().flatten();
    let of_one = |asked: &Asked| {
        let allowed = asked.setting.allowed.as_deref();
        let mut nearest = shares(&asked).then(|| shared.next()).flatten().unwrap_or_default();
        nearest.retain(|near| allowed.is_none_or(|allowed| allowed.contains(near.row)));
        nearest.truncate(k);
        if nearest.len() < k { Ok(pass(&asked.query, k, allowed)?.concat()) } else { Ok(nearest) }
    };
    all.iter().map(of_one).collect()
}

fn queries<'a>(some: impl Iterator<Item = &'a Asked>) -> Vec<u8> {
    Vec::from_iter(some.map(|asked| &asked.query[..])).concat()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::auditor::{Cohort, Setting};
    use vicinal_planner::{EffortUnit, Ladder, Route};

    const ROWS: u32 = 10_000;

    /// A search whose query is one byte. The rows from that number on are the nearest, in their order.
    fn asked(query: u8, passes: fn(&u32) -> bool) -> Asked {
        let mut allowed = Bitmap::new(ROWS as usize);
        (0..ROWS).filter(passes).for_each(|row| _ = allowed.insert(row));
        let passing = allowed.count() as u64;
        let ladder = Ladder::new(Route::Walk, EffortUnit::Candidates, 10, ROWS.into(), passing);
        let setting = Setting { ladder, allowed: Some(Arc::new(allowed)), rows: ROWS };
        Asked::new(&[query], setting, Cohort::default())
    }

    fn nearest(query: u8, k: usize, allowed: Option<&Bitmap>) -> Vec<Neighbor> {
        let rows = (query.into()..ROWS).filter(|row| allowed.is_none_or(|of| of.contains(*row)));
        rows.take(k).map(|row| Neighbor { key: row as f32, row }).collect()
    }

    /// The queries of each pass.
    fn passes(all: &[Asked]) -> Vec<Vec<u8>> {
        let mut passes = Vec::new();
        let found = by_passes(all, |queries, k, allowed| {
            passes.push(queries.to_vec());
            Ok(queries.iter().map(|query| nearest(*query, k, allowed)).collect())
        });
        let expected = all.iter().map(|of| nearest(of.query[0], 10, of.setting.allowed.as_deref()));
        assert_eq!(found, Ok(expected.collect()));
        passes
    }

    #[test]
    fn a_rare_filter_leaves_the_others_their_shared_pass() {
        let all = [
            asked(1, |row| row % 2 == 0),
            asked(2, |row| row % 50 == 0),
            asked(3, |row| *row != 4),
            asked(4, |row| *row > 5_000),
            asked(5, |row| row % 9 == 0),
        ];
        assert_eq!(passes(&all), [vec![1, 3, 4, 5], vec![2], vec![4]], "4 finds its rows far away");
        assert_eq!(passes(&all[..2]), [[1], [2]], "they read less than all rows");
    }
}
