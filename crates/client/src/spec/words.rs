//! The declarations of text indexes and sparse columns.

use crate::{convert, proto};
use vicinal_api::v1;
use vicinal_types::ElementType;

/// The declaration of a text index. Only `k1`, `b`, its stop words and its synonyms can change later.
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

    /// Finds `MT-1023` and `16GB` by their parts and as a whole.
    #[must_use]
    pub fn split_products(mut self) -> Self {
        self.message.split = "products".to_owned();
        self
    }

    /// Lets these signs count as letters, such as `+#` for `C++` and `C#`.
    #[must_use]
    pub fn symbols(mut self, signs: impl Into<String>) -> Self {
        self.message.symbols = Some(signs.into());
        self
    }

    /// Sets the stop words of queries: the usual ones of a language, unless that is empty, and further ones.
    #[must_use]
    pub fn stop_words(mut self, language: impl Into<String>, words: &[&str]) -> Self {
        self.message.stop_words =
            Some(v1::StopWords { language: language.into(), words: owned(words) });
        self
    }

    /// Adds words or phrases that find each other, and `also` some that do not find them.
    #[must_use]
    pub fn synonyms(mut self, words: &[&str], also: &[&str]) -> Self {
        self.message
            .synonyms
            .get_or_insert_default()
            .entries
            .push(v1::Synonym { words: owned(words), also: owned(also) });
        self
    }

    /// Drops the synonyms of an existing index. A declaration that names none keeps them.
    #[must_use]
    pub fn without_synonyms(mut self) -> Self {
        self.message.synonyms = Some(v1::Synonyms::default());
        self
    }

    /// Tells `é` from `e`. By default, letters lose the marks that people leave out.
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

fn owned(words: &[&str]) -> Vec<String> {
    words.iter().copied().map(str::to_owned).collect()
}

/// Whether it has a setting that an older server would ignore.
pub(crate) fn is_later_text(index: &v1::TextIndex) -> bool {
    !index.symbols().is_empty()
        || index.stop_words.as_ref().is_some_and(|words| *words != v1::StopWords::default())
        || index.synonyms.as_ref().is_some_and(|all| !all.entries.is_empty())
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
