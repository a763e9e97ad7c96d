//! The answers of a collection to every kind of read, as lines of text.

use super::{IDS, filter, ids};
use crate::blocking::wait;
use vicinal_engine::{
    Aggregate, CollectionHandle, Count, Direction, Figure, Function, Get, GroupColumn, GroupHits,
    GroupOrder, OrderBy, Scroll, Search,
};
use vicinal_types::{Cancel, Effort, RowBatch, VectorInput};

/// One line for each row, with all that the batch has of it.
fn lines(rows: &RowBatch) -> Vec<String> {
    let line = |row: usize| {
        let vectors = rows.vectors.iter().map(|(column, vectors)| {
            let VectorInput::Packed { bytes, .. } = vectors else { panic!("packed vectors") };
            let mut nulls = rows.null_vectors.iter().filter(|(id, _)| id == column);
            let is_null = nulls.any(|(_, of)| of.contains(row.try_into().expect("few")));
            (!is_null).then(|| bytes.chunks(bytes.len() / rows.ids.len()).nth(row))
        });
        let scalars: Vec<_> = rows.scalars.iter().map(|(_, array)| array.slice(row, 1)).collect();
        format!("{} {:?} {scalars:?}", rows.ids.get(row), vectors.collect::<Vec<_>>())
    };
    (0..rows.ids.len()).map(line).collect()
}

/// Asks everything, without a filter and with one.
pub(super) fn answers(collection: &CollectionHandle) -> Vec<String> {
    let backwards: Vec<_> = (0..IDS).rev().chain([5, 5, 9]).collect();
    let ids = ids(collection.spec.schema.id_type(), &backwards);
    let get = Get { ids, columns: vec!["**".into()], partial_ok: false };
    let mut all = lines(&collection.get(&get, &Cancel::never()).expect("rows").rows);
    for filter in [None, Some(filter("word < 'word 6' or team = 0"))] {
        let rows = Count { filter, partial_ok: false };
        all.push(wait(|done| collection.count(&rows, Cancel::never(), done)).to_string());
        all.extend(searches(collection, &rows));
        all.extend(scrolls(collection, &rows));
        all.push(aggregate(collection, &rows));
        let export = wait(|done| collection.export(&rows, Cancel::never(), done));
        let exported = crate::segments::export::pages(&export).flat_map(|rows| lines(&rows));
        let mut exported: Vec<_> = exported.collect();
        exported.sort();
        all.extend(exported);
    }
    all
}

fn searches(collection: &CollectionHandle, rows: &Count) -> Vec<String> {
    let of = |floats: &[f32]| Search {
        vector_column: "v".into(),
        effort: Effort::Exact,
        columns: vec!["*".into()],
        filter: rows.filter.clone(),
        ..Search::new(VectorInput::Floats(floats.to_vec()), 7)
    };
    let (one, batch) = (of(&[3.0, 5.0]), of(&[1.0, 1.0, 4.0, 5.0, 8.0, 2.0]));
    let group_by = Some(GroupHits { column: "word".into(), size: 3 });
    let mut asked = vec![
        Search { offset: 2, ..batch.clone() },
        Search { vector_column: "w".into(), ..one.clone() },
        Search { k: 50, radius: Some(17.0), inner_radius: Some(2.0), ..batch.clone() },
        Search { k: 4, offset: 1, group_by, ..batch },
        Search { k: 25, cursor: Some(Vec::new()), ..one },
    ];
    let mut all = Vec::new();
    while let Some(search) = asked.pop() {
        let answer = wait(|done| collection.search(search.clone(), Cancel::never(), done));
        all.push(format!("{} rows, {:?}", answer.report.passing_rows, answer.report.recall));
        for hits in answer.results {
            all.push(format!("{:?} {:?} {:?}", hits.scores, hits.groups, hits.next));
            all.extend(lines(&hits.rows));
            asked.extend(hits.next.map(|next| Search { cursor: Some(next), ..search.clone() }));
        }
    }
    all
}

fn scrolls(collection: &CollectionHandle, rows: &Count) -> Vec<String> {
    let by = |column: &str, direction| Some(OrderBy { column: column.into(), direction });
    let mut all = Vec::new();
    for order_by in [None, by("word", Direction::Descending), by("id", Direction::Ascending)] {
        let mut next = Some(Vec::new());
        while let Some(cursor) = next {
            let (filter, order_by) = (rows.filter.clone(), order_by.clone());
            let scroll = Scroll { cursor, limit: 25, filter, order_by, ..Scroll::default() };
            let page = wait(|done| collection.scroll(scroll, Cancel::never(), done));
            all.push(format!("{:?} {:?}", page.rows.ids, page.next));
            next = page.next;
        }
    }
    all
}

fn aggregate(collection: &CollectionHandle, rows: &Count) -> String {
    let functions = [Function::Count, Function::Min, Function::Max, Function::Sum, Function::Avg];
    let asked = Aggregate {
        filter: rows.filter.clone(),
        group_by: vec![GroupColumn::new("word")],
        figures: functions.map(|function| Figure { function, column: "team".into() }).into(),
        order: GroupOrder::Count,
        limit: 4,
        partial_ok: false,
    };
    format!("{:?}", wait(|done| collection.aggregate(asked, Cancel::never(), done)))
}
