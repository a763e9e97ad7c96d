//! Every read gives from a far collection what it gives from a near one.

use super::twins::{
    DIM, ROWS, Twins, assert_same, assert_same_rows, exact, query, rows, tiers_of, vector,
};
use crate::blocking::Blocking;
use crate::fixture::{filter, ids};
use crate::segments::export::pages;
use std::sync::{OnceLock, mpsc};
use vicinal_engine::{Count, Explain, GroupHits, Scroll, Search, Way, Write};
use vicinal_types::{Cancel, Effort, Ids, Metric, VectorInput};

/// Three far segments, of which one has no lists, deleted rows, and rows in memory.
fn mixed(metric: Metric) -> Twins {
    let twins = Twins::with(metric, ROWS);
    twins.add(ROWS..2 * ROWS);
    twins.add(2 * ROWS..2 * ROWS + 300);
    twins.write(&Write::DeleteWhere(filter("number == 13")));
    twins.write(&Write::Upsert(rows(2 * ROWS + 250..2 * ROWS + 400)));
    assert_eq!(tiers_of(&twins.engine), (3, 0));
    twins
}

const METRICS: [Metric; 3] = [Metric::L2, Metric::Cosine, Metric::InnerProduct];

/// [`mixed`] for the tests that only read, and do not look at the caches.
fn shared(metric: Metric) -> &'static Twins {
    static BUILT: [OnceLock<Twins>; 3] = [const { OnceLock::new() }; 3];
    let at = METRICS.iter().position(|of| *of == metric).expect("one of them");
    BUILT[at].get_or_init(|| mixed(metric))
}

#[test]
fn exact_searches_gets_and_scrolls_equal_those_of_a_near_copy() {
    for metric in METRICS {
        let twins = shared(metric);
        twins.assert_same_answer(&Search { offset: 3, ..exact(1, 25) });
        twins.assert_same_answer(&Search { filter: Some(filter("number < 3")), ..exact(2, 500) });
        let queries = VectorInput::Floats((0..70).flat_map(|at| vector(1_000_000 + at)).collect());
        twins.assert_same_answer(&Search { queries, ..exact(0, 5) });
        let group_by = Some(GroupHits { column: "number".into(), size: 3 });
        twins.assert_same_answer(&Search { group_by, ..exact(3, 7) });
        let scores = twins.search("near", exact(4, 60)).unwrap().results.remove(0).scores;
        let between = |at: usize| Some(f32::midpoint(scores[at], scores[at + 1]));
        let ring = twins.assert_same_answer(&Search {
            radius: between(50),
            inner_radius: between(9),
            ..exact(4, 99)
        });
        assert_eq!(ring.results[0].scores.len(), 41);
        let asked = Ids::Int(vec![12_399, 5, 13, 77_777, 7_000, 12_001, 6]);
        let get =
            |name| twins.engine.get("", name, &asked, &["**".into()], &Cancel::never()).unwrap();
        assert_same(&get("far"), &get("near"));
        assert_same_rows(&twins.engine);
    }
}

#[test]
fn queries_like_the_rows_get_their_recall() {
    for metric in METRICS {
        let twins = shared(metric);
        for (k, text) in [
            (10, None),
            (1, None),
            (100, None),
            (10, Some("number < 30")),
            (10, Some("number % 50 < 3")),
        ] {
            let queries =
                VectorInput::Floats((0..200).flat_map(|at| vector(1_000_000 + at)).collect());
            let search = Search {
                queries,
                filter: text.map(filter),
                effort: Effort::MinRecall(0.95),
                ..query(0, k)
            };
            let truth =
                twins.search("near", Search { effort: Effort::Exact, ..search.clone() }).unwrap();
            let found = twins.search("far", search).unwrap();
            let recalls = found.results.iter().zip(&truth.results).map(|(found, truth)| {
                assert_eq!(found.scores.len(), k);
                let (found, truth) = (ids(&found.rows), ids(&truth.rows));
                found.iter().filter(|id| truth.contains(id)).count() as f32 / k as f32
            });
            let recalls: Vec<_> = recalls.collect();
            let recall = recalls.iter().sum::<f32>() / 200.0;
            // The promise is for the mean of all queries. These are a sample, with a standard error.
            let error = recalls.iter().map(|of| (of - recall).powi(2)).sum::<f32>().sqrt() / 200.0;
            let promised = found.report.recall.unwrap().at_least;
            assert!(
                recall + 2.0 * error >= promised.max(0.95),
                "{metric} {k} {text:?}: {recall} ± {error}, promised {promised}"
            );
            assert!(
                text.is_some() || k > 10 || found.report.distances * 10 < truth.report.distances,
                "codes are used"
            );
        }
    }
}

#[test]
fn pages_and_a_radius_go_beyond_the_first_rows() {
    let twins = shared(Metric::L2);
    let truth = twins.search("near", exact(5, 400)).unwrap().results.remove(0);
    let share = |found: &[i64]| {
        found.iter().filter(|id| ids(&truth.rows).contains(id)).count() as f32 / 400.0
    };
    let (mut cursor, mut walked) = (Vec::new(), Vec::new());
    for _ in 0..8 {
        let page = twins
            .search("far", Search { cursor: Some(cursor), ..query(5, 50) })
            .unwrap()
            .results
            .remove(0);
        assert!(ids(&page.rows).iter().all(|id| !walked.contains(id)) && page.scores.len() == 50);
        walked.extend(ids(&page.rows));
        cursor = page.next.unwrap();
    }
    let radius = Some(truth.scores[399] + 1e-5);
    let within =
        ids(&twins.search("far", Search { radius, ..query(5, 5_000) }).unwrap().results[0].rows);
    assert!(share(&walked) > 0.9 && share(&within) > 0.9 && within.len() <= 400);
    let few =
        Search { filter: Some(filter("number == 4")), cursor: Some(Vec::new()), ..exact(5, 1_000) };
    assert!(twins.assert_same_answer(&few).results[0].next.is_none());
}

#[test]
fn a_cold_search_takes_two_trips_and_three_with_a_far_column() {
    let twins = mixed(Metric::L2).cold();
    let queries = VectorInput::Floats((0..3).flat_map(|at| vector(1_000_000 + at)).collect());
    let search = Search { queries, ..query(0, 10) };
    assert_eq!(twins.work(search.clone()).trips, 2, "for all segments and queries");
    let again = twins.work(search.clone());
    assert!(again.requests == 0 && again.l1.misses == 0 && again.l1.hits > 0, "{again:?}");

    let twins = twins.restart(|_| ());
    let (before, of_l2) = (twins.store.requests(), twins.work(search.clone()));
    assert!(twins.store.requests() == before && of_l2.l2.hits > 0 && of_l2.trips == 0, "{of_l2:?}");

    let twins = twins.cold();
    assert_eq!(twins.work(Search { columns: vec!["text".into()], ..search }).trips, 3);
    let twins = twins.cold();
    assert_eq!(
        twins.work(Search { filter: Some(filter("id < 20")), ..query(0, 10) }).trips,
        1,
        "few rows pass"
    );
}

#[test]
fn explain_foresees_the_trips_and_counts_them() {
    let twins = Twins::new().cold();
    let (sender, receiver) = mpsc::channel();
    let (search, done) = (Search { columns: vec!["text".into()], ..query(0, 10) }, move |of| {
        sender.send(of).unwrap()
    });
    twins.engine.collection("", "far").unwrap().explain(
        search,
        Explain::Compare(1),
        Cancel::never(),
        Box::new(done),
    );
    let explained = receiver.recv().unwrap().unwrap();
    let (segment, analysis) = (&explained.segments[0], explained.analysis.unwrap());
    assert_eq!(segment.ways[segment.chosen].way, Way::FarCodes);
    assert_eq!(
        (explained.far.unwrap().trips, analysis.far.unwrap().trips, analysis.hits),
        (3, 3, 10)
    );
    assert!(
        segment.runs.iter().all(|run| run.is_some_and(|run| run.recall >= 0.8)),
        "{:?}",
        segment.runs
    );
}

#[test]
fn an_export_has_every_row_and_pages_keep_their_size() {
    let twins = shared(Metric::L2);
    let (sender, receiver) = mpsc::channel();
    let done = Box::new(move |export| sender.send(export).unwrap());
    twins.engine.collection("", "far").unwrap().export(&Count::default(), Cancel::never(), done);
    let mut all = Vec::new();
    for page in pages(&receiver.recv().unwrap().unwrap()) {
        assert_same(
            &page,
            &twins.engine.get("", "near", &page.ids, &["**".into()], &Cancel::never()).unwrap(),
        );
        all.extend(ids(&page));
    }
    all.sort_unstable();
    all.dedup();
    assert_eq!(all.len() as u64, twins.engine.count("", "near").unwrap());

    let (columns, bytes_max) = (vec!["**".to_owned()], Some(100 * DIM * 4));
    let scroll = Scroll {
        cursor: Vec::new(),
        limit: 5_000,
        bytes_max,
        columns,
        filter: None,
        order_by: None,
        partial_ok: false,
    };
    let page = |name| twins.engine.scroll_where("", name, &scroll, &Cancel::never()).unwrap().rows;
    assert_same(&page("far"), &page("near"));
    assert!((30..100).contains(&page("far").ids.len()));
}
