//! A collection of five shards on one engine, and handlers that answer from a part of it.

use crate::convert::{self, Asked, Found, Inquiry};
use arrow_array::{ArrayRef, BooleanArray, Float64Array, Int64Array, ListArray, StringArray};
use arrow_buffer::{NullBuffer, OffsetBuffer};
use rand::rngs::SmallRng;
use rand::{RngExt as _, SeedableRng as _};
use std::sync::{Arc, mpsc};
use std::time::Duration;
use vicinal_api::v1;
use vicinal_engine::{
    CollectionHandle, Compaction, Count, Done, Engine, EngineOptions, Get, Write,
};
use vicinal_storage::SimDisk;
use vicinal_types::{
    ArrayItem, Bitmap, Cancel, CollectionSpec, Column, ColumnId, ElementType, IdType, Ids, Metric,
    Result, RowBatch, ScalarType, Schema, SystemClock, VectorInput, VectorType,
};

/// Ids are drawn below this.
pub(super) const IDS: i64 = 400;

pub(super) struct Rig {
    pub(super) engine: Engine,
    pub(super) whole: CollectionHandle,
    /// Several ways to cut the collection into parts.
    pub(super) cuts: Vec<Vec<CollectionHandle>>,
}

impl Rig {
    pub(super) fn new(id_type: IdType) -> Self {
        let options = EngineOptions {
            pin_threads: false,
            // Answers count segments, so nothing may be sealed or merged by itself.
            compaction: Compaction::OnRequest,
            disk_reserve_bytes: 0,
            ..EngineOptions::new(Arc::new(SimDisk::new(1)), "data".into(), Arc::new(SystemClock))
        };
        let engine = Engine::open(options).expect("a start");
        engine.create_collection("", declared(id_type), None).expect("a declaration");
        let whole = engine.collection("", "c").expect("there");
        let mut random = SmallRng::seed_from_u64(7);
        for (at, first) in [0, 100, 50, 200, 150].into_iter().enumerate() {
            let rows = rows(&mut random, ids(id_type, first..first + 120));
            whole.write_blocking(Write::Upsert(rows), None).expect("written");
            if at == 2 {
                whole.flush(false, &Cancel::never()).expect("sealed");
            }
        }
        whole.write_blocking(Write::Delete(ids(id_type, (0..IDS).step_by(7))), None).expect("gone");
        let shards: Vec<_> =
            whole.describe().expect("open").shards.iter().map(|shard| shard.shard).collect();
        let part = |places: &&[usize]| {
            whole.clone().part(&places.iter().map(|at| shards[*at]).collect::<Vec<_>>())
        };
        let cuts: [&[&[usize]]; 3] =
            [&[&[4], &[3], &[2], &[1], &[0]], &[&[3, 0], &[1, 4, 2]], &[&[0, 1, 2, 3, 4]]];
        let cuts = cuts.iter().map(|cut| cut.iter().map(part).collect()).collect();
        Self { engine, whole, cuts }
    }
}

impl Drop for Rig {
    fn drop(&mut self) {
        self.engine.close();
    }
}

pub(super) fn ids(id_type: IdType, numbers: impl Iterator<Item = i64>) -> Ids {
    match id_type {
        IdType::Int64 => Ids::Int(numbers.map(|number| number - 40).collect()),
        IdType::String => Ids::Str(numbers.map(|number| format!("id {number}")).collect()),
    }
}

fn declared(id_type: IdType) -> CollectionSpec {
    let kind = |metric| VectorType::new(2, ElementType::F32, metric).expect("a right type");
    let columns = vec![
        Column::vector(ColumnId(1), "v", kind(Metric::L2)),
        Column::nullable_vector(ColumnId(2), "w", kind(Metric::InnerProduct)),
        Column::scalar(ColumnId(3), "word", ScalarType::String, true),
        Column::scalar(ColumnId(4), "huge", ScalarType::Int64, false),
        Column::scalar(ColumnId(5), "price", ScalarType::Float64, true),
        Column::scalar(ColumnId(6), "sold", ScalarType::Bool, true),
        Column::scalar(ColumnId(7), "day", ScalarType::Timestamp, false),
        Column::scalar(ColumnId(8), "tags", ScalarType::Array(ArrayItem::Int64), true),
    ];
    let spec = CollectionSpec::new("c", Schema::new(id_type, columns).expect("a right schema"));
    CollectionSpec { shards: 5, ..spec }
}

/// Rows with small whole numbers in their vectors, so that many tie and no sum is rounded.
fn rows(random: &mut SmallRng, ids: Ids) -> RowBatch {
    let len = ids.len();
    let mut draw = |count: usize, end: u8| -> Vec<u8> {
        (0..count).map(|_| random.random_range(0..end)).collect()
    };
    let mut floats = || draw(2 * len, 12).into_iter().map(|n| f32::from(n) - 3.0).collect();
    let vectors = [1, 2].map(|id| (ColumnId(id), VectorInput::Floats(floats())));
    let word = |n: u8| (n > 0).then(|| "word".repeat(n.into()));
    let words: StringArray = draw(len, 25).into_iter().map(word).collect();
    let huge: Int64Array =
        draw(len, 7).iter().map(|n| (i64::from(*n) - 3) * (i64::MAX / 3)).collect();
    let price = |n: u8| (n > 3).then(|| f64::from(n) / 4.0 - 5.0);
    let prices: Float64Array = draw(len, 60).into_iter().map(price).collect();
    let sold: BooleanArray = draw(len, 3).iter().map(|n| (*n > 0).then_some(*n == 1)).collect();
    let days: Int64Array = draw(len, 40).iter().map(|n| i64::from(*n) * 86_400_000_000).collect();
    let lengths: Vec<usize> = draw(len, 4).into_iter().map(usize::from).collect();
    let items: Int64Array = draw(lengths.iter().sum(), 9).into_iter().map(i64::from).collect();
    let valid: NullBuffer =
        lengths.iter().enumerate().map(|(at, len)| *len > 0 || at % 2 == 0).collect();
    let offsets = OffsetBuffer::from_lengths(lengths);
    let tags = ListArray::new(ArrayItem::Int64.field(), offsets, Arc::new(items), Some(valid));
    let scalars: [ArrayRef; 6] = [
        Arc::new(words),
        Arc::new(huge),
        Arc::new(prices),
        Arc::new(sold),
        Arc::new(days),
        Arc::new(tags),
    ];
    let nulls = Bitmap::from_words(vec![0x1111_0000_0101_0003, 0x0500], len);
    let scalars = (3..).map(ColumnId).zip(scalars).collect();
    RowBatch { ids, vectors: vectors.into(), null_vectors: vec![(ColumnId(2), nulls)], scalars }
}

fn wait<T: Send + 'static>(start: impl FnOnce(Done<T>)) -> Result<T> {
    let (sender, receiver) = mpsc::channel();
    start(Box::new(move |outcome| drop(sender.send(outcome))));
    receiver.recv().expect("an outcome")
}

pub(super) fn search(part: &CollectionHandle, inquiry: Inquiry) -> Result<Found> {
    let never = Cancel::never();
    match convert::search_in(part, inquiry, || part.search_memory(Cancel::never()))? {
        Asked::Vectors(search, None) => {
            convert::found_out(part, wait(|done| part.search(search, never, done))?, Duration::ZERO)
        }
        Asked::Vectors(search, Some(how)) => wait(|done| part.explain(search, how, never, done))
            .map(convert::explanation_out)
            .map(Found::of_plan),
        Asked::Trees(search, round) => convert::trees_out(
            part,
            wait(|done| part.search_trees(search, &round, never, done))?,
            Duration::ZERO,
        ),
    }
}

pub(super) fn get(handle: &CollectionHandle, request: v1::GetRequest) -> Result<v1::GetResponse> {
    let ids = convert::fetch_ids_in(handle, request.ids)?;
    let page =
        handle.get(&Get { ids, columns: request.columns, partial_ok: false }, &Cancel::never())?;
    Ok(v1::GetResponse { rows: Some(convert::rows_out(handle, page.rows)?), ..Default::default() })
}

pub(super) fn count(
    handle: &CollectionHandle,
    request: v1::CountRequest,
) -> Result<v1::CountResponse> {
    let count =
        Count { filter: request.filter.map(convert::filter_in).transpose()?, partial_ok: false };
    let rows = wait(|done| handle.count(&count, Cancel::never(), done))?;
    Ok(v1::CountResponse { rows, ..Default::default() })
}

pub(super) fn scroll(
    handle: &CollectionHandle,
    request: v1::ScrollRequest,
) -> Result<v1::ScrollResponse> {
    let scroll = convert::scroll_in(request)?;
    let page = wait(|done| handle.scroll(scroll, Cancel::never(), done))?;
    let (rows, next) = (Some(convert::rows_out(handle, page.rows)?), page.next.unwrap_or_default());
    Ok(v1::ScrollResponse { rows, next, ..Default::default() })
}

pub(super) fn aggregate(
    handle: &CollectionHandle,
    request: v1::AggregateRequest,
) -> Result<v1::AggregateResponse> {
    let asked = convert::aggregate_in(request)?;
    wait(|done| handle.aggregate(asked, Cancel::never(), done)).map(convert::aggregated_out)
}

pub(super) fn flush(
    handle: &CollectionHandle,
    request: v1::FlushRequest,
) -> Result<v1::FlushResponse> {
    Ok(v1::FlushResponse { sealed_segments: handle.flush(request.wait_indexed, &Cancel::never())? })
}

pub(super) fn describe(
    handle: &CollectionHandle,
    _: v1::DescribeCollectionRequest,
) -> Result<v1::DescribeCollectionResponse> {
    handle.describe().map(convert::description_out)
}

pub(super) fn export_head(handle: &CollectionHandle) -> v1::ExportResponse {
    let export =
        wait(|done| handle.export(&Count::default(), Cancel::never(), done)).expect("begun");
    let spec = Some(convert::spec_out(&export.collection().spec));
    v1::ExportResponse { spec, row_count: export.row_count(), ..Default::default() }
}
