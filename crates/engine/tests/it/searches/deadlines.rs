//! Searches that run out of time, and searches that wait for others of their database.

use crate::blocking::Blocking as _;
use crate::fixture::{NAME, flush, hit_ids, insert, options, range, rows, sharded, spec, vector};
use parking_lot::{Condvar, Mutex};
use std::sync::{Arc, mpsc};
use std::time::{Duration, Instant};
use vicinal_engine::{
    Aggregate, Count, Engine, EngineOptions, GroupOrder, Journal, RowFilter, Scroll, Search,
    SearchAnswer, Terms, Write,
};
use vicinal_storage::SimDisk;
use vicinal_types::{
    Cancel, Clock, Effort, Error, ErrorKind, IndexKind, IndexSpec, Metric, Phase, Result,
    SystemClock, TestClock, VectorInput,
};

const SEGMENTS: i64 = 4;
const ROWS: i64 = 1_500;

fn engine(kind: IndexKind) -> Engine {
    let engine = Engine::open(options(Arc::new(SimDisk::new(4)))).expect("an empty disk");
    let mut declared = spec(Metric::L2);
    declared.indexes.insert("v".into(), IndexSpec { kind, m: 8, ..IndexSpec::default() });
    engine.create_collection("", declared, None).expect("a right declaration");
    for segment in 0..SEGMENTS {
        insert(&engine, &range(segment * ROWS..segment * ROWS + ROWS), 0).expect("an insert");
        flush(&engine);
    }
    engine
}

fn search(queries: i64, partial_ok: bool) -> Search {
    let floats = (0..queries).flat_map(|id| vector(id, 1)).collect();
    let search = Search::new(VectorInput::Floats(floats), 10);
    Search { partial_ok, effort: Effort::Exact, ..search }
}

/// The segments missing from an answer, numbered from 0 in the order of their ids.
fn missing(engine: &Engine, answer: &SearchAnswer) -> Vec<i64> {
    let segments = engine.describe("", NAME).expect("it is there").segments;
    let place = |line: &String| {
        let is_named = |name: String| line.starts_with(&format!("segment {name}: the deadline"));
        segments.iter().position(|segment| is_named(segment.segment.to_string()))
    };
    let places = answer.missing.iter().map(|line| place(line).unwrap_or_else(|| panic!("{line}")));
    places.map(|at| i64::try_from(at).expect("a few")).collect()
}

#[test]
fn at_the_deadline_the_best_so_far_comes_back_if_it_is_welcome() {
    for queries in [1, 3] {
        let engine = engine(IndexKind::Flat);
        let ask = |search, looks| engine.search_blocking("", NAME, search, looks);
        let whole = ask(search(queries, false), Cancel::never()).expect("all the time");
        let (mut last, mut seen) = (SEGMENTS, 0);
        for count in 0..200 {
            let answer =
                ask(search(queries, true), TestClock::looks(count)).expect("it is welcome");
            let without = missing(&engine, &answer);
            let left = i64::try_from(without.len()).expect("a few");
            assert!(left <= last, "more time, less missing: {left} after {last}");
            seen += i64::from(left < last);
            last = left;
            let refused = ask(search(queries, false), TestClock::looks(count));
            if left == 0 {
                assert_eq!(hit_ids(&answer, 0), hit_ids(&whole, 0));
                refused.expect("the time that is enough for all");
                break;
            }
            let error = refused.expect_err("the same time");
            assert_eq!(error.kind(), ErrorKind::Deadline);
            // The results from all other segments are as good as without a deadline.
            for query in 0..usize::try_from(queries).expect("a few") {
                let found = hit_ids(&answer, query);
                let is_there = |id: &i64| !without.contains(&(id / ROWS));
                let best = hit_ids(&whole, query).into_iter().filter(is_there);
                assert!(best.clone().all(|id| found.contains(&id)), "{found:?} of {without:?}");
            }
        }
        assert_eq!(last, 0, "in the end there is time for all");
        assert!(seen >= 3, "some answers had some of the segments");
        engine.close();
    }
}

#[test]
fn a_scan_that_the_deadline_ends_gives_what_it_compared() {
    let engine = engine(IndexKind::Flat);
    let partly = (0..200).any(|count| {
        let answer = engine.search_blocking("", NAME, search(1, true), TestClock::looks(count));
        let answer = answer.expect("it is welcome");
        let without = missing(&engine, &answer);
        hit_ids(&answer, 0).iter().any(|id| without.contains(&(id / ROWS)))
    });
    assert!(partly, "rows of a segment that was not searched to its end are found");
    engine.close();
}

#[test]
fn walks_give_what_they_saw() {
    let engine = Engine::open(options(Arc::new(SimDisk::new(4)))).expect("an empty disk");
    engine.create_collection("", spec(Metric::L2), None).expect("a right declaration");
    insert(&engine, &range(0..50_000), 0).expect("an insert");
    flush(&engine);
    let (effort, mut cut) = (Effort::Candidates(150), 0);
    for count in 0..100 {
        let walk = Search { effort, ..search(1, true) };
        let answer =
            engine.search_blocking("", NAME, walk, TestClock::looks(count)).expect("it is welcome");
        if answer.missing.is_empty() {
            assert!(answer.report.distances < 50_000, "it is a walk");
            break;
        }
        cut += usize::from(!hit_ids(&answer, 0).is_empty());
    }
    assert!(cut > 0, "rows of a segment that was not walked through to the end are found");
    engine.close();
}

#[test]
fn filters_and_groups_are_whole_at_the_deadline() {
    let engine = engine(IndexKind::Hnsw);
    let ask =
        |search: Search, count| engine.search_blocking("", NAME, search, TestClock::looks(count));
    let expression = vicinal_filter::Expression::parse("number > 5").expect("a filter");
    let filter = Some(vicinal_engine::RowFilter::new(expression));
    let answer = ask(Search { filter, ..search(2, true) }, 0).expect("it is welcome");
    assert_eq!(missing(&engine, &answer), [0, 1, 2, 3], "no time to evaluate it");
    assert!(answer.missing[0].contains("2 of 2 queries"), "{}", answer.missing[0]);
    let grouped = vicinal_engine::GroupHits { column: "number".into(), size: 1 };
    let error = ask(Search { group_by: Some(grouped), ..search(1, true) }, 0);
    assert_eq!(error.expect_err("groups are whole").kind(), ErrorKind::Deadline);
    engine.close();
}

#[test]
fn the_deadline_ends_a_filter_amid_a_segment() {
    let filled = |count| {
        let engine = Engine::open(options(Arc::new(SimDisk::new(4)))).expect("an empty disk");
        engine.create_collection("", spec(Metric::L2), None).expect("a right declaration");
        for first in (0..count).step_by(60_000) {
            insert(&engine, &range(first..count.min(first + 60_000)), 0).expect("an insert");
        }
        flush(&engine);
        engine
    };
    let filter = |text: &str| {
        let expression = vicinal_filter::Expression::parse(text).expect("a filter");
        vicinal_engine::RowFilter::new(expression)
    };
    let counts = |engine: &Engine, text: &str, most| {
        engine.count_where("", NAME, &filter(text), &TestClock::looks(most)).is_ok()
    };
    let (few, many) = (filled(1_000), filled(120_000));
    // Find how many clock readings it takes to count a few rows.
    let enough = (0..100).find(|most| counts(&few, &format!("number * 2 > {most}"), *most));
    let enough = enough.expect("in the end there is time for all");
    for most in 0..enough + 2 {
        let filter = Some(filter(&format!("number * 2 > {most}")));
        let answer = many.search_blocking(
            "",
            NAME,
            Search { filter, ..search(1, true) },
            TestClock::looks(most),
        );
        assert_eq!(missing(&many, &answer.expect("it is welcome")), [0], "{most} looks");
    }
    let attempts = (1..100).find(|_| counts(&many, "number * 3 > 5", enough));
    let attempts = attempts.expect("each goes on where the last one had to stop");
    assert!(attempts > 2, "more rows, more time");
    few.close();
    many.close();
}

/// A clock that blocks read threads until they are released.
#[derive(Default)]
struct Held {
    /// The number of waiting threads, and whether they are released.
    state: Mutex<(usize, bool)>,
    changed: Condvar,
}

impl Held {
    fn wait_for_a_thread(&self) {
        let mut state = self.state.lock();
        while state.0 == 0 {
            self.changed.wait(&mut state);
        }
    }

    fn let_go(&self) {
        self.state.lock().1 = true;
        self.changed.notify_all();
    }
}

impl Clock for Held {
    fn now(&self) -> Instant {
        let thread = std::thread::current();
        let is_held = |name: &str| name.starts_with("search-") || name.starts_with("read-");
        if thread.name().is_some_and(is_held) {
            let mut state = self.state.lock();
            state.0 += 1;
            self.changed.notify_all();
            while !state.1 {
                self.changed.wait(&mut state);
            }
        }
        SystemClock.now()
    }

    fn unix_micros(&self) -> u64 {
        0
    }
}

/// Two databases with the same rows, and one thread that searches.
fn two_databases(searches_waiting_max: Duration) -> Engine {
    let options = EngineOptions { searches_waiting_max, ..options(Arc::new(SimDisk::new(5))) };
    let engine = Engine::open(options).expect("an empty disk");
    for database in ["flood", "other"] {
        engine.create_collection(database, spec(Metric::L2), None).expect("a right declaration");
        let write = Write::Insert(rows(&range(0..4_000), 0));
        engine.write_blocking(database, NAME, write, None).expect("an insert");
    }
    engine
}

/// Blocks the only thread with a search of `flood`, queues searches of some databases, and releases
/// the thread. Returns all outcomes in order.
fn behind_a_held_search(engine: &Engine, databases: &[&str]) -> Vec<(String, Option<Error>)> {
    let (sender, receiver) = mpsc::channel();
    let ask = |database: &str, cancel| {
        let (sender, name) = (sender.clone(), database.to_owned());
        let done = Box::new(move |answer: Result<SearchAnswer>| {
            sender.send((name, answer.err())).expect("the test waits");
        });
        engine.collection(database, NAME).expect("it is there").search(
            search(400, false),
            cancel,
            done,
        );
    };
    let held = Arc::new(Held::default());
    let deadline = SystemClock.now() + Duration::from_secs(600);
    ask("flood", Cancel::new(held.clone(), Some(deadline)));
    held.wait_for_a_thread();
    databases.iter().for_each(|database| ask(database, Cancel::never()));
    held.let_go();
    drop(sender);
    receiver.iter().collect()
}

#[test]
fn a_flood_of_one_database_lets_the_search_of_another_pass() {
    let engine = two_databases(Duration::from_secs(10));
    let asked = ["flood", "flood", "flood", "flood", "other", "flood"];
    let outcomes = behind_a_held_search(&engine, &asked);
    assert!(outcomes.iter().all(|(_, error)| error.is_none()), "{outcomes:?}");
    let order: Vec<_> = outcomes.iter().map(|(name, _)| name.as_str()).collect();
    assert_eq!(order, ["flood", "other", "flood", "flood", "flood", "flood", "flood"]);
    assert_eq!((engine.stats().admission.nanos, engine.stats().admission.refused), (0, 0));
    engine.close();
}

#[test]
fn scans_of_the_same_rows_that_wait_go_together_and_answer_as_alone() {
    [1, 3].into_iter().for_each(check_shared_scans);
}

#[test]
fn short_scans_go_to_the_pool_from_a_wait_until_they_stay_alone() {
    let engine = Engine::open(options(Arc::new(SimDisk::new(5)))).expect("an empty disk");
    engine.create_collection("", sharded(1), None).expect("a right declaration");
    insert(&engine, &range(0..3_000), 0).expect("an insert");
    flush(&engine);
    let clock = Arc::new(TestClock::default());
    // Says whether it ran on this thread, and its predicted time.
    let run = |queries, wait_ms| {
        let journal = Arc::new(Journal::new(clock.clone()));
        clock.advance(Duration::from_millis(wait_ms));
        journal.lap(Phase::Wait);
        let terms = Terms { journal: Some(Arc::clone(&journal)), ..Terms::default() };
        let (sender, receiver) = mpsc::channel();
        let done = move |answer: Result<_>| {
            sender.send(answer.map(|_| std::thread::current().id())).expect("the test waits");
        };
        let collection = engine.collection("", NAME).expect("it is there").on_terms(terms);
        collection.search(search(queries, false), Cancel::never(), Box::new(done));
        let thread = receiver.recv().expect("an outcome").expect("an answer");
        (thread == std::thread::current().id(), journal.read(|notes| notes.predicted_nanos))
    };
    let queries = (1..1_000).find(|queries| run(*queries, 0).1 > 60_000).expect("a longer scan");
    let waits = [0, 20, 0, 0, 0, 0, 0, 0, 0, 0];
    let are_here = waits.map(|wait_ms| run(queries, wait_ms).0);
    assert_eq!(are_here, std::array::from_fn(|at| at == 0 || at == 9));
    engine.close();
}

fn check_shared_scans(shards: u32) {
    let engine = Engine::open(options(Arc::new(SimDisk::new(5)))).expect("an empty disk");
    engine.create_collection("", sharded(shards), None).expect("a right declaration");
    insert(&engine, &range(0..30_000), 0).expect("an insert");
    flush(&engine);
    let (sender, receiver) = mpsc::channel();
    let ask = |name: &'static str, search, cancel| {
        let sender = sender.clone();
        let done = Box::new(move |answer| sender.send((name, answer)).expect("the test waits"));
        engine.collection("", NAME).expect("it is there").search(search, cancel, done);
    };
    let of = |ids: std::ops::Range<i64>| {
        let floats = ids.flat_map(|id| vector(id, 1)).collect();
        Search { queries: VectorInput::Floats(floats), ..search(1, false) }
    };
    let searches = [
        ("first", of(0..20)),
        ("fewer rows", Search { k: 3, ..of(0..20) }),
        ("second", of(20_000..20_024)),
        ("too many", of(100..130)),
        ("left", of(100..110)),
    ];
    let held = Arc::new(Held::default());
    let deadline = SystemClock.now() + Duration::from_secs(600);
    ask("held", search(400, false), Cancel::new(held.clone(), Some(deadline)));
    held.wait_for_a_thread();
    let left = Cancel::never();
    for (name, search) in &searches {
        let cancel = if *name == "left" { left.clone() } else { Cancel::never() };
        ask(name, search.clone(), cancel);
    }
    left.cancel();
    held.let_go();
    drop(sender);
    let answers: Vec<(&str, Result<SearchAnswer>)> = receiver.iter().collect();
    let order: Vec<_> = answers.iter().map(|(name, _)| *name).collect();
    assert_eq!(order, ["held", "first", "second", "fewer rows", "too many", "left"]);
    for (name, search) in searches {
        let (_, found) = answers.iter().find(|(of, _)| *of == name).expect("all are answered");
        if name == "left" {
            let error = found.as_ref().expect_err("nobody waits for it");
            assert_eq!(error.kind(), ErrorKind::Cancelled);
            continue;
        }
        let found = found.as_ref().expect("an answer");
        let alone = engine.search_blocking("", NAME, search, Cancel::never()).expect("an answer");
        assert_eq!(found.report, alone.report, "{name}");
        assert_eq!(found.results.len(), alone.results.len(), "{name}");
        for (found, alone) in found.results.iter().zip(&alone.results) {
            assert_eq!((&found.rows.ids, &found.scores), (&alone.rows.ids, &alone.scores));
        }
    }
    engine.close();
}

#[test]
fn scans_of_a_tenant_go_together_while_it_has_the_same_rows() {
    let engine = Engine::open(options(Arc::new(SimDisk::new(5)))).expect("an empty disk");
    let mut declared = spec(Metric::L2);
    declared.schema = declared.schema.with_shard_key("number").expect("a fit column");
    engine.create_collection("", declared, None).expect("a right declaration");
    let mut all = rows(&range(0..16_000), 0);
    all.scalars[1].1 =
        Arc::new(arrow_array::Int64Array::from_iter_values((0..16_000).map(|id| id % 2)));
    engine.write_blocking("", NAME, Write::Insert(all), None).expect("an insert");
    flush(&engine);
    let filter =
        |text: &str| RowFilter::new(vicinal_filter::Expression::parse(text).expect("a filter"));
    let (sender, receiver) = mpsc::channel();
    let ask = |name: &'static str, tenant: &str, cancel| {
        let sender = sender.clone();
        let done = Box::new(move |answer: Result<SearchAnswer>| {
            sender
                .send((name, hit_ids(&answer.expect("an answer"), 0)[0]))
                .expect("the test waits");
        });
        let queries = VectorInput::Floats(vector(4, 0).repeat(20));
        let search = Search { queries, filter: Some(filter(tenant)), ..search(1, false) };
        engine.collection("", NAME).expect("it is there").search(search, cancel, done);
    };
    let held = Arc::new(Held::default());
    let deadline = SystemClock.now() + Duration::from_secs(600);
    ask("held", "number = 0", Cancel::new(held.clone(), Some(deadline)));
    held.wait_for_a_thread();
    ask("first", "number = 0", Cancel::never());
    ask("other tenant", "number = 1", Cancel::never());
    ask("second", "number = 0", Cancel::never());
    let delete = Write::DeleteWhere(filter("number = 0 and id = 4"));
    engine.write_blocking("", NAME, delete, None).expect("a delete");
    ask("later", "number = 0", Cancel::never());
    held.let_go();
    drop(sender);
    let (order, nearest): (Vec<_>, Vec<_>) = receiver.iter().unzip();
    assert_eq!(order, ["held", "first", "second", "other tenant", "later"]);
    assert_eq!(nearest[..3], [4, 4, 4]);
    assert!(nearest[3] % 2 == 1 && nearest[4] % 2 == 0 && nearest[4] != 4, "{nearest:?}");
    engine.close();
}

#[test]
fn searches_that_wait_beyond_their_deadline_make_room_for_others() {
    let engine = two_databases(Duration::from_millis(180));
    let (sender, receiver) = mpsc::channel();
    let ask = |name: &'static str, cancel| {
        let sender = sender.clone();
        let done = Box::new(move |answer: Result<SearchAnswer>| {
            sender.send((name, answer.err().map(|error| error.kind()))).expect("the test waits");
        });
        engine.collection("flood", NAME).expect("it is there").search(
            search(400, true),
            cancel,
            done,
        );
    };
    let (held, clock) = (Arc::new(Held::default()), Arc::new(TestClock::default()));
    let end = SystemClock.now() + Duration::from_secs(600);
    ask("held", Cancel::new(held.clone(), Some(end)));
    held.wait_for_a_thread();
    let late = Cancel::new(clock.clone(), Some(clock.now() + Duration::from_secs(1)));
    ask("late", late);
    ask("refused", Cancel::never());
    assert_eq!(receiver.recv(), Ok(("refused", Some(ErrorKind::Exhausted))));
    clock.advance(Duration::from_secs(1));
    ask("other", Cancel::never());
    assert_eq!(receiver.recv(), Ok(("late", Some(ErrorKind::Deadline))));
    held.let_go();
    assert_eq!([receiver.recv(), receiver.recv()], [Ok(("held", None)), Ok(("other", None))]);
    engine.close();
}

#[test]
fn a_flood_is_refused_and_leaves_room_for_others() {
    // Each should take about forty milliseconds on a typical machine.
    let engine = two_databases(Duration::from_millis(180));
    let outcomes = behind_a_held_search(&engine, &["flood", "flood", "flood", "other"]);
    let of = |name| outcomes.iter().filter(move |(of, _)| of == name).map(|(_, error)| error);
    assert_eq!(of("other").flatten().count(), 0, "{outcomes:?}");
    assert_eq!(of("flood").filter(|error| error.is_none()).count(), 2, "{outcomes:?}");
    for error in of("flood").flatten() {
        assert_eq!(error.kind(), ErrorKind::Exhausted);
        assert!(error.retry_hint().is_some_and(|wait| wait < Duration::from_secs(1)));
        for part in ["predicted to take", "`flood`", "search.max_waiting_us"] {
            assert!(error.to_string().contains(part), "{error} says {part}");
        }
    }
    assert_eq!(engine.stats().admission.refused, 2);
    engine.close();
}

#[test]
fn other_reads_are_refused_as_searches_are_and_run_beside_them() {
    let engine = two_databases(Duration::from_millis(20));
    // Of four thousand rows each: some twelve milliseconds.
    let patterns: Vec<_> = (0..60).map(|at| format!("word matches 'x+{at}'")).collect();
    let expression = vicinal_filter::Expression::parse(&patterns.join(" or ")).expect("a filter");
    let filter = Some(RowFilter::new(expression));
    let (sender, receiver) = mpsc::channel();
    let count = Count { filter: filter.clone(), partial_ok: false };
    let ask = |name: &'static str, cancel| {
        let sender = sender.clone();
        let done = Box::new(move |answer: Result<u64>| {
            sender.send((name, answer.err())).expect("the test waits");
        });
        engine.collection(name, NAME).expect("it is there").count(&count, cancel, done);
    };
    let held = Arc::new(Held::default());
    let deadline = SystemClock.now() + Duration::from_secs(600);
    ask("flood", Cancel::new(held.clone(), Some(deadline)));
    held.wait_for_a_thread();
    let scroll = Scroll { limit: 10, filter: filter.clone(), ..Scroll::default() };
    let (group_by, figures, order) = (Vec::new(), Vec::new(), GroupOrder::Count);
    let aggregate = Aggregate { filter, group_by, figures, order, limit: 1, partial_ok: false };
    let refused = [
        engine.count_rows("flood", NAME, &count, &Cancel::never()).err(),
        engine.scroll_where("flood", NAME, &scroll, &Cancel::never()).err(),
        engine.aggregate("flood", NAME, &aggregate, &Cancel::never()).err(),
    ];
    for error in refused {
        let error = error.expect("all that may run or wait does");
        assert_eq!(error.kind(), ErrorKind::Exhausted);
        assert!(error.retry_hint().is_some(), "{error}");
        assert!(error.to_string().contains("predicted to take"), "{error}");
    }
    let searched = engine.search_blocking("flood", NAME, search(400, false), Cancel::never());
    searched.expect("searches have threads of their own");
    let all = engine.count_rows("flood", NAME, &Count::default(), &Cancel::never());
    assert_eq!(all.expect("it is known"), 4_000);
    held.let_go();
    drop(sender);
    assert_eq!(
        receiver.iter().map(|(name, error)| (name, error.is_none())).collect::<Vec<_>>(),
        [("flood", true)]
    );
    engine.close();
}
