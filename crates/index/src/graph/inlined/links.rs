//! The links of a graph under construction.

mod reverse;

use super::prune::PruneScratch;
use super::sketch::Sketch;
use crate::neighbors::Ranked;
use crate::words::Words;
use rayon::prelude::*;
use reverse::Reverse;
use vicinal_types::{Cancel, Stopped};

/// Rows whose links a thread chooses at once.
const BLOCK: usize = 256;

/// Maximum reverse link candidates per link slot.
const REVERSE_MAX: usize = 4;

/// Up to `degree` links of every row with their keys; free places at the end.
pub(super) struct Links {
    pub(super) degree: usize,
    places: Vec<Ranked>,
}

/// The neighbours of every row without keys, nearest first. A free place names the row itself.
pub(super) struct Targets {
    degree: usize,
    rows: Words,
}

impl Targets {
    pub(super) fn len(&self) -> usize {
        self.rows.get().len() / self.degree
    }

    /// All places of a row.
    #[inline]
    pub(super) fn of(&self, row: u32) -> &[u32] {
        &self.rows.get()[row as usize * self.degree..][..self.degree]
    }

    /// The places of a row that are not free.
    pub(super) fn taken(&self, row: u32) -> &[u32] {
        let all = self.of(row);
        &all[..all.partition_point(|to| *to != row)]
    }
}

impl Links {
    /// Rows without links.
    pub(super) fn new(rows: usize, degree: usize) -> Self {
        Self { degree, places: vec![Ranked::FARTHEST; rows * degree] }
    }

    pub(super) fn len(&self) -> usize {
        self.places.len() / self.degree
    }

    pub(super) fn targets(&self) -> Targets {
        let rows = Words::filled(self.places.len(), |out| {
            let rows = out.par_chunks_exact_mut(self.degree).zip(0..u32::MAX);
            rows.for_each_init(Vec::new, |near, (out, row)| {
                self.of(row).clone_into(near);
                near.sort_unstable();
                out.fill(row);
                out.iter_mut().zip(&*near).for_each(|(out, link)| *out = link.id());
            });
        });
        Targets { degree: self.degree, rows }
    }

    /// The links of a row, in the order they were chosen.
    pub(super) fn of(&self, row: u32) -> &[Ranked] {
        let places = &self.places[row as usize * self.degree..][..self.degree];
        &places[..places.iter().take_while(|place| **place < Ranked::FARTHEST).count()]
    }

    /// Chooses up to `degree` links of every row anew, in place. `candidates` gets a list with the
    /// row's links so far. It must leave it sorted, and without the row itself. All candidates are
    /// taken if they fit.
    pub(super) fn choose(
        &mut self,
        sketch: &Sketch,
        degree: usize,
        candidates: impl Fn(u32, &mut Vec<Ranked>) -> Result<(), Stopped> + Sync,
        cancel: &Cancel,
    ) -> Result<(), Stopped> {
        let (width, rows) = (self.degree, self.len());
        assert!(degree <= width, "links are chosen in place");
        self.places.par_chunks_mut(BLOCK * width).enumerate().try_for_each_init(
            || (PruneScratch::default(), Vec::new()),
            |(scratch, near), (block, places)| {
                cancel.check()?;
                for (at, places) in places.chunks_exact_mut(width).enumerate() {
                    near.clear();
                    near.extend(places.iter().take_while(|place| **place < Ranked::FARTHEST));
                    #[expect(clippy::cast_possible_truncation, reason = "rows fit 32 bits")]
                    candidates((block * BLOCK + at) as u32, near)?;
                    let all_fit = near.len() <= degree;
                    let chosen =
                        if all_fit { &near[..] } else { scratch.choose(sketch, near, degree) };
                    places.fill(Ranked::FARTHEST);
                    places[..chosen.len()].copy_from_slice(chosen);
                }
                Ok(())
            },
        )?;
        if degree < width {
            for row in 0..rows {
                self.places.copy_within(row * width..row * width + degree, row * degree);
            }
            self.places.truncate(rows * degree);
            self.places.shrink_to_fit();
            self.degree = degree;
        }
        Ok(())
    }

    /// All links with their source rows, ordered by source row.
    pub(super) fn all(&self) -> impl Iterator<Item = (u32, Ranked)> {
        let records = (0..).zip(self.places.chunks_exact(self.degree));
        records.flat_map(|(row, places)| {
            let links = places.iter().take_while(|place| **place < Ranked::FARTHEST);
            links.map(move |link| (row, *link))
        })
    }

    /// The places of all rows.
    pub(super) fn places(&mut self) -> &mut [Ranked] {
        &mut self.places
    }

    /// Adds the links of the other direction and chooses again where they are
    /// too many.
    pub(super) fn both_ways(&mut self, sketch: &Sketch, cancel: &Cancel) -> Result<(), Stopped> {
        let (reverse, degree) = (Reverse::new(self, sketch.rows()), self.degree);
        let candidates = |row: u32, out: &mut Vec<Ranked>| {
            out.extend_from_slice(reverse.of(row));
            out.sort_unstable();
            out.dedup();
            out.truncate(degree * (1 + REVERSE_MAX));
            Ok(())
        };
        self.choose(sketch, degree, candidates, cancel)
    }
}
