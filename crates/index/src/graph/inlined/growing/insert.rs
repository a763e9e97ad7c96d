//! Putting a row into the graph.
//!
//! 1. The graph is searched for the row; what the walk came by are candidates, and links are
//!    chosen among the nearest as in a build.
//! 2. The row's record is written: nobody can come to it yet.
//! 3. It is offered to each of those it links to. One that is full drops the farthest of the
//!    links that another stands in the way of, the new one included. What of its links the
//!    new one stands in the way of, and they of it, is read off estimates: the row was
//!    searched for, so one pass over a record gives its distances to all neighbours there.
//!
//! A record changes by one link at a time, so only one of its codes is recomputed.

use super::frame::Frame;
use super::longest::Longest;
use super::slots::Writer;
use super::{GrowingRecords, Visible};
use crate::graph::inlined::contrast::SAMPLE_ROWS;
use crate::graph::inlined::encode::centre_of;
use crate::graph::inlined::landmarks::{COUNT_MAX, VERTICES_PER_LANDMARK};
use crate::graph::inlined::prune::{APART, PruneScratch, overlap};
use crate::graph::inlined::records::{LANES, LaneScratch, Outlook, Point, RecordLink};
use crate::graph::inlined::walk::{GraphScratch, Reach};
use crate::neighbors::Ranked;
use crate::random::mix;
use crate::{IndexError, Work};
use std::sync::atomic::Ordering;
use vicinal_distance::kernels;
use vicinal_types::Cancel;

/// Bytes are counted in pages.
pub(super) const PAGE_BYTES: usize = 4_096;

/// The walk keeps `ef_construction` divided by this many candidates, because it visits two or three
/// vertices for each.
const EXPANDED_PER_NEAREST: u32 = 3;

/// A walk that finds nothing nearer than the mean has probably stayed among hubs. It is repeated
/// with this many times the candidates.
const WIDER: usize = 5;

/// Candidates considered per link slot.
const CANDIDATES_PER_LINK: usize = 2;

/// The root, through which every vertex can be reached.
const ROOT: u32 = 0;

/// The inserting thread's state outside the records, and its scratch memory.
#[derive(Debug, Default)]
pub(super) struct Inserter {
    writer: Writer,
    /// Keys of the links of every row, by lane; infinity where there is none.
    keys: Vec<f32>,
    /// One bit per lane, set if another link occludes this lane's link.
    covered: Vec<u32>,
    /// The vertex through which a row was first reached.
    parents: Vec<u32>,
    vertices: u32,
    walk: GraphScratch,
    /// The vertices of a walk that missed the row's nearest neighbour. Searches for the row will
    /// end among them too, so one of them must link to it.
    astray: Vec<Ranked>,
    /// The contrasts of the rows since the usual one was last taken.
    contrasts: Vec<f32>,
    prune: PruneScratch,
    near: Vec<Ranked>,
    chosen: Vec<Ranked>,
    /// The new row and its chosen neighbours, rotated.
    rotated: Vec<f32>,
    lanes: LaneScratch,
    longest: Longest,
}

/// The row being inserted.
struct New<'a> {
    row: u32,
    point: Point<'a>,
    /// The centre of the row and its nearest neighbours.
    centre: &'a [f32],
    /// Its place among the longest rows, if it is one.
    among_longest: Option<usize>,
}

impl Inserter {
    /// Bytes used by the inserter and the records.
    pub(super) fn bytes(&self, graph: &GrowingRecords) -> usize {
        let words = self.keys.len() + self.covered.len() + self.parents.len();
        // Each row has one word for its place and one for its next copy.
        graph.slots.written_bytes(&self.writer) + 4 * (words + 2 * self.parents.len())
    }

    /// Inserts the next row, either as a linked vertex or as a copy.
    pub(super) fn insert<'v>(
        &mut self,
        graph: &GrowingRecords,
        row: &impl Fn(u32) -> &'v [u8],
        new: u32,
    ) -> Result<(), IndexError> {
        while graph.slots.is_held_up(&self.writer) {
            std::thread::yield_now();
            graph.slots.reclaim(&mut self.writer);
        }
        let degree = graph.frame.layout.degree;
        self.keys.resize((new as usize + 1) * degree, f32::INFINITY);
        self.covered.resize((new as usize + 1) * (degree / LANES), 0);
        self.parents.resize(new as usize + 1, ROOT);
        self.find(graph, row(new), new);
        if let Some(vertex) = self.equal(graph, row, new) {
            graph.chains.add(vertex, new);
            return Ok(());
        }
        self.choose(graph, new);
        self.link(graph, new, row(new))?;
        graph.slots.reclaim(&mut self.writer);
        self.note_contrast(graph);
        Ok(())
    }

    /// Keeps the usual contrast up to date. It grows with the number of rows.
    fn note_contrast(&mut self, graph: &GrowingRecords) {
        let contrast = graph.frame.contrast;
        self.contrasts.extend(contrast.of_walk(&self.walk.query, &mut self.walk.found));
        if self.contrasts.len() >= SAMPLE_ROWS {
            let usual = contrast.among(&mut self.contrasts).usual;
            graph.usual_contrast.store(usual.to_bits(), Ordering::Relaxed);
            self.contrasts.clear();
        }
    }

    /// Searches for a row among those before it.
    fn find(&mut self, graph: &GrowingRecords, bytes: &[u8], new: u32) {
        let never = Cancel::never();
        let effort = (graph.params.ef_construction / EXPANDED_PER_NEAREST) as usize;
        let reach = Reach::new(effort, 0, &never);
        let (reading, work) = (graph.slots.read(), &mut Work::default());
        let mut nearest = |effort, scratch: &mut GraphScratch| {
            graph
                .walk(
                    Visible { reading: &reading, vertices: new },
                    bytes,
                    Reach { effort, ..reach },
                    None,
                    scratch,
                    work,
                )
                .expect("nobody cancels an insertion");
            scratch.found.iter().min().map(|found| found.key())
        };
        self.astray.clear();
        let first = nearest(reach.effort, &mut self.walk);
        if first.is_some_and(|key| !self.walk.query.is_nearer_than_mean(key)) {
            self.astray.extend(&self.walk.found);
            if nearest(WIDER * reach.effort, &mut self.walk) >= first {
                self.astray.clear();
            }
            self.astray.sort_unstable();
        }
    }

    /// The vertex among those found that has the same bytes.
    fn equal<'v>(
        &self,
        graph: &GrowingRecords,
        row: &impl Fn(u32) -> &'v [u8],
        new: u32,
    ) -> Option<u32> {
        let vector = graph.frame.layout.vector.clone();
        let is_alike = |vertex: &u32| {
            let record = graph.slots.written(&self.writer, *vertex);
            record.is_some_and(|record| record[vector.clone()] == self.walk.stored[..])
        };
        let found = self.walk.found.iter().map(|found| found.id());
        found.filter(is_alike).find(|&vertex| row(vertex) == row(new))
    }

    /// Chooses a row's links among the vertices found.
    fn choose(&mut self, graph: &GrowingRecords, new: u32) {
        let frame = &graph.frame;
        let (degree, words) = (frame.layout.degree, frame.layout.degree / LANES);
        let near = &mut self.near;
        near.clear();
        let found = self.walk.found.iter();
        near.extend(found.map(|found| Ranked::new(frame.link_key(found.key()), found.id())));
        let count = near.len().min(degree * CANDIDATES_PER_LINK);
        if count < near.len() {
            near.select_nth_unstable(count);
        }
        near.truncate(count);
        near.sort_unstable();
        let vector = |vertex| {
            let record = graph.slots.written(&self.writer, vertex);
            &record.expect("what was found has a record")[frame.layout.vector.clone()]
        };
        let (chosen, open) = self.prune.choose_by(&frame.of_links, vector, near, degree);
        self.chosen.clear();
        self.chosen.extend_from_slice(chosen);
        let keys = &mut self.keys[new as usize * degree..];
        keys.iter_mut().zip(chosen).for_each(|(key, link)| *key = link.key());
        let covered = &mut self.covered[new as usize * words..];
        (open..chosen.len()).for_each(|lane| covered[lane / LANES] |= 1 << (lane % LANES));
    }

    /// Writes a row's record, then adds links to it in its neighbours' records.
    fn link(&mut self, graph: &GrowingRecords, row: u32, bytes: &[u8]) -> Result<(), IndexError> {
        let (frame, chosen) = (&graph.frame, std::mem::take(&mut self.chosen));
        let dim = frame.origin.rotation.rotated_dim();
        let mut rotated = std::mem::take(&mut self.rotated);
        rotated.resize((1 + chosen.len()) * dim, 0.0);
        let record = |of: &Ranked| {
            graph.slots.written(&self.writer, of.id()).expect("those chosen have records")
        };
        let vectors = std::iter::once(&self.walk.stored[..]).chain(chosen.iter().map(record));
        let points: Vec<_> = vectors
            .zip(rotated.chunks_exact_mut(dim))
            .map(|(vector, rotated)| Point { mean_dot: frame.rotate(vector, rotated), rotated })
            .collect();
        let (point, others) = (points[0], &points[1..]);
        let mut near: Vec<_> = chosen.iter().zip(others).collect();
        near.sort_unstable_by_key(|(link, _)| **link);
        let mut centre = Vec::new();
        centre_of(point.rotated, near.iter().map(|(_, other)| other.rotated), &mut centre);
        let new =
            New { row, point, centre: &centre, among_longest: self.longest.admit(frame, bytes) };
        let linked = self.link_to(graph, &new, &chosen, others);
        (self.chosen, self.rotated) = (chosen, rotated);
        linked
    }

    fn link_to(
        &mut self,
        graph: &GrowingRecords,
        new: &New<'_>,
        chosen: &[Ranked],
        others: &[Point<'_>],
    ) -> Result<(), IndexError> {
        self.put_record(graph, new, chosen, others)?;
        let mut parent = (new.row == ROOT).then_some(ROOT);
        for (of, other) in chosen.iter().zip(others.iter().copied()) {
            let Some(lane) = self.place(graph, *of) else { continue };
            self.put_link(graph, new, *of, other, lane)?;
            if self.astray.iter().any(|astray| astray.id() == of.id()) {
                self.astray.clear();
                parent = None;
            }
            parent = parent.or(Some(of.id()));
        }
        let spare = |of| self.spare(graph, of);
        self.parents[new.row as usize] =
            match (self.astray.iter().find_map(|of| spare(of.id())), parent) {
                (Some((of, lane)), _) => self.adopt(graph, new, of, lane)?,
                (None, Some(parent)) => parent,
                (None, None) => {
                    let place = chosen.iter().map(|of| of.id()).chain(0..new.row).find_map(spare);
                    let (of, lane) = place.expect("a tree has fewer links than places");
                    self.adopt(graph, new, of, lane)?
                }
            };
        self.vertices += 1;
        let numbers = [self.draw_landmark(graph, new), new.among_longest.map(|at| COUNT_MAX + at)];
        numbers.into_iter().flatten().try_for_each(|number| self.put_landmark(graph, new, number))
    }

    fn put_record(
        &mut self,
        graph: &GrowingRecords,
        new: &New<'_>,
        chosen: &[Ranked],
        others: &[Point<'_>],
    ) -> Result<(), IndexError> {
        let (frame, lanes) = (&graph.frame, &mut self.lanes);
        let (layout, metric) = (&frame.layout, frame.kind.metric());
        let stored = &self.walk.stored;
        graph.slots.replace(&mut self.writer, new.row, |_, record| {
            record[layout.vector.clone()].copy_from_slice(stored);
            for (at, (of, other)) in chosen.iter().zip(others.iter().copied()).enumerate() {
                let lane = RecordLink {
                    at,
                    vertex: of.id(),
                    from: new.point,
                    to: other,
                    centre: new.centre,
                };
                layout.put(metric, &lane, lanes, record);
            }
            (chosen.len()..layout.degree).for_each(|lane| layout.put_nothing(lane, record));
        })
    }

    /// Puts a link to a row into a lane of another's record.
    fn put_link(
        &mut self,
        graph: &GrowingRecords,
        new: &New<'_>,
        of: Ranked,
        other: Point<'_>,
        at: usize,
    ) -> Result<(), IndexError> {
        let (frame, lanes) = (&graph.frame, &mut self.lanes);
        let lane =
            RecordLink { at, vertex: new.row, from: other, to: new.point, centre: new.centre };
        graph.slots.replace(&mut self.writer, of.id(), |old, record| {
            record.copy_from_slice(old.expect("what is linked to has a record"));
            frame.layout.put(frame.kind.metric(), &lane, lanes, record);
        })?;
        self.keys[of.id() as usize * frame.layout.degree + at] = of.key();
        Ok(())
    }

    /// Picks the lane in another vertex's record for a link to the new row. `None` if all existing
    /// links are better. Also records which links are occluded.
    fn place(&mut self, graph: &GrowingRecords, of: Ranked) -> Option<usize> {
        let Frame { layout, of_links, .. } = &graph.frame;
        let (degree, words) = (layout.degree, layout.degree / LANES);
        let record = graph.slots.written(&self.writer, of.id())?;
        let keys = &self.keys[of.id() as usize * degree..][..degree];
        let covered = &mut self.covered[of.id() as usize * words..][..words];
        let (query, own) = (&self.walk.query, of.key());
        // The lanes that the new row occludes, and whether any lane occludes the new row.
        let (mut newly, mut is_covered) = ([0_u32; LANES_MAX / LANES], false);
        for (at, covered) in covered.iter().enumerate() {
            let block = layout.block(record, at);
            let (key, mut near) = (graph.frame.key_of_link(own), [0.0; LANES]);
            block.estimate(kernels(), query, Outlook::at(key), &mut near);
            for (lane, near) in near.into_iter().enumerate() {
                let key = keys[at * LANES + lane];
                if covered >> lane & 1 == 1 || key == f32::INFINITY {
                    continue;
                }
                let between = graph.frame.link_key(near);
                let are_close = overlap(of_links, [key.min(own), key.max(own)], between) > APART;
                is_covered |= key <= own && are_close;
                newly[at] |= u32::from(key > own && are_close) << lane;
            }
        }
        let lane = match keys.iter().position(|key| *key == f32::INFINITY) {
            Some(free) => free,
            None => {
                let is_open = |lane: usize| (covered[lane / LANES] >> (lane % LANES)) & 1 == 0;
                let is_newly = |lane: usize| (newly[lane / LANES] >> (lane % LANES)) & 1 == 1;
                let among_covered = |lane: usize| !is_open(lane) || !is_covered && is_newly(lane);
                let bound = if is_covered { own } else { f32::NEG_INFINITY };
                let ids = |lane: usize| layout.block(record, lane / LANES).ids[lane % LANES];
                let dropped = |lane: usize| self.parents[ids(lane) as usize] != of.id();
                farthest(keys, bound, among_covered, dropped)
                    .or_else(|| farthest(keys, own, |lane| !is_covered && is_open(lane), dropped))?
            }
        };
        if !is_covered {
            covered.iter_mut().zip(newly).for_each(|(covered, newly)| *covered |= newly);
        }
        let bit = 1 << (lane % LANES);
        let word = &mut covered[lane / LANES];
        *word = if is_covered { *word | bit } else { *word & !bit };
        Some(lane)
    }

    /// A vertex with a lane that it can spare, if there is one.
    fn spare(&self, graph: &GrowingRecords, of: u32) -> Option<(u32, usize)> {
        let (layout, record) = (&graph.frame.layout, graph.slots.written(&self.writer, of)?);
        let keys = &self.keys[of as usize * layout.degree..][..layout.degree];
        let ids = |lane: usize| layout.block(record, lane / LANES).ids[lane % LANES];
        let free = keys.iter().position(|key| *key == f32::INFINITY);
        let dropped = |lane: usize| self.parents[ids(lane) as usize] != of;
        Some((of, free.or_else(|| farthest(keys, f32::NEG_INFINITY, |_| true, dropped))?))
    }

    /// Links to a row from a spare lane, and returns the vertex that had it.
    fn adopt(
        &mut self,
        graph: &GrowingRecords,
        new: &New<'_>,
        of: u32,
        lane: usize,
    ) -> Result<u32, IndexError> {
        let layout = &graph.frame.layout;
        let vector = layout.vector.clone();
        let record = graph.slots.written(&self.writer, of).expect("it has a lane to spare");
        let key = graph.frame.comparer.key(&record[vector], &self.walk.stored);
        let rotated = &mut vec![0.0; new.centre.len()];
        let other = Point { mean_dot: graph.frame.rotate(record, rotated), rotated };
        let link = Ranked::new(graph.frame.link_key(key), of);
        self.put_link(graph, new, link, other, lane)?;
        self.covered[of as usize * (layout.degree / LANES) + lane / LANES] |= 1 << (lane % LANES);
        Ok(of)
    }

    /// Decides whether a row becomes a landmark. At first, rows are picked at a fixed interval.
    /// Later, all rows so far have equal chances, so landmarks stay evenly spread. The root always
    /// stays a landmark.
    fn draw_landmark(&self, graph: &GrowingRecords, new: &New<'_>) -> Option<usize> {
        let first = (self.vertices as usize - 1) / VERTICES_PER_LANDMARK;
        if first < COUNT_MAX {
            (self.vertices as usize % VERTICES_PER_LANDMARK == 1).then_some(first)
        } else {
            #[expect(clippy::cast_possible_truncation, reason = "below the vertices")]
            let drawn = (mix(mix(graph.params.seed) ^ u64::from(new.row))
                % u64::from(self.vertices)) as usize;
            (1..COUNT_MAX).contains(&drawn).then_some(drawn)
        }
    }

    fn put_landmark(
        &mut self,
        graph: &GrowingRecords,
        new: &New<'_>,
        number: usize,
    ) -> Result<(), IndexError> {
        #[expect(clippy::cast_possible_truncation, reason = "a few blocks")]
        let place = graph.capacity() + (number / LANES) as u32;
        let (frame, lanes, metric) = (&graph.frame, &mut self.lanes, graph.frame.kind.metric());
        let layout = &frame.landmarks;
        let origin = vec![0.0; new.centre.len()];
        let (at, from) = (number % LANES, Point { rotated: &origin, mean_dot: 0.0 });
        let lane = RecordLink { at, vertex: new.row, from, to: new.point, centre: &origin };
        graph.slots.replace(&mut self.writer, place, |old, record| {
            match old {
                Some(old) => record.copy_from_slice(old),
                None => (0..LANES).for_each(|lane| layout.put_nothing(lane, record)),
            }
            layout.put(metric, &lane, lanes, record);
        })
    }
}

/// Lanes of a record at most.
const LANES_MAX: usize = 512;

/// The lane with the largest key above `bound` that `is_one` and may be `dropped`.
fn farthest(
    keys: &[f32],
    bound: f32,
    is_one: impl Fn(usize) -> bool,
    dropped: impl Fn(usize) -> bool,
) -> Option<usize> {
    let mut barred = [0_u32; LANES_MAX / LANES];
    loop {
        let is_barred = |lane: usize| (barred[lane / LANES] >> (lane % LANES)) & 1 == 1;
        let lanes = (0..keys.len()).filter(|&lane| keys[lane] > bound && is_one(lane));
        let lane =
            lanes.filter(|&lane| !is_barred(lane)).max_by(|a, b| keys[*a].total_cmp(&keys[*b]))?;
        if dropped(lane) {
            return Some(lane);
        }
        barred[lane / LANES] |= 1 << (lane % LANES);
    }
}
