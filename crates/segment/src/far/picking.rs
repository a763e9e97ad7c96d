//! The first trip of a far search: the codes of the nearest lists tell which rows to compare.

use crate::pack::{FarColumns, FarVectors};
use std::ops::Range;
use vicinal_index::{Allowed, Estimates, FarLists, ListPiece, Probe, Terms};
use vicinal_tier::{Caching, Fetcher};
use vicinal_types::{Cancel, Result};

/// A far segment whose lists are read.
#[derive(Clone, Copy)]
pub(crate) struct Listed<'a> {
    /// The caller's number for it.
    pub(crate) target: u32,
    pub(crate) far: &'a FarColumns,
    pub(crate) vectors: &'a FarVectors,
    pub(crate) lists: &'a FarLists,
    pub(crate) allowed: Allowed<'a>,
    pub(crate) effort: usize,
}

/// A row whose vector is compared with a query.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Pick {
    pub(crate) target: u32,
    pub(crate) place: u32,
    pub(crate) query: usize,
}

/// A look for the nearest rows of some segments together.
pub(crate) struct Picking<'a> {
    pub(crate) segments: &'a [Listed<'a>],
    /// The rows that each query wants.
    pub(crate) wanted: usize,
    pub(crate) fetcher: &'a Fetcher,
    pub(crate) cancel: &'a Cancel,
    /// Whether warm-up learns from its reads.
    pub(crate) is_counted: bool,
}

/// One query's look at one list.
struct Look {
    segment: usize,
    list: u32,
    /// The query's position among those of the trip.
    query: usize,
    terms: Terms,
}

impl Picking<'_> {
    /// The rows that a query usually compares.
    pub(crate) fn compared(&self) -> usize {
        let each = self.segments.iter().map(|one| one.lists.compared(self.wanted, one.effort));
        let compared = each.max().unwrap_or(0);
        // Among the rows of many segments, more estimates lie close together.
        compared.saturating_add(compared / 4 * self.segments.len().max(1).ilog2() as usize)
    }

    /// The rows with the best estimates of some of the queries, by segment and place.
    pub(crate) fn picks(&self, queries: &[&[u8]], some: Range<usize>) -> Result<Vec<Pick>> {
        let probes = self.probes(&queries[some.clone()])?;
        let looks = looks(&probes);
        let mut pieces = Vec::with_capacity(looks.len());
        let mut asked = Vec::with_capacity(looks.len());
        for looks in looks.chunk_by(|a, b| a.segment == b.segment && a.list == b.list) {
            let Listed { far, vectors, lists, .. } = self.segments[looks[0].segment];
            if self.is_counted {
                far.pack.count_read(vectors.first_list + looks[0].list as usize);
            }
            for (piece, places) in vectors.code_pieces(lists, looks[0].list) {
                pieces.push(far.piece(piece));
                asked.push((places, looks));
            }
        }
        let mut best = vec![Estimates::new(self.wanted, self.compared()); some.len()];
        self.fetcher.each(&pieces, Caching::Both, &mut |at, codes| {
            let (places, looks) = &asked[at];
            let Listed { target, far, lists, allowed, .. } = self.segments[looks[0].segment];
            let is_whole = looks.iter().all(|&Look { segment, query, terms, .. }| {
                let piece = ListPiece { codes, places: places.clone(), segment: target };
                lists.estimate((&probes[segment][query], terms), piece, allowed, &mut best[query])
            });
            if at % 64 == 63 {
                self.cancel.check()?;
            }
            is_whole.then_some(()).ok_or_else(|| far.wrong(pieces[at].number))
        })?;
        let mut picks = Vec::from_iter(some.zip(best).flat_map(|(query, best)| {
            best.into_places().map(move |(target, place)| Pick { target, place, query })
        }));
        picks.sort_unstable();
        Ok(picks)
    }

    /// The lists to read, by segment and query.
    fn probes(&self, queries: &[&[u8]]) -> Result<Vec<Vec<Probe>>> {
        let mut probes = Vec::new();
        for &Listed { lists, allowed, effort, .. } in self.segments {
            self.cancel.check()?;
            probes.push(
                queries
                    .iter()
                    .map(|query| lists.probe(query, (self.wanted, effort), allowed))
                    .collect(),
            );
        }
        Ok(probes)
    }
}

/// All looks, with those at one list side by side.
fn looks(probes: &[Vec<Probe>]) -> Vec<Look> {
    let mut looks = Vec::new();
    for (segment, probes) in probes.iter().enumerate() {
        let start = looks.len();
        for (query, probe) in probes.iter().enumerate() {
            looks.extend(probe.lists.iter().map(|&(list, terms)| Look {
                segment,
                list,
                query,
                terms,
            }));
        }
        // One query takes its nearest lists first, so that few estimates of the others count.
        if probes.len() > 1 {
            looks[start..].sort_unstable_by_key(|look| (look.list, look.query));
        }
    }
    looks
}
