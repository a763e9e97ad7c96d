//! What the audits of one index have missed, by class and rung.

use super::class::{Class, Group, Lead, Route, Sorter};
use super::ladder::RUNGS;
use std::collections::{BTreeMap, BTreeSet};
use vicinal_types::Standing;

/// Beyond so many audits of a cell, older ones fade.
const AUDITS_MAX: f32 = 1_024.0;

/// Beyond so many classes, a new one takes the place of that with the fewest audits.
const CLASSES_MAX: usize = 768;

/// A segment that owes nothing to an answer may still miss as if it owed this part of its share of
/// the rows. Otherwise a rare near row would make it search long for all queries.
const OWED_ANYWAY: f32 = 0.3;

/// The weight of a new count of visits.
const VISITS_PART: f32 = 1.0 / 16.0;

/// At equal contrast, an index of twice the rows needs about so many rungs more.
const RUNGS_PER_DOUBLING: f32 = 1.5;

/// The weight of the audits of a cell that an index takes over from a smaller one.
const INHERITED_MAX: f32 = 160.0;

/// The sums over some audits. Rows are counted in whole answers.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Tally {
    /// Their number, with older ones counted less.
    pub audits: f32,
    /// The rows that the searches should have found.
    pub owed: f32,
    /// Those of them that they missed.
    pub missed: f32,
}

impl Tally {
    pub(crate) fn plus(self, other: Self) -> Self {
        let audits = self.audits + other.audits;
        Self { audits, owed: self.owed + other.owed, missed: self.missed + other.missed }
    }

    /// The same mean with the weight of at most so many audits.
    fn at_most(self, audits: f32) -> Self {
        self.times((audits / self.audits).min(1.0))
    }

    fn times(self, part: f32) -> Self {
        Self { audits: self.audits * part, owed: self.owed * part, missed: self.missed * part }
    }

    /// The share that was missed.
    pub(crate) fn mean(self) -> f32 {
        if self.owed > 0.0 { self.missed / self.owed } else { 0.0 }
    }

    /// How many audits it is worth. One that was owed few rows says less.
    pub(crate) fn weight(self) -> f32 {
        (self.audits * self.owed).sqrt()
    }
}

/// The audits of one class at one rung.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Cell {
    /// Those with stored rows as queries.
    pub rows: Tally,
    /// Those of users' queries.
    pub queries: Tally,
    /// The mean visits of a search, as in a curve. 0 if they are not known.
    pub visits: f32,
}

impl Cell {
    pub(crate) fn both(&self) -> Tally {
        self.rows.plus(self.queries)
    }

    /// With the audits of another cell, which get the weight of at most so many.
    pub(crate) fn with(self, other: &Self, audits: f32) -> Self {
        let part = (audits / other.both().audits).min(1.0);
        let rows = self.rows.plus(other.rows.times(part));
        Self { rows, queries: self.queries.plus(other.queries.times(part)), ..self }
    }
}

/// One search of an audit.
#[derive(Clone, Debug)]
pub struct Rerun {
    /// What it knew at its end.
    pub standing: Standing,
    /// The keys of its answer, ascending.
    pub keys: Vec<f32>,
    /// Its visits.
    pub visits: u64,
}

/// A query that was searched exactly, and at one rung after another.
#[derive(Clone, Debug)]
pub struct Audit {
    /// Gives its classes.
    pub sorter: Sorter,
    /// Whether the query is a stored row.
    pub is_row: bool,
    /// A hash of its few nearest rows, which almost equal queries share.
    pub spot: u64,
    /// The keys of the true neighbours, ascending.
    pub truth: Vec<f32>,
    /// From rung 0 on. `None` where the route did not suit the query. The last stands for all higher rungs.
    pub reruns: Vec<Option<Rerun>>,
}

impl Audit {
    fn rerun(&self, rung: usize) -> Option<&Rerun> {
        self.reruns.get(rung).or(self.reruns.last())?.as_ref()
    }

    /// What was asked.
    pub fn group(&self) -> Group {
        self.sorter.group
    }

    /// The share of its answer that a search has lost if it ended at a rung.
    pub fn missed_at(&self, rung: usize) -> f32 {
        let Sorter { group, rivalry, .. } = self.sorter;
        self.rerun(rung).map_or(0.0, |rerun| self.tally(rerun, group.k(), rivalry.bar).missed)
    }

    /// The share of the whole answer that must be left, if this search has a bound. An onward walk may
    /// miss only of its own part.
    pub fn least_left(&self, bound: f32) -> f32 {
        let Sorter { group, rivalry, .. } = self.sorter;
        if group.route != Route::Onward {
            return bound;
        }
        let owed = self.truth.len().min(group.k()) as f32 / group.k() as f32;
        1.0 - (1.0 - bound) * owed.max(OWED_ANYWAY * rivalry.share)
    }

    /// What a search has missed of the `k` nearest rows, as far as their keys are at most `bar`. Any
    /// of several equally near rows counts as right.
    fn tally(&self, rerun: &Rerun, k: usize, bar: f32) -> Tally {
        let owed = &self.truth[..self.truth.partition_point(|key| *key <= bar).min(k)];
        let found = owed.last().map_or(0, |last| rerun.keys.partition_point(|key| key <= last));
        Tally {
            audits: 1.0,
            owed: (owed.len() as f32 / k as f32).max(OWED_ANYWAY * self.sorter.rivalry.share),
            missed: owed.len().saturating_sub(found) as f32 / k as f32,
        }
    }
}

/// The audits of one index.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Ledger {
    /// The cells of each class, by rung.
    pub classes: BTreeMap<Class, Box<[Cell; RUNGS]>>,
}

impl Ledger {
    /// Books an audit at every rung, under the class that it had there.
    pub fn book(&mut self, audit: &Audit) {
        for rung in 0..RUNGS {
            let Some(rerun) = audit.rerun(rung) else { continue };
            let mut book = |class: Class, bar| {
                let cell = &mut self.cells(class)[rung];
                let tally = if audit.is_row { &mut cell.rows } else { &mut cell.queries };
                *tally = tally.plus(audit.tally(rerun, class.group.k(), bar)).at_most(AUDITS_MAX);
                if rung < audit.reruns.len() {
                    let part = if cell.visits > 0.0 { VISITS_PART } else { 1.0 };
                    cell.visits += part * (rerun.visits as f32 - cell.visits);
                }
            };
            let classes = audit.sorter.classes(&rerun.standing);
            // A hit is easier than it looks, and must not speak for other searches.
            let own = classes.led.filter(|led| led.lead == Lead::Hit).unwrap_or(classes.alone);
            own.group.twins().for_each(|group| book(Class { group, ..own }, f32::INFINITY));
            if let Some(led) = classes.led.filter(|led| *led != own) {
                book(led, audit.sorter.rivalry.bar);
            }
        }
    }

    /// Books the audits of stored rows that have come, and now make up a `share` of the index. Earlier
    /// audits of rows lose as much of their weight, in the groups that get new ones.
    pub fn book_new_rows(&mut self, audits: &[Audit], share: f32) {
        let groups = BTreeSet::from_iter(audits.iter().flat_map(|audit| audit.group().twins()));
        for (_, cells) in self.classes.iter_mut().filter(|(class, _)| groups.contains(&class.group))
        {
            cells.iter_mut().for_each(|cell| cell.rows = cell.rows.times(1.0 - share));
        }
        audits.iter().for_each(|audit| self.book(audit));
    }

    fn cells(&mut self, class: Class) -> &mut [Cell; RUNGS] {
        self.classes.entry(class).or_default()
    }

    /// Forgets the classes with the fewest audits if there are too many.
    pub fn trim(&mut self) {
        let Some(surplus) = self.classes.len().checked_sub(CLASSES_MAX) else { return };
        let audits = |class: &Class| self.classes[class][RUNGS - 1].both().audits;
        let mut classes = Vec::from_iter(self.classes.keys().copied());
        classes.sort_by(|a, b| audits(a).total_cmp(&audits(b)));
        classes[..surplus].iter().for_each(|class| _ = self.classes.remove(class));
    }

    /// Gives the users' queries of each cell the weight of at most so many.
    pub fn count_queries_as(&mut self, audits: f32) {
        for cell in self.classes.values_mut().flat_map(|cells| cells.iter_mut()) {
            cell.queries = cell.queries.at_most(audits);
        }
    }

    /// What it says about an index of the same kind with so many times the rows. The rungs of onward
    /// walks follow another walk, and stay.
    #[must_use]
    pub fn grown(mut self, times: f32) -> Self {
        #[expect(clippy::cast_possible_truncation, reason = "it saturates")]
        let later = ((RUNGS_PER_DOUBLING * times.log2() + 0.49) as usize).min(RUNGS);
        let weight = if later == 0 { AUDITS_MAX / 2.0 } else { INHERITED_MAX };
        for (_, cells) in self.classes.iter_mut().filter(|(class, _)| !is_onward(class)) {
            cells.rotate_right(later);
            cells[..later].fill(Cell::default());
            for cell in cells.iter_mut() {
                cell.rows = cell.rows.at_most(weight);
                cell.queries = cell.queries.at_most(weight);
            }
        }
        self
    }

    /// What it says about an index in which stored rows miss so many times as much.
    #[must_use]
    pub fn missing(mut self, times: f32) -> Self {
        for Cell { rows, .. } in self.classes.values_mut().flat_map(|cells| cells.iter_mut()) {
            rows.missed = rows.owed.min(rows.missed * times);
        }
        self
    }

    /// Takes the audits of onward walks from another ledger, in place of its own.
    pub fn take_onward(&mut self, other: &Self) {
        let onward = other.classes.iter().filter(|(class, _)| is_onward(class));
        self.classes.extend(onward.map(|(class, cells)| (*class, cells.clone())));
    }

    /// Takes the audits of users' queries from another ledger, in place of its own.
    pub fn take_queries(&mut self, other: &Self) {
        for (class, cells) in &other.classes {
            for (rung, cell) in
                cells.iter().enumerate().filter(|(_, cell)| cell.queries.audits > 0.0)
            {
                self.cells(*class)[rung].queries = cell.queries;
            }
        }
    }
}

fn is_onward(class: &Class) -> bool {
    class.group.route == Route::Onward
}
