//! A collection of Chroma. Its pages go by offset, which gets slower and misses rows beside a writer.
//! So all ids are read first, and then the rows by id.

use crate::address::Address;
use crate::error::Result;
use crate::pages::{Database, FIRST_ROWS, Pages, Sender, next_rows, patiently, wait};
use crate::records::{self, Json, Payload, Record};
use crate::rest::{Rest, escaped};
use serde::Deserialize;
use serde_json::{Value, json};
use std::sync::Arc;
use vicinal_files::{Declared, Field, Header, VectorForm};
use vicinal_types::{ElementType, Metric, PlainJson, ScalarType};

#[derive(Deserialize)]
struct Page {
    ids: Vec<Json>,
    embeddings: Option<Vec<Json>>,
    documents: Option<Vec<Json>>,
    uris: Option<Vec<Json>>,
    metadatas: Option<Vec<Json>>,
}

/// The ids of a collection.
struct Ids {
    all: Vec<Json>,
    /// The most that one answer had. Chroma Cloud cuts each answer to its quota, and does not say so.
    page_rows_max: usize,
}

/// Describes a collection of Chroma, and reads its ids.
///
/// # Errors
/// If the server cannot be reached, refuses the key, or lacks the collection.
pub fn open_chroma(address: &Address, payload: Payload) -> Result<Database> {
    let names = address
        .names(["default_tenant", "default_database", ""], "[[TENANT/]DATABASE/]COLLECTION")?;
    let [tenant, database, name] = names.map(|name| escaped(&name));
    let rest = Rest::new(address, 8000, "x-chroma-token")?;
    let all = format!("/api/v2/tenants/{tenant}/databases/{database}/collections");
    let PlainJson(described) = wait(rest.call(&format!("{all}/{name}"), &Value::Null))?.0;
    let id = escaped(described["id"].as_str().unwrap_or_default());
    let (get, count) = (format!("{all}/{id}/get"), format!("{all}/{id}/count"));
    let counted = rest.clone();
    let count =
        move || -> Result<u64> { Ok(wait(patiently(|| counted.call(&count, &Value::Null)))?.0) };
    let ids = Arc::new(wait(read_ids(&rest, &get, count()?))?);
    let text = |name| Field { scalar: Some(ScalarType::String), ..Field::untyped(name) };
    let vectors =
        Field { vectors: declared(&described), is_nullable: false, ..Field::untyped("embedding") };
    let fields =
        vec![text("id"), vectors, text("document"), text("uri"), Field::untyped("metadata")];
    let header = Header { fields, rows: Some(ids.all.len() as u64), ..Header::default() };
    let fetch = move |has_vectors: bool| {
        let (rest, get, ids) = (rest.clone(), get.clone(), Arc::clone(&ids));
        let include =
            &["embeddings", "documents", "uris", "metadatas"][usize::from(!has_vectors)..];
        Pages::start(|pages| async move { read(&rest, &get, &ids, include, pages).await })
    };
    let open = records::opener(header, payload, Arc::new(fetch));
    Ok(Database { name: address.to_string(), open, count: Box::new(count) })
}

/// A collection has no dimension before its first row.
fn declared(described: &Value) -> Option<Declared> {
    let places = [
        "/configuration_json/hnsw/space",
        "/configuration_json/spann/space",
        "/metadata/hnsw:space",
    ];
    let metric = match places.iter().find_map(|place| described.pointer(place)?.as_str()) {
        None | Some("l2") => Ok(Metric::L2),
        Some("cosine") => Ok(Metric::Cosine),
        Some("ip") => Ok(Metric::InnerProduct),
        Some(other) => Err(other.to_owned()),
    };
    let len = described["dimension"].as_u64()?.try_into().ok()?;
    Some(Declared { form: VectorForm::Dense, len, element: ElementType::F32, metric: Some(metric) })
}

/// Names no limit: one above the quota is refused, and a server without a quota sends all at once.
async fn read_ids(rest: &Rest, path: &str, row_count: u64) -> Result<Ids> {
    let mut ids = Ids { all: Vec::new(), page_rows_max: 0 };
    while (ids.all.len() as u64) < row_count {
        let body = json!({ "include": [], "offset": ids.all.len() });
        let page = patiently(|| rest.call::<Page>(path, &body)).await?.0;
        if page.ids.is_empty() {
            break;
        }
        ids.page_rows_max = ids.page_rows_max.max(page.ids.len());
        ids.all.extend(page.ids);
    }
    Ok(ids)
}

async fn read(
    rest: &Rest,
    path: &str,
    ids: &Ids,
    include: &[&str],
    pages: Sender<Record>,
) -> Result<()> {
    let mut rows = FIRST_ROWS;
    let mut left = ids.all.as_slice();
    while let Some(next @ [_, ..]) = left.split_off(..rows.min(ids.page_rows_max).min(left.len())) {
        let body = json!({ "ids": next, "include": include });
        let (page, bytes) = patiently(|| rest.call::<Page>(path, &body)).await?;
        rows = next_rows(next.len(), bytes);
        let others = [page.embeddings, page.documents, page.uris, page.metadatas];
        let mut others = others.map(|column| column.unwrap_or_default().into_iter());
        let record =
            |id| [id].into_iter().chain(others.iter_mut().map(|of| of.next().flatten())).collect();
        pages.send(page.ids.into_iter().map(record).collect()).await?;
    }
    Ok(())
}
