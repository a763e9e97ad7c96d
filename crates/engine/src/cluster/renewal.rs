//! Leads the text indexes of an earlier analysis to the latest one, on the node that leads the catalogue.
//!
//! The end need not wait for every replica. One that lacks the postings makes them for its first search.

use super::Cluster;
use crate::catalogue::{CatalogueCommand, LiveCollection, Names, Place, RenewalStep};
use std::sync::Arc;
use vicinal_segment::{Recipe, SegmentView};
use vicinal_shard::Shard;
use vicinal_types::GroupId;

impl Cluster {
    /// Proposes the steps that are due. The next call sees whether they had their effect.
    pub(super) fn renew_texts(self: &Arc<Self>, names: &Names) {
        for live in names.all() {
            let Some(step) = RenewalStep::due(&live.info.spec.schema) else { continue };
            let command = CatalogueCommand::RenewTexts { collection: live.info.id, step };
            let leads = self.node.status(GroupId::CATALOGUE).is_some_and(|status| status.is_leader);
            if !leads || command.need().level > self.catalogue.level_in_force() {
                return;
            }
            if step == RenewalStep::Begin || self.has_successors(live) {
                let name = live.info.spec.name.clone();
                let what = if step == RenewalStep::Begin {
                    "are being built anew"
                } else {
                    "have the latest analysis"
                };
                let done = move |outcome: Result<_, _>| match outcome {
                    Ok(_) => tracing::info!("the text indexes of `{name}` {what}"),
                    Err(error) => tracing::debug!(
                        "the text indexes of `{name}` wait for their renewal: {error}"
                    ),
                };
                self.node.propose(GroupId::CATALOGUE, self.encode(&command, None), Box::new(done));
            }
        }
    }

    /// The version of a shard's schema, if that has successors and its sealed segments have their postings.
    pub(super) fn renewed_version(&self, shard: &Shard) -> Option<u32> {
        let names = self.catalogue.names();
        let live = names.numbered(shard.collection())?;
        let has_file = |recipe: Recipe| {
            shard.view().segments.iter().all(|segment| match segment {
                SegmentView::Sealed(sealed) => sealed.file.postings.stored_bytes(&recipe).is_some(),
                SegmentView::Memory(_) => true,
            })
        };
        let schema = &live.info.spec.schema;
        let has_all = RenewalStep::due(schema) == Some(RenewalStep::End)
            && Recipe::successors(schema).all(has_file);
        has_all.then_some(live.info.schema_version)
    }

    /// Whether all replicas that serve have built them.
    fn has_successors(&self, live: &LiveCollection) -> bool {
        let version = Some(live.info.schema_version);
        let is_built = |Place { group, copies, .. }: &Place| {
            let alive = copies
                .running()
                .filter(|it| it.node != self.peers.own() && self.peers.board.is_alive(it.node));
            let mut reports = alive.filter_map(|it| self.report_of(*group, it));
            reports.all(|report| !report.is_serving || report.renewed >= version)
        };
        live.shards.open().all(|shard| self.renewed_version(shard) >= version)
            && live.places().iter().all(is_built)
    }
}
