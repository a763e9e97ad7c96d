//! Keys that are too long for an id. The row gets a stand-in, and a hidden column keeps the key.

use super::batch::{Batch, Keys};
use super::cells::{Cells, Column};
use crate::context::Context;
use crate::failure::{Code, Failure, Outcome};
use crate::notes::{KEY_COLUMN, Notes};
use crate::stand_ins;
use crate::view::View;
use vicinal_api::v1;
use vicinal_service::NotesChange;
use vicinal_types::ErrorKind;
use vicinal_types::limits::ID_BYTES_MAX;

/// The long keys of a batch. Empty if it has none.
pub(super) struct LongKeys(Vec<Option<String>>);

impl LongKeys {
    /// Moves them into their column, which the collection gets if it lacks it.
    pub(super) async fn take(cx: &Context, view: &View, batch: &mut Batch) -> Outcome<Self> {
        let keys = match &mut batch.keys {
            Keys::Strings(keys) if keys.iter().any(|key| key.len() > ID_BYTES_MAX) => keys,
            Keys::Strings(_) | Keys::Ints(_) => return Ok(Self(Vec::new())),
        };
        if view.key_column.is_none() {
            add_column(cx, view).await?;
        }
        let long = Vec::from_iter(keys.iter_mut().map(stand_ins::shorten_key));
        let cells = Cells::Strings(long.iter().cloned().map(Option::unwrap_or_default).collect());
        let nulls = long.iter().map(Option::is_none).collect();
        batch.columns.push(Column { nulls, ..Column::new(KEY_COLUMN, cells) });
        Ok(Self(long))
    }

    /// The keys of the batch's rows, given the ids that they were written with.
    pub(super) fn restore(self, ids: Keys) -> Keys {
        let Keys::Strings(mut ids) = ids else { return ids };
        for (id, long) in ids.iter_mut().zip(self.0) {
            // It may have got an automatic key instead.
            if let Some(key) = long.filter(|_| stand_ins::is_one(id)) {
                *id = key;
            }
        }
        Keys::Strings(ids)
    }
}

async fn add_column(cx: &Context, view: &View) -> Outcome<()> {
    cx.check_stand_ins()?;
    let column = v1::ScalarColumn {
        name: KEY_COLUMN.to_owned(),
        r#type: v1::ScalarType::String.into(),
        nullable: true,
        ..Default::default()
    };
    let notes = Notes { has_long_keys: true, ..view.notes.clone() }.stored();
    let added =
        cx.native.add_column_for_rows(column, NotesChange::new(&view.collection, notes)).await;
    // Another writer may have been first.
    let now = cx.fresh_view(view.database(), view.name()).await?;
    match added {
        _ if now.id() == view.id() && now.key_column.is_some() => Ok(()),
        Err(error) if error.kind() != ErrorKind::Conflict => Err(error.into()),
        Ok(()) | Err(_) => Err(Failure::new(
            Code::SchemaMismatch,
            "the collection was changed meanwhile; try again",
        )),
    }
}
