//! A stage of a search, with its inputs inside it.

mod choices;

pub use choices::{Diverse, Fusion, Likeness};

use crate::lists::Bounded;
use crate::names::{AnyCase, at};
use crate::schemas::{Examples, Id, Parameters, Vector};
use schemars::JsonSchema;
use serde::{Deserialize, Deserializer};
use std::collections::HashMap;
use std::path::PathBuf;
use vicinal_api::v1::{self, query::Kind, search_params::EffortKind};
use vicinal_types::limits::STAGES_MAX;
use vicinal_types::{Error, Result};

// The keys of all kinds are in one struct, so that a reader of YAML can name the line of a wrong one.
// `V` holds vectors, examples and parameters as they are written, and `I` ids and keys.
/// A stage of a search. It has one of `text`, `about`, `vector`, `id`, `like`, `fuse`, `formula`,
/// `diverse` and `rerank`.
#[derive(Default, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields, expecting = "a stage, such as {\"text\": \"words\"}")]
#[schemars(rename = "Stage", bound = "V: Default, I: Default")]
pub struct Stage<V, I> {
    /// Words to rank by.
    pub text: Option<String>,
    /// The text index, if not the default one.
    pub index: Option<String>,
    /// How many of the different words a row needs. Default: 1.
    pub min_words: Option<u32>,
    /// The same as a share, from 0 to 100.
    pub min_percent: Option<u32>,
    /// Whether a row needs all words.
    pub all_words: bool,
    /// Read `"a phrase"`, `+must`, `-not`, `prefix*`, `column:word`, `OR` and brackets.
    pub syntax: bool,
    /// Let words of 5 letters have one typo, and words of 9 letters two.
    pub typos: bool,
    /// Take the last word as a prefix.
    pub prefix: bool,
    /// A filter. Only its rows are found, and only they count in the statistics of words.
    pub scope: Option<String>,
    /// A text that the column's model embeds.
    pub about: Option<String>,
    /// A dense or sparse vector, or a list of vectors, to rank by.
    #[serde(alias = "sparse", alias = "multi")]
    #[schemars(with = "Option<Vector>")]
    pub vector: Option<V>,
    /// A row whose vector is searched for.
    #[schemars(with = "Option<Id>")]
    pub id: Option<I>,
    /// Rows and vectors that its rows should be like. No stage finds these rows.
    #[schemars(with = "Option<Examples>")]
    pub like: Option<V>,
    /// Rows and vectors that its rows should be unlike.
    #[schemars(with = "Option<Examples>")]
    pub unlike: Option<V>,
    /// How these examples become a search. Default: `average`.
    pub method: Option<AnyCase<Likeness>>,
    /// The tenant of their ids, if the search has none.
    #[schemars(with = "Option<Id>")]
    pub key: Option<I>,
    /// Leave out an example that is not there or has no vector.
    pub skip_missing: bool,
    /// The vector column, if not the default one.
    pub column: Option<String>,
    /// The candidates that an index keeps.
    pub effort: Option<u32>,
    /// The mean recall to reach.
    pub min_recall: Option<f32>,
    /// Compare with every row.
    pub exact: bool,
    /// How the rankings of the inputs are fused.
    pub fuse: Option<AnyCase<Fusion>>,
    /// The constant of `rrf`. Default: 60.
    pub rrf_k: Option<f32>,
    /// A number to rank the rows of its inputs by, highest first. It may read columns, `score`, and
    /// the stages below it by their names.
    pub formula: Option<String>,
    /// Reorders the rows of its input, so that each differs from those before it.
    pub diverse: Diverse,
    /// A question, for which `model` scores the first `depth` rows of its input. Default: 50.
    pub rerank: Option<String>,
    /// A reranker of the server's configuration.
    pub model: Option<String>,
    /// The columns that it reads. Default: those of the text index.
    pub columns: Vec<String>,
    /// The stages whose rows it scores.
    #[serde(deserialize_with = "inputs")]
    #[schemars(with = "Vec<Stage<(), ()>>")]
    pub inputs: Vec<Stage<V, I>>,
    /// A condition for this stage and its inputs.
    pub filter: Option<String>,
    /// The values of the `{names}` in `filter`, `scope` and `formula`.
    #[serde(alias = "params")]
    #[schemars(with = "Parameters")]
    pub parameters: Option<V>,
    /// The most rows that it passes to the next stage. Default: 100.
    pub depth: u32,
    /// Its name in the `stages` of a hit.
    pub name: String,
    /// Its weight as an input of a fusion. Default: 1.
    pub weight: Option<f32>,
    /// The score at which its rows end.
    pub radius: Option<f32>,
    /// Only for commands: a file that has the vector.
    #[schemars(skip)]
    pub file: Option<PathBuf>,
    /// Its row. Default: 0.
    #[schemars(skip)]
    pub row: Option<usize>,
    /// Takes all its rows, as one list of vectors.
    #[schemars(skip)]
    pub all_rows: bool,
}

/// What the caller has made of the values of one stage.
#[derive(Default)]
pub struct Values {
    /// Of `vector`, `id` or `file`.
    pub vector: Option<v1::Vectors>,
    /// The column to search, if it is not the one that the stage names.
    pub column: Option<String>,
    /// Of `like`.
    pub like: Option<v1::Examples>,
    /// Of `unlike`.
    pub unlike: Option<v1::Examples>,
    /// Of `key`.
    pub key: Option<v1::Value>,
    /// Of `parameters`.
    pub parameters: HashMap<String, v1::FilterValue>,
}

impl<V, I> Stage<V, I> {
    /// Whether it ranks by `like` and `unlike`.
    pub fn has_examples(&self) -> bool {
        self.like.is_some() || self.unlike.is_some()
    }

    /// Checks a tree, and lists its stages, each before its inputs. Each comes with its place, which
    /// for the top is `place`.
    ///
    /// # Errors
    /// `Invalid` unless every stage is of one kind, and has only keys of that kind.
    pub fn stages(&self, place: String) -> Result<Vec<(String, &Self)>> {
        self.check().map_err(|reason| at(&place, reason))?;
        let (mut all, dot) = (vec![(place.clone(), self)], if place.is_empty() { "" } else { "." });
        for (number, input) in self.inputs.iter().enumerate() {
            all.extend(input.stages(format!("{place}{dot}inputs[{number}]"))?);
        }
        Ok(all)
    }

    /// The message of a tree, from the values of its [`stages`](Self::stages) in their order.
    ///
    /// # Errors
    /// `Invalid` if a stage has several efforts.
    pub fn message(&self, all: &mut impl Iterator<Item = Values>) -> Result<v1::Query> {
        let values = all.next().unwrap_or_default();
        Ok(v1::Query {
            filter: self.filter.as_ref().map(|text| condition(text, &values.parameters)),
            kind: Some(self.kind(values)?),
            inputs: self.inputs.iter().map(|input| input.message(all)).collect::<Result<_>>()?,
            depth: self.depth,
            name: self.name.clone(),
            weight: self.weight,
            radius: self.radius,
        })
    }

    fn kind(&self, values: Values) -> Result<Kind> {
        let condition = |text: &String| condition(text, &values.parameters);
        let effort_kind = effort_of(self.effort, self.min_recall, self.exact)?;
        let params = effort_kind.map(|_| v1::SearchParams { effort_kind, allow_cached: false });
        let column = values.column.or_else(|| self.column.clone()).unwrap_or_default();
        Ok(if let Some(AnyCase(fusion)) = self.fuse {
            Kind::Fuse(v1::Fuse { rrf_k: self.rrf_k, ..fusion.message() })
        } else if let Some(formula) = &self.formula {
            Kind::Formula(v1::Formula { expression: Some(condition(formula)) })
        } else if let Some(diverse) = &self.diverse.0 {
            Kind::Diverse(diverse.clone())
        } else if let Some(question) = self.rerank.clone() {
            let (model, columns) = (self.model.clone().unwrap_or_default(), self.columns.clone());
            Kind::Rerank(v1::Rerank { question, model, columns, scored: None })
        } else if let Some(text) = &self.text {
            Kind::Text(v1::Text {
                text: text.clone(),
                index: self.index.clone().unwrap_or_default(),
                min_words: self.min_words.unwrap_or(0),
                min_percent: self.min_percent.unwrap_or(0),
                all_words: self.all_words,
                syntax: self.syntax,
                typos: self.typos,
                prefix: self.prefix,
                scope: self.scope.as_ref().map(condition),
            })
        } else if self.has_examples() {
            Kind::Recommend(v1::Recommend {
                column,
                positive: values.like,
                negative: values.unlike,
                method: self.method.unwrap_or_default().0.message().into(),
                key: values.key,
                skip_missing: self.skip_missing,
                params,
            })
        } else {
            Kind::Nearest(v1::Nearest {
                column,
                vector: values.vector,
                params,
                text: self.about.clone(),
            })
        })
    }

    /// Fails unless the stage is of one kind, and has only keys of that kind.
    fn check(&self) -> Result<(), &'static str> {
        let nearest = [
            self.vector.is_some(),
            self.id.is_some(),
            self.file.is_some(),
            self.about.is_some(),
            self.has_examples(),
        ];
        let others = [
            self.text.is_some(),
            self.fuse.is_some(),
            self.formula.is_some(),
            self.diverse.0.is_some(),
            self.rerank.is_some(),
        ];
        let of_text = self.index.is_some() || self.min_words.is_some() || self.scope.is_some();
        let of_text = of_text
            || self.min_percent.is_some()
            || self.all_words
            || self.syntax
            || self.typos
            || self.prefix;
        let of_nearest =
            self.column.is_some() || self.effort.is_some() || self.min_recall.is_some();
        let of_examples = self.method.is_some() || self.key.is_some() || self.skip_missing;
        Err(if nearest.iter().chain(&others).filter(|is_given| **is_given).count() != 1 {
            "a stage has exactly one of `text`, `about`, `vector`, `id`, `like`, `fuse`, `formula`, `diverse` and `rerank`; put the others under its `inputs`"
        } else if self.text.is_none() && of_text {
            "`index`, `min_words`, `min_percent`, `all_words`, `syntax`, `typos`, `prefix` and `scope` are keys of a stage with `text`"
        } else if !nearest.contains(&true) && (of_nearest || self.exact) {
            "`column`, `effort`, `min_recall` and `exact` are keys of a stage with `vector`, `id`, `about` or `like`"
        } else if !self.has_examples() && of_examples {
            "`method`, `key` and `skip_missing` are keys of a stage with `like`"
        } else if usize::from(self.row.is_some()) + usize::from(self.all_rows)
            > usize::from(self.file.is_some())
        {
            "`row` or `all_rows` is a key of a stage with `file`"
        } else if self.rerank.is_some() != self.model.is_some()
            || self.rerank.is_none() && !self.columns.is_empty()
        {
            "a stage with `rerank` needs `model`, and only it takes `model` and `columns`"
        } else if self.rrf_k.is_some() && !matches!(self.fuse, Some(AnyCase(Fusion::Rrf))) {
            "`rrf_k` is a key of a stage whose `fuse` is `rrf`"
        } else {
            return Ok(());
        })
    }
}

/// Reads the inputs of a stage, and no more of them than a tree may have.
fn inputs<'de, D, V, I>(from: D) -> Result<Vec<Stage<V, I>>, D::Error>
where
    D: Deserializer<'de>,
    Stage<V, I>: Deserialize<'de>,
{
    fn count<V, I>(top: &Stage<V, I>) -> usize {
        1 + top.inputs.iter().map(count).sum::<usize>()
    }
    let refusal = || format!("a tree has at most {STAGES_MAX} stages");
    Bounded::<Stage<V, I>> { max: STAGES_MAX - 1, count, refusal }.read(from)
}

/// The effort that at most one of three keys gives.
///
/// # Errors
/// `Invalid` for several.
pub fn effort_of(
    effort: Option<u32>,
    min_recall: Option<f32>,
    is_exact: bool,
) -> Result<Option<EffortKind>> {
    let exact = is_exact.then_some(EffortKind::Exact(true));
    let all = [effort.map(EffortKind::Effort), min_recall.map(EffortKind::MinRecall), exact];
    let mut given = all.into_iter().flatten();
    match (given.next(), given.next()) {
        (first, None) => Ok(first),
        _ => Err(Error::invalid("give only one of `effort`, `min_recall` and `exact`")),
    }
}

/// A filter or a formula, with those of the parameters that it names.
pub fn condition(text: &str, all: &HashMap<String, v1::FilterValue>) -> v1::Filter {
    let names: std::collections::BTreeSet<_> = parameter_names(text).collect();
    let named = names.into_iter().filter_map(|name| all.get_key_value(name));
    let parameters = named.map(|(name, value)| (name.clone(), value.clone())).collect();
    v1::Filter { form: Some(v1::filter::Form::Text(text.to_owned())), parameters }
}

/// About the memory of that [`condition`], whose message has its own copy of each parameter.
pub fn condition_bytes(text: &str, all: &HashMap<String, v1::FilterValue>) -> usize {
    fn value_bytes(value: &v1::FilterValue) -> usize {
        size_of::<v1::FilterValue>()
            + match &value.kind {
                Some(v1::filter_value::Kind::StringValue(text)) => text.len(),
                Some(v1::filter_value::Kind::ListValue(list)) => {
                    list.values.iter().map(value_bytes).sum()
                }
                Some(_) | None => 0,
            }
    }
    let names: std::collections::BTreeSet<_> = parameter_names(text).collect();
    let bytes = |name: &str| Some(size_of::<String>() + name.len() + value_bytes(all.get(name)?));
    text.len() + names.into_iter().filter_map(bytes).sum::<usize>()
}

/// The `{names}` in a filter or a formula.
pub fn parameter_names(text: &str) -> impl Iterator<Item = &str> {
    text.split('{').skip(1).filter_map(|rest| Some(rest.split_once('}')?.0.trim()))
}
