//! Searches the far segments of a view. All of them and all queries share each trip to the store.
//!
//! The first trip reads the codes of the nearest lists. The second reads the vectors with the best
//! estimates, and those of the segments that are scanned. A radius or a page may need more rows than
//! that has found, and then asks again for four times as many. A search for a recall also asks again if
//! its class needs more effort than is usual (`climbs`).

mod climbs;

use super::{Question, SegmentPlan};
use crate::far::{Listed, Pick, Picking};
use crate::fetch::by_distance;
use crate::pack::{FarColumns, FarVectors};
use crate::scratches::Candidate;
use crate::view::View;
use bytes::Bytes;
use vicinal_distance::Comparer;
use vicinal_index::{Allowed, FarLists, KeyRange};
use vicinal_planner::{Climb, EffortUnit, SearchPlan};
use vicinal_tier::{Caching, Fetcher, Piece};
use vicinal_types::Result;

/// The pairs of a query and a segment that share a trip. Each has tables of a few kilobytes.
const PROBES_MAX: usize = 8_192;

/// The rows that the queries of one trip usually compare. They keep eight times as many estimates.
const ESTIMATES_MAX: usize = 1 << 18;

/// Factor by which the request grows when too few of the results are wanted.
const GROWTH: usize = 4;

/// A search of all far segments of a view.
pub struct FarSearch<'a> {
    /// What is asked.
    pub question: &'a Question,
    /// The segments.
    pub view: &'a View,
    /// The plan of each.
    pub parts: &'a [SegmentPlan],
    /// Reads the pieces. A segment that it has lost is left out.
    pub fetcher: &'a Fetcher,
    /// Computes the keys.
    pub comparer: Comparer,
}

/// A far segment with rows that pass.
#[derive(Clone, Copy)]
struct Target<'a> {
    /// Its position in the view.
    at: usize,
    far: &'a FarColumns,
    of: &'a FarVectors,
    allowed: Allowed<'a>,
    passing: u64,
    /// Its lists and the effort. None if it is scanned.
    lists: Option<(&'a FarLists, usize)>,
    /// Its own climb, if its lists are searched for a recall.
    climb: Option<Climb>,
}

/// The rows of one query.
#[derive(Clone, Default)]
struct Found {
    /// All that were compared for their estimates.
    estimated: Vec<Candidate>,
    /// The nearest of those that scans have found in the range of keys.
    scanned: Vec<Candidate>,
    /// No scanned row beyond it can count.
    bound: Option<f32>,
}

impl<'a> FarSearch<'a> {
    /// The `k` nearest rows of each of the contiguous queries in order, and the distances computed.
    ///
    /// # Errors
    /// As [`Fetcher::each`], or if the search is stopped.
    pub fn nearest(&self, queries: &[u8], k: usize) -> Result<(Vec<Vec<Candidate>>, u64)> {
        let question = self.question;
        let queries: Vec<_> = queries.chunks_exact(question.vector.row_bytes()).collect();
        let mut targets: Vec<_> = (0..self.parts.len()).filter_map(|at| self.target(at)).collect();
        let (mut answers, mut distances) = (vec![Vec::new(); queries.len()], 0);
        let mut open: Vec<usize> = (0..queries.len()).filter(|_| !targets.is_empty()).collect();
        let first =
            question.passed_over.map(|each| k.saturating_add(each.saturating_mul(targets.len())));
        let mut wanted = first.unwrap_or_else(|| question.first_k(EffortUnit::Lists(0)).min(k));
        // A page may want more rows than any one segment was planned for.
        for target in &mut targets {
            if target.climb.is_some_and(|climb| climb.ladder.group.k() < wanted) {
                self.replan(target, wanted);
            }
        }
        while !open.is_empty() {
            let asked: Vec<_> = open.iter().map(|at| queries[*at]).collect();
            let found = match self.lead(&targets) {
                Some(lead) => self.climb(&lead, &targets, &asked, k, &mut distances)?,
                None => self.round(&targets, &asked, (k, wanted), &mut distances)?,
            };
            let mut found = found.into_iter().map(|found| self.settle(found, (k, wanted)));
            open.retain(|at| found.next().flatten().map(|rows| answers[*at] = rows).is_none());
            wanted = wanted.saturating_mul(GROWTH);
            targets
                .iter_mut()
                .filter(|_| !open.is_empty())
                .for_each(|target| self.replan(target, wanted));
        }
        Ok((answers, distances))
    }

    /// Calls `show` for each row of a segment that passes and whose key is in the wanted range.
    /// Returns the distances computed.
    ///
    /// # Errors
    /// As [`nearest`](Self::nearest).
    pub fn each_row(
        &self,
        query: &[u8],
        at: usize,
        show: &mut dyn FnMut(Candidate),
    ) -> Result<u64> {
        let Some(target) = self.target(at) else { return Ok(0) };
        let (pieces, mut distances) = (target.scanned_pieces(), 0);
        self.fetcher.each(&pieces, caching(&pieces), &mut |at, content| {
            distances +=
                self.scan(target, (pieces[at].number, content), &[query], &mut |_, row| show(row))?;
            Ok(())
        })?;
        Ok(distances)
    }

    /// The rows of its segments that pass.
    pub fn passing_rows(&self) -> u64 {
        (0..self.parts.len()).filter_map(|at| self.target(at)).map(|target| target.passing).sum()
    }

    fn target(&self, at: usize) -> Option<Target<'a>> {
        let (far, part) = (self.view.segments[at].far()?, &self.parts[at]);
        let of = far.vectors(self.question.column)?;
        let passing = part.passing.count;
        let allowed = of.allowed(part.passing.rows.as_deref(), passing);
        let is_searched = passing > 0 && self.fetcher.loss(&far.pack).is_none();
        is_searched.then(|| Target {
            at,
            far,
            of,
            allowed,
            passing,
            lists: lists_of(of, part.plan),
            climb: part.climb,
        })
    }

    /// Plans a segment for more rows than at first.
    fn replan(&self, target: &mut Target<'a>, wanted: usize) {
        let (question, Target { far, passing, .. }) = (self.question, *target);
        let best =
            question.far_facts(far, passing, wanted, |of| of.ways(question.effort, wanted).best());
        let best = best.expect("the column of a target is far");
        // The report counts climbs only where the first plan had one.
        if best.climb.and(self.parts[target.at].climb).is_none() {
            question.shortfall.went_farther(best.recall);
        }
        target.climb = best.climb;
        target.lists = lists_of(target.of, best.plan);
    }

    /// Looks for the `wanted` nearest rows by their codes, and the `k` nearest by scans.
    fn round(
        &self,
        targets: &[Target<'a>],
        queries: &[&[u8]],
        (k, wanted): (usize, usize),
        distances: &mut u64,
    ) -> Result<Vec<Found>> {
        let listed = Vec::from_iter((0..).zip(targets).filter_map(|(target, one)| {
            let (lists, effort) = one.lists?;
            Some(Listed {
                target,
                far: one.far,
                vectors: one.of,
                lists,
                allowed: one.allowed,
                effort,
            })
        }));
        let cancel = &self.question.cancel;
        let picking =
            Picking { segments: &listed, wanted, fetcher: self.fetcher, cancel, is_counted: true };
        let together = (PROBES_MAX / listed.len().max(1))
            .min(ESTIMATES_MAX / picking.compared().max(1))
            .max(1);
        let mut found = vec![Found::default(); queries.len()];
        for first in (0..queries.len()).step_by(together) {
            let some = first..queries.len().min(first + together);
            let picks = picking.picks(queries, some)?;
            let scanned = targets.iter().filter(|target| first == 0 && target.lists.is_none());
            let scans: Vec<_> = scanned
                .flat_map(|of| of.scanned_pieces().into_iter().map(|piece| (*of, piece)))
                .collect();
            *distances += picks.len() as u64
                + self.compare((targets, &picks), &scans, (queries, k), &mut found)?;
        }
        Ok(found)
    }

    /// The second trip. Returns the distances that the scans have computed.
    fn compare(
        &self,
        (targets, picks): (&[Target<'a>], &[Pick]),
        scans: &[(Target<'a>, Piece<'a>)],
        (queries, k): (&[&[u8]], usize),
        found: &mut [Found],
    ) -> Result<u64> {
        let piece = |pick: &Pick| {
            let target = &targets[pick.target as usize];
            target.far.piece(target.of.piece_of(pick.place))
        };
        let same = |a: &Pick, b: &Pick| a.target == b.target && piece(a).number == piece(b).number;
        let picks: Vec<_> = picks.chunk_by(same).collect();
        let of_scans = scans.iter().map(|(_, piece)| *piece);
        let pieces: Vec<_> = picks.iter().map(|picks| piece(&picks[0])).chain(of_scans).collect();
        let mut distances = 0;
        let mut take = |at: usize, content: &Bytes| {
            let number = pieces[at].number;
            let Some(picks) = picks.get(at) else {
                let keep = &mut |query: usize, row| self.keep(&mut found[query], row, k);
                distances +=
                    self.scan(scans[at - picks.len()].0, (number, content), queries, keep)?;
                return Ok(());
            };
            let Target { at: segment, far, of, .. } = targets[picks[0].target as usize];
            let (vectors, _) = of.split(number, content).ok_or_else(|| far.wrong(number))?;
            let (first, width) = (of.places(number).start, of.kind.row_bytes());
            for &Pick { place, query, .. } in *picks {
                let key = self
                    .comparer
                    .key(queries[query], &vectors[(place - first) as usize * width..][..width]);
                found[query].estimated.push(Candidate {
                    key,
                    segment,
                    row: of.order.rows[place as usize],
                });
            }
            self.check(at)
        };
        let long = if caching(&pieces[picks.len()..]) == Caching::Both {
            pieces.len()
        } else {
            picks.len()
        };
        self.fetcher.each(&pieces[..long], Caching::Both, &mut take)?;
        self.fetcher
            .each(&pieces[long..], Caching::Neither, &mut |at, content| take(long + at, content))?;
        Ok(distances)
    }

    /// Compares queries with the rows of a piece that pass. Returns the distances computed.
    fn scan(
        &self,
        Target { at: segment, far, of, allowed, .. }: Target<'_>,
        (piece, content): (u32, &Bytes),
        queries: &[&[u8]],
        show: &mut dyn FnMut(usize, Candidate),
    ) -> Result<u64> {
        self.question.cancel.check()?;
        let (vectors, _) = of.split(piece, content).ok_or_else(|| far.wrong(piece))?;
        let places = of.places(piece);
        far.pack.count_read(of.list_of(places.start));
        // A piece may also have rows beside a window.
        let span = of.order.span();
        let is_allowed = |at: &u32| {
            span.contains(at)
                && allowed.mask.is_none_or(|(mask, _)| mask.contains(of.order.row_at(*at)))
        };
        let within: Vec<_> =
            places.clone().filter(is_allowed).map(|at| at - places.start).collect();
        let mut keys = vec![0.0; within.len()];
        for (number, query) in queries.iter().enumerate() {
            self.comparer.keys_at(query, vectors, &within, &mut keys);
            for (at, &key) in
                within.iter().zip(&keys).filter(|(_, key)| self.question.keys.contains(**key))
            {
                show(number, Candidate { key, segment, row: of.order.row_at(places.start + at) });
            }
        }
        Ok((within.len() * queries.len()) as u64)
    }

    fn keep(&self, found: &mut Found, row: Candidate, k: usize) {
        if found.bound.is_none_or(|bound| row.key <= bound) {
            found.scanned.push(row);
        }
        if found.scanned.len() >= 2 * k + 64 {
            found.bound =
                Some(found.scanned.select_nth_unstable_by(k - 1, by_distance(self.view)).1.key);
            found.scanned.truncate(k);
        }
    }

    /// The `k` nearest rows in the range of keys. None if more than `wanted` must be looked for.
    fn settle(&self, found: Found, (k, wanted): (usize, usize)) -> Option<Vec<Candidate>> {
        let (Found { estimated: mut rows, scanned, .. }, keys) = (found, self.question.keys);
        rows.sort_unstable_by(by_distance(self.view));
        let is_all = rows.len() < wanted;
        rows.truncate(wanted);
        let is_beyond = rows.last().is_some_and(|last| last.key > keys.most);
        rows.retain(|row| keys == KeyRange::ALL || keys.contains(row.key));
        (is_all || is_beyond || rows.len() >= k).then(|| {
            rows.extend(scanned);
            rows.sort_unstable_by(by_distance(self.view));
            rows.truncate(k);
            rows
        })
    }

    /// Looks at the deadline for some of the pieces.
    fn check(&self, at: usize) -> Result<()> {
        if at % 64 == 63 { Ok(self.question.cancel.check()?) } else { Ok(()) }
    }
}

impl<'a> Target<'a> {
    /// The pieces that have rows that pass.
    fn scanned_pieces(&self) -> Vec<Piece<'a>> {
        let (far, of) = (self.far, self.of);
        let Some((mask, _)) = self.allowed.mask else {
            return of.pieces(of.order.span()).map(|piece| far.piece(piece)).collect();
        };
        let places = mask.iter().filter_map(|row| of.order.places.get(row as usize));
        let mut pieces: Vec<_> = places.map(|place| of.piece_of(*place)).collect();
        pieces.sort_unstable();
        pieces.dedup();
        pieces.into_iter().map(|piece| far.piece(piece)).collect()
    }
}

fn lists_of(of: &FarVectors, plan: SearchPlan) -> Option<(&FarLists, usize)> {
    match plan {
        SearchPlan::Index { effort } => of.lists.as_ref().map(|lists| (lists, effort)),
        SearchPlan::Scan | SearchPlan::Skip => None,
    }
}

fn caching(scanned: &[Piece<'_>]) -> Caching {
    let is_long = scanned.iter().map(Piece::bytes).sum::<u64>() > Caching::LONG_BYTES;
    if is_long { Caching::Neither } else { Caching::Both }
}
