//! One search. Each way finds candidates in batches, and the other lists are then probed for them.

use super::best::Best;
use super::candidates::{Candidates, WINDOW_ROWS};
use super::term::Term;
use super::{Found, Search};
use crate::format::{LAST, List};
use crate::phrases::PhraseTest;
use crate::postings::Postings;
use crate::reader::{Probed, next_of};
use crate::score::{Scorer, Summands};
use vicinal_types::{Bitmap, Stopped};

/// The words of a bitmap by which its share of rows is estimated.
const SAMPLED_WORDS: usize = 16;

/// The sum of a row that no list has had yet. No addition of a summand gives it.
pub(super) const UNTOUCHED: f64 = -0.0;

pub(super) struct Run<'a> {
    pub(super) search: Search<'a>,
    pub(super) row_count: u32,
    /// About one in so many rows passes.
    pub(super) passing_one_in: usize,
    scorer: Scorer<'a>,
    pub(super) terms: Vec<Term<'a>>,
    pub(super) phrases: Vec<PhraseTest<'a>>,
    pub(super) best: Best<'a>,
    pub(super) candidates: Candidates,
    pub(super) spare: Candidates,
    probed: Probed,
    pub(super) room: Summands,
}

/// The terms that are probed, last to first. Each has the most that it and those before it add.
#[derive(Default)]
pub(super) struct Probes(pub(super) Vec<(usize, f64)>);

impl Probes {
    pub(super) fn push(&mut self, term: usize, most: f64) {
        self.0.push((term, self.most() + most));
    }

    pub(super) fn most(&self) -> f64 {
        self.0.last().map_or(0.0, |(_, most)| *most)
    }
}

impl<'a> Run<'a> {
    pub(super) fn new(postings: &Postings, scorer: Scorer<'a>, search: Search<'a>) -> Self {
        let (row_count, best) = (postings.row_count(), Best::new(search));
        assert!(search.passing.is_none_or(|set| set.len() == row_count as usize), "the same rows");
        let (terms, phrases, candidates, spare) = Default::default();
        let passing_one_in = search.passing.map_or(1, one_in);
        Self {
            search,
            row_count,
            passing_one_in,
            scorer,
            terms,
            phrases,
            best,
            candidates,
            spare,
            probed: Probed::default(),
            room: Summands::default(),
        }
    }

    pub(super) fn add(&mut self, list: List<'a>, weight: f32) {
        let term = self.terms.push_mut(Term::new(list, self.scorer, weight));
        term.only = self.search.passing.filter(|_| self.passing_one_in > 1);
        term.bound();
    }

    pub(super) fn finish(&mut self) -> Result<Found, Stopped> {
        let required = (0..self.terms.len()).filter(|at| self.terms[*at].is_required);
        match required.min_by_key(|at| self.terms[*at].row_count()) {
            _ if self.search.k == 0 => {}
            _ if self.search.way == super::Way::Survivors => self.by_survivors()?,
            Some(rarest) => self.led_by(rarest)?,
            None if matches!(self.scorer, Scorer::Product) => {
                let start = self.by_sweep()?;
                self.by_windows(start)?;
            }
            None => self.by_windows(0)?,
        }
        let blocks_read = self.terms.iter().map(|term| term.reader.blocks_read).sum();
        let all: u64 = self.terms.iter().map(|term| term.reader.list.block_count() as u64).sum();
        Ok(Found {
            hits: self.best.take_hits(),
            blocks_read,
            blocks_skipped: all.saturating_sub(blocks_read),
        })
    }

    /// Completes the sums of the candidates, and offers those that are hits.
    pub(super) fn judge(&mut self, probes: &Probes) -> Result<(), Stopped> {
        let Self { candidates, best, search, .. } = self;
        search.cancel.check()?;
        if let Some(passing) = search.passing {
            candidates.retain(|row, _| passing.contains(row));
        }
        for (term, most) in probes.0.iter().rev() {
            let needed = best.floor - most;
            if needed > 0.0 {
                candidates.retain(|_, sum| sum >= needed);
            }
            if candidates.rows.is_empty() {
                return Ok(());
            }
            self.terms[*term].add_to(candidates, &mut self.probed, &mut self.room);
        }
        'rows: for (row, sum) in candidates.rows.iter().zip(&candidates.sums) {
            if *sum >= best.floor && sum.to_bits() != UNTOUCHED.to_bits() {
                for phrase in &mut self.phrases {
                    if !phrase.holds(*row)? {
                        continue 'rows;
                    }
                }
                best.offer(*row, *sum);
            }
        }
        candidates.clear();
        best.settle();
        Ok(())
    }

    /// All terms but one. The required ones are probed first, and the rarest of them before all.
    fn probes_without(&self, lead: Option<usize>) -> Probes {
        let mut order: Vec<_> = (0..self.terms.len()).filter(|at| Some(*at) != lead).collect();
        order
            .sort_unstable_by_key(|at| (self.terms[*at].is_required, !self.terms[*at].row_count()));
        let mut probes = Probes::default();
        order.into_iter().for_each(|at| probes.push(at, self.terms[at].most));
        probes
    }

    /// The candidates are the rows of a required term.
    fn led_by(&mut self, lead: usize) -> Result<(), Stopped> {
        let (probes, mut next) = (self.probes_without(Some(lead)), 0);
        let (mut with_lead, is_shared) =
            (Probes::default(), probes.0.last().is_some_and(|(at, _)| self.terms[*at].is_required));
        for at in [lead].into_iter().chain(probes.0.iter().map(|(at, _)| *at)) {
            with_lead.push(at, self.terms[at].most);
        }
        while let start @ ..=LAST = next_of(self.search.passing, next) {
            let (term, needed) = (&mut self.terms[lead], self.best.floor - probes.most());
            let block = term.reader.skip_to(start);
            next = term.reader.list.last_row(block) + 1;
            if is_shared && (needed <= 0.0 || term.most_of(block) >= needed) {
                // A probe costs less than the length of a row, so only rows with all words are scored.
                term.reader.seek(start);
                self.candidates.rows.extend(term.reader.rows());
                self.candidates.sums.resize(self.candidates.rows.len(), 0.0);
                self.judge(&with_lead)?;
            } else {
                term.read((&(start..next), needed), &mut self.room, |rows, sums| {
                    self.candidates.extend(rows, sums)
                });
                self.judge(&probes)?;
            }
        }
        Ok(())
    }

    /// The candidates are the passing rows.
    fn by_survivors(&mut self) -> Result<(), Stopped> {
        let (probes, mut row) = (self.probes_without(None), next_of(self.search.passing, 0));
        while row < self.row_count {
            self.candidates.push(row, UNTOUCHED);
            if self.candidates.rows.len() == WINDOW_ROWS as usize / 8 {
                self.judge(&probes)?;
            }
            row = next_of(self.search.passing, row + 1);
        }
        self.judge(&probes)
    }
}

/// The set has about one in so many rows.
fn one_in(set: &Bitmap) -> usize {
    let sample = set.words().iter().step_by(set.words().len() / SAMPLED_WORDS + 1);
    let rows = set.len().min(64 * sample.len());
    (rows / sample.map(|word| word.count_ones() as usize).sum::<usize>().max(1)).max(1)
}
