//! Pages and ordered searches in segments that are large enough for indexes to choose their rows: against
//! a sort of all rows.

use crate::blocking::Blocking as _;
use crate::fixture::{self, NAME, filter};
use crate::words::rig;
use arrow_array::{ArrayRef, Int64Array, StringArray};
use rand::prelude::*;
use std::cmp::Ordering;
use std::sync::Arc;
use vicinal_engine::{Direction, Engine, OrderBy, Scroll, Write};
use vicinal_types::limits::ORDER_TEXT_BYTES_MAX;
use vicinal_types::{
    Cancel, CollectionSpec, Column, ColumnId, IdType, Ids, RowBatch, ScalarType, Schema, TextIndex,
};

const SEALED: usize = 20_000;
const ROWS: usize = 23_000;
const PAGES: usize = 4;
const PAGE_ROWS: usize = 15;

type Passes = fn(&Row) -> bool;

const FILTERS: [(&str, Passes); 6] = [
    ("true", |_| true),
    ("stamp < 300000", |row| row.stamp < 300_000),
    ("place between 9000 and 21000", |row| (9_000..=21_000).contains(&row.place)),
    ("id > 'c'", |row| *row.id > *"c"),
    ("shelf is null or stamp < 1000", |row| row.shelf.is_none() || row.stamp < 1_000),
    ("stamp < 2000", |row| row.stamp < 2_000),
];

struct Row {
    id: String,
    /// Ascends with the rows.
    place: i64,
    stamp: i64,
    shelf: Option<i64>,
    /// The last ones differ only beyond the bytes that a search goes by.
    title: String,
}

impl Row {
    fn new(place: i64, random: &mut SmallRng) -> Self {
        let beginning = "z".repeat(if place % 400 == 0 { ORDER_TEXT_BYTES_MAX } else { 0 });
        Self {
            id: format!("{:016x}", random.random::<u64>()),
            place,
            stamp: random.random_range(0..1_000_000),
            shelf: random.random_bool(0.9).then(|| random.random_range(0..900)),
            title: format!("{beginning}{}", random.random_range(0..5_000)),
        }
    }

    /// By a key like `-stamp`.
    fn compare(&self, other: &Self, key: &str, text_bytes: usize) -> Ordering {
        let title = |row: &Self| row.title.len().min(text_bytes);
        let ascending = match key.trim_start_matches('-') {
            "id" => self.id.cmp(&other.id),
            "place" => self.place.cmp(&other.place),
            "stamp" => self.stamp.cmp(&other.stamp),
            "title" => self.title[..title(self)].cmp(&other.title[..title(other)]),
            _ if self.shelf.and(other.shelf).is_some() => self.shelf.cmp(&other.shelf),
            _ => return self.shelf.is_none().cmp(&other.shelf.is_none()),
        };
        if key.starts_with('-') { ascending.reverse() } else { ascending }
    }
}

fn batch(rows: &[Row]) -> RowBatch {
    let numbers = |of: fn(&Row) -> Option<i64>| -> ArrayRef {
        Arc::new(Int64Array::from_iter(rows.iter().map(of)))
    };
    RowBatch {
        ids: Ids::Str(rows.iter().map(|row| row.id.clone()).collect()),
        vectors: Vec::new(),
        null_vectors: Vec::new(),
        scalars: vec![
            (ColumnId(1), numbers(|row| Some(row.place))),
            (ColumnId(2), numbers(|row| Some(row.stamp))),
            (ColumnId(3), numbers(|row| row.shelf)),
            (ColumnId(4), Arc::new(StringArray::from_iter_values(rows.iter().map(|of| &of.title)))),
        ],
    }
}

/// Sealed, growing and deleted rows.
fn collection() -> (Engine, Vec<Row>) {
    let columns = vec![
        Column::scalar(ColumnId(1), "place", ScalarType::Int64, false),
        Column::scalar(ColumnId(2), "stamp", ScalarType::Int64, false),
        Column::scalar(ColumnId(3), "shelf", ScalarType::Int64, true),
        Column::scalar(ColumnId(4), "title", ScalarType::String, false),
    ];
    let texts = vec![TextIndex::new(ColumnId(5), "text", &["title"])];
    let schema = Schema::with_texts(IdType::String, columns, texts).expect("a right schema");
    let engine = fixture::open(&vicinal_storage::SimDisk::new(1)).expect("an empty disk");
    engine.create_collection("", CollectionSpec::new(NAME, schema), None).expect("a collection");
    let random = &mut SmallRng::seed_from_u64(3);
    let mut rows = Vec::from_iter((0..).take(ROWS).map(|place| Row::new(place, random)));
    let write = |write| _ = engine.write_blocking("", NAME, write, None).expect("a write");
    rows[..SEALED].chunks(5_000).for_each(|some| write(Write::Insert(batch(some))));
    fixture::flush(&engine);
    write(Write::Insert(batch(&rows[SEALED..])));
    let deleted = rows.extract_if(.., |row| row.place % 11 == 5).map(|row| row.id);
    write(Write::Delete(Ids::Str(deleted.collect())));
    (engine, rows)
}

/// The ids of the first pages. `page` gives the rows and the next cursor.
fn first_pages(page: impl Fn(Vec<u8>) -> (RowBatch, Option<Vec<u8>>)) -> Vec<String> {
    let mut all = Vec::new();
    let mut cursor = Some(Vec::new());
    while let Some(after) = cursor.filter(|_| all.len() < PAGES * PAGE_ROWS) {
        let (rows, next) = page(after);
        let Ids::Str(ids) = rows.ids else { panic!("ids are texts") };
        all.extend(ids);
        cursor = next;
    }
    all
}

fn sorted<'a>(rows: &'a [Row], passes: Passes, keys: &[&str], text_bytes: usize) -> Vec<&'a str> {
    let mut rows = Vec::from_iter(rows.iter().filter(|row| passes(row)));
    rows.sort_unstable_by(|a, b| {
        let mut orders = keys.iter().chain(&["id"]).map(|key| a.compare(b, key, text_bytes));
        orders.find(|order| order.is_ne()).unwrap_or(Ordering::Equal)
    });
    rows.into_iter().take(PAGES * PAGE_ROWS).map(|row| &*row.id).collect()
}

fn scrolled(engine: &Engine, text: &str, order_by: Option<&OrderBy>) -> Vec<String> {
    first_pages(|cursor| {
        let scroll = Scroll {
            filter: Some(filter(text)),
            limit: PAGE_ROWS,
            order_by: order_by.cloned(),
            cursor,
            ..Scroll::default()
        };
        let page = engine.scroll_where("", NAME, &scroll, &Cancel::never()).expect("a page");
        (page.rows, page.next)
    })
}

#[test]
fn pages_have_the_first_rows_in_each_order() {
    let (engine, rows) = collection();
    for key in ["id", "-id", "place", "-place", "stamp", "-stamp", "shelf", "-shelf", "-title"] {
        let direction =
            if key.starts_with('-') { Direction::Descending } else { Direction::Ascending };
        let order_by = OrderBy { column: key.trim_start_matches('-').to_owned(), direction };
        for (text, passes) in FILTERS {
            let expected = sorted(&rows, passes, &[key], usize::MAX);
            assert_eq!(scrolled(&engine, text, Some(&order_by)), expected, "{key}, {text}");
        }
    }
    engine.close();
}

#[test]
fn searches_have_the_first_rows_by_their_keys() {
    let (engine, rows) = collection();
    let collection = engine.collection("", NAME).expect("it was made");
    let orders: [&[&str]; 6] = [
        &["-id"],
        &["-place"],
        &["stamp"],
        &["-shelf"],
        &["shelf", "-stamp"],
        &["-title", "stamp"],
    ];
    for keys in orders {
        for (text, passes) in FILTERS {
            let found = first_pages(|cursor| {
                let mut asked = rig::best(rig::text(""), PAGE_ROWS);
                asked.page.order = keys.iter().map(|key| filter(key)).collect();
                asked.common.filter = Some(filter(text));
                asked.common.cursor = Some(cursor);
                let hits =
                    rig::search(&collection, &asked).expect("an answer").found.results.remove(0);
                (hits.rows, hits.next)
            });
            assert_eq!(
                found,
                sorted(&rows, passes, keys, ORDER_TEXT_BYTES_MAX),
                "{keys:?}, {text}"
            );
        }
    }
    engine.close();
}

#[test]
fn few_rows_come_in_the_order_that_they_have_among_many() {
    let (engine, rows) = collection();
    let many = scrolled(&engine, "true", None);
    let listed = Vec::from_iter(many.iter().step_by(2).map(|id| format!("'{id}'")));
    let few = scrolled(&engine, &format!("id in [{}]", listed.join(", ")), None);
    assert!(few.iter().eq(many.iter().step_by(2)));
    let mut all = scrolled(&engine, "stamp < 2000", None);
    all.sort_unstable();
    assert_eq!(all, sorted(&rows, |row| row.stamp < 2_000, &[], 0));
    engine.close();
}
