//! Query vectors that come from a flag, from a file, or from a row of the collection.

use crate::describe::multi;
use crate::reading::ReadArgs;
use std::path::Path;
use vicinal_client::proto::DescribeCollectionResponse;
use vicinal_client::{Collection, Vectors};
use vicinal_files::{Format, Role, VectorFile, parse_multi, parse_vector};
use vicinal_terminal::connection::parse_ids;
use vicinal_terminal::failure::Failure;
use vicinal_terminal::flags::vector_column;
use vicinal_terminal::tenant::Keyed;
use vicinal_types::limits::MULTI_VECTORS_MAX;

/// Where the rows are that a search names by their ids.
#[derive(Clone, Copy)]
pub(crate) struct Stored<'a> {
    pub(crate) collection: &'a Collection,
    pub(crate) tenant: Option<&'a Keyed>,
    pub(crate) read: &'a ReadArgs,
}

/// The value of `--vector`. `[[1, 2]]` is a vector as programs print it, and also a list of one.
#[derive(Clone, Debug)]
pub(super) struct Typed {
    vector: Option<Vec<f32>>,
    list: Option<Vec<Vec<f32>>>,
}

/// A row of a file.
pub(super) struct FileRow<'a> {
    pub(super) file: &'a Path,
    /// `None` takes all rows, as one list of vectors.
    pub(super) row: Option<usize>,
    pub(super) column: Option<&'a str>,
    pub(super) format: Option<Format>,
}

/// A row of the collection. An empty column is the default one.
pub(super) struct StoredRow<'a> {
    pub(super) id: &'a str,
    pub(super) column: &'a str,
}

/// The names of the columns of sparse vectors, and of those with several vectors a row.
pub(super) fn listed_names(described: &DescribeCollectionResponse) -> Vec<&str> {
    let sparse = described.sparse.iter().flat_map(|of| &of.columns).map(|of| of.name.as_str());
    sparse.chain(multi(described).iter().map(|of| of.name.as_str())).collect()
}

impl Typed {
    pub(super) fn parse(text: &str) -> Result<Self, String> {
        match (parse_vector(text), parse_multi(text).ok().filter(|list| !list.is_empty())) {
            (Err(reason), None) => Err(reason),
            (vector, list) => Ok(Self { vector: vector.ok(), list }),
        }
    }

    /// Joins the values of a repeated flag. The collection is asked only if they can be read both ways.
    pub(super) async fn read(
        parts: &[Self],
        column: &str,
        stored: Stored<'_>,
    ) -> Result<Vectors, Failure> {
        let vector: Option<Vec<_>> = parts.iter().map(|of| of.vector.clone()).collect();
        let list: Option<Vec<_>> = parts.iter().map(|of| of.list.clone()).collect();
        let list = match (vector, list) {
            (Some(vector), None) => return Ok(vector.concat().into()),
            (None, None) => {
                return Err(Failure::new("--vector has both a vector and a list of them"));
            }
            (None, Some(list)) => list,
            (Some(vector), Some(list)) => {
                let described = stored.collection.describe().await?;
                let has_dense = described.spec.as_ref().is_some_and(|of| !of.vectors.is_empty());
                let is_any = column.is_empty() && !has_dense;
                if !multi(&described).iter().any(|of| is_any || of.name == column) {
                    return Ok(vector.concat().into());
                }
                list
            }
        };
        Ok(Vectors::of_lists([list.concat()])?)
    }
}

impl FileRow<'_> {
    pub(super) fn read(self) -> Result<Vectors, Failure> {
        let Self { file, row, column, format } = self;
        let role = column.map_or(Role::Queries, Role::Column);
        let vectors = VectorFile::open(file, role, format)?;
        let Some(row) = row else {
            let all = vectors.read_some(MULTI_VECTORS_MAX + 1, &mut |_| true)?;
            let count = u32::try_from(all.rows).ok().filter(|_| all.rows <= MULTI_VECTORS_MAX);
            let reason =
                || format!("it has more than the {MULTI_VECTORS_MAX} vectors of one query");
            let count = count.ok_or_else(|| Failure::file(file, reason()))?;
            return Ok(Vectors::multi(vec![count], all.values));
        };
        let (row, mut rows) = (row as u64, 0);
        let query = vectors.read_some(1, &mut |at| {
            rows += 1_u64;
            at == row
        })?;
        if query.rows == 0 {
            let reason = format!("row {row} is not there; it has {rows} rows, counted from 0");
            return Err(Failure::file(file, reason));
        }
        Ok(Vectors::from(query.values))
    }
}

impl StoredRow<'_> {
    pub(super) async fn read(
        self,
        Stored { collection, tenant, read }: Stored<'_>,
    ) -> Result<Vectors, Failure> {
        let Self { id, column } = self;
        let described = collection.describe().await?;
        let spec = described.spec.clone().unwrap_or_default();
        let names = listed_names(&described);
        let column = match names[..] {
            _ if names.contains(&column) => column,
            [only] if column.is_empty() && spec.vectors.is_empty() => only,
            [_, ..] if spec.vectors.is_empty() => {
                let (name, names) = (&spec.name, names.join("`, `"));
                return Err(Failure::new(format!(
                    "say --vector-column: collection `{name}` has `{names}`"
                )));
            }
            _ => vector_column(&spec, column)?,
        };
        let ids = parse_ids(&[id.to_owned()], &spec)?;
        let got = read.get((collection, tenant), ids, &[column]).await?;
        let vector = got.value.vector_column(column).filter(|_| !got.value.is_empty());
        if vector.is_some_and(|vector| vector.is_null(0)) {
            return Err(Failure::new(format!(
                "row {id} has no vector in column `{column}`; choose another row or --vector-column"
            )));
        }
        vector.cloned().ok_or_else(|| {
            let name = collection.name();
            Failure::new(match got.missing_rows.first() {
                None => format!("collection `{name}` has no row with the id {id}"),
                Some(missing) => {
                    format!("id {id} is not in what can be read of `{name}`: {missing}")
                }
            })
        })
    }
}
