//! How hard a segment's index is searched.

use crate::cost::RARITY_POWER;
use crate::curves::{Near, among_all};
use crate::filtered::{codes_from, looks_at_codes};
use crate::recall::{BELIEF_QUERIES, Grounds, Missed, Recall, Sample};
use crate::steps::WALK_EXPONENT;
use vicinal_types::limits::EFFORT_MAX;
use vicinal_types::{Among, Effort, FaissParams, IndexParams, RecallCurve};

/// What was measured when the index was built: recall at growing efforts.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Calibration<'a> {
    /// Neighbours asked for by the queries of the sample.
    pub k: usize,
    /// Queries of the sample.
    pub samples: usize,
    /// Effort and mean recall, by ascending effort.
    pub points: &'a [(u32, f32)],
    /// Queries that the index was not built around: with any, the recall is that of queries as
    /// far as one can know it, else that of rows.
    pub live: usize,
    /// How many of these were rows, asked for just before they were inserted. Users asked the rest.
    pub new_rows: usize,
    /// What a query visited with each of the first efforts (see [`RecallCurve::visits`]).
    pub visits: &'a [f32],
}

/// What the effort of a search counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EffortUnit {
    /// Candidates that a walk through a graph keeps.
    Candidates,
    /// Lists that are probed, out of this many.
    Lists(u32),
    /// Nothing: the index is exact.
    Nothing,
}

/// A segment with an index, as far as its searches go.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Indexed<'a> {
    /// Rows that can be found.
    pub rows: u64,
    /// What it is.
    pub params: IndexParams,
    /// Whether the index has codes of all rows to look at where few pass.
    pub has_codes: bool,
    /// What was measured for few neighbours among all rows, if anything.
    pub calibration: Option<Calibration<'a>>,
    /// What was measured besides: for many neighbours, among some of the rows.
    pub curves: &'a [RecallCurve],
    /// What users' queries found among the rows that pass this very filter, if there were
    /// enough of them.
    pub filtered: Option<Calibration<'a>>,
}

/// An effort, the recall to expect of it, and why it is that.
pub(crate) type EffortChoice = (usize, Recall, &'static str);

impl<'a> Indexed<'a> {
    /// What an effort means there.
    pub fn unit(&self) -> EffortUnit {
        EffortUnit::of(&self.params)
    }

    /// What was measured for about `k` neighbours among all rows.
    fn measured(&self, k: usize) -> Option<Calibration<'a>> {
        let few = self.calibration.filter(|curve| !curve.points.is_empty() && curve.k > 0)?;
        let many = among_all(self.curves, k).map(Calibration::of);
        many.filter(|many| (few.k + 1..=k).contains(&many.k)).or(Some(few))
    }
}

/// Chooses the effort with which an index is searched for `k` neighbours.
///
/// A wanted recall takes the smallest effort whose recall is surely that much: what users'
/// queries miss at most is joined by straight lines between the efforts that were measured.
/// More neighbours than were measured take proportionally more candidates of a graph, and
/// more lists by the square root. Where only some rows pass a filter, that goes by what was
/// measured among about as many, or of the same filter if users' queries have shown it.
///
/// # Errors
/// Why the index does not lead to what was asked for.
pub(crate) fn index_effort(
    effort: Effort,
    k: usize,
    indexed: &Indexed<'_>,
    passing: u64,
) -> Result<EffortChoice, &'static str> {
    let (unit, measured) = (indexed.unit(), indexed.measured(k));
    let usual = unit.usual_points();
    let usual =
        Calibration { k: USUAL_K, samples: 0, points: &usual, live: 0, new_rows: 0, visits: &[] };
    let is_masked = passing < indexed.rows && unit != EffortUnit::Nothing;
    let share = passing.max(1) as f64 / indexed.rows as f64;
    let filtered = indexed.filtered.filter(|_| is_masked);
    let among = match filtered {
        Some(filtered) => Some(Near::one(filtered, unit, k)),
        None if is_masked => {
            let some = Near::some(indexed.curves, share, unit, k);
            some.map(
                |near| if indexed.has_codes { near.coded(indexed.rows, passing) } else { near },
            )
        }
        None => None,
    };
    let is_among = among.is_some();
    let near = among.unwrap_or_else(|| Near::one(measured.unwrap_or(usual), unit, k));
    let choice = match effort {
        Effort::Exact => return Err("exact search was asked for"),
        Effort::Candidates(_) | Effort::MinRecall(_) if unit == EffortUnit::Nothing => {
            (k.max(1), Recall::EXACT, "the index is exact")
        }
        Effort::Candidates(candidates) => {
            let named = unit.bounded(candidates, k);
            (named, near.recall_at(named), "the request names the effort")
        }
        Effort::MinRecall(target) => {
            let Some(effort) = near.effort_for(target) else {
                return Err("no measured effort promises the recall asked for");
            };
            let effort = match filtered {
                Some(filtered) if indexed.has_codes => {
                    whole_way(effort, &filtered, indexed.rows, passing)
                }
                Some(_) | None => effort,
            };
            let recall = near.recall_at(effort);
            (effort, recall, reason(recall.grounds, filtered.is_some(), is_among))
        }
    };
    match unit {
        _ if choice.0 > EFFORT_MAX => Err("the effort needed is above the limit"),
        // What so many find was never measured, and they are half of the rows.
        EffortUnit::Lists(lists) if choice.0 as u64 * 2 >= u64::from(lists) => {
            Err("half of the lists would have to be probed")
        }
        EffortUnit::Lists(_) | EffortUnit::Candidates | EffortUnit::Nothing => Ok(choice),
    }
}

/// What the effort for a recall goes by.
fn reason(grounds: Grounds, is_of_filter: bool, is_among: bool) -> &'static str {
    match (grounds, is_among) {
        _ if is_of_filter => "the smallest effort that promises the recall under this filter",
        (Grounds::Assumed, _) => "nothing was measured yet: an effort that is usually enough",
        (_, true) => "the smallest effort that promises the recall among so many",
        (_, false) => "the smallest effort measured to promise the recall",
    }
}

/// What a query visits in an index with an effort among the rows that pass, if that was counted.
pub(crate) fn visits(effort: usize, indexed: &Indexed<'_>, passing: u64) -> Option<f64> {
    let unit = indexed.unit();
    let visits = if passing >= indexed.rows {
        let begins = |curve: &Calibration<'_>| curve.points.first().map_or(0, |point| point.0);
        // That for most neighbours which begins no later.
        let all = indexed.curves.iter().filter(|curve| curve.among == Among::All);
        let all = all.map(Calibration::of).filter(|curve| begins(curve) as usize <= effort);
        let all = all.chain(indexed.calibration).filter(|curve| !curve.visits.is_empty());
        all.max_by_key(begins)?.visits_at(effort, unit)?
    } else {
        let share = passing.max(1) as f64 / indexed.rows as f64;
        let counted = indexed.curves.iter().filter(|curve| !curve.visits.is_empty());
        let least = counted.map(|curve| curve.among.share()).fold(1.0, f64::min);
        // Below the smallest share that was counted as it usually grows.
        let power = if let EffortUnit::Lists(_) = unit { 1.0 / 3.0 } else { RARITY_POWER };
        let times = (least / share).max(1.0).powf(power);
        times * Near::some(indexed.curves, share, unit, USUAL_K)?.visits_at(effort)?
    };
    Some(match unit {
        // Whatever is kept was visited.
        EffortUnit::Candidates => visits.max(effort as f64),
        EffortUnit::Lists(_) | EffortUnit::Nothing => visits,
    })
}

/// An effort between one that was measured by a walk and one by a look at codes, which finds
/// more: nothing lies between the two, so it becomes the smallest that looks at codes.
fn whole_way(effort: usize, measured: &Calibration<'_>, rows: u64, passing: u64) -> usize {
    let mut efforts = measured.points.iter().map(|point| point.0 as usize);
    let next = efforts.find(|measured| *measured >= effort).unwrap_or(effort);
    if looks_at_codes(effort, rows, passing) || !looks_at_codes(next, rows, passing) {
        return effort;
    }
    codes_from(rows, passing).clamp(effort, next)
}

/// Neighbours that usual recalls are of.
const USUAL_K: usize = 10;

/// Assumed where nothing was measured: low for m = 16 and well-behaved data.
const USUAL: [(u32, f32); 5] = [(32, 0.80), (64, 0.90), (128, 0.96), (256, 0.98), (512, 0.99)];

/// Assumed of lists, in thousandths of them.
const USUAL_LISTS: [(u32, f32); 5] = [(4, 0.80), (8, 0.90), (16, 0.95), (40, 0.97), (64, 0.99)];

impl EffortUnit {
    /// What the effort of an index counts.
    pub fn of(params: &IndexParams) -> Self {
        match params {
            IndexParams::Flat
            | IndexParams::FlatCodes(_)
            | IndexParams::Faiss(FaissParams::Flat) => Self::Nothing,
            IndexParams::Ivf(params) => Self::Lists(params.lists),
            IndexParams::Graph(_)
            | IndexParams::Hnsw(_)
            | IndexParams::Paged(_)
            | IndexParams::HnswRs(_)
            | IndexParams::Faiss(FaissParams::Hnsw(_)) => Self::Candidates,
            IndexParams::Faiss(FaissParams::IvfPq(params)) => Self::Lists(params.lists),
        }
    }

    /// An effort that a request names, as far as it has a meaning.
    fn bounded(self, effort: usize, k: usize) -> usize {
        match self {
            Self::Candidates | Self::Nothing => effort.max(k).max(1),
            Self::Lists(lists) => effort.clamp(1, lists.max(1) as usize),
        }
    }

    /// The effort for `k` neighbours that is worth `effort` for `measured_k`.
    pub(crate) fn scaled(self, effort: usize, k: usize, measured_k: usize) -> usize {
        if k <= measured_k {
            return self.bounded(effort, k);
        }
        match self {
            Self::Candidates | Self::Nothing => (effort * k).div_ceil(measured_k).max(k),
            Self::Lists(_) => {
                let (lists, more) = (effort as f64, k as f64 / measured_k as f64);
                self.bounded(rounded_up(lists * more.sqrt()) as usize, k)
            }
        }
    }

    /// The inverse of [`scaled`](Self::scaled).
    pub(crate) fn unscaled(self, effort: usize, k: usize, measured_k: usize) -> usize {
        if k <= measured_k {
            return effort;
        }
        match self {
            Self::Candidates | Self::Nothing => effort * measured_k / k,
            Self::Lists(_) => {
                let (lists, less) = (effort as f64, measured_k as f64 / k as f64);
                rounded_up(lists * less.sqrt()) as usize
            }
        }
    }

    /// The recall that efforts usually have.
    fn usual_points(self) -> [(u32, f32); 5] {
        match self {
            Self::Candidates | Self::Nothing => USUAL,
            Self::Lists(lists) => {
                USUAL_LISTS.map(|(part, recall)| (1 + lists * part / 1_000, recall))
            }
        }
    }
}

impl<'a> Calibration<'a> {
    /// What a curve says.
    pub fn of(curve: &'a RecallCurve) -> Self {
        Self {
            k: curve.k as usize,
            samples: curve.queries as usize,
            points: &curve.points,
            live: curve.live as usize,
            new_rows: 0,
            visits: &curve.visits,
        }
    }

    /// The same of a graph that grows, which was built around none of the queries.
    pub fn of_growing(curve: &'a RecallCurve) -> Self {
        let new_rows = curve.queries.saturating_sub(curve.live) as usize;
        Self { live: curve.queries as usize, new_rows, ..Self::of(curve) }
    }

    /// What its recalls mostly rest on.
    pub(crate) fn grounds(&self) -> Grounds {
        let count = |count: usize| u32::try_from(count).unwrap_or(u32::MAX);
        let users = self.live.saturating_sub(self.new_rows);
        if self.samples == 0 {
            Grounds::Assumed
        } else if users >= self.new_rows && users as f32 >= BELIEF_QUERIES {
            Grounds::Queries(count(users))
        } else {
            Grounds::Rows(count(self.samples))
        }
    }

    /// What a query visits, if that was counted: between two efforts what lies between them,
    /// beyond them as much more as searches usually do.
    pub(crate) fn visits_at(&self, effort: usize, unit: EffortUnit) -> Option<f64> {
        let power = match unit {
            EffortUnit::Candidates | EffortUnit::Nothing => WALK_EXPONENT,
            EffortUnit::Lists(_) => 1.0,
        };
        let effort = effort as f64;
        let beyond = |(known, visits): (f64, f64)| visits * (effort / known).powf(power);
        let mut before: Option<(f64, f64)> = None;
        for ((known, _), visits) in self.points.iter().zip(self.visits) {
            let (known, visits) = (f64::from(*known), f64::from(*visits));
            if known >= effort {
                return Some(before.map_or(beyond((known, visits)), |(low_effort, low)| {
                    low + (visits - low) * (effort - low_effort) / (known - low_effort)
                }));
            }
            before = Some((known, visits));
        }
        before.map(beyond)
    }

    /// What users' queries miss, between the measured points by straight lines.
    pub(crate) fn missed_at(&self, effort: usize) -> Missed {
        let sample =
            Sample { queries: self.samples as f32, k: self.k as f32, live: self.live as f32 };
        let missed = |recall: f32| sample.missed(1.0 - recall);
        let mut before: Option<(u32, f32)> = None;
        for &(high_effort, high) in self.points {
            if high_effort as usize >= effort {
                let high = missed(high);
                return before.map_or(high, |(low_effort, low)| {
                    let part =
                        (effort as f32 - low_effort as f32) / (high_effort - low_effort) as f32;
                    missed(low).toward(high, part)
                });
            }
            before = Some((high_effort, high));
        }
        before.map_or(Missed { likely: 1.0, most: 1.0 }, |(_, recall)| missed(recall))
    }
}

#[expect(
    clippy::cast_possible_truncation,
    clippy::cast_sign_loss,
    reason = "an effort is small and not negative"
)]
pub(crate) fn rounded_up(number: f64) -> u32 {
    number.ceil() as u32
}

#[cfg(test)]
mod tests;
