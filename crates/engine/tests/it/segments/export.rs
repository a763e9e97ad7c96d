//! An export shows one state, whatever happens while it is read.

use crate::blocking::Blocking as _;
use crate::blocking::wait;
use crate::fixture::{NAME, contents, delete, flush, forms, insert, options, range, spec, upsert};
use std::sync::Arc;
use vicinal_engine::{Count, Engine, EngineOptions, Export, ExportPlace, RowFilter};
use vicinal_filter::Expression;
use vicinal_storage::FileDisk;
use vicinal_types::{Cancel, Metric, RowBatch};

pub(crate) fn begin(engine: &Engine, filter: Option<&str>) -> Export {
    let filter = filter.map(|text| RowFilter::new(Expression::parse(text).expect("a filter")));
    let collection = engine.collection("", NAME).expect("there");
    wait(|done| collection.export(&Count { filter, partial_ok: false }, Cancel::never(), done))
}

pub(crate) fn pages(export: &Export) -> impl Iterator<Item = RowBatch> {
    let mut from = ExportPlace::default();
    std::iter::from_fn(move || {
        let page = wait(|done| export.page(from, Cancel::never(), done))?;
        from = page.next;
        Some(page.rows)
    })
}

#[test]
fn writes_merges_and_drops_between_pages_do_not_show() {
    let folder = tempfile::tempdir().expect("a directory");
    let options = EngineOptions {
        answer_bytes_max: 2_000,
        directory: folder.path().join("data"),
        ..options(Arc::new(FileDisk))
    };
    let engine = Engine::open(options).expect("an empty disk");
    engine.create_collection("", spec(Metric::L2), None).expect("a collection");
    insert(&engine, &range(0..200), 0).expect("rows");
    flush(&engine);
    upsert(&engine, &range(150..300), 1).expect("rows");
    delete(&engine, &[0, 7, 299]).expect("a delete");
    let mut expected = contents(&engine);
    let (all, even) = (begin(&engine, None), begin(&engine, Some("id % 2 = 0")));
    let changes: [&dyn Fn(); 6] = [
        &|| drop(upsert(&engine, &range(100..400), 2).expect("rows")),
        &|| drop(delete(&engine, &range(50..250)).expect("a delete")),
        &|| engine.drop_column("", NAME, "word", None).map(drop).expect("dropped"),
        &|| assert!(flush(&engine) > 0),
        &|| assert_eq!(engine.compact("", NAME, &Cancel::never()).expect("merged"), 1),
        &|| engine.drop_collection("", NAME, None).map(drop).expect("dropped"),
    ];
    let mut changes = changes.into_iter();
    for export in [all, even] {
        let mut found = Vec::new();
        for rows in pages(&export) {
            found.extend(forms(&rows));
            changes.next().inspect(|change| change());
        }
        found.sort_unstable();
        assert_eq!(found, expected);
        assert_eq!((export.row_count(), changes.len()), (found.len() as u64, 0));
        expected.retain(|(id, _)| id % 2 == 0);
    }
    engine.close();
}
