//! The merged answers of parts equal the answer of the whole collection.

mod rig;

use crate::convert::{Found, Inquiry};
use crate::route::read::{Ask, Read};
use rig::{IDS, Rig};
use std::collections::HashSet;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::task::{Context, Poll, Waker};
use vicinal_api::v1;
use vicinal_api::v1::search_params::EffortKind;
use vicinal_types::{Column, ColumnId, ErrorKind, IdType, Ids, Result, ScalarType, ShardId};

/// Runs a merge to its end. `ask` answers for all parts.
fn run<Q: Read>(
    rig: &Rig,
    request: Q,
    ask: impl Fn(Q) -> Result<Vec<Q::Answer>> + Sync,
) -> Result<Q::Answer> {
    let ask: &Ask<'_, Q> = &|request| Box::pin(std::future::ready(ask(request)));
    let never = vicinal_types::Cancel::never();
    let mut merged = request.merge(&rig.whole, ask, &never);
    let Poll::Ready(answer) = merged.as_mut().poll(&mut Context::from_waker(Waker::noop())) else {
        panic!("nothing waits")
    };
    answer
}

/// Answers a request from some parts, with the handler of that name.
macro_rules! merged {
    ($rig:expr, $parts:expr, $rpc:ident, $request:expr) => {
        run(&$rig, $request.clone(), |request| {
            $parts.iter().map(|part| rig::$rpc(part, Clone::clone(&request))).collect()
        })
    };
}

/// Asserts that every cut gives the whole collection's answer or error, and returns that.
macro_rules! same {
    ($rig:expr, $rpc:ident, $request:expr) => {
        same!($rig, $rpc, $request, |answer| answer)
    };
    ($rig:expr, $rpc:ident, $request:expr, $comparable:expr) => {{
        let request = $request;
        let whole = rig::$rpc(&$rig.whole, request.clone());
        let whole = whole.map($comparable).map_err(|error| error.to_string());
        for parts in &$rig.cuts {
            let merged = merged!($rig, parts, $rpc, request);
            let merged = merged.map($comparable).map_err(|error| error.to_string());
            assert_eq!(merged, whole, "{} parts, {request:?}", parts.len());
        }
        whole
    }};
}

fn filters() -> [Option<v1::Filter>; 3] {
    let of = |text: &str| v1::Filter {
        form: Some(v1::filter::Form::Text(text.into())),
        ..Default::default()
    };
    [None, Some(of("price > 1 or sold")), Some(of("price > 100"))]
}

fn floats(values: &[f32]) -> Option<v1::Vectors> {
    let values = v1::FloatValues { values: values.to_vec() };
    Some(v1::Vectors { data: Some(v1::vectors::Data::Floats(values)), element: 0 })
}

fn nearest(column: &str, k: u32) -> v1::SearchRequest {
    v1::SearchRequest {
        vector_column: column.into(),
        vector: floats(&[2.0, -1.0]),
        k,
        columns: vec!["**".into()],
        params: Some(v1::SearchParams {
            effort_kind: Some(EffortKind::Exact(true)),
            allow_cached: false,
        }),
        ..Default::default()
    }
}

/// A report without the work, which depends on the parts.
fn outcome(report: Option<v1::SearchReport>) -> Option<(u32, u64, Option<v1::ExpectedRecall>)> {
    report.map(|report| (report.segments, report.passing_rows, report.recall))
}

fn found(Found { batch, .. }: Found) -> (Vec<v1::Hits>, i32, impl std::fmt::Debug + PartialEq) {
    (batch.results, batch.nearer, outcome(batch.report))
}

#[test]
fn searches_keep_their_order_offsets_ranges_and_errors() {
    for id_type in [IdType::Int64, IdType::String] {
        let rig = Rig::new(id_type);
        for (column, filter) in
            ["v", "w"].into_iter().flat_map(|column| filters().map(|filter| (column, filter)))
        {
            let (radius, inner_radius) = if column == "v" { (30.0, 4.0) } else { (-3.0, 9.0) };
            let of = |k, offset| v1::SearchRequest {
                offset,
                filter: filter.clone(),
                ..nearest(column, k)
            };
            let (radius, inner_radius) = (Some(radius), Some(inner_radius));
            for request in [
                of(9, 0),
                of(20, 33),
                of(500, 0),
                v1::SearchRequest { radius, inner_radius, ..of(40, 2) },
            ] {
                same!(rig, search, Inquiry::of_search(request), found).expect("hits");
            }
            for wrong in [of(0, 5), of(10, 16_380), of(10, u32::MAX)] {
                same!(rig, search, Inquiry::of_search(wrong), found).expect_err("a refusal");
            }
        }
    }
}

#[test]
fn groups_get_their_rows_from_parts_where_they_are_not_nearest() {
    let rig = Rig::new(IdType::Int64);
    let shapes = [(3, 0, 4), (2, 3, 30), (5, 1, 0), (50, 0, 2)];
    for (group_by, filter) in ["word", "day", "sold"]
        .into_iter()
        .flat_map(|column| filters().map(|filter| (column, filter)))
    {
        for (k, offset, group_size) in shapes {
            let (group_by, filter) = (group_by.to_owned(), filter.clone());
            let one = v1::SearchRequest { offset, group_by, group_size, filter, ..nearest("w", k) };
            same!(rig, search, Inquiry::of_search(one.clone()), found).expect("hits");
            let vectors = floats(&[0.0, 0.0, 8.0, 8.0, 3.0, -2.0]);
            let batch =
                v1::SearchBatchRequest { vector_column: "v".into(), vectors, ..one.into_batch() };
            same!(rig, search, Inquiry::of_batch(batch.clone()), found).expect("hits");
            let ring =
                v1::SearchBatchRequest { inner_radius: Some(9.0), radius: Some(70.0), ..batch };
            same!(rig, search, Inquiry::of_batch(ring), found).expect("hits");
        }
    }
    for (k, group_size, rounds) in [(3, 1, 1), (50, 4, 1), (3, 4, 2)] {
        let request = v1::SearchRequest { group_by: "word".into(), group_size, ..nearest("v", k) };
        let asked = AtomicUsize::new(0);
        let ask = |inquiry: Inquiry| {
            assert!(!inquiry.has_trees(), "a node of any release can answer it");
            asked.fetch_add(1, Ordering::Relaxed);
            rig.cuts[0].iter().map(|part| rig::search(part, inquiry.clone())).collect()
        };
        run(&rig, Inquiry::of_search(request), ask).expect("hits");
        assert_eq!(asked.into_inner(), rounds, "{k} groups of {group_size}");
    }
}

#[test]
fn a_dense_stage_takes_an_inner_radius_as_a_vector_does() {
    let rig = Rig::new(IdType::Int64);
    for group_by in ["", "word"] {
        let mut ring = v1::SearchRequest {
            inner_radius: Some(9.0),
            group_by: group_by.into(),
            ..nearest("v", 7)
        };
        let expected = rig::search(&rig.whole, Inquiry::of_search(ring.clone())).expect("hits");
        let (column, vector) = (std::mem::take(&mut ring.vector_column), ring.vector.take());
        let kind =
            Some(v1::query::Kind::Nearest(v1::Nearest { column, vector, ..Default::default() }));
        ring.query = Some(v1::Query { kind, ..Default::default() });
        let hits = same!(rig, search, Inquiry::of_search(ring), |found| found.batch.results);
        assert_eq!(hits, Ok(expected.batch.results));
    }
}

#[test]
fn a_search_of_named_groups_finds_only_those() {
    let rig = Rig::new(IdType::Int64);
    let text = |text: &str| v1::Value { kind: Some(v1::value::Kind::StringValue(text.into())) };
    let search = |group_by: &str, keys: &[v1::Value]| {
        let only_groups = Some(v1::GroupKeys { keys: keys.to_vec() });
        let request =
            v1::SearchRequest { group_by: group_by.into(), only_groups, ..nearest("v", 3) };
        let groups = |mut found: Found| found.batch.results.remove(0).groups;
        same!(
            rig,
            search,
            Inquiry::of_search(v1::SearchRequest {
                group_size: 4 * u32::from(!group_by.is_empty()),
                ..request
            }),
            groups
        )
    };
    let groups = search("word", &[text("word"), text("none"), v1::Value::default()]).expect("hits");
    let keys: HashSet<_> = groups.iter().map(|group| format!("{:?}", group.key)).collect();
    assert_eq!(keys, [Some(text("word")), None].map(|key| format!("{key:?}")).into());
    let float = v1::Value { kind: Some(v1::value::Kind::DoubleValue(0.5)) };
    for (group_by, keys, reason) in [
        ("", vec![text("word")], "group_by is not"),
        ("word", vec![text("a"); 4], "names 4 groups"),
        ("word", vec![float], "not comparable"),
        ("sold", vec![text("a")], "sold"),
    ] {
        let error = search(group_by, &keys).expect_err("a refusal");
        assert!(error.contains(reason), "{error}");
    }
}

#[test]
fn pages_of_a_search_go_on_with_any_parts() {
    let rig = Rig::new(IdType::String);
    for (column, filter) in
        ["v", "w"].into_iter().flat_map(|column| filters().map(|filter| (column, filter)))
    {
        let request = v1::SearchRequest { filter, cursor: Some(Vec::new()), ..nearest(column, 37) };
        let (mut of_whole, mut of_parts) =
            (Inquiry::of_search(request.clone()), Inquiry::of_search(request));
        for turn in 0.. {
            let whole = rig::search(&rig.whole, of_whole.clone()).expect("a page");
            let merged = match rig.cuts.get(turn % 4) {
                Some(parts) => merged!(rig, parts, search, of_parts).expect("a page"),
                None => rig::search(&rig.whole, of_parts.clone()).expect("a page"),
            };
            assert_eq!(
                (&merged.batch.results, merged.next.is_empty()),
                (&whole.batch.results, whole.next.is_empty())
            );
            if whole.next.is_empty() {
                break;
            }
            assert!(merged.next.windows(6).any(|name| name == b"scalar"), "every node can go on");
            (of_whole.cursor, of_parts.cursor) = (Some(whole.next), Some(merged.next));
        }
    }
}

#[test]
fn scrolls_have_the_same_pages_and_cursors() {
    let by = |column: &str, direction| Some(v1::OrderBy { column: column.into(), direction });
    for id_type in [IdType::Int64, IdType::String] {
        let rig = Rig::new(id_type);
        let orders = [None, by("word", 2), by("price", 1), by("sold", 2), by("id", 2)];
        for (order_by, filter) in
            orders.into_iter().zip(filters().into_iter().cycle()).chain([(by("price", 1), None)])
        {
            for (limit, page_bytes, columns) in [(45, 0, vec![]), (0, 6_000, vec!["**".to_owned()])]
            {
                let (order_by, filter) = (order_by.clone(), filter.clone());
                let mut request = v1::ScrollRequest {
                    limit,
                    page_bytes,
                    columns,
                    order_by,
                    filter,
                    ..Default::default()
                };
                loop {
                    request.cursor = same!(rig, scroll, request.clone()).expect("a page").next;
                    if request.cursor.is_empty() {
                        break;
                    }
                }
            }
        }
        let wrong = v1::ScrollRequest { cursor: vec![9], ..Default::default() };
        same!(rig, scroll, wrong).expect_err("no cursor");
    }
}

#[test]
fn aggregates_are_exact_and_limited_at_the_end() {
    let rig = Rig::new(IdType::Int64);
    let figure = |function, column: &str| v1::Figure { function, column: column.into() };
    let numbers =
        (1..=5).flat_map(|function| ["huge", "price"].map(|column| figure(function, column)));
    let figures: Vec<_> = numbers.chain((1..=3).map(|function| figure(function, "word"))).collect();
    let by = |column: &str, time_unit| v1::GroupColumn { column: column.into(), time_unit };
    let week = v1::TimeUnit::Week.into();
    for group_by in
        [vec![], vec![by("word", 0)], vec![by("tags", 0), by("sold", 0), by("day", week)]]
    {
        for (filter, (order, limit)) in
            filters().into_iter().flat_map(|filter| [(filter.clone(), (1, 5)), (filter, (2, 0))])
        {
            let (group_by, figures) = (group_by.clone(), figures.clone());
            let request = v1::AggregateRequest {
                filter,
                group_by,
                figures,
                order,
                limit,
                ..Default::default()
            };
            same!(rig, aggregate, request).expect("groups");
        }
    }
}

#[test]
fn gets_and_counts_add_up() {
    for id_type in [IdType::Int64, IdType::String] {
        let rig = Rig::new(id_type);
        for numbers in [(0..IDS).rev().chain([5, 5, 9]).collect(), vec![3], vec![IDS]] {
            let kind = match rig::ids(id_type, numbers.into_iter()) {
                Ids::Int(values) => v1::ids::Kind::Ints(v1::IntIds { values }),
                Ids::Str(values) => v1::ids::Kind::Strings(v1::StringIds { values }),
            };
            let (ids, columns) = (Some(v1::Ids { kind: Some(kind) }), vec!["**".into()]);
            same!(rig, get, v1::GetRequest { ids, columns, ..Default::default() }).expect("rows");
        }
        for filter in filters() {
            same!(rig, count, v1::CountRequest { filter, ..Default::default() }).expect("a count");
        }
    }
}

#[test]
fn flushes_descriptions_plans_and_exports_cover_each_shard_once() {
    let rig = Rig::new(IdType::Int64);
    let flush = v1::FlushRequest { wait_indexed: true, ..Default::default() };
    let sealed = rig::flush(&rig.cuts[0][0], flush.clone()).expect("sealed").sealed_segments;
    let shards = rig.whole.describe().expect("open").shards.into_iter();
    let flushed: Vec<_> =
        shards.filter(|shard| shard.fully_indexed).map(|shard| shard.segments).collect();
    assert_eq!(flushed, [sealed], "a part seals and counts only its own shard");
    rig.whole.compact(&vicinal_types::Cancel::never()).expect("settled");
    same!(rig, flush, flush).expect("sealed");
    let shape = |whole: v1::DescribeCollectionResponse| {
        let shards: Vec<_> = whole.shards.iter().map(|shard| (shard.shard, shard.rows)).collect();
        let segments: Vec<_> =
            whole.segments.iter().map(|segment| (segment.shard, segment.segment)).collect();
        (whole.spec, whole.rows, whole.fully_indexed, whole.queries, shards, segments)
    };
    same!(rig, describe, v1::DescribeCollectionRequest::default(), shape).expect("described");
    let search = Some(v1::SearchRequest { offset: 4, ..nearest("v", 6) });
    let plan = |found: Found| {
        let of = found.into_plan();
        let segments: Vec<_> = of
            .segments
            .iter()
            .map(|segment| (segment.shard, segment.segment, segment.rows))
            .collect();
        (of.k, of.recall, of.analysis.map(|analysis| analysis.hits), segments)
    };
    let request = v1::ExplainRequest { search, analyze: true, ..Default::default() };
    same!(rig, search, Inquiry::of_explain(request).expect("a search"), plan).expect("a plan");
    let heads = || rig.cuts[1].iter().map(rig::export_head).collect::<Vec<_>>();
    assert_eq!(super::export_head(heads()).expect("a head"), rig::export_head(&rig.whole));
}

#[test]
fn parts_with_different_columns_give_those_that_all_have() {
    let rig = Rig::new(IdType::Int64);
    let request =
        Inquiry::of_search(v1::SearchRequest { columns: vec!["*".into()], ..nearest("v", 20) });
    let before = rig::search(&rig.whole, request.clone()).expect("hits");
    let (early, late) = (&rig.cuts[1][0], &rig.cuts[1][1]);
    let (first, head) =
        (rig::search(early, request.clone()).expect("hits"), rig::export_head(early));
    let added = Column::scalar(ColumnId(0), "added", ScalarType::Int64, true);
    rig.engine.add_column("", "c", added, None).expect("a new column");
    let shards: Vec<_> =
        late.describe().expect("open").shards.iter().map(|shard| shard.shard).collect();
    let late = rig.engine.collection("", "c").expect("there").part(&shards);
    let ask = |request| rig::search(&late, request).map(|second| vec![second, first.clone()]);
    assert_eq!(run(&rig, request, ask).expect("hits").batch.results, before.batch.results);
    let error = super::export_head(vec![head, rig::export_head(&late)]).expect_err("two schemas");
    assert_eq!(error.kind(), ErrorKind::Unavailable);
}

#[test]
fn every_part_has_its_own_view_number_and_unknown_shards_are_refused() {
    let rig = Rig::new(IdType::Int64);
    let handles = rig.cuts.iter().flatten().chain([&rig.whole]);
    let numbers: HashSet<_> = handles.map(|handle| handle.view_number().expect("open")).collect();
    assert_eq!(numbers.len(), 9);
    let error = rig::count(&rig.whole.clone().part(&[ShardId::default()]), Default::default());
    assert_eq!(error.expect_err("no such shard").kind(), ErrorKind::Unavailable);
}

#[test]
fn the_parts_of_a_plain_search_are_charged_90() {
    let rig = Rig::new(IdType::Int64);
    let search = |group_by: &str, padding: usize| {
        let request = v1::SearchRequest { group_by: group_by.into(), ..nearest("v", 3) };
        run(&rig, Inquiry::of_search(request), |inquiry| {
            let mut found = rig::search(&rig.cuts[2][0], inquiry)?;
            found.batch.missing_rows.push("a".repeat(padding));
            Ok(vec![found])
        })
    };
    search("", 1 << 20).expect("there is room");
    // Other searches hold all that searches may have.
    let others = [(); 3].map(|()| rig.whole.search_memory(vicinal_types::Cancel::never()));
    for memory in &others {
        while memory.take(32 << 20).is_ok() {}
    }
    for group_by in ["", "word"] {
        search(group_by, 1).expect("a small one is never refused");
        let error = search(group_by, 1 << 20).expect_err("no room");
        assert_eq!(error.reason(), vicinal_types::Reason::MemoryFull);
    }
}
