//! Stages of a search, and the vectors that they name by a row's id.

mod examples;

pub(super) use examples::{Diverse, Diversity, Likeness};

use super::Asked;
use super::options::{Parameters, parameter_names};
use crate::json::{AnyCase, Raw, at, shown};
use crate::rows::{Examples, Id, Tenant, Vector, parameters_of, query_vectors, single_id};
use examples::examples_of;
use schemars::JsonSchema;
use serde::Deserialize;
use vicinal_api::v1::{self, column_values::Values, query::Kind, search_params::EffortKind};
use vicinal_types::{Column, Error, Result, Schema};

/// The rows whose vectors one request may search for. Each is read by itself.
const LOOKUPS_MAX: usize = 256;

/// A stage of a search. It has one of `text`, `about`, `vector`, `id`, `like`, `fuse`, `formula` and
/// `diverse`.
#[derive(Default, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields, expecting = "a stage, such as {\"text\": \"words\"}")]
pub(super) struct Stage {
    /// Words to rank by.
    pub(super) text: Option<String>,
    /// The text index, if not the default one.
    pub(super) index: Option<String>,
    /// How many of the different words a row needs. Default: 1.
    pub(super) min_words: Option<u32>,
    /// Whether a row needs all words.
    pub(super) all_words: bool,
    /// Read `"a phrase"`, `+must`, `-not` and `prefix*`.
    pub(super) syntax: bool,
    /// Let words of 5 letters have one typo, and words of 9 letters two.
    pub(super) typos: bool,
    /// Take the last word as a prefix.
    pub(super) prefix: bool,
    /// A filter. Only its rows are found, and only they count in the statistics of words.
    pub(super) scope: Option<String>,
    /// A text that the column's model embeds.
    pub(super) about: Option<String>,
    /// A dense or sparse vector, or a list of vectors, to rank by.
    #[serde(alias = "sparse", alias = "multi")]
    #[schemars(with = "Option<Vector>")]
    pub(super) vector: Option<Raw>,
    /// A row whose vector is searched for.
    #[schemars(with = "Option<Id>")]
    pub(super) id: Option<Raw>,
    /// Rows and vectors that its rows should be like. No stage finds these rows.
    #[schemars(with = "Option<Examples>")]
    pub(super) like: Option<Raw>,
    /// Rows and vectors that its rows should be unlike.
    #[schemars(with = "Option<Examples>")]
    pub(super) unlike: Option<Raw>,
    /// How these examples become a search. Default: `average`.
    pub(super) method: Option<AnyCase<Likeness>>,
    /// The tenant of their ids, if the search has none.
    #[schemars(with = "Option<Id>")]
    pub(super) key: Option<Raw>,
    /// Leave out an example that is not there or has no vector.
    pub(super) skip_missing: bool,
    /// The vector column, if not the default one.
    pub(super) column: Option<String>,
    /// The candidates that an index keeps.
    pub(super) effort: Option<u32>,
    /// The mean recall to reach.
    pub(super) min_recall: Option<f32>,
    /// Compare with every row.
    pub(super) exact: bool,
    /// How the rankings of the inputs are fused.
    pub(super) fuse: Option<AnyCase<Fusion>>,
    /// The constant of `rrf`. Default: 60.
    pub(super) rrf_k: Option<f32>,
    /// A number to rank the rows of its inputs by, highest first. It may read columns, `score`, and
    /// the stages below it by their names.
    pub(super) formula: Option<String>,
    /// Reorders the rows of its input, so that each differs from those before it.
    pub(super) diverse: Diverse,
    /// The stages whose rows it scores.
    pub(super) inputs: Vec<Stage>,
    /// A condition for this stage and its inputs.
    pub(super) filter: Option<String>,
    /// The values of the `{names}` in `filter`, `scope` and `formula`.
    #[serde(alias = "params")]
    #[schemars(with = "Parameters")]
    pub(super) parameters: Option<Raw>,
    /// The rows that it hands up. Default: 100.
    pub(super) depth: u32,
    /// Its name in the `stages` of a hit.
    pub(super) name: String,
    /// Its weight as an input of a fusion. Default: 1.
    pub(super) weight: Option<f32>,
    /// The score at which its rows end.
    pub(super) radius: Option<f32>,
}

#[derive(Clone, Copy, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[schemars(inline)]
pub(super) enum Fusion {
    #[default]
    Rrf,
    MinMax,
    Dbsf,
    Arctan,
}

/// Turns stages into messages. Those that name a row get no vector yet.
pub(super) struct Trees<'a> {
    pub(super) schema: &'a Schema,
    pub(super) lookups: Vec<Lookup>,
    /// The columns that stages with words read.
    pub(super) text_columns: Vec<String>,
}

/// A vector that is to be read from a row.
pub(super) struct Lookup {
    ids: v1::Ids,
    shown: String,
    column: String,
}

pub(super) fn effort_of(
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

impl Stage {
    pub(super) fn has_examples(&self) -> bool {
        self.like.is_some() || self.unlike.is_some()
    }

    /// Whether it ranks by the vectors of a column.
    pub(super) fn is_near(&self) -> bool {
        self.vector.is_some() || self.id.is_some() || self.about.is_some() || self.has_examples()
    }

    /// Fails unless the stage is of one kind, and has only keys of that kind.
    fn check(&self) -> Result<(), &'static str> {
        let nearest =
            [self.vector.is_some(), self.id.is_some(), self.about.is_some(), self.has_examples()];
        let others = [
            self.text.is_some(),
            self.fuse.is_some(),
            self.formula.is_some(),
            self.diverse.0.is_some(),
        ];
        let of_text = self.index.is_some() || self.min_words.is_some() || self.scope.is_some();
        let of_text = of_text || self.all_words || self.syntax || self.typos || self.prefix;
        let of_nearest =
            self.column.is_some() || self.effort.is_some() || self.min_recall.is_some();
        let of_examples = self.method.is_some() || self.key.is_some() || self.skip_missing;
        Err(if nearest.iter().chain(&others).filter(|is_given| **is_given).count() != 1 {
            "a stage has one of `text`, `about`, `vector`, `id`, `like`, `fuse`, `formula` and `diverse`; put the others under its `inputs`"
        } else if self.text.is_none() && of_text {
            "`index`, `min_words`, `all_words`, `syntax`, `typos`, `prefix` and `scope` are keys of a stage with `text`"
        } else if !nearest.contains(&true) && (of_nearest || self.exact) {
            "`column`, `effort`, `min_recall` and `exact` are keys of a stage with `vector`, `id`, `about` or `like`"
        } else if !self.has_examples() && of_examples {
            "`method`, `key` and `skip_missing` are keys of a stage with `like`"
        } else if self.rrf_k.is_some() && self.fuse.as_ref().is_none_or(|of| of.0 != Fusion::Rrf) {
            "`rrf_k` is a key of a stage whose `fuse` is `rrf`"
        } else {
            return Ok(());
        })
    }

    fn params(&self) -> Result<Option<v1::SearchParams>> {
        let effort_kind = effort_of(self.effort, self.min_recall, self.exact)?;
        Ok(effort_kind.map(|_| v1::SearchParams { effort_kind, allow_cached: false }))
    }

    /// A filter or a formula with those of the stage's parameters that it names.
    fn condition(&self, text: Option<&String>) -> Result<Option<v1::Filter>> {
        let Some(text) = text else { return Ok(None) };
        let mut parameters = parameters_of(self.parameters.as_deref())?;
        let parameters =
            parameter_names(text).filter_map(|name| parameters.remove_entry(name)).collect();
        Ok(Some(v1::Filter { form: Some(v1::filter::Form::Text(text.clone())), parameters }))
    }
}

impl<'a> Trees<'a> {
    pub(super) fn new(schema: &'a Schema) -> Self {
        Self { schema, lookups: Vec::new(), text_columns: Vec::new() }
    }

    /// `place` names the stage in faults. Without one, its keys are those of the body.
    pub(super) fn query(&mut self, stage: &Stage, place: &str) -> Result<v1::Query> {
        let placed =
            |error: Error| if place.is_empty() { error } else { at(place, error.message()) };
        stage.check().map_err(Error::invalid).map_err(placed)?;
        let kind = Some(self.kind(stage).map_err(placed)?);
        let input = |(number, input)| match place {
            "" => self.query(input, ""),
            _ => self.query(input, &format!("{place}.inputs[{number}]")),
        };
        Ok(v1::Query {
            kind,
            inputs: stage.inputs.iter().enumerate().map(input).collect::<Result<_>>()?,
            filter: stage.condition(stage.filter.as_ref()).map_err(placed)?,
            depth: stage.depth,
            name: stage.name.clone(),
            weight: stage.weight,
            radius: stage.radius,
        })
    }

    fn kind(&mut self, stage: &Stage) -> Result<Kind> {
        if let Some(AnyCase(fusion)) = stage.fuse {
            let method = match fusion {
                Fusion::Rrf => v1::FuseMethod::Rrf,
                Fusion::MinMax => v1::FuseMethod::MinMax,
                Fusion::Dbsf => v1::FuseMethod::Dbsf,
                Fusion::Arctan => v1::FuseMethod::Arctan,
            };
            return Ok(Kind::Fuse(v1::Fuse { method: method.into(), rrf_k: stage.rrf_k }));
        }
        if let expression @ Some(_) = stage.condition(stage.formula.as_ref())? {
            return Ok(Kind::Formula(v1::Formula { expression }));
        }
        if let Some(how) = &stage.diverse.0 {
            let is_listed =
                |name: &&String| self.schema.column(name).is_some_and(Column::has_listed_vectors);
            let searched = how.searched.as_ref().filter(|name| !is_listed(name));
            let column = how.column.as_ref().or(searched).cloned().unwrap_or_default();
            return Ok(Kind::Diverse(v1::Diverse { column, diversity: how.diversity }));
        }
        if stage.has_examples() {
            return self.recommend(stage).map(Kind::Recommend);
        }
        let Some(text) = stage.text.clone() else { return self.nearest(stage).map(Kind::Nearest) };
        let index = stage.index.clone().unwrap_or_default();
        for column in &self.schema.text_index(&index)?.columns {
            if !self.text_columns.contains(&column.name) {
                self.text_columns.push(column.name.clone());
            }
        }
        Ok(Kind::Text(v1::Text {
            text,
            index,
            min_words: stage.min_words.unwrap_or(0),
            all_words: stage.all_words,
            syntax: stage.syntax,
            typos: stage.typos,
            prefix: stage.prefix,
            scope: stage.condition(stage.scope.as_ref())?,
        }))
    }

    fn recommend(&self, stage: &Stage) -> Result<v1::Recommend> {
        let column = stage.column.clone().unwrap_or_default();
        let side = |given: &Option<Raw>, key| {
            given
                .as_deref()
                .map(|given| examples_of((self.schema, &column), given, key))
                .transpose()
        };
        let tenant = stage.key.as_deref().map(|key| Tenant::of(self.schema, key, "key"));
        Ok(v1::Recommend {
            positive: side(&stage.like, "like")?,
            negative: side(&stage.unlike, "unlike")?,
            method: stage.method.unwrap_or_default().0.message().into(),
            key: tenant.transpose()?.as_ref().map(Tenant::value),
            skip_missing: stage.skip_missing,
            params: stage.params()?,
            column,
        })
    }

    fn nearest(&mut self, stage: &Stage) -> Result<v1::Nearest> {
        let (schema, column) = (self.schema, stage.column.clone().unwrap_or_default());
        let params = stage.params()?;
        if stage.about.is_some() {
            return Ok(v1::Nearest { column, vector: None, params, text: stage.about.clone() });
        }
        let Some(id) = &stage.id else {
            let given = Vec::from_iter(stage.vector.as_deref());
            let vector = query_vectors(schema, &column, &given, &|_| "vector".to_owned())?;
            return Ok(v1::Nearest { column, vector: Some(vector), params, text: None });
        };
        if self.lookups.len() == LOOKUPS_MAX {
            return Err(at(
                "id",
                format!("a request may name {LOOKUPS_MAX} rows; send fewer at once"),
            ));
        }
        let lacks_dense = schema.vectors().next().is_none();
        let found = match schema.column(&column) {
            Some(named) if named.has_listed_vectors() => named,
            None if lacks_dense && schema.sparse_columns().next().is_some() => {
                schema.sparse_column(&column)?
            }
            None if lacks_dense && schema.multi_columns().next().is_some() => {
                schema.multi_column(&column)?.0
            }
            Some(_) | None => schema.vector_column(&column)?.0,
        };
        let (ids, column) = (single_id(schema, id, "id")?, found.name.clone());
        self.lookups.push(Lookup { ids, shown: shown(id.get()), column: column.clone() });
        Ok(v1::Nearest { column, vector: None, params, text: None })
    }
}

/// Reads the vectors of the rows that the trees name, and puts them in.
pub(super) async fn look_up(
    asked: &Asked,
    lookups: Vec<Lookup>,
    (key, options): (Option<v1::Value>, Option<&v1::ReadOptions>),
    trees: &mut [v1::Query],
) -> Result<()> {
    let mut found = Vec::with_capacity(lookups.len());
    for Lookup { ids, shown, column } in lookups {
        let ((database, collection), options) = (asked.names(), options.cloned());
        let columns = vec![column.clone()];
        let request = v1::GetRequest {
            with_versions: false,
            key: key.clone(),
            database,
            collection,
            ids: Some(ids),
            columns,
            options,
        };
        let v1::GetResponse { rows, missing_rows, .. } = asked.send(request).await?;
        let has_row = |rows: &v1::RowBatch| match rows.ids.as_ref().and_then(|of| of.kind.as_ref())
        {
            Some(v1::ids::Kind::Ints(ids)) => !ids.values.is_empty(),
            Some(v1::ids::Kind::Strings(ids)) => !ids.values.is_empty(),
            None => false,
        };
        found.push(
            match (rows.filter(has_row).and_then(|mut of| of.columns.pop()), &missing_rows[..]) {
                (None, []) => {
                    return Err(Error::not_found(format!("there is no row with the id {shown}")));
                }
                (None, [part, ..]) => {
                    return Err(Error::unavailable(format!("row {shown} cannot be read: {part}")));
                }
                (
                    Some(v1::ColumnValues { values: Some(Values::Vectors(vector)), nulls, .. }),
                    _,
                ) if nulls.iter().all(|bits| *bits == 0) => vector,
                (Some(_), _) => {
                    return Err(at("id", format!("row {shown} has no vector in `{column}`")));
                }
            },
        );
    }
    fill(trees, &mut found.into_iter());
    Ok(())
}

/// Goes through the stages in the order of [`Trees::query`].
fn fill(stages: &mut [v1::Query], found: &mut std::vec::IntoIter<v1::Vectors>) {
    for stage in stages {
        if let Some(Kind::Nearest(v1::Nearest { vector: vector @ None, text: None, .. })) =
            &mut stage.kind
        {
            *vector = found.next();
        }
        fill(&mut stage.inputs, found);
    }
}
