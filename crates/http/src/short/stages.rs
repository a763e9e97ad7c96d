//! The values in the stages of a search, and the vectors that they name by a row's id.

use super::Asked;
use crate::costs::{EXPRESSION_COPIES, charge_parameters};
use crate::json::{Raw, at, items, shown};
use crate::rows::{Tenant, parameters_of, query_vectors, respell, single_id, typed_ids};
use serde_json::value::RawValue;
use std::cell::OnceCell;
use vicinal_api::v1::{self, column_values::Values as Cells, query::Kind};
use vicinal_forms::{Values, condition_bytes};
use vicinal_service::SearchMemory;
use vicinal_types::{Error, ErrorKind, Result, Schema, limits};

/// The rows whose vectors one request may search for. Each is read by itself.
const LOOKUPS_MAX: usize = 256;

pub(super) type Stage = vicinal_forms::Stage<Raw, Raw>;

/// Turns stages into messages. Those that name a row get no vector yet.
pub(super) struct Trees<'a> {
    pub(super) schema: &'a Schema,
    pub(super) lookups: Vec<Lookup>,
    /// The columns that stages with words read.
    pub(super) text_columns: Vec<String>,
    asked: &'a Asked,
    /// A plain search needs none.
    memory: OnceCell<SearchMemory>,
}

/// A vector that is to be read from a row.
pub(super) struct Lookup {
    ids: v1::Ids,
    shown: String,
    column: String,
}

impl<'a> Trees<'a> {
    pub(super) fn new(asked: &'a Asked, schema: &'a Schema) -> Self {
        Self {
            schema,
            lookups: Vec::new(),
            text_columns: Vec::new(),
            asked,
            memory: OnceCell::new(),
        }
    }

    /// The budget for the messages of all trees.
    pub(super) fn memory(&self) -> &SearchMemory {
        self.memory.get_or_init(|| self.asked.memory())
    }

    /// `place` names the stage in faults. Without one, its keys are those of the body.
    pub(super) fn query(&mut self, tree: &Stage, place: &str) -> Result<v1::Query> {
        let read = |(place, stage)| self.values(stage).map_err(|error| placed(place, error));
        let all =
            tree.stages(place.to_owned())?.into_iter().map(read).collect::<Result<Vec<_>>>()?;
        tree.message(&mut all.into_iter()).map_err(|error| at(place, error.message()))
    }

    fn values(&mut self, stage: &Stage) -> Result<Values> {
        if stage.file.is_some() {
            return Err(at("file", "only commands read files; give `vector`"));
        }
        let (schema, column) = (self.schema, stage.column.as_deref().unwrap_or_default());
        if stage.text.is_some() {
            for column in &schema.text_index(stage.index.as_deref().unwrap_or_default())?.columns {
                if !self.text_columns.contains(&column.name) {
                    self.text_columns.push(column.name.clone());
                }
            }
        }
        let vector = |given| query_vectors(schema, column, &[given], &|_| "vector".to_owned());
        let side = |given: &Option<Raw>, key| {
            given.as_deref().map(|given| examples_of(schema, column, given, key)).transpose()
        };
        let tenant = stage.key.as_deref().map(|key| Tenant::of(schema, key, "key")).transpose()?;
        let expressions = [&stage.filter, &stage.scope, &stage.formula].into_iter().flatten();
        if !stage.inputs.is_empty() {
            self.memory().take(stage.inputs.len().next_multiple_of(4) * size_of::<v1::Query>())?;
        }
        if let Some(given) = &stage.parameters {
            charge_parameters(given, &self.memory().another())?;
        }
        let mut parameters = parameters_of(stage.parameters.as_deref())?;
        respell(schema, &Vec::from_iter(expressions.clone().map(String::as_str)), &mut parameters)?;
        for text in expressions {
            self.memory().take(EXPRESSION_COPIES * condition_bytes(text, &parameters))?;
        }
        Ok(Values {
            vector: stage.vector.as_deref().map(vector).transpose()?,
            column: stage.id.as_deref().map(|id| self.note_lookup(id, column)).transpose()?,
            like: side(&stage.like, "like")?,
            unlike: side(&stage.unlike, "unlike")?,
            key: tenant.as_ref().map(Tenant::value),
            parameters,
        })
    }

    /// Notes that a row's vector is needed, and returns its column.
    fn note_lookup(&mut self, id: &RawValue, column: &str) -> Result<String> {
        let schema = self.schema;
        if self.lookups.len() == LOOKUPS_MAX {
            return Err(at(
                "id",
                format!("a request may name {LOOKUPS_MAX} rows; send fewer at once"),
            ));
        }
        let lacks_dense = schema.vectors().next().is_none();
        let found = match schema.column(column) {
            Some(named) if named.has_listed_vectors() => named,
            None if lacks_dense && schema.sparse_columns().next().is_some() => {
                schema.sparse_column(column)?
            }
            None if lacks_dense && schema.multi_columns().next().is_some() => {
                schema.multi_column(column)?.0
            }
            Some(_) | None => schema.vector_column(column)?.0,
        };
        let (ids, column) = (single_id(schema, id, "id")?, found.name.clone());
        self.lookups.push(Lookup { ids, shown: shown(id.get()), column: column.clone() });
        Ok(column)
    }
}

/// A fault of a stage with its place. A lack of memory is that of the whole request.
fn placed(place: String, error: Error) -> Error {
    if error.kind() == ErrorKind::Exhausted { error } else { at(place, error.message()) }
}

/// Reads an id, or a list of ids and vectors, which stands under `key`.
fn examples_of(schema: &Schema, column: &str, given: &RawValue, key: &str) -> Result<v1::Examples> {
    let all = match given.get().starts_with('[') {
        true => items(given, limits::EXAMPLES_MAX).map_err(|reason| at(key, reason))?,
        false => vec![given],
    };
    let (vectors, ids): (Vec<_>, Vec<_>) =
        (0..all.len()).partition(|at| all[*at].get().starts_with(['[', '{']));
    let picked = |places: &[usize]| Vec::from_iter(places.iter().map(|at| all[*at]));
    let id_place = |nth: usize| format!("{key}[{}]", ids[nth]);
    let vector_place = |nth: usize| format!("{key}[{}]", vectors[nth]);
    let read_ids = || typed_ids(schema, &picked(&ids), id_place);
    let read_vectors = || query_vectors(schema, column, &picked(&vectors), &vector_place);
    Ok(v1::Examples {
        ids: (!ids.is_empty()).then(read_ids).transpose()?,
        vectors: (!vectors.is_empty()).then(read_vectors).transpose()?,
    })
}

/// Reads the vectors of the rows that the trees name, and puts them in.
pub(super) async fn look_up(
    asked: &Asked,
    lookups: Vec<Lookup>,
    key: Option<v1::Value>,
    options: Option<&v1::ReadOptions>,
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
                (Some(v1::ColumnValues { values: Some(Cells::Vectors(vector)), nulls, .. }), _)
                    if nulls.iter().all(|bits| *bits == 0) =>
                {
                    vector
                }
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
