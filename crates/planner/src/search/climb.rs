//! Decides at each rung whether a search for a recall ends, goes on or tries another way.
//!
//! It ends at the first rung that the ledger vouches for. If there is none for its class, it compares
//! all rows where that is cheap, or where audits have shown that no rung will do. Otherwise it goes on
//! until several times the effort has found nothing new, and reports no bound. The less the few audits
//! of its class say, the further it goes.
//!
//! A new index is audited only without a filter. So until a filter's own class is known, a walk under it
//! goes a little further than an unfiltered one would, and reports no bound. Deletes count as a filter.
//!
//! An onward walk through fresh rows never ends without a bound. It gives up, and is audited.
//!
//! Far segments are too slow for either. Their search takes one generous rung instead.

use super::class::{Class, Group, Route, Sorter};
use super::ladder::{Ladder, RUNGS};
use super::recall::Recall;
use super::verdicts::{Verdict, Verdicts};
use vicinal_types::Standing;

/// A class is known, or has had its first look, once its audits times the share that may be missed
/// reach these figures. For a recall of 0.95 those are 160 and 24 audits.
const KNOWN: f32 = 8.0;
const LOOKED_AT: f32 = 1.2;

/// A scan of all rows is cheap up to this time.
const CHEAP_NANOS: u64 = 200_000;

/// Without a bound, the answer must have stayed the same over so many rungs, which is four times the
/// effort. That is for a recall up to 0.95. Half the misses take one rung more.
const STEADY_RUNGS: usize = 4;

/// The same at the last rung that is cheaper than a scan.
const STEADY_RUNGS_MIN: usize = 2;

/// Nor does a walk without a bound end below this beam. It may be inside a tight cluster.
const BLIND_BEAM_MIN: usize = 128;

/// The same, and the time of a cheap scan, for a stranger: a query that is unlike all audited ones.
const STRANGER_BEAM_MIN: usize = 1_024;
const STRANGER_CHEAP_NANOS: u64 = 1_000_000;

/// Without a bound, a walk under a filter ends so many rungs above an unfiltered one of its class. Unless
/// it gathers, it adds another rung for so many halvings, because passing rows have fewer links to each other.
const FILTERED_RUNGS: usize = 1;
const HALVINGS_PER_RUNG: u8 = 2;

/// Nor does a gathering end below this rung plus its halvings. Its class goes by the unfiltered answer,
/// which may be a few siblings that are easy to find, while the passing rows lie beyond them.
const GATHERED_RUNG_MIN: usize = 2;

/// A far search of a stranger takes so many rungs more.
const STRANGER_FAR_RUNGS: usize = 2;

/// A walk gives up no earlier than after this part of the work of a scan. Its class may still improve.
const TRIED_ONE_IN: u64 = 8;

/// Expanding a vertex costs as much as scanning so many codes, or so many rows.
const CODES_PER_VERTEX: u64 = 40;
const ROWS_PER_VERTEX: u64 = 8;

/// Where a scan of codes begins if nothing is known: eight rows are compared for each wanted one.
pub(crate) const FIRST_OF_CODES: usize = 4;

/// Without a verdict, the codes are scanned at least twice. For a query that a walk has given up it is often four times.
const BLIND_CODE_SCANS: u64 = 4;

/// If lists do not suit a query, it walks unless the filter halves the rows more often than this.
const WALKED_HALVINGS_MAX: u8 = 4;

/// Without a bound, a far search has so many times the effort that rows need, and at least this one.
const BLIND_FAR_TIMES: usize = 4;
const BLIND_FAR_MIN: usize = 64;

/// The plan of a search for a recall through one index.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Climb {
    /// Its rungs.
    pub ladder: Ladder,
    /// The recall that was asked for.
    pub asked: f32,
    /// The rung that is searched first.
    pub first: usize,
    /// The effort from which a scan of the passing rows is faster.
    pub(crate) effort_max: usize,
    /// The time of that scan.
    pub(crate) scan_nanos: u64,
    /// The time of one scan of their codes, if the index has such.
    pub(crate) codes_nanos: Option<u64>,
    /// For far segments, the rung at which a search ends that the ledger cannot judge.
    pub(crate) blind: Option<usize>,
}

/// What a search does after a rung.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Step {
    /// It answers with what it has.
    End(Recall),
    /// It goes on to the climber's rung.
    Higher,
    /// It takes the [next way](Climb::instead).
    GiveUp,
}

/// How much the ledger needs an audit of a search, most first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Need {
    /// It could not judge the search, for lack of audits.
    Blind,
    /// The class has few audits, or few of users' queries.
    Urgent,
    /// More audits will still lower the effort.
    Useful,
    /// An audit only keeps watch.
    Watch,
}

impl Climb {
    /// The climb through a far segment whose rows need this effort, while nothing else is known.
    pub fn far(ladder: Ladder, asked: f32, effort: usize) -> Self {
        let effort = effort.saturating_mul(BLIND_FAR_TIMES).max(BLIND_FAR_MIN);
        let first = ladder.rung_of(effort).min(ladder.top());
        Self {
            ladder,
            asked,
            first,
            effort_max: usize::MAX,
            scan_nanos: u64::MAX,
            codes_nanos: None,
            blind: Some(first),
        }
    }

    /// The climb of a far segment together with others, by the ledger that they share.
    #[must_use]
    pub fn joined(mut self, others: impl Iterator<Item = Self>, verdicts: &Verdicts) -> Self {
        for other in others {
            self.ladder.join(&other.ladder);
            self.first = self.first.max(other.first);
        }
        let blind = self.first.min(self.ladder.top());
        let usual = verdicts.usual(self.ladder.group, self.asked);
        Self { first: usual.map_or(blind, |(rung, _)| rung), blind: Some(blind), ..self }
    }

    /// The same search through an extension, after its base was walked with this beam.
    pub fn onward(&self, beam: usize) -> Option<Self> {
        let ladder = self.ladder.onward(beam, self.asked);
        ladder.has(0).then_some(Self { ladder, first: 0, ..*self })
    }

    /// The climb that follows if this one gives up. `None` stands for a scan of the rows.
    pub fn instead(&self, verdicts: &Verdicts) -> Option<Self> {
        let group = self.ladder.group;
        let route = match group.route {
            Route::Lists if group.halvings <= WALKED_HALVINGS_MAX => Route::Walk,
            Route::Gather if !self.are_few() => Route::Walk,
            Route::Lists | Route::Walk | Route::Gather if self.scans_codes() => Route::Codes,
            Route::Lists
            | Route::Walk
            | Route::Gather
            | Route::Codes
            | Route::Own
            | Route::Far
            | Route::Onward => {
                return None;
            }
        };
        let ladder = self.ladder.by(route);
        let usual = verdicts.usual(ladder.group, self.asked).map(|usual| usual.0);
        if route == Route::Codes && usual.is_none() && group.halvings == 0 && !self.tries_codes() {
            return None;
        }
        let first = if route == Route::Walk { 0 } else { usual.unwrap_or(FIRST_OF_CODES) };
        ladder.has(first).then_some(Self { ladder, first, effort_max: usize::MAX, ..*self })
    }

    /// Whether so few rows pass that a walk from one to the next costs more than their codes. The
    /// query lies among other rows, so it would need a wide beam.
    fn are_few(&self) -> bool {
        self.ladder.masked(BLIND_BEAM_MIN).looks_at_codes()
    }

    /// Whether scans of the codes that no audit judges are cheaper than one of the rows. With short vectors
    /// they are not.
    fn tries_codes(&self) -> bool {
        self.codes_nanos
            .is_some_and(|nanos| nanos.saturating_mul(BLIND_CODE_SCANS) < self.scan_nanos)
    }

    fn scans_codes(&self) -> bool {
        self.codes_nanos.is_some() && self.scan_nanos > CHEAP_NANOS
    }

    fn has(&self, rung: usize) -> bool {
        self.ladder.has(rung) && self.ladder.effort(rung) <= self.effort_max
    }

    /// The cost of giving up a walk, in vertices.
    fn scan_vertices(&self) -> u64 {
        let each = if self.scans_codes() { CODES_PER_VERTEX } else { ROWS_PER_VERTEX };
        self.ladder.passing / each + 2 * self.ladder.group.wanted() as u64
    }
}

/// The verdicts that speak about one search at one rung.
#[derive(Clone, Copy)]
struct Known<'a> {
    led: Option<&'a Verdict>,
    alone: Option<&'a Verdict>,
    /// That of walks without a filter. It gives no bound.
    unfiltered: Option<&'a Verdict>,
}

impl<'a> Known<'a> {
    fn all(self) -> impl Iterator<Item = &'a Verdict> {
        [self.led, self.alone, self.unfiltered].into_iter().flatten()
    }
}

/// One query on its climb.
#[derive(Debug)]
pub struct Climber<'a> {
    climb: Climb,
    verdicts: &'a Verdicts,
    sorter: Sorter,
    /// The rung that is being searched.
    pub rung: usize,
    /// The need for an audit, as of the last rung.
    pub need: Need,
    /// So many rungs are added to what the ledger vouches for.
    pub caution: usize,
    /// The key of the last wanted row, and the rung at which it was first seen.
    last: f32,
    steady_since: usize,
}

impl<'a> Climber<'a> {
    /// A query before its first rung.
    pub fn new(climb: Climb, verdicts: &'a Verdicts, sorter: Sorter) -> Self {
        let rung = climb.first;
        Self {
            climb,
            verdicts,
            sorter,
            rung,
            need: Need::Watch,
            caution: 0,
            last: f32::NAN,
            steady_since: rung,
        }
    }

    /// The effort of the rung that is being searched.
    pub fn effort(&self) -> usize {
        self.climb.ladder.effort(self.rung)
    }

    /// Takes what the present rung has found.
    pub fn judge(&mut self, standing: &Standing) -> Step {
        let is_whole = standing.last < f32::INFINITY;
        if standing.last != self.last || !is_whole {
            self.last = standing.last;
            self.steady_since = self.rung;
        }
        let classes = self.sorter.classes(standing);
        let alone = self.verdicts.of(classes.alone);
        let led = classes.led.map_or(alone, |class| self.verdicts.of(class));
        let asked = self.climb.asked;
        let is_known = led.is_some_and(|verdict| verdict.audits * (1.0 - asked) >= KNOWN);
        self.need = match led.map_or(0.0, |verdict| verdict.queries * (1.0 - asked)) {
            _ if !is_known => Need::Urgent,
            ..LOOKED_AT => Need::Urgent,
            ..KNOWN => Need::Useful,
            _ => Need::Watch,
        };
        let caution = self.caution;
        let vouch = |rung: usize| {
            let rung = rung.checked_sub(caution)?;
            let of = |verdict: Option<&Verdict>| verdict?.marks[rung].vouch(asked);
            // A walk may be behind other segments just because it has gone astray.
            let objects = || led.is_some_and(|led| led.marks[rung].warns_of(asked));
            of(led).or_else(|| of(alone.filter(|_| !is_known && !objects())))
        };
        if let Some(recall) = vouch(self.rung).filter(|_| is_whole) {
            return Step::End(recall);
        }
        let goal = (self.rung + 1..RUNGS).find(|rung| vouch(*rung).is_some());
        let known = Known { led, alone, unfiltered: self.unfiltered(classes.alone) };
        match goal {
            Some(goal) if self.pays(goal, standing) => self.rise(goal),
            _ if self.climb.blind.is_some() => self.go_far(is_known, known),
            _ if self.climb.ladder.group.route == Route::Onward => Step::GiveUp,
            // The first audits of a filter's class vouch only for rungs that are far too high.
            Some(_) if !is_known && known.unfiltered.is_some() => self.go_blind(standing, known),
            Some(_) => self.give_up(standing),
            None if is_known => self.give_up(standing),
            None => self.go_blind(standing, known),
        }
    }

    /// What is known of unfiltered walks that stand like a filtered one. They say nothing if few rows
    /// pass near the query.
    fn unfiltered(&self, class: Class) -> Option<&'a Verdict> {
        let is_alike = self.is_walk() && class.group.halvings > 0 && class.favour >= 0;
        is_alike.then(|| self.verdicts.of(class.unfiltered())).flatten()
    }

    /// Whether a filtered walk has gone further than unfiltered ones like it need.
    fn is_beyond_unfiltered(&self, verdict: &Verdict) -> bool {
        let Group { route, halvings, .. } = self.climb.ladder.group;
        if route == Route::Gather && self.rung < GATHERED_RUNG_MIN + usize::from(halvings) {
            return false;
        }
        let sparser = if route == Route::Walk { halvings / HALVINGS_PER_RUNG } else { 0 };
        let rung = self.rung.checked_sub(FILTERED_RUNGS + usize::from(sparser) + self.caution);
        rung.is_some_and(|rung| verdict.marks[rung].vouch(self.climb.asked).is_some())
    }

    fn is_walk(&self) -> bool {
        self.climb.ladder.group.route.walks()
    }

    /// Whether the way to a rung is cheaper than giving up.
    fn pays(&self, goal: usize, standing: &Standing) -> bool {
        let more = (self.climb.ladder.effort(goal) - self.effort()) as u64;
        // The first vertices lead to the query, and do not grow with the beam.
        let each = (standing.vertices / (self.effort() as u64 + 16)).max(1);
        self.climb.has(goal) && (!self.is_walk() || more * each <= self.climb.scan_vertices())
    }

    /// A walk takes every rung, as its audits do.
    fn rise(&mut self, goal: usize) -> Step {
        self.rung = if self.is_walk() { self.rung + 1 } else { goal };
        Step::Higher
    }

    fn give_up(&mut self, standing: &Standing) -> Step {
        let is_early = standing.vertices < self.climb.scan_vertices() / TRIED_ONE_IN;
        if self.is_walk() && is_early && self.climb.has(self.rung + 1) {
            return self.rise(self.rung + 1);
        }
        Step::GiveUp
    }

    /// Whether no audit hints that a rung will do. In an index without any audits that would hold for
    /// all queries, and their effort would overload the node.
    fn is_stranger(&self, known: Known<'_>, rung: usize) -> bool {
        let hints = |verdict: &Verdict| verdict.marks[rung].hints_at(self.climb.asked);
        !self.verdicts.are_empty() && !known.all().any(hints)
    }

    /// The step of a far search that no rung vouches for.
    fn go_far(&mut self, is_known: bool, known: Known<'_>) -> Step {
        if !is_known {
            self.need = Need::Blind;
        }
        let last = self.climb.blind.filter(|_| !is_known).unwrap_or(self.climb.ladder.top());
        if self.rung < last {
            let more = if self.is_stranger(known, last) { STRANGER_FAR_RUNGS } else { 0 };
            self.rise((last + more).min(self.climb.ladder.top()))
        } else {
            Step::End(Recall::assumed(self.climb.asked))
        }
    }

    /// The step of a search whose class has too few audits.
    fn go_blind(&mut self, standing: &Standing, known: Known<'_>) -> Step {
        self.need = Need::Blind;
        let is_lost = self.is_walk() && self.is_stranger(known, RUNGS - 1);
        if self.climb.scan_nanos <= if is_lost { STRANGER_CHEAP_NANOS } else { CHEAP_NANOS } {
            return self.give_up(standing);
        }
        let warns = |verdict: &Verdict| verdict.marks[self.rung].warns_of(self.climb.asked);
        let is_warned = known.all().any(warns);
        if !is_warned && known.unfiltered.is_some_and(|of| self.is_beyond_unfiltered(of)) {
            return Step::End(Recall::assumed(self.climb.asked));
        }
        #[expect(clippy::cast_possible_truncation, reason = "it saturates")]
        let stricter = ((0.05 / (1.0 - self.climb.asked)).log2() + 0.5) as usize;
        let needed = STEADY_RUNGS + stricter.min(RUNGS);
        let steady = self.rung - self.steady_since;
        let is_stranger = self.is_stranger(known, self.rung);
        let beam_min = if is_stranger { STRANGER_BEAM_MIN } else { BLIND_BEAM_MIN };
        let is_wide = !(is_stranger && is_warned) && (!self.is_walk() || self.effort() >= beam_min);
        let is_last = !self.climb.has(self.rung + 1);
        if is_wide && (steady >= needed || is_last && steady >= STEADY_RUNGS_MIN) {
            return Step::End(Recall::assumed(self.climb.asked));
        }
        let nearest = self.rung + if self.is_walk() { 1 } else { STEADY_RUNGS_MIN };
        match (nearest..=self.rung + needed).rfind(|goal| self.climb.has(*goal)) {
            Some(goal) if standing.vertices < self.climb.scan_vertices() => self.rise(goal),
            Some(_) | None => Step::GiveUp,
        }
    }
}

#[cfg(test)]
mod tests;
