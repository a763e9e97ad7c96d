//! The verbs that read rows without ranking them.

use super::Asked;
use super::options::{Encoded, Extent, Filtered, Keyed, Reading, cursor_of, next_of};
use crate::json::{Raw, has_no_items};
use crate::reply::{Reply, aside, to_json};
use crate::rows::{AnyRow, Encoding, Id, Row, Table, Tenant, Types, add_keys, ids_of, types_of};
use prost::Message as _;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use tokio_stream::StreamExt as _;
use vicinal_api::v1;
use vicinal_service::Answers;
use vicinal_types::{Error, Result, Schema};

#[derive(Deserialize, JsonSchema)]
pub(super) struct Get {
    /// The rows to read.
    #[schemars(with = "Vec<Id>")]
    ids: Raw,
    /// Also return the version of each row, for a write on that condition.
    #[serde(default)]
    with_versions: bool,
}

#[derive(Default, Deserialize, JsonSchema)]
#[serde(default)]
pub(super) struct Shown {
    /// The columns of each row. `*`, the default, is all scalar columns, and `**` adds the vectors.
    columns: Option<Vec<String>>,
}

#[derive(Default, Deserialize, JsonSchema)]
#[serde(default)]
pub(super) struct Scroll {
    /// The rows of a page. Default: 100.
    limit: u32,
    /// The `next` of the page before.
    cursor: String,
    /// A column or `id` to sort by. Default: an order that writes do not change.
    order_by: Option<String>,
    /// Whether the largest values come first.
    descending: bool,
    /// About the most bytes of a page, before it becomes JSON.
    page_bytes: u32,
}

#[derive(Serialize, JsonSchema)]
pub(super) struct Got<'a> {
    #[schemars(with = "Vec<AnyRow>")]
    rows: Vec<Row<'a>>,
    /// The type of `id` and of each column.
    types: Types,
    /// With `with_versions`: one for each row.
    #[serde(skip_serializing_if = "Option::is_none")]
    versions: Option<Vec<String>>,
    #[serde(flatten)]
    extent: Extent,
}

#[derive(Serialize, JsonSchema)]
pub(super) struct Scrolled<'a> {
    #[serde(flatten)]
    got: Got<'a>,
    /// The `cursor` of the next page, or null after the last.
    next: Option<String>,
}

#[derive(Serialize, JsonSchema)]
pub(super) struct Counted {
    count: u64,
    #[serde(flatten)]
    extent: Extent,
}

/// The first line has `count` and `types`, and the others have `rows`.
#[derive(Serialize, JsonSchema)]
#[serde(untagged)]
pub(super) enum Line<'a> {
    #[schemars(title = "ExportStart")]
    First {
        /// How many rows follow.
        count: u64,
        types: Types,
        /// Where `changes` goes on from exactly these rows.
        cursor: Option<String>,
        #[serde(flatten)]
        extent: Extent,
    },
    #[schemars(title = "ExportPage")]
    Page {
        #[schemars(with = "Vec<AnyRow>")]
        rows: Vec<Row<'a>>,
    },
}

impl Shown {
    fn names(self) -> Vec<String> {
        self.columns.unwrap_or_else(|| vec!["*".to_owned()])
    }
}

pub(super) async fn get(
    asked: Asked,
    get: Get,
    keyed: Keyed,
    shown: Shown,
    encoded: Encoded,
    reading: Reading,
) -> Result<Reply> {
    let (schema, ids) = asked.read(|schema| ids_of(schema, &get.ids)).await?;
    let ((database, collection), options) = (asked.names(), reading.options()?);
    let request = v1::GetRequest {
        key: asked.tenant(keyed.key.as_deref()).await?.as_ref().map(Tenant::value),
        database,
        collection,
        ids: Some(ids),
        columns: shown.names(),
        options,
        with_versions: get.with_versions,
    };
    if has_no_items(&get.ids) {
        let has = |name: &str| request.columns.iter().any(|own| own == name);
        let is_scalar = |name: &str| {
            schema.scalars().any(|(of, ..)| of.name == name && !of.has_listed_vectors())
        };
        let types = types_of(&schema, |name| has(name) || has("**") || has("*") && is_scalar(name));
        let (versions, extent) = (get.with_versions.then(Vec::new), Extent::new(Vec::new(), &[]));
        return Ok(Reply::of(&Got { rows: Vec::new(), types, versions, extent }));
    }
    let v1::GetResponse { rows, missing_rows, read_at, versions } = asked.send(request).await?;
    let (extent, versions) =
        (Extent::new(missing_rows, &read_at), get.with_versions.then_some(versions));
    page(&schema, (rows, extent), encoded.get(), |got, bytes| {
        asked.json(&Got { versions, ..got }, bytes)
    })
}

pub(super) async fn scroll(
    asked: Asked,
    Scroll { limit, cursor, order_by, descending, page_bytes }: Scroll,
    shown: Shown,
    keyed: Keyed,
    filtered: Filtered,
    encoded: Encoded,
    reading: Reading,
) -> Result<Reply> {
    let filter = asked.filter(keyed.key.as_deref(), filtered).await?;
    if descending && order_by.is_none() {
        return Err(Error::invalid("`descending` needs `order_by`"));
    }
    let direction = if descending { v1::Direction::Descending } else { v1::Direction::Ascending };
    let (database, collection) = asked.names();
    let request = v1::ScrollRequest {
        database,
        collection,
        limit,
        cursor: cursor_of(&cursor)?,
        columns: shown.names(),
        options: reading.options()?,
        filter,
        order_by: order_by.map(|column| v1::OrderBy { column, direction: direction.into() }),
        page_bytes,
    };
    let v1::ScrollResponse { mut rows, next, missing_rows, read_at, keys } =
        asked.send(request).await?;
    add_keys(&mut rows.get_or_insert_default().columns, keys);
    let (schema, extent) = (asked.schema().await?, Extent::new(missing_rows, &read_at));
    let next = next_of(&next);
    page(&schema, (rows, extent), encoded.get(), |got, bytes| {
        asked.json(&Scrolled { got, next }, bytes)
    })
}

fn page(
    schema: &Schema,
    (rows, extent): (Option<v1::RowBatch>, Extent),
    encoding: Encoding,
    write: impl FnOnce(Got<'_>, usize) -> Result<Vec<u8>>,
) -> Result<Reply> {
    let rows = rows.unwrap_or_default();
    let table = Table::new(schema, rows.ids.as_ref(), &rows.columns, encoding);
    let got = Got {
        rows: table.rows(),
        types: types_of(schema, |name| table.has(name)),
        versions: None,
        extent,
    };
    let text = write(got, rows.encoded_len())?.into();
    Ok(Reply::Json { text, has_vectors: table.has_vectors() })
}

pub(super) async fn count(
    asked: Asked,
    keyed: Keyed,
    filtered: Filtered,
    reading: Reading,
) -> Result<Reply> {
    let filter = asked.filter(keyed.key.as_deref(), filtered).await?;
    let ((database, collection), options) = (asked.names(), reading.options()?);
    let request = v1::CountRequest { database, collection, options, filter };
    let v1::CountResponse { rows, missing_rows, read_at } = asked.send(request).await?;
    Ok(Reply::of(&Counted { count: rows, extent: Extent::new(missing_rows, &read_at) }))
}

pub(super) async fn export(
    asked: Asked,
    keyed: Keyed,
    filtered: Filtered,
    encoded: Encoded,
    reading: Reading,
) -> Result<Reply> {
    let filter = asked.filter(keyed.key.as_deref(), filtered).await?;
    let ((database, collection), options) = (asked.names(), reading.options()?);
    let request = v1::ExportRequest { database, collection, options, filter };
    let answers: Answers<v1::ExportResponse> = asked.send(request).await?;
    let schema = asked.schema().await?;
    let line = move |answer: Result<v1::ExportResponse>| {
        let v1::ExportResponse { row_count, missing_rows, read_at, rows, cursor, .. } = answer?;
        let Some(rows) = rows else {
            let (types, extent) =
                (types_of(&schema, |_| true), Extent::new(missing_rows, &read_at));
            let cursor = next_of(&cursor);
            return Ok(to_json(&Line::First { count: row_count, types, cursor, extent }));
        };
        let table = Table::new(&schema, rows.ids.as_ref(), &rows.columns, encoded.get());
        Ok(aside(rows.encoded_len(), || to_json(&Line::Page { rows: table.rows() })))
    };
    Ok(Reply::Lines(Box::pin(answers.map(line))))
}
