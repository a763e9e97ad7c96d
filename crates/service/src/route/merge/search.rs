//! Searches over several parts.
//!
//! Every part finds its nearest `k + offset` rows or groups, and the offset applies to the merged
//! list. That settles which groups are nearest. But a group may have more rows in a part where it
//! is not among the nearest. A second round then asks all parts for just the chosen groups.

use super::hits::{Found, Merged, Window};
use super::{answered, lines, malformed};
use crate::convert;
use vicinal_api::v1;
use vicinal_engine::{CollectionHandle, MergedPage, Recall, merge_pages};
use vicinal_types::{Result, limits};

/// The fields of a request that differ between the caller's search and that of the parts.
#[derive(Clone)]
struct Round {
    k: u32,
    offset: u32,
    only_groups: Vec<v1::GroupKeys>,
}

/// Finds the nearest rows of one query.
pub(crate) async fn search<F: Future<Output = Result<Vec<v1::SearchResponse>>>>(
    _: &CollectionHandle,
    request: v1::SearchRequest,
    ask: impl Fn(v1::SearchRequest) -> F,
) -> Result<v1::SearchResponse> {
    if request.cursor.is_some() {
        let k = request.k as usize;
        return page(k, &answered(ask(request).await?)?);
    }
    let only_groups = request.only_groups.iter().cloned().collect();
    let asked = Round { k: request.k, offset: request.offset, only_groups };
    let ask = |Round { k, offset, mut only_groups }| {
        let only_groups = only_groups.pop();
        let answers = ask(v1::SearchRequest { k, offset, only_groups, ..request.clone() });
        async { Ok(answers.await?.into_iter().map(as_batch).collect()) }
    };
    let merged = find(asked, group_size(&request.group_by, request.group_size), ask).await?;
    convert::single_out(merged, Vec::new())
}

/// Finds the nearest rows of many queries.
pub(crate) async fn search_batch<F: Future<Output = Result<Vec<v1::SearchBatchResponse>>>>(
    _: &CollectionHandle,
    mut request: v1::SearchBatchRequest,
    ask: impl Fn(v1::SearchBatchRequest) -> F,
) -> Result<v1::SearchBatchResponse> {
    let only_groups = std::mem::take(&mut request.only_groups);
    let asked = Round { k: request.k, offset: request.offset, only_groups };
    let ask = |Round { k, offset, only_groups }| {
        ask(v1::SearchBatchRequest { k, offset, only_groups, ..request.clone() })
    };
    find(asked, group_size(&request.group_by, request.group_size), ask).await
}

/// The `k` and offset for the parts. Wrong ones stay, so that the parts refuse them in the
/// caller's numbers.
pub(super) fn without_offset(k: u32, offset: u32) -> (u32, u32) {
    match k.checked_add(offset) {
        Some(all) if k > 0 && all as usize <= limits::K_MAX => (all, 0),
        Some(_) | None => (k, offset),
    }
}

/// The recall of a search through parts, each given with its number of passing rows.
pub(super) fn recall_of(
    parts: impl Iterator<Item = (u64, Option<v1::ExpectedRecall>)>,
) -> Option<Recall> {
    let parts = parts.map(|(rows, recall)| Some((rows, convert::recall_in(recall?))));
    Some(Recall::of_segments(parts.collect::<Option<Vec<_>>>()?.into_iter()))
}

async fn find<F: Future<Output = Result<Vec<v1::SearchBatchResponse>>>>(
    asked: Round,
    group_size: Option<usize>,
    ask: impl Fn(Round) -> F,
) -> Result<v1::SearchBatchResponse> {
    let window = Window { k: asked.k as usize, offset: asked.offset as usize, group_size };
    let (k, offset) = without_offset(asked.k, asked.offset);
    let first = ask(Round { k, offset, only_groups: asked.only_groups }).await?;
    let (mut answer, unsettled) = merge(first, window)?;
    if !unsettled.contains(&true) {
        return Ok(answer);
    }
    let keys = |(hits, is_unsettled): (&v1::Hits, &bool)| {
        let groups = hits.groups.iter().filter(|_| *is_unsettled);
        v1::GroupKeys { keys: groups.map(|group| group.key.clone().unwrap_or_default()).collect() }
    };
    let only_groups = answer.results.iter().zip(&unsettled).map(keys).collect();
    let second = ask(Round { k: asked.k, offset: 0, only_groups }).await?;
    let (second, _) = merge(second, Window { offset: 0, ..window })?;
    // A query's hits come from one round, so a write between the two cannot repeat a row.
    for ((hits, again), is_unsettled) in
        answer.results.iter_mut().zip(second.results).zip(unsettled)
    {
        if is_unsettled {
            *hits = again;
        }
    }
    answer.missing_rows = lines([&answer.missing_rows, &second.missing_rows].into_iter());
    answer.report = answer.report.zip(second.report).map(both_rounds);
    Ok(answer)
}

/// Merges the answers of one round. Also says for each query whether it needs a second round.
fn merge(
    answers: Vec<v1::SearchBatchResponse>,
    window: Window,
) -> Result<(v1::SearchBatchResponse, Vec<bool>)> {
    let answers = answered(answers)?;
    let (mut results, mut unsettled) = (Vec::new(), Vec::new());
    for query in 0..answers[0].results.len() {
        let hits: Option<_> = answers.iter().map(|of| of.results.get(query)).collect();
        let found = Found::new(hits.ok_or_else(malformed)?, answers[0].nearer())?;
        let Merged { hits, is_unsettled } = found.merge(window)?;
        results.push(hits);
        unsettled.push(is_unsettled);
    }
    let merged = v1::SearchBatchResponse {
        results,
        nearer: answers[0].nearer,
        report: Some(report(answers.iter().filter_map(|of| of.report.as_ref()))),
        missing_rows: lines(answers.iter().map(|of| &of.missing_rows)),
        ..Default::default()
    };
    Ok((merged, unsettled))
}

/// The next `k` rows of a walk, from the next `k` of each part.
fn page(k: usize, answers: &[v1::SearchResponse]) -> Result<v1::SearchResponse> {
    let report = report(answers.iter().filter_map(|of| of.report.as_ref()));
    let marks: Vec<_> = answers.iter().map(|of| &of.next[..]).collect();
    let MergedPage { rows, next } = merge_pages(&marks, k, report.recall.map(convert::recall_in))?;
    let hits: Option<_> = answers.iter().map(|of| of.hits.as_ref()).collect();
    Ok(v1::SearchResponse {
        hits: Some(Found::new(hits.ok_or_else(malformed)?, answers[0].nearer())?.take(&rows)?),
        nearer: answers[0].nearer,
        report: Some(report),
        next: next.unwrap_or_default(),
        missing_rows: lines(answers.iter().map(|of| &of.missing_rows)),
        ..Default::default()
    })
}

/// The report of parts that searched at the same time.
fn report<'a>(parts: impl Iterator<Item = &'a v1::SearchReport> + Clone) -> v1::SearchReport {
    let recall = recall_of(parts.clone().map(|part| (part.passing_rows, part.recall)));
    let recall = recall.map(convert::recall_out);
    let mut all = v1::SearchReport { from_cache: true, recall, ..Default::default() };
    for part in parts {
        all.segments += part.segments;
        all.scanned_segments += part.scanned_segments;
        all.distances += part.distances;
        all.passing_rows += part.passing_rows;
        all.from_cache &= part.from_cache;
        all.engine_us = all.engine_us.max(part.engine_us);
    }
    all
}

fn both_rounds((first, second): (v1::SearchReport, v1::SearchReport)) -> v1::SearchReport {
    let weaker = |(a, b)| convert::recall_in(a).weaker(convert::recall_in(b));
    v1::SearchReport {
        distances: first.distances + second.distances,
        engine_us: first.engine_us + second.engine_us,
        from_cache: first.from_cache && second.from_cache,
        recall: first.recall.zip(second.recall).map(weaker).map(convert::recall_out),
        ..first
    }
}

fn group_size(group_by: &str, size: u32) -> Option<usize> {
    (!group_by.is_empty()).then_some(size.max(1) as usize)
}

fn as_batch(answer: v1::SearchResponse) -> v1::SearchBatchResponse {
    let v1::SearchResponse { hits, nearer, report, missing_rows, read_at, next: _ } = answer;
    let results = hits.into_iter().collect();
    v1::SearchBatchResponse { results, nearer, report, missing_rows, read_at }
}
