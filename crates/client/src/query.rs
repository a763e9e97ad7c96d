//! Trees of stages: words, vectors, their fusion, and formulas.

mod examples;

pub use examples::{Diverse, Recommend, RecommendMethod};

use crate::filter::Filter;
use crate::probe::Feature;
use crate::rows::Vectors;
use crate::unfrozen::query::Kind;
use crate::unfrozen::vectors::Data;
use crate::{convert, proto, unfrozen};
use vicinal_types::Effort;

/// A stage of a search, with the stages that feed it: at most 16 stages on 4 levels.
///
/// ```no_run
/// # async fn ask(docs: vicinal_client::Collection) -> Result<(), vicinal_client::Error> {
/// use vicinal_client::{Fuse, Query, Text};
///
/// let words = Query::text(Text::new("dogs at play").min_words(2)).name("bm25");
/// let near = Query::nearest(&[0.1, 0.8]).weight(2.0);
/// let found = docs.query(Query::fuse(Fuse::MinMax, [words, near]).depth(50)).k(5).send().await?;
/// eprintln!("{:?}", found.hits.stage("bm25"));
/// # Ok(())
/// # }
/// ```
#[derive(Clone, Debug, PartialEq)]
pub struct Query {
    pub(crate) message: unfrozen::Query,
}

/// Words by which rows are ranked with BM25.
#[derive(Clone, Debug, PartialEq)]
pub struct Text {
    message: proto::Text,
}

/// A dense or sparse vector, a list of vectors or a text, whose nearest rows are wanted.
#[derive(Clone, Debug, PartialEq)]
pub struct Nearest {
    message: unfrozen::Nearest,
}

/// A model that reads a question with the text of each row.
#[derive(Clone, Debug, PartialEq)]
pub struct Rerank {
    message: unfrozen::Rerank,
}

/// How the scores of several stages are made comparable. Distances are negated first.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
#[non_exhaustive]
pub enum Fuse {
    /// 1 / (60 + rank), from rank 1.
    #[default]
    Rrf,
    /// The same, with this number in place of 60.
    RrfWith(f32),
    /// Stretches the scores of each input to 0..1.
    MinMax,
    /// Stretches their mean ± 3 standard deviations to 0..1.
    Dbsf,
    /// Maps each score to 0..1 by itself, like the weighted ranker of Milvus.
    Arctan,
}

impl Query {
    /// Ranks rows by their words.
    pub fn text(text: impl Into<Text>) -> Self {
        Self::of(Kind::Text(text.into().message))
    }

    /// Ranks rows by their vectors.
    pub fn nearest(nearest: impl Into<Nearest>) -> Self {
        Self::of(Kind::Nearest(nearest.into().message))
    }

    /// Adds up the scores of its inputs by weight. A row that an input lacks counts 0 there.
    pub fn fuse(how: Fuse, inputs: impl IntoIterator<Item = Self>) -> Self {
        let (method, rrf_k) = match how {
            Fuse::Rrf => (proto::FuseMethod::Rrf, None),
            Fuse::RrfWith(k) => (proto::FuseMethod::Rrf, Some(k)),
            Fuse::MinMax => (proto::FuseMethod::MinMax, None),
            Fuse::Dbsf => (proto::FuseMethod::Dbsf, None),
            Fuse::Arctan => (proto::FuseMethod::Arctan, None),
        };
        let stage = Self::of(Kind::Fuse(proto::Fuse { method: method.into(), rrf_k }));
        inputs.into_iter().fold(stage, Self::input)
    }

    /// Scores the rows of its inputs by a number in the language of filters. It may read columns,
    /// `score`, which is that of the first input, and the stages below it by their
    /// [names](Self::name).
    ///
    /// ```
    /// use vicinal_client::{Filter, Query};
    ///
    /// let boosted = Filter::new("score + {boost} * ln(1 + stars)").parameter("boost", 0.1);
    /// let tree = Query::formula(boosted, [Query::text("dogs at play")]);
    /// ```
    pub fn formula(formula: impl Into<Filter>, inputs: impl IntoIterator<Item = Self>) -> Self {
        let expression = Some(formula.into().into_message());
        inputs.into_iter().fold(Self::of(Kind::Formula(proto::Formula { expression })), Self::input)
    }

    /// Gives the first rows of its input the scores of a model. Its [depth](Self::depth) is their number, by default 50.
    pub fn rerank(rerank: Rerank, input: Self) -> Self {
        Self::of(Kind::Rerank(rerank.message)).input(input)
    }

    fn of(kind: Kind) -> Self {
        Self { message: unfrozen::Query { kind: Some(kind), ..Default::default() } }
    }

    /// Adds an input. With inputs, a text or a vector scores only their rows, exactly.
    #[must_use]
    pub fn input(mut self, input: Self) -> Self {
        self.message.inputs.push(input.message);
        self
    }

    /// Lets this stage and its inputs find only the rows that pass.
    #[must_use]
    pub fn filter(mut self, filter: impl Into<Filter>) -> Self {
        self.message.filter = Some(filter.into().into_message());
        self
    }

    /// Sets how many rows the stage hands up. Default: 100, or k if that is more. The depth of the
    /// top stage is the default for the others.
    #[must_use]
    pub fn depth(mut self, depth: u32) -> Self {
        self.message.depth = depth;
        self
    }

    /// Names the stage in answers. Default: the name of its column or text index, or its kind.
    #[must_use]
    pub fn name(mut self, name: impl Into<String>) -> Self {
        self.message.name = name.into();
        self
    }

    /// Sets its weight as the input of a fusion. Default: 1.
    #[must_use]
    pub fn weight(mut self, weight: f32) -> Self {
        self.message.weight = Some(weight);
        self
    }

    /// Hands up only rows that score nearer than this.
    #[must_use]
    pub fn radius(mut self, radius: f32) -> Self {
        self.message.radius = Some(radius);
        self
    }
}

/// The latest of a tree's features that an older server would ignore or not understand.
pub(crate) fn latest_feature(tree: &unfrozen::Query) -> Option<Feature> {
    let own = match &tree.kind {
        None | Some(Kind::Fuse(_)) => None,
        Some(Kind::Rerank(_) | Kind::Text(proto::Text { min_percent: 1.., .. })) => {
            Some(Feature::Pages)
        }
        Some(Kind::Text(text)) => (text.typos || text.prefix).then_some(Feature::Ranking),
        Some(Kind::Nearest(nearest)) => {
            let data = nearest.vector.as_ref().and_then(|vector| vector.data.as_ref());
            (nearest.text.is_some() || matches!(data, Some(Data::Multi(_))))
                .then_some(Feature::Ranking)
        }
        Some(Kind::Formula(_) | Kind::Diverse(_) | Kind::Recommend(_)) => Some(Feature::Ranking),
    };
    tree.inputs.iter().map(latest_feature).fold(own, Option::max)
}

impl Rerank {
    /// Has a reranker of the server's configuration score rows for a question.
    pub fn new(model: impl Into<String>, question: impl Into<String>) -> Self {
        Self {
            message: unfrozen::Rerank {
                model: model.into(),
                question: question.into(),
                ..Default::default()
            },
        }
    }

    /// Adds a column of strings that the model reads. Default: those of the text index.
    #[must_use]
    pub fn column(mut self, name: impl Into<String>) -> Self {
        self.message.columns.push(name.into());
        self
    }
}

impl Text {
    /// Finds rows with any of these words. No character is an error.
    pub fn new(text: impl Into<String>) -> Self {
        Self { message: proto::Text { text: text.into(), ..Default::default() } }
    }

    /// Names the text index. Default: the collection's `default_text`.
    #[must_use]
    pub fn index(mut self, name: impl Into<String>) -> Self {
        self.message.index = name.into();
        self
    }

    /// Finds only rows with this many of the different words.
    #[must_use]
    pub fn min_words(mut self, count: u32) -> Self {
        self.message.min_words = count;
        self
    }

    /// Finds only rows with this share of them, from 0 to 100.
    #[must_use]
    pub fn min_percent(mut self, percent: u32) -> Self {
        self.message.min_percent = percent;
        self
    }

    /// Finds only rows with all the words.
    #[must_use]
    pub fn all_words(mut self) -> Self {
        self.message.all_words = true;
        self
    }

    /// Lets the text have `"a phrase"`, `+must`, `-not`, `prefix*`, `column:word`, `OR` and brackets.
    #[must_use]
    pub fn syntax(mut self) -> Self {
        self.message.syntax = true;
        self
    }

    /// Lets words of 5 letters have one typo, and words of 9 letters two.
    #[must_use]
    pub fn typos(mut self) -> Self {
        self.message.typos = true;
        self
    }

    /// Takes a word at the very end of the text as a prefix, as while somebody types.
    #[must_use]
    pub fn prefix(mut self) -> Self {
        self.message.prefix = true;
        self
    }

    /// Ranks as if the collection had only the rows that pass, such as those of one tenant.
    #[must_use]
    pub fn scope(mut self, filter: impl Into<Filter>) -> Self {
        self.message.scope = Some(filter.into().into_message());
        self
    }
}

impl<T: Into<String>> From<T> for Text {
    fn from(text: T) -> Self {
        Self::new(text)
    }
}

impl Nearest {
    /// Searches the default vector column, or the only column for sparse vectors or for lists.
    pub fn new(vector: impl Into<Vectors>) -> Self {
        let vector = Some(vector.into().into_message());
        Self { message: unfrozen::Nearest { vector, ..Default::default() } }
    }

    /// Searches for the vector that the column's model makes of a text.
    pub fn about(text: impl Into<String>) -> Self {
        Self { message: unfrozen::Nearest { text: Some(text.into()), ..Default::default() } }
    }

    /// Names the column.
    #[must_use]
    pub fn column(mut self, name: impl Into<String>) -> Self {
        self.message.column = name.into();
        self
    }

    /// Sets how hard this stage searches. Default: as the whole search says.
    #[must_use]
    pub fn effort(mut self, effort: Effort) -> Self {
        self.message.params.get_or_insert_default().effort_kind = Some(convert::effort(effort));
        self
    }
}

impl<T: Into<Vectors>> From<T> for Nearest {
    fn from(vector: T) -> Self {
        Self::new(vector)
    }
}
