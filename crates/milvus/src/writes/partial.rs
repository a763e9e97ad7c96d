//! Upserts that set only the fields that they bring.
//!
//! As in Milvus, the stored rows are read first. Everything is checked before the first write. A write
//! that depends on what was read expects the versions of its rows. Those that have changed meanwhile are
//! read and written again.

use super::arrays::Operations;
use super::batch::{Batch, Keys};
use super::cells::Column;
use super::writer::{Expecting, HIDDEN_ROUNDS, Writer};
use super::{dynamic, fields};
use crate::context::Context;
use crate::failure::{Code, Failure, Outcome};
use crate::view::View;
use vicinal_api::v1;

/// Rows that are read at once. With a JSON object of the largest size each, they fit a message.
const READ_ROWS_MAX: usize = 512;

/// What one round is to write. Each write has the places of its rows in the request.
#[derive(Default)]
struct Round {
    updates: Vec<(Vec<usize>, Expecting)>,
    new_rows: Vec<usize>,
}

/// Updates the rows that exist in whichever partition they are, and adds the others to this one. Returns
/// the keys of all.
pub(super) async fn upsert(
    cx: &Context,
    view: &View,
    mut batch: Batch,
    partition: i32,
    operations: &Operations,
) -> Outcome<Keys> {
    dynamic::check_undeclared(view, &batch.columns)?;
    batch.columns.retain(|column| !dynamic::is_empty(view, column));
    let has_versions = cx.native.has_versions(&view.collection);
    let (mut writer, mut open) = (Writer::once(cx, view), Vec::from_iter(0..batch.keys.len()));
    let mut refusals = vec![0; open.len()];
    for round in 0.. {
        let planned = plan(cx, view, &batch, &open, operations, has_versions).await;
        let Round { updates, new_rows } = planned.map_err(|failure| writer.failed(failure))?;
        open.clear();
        if !new_rows.is_empty() {
            let mut new = batch.pick(&new_rows);
            new.columns.extend(fields::partition(view, partition, new_rows.len()));
            new.columns.extend(fields::expiry(cx, view, new_rows.len()));
            if !view.takes_keys() {
                new.keys = writer.new_keys(new_rows.len()).await?;
                batch.keys.put(&new_rows, new.keys.clone());
                writer.insert(new).await?;
            } else {
                open.extend(writer.add(new).await?.into_iter().map(|at| new_rows[at]));
                open.iter().for_each(|row| refusals[*row] += 1);
            }
        }
        let hidden = open.iter().filter(|row| refusals[**row] >= HIDDEN_ROUNDS).count();
        for (rows, update) in updates {
            open.extend(writer.update(update).await?.into_iter().map(|at| rows[at]));
        }
        writer.check_none_hidden(hidden)?;
        if open.is_empty() {
            break;
        }
        writer.pause_after_conflict(round, open.len()).await?;
    }
    Ok(batch.keys)
}

/// Reads some rows of the request, and checks what is to be written.
async fn plan(
    cx: &Context,
    view: &View,
    batch: &Batch,
    open: &[usize],
    operations: &Operations,
    has_versions: bool,
) -> Outcome<Round> {
    let is_merged =
        |name: &String| view.dynamic_column.as_ref() == Some(name) || operations.of(name).is_some();
    let names =
        Vec::from_iter(batch.columns.iter().map(|column| column.name.clone()).filter(is_merged));
    // An update that only sets fields loses nothing, whatever has come before it.
    let (with_versions, mut round) = (has_versions && !names.is_empty(), Round::default());
    for rows in open.chunks(READ_ROWS_MAX) {
        let keys = batch.keys.pick(rows);
        let (stored, versions) = read(cx, view, keys.clone(), &names, with_versions).await?;
        let (places, mut old_rows, mut found) = (stored.keys.places(), Vec::new(), Vec::new());
        for (row, key) in rows.iter().zip(keys.iter()) {
            match places.get(&key) {
                Some(at) => {
                    old_rows.push(*row);
                    found.push(*at);
                }
                None => round.new_rows.push(*row),
            }
        }
        let mut update = merged(batch.pick(&old_rows), &stored.pick(&found), operations)?;
        update.columns.extend(fields::expiry(cx, view, old_rows.len()));
        if !update.columns.is_empty() {
            let versions = found.iter().filter_map(|at| versions.get(*at).cloned()).collect();
            round.updates.push((old_rows, Expecting { batch: update, versions }));
        }
    }
    if !round.new_rows.is_empty() {
        fields::check_whole(view, &batch.columns)?;
    }
    Ok(round)
}

async fn read(
    cx: &Context,
    view: &View,
    keys: Keys,
    columns: &[String],
    with_versions: bool,
) -> Outcome<(Batch, Vec<String>)> {
    let request = v1::GetRequest {
        database: view.database().to_owned(),
        collection: view.name().to_owned(),
        ids: Some(keys.into_message()),
        columns: columns.to_vec(),
        with_versions,
        ..v1::GetRequest::default()
    };
    let v1::GetResponse { rows, versions, .. } = cx.native.get(request).await?;
    let rows = rows.unwrap_or_default();
    let keys = Keys::of_message(rows.ids);
    let found = Vec::from_iter(rows.columns.into_iter().filter_map(Column::of_answer));
    if keys.len() > 0 && found.len() != columns.len() {
        return Err(Failure::new(Code::SchemaMismatch, "the fields were changed meanwhile"));
    }
    Ok((Batch { keys, columns: found }, versions))
}

/// Joins the columns that were read with those of the request. Both have the same rows.
fn merged(mut given: Batch, stored: &Batch, operations: &Operations) -> Outcome<Batch> {
    for column in &mut given.columns {
        if let Some(old) = stored.columns.iter().find(|old| old.name == column.name) {
            *column = match operations.of(&column.name) {
                Some(operation) => operation.apply(old, column)?,
                None => dynamic::merged(old, column)?,
            };
        }
    }
    Ok(given)
}
