//! Filters on JSON find the same rows in growing, sealed and merged segments, by indexes of paths.

use crate::blocking::Blocking as _;
use crate::fixture::{NAME, delete, flush, open, range, rows, spec};
use crate::searches::explain::{explain, filtered};
use arrow_array::StringArray;
use std::ops::Range;
use std::sync::Arc;
use vicinal_engine::{ApplyMode, Engine, Write};
use vicinal_storage::SimDisk;
use vicinal_types::{
    Cancel, CollectionSpec, Column, ColumnId, ColumnIndex, IdType, Metric, ScalarType, Schema,
};

const META: ColumnId = ColumnId(4);

fn declared(index: ColumnIndex) -> CollectionSpec {
    let spec = spec(Metric::L2);
    let mut columns = spec.schema.columns().to_vec();
    columns.push(Column { index, ..Column::scalar(META, "meta", ScalarType::Json, true) });
    CollectionSpec { schema: Schema::new(IdType::Int64, columns).expect("a right schema"), ..spec }
}

/// The year is a number, a string, null or missing. Some rows have no document, and one a key twice.
fn document(id: i64) -> Option<String> {
    let year = match id % 5 {
        _ if id == 7 => r#""year": 0, "year": 2007,"#.to_owned(),
        0 => String::new(),
        1 => r#""year": null,"#.to_owned(),
        2 => format!(r#""year": {},"#, 2_000 + id % 20),
        3 => format!(r#""year": {}.0,"#, 2_000 + id % 20),
        _ => r#""year": "unknown","#.to_owned(),
    };
    let rest = format!(r#""by": {{"name": "n{}"}}, "tags": [{}, "all"]"#, id % 11, id % 3);
    (id % 50 != 49).then(|| format!("{{{year} {rest}}}"))
}

fn insert(engine: &Engine, ids: Range<i64>) {
    for ids in range(ids).chunks(300) {
        let mut rows = rows(ids, 0);
        rows.scalars
            .push((META, Arc::new(StringArray::from_iter(ids.iter().map(|id| document(*id))))));
        engine.write_blocking("", NAME, Write::Insert(rows), None).expect("an insert");
    }
}

/// Counts under some filters, and compares with the live ids.
fn check(engine: &Engine, live: Range<i64>, at: &str) {
    let has = |id: i64| id % 50 != 49;
    let year = |id: i64| (has(id) && matches!(id % 5, 2 | 3)).then_some(2_000 + id % 20);
    let check = |text: &str, passes: &dyn Fn(i64) -> bool| {
        let filter = filtered(0, &text.replace('@', "json_get(meta, ")).filter.expect("it has one");
        let found = engine.count_where("", NAME, &filter, &Cancel::never()).expect("a count");
        assert_eq!(found, live.clone().filter(|id| passes(*id)).count() as u64, "{text}, {at}");
    };
    check("@'$.year') >= 2007", &|id| year(id).is_some_and(|year| year >= 2_007));
    check("@'$.year') != 2003", &|id| year(id).is_some_and(|year| year != 2_003));
    check("@'$.year') is null", &|id| !has(id) || id % 5 < 2);
    check("@'$.by.name') = 'n3' and @'$.year') < 2010", &|id| {
        id % 11 == 3 && year(id).is_some_and(|year| year < 2_010)
    });
    check("contains(@'$.tags'), 2) or word = 'word 10.0'", &|id| {
        has(id) && id % 3 == 2 || id == 10
    });
    check("not contains(@'$.tags'), 2) and id < 900", &|id| has(id) && id % 3 != 2 && id < 900);
}

/// The index of `meta` in each sealed segment, with its reason.
fn described(engine: &Engine) -> Vec<String> {
    let segments = engine.describe("", NAME).expect("it is there").segments;
    let indexes = segments.into_iter().flat_map(|segment| segment.indexes);
    indexes
        .filter(|of| of.column == "meta")
        .map(|of| format!("{}, {}", of.index, of.reason))
        .collect()
}

fn explained(engine: &Engine) -> Vec<String> {
    let search = filtered(0, "json_get(meta, '$.by.name') = 'n1'");
    explain(engine, search, false).segments.into_iter().flat_map(|of| of.indexed_paths).collect()
}

#[test]
fn paths_are_indexed_wherever_the_rows_are() {
    let disk = SimDisk::new(41);
    let engine = open(&disk).expect("an empty disk");
    engine.create_collection("", declared(ColumnIndex::Auto), None).expect("a right declaration");
    insert(&engine, 0..2_000);
    check(&engine, 0..2_000, "growing");
    assert_eq!(explained(&engine), ["meta $.by.name"]);
    flush(&engine);
    insert(&engine, 2_000..3_010);
    delete(&engine, &range(0..5)).expect("a delete");
    check(&engine, 5..3_010, "sealed and growing");
    assert_eq!(explained(&engine), ["meta $.by.name"; 2]);
    flush(&engine);
    engine.compact("", NAME, &Cancel::never()).expect("a merge");
    let expected = [
        "paths, auto: every path, 4 in all: $.by, $.tags, $.by.name, $.year; documents that every filter must read: 1",
    ];
    assert_eq!(described(&engine), expected, "the merge has brought its index");
    engine.close();
    drop(engine);

    let engine = open(&disk).expect("a restart");
    assert_eq!(described(&engine), expected);
    check(&engine, 5..3_010, "merged");
    for (index, count) in [(ColumnIndex::None, 0), (ColumnIndex::Auto, 1)] {
        engine
            .apply_collection("", declared(index), ApplyMode::default(), None)
            .expect("it may change");
        flush(&engine);
        assert_eq!([described(&engine).len(), explained(&engine).len()], [count; 2]);
        check(&engine, 5..3_010, index.name());
    }
    engine.close();
}
