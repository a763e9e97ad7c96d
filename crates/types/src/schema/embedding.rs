//! Vector columns that get their vectors from a model.

use super::{Column, ColumnType, Schema, check_name};
use crate::limits::{MODEL_TEXT_BYTES_MAX, NAME_BYTES_MAX, TEXTS_MAX};
use crate::{ColumnId, ElementType, Error, Result, ScalarType};
use serde::{Deserialize, Serialize};
use std::borrow::Cow;
use std::collections::BTreeSet;
use std::fmt;

/// The model of a vector column. It holds no address: only a node's configuration does.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Embedding {
    /// Its name in the configuration.
    pub model: String,
    /// The column of the texts.
    pub from: String,
    /// Further columns, whose values follow in a row's text.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub also_from: Vec<String>,
    /// Its name at its endpoint. A node whose configuration gives another one does not embed.
    pub own_name: String,
    /// Put before the text of a search.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub query_prefix: String,
    /// Put before the text of a row.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub row_prefix: String,
    /// The model's vector of a fixed text, in a short form. Empty until rows are first embedded.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub fingerprint: String,
}

impl Embedding {
    /// Whether both give every row the same vector.
    pub fn embeds_rows_like(&self, other: &Self) -> bool {
        self.sources().eq(other.sources())
            && (&self.own_name, &self.row_prefix) == (&other.own_name, &other.row_prefix)
    }

    /// The columns of the texts.
    pub fn sources(&self) -> impl Iterator<Item = &str> + Clone {
        [&self.from].into_iter().chain(&self.also_from).map(String::as_str)
    }

    /// Their names for a message.
    pub fn named_sources(&self) -> String {
        format!("`{}`", Vec::from_iter(self.sources()).join("`, `"))
    }

    /// The text that a model gets for the values of a row. None if all are blank.
    pub fn text<'a>(values: impl IntoIterator<Item = &'a str>) -> Option<Cow<'a, str>> {
        let values = values.into_iter().filter(|value| !value.trim().is_empty());
        values.map(Cow::Borrowed).reduce(|text, next| text + "\n\n" + next)
    }
}

impl fmt::Display for Embedding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { model, own_name, query_prefix, row_prefix, .. } = self;
        write!(f, "{} by {model} ({own_name})", self.named_sources())?;
        for (name, prefix) in [("query_prefix", query_prefix), ("row_prefix", row_prefix)] {
            if !prefix.is_empty() {
                write!(f, ", {name} {prefix:?}")?;
            }
        }
        Ok(())
    }
}

impl Schema {
    /// The vector columns that have a model.
    pub fn embeddings(&self) -> impl Iterator<Item = (&Column, &Embedding)> {
        self.columns.iter().filter_map(|column| Some((column, column.embed.as_deref()?)))
    }

    /// The column with a model of that name. For the empty name it is the default vector column, or
    /// else the only one with a model.
    ///
    /// # Errors
    /// [`Invalid`](crate::ErrorKind::Invalid) naming the columns that have a model.
    pub fn embedded_column(&self, name: &str) -> Result<(&Column, &Embedding)> {
        let meant = self.vector_column(name).ok().map(|(column, _)| column.id);
        let is_only = name.is_empty() && self.embeddings().count() == 1;
        self.embeddings().find(|(column, _)| is_only || Some(column.id) == meant).ok_or_else(|| {
            let known = Vec::from_iter(self.embeddings().map(|(column, _)| column.name.as_str()));
            let known = known.join("`, `");
            let name: String = name.chars().take(NAME_BYTES_MAX).collect();
            Error::invalid(match (known.is_empty(), name.is_empty()) {
                (true, _) => "no column of the collection has a model; declare one with `embed`, or give a vector".to_owned(),
                (false, true) => format!("several columns have a model; name one of `{known}`"),
                (false, false) => format!("there is no column `{name}` with a model; there are `{known}`"),
            })
        })
    }

    /// The same schema, in which a column that has a model and no fingerprint has this one.
    #[must_use]
    pub fn with_fingerprint(mut self, column: ColumnId, fingerprint: &str) -> Self {
        let own = self.columns.iter_mut().filter(|of| of.id == column);
        for embed in own.filter_map(|of| of.embed.as_mut()).filter(|of| of.fingerprint.is_empty()) {
            fingerprint.clone_into(&mut embed.fingerprint);
        }
        self
    }

    /// Refuses an update of these columns that sets a text, and not its vector.
    ///
    /// # Errors
    /// [`Unavailable`](crate::ErrorKind::Unavailable), since only a write that has met a change of
    /// the declaration gets this far.
    pub fn check_embedded(&self, is_set: impl Fn(ColumnId) -> bool) -> Result<()> {
        let has_text = |embed: &Embedding| {
            embed.sources().filter_map(|name| self.column(name)).any(|of| is_set(of.id))
        };
        match self.embeddings().find(|(column, embed)| has_text(embed) && !is_set(column.id)) {
            None => Ok(()),
            Some((Column { name, .. }, embed)) => Err(Error::unavailable(format!(
                "column `{name}` is now embedded from {}, and the update lacks its vectors; try again",
                embed.named_sources()
            ))),
        }
    }

    pub(super) fn check_embeddings(&self) -> Result<()> {
        self.embeddings().try_for_each(|(column, embed)| self.check_embedding(column, embed))
    }

    fn check_embedding(&self, column: &Column, embed: &Embedding) -> Result<()> {
        let Embedding { model, own_name, query_prefix, row_prefix, fingerprint, .. } = embed;
        let wrong = |reason: String| {
            Err(Error::invalid(format!("`embed` of column `{}` {reason}", column.name)))
        };
        let floats = [ElementType::F32, ElementType::F16, ElementType::Bf16];
        if !matches!(column.kind, ColumnType::Vector(kind) if floats.contains(&kind.element())) {
            return wrong("needs one dense vector of f32, f16 or bf16 a row".to_owned());
        }
        check_name("model", model)?;
        let is_text =
            |of: &&Column| matches!(of.kind, ColumnType::Scalar { scalar: ScalarType::String, .. });
        let texts = Vec::from_iter(self.columns.iter().filter(is_text).map(|of| of.name.as_str()));
        let sources = embed.sources().count();
        if sources > TEXTS_MAX || BTreeSet::from_iter(embed.sources()).len() < sources {
            return wrong(format!("is from a column twice, or from more than {TEXTS_MAX}"));
        }
        if let Some(from) = embed.sources().find(|from| !texts.contains(from)) {
            let from: String = from.chars().take(NAME_BYTES_MAX).collect();
            let known = if texts.is_empty() {
                "none".to_owned()
            } else {
                format!("`{}`", texts.join("`, `"))
            };
            return wrong(format!(
                "is from `{from}`, which is no column of strings; there are {known}"
            ));
        }
        let max = MODEL_TEXT_BYTES_MAX;
        let given = [
            ("own_name", own_name),
            ("query_prefix", query_prefix),
            ("row_prefix", row_prefix),
            ("fingerprint", fingerprint),
        ];
        match given.into_iter().find(|(_, text)| text.len() > max) {
            Some((name, text)) => {
                wrong(format!("has {} bytes in {name}, the limit is {max}", text.len()))
            }
            None => Ok(()),
        }
    }
}
