//! The candidates of a walk, and when it ends.
//!
//! Open candidates are ranked by their estimates, closed (expanded) ones by their exact keys. Both
//! lists are sorted, and together they keep the nearest few. A walk ends when no kept candidate is
//! open, or when it has run out of patience.
//!
//! Walks with a beam, and those of builds, may [keep](Keeping) all open candidates instead.
//!
//! Patience is counted in vertices expanded. Expansions before the last change to the answer count
//! half. All expansions count more when the next candidate is far beyond the answer. So a query
//! that finds its neighbours at once leaves more time for queries that are still improving.
//!
//! Halfway through the walk, the query's [contrast](super::contrast) begins to multiply the effort.
//! The factor shrinks as nearer rows are found.
//!
//! That is the rule for a named effort. A walk for a recall has a *beam* instead: it pauses when so many
//! results are nearer than its next candidate. Its judge then ends it, or widens the beam.
//!
//! Under a filter, the walk moves from one passing vertex to the next. If few vertices pass, links
//! between them are rare, so it also goes through non-passing vertices, the *others*. These have
//! their own list. Only a limited number are expanded, and only if they are among the very nearest.
//! So a walk need not visit everything between the query and the results.

use super::contrast::Gauge;
use super::frontier::Frontier;
use super::query::Query;
use crate::neighbors::Ranked;
use crate::rivals::{Own, Rivals, TIMES_MAX, multiplied};
use vicinal_distance::Kernels;

/// The list is compacted once this many entries were taken from its front.
const CLOSE_UP: usize = 256;

/// Patience per unit of effort. With this value, an effort finds about as much as in version 0.1.0,
/// or more. That matters because programs specify efforts in their requests.
const PATIENCE: f32 = 2.5;

/// Recall is measured for ten neighbours. A search for fewer takes the same path, so the
/// measurement still holds.
const WANTED_MIN: usize = 10;

/// Maximum factor by which a far candidate inflates the count of expanded vertices. More effort
/// must still lead out of a tight cluster.
const HASTE_MAX: f32 = 3.0;

/// Results before the contrast is judged. Until then, most walks are still on their way.
const JUDGED_FROM: usize = 12;

/// Maximum number of non-passing vertices kept.
const OTHERS_MAX: usize = 32;

/// A non-passing vertex is expanded only if it ranks within the nearest `effort / OTHERS_NEAR`
/// candidates.
const OTHERS_NEAR: usize = 10;

/// Maximum non-passing vertices expanded per kept candidate.
const OTHERS_PER_CANDIDATE: usize = 4;

/// A beam counts as an effort that is so much larger, where non-passing vertices are crossed.
const EFFORT_OVER_BEAM: usize = 8;

/// Which open candidates a pool keeps.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Keeping {
    /// The nearest few, sorted. The recall of each named effort depends on that.
    #[default]
    Nearest,
    /// All, in a [`Frontier`]. That is faster, and a beam that widens finds them again.
    All,
    /// The same, and a filter is asked about a candidate only when its turn comes.
    AllUntested,
}

/// The lists, used again by the next search.
#[derive(Debug, Default)]
pub(super) struct Pool {
    effort: usize,
    /// How many candidates are kept.
    width: usize,
    patience: f32,
    /// 0 for a walk that ends by its patience.
    beam: usize,
    /// From index `first` on, the unexpanded candidates, nearest first by estimate.
    open: Vec<Ranked>,
    first: usize,
    /// It stands in for `open` where all are kept.
    frontier: Frontier,
    keeping: Keeping,
    /// The expanded candidates, nearest first by exact key.
    closed: Vec<Ranked>,
    /// Non-passing vertices to walk through, nearest first, and the number already taken.
    others: Vec<Ranked>,
    others_taken: usize,
    /// Under a filter, the vertices that were offered, and those of them that passed.
    pub(super) links: u64,
    pub(super) passing_links: u64,
    /// The minimum number of results wanted, and the number of exact keys received.
    wanted: usize,
    results: usize,
    /// The value of `results` when the answer last changed.
    changed_at: usize,
    /// Results from other segments, if they compete with this walk.
    rivals: Option<Rivals>,
    /// The judge of the query's contrast, and the place among the results that it goes by.
    gauge: Option<(Gauge, usize)>,
    /// The number of results from which on the contrast is judged.
    judged_from: usize,
}

impl Pool {
    /// Forgets all candidates.
    pub(super) fn begin(&mut self, effort: usize, wanted: usize) {
        let wanted = if wanted == 0 { 0 } else { wanted.max(WANTED_MIN.min(effort)) };
        (self.effort, self.wanted, self.results) = (effort, wanted, 0);
        self.changed_at = 0;
        self.beam = 0;
        self.open.clear();
        self.closed.clear();
        self.first = 0;
        self.keeping = Keeping::Nearest;
        self.others.clear();
        self.others_taken = 0;
        self.links = 0;
        self.passing_links = 0;
        (self.rivals, self.gauge) = (None, None);
        self.multiply(1.0);
    }

    /// Chooses the candidates to keep, for the walk that has just begun.
    pub(super) fn keep(&mut self, keeping: Keeping) {
        self.frontier.clear();
        self.keeping = keeping;
    }

    #[inline]
    pub(super) fn keeps_untested(&self) -> bool {
        self.keeping == Keeping::AllUntested
    }

    #[inline]
    pub(super) fn keeps_all(&self) -> bool {
        self.keeping != Keeping::Nearest
    }

    /// Lets the walk go on until it has `wanted` results, and `beam` before its next candidate.
    pub(super) fn widen(&mut self, beam: usize, wanted: usize) {
        self.beam = beam.max(1);
        self.wanted = wanted;
        self.effort = beam + EFFORT_OVER_BEAM;
        self.width =
            (beam + beam / 2 + wanted / 2).max(wanted + EFFORT_OVER_BEAM).next_power_of_two();
    }

    pub(super) fn beam(&self) -> usize {
        self.beam
    }

    /// The beam, or the one that goes about as far as this walk's patience.
    pub(super) fn reached_beam(&self) -> usize {
        if self.beam > 0 { self.beam } else { (self.width - self.width / 4).max(1) }
    }

    /// The results that are kept, nearest first.
    pub(super) fn results(&self) -> &[Ranked] {
        &self.closed[..self.closed.len().min(self.width)]
    }

    /// Begins with the results of another walk, by their ascending keys.
    pub(super) fn inherit(&mut self, keys: &[f32]) {
        assert!(self.closed.is_empty(), "the walk has not begun");
        self.closed.extend(keys.iter().take(self.width).map(|key| Ranked::new(*key, u32::MAX)));
    }

    /// The nearest result.
    pub(super) fn first_of_answer(&self) -> Option<Ranked> {
        self.closed.first().copied()
    }

    /// Lets the key of the result at `place`, from 0, decide how hard the query is.
    pub(super) fn judge(&mut self, gauge: Gauge, place: usize) {
        // Builds want no answer, and take the same effort for every row.
        if self.wanted > 0 {
            self.gauge = Some((gauge, place));
            self.judged_from = JUDGED_FROM.max(self.effort / 2);
            self.multiply(self.rivals.as_ref().and_then(Rivals::times).unwrap_or(1.0));
        }
    }

    /// The factor on the effort by the results so far. A query that is at home in another segment
    /// is not hard: this segment just has no rows for it.
    fn times(&self) -> Option<f32> {
        let (gauge, place) = self.gauge.filter(|_| self.results >= self.judged_from)?;
        let elsewhere = self.rivals.as_ref().and_then(Rivals::times).unwrap_or(TIMES_MAX);
        Some(gauge.times(self.closed.get(place)?.key()).min(elsewhere))
    }

    /// Goes on with a multiple of the effort.
    fn multiply(&mut self, times: f32) {
        let effort = multiplied(self.effort, times);
        self.patience = PATIENCE * self.effort as f32 * times - self.wanted as f32;
        // Builds want no answer, so only the width ends their walks.
        let width = if self.wanted == 0 {
            effort
        } else {
            effort.saturating_mul(2).saturating_sub(self.wanted / 2).max(self.wanted + 1)
        };
        while width < self.width && self.len() > width {
            let is_open = self.open[self.first..].last() > self.closed.last();
            if is_open { &mut self.open } else { &mut self.closed }.pop();
        }
        self.width = width;
        if let Some(rivals) = &mut self.rivals {
            rivals.multiply(times);
        }
    }

    /// Lets results from elsewhere compete with this walk's results.
    pub(super) fn compete(&mut self, mut rivals: Rivals, rows: u32) {
        rivals.begin(self.effort.max(self.wanted), Own::Records, rows);
        self.rivals = Some(rivals);
    }

    /// Returns the rivals, including this walk's results, and whether they helped end the walk by
    /// ruling out farther candidates.
    pub(super) fn take_rivals(&mut self) -> Option<(Rivals, bool)> {
        let times = self.times();
        let mut rivals = self.rivals.take()?;
        let is_beaten = rivals.end().is_some();
        rivals.remember(times);
        Some((rivals, is_beaten))
    }

    /// How many candidates are kept. It grows once the query is judged to be hard.
    #[inline]
    pub(super) fn width(&self) -> usize {
        self.width
    }

    /// Makes some lanes of up to 32 vertices candidates, if it keeps all.
    #[inline]
    pub(super) fn add(&mut self, vertices: &[u32], keys: &[f32], wanted: u32) {
        assert!(self.keeps_all(), "others are offered one by one");
        self.frontier.add(vertices, keys, wanted);
    }

    /// The key above which a vertex is no candidate.
    #[inline]
    pub(super) fn bound(&self) -> f32 {
        let end = self.rivals.as_ref().and_then(Rivals::end);
        end.map_or(self.own_bound(), |end| self.own_bound().min(end.key()))
    }

    #[inline]
    fn own_bound(&self) -> f32 {
        if self.keeps_all() {
            // A walk that has not filled its beam must be free to go farther out.
            let is_filled = self.closed.len() > self.wanted.max(self.beam + self.beam / 4);
            return self
                .closed
                .last()
                .filter(|_| is_filled)
                .map_or(f32::INFINITY, |last| last.key());
        }
        if self.len() < self.width { f32::INFINITY } else { self.worst().key() }
    }

    /// Makes a vertex a candidate, unless enough nearer ones are there; says whether it did.
    #[inline]
    pub(super) fn offer(&mut self, kernels: &Kernels, key: f32, vertex: u32) -> bool {
        if self.keeps_all() {
            self.frontier.add(&[vertex], &[key], 1);
            return true;
        }
        let ranked = Ranked::new(key, vertex);
        let mut has_place = false;
        if self.len() >= self.width {
            let worst = self.worst();
            if worst <= ranked {
                return false;
            }
            has_place = self.open.len() > self.first && self.open.last() == Some(&worst);
            if !has_place {
                self.closed.pop();
            }
        }
        if !has_place {
            self.close_up();
            self.open.push(Ranked::FARTHEST);
        }
        kernels.insert_sorted(Ranked::numbers(&mut self.open[self.first..]), ranked.number());
        true
    }

    /// Keeps a non-passing vertex to walk through, if it is near enough.
    #[inline]
    pub(super) fn offer_other(&mut self, kernels: &Kernels, key: f32, vertex: u32) -> bool {
        let other = Ranked::new(key, vertex);
        if !self.is_near(other) {
            return false;
        }
        if self.others.len() < OTHERS_MAX {
            self.others.push(Ranked::FARTHEST);
        } else if self.others[OTHERS_MAX - 1] <= other {
            return false;
        }
        kernels.insert_sorted(Ranked::numbers(&mut self.others), other.number());
        true
    }

    /// Takes the nearest non-passing vertex, if it is nearer than the next candidate and the limit
    /// is not reached.
    fn take_other(&mut self, next: Option<Ranked>) -> Option<Ranked> {
        let other = *self.others.first()?;
        let is_next = next.is_none_or(|next| other < next) && self.is_near(other);
        if !is_next || self.others_taken >= self.effort * OTHERS_PER_CANDIDATE {
            return None;
        }
        self.others_taken += 1;
        Some(self.others.remove(0))
    }

    /// Whether non-passing vertices remain that are nearer than every result. If so, hardly any row
    /// near the query passes, and results may lie in any direction.
    pub(super) fn is_surrounded(&self) -> bool {
        let nearest = self.closed.first();
        self.others.first().is_some_and(|other| nearest.is_none_or(|nearest| other < nearest))
    }

    /// The key above which a non-passing vertex is not kept.
    #[inline]
    pub(super) fn others_bound(&self) -> f32 {
        let bounds = [self.closed.get(self.effort / OTHERS_NEAR), self.others.get(OTHERS_MAX - 1)];
        bounds.into_iter().flatten().min().map_or(f32::INFINITY, |bound| bound.key())
    }

    fn is_near(&self, other: Ranked) -> bool {
        self.closed.get(self.effort / OTHERS_NEAR).is_none_or(|near| other < *near)
    }

    /// Removes and returns the nearest open candidate. One that fails `passes` is one of the others.
    #[inline]
    pub(super) fn take(
        &mut self,
        kernels: &Kernels,
        query: &Query,
        passes: impl Fn(u32) -> bool,
    ) -> Option<Ranked> {
        loop {
            let next = self.next();
            if let Some(other) = self.take_other(next) {
                return Some(other);
            }
            let next = next.filter(|next| !self.ends_before(*next, query))?;
            if self.keeps_all() {
                self.frontier.advance(kernels);
            } else {
                self.first += 1;
            }
            if passes(next.id()) {
                return Some(next);
            }
            self.offer_other(kernels, next.key(), next.id());
        }
    }

    #[inline]
    fn ends_before(&self, next: Ranked, query: &Query) -> bool {
        let are_nearer = |count: usize| self.closed.get(count - 1).is_some_and(|last| *last < next);
        if self.rivals.as_ref().and_then(Rivals::end).is_some_and(|end| end < next) {
            true
        } else if self.beam > 0 {
            self.closed.len() >= self.wanted && are_nearer(self.beam)
        } else {
            self.keeps_all() && are_nearer(self.width.max(1))
                || self.is_out_of_patience(next, query)
        }
    }

    /// The farthest of the wanted results, once enough have been found.
    #[inline]
    pub(super) fn last_of_answer(&self) -> Option<Ranked> {
        self.closed.get(self.wanted.checked_sub(1)?).copied()
    }

    /// The number of results that are wanted.
    pub(super) fn wanted(&self) -> usize {
        self.wanted
    }

    /// The key of the farthest wanted result in this segment or any before it, once there are enough.
    pub(super) fn answer_bound(&self) -> Option<f32> {
        let elsewhere = self.rivals.as_ref().and_then(|rivals| rivals.last_of(self.wanted));
        self.last_of_answer().into_iter().chain(elsewhere).min().map(Ranked::key)
    }

    #[inline]
    fn is_out_of_patience(&self, next: Ranked, query: &Query) -> bool {
        let Some(last) = self.last_of_answer().filter(|last| *last < next) else { return false };
        let beyond = query.squared_distance(next.key()) / query.squared_distance(last.key());
        let haste = if beyond > 1.0 { beyond.powi(3).min(HASTE_MAX) } else { 1.0 };
        (self.results - self.changed_at / 2) as f32 * haste > self.patience
    }

    /// The candidate that [`take`](Self::take) would give.
    #[inline]
    pub(super) fn next(&self) -> Option<Ranked> {
        if self.keeps_all() { self.frontier.next() } else { self.open.get(self.first).copied() }
    }

    /// Up to `COUNT` nearest open candidates.
    pub(super) fn nearest<const COUNT: usize>(
        &self,
        kernels: &Kernels,
    ) -> impl Iterator<Item = Ranked> {
        let nearest: [Ranked; COUNT] = if self.keeps_all() {
            self.frontier.nearest(kernels)
        } else {
            std::array::from_fn(|at| *self.open.get(self.first + at).unwrap_or(&Ranked::FARTHEST))
        };
        nearest.into_iter().take_while(|candidate| *candidate < Ranked::FARTHEST)
    }

    /// Keeps the exact key of a vertex expanded.
    #[inline]
    pub(super) fn close(&mut self, kernels: &Kernels, ranked: Ranked) {
        self.results += 1;
        if let Some(rivals) = &mut self.rivals {
            rivals.add(kernels, ranked);
        }
        self.closed.push(Ranked::FARTHEST);
        let is_in_answer =
            kernels.insert_sorted(Ranked::numbers(&mut self.closed), ranked.number()) < self.wanted;
        if is_in_answer {
            self.changed_at = self.results;
        }
        if (is_in_answer || self.results == self.judged_from)
            && let Some(times) = self.times()
        {
            self.multiply(times);
        }
    }

    #[inline]
    fn len(&self) -> usize {
        self.open.len() - self.first + self.closed.len()
    }

    #[inline]
    fn worst(&self) -> Ranked {
        let open = self.open[self.first..].last();
        open.max(self.closed.last()).copied().unwrap_or(Ranked::FARTHEST)
    }

    #[inline]
    fn close_up(&mut self) {
        if self.first >= CLOSE_UP {
            self.open.drain(..self.first);
            self.first = 0;
        }
    }
}
