//! Which column of the files goes where in a collection, and as which type.

mod declared;
mod draft;
mod embedded;
mod ids;
mod key;
mod multi;
mod packing;
mod scalars;
mod sparse;
mod texts;
mod vectors;

pub use embedded::{EmbedChoice, EmbeddedColumn};
pub use ids::IdSource;
pub use key::KeySource;

use crate::error::Result;
use crate::source::Source;
use crate::values::packed::NumberType;
use draft::Draft;
use vicinal_client::{CollectionSpec, MultiSpec, SparseSpec, TextSpec, VectorSpec, proto};
use vicinal_filter::DateOrder;
use vicinal_types::limits::COLUMNS_MAX;
use vicinal_types::{ElementType, IdType, Metric, ScalarType, ScalarValue, VectorType};

/// The advice for an import that finds no vectors.
const WITHOUT_VECTORS: &str = "; --text COLUMN or --sparse COLUMN imports a file without them, and --embed MODEL has them made";

/// The user's wishes about columns. A renamed column goes by either of its names.
#[derive(Clone, Debug, Default)]
pub struct Choices {
    /// The column of ids.
    pub id: Option<String>,
    /// The column that names each row's tenant. Ids may then repeat in different tenants.
    pub shard_key: Option<String>,
    /// The vectors. If there are none, they are guessed.
    pub vectors: Vec<VectorChoice>,
    /// The sparse vectors. They are never guessed.
    pub sparse: Vec<VectorChoice>,
    /// The columns with several vectors a row. They are guessed if neither they nor vectors are named.
    pub multi: Vec<VectorChoice>,
    /// The text index.
    pub text: TextChoice,
    /// The model of a new collection.
    pub embed: Option<EmbedChoice>,
    /// The vector columns of an existing collection that have a model.
    pub embedded: Vec<String>,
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

/// The text index that an import declares.
#[derive(Clone, Debug, Default)]
pub struct TextChoice {
    /// Columns with their weights. Without any there is no index.
    pub columns: Vec<(String, u32)>,
    /// The language whose stems are taken.
    pub language: Option<String>,
}

/// Where the rows go.
#[derive(Clone, Copy, Debug)]
pub enum Purpose<'a> {
    /// Into a collection that is made for them.
    Create,
    /// As whole rows into this collection, which has these sparse and multi-vector columns.
    Insert(&'a proto::CollectionSpec, &'a [proto::SparseColumn], &'a [proto::MultiColumn]),
    /// Into some columns of rows that this collection has.
    Update(&'a proto::CollectionSpec, &'a [proto::SparseColumn], &'a [proto::MultiColumn]),
}

/// The columns that are imported.
#[derive(Clone, Debug)]
pub struct Layout {
    /// Where the ids come from.
    pub ids: IdSource,
    /// The shard key, if the files have it.
    pub key: Option<KeySource>,
    /// The vector columns.
    pub vectors: Vec<VectorColumn>,
    /// The sparse columns.
    pub sparse: Vec<SparseColumn>,
    /// The columns with several vectors a row.
    pub multi: Vec<MultiColumn>,
    /// The text index, with the names that its columns have in the collection.
    pub text: TextChoice,
    /// The column of a new collection that a model fills.
    pub embed: Option<EmbeddedColumn>,
    /// The names of all columns in which a model makes the vectors that rows lack.
    pub embedded: Vec<String>,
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

/// A sparse column of the collection.
#[derive(Clone, Debug)]
pub struct SparseColumn {
    /// Its name there.
    pub name: String,
    /// The type of its values there.
    pub element: ElementType,
    pub(crate) is_nullable: bool,
    pub(crate) from: usize,
}

/// A column of the collection with several vectors a row.
#[derive(Clone, Debug)]
pub struct MultiColumn {
    /// Its name there.
    pub name: String,
    /// The type of each vector there.
    pub kind: VectorType,
    pub(crate) is_nullable: bool,
    pub(crate) from: usize,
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

impl Choices {
    /// Whether a new collection needs dense vectors to be searched by.
    fn needs_vectors(&self) -> bool {
        self.sparse.is_empty() && self.text.columns.is_empty() && self.embed.is_none()
    }
}

impl TextChoice {
    /// The name of the index.
    pub const NAME: &str = "text";

    /// Its declaration, if it has columns.
    pub fn spec(&self) -> Option<TextSpec> {
        let mut spec =
            TextSpec::new(Self::NAME).language(self.language.as_deref().unwrap_or_default());
        for (name, weight) in &self.columns {
            spec = spec.weighted_column(name, *weight);
        }
        (!self.columns.is_empty()).then_some(spec)
    }
}

impl<'a> Purpose<'a> {
    /// The collection, if it exists.
    pub fn spec(self) -> Option<&'a proto::CollectionSpec> {
        match self {
            Self::Create => None,
            Self::Insert(spec, ..) | Self::Update(spec, ..) => Some(spec),
        }
    }

    fn sparse(self) -> &'a [proto::SparseColumn] {
        match self {
            Self::Create => &[],
            Self::Insert(_, sparse, _) | Self::Update(_, sparse, _) => sparse,
        }
    }

    fn multi(self) -> &'a [proto::MultiColumn] {
        match self {
            Self::Create => &[],
            Self::Insert(.., multi) | Self::Update(.., multi) => multi,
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
            && !source.is_database()
            && source.options.rows_max != Some(0)
            && purpose.spec().is_none()
        {
            let state = if source.is_empty() { "it is empty, so it has" } else { "it has" };
            return Err(source.error(format_args!("{state} no rows to make a collection from; export it again, or declare the collection with `vicinal apply`")));
        }
        let mut draft = Draft::new(source, ids.column(), choices, purpose)?;
        texts::reserve(&mut draft)?;
        let embed = embedded::reserve(&mut draft)?;
        let sparse = sparse::choose(&mut draft)?;
        let multi = multi::choose(&mut draft)?;
        let vectors = vectors::choose(&mut draft, WITHOUT_VECTORS)?;
        let mut scalars = scalars::choose(&mut draft)?;
        let key = key::place(&draft, &mut scalars)?;
        let text = texts::choose(&draft, &scalars)?;
        let embed = embed.map(|embed| embed.placed(&draft, &scalars)).transpose()?;
        let new = embed.iter().map(|embed| embed.name.clone());
        let embedded = choices.embedded.iter().cloned().chain(new).collect();
        let (notes, count) =
            (draft.notes, vectors.len() + sparse.len() + multi.len() + scalars.len());
        if count > COLUMNS_MAX {
            return Err(source.error(format_args!(
                "it has {count} columns, a collection takes {COLUMNS_MAX}; use --leave-out, --vector FIRST..LAST for the numbers of a vector, or --type NAME=json to keep an object in one column"
            )));
        }
        if count == 0 {
            let advice = "the collection has none of its columns; name theirs with --rename OLD=NEW or --vector COLUMN=NAME, or add them with `vicinal apply`";
            return Err(source.error([&[advice.to_owned()], &notes[..]].concat().join("; ")));
        }
        let is_update = matches!(purpose, Purpose::Update(..));
        Ok(Self {
            ids,
            key,
            vectors,
            sparse,
            multi,
            text,
            embed,
            embedded,
            scalars,
            notes,
            is_update,
        })
    }

    /// The declaration of a collection with these columns.
    pub fn spec(&self, name: &str) -> CollectionSpec {
        let mut spec = CollectionSpec::new(name).id(self.ids.id_type());
        if let Some(embed) = &self.embed {
            spec = spec.vector_column(embed.spec());
        }
        for vector in &self.vectors {
            let column = VectorSpec::new(&vector.name, vector.kind);
            spec = spec.vector_column(if vector.is_nullable { column.nullable() } else { column });
        }
        for SparseColumn { name, element, is_nullable, .. } in &self.sparse {
            let column = SparseSpec::new(name).element(*element);
            spec = spec.sparse_column(if *is_nullable { column.nullable() } else { column });
        }
        for MultiColumn { name, kind, is_nullable, .. } in &self.multi {
            let column = MultiSpec::new(name, *kind);
            spec = spec.multi_column(if *is_nullable { column.nullable() } else { column });
        }
        if let Some(index) = self.text.spec() {
            spec = spec.text_index(index);
        }
        for ScalarColumn { name, scalar, is_nullable, .. } in &self.scalars {
            spec = if *is_nullable {
                spec.nullable_column(name, *scalar)
            } else {
                spec.column(name, *scalar)
            };
        }
        self.key.iter().fold(spec, |spec, key| spec.shard_key(&key.name))
    }

    /// The names of all columns but the id.
    pub fn column_names(&self) -> impl Iterator<Item = &str> {
        let vectors = self.vectors.iter().map(|column| &*column.name);
        let sparse = self.sparse.iter().map(|column| &*column.name);
        let multi = self.multi.iter().map(|column| &*column.name);
        vectors.chain(sparse).chain(multi).chain(self.scalars.iter().map(|column| &*column.name))
    }

    /// The name of the column that gets the values of the source's column at a place.
    pub fn column_of(&self, at: usize) -> Option<&str> {
        let vector = self.vectors.iter().find(|of| of.from.contains(&at)).map(|of| &*of.name);
        let sparse = self.sparse.iter().find(|of| of.from == at).map(|of| &*of.name);
        let multi = self.multi.iter().find(|of| of.from == at).map(|of| &*of.name);
        let scalar = self.scalars.iter().find(|of| of.from == at).map(|of| &*of.name);
        vector.or(sparse).or(multi).or(scalar)
    }

    /// Whether a model makes all vectors of some column.
    pub fn leaves_to_model(&self) -> bool {
        self.embedded.iter().any(|name| self.vectors.iter().all(|column| column.name != *name))
    }

    /// Bytes of a row's dense vectors on the wire.
    pub fn vector_bytes(&self) -> usize {
        self.vectors.iter().map(|vector| vector.sent.row_bytes(vector.kind.dim())).sum()
    }
}

/// Only the vector columns that a new collection would get.
pub(crate) fn vectors_only(source: &mut Source, choices: &Choices) -> Result<Vec<VectorColumn>> {
    vectors::choose(&mut Draft::new(source, None, choices, Purpose::Create)?, "")
}
