//! A collection of Qdrant, scrolled by id.

use crate::address::Address;
use crate::error::{Error, Result};
use crate::pages::{Database, FIRST_ROWS, Pages, Sender, next_rows, patiently, wait};
use crate::records::{self, Json, Payload, Record};
use crate::rest::{Rest, escaped};
use serde::Deserialize;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::sync::Arc;
use vicinal_files::{Declared, Field, Header, VectorForm};
use vicinal_types::{ElementType, Metric, PlainJson};

#[derive(Clone)]
struct Qdrant {
    rest: Rest,
    path: String,
    /// The names of its vectors. That of an unnamed one is empty.
    vectors: Vec<String>,
    has_shard_keys: bool,
}

/// What a scroll fetches beside the ids.
#[derive(Clone, Copy)]
struct Parts {
    has_payload: bool,
    has_vectors: bool,
}

#[derive(Deserialize)]
struct Answer<T> {
    result: T,
}

#[derive(Deserialize)]
struct Count {
    count: u64,
}

#[derive(Deserialize)]
struct Page {
    points: Vec<Point>,
    next_page_offset: Option<PlainJson>,
}

#[derive(Deserialize)]
struct Point {
    id: Json,
    vector: Json,
    shard_key: Json,
    payload: Json,
}

/// Describes a collection of Qdrant.
///
/// # Errors
/// If the server cannot be reached, refuses the key, or lacks the collection.
pub fn open_qdrant(address: &Address, payload: Payload) -> Result<Database> {
    let [name] = address.names([""], "COLLECTION")?;
    let (rest, path) =
        (Rest::new(address, 6333, "api-key")?, format!("/collections/{}", escaped(&name)));
    let PlainJson(described) = wait(rest.call::<Answer<PlainJson>>(&path, &Value::Null))?.0.result;
    let params = &described["config"]["params"];
    let dense = &params["vectors"];
    let dense = if dense["size"].is_u64() { &json!({ "": dense }) } else { dense };
    let mut header = Header { fields: vec![Field::untyped("id")], ..Header::default() };
    let mut vectors = Vec::new();
    for (name, of) in
        [dense, &params["sparse_vectors"]].into_iter().filter_map(Value::as_object).flatten()
    {
        let field = Field::untyped(if name.is_empty() { "vector" } else { name });
        header.fields.push(Field { vectors: Some(declared(of)), ..field });
        header.notes.extend((of["modifier"] == "idf").then(|| {
            format!("Qdrant weighs `{name}` by IDF in searches, and a sparse column does not; --text COLUMN gives BM25 instead")
        }));
        vectors.push(name.clone());
    }
    let has_shard_keys = params["sharding_method"] == "custom";
    header.fields.extend(has_shard_keys.then(|| Field::untyped("shard_key")));
    header.fields.push(Field::untyped("payload"));
    let qdrant = Qdrant { rest, path, vectors, has_shard_keys };
    header.rows = qdrant.exact_count()?;
    let counted = qdrant.clone();
    let fetch = move |has_vectors| qdrant.pages(Parts { has_payload: true, has_vectors });
    let open = records::opener(header, payload, Arc::new(fetch));
    Ok(Database { name: address.to_string(), open, count: Box::new(move || counted.count()) })
}

fn declared(params: &Value) -> Declared {
    let len = params["size"].as_u64().and_then(|size| size.try_into().ok());
    let form = match len {
        None => VectorForm::Sparse,
        Some(_) if params["multivector_config"].is_object() => VectorForm::Multi,
        Some(_) => VectorForm::Dense,
    };
    let element = match params["datatype"].as_str() {
        Some("float16") => ElementType::F16,
        Some("uint8") => ElementType::U8,
        _ => ElementType::F32,
    };
    let metric = params["distance"].as_str().map(|distance| match distance {
        "Cosine" => Ok(Metric::Cosine),
        "Dot" => Ok(Metric::InnerProduct),
        "Euclid" => Ok(Metric::L2),
        other => Err(other.to_owned()),
    });
    Declared { form, len: len.unwrap_or(0), element, metric }
}

impl Qdrant {
    /// None if strict mode forbids it. An estimate could not show that rows are missing.
    fn exact_count(&self) -> Result<Option<u64>> {
        let path = format!("{}/points/count", self.path);
        let body = json!({ "exact": true });
        match wait(patiently(|| self.rest.call::<Answer<Count>>(&path, &body))) {
            Err(error) if error.message.contains("Exact search disabled") => Ok(None),
            answer => Ok(Some(answer?.0.result.count)),
        }
    }

    fn count(&self) -> Result<u64> {
        if let Some(count) = self.exact_count()? {
            return Ok(count);
        }
        let mut ids = self.pages(Parts { has_payload: false, has_vectors: false });
        let mut count = 0;
        while ids.next_row().map_err(Error::new)?.is_some() {
            count += 1;
        }
        Ok(count)
    }

    fn pages(&self, parts: Parts) -> Pages<Record> {
        Pages::start(|pages| self.clone().scroll(parts, pages))
    }

    async fn scroll(self, parts: Parts, pages: Sender<Record>) -> Result<()> {
        let Parts { has_payload, has_vectors } = parts;
        let path = format!("{}/points/scroll", self.path);
        let mut body =
            json!({ "limit": FIRST_ROWS, "with_payload": has_payload, "with_vector": has_vectors });
        let mut rows_max = usize::MAX;
        loop {
            let (Answer { result: Page { points, next_page_offset } }, bytes) =
                match patiently(|| self.rest.call(&path, &body)).await {
                    // Strict mode bounds the rows of a page.
                    Err(error) if error.message.contains("Limit exceeded") && rows_max > 1 => {
                        rows_max = rows_max.min(4_096) / 2;
                        body["limit"] = rows_max.into();
                        continue;
                    }
                    answer => answer?,
                };
            body["limit"] = next_rows(points.len(), bytes).min(rows_max).into();
            pages
                .send(points.into_iter().map(|point| self.record(point)).collect::<Result<_>>()?)
                .await?;
            let Some(PlainJson(offset)) = next_page_offset else { return Ok(()) };
            body["offset"] = offset;
        }
    }

    fn record(&self, Point { id, vector, shard_key, payload }: Point) -> Result<Record> {
        let mut named: BTreeMap<String, Json> = match vector {
            Some(all) if all.get().starts_with('{') => {
                serde_json::from_str(all.get()).map_err(Error::new)?
            }
            only => [(String::new(), only)].into(),
        };
        let vectors = self.vectors.iter().map(|name| named.remove(name).flatten());
        let shard_key = self.has_shard_keys.then_some(shard_key);
        Ok([id].into_iter().chain(vectors).chain(shard_key).chain([payload]).collect())
    }
}
