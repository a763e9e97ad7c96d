//! Searches of functions whose best point is known.

use super::*;

const HOURS: Duration = Duration::from_secs(3_600);

fn numbers(values: usize) -> Parameter {
    Parameter { values, is_ordered: true, only_with: None }
}

fn names(values: usize) -> Parameter {
    Parameter { values, is_ordered: false, only_with: None }
}

fn only_with(parameter: usize, values: &[usize], of: Parameter) -> Parameter {
    Parameter { only_with: Some(OnlyWith { parameter, values: values.to_vec() }), ..of }
}

/// A kind, two numbers for the kinds 0 and 1, one for the others.
fn indexes() -> Vec<Parameter> {
    vec![
        names(4),
        only_with(0, &[0, 1], numbers(16)),
        only_with(0, &[0, 1], numbers(16)),
        only_with(0, &[2, 3], numbers(32)),
    ]
}

/// A cost function over the space of [`indexes`]. The best point is kind 1 at (11, 5).
fn cost(point: &Point) -> f64 {
    let off = |at: usize, best: f64| point[at].map_or(0.0, |value| (value as f64 - best).powi(2));
    let kind = [40.0, 0.0, 60.0, 90.0][point[0].expect("it always has an effect")];
    kind + off(1, 11.0) + 0.5 * off(2, 5.0) + 0.2 * off(3, 20.0)
}

/// Trials until a point costs at most `enough`.
fn trials_until(
    enough: f64,
    (strategy, seed): (Strategy, u64),
    space: fn() -> Vec<Parameter>,
    cost: impl Fn(&Point) -> f64,
) -> usize {
    let budget = Budget { trials: 200, time: HOURS };
    let mut tuner = Tuner::new(space(), strategy, budget, seed);
    let mut trials = 0;
    while let Some(point) = tuner.ask(Duration::ZERO, |_| true) {
        trials += 1;
        let cost = cost(&point);
        if cost <= enough {
            break;
        }
        tuner.tell(&point, cost);
    }
    trials
}

fn median_trials(
    enough: f64,
    strategy: Strategy,
    space: fn() -> Vec<Parameter>,
    cost: fn(&Point) -> f64,
) -> usize {
    let mut trials: Vec<_> =
        (0..31).map(|seed| trials_until(enough, (strategy, seed), space, cost)).collect();
    trials.sort_unstable();
    trials[trials.len() / 2]
}

#[test]
fn a_model_needs_fewer_trials_than_chance() {
    // A valley that is long and bent (Rosenbrock's), on a grid of 32 by 32.
    fn valley(point: &Point) -> f64 {
        let at = |of: usize| point[of].map_or(0.0, |value| value as f64 / 31.0 * 4.0 - 2.0);
        (1.0 - at(0)).powi(2) + 100.0 * (at(1) - at(0).powi(2)).powi(2)
    }
    let square = || vec![numbers(32), numbers(32)];
    let check = |enough, space, cost| {
        let [model, chance] = [Strategy::Bayesian, Strategy::Random]
            .map(|strategy| median_trials(enough, strategy, space, cost));
        println!("{model} trials with a model, {chance} by chance");
        assert!(model * 3 <= chance * 2, "{model} trials with a model, {chance} by chance");
    };
    check(3.0, indexes, cost);
    check(0.8, square, valley);
}

#[test]
fn the_same_seed_gives_the_same_points() {
    let points = |strategy, seed| {
        let budget = Budget { trials: 30, time: HOURS };
        let mut tuner = Tuner::new(indexes(), strategy, budget, seed);
        let mut points = Vec::new();
        while let Some(point) = tuner.ask(Duration::ZERO, |_| true) {
            tuner.tell(&point, cost(&point));
            points.push(point);
        }
        assert_eq!(points.iter().collect::<BTreeSet<_>>().len(), 30, "none comes twice");
        points
    };
    for strategy in [Strategy::Grid, Strategy::Random, Strategy::Bayesian] {
        assert_eq!(points(strategy, 7), points(strategy, 7));
    }
    for strategy in [Strategy::Random, Strategy::Bayesian] {
        assert_ne!(points(strategy, 7), points(strategy, 8));
    }
}

#[test]
fn every_possible_point_comes_once_and_no_other() {
    let space = || vec![names(3), only_with(0, &[1, 2], numbers(5)), only_with(0, &[2], names(2))];
    // 1 of the first kind, 5 of the second, 10 of the third, less those with 4.
    let is_possible = |point: &Point| point[1] != Some(4);
    for strategy in [Strategy::Grid, Strategy::Random, Strategy::Bayesian] {
        let budget = Budget { trials: 1_000, time: HOURS };
        let mut tuner = Tuner::new(space(), strategy, budget, 3);
        let mut points = BTreeSet::new();
        while let Some(point) = tuner.ask(Duration::ZERO, is_possible) {
            assert!(is_possible(&point), "{point:?}");
            tuner.tell(&point, f64::NAN);
            assert!(points.insert(point), "it came before");
        }
        assert_eq!(points.len(), 1 + 4 + 8, "{strategy:?}");
        let idle = |point: &Point| point[0] != Some(2) && point[2].is_some();
        assert!(!points.iter().any(idle), "{points:?}");
    }
}

#[test]
fn the_budget_ends_a_search() {
    let tuner = |trials, seconds| {
        let budget = Budget { trials, time: Duration::from_secs(seconds) };
        let mut tuner = Tuner::new(indexes(), Strategy::Random, budget, 1);
        (0..).take_while(|now| tuner.ask(Duration::from_secs(*now), |_| true).is_some()).count()
    };
    assert_eq!(tuner(5, 100), 5);
    assert_eq!(tuner(100, 5), 5);
    assert_eq!(tuner(100, 0), 0);
}

#[test]
fn a_short_walk_over_the_grid_sees_all_of_it() {
    let budget = Budget { trials: 24, time: HOURS };
    let mut tuner = Tuner::new(vec![names(4), numbers(64)], Strategy::Grid, budget, 0);
    let mut points = Vec::new();
    while let Some(point) = tuner.ask(Duration::ZERO, |_| true) {
        points.push(point);
    }
    for kind in 0..4 {
        let of_kind = || points.iter().filter(|point| point[0] == Some(kind));
        assert!((4..=8).contains(&of_kind().count()), "kind {kind}: {points:?}");
    }
    for part in 0..4 {
        let is_in = |point: &&Point| point[1].is_some_and(|value| value / 16 == part);
        assert!((3..=9).contains(&points.iter().filter(is_in).count()), "part {part}: {points:?}");
    }
}
