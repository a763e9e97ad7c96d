//! Removes figures about hidden rows from the answers to a caller with a row rule, or without the history.

use crate::convert::Found;
use vicinal_access::Object;
use vicinal_api::v1;
use vicinal_engine::Collection;
use vicinal_gate::Call;

/// The kinds of stages that are priced by the number of the live rows that pass. Others may be priced
/// by the lists of an index, which keep deleted rows.
const PRICED_BY_LIVE_ROWS: [&str; 2] = ["nearest", "multi"];

/// Whether the caller may read the collection's rows that were replaced or deleted.
pub(crate) fn has_history(call: &Call, collection: &Collection) -> bool {
    call.principal().has_history(Object::Collection(&collection.database, &collection.spec.name))
}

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

/// Leaves out of a plan what would tell whether an ended row had a word or a value of the request.
///
/// A choice tells as much as a figure, since a caller can move a search to the edge of that choice.
pub(crate) fn ended_work(answer: &mut v1::ExplainResponse) {
    answer.predicted_latency_us = 0.0;
    answer.predicted_filter_us = 0.0;
    // It is that of the node with the highest prediction.
    answer.predicted_network_us = 0.0;
    answer.nodes.iter_mut().for_each(|node| node.predicted_latency_us = 0.0);
    answer.set_placement(v1::Placement::Unspecified);
    answer.threads = 0;
    for segment in &mut answer.segments {
        // A result is kept at once if it was predicted to be slow.
        segment.filter_remembered = false;
        segment.analysis.iter_mut().for_each(|analysis| analysis.thread.clear());
    }
    for stage in &mut answer.stages {
        if PRICED_BY_LIVE_ROWS.contains(&stage.kind.as_str()) {
            continue;
        }
        stage.predicted_us = 0.0;
        for plan in &mut stage.segments {
            let v1::StageSegment { shard, segment, rows, passing_rows, .. } = *plan;
            *plan = v1::StageSegment { shard, segment, rows, passing_rows, ..Default::default() };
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
