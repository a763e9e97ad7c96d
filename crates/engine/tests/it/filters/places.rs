//! Filters by distance, before and after reads have built an index of the places.

use super::data::{self, NAME};
use crate::blocking::Blocking as _;
use crate::fixture::{filter, open};
use arrow_array::{ArrayRef, Float64Array, StringArray};
use std::ops::Range;
use std::sync::Arc;
use vicinal_engine::{Engine, Write};
use vicinal_storage::SimDisk;
use vicinal_types::{
    Cancel, CollectionSpec, Column, ColumnId, IndexKind, IndexSpec, RowBatch, ScalarType, Schema,
};

const SEALED: i64 = 5_000;
const ROWS: i64 = 5_600;

/// A grid of whole degrees across the 180th meridian.
fn place(id: i64) -> (f64, f64) {
    ((id % 80 - 40) as f64, ((id / 80 + 325) % 360 - 180) as f64)
}

/// By the law of cosines.
fn metres(a: (f64, f64), b: (f64, f64)) -> f64 {
    let (p, q, across) = (a.0.to_radians(), b.0.to_radians(), (a.1 - b.1).to_radians());
    (p.sin() * q.sin() + p.cos() * q.cos() * across.cos()).min(1.0).acos() * 6_371_008.8
}

fn batch(ids: Range<i64>) -> RowBatch {
    let places = || ids.clone().map(place);
    let columns: [ArrayRef; 3] = [
        Arc::new(Float64Array::from_iter_values(places().map(|of| of.0))),
        Arc::new(Float64Array::from_iter_values(places().map(|of| of.1))),
        Arc::new(StringArray::from_iter_values(places().map(|(a, b)| format!("[{b}, {a}]")))),
    ];
    RowBatch { scalars: (2..).map(ColumnId).zip(columns).collect(), ..data::batch(ids.clone()) }
}

fn count(engine: &Engine, text: &str) -> u64 {
    engine.count_where("", NAME, &filter(text), &Cancel::never()).expect("a count")
}

#[test]
fn distances_find_the_same_rows_with_an_index_and_in_a_replay() {
    let declared = data::spec(IndexSpec { kind: IndexKind::Flat, ..IndexSpec::default() });
    let mut columns = vec![declared.schema.columns()[0].clone()];
    let types =
        [("lat", ScalarType::Float64), ("lon", ScalarType::Float64), ("at", ScalarType::Json)];
    columns.extend((2..).zip(types).map(|(id, of)| Column::scalar(ColumnId(id), of.0, of.1, true)));
    let schema = Schema::new(declared.schema.id_type(), columns).expect("a right schema");
    let disk = SimDisk::new(6);
    let engine = open(&disk).expect("an empty disk");
    engine.create_collection("", CollectionSpec { schema, ..declared }, None).expect("declared");
    let write = |write| engine.write_blocking("", NAME, write, None).expect("a right write");
    write(Write::Insert(batch(0..SEALED)));
    data::flush(&engine);
    write(Write::Insert(batch(SEALED..ROWS)));
    let hole = filter("geo_distance(lat, lon, 0.5, -150.5) < 9e5");
    let live = Vec::from_iter((0..ROWS).map(place).filter(|of| metres(*of, (0.5, -150.5)) >= 9e5));
    assert_eq!(write(Write::DeleteWhere(hole)).deleted, ROWS as u64 - live.len() as u64);
    engine.close();
    drop(engine);
    let engine = open(&disk).expect("a replay");
    for round in 0..16 {
        let (centre @ (lat, lon), radius) =
            ((f64::from(round) + 0.3, 179.7), 3e5 * f64::from(round));
        let inside = live.iter().filter(|of| metres(**of, centre) <= radius).count() as u64;
        for own in ["lat, lon", "item(at, 1), item(at, 0)"] {
            let text = format!("geo_distance({own}, {lat}, {lon}) <= {radius}");
            assert_eq!(count(&engine, &text), inside, "{text}");
            assert_eq!(count(&engine, &format!("not {text}")), live.len() as u64 - inside);
        }
    }
    let memory = engine.stats().memory;
    let (_, bytes) = memory.iter().find(|(name, _)| *name == "filter cache").expect("a component");
    assert!(*bytes > 2 * 20 * SEALED as u64, "both spellings have an index: {bytes} bytes");
    engine.close();
}
