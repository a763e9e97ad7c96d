//! The reports of parts, and of rounds, as one.

use super::far;
use crate::convert::{self, Found};
use vicinal_api::v1;
use vicinal_engine::Recall;

/// The recall of a search through parts, each given with its number of passing rows.
pub(super) fn recall_of(
    parts: impl Iterator<Item = (u64, Option<v1::ExpectedRecall>)>,
) -> Option<Recall> {
    let parts = parts.map(|(rows, recall)| Some((rows, convert::recall_in(recall?))));
    Some(Recall::of_segments(parts.collect::<Option<Vec<_>>>()?.into_iter()))
}

/// The report of parts that searched at the same time.
pub(super) fn report(answers: &[Found]) -> v1::SearchReport {
    let parts = answers.iter().filter_map(|found| found.batch.report.as_ref());
    let recall = recall_of(parts.clone().map(|part| (part.passing_rows, part.recall)));
    let recall = recall.map(convert::recall_out);
    let mut all = v1::SearchReport { from_cache: true, recall, ..Default::default() };
    for part in parts {
        all.segments += part.segments;
        all.scanned_segments += part.scanned_segments;
        all.distances += part.distances;
        all.passing_rows += part.passing_rows;
        all.from_cache &= part.from_cache;
        all.far = far::side_by_side(all.far, part.far);
        all.engine_us = all.engine_us.max(part.engine_us);
    }
    all
}

pub(super) fn both_rounds(first: v1::SearchReport, second: v1::SearchReport) -> v1::SearchReport {
    let weaker = |(a, b)| convert::recall_in(a).weaker(convert::recall_in(b));
    v1::SearchReport {
        passing_rows: first.passing_rows.max(second.passing_rows),
        distances: first.distances + second.distances,
        engine_us: first.engine_us + second.engine_us,
        far: far::in_turn(first.far, second.far),
        from_cache: first.from_cache && second.from_cache,
        recall: first.recall.zip(second.recall).map(weaker).map(convert::recall_out),
        ..first
    }
}
