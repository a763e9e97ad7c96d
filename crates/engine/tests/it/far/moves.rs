//! Writes, merges and changes of the tier keep every value.

use super::twins::{ROWS, Twins, assert_same_rows, exact, renumber, rows, tiers_of, vector};
use crate::blocking::Blocking;
use crate::cluster::rig::until;
use crate::fixture::filter;
use arrow_array::StringArray;
use std::sync::Arc;
use std::time::Duration;
use vicinal_engine::{Search, Selection, Update, Write};
use vicinal_types::{
    Cancel, Column, ColumnId, ElementType, Ids, Metric, ScalarType, ScalarValue, Tier, VectorInput,
    VectorType,
};

#[test]
fn updates_copy_far_values_also_when_the_log_is_replayed() {
    let twins = Twins::with(Metric::Cosine, 900).cold();
    twins.write(&renumber("number < 20", 500));
    let rows = || Selection::Ids(Ids::Int(vec![20, 21, 5_000]));
    let vectors =
        vec![(ColumnId(1), VectorInput::Floats([1, 2, 3].into_iter().flat_map(vector).collect()))];
    twins.write(&Write::Update(Update {
        rows: rows(),
        vectors,
        null_vectors: Vec::new(),
        scalars: Vec::new(),
    }));
    let scalars = vec![(ColumnId(2), Arc::new(StringArray::from(vec!["new"])) as _)];
    let rows = Selection::Where(filter("number == 30"));
    twins.write(&Write::Update(Update {
        rows,
        vectors: Vec::new(),
        null_vectors: Vec::new(),
        scalars,
    }));
    assert_same_rows(&twins.engine);
    let twins = twins.cold();
    assert_same_rows(&twins.engine);
    twins.flush();
    assert_same_rows(&twins.cold().engine);
}

#[test]
fn the_tier_changes_both_ways_and_merges_join_far_segments() {
    let twins = Twins::new();
    twins.add(ROWS..ROWS + 2_000);
    twins.write(&Write::DeleteWhere(filter("number >= 90")));
    assert_eq!(tiers_of(&twins.engine), (2, 0));
    twins.engine.compact("", "far", &Cancel::never()).unwrap();
    assert_eq!(tiers_of(&twins.engine), (1, 0));
    assert_same_rows(&twins.engine);

    twins.declare(|spec| spec.tiering.tier = Tier::Near);
    twins.flush();
    assert_eq!(tiers_of(&twins.engine), (0, 1));
    twins.store.edit(|objects| objects.retain(|name, _| !name.starts_with("objects/")));
    let twins = twins.cold();
    assert_same_rows(&twins.engine);

    twins.declare(|_| ());
    until("the segment is far without being asked for", || {
        twins.flush();
        tiers_of(&twins.engine) == (1, 0)
    });
    twins.assert_same_answer(&exact(1, 20));
    assert_same_rows(&twins.cold().engine);
}

#[test]
fn segments_go_far_by_their_age_and_above_the_threshold() {
    let twins = Twins::with(Metric::L2, 100);
    twins.declare(|spec| spec.tiering.far_above_bytes = 200_000);
    twins.add(100..200);
    assert_eq!(tiers_of(&twins.engine).0, 0, "50 kB of vectors stay near");
    twins.write(&Write::Insert(rows(200..1_000)));
    twins.engine.flush("", "far", false, &Cancel::never()).unwrap();
    let twins = twins.restart(|options| options.tiering.pack_after = Duration::from_millis(300));
    until("all segments are far", || tiers_of(&twins.engine).1 == 0);
    assert_same_rows(&twins.engine);
}

#[test]
fn columns_come_and_go_and_binary_vectors_stay_near() {
    let twins = Twins::with(Metric::L2, 200);
    let default = Some(ScalarValue::Text("usual".into()));
    let note = Column {
        is_far: true,
        default,
        ..Column::scalar(ColumnId(0), "note", ScalarType::String, false)
    };
    let kind = |element, metric| VectorType::new(64, element, metric).unwrap();
    let other =
        Column::nullable_vector(ColumnId(0), "other", kind(ElementType::F16, Metric::Cosine));
    let bits =
        Column::nullable_vector(ColumnId(0), "bits", kind(ElementType::Binary, Metric::Hamming));
    for name in ["far", "near"] {
        for column in [&note, &other, &bits] {
            twins.engine.add_column("", name, column.clone(), None).unwrap();
        }
    }
    twins.add(200..300);
    let mut more = rows(300..400);
    more.vectors.push((ColumnId(5), VectorInput::Floats((0..100).flat_map(vector).collect())));
    let bytes = (0..800_u32).map(|at| (at * 37 + at / 8).to_le_bytes()[0]).collect();
    more.vectors.push((ColumnId(6), VectorInput::Packed { element: ElementType::Binary, bytes }));
    twins.write(&Write::Insert(more));
    twins.flush();
    twins.write(&renumber("id % 10 == 0", 7));
    twins.engine.compact("", "far", &Cancel::never()).unwrap();
    assert_same_rows(&twins.engine);
    assert_eq!(
        twins.engine.count_where("", "far", &filter("other is null"), &Cancel::never()).unwrap(),
        300
    );
    let queries = VectorInput::Packed { element: ElementType::Binary, bytes: vec![7; 8].into() };
    twins.assert_same_answer(&Search { vector_column: "bits".into(), queries, ..exact(0, 9) });
    twins.assert_same_answer(&Search { vector_column: "other".into(), ..exact(0, 9) });

    for (name, column) in [("far", "v"), ("near", "v"), ("far", "text"), ("near", "text")] {
        twins.engine.drop_column("", name, column, None).unwrap();
    }
    let twins = twins.cold();
    assert_same_rows(&twins.engine);
    twins.write(&renumber("id % 10 == 1", 8));
    twins.engine.compact("", "far", &Cancel::never()).unwrap();
    assert_same_rows(&twins.engine);
}
