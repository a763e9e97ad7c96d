//! Fills in the fields of an answer that tell of nodes and shards.

use super::open_shards::Failure;
use super::read::Fields;
use crate::convert;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use vicinal_api::v1;
use vicinal_engine::{CollectionHandle, Engine, ShardRoute};
use vicinal_types::{Error, ErrorFacts, ErrorKind, NodeId, ShardId};

/// Shards that an error describes. Its message has limited room.
const SHARDS_NAMED_MAX: usize = 3;

/// The routing fields of the answers so far. A merge does not keep them.
#[derive(Default)]
pub(super) struct Tally {
    read_at: BTreeMap<u64, u64>,
    nodes: BTreeSet<u64>,
    plans: Vec<v1::NodePlan>,
}

/// A shard that no replica answered for.
pub(super) struct Gap {
    route: ShardRoute,
    kind: ErrorKind,
    facts: ErrorFacts,
    line: String,
}

/// Marks an answer of this node's replicas.
pub(super) fn stamp(fields: Fields<'_>, engine: &Engine, read_at: Vec<(ShardId, u64)>) {
    let node = engine.node_id().0;
    let positions = read_at.iter().map(|&(shard, index)| v1::Position { shard: shard.0, index });
    match fields {
        Fields::Rows(rows) => *rows.read_at = positions.collect(),
        Fields::Search(rows, report) => {
            *rows.read_at = positions.collect();
            (report.nodes, report.wait_us) = (vec![node], wait_us(engine));
        }
        Fields::Plan(plan) => {
            plan.nodes = vec![v1::NodePlan {
                node_id: node,
                shards: positions.map(|position| position.shard).collect(),
                network_us: 0.0,
                predicted_latency_us: plan.predicted_latency_us,
            }];
        }
        Fields::Description(v1::DescribeCollectionResponse { shards, .. })
        | Fields::Stats(v1::CollectionStats { shards, .. }) => {
            shards.iter_mut().for_each(|shard| shard.node_id = node);
        }
        Fields::Total(_) | Fields::Nothing => {}
    }
}

impl Tally {
    /// Takes note of one node's answer. Returns the wait that it tells of.
    pub(super) fn note(&mut self, fields: Fields<'_>, round_trip: Duration) -> Option<Duration> {
        match fields {
            Fields::Rows(rows) => self.note_positions(rows.read_at),
            Fields::Search(rows, report) => {
                self.note_positions(rows.read_at);
                self.nodes.extend(&report.nodes);
                return Some(Duration::from_micros(report.wait_us.into()));
            }
            Fields::Plan(plan) => {
                let network_us = round_trip.as_secs_f64() * 1e6;
                // A tree asks a node in several rounds.
                self.plans.retain(|known| {
                    plan.nodes
                        .iter()
                        .all(|new| !new.shards.iter().any(|shard| known.shards.contains(shard)))
                });
                self.plans
                    .extend(plan.nodes.drain(..).map(|node| v1::NodePlan { network_us, ..node }));
            }
            Fields::Description(_) | Fields::Stats(_) | Fields::Total(_) | Fields::Nothing => {}
        }
        None
    }

    /// Completes the answer for the caller.
    pub(super) fn finish(self, fields: Fields<'_>, collection: &CollectionHandle, gaps: &[Gap]) {
        let positions =
            self.read_at.into_iter().map(|(shard, index)| v1::Position { shard, index });
        let lines = gaps.iter().map(|gap| gap.line.clone());
        let is_ruled = collection.row_rule().is_some();
        match fields {
            Fields::Rows(rows) => {
                *rows.read_at = positions.collect();
                rows.missing_rows.extend(lines);
            }
            Fields::Search(rows, report) => {
                *rows.read_at = positions.collect();
                rows.missing_rows.extend(lines);
                report.nodes = self.nodes.into_iter().collect();
                report.recall.take_if(|_| !gaps.is_empty());
            }
            Fields::Plan(plan) => {
                plan.missing_rows.extend(lines);
                plan.recall.take_if(|_| !gaps.is_empty());
                add_network(plan, self.plans);
            }
            Fields::Description(description) => {
                description.spec.get_or_insert_with(|| convert::spec_out(&collection.spec));
                description.collection_id = collection.id.0;
                description.fully_indexed &= gaps.is_empty();
                if !is_ruled {
                    add_shards(&mut description.shards, gaps);
                }
            }
            Fields::Stats(stats) => {
                stats.database.clone_from(&collection.database);
                stats.collection.clone_from(&collection.spec.name);
                add_shards(&mut stats.shards, gaps);
            }
            // A list has no place to say that rows are left out, so it gives the last known number.
            Fields::Total(rows) if !is_ruled => {
                *rows += gaps.iter().filter_map(|gap| gap.route.rows).sum::<u64>();
            }
            Fields::Total(_) | Fields::Nothing => {}
        }
    }

    fn note_positions(&mut self, positions: &[v1::Position]) {
        for position in positions {
            let index = self.read_at.entry(position.shard).or_default();
            *index = position.index.max(*index);
        }
    }
}

impl Gap {
    pub(super) fn new(
        engine: &Engine,
        collection: &CollectionHandle,
        route: ShardRoute,
        failure: Option<&Failure>,
    ) -> Self {
        let known = engine.known_nodes();
        let named = |nodes: &[NodeId], what: &str| {
            let name = |node: &NodeId| match known.iter().find(|member| member.node == *node) {
                Some(member) => format!("node {node} at {}", member.contact.client_address),
                None => format!("node {node}"),
            };
            let names: Vec<_> = nodes.iter().map(name).collect();
            if names.is_empty() { String::new() } else { format!("; {what} {}", names.join(", ")) }
        };
        let ShardRoute { shard, slots, rows, .. } = &route;
        let reason = failure.map_or("no replica is ready", |failure| &failure.reason);
        // Counts, and the ids in a report of damage, would tell of hidden rows.
        let mut line = match (collection.row_rule(), rows) {
            (Some(_), _) => format!("shard {shard}, with slots {slots}, is missing"),
            (None, None) => format!("shard {shard}, with slots {slots}, is missing ({reason})"),
            (None, Some(rows)) => {
                format!("shard {shard}, with slots {slots} and {rows} rows, is missing ({reason})")
            }
        };
        line += &named(&route.away, "away:");
        line += &named(&route.nodes, "its live replicas:");
        let facts = failure.map(|failure| failure.facts).unwrap_or_default();
        facts.earliest_micros.inspect(|_| reason.clone_into(&mut line));
        let kind = failure.map_or(ErrorKind::Unavailable, |failure| failure.kind);
        Self { route, kind, facts, line }
    }
}

/// The error of a read that needs the missing shards. There is at least one.
pub(super) fn refusal(collection: &CollectionHandle, gaps: &[Gap]) -> Error {
    let lines: Vec<_> = gaps.iter().take(SHARDS_NAMED_MAX).map(|gap| gap.line.as_str()).collect();
    let (name, lines) = (&collection.spec.name, lines.join("; "));
    let more = match gaps.len().saturating_sub(SHARDS_NAMED_MAX) {
        0 => String::new(),
        more => format!("; {more} more shards are missing"),
    };
    let message = format!("collection `{name}` cannot be read: {lines}{more}");
    Error::new(gaps[0].kind, message).with_facts(gaps[0].facts)
}

/// How long a new search would wait on this node.
pub(super) fn wait_us(engine: &Engine) -> u32 {
    u32::try_from(engine.search_wait().as_micros()).unwrap_or(u32::MAX)
}

/// The nodes work at the same time, so the one that answers last decides the latency.
fn add_network(plan: &mut v1::ExplainResponse, mut nodes: Vec<v1::NodePlan>) {
    nodes.sort_by_key(|node| node.node_id);
    let total = |node: &v1::NodePlan| node.network_us + node.predicted_latency_us;
    if let Some(last) = nodes.iter().max_by(|a, b| total(a).total_cmp(&total(b))) {
        (plan.predicted_latency_us, plan.predicted_network_us) = (total(last), last.network_us);
    }
    plan.nodes = nodes;
}

fn add_shards(shards: &mut Vec<v1::ShardDescription>, gaps: &[Gap]) {
    shards.extend(gaps.iter().map(|gap| v1::ShardDescription {
        shard: gap.route.shard.0,
        first_slot: gap.route.slots.first().into(),
        last_slot: gap.route.slots.last().into(),
        problem: gap.line.clone(),
        ..Default::default()
    }));
    shards.sort_by_key(|shard| shard.first_slot);
}
