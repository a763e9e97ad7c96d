//! Climbs over made-up audits.

use super::*;
use crate::{Audit, Class, EffortUnit, Grounds, Ledger, Rerun, Rivalry};
use vicinal_types::Bearing;

const BEARING: Bearing = Bearing { average: 1.0, span: 1.0, is_open: false, distance: 1.0 };
const ROWS: u64 = 1_000_000;

fn climb(route: Route, k: usize) -> Climb {
    let ladder = Ladder::new(route, EffortUnit::Candidates, k, ROWS, ROWS);
    Climb {
        ladder,
        asked: 0.95,
        first: 0,
        effort_max: usize::MAX,
        scan_nanos: u64::MAX,
        codes_nanos: Some(1),
        blind: None,
    }
}

fn standing(contrast: f32) -> Standing {
    Standing {
        first: 0.9 * (1.0 - contrast),
        last: 1.0 - contrast,
        passing_links: None,
        vertices: 0,
    }
}

/// An audit that misses its nearest row below the rung `whole`.
fn audit(route: Route, standing: Standing, whole: usize) -> Audit {
    let keys = |from: u8| Vec::from_iter((from..from + 10).map(f32::from));
    let rerun = |rung| Some(Rerun { standing, keys: keys(u8::from(rung < whole)), visits: 50 });
    let sorter = climb(route, 10).ladder.sorter(BEARING, Rivalry::NONE);
    Audit {
        sorter,
        is_row: true,
        spot: 0,
        truth: keys(0),
        reruns: (0..=whole).map(rerun).collect(),
    }
}

fn booked(mut ledger: Ledger, count: usize, audit: &Audit) -> Ledger {
    (0..count).for_each(|_| ledger.book(audit));
    ledger
}

fn rows(count: usize) -> Ledger {
    booked(Ledger::default(), count, &audit(Route::Walk, standing(0.67), 3))
}

/// The rungs that are searched, and the grounds of the answer unless the search gives up.
fn run(climb: Climb, ledger: &Ledger, standing: Standing) -> (Vec<usize>, Option<Grounds>) {
    let verdicts = Verdicts::new(ledger);
    let mut climber = Climber::new(climb, &verdicts, climb.ladder.sorter(BEARING, Rivalry::NONE));
    let mut rungs = Vec::new();
    loop {
        rungs.push(climber.rung);
        match climber.judge(&standing) {
            Step::Higher => {}
            Step::GiveUp => return (rungs, None),
            Step::End(recall) => {
                assert_eq!(recall.at_least == 0.0, recall.grounds == Grounds::Assumed);
                return (rungs, Some(recall.grounds));
            }
        }
    }
}

fn walk(ledger: &Ledger, contrast: f32) -> (usize, Option<Grounds>) {
    let (rungs, grounds) = run(climb(Route::Walk, 10), ledger, standing(contrast));
    (rungs.len() - 1, grounds)
}

#[test]
fn a_walk_ends_where_enough_audits_of_its_class_have_found_enough() {
    assert_eq!(walk(&rows(25), 0.67), (3, Some(Grounds::Rows(25))));
    assert_eq!(walk(&rows(23), 0.67), (9, Some(Grounds::Assumed)));
}

#[test]
fn audits_speak_for_easier_classes_and_with_caution_for_the_next_harder_one() {
    let ends = [0.87, 0.62, 0.52].map(|contrast| walk(&rows(500), contrast));
    let rows = Some(Grounds::Rows(500));
    assert_eq!(ends, [(3, rows), (6, rows), (15, Some(Grounds::Assumed))]);
}

#[test]
fn a_search_for_one_row_goes_by_what_was_missed_of_the_nearest() {
    let end =
        |k| run(Climb { asked: 0.8, ..climb(Route::Walk, k) }, &rows(500), standing(0.67)).0.len();
    assert_eq!([1, 10].map(end), [4, 1]);
}

#[test]
fn new_rows_take_their_share_of_the_audits() {
    let mut ledger = rows(500);
    ledger.book_new_rows(&vec![audit(Route::Walk, standing(0.67), 6); 250], 0.5);
    assert_eq!(walk(&ledger, 0.67), (6, Some(Grounds::Rows(500))));
}

#[test]
fn neither_rows_nor_queries_are_outvoted() {
    let query = |whole| Audit { is_row: false, ..audit(Route::Walk, standing(0.67), whole) };
    assert_eq!(walk(&booked(rows(30), 5_000, &query(0)), 0.67).0, 3);
    assert_eq!(walk(&booked(rows(1_000), 12, &query(6)), 0.67).0, 6);
}

#[test]
fn a_walk_behind_other_segments_goes_by_walks_alone_only_until_its_own_audits_object() {
    let climb = climb(Route::Walk, 10);
    let sorter = climb.ladder.sorter(BEARING, Rivalry { bar: 0.2, share: 0.5 });
    let query = |whole| Audit { is_row: false, ..audit(Route::Walk, standing(0.67), whole) };
    let end_after = |count| {
        let easy = booked(Ledger::default(), 500, &query(0));
        let verdicts = Verdicts::new(&booked(easy, count, &Audit { sorter, ..query(4) }));
        let mut climber = Climber::new(climb, &verdicts, sorter);
        while climber.judge(&standing(0.67)) == Step::Higher {}
        climber.rung
    };
    assert_eq!([0, 12].map(end_after), [0, 4]);
}

#[test]
fn searches_for_stored_vectors_speak_only_for_themselves() {
    let hit = Standing { first: 0.0, ..standing(0.25) };
    let ledger = booked(Ledger::default(), 500, &audit(Route::Walk, hit, 0));
    assert_eq!(run(climb(Route::Walk, 10), &ledger, hit).0, [0]);
    assert_eq!(walk(&ledger, 0.25).1, Some(Grounds::Assumed));
}

#[test]
fn steep_searches_confirm_flat_ones_and_do_not_stand_in_for_them() {
    let steep = Standing { first: 0.15, ..standing(0.67) };
    let with_flat = |count| booked(rows(count), 500, &audit(Route::Walk, steep, 0));
    assert_eq!(walk(&with_flat(0), 0.67).1, Some(Grounds::Assumed));
    assert_eq!(walk(&with_flat(12), 0.67).0, 3);
    let end = |ledger| run(climb(Route::Walk, 10), &ledger, steep).0.len() - 1;
    assert_eq!([with_flat(500), rows(500)].map(end), [0, 3]);
}

#[test]
fn a_walk_without_a_bound_heeds_the_few_audits_of_its_class() {
    let few = |whole| booked(Ledger::default(), 12, &audit(Route::Walk, standing(0.67), whole));
    let unbounded = Some(Grounds::Assumed);
    assert_eq!(walk(&Ledger::default(), 0.67), (9, unbounded));
    assert_eq!(
        [3, 12, RUNGS].map(|whole| walk(&few(whole), 0.67)),
        [(9, unbounded), (12, unbounded), (15, None)]
    );
}

#[test]
fn rows_are_compared_where_that_is_cheap_or_no_rung_will_do() {
    let cheap = Climb { scan_nanos: CHEAP_NANOS, ..climb(Route::Walk, 10) };
    assert_eq!(run(cheap, &Ledger::default(), standing(0.67)).1, None);
    assert_eq!(cheap.instead(&Verdicts::default()), None);
    let hopeless = booked(Ledger::default(), 200, &audit(Route::Walk, standing(0.67), RUNGS));
    assert_eq!(walk(&hopeless, 0.67).1, None);
    let codes = climb(Route::Walk, 10).instead(&Verdicts::default()).unwrap();
    assert_eq!(
        (codes.ladder.group.route, codes.instead(&Verdicts::default())),
        (Route::Codes, None)
    );
}

#[test]
fn other_indexes_go_straight_to_the_rung_of_their_class() {
    let ledger = booked(Ledger::default(), 50, &audit(Route::Own, standing(0.67), 6));
    let end = |contrast| run(climb(Route::Own, 10), &ledger, standing(contrast));
    assert_eq!(end(0.67), (vec![0, 6], Some(Grounds::Rows(50))));
    assert_eq!(end(0.25), (vec![0, 4], Some(Grounds::Assumed)));
}

#[test]
fn far_searches_take_one_generous_rung_without_a_bound_and_never_scan() {
    let ladder = Ladder::new(Route::Far, EffortUnit::Lists(900), 10, ROWS, ROWS);
    assert_eq!([ladder.effort(6), ladder.far_effort(6, 225)], [80, 40]);
    let end = |ledger: &Ledger, contrast| {
        let other = Climb::far(ladder, 0.95, 38);
        let climb =
            Climb::far(ladder, 0.95, 19).joined([other].into_iter(), &Verdicts::new(ledger));
        run(climb, ledger, standing(contrast))
    };
    let audited = |whole| booked(Ledger::default(), 200, &audit(Route::Far, standing(0.67), whole));
    let unbounded = Some(Grounds::Assumed);
    assert_eq!(end(&Ledger::default(), 0.67), (vec![8], unbounded));
    assert_eq!(end(&audited(3), 0.67), (vec![3], Some(Grounds::Rows(200))));
    assert_eq!(end(&audited(3), 0.25), (vec![3, 10], unbounded));
    assert_eq!(end(&audited(RUNGS), 0.67), (vec![8, RUNGS - 1], unbounded));
}

#[test]
fn a_larger_index_inherits_at_higher_rungs() {
    assert_eq!(
        [0.5, 1.1, 2.0, 4.0].map(|times| walk(&rows(500).grown(times), 0.67).0),
        [3, 3, 4, 6]
    );
}

#[test]
fn keys_that_are_no_numbers_end_every_climb_without_a_bound() {
    for contrast in [f32::NAN, f32::NEG_INFINITY] {
        for route in [Route::Walk, Route::Own] {
            assert_eq!(run(climb(route, 10), &rows(500), standing(contrast)).1, None);
        }
    }
}

/// Stored ledgers depend on these figures.
#[test]
fn classes_and_rungs_stay_as_they_are() {
    let ladder = Ladder::new(Route::Codes, EffortUnit::Candidates, 70, ROWS, ROWS / 7);
    let sorter =
        ladder.sorter(Bearing { distance: 0.5, ..BEARING }, Rivalry { bar: 0.02, share: 0.5 });
    let classes = sorter.classes(&Standing { passing_links: Some(0.05), ..standing(0.67) });
    assert_eq!(classes.alone.numbers(), [1, 6, 3, 0, -1, -2, 13]);
    assert_eq!(Class::from_numbers([1, 6, 3, 3, -1, -2, 20]), classes.led);
    assert_eq!(sorter.classes(&Standing { first: 0.15, ..standing(0.67) }).alone.numbers()[3], 4);
    assert_eq!(Class::from_numbers([5, 2, 3, 0, 0, 0, 9]).unwrap().group.route, Route::Gather);
    let sorter = ladder.onward(20, 0.95).sorter(BEARING, Rivalry { bar: 0.7, share: 0.2 });
    let onward = sorter.classes(&standing(0.67)).alone;
    assert_eq!(Class::from_numbers([6, 6, 3, 0, 1, 0, 8]), Some(onward));
    let routes = [Route::Walk, Route::Codes, Route::Lists, Route::Own, Route::Gather];
    assert_eq!(routes.map(|route| ladder.by(route).effort(3)), [170, 566, 15, 283, 170]);
}

/// A climb among a share of the rows, and a query near which so many times that share pass.
fn filtered(route: Route, one_in: u64, locally: f32, ledger: &Ledger) -> (usize, Option<Grounds>) {
    let ladder = Ladder::new(route, EffortUnit::Candidates, 10, ROWS, ROWS / one_in);
    let standing = Standing { passing_links: Some(locally / one_in as f32), ..standing(0.67) };
    let (rungs, grounds) = run(Climb { ladder, ..climb(route, 10) }, ledger, standing);
    (rungs.len() - 1, grounds)
}

#[test]
fn a_new_filter_goes_a_little_further_than_unfiltered_walks_and_has_no_bound() {
    let end = |route, one_in, locally| filtered(route, one_in, locally, &rows(500));
    let unbounded = |rung| (rung, Some(Grounds::Assumed));
    assert_eq!([2, 4, 16].map(|one_in| end(Route::Walk, one_in, 1.0)), [4, 5, 6].map(unbounded));
    assert_eq!([2, 16].map(|one_in| end(Route::Gather, one_in, 1.0)), [4, 6].map(unbounded));
    assert_eq!(end(Route::Walk, 2, 0.4), unbounded(15), "few rows pass near the query");
}

#[test]
fn the_audits_of_a_filter_overrule_those_without_one() {
    let ladder = Ladder::new(Route::Gather, EffortUnit::Candidates, 10, ROWS, ROWS / 4);
    let sorter = ladder.sorter(BEARING, Rivalry::NONE);
    let end = |count, whole| {
        let standing = Standing { passing_links: Some(0.25), ..standing(0.67) };
        let audit = Audit { sorter, ..audit(Route::Gather, standing, whole) };
        filtered(Route::Gather, 4, 1.0, &booked(rows(500), count, &audit))
    };
    assert_eq!(end(12, 7), (7, Some(Grounds::Assumed)));
    assert_eq!([end(25, 1), end(25, 7)], [1, 7].map(|rung| (rung, Some(Grounds::Rows(25)))));
}

#[test]
fn a_gathering_gives_way_to_a_walk_or_to_the_codes_of_few_rows() {
    let next = |one_in| {
        let ladder = Ladder::new(Route::Gather, EffortUnit::Candidates, 10, ROWS, ROWS / one_in);
        let next = Climb { ladder, ..climb(Route::Gather, 10) }.instead(&Verdicts::default());
        next.unwrap().ladder.group.route
    };
    assert_eq!([2, 30].map(next), [Route::Walk, Route::Codes]);
}

/// An onward walk after a beam of 20, with other segments' rows up to this contrast.
fn onward(ledger: &Ledger, asked: f32, before: f32) -> (Vec<usize>, Step) {
    let climb = Climb { asked, ..climb(Route::Walk, 10) }.onward(20).expect("it has rungs");
    let verdicts = Verdicts::new(ledger);
    let sorter = climb.ladder.sorter(BEARING, Rivalry { bar: 1.0 - before, share: 0.2 });
    let mut climber = Climber::new(climb, &verdicts, sorter);
    let mut beams = Vec::new();
    loop {
        beams.push(climber.effort());
        match climber.judge(&standing(0.67)) {
            Step::Higher => {}
            step @ (Step::End(_) | Step::GiveUp) => return (beams, step),
        }
    }
}

#[test]
fn an_onward_walk_ends_only_with_a_bound_and_only_for_searches_like_the_audited_ones() {
    let ladder = climb(Route::Walk, 10).onward(8).unwrap().ladder;
    let sorter = ladder.sorter(BEARING, Rivalry { bar: 0.34, share: 0.2 });
    let audit = Audit { sorter, is_row: false, ..audit(Route::Walk, standing(0.67), 2) };
    let ledger = booked(Ledger::default(), 200, &audit);
    assert_eq!(onward(&Ledger::default(), 0.95, 0.66), (vec![20], Step::GiveUp));
    for ledger in [ledger.clone(), ledger.clone().grown(8.0)] {
        let (beams, step) = onward(&ledger, 0.95, 0.66);
        assert_eq!(beams, [20, 28, 40]);
        assert!(matches!(step, Step::End(recall) if recall.at_least == 0.95), "{step:?}");
    }
    assert_eq!(onward(&ledger, 0.95, 0.3).1, Step::GiveUp, "a new topic");
    assert_eq!(onward(&ledger, 0.8, 0.66).1, Step::GiveUp, "a shorter walk over the base");
    assert!(
        Verdicts::new(&ledger).know_onward_walks()
            && !Verdicts::new(&rows(500)).know_onward_walks()
    );
}

#[test]
fn a_walk_gives_up_into_the_rows_if_some_scans_of_the_codes_would_cost_more() {
    let instead = |codes_nanos| {
        let walk = Climb { scan_nanos: 10_000_000, codes_nanos, ..climb(Route::Walk, 10) };
        walk.instead(&Verdicts::default()).map(|next| next.ladder.group.route)
    };
    let of_long_and_short_vectors = [Some(1_000_000), Some(4_000_000), None];
    assert_eq!(of_long_and_short_vectors.map(instead), [Some(Route::Codes), None, None]);
}
