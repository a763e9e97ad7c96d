//! The view that all formats give of a file: named columns, and one row at a time.

use crate::error::Result;
use crate::input::text::TextRow;
use crate::values::cell::Cell;
use vicinal_types::{ElementType, Metric, ScalarType};

/// One pass over a file. A new table stands in front of its first row.
pub trait Table: Send {
    /// The facts about the file so far. Fields and notes may be added by later rows.
    fn header(&self) -> &Header;

    /// Tells which fields will be asked for, before the first row. The others may then be absent.
    fn select(&mut self, _wanted: &[bool]) {}

    /// Tells how many rows will be asked for at most, before the first.
    fn limit(&mut self, _rows: u64) {}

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
pub struct Header {
    /// The columns.
    pub fields: Vec<Field>,
    /// None: only reading them tells.
    pub rows: Option<u64>,
    /// The YAML of the collection that the file was exported from.
    pub declaration: Option<String>,
    /// The metric that the vectors are meant for.
    pub metric: Option<Metric>,
    /// Guesses and omissions that the user should hear of.
    pub notes: Vec<String>,
    /// The field of a database whose values are known to tell the rows apart.
    pub ids: Option<usize>,
    /// Whether a database declares all types, so that its first rows are enough for the survey.
    pub is_typed: bool,
}

/// A column as its file declares it.
#[derive(Clone, Debug)]
pub struct Field {
    /// Its name there.
    pub name: String,
    /// None: the values decide.
    pub scalar: Option<ScalarType>,
    /// For typed lists of numbers, the element type that they would have as vectors.
    pub element: Option<ElementType>,
    /// Whether a row may lack a value.
    pub is_nullable: bool,
    /// Whether our own export marks it as a JSON column. No guess then takes it for vectors.
    pub is_document: bool,
    /// The name of its type, if values of that type cannot be read.
    pub foreign_type: Option<String>,
    /// Set if a database declares it as vectors.
    pub vectors: Option<Declared>,
}

/// Vectors as a database declares them.
#[derive(Clone, Debug)]
pub struct Declared {
    /// What a row has.
    pub form: VectorForm,
    /// The numbers of a vector. Eight bits count as one.
    pub len: usize,
    /// How the database stores them.
    pub element: ElementType,
    /// The metric, or its name if Vicinal lacks it. None if the database does not tell.
    pub metric: Option<std::result::Result<Metric, String>>,
}

/// What a row has in a column of vectors.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum VectorForm {
    /// One dense vector.
    Dense,
    /// One sparse vector.
    Sparse,
    /// Several dense vectors.
    Multi,
}

/// Begins a pass over the rows of a database.
pub type Opener = Box<dyn Fn() -> Box<dyn Table> + Send>;

impl Field {
    /// A nullable column whose values decide its type.
    pub fn untyped(name: impl Into<String>) -> Self {
        Self {
            name: name.into(),
            scalar: None,
            element: None,
            is_nullable: true,
            is_document: false,
            foreign_type: None,
            vectors: None,
        }
    }
}
