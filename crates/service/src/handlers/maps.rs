//! Pictures of a sample of a collection's vectors.
//!
//! The sample is the beginning of a scroll, which walks the rows by the hashes of their ids. So
//! every row has the same chance, whatever its shard, id or age. The scroll also brings routing,
//! far vectors and the row rule.

use super::Service;
use crate::convert;
use crate::route::{self, Name};
use prost::Message as _;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use vicinal_access::{Object, Right};
use vicinal_api::v1;
use vicinal_engine::{CollectionHandle, Engine};
use vicinal_filter::{Expression, Node, Operator};
use vicinal_gate::{Call, CancelOnDrop};
use vicinal_projection::{Picture, Point, Sample};
use vicinal_types::{
    Cancel, Column, ColumnType, Error, ErrorKind, Reason, Result, Schema, VectorType,
};

/// The most rows of a map. Its time grows with their square, and a screen shows no more.
const ROWS_MAX: u32 = 10_000;

/// Maps that a node draws at once. Each takes up to 60 MB, and as many threads as builds have.
const MAPS_MAX: usize = 2;

/// About half the time of a large map.
const RETRY_AFTER: Duration = Duration::from_secs(1);

/// The sample comes in pages of this size, so that long vectors are never in memory together.
const PAGE_BYTES: u32 = 8 << 20;

/// One seed for all maps, so that the same rows give the same picture.
const SEED: u64 = 1;

/// Bounds the number of maps that are drawn at once.
pub(super) struct RunningMaps(Arc<Semaphore>);

/// A checked request.
struct Mapping<'a> {
    service: &'a Service,
    call: &'a Call,
    cancel: &'a CancelOnDrop,
    collection: &'a CollectionHandle,
    column: &'a Column,
    kind: VectorType,
    request: &'a v1::MapRequest,
}

/// The vectors so far. Work that outlives its request keeps the permit with them.
struct Drawing {
    sample: Sample,
    _permit: OwnedSemaphorePermit,
}

/// The rest of the rows so far, and what the reads have said.
#[derive(Default)]
struct Labels {
    pages: Vec<v1::RowBatch>,
    /// The keys of each page.
    keys: Vec<Option<v1::ColumnValues>>,
    row_count: usize,
    bytes: usize,
    missing_rows: Vec<String>,
    read_at: BTreeMap<u64, u64>,
}

impl Default for RunningMaps {
    fn default() -> Self {
        Self(Arc::new(Semaphore::new(MAPS_MAX)))
    }
}

impl RunningMaps {
    fn admit(&self) -> Result<OwnedSemaphorePermit> {
        Arc::clone(&self.0).try_acquire_owned().map_err(|_| {
            Error::exhausted(format!(
                "{MAPS_MAX} maps are being drawn, which is the limit of a node; try again when one has ended"
            ))
            .because(Reason::Busy)
            .retry_after(RETRY_AFTER)
        })
    }
}

impl Service {
    pub(crate) async fn map(
        &self,
        call: &Call,
        request: v1::MapRequest,
    ) -> Result<v1::MapResponse> {
        let timeout_ms = request.options.as_ref().map_or(0, |options| options.timeout_ms);
        let cancel = &self.local.cancel(call, timeout_ms);
        cancel.wait(self.router.try_to_catch_up(call)).await?;
        let name = Name { database: &request.database, name: &request.collection };
        let collection = &self.router.find(call, cancel, name).await?;
        if request.rows > ROWS_MAX {
            return Err(Error::invalid(format!(
                "{} rows are more than the {ROWS_MAX} of a map; ask for fewer",
                request.rows
            )));
        }
        let (column, kind) = collection.spec.schema.vector_column(&request.vector_column)?;
        check_colours(&collection.spec.schema, &request.colour_by)?;
        let request = &request;
        let mapping = Mapping { service: self, call, cancel, collection, column, kind, request };
        let answer = mapping.answer().await;
        call.note_filter(request.filter.as_ref());
        self.local.fits(answer?)
    }
}

impl Mapping<'_> {
    async fn answer(&self) -> Result<v1::MapResponse> {
        let (filter, mut labels) = (self.filter()?, Labels::default());
        let passing_rows = self.count(filter.clone(), &mut labels).await?;
        // The count has renewed the caller's rights.
        let queries = self.queries()?;
        let _permit = self.service.maps.admit()?;
        let drawing = Drawing { sample: Sample::new(self.kind, SEED), _permit };
        let drawing = self.sample(filter, drawing, &mut labels).await?;
        let draw = move |engine: &Engine, cancel: &Cancel| {
            let Drawing { mut sample, _permit } = drawing;
            queries.iter().for_each(|query| sample.add_queries(query));
            Ok(sample.draw(&*engine.own_build_pool()?, cancel)?)
        };
        let picture: Picture = self.service.local.blocking(self.call, self.cancel, draw).await?;
        self.call.note_rows(labels.row_count as u64);
        let v1::RowBatch { ids, mut columns } = route::joined_pages(&labels.pages)?;
        let row = |row| u32::try_from(row).expect("below the rows of a map");
        Ok(v1::MapResponse {
            keys: route::joined_keys(&labels.keys)?,
            ids,
            points: packed(picture.rows.iter().copied()),
            colours: columns.pop(),
            query_points: packed(picture.queries.iter().map(|query| query.point)),
            query_rows: picture.queries.iter().map(|query| row(query.nearest_row)).collect(),
            // Rows may have come since the count.
            passing_rows: passing_rows.max(labels.row_count as u64),
            vector_column: self.column.name.clone(),
            missing_rows: labels.missing_rows,
            read_at: Vec::from_iter(
                labels.read_at.into_iter().map(|(shard, index)| v1::Position { shard, index }),
            ),
        })
    }

    /// The caller's filter, without the rows that have no vector.
    fn filter(&self) -> Result<Option<v1::Filter>> {
        let own = self.request.filter.clone();
        if !self.column.vector.nullable {
            return Ok(own);
        }
        let is_null = Node::call(Operator::IsNull, vec![Node::column(&self.column.name)]);
        let mut root = Node::call(Operator::Not, vec![is_null]);
        if let Some(own) = own.clone().map(convert::filter_in).transpose()? {
            root = Node::call(Operator::And, vec![own.expression.root().clone(), root]);
        }
        let form = Some(v1::filter::Form::Text(Expression::new(root)?.text().to_owned()));
        Ok(Some(v1::Filter { form, ..own.unwrap_or_default() }))
    }

    async fn count(&self, filter: Option<v1::Filter>, labels: &mut Labels) -> Result<u64> {
        let count = |filter| {
            let request = v1::CountRequest {
                database: self.request.database.clone(),
                collection: self.collection.spec.name.clone(),
                options: self.request.options.clone(),
                filter,
            };
            self.service.router.read(self.call, request)
        };
        let counted = count(filter).await;
        let is_refused = counted.as_ref().is_err_and(|error| error.kind() == ErrorKind::Invalid);
        if is_refused && self.column.vector.nullable {
            // The error should point into the caller's own text.
            count(self.request.filter.clone()).await?;
        }
        let counted = counted?;
        labels.note(counted.missing_rows, counted.read_at);
        Ok(counted.rows)
    }

    /// The recent queries, if they are asked for.
    fn queries(&self) -> Result<Vec<Vec<u8>>> {
        if !self.request.with_queries {
            return Ok(Vec::new());
        }
        let object = Object::Collection(&self.request.database, &self.collection.spec.name);
        self.call.require_right(Right::Manage, object)?;
        self.collection.recent_queries(self.column.id)
    }

    /// Scrolls until the sample is full or the rows end.
    async fn sample(
        &self,
        filter: Option<v1::Filter>,
        mut drawing: Drawing,
        labels: &mut Labels,
    ) -> Result<Drawing> {
        let (Service { router, local, .. }, request) = (self.service, self.request);
        let wanted = if request.rows == 0 { ROWS_MAX } else { request.rows };
        let names = [&self.column.name, &request.colour_by];
        let mut scroll = v1::ScrollRequest {
            database: request.database.clone(),
            collection: self.collection.spec.name.clone(),
            limit: wanted,
            columns: names.into_iter().filter(|name| !name.is_empty()).cloned().collect(),
            options: request.options.clone(),
            filter,
            page_bytes: PAGE_BYTES,
            ..Default::default()
        };
        loop {
            let page = router.read(self.call, scroll.clone()).await?;
            labels.note(page.missing_rows, page.read_at);
            labels.bytes += page.keys.as_ref().map_or(0, |keys| keys.encoded_len());
            labels.keys.push(page.keys);
            let vectors = self.split(page.rows.unwrap_or_default(), labels)?;
            let add = move |_: &Engine, _: &Cancel| {
                let mut drawing = drawing;
                drawing.sample.add_rows(&vectors);
                Ok(drawing)
            };
            drawing = local.blocking(self.call, self.cancel, add).await?;
            scroll.limit = wanted.saturating_sub(labels.row_count.try_into().unwrap_or(wanted));
            scroll.cursor = page.next;
            if scroll.limit == 0 || scroll.cursor.is_empty() {
                return Ok(drawing);
            }
        }
    }

    /// Returns the vectors of a page, and adds the rest of it to the labels.
    fn split(&self, mut page: v1::RowBatch, labels: &mut Labels) -> Result<bytes::Bytes> {
        use v1::{column_values::Values, vectors::Data};
        let (local, name) = (&self.service.local, &self.collection.spec.name);
        let changed = || {
            Error::unavailable(format!("collection `{name}` changed while it was read; try again"))
        };
        // Each page looks the names up again.
        let now = self.call.granted(&local.engine, &self.request.database, name)?;
        let is_same = |name: &String| {
            let [then, now] = [self.collection, &now].map(|found| found.spec.schema.column(name));
            then.map(|column| column.id) == now.map(|column| column.id)
        };
        let names = [&self.column.name, &self.request.colour_by];
        if now.id != self.collection.id || !names.into_iter().all(is_same) {
            return Err(changed());
        }
        let row_count = convert::ids_of(page.ids.as_ref()).len();
        if row_count == 0 {
            return Ok(bytes::Bytes::new());
        }
        let vectors = page.columns.extract_if(.., |column| column.name == self.column.name).next();
        let Some(Values::Vectors(v1::Vectors { data: Some(Data::Packed(vectors)), .. })) =
            vectors.and_then(|column| column.values)
        else {
            return Err(changed());
        };
        let has_colours = page.columns.is_empty() == self.request.colour_by.is_empty();
        if vectors.len() != row_count * self.kind.row_bytes() || !has_colours {
            return Err(changed());
        }
        labels.row_count += row_count;
        labels.bytes += page.encoded_len();
        labels.pages.push(page);
        if labels.bytes > local.message_bytes {
            return Err(Error::exhausted(format!(
                "the ids and colours of {} rows have more than the {} bytes of one message; ask for fewer rows, or colour by a shorter column",
                labels.row_count, local.message_bytes
            )));
        }
        Ok(vectors)
    }
}

impl Labels {
    fn note(&mut self, missing_rows: Vec<String>, read_at: Vec<v1::Position>) {
        for line in missing_rows {
            if !self.missing_rows.contains(&line) {
                self.missing_rows.push(line);
            }
        }
        for v1::Position { shard, index } in read_at {
            let latest = self.read_at.entry(shard).or_default();
            *latest = index.max(*latest);
        }
    }
}

/// Checks that `name` is empty or a scalar column.
fn check_colours(schema: &Schema, name: &str) -> Result<()> {
    let is_scalar = |column: &&Column| {
        matches!(column.kind, ColumnType::Scalar { .. }) && !column.has_listed_vectors()
    };
    let names: Vec<_> =
        schema.columns().iter().filter(is_scalar).map(|column| &*column.name).collect();
    if name.is_empty() || names.contains(&name) {
        return Ok(());
    }
    let name: String = name.chars().take(vicinal_types::limits::NAME_BYTES_MAX).collect();
    let way_out = match names.join("`, `") {
        none if none.is_empty() => "the collection has none, so leave it out".to_owned(),
        names => format!("use one of `{names}`"),
    };
    Err(Error::invalid(format!("colour_by {name:?} is no scalar column; {way_out}")))
}

fn packed(points: impl Iterator<Item = Point>) -> Vec<u8> {
    points.flatten().flat_map(f32::to_le_bytes).collect()
}
