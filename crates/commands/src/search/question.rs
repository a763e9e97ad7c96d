//! The flags that say what is searched for: a vector, a text, examples, several of these, or a
//! tree.

use super::stages::{self, Stage};
use super::vectors::{FileRow, Stored, StoredRow, Typed, listed_names};
use clap::ArgGroup;
use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use serde::de::DeserializeOwned;
use std::path::{Path, PathBuf};
use vicinal_api::v1;
use vicinal_client::{Filter, OneTree, Search, SparseVector, Vectors};
use vicinal_files::{Format, parse_multi, parse_sparse};
use vicinal_forms::{AnyCase, Likeness, Ranking};
use vicinal_terminal::failure::Failure;

/// At least one of these flags is given, or else bare words.
const ASKED: [&str; 10] =
    ["text", "about", "id", "vector", "multi", "file", "sparse", "like", "unlike", "query"];

/// At most one of these is given. `unlike` goes with `like` only.
const VECTORS: [&str; 5] = ["about", "id", "vector", "multi", "file"];

const WORDS: &str = "Words and fusion";
const EXAMPLES: &str = "Like and unlike";
const ORDER: &str = "Rerankers, formulas and diversity";

#[derive(Debug, clap::Args)]
#[command(group = ArgGroup::new("typed").args(["text", "bare"]))]
#[command(group = ArgGroup::new("dense").args(VECTORS))]
#[command(group = ArgGroup::new("examples").multiple(true).args(["like", "unlike"]).conflicts_with_all(VECTORS))]
#[command(group = ArgGroup::new("worded").args(["text", "bare", "query"]))]
pub(super) struct Question {
    /// Rank rows by these words. Beside a vector, give them as --text.
    // Otherwise `--id 1 2` would search for the word 2.
    #[arg(value_name = "WORDS", required_unless_present_any = ASKED, conflicts_with_all = ASKED)]
    bare: Vec<String>,

    /// Rank rows by these words. Together with a vector, the two rankings are fused.
    #[arg(long, value_name = "WORDS", allow_hyphen_values = true)]
    text: Option<String>,

    /// Search for the meaning of this text. The model of the vector column embeds it.
    #[arg(long, value_name = "TEXT", allow_hyphen_values = true)]
    about: Option<String>,

    /// Search with the vector of the row that has this id.
    #[arg(long, value_name = "ID", allow_hyphen_values = true)]
    id: Option<String>,

    /// The vector itself: 0.1,0.2 or, in quotes, as programs print it: '[0.1, 0.2]'.
    #[arg(long, value_parser = Typed::parse, allow_hyphen_values = true, value_name = "X,Y,…")]
    vector: Option<Vec<Typed>>,

    /// A list of vectors, for a column with several a row: '[[0.1, 0.2], [0.3, 0.4]]'.
    #[arg(long, value_parser = parse_multi, allow_hyphen_values = true, value_name = "VECTORS")]
    multi: Option<List>,

    /// The vector in a row of this file, in any format that `vicinal import` reads.
    #[arg(long, value_name = "FILE")]
    file: Option<PathBuf>,

    /// The row of --file to use, counted from 0.
    #[arg(long, default_value_t = 0, requires = "file", value_name = "N")]
    row: usize,

    /// Take all rows of --file as one list of vectors, as for --multi.
    #[arg(long, requires = "file", conflicts_with = "row")]
    all_rows: bool,

    /// The column of the file, if several hold vectors.
    #[arg(long, requires = "file", value_name = "NAME")]
    column: Option<String>,

    /// The format of the file, if it is not found out.
    #[arg(long, requires = "file")]
    format: Option<Format>,

    /// The vector column, if there are several.
    #[arg(long, default_value = "", hide_default_value = true, value_name = "NAME")]
    vector_column: String,

    /// A sparse vector: 7:0.5,90:1.2 or, in quotes, as programs print it: '{7: 0.5}'.
    #[arg(long, value_parser = parse_sparse, value_name = "INDEX:VALUE,…")]
    sparse: Option<SparseVector>,

    /// The sparse column, if there are several.
    #[arg(long, requires = "sparse", value_name = "NAME")]
    sparse_column: Option<String>,

    /// A tree of stages, in YAML or JSON.
    #[arg(long, value_name = "FILE", conflicts_with_all = ["dense", "examples", "sparse", "vector_column", "Words", "Fusion", "Order"])]
    query: Option<PathBuf>,

    #[command(flatten)]
    words: Words,

    #[command(flatten)]
    fusion: Fusion,

    #[command(flatten)]
    alike: Alike,

    #[command(flatten)]
    order: Order,
}

/// One argument. clap would take a `Vec` for several.
type List = Vec<Vec<f32>>;

#[derive(Debug, clap::Args)]
#[group(requires = "typed")]
struct Words {
    /// The text index. Default: the collection's `default_text`.
    #[arg(long, value_name = "NAME", help_heading = WORDS)]
    text_index: Option<String>,

    /// Find only rows with all the words.
    #[arg(long, help_heading = WORDS)]
    all_words: bool,

    /// Find only rows with this many of the words. Default: 1.
    #[arg(long, value_name = "N", conflicts_with = "all_words", help_heading = WORDS)]
    min_words: Option<u32>,

    /// Find only rows with this share of the words, from 0 to 100.
    #[arg(long, value_name = "PERCENT", conflicts_with = "all_words", help_heading = WORDS)]
    min_percent: Option<u32>,

    /// Let the text have "a phrase", +must, -not, prefix*, column:word, OR and brackets.
    #[arg(long, help_heading = WORDS)]
    syntax: bool,

    /// Let words of 5 letters have one typo, and words of 9 letters two.
    #[arg(long, help_heading = WORDS)]
    typos: bool,

    /// Take the last word as a prefix, as while somebody types.
    #[arg(long, help_heading = WORDS)]
    prefix: bool,
}

#[derive(Debug, clap::Args)]
struct Fusion {
    /// How rankings are fused. Default: rrf.
    #[arg(long, value_name = "METHOD", value_parser = fusions(), ignore_case = true, help_heading = WORDS)]
    fuse: Option<AnyCase<vicinal_forms::Fusion>>,

    /// The weight of the words in a fusion. That of a vector is 1.
    #[arg(long, value_name = "WEIGHT", requires = "typed", help_heading = WORDS)]
    text_weight: Option<f32>,

    /// Rows of each ranking that are fused, or that --formula and --diverse choose from. Default:
    /// 100, or k if that is more.
    #[arg(long, value_name = "N", help_heading = WORDS)]
    depth: Option<u32>,
}

#[derive(Debug, clap::Args)]
struct Alike {
    /// Find rows like this one, without the row itself. Repeat the flag for more examples.
    #[arg(long, value_name = "ID", allow_negative_numbers = true, help_heading = EXAMPLES)]
    like: Vec<String>,

    /// Find rows unlike this one. Repeat the flag for more examples.
    #[arg(long, value_name = "ID", allow_negative_numbers = true, help_heading = EXAMPLES)]
    unlike: Vec<String>,

    /// How the examples are combined: search for their mean, rank by a row's best score with any of them, or by the sum of its scores.
    /// Default: average.
    #[arg(long, value_name = "METHOD", value_parser = one_of::<Likeness>(["average", "best", "sum"].into()), ignore_case = true, requires = "examples", help_heading = EXAMPLES)]
    like_method: Option<AnyCase<Likeness>>,

    /// Leave out an example that is not there or has no vector, and do not fail.
    #[arg(long, requires = "examples", help_heading = EXAMPLES)]
    skip_missing: bool,
}

#[derive(Debug, clap::Args)]
struct Order {
    /// Have this reranker of the server score the first --depth rows for --text or --about. Default: 50 rows.
    #[arg(long, value_name = "MODEL", help_heading = ORDER)]
    rerank: Option<String>,

    /// The columns that it reads. Default: those of the text index.
    #[arg(long, value_name = "NAMES", value_delimiter = ',', requires = "rerank", help_heading = ORDER)]
    rerank_columns: Vec<String>,

    /// Rank the rows found by this number, highest first. It may read `score`, columns and --param.
    /// After a fusion it may also read `text_score`, `vector_score` and `sparse_score`.
    #[arg(long, value_name = "FORMULA", allow_hyphen_values = true, group = "parameterised", help_heading = ORDER)]
    formula: Option<String>,

    /// Diversify the hits by MMR. 0 keeps their order, and 1 considers only how much they differ. Default: 0.5.
    #[arg(long, value_name = "DIVERSITY", num_args = 0..=1, default_missing_value = "0.5", allow_negative_numbers = true, help_heading = ORDER)]
    diverse: Option<f32>,

    /// The vectors by which rows differ. Default: --vector-column, or the default column.
    #[arg(long, value_name = "NAME", requires = "diverse", help_heading = ORDER)]
    diverse_column: Option<String>,
}

impl Question {
    /// Whether it finds every row that has a vector.
    pub(super) fn is_dense(&self) -> bool {
        self.text().is_none() && self.sparse.is_none() && self.query.is_none()
    }

    /// Whether a part of it may be a dense vector, so that its recall is worth telling.
    pub(super) fn may_be_dense(&self) -> bool {
        let has_vector = self.id.is_some() || self.vector.is_some() || self.file.is_some();
        has_vector
            || self.about.is_some()
            || self.multi.is_some()
            || self.has_examples()
            || self.query.is_some()
    }

    pub(super) fn formula(&self) -> Option<&str> {
        self.order.formula.as_deref()
    }

    fn text(&self) -> Option<String> {
        self.text.clone().or_else(|| (!self.bare.is_empty()).then(|| self.bare.join(" ")))
    }

    fn has_examples(&self) -> bool {
        !self.alike.like.is_empty() || !self.alike.unlike.is_empty()
    }

    /// Begins the search, fetching query vectors from the collection if needed. `formula` is that
    /// of the flags, with its parameters.
    pub(super) async fn search(
        &self,
        stored: Stored<'_>,
        formula: Option<Filter>,
    ) -> Result<Search<OneTree>, Failure> {
        let collection = stored.collection;
        if let Some(path) = &self.query {
            return Ok(collection.query(stages::read(path, stored).await?.into()));
        }
        let (vector, column) = (self.vector(stored).await?, self.vector_column.as_str());
        let has_first = vector.is_some() || self.about.is_some() || self.has_examples();
        let sparse_column =
            self.sparse_column.as_deref().unwrap_or(if has_first { "" } else { column });
        let is_fused =
            usize::from(has_first) + self.sparse.iter().len() + self.text().iter().len() > 1;
        let is_reordered =
            formula.is_some() || self.order.diverse.is_some() || self.order.rerank.is_some();
        self.check(has_first, is_fused)?;
        let sparse = self.sparse.clone().map(|sparse| (Vectors::from(sparse), sparse_column));
        let mut vectors = [vector.map(|vector| (vector, column)), sparse];
        if !is_fused
            && !is_reordered
            && let Some((vector, column)) = vectors.iter_mut().find_map(Option::take)
        {
            return Ok(collection.search(vector).vector_column(column).into());
        }
        let [vector, sparse] =
            vectors.map(|given| given.map(|(vector, column)| nearest(vector, column)));
        let message = async |stage: Option<Stage>| match stage {
            Some(stage) => stages::message(&stage, Path::new(""), stored).await.map(Some),
            None => Ok(None),
        };
        let column = self.diverse_column(stored).await?.to_owned();
        let ranking = Ranking {
            vector: vector.or(message(self.alike()).await?),
            sparse,
            text: message(self.words()).await?,
            fuse: self.fusion.fuse.unwrap_or_default().0,
            rerank: self.rerank(),
            formula: formula.map(Into::into),
            diverse: self
                .order
                .diverse
                .map(|diversity| v1::Diverse { column, diversity: Some(diversity) }),
            depth: self.fusion.depth.unwrap_or(0),
        };
        Ok(collection.query(ranking.tree().into()))
    }

    /// Refuses the flags that would have no effect. `has_first` tells of a ranking in --vector-column.
    fn check(&self, has_first: bool, is_fused: bool) -> Result<(), Failure> {
        let (Fusion { fuse, text_weight, depth }, order) = (&self.fusion, &self.order);
        let has_column = has_first
            || self.sparse.is_some() && self.sparse_column.is_none()
            || order.diverse.is_some() && order.diverse_column.is_none();
        let is_cut = order.formula.is_some() || order.diverse.is_some() || order.rerank.is_some();
        Err(Failure::new(if !self.vector_column.is_empty() && !has_column {
            "--vector-column needs a vector: --id, --vector, --file, --about or --like"
        } else if order.rerank.is_some() && self.text().is_none() && self.about.is_none() {
            "--rerank needs --text or --about as its question"
        } else if !is_fused
            && (fuse.is_some() || text_weight.is_some() || depth.is_some() && !is_cut)
        {
            "--fuse, --text-weight and --depth need two rankings; give two of --text, --sparse and a vector"
        } else {
            return Ok(());
        }))
    }

    async fn diverse_column(&self, stored: Stored<'_>) -> Result<&str, Failure> {
        let searched = self.vector_column.as_str();
        Ok(match &self.order.diverse_column {
            Some(column) => column,
            None if searched.is_empty() || self.order.diverse.is_none() => "",
            None if listed_names(&stored.collection.describe().await?).contains(&searched) => "",
            None => searched,
        })
    }

    /// The stage of --about, or of --like and --unlike.
    fn alike(&self) -> Option<Stage> {
        let side = |ids: &[String]| (!ids.is_empty()).then(|| ids.into());
        (self.about.is_some() || self.has_examples()).then(|| Stage {
            about: self.about.clone(),
            like: side(&self.alike.like),
            unlike: side(&self.alike.unlike),
            method: self.alike.like_method,
            skip_missing: self.alike.skip_missing,
            column: Some(self.vector_column.clone()),
            ..Stage::default()
        })
    }

    fn rerank(&self) -> Option<v1::Rerank> {
        let model = self.order.rerank.clone()?;
        let text = self.text().filter(|text| self.about.is_none() || !text.trim().is_empty());
        let question = text.or_else(|| self.about.clone())?;
        Some(v1::Rerank {
            question,
            model,
            columns: self.order.rerank_columns.clone(),
            scored: None,
        })
    }

    /// The stage of --text.
    fn words(&self) -> Option<Stage> {
        let Words { all_words, min_words, min_percent, syntax, typos, prefix, .. } = self.words;
        let (text, index) = (Some(self.text()?), self.words.text_index.clone());
        let weight = self.fusion.text_weight;
        Some(Stage {
            text,
            index,
            all_words,
            min_words,
            min_percent,
            syntax,
            typos,
            prefix,
            weight,
            ..Stage::default()
        })
    }

    /// The vector for --vector-column, unless it is that of --sparse.
    async fn vector(&self, stored: Stored<'_>) -> Result<Option<Vectors>, Failure> {
        let column = self.vector_column.as_str();
        Ok(match (&self.id, &self.file, &self.multi, &self.vector) {
            (Some(id), ..) => Some(StoredRow { id, column }.read(stored).await?),
            (_, Some(file), ..) => {
                let (row, format) = ((!self.all_rows).then_some(self.row), self.format);
                Some(FileRow { file, row, column: self.column.as_deref(), format }.read()?)
            }
            (_, _, Some(list), _) => Some(Vectors::of_lists([list])?),
            (.., Some(parts)) => Some(Typed::read(parts, column, stored).await?),
            (None, None, None, None) => None,
        })
    }
}

fn nearest(vector: Vectors, column: &str) -> v1::Query {
    let nearest = v1::Nearest {
        column: column.to_owned(),
        vector: Some(vector.into()),
        ..Default::default()
    };
    v1::Query { kind: Some(v1::query::Kind::Nearest(nearest)), ..Default::default() }
}

fn fusions() -> impl TypedValueParser<Value = AnyCase<vicinal_forms::Fusion>> {
    let min_max = PossibleValue::new("min_max").aliases(["min-max", "minmax"]);
    one_of(["rrf".into(), min_max, "dbsf".into(), "arctan".into()].into())
}

/// Reads one of some names as the file of --query would.
fn one_of<T: DeserializeOwned + Clone + Send + Sync + 'static>(
    names: PossibleValuesParser,
) -> impl TypedValueParser<Value = AnyCase<T>> {
    names.try_map(|name| serde_json::from_value(name.into()))
}
