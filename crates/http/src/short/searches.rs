//! The verbs that search, and those that explain a search.

use super::Asked;
use super::hits::{Showing, found, found_batch};
use super::options::{Encoded, Filtered, Reading, cursor_of};
use super::stages::{Stage, Trees, look_up};
use crate::costs::EXPRESSION_COPIES;
use crate::json::{AnyCase, Raw, at, items, read, read_at};
use crate::messages::{Plain, plain_schemas};
use crate::reply::Reply;
use crate::rows::{Examples, Id, Tenant, Vector, parameters_of, query_vectors, single_id};
use prost::Message as _;
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::value::RawValue;
use vicinal_api::v1::{self, query::Kind};
use vicinal_forms::{
    Diverse, Facet, Fusion, Likeness, Ranking, condition, condition_bytes, effort_of,
};
use vicinal_gate::spend;
use vicinal_service::Declared;
use vicinal_types::{Column, Error, Result, Schema, limits};

const K: u32 = 10;

plain_schemas! { Explained = "ExplainResponse"; Analyzed = "AnalyzeResponse"; }

#[derive(Default, Deserialize, JsonSchema)]
#[serde(default)]
pub(super) struct Sought {
    /// A dense or sparse vector, or a list of vectors, to search for.
    #[schemars(with = "Option<Vector>")]
    vector: Option<Raw>,
    /// The id of a row, to find rows like it. The row itself is among them.
    #[schemars(with = "Option<Id>")]
    id: Option<Raw>,
    /// A text to search for by its meaning. The model of the vector column embeds it.
    about: Option<String>,
    /// Rows and vectors that the hits should be like. These rows are not among them.
    #[schemars(with = "Option<Examples>")]
    like: Option<Raw>,
    /// Rows and vectors that the hits should be unlike.
    #[schemars(with = "Option<Examples>")]
    unlike: Option<Raw>,
    /// How these examples become a search. Default: `average`.
    like_method: Option<AnyCase<Likeness>>,
    /// Leave out an example that is not there or has no vector.
    skip_missing: bool,
    /// Words to rank by. With `vector`, `id`, `about` or `like`, both rankings are fused.
    text: Option<String>,
    /// A tree of stages, in place of all these.
    query: Option<Stage>,
    /// To page through the hits: `""` for the first page, then the `next` of the page before.
    cursor: Option<String>,
}

#[derive(Default, Deserialize, JsonSchema)]
#[serde(default)]
pub(super) struct Batch {
    /// A vector for each search.
    #[schemars(with = "Option<Vec<Vector>>")]
    vectors: Option<Raw>,
    /// In place of `vectors`: a text for each search, which the column's model embeds.
    #[schemars(with = "Option<Vec<String>>")]
    abouts: Option<Raw>,
    /// Words for each search. With `vectors` or `abouts`, each is fused with its vector.
    #[schemars(with = "Option<Vec<String>>")]
    texts: Option<Raw>,
    /// A tree of stages for each search, in place of these three.
    #[schemars(with = "Option<Vec<Stage>>")]
    queries: Option<Raw>,
}

#[derive(Default, Deserialize, JsonSchema)]
#[serde(default)]
pub(super) struct Options {
    /// How many hits. Default: 10. It may be 0 if the matches are counted.
    k: Option<u32>,
    /// With a shard key: the tenant. Only its rows are found. `id` needs it, unless a row rule fixes
    /// it.
    #[schemars(with = "Option<Id>")]
    key: Option<Raw>,
    /// What `row` holds. `*` is all scalar columns, and `**` adds the vectors.
    columns: Vec<String>,
    /// The mean recall to reach. Default: that of the column, or 0.95.
    min_recall: Option<f32>,
    /// The candidates that an index keeps.
    effort: Option<u32>,
    /// Compare with every row.
    exact: bool,
    /// The vector column, if not the default one.
    vector_column: Option<String>,
    /// The text index, if not the default one.
    text_index: Option<String>,
    /// Whether a row needs all words.
    all_words: bool,
    /// How many of the different words a row needs. Default: 1.
    min_words: Option<u32>,
    /// The same as a share, from 0 to 100.
    min_percent: Option<u32>,
    /// Read `"a phrase"`, `+must`, `-not`, `prefix*`, `column:word`, `OR` and brackets in the text.
    syntax: bool,
    /// Let words of 5 letters have one typo, and words of 9 letters two.
    typos: bool,
    /// Take the last word of the text as a prefix, as while somebody types.
    prefix: bool,
    /// How the rankings by words and by a vector are fused. Default: `rrf`.
    fuse: Option<AnyCase<Fusion>>,
    /// The weight of the words in that fusion. Default: 1.
    text_weight: Option<f32>,
    /// The rows of each ranking in that fusion, or before `formula` and `diverse`. Default: 100, and 50 for `rerank`.
    depth: u32,
    /// A reranker of the server's configuration. It scores the first rows for `text`, or else for `about`.
    rerank: Option<String>,
    /// The columns that it reads. Default: those of the text index.
    rerank_columns: Vec<String>,
    /// A number to rank the rows found by, highest first. It may read `score`, columns and
    /// `parameters`; after a fusion also `text_score` and `vector_score`.
    formula: Option<String>,
    /// That formula with its parameters.
    #[serde(skip)]
    expression: Option<v1::Filter>,
    /// The memory of that.
    #[serde(skip)]
    expression_bytes: usize,
    /// Prefer hits that differ from those before them.
    diverse: Diverse,
    /// The score at which hits end.
    radius: Option<f32>,
    /// The score at which hits begin.
    inner_radius: Option<f32>,
    /// How many of the nearest rows to skip.
    offset: u32,
    /// Find `k` groups by this column, or by a path such as `meta.brand`.
    group_by: String,
    /// The rows of each group. Default: 1.
    group_size: u32,
    /// Accept an answer from the result cache.
    allow_cached: bool,
    /// Say where the words stand. It adds the searched texts to `row`.
    highlight: bool,
    /// Give each highlight a `snippet` of about so many characters, in the place of the whole texts.
    snippets: u32,
    /// Count all matches.
    total: bool,
    /// Count them by these too.
    #[serde(deserialize_with = "Facet::read_list")]
    facets: Vec<Facet>,
    /// Let the total and the facets count the groups of `group_by`, and not rows.
    count_groups: bool,
    /// Order all matches by these keys, such as `-published`, `price` or `score`. With this, `total` or
    /// `facets`, a search for nothing or for a blank text matches all rows.
    #[serde(deserialize_with = "Facet::read_list")]
    order_by: Vec<String>,
}

#[derive(Default, Deserialize, JsonSchema)]
#[serde(default)]
pub(super) struct Explain {
    /// Also run the search, and measure it.
    analyze: bool,
    /// The id of a row. The plan then says how each stage treats it.
    #[schemars(with = "Option<Id>")]
    why: Option<Raw>,
    /// Run every way of every segment this many times.
    compare_rounds: u32,
    /// Plan the search as one of a batch of this size.
    batch_queries: u32,
}

#[derive(Deserialize, JsonSchema)]
pub(super) struct Analyze {
    text: String,
    /// The text index, if not the default one.
    #[serde(default)]
    index: String,
}

impl Options {
    /// Refuses the keys that would have no effect.
    fn check(&self, has_vector: bool, has_text: bool) -> Result<()> {
        let of_text =
            self.text_index.is_some() || self.min_words.is_some() || self.min_percent.is_some();
        let of_text = of_text || self.all_words || self.syntax || self.typos || self.prefix;
        let of_both = self.fuse.is_some() || self.text_weight.is_some();
        let of_both = of_both || self.depth > 0 && !self.reorders();
        Err(Error::invalid(if !has_text && of_text {
            "`text_index`, `all_words`, `min_words`, `min_percent`, `syntax`, `typos` and `prefix` need a text to search for"
        } else if !has_vector && !has_text && self.reorders() {
            "in a tree, `rerank`, `formula` and `diverse` are stages, with the others under their `inputs`"
        } else if !has_vector && self.vector_column.is_some() && self.diverse.0.is_none() {
            "`vector_column` needs a vector or an id to search for"
        } else if self.rerank.is_none() && !self.rerank_columns.is_empty() {
            "`rerank_columns` needs `rerank`"
        } else if of_both && !(has_vector && has_text) {
            "`fuse`, `text_weight` and `depth` need both a text and a vector or an id"
        } else {
            return Ok(());
        }))
    }

    fn wants_all_matches(&self) -> bool {
        self.total || self.count_groups || !self.facets.is_empty() || !self.order_by.is_empty()
    }

    fn reorders(&self) -> bool {
        self.formula.is_some() || self.diverse.0.is_some() || self.rerank.is_some()
    }

    /// The bytes that each tree of a batch repeats.
    fn repeated_bytes(&self) -> usize {
        let names = [&self.vector_column, &self.text_index, &self.rerank]
            .into_iter()
            .flatten()
            .chain(&self.rerank_columns)
            .map(String::len);
        let diverse = self.diverse.0.iter().map(|how| how.column.len());
        names.chain(diverse).chain(self.expression.iter().map(v1::Filter::encoded_len)).sum()
    }

    /// Its question is the text, unless only the sentence says something.
    fn reranker(
        &self,
        text: Option<&String>,
        about: Option<&String>,
    ) -> Result<Option<v1::Rerank>> {
        let Some(model) = self.rerank.clone() else { return Ok(None) };
        let question = text.filter(|text| about.is_none() || !text.trim().is_empty()).or(about);
        let question = question
            .cloned()
            .ok_or_else(|| at("rerank", "it needs `text` or `about` as its question"))?;
        Ok(Some(v1::Rerank { question, model, columns: self.rerank_columns.clone(), scored: None }))
    }

    /// The tree that the keys of a body stand for.
    fn tree(
        &self,
        near: Option<&Stage>,
        text: Option<String>,
        trees: &mut Trees<'_>,
    ) -> Result<v1::Query> {
        let rerank = self.reranker(text.as_ref(), near.and_then(|near| near.about.as_ref()))?;
        let Self {
            min_words,
            min_percent,
            all_words,
            syntax,
            typos,
            prefix,
            text_weight: weight,
            ..
        } = *self;
        let index = self.text_index.clone();
        let words = Stage {
            text,
            index,
            min_words,
            min_percent,
            all_words,
            syntax,
            typos,
            prefix,
            weight,
            ..Stage::default()
        };
        // Rows differ in the searched column, if that has one dense vector a row.
        let is_dense =
            |name: &String| !trees.schema.column(name).is_some_and(Column::has_listed_vectors);
        let mut diverse = self.diverse.0.clone();
        if let Some(how) = diverse.as_mut().filter(|how| how.column.is_empty()) {
            how.column = self.vector_column.clone().filter(is_dense).unwrap_or_default();
        }
        let ranking = Ranking {
            vector: near.map(|near| trees.query(near, "")).transpose()?,
            sparse: None,
            text: words.text.is_some().then(|| trees.query(&words, "")).transpose()?,
            fuse: self.fuse.unwrap_or_default().0,
            rerank,
            formula: self.expression.clone(),
            diverse,
            depth: self.depth,
        };
        Ok(ranking.tree())
    }

    /// A search that lacks only what it searches for.
    async fn message(
        &mut self,
        asked: &Asked,
        mut filtered: Filtered,
        reading: &Reading,
    ) -> Result<v1::SearchRequest> {
        let others = self.formula.iter().chain(&self.order_by).map(String::as_str);
        let mut expressions = Vec::from_iter(others);
        expressions.extend(self.facets.iter().filter_map(Facet::filter));
        let others = expressions.concat();
        filtered.drop_unused(&others, self.wants_all_matches())?;
        let shared = (!others.is_empty()).then(|| filtered.share_with(&others)).transpose()?;
        let mut parameters = parameters_of(shared.flatten().as_deref())?;
        asked.respell(&expressions, &mut parameters).await?;
        if !expressions.is_empty() {
            let memory = asked.memory();
            for text in expressions {
                memory.take(EXPRESSION_COPIES * condition_bytes(text, &parameters))?;
            }
        }
        if let Some(formula) = &self.formula {
            self.expression_bytes = condition_bytes(formula, &parameters);
            self.expression = Some(condition(formula, &parameters));
        }
        let facets = self
            .facets
            .iter()
            .map(|facet| facet.message(&parameters).map_err(|error| at("facets", error.message())));
        let (database, collection) = asked.names();
        let effort_kind = effort_of(self.effort, self.min_recall, self.exact)?;
        let filter = asked.filter(self.key.as_deref(), filtered).await?;
        Ok(v1::SearchRequest {
            database,
            collection,
            k: self.k.unwrap_or(K),
            columns: self.columns.clone(),
            params: Some(v1::SearchParams { effort_kind, allow_cached: self.allow_cached }),
            options: reading.options()?,
            filter,
            radius: self.radius,
            inner_radius: self.inner_radius,
            offset: self.offset,
            group_by: self.group_by.clone(),
            group_size: self.group_size,
            highlight: self.highlight,
            snippet_characters: self.snippets,
            total: self.total,
            count_groups: self.count_groups,
            facets: facets.collect::<Result<_>>()?,
            order_by: self.order_by.iter().map(|key| condition(key, &parameters)).collect(),
            ..Default::default()
        })
    }
}

/// Makes the messages of trees, and adds the columns that highlights refer to.
async fn trees_of(
    asked: &Asked,
    request: &mut v1::SearchRequest,
    key: Option<&RawValue>,
    make: impl Fn(&mut Trees<'_>) -> Result<Vec<v1::Query>>,
) -> Result<(Declared, Vec<v1::Query>)> {
    let read = |schema: &Schema| {
        let mut trees = Trees::new(asked, schema);
        Ok((make(&mut trees)?, trees.lookups, trees.text_columns))
    };
    let (schema, (mut queries, lookups, mut texts)) = asked.read(read).await?;
    let key = asked.tenant(key).await?.as_ref().map(Tenant::value);
    look_up(asked, lookups, key, request.options.as_ref(), &mut queries).await?;
    if request.highlight
        && request.snippet_characters == 0
        && !request.columns.iter().any(|name| name.starts_with('*'))
    {
        texts.retain(|name| !request.columns.contains(name));
        request.columns.extend(texts);
    }
    Ok((schema, queries))
}

async fn single(
    asked: &Asked,
    sought: Sought,
    options: &Options,
    mut request: v1::SearchRequest,
) -> Result<(Declared, v1::SearchRequest)> {
    let Sought { vector, id, about, like, unlike, like_method, skip_missing, text, query, cursor } =
        sought;
    let near = Stage {
        vector,
        id,
        about,
        like,
        unlike,
        method: like_method,
        skip_missing,
        column: options.vector_column.clone(),
        ..Stage::default()
    };
    let kinds =
        [near.vector.is_some(), near.id.is_some(), near.about.is_some(), near.has_examples()];
    let has_vector = kinds.contains(&true);
    let seeks_all = query.is_none() && !has_vector && options.wants_all_matches();
    let text = text.or_else(|| seeks_all.then(String::new));
    let has_text = text.is_some();
    if query.is_some() == (has_vector || has_text) || kinds.iter().filter(|is| **is).count() > 1 {
        return Err(Error::invalid(
            "give one of `vector`, `id`, `about`, `like`, `text` or `query`; `text` may also be combined with one of the first four",
        ));
    }
    if !near.has_examples() && (like_method.is_some() || skip_missing) {
        return Err(Error::invalid("`like_method` and `skip_missing` need `like` or `unlike`"));
    }
    options.check(has_vector, has_text)?;
    let tree = |trees: &mut Trees<'_>| match &query {
        Some(tree) => Ok(vec![trees.query(tree, "query")?]),
        None => Ok(vec![options.tree(has_vector.then_some(&near), text.clone(), trees)?]),
    };
    let (schema, mut queries) = trees_of(asked, &mut request, options.key.as_deref(), tree).await?;
    match queries.pop() {
        Some(v1::Query { kind: Some(Kind::Nearest(nearest)), .. })
            if has_vector && nearest.text.is_none() =>
        {
            (request.vector, request.vector_column) = (nearest.vector, nearest.column);
        }
        tree => request.query = tree,
    }
    request.cursor = cursor.as_deref().map(cursor_of).transpose()?;
    Ok((schema, request))
}

pub(super) async fn search(
    asked: Asked,
    sought: Sought,
    mut options: Options,
    filtered: Filtered,
    encoded: Encoded,
    reading: Reading,
) -> Result<Reply> {
    let request = options.message(&asked, filtered, &reading).await?;
    let (schema, request) = single(&asked, sought, &options, request).await?;
    let answer = asked.send(request).await?;
    let showing = Showing { schema: &schema, group_by: &options.group_by, encoding: encoded.get() };
    found(&asked, &reading, showing, answer).await
}

pub(super) async fn explain(
    asked: Asked,
    sought: Sought,
    Explain { analyze, why, compare_rounds, batch_queries }: Explain,
    mut options: Options,
    filtered: Filtered,
    reading: Reading,
) -> Result<Reply> {
    let request = options.message(&asked, filtered, &reading).await?;
    let (schema, request) = single(&asked, sought, &options, request).await?;
    let why = why.map(|id| single_id(&schema, &id, "why")).transpose()?;
    let request =
        v1::ExplainRequest { search: Some(request), analyze, compare_rounds, batch_queries, why };
    let plan: v1::ExplainResponse = asked.send(request).await?;
    Ok(Reply::of(&Plain::of("ExplainResponse", &plan)))
}

pub(super) async fn search_batch(
    asked: Asked,
    batch: Batch,
    mut options: Options,
    filtered: Filtered,
    encoded: Encoded,
    reading: Reading,
) -> Result<Reply> {
    let (has_abouts, has_texts) = (batch.abouts.is_some(), batch.texts.is_some());
    let has_vectors = batch.vectors.is_some() || has_abouts;
    if batch.queries.is_some() == (has_vectors || has_texts)
        || has_abouts && batch.vectors.is_some()
    {
        return Err(Error::invalid(
            "search for `vectors`, `abouts` or `texts`, for `texts` with one of the others, or for `queries` alone",
        ));
    }
    options.check(has_vectors, has_texts)?;
    let mut one = options.message(&asked, filtered, &reading).await?;
    let (schema, vectors, queries) = match &batch.vectors {
        Some(vectors) if !has_texts && !options.reorders() => {
            one.vector_column = options.vector_column.clone().unwrap_or_default();
            let place = |number| format!("vectors[{number}]");
            let read = |schema: &Schema| {
                query_vectors(schema, &one.vector_column, &listed("vectors", vectors)?, &place)
            };
            let (schema, vectors) = asked.read(read).await?;
            (schema, Some(vectors), Vec::new())
        }
        _ => {
            let make = |trees: &mut Trees<'_>| batch.trees(&options, asked.bytes_max, trees);
            let (schema, queries) =
                trees_of(&asked, &mut one, options.key.as_deref(), make).await?;
            (schema, None, queries)
        }
    };
    let answer =
        asked.send(v1::SearchBatchRequest { vectors, queries, ..one.into_batch() }).await?;
    let showing = Showing { schema: &schema, group_by: &options.group_by, encoding: encoded.get() };
    found_batch(&asked, &reading, showing, answer).await
}

impl Batch {
    fn trees(
        &self,
        options: &Options,
        bytes_max: usize,
        trees: &mut Trees<'_>,
    ) -> Result<Vec<v1::Query>> {
        if let Some(queries) = &self.queries {
            // One at a time, since a stage as it is written takes more memory than its message.
            let tree = |(number, tree): (usize, &RawValue)| {
                let place = format!("queries[{number}]");
                trees.query(&read_at::<Stage>(tree, &place)?, &place)
            };
            return listed("queries", queries)?.into_iter().enumerate().map(tree).collect();
        }
        let [texts, vectors, abouts] =
            [("texts", &self.texts), ("vectors", &self.vectors), ("abouts", &self.abouts)]
                .map(|(key, all)| all.as_deref().map_or(Ok(Vec::new()), |all| listed(key, all)));
        let (texts, vectors, abouts) = (texts?, vectors?, abouts?);
        let (near_count, count) =
            (vectors.len() + abouts.len(), texts.len().max(vectors.len() + abouts.len()));
        if !texts.is_empty() && near_count > 0 && near_count != texts.len() {
            return Err(at("texts", format!("there are {} for {near_count} vectors", texts.len())));
        }
        if count.saturating_mul(options.repeated_bytes()) > bytes_max {
            return Err(Error::invalid(format!(
                "with the formula and the names in each, {count} searches take more than {bytes_max} bytes, the limit of limits.message_bytes; send fewer at once"
            )));
        }
        let each = options.expression_bytes + size_of_val(&options.rerank_columns[..]);
        trees.memory().take(EXPRESSION_COPIES * count * each)?;
        let tree = |number: usize| {
            spend(size_of::<Stage>() + each)?;
            let text = |key, all: &[&RawValue]| {
                let given = all.get(number).map(|text| read::<String>(text)).transpose();
                given.map_err(|reason| at(format!("{key}[{number}]"), reason))
            };
            let vector = vectors.get(number).map(|vector| (*vector).to_owned());
            let (about, column) = (text("abouts", &abouts)?, options.vector_column.clone());
            let near = Stage { vector, about, column, ..Stage::default() };
            let tree =
                options.tree((near_count > 0).then_some(&near), text("texts", &texts)?, trees);
            tree.map_err(|error| at(format!("search {number}"), error.message()))
        };
        (0..count).map(tree).collect()
    }
}

fn listed<'a>(key: &str, list: &'a RawValue) -> Result<Vec<&'a RawValue>> {
    let all = items(list, limits::QUERIES_MAX).map_err(|reason| at(key, reason))?;
    if all.is_empty() { Err(at(key, "there are none")) } else { Ok(all) }
}

pub(super) async fn analyze(asked: Asked, Analyze { text, index }: Analyze) -> Result<Reply> {
    let (database, collection) = asked.names();
    let request = v1::AnalyzeRequest { database, collection, index, text };
    let words: v1::AnalyzeResponse = asked.send(request).await?;
    Ok(Reply::of(&Plain::of("AnalyzeResponse", &words)))
}
