//! Removes figures about hidden rows from the answers to a caller with a row rule, or without the history.

use crate::convert::Found;
use vicinal_api::v1;

/// Keeps the declaration. Segments would show counts, histograms and common values of all rows.
pub(super) fn description(
    answer: v1::DescribeCollectionResponse,
    rows: u64,
) -> v1::DescribeCollectionResponse {
    let v1::DescribeCollectionResponse { spec, collection_id, aliases, fully_indexed, .. } = answer;
    v1::DescribeCollectionResponse {
        spec,
        collection_id,
        rows,
        aliases,
        fully_indexed,
        ..Default::default()
    }
}

/// Leaves out the values that an index has counted, where some may be of deleted or expired rows.
pub(super) fn ended_values(answer: &mut v1::DescribeCollectionResponse) {
    let Some(spec) = &answer.spec else { return };
    let has_ttl = spec.ttl.is_some();
    let is_json = |name: &str| {
        spec.columns
            .iter()
            .any(|column| column.name == name && column.r#type() == v1::ScalarType::Json)
    };
    let segments = answer.segments.iter_mut().filter(|segment| has_ttl || segment.deleted_rows > 0);
    for index in segments.flat_map(|segment| &mut segment.indexes) {
        index.spread = None;
        if is_json(&index.column) {
            index.reason = "its paths are left out, since some may be of deleted rows".to_owned();
        }
    }
}

/// Zeroes the work of a search, which grows with the number of all rows.
pub(super) fn search(found: &mut Found) {
    found.plan.iter_mut().for_each(|plan| explanation(plan));
    let answer = &mut found.batch;
    if let Some(report) = &mut answer.report {
        (report.segments, report.scanned_segments, report.distances) = (0, 0, 0);
        report.far = None;
    }
    if !answer.missing_rows.is_empty() {
        answer.missing_rows = vec![
            "some rows were not searched before the deadline, or could not be read from the store"
                .to_owned(),
        ];
    }
}

/// Keeps the chosen ways and the measured times. Predicted costs follow from the number of all
/// rows, so they go as well.
pub(crate) fn explanation(answer: &mut v1::ExplainResponse) {
    (answer.predicted, answer.predicted_latency_us, answer.predicted_filter_us) = (None, 0.0, 0.0);
    answer.far = None;
    for stage in &mut answer.stages {
        (stage.segments, stage.predicted_us) = (Vec::new(), 0.0);
    }
    if let Some(analysis) = &mut answer.analysis {
        (analysis.distances, analysis.far) = (0, None);
    }
    answer.segments.retain(|segment| segment.passing_rows > 0);
    for segment in &mut answer.segments {
        segment.rows = segment.passing_rows;
        // They would name the paths of the rule.
        segment.indexed_paths.clear();
        segment.ways.retain(|way| way.chosen);
        segment.ways.iter_mut().for_each(|way| way.predicted = None);
        segment.analysis = segment.analysis.take().map(|analysis| {
            let v1::SegmentAnalysis { us, found, thread, .. } = analysis;
            v1::SegmentAnalysis { us, found, thread, ..Default::default() }
        });
    }
}
