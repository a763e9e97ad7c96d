//! Tests the promised recall of searches that need more rows than first planned.

use crate::blocking::until;
use crate::fixture::{hit_ids, search, vector};
use crate::searches::explain::{two_segments, two_segments_with};
use std::collections::BTreeSet;
use vicinal_engine::{Engine, GroupHits, Search, SearchAnswer};
use vicinal_planner::Grounds;
use vicinal_types::{Effort, IndexKind, IndexSpec, VectorInput};

const QUERIES: i64 = 40;

fn ids(answer: &SearchAnswer) -> BTreeSet<i64> {
    hit_ids(answer, 0).into_iter().collect()
}

/// The mean recall achieved, and the lowest bound reported.
fn held(engine: &Engine, form: impl Fn(Search) -> Search) -> (f64, f32) {
    let (mut recalls, mut least) = (0.0, 1.0_f32);
    for id in 0..QUERIES {
        let asked = form(Search::new(VectorInput::Floats(vector(id, 5).to_vec()), 60));
        let exact = search(engine, Search { effort: Effort::Exact, ..asked.clone() });
        assert_eq!(exact.report.recall.map(|recall| recall.grounds), Some(Grounds::Exact));
        let found = search(engine, Search { effort: Effort::MinRecall(0.9), ..asked });
        let (truth, recall) = (ids(&exact), found.report.recall.expect("it is told"));
        assert!(truth.len() >= 10, "{} rows", truth.len());
        assert!(recall.at_least <= recall.expected);
        recalls += ids(&found).intersection(&truth).count() as f64 / truth.len() as f64;
        least = least.min(recall.at_least);
    }
    (recalls / QUERIES as f64, least)
}

#[test]
fn radiuses_groups_and_pages_keep_the_recall_that_is_asked_for() {
    let (_, engine) = two_segments();
    let group_by = Some(GroupHits { column: "word".into(), size: 2 });
    let check = |what: &str, form: &dyn Fn(Search) -> Search| {
        // So few rows are scanned until searches of this form were audited.
        until("the index answers", || held(&engine, form).1 < 1.0);
        let (recall, at_least) = held(&engine, form);
        assert!(at_least >= 0.89, "{what}: at least {at_least} is told");
        assert!(recall >= f64::from(at_least), "{what}: {recall} is found, {at_least} is told");
    };
    check("radius", &|search| Search { radius: Some(16.0), ..search });
    check("groups", &|search| Search { k: 20, group_by: group_by.clone(), ..search });
    check("page", &|search| Search { cursor: Some(Vec::new()), ..search });
    engine.close();
}

/// At a fixed effort, the reported recall falls as a search goes farther.
#[test]
fn what_is_told_falls_with_the_rows_that_a_search_takes() {
    // A graph finds all of these rows with any effort.
    let lists = IndexSpec { kind: IndexKind::IvfFlat, lists: 150, ..IndexSpec::default() };
    let (_, engine) = two_segments_with(lists);
    let effort = Effort::Candidates(8);
    let query = Search::new(VectorInput::Floats(vector(3, 5).to_vec()), 1_000);
    let told = |asked: Search| {
        let recall = search(&engine, Search { effort, ..asked }).report.recall;
        recall.expect("it is told").expected
    };
    let radius = |radius| told(Search { radius: Some(radius), ..query.clone() });
    let group_by = |size| Some(GroupHits { column: "word".into(), size });
    let groups = |k| told(Search { k, group_by: group_by(1), ..query.clone() });
    assert!(radius(150.0) < radius(2.0), "{} and {}", radius(150.0), radius(2.0));
    assert!(groups(200) <= groups(5), "{} and {}", groups(200), groups(5));
    engine.close();
}

/// The nearest rows are the last to be missed, and an inner radius leaves them out.
#[test]
fn beyond_an_inner_radius_only_an_exact_search_tells() {
    let (_, engine) = two_segments();
    let query = Search::new(VectorInput::Floats(vector(3, 5).to_vec()), 60);
    let told = |effort| {
        let (radius, inner_radius) = (Some(40.0), Some(4.0));
        let answer = search(&engine, Search { effort, radius, inner_radius, ..query.clone() });
        assert!(ids(&answer).len() >= 10);
        answer.report.recall.map(|recall| recall.grounds)
    };
    assert_eq!(told(Effort::Exact), Some(Grounds::Exact));
    assert_eq!(told(Effort::Candidates(32)), None);
    engine.close();
}

/// A page's recall covers all pages so far, whatever effort the page itself used.
#[test]
fn a_page_tells_no_more_than_those_before_it() {
    let (_, engine) = two_segments();
    let (mut cursor, mut last) = (Vec::new(), 1.0);
    for effort in [Effort::Candidates(20), Effort::Exact, Effort::MinRecall(0.99)] {
        let query = Search::new(VectorInput::Floats(vector(3, 5).to_vec()), 20);
        let page = search(&engine, Search { effort, cursor: Some(cursor), ..query });
        let at_least = page.report.recall.expect("it is told").at_least;
        assert!(at_least <= last && at_least < 1.0, "{at_least} after {last}");
        last = at_least;
        cursor = page.results[0].next.clone().expect("there are more");
    }
    engine.close();
}
