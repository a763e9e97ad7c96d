//! Callers whose queries share a class and are not equally hard, and queries that come again.

use super::*;
use vicinal_planner::{EffortUnit, Rerun, Rivalry, Step};
use vicinal_types::{Bearing, Standing};

/// Searches and audits a query that misses half of its answer below the rung `whole`. Returns the rung
/// at which it got a bound.
fn ask(auditor: &Auditor, caller: &str, spot: u64, whole: usize) -> Option<usize> {
    let cohort = Cohort::named(caller);
    let ladder = Ladder::new(Route::Far, EffortUnit::Lists(900), 10, 1 << 20, 1 << 20);
    let verdicts = auditor.verdicts();
    let climb = Climb::far(ladder, 0.95, 40).joined(std::iter::empty(), &verdicts);
    let bearing = Bearing { average: 1.0, span: 1.0, is_open: false, distance: 1.0 };
    let sorter = ladder.sorter(bearing, Rivalry::NONE);
    let standing = Standing { first: 0.4, last: 0.5, passing_links: None, vertices: 0 };
    let mut climber = auditor.climber(climb, &verdicts, sorter, cohort);
    let step =
        std::iter::repeat_with(|| climber.judge(&standing)).find(|step| *step != Step::Higher);
    let served = Served::new(&climb, &climber, step?);

    let keys = |from: u8| Vec::from_iter((from..from + 10).map(f32::from));
    let rerun = |rung| Some(Rerun { standing, keys: keys(5 * u8::from(rung < whole)), visits: 0 });
    let reruns = (0..=whole).map(rerun).collect();
    let asked = Asked::new(&[], Setting { ladder, allowed: None, rows: 0 }, cohort);
    let audit = Audit { sorter, is_row: false, spot, truth: keys(0), reruns };
    auditor.book(&audit, &Asked { served, ..asked });
    auditor.publish();
    served.map(|served| served.rung)
}

#[test]
fn a_flood_of_almost_equal_queries_vouches_for_no_others() {
    let auditor = Auditor::default();
    (0..200).for_each(|_| _ = ask(&auditor, "flood", 7, 0));
    assert_eq!(ask(&auditor, "other", 8, 3), None);
}

#[test]
fn a_caller_keeps_its_recall_beside_a_flood_of_easier_queries() {
    let auditor = Auditor::default();
    let round = |number: u64, whole| {
        let flood = (1..30).map(|at| ask(&auditor, "flood", 30 * number + at, 1));
        [flood.fold(None, |_, rung| rung), ask(&auditor, "other", 30 * number, whole)]
    };
    let rungs = Vec::from_iter((0..60).map(|number| round(number, 3)));
    assert!(rungs[30..].iter().all(|both| *both == [Some(1), Some(3)]), "{rungs:?}");
    (2_000..2_300).for_each(|spot| _ = ask(&auditor, "other", spot, 1));
    assert_eq!(round(100, 1), [Some(1); 2], "its queries have become easy too");
}

#[test]
fn a_search_that_comes_again_is_audited_only_after_many_changes() {
    let auditor = Auditor::default();
    let is_audited = |filter: u64, passing: u64| {
        let ladder = Ladder::new(Route::Onward, EffortUnit::Candidates, 10, 80_000, passing);
        let cohort = Cohort::default();
        let offer = Offer {
            query: b"popular",
            variant: filter,
            ladder: &ladder,
            cohort,
            need: Need::Urgent,
        };
        auditor
            .offer(&offer, || Asked::new(&[], Setting { ladder, allowed: None, rows: 0 }, cohort));
        auditor.take().is_some()
    };
    let audited = (60_000..=80_000).rev().filter(|passing| is_audited(0, *passing));
    assert_eq!(Vec::from_iter(audited), [80_000, 65_535]);
    assert!(is_audited(7, 60_000), "another filter has other rows, even if equally many");
}

#[test]
fn a_query_under_a_broad_filter_is_audited_again_only_for_another_answer() {
    let auditor = Auditor::default();
    let is_audited = |variant: u64, passing: u64, nearest: [u32; 3]| {
        let ladder = Ladder::new(Route::Walk, EffortUnit::Candidates, 10, 80_000, passing);
        let cohort = Cohort::default();
        let mut offer =
            Offer { query: b"popular", variant, ladder: &ladder, cohort, need: Need::Urgent };
        offer.note_answer(80_000, &nearest.map(|row| Neighbor { key: 0.0, row }));
        auditor
            .offer(&offer, || Asked::new(&[], Setting { ladder, allowed: None, rows: 0 }, cohort));
        auditor.take().is_some()
    };
    assert!(is_audited(0, 80_000, [1, 2, 3]));
    assert!(!is_audited(7, 79_950, [1, 2, 3]) && !is_audited(8, 79_950, [1, 2, 3]));
    assert!(is_audited(9, 79_950, [2, 3, 4]));
    assert!(is_audited(10, 70_000, [1, 2, 3]), "a stricter filter changes the walk");
}
