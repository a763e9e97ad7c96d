//! Tests that EXPLAIN agrees with the actual search.

use crate::blocking::Blocking as _;
use crate::fixture::{
    NAME, delete, engine, flush, hit_ids, insert, open, options, range, spec, vector,
};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, mpsc};
use std::time::{Duration, Instant};
use vicinal_engine::{
    Engine, EngineOptions, Explain, Explanation, GroupHits, Placement, RowFilter, Search,
    SearchPlan, SegmentState, Way,
};
use vicinal_filter::Expression;
use vicinal_planner::Grounds;
use vicinal_storage::SimDisk;
use vicinal_types::{
    Cancel, Clock, CollectionSpec, Effort, ErrorKind, IndexKind, IndexSpec, Metric, Result,
    SystemClock, VectorInput,
};

const ROWS: i64 = 6_000;

fn search(id: i64) -> Search {
    Search::new(VectorInput::Floats(vector(id, 0).to_vec()), 10)
}

pub(crate) fn filtered(id: i64, filter: &str) -> Search {
    let filter = RowFilter::new(Expression::parse(filter).expect("a right filter"));
    Search { filter: Some(filter), ..search(id) }
}

fn try_explain(engine: &Engine, search: Search, explain: Explain) -> Result<Explanation> {
    let (sender, receiver) = mpsc::sync_channel(1);
    let done = Box::new(move |answer| sender.send(answer).expect("the receiver waits"));
    engine.collection("", NAME).expect("it is there").explain(
        search,
        explain,
        Cancel::never(),
        done,
    );
    receiver.recv().expect("an answer")
}

pub(crate) fn explain(engine: &Engine, search: Search, analyze: bool) -> Explanation {
    let explain = if analyze { Explain::Analyze } else { Explain::Plan };
    try_explain(engine, search, explain).expect("an explanation")
}

/// A sealed segment with a graph and a growing one of a hundred rows.
pub(crate) fn two_segments() -> (SimDisk, Engine) {
    two_segments_with(IndexSpec { kind: IndexKind::Hnsw, m: 8, ..IndexSpec::default() })
}

pub(crate) fn two_segments_with(index: IndexSpec) -> (SimDisk, Engine) {
    let disk = SimDisk::new(5);
    let engine = open(&disk).expect("an empty disk");
    let mut declared: CollectionSpec = spec(Metric::L2);
    declared.indexes.insert("v".into(), index);
    engine.create_collection("", declared, None).expect("a right declaration");
    insert(&engine, &range(0..ROWS), 0).expect("an insert");
    flush(&engine);
    insert(&engine, &range(ROWS..ROWS + 100), 0).expect("an insert");
    (disk, engine)
}

#[test]
fn the_chosen_way_is_the_cheapest_and_what_the_search_takes() {
    let (_, engine) = two_segments();
    for effort in [Effort::Candidates(10), Effort::Exact] {
        let asked = Search { effort, ..search(3) };
        let said = explain(&engine, asked.clone(), true);
        let found = engine.search_blocking("", NAME, asked, Cancel::never()).expect("a search");
        let [sealed, growing] = &said.segments[..] else { panic!("{said:?}") };
        assert_eq!((sealed.state, growing.state), (SegmentState::Sealed, SegmentState::Growing));
        assert_eq!((sealed.rows, sealed.passing, growing.rows), (6_000, 6_000, 100));
        assert!(sealed.index.starts_with("HNSW m=8"), "{}", sealed.index);
        let mut scans = 0;
        for segment in &said.segments {
            let nanos = |at: usize| segment.ways[at].predicted.map(|way| way.cost.nanos);
            let cheapest = (0..segment.ways.len()).filter_map(nanos).min();
            assert_eq!(nanos(segment.chosen), cheapest, "{segment:?}");
            scans += u32::from(segment.ways[segment.chosen].way == Way::Scan);
        }
        let analysis = said.analysis.expect("it was run");
        assert_eq!(found.report.scanned_segments, scans);
        assert_eq!(found.report.distances, analysis.distances);
        assert_eq!(analysis.hits, 10);
        let parts = said.segments.iter().filter_map(|segment| segment.analysis.as_ref());
        assert_eq!(parts.map(|part| part.work.distances).sum::<u64>(), analysis.distances);
        assert!(analysis.total_nanos >= analysis.search_nanos && analysis.search_nanos > 0);
    }
    let walked = explain(&engine, Search { effort: Effort::Candidates(10), ..search(3) }, true);
    let walked = walked.segments[0].analysis.as_ref().expect("it was run");
    assert!(walked.work.expanded > 0 && walked.thread.starts_with("search-"), "{walked:?}");
    engine.close();
}

/// A clock that counts how often search threads look at it.
#[derive(Default)]
struct Watched {
    looks: AtomicUsize,
}

impl Clock for Watched {
    fn now(&self) -> Instant {
        if std::thread::current().name().is_some_and(|name| name.starts_with("search-")) {
            self.looks.fetch_add(1, Ordering::SeqCst);
        }
        SystemClock.now()
    }

    fn unix_micros(&self) -> u64 {
        SystemClock.unix_micros()
    }
}

#[test]
fn a_long_scan_is_run_and_timed_in_the_portions_of_a_search() {
    let clock = Arc::new(Watched::default());
    let mut options = options(Arc::new(SimDisk::new(5)));
    options.machine.kernels.iter_mut().for_each(|kernel| kernel.time.base_nanos = 25_000.0);
    let options = EngineOptions { clock: clock.clone(), search_threads: 4, ..options };
    let engine = Engine::open(options).expect("an empty disk");
    engine.create_collection("", spec(Metric::L2), None).expect("a right declaration");
    insert(&engine, &range(0..ROWS), 0).expect("an insert");
    flush(&engine);
    let before = clock.looks.load(Ordering::SeqCst);
    let said = explain(&engine, Search { effort: Effort::Exact, ..search(3) }, true);
    // Sixteen portions, each with its begin and its end.
    assert!(clock.looks.load(Ordering::SeqCst) - before >= 32);
    assert_eq!(said.placement, Placement::Spread(4));
    let part = said.segments[0].analysis.as_ref().expect("it was run");
    assert_eq!((part.work.distances, part.found), (6_000, 10));
    assert!(part.thread.ends_with(" threads") || part.thread.starts_with("search-"), "{part:?}");
    engine.close();
}

#[test]
fn a_rejected_way_says_what_it_would_cost_or_why_it_is_none() {
    let (_, engine) = two_segments();
    let said = explain(&engine, Search { effort: Effort::Candidates(10), ..search(3) }, false);
    let ways: Vec<_> = said.segments[0].ways.iter().map(|way| way.way).collect();
    assert_eq!(ways, [Way::Index, Way::Scan]);
    let scan = said.segments[0].ways[1].predicted.expect("it leads there");
    assert_eq!((scan.plan, scan.cost.memory_bytes), (SearchPlan::Scan, 6_000 * 16));
    assert!(said.analysis.is_none() && said.segments[0].analysis.is_none(), "it was not run");
    assert_eq!((said.placement, said.vector_column.as_str()), (Placement::Inline, "v"));
    let said = explain(&engine, Search { effort: Effort::MinRecall(1.0), ..search(3) }, false);
    let index = said.segments[0].ways[0];
    assert!(index.predicted.is_none() && index.reason.contains("promises"), "{index:?}");
    engine.close();
}

#[test]
fn dear_tests_are_predicted_to_take_longer_and_go_to_the_pool() {
    let (_, engine) = two_segments();
    let said = |filter| explain(&engine, filtered(3, filter), false);
    let cheap = said("number < 500");
    let dear = said("word matches 'a+b'");
    assert!(dear.filter_nanos > 20 * cheap.filter_nanos, "{dear:?}");
    assert_eq!((cheap.placement, dear.placement), (Placement::Inline, Placement::Pool));
    engine.close();
}

#[test]
fn filters_are_counted_and_remembered() {
    let (_, engine) = two_segments();
    delete(&engine, &[0]).expect("a delete");
    let few = filtered(3, "number < 500");
    let said = explain(&engine, few.clone(), false);
    let [sealed, growing] = &said.segments[..] else { panic!("{said:?}") };
    assert_eq!((sealed.rows, sealed.passing, growing.passing), (5_999, 49, 0));
    assert_eq!(growing.ways[growing.chosen].way, Way::Skip);
    assert_eq!(sealed.ways[sealed.chosen].way, Way::Survivors);
    assert!(!sealed.filter_remembered && said.filter_nanos > 0);
    assert!(!explain(&engine, few.clone(), false).segments[0].filter_remembered, "it was new");
    let said = explain(&engine, few, true);
    assert!(said.segments[0].filter_remembered, "the second one left it behind");
    let part = said.segments[0].analysis.as_ref().expect("it was run");
    // When passing rows are close together, the rows between them are compared, too.
    assert!((49..=64).contains(&part.work.distances) && part.found == 10, "{part:?}");
    engine.close();
}

/// Ways that were not chosen are run too, and each is compared with an exact one.
#[test]
fn every_way_is_run_where_they_are_compared() {
    let (_, engine) = two_segments();
    let asked = Search { effort: Effort::Candidates(10), ..search(3) };
    let said = try_explain(&engine, asked.clone(), Explain::Compare(3)).expect("an explanation");
    let found = engine.search_blocking("", NAME, asked, Cancel::never()).expect("a search");
    assert_eq!(said.recall, found.report.recall, "both are of the same plan");
    for segment in &said.segments {
        assert_eq!(segment.runs.len(), segment.ways.len());
        for (way, run) in segment.ways.iter().zip(&segment.runs) {
            let run = run.expect("it leads there");
            assert!(run.nanos > 0 && (1..=3).contains(&run.rounds), "{run:?}");
            assert!(run.recall > 0.5 && (way.way == Way::Index || run.recall == 1.0), "{run:?}");
        }
    }
    let group_by = Some(GroupHits { column: "number".into(), size: 1 });
    let grouped = Search { group_by, ..search(3) };
    let said = try_explain(&engine, grouped, Explain::Compare(3)).expect("an explanation");
    assert!(said.segments.iter().all(|segment| segment.runs.is_empty()) && said.recall.is_some());
    engine.close();
}

#[test]
fn grouped_searches_say_what_they_took_altogether() {
    let (_, engine) = two_segments();
    let group_by = Some(GroupHits { column: "number".into(), size: 1 });
    let said = explain(&engine, Search { group_by, ..search(3) }, true);
    assert!(said.segments.iter().all(|segment| segment.analysis.is_none()));
    let analysis = said.analysis.expect("it was run");
    assert!(analysis.hits == 10 && analysis.distances > 0, "{analysis:?}");
    assert_ne!(said.placement, Placement::Inline);
    engine.close();
}

#[test]
fn what_cannot_be_explained_is_refused() {
    let (_, engine) = engine();
    let refused = |search, expected: &str| {
        let error = try_explain(&engine, search, Explain::Analyze).expect_err("a refusal");
        assert_eq!(error.kind(), ErrorKind::Invalid);
        assert!(error.to_string().contains(expected), "{error}");
    };
    refused(Search { cursor: Some(Vec::new()), ..search(1) }, "cursor");
    refused(Search { k: 0, ..search(1) }, "k 0");
    let two = VectorInput::Floats([vector(1, 0), vector(2, 0)].concat());
    refused(Search { queries: two, ..search(1) }, "2 queries");
    engine.close();
}

#[test]
fn a_filter_gets_its_bound_from_searches_among_about_as_many_rows() {
    const ASKED: i64 = 300;
    let (_, engine) = two_segments();
    let asked = |id, filter| Search { effort: Effort::MinRecall(0.9), ..filtered(id, filter) };
    let grounds = |filter| {
        let said = explain(&engine, asked(0, filter), false);
        let way = said.segments[0].ways[said.segments[0].chosen];
        (way.predicted.expect("it leads there").recall.grounds, way.reason)
    };
    let often = "id < 3500";
    assert_eq!(grounds(often).0, Grounds::Assumed);
    for id in 0..ASKED {
        engine.search_blocking("", NAME, asked(id, often), Cancel::never()).expect("a search");
    }
    let deadline = SystemClock.now() + Duration::from_secs(600);
    while grounds("id < 3501").0 == Grounds::Assumed {
        assert!(SystemClock.now() < deadline, "{:?}", grounds(often));
        std::thread::park_timeout(Duration::from_millis(5));
    }
    assert!(!matches!(grounds("id < 1500").0, Grounds::Rows(_) | Grounds::Queries(_)));
    engine.close();
}

#[test]
fn usual_filters_find_what_others_do_before_and_after_rows_are_deleted() {
    let (_, engine) = two_segments();
    let found = |id, filter: &str, effort| {
        let asked = Search { effort, ..filtered(id, filter) };
        let answer = engine.search_blocking("", NAME, asked, Cancel::never()).expect("a search");
        hit_ids(&answer, 0)
    };
    // If many rows pass, the graph is walked. If few pass, they are scanned.
    for (first, often, once) in [(0, "id < 3500", "id <= 3499"), (1, "id < 700", "id <= 699")] {
        for id in 0..100 {
            found(id, often, Effort::MinRecall(0.9));
        }
        let gone: Vec<i64> = (first..700).step_by(50).collect();
        let check = |is_there| {
            for &id in &gone {
                let [often, once] = [often, once].map(|of| found(id, of, Effort::Candidates(40)));
                assert_eq!(often, once, "row {id}");
                assert_eq!(often.contains(&id), is_there, "row {id} in {often:?}");
            }
        };
        check(true);
        delete(&engine, &gone).expect("a deletion");
        check(false);
    }
    engine.close();
}
