//! Adding and dropping columns and text indexes.

use super::Service;
use super::models::Declaring;
use crate::convert;
use vicinal_access::Object;
use vicinal_api::v1;
use vicinal_engine::{ColumnChange, Kept, NotesChange, TextChange};
use vicinal_gate::Call;
use vicinal_types::{Error, Result, TextIndex};

/// The collection whose columns change.
enum Subject {
    /// A database, and a name or alias.
    Named(String, String),
    /// The collection of these notes, which change with the columns.
    Noted(NotesChange),
}

impl Service {
    pub(crate) async fn add_column(
        &self,
        call: &Call,
        mut request: v1::AddColumnRequest,
    ) -> Result<v1::AddColumnResponse> {
        self.settle_id(call, "AddColumn", &mut request, |asked| &mut asked.options).await?;
        self.add_column_with_notes(call, request, None).await
    }

    pub(super) async fn add_column_with_notes(
        &self,
        call: &Call,
        mut request: v1::AddColumnRequest,
        notes: Option<NotesChange>,
    ) -> Result<v1::AddColumnResponse> {
        if let Some(vector) = request.vector.as_mut().filter(|vector| vector.embed.is_some()) {
            let (database, options) = (&request.database, request.options.as_ref());
            self.catch_up(call, options).await?;
            let name = &call.own_name(&self.local.engine, database, &request.collection)?;
            let place = Declaring { database, name, existing: None };
            self.complete_models(call, place, std::slice::from_mut(vector), options).await?;
        }
        let (scalar, vector, sparse) = (request.column, request.vector, request.sparse);
        let has_other = scalar.is_some() || vector.is_some() || sparse.is_some();
        let change = match (request.text, request.multi) {
            (Some(_), multi) if has_other || multi.is_some() => return Err(text_beside_column()),
            (Some(index), _) => ColumnChange::Text(TextChange::Add(convert::text_index_in(index)?)),
            (None, Some(_)) if has_other => {
                return Err(Error::invalid(
                    "`multi` is set beside another column; add them one by one",
                ));
            }
            (None, Some(multi)) => {
                ColumnChange::Add(Box::new(convert::new_multi_column_in(multi)?), None)
            }
            (None, None) => {
                let (column, index) =
                    convert::new_column_in(scalar, vector, sparse, self.local.index)?;
                ColumnChange::Add(Box::new(column), index)
            }
        };
        let named = Subject::Named(request.database, request.collection);
        let subject = notes.map_or(named, Subject::Noted);
        self.change_columns(call, subject, change, request.options.as_ref()).await?;
        Ok(v1::AddColumnResponse {})
    }

    pub(crate) async fn drop_column(
        &self,
        call: &Call,
        mut request: v1::DropColumnRequest,
    ) -> Result<v1::DropColumnResponse> {
        self.settle_id(call, "DropColumn", &mut request, |asked| &mut asked.options).await?;
        self.drop_column_with_notes(call, request, None).await
    }

    pub(super) async fn drop_column_with_notes(
        &self,
        call: &Call,
        request: v1::DropColumnRequest,
        notes: Option<NotesChange>,
    ) -> Result<v1::DropColumnResponse> {
        let change = match (request.text.is_empty(), request.column.is_empty()) {
            (true, _) => ColumnChange::Drop(request.column),
            (false, true) => ColumnChange::Text(TextChange::Drop(request.text)),
            (false, false) => return Err(text_beside_column()),
        };
        let named = Subject::Named(request.database, request.collection);
        let subject = notes.map_or(named, Subject::Noted);
        let kept = self.change_columns(call, subject, change, request.options.as_ref()).await?;
        Ok(v1::DropColumnResponse {
            drop_id: kept.id.unwrap_or(0),
            not_kept: kept.lacking.unwrap_or_default(),
        })
    }

    /// Replaces a collection's notes, together with a change of its columns if there is one.
    pub(super) async fn set_notes(
        &self,
        call: &Call,
        notes: NotesChange,
        change: Option<ColumnChange>,
        options: Option<&v1::WriteOptions>,
    ) -> Result<()> {
        call.require(Object::Collection(notes.database(), notes.collection()))?;
        self.admit_change(call, notes.database())?;
        self.change(call, options, move |engine, id| engine.set_notes(notes, change, id)).await
    }

    async fn change_columns(
        &self,
        call: &Call,
        subject: Subject,
        change: ColumnChange,
        options: Option<&v1::WriteOptions>,
    ) -> Result<Kept> {
        match &change {
            ColumnChange::Add(column, _) => call.note("column", &column.name),
            ColumnChange::Drop(column) => call.note("column", column),
            ColumnChange::Text(
                TextChange::Add(TextIndex { name, .. }) | TextChange::Drop(name),
            ) => {
                call.note("text", name);
            }
        }
        let (database, name) = match subject {
            Subject::Noted(notes) => {
                // Other protocols have no place for what was kept.
                return self
                    .set_notes(call, notes, Some(change), options)
                    .await
                    .map(|()| Kept::default());
            }
            Subject::Named(database, name) => (database, name),
        };
        self.catch_up(call, options).await?;
        let name = call.own_name(&self.local.engine, &database, &name)?;
        self.admit_change(call, &database)?;
        self.change(call, options, move |engine, request_id| {
            engine.change_columns(&database, &name, change, request_id).map(|(_, kept)| kept)
        })
        .await
    }
}

fn text_beside_column() -> Error {
    Error::invalid("`text` is set beside a column; change them one by one")
}
