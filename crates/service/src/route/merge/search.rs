//! Searches over several parts.
//!
//! For dense vectors, every part finds its nearest `k + offset` rows with their columns, and the offset
//! applies to the merged list. Trees and groups go in `rounds`.

use super::columns::{self, Block, Pick};
use super::reports::report;
use super::{explain, lines, malformed, rounds, tenants};
use crate::convert::{self, Asked, Found, Inquiry};
use crate::route::read::Ask;
use prost::Message as _;
use vicinal_api::v1;
use vicinal_engine::{CollectionHandle, MergedPage, SearchMemory, merge_hits, merge_pages};
use vicinal_types::{Cancel, Nearer, Result, limits};

/// Answers a search, a batch or the question for a plan. `ask` has all parts answer.
pub(crate) async fn search(
    collection: &CollectionHandle,
    inquiry: Inquiry,
    ask: &Ask<'_, Inquiry>,
    cancel: &Cancel,
) -> Result<Found> {
    let (k, offset) = (inquiry.batch.k, inquiry.batch.offset);
    let is_grouped = !inquiry.batch.group_by.is_empty();
    let parsed = (inquiry.has_trees() || is_grouped).then(|| {
        convert::search_in(collection, inquiry.clone(), || collection.search_memory(cancel.clone()))
    });
    let groups = match parsed.transpose()? {
        Some(Asked::Trees(trees, _)) => {
            let begun = collection.rounds_until(trees, cancel.clone())?;
            return rounds::of_trees(collection, begun, inquiry, ask).await;
        }
        Some(Asked::Vectors(search, _)) => Some(search),
        None => None,
    };
    let mut first = inquiry.clone();
    // Wrong numbers stay, so that the parts refuse them as the caller gave them.
    if let Some(all) = k
        .checked_add(offset)
        .filter(|all| k > 0 && *all as usize <= limits::K_MAX && first.cursor.is_none())
    {
        (first.batch.k, first.batch.offset) = (all, 0);
    }
    let answers = ask(first).await?;
    let memory = collection.search_memory(cancel.clone());
    rounds::charge(&answers, &memory)?;
    match groups {
        _ if inquiry.explain.is_some() => {
            Ok(Found::of_plan(explain::merge(&inquiry.batch, answers)))
        }
        Some(search) => rounds::of_groups(collection, search, answers, inquiry, ask, &memory).await,
        None => merge(&inquiry, &answers, &memory),
    }
}

/// The nearest rows of each query, or the next rows of a walk.
fn merge(inquiry: &Inquiry, answers: &[Found], memory: &SearchMemory) -> Result<Found> {
    let (k, offset, first) =
        (inquiry.batch.k as usize, inquiry.batch.offset as usize, &answers[0].batch);
    let nearer = v1::Nearer::read(first.nearer)?.unwrap_or(Nearer::Lower);
    let (report, mut merged) = (report(answers), Found::default());
    for query in 0..first.results.len() {
        let hits: Option<Vec<_>> =
            answers.iter().map(|found| found.batch.results.get(query)).collect();
        let hits = hits.ok_or_else(malformed)?;
        let rows = if inquiry.cursor.is_some() {
            let marks = Vec::from_iter(answers.iter().map(|found| &found.next[..]));
            let MergedPage { rows, next } =
                merge_pages(&marks, k, report.recall.map(convert::recall_in))?;
            merged.next = next.unwrap_or_default();
            rows
        } else {
            let parts =
                hits.iter().map(|hits| convert::part_hits_in(hits)).collect::<Result<Vec<_>>>()?;
            merge_hits(&parts, nearer, k, offset)?
        };
        let nearest = take(&hits, &rows)?;
        if inquiry.is_batch {
            memory.take(size_of::<v1::Hits>() + nearest.encoded_len())?;
        }
        merged.batch.results.push(nearest);
    }
    (merged.batch.nearer, merged.batch.report) = (first.nearer, Some(report));
    merged.batch.missing_rows = lines(answers.iter().map(|found| &found.batch.missing_rows));
    Ok(merged)
}

/// Copies some rows out of the parts' hits.
fn take(hits: &[&v1::Hits], picks: &[Pick]) -> Result<v1::Hits> {
    let blocks: Vec<_> =
        hits.iter().map(|part| Block::new(part.ids.as_ref(), &part.columns)).collect();
    let v1::RowBatch { ids, columns } = columns::take(&blocks, picks)?;
    let scores = picks.iter().map(|&(part, row)| hits[part].scores.get(row).copied());
    let scores = scores.collect::<Option<_>>().ok_or_else(malformed)?;
    let keys = tenants::take(&Vec::from_iter(hits.iter().map(|part| part.keys.as_ref())), picks)?;
    Ok(v1::Hits { ids, keys, scores, columns, ..Default::default() })
}
