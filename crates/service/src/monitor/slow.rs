//! The entries of the slow log, and their lines in the server's log.

use crate::convert;
use prost::Message as _;
use std::collections::VecDeque;
use vicinal_api::v1;
use vicinal_filter::{Expression, Node, NodeKind, Operator};
use vicinal_gate::{Attempt, Ended, SLOW_ENTRIES_MAX, SlowRequest, micros, phases_out, plan_out};
use vicinal_transport::status::code_name;
use vicinal_types::NodeId;

/// On an overloaded node every request is slow, and their lines would add to the load.
const LINES_PER_SECOND_MAX: u64 = 10;

/// A longer filter is cut, and ends in `…`.
const FILTER_LETTERS_MAX: usize = 1_000;

/// Stands for a value while a filter is printed. No column can have this name.
const VALUE: &str = "__value__";

#[derive(Default)]
pub(super) struct SlowLog {
    entries: VecDeque<v1::SlowEntry>,
    /// Entries of this second.
    count: u64,
}

impl SlowLog {
    pub(super) fn extend(&mut self, entries: Vec<v1::SlowEntry>) {
        for entry in entries {
            self.count += 1;
            if self.count <= LINES_PER_SECOND_MAX {
                log(&entry);
            }
            self.entries.drain(..(self.entries.len() + 1).saturating_sub(SLOW_ENTRIES_MAX));
            self.entries.push_back(entry);
        }
    }

    pub(super) fn end_second(&mut self) {
        let more = std::mem::take(&mut self.count).saturating_sub(LINES_PER_SECOND_MAX);
        if more > 0 {
            tracing::info!("at least {more} more requests were slow; `vicinal slow` shows them");
        }
    }

    pub(super) fn newest(&self, limit: usize) -> Vec<v1::SlowEntry> {
        self.entries.iter().rev().take(limit).cloned().collect()
    }
}

fn log(entry: &v1::SlowEntry) {
    let phases: Vec<_> =
        entry.phases.iter().map(|phase| format!("{}={}", phase.phase, phase.took_us)).collect();
    let way = entry.plan.first().and_then(|segment| segment.ways.first());
    tracing::info!(
        request_id = %entry.request_id,
        rpc = %entry.rpc,
        collection = %entry.collection,
        code = %entry.code,
        took_us = entry.took_us,
        predicted_us = entry.predicted_us,
        phases_us = phases.join(" "),
        way = way.map(|plan| plan.way.as_str()),
        filter = Some(entry.filter.as_str()).filter(|text| !text.is_empty()),
        "slow"
    );
}

pub(super) fn entry(node: NodeId, request: SlowRequest) -> v1::SlowEntry {
    let SlowRequest { ended, caller, filter, is_traced } = request;
    let (collection, has_trace) =
        (ended.collection.as_deref(), is_traced || ended.trace.parent.is_some());
    v1::SlowEntry {
        node_id: node.0,
        start_unix_us: ended.start_unix_us,
        request_id: format!("{:016x}", ended.id),
        trace_id: if has_trace { format!("{:032x}", ended.trace.id) } else { String::new() },
        rpc: ended.rpc.name().to_owned(),
        caller,
        database: collection.map(|found| found.database.clone()).unwrap_or_default(),
        collection: collection.map(|found| found.spec.name.clone()).unwrap_or_default(),
        code: code_name(ended.code).to_owned(),
        took_us: micros(ended.journal.total()),
        predicted_us: ended.notes.predicted_nanos.div_ceil(1_000),
        phases: phases_out(&ended.journal),
        items: ended.items,
        request_bytes: ended.bytes,
        filter: filter.map(without_values).unwrap_or_default(),
        distances: ended.search.map_or(0, |report| report.distances),
        pages: ended.notes.pages,
        plan: plan_out(&ended.notes),
        attempts: ended.attempts.iter().map(|attempt| attempt_out(&ended, attempt)).collect(),
    }
}

/// An attempt, with what its node has told. A node of an earlier release tells nothing.
pub(super) fn attempt_out(ended: &Ended, attempt: &Attempt) -> v1::SlowAttempt {
    let end = attempt.end.unwrap_or_else(|| ended.journal.total());
    v1::SlowAttempt {
        node_id: attempt.node.0,
        took_us: micros(end.saturating_sub(attempt.start)),
        outcome: attempt.outcome.to_owned(),
        is_hedge: attempt.is_hedge,
        ..v1::SlowAttempt::decode(&*attempt.work).unwrap_or_default()
    }
}

/// The text of a filter, with `?` for each constant, path and list of constants.
fn without_values(form: v1::filter::Form) -> String {
    // An error would quote the filter.
    let parsed = convert::filter_in(v1::Filter { form: Some(form), ..Default::default() }).ok();
    let Some(masked) =
        parsed.and_then(|filter| Expression::new(masked(filter.expression.root())).ok())
    else {
        return "?".to_owned();
    };
    let text = masked.text().replace(&format!("{{{VALUE}}}"), "?");
    match text.char_indices().nth(FILTER_LETTERS_MAX) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text,
    }
}

fn masked(node: &Node) -> Node {
    let is_value = |node: &Node| matches!(node.kind(), NodeKind::Value(_));
    match node.kind() {
        NodeKind::Value(_) => Node::parameter(VALUE),
        NodeKind::Call(Operator::List, items) if items.iter().all(is_value) => {
            Node::parameter(VALUE)
        }
        NodeKind::Call(operator, operands) => {
            Node::call(*operator, operands.iter().map(masked).collect())
        }
        NodeKind::Column(_) | NodeKind::Parameter(_) => node.clone(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_filter_keeps_its_form_and_loses_its_values() {
        for (filter, shown) in [
            ("name = 'secret' and not age > -41", "name = ? and not age > ?"),
            ("id in [1, 2, 3] or tag like '%x%' escape '!'", "id in ? or tag like ? escape ?"),
            (
                "json_get(meta, '$.users.ann') between {low} and 7.5",
                "json_get(meta, ?) between {low} and ?",
            ),
            ("contains_any(tags, ['a', 'b'])", "contains_any(tags, ?)"),
            ("name = 'secret", "?"),
        ] {
            assert_eq!(without_values(v1::filter::Form::Text(filter.to_owned())), shown);
        }
    }
}
