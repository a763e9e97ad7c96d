//! The recall of far searches whose queries lie between the clusters of the rows.

use super::twins::{ROWS, Twins, tiers_of, vector};
use crate::blocking::{Blocking as _, until};
use crate::fixture::{filter, ids};
use vicinal_engine::{Search, Write};
use vicinal_planner::{Grounds, Recall};
use vicinal_types::{Cancel, Effort, Metric, VectorInput};

fn between(number: i64) -> Search {
    let rows = [1, 3, 7, 11, 13].map(|step| vector(step * 1_000_003 + step * number + number / 50));
    let mean = (0..rows[0].len()).map(|at| rows.iter().map(|row| row[at]).sum::<f32>() / 5.0);
    Search::new(VectorInput::Floats(mean.collect()), 10)
}

fn report(twins: &Twins, search: Search) -> Recall {
    twins.search("far", search).expect("an answer").report.recall.expect("a report")
}

/// Checks that 200 searches have a recall of 0.95, within four standard errors. When audits are booked
/// depends on the threads.
fn check(twins: &Twins, what: &str, asked: impl Fn(i64) -> Search) {
    let found = |name, search| ids(&twins.search(name, search).expect("an answer").results[0].rows);
    let recalls = Vec::from_iter((0..200).map(|number| {
        let truth = found("near", Search { effort: Effort::Exact, ..asked(number) });
        found("far", asked(number)).iter().filter(|id| truth.contains(id)).count() as f64 / 10.0
    }));
    let mean = recalls.iter().sum::<f64>() / 200.0;
    let error = recalls.iter().map(|recall| (recall - mean).powi(2)).sum::<f64>().sqrt() / 200.0;
    assert!(mean + 4.0 * error >= 0.95, "{what}: {mean} ± {error}");
}

/// How many of twenty searches from this number on have a bound by users' queries. So few earn no audit.
fn bounded(twins: &Twins, first: i64, asked: impl Fn(i64) -> Search) -> usize {
    let all = (first..first + 20).map(|number| report(twins, asked(number)));
    all.filter(|recall| recall.at_least == 0.95 && matches!(recall.grounds, Grounds::Queries(_)))
        .count()
}

fn teach(twins: &Twins, asked: impl Fn(i64) -> Search) {
    let mut first = 1_000;
    until("the searches were audited", || {
        first += 20;
        bounded(twins, first, &asked) >= 18
    });
}

#[test]
fn far_searches_get_their_recall_before_and_after_they_have_a_bound() {
    let half = Some("number % 50 < 25");
    for (metric, text) in [(Metric::L2, half), (Metric::Cosine, None), (Metric::InnerProduct, None)]
    {
        let twins = Twins::with(metric, ROWS);
        twins.add(ROWS..2 * ROWS);
        twins.write(&Write::DeleteWhere(filter("number == 13")));
        assert_eq!(report(&twins, between(0)).grounds, Grounds::Assumed);
        let asked = |number| Search { filter: text.map(filter), ..between(number) };
        check(&twins, &format!("{metric}, {text:?}, at first"), asked);
        teach(&twins, asked);
        check(&twins, &format!("{metric}, {text:?}, taught"), |number| asked(200 + number));
        twins.engine.close();
    }
}

#[test]
fn a_far_ledger_outlasts_a_merge_and_a_restart() {
    let twins = Twins::new();
    teach(&twins, between);
    twins.add(ROWS..2 * ROWS - 500);
    twins.engine.compact("", "far", &Cancel::never()).unwrap();
    assert_eq!(tiers_of(&twins.engine), (1, 0));
    let twins = twins.restart(|_| ());
    assert!(bounded(&twins, 0, between) > 0);
}
