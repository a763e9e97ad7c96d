//! Refuses a write that would take a row out of another partition.
//!
//! Milvus would keep both rows. We have one for each key, so the first would be lost.

use super::batch::{Batch, Key};
use super::cells::{Cells, Column};
use super::writer::Writer;
use crate::failure::{Failure, Outcome};
use std::collections::HashMap;

/// Checks that each key has one value in a column, in the batch and in the stored rows.
pub(super) async fn check(
    writer: &Writer<'_>,
    batch: &Batch,
    column: Option<&String>,
) -> Outcome<()> {
    let Some(given) = batch.columns.iter().find(|given| Some(&given.name) == column) else {
        return Ok(());
    };
    let stored = writer.stored(&batch.keys, std::slice::from_ref(&given.name)).await?;
    let stored = stored.iter().filter_map(|part| Some((&part.keys, part.columns.first()?)));
    let mut homes = HashMap::new();
    for (keys, column) in [(&batch.keys, given)].into_iter().chain(stored) {
        for (row, key) in keys.iter().enumerate() {
            let home = value(column, row);
            if *homes.entry(key).or_insert(home) != home {
                return Err(refusal(key));
            }
        }
    }
    Ok(())
}

fn value(column: &Column, row: usize) -> Option<Key<'_>> {
    if let Cells::Strings(texts) = &column.cells {
        return Some(Key::String(&texts[row]));
    }
    let Cells::Ints(numbers) = &column.cells else { return None };
    Some(Key::Int(numbers[row]))
}

fn refusal(key: Key<'_>) -> Failure {
    let key = match key {
        Key::Int(key) => key.to_string(),
        Key::String(key) => format!("{key:?}"),
    };
    Failure::invalid(format!(
        "the primary key {key} has a row in another partition, and unlike Milvus, Vicinal keeps one row for each key; nothing was written; make keys unique in the collection, or delete that row first"
    ))
}
