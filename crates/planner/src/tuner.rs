//! Searching a space of parameters for the point that costs least, by trials.

mod numbers;

#[cfg(test)]
mod tests;

use numbers::Numbers;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::time::Duration;
use tpe::{TpeOptimizer, histogram_estimator, parzen_estimator};

/// Points that may be skipped before the space counts as exhausted. Each takes a few microseconds.
const ATTEMPTS_MAX: usize = 100_000;

/// Unusable points that a model may suggest before one is picked at random.
const SUGGESTIONS_MAX: usize = 16;

/// Random trials before the model is used. With three or four parameters, fewer would be
/// uninformative, and more would leave too few for the model.
const TRIALS_AT_RANDOM: usize = 6;

/// The fraction of trials that the model counts as good: the best three or four of a dozen or so.
const GOOD_PART: f64 = 0.2;

/// How the next point is found.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Strategy {
    /// Every point once, each far from the previous one, so the trials are spread over the whole
    /// space when the budget ends.
    Grid,
    /// At random.
    Random,
    /// Where the good trials were dense and the others were not (Bergstra and others, 2011).
    #[default]
    Bayesian,
}

/// A parameter. Its values are in a list that the tuner need not know.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Parameter {
    /// How many values there are.
    pub values: usize,
    /// Whether neighbours in the list are alike: numbers are, names are not.
    pub is_ordered: bool,
    /// The condition under which the parameter has an effect. `None` means always.
    pub only_with: Option<OnlyWith>,
}

/// Some values of another parameter.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OnlyWith {
    /// The index of the other parameter, which must come earlier in the space.
    pub parameter: usize,
    /// Indexes into the other parameter's list of values.
    pub values: Vec<usize>,
}

/// The index of a value for each parameter, or `None` if the parameter has no effect.
pub type Point = Vec<Option<usize>>;

/// When a search ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Budget {
    /// Points asked for.
    pub trials: usize,
    /// Time since the search began.
    pub time: Duration,
}

/// A search that is asked for points, and told what they cost.
///
/// The same seed, and the same answers, give the same points. No point comes twice.
#[derive(Debug)]
pub struct Tuner {
    space: Vec<Parameter>,
    strategy: Strategy,
    budget: Budget,
    numbers: Numbers,
    asked: BTreeSet<Point>,
    told: usize,
    /// Points of the grid that were looked at.
    visited: u64,
    /// A model for each parameter.
    models: Vec<TpeOptimizer>,
}

impl Tuner {
    /// A search that has not begun.
    ///
    /// # Panics
    /// If a parameter has no value, or its condition does not name an earlier parameter.
    pub fn new(space: Vec<Parameter>, strategy: Strategy, budget: Budget, seed: u64) -> Self {
        for (at, parameter) in space.iter().enumerate() {
            assert!(parameter.values > 0, "parameter {at} has no value");
            let condition = parameter.only_with.as_ref();
            assert!(condition.is_none_or(|with| with.parameter < at), "conditions look back");
        }
        let models = space.iter().map(model).collect();
        let (numbers, asked) = (Numbers::new(seed), BTreeSet::new());
        Self { space, strategy, budget, numbers, asked, told: 0, visited: 0, models }
    }

    /// The next point that `is_possible`; none when the budget is spent, or when there
    /// seems to be no other.
    pub fn ask(&mut self, spent: Duration, is_possible: impl Fn(&Point) -> bool) -> Option<Point> {
        if self.asked.len() >= self.budget.trials || spent >= self.budget.time {
            return None;
        }
        for attempt in 0..ATTEMPTS_MAX {
            let point = match self.strategy {
                Strategy::Grid => self.next_of_grid()?,
                Strategy::Bayesian
                    if self.told >= TRIALS_AT_RANDOM && attempt < SUGGESTIONS_MAX =>
                {
                    self.suggested()
                }
                Strategy::Random | Strategy::Bayesian => self.drawn(),
            };
            let point = self.without_idle(point);
            if !self.asked.contains(&point) && is_possible(&point) {
                self.asked.insert(point.clone());
                return Some(point);
            }
        }
        None
    }

    /// Reports the cost of a point. NaN counts as infinite.
    pub fn tell(&mut self, point: &Point, cost: f64) {
        let cost = if cost.is_nan() { f64::INFINITY } else { cost };
        self.told += 1;
        for (model, value) in self.models.iter_mut().zip(point) {
            // A parameter without effect was not tried.
            let place = value.map_or(f64::NAN, |value| value as f64 + 0.5);
            model.tell(place, cost).expect("a value's place is within the list's length");
        }
    }

    fn next_of_grid(&mut self) -> Option<Vec<usize>> {
        let size = self
            .space
            .iter()
            .fold(1_u64, |size, parameter| size.saturating_mul(parameter.values as u64));
        if self.visited >= size {
            return None;
        }
        let at = u128::from(self.visited) * u128::from(stride(size)) % u128::from(size);
        self.visited += 1;
        let mut rest = u64::try_from(at).expect("below the size");
        let digit = |parameter: &Parameter| {
            let values = parameter.values as u64;
            let digit = usize::try_from(rest % values).expect("below a list's length");
            rest /= values;
            digit
        };
        Some(self.space.iter().map(digit).collect())
    }

    fn drawn(&mut self) -> Vec<usize> {
        let numbers = &mut self.numbers;
        self.space.iter().map(|parameter| numbers.below(parameter.values)).collect()
    }

    fn suggested(&mut self) -> Vec<usize> {
        let models = self.models.iter_mut().zip(&self.space);
        let numbers = &mut self.numbers;
        let suggest = |(model, parameter): (&mut TpeOptimizer, &Parameter)| {
            let Ok(place) = model.ask(numbers);
            #[expect(
                clippy::cast_possible_truncation,
                clippy::cast_sign_loss,
                reason = "between 0 and the list's length"
            )]
            let place = place as usize;
            place.min(parameter.values - 1)
        };
        models.map(suggest).collect()
    }

    /// Clears parameters without effect, so that equivalent points compare equal.
    fn without_idle(&self, values: Vec<usize>) -> Point {
        let mut point = Point::with_capacity(values.len());
        for (parameter, value) in self.space.iter().zip(values) {
            let has_effect = parameter.only_with.as_ref().is_none_or(|with| {
                point[with.parameter].is_some_and(|other| with.values.contains(&other))
            });
            point.push(has_effect.then_some(value));
        }
        point
    }
}

fn model(parameter: &Parameter) -> TpeOptimizer {
    let range = tpe::range(0.0, parameter.values as f64).expect("there is a value");
    let estimator = if parameter.is_ordered { parzen_estimator() } else { histogram_estimator() };
    let mut options = tpe::TpeOptimizerBuilder::new();
    options.gamma(GOOD_PART).build(estimator, range).expect("a part of the trials is good")
}

/// A step near the golden section of `size`. It visits every number below `size` once before
/// repeating, each far from the last few.
fn stride(size: u64) -> u64 {
    let golden = u64::try_from(u128::from(size) * 618 / 1_000).expect("smaller than the size");
    (golden.max(1)..).find(|step| greatest_divisor(*step, size) == 1).unwrap_or(1)
}

fn greatest_divisor(a: u64, b: u64) -> u64 {
    if b == 0 { a } else { greatest_divisor(b, a % b) }
}
