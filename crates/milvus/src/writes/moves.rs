//! Refuses a write that would take a row out of another partition.
//!
//! Milvus would keep both rows. We have one for each key, so the first would be lost.

use super::batch::{Batch, Key};
use super::cells::{Cells, Column};
use super::writer::{Expecting, HIDDEN_ROUNDS, Writer};
use crate::failure::{Failure, Outcome};
use std::collections::HashMap;
use std::slice::from_ref;

/// Checks that each key has one value in a column, in the batch and in the stored rows.
pub(super) async fn check(
    writer: &Writer<'_>,
    batch: &Batch,
    column: Option<&String>,
) -> Outcome<()> {
    let Some(column) = column else { return Ok(()) };
    compare(batch, &writer.stored(&batch.keys, from_ref(column), false).await?, column)
}

/// Inserts rows with a partition key. Each has its own value, so no condition can stop a second writer
/// between the check and the write. The versions of the rows do.
pub(super) async fn insert(
    writer: &mut Writer<'_>,
    mut batch: Batch,
    column: &String,
) -> Outcome<()> {
    compare(&batch, &[], column)?;
    batch = batch.last_of_each_key();
    let mut refusals = vec![0; batch.keys.len()];
    for round in 0.. {
        let stored = writer.stored(&batch.keys, from_ref(column), true).await?;
        compare(&batch, &stored, column).map_err(|failure| writer.failed(failure))?;
        let versions = versions(&batch, &stored);
        let open =
            writer.put(Expecting { batch: batch.clone(), versions: versions.clone() }).await?;
        if open.is_empty() {
            break;
        }
        batch = batch.pick(&open);
        refusals =
            open.iter().map(|row| refusals[*row] + u32::from(versions[*row].is_empty())).collect();
        writer
            .check_none_hidden(refusals.iter().filter(|count| **count >= HIDDEN_ROUNDS).count())?;
        writer.pause_after_conflict(round, open.len()).await?;
    }
    Ok(())
}

fn compare(batch: &Batch, stored: &[Expecting], name: &str) -> Outcome<()> {
    let mut homes = HashMap::new();
    for part in [batch].into_iter().chain(stored.iter().map(|part| &part.batch)) {
        let Some(column) = part.columns.iter().find(|column| column.name == name) else { continue };
        for (row, key) in part.keys.iter().enumerate() {
            let home = value(column, row);
            if *homes.entry(key).or_insert(home) != home {
                return Err(refusal(key));
            }
        }
    }
    Ok(())
}

/// One for each row of the batch. It is empty for a new key.
fn versions(batch: &Batch, stored: &[Expecting]) -> Vec<String> {
    let known: HashMap<_, _> =
        stored.iter().flat_map(|part| part.batch.keys.iter().zip(&part.versions)).collect();
    batch.keys.iter().map(|key| known.get(&key).copied().cloned().unwrap_or_default()).collect()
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
        "the primary key {key} has a row in another partition, and unlike Milvus, Vicinal keeps one row for each key; make keys unique in the collection, or delete that row first"
    ))
}
