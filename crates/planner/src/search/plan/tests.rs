//! Ways through segments as tables.

use super::*;
use crate::{Calibration, MachineProfile, Route};
use vicinal_types::{
    ElementType, FlatCodes, GraphParams, HnswCodes, HnswParams, IndexParams, IvfCodes, IvfParams,
    Metric, VectorType,
};

const ROWS: u64 = 100_000;

const HNSW: IndexParams =
    IndexParams::Hnsw(HnswParams { m: 16, ef_construction: 128, seed: 0, codes: HnswCodes::None });
const GRAPH: IndexParams = IndexParams::Graph(GraphParams::inlined(16, 128, 0));
const LISTS: IndexParams =
    IndexParams::Ivf(IvfParams { lists: 316, codes: IvfCodes::None, seed: 0 });
const EXACT: IndexParams = IndexParams::FlatCodes(FlatCodes::Sq8);

fn row() -> RowCost {
    let vector = VectorType::new(384, ElementType::F32, Metric::L2).expect("a right type");
    MachineProfile::TYPICAL.row_cost(vector)
}

fn planned(params: IndexParams, effort: Effort, passing: u64) -> Candidates {
    let points = &[(32, 0.90), (64, 0.97), (128, 0.99)];
    let calibration = Some(Calibration { k: 10, samples: 1_000, points, visits: &[] });
    let index = Some(Indexed {
        rows: ROWS,
        params,
        has_codes: params == GRAPH,
        has_lists: false,
        shared_bits: None,
        calibration,
        deleted: 0,
        verdicts: None,
    });
    let segment = Segment {
        rows: ROWS,
        passing: Density::strewn(passing, ROWS),
        index,
        row: row(),
        is_coded: false,
    };
    plan_search(effort, 10, &segment)
}

fn ways(candidates: &Candidates) -> Vec<Way> {
    candidates.all().iter().map(|candidate| candidate.way).collect()
}

fn chosen(candidates: &Candidates) -> Way {
    candidates.all()[candidates.best_at()].way
}

#[test]
fn a_segment_without_an_index_is_compared() {
    let plan = |rows, passing| {
        let segment = Segment {
            rows,
            passing: Density::strewn(passing, rows),
            index: None,
            row: row(),
            is_coded: false,
        };
        plan_search(Effort::DEFAULT, 10, &segment)
    };
    assert_eq!(ways(&plan(ROWS, ROWS)), [Way::Scan]);
    assert_eq!(ways(&plan(0, 0)), [Way::Scan]);
    assert_eq!(ways(&plan(ROWS, 0)), [Way::Skip]);
    assert_eq!(plan(ROWS, 0).best(), Prediction::SKIPPED);
    assert_eq!(ways(&plan(ROWS, 1)), [Way::Survivors]);
    let cost = |passing| plan(ROWS, passing).best().cost.nanos;
    let costs = [1, 100, ROWS / 10, ROWS / 4].map(cost);
    assert!(costs.is_sorted_by(|a, b| a < b), "{costs:?}");
    assert!(cost(ROWS * 2 / 3) <= cost(ROWS) * 5 / 4, "where most pass rows are read in a row");
    assert_eq!(plan(ROWS, 100).best().plan, SearchPlan::Scan);
}

#[test]
fn every_way_is_there_with_its_cost() {
    let all = planned(GRAPH, Effort::Candidates(20), ROWS / 2);
    assert_eq!(ways(&all), [Way::Index, Way::Survivors]);
    let few = planned(GRAPH, Effort::Candidates(20), ROWS / 50);
    assert_eq!(ways(&few), [Way::Codes, Way::Survivors]);
    assert!(all.all().iter().all(|way| way.predicted.is_some_and(|way| way.cost.nanos > 0)));
    let cheapest = all.all().iter().filter_map(|way| Some(way.predicted?.cost.latency_nanos)).min();
    assert_eq!(Some(all.best().cost.latency_nanos), cheapest);
    assert_eq!(ways(&planned(HNSW, Effort::DEFAULT, ROWS)), [Way::Index, Way::Scan]);
}

#[test]
fn a_graph_that_would_compare_with_the_few_that_pass_costs_no_more() {
    for passing in [2, ROWS / 100] {
        let all = planned(HNSW, Effort::Candidates(64), passing);
        let nanos: Vec<_> =
            all.all().iter().filter_map(|way| Some(way.predicted?.cost.latency_nanos)).collect();
        assert_eq!(nanos[0], nanos[1] + 1, "{passing}");
        assert_eq!(chosen(&all), Way::Survivors);
    }
}

#[test]
fn a_way_that_leads_nowhere_says_why() {
    for (effort, why) in [
        (Effort::Exact, "exact search was asked for"),
        (Effort::MinRecall(1.0), "no measured effort promises the recall asked for"),
    ] {
        let all = planned(HNSW, effort, ROWS);
        assert_eq!((all.all()[0].predicted, all.all()[0].reason), (None, why));
        assert_eq!(chosen(&all), Way::Scan);
    }
}

#[test]
fn few_rows_are_scanned_most_are_a_mask_and_none_is_nothing_to_do() {
    for params in [HNSW, LISTS] {
        let plan = |passing| planned(params, Effort::Candidates(20), passing).best();
        assert_eq!(plan(0).plan, SearchPlan::Skip);
        assert_eq!(plan(1).plan, SearchPlan::Scan);
        assert_eq!(plan(ROWS / 1_000).plan, SearchPlan::Scan);
        let indexed = |passing| match plan(passing) {
            Prediction { plan: SearchPlan::Index { .. }, cost, .. } => cost.nanos,
            other => panic!("{params}, {passing}: {other:?}"),
        };
        let costs = [ROWS * 99 / 100, ROWS / 2, ROWS / 3].map(indexed);
        assert!(costs.is_sorted() && costs[0] < costs[2], "{params}: {costs:?}");
    }
}

#[test]
fn the_scan_is_chosen_below_one_share_and_the_index_above_it() {
    for params in [HNSW, LISTS] {
        let plan = |share| planned(params, Effort::MinRecall(0.95), ROWS * share / 1_000).best();
        let scans: Vec<_> = (1..=1_000).map(|share| plan(share).plan == SearchPlan::Scan).collect();
        assert!(scans.is_sorted_by(|a, b| a >= b), "{params}: it goes back and forth");
        let share = scans.iter().filter(|is_scan| **is_scan).count();
        assert!((5..500).contains(&share), "{params}: scans up to {share} of 1,000");
    }
}

#[test]
fn codes_are_looked_at_where_a_walk_would_cost_more() {
    let way =
        |params, share| chosen(&planned(params, Effort::Candidates(20), ROWS * share / 1_000));
    assert_eq!([HNSW, GRAPH].map(|params| way(params, 1)), [Way::Survivors; 2]);
    assert_eq!([HNSW, GRAPH].map(|params| way(params, 30)), [Way::Survivors, Way::Codes]);
}

#[test]
fn a_search_for_a_recall_may_walk_or_look_at_codes() {
    let all = planned(GRAPH, Effort::MinRecall(0.8), ROWS / 5);
    assert_eq!(ways(&all), [Way::Index, Way::Codes, Way::Survivors]);
    let [walk, codes, _] = all.all() else { panic!("three ways") };
    let of = |way: &Candidate| way.predicted.expect("both lead there");
    let (walk, codes) = (of(walk), of(codes));
    let routes = [walk, codes].map(|way| way.climb.expect("it is for a recall").ladder.group.route);
    assert_eq!(routes, [Route::Walk, Route::Codes]);
    assert_eq!(all.best().cost.nanos, codes.cost.nanos.min(walk.cost.nanos));
    // An explicit effort is used as given.
    let named = planned(GRAPH, Effort::Candidates(20), ROWS / 5);
    assert_eq!(ways(&named), [Way::Index, Way::Survivors]);
}

#[test]
fn a_scan_by_codes_is_cheaper_and_not_called_exact() {
    let plan = |effort, passing, is_coded| {
        let segment = Segment {
            rows: ROWS,
            passing: Density::strewn(passing, ROWS),
            index: None,
            row: row(),
            is_coded,
        };
        plan_search(effort, 10, &segment).best()
    };
    let (coded, read) = (plan(Effort::DEFAULT, ROWS, true), plan(Effort::DEFAULT, ROWS, false));
    assert_eq!([coded.recall, read.recall], [Recall::CODED, Recall::EXACT]);
    assert!(coded.cost.nanos * 2 < read.cost.nanos, "{coded:?} {read:?}");
    assert_eq!([coded.plan, read.plan], [SearchPlan::Scan; 2]);
    for effort in [Effort::Exact, Effort::MinRecall(0.999)] {
        assert_eq!(plan(effort, ROWS, true), plan(effort, ROWS, false));
    }
    // If few rows pass, they are read directly. Scanning the other rows' codes would be wasted.
    assert_eq!(plan(Effort::DEFAULT, 10, true).cost, plan(Effort::DEFAULT, 10, false).cost);
}

#[test]
fn an_exact_index_is_as_good_as_a_scan() {
    let way = |effort, passing| chosen(&planned(EXACT, effort, passing));
    assert_eq!(way(Effort::DEFAULT, 1), Way::Survivors);
    assert_eq!([ROWS / 2, ROWS].map(|passing| way(Effort::DEFAULT, passing)), [Way::Index; 2]);
    assert_eq!(way(Effort::Exact, ROWS), Way::Scan);
    assert_eq!(planned(EXACT, Effort::MinRecall(1.0), ROWS).best().recall, Recall::EXACT);
}

#[test]
fn rows_that_a_graph_lacks_add_to_its_cost_until_a_scan_is_cheaper() {
    let with = |plain, coded| {
        let ways = planned(GRAPH, Effort::Candidates(32), ROWS);
        ways.with_unlinked(Unlinked { plain, coded }, row()).best()
    };
    let nanos = |plain, coded| with(plain, coded).cost.nanos;
    assert_eq!(with(0, 0), planned(GRAPH, Effort::Candidates(32), ROWS).best());
    assert_eq!(nanos(770, 0), nanos(0, 0) + Cost::of_scan(770, row()).nanos);
    assert!((nanos(0, 0) + 1..nanos(20_000, 0)).contains(&nanos(0, 20_000)));
    assert_eq!(with(ROWS, 0).plan, SearchPlan::Scan);
}

#[test]
fn a_named_effort_is_taken_at_its_word_and_has_the_recall_of_rows_without_a_bound() {
    for (named, effort, expected) in [(5, 10, 0.90), (48, 48, 0.935), (200, 200, 0.99)] {
        let best = planned(GRAPH, Effort::Candidates(named), ROWS).best();
        assert_eq!((best.plan, best.climb), (SearchPlan::Index { effort }, None));
        assert!((best.recall.expected - expected).abs() < 1e-5 && best.recall.at_least == 0.0);
    }
    assert_eq!(chosen(&planned(LISTS, Effort::Candidates(158), ROWS)), Way::Scan);
}

#[test]
fn without_audits_no_plan_has_a_bound_and_more_recall_never_takes_less_effort() {
    for params in [GRAPH, HNSW] {
        let nanos = [0.5, 0.8, 0.9, 0.95, 0.97].map(|asked| {
            let best = planned(params, Effort::MinRecall(asked), ROWS).best();
            assert_eq!(best.recall, Recall::assumed(asked));
            best.cost.nanos
        });
        assert!(nanos.is_sorted() && nanos[0] < nanos[4], "{nanos:?}");
    }
}

/// The plan for a compact graph whose codes have so many bits.
fn compact(bits: u8, passing: u64) -> Candidates {
    let points = &[(16, 0.96), (32, 0.99)];
    let calibration = Some(Calibration { k: 10, samples: 1_000, points, visits: &[] });
    let index = Some(Indexed { shared_bits: Some(bits), calibration, ..Indexed::new(GRAPH, ROWS) });
    let passing = Density::strewn(passing, ROWS);
    plan_search(
        Effort::DEFAULT,
        10,
        &Segment { rows: ROWS, passing, index, row: row(), is_coded: false },
    )
}

#[test]
fn a_compact_graph_gathers_unless_nearly_all_or_very_few_rows_pass() {
    let route = |passing| compact(2, passing).best().climb.unwrap().ladder.group.route;
    assert_eq!([ROWS, ROWS - 50, ROWS * 4 / 5].map(route), [Route::Walk; 3]);
    assert_eq!([ROWS * 2 / 3, ROWS / 4, ROWS / 8].map(route), [Route::Gather; 3]);
    assert_eq!(ways(&compact(2, ROWS / 50)), [Way::Codes, Way::Survivors]);
    assert_eq!(compact(2, ROWS - 50).best().plan, compact(2, ROWS).best().plan);
}

#[test]
fn codes_cost_by_their_bytes() {
    let nanos = |ways: Candidates| {
        let codes = ways.all().iter().find(|way| way.way == Way::Codes).unwrap();
        codes.predicted.unwrap().cost.nanos
    };
    let [two, eight] = [2, 8].map(|bits| nanos(compact(bits, ROWS / 10)));
    let one = nanos(planned(GRAPH, Effort::DEFAULT, ROWS / 10));
    assert!(2 * one < two && 2 * two < eight, "{one}, {two}, {eight}");
}
