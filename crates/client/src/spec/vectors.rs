//! The declarations of columns with several vectors a row, and of models.

use super::{CollectionSpec, VectorSpec};
use crate::{convert, proto};
use vicinal_api::v1;
use vicinal_types::{ElementType, Metric, VectorType};

/// The declaration of a column with a list of vectors in each row. Its score is MaxSim.
#[derive(Clone, Debug, PartialEq)]
pub struct MultiSpec {
    pub(crate) message: v1::MultiColumn,
}

/// How the server makes a column's vectors from texts.
///
/// ```
/// use vicinal_client::{CollectionSpec, ElementType, EmbedSpec, Metric, ScalarType, VectorSpec};
///
/// let model = EmbedSpec::new("mini", "body");
/// let spec = CollectionSpec::new("docs")
///     .column("body", ScalarType::String)
///     .vector_column(VectorSpec::embedded("vector", model, ElementType::F32, Metric::Cosine));
/// ```
#[derive(Clone, Debug, PartialEq)]
pub struct EmbedSpec {
    message: v1::Embedding,
}

impl MultiSpec {
    /// A column whose vectors have this type: `F32` or `F16`, with inner product or cosine.
    pub fn new(name: impl Into<String>, vector: VectorType) -> Self {
        let v1::VectorColumn { name, dimension, element, metric, nullable, .. } =
            VectorSpec::new(name, vector).message;
        Self { message: v1::MultiColumn { name, dimension, element, metric, nullable } }
    }

    /// Lets rows be null.
    #[must_use]
    pub fn nullable(mut self) -> Self {
        self.message.nullable = true;
        self
    }
}

/// Takes a column of a description.
impl From<&proto::MultiColumn> for MultiSpec {
    fn from(message: &proto::MultiColumn) -> Self {
        Self { message: convert::current(message) }
    }
}

impl EmbedSpec {
    /// Embeds the strings of the column `from` with a model of the server's configuration.
    pub fn new(model: impl Into<String>, from: impl Into<String>) -> Self {
        let (model, from) = (model.into(), from.into());
        Self { message: v1::Embedding { model, from, ..Default::default() } }
    }

    /// Adds a column whose value follows in a row's text.
    #[must_use]
    pub fn also_from(mut self, column: impl Into<String>) -> Self {
        self.message.also_from.push(column.into());
        self
    }

    /// Demands that the model has this name at its endpoint. Default: that of the configuration.
    #[must_use]
    pub fn own_name(mut self, name: impl Into<String>) -> Self {
        self.message.own_name = name.into();
        self
    }

    /// Sets what is put before the text of a search. Default: that of the configuration.
    #[must_use]
    pub fn query_prefix(mut self, prefix: impl Into<String>) -> Self {
        self.message.query_prefix = Some(prefix.into());
        self
    }

    /// Sets what is put before the text of a row. Default: that of the configuration.
    #[must_use]
    pub fn row_prefix(mut self, prefix: impl Into<String>) -> Self {
        self.message.row_prefix = Some(prefix.into());
        self
    }
}

/// Takes a model of a description.
impl From<&proto::Embedding> for EmbedSpec {
    fn from(message: &proto::Embedding) -> Self {
        Self { message: convert::current(message) }
    }
}

impl VectorSpec {
    /// A column with a [model](Self::embed), which the server asks for the dimension.
    pub fn embedded(
        name: impl Into<String>,
        model: EmbedSpec,
        element: ElementType,
        metric: Metric,
    ) -> Self {
        Self::of(name.into(), 0, element, metric).embed(model)
    }

    /// Has the server embed each row that is written without a vector. Without this or
    /// [`without_model`](Self::without_model), an existing column keeps its model.
    #[must_use]
    pub fn embed(self, model: EmbedSpec) -> Self {
        Self { message: v1::VectorColumn { embed: Some(model.message), ..self.message } }
    }

    /// Takes the model of an existing column away. Its vectors stay.
    #[must_use]
    pub fn without_model(self) -> Self {
        self.embed(EmbedSpec::new("", ""))
    }
}

impl CollectionSpec {
    /// Adds a column with several vectors a row.
    #[must_use]
    pub fn multi_column(mut self, column: MultiSpec) -> Self {
        self.message.multi.get_or_insert_default().columns.push(column.message);
        self
    }

    /// Sets all such columns, which may be none. A declaration that says nothing of them leaves
    /// those of an existing collection as they are.
    #[must_use]
    pub fn multi_columns(mut self, columns: impl IntoIterator<Item = MultiSpec>) -> Self {
        self.message.multi = Some(v1::MultiColumns::default());
        columns.into_iter().fold(self, Self::multi_column)
    }

    pub(crate) fn with_vectors(
        mut self,
        multi: &[proto::MultiColumn],
        embeddings: &[proto::EmbeddedColumn],
    ) -> Self {
        for column in &mut self.message.vectors {
            column.embed = embedding(embeddings, &column.name).map(convert::current);
        }
        self.multi_columns(multi.iter().map(MultiSpec::from))
    }

    /// Whether a server before 0.23.0 would ignore a part of its vector columns.
    pub(super) fn has_later_vectors(&self) -> bool {
        self.message.multi.as_ref().is_some_and(|multi| !multi.columns.is_empty())
            || self.message.vectors.iter().any(is_later_vector)
    }
}

/// The model of a vector column, among those of a description or an export.
pub fn embedding<'a>(
    embeddings: &'a [proto::EmbeddedColumn],
    column: &str,
) -> Option<&'a proto::Embedding> {
    embeddings.iter().find(|of| of.column == column)?.embed.as_ref()
}

/// Whether a server before 0.23.0 would ignore a part of the column.
pub(crate) fn is_later_vector(column: &v1::VectorColumn) -> bool {
    column.embed.as_ref().is_some_and(|embed| !embed.model.is_empty())
        || column.index.as_ref().is_some_and(|index| index.dimensions() > 0)
}

/// Whether its model reads several columns.
pub(crate) fn has_several_sources(column: &v1::VectorColumn) -> bool {
    column.embed.as_ref().is_some_and(|embed| !embed.also_from.is_empty())
}
