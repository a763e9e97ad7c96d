//! Reusing the graphs that held rows before they go into a new graph.
//!
//! Sealed rows come from a growing graph, and merged rows from the graphs of several segments.
//! Their links are just as good in the new graph. Only two kinds are missing: links between rows of
//! different graphs, and replacements for links to removed rows.
//!
//! 1. Every vertex keeps its links. In place of a neighbour that is gone come the neighbours
//!    of that one (as in FreshDiskANN, Singh and others, 2021). Only the nearest of these compete
//!    with the links that stay, since choosing among many is most of the work. In a compact graph, a
//!    vertex that has lost few links gets none.
//! 2. Rows of a smaller graph are searched for in the larger ones, and rows of no graph in
//!    all; among these last ones leaves tell the nearest.
//!    So they do in a dense cluster of a growing graph or an extension, whose links lead to few of its rows.
//! 3. Links of the other direction, which a build adds everywhere, lead from the rows of
//!    larger graphs to those of smaller ones.
//! 4. The landmarks of compact graphs stay landmarks.
//!
//! So nothing is searched for twice: a merge costs walks for the rows of its smaller segments. Those of
//! an extension were searched for in its base already.

use super::body::Body;
use super::candidates::{CANDIDATES, CANDIDATES_PER_LINK, Candidates, EXPANDED_PER_NEAREST, Quota};
use super::places::{NO_PLACE, Places};
use super::records::degree;
use super::sketch::Sketch;
use super::walk::{GraphScratch, Reach};
use super::{Extension, Graph, GrowingRecords, lists, partition};
use crate::duplicates::Duplicates;
use crate::neighbors::Ranked;
use crate::random::mix;
use crate::{IndexError, RowMap, Vectors, Work};
use std::cell::{LazyCell, RefCell};
use vicinal_types::{Cancel, GraphParams, Stopped};

/// A build from scratch costs as much as this many searches per row.
const WALKS_PER_ROW: usize = 2;

/// Candidates for each link that is gone, if a vertex only mends its links.
const SPARES_PER_LINK: usize = 2;

/// A vertex of a compact graph mends its links only if more than one in so many of its places is free.
/// Reverse links fill the others.
const MENDED_ONE_IN: usize = 5;

/// A row lies in a dense cluster if so many of its links have less than this part of the key of a far row.
const DENSE_LINKS: usize = 8;
const DENSE_PART: f32 = 0.1;

/// In fewer dimensions that holds for all rows, and a few links lead through any cluster.
const DENSE_DIM_MIN: usize = 32;

/// No search of a draft follows the leaves of a merge, so one leaf must fill the links in a dense cluster.
const DENSE_CANDIDATES: Quota = Quota { from_leaf: 32, ..CANDIDATES };

/// A candidate is far if it has so many times the key of the nearest ones, which would fill half of the links.
/// Far ones get one place in so many.
const FAR_TIMES: f32 = 2.0;
const FAR_ONE_IN: usize = 8;

/// A graph over rows that go into a new index.
#[derive(Clone, Debug)]
pub struct Former<'a> {
    graph: Kind<'a>,
    /// The first dimensions that the graph has, or 0 if it has all.
    pub(crate) dimensions: u32,
    rows: RowMap,
}

#[derive(Clone, Copy, Debug)]
enum Kind<'a> {
    Built(&'a Graph),
    Growing(&'a GrowingRecords),
    Extension { fresh: &'a Extension, base: &'a Graph },
}

impl<'a> Former<'a> {
    pub(crate) fn built(graph: &'a Graph, dimensions: u32, rows: RowMap) -> Self {
        Self { graph: Kind::Built(graph), dimensions, rows }
    }

    /// Like `of`, for a growing graph, which may lack its last rows.
    pub fn growing(graph: &'a GrowingRecords, rows: RowMap) -> Self {
        Self { graph: Kind::Growing(graph), dimensions: 0, rows }
    }

    pub(crate) fn extension(fresh: &'a Extension, base: &'a Graph, rows: RowMap) -> Self {
        Self { graph: Kind::Extension { fresh, base }, dimensions: 0, rows }
    }

    /// Whether building from these graphs is faster than building from scratch, and as good. Those
    /// with the same degree and effort must hold most rows, and only few rows may need searches in
    /// many graphs.
    pub(crate) fn pay(formers: &[Self], params: GraphParams, rows: u32) -> bool {
        let is_as_good = |former: &Self| {
            former.params().is_some_and(|of| {
                degree(of) == degree(params) && of.ef_construction >= params.ef_construction
            })
        };
        let mut known: Vec<usize> = formers.iter().map(Self::known).collect();
        known.sort_unstable_by(|a, b| b.cmp(a));
        let walks: usize = known.iter().enumerate().map(|(larger, known)| larger * known).sum();
        let (rows, known) = (rows as usize, known.iter().sum::<usize>());
        let strays = rows.saturating_sub(known);
        let walks = walks + strays * formers.len();
        let good: usize = formers.iter().filter(|of| is_as_good(of)).map(Self::known).sum();
        rows <= 2 * good && walks <= WALKS_PER_ROW * rows
    }

    /// Whether it has most of so many rows, and no lists in spite of its size.
    pub(super) fn had_no_use_for_lists(&self, rows: u32) -> bool {
        let Kind::Built(graph) = self.graph else { return false };
        graph.rows >= lists::ROWS_MIN
            && graph.lists.is_none()
            && 3 * self.known() >= 2 * rows as usize
    }

    /// Those that its links were chosen by. An extension has not chosen any.
    fn params(&self) -> Option<GraphParams> {
        match self.graph {
            Kind::Built(graph) => Some(graph.params),
            Kind::Growing(graph) => Some(graph.params()),
            Kind::Extension { .. } => None,
        }
    }

    /// The vertices at which walks over shared codes begin.
    fn landmarks(&self) -> &'a [u32] {
        match self.graph {
            Kind::Built(Graph { body: Body::Shared(shared), .. }) => shared.landmarks.get(),
            Kind::Built(_) | Kind::Growing(_) | Kind::Extension { .. } => &[],
        }
    }

    /// This graph, if it extends the other.
    fn extension_of(&self, other: &Former<'_>) -> Option<&'a Extension> {
        let (Kind::Extension { fresh, .. }, Kind::Built(graph)) = (self.graph, other.graph) else {
            return None;
        };
        fresh.extends(graph).then_some(fresh)
    }

    /// The number of new rows that this graph holds.
    pub(crate) fn known(&self) -> usize {
        match self.graph {
            Kind::Built(_) => self.rows.count(),
            Kind::Growing(_) | Kind::Extension { .. } => self.rows.count_below(self.vertices()),
        }
    }

    /// The end of this graph's range of new rows, for checking against the row count.
    pub(super) fn end(&self) -> usize {
        self.rows.end()
    }

    /// Vertices, or rows of a growing graph, some of which are copies.
    fn vertices(&self) -> u32 {
        match self.graph {
            Kind::Built(graph) => number(graph.order.get().len()),
            Kind::Growing(graph) => graph.inserted(),
            Kind::Extension { fresh, .. } => fresh.inserted(),
        }
    }

    /// The new row of a vertex: its own, or that of a copy if its own is gone.
    fn row_of(&self, vertex: u32) -> Option<u32> {
        let new = |row: u32| self.rows.get(row);
        match self.graph {
            Kind::Built(graph) => {
                let row = graph.order.get()[vertex as usize];
                graph.duplicates.with_copies(row).find_map(new)
            }
            Kind::Growing(graph) => graph.with_copies(vertex).find_map(new),
            Kind::Extension { fresh, .. } => fresh.with_copies(vertex).find_map(new),
        }
    }

    /// Calls `visit` with the neighbours of a vertex.
    fn links(&self, vertex: u32, mut visit: impl FnMut(u32)) {
        match self.graph {
            Kind::Built(graph) => graph.links(vertex, visit),
            Kind::Growing(graph) => {
                graph.with_record(vertex, |layout, record| layout.links(record, &mut visit));
            }
            Kind::Extension { fresh, .. } => fresh.links(vertex, visit),
        }
    }

    /// Whether a vertex was linked in haste, and lies in a dense cluster. Those that came early, or that
    /// the codes favour, then have most links. `is_near` judges a new row.
    fn is_crowded(&self, vertex: u32, is_near: impl Fn(u32) -> bool) -> bool {
        if matches!(self.graph, Kind::Built(_)) {
            return false;
        }
        let mut near = 0;
        let mut far = 0;
        self.links(vertex, |to| {
            if near < DENSE_LINKS
                && far < DENSE_LINKS
                && let Some(row) = self.row_of(to)
            {
                *(if is_near(row) { &mut near } else { &mut far }) += 1;
            }
        });
        near == DENSE_LINKS
    }

    /// Leaves vertices near a row in the scratch.
    fn walk(
        &self,
        vectors: &Vectors,
        row: &[u8],
        reach: Reach<'_>,
        scratch: &mut GraphScratch,
    ) -> Result<(), Stopped> {
        let work = &mut Work::default();
        match self.graph {
            Kind::Built(graph) => graph.walk(vectors, row, reach, None, scratch, work),
            Kind::Growing(graph) => graph.walk_all(row, reach, scratch, work),
            Kind::Extension { fresh, base } => {
                let reach = Reach { wanted: reach.effort, ..reach }.judged(&|_| None);
                fresh.walk_alone(base, row, fresh.inserted(), reach, scratch, work)
            }
        }
    }
}

fn number(count: usize) -> u32 {
    u32::try_from(count).expect("rows fit 32 bits")
}

/// Tells the rows that are far nearer to a row than arbitrary ones are.
fn nearness(sketch: &Sketch, row: u32) -> impl Fn(u32) -> bool {
    let bound = LazyCell::new(move || {
        let drawn = |at: u64| mix(u64::from(row) << 8 | at) % sketch.rows() as u64;
        let keys = [0, 1].map(|at| sketch.key(row, u32::try_from(drawn(at)).expect("a row")));
        // Keys of inner products do not begin at zero.
        let own = sketch.key(row, row);
        own + DENSE_PART * (keys[0].max(keys[1]) - own)
    });
    move |other| sketch.key(row, other) < *bound
}

/// The information that former graphs have about the rows of a new one.
pub(super) struct Heritage<'a> {
    /// The former graphs, largest first.
    formers: Vec<Of<'a>>,
    /// For each of the first places, the former graph and vertex of its row.
    homes: Vec<(u32, u32)>,
    /// Nearest neighbours among the rows that were in no graph. Their places follow those of
    /// `homes`.
    strays: Candidates,
    /// Whether the rows have enough dimensions for dense clusters to need care.
    may_be_dense: bool,
}

/// Memory of a thread that collects candidates.
#[derive(Default)]
struct CandidateScratch {
    scratch: GraphScratch,
    /// The places of the candidates, and their keys.
    near: Vec<u32>,
    keys: Vec<f32>,
}

struct Of<'a> {
    former: Former<'a>,
    /// The place of every vertex.
    places: Vec<u32>,
}

impl<'a> Heritage<'a> {
    /// Gives every row but copies a place.
    pub(super) fn new(
        vectors: &Vectors,
        sketch: Sketch,
        mut formers: Vec<Former<'a>>,
        duplicates: &Duplicates,
        seed: u64,
        cancel: &Cancel,
    ) -> Result<(Places, Self), IndexError> {
        formers.sort_by_key(|former| std::cmp::Reverse(former.rows.count()));
        let vertex_of = duplicates.vertices_of_all(vectors.len());
        let mut place_of = vec![NO_PLACE; vectors.len() as usize];
        let (mut rows, mut homes) = (Vec::with_capacity(vectors.len() as usize), Vec::new());
        let mut known = Vec::new();
        let may_be_dense = vectors.vector_type().dim() >= DENSE_DIM_MIN;
        for (at, former) in (0..).zip(formers) {
            cancel.check()?;
            let places = (0..former.vertices()).map(|vertex| {
                let Some(row) = former.row_of(vertex) else { return NO_PLACE };
                let row = vertex_of[row as usize];
                if may_be_dense && former.is_crowded(vertex, nearness(&sketch, row)) {
                    return NO_PLACE;
                }
                let place = &mut place_of[row as usize];
                if *place == NO_PLACE {
                    *place = number(rows.len());
                    rows.push(row);
                    homes.push((at, vertex));
                }
                *place
            });
            let places = places.collect();
            known.push(Of { former, places });
        }
        let strays: Vec<u32> = (0..vectors.len())
            .filter(|&row| !duplicates.is_duplicate(row) && place_of[row as usize] == NO_PLACE)
            .collect();
        let first = number(rows.len());
        let mut leaves = partition::leaves(&sketch, strays, seed, cancel)?;
        for row in leaves.iter_mut().flatten() {
            let place = &mut place_of[*row as usize];
            if *place == NO_PLACE {
                *place = number(rows.len());
                rows.push(*row);
            }
            *row = *place - first;
        }
        let of_strays = sketch.gathered(&rows[first as usize..])?;
        let quota = if may_be_dense { DENSE_CANDIDATES } else { CANDIDATES };
        let strays = Candidates::find(&of_strays, &leaves, quota, cancel)?.starting_at(first);
        let places = Places { sketch: sketch.reordered(&rows), rows, leaves: Vec::new() };
        Ok((places, Self { formers: known, homes, strays, may_be_dense }))
    }

    /// A function that puts a landmark of a former graph in place of any of its rows, while some are left.
    /// The long links of a graph lie on the ways from its own landmarks.
    pub(super) fn landmarks(&self) -> impl FnMut(u32) -> u32 {
        let kept = |of: &Of<'_>| {
            let places = of.former.landmarks().iter().map(|vertex| of.place(*vertex));
            let mut places = Vec::from_iter(places.filter(|place| *place != NO_PLACE));
            // They are sorted by their vertices, and near vertices have near numbers.
            places.sort_unstable_by_key(|place| mix(u64::from(*place)));
            places
        };
        let mut left = Vec::from_iter(self.formers.iter().map(kept));
        move |place| {
            let home = self.homes.get(place as usize);
            home.and_then(|(graph, _)| left[*graph as usize].pop()).unwrap_or(place)
        }
    }

    /// The graph and the vertex of a home, if that graph extends another.
    fn extension_of(
        &self,
        base: &Of<'_>,
        home: Option<(u32, u32)>,
    ) -> Option<(&'a Extension, u32)> {
        let (graph, vertex) = home?;
        Some((self.formers[graph as usize].former.extension_of(&base.former)?, vertex))
    }

    /// Writes the sorted candidates from which the links of a place are chosen.
    pub(super) fn candidates(
        &self,
        vectors: &Vectors,
        places: &Places,
        params: GraphParams,
        place: u32,
        out: &mut Vec<Ranked>,
        cancel: &Cancel,
    ) -> Result<(), Stopped> {
        thread_local!(static SCRATCH: RefCell<CandidateScratch> = RefCell::default());
        let degree = degree(params);
        out.clear();
        let home = self.homes.get(place as usize).copied();
        if home.is_none() {
            self.strays.of(&places.sketch, place, out);
        }
        let is_mended = SCRATCH.with_borrow_mut(|CandidateScratch { scratch, near, keys }| {
            let mut is_mended = home.is_some_and(|(graph, _)| graph == 0)
                && self.formers[0].former.params().is_some();
            near.clear();
            let larger = home.map_or(self.formers.len(), |(graph, _)| graph as usize);
            vectors.ask_disk((larger > 0).then(|| places.rows[place as usize]));
            let row = vectors.row(places.rows[place as usize]);
            let effort = (params.ef_construction / EXPANDED_PER_NEAREST) as usize;
            let reach = Reach::new(effort, 0, cancel);
            for of in &self.formers[..larger] {
                match self.extension_of(of, home) {
                    Some((fresh, vertex)) => of.add_places(fresh.near_in_base(vertex), near),
                    None => of.add_found(vectors, row, reach, scratch, near)?,
                }
            }
            if let Some((graph, vertex)) = home {
                let of = &self.formers[graph as usize];
                let is_sparing = is_mended && !params.codes.are_inlined();
                if !(is_sparing && of.add_links_if_most_stay(vertex, degree, near)) {
                    of.links(vertex, near);
                }
                if near.len() < degree / 2 {
                    is_mended = false;
                    let passes = |vertex| of.place(vertex) != NO_PLACE;
                    let reach = Reach { passes: Some(&passes), ..reach };
                    of.add_found(vectors, row, reach, scratch, near)?;
                }
            }
            near.sort_unstable();
            near.dedup();
            near.retain(|&other| other != place && other != NO_PLACE);
            keys.resize(near.len(), 0.0);
            places.sketch.keys_at(place, near, keys);
            out.extend(keys.iter().zip(&*near).map(|(key, other)| Ranked::new(*key, *other)));
            Ok(is_mended)
        })?;
        match home.filter(|_| is_mended) {
            Some((_, vertex)) => self.formers[0].keep_few(vertex, &places.sketch, degree, out),
            None => places.sketch.shortlist(out, degree * CANDIDATES_PER_LINK),
        }
        self.drop_far(&places.sketch, place, degree, out);
        Ok(())
    }

    /// Leaves few far candidates to a row in a cluster that the largest graph lacks. They lie in all directions,
    /// and would take the places of the cluster's rows.
    fn drop_far(&self, sketch: &Sketch, place: u32, degree: usize, candidates: &mut Vec<Ranked>) {
        let is_new = self.homes.get(place as usize).is_none_or(|home| home.0 > 0);
        let last = candidates.get(degree / 2).filter(|_| self.may_be_dense && is_new);
        let Some(last) = last.map(|last| last.key()) else { return };
        let least = sketch.key(place, place);
        let near = candidates.partition_point(|of| of.key() - least <= FAR_TIMES * (last - least));
        let homes = candidates[..near].iter().filter_map(|of| self.homes.get(of.id() as usize));
        if homes.filter(|home| home.0 == 0).count() < DENSE_LINKS {
            candidates.truncate(near + degree / FAR_ONE_IN);
        }
    }
}

impl Of<'_> {
    /// The place of a vertex, or `NO_PLACE` if its row was removed or added later.
    fn place(&self, vertex: u32) -> u32 {
        self.places.get(vertex as usize).copied().unwrap_or(NO_PLACE)
    }

    /// Leaves the links of a vertex among its candidates, and the nearest others for its free places.
    fn keep_few(&self, vertex: u32, sketch: &Sketch, degree: usize, candidates: &mut Vec<Ranked>) {
        let mut links = Vec::with_capacity(degree);
        self.former.links(vertex, |neighbor| links.push(self.place(neighbor)));
        let kept: Vec<_> = candidates.extract_if(.., |of| links.contains(&of.id())).collect();
        let spares = SPARES_PER_LINK * degree.saturating_sub(kept.len());
        sketch.shortlist(candidates, spares);
        candidates.extend(kept);
        candidates.sort_unstable();
    }

    fn add_places(&self, vertices: impl Iterator<Item = u32>, near: &mut Vec<u32>) {
        near.extend(vertices.map(|vertex| self.place(vertex)));
    }

    /// Adds the places that a walk finds near a row.
    fn add_found(
        &self,
        vectors: &Vectors,
        row: &[u8],
        reach: Reach<'_>,
        scratch: &mut GraphScratch,
        near: &mut Vec<u32>,
    ) -> Result<(), Stopped> {
        self.former.walk(vectors, row, reach, scratch)?;
        self.add_places(scratch.found.iter().map(|found| found.id()), near);
        Ok(())
    }

    /// Adds the places that a vertex linked to, if so few are gone that it needs no others.
    fn add_links_if_most_stay(&self, vertex: u32, degree: usize, near: &mut Vec<u32>) -> bool {
        let before = near.len();
        self.former
            .links(vertex, |to| near.extend(Some(self.place(to)).filter(|at| *at != NO_PLACE)));
        let do_most_stay = degree.saturating_sub(near.len() - before) * MENDED_ONE_IN <= degree;
        if !do_most_stay {
            near.truncate(before);
        }
        do_most_stay
    }

    /// Adds the places that a vertex linked to. A removed neighbour is replaced by its own
    /// neighbours.
    fn links(&self, vertex: u32, near: &mut Vec<u32>) {
        self.former.links(vertex, |neighbor| match self.place(neighbor) {
            NO_PLACE => self.former.links(neighbor, |next| {
                let place = self.place(next);
                if place != NO_PLACE {
                    near.push(place);
                }
            }),
            place => near.push(place),
        });
    }
}

#[cfg(test)]
mod tests;
