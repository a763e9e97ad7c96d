//! The examples of a recommendation.

use vicinal_api::v1;
use vicinal_api::v1::vectors::Data;
use vicinal_engine::{Collection, Example, Recommend, RecommendMethod, multi};
use vicinal_types::limits::EXAMPLES_MAX;
use vicinal_types::{Column, Effort, ElementType, Error, Result, Schema, VectorInput};

use super::multi::lists_in;
use super::options::effort_in;
use super::rows::{fetch_ids_in, ids_of};
use super::sparse::sparse_vectors_in;
use super::tenants::key_in;
use super::vectors::{DenseColumn, Parsed};

/// `params` are those of the request.
pub(super) fn recommend_in(
    collection: &Collection,
    asked: v1::Recommend,
    params: v1::SearchParams,
) -> Result<Recommend> {
    let column = column_of(&collection.spec.schema, &asked)?;
    let usual = match column.sparse {
        Some(_) => Effort::Exact,
        None if column.multi.is_some() => Effort::DEFAULT,
        None => DenseColumn::of(collection, &column.name)?.default_effort(collection),
    };
    let examples = |given: Option<_>| examples_in(collection, column, given.unwrap_or_default());
    Ok(Recommend {
        column: column.name.clone(),
        positive: examples(asked.positive)?,
        negative: examples(asked.negative)?,
        method: method_in(asked.method)?,
        key: asked.key.map(key_in).transpose()?,
        skips_missing: asked.skip_missing,
        effort: effort_in(asked.params.unwrap_or_default(), effort_in(params, usual)?)?,
    })
}

/// Without a name, the vectors among the examples say which kind of column is meant. Ids alone
/// mean a dense one, or else a sparse one, or else one with lists.
fn column_of<'a>(schema: &'a Schema, asked: &v1::Recommend) -> Result<&'a Column> {
    if let Some(column) = schema.column(&asked.column).filter(|column| column.has_listed_vectors())
    {
        return Ok(column);
    }
    let lacks_dense = schema.vectors().next().is_none();
    let mut given = asked.positive.iter().chain(&asked.negative);
    match given.find_map(|examples| examples.vectors.as_ref()?.data.as_ref()) {
        Some(Data::Sparse(_)) => schema.sparse_column(&asked.column),
        None if lacks_dense && schema.sparse_columns().next().is_some() => {
            schema.sparse_column(&asked.column)
        }
        Some(Data::Multi(_)) => Ok(schema.multi_column(&asked.column)?.0),
        None if lacks_dense && schema.multi_columns().next().is_some() => {
            Ok(schema.multi_column(&asked.column)?.0)
        }
        Some(_) | None => Ok(schema.vector_column(&asked.column)?.0),
    }
}

fn examples_in(
    collection: &Collection,
    column: &Column,
    given: v1::Examples,
) -> Result<Vec<Example>> {
    let mut all = Vec::new();
    if check_count(ids_of(given.ids.as_ref()).len())? > 0 {
        let ids = fetch_ids_in(collection, given.ids)?;
        all.extend((0..ids.len()).map(|at| Example::Row(ids.get(at))));
    }
    match (given.vectors, column.multi) {
        (None, _) => {}
        (lists, Some(kind)) => {
            let target =
                DenseColumn { collection: &collection.spec.name, column: &column.name, kind };
            let (counts, vectors) = lists_in(target, lists)?;
            check_count(counts.len())?;
            all.extend(multi::split(&vectors, &counts, kind.dim()).map(Example::Dense));
        }
        (Some(v1::Vectors { data: Some(Data::Sparse(sparse)), .. }), None)
            if column.sparse.is_some() =>
        {
            check_count(sparse.lengths.len())?;
            let vectors = sparse_vectors_in("the list of examples", &sparse, ElementType::F32)?;
            all.extend(vectors.into_iter().map(Example::Sparse));
        }
        (Some(vectors), None) => {
            all.extend(dense_in(DenseColumn::of(collection, &column.name)?, vectors)?)
        }
    }
    Ok(all)
}

fn dense_in(target: DenseColumn<'_>, vectors: v1::Vectors) -> Result<Vec<Example>> {
    let (Parsed { input, elements }, dim) = (target.parse(vectors)?, target.kind.dim());
    if !elements.is_multiple_of(dim) {
        return Err(Error::invalid(format!(
            "the examples have {elements} elements, which are not vectors of the {dim} dimensions that {} takes",
            target.name()
        )));
    }
    let nth = |at: usize| match &input {
        VectorInput::Floats(floats) => VectorInput::Floats(floats[at * dim..][..dim].to_vec()),
        VectorInput::Packed { element, bytes } => {
            let len = element.row_bytes(dim);
            VectorInput::Packed { element: *element, bytes: bytes.slice(at * len..(at + 1) * len) }
        }
    };
    Ok((0..check_count(elements / dim)?).map(nth).map(Example::Dense).collect())
}

/// Refuses a list before it is taken apart. The engine checks the sum of all lists.
fn check_count(count: usize) -> Result<usize> {
    if count > EXAMPLES_MAX {
        return Err(Error::invalid(format!(
            "{count} examples are more than the {EXAMPLES_MAX} of one recommendation"
        )));
    }
    Ok(count)
}

fn method_in(method: i32) -> Result<RecommendMethod> {
    match v1::RecommendMethod::try_from(method) {
        Ok(v1::RecommendMethod::Unspecified | v1::RecommendMethod::Average) => {
            Ok(RecommendMethod::Average)
        }
        Ok(v1::RecommendMethod::Best) => Ok(RecommendMethod::Best),
        Ok(v1::RecommendMethod::Sum) => Ok(RecommendMethod::Sum),
        Err(_) => Err(Error::invalid(format!("{method} is no RecommendMethod; use 0 to 3"))),
    }
}
