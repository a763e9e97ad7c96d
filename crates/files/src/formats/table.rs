//! The view that all formats give of a file: named columns, and one row at a time.

use crate::error::Result;
use crate::input::text::TextRow;
use crate::values::cell::Cell;
use vicinal_types::{ElementType, Metric, ScalarType};

/// One pass over a file. A new table stands in front of its first row.
pub(crate) trait Table: Send {
    /// The facts about the file so far. Fields and notes may be added by later rows.
    fn header(&self) -> &Header;

    /// Tells which fields will be asked for, before the first row. The others may then be absent.
    fn select(&mut self, _wanted: &[bool]) {}

    /// Moves to the next row; false at the end. After an error or the end it is not called again.
    fn advance(&mut self) -> Result<bool>;

    /// A value of the current row, which must have no fault.
    fn cell(&self, field: usize) -> Cell<'_>;

    /// The current row of a text file.
    fn text_row(&self) -> Option<&TextRow> {
        None
    }
}

/// The facts about a file as a whole.
#[derive(Clone, Debug, Default)]
pub(crate) struct Header {
    pub(crate) fields: Vec<Field>,
    /// None: only reading them tells.
    pub(crate) rows: Option<u64>,
    /// The YAML of the collection that the file was exported from.
    pub(crate) declaration: Option<String>,
    /// The metric that the vectors are meant for.
    pub(crate) metric: Option<Metric>,
    /// Guesses and omissions that the user should hear of.
    pub(crate) notes: Vec<String>,
}

/// A column as its file declares it.
#[derive(Clone, Debug)]
pub(crate) struct Field {
    pub(crate) name: String,
    /// None: the values decide.
    pub(crate) scalar: Option<ScalarType>,
    /// For typed lists of numbers, the element type that they would have as vectors.
    pub(crate) element: Option<ElementType>,
    pub(crate) is_nullable: bool,
    /// The name of its type, if values of that type cannot be read.
    pub(crate) foreign_type: Option<String>,
}

impl Field {
    pub(crate) fn untyped(name: impl Into<String>) -> Self {
        Self {
            name: name.into(),
            scalar: None,
            element: None,
            is_nullable: true,
            foreign_type: None,
        }
    }
}
