//! Compares a collection with a declaration to find the columns to add and drop.

pub(crate) mod texts;

use crate::request::Change;
use serde::{Deserialize, Serialize};
use vicinal_types::{
    CollectionSpec, Column, ColumnId, ColumnIndex, ColumnType, Error, Result, Schema,
};

/// How to treat existing columns that a declaration omits.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum ColumnDrops {
    /// The declaration is refused, because its author may not know about the columns.
    #[default]
    Refused,
    /// The columns are dropped.
    Allowed,
}

/// The columns of a collection after a declaration. Existing columns are matched by name and stay
/// unchanged. New ones are numbered from `next`.
///
/// # Errors
/// `Invalid`, naming the first change that is not allowed.
pub(crate) fn declared_schema(
    from: &CollectionSpec,
    to: &CollectionSpec,
    drops: ColumnDrops,
    next: ColumnId,
) -> Result<Schema> {
    let name = &from.name;
    let refuse = |what: String| {
        Err(Error::invalid(format!(
            "{what} of collection `{name}` cannot be changed; declare a new collection and point an alias at it"
        )))
    };
    if from.schema.id_type() != to.schema.id_type() {
        return refuse(format!("the id type {}", from.schema.id_type()));
    }
    let key = |spec: &CollectionSpec| spec.schema.shard_key().map(|key| key.name.clone());
    if key(from) != key(to) {
        return refuse("the shard key".to_owned());
    }
    let mut columns = from.schema.columns().to_vec();
    for column in from.schema.columns() {
        match to.schema.column(&column.name) {
            Some(declared) if declared.vector.any_metric != column.vector.any_metric => {
                return refuse(format!("`any_metric` of column `{}`", column.name));
            }
            Some(declared)
                if (fixed_type(declared), declared.sparse, declared.multi)
                    != (fixed_type(column), column.sparse, column.multi) =>
            {
                let (has, declared) = (kind_of(column), kind_of(declared));
                let what = refuse(format!("the type of column `{}`", column.name));
                return what.map_err(|error| {
                    Error::invalid(format!("{error} (it is {has}; the declaration has {declared})"))
                });
            }
            Some(declared) if declared.default != column.default => {
                return refuse(format!("the default of column `{}`", column.name));
            }
            Some(declared) => check_storage(name, column, declared)?,
            None => match drops {
                ColumnDrops::Allowed => remove(&mut columns, column, to.schema.has_postings())?,
                ColumnDrops::Refused => {
                    return Err(Error::invalid(format!(
                        "column `{}` of collection `{name}` is missing in the declaration; declare it, or drop it and its values with drop_columns (`vicinal apply --drop-columns`)",
                        column.name
                    )));
                }
            },
        }
    }
    with_declared(columns, [&from.schema, &to.schema], next)
}

/// Refuses to move a column between the tiers, or to take its nulls away.
fn check_storage(name: &str, column: &Column, declared: &Column) -> Result<()> {
    if declared.is_far != column.is_far {
        return Err(Error::invalid(format!(
            "`far` of column `{}` of collection `{name}` is fixed when the column is made; declare `far: {}`, or add another column and write the values there",
            column.name, column.is_far
        )));
    }
    if column.vector.nullable && !declared.vector.nullable {
        return Err(Error::invalid(format!(
            "vector column `{}` of collection `{name}` may have rows without a vector; declare it with `nullable: true`",
            column.name
        )));
    }
    Ok(())
}

/// Refuses to mix the vectors of two models in one column.
fn check_models(from: &Schema, to: &Schema) -> Result<()> {
    for (Column { name, .. }, has) in from.embeddings() {
        let declared = to.column(name).and_then(|column| column.embed.as_deref());
        if let Some(declared) = declared.filter(|declared| !declared.embeds_rows_like(has)) {
            return Err(Error::invalid(format!(
                "column `{name}` has the vectors of {has}, which do not go with those of {declared}; add another column, and fill it with `vicinal embed`"
            )));
        }
    }
    Ok(())
}

/// The part of a column's type that never changes.
fn fixed_type(column: &Column) -> ColumnType {
    match column.kind {
        ColumnType::Vector(kind) if column.vector.any_metric => ColumnType::Vector(kind.as_given()),
        ColumnType::Vector(_) | ColumnType::Scalar { .. } => column.kind,
    }
}

/// The columns that stay with their declared options, then the new ones and the text indexes.
fn with_declared(
    mut columns: Vec<Column>,
    [from, to]: [&Schema; 2],
    next: ColumnId,
) -> Result<Schema> {
    check_models(from, to)?;
    for column in &mut columns {
        let declared = to.column(&column.name).unwrap_or(column);
        let mut embed = declared.embed.clone();
        if let Some((declared, has)) = embed.as_mut().zip(column.embed.as_ref()) {
            declared.fingerprint.clone_from(&has.fingerprint);
        }
        (column.kind, column.index, column.vector, column.embed) =
            (declared.kind, declared.index, declared.vector, embed);
    }
    let mut ids = (next.0..).map(ColumnId);
    let is_new = |column: &&Column| from.column(&column.name).is_none();
    for (column, id) in to.columns().iter().filter(is_new).zip(&mut ids) {
        check_addable(column)?;
        columns.push(Column { id, ..column.clone() });
    }
    Schema::with_texts(from.id_type(), columns, texts::declared(from, to, ids)?)
}

/// A schema with a column behind the others; rows that are there already
/// answer its default, or null.
///
/// # Errors
/// `AlreadyExists` for its name, `Invalid` if rows would have no value in it.
pub(crate) fn with_column(schema: &Schema, column: Column) -> Result<Schema> {
    let name = &column.name;
    if schema.column(name).is_some() {
        return Err(Error::already_exists(format!("there is a column `{name}` already")));
    }
    check_addable(&column)?;
    Schema::with_texts(
        schema.id_type(),
        [schema.columns(), &[column]].concat(),
        schema.texts().to_vec(),
    )
}

/// Refuses a column in which the rows that are there would have no value.
fn check_addable(column: &Column) -> Result<()> {
    let name = &column.name;
    match column.kind {
        ColumnType::Vector(_) if !column.vector.nullable => {
            return Err(Error::invalid(format!(
                "vector column `{name}` cannot be added: the rows that are there have no vectors for it; declare it with `nullable: true`"
            )));
        }
        ColumnType::Scalar { nullable: false, .. } if column.default.is_none() => {
            return Err(Error::invalid(format!(
                "column `{name}` cannot be added: the rows that are there have no value for it; make it nullable or give it a default"
            )));
        }
        ColumnType::Scalar { .. } | ColumnType::Vector(_) => {}
    }
    Ok(())
}

/// A schema without a column.
///
/// # Errors
/// `NotFound` if it is not there, `Invalid` for the last vector column.
pub(crate) fn without_column(schema: &Schema, name: &str) -> Result<Schema> {
    let Some(column) = schema.column(name) else {
        let known: Vec<_> = schema.columns().iter().map(|column| column.name.as_str()).collect();
        let known = known.join("`, `");
        return Err(Error::not_found(format!("there is no column `{name}`; there are `{known}`")));
    };
    if column.is_shard_key {
        return Err(Error::invalid(format!(
            "column `{name}` is the shard key and cannot be dropped; drop the collection"
        )));
    }
    if let Some(index) = schema.texts().iter().find(|index| index.reads(name)) {
        return Err(Error::invalid(format!(
            "text index `{}` reads column `{name}`; drop the index first",
            index.name
        )));
    }
    if let Some((embedded, _)) =
        schema.embeddings().find(|(_, embed)| embed.sources().any(|from| from == name))
    {
        return Err(Error::invalid(format!(
            "vector column `{}` is embedded from column `{name}`; drop it first, or take its model away",
            embedded.name
        )));
    }
    let mut columns = schema.columns().to_vec();
    remove(&mut columns, column, schema.has_postings())?;
    Schema::with_texts(schema.id_type(), columns, schema.texts().to_vec())
}

/// Removes a column. The last dense one stays, unless there are postings to search.
fn remove(columns: &mut Vec<Column>, column: &Column, has_postings: bool) -> Result<()> {
    let (name, is_vector) = (&column.name, |of: &Column| matches!(of.kind, ColumnType::Vector(_)));
    columns.retain(|of| of.id != column.id);
    if is_vector(column) && !columns.iter().any(is_vector) && !has_postings {
        return Err(Error::invalid(format!(
            "`{name}` is the last vector column and cannot be dropped; drop the collection"
        )));
    }
    Ok(())
}

/// The changes that a declaration would make to a collection.
pub(crate) fn changes(from: &CollectionSpec, to: &CollectionSpec) -> Vec<Change> {
    let mut changes = texts::changes(&from.schema, &to.schema);
    let mut compare = |field: String, from: String, to: String| {
        if from != to {
            changes.push(Change { field, from, to });
        }
    };
    let none = || "none".to_owned();
    for column in from.schema.columns() {
        if to.schema.column(&column.name).is_none() {
            compare(field_of(column), kind_of(column), none());
        }
    }
    for column in to.schema.columns() {
        if from.schema.column(&column.name).is_none() {
            compare(field_of(column), none(), kind_of(column));
        }
    }
    for (column, ..) in from.schema.scalars() {
        if let Some(declared) = to.schema.column(&column.name) {
            let field = format!("columns.{}.index", column.name);
            compare(field, column.index.to_string(), declared.index.to_string());
        }
    }
    let ttl = |spec: &CollectionSpec| spec.ttl.as_ref().map(|ttl| ttl.column.clone());
    compare("ttl.column".to_owned(), ttl(from).unwrap_or_else(none), ttl(to).unwrap_or_else(none));
    let default = |spec: &CollectionSpec| {
        spec.schema.declared_default().map_or_else(none, |(column, _)| format!("`{}`", column.name))
    };
    compare("default_vector".to_owned(), default(from), default(to));
    for ((field, from), (_, to)) in placing(from).into_iter().zip(placing(to)) {
        compare(field.to_owned(), from, to);
    }
    let (a, b) = (from.segments, to.segments);
    for (field, from, to) in [
        ("max_rows", a.max_rows, b.max_rows),
        ("max_bytes", a.max_bytes, b.max_bytes),
        ("max_interval_s", a.max_interval_s, b.max_interval_s),
    ] {
        compare(format!("segments.{field}"), from.to_string(), to.to_string());
    }
    for (column, kind) in from.schema.vectors() {
        let Some(declared) = to.schema.column(&column.name) else { continue };
        if let ColumnType::Vector(wanted) = declared.kind {
            let field = format!("vectors.{}.metric", column.name);
            compare(field, kind.metric().to_string(), wanted.metric().to_string());
        }
        let (was, is) = (column.vector.nullable, declared.vector.nullable);
        compare(format!("vectors.{}.nullable", column.name), was.to_string(), is.to_string());
        compare(format!("vectors.{}.embed", column.name), model_of(column), model_of(declared));
        let (a, b) = (from.index(&column.name), to.index(&column.name));
        for ((name, from), (_, to)) in a.fields().into_iter().zip(b.fields()) {
            compare(format!("vectors.{}.index.{name}", column.name), from, to);
        }
    }
    changes
}

/// The settings that say where rows and their copies are, by name.
fn placing(spec: &CollectionSpec) -> [(&'static str, String); 10] {
    let CollectionSpec { tiering, scaling, .. } = spec;
    [
        ("shards", spec.shards.to_string()),
        ("auto_split", scaling.auto_split.to_string()),
        ("split_above_bytes", scaling.split_above_bytes.to_string()),
        ("replicas", spec.replicas.map_or("auto".into(), |count| count.to_string())),
        ("readers", spec.readers.to_string()),
        ("replication", scaling.replication.to_string()),
        ("sync_wait_ms", scaling.sync_wait_ms.to_string()),
        ("sync_strict", scaling.sync_strict.to_string()),
        ("tier", tiering.tier.to_string()),
        ("far_above_bytes", tiering.far_above_bytes.to_string()),
    ]
}

/// The column as a declaration names it.
fn field_of(column: &Column) -> String {
    match column.kind {
        ColumnType::Scalar { .. } if !column.has_listed_vectors() => {
            format!("columns.{}", column.name)
        }
        ColumnType::Vector(_) | ColumnType::Scalar { .. } => format!("vectors.{}", column.name),
    }
}

fn model_of(column: &Column) -> String {
    column.embed.as_ref().map_or_else(|| "none".to_owned(), ToString::to_string)
}

/// The column's type, as text.
fn kind_of(column: &Column) -> String {
    match column.kind {
        ColumnType::Vector(kind) => {
            let nullable = if column.vector.nullable { ", nullable" } else { "" };
            let embed = column.embed.as_ref().map_or_else(String::new, |of| format!(", from {of}"));
            format!("{} × {}, {}{nullable}{embed}", kind.element(), kind.dim(), kind.metric())
        }
        ColumnType::Scalar { scalar, nullable } => {
            let nullable = if nullable { ", nullable" } else { "" };
            if let Some(element) = column.sparse {
                return format!("sparse {element}{nullable}");
            }
            if let Some(kind) = column.multi {
                let (element, dim, metric) = (kind.element(), kind.dim(), kind.metric());
                return format!("multi {element} × {dim}, {metric}{nullable}");
            }
            let default = column.default.as_ref();
            let default = default.map_or_else(String::new, |value| format!(", default {value}"));
            let is_named = column.index != ColumnIndex::Auto;
            let index = if is_named { format!(", index {}", column.index) } else { String::new() };
            let far = if column.is_far { ", far" } else { "" };
            format!("{scalar}{nullable}{default}{index}{far}")
        }
    }
}
