//! Declaring a collection.

mod scaling;
mod vectors;
mod words;

pub use vectors::{EmbedSpec, MultiSpec, embedding};
pub(crate) use vectors::{has_several_sources, is_later_vector};
pub(crate) use words::is_later_text;
pub use words::{SparseSpec, TextSpec};

use crate::convert;
use crate::error::{Error, Result};
use crate::index_spec::IndexSpec;
use crate::probe::Feature;
use crate::proto;
use vicinal_api::v1;
use vicinal_types::{
    ColumnIndex, ElementType, IdType, Metric, ScalarType, ScalarValue, SegmentLimits, Tier,
    VectorType,
};

/// The declaration of a collection, built column by column.
///
/// ```
/// use vicinal_client::{CollectionSpec, ElementType, Metric, ScalarType, VectorType};
///
/// let spec = CollectionSpec::new("words")
///     .vector("vector", VectorType::new(384, ElementType::F16, Metric::Cosine)?)
///     .column("word", ScalarType::String)
///     .nullable_column("gloss", ScalarType::String);
/// # Ok::<(), vicinal_types::Error>(())
/// ```
#[derive(Clone, Debug, PartialEq)]
pub struct CollectionSpec {
    pub(crate) message: v1::CollectionSpec,
}

impl CollectionSpec {
    /// A collection of that name with int64 ids and the server's defaults.
    pub fn new(name: impl Into<String>) -> Self {
        let message = v1::CollectionSpec {
            name: name.into(),
            id_type: proto::IdType::Int64.into(),
            ..Default::default()
        };
        Self { message }
    }

    /// The declaration of a described collection, to change it or to apply it elsewhere. It lacks
    /// [`VectorSpec::any_metric`] and later keys. [`Collection::declaration`](crate::Collection::declaration) has all.
    pub fn of_description(described: &proto::DescribeCollectionResponse) -> Self {
        let sparse = described.sparse.clone().unwrap_or_default();
        let multi = described.multi.clone().unwrap_or_default();
        Self::from(described.spec.clone().unwrap_or_default())
            .with_tiering(&described.tiering.clone().unwrap_or_default())
            .with_scaling(&described.scaling.clone().unwrap_or_default())
            .with_index_dimensions(&described.index_dimensions)
            .with_words(&described.texts.clone().unwrap_or_default(), &sparse.columns)
            .with_vectors(&multi.columns, &described.embeddings)
    }

    /// Takes a declaration from a server, which leaves out what is empty. Applied like that, it would
    /// keep the text indexes, far columns and so on of another collection.
    pub(crate) fn whole(mut message: v1::CollectionSpec) -> Self {
        message.texts.get_or_insert_default();
        message.sparse.get_or_insert_default();
        message.multi.get_or_insert_default();
        message.columns.iter_mut().for_each(|column| column.far = Some(column.far()));
        Self { message }
    }

    fn with_index_dimensions(mut self, truncated: &[proto::IndexDimensions]) -> Self {
        for column in &mut self.message.vectors {
            if let Some(of) = truncated.iter().find(|of| of.column == column.name) {
                column.index.get_or_insert_default().dimensions = Some(of.dimensions);
            }
        }
        self
    }

    /// Sets the type of the primary ids.
    #[must_use]
    pub fn id(mut self, id_type: IdType) -> Self {
        self.message.id_type = v1::IdType::from(id_type).into();
        self
    }

    /// Adds a vector column with the server's default index.
    #[must_use]
    pub fn vector(self, name: impl Into<String>, vector: VectorType) -> Self {
        self.vector_column(VectorSpec::new(name, vector))
    }

    /// Adds a vector column with index parameters.
    #[must_use]
    pub fn indexed_vector(
        self,
        name: impl Into<String>,
        vector: VectorType,
        index: IndexSpec,
    ) -> Self {
        self.vector_column(VectorSpec::new(name, vector).with_index(index))
    }

    /// Adds a vector column, nullable or not.
    #[must_use]
    pub fn vector_column(mut self, column: VectorSpec) -> Self {
        self.message.vectors.push(column.into_message());
        self
    }

    /// Sets the vector column of searches that name none.
    #[must_use]
    pub fn default_vector(mut self, column: impl Into<String>) -> Self {
        self.message.default_vector = column.into();
        self
    }

    /// Adds a column of sparse vectors.
    #[must_use]
    pub fn sparse_column(mut self, column: SparseSpec) -> Self {
        self.message.sparse.get_or_insert_default().columns.push(column.message);
        self
    }

    /// Sets all sparse columns, which may be none. A declaration that says nothing of sparse
    /// columns leaves those of an existing collection as they are.
    #[must_use]
    pub fn sparse_columns(mut self, columns: impl IntoIterator<Item = SparseSpec>) -> Self {
        self.message.sparse = Some(v1::SparseColumns::default());
        columns.into_iter().fold(self, Self::sparse_column)
    }

    /// Adds a text index.
    #[must_use]
    pub fn text_index(mut self, index: TextSpec) -> Self {
        self.message.texts.get_or_insert_default().indexes.push(index.message);
        self
    }

    /// Sets all text indexes, which may be none. A declaration that says nothing of text indexes
    /// leaves those of an existing collection as they are.
    #[must_use]
    pub fn text_indexes(mut self, indexes: impl IntoIterator<Item = TextSpec>) -> Self {
        self.message.texts.get_or_insert_default().indexes.clear();
        indexes.into_iter().fold(self, Self::text_index)
    }

    /// Sets the text index of searches that name none. It is one of this declaration, and the first
    /// by default. An empty name stands for the first.
    #[must_use]
    pub fn default_text(mut self, index: impl Into<String>) -> Self {
        let index = index.into();
        if !index.is_empty() || self.message.texts.is_some() {
            self.message.texts.get_or_insert_default().default_text = index;
        }
        self
    }

    /// Adds a scalar column that has a value in every row.
    #[must_use]
    pub fn column(self, name: impl Into<String>, scalar: ScalarType) -> Self {
        self.scalar_column(ColumnSpec::new(name, scalar))
    }

    /// Adds a scalar column that may be null.
    #[must_use]
    pub fn nullable_column(self, name: impl Into<String>, scalar: ScalarType) -> Self {
        self.scalar_column(ColumnSpec::new(name, scalar).nullable())
    }

    /// Adds a scalar column, which may be nullable or have a default.
    #[must_use]
    pub fn scalar_column(mut self, column: ColumnSpec) -> Self {
        self.message.columns.push(column.message);
        self
    }

    /// Makes each row expire at its time in a timestamp column. Rows where it is null do not
    /// expire.
    #[must_use]
    pub fn ttl(mut self, column: impl Into<String>) -> Self {
        self.message.ttl = Some(v1::Ttl { column: column.into() });
        self
    }

    /// Sets when growing segments are sealed.
    #[must_use]
    pub fn segments(mut self, limits: SegmentLimits) -> Self {
        self.message.segments = Some(limits.into());
        self
    }

    /// Spreads the rows over 1 to 1,024 shards. A higher number later splits shards.
    /// Without it, or with 0, a new collection has one shard and an existing one keeps its own.
    #[must_use]
    pub fn shards(mut self, count: u32) -> Self {
        self.message.shards = count;
        self
    }

    /// Keeps 1, 3, 5 or 7 voting copies of each shard. It can be changed later. Without it, or with
    /// 0, there are as many as the cluster has nodes, at most 3.
    #[must_use]
    pub fn replicas(mut self, count: u32) -> Self {
        self.message.replicas = count;
        self
    }

    /// Keeps this many more copies of each shard, which answer reads and do not vote. It can be
    /// changed later.
    #[must_use]
    pub fn readers(mut self, count: u32) -> Self {
        self.message.readers = count;
        self
    }

    /// Says where sealed vectors live. It can be changed later. Without it, a new collection gets
    /// the server's default and an existing one keeps its own.
    #[must_use]
    pub fn tier(mut self, tier: Tier) -> Self {
        self.message.set_tier(tier.into());
        self
    }

    /// Keeps a shard of a far collection near until its vectors have this size. Without it, a new
    /// collection gets the server's default and an existing one keeps its own.
    #[must_use]
    pub fn far_above_bytes(mut self, bytes: u64) -> Self {
        self.message.far_above_bytes = Some(bytes);
        self
    }

    /// Makes a scalar column of this declaration [far](ColumnSpec::far).
    ///
    /// # Errors
    /// [`Error::Invalid`] if there is no such column.
    pub fn make_far(mut self, column: &str) -> Result<Self> {
        let columns = &mut self.message.columns;
        let Some(at) = columns.iter().position(|of| of.name == column) else {
            let names: Vec<_> = columns.iter().map(|of| of.name.as_str()).collect();
            return Err(Error::Invalid(format!(
                "there is no scalar column `{column}` that could be far; the scalar columns are [{}]",
                names.join(", ")
            )));
        };
        columns[at].far = Some(true);
        Ok(self)
    }

    /// Takes over the tier and the far columns of a description, whose `spec` lacks them.
    #[must_use]
    pub fn with_tiering(mut self, tiering: &proto::Tiering) -> Self {
        self.message.tier = tiering.tier;
        for column in &mut self.message.columns {
            column.far = Some(tiering.far_columns.contains(&column.name));
        }
        self.far_above_bytes(tiering.far_above_bytes)
    }

    fn with_words(mut self, texts: &proto::TextIndexes, sparse: &[proto::SparseColumn]) -> Self {
        self.message.texts = Some(convert::current(texts));
        self.sparse_columns(sparse.iter().map(SparseSpec::from))
    }

    /// The latest of its features that an older server would ignore.
    pub(crate) fn latest_feature(&self) -> Option<Feature> {
        let has_words = self.message.texts.as_ref().is_some_and(|texts| !texts.indexes.is_empty())
            || self.message.sparse.as_ref().is_some_and(|sparse| !sparse.columns.is_empty());
        let has_lists =
            self.message.texts.iter().flat_map(|texts| &texts.indexes).any(is_later_text);
        let features = [
            (has_lists || self.message.vectors.iter().any(has_several_sources), Feature::Pages),
            (self.has_later_vectors(), Feature::Ranking),
            (self.has_scaling(), Feature::Scaling),
            (has_words, Feature::Words),
        ];
        features.into_iter().find_map(|(is_used, feature)| is_used.then_some(feature))
    }

    /// The names of its columns: scalars, then dense, sparse and listed vectors.
    pub fn column_names(&self) -> Vec<&str> {
        let v1::CollectionSpec { columns, vectors, sparse, multi, .. } = &self.message;
        let names = columns.iter().map(|of| &*of.name).chain(vectors.iter().map(|of| &*of.name));
        let sparse = sparse.iter().flat_map(|all| &all.columns).map(|of| &*of.name);
        let multi = multi.iter().flat_map(|all| &all.columns).map(|of| &*of.name);
        names.chain(sparse).chain(multi).collect()
    }

    /// The collection's name.
    pub fn name(&self) -> &str {
        &self.message.name
    }

    pub(crate) fn into_message(self) -> v1::CollectionSpec {
        self.message
    }
}

/// Takes the declaration of a description or an export, to change it or to apply it elsewhere.
/// It lacks the tier, the shard key, the text indexes and the later kinds of vector columns, which
/// [`CollectionSpec::of_description`] has.
impl From<proto::CollectionSpec> for CollectionSpec {
    fn from(message: proto::CollectionSpec) -> Self {
        Self { message: convert::current(&message) }
    }
}

/// The declaration of a vector column.
#[derive(Clone, Debug, PartialEq)]
pub struct VectorSpec {
    message: v1::VectorColumn,
}

impl VectorSpec {
    /// A column with a vector in every row, and the server's default index.
    pub fn new(name: impl Into<String>, vector: VectorType) -> Self {
        let dimension = u32::try_from(vector.dim()).unwrap_or(u32::MAX);
        Self::of(name.into(), dimension, vector.element(), vector.metric())
    }

    fn of(name: String, dimension: u32, element: ElementType, metric: Metric) -> Self {
        let mut message = v1::VectorColumn { name, dimension, ..Default::default() };
        message.set_element(element.into());
        message.set_metric(metric.into());
        Self { message }
    }

    /// Lets rows have no vector. A search of the column does not find such rows.
    #[must_use]
    pub fn nullable(mut self) -> Self {
        self.message.nullable = true;
        self
    }

    /// Lets a later apply change the metric. The column then keeps vectors exactly as given.
    #[must_use]
    pub fn any_metric(mut self) -> Self {
        self.message.any_metric = Some(true);
        self
    }

    /// Sets the index parameters.
    #[must_use]
    pub fn with_index(mut self, index: IndexSpec) -> Self {
        let dimensions = self.message.index.and_then(|index| index.dimensions);
        self.message.index = Some(v1::IndexSpec { dimensions, ..index.message() });
        self
    }

    /// Gives the index only the first dimensions, as suits Matryoshka models. The whole vectors decide
    /// among its candidates. 0 means all. An apply that does not say this keeps the column's value.
    #[must_use]
    pub fn index_dimensions(mut self, dimensions: u32) -> Self {
        self.message.index.get_or_insert_default().dimensions = Some(dimensions);
        self
    }

    pub(crate) fn into_message(self) -> v1::VectorColumn {
        self.message
    }
}

/// The declaration of a scalar column.
///
/// ```
/// use vicinal_client::{ColumnSpec, ScalarType, ScalarValue};
///
/// let stock = ColumnSpec::new("stock", ScalarType::Int32).with_default(ScalarValue::Int(0));
/// let seen = ColumnSpec::new("seen", ScalarType::Timestamp).nullable();
/// ```
#[derive(Clone, Debug, PartialEq)]
pub struct ColumnSpec {
    message: v1::ScalarColumn,
}

impl ColumnSpec {
    /// A required column: every write must supply a value for every row.
    pub fn new(name: impl Into<String>, scalar: ScalarType) -> Self {
        Self { message: v1::ScalarColumn::new(name.into(), scalar) }
    }

    /// Lets rows have no value.
    #[must_use]
    pub fn nullable(mut self) -> Self {
        self.message.nullable = true;
        self
    }

    /// The value of rows that are written without the column.
    #[must_use]
    pub fn with_default(mut self, value: ScalarValue) -> Self {
        self.message.default_value = Some(value.into());
        self
    }

    /// The column's index; without it [`ColumnIndex::Auto`].
    #[must_use]
    pub fn with_index(mut self, index: ColumnIndex) -> Self {
        self.message.index = v1::ColumnIndex::from(index).into();
        self
    }

    /// Sends the values to the store with the vectors of a far collection. It is for strings, JSON
    /// and arrays that no filter, order, group or row rule names, and is fixed when the column is
    /// made.
    #[must_use]
    pub fn far(mut self) -> Self {
        self.message.far = Some(true);
        self
    }

    /// Says that the column is not far. Without this or [`far`](Self::far), a new column is near
    /// and an existing one stays as it is.
    #[must_use]
    pub fn near(mut self) -> Self {
        self.message.far = Some(false);
        self
    }

    pub(crate) fn into_message(self) -> v1::ScalarColumn {
        self.message
    }
}

/// The vector column of searches that name none. There is none if searches must name theirs.
pub fn default_vector(spec: &proto::CollectionSpec) -> Option<&proto::VectorColumn> {
    let declared = spec.vectors.iter().find(|column| column.name == spec.default_vector);
    let required = spec.vectors.iter().filter(|column| !column.nullable).count();
    declared.or(spec.vectors.first().filter(|_| required <= 1))
}

/// Reads a vector column's type from a collection description.
///
/// # Errors
/// [`Error::Invalid`] for a type that this client does not know.
pub fn vector_type(column: &proto::VectorColumn) -> Result<VectorType> {
    let name = &column.name;
    let read = (v1::ElementType::read(column.element), v1::Metric::read(column.metric));
    let (Ok(Some(element)), Ok(Some(metric))) = read else {
        let reason = "has an element type or metric that this client does not know";
        return Err(Error::Invalid(format!("vector column `{name}` {reason}; use a newer one")));
    };
    VectorType::new(column.dimension, element, metric)
        .map_err(|error| Error::Invalid(format!("vector column `{name}`: {error}")))
}

/// Reads a scalar column's type from a collection description; `None` if this client does not know
/// it.
pub fn scalar_type(column: &proto::ScalarColumn) -> Option<ScalarType> {
    convert::current::<v1::ScalarColumn>(column).scalar().ok()
}

/// Reads a scalar column's default from a collection description.
pub fn default_value(column: &proto::ScalarColumn) -> Option<ScalarValue> {
    convert::current::<v1::Value>(column.default_value.as_ref()?).read().ok()
}

/// Reads a scalar column's declared index from a collection description; `None` if this client does
/// not know it.
pub fn column_index(column: &proto::ScalarColumn) -> Option<ColumnIndex> {
    v1::ColumnIndex::read(column.index).ok().map(Option::unwrap_or_default)
}

/// Reads a vector column's index parameters from a collection description.
///
/// # Errors
/// [`Error::Invalid`] for parameters that this client does not know.
pub fn index_spec(column: &proto::VectorColumn) -> Result<IndexSpec> {
    let index: v1::IndexSpec = convert::current(&column.index.unwrap_or_default());
    index.read_whole().map(IndexSpec::from).map_err(|_| {
        let name = &column.name;
        let reason = "has index parameters that this client does not know";
        Error::Invalid(format!("vector column `{name}` {reason}; use a newer one"))
    })
}
