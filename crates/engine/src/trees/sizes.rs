//! About the memory of what the rounds of a search hand around.
//!
//! Tasks, replies and tallies are taken apart here, so a new field does not compile until it is counted.

use vicinal_segment::RowName;
use vicinal_types::{RowId, ScalarValue, TenantKey};

use super::format::{Load, Queries, Reply, Row, Tally, Task};
use crate::request::trees::StageSegment;

/// A value of a facet in an answer: here, in its message, and encoded.
pub(super) const FACET_VALUE_BYTES: usize = 200;

/// The texts of an answer are in memory in its message, and encoded.
pub(super) const TEXT_COPIES: usize = 2;

/// The plan of a segment, with the names of its ways.
const PLAN_BYTES: usize = 4 * size_of::<StageSegment>();

impl Task {
    pub(super) fn memory_bytes(&self) -> usize {
        let Self {
            statistics,
            rows,
            queries,
            found_words,
            stage: _,
            work: _,
            now: _,
            depth: _,
            words: _,
            is_loose: _,
        } = self;
        // The vectors themselves are shared with the stage.
        let examples = |Queries { positive, negative }: &Queries| {
            size_of_val(&positive[..]) + size_of_val(&negative[..])
        };
        size_of::<Self>()
            + size_of_val(&statistics.word_rows[..])
            + rows_bytes(rows)
            + queries.as_ref().map_or(0, examples)
            + found_words.iter().map(|of| size_of_val(of) + of.is_found.len()).sum::<usize>()
    }
}

impl Reply {
    pub(super) fn memory_bytes(&self) -> usize {
        let Self { statistics, rows, segments, summands, terms, tallies, nanos: _, passes: _ } =
            self;
        size_of::<Self>()
            + size_of_val(&statistics.word_rows[..])
            + rows_bytes(rows)
            + size_of::<Row>() * (rows.capacity() - rows.len())
            + plans_bytes(segments)
            + size_of_val(&summands[..])
            + size_of_val(&terms[..])
            + tallies_bytes(tallies)
    }
}

pub(super) fn rows_bytes(rows: &[Row]) -> usize {
    let load = |load: &Load| {
        size_of::<Load>()
            + match load {
                Load::Scores(scores) => size_of_val(&scores[..]),
                Load::Vector(packed) | Load::Order(packed) => packed.0.len(),
            }
    };
    let beside = |row: &Row| {
        name_bytes(&row.id)
            + row.key.as_ref().map_or(0, text_bytes)
            + row.load.as_deref().map_or(0, load)
    };
    size_of_val(rows) + rows.iter().map(beside).sum::<usize>()
}

pub(super) fn plans_bytes(segments: &[StageSegment]) -> usize {
    segments.len() * PLAN_BYTES
}

pub(super) fn tallies_bytes(tallies: &[Tally]) -> usize {
    let mut bytes = size_of_val(tallies);
    for Tally { facets, groups, total: _ } in tallies {
        let hashes = groups.iter().flat_map(|of| of.facets.iter().flatten().chain([&of.total]));
        bytes += hashes.map(|packed| size_of_val(packed) + packed.0.len()).sum::<usize>();
        bytes += size_of_val(&facets[..]);
        for (values, _) in facets {
            bytes += size_of_val(&values[..]);
            bytes += values.iter().map(|(value, _)| text_bytes(value)).sum::<usize>();
        }
    }
    bytes
}

/// What a key of a group or a value of a facet holds beside itself. Neither is ever an array.
pub(super) fn text_bytes(value: &ScalarValue) -> usize {
    if let ScalarValue::Text(text) = value { text.len() } else { 0 }
}

/// The same for the name of a row.
pub(super) fn name_bytes(name: &RowName) -> usize {
    let (RowName::Id(id) | RowName::Keyed(id, _)) = name;
    let id_bytes = if let RowId::Str(text) = id { text.len() } else { 0 };
    id_bytes + if let RowName::Keyed(_, TenantKey::Str(key)) = name { key.len() } else { 0 }
}
