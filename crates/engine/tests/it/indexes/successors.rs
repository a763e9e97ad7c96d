//! Rows that are written anew with their vectors keep their place in the index, and searches see their new values.

mod histories;
mod shop;

use crate::blocking::{until, wait_for};
use crate::cluster::rig::Cluster;
use crate::crash::past::erasure;
use crate::fixture::{NAME, after_crash, filter, flush, options, range};
use crate::history::files_with;
use crate::searches::explain::explain;
use shop::{Among, READERS, Shop, Tally, answer, stamp_text};
use std::sync::Arc;
use vicinal_engine::{
    CollectionHandle, Compaction, Engine, EngineOptions, Explain, Search, Terms, Way, Write,
};
use vicinal_storage::{SimDisk, SimObjects};
use vicinal_types::{Cancel, CollectionSpec, Effort, IndexKind, IndexSpec, Tier, VectorInput};

/// Dimensions at which a graph is compact, and takes fresh rows.
const WIDE: usize = 384;
const ROWS: i64 = 5_000;

fn graph() -> IndexSpec {
    IndexSpec { kind: IndexKind::Hnsw, flat_below_rows: 1_024, ..IndexSpec::default() }
}

fn opened(disk: &SimDisk, compaction: Compaction) -> Engine {
    let mut options = EngineOptions { compaction, ..options(Arc::new(disk.clone())) };
    options.tiering.objects = Some(Arc::new(SimObjects::new(1)));
    Engine::open(options).expect("it opens")
}

fn handle(engine: &Engine) -> CollectionHandle {
    engine.collection("", NAME).expect("it is there")
}

fn write(engine: &Engine, write: Write) {
    handle(engine).write_blocking(write, None).expect("a write");
}

fn compact(engine: &Engine) {
    handle(engine).compact(&Cancel::never()).expect("a merge");
}

/// One indexed segment of [`ROWS`] rows, or one for each large tenant.
fn loaded(disk: &SimDisk, shop: &mut Shop, spec: CollectionSpec, compaction: Compaction) -> Engine {
    let engine = opened(disk, compaction);
    engine.create_collection("", spec, None).expect("a declaration");
    write(&engine, shop.with_new_vectors(&range(0..ROWS)));
    compact(&engine);
    engine
}

fn with_graph(disk: &SimDisk, dim: usize, compaction: Compaction) -> (Engine, Shop) {
    let mut shop = Shop::new(dim);
    let spec = shop.spec(graph());
    (loaded(disk, &mut shop, spec, compaction), shop)
}

/// Each fifth row from one on.
fn fifth(first: i64) -> Vec<i64> {
    (first % 5..ROWS).step_by(5).collect()
}

/// The rows that 40 searches with one effort compare, by their codes or exactly.
fn work(engine: &Engine, shop: &Shop, among: Among) -> u64 {
    let of_search = |number| {
        let asked = Search { effort: Effort::Candidates(32), ..shop.question(number, among) };
        let analysed =
            explain(engine, asked, true).segments.into_iter().filter_map(|of| of.analysis);
        analysed.map(|of| of.work.estimates + of.work.distances).sum::<u64>()
    };
    (0..40).map(of_search).sum()
}

#[track_caller]
fn assert_same_work(engine: &Engine, shop: &Shop, among: Among, at_rest: u64) {
    let now = work(engine, shop, among);
    assert!(now.abs_diff(at_rest) * 50 <= at_rest, "{now} rows, and {at_rest} at rest");
}

fn check(engine: &Engine, shop: &Shop) {
    let mut tally = Tally::default();
    for number in 0..20 {
        shop.check(&handle(engine), number, Among::default(), &mut tally);
        shop.check(&handle(engine), number, Among::readers_below(1 + number % 9), &mut tally);
    }
    // 0.95 are promised, and four standard errors of 40 searches are 0.06.
    assert!(tally.recall() > 0.89, "{tally:?}");
}

#[test]
fn searches_do_the_work_of_a_collection_at_rest_also_after_a_crash() {
    let disk = SimDisk::new(1);
    let (mut engine, mut shop) = with_graph(&disk, WIDE, Compaction::OnRequest);
    let at_rest = work(&engine, &shop, Among::default());
    for ids in [fifth(0), range(0..ROWS)] {
        write(&engine, shop.with_reader(&ids, 3));
        assert_same_work(&engine, &shop, Among::default(), at_rest);
        engine = after_crash(&disk, engine);
        assert_same_work(&engine, &shop, Among::default(), at_rest);
        flush(&engine);
        assert_same_work(&engine, &shop, Among::default(), at_rest);
        engine = after_crash(&disk, engine);
        assert_same_work(&engine, &shop, Among::default(), at_rest);
        check(&engine, &shop);
        flush(&engine);
        assert_eq!(engine.stats().index_inserts, 0);
    }
    compact(&engine);
    assert_eq!(engine.stats().index_inserts, 0);
    assert_same_work(&engine, &shop, Among::default(), at_rest);
    check(&engine, &shop);
    engine.close();
}

#[test]
fn a_clone_finds_the_proxies_of_its_rows() {
    let (engine, mut shop) = with_graph(&SimDisk::new(1), 16, Compaction::OnRequest);
    let (at_rest, inserts) = (work(&engine, &shop, Among::default()), engine.stats().index_inserts);
    write(&engine, shop.with_reader(&range(0..ROWS / 2), 3));
    handle(&engine).clone_as("copy", None, &Cancel::never()).expect("a clone");
    engine.drop_collection("", NAME, None).expect("a drop");
    let copy = engine.collection("", "copy").expect("it is there");
    copy.clone_as(NAME, None, &Cancel::never()).expect("a clone");
    flush(&engine);
    assert_same_work(&engine, &shop, Among::default(), at_rest);
    assert_eq!(engine.stats().index_inserts, inserts);
    check(&engine, &shop);
    engine.close();
}

#[test]
fn a_hundred_thousand_updates_and_upserts_insert_nothing_on_any_replica() {
    let cluster = Cluster::with(3, |options| options.compaction = Compaction::Automatic);
    let mut shop = Shop::new(16);
    let first = cluster.node(1);
    first.create_collection("", shop.spec(graph()), None).expect("a declaration");
    cluster.wait_whole();
    write(&first, shop.with_new_vectors(&range(0..ROWS)));
    let settle = || {
        compact(&first);
        let is_settled = |node| {
            let described = handle(&cluster.node(node)).describe().expect("it is there");
            let rows = described.segments.iter().map(|of| of.rows).filter(|rows| *rows > 0);
            described.fully_indexed && rows.eq([ROWS.cast_unsigned()])
        };
        until("all replicas have one indexed segment", || (1..=3).all(is_settled));
        [1, 2, 3].map(|node| cluster.node(node).stats().index_inserts)
    };
    let before = settle();
    for round in 0..100 {
        let ids = fifth(round);
        write(
            &first,
            match round % 2 {
                0 => shop.with_reader(&ids, round % READERS),
                _ => shop.with_same_vectors(&ids, round % READERS),
            },
        );
        if round % 3 == 0 {
            handle(&first).flush(false, &Cancel::never()).expect("a flush");
        }
    }
    assert_eq!(settle(), before);
    (1..=3).for_each(|node| check(&cluster.node(node), &shop));
}

#[test]
fn merges_beside_updates_and_other_writes_link_only_new_vectors() {
    let (engine, mut shop) = with_graph(&SimDisk::new(1), WIDE, Compaction::OnRequest);
    let before = engine.stats().index_inserts;
    let at_rest = work(&engine, &shop, Among::default());
    for round in 0..15 {
        write(&engine, shop.with_reader(&fifth(round), round % READERS));
        write(&engine, shop.with_new_vectors(&range(round * 10..round * 10 + 10)));
        std::thread::scope(|scope| {
            let merge = scope.spawn(|| compact(&engine));
            for id in (1_000..ROWS).step_by(7).take_while(|_| !merge.is_finished()) {
                write(&engine, shop.with_reader(&[id], id % READERS));
                std::thread::park_timeout(std::time::Duration::from_millis(2));
            }
        });
    }
    // A new vector is linked in memory, and then by the merge.
    let inserts = engine.stats().index_inserts - before;
    assert!((150..=300).contains(&inserts), "{inserts}");
    compact(&engine);
    let now = work(&engine, &shop, Among::default());
    assert!(now * 100 <= at_rest * 105, "{now} rows, and {at_rest} at first");
    check(&engine, &shop);
    engine.close();
}

/// A rule that many searches have used has a partial index, and a mask that the graph remembers.
#[test]
fn readers_that_swap_under_a_frequent_rule_see_only_their_rows() {
    let (engine, mut shop) = with_graph(&SimDisk::new(1), 16, Compaction::OnRequest);
    let among = Among::readers_below(4);
    let rule = Some(Arc::new(filter(&among.text().expect("a filter"))));
    let ruled = handle(&engine).on_terms(Terms { rule, ..Terms::default() });
    let way = |asked: Search| {
        let told = wait_for(|done| ruled.explain(asked, Explain::Plan, Cancel::never(), done));
        let sealed = told.expect("a plan").segments.remove(0);
        sealed.ways[sealed.chosen].way
    };
    let asked = shop.question(0, Among::default());
    let VectorInput::Floats(query) = &asked.queries else { panic!("floats") };
    let many = Search { queries: VectorInput::Floats(query.repeat(500)), ..asked.clone() };
    until("the rule has an index", || {
        answer(&ruled, many.clone());
        way(asked.clone()) == Way::PartialIndex
    });
    let mut tally = Tally::default();
    for swap in 0..2_000 {
        // The rows that change sides are the nearest ones, and as many pass as before.
        let asked = shop.question(swap, Among::default());
        let nearest = Search { k: 40, effort: Effort::Exact, ..asked.clone() };
        let nearest = crate::fixture::ids(&answer(&handle(&engine), nearest)[0].rows);
        let side = |passes| {
            let ids = nearest.iter().filter(|id| (shop.rows[id].reader < 4) == passes);
            Vec::from_iter(ids.copied())
        };
        let (inside, outside) = (side(true), side(false));
        let count = inside.len().min(outside.len()).min(5);
        if count > 0 {
            write(&engine, shop.with_reader(&inside[..count], 9));
            write(&engine, shop.with_reader(&outside[..count], 0));
        }
        if swap == 20 {
            assert_eq!(way(asked.clone()), Way::PartialIndex, "it serves on");
        }
        shop.check_search(&ruled, asked, swap, among, &mut tally);
    }
    assert!(tally.recall() > 0.94, "{tally:?}");
    engine.close();
}

/// So many rows pass that the filter gets a mask of the graph's vertices, and no partial index.
#[test]
fn rows_that_come_to_pass_a_frequent_filter_are_found() {
    const EFFORT: Effort = Effort::Candidates(12);
    let (engine, mut shop) = with_graph(&SimDisk::new(1), WIDE, Compaction::OnRequest);
    let among = Among::readers_below(READERS - 2);
    let found = |shop: &Shop, number, among, effort| {
        let asked = Search { effort, ..shop.question(number, among) };
        crate::fixture::ids(&answer(&handle(&engine), asked)[0].rows)
    };
    (0..200).for_each(|number| _ = found(&shop, number, among, Effort::MinRecall(0.95)));
    let mut newcomers = Vec::new();
    for number in 0..50 {
        let mut nearest = found(&shop, number, Among::default(), Effort::Exact);
        nearest.retain(|id| shop.rows[id].reader >= READERS - 2);
        newcomers.extend(nearest.into_iter().map(|id| (number, id)));
    }
    let ids = std::collections::BTreeSet::from_iter(newcomers.iter().map(|(_, id)| *id));
    write(&engine, shop.with_reader(&Vec::from_iter(ids), 0));
    let plan = explain(&engine, Search { effort: EFFORT, ..shop.question(0, among) }, false);
    assert_eq!(plan.segments[0].ways[plan.segments[0].chosen].way, Way::Index);
    let is_found = |(number, id): &&_| found(&shop, *number, among, EFFORT).contains(id);
    let count = newcomers.iter().filter(is_found).count();
    assert!(count > 50 && count * 10 >= newcomers.len() * 9, "{count} of {}", newcomers.len());
    engine.close();
}

#[test]
fn searches_between_two_writes_share_the_rows_of_their_own_filter_and_rule() {
    let (engine, mut shop) = with_graph(&SimDisk::new(1), 16, Compaction::OnRequest);
    let look_ups = || engine.stats().filter_cache.hits + engine.stats().filter_cache.misses;
    let check_all = |shop: &Shop, number| {
        let asked =
            Search { effort: Effort::Exact, ..shop.question(number, Among::readers_below(6)) };
        for below in [2, 9, 4] {
            let rule = Some(Arc::new(filter(&format!("reader < {below}"))));
            let ruled = handle(&engine).on_terms(Terms { rule, ..Terms::default() });
            let mut tally = Tally::default();
            let among = Among::readers_below(below.min(6));
            shop.check_search(&ruled, asked.clone(), number, among, &mut tally);
            assert!(tally.recall() == 1.0, "{tally:?}");
        }
    };
    for round in 0..5 {
        write(&engine, shop.with_reader(&fifth(round), 3 * round % 7));
        // A worker may still publish a view, with joined chunks.
        until("searches evaluate no filter", || {
            let before = look_ups();
            (0..5).for_each(|number| check_all(&shop, number));
            look_ups() == before
        });
    }
    engine.close();
}

#[test]
fn a_row_that_is_updated_again_and_again_has_one_proxy_until_it_is_deleted() {
    let (engine, mut shop) = with_graph(&SimDisk::new(1), 16, Compaction::OnRequest);
    let (at_rest, inserts) = (work(&engine, &shop, Among::default()), engine.stats().index_inserts);
    let hot = fifth(0);
    for round in 0..30 {
        write(&engine, shop.with_reader(&hot, round % READERS));
        if round % 4 == 3 {
            flush(&engine);
        }
    }
    assert_same_work(&engine, &shop, Among::default(), at_rest);
    assert_eq!(engine.stats().index_inserts, inserts);
    write(&engine, shop.without(&hot));
    check(&engine, &shop);
    write(&engine, shop.with_new_vectors(&hot));
    check(&engine, &shop);
    engine.close();
}

#[test]
fn an_update_of_all_rows_ends_in_one_segment_with_the_same_index() {
    for kind in [IndexKind::Hnsw, IndexKind::IvfFlat, IndexKind::IvfRabitq] {
        let mut shop = Shop::new(64);
        let spec = shop.spec(IndexSpec { kind, ..graph() });
        let engine = loaded(&SimDisk::new(1), &mut shop, spec, Compaction::Automatic);
        let (at_rest, inserts) =
            (work(&engine, &shop, Among::default()), engine.stats().index_inserts);
        for first in 0..5 {
            write(&engine, shop.with_reader(&fifth(first), first));
        }
        flush(&engine);
        until("one segment is left", || {
            let segments = handle(&engine).describe().expect("it is there").segments;
            segments.iter().map(|of| of.rows).filter(|rows| *rows > 0).eq([ROWS.cast_unsigned()])
        });
        assert_eq!(engine.stats().index_inserts, inserts, "{kind:?}");
        assert_same_work(&engine, &shop, Among::default(), at_rest);
        check(&engine, &shop);
        engine.close();
    }
}

#[test]
fn a_large_tenant_keeps_its_index_when_all_its_rows_are_updated() {
    let mut shop = Shop::new(16);
    let mut spec = shop.spec(graph());
    spec.schema = spec.schema.with_shard_key("tenant").expect("a fit column");
    spec.segments.max_rows = 2_400;
    let engine = loaded(&SimDisk::new(1), &mut shop, spec, Compaction::OnRequest);
    let [large, small] = [0, 3].map(|tenant| Among { tenant: Some(tenant), readers_below: None });
    let at_rest = [large, small].map(|among| work(&engine, &shop, among));
    let inserts = engine.stats().index_inserts;
    write(&engine, shop.with_reader(&range(0..ROWS), 2));
    let stages: [&dyn Fn(); 3] = [&|| (), &|| _ = flush(&engine), &|| compact(&engine)];
    for stage in stages {
        stage();
        for (among, at_rest) in [large, small].into_iter().zip(at_rest) {
            assert_same_work(&engine, &shop, among, at_rest);
            shop.check(&handle(&engine), 0, among, &mut Tally::default());
        }
        check(&engine, &shop);
    }
    assert_eq!(engine.stats().index_inserts, inserts);
    engine.close();
}

#[test]
fn an_erasure_leaves_no_value_of_a_proxy_and_keeps_the_index() {
    let disk = SimDisk::new(1);
    let mut shop = Shop::new(16);
    let engine = opened(&disk, Compaction::OnRequest);
    engine.create_collection("", shop.spec(graph()), None).expect("a declaration");
    write(&engine, shop.with_new_vectors(&range(0..10)));
    write(&engine, shop.with_new_vectors(&range(10..ROWS)));
    compact(&engine);
    let inserts = engine.stats().index_inserts;
    write(&engine, shop.with_reader(&range(0..10), 9));
    flush(&engine);
    assert_ne!(files_with(&disk, stamp_text(1).as_bytes()), [""; 0]);
    engine.erase(&erasure(NAME), &Cancel::never()).expect("an erasure");
    assert_eq!(files_with(&disk, stamp_text(1).as_bytes()), [""; 0]);
    assert_eq!(engine.stats().index_inserts, inserts);
    check(&engine, &shop);
    engine.close();
}

#[test]
fn far_rows_are_updated_without_proxies() {
    let mut shop = Shop::new(16);
    let mut spec = shop.spec(IndexSpec::default());
    spec.tiering.tier = Tier::Far;
    let engine = loaded(&SimDisk::new(1), &mut shop, spec, Compaction::OnRequest);
    write(&engine, shop.with_reader(&fifth(0), 3));
    write(&engine, shop.with_same_vectors(&fifth(1), 4));
    let told = explain(&engine, shop.question(0, Among::default()), false).segments;
    assert!(told.iter().all(|of| of.ways[of.chosen].way != Way::Skip), "{told:?}");
    check(&engine, &shop);
    compact(&engine);
    check(&engine, &shop);
    engine.close();
}
