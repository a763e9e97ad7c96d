//! Makes the spans of a trace from a request's record.
//!
//! A record has only the sum of each phase, so phases are laid end to end, and so are the segments
//! within the phase `search`. The span of another node is centred in its attempt, because clocks
//! differ.

use super::slow::attempt_out;
use std::collections::BTreeMap;
use std::ops::Range;
use tonic::Code;
use vicinal_api::otlp::any_value::Value;
use vicinal_api::{otlp, v1};
use vicinal_gate::{ATTEMPTS_MAX, Ended, micros, phases_out, plan_out};
use vicinal_transport::status::code_name;
use vicinal_types::NodeId;

const INTERNAL: i32 = 1;
const SERVER: i32 = 2;
const CLIENT: i32 = 3;
const ERROR: i32 = 2;

/// By OpenTelemetry's conventions, only these codes are errors of a server's span.
const SERVER_FAULTS: [Code; 6] = [
    Code::Unknown,
    Code::DeadlineExceeded,
    Code::Unimplemented,
    Code::Internal,
    Code::Unavailable,
    Code::DataLoss,
];

/// The spans of several traces, by the node that did the work.
#[derive(Default)]
pub(super) struct Batch {
    spans: BTreeMap<NodeId, Vec<otlp::Span>>,
    pub(super) traces: u64,
}

/// Adds the spans of one request.
struct Writer<'a> {
    batch: &'a mut Batch,
    ended: &'a Ended,
    /// The last number of a span. The request has 0, and its attempts those up to their limit.
    number: usize,
}

/// Where a span belongs.
#[derive(Clone, Copy)]
struct Place {
    node: NodeId,
    parent: Option<u64>,
}

impl Batch {
    pub(super) fn span_count(&self) -> usize {
        self.spans.values().map(Vec::len).sum()
    }

    pub(super) fn add(&mut self, node: NodeId, ended: &Ended) {
        self.traces += 1;
        let mut writer = Writer { batch: self, ended, number: ATTEMPTS_MAX };
        writer.request(node);
        let place = Place { node, parent: Some(ended.trace.span_id(0)) };
        writer.phases(place, 0, &phases_out(&ended.journal), &plan_out(&ended.notes));
        writer.attempts(place);
        writer.commands(place);
    }

    pub(super) fn into_request(self, service_name: &str) -> otlp::ExportTraceServiceRequest {
        let version = vicinal_types::release();
        let of_node = |(node, spans): (NodeId, _)| {
            let attributes = vec![
                text("service.name", service_name),
                text("service.version", version),
                text("service.instance.id", node.to_string()),
            ];
            let scope = Some(otlp::InstrumentationScope {
                name: "vicinal".to_owned(),
                version: version.to_owned(),
            });
            otlp::ResourceSpans {
                resource: Some(otlp::Resource { attributes }),
                scope_spans: vec![otlp::ScopeSpans { scope, spans }],
            }
        };
        otlp::ExportTraceServiceRequest {
            resource_spans: self.spans.into_iter().map(of_node).collect(),
        }
    }
}

impl Writer<'_> {
    /// Adds a span. Its time is in microseconds from the request's start.
    fn span(&mut self, place: Place, number: usize, name: &str, us: Range<u64>) -> &mut otlp::Span {
        let (trace, start) = (self.ended.trace, self.ended.start_unix_us);
        let state = self.ended.trace_state.as_ref().filter(|_| trace.parent.is_some());
        let state = state.and_then(|state| state.to_str().ok());
        let spans = self.batch.spans.entry(place.node).or_default();
        spans.push(otlp::Span {
            trace_id: big_endian(trace.id, 16),
            span_id: big_endian(trace.span_id(number).into(), 8),
            parent_span_id: place.parent.map(|id| big_endian(id.into(), 8)).unwrap_or_default(),
            trace_state: state.unwrap_or_default().to_owned(),
            name: name.to_owned(),
            kind: INTERNAL,
            start_time_unix_nano: (start + us.start).saturating_mul(1_000),
            end_time_unix_nano: (start + us.end).saturating_mul(1_000),
            ..Default::default()
        });
        spans.last_mut().expect("one was added")
    }

    fn next(&mut self) -> usize {
        self.number += 1;
        self.number
    }

    fn request(&mut self, node: NodeId) {
        let Ended { rpc, code, trace, notes, .. } = self.ended;
        let (service, method) = rpc.name().split_once('.').unwrap_or_default();
        let package = if rpc.is_ours() { "vicinal.v1." } else { "" };
        let (system, name) =
            if self.ended.is_json { ("connect_rpc", "connectrpc") } else { ("grpc", "grpc") };
        let mut attributes = vec![
            text("rpc.system", system),
            text("rpc.system.name", name),
            text("rpc.response.status_code", code_name(*code)),
            text("rpc.service", format!("{package}{service}")),
            text("rpc.method", method),
            count("rpc.grpc.status_code", *code as u64),
            count("vicinal.node", node.0),
            text("vicinal.request_id", format!("{:016x}", self.ended.id)),
            count("vicinal.items", self.ended.items),
            count("vicinal.request_bytes", self.ended.bytes),
            attribute("vicinal.slow", Value::BoolValue(self.ended.is_slow)),
        ];
        if let Some(collection) = &self.ended.collection {
            attributes.extend([
                text("db.namespace", &collection.database),
                text("db.collection.name", &collection.spec.name),
            ]);
        }
        if let Some(report) = &self.ended.search {
            attributes.extend([
                count("vicinal.predicted_us", notes.predicted_nanos.div_ceil(1_000)),
                count("vicinal.distances", report.distances),
                count("vicinal.pages", notes.pages),
            ]);
        }
        // The message of an error may quote the request.
        let status = SERVER_FAULTS.contains(code).then(|| failed(code_name(*code)));
        let whole = 0..micros(self.ended.journal.total());
        let span = self.span(Place { node, parent: trace.parent }, 0, rpc.name(), whole);
        (span.kind, span.attributes, span.status) = (SERVER, attributes, status);
    }

    fn phases(
        &mut self,
        place: Place,
        mut at: u64,
        phases: &[v1::PhaseTime],
        plan: &[v1::SlowSegment],
    ) {
        for phase in phases {
            let (number, us) = (self.next(), at..at + phase.took_us);
            self.span(place, number, &phase.phase, us.clone());
            if phase.phase == "search" {
                self.segments(
                    Place { parent: Some(self.ended.trace.span_id(number)), ..place },
                    &us,
                    plan,
                );
            }
            at = us.end;
        }
    }

    fn segments(&mut self, place: Place, within: &Range<u64>, plan: &[v1::SlowSegment]) {
        let mut at = within.start;
        for segment in plan {
            // Segments that threads searched side by side take longer than their phase in sum.
            let took_us = segment.took_us.min(within.end - within.start);
            let (start, number) = (at.min(within.end - took_us), self.next());
            at = start + took_us;
            let way = segment.ways.first().cloned().unwrap_or_default();
            self.span(place, number, "segment", start..at).attributes = vec![
                count("vicinal.shard", segment.shard),
                count("vicinal.segment", segment.segment_id),
                count("vicinal.rows", segment.rows),
                text("vicinal.index", &segment.index),
                text("vicinal.way", way.way),
                attribute("vicinal.predicted_us", Value::DoubleValue(way.predicted_us)),
                count("vicinal.thread_us", segment.took_us),
            ];
        }
    }

    fn attempts(&mut self, place: Place) {
        let ended = self.ended;
        for (number, attempt) in (1..).zip(&ended.attempts) {
            let (told, start) = (attempt_out(ended, attempt), micros(attempt.start));
            let shards: Vec<_> = attempt.shards.iter().map(ToString::to_string).collect();
            let span = self.span(place, number, "attempt", start..start + told.took_us);
            span.kind = CLIENT;
            span.status = ["refused", "unreached"]
                .contains(&attempt.outcome)
                .then(|| failed(attempt.outcome));
            span.attributes = vec![
                count("vicinal.node", attempt.node.0),
                text("vicinal.shards", shards.join(",")),
                text("vicinal.outcome", attempt.outcome),
                attribute("vicinal.hedge", Value::BoolValue(attempt.is_hedge)),
            ];
            let there: u64 = told.phases.iter().map(|phase| phase.took_us).sum();
            if there > 0 {
                let (start, own) = (start + told.took_us.saturating_sub(there) / 2, self.next());
                let place = Place { node: attempt.node, parent: Some(ended.trace.span_id(number)) };
                let span = self.span(place, own, ended.rpc.name(), start..start + there);
                (span.kind, span.attributes) =
                    (SERVER, vec![count("vicinal.node", attempt.node.0)]);
                let place = Place { parent: Some(ended.trace.span_id(own)), ..place };
                self.phases(place, start, &told.phases, &told.plan);
            }
        }
    }

    fn commands(&mut self, place: Place) {
        let ended = self.ended;
        for command in &ended.notes.commands {
            let (end, number) = (command.end.unwrap_or_else(|| ended.journal.total()), self.next());
            self.span(
                place,
                number,
                "shard",
                micros(command.start)..micros(end.max(command.start)),
            )
            .attributes = vec![
                count("vicinal.shard", command.shard.0),
                count("vicinal.leader", command.leader.0),
                count("vicinal.attempts", command.attempts.into()),
            ];
        }
    }
}

/// The last bytes of an id, in the order of its digits.
#[expect(clippy::big_endian_bytes, reason = "OTLP has ids as W3C prints them")]
fn big_endian(id: u128, bytes: usize) -> Vec<u8> {
    id.to_be_bytes()[16 - bytes..].to_vec()
}

fn failed(message: &str) -> otlp::Status {
    otlp::Status { code: ERROR, message: message.to_owned() }
}

fn attribute(key: &str, value: Value) -> otlp::KeyValue {
    otlp::KeyValue { key: key.to_owned(), value: Some(otlp::AnyValue { value: Some(value) }) }
}

fn text(key: &str, text: impl Into<String>) -> otlp::KeyValue {
    attribute(key, Value::StringValue(text.into()))
}

fn count(key: &str, count: u64) -> otlp::KeyValue {
    attribute(key, Value::IntValue(i64::try_from(count).unwrap_or(i64::MAX)))
}
