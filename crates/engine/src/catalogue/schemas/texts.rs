//! Adding, changing and dropping text indexes.

use serde::{Deserialize, Serialize};
use std::sync::Arc;
use vicinal_types::{ColumnId, Error, Result, Schema, TextIndex, WordLists};

use crate::request::Change;

/// A change of one text index.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum TextChange {
    /// Adds it. The catalogue assigns its number.
    Add(TextIndex),
    /// Drops the one of this name. Its columns stay.
    Drop(String),
}

impl TextChange {
    /// The schema after it. A new index gets the number `id`.
    pub(crate) fn apply(self, schema: &Schema, id: ColumnId) -> Result<Schema> {
        let mut texts = schema.texts().to_vec();
        match self {
            Self::Add(TextIndex { name, .. }) if named(schema, &name).is_some() => {
                return Err(Error::already_exists(format!(
                    "there is a text index `{name}` already"
                )));
            }
            Self::Add(index) => texts.push(TextIndex { id, ..index }),
            Self::Drop(name) if named(schema, &name).is_none() => {
                return Err(Error::not_found(format!("there is no text index `{name}`")));
            }
            Self::Drop(name) => texts.retain(|index| index.name != name),
        }
        Schema::with_texts(schema.id_type(), schema.columns().to_vec(), texts)
    }
}

/// The indexes after a declaration. Those that stay keep their numbers, and new ones take `ids`.
pub(super) fn declared(
    from: &Schema,
    to: &Schema,
    ids: impl Iterator<Item = ColumnId>,
) -> Result<Vec<TextIndex>> {
    let declare = |(index, id): (&TextIndex, _)| match named(from, &index.name) {
        None => Ok(TextIndex { id, ..index.clone() }),
        Some(known) if known.has_words_of(index) => Ok(TextIndex {
            id: known.id,
            analysis: known.analysis,
            successor: known.successor,
            lists: Arc::new(WordLists::clone(&index.lists)),
            ..index.clone()
        }),
        Some(known) => Err(Error::invalid(format!(
            "text index `{}` ({known}) can change only its k1 and b, stop words and synonyms; declare the new one under another name, and make it `default_text`",
            known.name
        ))),
    };
    to.texts().iter().zip(ids).map(declare).collect()
}

/// What a declaration would change.
pub(super) fn changes(from: &Schema, to: &Schema) -> Vec<Change> {
    let mut changes = Vec::new();
    let mut compare = |field: String, both: [Option<String>; 2]| {
        let [from, to] = both.map(|text| text.unwrap_or_else(|| "none".to_owned()));
        changes.extend((from != to).then_some(Change { field, from, to }));
    };
    let added = to.texts().iter().filter(|index| named(from, &index.name).is_none());
    for TextIndex { name, .. } in from.texts().iter().chain(added) {
        let both = [from, to].map(|schema| named(schema, name));
        if let [Some(was), Some(is)] = both {
            compare(format!("texts.{name}.k1"), [was, is].map(|of| Some(of.k1.to_string())));
            compare(format!("texts.{name}.b"), [was, is].map(|of| Some(of.b.to_string())));
            let [from, mut to] = [was, is].map(|of| of.lists.to_string());
            to += if from == to && was.lists != is.lists { ", with other words" } else { "" };
            compare(format!("texts.{name}.words"), [Some(from), Some(to)]);
        } else {
            compare(format!("texts.{name}"), both.map(|index| index.map(ToString::to_string)));
        }
    }
    if let [Ok(was), Ok(is)] = [from, to].map(|schema| schema.text_index("")) {
        compare("default_text".to_owned(), [was, is].map(|of| Some(format!("`{}`", of.name))));
    }
    changes
}

fn named<'a>(schema: &'a Schema, name: &str) -> Option<&'a TextIndex> {
    schema.texts().iter().find(|index| index.name == name)
}
