//! What a file becomes in a collection: one made for it, or one that is there.

use crate::failure::Failure;
use crate::output;
use std::collections::{BTreeMap, BTreeSet};
use vicinal_client::proto::{self, DescribeCollectionResponse};
use vicinal_client::{
    Client, Code, CollectionSpec, ElementType, IdType, Metric, Rows, ScalarType, VectorType,
    scalar_type, vector_type,
};
use vicinal_files::{Columns, Layout, VectorLayout};

/// How the columns of a file go into those of a collection.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Mapping {
    /// What is read, scalar columns in the types that the collection has.
    pub(super) columns: Columns,
    /// Where vectors go, by column of the file: the collection's column and its type.
    vectors: BTreeMap<String, (String, VectorType)>,
}

impl Mapping {
    /// Bytes of a row's vectors on their way.
    pub(super) fn row_bytes(&self) -> usize {
        let sent = |vector: &VectorLayout| {
            let stored = &self.vectors[&vector.name].1.element();
            let as_it_is = [vector.element, ElementType::Binary].contains(stored);
            let element = if as_it_is { *stored } else { ElementType::F32 };
            element.row_bytes(vector.dim_in(element) as usize)
        };
        self.columns.vectors.iter().map(sent).sum()
    }

    /// The rows as the collection takes them.
    pub(super) fn map(&self, rows: Rows) -> Result<Rows, Failure> {
        let (ids, vectors, scalars) = rows.into_parts();
        let mut mapped = Rows::new(ids);
        for (name, vectors) in vectors {
            let (column, kind) = &self.vectors[&name];
            mapped =
                mapped.vectors(column, vicinal_files::convert(&name, &vectors, kind.element())?);
        }
        for (name, scalars) in scalars {
            mapped = mapped.column(name, scalars);
        }
        Ok(mapped)
    }

    /// The collection's vector columns.
    pub(super) fn stored(&self) -> Vec<(String, VectorType)> {
        self.vectors.values().cloned().collect()
    }

    fn add(&mut self, vector: &VectorLayout, column: &str, kind: VectorType) {
        self.columns.vectors.push(vector.clone());
        self.vectors.insert(vector.name.clone(), (column.to_owned(), kind));
    }
}

/// What there was before an import.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Before {
    /// No collection.
    Nothing,
    /// One without rows.
    Empty,
    /// One that may have some of the file's rows.
    Rows,
}

/// Describes the collection, if there is one.
pub(super) async fn describe(
    client: &Client,
    name: &str,
) -> Result<Option<DescribeCollectionResponse>, Failure> {
    match client.collection(name).describe().await {
        Ok(described) => Ok(Some(described)),
        Err(error) if error.code() == Code::NotFound => Ok(None),
        Err(error) => Err(error.into()),
    }
}

/// Makes the collection if there is none, and finds out where the file's columns go.
pub(super) async fn prepare(
    client: &Client,
    (name, described): (&str, Option<DescribeCollectionResponse>),
    layout: &Layout,
    wanted: (Option<Metric>, Option<ElementType>),
) -> Result<(Mapping, Before), Failure> {
    for (column, reason) in &layout.skipped {
        output::note(format_args!("column `{column}` of the file is left out: {reason}"));
    }
    let (metric, element) = wanted;
    if let Some(described) = described {
        let spec = described.spec.unwrap_or_default();
        let before = if described.rows > 0 { Before::Rows } else { Before::Empty };
        return Ok((existing(layout, &spec, metric, element)?, before));
    }
    let metric = metric.unwrap_or(Metric::L2);
    let (spec, mapping) = declared(name, layout, metric, element)?;
    if !layout.uneven.is_empty() {
        let names = quoted(layout.uneven.iter().map(|vector| vector.name.as_str()));
        output::note(format_args!(
            "arrays, not vectors to search by: {names}; some rows have fewer numbers than others, or none"
        ));
    }
    client.create(spec).await?;
    Ok((mapping, Before::Nothing))
}

/// A collection with the file's columns.
fn declared(
    name: &str,
    layout: &Layout,
    metric: Metric,
    element: Option<ElementType>,
) -> Result<(CollectionSpec, Mapping), Failure> {
    if layout.vectors.is_empty() {
        if layout.uneven.is_empty() {
            return Err(Failure::new("no vectors of the file are left for a new collection"));
        }
        let names = quoted(layout.uneven.iter().map(|vector| vector.name.as_str()));
        return Err(Failure::new(format!(
            "the file has no vectors for a new collection: some rows of {names} have fewer numbers than others, or none; fill or remove these rows"
        )));
    }
    let mut spec = CollectionSpec::new(name).id(layout.id_type);
    let mut mapping = Mapping::default();
    for vector in &layout.vectors {
        // Bytes are how such files are packed, not how people want to search.
        let widened =
            if vector.element == ElementType::U8 { ElementType::F32 } else { vector.element };
        let element = element.unwrap_or(widened);
        let kind = VectorType::new(vector.dim_in(element), element, metric)
            .map_err(|error| Failure::new(format!("column `{}`: {error}", vector.name)))?;
        spec = spec.vector(&vector.name, kind);
        mapping.add(vector, &vector.name, kind);
    }
    for scalar in layout.scalars_beside(&layout.vectors) {
        spec = if scalar.nullable {
            spec.nullable_column(&scalar.name, scalar.scalar)
        } else {
            spec.column(&scalar.name, scalar.scalar)
        };
    }
    mapping.columns = layout.columns();
    Ok((spec, mapping))
}

/// A collection that is there takes what it has columns for.
fn existing(
    layout: &Layout,
    spec: &proto::CollectionSpec,
    metric: Option<Metric>,
    element: Option<ElementType>,
) -> Result<Mapping, Failure> {
    let name = &spec.name;
    let has_strings = spec.id_type() == proto::IdType::String;
    if has_strings != (layout.id_type == IdType::String) {
        let (theirs, ours) = if has_strings { ("string", "int64") } else { ("int64", "string") };
        return Err(Failure::new(format!(
            "collection `{name}` has {theirs} ids and the file {ours} ones; import into another collection"
        )));
    }
    let mut mapping = Mapping::default();
    for column in &spec.vectors {
        let vector = vectors_for(layout, spec, &column.name).ok_or_else(|| {
            Failure::new(format!(
                "the file has no vector column `{}`, which collection `{name}` needs",
                column.name
            ))
        })?;
        let stored = vector_type(column)?;
        check_as_declared(name, vector, stored, metric, element)?;
        mapping.add(vector, &column.name, stored);
    }
    mapping.columns.scalars = scalars_for(layout, spec, &mapping.columns.vectors)?;
    let vectors = layout.vectors.iter().chain(&layout.uneven).map(|vector| &vector.name);
    let all = vectors.chain(layout.scalars.iter().map(|scalar| &scalar.name));
    let Columns { vectors, scalars } = &mapping.columns;
    let is_read = |name: &str| {
        vectors.iter().any(|vector| vector.name == name)
            || scalars.iter().any(|(scalar, _)| scalar == name)
    };
    let others: BTreeSet<_> = all.map(String::as_str).filter(|name| !is_read(name)).collect();
    if !others.is_empty() {
        let others = quoted(others);
        output::note(format_args!("left out, as collection `{name}` has no such column: {others}"));
    }
    Ok(mapping)
}

/// The file's vectors for a column: those of its name, or the only ones for the only column.
fn vectors_for<'a>(
    layout: &'a Layout,
    spec: &proto::CollectionSpec,
    column: &str,
) -> Option<&'a VectorLayout> {
    let mut all = layout.vectors.iter().chain(&layout.uneven);
    let is_scalar = |name: &str| spec.columns.iter().any(|column| column.name == name);
    let mut others = layout.vectors.iter().filter(|vector| !is_scalar(&vector.name));
    let only = others.next().filter(|_| others.next().is_none() && spec.vectors.len() == 1);
    all.find(|vector| vector.name == column).or(only)
}

/// The file's scalar columns that the collection has, too, in the types that they have there.
fn scalars_for(
    layout: &Layout,
    spec: &proto::CollectionSpec,
    vectors: &[VectorLayout],
) -> Result<Vec<(String, ScalarType)>, Failure> {
    let mut scalars = Vec::new();
    for scalar in layout.scalars_beside(vectors) {
        let (name, found) = (&scalar.name, scalar.scalar);
        let Some(column) = spec.columns.iter().find(|column| column.name == *name) else {
            continue;
        };
        let declared = scalar_type(column).filter(|declared| takes(*declared, found));
        let declared = declared.ok_or_else(|| {
            let (of, declared) = (&spec.name, scalar_type(column));
            let declared = declared.map_or("a type that this client does not know", ScalarType::name);
            Failure::new(format!(
                "column `{name}` has {found} values in the file, and {declared} in collection `{of}`; convert it, or rename it to leave it out"
            ))
        })?;
        scalars.push((name.clone(), declared));
    }
    Ok(scalars)
}

/// Whether a column takes what a file has. Floats are rounded; which integers are beyond its
/// range shows when they are read.
fn takes(declared: ScalarType, found: ScalarType) -> bool {
    let is_integer =
        |scalar: ScalarType| scalar != ScalarType::Timestamp && scalar.int_range().is_some();
    let is_float = |scalar| [ScalarType::Float32, ScalarType::Float64].contains(&scalar);
    let is_number = |scalar| is_integer(scalar) || is_float(scalar);
    match (declared.item(), found.item()) {
        (Some(declared), Some(found)) => takes(declared.scalar(), found.scalar()),
        (None, None) => {
            declared == found
                || is_integer(declared) && is_integer(found)
                || is_float(declared) && is_number(found)
                || (declared, found) == (ScalarType::Json, ScalarType::String)
        }
        (Some(_), None) | (None, Some(_)) => false,
    }
}

/// Names of columns in a sentence.
fn quoted<'a>(names: impl IntoIterator<Item = &'a str>) -> String {
    let names: Vec<_> = names.into_iter().map(|name| format!("`{name}`")).collect();
    names.join(", ")
}

/// What contradicts the collection is a mistake, not a wish.
fn check_as_declared(
    name: &str,
    vector: &VectorLayout,
    stored: VectorType,
    metric: Option<Metric>,
    element: Option<ElementType>,
) -> Result<(), Failure> {
    let contradiction = |flag: &str, has: &str, wanted: &str| {
        Err(Failure::new(format!(
            "collection `{name}` exists with {has}, not {wanted}; leave {flag} out or import into another collection"
        )))
    };
    match (metric, element) {
        (Some(wanted), _) if wanted != stored.metric() => {
            contradiction("--metric", stored.metric().name(), wanted.name())
        }
        (_, Some(wanted)) if wanted != stored.element() => {
            contradiction("--element", stored.element().name(), wanted.name())
        }
        _ if vector.dim_in(stored.element()) as usize != stored.dim() => {
            Err(Failure::new(format!(
                "the first vector of the file has {} dimensions, collection `{name}` takes {}",
                vector.dim_in(stored.element()),
                stored.dim()
            )))
        }
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests;
