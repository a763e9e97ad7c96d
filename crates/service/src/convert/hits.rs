//! The hits of searches, and their reports.

use super::inquiry::Found;
use super::rows::rows_out;
use super::tiers::far_work_out;
use std::time::Duration;
use vicinal_api::v1;
use vicinal_engine::{
    Collection, Grounds, HitGroup, PartHits, QueryHits, Recall, SearchAnswer, SearchReport,
};
use vicinal_types::{Error, Result};

/// Turns the answers to one or many queries into their message.
pub(crate) fn found_out(
    collection: &Collection,
    answer: SearchAnswer,
    engine_time: Duration,
) -> Result<Found> {
    let SearchAnswer { mut results, nearer, report, missing, memory: _ } = answer;
    let next = results.first_mut().and_then(|hits| hits.next.take()).unwrap_or_default();
    let batch = v1::SearchBatchResponse {
        results: results
            .into_iter()
            .map(|hits| hits_out(collection, hits))
            .collect::<Result<_>>()?,
        nearer: v1::Nearer::from(nearer).into(),
        report: Some(report_out(report, engine_time)),
        missing_rows: missing,
        ..Default::default()
    };
    Ok(Found { batch: Box::new(batch), next, plan: None })
}

fn hits_out(collection: &Collection, hits: QueryHits) -> Result<v1::Hits> {
    let QueryHits { rows, keys, scores, groups, next: _ } = hits;
    let keys = super::keys_out(collection, keys);
    if rows.ids.len() != scores.len() {
        let (ids, scores) = (rows.ids.len(), scores.len());
        return Err(Error::internal(format!("{ids} hits came with {scores} scores")));
    }
    let groups = groups.into_iter().map(group_out).collect();
    if rows.vectors.is_empty() && rows.scalars.is_empty() {
        return Ok(v1::Hits {
            ids: Some(v1::Ids::from(rows.ids)),
            scores,
            keys,
            groups,
            ..Default::default()
        });
    }
    let v1::RowBatch { ids, columns } = rows_out(collection, rows)?;
    Ok(v1::Hits { ids, scores, keys, columns, groups, ..Default::default() })
}

/// Parses the hits that another node has found, without their columns.
pub(crate) fn part_hits_in(hits: &v1::Hits) -> Result<PartHits<'_>> {
    let group = |group: &v1::HitGroup| {
        let key = v1::Value::read_nullable(group.key.clone().unwrap_or_default())
            .map_err(Error::internal)?;
        Ok(HitGroup { key, rows: group.rows as usize })
    };
    let groups = hits.groups.iter().map(group).collect::<Result<_>>()?;
    Ok(PartHits { ids: super::names_of(hits), scores: &hits.scores, groups })
}

fn group_out(group: HitGroup) -> v1::HitGroup {
    let HitGroup { key, rows } = group;
    v1::HitGroup { key: key.map(v1::Value::from), rows: u32::try_from(rows).unwrap_or(u32::MAX) }
}

fn report_out(report: SearchReport, engine_time: Duration) -> v1::SearchReport {
    v1::SearchReport {
        segments: report.segments,
        scanned_segments: report.scanned_segments,
        distances: report.distances,
        from_cache: false,
        engine_us: u64::try_from(engine_time.as_micros()).unwrap_or(u64::MAX),
        passing_rows: report.passing_rows,
        recall: report.recall.map(recall_out),
        nodes: Vec::new(),
        wait_us: 0,
        far: report.far.map(far_work_out),
    }
}

/// Converts an expected recall and its evidence.
pub(crate) fn recall_out(recall: Recall) -> v1::ExpectedRecall {
    let Recall { expected, at_least, grounds } = recall;
    let (grounds, queries) = match grounds {
        Grounds::Exact => (v1::RecallGrounds::Exact, 0),
        Grounds::Codes => (v1::RecallGrounds::Codes, 0),
        Grounds::Queries(queries) => (v1::RecallGrounds::Queries, queries),
        Grounds::Rows(queries) => (v1::RecallGrounds::Rows, queries),
        Grounds::Assumed => (v1::RecallGrounds::Nothing, 0),
    };
    v1::ExpectedRecall { mean: expected, at_least, grounds: grounds.into(), queries }
}

/// Parses the recall that another node expects.
pub(crate) fn recall_in(recall: v1::ExpectedRecall) -> Recall {
    let grounds = match recall.grounds() {
        v1::RecallGrounds::Exact => Grounds::Exact,
        v1::RecallGrounds::Codes => Grounds::Codes,
        v1::RecallGrounds::Queries => Grounds::Queries(recall.queries),
        v1::RecallGrounds::Rows => Grounds::Rows(recall.queries),
        v1::RecallGrounds::Nothing | v1::RecallGrounds::Unspecified => Grounds::Assumed,
    };
    Recall { expected: recall.mean, at_least: recall.at_least, grounds }
}
