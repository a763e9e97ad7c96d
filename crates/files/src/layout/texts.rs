//! Finds the columns of the text index that an import declares.

use super::draft::{Draft, find, lookup};
use super::{ScalarColumn, TextChoice};
use crate::error::{FileError, Result};
use vicinal_types::{ArrayItem, ScalarType};

const TEXTS: [ScalarType; 2] = [ScalarType::String, ScalarType::Array(ArrayItem::String)];

/// Settles the types of new columns, so that titles like `1984` stay text.
pub(super) fn reserve(draft: &mut Draft<'_>) -> Result<()> {
    if draft.purpose.spec().is_some() {
        return Ok(());
    }
    for (name, _) in &draft.choices.text.columns {
        let at = find(draft.source, name, draft.source.scalar_side())?;
        let own = draft.column(at).scalar();
        let is_settled = TEXTS.contains(&own) || draft.column(at).field.scalar.is_some();
        let scalar =
            *draft.types.entry(at).or_insert(if is_settled { own } else { ScalarType::String });
        if !TEXTS.contains(&scalar) {
            return Err(FileError(format!(
                "--text {name}: the column holds {scalar} values, not text; --type {name}=string makes text of them"
            )));
        }
    }
    Ok(())
}

/// The index, with the names that its columns have in the collection.
pub(super) fn choose(draft: &Draft<'_>, scalars: &[ScalarColumn]) -> Result<TextChoice> {
    let mut text = draft.choices.text.clone();
    for (name, _) in text.columns.iter_mut().filter(|(name, _)| !draft.is_declared(name)) {
        let at = lookup(draft.source, name, draft.source.scalar_side());
        let column = scalars.iter().find(|column| Some(column.from) == at);
        let column = column.ok_or_else(|| FileError(format!("--text {name}: that is no scalar column of the collection; name a column of strings that is imported")))?;
        name.clone_from(&column.name);
    }
    Ok(text)
}
