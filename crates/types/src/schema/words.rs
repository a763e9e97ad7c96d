//! The text indexes and sparse columns of a schema.

use super::{Column, ColumnType, Schema, check_name};
use crate::column_index::ColumnIndex;
use crate::error::{Error, Result};
use crate::ids::ColumnId;
use crate::limits::{NAME_BYTES_MAX, TEXTS_MAX};
use crate::scalar::{ArrayItem, ScalarType};
use crate::text_index::{TextColumn, TextIndex};
use crate::vector::ElementType;

impl Column {
    /// A column of sparse vectors. Logs and segments treat it as arrays of int64, with an index and
    /// its value in each item.
    pub fn sparse(
        id: ColumnId,
        name: impl Into<String>,
        element: ElementType,
        nullable: bool,
    ) -> Self {
        let stored = Self::scalar(id, name, ScalarType::Array(ArrayItem::Int64), nullable);
        Self { sparse: Some(element), index: ColumnIndex::None, ..stored }
    }
}

impl Schema {
    /// The text indexes, in order of declaration.
    pub fn texts(&self) -> &[TextIndex] {
        &self.texts
    }

    /// The same schema, whose text indexes all have the first analysis.
    #[must_use]
    pub fn with_first_analysis(mut self) -> Self {
        self.texts.iter_mut().for_each(|index| (index.analysis, index.successor) = (1, None));
        self
    }

    /// The columns of sparse vectors.
    pub fn sparse_columns(&self) -> impl Iterator<Item = &Column> {
        self.columns.iter().filter(|column| column.sparse.is_some())
    }

    /// Whether it has a text index, a sparse column or a column with several vectors a row.
    pub fn has_postings(&self) -> bool {
        !self.texts.is_empty() || self.columns.iter().any(Column::has_listed_vectors)
    }

    /// The text index of that name, or else the first one of just that column. For the empty name it
    /// is the declared default, or else the first.
    ///
    /// # Errors
    /// [`Invalid`](crate::ErrorKind::Invalid) naming the indexes there are.
    pub fn text_index(&self, name: &str) -> Result<&TextIndex> {
        let all = || self.texts.iter();
        let found = if name.is_empty() {
            all().find(|index| index.is_default).or(self.texts.first())
        } else {
            let is_of_column = |index: &&TextIndex| index.columns.len() == 1 && index.reads(name);
            all().find(|index| index.name == name).or_else(|| all().find(is_of_column))
        };
        found.ok_or_else(|| unknown("text index", name, all().map(|of| &of.name), "under `texts`"))
    }

    /// The sparse column of that name, or the only one if `name` is empty.
    ///
    /// # Errors
    /// [`Invalid`](crate::ErrorKind::Invalid) naming the columns there are.
    pub fn sparse_column(&self, name: &str) -> Result<&Column> {
        let is_only = name.is_empty() && self.sparse_columns().count() == 1;
        self.sparse_columns().find(|column| is_only || column.name == name).ok_or_else(|| {
            let known = self.sparse_columns().map(|of| &of.name);
            unknown("sparse column", name, known, "with `sparse: true`")
        })
    }

    pub(super) fn check_texts(&self) -> Result<()> {
        let count = self.texts.len();
        if count > TEXTS_MAX {
            return Err(Error::invalid(format!(
                "{count} text indexes are more than the limit of {TEXTS_MAX}"
            )));
        }
        for (at, index) in self.texts.iter().enumerate() {
            check_name("text index", &index.name)?;
            index.columns.iter().try_for_each(|column| self.check_text_column(index, column))?;
            index.check()?;
            let earlier = &self.texts[..at];
            if earlier.iter().any(|other| other.name == index.name) {
                return Err(index.wrong("is named twice"));
            }
            let mut ids = earlier.iter().map(|of| of.id).chain(self.columns.iter().map(|of| of.id));
            if ids.any(|id| id == index.id) {
                return Err(index.wrong("has a number that is used twice"));
            }
        }
        Ok(())
    }

    fn check_text_column(
        &self,
        index: &TextIndex,
        TextColumn { name, .. }: &TextColumn,
    ) -> Result<()> {
        let is_text = |column: &&Column| {
            matches!(
                column.kind,
                ColumnType::Scalar {
                    scalar: ScalarType::String | ScalarType::Array(ArrayItem::String),
                    ..
                }
            )
        };
        check_name("column", name)?;
        let texts = Vec::from_iter(self.columns.iter().filter(is_text).map(|of| of.name.as_str()));
        if texts.contains(&name.as_str()) {
            return Ok(());
        }
        let known =
            if texts.is_empty() { "none".to_owned() } else { format!("`{}`", texts.join("`, `")) };
        Err(index.wrong(format!(
            "reads `{name}`, which is no column of strings or of arrays of strings; there are {known}"
        )))
    }
}

pub(super) fn unknown<'a>(
    what: &str,
    name: &str,
    known: impl Iterator<Item = &'a String>,
    how: &str,
) -> Error {
    let known = Vec::from_iter(known.map(String::as_str)).join("`, `");
    let name: String = name.chars().take(NAME_BYTES_MAX).collect();
    Error::invalid(match (known.is_empty(), name.is_empty()) {
        (true, _) => format!("the collection has no {what}; declare one {how}"),
        (false, true) => format!("the collection has more than one {what}; name one of `{known}`"),
        (false, false) => format!("there is no {what} `{name}`; there are `{known}`"),
    })
}
