//! Which ids the rows of a file get: those of a column, or else their numbers.

use super::options::Options;
use super::repeats;
use crate::failure::Failure;
use crate::output;
use vicinal_client::proto::{self, DescribeCollectionResponse};
use vicinal_client::{Collection, IdType, RowId, Value};
use vicinal_files::Source;

/// What other programs call the column of ids: MongoDB and Elasticsearch, Milvus, many tables,
/// those of documents, and pandas for an index without a name.
const USUAL: [&str; 5] = ["_id", "pk", "ID", "doc_id", "__index_level_0__"];

/// Chooses the column and makes sure that no id comes twice in it: of two rows with one id a
/// collection would have one.
pub(super) async fn choose(
    source: &mut Source,
    collection: &Collection,
    described: Option<&DescribeCollectionResponse>,
    options: &Options,
) -> Result<(), Failure> {
    if let Some(column) = &options.id {
        source.take_ids_from(column)?;
    }
    let rows_max = options.rows_max.unwrap_or(u64::MAX);
    if let Some(column) = source.layout().id_column.clone() {
        return match repeats::find(source, &column, rows_max)? {
            None => Ok(()),
            Some(repeats::Repeat { id, rows: [first, second] }) => Err(Failure::file(
                source.path(),
                format_args!(
                    "column `{column}` has the id {id} in the rows {first} and {second}, and a collection has one row of an id; remove one of them, or take the ids from another column (--id)"
                ),
            )),
        };
    }
    for column in USUAL {
        let is_left_out = options.leave_out.iter().any(|name| name == column);
        if !is_left_out
            && fits(source, column, collection, described).await?
            // One with a row that has no id is none either.
            && matches!(repeats::find(source, column, rows_max), Ok(None))
        {
            source.take_ids_from(column)?;
            output::note(format_args!(
                "ids are taken from column `{column}`; --id takes them from another"
            ));
            break;
        }
    }
    Ok(())
}

/// Whether a column of the file can be that of the ids in a collection. Files with such a column
/// were also imported by row numbers: then the rows that are there have other ids than it says,
/// and the import goes on as it began.
async fn fits(
    source: &Source,
    column: &str,
    collection: &Collection,
    described: Option<&DescribeCollectionResponse>,
) -> Result<bool, Failure> {
    let scalar = source.layout().scalars.iter().find(|scalar| scalar.name == column);
    let Some(id_type) = scalar.and_then(|scalar| scalar.id_type()) else { return Ok(false) };
    let Some(described) = described else { return Ok(true) };
    let Some(spec) = &described.spec else { return Ok(false) };
    let has_strings = spec.id_type() == proto::IdType::String;
    if has_strings || id_type == IdType::String {
        return Ok(has_strings && id_type == IdType::String);
    }
    if !spec.columns.iter().any(|known| known.name == column) {
        return Ok(false);
    }
    let Some(rows) = collection.scroll().columns([column]).next_page().await? else {
        return Ok(true);
    };
    let is_its_id = |row| match (rows.ids().get(row), rows.value(column, row)) {
        (RowId::Int(id), Some(Value::Int(value))) => id == value,
        _ => false,
    };
    Ok((0..rows.len()).all(is_its_id))
}
