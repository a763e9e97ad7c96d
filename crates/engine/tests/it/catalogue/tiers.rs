//! Declarations of tiers and far columns: what they need, and what a far column cannot do.

use super::documents::document;
use crate::blocking::Blocking as _;
use crate::fixture::{NAME, contents, engine, flush, insert, open, options, range, rows, sharded};
use serde_json::json;
use std::sync::Arc;
use vicinal_engine::{
    Aggregate, Applied, ApplyMode, Direction, Engine, Figure, Function, GroupColumn, GroupHits,
    GroupOrder, Missing, OrderBy, RowFilter, Scroll, Search, Selection, Terms, Update,
    UpsertCondition, Write,
};
use vicinal_filter::Expression;
use vicinal_storage::{SimDisk, SimObjects};
use vicinal_types::ErrorKind::{Denied, Exhausted, Invalid, Unavailable};
use vicinal_types::{
    Cancel, CollectionSpec, Column, ColumnId, ColumnIndex, ErrorKind, Result, ScalarType, Schema,
    Tier, Tiering, VectorInput,
};

const DRY_RUN: ApplyMode = ApplyMode { dry_run: true, drop_columns: false };

/// The fixture's collection in a tier.
pub(crate) fn tiered(tier: Tier, far_above_bytes: u64) -> CollectionSpec {
    CollectionSpec { tiering: Tiering { tier, far_above_bytes }, ..sharded(1) }
}

/// The fixture's collection, near, with `word` as a far column.
fn with_far_word() -> CollectionSpec {
    let spec = sharded(1);
    let marked = |column: &Column| Column { is_far: column.name == "word", ..column.clone() };
    let columns = spec.schema.columns().iter().map(marked).collect();
    CollectionSpec { schema: Schema::new(spec.schema.id_type(), columns).expect("right"), ..spec }
}

fn far_text() -> Column {
    Column { is_far: true, ..Column::scalar(ColumnId(0), "text", ScalarType::String, true) }
}

fn open_over(disk: &SimDisk, store: &SimObjects) -> Engine {
    let mut options = options(Arc::new(disk.clone()));
    options.tiering.objects = Some(Arc::new(store.clone()));
    Engine::open(options).expect("a start")
}

pub(crate) fn apply(engine: &Engine, spec: CollectionSpec) -> Result<Applied> {
    engine.apply_collection("", spec, ApplyMode::default(), None)
}

fn declared(engine: &Engine) -> CollectionSpec {
    engine.collection("", NAME).expect("it is there").spec.clone()
}

fn needs_far(disk: &SimDisk) -> bool {
    document(disk, 0)["needs"] == json!([{ "feature": "far segments", "since": "0.15.0" }])
}

#[track_caller]
pub(crate) fn refused<T>(outcome: Result<T>, kind: ErrorKind, words: &str) {
    let error = outcome.map(drop).expect_err(words);
    assert!(
        error.kind() == kind && error.to_string().contains(words),
        "{:?}: {error}",
        error.kind()
    );
}

#[test]
fn a_tier_changes_both_ways_and_outlasts_a_restart() {
    let (disk, store) = (SimDisk::new(1), SimObjects::new(1));
    apply(&open_over(&disk, &store), sharded(1)).expect("a near collection");
    let steps: [(_, &[&str]); 4] = [
        (tiered(Tier::Far, 0), &["tier: near to far"]),
        (tiered(Tier::Far, 0), &[]),
        (tiered(Tier::Far, 9), &["far_above_bytes: 0 to 9"]),
        (tiered(Tier::Near, 0), &["tier: far to near", "far_above_bytes: 9 to 0"]),
    ];
    for (spec, expected) in steps {
        let changes = apply(&open_over(&disk, &store), spec.clone()).expect("a change").changes;
        let changes = changes.iter().map(|it| format!("{}: {} to {}", it.field, it.from, it.to));
        assert_eq!(changes.collect::<Vec<_>>(), expected);
        let collection = open_over(&disk, &store).collection("", NAME).expect("it is there");
        assert_eq!((&collection.spec, collection.schema_version), (&spec, 1));
        assert!(needs_far(&disk), "also at the end, since segments may still be far");
    }
}

#[test]
fn a_directory_that_has_nothing_far_stays_readable_for_older_releases() {
    let (disk, store) = (SimDisk::new(1), SimObjects::new(1));
    let engine = open_over(&disk, &store);
    apply(&engine, sharded(1)).expect("a near collection");
    engine.apply_collection("", tiered(Tier::Far, 0), DRY_RUN, None).expect("it would work");
    let taken = engine.create_collection("", tiered(Tier::Far, 0), None);
    refused(taken, ErrorKind::AlreadyExists, "exists");
    let stored = document(&disk, 0).to_string();
    assert!(["needs", "owner", "tier", "far"].iter().all(|it| !stored.contains(it)), "{stored}");
    apply(&engine, tiered(Tier::Near, 9)).expect("a size");
    assert!(needs_far(&disk));
    apply(&engine, sharded(1)).expect("no size");
    assert!(!needs_far(&disk));
    engine.add_column("", NAME, far_text(), None).expect("a far column");
    assert!(needs_far(&disk));
    engine.close();
    assert_eq!(store.requests(), 0);
}

#[test]
fn a_far_tier_needs_a_store_with_the_marker_of_its_cluster() {
    let (_, engine) = engine();
    let other = || CollectionSpec { name: "other".into(), ..tiered(Tier::Far, 0) };
    for spec in [other(), tiered(Tier::Far, 0)] {
        refused(engine.apply_collection("", spec.clone(), DRY_RUN, None), Invalid, "tiering.store");
        refused(apply(&engine, spec), Invalid, "set tiering.store");
    }
    assert_eq!(engine.tier_figures(), None);

    let (disk, store) = (SimDisk::new(1), SimObjects::new(1));
    let engine = open_over(&disk, &store);
    store.edit(|objects| objects.insert("STORE".into(), "theirs".into()));
    refused(apply(&engine, other()), Unavailable, "belongs to cluster theirs");
    assert!(engine.list_collections("").expect("a list").is_empty());
    assert_eq!(engine.claim_store(&Cancel::never()).expect("a claim"), 1);
    apply(&engine, other()).expect("it is this cluster's");
    store.edit(std::mem::take);
    refused(apply(&engine, tiered(Tier::Far, 0)), Unavailable, "node 1 cannot use the store");
    assert!(store.edit(|objects| objects.is_empty()), "the marker is not written again");
}

#[test]
fn a_full_disk_takes_the_change_that_empties_it() {
    let disk = SimDisk::new(1);
    apply(&open(&disk).expect("an empty disk"), sharded(1)).expect("a near collection");
    let mut options = options(Arc::new(disk.clone()));
    disk.set_capacity(Some(1 << 30));
    options.disk_reserve_bytes = 2 << 30;
    options.tiering.objects = Some(Arc::new(SimObjects::new(1)));
    let engine = Engine::open(options).expect("a start");
    refused(apply(&engine, tiered(Tier::Near, 9)), Exhausted, "disk");
    apply(&engine, tiered(Tier::Far, 0)).expect("it makes room");
}

#[test]
fn tiers_and_far_columns_need_level_10() {
    const HELD: &str = "need feature level 10, but the level is held at 9";
    let (disk, store) = (SimDisk::new(1), SimObjects::new(1));
    let engine = open_over(&disk, &store);
    apply(&engine, sharded(1)).expect("a near collection");
    engine.hold_level(9).expect("nothing needs more");
    let other = CollectionSpec { name: "other".into(), ..with_far_word() };
    for spec in [tiered(Tier::Far, 0), tiered(Tier::Near, 9), other] {
        refused(apply(&engine, spec), Invalid, HELD);
    }
    refused(engine.add_column("", NAME, far_text(), None), Invalid, &format!("far columns {HELD}"));
    refused(engine.use_store(&Cancel::never()), Invalid, HELD);
    refused(engine.claim_store(&Cancel::never()), Invalid, HELD);
    assert!(store.edit(|objects| objects.is_empty()) && !needs_far(&disk));
    engine.raise_level().expect("all nodes can");
    apply(&engine, tiered(Tier::Far, 0)).expect("the level is raised");

    let engine = open_over(&SimDisk::new(2), &SimObjects::new(2));
    apply(&engine, tiered(Tier::Far, 0)).expect("a far collection");
    refused(engine.hold_level(9), Invalid, "need level 10");
    engine.drop_collection("", NAME, None).expect("it is there");
    refused(engine.hold_level(9), Invalid, "claims on a store need level 10");
}

#[test]
fn far_is_fixed_when_a_column_is_made() {
    for (first, then) in [(sharded(1), with_far_word()), (with_far_word(), sharded(1))] {
        let disk = SimDisk::new(1);
        let engine = open(&disk).expect("an empty disk");
        apply(&engine, first.clone()).expect("a far column needs no store");
        refused(apply(&engine, then), Invalid, "is fixed when the column is made; declare `far: ");
        let mut columns = first.schema.columns().to_vec();
        columns.push(Column { id: ColumnId(4), ..far_text() });
        let schema = Schema::new(first.schema.id_type(), columns).expect("a right schema");
        let added = CollectionSpec { schema, ..first };
        let changes = apply(&engine, added.clone()).expect("a new column").changes;
        assert_eq!(changes[0].to, "string, nullable, far");
        let indexed = Column { name: "more".into(), index: ColumnIndex::Sorted, ..far_text() };
        refused(engine.add_column("", NAME, indexed, None), Invalid, "an index cannot name");
        drop(engine);
        assert_eq!(declared(&open(&disk).expect("a restart")), added);
    }
}

#[test]
fn a_far_column_is_written_and_returned_and_has_no_index() {
    let engine = open(&SimDisk::new(1)).expect("an empty disk");
    apply(&engine, with_far_word()).expect("a right declaration");
    insert(&engine, &range(0..5_000), 0).expect("enough rows for an index");
    flush(&engine);
    let described = engine.describe("", NAME).expect("it is there");
    let indexed: Vec<_> =
        described.segments[0].indexes.iter().map(|it| it.column.as_str()).collect();
    assert_eq!((indexed, described.fully_indexed), (vec!["v", "number"], true));
    assert_eq!(contents(&engine).len(), 5_000);
}

#[test]
fn nothing_compares_the_values_of_a_far_column() {
    const WORDS: &str = "cannot name the far column `word`";
    let (engine, cancel) = (open(&SimDisk::new(1)).expect("an empty disk"), Cancel::never());
    apply(&engine, with_far_word()).expect("a right declaration");
    insert(&engine, &range(0..10), 0).expect("rows");
    let search = || Search::new(VectorInput::Floats(vec![0.0; 4]), 3);
    for text in ["word = 'a'", "word is null", "number > 0 and word in ('a', 'b')"] {
        let filter = RowFilter::new(Expression::parse(text).expect("a filter"));
        let filtered = Search { filter: Some(filter.clone()), ..search() };
        refused(engine.search_blocking("", NAME, filtered, cancel.clone()), Invalid, WORDS);
        refused(engine.count_where("", NAME, &filter, &cancel), Invalid, WORDS);
        let condition = UpsertCondition { filter: Some(filter.clone()), missing: Missing::Insert };
        let (scalars, selection) = (rows(&[1], 1).scalars, Selection::Where(filter.clone()));
        let update = Update { rows: selection, vectors: vec![], null_vectors: vec![], scalars };
        let upsert = Write::UpsertIf(rows(&[1], 1), condition);
        for write in [Write::DeleteWhere(filter.clone()), upsert, Write::Update(update)] {
            refused(engine.write_blocking("", NAME, write, None), Invalid, WORDS);
        }
        let terms = Terms { rule: Some(Arc::new(filter)), ..Terms::default() };
        let ruled = engine.collection("", NAME).expect("it is there").on_terms(terms);
        refused(ruled.write_blocking(Write::Insert(rows(&[20], 0)), None), Denied, WORDS);
    }
    let order_by = Some(OrderBy { column: "word".into(), direction: Direction::Ascending });
    let scroll = Scroll { limit: 5, order_by, ..Scroll::default() };
    refused(engine.scroll_where("", NAME, &scroll, &cancel), Invalid, WORDS);
    let grouped =
        Search { group_by: Some(GroupHits { column: "word".into(), size: 1 }), ..search() };
    refused(engine.search_blocking("", NAME, grouped, cancel.clone()), Invalid, WORDS);
    let counted = Figure { function: Function::Count, column: "word".into() };
    for (group_by, figures) in [(vec![GroupColumn::new("word")], vec![]), (vec![], vec![counted])] {
        let order = GroupOrder::Key;
        let asked =
            Aggregate { filter: None, group_by, figures, order, limit: 5, partial_ok: false };
        refused(engine.aggregate("", NAME, &asked, &cancel), Invalid, WORDS);
    }
    assert_eq!(contents(&engine), (0..10).map(|id| (id, 0)).collect::<Vec<_>>());
}
