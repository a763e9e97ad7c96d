//! Tenants that get segments of their own, and the cost of those that share them.

use super::answers::{self, count, exact};
use super::rig::{NAME, PLAIN, engine, insert, listed, names, open};
use crate::blocking::wait_for;
use crate::cluster::rig::{Cluster, until};
use crate::fixture::filter;
use crate::segments::snapshot::{restore, take};
use vicinal_engine::{
    CollectionHandle, Explain, ExplainedSegment, RestoreAs, Search, SegmentState, Write,
};
use vicinal_storage::{SimDisk, SimObjects};
use vicinal_types::{Cancel, CollectionSpec, IndexKind, IndexSpec, Tier};

/// Two large tenants, and 300 small ones.
fn sizes() -> Vec<i64> {
    [2_500, 1_200].into_iter().chain((0..300).map(|at| 1 + at % 9)).collect()
}

fn indexed() -> CollectionSpec {
    let index = IndexSpec { kind: IndexKind::Hnsw, flat_below_rows: 1_024, ..IndexSpec::default() };
    CollectionSpec { indexes: [("v".into(), index)].into(), ..PLAIN.spec(1, 2_000) }
}

fn fill(collection: &CollectionHandle) {
    for names in names(&sizes()).chunks(1_000) {
        insert(collection, names);
    }
    collection.compact(&Cancel::never()).expect("merges");
}

fn seen_by(collection: &CollectionHandle, tenant: i64) -> Vec<ExplainedSegment> {
    let asked = Search::new(exact(1, None).queries, 10);
    let asked = Search { filter: Some(filter(&PLAIN.is(tenant))), ..asked };
    let explained =
        wait_for(|done| collection.explain(asked, Explain::Plan, Cancel::never(), done));
    explained.expect("a plan").segments
}

fn live_rows(collection: &CollectionHandle) -> Vec<u64> {
    let segments = collection.describe().expect("it is there").segments;
    let mut rows = Vec::from_iter(segments.iter().map(|of| of.rows - of.deleted_rows));
    rows.sort_unstable();
    rows
}

#[test]
fn a_large_tenant_gets_its_own_index_and_a_small_one_sees_only_its_rows() {
    let (engine, collection) = engine(indexed());
    fill(&collection);
    assert_eq!(live_rows(&collection), [1_200, 1_491, 2_500]);
    for (tenant, rows, index) in [(0, 2_500, "HNSW"), (1, 1_200, "HNSW"), (10, 9, "FLAT")] {
        let [seen] = &seen_by(&collection, tenant)[..] else {
            panic!("tenant {tenant} has one segment")
        };
        assert!(seen.rows == rows && seen.index.starts_with(index), "{seen:?}");
    }
    assert!(seen_by(&collection, 999).is_empty());
    let expected =
        (0..).zip(sizes()).map(|(tenant, rows)| (PLAIN.key(tenant), rows.cast_unsigned()));
    assert_eq!(listed(&collection, 64), Vec::from_iter(expected));

    let drop = Write::DeleteWhere(collection.filter_of_tenant(&PLAIN.key(0)).expect("a key"));
    assert_eq!(collection.write_blocking(drop, None).expect("a delete").deleted, 2_500);
    collection.compact(&Cancel::never()).expect("merges");
    assert_eq!(live_rows(&collection), [1_200, 1_491]);
    engine.close();
}

#[test]
fn rows_that_have_moved_stay_hidden_in_a_snapshot() {
    // The tenant is less than a fifth of the shared segment, which is therefore not rewritten.
    let (engine, collection) = engine(PLAIN.spec(1, 100));
    insert(&collection, &names(&[[110].as_slice(), &[60; 12]].concat()));
    collection.compact(&Cancel::never()).expect("merges");
    assert_eq!(live_rows(&collection), [110, 720]);
    let (kept, expected) = (take(&engine), answers::all(&collection, Some(&PLAIN.is(0)), None));
    assert_eq!(kept.collection.rows, 830);
    engine.close();

    let engine = open(&SimDisk::new(2), &SimObjects::new(2));
    restore(&engine, &kept, &RestoreAs::default()).expect("a restore");
    let restored = engine.collection("", NAME).expect("it is there");
    assert_eq!(count(&restored, None), 830);
    assert_eq!(answers::all(&restored, Some(&PLAIN.is(0)), None), expected);
    engine.close();
}

#[test]
fn a_far_tenant_reads_only_the_pieces_of_its_rows() {
    let mut spec = PLAIN.spec(1, 1 << 18);
    spec.tiering.tier = Tier::Far;
    let (engine, collection) = engine(spec);
    // More than a mebibyte of vectors, which would get lists without a key.
    let kept = names(&[100; 1_400]);
    kept.chunks(50_000).for_each(|names| insert(&collection, names));
    let expected = answers::all(&collection, Some(&PLAIN.is(700)), None);
    collection.compact(&Cancel::never()).expect("merges");
    let asked = exact(10, Some(filter(&PLAIN.is(700))));
    let report =
        wait_for(|done| collection.search(asked, Cancel::never(), done)).expect("hits").report;
    let far = report.far.expect("its vectors are far");
    assert!(report.distances == 100 && far.store.bytes < 40_000, "{report:?}");
    assert_eq!(answers::all(&collection, Some(&PLAIN.is(700)), None), expected);
    engine.close();
}

#[test]
fn replicas_move_tenants_alike() {
    let cluster = Cluster::of(3);
    cluster.node(1).create_collection("", indexed(), None).expect("a declaration");
    cluster.wait_whole();
    let on = |node| cluster.node(node).collection("", NAME).expect("it is there");
    // The third node meets several moves of the same segments at once.
    cluster.stop(3);
    until("two nodes take writes", || on(1).flush(false, &Cancel::never()).is_ok());
    fill(&on(1));
    cluster.start(3);
    let segments = |node| {
        let all = on(node).describe().ok()?.segments;
        let sealed = all.iter().filter(|of| of.state == SegmentState::Sealed);
        let mut sealed =
            Vec::from_iter(sealed.map(|of| (of.segment, of.rows, of.deleted_rows, of.digest)));
        sealed.sort_unstable();
        Some(sealed)
    };
    until("all have the same segments", || {
        (1..=3).all(|node| segments(node) == segments(1))
            && live_rows(&on(3)) == [1_200, 1_491, 2_500]
    });
    assert!(segments(3).expect("segments").iter().all(|(.., digest)| digest.is_some()));
}
