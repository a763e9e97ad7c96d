//! The recalls that a ledger vouches for, in a form that searches can look up quickly.
//!
//! A cell vouches for a recall if `(missed + 1) / (audits + 1)` is at most four fifths of what may be
//! missed. That is conformal risk control (Angelopoulos and others, 2022), with room for the
//! differences within a class.

use super::class::{Class, Group, Lead, Route};
use super::ladder::RUNGS;
use super::ledger::{Cell, Ledger, Tally};
use super::recall::{Grounds, Recall};
use super::unit::rounded_up;
use std::collections::{BTreeMap, BTreeSet};

/// The part of the allowed misses that a cell may use.
const SPARE: f32 = 0.8;

/// A cell adds the audits of these bands of less contrast, whose searches are harder.
const HARDER: [i8; 4] = [-1, -2, -3, -4];

/// A flat class adds up to so many audits of the steep one for each of its own. They may confirm what it
/// has seen, and cannot stand in for it.
const STEEP_PER_FLAT: f32 = 3.0;

/// A class that is not known to be harder, so many bands away.
struct Neighbor {
    contrast: i8,
    distance: i8,
    /// Its audits count from so many rungs lower. A band of contrast is worth one and a half.
    caution: usize,
}

/// Each of these may stand in for the harder classes.
const NEIGHBORS: [Neighbor; 4] = [
    Neighbor { contrast: 1, distance: 0, caution: 3 },
    Neighbor { contrast: 2, distance: 0, caution: 5 },
    Neighbor { contrast: 0, distance: 1, caution: 4 },
    Neighbor { contrast: 0, distance: -1, caution: 4 },
];

/// The misses, in whole answers, that are put down to luck before a cell's own audits object.
const LUCK: f32 = 0.5;

/// A class without audits of its own is left out unless it vouches for missing less than this.
const ALLOWANCE_MAX: f32 = 0.2;

/// Below this allowance, which takes eight audits, they hint at what a search finds.
const HINT_ALLOWANCE: f32 = 0.15;

/// What the default recall allows to be missed.
const KNOWN_ALLOWANCE: f32 = 0.05;

/// The usual rung suits this share of the searches. A walk only predicts its cost by it. Other
/// searches begin there, and begin again if it is too low.
const USUAL_OF_WALKS: f32 = 0.6;
const USUAL_OF_OTHERS: f32 = 0.85;

/// What is known about one class at one rung.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Mark {
    /// It vouches for searches that may miss at least this share.
    pub(crate) allowance: f32,
    /// The share that the audits behind this have missed.
    missed: f32,
    grounds: Grounds,
}

impl Mark {
    const NOTHING: Self = Self { allowance: f32::INFINITY, missed: 1.0, grounds: Grounds::Assumed };

    /// The recall of a search that ends here, if the mark vouches for the one that was asked for.
    #[inline]
    pub(crate) fn vouch(&self, asked: f32) -> Option<Recall> {
        let recall = Recall { expected: 1.0 - self.missed, at_least: asked, grounds: self.grounds };
        (self.allowance <= 1.0 - asked).then_some(recall)
    }

    /// Whether a few audits have found enough, though they are too few for a bound.
    pub(crate) fn hints_at(&self, asked: f32) -> bool {
        self.allowance < HINT_ALLOWANCE && !self.warns_of(asked)
    }

    /// Whether the audits so far have missed too much.
    pub(crate) fn warns_of(&self, asked: f32) -> bool {
        self.missed > 1.0 - asked
    }

    fn of(rows: Tally, queries: Tally) -> Self {
        let both = rows.plus(queries);
        let allowance = (both.mean() * both.weight() + 1.0) / (both.weight() + 1.0) / SPARE;
        let count = rounded_up(both.audits.into());
        let grounds = if queries.audits > rows.audits {
            Grounds::Queries(count)
        } else {
            Grounds::Rows(count)
        };
        Self { allowance, missed: both.mean(), grounds }
    }
}

/// What is known about one class.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Verdict {
    pub(crate) marks: [Mark; RUNGS],
    /// The weight of its own audits, and of those of users' queries.
    pub(crate) audits: f32,
    pub(crate) queries: f32,
}

/// What is usual in one group.
#[derive(Clone, Debug, PartialEq)]
struct Usual {
    group: Group,
    marks: [Mark; RUNGS],
    visits: [f32; RUNGS],
    /// The stored rows that were audited, and those together with the queries.
    rows: f32,
    audits: f32,
}

/// The conclusions from a ledger.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Verdicts {
    /// The keys of the classes, ascending.
    keys: Vec<u64>,
    verdicts: Vec<Verdict>,
    usual: Vec<Usual>,
}

impl Verdicts {
    /// Draws the conclusions, also for the classes beside those with audits.
    pub fn new(ledger: &Ledger) -> Self {
        let around = |class: &Class| {
            let easier = HARDER.map(|bands| class.moved(-bands, 0));
            let beside = NEIGHBORS.map(|by| class.moved(-by.contrast, -by.distance));
            easier.into_iter().chain(beside).chain([*class])
        };
        let pools = pools(ledger);
        let mut classes = Vec::from_iter(pools.keys().flat_map(around));
        classes.sort_unstable_by_key(|class| class.key());
        classes.dedup();
        let mut all = Self::default();
        for class in classes {
            let verdict = verdict(ledger, &pools, class);
            if verdict.audits > 0.0
                || verdict.marks.iter().any(|mark| mark.allowance < ALLOWANCE_MAX)
            {
                all.keys.push(class.key());
                all.verdicts.push(verdict);
            }
        }
        let groups = BTreeSet::from_iter(ledger.classes.keys().map(|class| class.group));
        all.usual = groups.into_iter().map(|group| all.usual_of(ledger, group)).collect();
        all
    }

    #[inline]
    pub(crate) fn of(&self, class: Class) -> Option<&Verdict> {
        self.keys.binary_search(&class.key()).ok().map(|at| &self.verdicts[at])
    }

    /// Whether nothing at all was audited, as in an index of an earlier release.
    pub(crate) fn are_empty(&self) -> bool {
        self.keys.is_empty()
    }

    /// Whether most onward walks of some group have a rung that vouches for the usual recall.
    pub fn know_onward_walks(&self) -> bool {
        let onward = self.usual.iter().filter(|usual| usual.group.route == Route::Onward);
        onward.flat_map(|usual| &usual.marks).any(|mark| mark.allowance < KNOWN_ALLOWANCE)
    }

    fn group(&self, group: Group) -> Option<&Usual> {
        self.usual.iter().find(|usual| usual.group == group)
    }

    /// The lowest rung at which most searches of a group may end, with their recall.
    pub(crate) fn usual(&self, group: Group, asked: f32) -> Option<(usize, Recall)> {
        let mut marks = self.group(group)?.marks.iter().enumerate();
        marks.find_map(|(rung, mark)| Some((rung, mark.vouch(asked)?)))
    }

    /// The mean visits of a group's searches at a rung, if they are known.
    pub(crate) fn visits(&self, group: Group, rung: usize) -> Option<f64> {
        Some(f64::from(self.group(group)?.visits[rung])).filter(|visits| *visits > 0.0)
    }

    /// The stored rows that were audited for a group.
    pub fn audited_rows(&self, group: Group) -> f32 {
        self.group(group).map_or(0.0, |usual| usual.rows)
    }

    /// All audits of a group.
    pub(crate) fn audits(&self, group: Group) -> f32 {
        self.group(group).map_or(0.0, |usual| usual.audits)
    }

    /// The bytes that it takes.
    pub fn bytes(&self) -> usize {
        size_of_val(&self.keys[..]) + size_of_val(&self.verdicts[..]) + size_of_val(&self.usual[..])
    }

    fn usual_of(&self, ledger: &Ledger, group: Group) -> Usual {
        // Every audit is in one of these classes.
        let is_of = |class: &Class| {
            class.group == group && !matches!(class.lead, Lead::Ahead | Lead::Behind)
        };
        let classes = Vec::from_iter(ledger.classes.iter().filter(|(class, _)| is_of(class)));
        let share = if group.route.walks() { USUAL_OF_WALKS } else { USUAL_OF_OTHERS };
        let marks = std::array::from_fn(|rung| {
            let mut marks = Vec::from_iter(classes.iter().map(|(class, cells)| {
                let mark = self.of(**class).map_or(Mark::NOTHING, |verdict| verdict.marks[rung]);
                (mark, cells[rung].both().audits)
            }));
            marks.sort_by(|a, b| a.0.allowance.total_cmp(&b.0.allowance));
            let mut left = share * marks.iter().map(|(_, audits)| audits).sum::<f32>();
            let last = marks.into_iter().find(|(_, audits)| {
                left -= audits;
                left < 0.0
            });
            last.map_or(Mark::NOTHING, |(mark, _)| mark)
        });
        let visits = std::array::from_fn(|rung| {
            let cells =
                classes.iter().map(|(_, cells)| cells[rung]).filter(|cell| cell.visits > 0.0);
            let audits: f32 = cells.clone().map(|cell| cell.both().audits).sum();
            cells.map(|cell| cell.visits * cell.both().audits).sum::<f32>() / audits.max(1.0)
        });
        let rows = classes.iter().map(|(_, cells)| cells[RUNGS - 1].rows.audits).sum();
        let audits = classes.iter().map(|(_, cells)| cells[RUNGS - 1].both().audits).sum();
        Usual { group, marks, visits, rows, audits }
    }
}

type Pools = BTreeMap<Class, Box<[Cell; RUNGS]>>;

/// The cells of each class, with what flat and steep searches say about each other.
fn pools(ledger: &Ledger) -> Pools {
    let mut pools = ledger.classes.clone();
    for (class, flat) in ledger.classes.iter().filter(|(class, _)| class.lead == Lead::Alone) {
        let steep = pools.entry(Class { lead: Lead::Steep, ..*class }).or_default();
        let mut pooled = flat.clone();
        for (flat, steep) in pooled.iter_mut().zip(steep.iter_mut()) {
            let confirmed = flat.with(steep, STEEP_PER_FLAT * flat.both().audits);
            *steep = steep.with(flat, f32::INFINITY);
            *flat = confirmed;
        }
        pools.insert(*class, pooled);
    }
    pools
}

fn verdict(ledger: &Ledger, pools: &Pools, class: Class) -> Verdict {
    let nothing = [Cell::default(); RUNGS];
    let cells = |contrast, distance| {
        pools.get(&class.moved(contrast, distance)).map_or(&nothing, |cells| &**cells)
    };
    let own = ledger.classes.get(&class).map_or(&nothing, |cells| &**cells);
    let pooled = cells(0, 0);
    let harder = HARDER.map(|bands| cells(bands, 0));
    let neighbors = NEIGHBORS.map(|by| (cells(by.contrast, by.distance), by.caution));
    let marks = std::array::from_fn(|rung| {
        let Cell { mut rows, mut queries, .. } = pooled[rung];
        let mut best = Mark::of(rows, queries);
        let mut consider = |mark: Mark| {
            if mark.allowance < best.allowance {
                best = mark;
            }
        };
        consider(Mark::of(own[rung].rows, own[rung].queries));
        for (cells, caution) in neighbors {
            if let Some(cell) = rung.checked_sub(caution).map(|lower| cells[lower]) {
                consider(Mark::of(rows.plus(cell.rows), queries.plus(cell.queries)));
            }
        }
        for cell in harder.map(|cells| cells[rung]) {
            rows = rows.plus(cell.rows);
            queries = queries.plus(cell.queries);
            consider(Mark::of(rows, queries));
        }
        // Neither kind of audits can be outvoted: not rows by a flood of easy queries, nor a few hard
        // queries by the rows.
        for tally in [own[rung].rows, own[rung].queries] {
            let missed = Tally { missed: tally.missed - LUCK, ..tally }.mean();
            best.allowance = best.allowance.max(missed);
            best.missed = best.missed.max(missed);
        }
        best
    });
    let last = pooled[RUNGS - 1];
    Verdict { marks, audits: last.both().weight(), queries: last.queries.weight() }
}
