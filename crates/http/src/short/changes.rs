//! The verb that reads the feed of changes.

use super::Asked;
use super::options::{Encoded, Filtered, Keyed, Position, cursor_of, next_of, positions};
use crate::json::{Raw, at};
use crate::reply::Reply;
use crate::rows::{AnyRow, Row, Table, Tenant, Types, timestamp, types_of};
use prost::Message as _;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use vicinal_api::v1::{self, row_change::What};
use vicinal_types::Result;

#[derive(Default, Deserialize, JsonSchema)]
#[serde(default)]
pub(super) struct Feed {
    /// From the page before, an export or a snapshot. Default: the feed begins now.
    cursor: String,
    /// Begin after this timestamp.
    #[schemars(with = "Option<String>")]
    since: Option<Raw>,
    /// Begin so many milliseconds before now, by the server's clock.
    ago_ms: Option<u64>,
    /// The columns of written rows. Default: all.
    columns: Vec<String>,
    /// If nothing has changed, wait so long for a change. At most 60,000.
    wait_ms: u32,
}

#[derive(Serialize, JsonSchema)]
pub(super) struct Changed<'a> {
    /// Those of one id come in order.
    changes: Vec<ChangedRows<'a>>,
    /// The type of `id` and of each column of the collection.
    types: Types,
    /// Earlier rows have their defaults in these, even if a dropped column had the same name.
    added_columns: &'a [String],
    /// Where the next page begins.
    cursor: String,
    /// Whether every write has come that was acknowledged before this request.
    is_caught_up: bool,
    /// The times of the erasures since the cursor. The deletes of their rows have come.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    erasures: Vec<String>,
}

#[derive(Serialize, JsonSchema)]
struct ChangedRows<'a> {
    position: Position,
    time: String,
    /// Whether the rows are gone, or no longer pass. They then have only `id` and the shard key.
    is_deleted: bool,
    #[schemars(with = "Vec<AnyRow>")]
    rows: Vec<Row<'a>>,
}

pub(super) async fn changes(
    asked: Asked,
    Feed { cursor, since, ago_ms, columns, wait_ms }: Feed,
    keyed: Keyed,
    filtered: Filtered,
    encoded: Encoded,
) -> Result<Reply> {
    let (database, collection) = asked.names();
    // A snapshot has its cursor in the standard base64.
    let cursor = cursor_of(&cursor.trim_end_matches('=').replace('+', "-").replace('/', "_"));
    let request = v1::ChangesRequest {
        database,
        collection,
        cursor: cursor.map_err(|_| {
            at("cursor", "it is malformed; send it as the feed, an export or a snapshot gave it")
        })?,
        since_us: since.as_deref().map(timestamp).transpose().map_err(|of| at("since", of))?,
        ago_us: ago_ms.map(|millis| millis.saturating_mul(1_000)),
        filter: asked.filter(None, filtered).await?,
        columns,
        wait_ms,
        key: asked.tenant(keyed.key.as_deref()).await?.as_ref().map(Tenant::value),
    };
    let page: v1::ChangesResponse = asked.send(request).await?;
    let schema = asked.schema().await?;
    let tables = Vec::from_iter(page.changes.iter().map(|change| {
        let (ids, columns) = match change.what.as_ref().expect("a change has rows") {
            What::Written(rows) => (&rows.ids, rows.columns.as_slice()),
            What::Deleted(rows) => (&rows.ids, rows.keys.as_slice()),
        };
        Table::new(&schema, ids.as_ref(), columns, encoded.get())
    }));
    let changes = page.changes.iter().zip(&tables).map(|(change, table)| ChangedRows {
        position: positions(&[change.position.unwrap_or_default()]).remove(0),
        time: vicinal_filter::print_timestamp(change.time_us).unwrap_or_default(),
        is_deleted: matches!(change.what, Some(What::Deleted(_))),
        rows: table.rows(),
    });
    let changed = Changed {
        changes: changes.collect(),
        types: types_of(&schema, |_| true),
        added_columns: &page.added_columns,
        cursor: next_of(&page.cursor).unwrap_or_default(),
        is_caught_up: page.is_caught_up,
        erasures: page
            .erasures
            .iter()
            .filter_map(|of| vicinal_filter::print_timestamp(of.time_us))
            .collect(),
    };
    let text = asked.json(&changed, page.encoded_len())?.into();
    Ok(Reply::Json { text, has_vectors: tables.iter().any(Table::has_vectors) })
}
