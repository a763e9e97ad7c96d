//! Changes a collection's declaration and its notes in one command.

use crate::context::Context;
use crate::failure::{Code, Failure, Outcome};
use crate::notes::{DYNAMIC_COLUMN, Notes};
use crate::stand_ins;
use crate::view::View;
use std::sync::Arc;
use vicinal_api::v1;
use vicinal_service::{Name, NotesChange, declaration_out};
use vicinal_types::ErrorKind;

/// How often a change is decided anew. Each time another has come first, so this many callers can
/// change one thing at once.
pub(super) const ATTEMPTS_MAX: usize = 256;

/// So many of the latest long names stay in the notes although they are not in use. They may be about to be.
const SPARE_NAMES: usize = 64;

/// A collection as it is to be.
#[derive(Clone, PartialEq)]
pub(super) struct Draft {
    pub(super) notes: Notes,
    pub(super) spec: v1::CollectionSpec,
}

/// Has `decide` edit a draft of the collection, and applies what differs. Returns the view that it
/// has seen.
pub(super) async fn change(
    cx: &Context,
    Name { database: db_name, name }: Name<'_>,
    decide: impl Fn(&View, &mut Draft) -> Outcome<()>,
) -> Outcome<Arc<View>> {
    for _ in 0..ATTEMPTS_MAX {
        let view = cx.fresh_view(db_name, name).await?;
        let before = Draft { notes: view.notes.clone(), spec: declaration_out(&view.collection) };
        let mut draft = before.clone();
        decide(&view, &mut draft)?;
        if draft == before {
            return Ok(view);
        }
        draft.stamp(&before, cx.timestamp());
        let notes = NotesChange::new(&view.collection, draft.notes.stored());
        let outcome = if draft.spec == before.spec {
            cx.native.set_notes(notes).await
        } else {
            let request = v1::ApplyCollectionRequest {
                database: view.database().to_owned(),
                spec: Some(draft.spec),
                drop_columns: true,
                ..Default::default()
            };
            cx.native.apply_with_notes(request, notes).await.map(drop)
        };
        match outcome {
            Err(error) if error.kind() == ErrorKind::Conflict => {}
            outcome => return Ok(outcome.map(|()| view)?),
        }
    }
    Err(crowded(name))
}

/// Returns our name for a name or an alias that a collection is about to get. A long one is noted first.
pub(super) async fn announce(cx: &Context, view: &View, name: &str) -> Outcome<String> {
    if let Some(long) = cx.long_name(name)? {
        let decide = |view: &View, draft: &mut Draft| {
            let (aliases, noted) = (cx.aliases_of(view), &mut draft.notes.long_names);
            noted.retain(|known| *known != long);
            noted.push(long.clone());
            let latest = noted.split_off(noted.len().saturating_sub(SPARE_NAMES));
            noted.retain(|known| view.is_called(known) || aliases.contains(known));
            noted.extend(latest);
            Ok(())
        };
        change(cx, Name::new(view.database(), view.name()), decide).await?;
    }
    Ok(stand_ins::name(name).into_owned())
}

pub(super) fn crowded(name: &str) -> Failure {
    let reason = format!("{name} was changed {ATTEMPTS_MAX} times meanwhile; try again");
    Failure::new(Code::Unavailable, reason)
}

impl Draft {
    pub(super) fn is_dynamic(&self) -> bool {
        self.spec.columns.iter().any(|column| column.name == DYNAMIC_COLUMN)
    }

    pub(super) fn make_dynamic(&mut self) {
        self.notes.dynamic_field_id = self.notes.take_field_id();
        self.spec.columns.push(v1::ScalarColumn {
            name: DYNAMIC_COLUMN.to_owned(),
            r#type: v1::ScalarType::Json.into(),
            nullable: true,
            ..Default::default()
        });
    }

    pub(super) fn texts(&mut self) -> &mut Vec<v1::TextIndex> {
        &mut self.spec.texts.get_or_insert_default().indexes
    }

    /// Tells clients to read the schema again, if it has changed.
    fn stamp(&mut self, before: &Self, now: u64) {
        let (old, new) = (&before.notes, &mut self.notes);
        let has_new_fields = old.fields != new.fields
            || old.functions != new.functions
            || old.dynamic_field_id != new.dynamic_field_id;
        new.schema_version += i32::from(has_new_fields);
        if has_new_fields
            || old.properties != new.properties
            || old.consistency_level != new.consistency_level
        {
            // Another node's clock may have been ahead.
            new.updated = now.max(old.updated + 1);
        }
    }
}

pub(super) fn int_value(value: i64) -> v1::Value {
    v1::Value { kind: Some(v1::value::Kind::IntValue(value)) }
}
