//! Frequent filters get a partial index, which finds the right rows.

use crate::blocking::Blocking as _;
use crate::fixture::{NAME, delete, hit_ids, range, vector};
use crate::searches::explain::{explain, filtered, two_segments};
use std::time::Duration;
use vicinal_engine::{Engine, Search, Way};
use vicinal_types::{Cancel, Clock, Effort, Ids, SystemClock, VectorInput};

const FILTER: &str = "id < 2000";

/// Queries per request. Each one is counted.
const QUERIES: i64 = 500;

/// How the sealed segment is searched.
fn way(engine: &Engine) -> Way {
    let explained = explain(engine, filtered(3, FILTER), false);
    let sealed = &explained.segments[0];
    sealed.ways[sealed.chosen].way
}

/// Searches by the filter until it has an index.
fn search_until_indexed(engine: &Engine) {
    let floats = (0..QUERIES).flat_map(|id| vector(id, 1)).collect();
    let queries = Search { queries: VectorInput::Floats(floats), ..filtered(0, FILTER) };
    let end = SystemClock.now() + Duration::from_secs(600);
    while way(engine) != Way::PartialIndex {
        assert!(SystemClock.now() < end, "no index came");
        engine.search_blocking("", NAME, queries.clone(), Cancel::never()).expect("a search");
    }
}

fn found(engine: &Engine, id: i64, effort: Effort) -> Vec<i64> {
    let search = Search { effort, ..filtered(id, FILTER) };
    let answer = engine.search_blocking("", NAME, search, Cancel::never()).expect("a search");
    hit_ids(&answer, 0)
}

/// The share of the true neighbours among the passing rows that searches find.
fn recall(engine: &Engine) -> f64 {
    let (mut right, mut all) = (0, 0);
    for id in (0..4_000).step_by(37) {
        let exact = found(engine, id, Effort::Exact);
        let ids = found(engine, id, Effort::Candidates(64));
        assert!(ids.iter().all(|id| *id < 2_000), "{ids:?}");
        right += exact.iter().filter(|id| ids.contains(id)).count();
        all += exact.len();
    }
    f64::from(u32::try_from(right).expect("few")) / f64::from(u32::try_from(all).expect("few"))
}

#[test]
fn a_usual_filter_gets_an_index_that_knows_of_deletions() {
    let (_, engine) = two_segments();
    assert_ne!(way(&engine), Way::PartialIndex);
    search_until_indexed(&engine);
    assert!(recall(&engine) > 0.97, "{}", recall(&engine));
    let both = (0..2).flat_map(|id| vector(id, 0)).collect();
    let both = Search { queries: VectorInput::Floats(both), ..filtered(0, FILTER) };
    let both = engine.search_blocking("", NAME, both, Cancel::never()).expect("a search");
    let alone = [0, 1].map(|id| found(&engine, id, Effort::DEFAULT));
    let ids: Vec<_> = both.results.into_iter().map(|hits| hits.rows.ids).collect();
    assert_eq!(ids, alone.map(Ids::Int));
    let gone: Vec<i64> = (0..2_000).step_by(10).collect();
    assert!(found(&engine, 40, Effort::Candidates(64)).contains(&40));
    delete(&engine, &gone).expect("a deletion");
    assert_eq!(way(&engine), Way::PartialIndex);
    assert!(gone.iter().all(|id| !found(&engine, *id, Effort::Candidates(64)).contains(id)));
    assert!(recall(&engine) > 0.97, "{}", recall(&engine));
    let more: Vec<i64> = (1..2_000).step_by(6).collect();
    delete(&engine, &more).expect("a deletion");
    assert_ne!(way(&engine), Way::PartialIndex, "a quarter of its rows are gone");
    search_until_indexed(&engine);
    assert!(recall(&engine) > 0.97, "{}", recall(&engine));
    delete(&engine, &range(2_000..5_000)).expect("a deletion");
    engine.compact("", NAME, &Cancel::never()).expect("a merge");
    assert_ne!(way(&engine), Way::PartialIndex, "another segment has the rows");
    engine.close();
}
