//! Merging the answers of a collection's parts into the answer that one node would give.
//!
//! A part is the set of shards that one node reads. Each function here gets a request, and at least
//! one answer of the parts. A search may ask them several times. The caller
//! chooses the nodes, and adds what it knows about them to the merged answer.

mod columns;
mod explain;
mod far;
mod reports;
mod rounds;
mod search;
mod tenants;

#[cfg(test)]
mod tests;

pub(crate) use search::search;
pub(crate) use tenants::list_tenants;

use crate::convert;
use columns::Block;
use std::collections::HashMap;
use vicinal_api::v1;
use vicinal_engine::{CollectionHandle, FeedCursor, MergedPage};
use vicinal_types::{Cancel, Error, Result};

/// Reads rows by id. Every part gets all ids, and finds those of its own shards.
pub(crate) fn get(
    _: &CollectionHandle,
    request: v1::GetRequest,
    answers: Vec<v1::GetResponse>,
) -> Result<v1::GetResponse> {
    let blocks: Vec<_> = answers.iter().map(|part| Block::of_rows(part.rows.as_ref())).collect();
    let mut places = HashMap::new();
    for (part, block) in blocks.iter().enumerate() {
        places.extend(block.ids.iter().enumerate().map(|(row, id)| (*id, (part, row))));
    }
    let found =
        convert::ids_of(request.ids.as_ref()).into_iter().filter_map(|id| places.get(&id).copied());
    let found = Vec::from_iter(found);
    let version = |(part, row): &(usize, usize)| answers[*part].versions.get(*row).cloned();
    Ok(v1::GetResponse {
        versions: found.iter().map(version).collect::<Option<_>>().unwrap_or_default(),
        rows: Some(columns::take(&blocks, &found)?),
        missing_rows: lines(answers.iter().map(|part| &part.missing_rows)),
        ..Default::default()
    })
}

/// Counts rows.
pub(crate) fn count<Q>(
    _: &CollectionHandle,
    _: Q,
    answers: Vec<v1::CountResponse>,
) -> Result<v1::CountResponse> {
    Ok(v1::CountResponse {
        rows: answers.iter().map(|part| part.rows).sum(),
        missing_rows: lines(answers.iter().map(|part| &part.missing_rows)),
        ..Default::default()
    })
}

/// Reads one page of a walk over all rows. Every part reads a page from the same cursor.
pub(crate) fn scroll(
    collection: &CollectionHandle,
    request: v1::ScrollRequest,
    answers: Vec<v1::ScrollResponse>,
) -> Result<v1::ScrollResponse> {
    let scroll = convert::scroll_in(request)?;
    let marks: Vec<_> = answers.iter().map(|part| &part.next[..]).collect();
    let MergedPage { rows, next } = collection.merge_scrolled(&scroll, &marks)?;
    let blocks: Vec<_> = answers.iter().map(|part| Block::of_rows(part.rows.as_ref())).collect();
    Ok(v1::ScrollResponse {
        rows: Some(columns::take(&blocks, &rows)?),
        keys: tenants::take(&Vec::from_iter(answers.iter().map(|part| part.keys.as_ref())), &rows)?,
        next: next.unwrap_or_default(),
        missing_rows: lines(answers.iter().map(|part| &part.missing_rows)),
        ..Default::default()
    })
}

/// The rows of several pages, one after another.
pub(crate) fn joined_pages(pages: &[v1::RowBatch]) -> Result<v1::RowBatch> {
    let blocks: Vec<_> = pages.iter().map(|page| Block::of_rows(Some(page))).collect();
    let rows = |(page, block): (usize, &Block<'_>)| (0..block.ids.len()).map(move |at| (page, at));
    columns::take(&blocks, &blocks.iter().enumerate().flat_map(rows).collect::<Vec<_>>())
}

/// The keys of several pages in the same way, if they have keys.
pub(crate) fn joined_keys(pages: &[Option<v1::ColumnValues>]) -> Result<Option<v1::ColumnValues>> {
    let pages = Vec::from_iter(pages.iter().map(Option::as_ref));
    let rows = pages.iter().enumerate().flat_map(|(page, keys)| {
        (0..).map_while(move |row| convert::key_of(*keys, row).map(|_| (page, row)))
    });
    tenants::take(&pages, &Vec::from_iter(rows))
}

/// Computes figures of groups. Every part sends all its groups, and the limit applies here.
pub(crate) fn aggregate(
    collection: &CollectionHandle,
    request: v1::AggregateRequest,
    answers: Vec<v1::AggregateResponse>,
    cancel: &Cancel,
) -> Result<v1::AggregateResponse> {
    let aggregate = convert::aggregate_in(request)?;
    let missing_rows = lines(answers.iter().map(|part| &part.missing_rows));
    let memory = collection.search_memory(cancel.clone());
    let part = |answer| memory.check_time().and_then(|()| convert::aggregated_in(answer));
    let parts = answers.into_iter().map(part).collect::<Result<Vec<_>>>()?;
    let merged = convert::aggregated_out(aggregate.merge(collection, &parts, &memory)?);
    Ok(v1::AggregateResponse { missing_rows, ..merged })
}

/// Seals the growing segments.
pub(crate) fn flush(
    _: &CollectionHandle,
    _: v1::FlushRequest,
    answers: Vec<v1::FlushResponse>,
) -> Result<v1::FlushResponse> {
    Ok(v1::FlushResponse { sealed_segments: answers.iter().map(|part| part.sealed_segments).sum() })
}

/// Describes a collection. The answer for a shard that was not reached has only `shards`.
pub(crate) fn describe(
    _: &CollectionHandle,
    _: v1::DescribeCollectionRequest,
    mut answers: Vec<v1::DescribeCollectionResponse>,
) -> Result<v1::DescribeCollectionResponse> {
    let first = answers.iter().position(|part| part.spec.is_some()).unwrap_or(0);
    let mut all = answers.swap_remove(first);
    for part in answers {
        all.rows += part.rows;
        all.log_bytes += part.log_bytes;
        all.fully_indexed &= part.fully_indexed;
        all.segments.extend(part.segments);
        all.shards.extend(part.shards);
        all.queries = all.queries.into_iter().chain(part.queries).reduce(both_mixes);
    }
    all.shards.sort_by_key(|shard| shard.first_slot);
    let slots: HashMap<_, _> =
        all.shards.iter().map(|shard| (shard.shard, shard.first_slot)).collect();
    all.segments.sort_by_key(|segment| slots.get(&segment.shard).copied());
    Ok(all)
}

/// The first message of an export, from the first message of each part.
///
/// # Errors
/// `Unavailable` if the parts have different columns.
pub(crate) fn export_head(mut heads: Vec<v1::ExportResponse>) -> Result<v1::ExportResponse> {
    // The tier changes no row, and a node of an earlier release names none.
    let shape = |head: &v1::ExportResponse| {
        head.spec.clone().map(|spec| v1::CollectionSpec { tier: 0, far_above_bytes: None, ..spec })
    };
    let first = heads.first().and_then(shape);
    if heads.iter().any(|head| shape(head) != first) {
        return Err(redeclared());
    }
    Ok(v1::ExportResponse {
        row_count: heads.iter().map(|head| head.row_count).sum(),
        missing_rows: lines(heads.iter().map(|head| &head.missing_rows)),
        cursor: joined_cursor(heads.iter().map(|head| &head.cursor))?
            .map(|of| of.encode())
            .unwrap_or_default(),
        spec: heads[0].spec.take(),
        ..Default::default()
    })
}

/// Reads a page of the feed. Each part has its share of the bytes, or one row that is larger. Parts
/// that do not fit then are read again with the next page.
pub(crate) fn changes(
    collection: &CollectionHandle,
    request: v1::ChangesRequest,
    mut answers: Vec<v1::ChangesResponse>,
) -> Result<v1::ChangesResponse> {
    answers.sort_by_key(|part| part.changes.first().map(|of| of.time_us));
    let (count, mut bytes) = (answers.len(), 0);
    answers.retain(|part| {
        let is_first = bytes == 0;
        bytes += part.changes.iter().map(prost::Message::encoded_len).sum::<usize>();
        is_first || bytes <= convert::FEED_PAGE_BYTES_MAX
    });
    let mut cursor =
        joined_cursor(answers.iter().map(|part| &part.cursor))?.ok_or_else(malformed)?;
    if answers.len() < count {
        cursor = cursor.or(
            &FeedCursor::decode(&request.cursor)?,
            collection.routes()?.iter().map(|of| of.slots),
        );
    }
    Ok(v1::ChangesResponse {
        cursor: cursor.encode(),
        is_caught_up: answers.len() == count && answers.iter().all(|part| part.is_caught_up),
        changes: answers.iter_mut().flat_map(|part| std::mem::take(&mut part.changes)).collect(),
        ..answers.swap_remove(0)
    })
}

/// The cursor of all parts. A node of an earlier release gives none, and the feed then refuses its shards.
fn joined_cursor<'a>(parts: impl Iterator<Item = &'a Vec<u8>>) -> Result<Option<FeedCursor>> {
    let parts = parts.filter(|of| !of.is_empty()).map(|of| FeedCursor::decode(of));
    parts.reduce(|all, part| all?.join(part?)).transpose()
}

/// Every shard counts all searches, but only its own writes.
fn both_mixes(a: v1::QueryMix, b: v1::QueryMix) -> v1::QueryMix {
    v1::QueryMix {
        rows_written: a.rows_written + b.rows_written,
        rows_replaced: a.rows_replaced + b.rows_replaced,
        ..if b.searches > a.searches { b } else { a }
    }
}

/// The lines about missing rows of all answers, each once.
fn lines<'a>(answers: impl Iterator<Item = &'a Vec<String>>) -> Vec<String> {
    let mut seen = std::collections::HashSet::new();
    answers.flatten().filter(|line| seen.insert(*line)).cloned().collect()
}

fn redeclared() -> Error {
    Error::unavailable("the collection's declaration changed during the read; try again")
}

fn malformed() -> Error {
    Error::internal("the answer of another node has fewer values than rows")
}
