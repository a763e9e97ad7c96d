//! Which column of the files goes where in a collection, and as which type.

mod draft;
mod ids;
mod packing;
mod scalars;
mod vectors;

pub use ids::IdSource;

use crate::error::Result;
use crate::source::Source;
use crate::values::packed::NumberType;
use draft::Draft;
use vicinal_client::{CollectionSpec, proto};
use vicinal_filter::DateOrder;
use vicinal_types::limits::COLUMNS_MAX;
use vicinal_types::{ElementType, IdType, Metric, ScalarType, ScalarValue, VectorType};

/// The user's wishes about columns. A renamed column goes by either of its names.
#[derive(Clone, Debug, Default)]
pub struct Choices {
    /// The column of ids.
    pub id: Option<String>,
    /// The vectors. If there are none, they are guessed.
    pub vectors: Vec<VectorChoice>,
    /// Columns that are not imported.
    pub leave_out: Vec<String>,
    /// Types that overrule those of the survey.
    pub types: Vec<(String, ScalarType)>,
    /// The metric of a new collection.
    pub metric: Option<Metric>,
    /// The element type of a new collection.
    pub element: Option<ElementType>,
    /// The type of the numbers in vectors that are bytes or base64.
    pub packed: Option<NumberType>,
}

/// Vectors that the user names.
#[derive(Clone, Debug)]
pub struct VectorChoice {
    /// A column, or `FIRST..LAST` for columns with one number each.
    pub from: String,
    /// The column of the collection, if it has another name.
    pub name: Option<String>,
}

/// Where the rows go.
#[derive(Clone, Copy, Debug)]
pub enum Purpose<'a> {
    /// Into a collection that is made for them.
    Create,
    /// As whole rows into this collection.
    Insert(&'a proto::CollectionSpec),
    /// Into some columns of rows that this collection has.
    Update(&'a proto::CollectionSpec),
}

/// The columns that are imported.
#[derive(Clone, Debug)]
pub struct Layout {
    /// Where the ids come from.
    pub ids: IdSource,
    /// The vector columns.
    pub vectors: Vec<VectorColumn>,
    /// The scalar columns.
    pub scalars: Vec<ScalarColumn>,
    /// Guesses, changes and omissions that the user should hear of.
    pub notes: Vec<String>,
    /// Whether a row leaves the columns alone that it does not mention.
    pub(crate) is_update: bool,
}

/// A vector column of the collection.
#[derive(Clone, Debug)]
pub struct VectorColumn {
    /// Its name there.
    pub name: String,
    /// Its type there.
    pub kind: VectorType,
    /// The element type on the way there. The server rounds to 16 bits, after it has normalised.
    pub sent: ElementType,
    /// Whether rows may have no vector in it.
    pub is_nullable: bool,
    /// One column of the files, or one for each number.
    pub(crate) from: Vec<usize>,
    /// The type of the numbers in values that are bytes or base64.
    pub(crate) packed: NumberType,
    pub(crate) is_base64: bool,
}

/// A scalar column of the collection.
#[derive(Clone, Debug)]
pub struct ScalarColumn {
    /// Its name there.
    pub name: String,
    /// Its type there.
    pub scalar: ScalarType,
    /// Whether it takes nulls.
    pub is_nullable: bool,
    /// The value of rows that do not mention it.
    pub(crate) default: Option<ScalarValue>,
    pub(crate) date_order: Option<DateOrder>,
    pub(crate) from: usize,
}

impl<'a> Purpose<'a> {
    /// The collection, if it exists.
    pub fn spec(self) -> Option<&'a proto::CollectionSpec> {
        match self {
            Self::Create => None,
            Self::Insert(spec) | Self::Update(spec) => Some(spec),
        }
    }

    fn id_type(self) -> Option<IdType> {
        let has_strings = self.spec()?.id_type() == proto::IdType::String;
        Some(if has_strings { IdType::String } else { IdType::Int64 })
    }
}

impl Layout {
    /// Lays out the columns of surveyed files.
    ///
    /// # Errors
    /// A choice that names no column or contradicts the collection, or a column that is missing.
    pub fn new(
        source: &mut Source,
        ids: IdSource,
        choices: &Choices,
        purpose: Purpose<'_>,
    ) -> Result<Self> {
        if source.rows() == Some(0)
            && source.options.rows_max != Some(0)
            && purpose.spec().is_none()
        {
            let state = if source.is_empty() { "it is empty, so it has" } else { "it has" };
            return Err(source.error(format_args!("{state} no rows to make a collection from; export it again, or declare the collection with `vicinal apply`")));
        }
        let mut draft = Draft::new(source, ids.column(), choices, purpose)?;
        let vectors = vectors::choose(&mut draft)?;
        let scalars = scalars::choose(&mut draft)?;
        let (notes, count) = (draft.notes, vectors.len() + scalars.len());
        if count > COLUMNS_MAX {
            return Err(source.error(format_args!(
                "it has {count} columns, a collection takes {COLUMNS_MAX}; use --leave-out, --vector FIRST..LAST for the numbers of a vector, or --type NAME=json to keep an object in one column"
            )));
        }
        if count == 0 {
            let advice = "the collection has none of its columns; name theirs with --rename OLD=NEW or --vector COLUMN=NAME, or add them with `vicinal apply`";
            return Err(source.error([&[advice.to_owned()], &notes[..]].concat().join("; ")));
        }
        Ok(Self { ids, vectors, scalars, notes, is_update: matches!(purpose, Purpose::Update(_)) })
    }

    /// The declaration of a collection with these columns.
    pub fn spec(&self, name: &str) -> CollectionSpec {
        let mut spec = CollectionSpec::new(name).id(self.ids.id_type());
        for vector in &self.vectors {
            spec = spec.vector(&vector.name, vector.kind);
        }
        for ScalarColumn { name, scalar, is_nullable, .. } in &self.scalars {
            spec = if *is_nullable {
                spec.nullable_column(name, *scalar)
            } else {
                spec.column(name, *scalar)
            };
        }
        spec
    }

    /// Bytes of a row's vectors on the wire.
    pub fn vector_bytes(&self) -> usize {
        self.vectors.iter().map(|vector| vector.sent.row_bytes(vector.kind.dim())).sum()
    }
}

/// Only the vector columns that a new collection would get.
pub(crate) fn vectors_only(source: &mut Source, choices: &Choices) -> Result<Vec<VectorColumn>> {
    vectors::choose(&mut Draft::new(source, None, choices, Purpose::Create)?)
}
