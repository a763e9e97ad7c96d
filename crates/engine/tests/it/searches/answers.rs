//! Answers that would not fit into a message.

use crate::blocking::Blocking as _;
use crate::fixture::{NAME, flush, options, range, rows, spec, vector};
use arrow_array::StringArray;
use std::sync::Arc;
use vicinal_engine::{Direction, Engine, EngineOptions, OrderBy, Scroll, Search, Write};
use vicinal_storage::SimDisk;
use vicinal_types::{Cancel, ErrorKind, Ids, Metric, RowBatch, VectorInput};

const ROWS: i64 = 40;

/// Rows with texts of a thousand bytes, one with a longer one, and room for four thousand.
fn engine() -> Engine {
    let options = EngineOptions { answer_bytes_max: 4_000, ..options(Arc::new(SimDisk::new(1))) };
    let engine = Engine::open(options).expect("an empty disk");
    engine.create_collection("", spec(Metric::L2), None).expect("a right declaration");
    for ids in [range(0..ROWS / 2), range(ROWS / 2..ROWS)] {
        let text = |id: &i64| "x".repeat(if *id == 7 { 9_000 } else { 1_000 });
        let mut rows: RowBatch = rows(&ids, 0);
        rows.scalars[0].1 = Arc::new(StringArray::from_iter_values(ids.iter().map(text)));
        engine.write_blocking("", NAME, Write::Insert(rows), None).expect("an insert");
        if ids[0] == 0 {
            flush(&engine);
        }
    }
    engine
}

fn columns() -> Vec<String> {
    vec!["word".to_owned()]
}

#[test]
fn pages_end_before_they_are_too_large_and_the_walk_goes_on() {
    let engine = engine();
    let by = |column: &str| OrderBy { column: column.into(), direction: Direction::Descending };
    for order_by in [None, Some(by("number")), Some(by("id"))] {
        let mut scroll = Scroll { limit: 30, columns: columns(), order_by, ..Scroll::default() };
        let (mut met, mut pages) = (Vec::new(), 0);
        loop {
            let page = engine.scroll_where("", NAME, &scroll, &Cancel::never()).expect("a page");
            let Ids::Int(ids) = page.rows.ids else { panic!("integer ids") };
            assert!((1..=2).contains(&ids.len()) && (ids.len() == 1 || !ids.contains(&7)));
            met.extend(ids);
            pages += 1;
            let Some(next) = page.next else { break };
            scroll.cursor = next;
        }
        met.sort_unstable();
        assert_eq!(met, range(0..ROWS), "each row once");
        assert!(pages <= ROWS / 2 + 2, "pages are as full as they may be");
        scroll = Scroll { cursor: Vec::new(), columns: Vec::new(), ..scroll };
        let page = engine.scroll_where("", NAME, &scroll, &Cancel::never()).expect("a page");
        assert_eq!(page.rows.ids.len(), 30, "what is not asked for takes no room");
    }
    engine.close();
}

#[test]
fn other_answers_are_refused_before_their_rows_are_copied() {
    let engine = engine();
    let get = |ids| engine.get("", NAME, &Ids::Int(ids), &columns(), &Cancel::never());
    let search = |queries: i64, k| {
        let floats = (0..queries).flat_map(|id| vector(30 + id, 0)).collect();
        let search = Search::new(VectorInput::Floats(floats), k);
        let search = Search { columns: columns(), ..search };
        engine.search_blocking("", NAME, search, Cancel::never())
    };
    assert_eq!(get(range(10..13)).expect("it fits").ids.len(), 3);
    search(1, 1).expect("it fits");
    for error in [get(range(10..14)).err(), search(1, 20).err(), search(10, 1).err()] {
        let error = error.expect("it does not fit");
        assert_eq!(error.kind(), ErrorKind::Exhausted);
        assert!(error.to_string().contains("more than the 4000 of one message"), "{error}");
    }
    engine.close();
}
