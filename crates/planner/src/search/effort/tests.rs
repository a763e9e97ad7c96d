//! Efforts and curves as tables.

use super::*;
use crate::search::recall::MISSED_BY_QUERIES;
use crate::{MachineProfile, Prediction, SearchPlan, Segment, plan_search};
use vicinal_types::{
    Among, Density, ElementType, GraphParams, IvfCodes, IvfParams, Metric, VectorType,
};

const CURVE: Calibration<'_> = Calibration {
    k: 10,
    samples: 1_000,
    points: &[(16, 0.80), (32, 0.90), (64, 0.96), (128, 0.99), (256, 0.998)],
    live: 0,
    new_rows: 0,
    visits: &[],
};

const GRAPH: IndexParams = IndexParams::Graph(GraphParams::inlined(16, 128, 0));

fn graph(rows: u64, calibration: Option<Calibration<'_>>) -> Indexed<'_> {
    Indexed {
        rows,
        params: GRAPH,
        has_codes: false,
        has_lists: false,
        calibration,
        curves: &[],
        filtered: None,
        alike: None,
    }
}

/// The plan for an unfiltered search.
fn plan(effort: Effort, k: usize, indexed: &Indexed<'_>) -> Prediction {
    let vector = VectorType::new(128, ElementType::F32, Metric::L2).expect("a right type");
    let (rows, row) = (indexed.rows, MachineProfile::TYPICAL.row_cost(vector));
    let index = Some(*indexed);
    plan_search(
        effort,
        k,
        &Segment { rows, passing: Density::strewn(rows, rows), index, row, is_coded: false },
    )
    .best()
}

/// The effort that is chosen; none for a scan.
fn chosen(effort: Effort, k: usize, indexed: &Indexed<'_>) -> Option<usize> {
    match plan(effort, k, indexed).plan {
        SearchPlan::Index { effort } => Some(effort),
        SearchPlan::Scan | SearchPlan::Skip => None,
    }
}

fn check(effort: Effort, k: usize, rows: u64, expected: Option<usize>) {
    let found = chosen(effort, k, &graph(rows, Some(CURVE)));
    assert_eq!(found, expected, "{effort:?}, k {k}, {rows} rows");
}

fn effort_of(effort: Effort, k: usize, calibration: Option<Calibration<'_>>) -> usize {
    let chosen = chosen(effort, k, &graph(10_000_000, calibration));
    chosen.unwrap_or_else(|| panic!("{effort:?} with k = {k} is scanned"))
}

#[test]
fn exact_is_scanned_and_candidates_are_taken_at_their_word() {
    check(Effort::Exact, 10, 1_000_000, None);
    check(Effort::Candidates(64), 10, 1_000_000, Some(64));
    check(Effort::Candidates(5), 10, 1_000_000, Some(10));
}

/// The predicted recall with `effort` candidates.
fn recall_of(effort: usize, k: usize) -> Recall {
    plan(Effort::Candidates(effort), k, &graph(10_000_000, Some(CURVE))).recall
}

#[test]
fn the_smallest_effort_is_taken_whose_bound_clears_the_target() {
    for target in [0.55, 0.80, 0.90, 0.95, 0.98, 0.99] {
        let effort = effort_of(Effort::MinRecall(target), 10, Some(CURVE));
        let bounds = [effort, effort - 1].map(|effort| recall_of(effort, 10).at_least);
        assert!(bounds[0] > target - 1e-5 && bounds[1] < target, "{target}, {effort}: {bounds:?}");
    }
}

#[test]
fn a_small_sample_takes_more_effort_than_a_large_one() {
    let small = Calibration { samples: 32, ..CURVE };
    let target = Effort::MinRecall(0.95);
    assert!(effort_of(target, 10, Some(small)) > effort_of(target, 10, Some(CURVE)));
}

#[test]
fn beyond_the_curve_is_scanned() {
    check(Effort::MinRecall(1.0), 10, 1_000_000, None);
    check(Effort::MinRecall(0.999), 10, 1_000_000, None);
}

#[test]
fn few_rows_are_scanned() {
    check(Effort::Candidates(64), 10, 2_048, None);
    check(Effort::Candidates(64), 10, 8_192, Some(64));
    check(Effort::MinRecall(0.5), 10, 100, None);
    check(Effort::Candidates(1), 0, 0, None);
}

#[test]
fn more_neighbors_take_more_effort() {
    let target = Effort::MinRecall(0.8);
    let ten = effort_of(target, 10, Some(CURVE));
    assert_eq!(effort_of(target, 1, Some(CURVE)), ten);
    let hundred = effort_of(target, 100, Some(CURVE));
    assert!((10 * ten - 10..=10 * ten).contains(&hundred), "{hundred} for 10 times {ten}");
    let many = chosen(target, 4_000, &graph(u64::MAX, Some(CURVE))).expect("an index");
    assert!(many.abs_diff(40 * hundred) < many / 50, "{many}");
}

#[test]
fn an_effort_above_the_limit_is_scanned() {
    check(Effort::MinRecall(0.99), 16_384, u64::MAX, None);
}

#[test]
fn without_measurements_a_cautious_curve_is_assumed() {
    assert_eq!(effort_of(Effort::MinRecall(0.96), 10, None), 128);
    let empty = Calibration { points: &[], ..CURVE };
    let choice = plan(Effort::MinRecall(0.96), 10, &graph(1_000_000, Some(empty)));
    let recall = Recall { expected: 0.96, at_least: 0.0, grounds: Grounds::Assumed };
    assert_eq!((choice.plan, choice.recall), (SearchPlan::Index { effort: 128 }, recall));
}

#[test]
fn queries_are_expected_to_miss_more_than_rows() {
    for (effort, missed) in [(16, 0.20), (24, 0.15), (64, 0.04), (9_999, 0.002)] {
        let recall = recall_of(effort, 10);
        let expected = 1.0 - MISSED_BY_QUERIES * missed;
        assert!((recall.expected - expected).abs() < 1e-5, "effort {effort} gives {recall:?}");
        assert!(recall.at_least < expected && recall.at_least > 1.0 - 3.0 * missed - 0.01);
        assert_eq!(recall.grounds, Grounds::Rows(1_000));
    }
    let (ten, hundred) = (recall_of(64, 10), recall_of(640, 100));
    assert!((ten.expected - hundred.expected).abs() < 1e-6, "{ten:?}, {hundred:?}");
}

/// Misses observed on users' queries are reliable evidence; misses on stored rows are not.
#[test]
fn the_more_queries_were_asked_again_the_narrower_is_the_bound() {
    let width = |live| {
        let curve = Calibration { live, ..CURVE };
        let recall = plan(Effort::Candidates(64), 10, &graph(10_000_000, Some(curve))).recall;
        assert!((recall.expected - 0.96).abs() < 1e-6, "it is of queries: {recall:?}");
        recall.expected - recall.at_least
    };
    let widths = [1, 64, 1_000].map(width);
    assert!(widths.is_sorted_by(|a, b| a > b) && widths[2] < 0.6 * widths[0], "{widths:?}");
}

#[test]
fn more_recall_never_takes_less_effort() {
    let efforts: Vec<_> = (1..99)
        .map(|percent| effort_of(Effort::MinRecall(percent as f32 / 100.0), 10, Some(CURVE)))
        .collect();
    assert!(efforts.is_sorted(), "{efforts:?}");
}

#[test]
fn an_effort_of_lists_is_at_most_all_of_them() {
    let curve = Calibration { points: &[(1, 0.5), (8, 0.9), (32, 0.98)], ..CURVE };
    let params = IndexParams::Ivf(IvfParams { lists: 1_000, codes: IvfCodes::None, seed: 0 });
    let indexed = Indexed {
        rows: 1_000_000,
        params,
        has_codes: false,
        has_lists: false,
        calibration: Some(curve),
        curves: &[],
        filtered: None,
        alike: None,
    };
    let check = |effort, k, expected| assert_eq!(chosen(effort, k, &indexed), expected);
    // k says nothing about lists.
    check(Effort::Candidates(1), 100, Some(1));
    check(Effort::Candidates(64), 10, Some(64));
    // Probing all is a scan.
    check(Effort::Candidates(5_000), 10, None);
    check(Effort::Candidates(500), 10, None);
    check(Effort::Candidates(400), 10, Some(400));
    check(Effort::MinRecall(0.999), 10, None);
    let ten = chosen(Effort::MinRecall(0.9), 10, &indexed).expect("an effort");
    assert!((8..32).contains(&ten), "{ten}");
    let forty = chosen(Effort::MinRecall(0.9), 40, &indexed).expect("an effort");
    assert!(forty.abs_diff(2 * ten) <= 2, "{forty} for twice {ten}");
    let unmeasured = Indexed { calibration: None, ..indexed };
    assert_eq!(chosen(Effort::MinRecall(0.95), 10, &unmeasured), Some(17));
}

/// Curves over subsets of the rows are used if they exist.
#[test]
fn under_a_filter_goes_what_was_measured_among_as_many() {
    let curve = |among, points: &[(u32, f32)]| RecallCurve {
        k: 10,
        among,
        queries: 100_000_000,
        live: 100_000_000,
        points: points.to_vec(),
        visits: Vec::new(),
    };
    let curves = [
        curve(Among::Strewn(90), &[(10, 0.90), (30, 0.99)]),
        curve(Among::Strewn(25), &[(10, 0.94), (30, 0.9525), (90, 0.99)]),
    ];
    let indexed = Indexed { curves: &curves, has_codes: true, ..graph(1_000_000, Some(CURVE)) };
    let effort = |target, k, passing| {
        let choice = index_effort(Effort::MinRecall(target), k, &indexed, passing);
        choice.map(|(effort, recall, _)| (effort, recall.at_least))
    };
    let (all, _) = effort(0.95, 10, 1_000_000).expect("measured");
    assert!((60..128).contains(&all), "{all}");
    let (most, recall) = effort(0.95, 10, 900_000).expect("measured");
    assert!((20..=22).contains(&most), "{most}");
    assert!((recall - 0.95).abs() < 0.005, "{recall}");
    let (few, _) = effort(0.95, 10, 250_000).expect("measured");
    assert!((26..=29).contains(&few), "{few}");
    let (between, _) = effort(0.95, 10, 474_000).expect("measured");
    assert!((most..few).contains(&between), "{between}");
    let (many, _) = effort(0.95, 100, 250_000).expect("measured");
    assert!((260..=270).contains(&many), "{many}");
    assert!(effort(0.999, 10, 500_000).is_err(), "no effort among so many promises that");
    assert!(effort(0.90, 10, 10).is_ok_and(|(fewest, _)| fewest == 10), "as among the fewest");
}

/// Lists without codes of all rows are measured over subsets, like graphs.
#[test]
fn lists_go_by_what_was_measured_among_so_many() {
    let params = IndexParams::Ivf(IvfParams { lists: 1_000, codes: IvfCodes::None, seed: 0 });
    let curves = [RecallCurve {
        k: 10,
        among: Among::Clumps(25),
        queries: 100_000_000,
        live: 100_000_000,
        points: vec![(8, 0.90), (64, 0.99)],
        visits: Vec::new(),
    }];
    let points = [(8, 0.96), (64, 0.99)];
    let all = Calibration {
        k: 10,
        samples: 100_000_000,
        live: 100_000_000,
        points: &points,
        new_rows: 0,
        visits: &[],
    };
    let indexed = Indexed { params, curves: &curves, ..graph(100_000, Some(all)) };
    let effort = |passing| {
        let choice = index_effort(Effort::MinRecall(0.95), 10, &indexed, passing);
        choice.map(|(effort, ..)| effort).expect("measured")
    };
    assert_eq!([effort(100_000), effort(25_000)], [8, 40], "five ninths of the way");
}

/// Shares that were measured, those between and beyond, for few and many neighbours.
#[test]
fn every_share_has_a_recall_and_a_cost() {
    let curve = |among: Among| {
        let is_coded = among.share() < 0.1;
        let worse = if is_coded { 0.05 } else { 0.0 };
        RecallCurve {
            k: 10,
            among,
            queries: 128,
            live: 0,
            points: vec![(10, 0.9 - worse), (16, 0.94 - worse), (64, 0.98 - worse), (512, 0.999)],
            visits: if is_coded { Vec::new() } else { vec![30.0, 40.0, 100.0] },
        }
    };
    let shares = [3, 12, 25, 50, 90];
    let curves: Vec<_> = shares
        .into_iter()
        .flat_map(|of| [Among::Strewn(of), Among::Clumps(of)])
        .map(curve)
        .collect();
    let vector = VectorType::new(128, ElementType::F32, Metric::L2).expect("a right type");
    let row = MachineProfile::TYPICAL.row_cost(vector);
    for (rows, has_codes) in [(100, true), (10_000, true), (10_000, false), (1_000_000, true)] {
        let indexed = Indexed { curves: &curves, has_codes, ..graph(rows, Some(CURVE)) };
        for (permille, k) in (0..=1_000).flat_map(|part| [(part, 10), (part, 200)]) {
            let passing = Density::strewn(rows * permille / 1_000, rows);
            let segment = Segment { rows, passing, index: Some(indexed), row, is_coded: false };
            for effort in [Effort::MinRecall(0.95), Effort::Candidates(64)] {
                for way in plan_search(effort, k, &segment).all() {
                    let Some(predicted) = way.predicted else { continue };
                    let Recall { expected, at_least, .. } = predicted.recall;
                    let is_recall = 0.0 <= at_least && at_least <= expected && expected <= 1.0;
                    assert!(is_recall, "{permille} of {rows}: {:?}", predicted.recall);
                    let is_kept = effort != Effort::MinRecall(0.95) || at_least >= 0.949;
                    assert!(is_kept, "{permille} of {rows}, k {k}: {way:?}");
                    assert!(predicted.cost.nanos < 1 << 50, "{permille} of {rows}: {way:?}");
                }
            }
        }
    }
}

/// Costs use the counted visits, and the usual growth outside their range.
#[test]
fn costs_follow_what_was_visited() {
    let visits = [100.0, 150.0, 250.0];
    let curve = Calibration { visits: &visits, ..CURVE };
    let at = |effort| curve.visits_at(effort, EffortUnit::Candidates).expect("it was counted");
    assert_eq!([16, 24, 64].map(at), [100.0, 125.0, 250.0]);
    assert!((405.0..407.0).contains(&at(128)) && (61.0..62.0).contains(&at(8)));
    assert_eq!(CURVE.visits_at(16, EffortUnit::Candidates), None);
    let nanos = |curve| {
        let indexed = graph(1_000_000, Some(curve));
        plan(Effort::MinRecall(0.9), 10, &Indexed { has_codes: true, ..indexed }).cost.nanos
    };
    let many = visits.map(|visits| 3.0 * visits);
    assert!(nanos(Calibration { visits: &many, ..CURVE }) > 2 * nanos(curve));
}

/// A filter's own curve takes precedence. Efforts are not interpolated between a walk and a code
/// scan.
#[test]
fn a_known_filter_goes_by_its_own_queries() {
    let of_all = [RecallCurve {
        k: 10,
        among: Among::Strewn(25),
        queries: 100_000_000,
        live: 100_000_000,
        points: vec![(100, 0.90), (200, 0.99)],
        visits: Vec::new(),
    }];
    let points = [(10, 0.90), (20, 0.96), (40, 0.99)];
    let filtered = Calibration {
        k: 10,
        samples: 100_000_000,
        live: 100_000_000,
        points: &points,
        new_rows: 0,
        visits: &[],
    };
    let curves = Indexed { curves: &of_all, has_codes: true, ..graph(100_000, Some(CURVE)) };
    let indexed = Indexed { filtered: Some(filtered), ..curves };
    let effort = |indexed: &Indexed<'_>, passing| {
        let choice = index_effort(Effort::MinRecall(0.95), 10, indexed, passing);
        choice.map(|(effort, ..)| effort).expect("measured")
    };
    assert!(effort(&curves, 25_000) > 100);
    assert_eq!(effort(&indexed, 25_000), 19, "on the way to recall 0.96");
    assert_eq!(effort(&indexed, 100_000), effort(&curves, 100_000), "no filter");
    // At effort 20, codes are scanned for 10,700 passing rows but not for 11,000.
    assert_eq!([10_700, 11_000].map(|passing| effort(&indexed, passing)), [20, 19]);
}

/// Searches for many neighbours use the curve measured for many.
#[test]
fn many_neighbours_go_by_what_was_measured_for_many() {
    let many = RecallCurve {
        k: 100,
        among: Among::All,
        queries: 1_000,
        live: 1_000,
        points: vec![(100, 0.99)],
        visits: Vec::new(),
    };
    let curves = [many];
    let indexed = Indexed { curves: &curves, ..graph(10_000_000, Some(CURVE)) };
    let effort = |k| index_effort(Effort::MinRecall(0.95), k, &indexed, 10_000_000);
    assert!(effort(99).is_ok_and(|(effort, ..)| effort > 500));
    assert_eq!([100, 200].map(|k| effort(k).map(|(effort, ..)| effort)), [Ok(100), Ok(200)]);
}

#[test]
fn a_recall_rests_on_queries_of_users_only_when_these_outweigh_the_rows() {
    let check = |live, new_rows, expected| {
        let curve = Calibration { live, new_rows, ..CURVE };
        let recall = plan(Effort::Candidates(64), 10, &graph(10_000_000, Some(curve))).recall;
        assert_eq!(recall.grounds, expected);
    };
    check(1, 0, Grounds::Rows(1_000));
    check(64, 0, Grounds::Queries(64));
    check(1_000, 1_000, Grounds::Rows(1_000));
    check(1_000, 900, Grounds::Rows(1_000));
    check(1_000, 100, Grounds::Queries(900));
}

#[test]
fn the_bound_clears_the_target_for_any_number_of_neighbours() {
    for k in [11, 20, 32, 75] {
        for target in [0.80, 0.90, 0.95] {
            let effort = effort_of(Effort::MinRecall(target), k, Some(CURVE));
            let bound = recall_of(effort, k).at_least;
            assert!((target - 5e-4..target + 0.02).contains(&bound), "{k} at {target}: {bound}");
        }
    }
}

#[test]
fn searches_that_are_alike_decide_where_they_know_better() {
    let curve = |k, queries, points: &[(u32, f32)]| {
        let (points, visits) = (points.to_vec(), Vec::new());
        RecallCurve { k, among: Among::All, queries, live: queries, points, visits }
    };
    let built = curve(10, 4_000, &[(10, 0.8), (20, 0.96), (40, 0.98), (80, 0.999)]);
    let effort = |target, alike: Option<&RecallCurve>| {
        let (calibration, alike) = (Some(Calibration::of(&built)), alike.map(Calibration::of));
        let (rows, params) = (1_000_000, GRAPH);
        let indexed = Indexed {
            rows,
            params,
            has_codes: true,
            has_lists: false,
            calibration,
            curves: &[],
            filtered: None,
            alike,
        };
        index_effort(Effort::MinRecall(target), 1, &indexed, rows).ok().map(|(effort, ..)| effort)
    };
    let easy = [(2, 0.9), (5, 0.98), (10, 0.99), (80, 1.0)];
    assert_eq!(
        [None, Some(&curve(1, 2_000, &easy))].map(|of| effort(0.95, of)),
        [Some(20), Some(5)]
    );
    let few = curve(1, 128, &easy);
    assert_eq!(effort(0.99, Some(&few)), effort(0.99, None), "too few to promise so much");
    let hard = curve(1, 2_000, &[(20, 0.7), (80, 0.9), (160, 0.99)]);
    assert!(effort(0.95, Some(&hard)).is_some_and(|effort| effort > 120), "they miss the target");
}
