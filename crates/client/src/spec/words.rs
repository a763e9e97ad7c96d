//! The declarations of text indexes and sparse columns.

use crate::{convert, proto};
use vicinal_api::v1;
use vicinal_types::ElementType;

/// The declaration of a text index. Only [`k1`](Self::k1) and [`b`](Self::b) can change later.
///
/// ```
/// use vicinal_client::{CollectionSpec, ScalarType, TextSpec};
///
/// let text = TextSpec::new("text").weighted_column("title", 2).column("body").language("english");
/// let spec = CollectionSpec::new("docs")
///     .column("title", ScalarType::String)
///     .column("body", ScalarType::String)
///     .text_index(text);
/// ```
#[derive(Clone, Debug, PartialEq)]
pub struct TextSpec {
    pub(crate) message: v1::TextIndex,
}

/// The declaration of a column of sparse vectors. Their score is the inner product.
#[derive(Clone, Debug, PartialEq)]
pub struct SparseSpec {
    pub(crate) message: v1::SparseColumn,
}

impl TextSpec {
    /// An index without columns yet. It may have the name of a column.
    pub fn new(name: impl Into<String>) -> Self {
        Self { message: v1::TextIndex { name: name.into(), ..Default::default() } }
    }

    /// Adds a column of strings, or of arrays of strings.
    #[must_use]
    pub fn column(self, name: impl Into<String>) -> Self {
        self.weighted_column(name, 1)
    }

    /// Adds a column whose words count 1 to 16 times.
    #[must_use]
    pub fn weighted_column(mut self, name: impl Into<String>, weight: u32) -> Self {
        self.message.columns.push(v1::TextColumn { name: name.into(), weight });
        self
    }

    /// Takes the stems of a language, such as `english`. Default: words are not stemmed.
    #[must_use]
    pub fn language(mut self, language: impl Into<String>) -> Self {
        self.message.language = language.into();
        self
    }

    /// Also cuts `camelCase`, and keeps `snake_case` whole beside its parts.
    #[must_use]
    pub fn split_code(mut self) -> Self {
        self.message.split = "code".to_owned();
        self
    }

    /// Tells `é` from `e`. By default, Latin and Greek letters lose their accents.
    #[must_use]
    pub fn keep_accents(mut self) -> Self {
        self.message.accents = "keep".to_owned();
        self
    }

    /// Makes a smaller index, which cannot find phrases.
    #[must_use]
    pub fn without_positions(mut self) -> Self {
        self.message.positions = Some(false);
        self
    }

    /// Sets how much the repeats of a word count. Default: 1.2.
    #[must_use]
    pub fn k1(mut self, k1: f32) -> Self {
        self.message.k1 = Some(k1);
        self
    }

    /// Sets how much a row's length counts, 0 to 1. Default: 0.75.
    #[must_use]
    pub fn b(mut self, b: f32) -> Self {
        self.message.b = Some(b);
        self
    }
}

/// Takes an index of a description.
impl From<&proto::TextIndex> for TextSpec {
    fn from(message: &proto::TextIndex) -> Self {
        Self { message: convert::current(message) }
    }
}

impl SparseSpec {
    /// A column with a vector of `f32` values in every row.
    pub fn new(name: impl Into<String>) -> Self {
        let element = proto::ElementType::F32.into();
        Self { message: v1::SparseColumn { name: name.into(), element, nullable: false } }
    }

    /// Sets the type of the values: `F32` or `F16`.
    #[must_use]
    pub fn element(mut self, element: ElementType) -> Self {
        self.message.element = v1::ElementType::from(element).into();
        self
    }

    /// Lets rows have no vector.
    #[must_use]
    pub fn nullable(mut self) -> Self {
        self.message.nullable = true;
        self
    }
}

/// Takes a column of a description.
impl From<&proto::SparseColumn> for SparseSpec {
    fn from(message: &proto::SparseColumn) -> Self {
        Self { message: convert::current(message) }
    }
}
