//! What merges do about rows that have ended: they give them to the past, and take them out on request.

use super::Merges;
use super::deletions::Deletions;
use super::input::Input;
use crate::shard::files::{Addition, Ended};
use std::sync::Arc;
use vicinal_planner::{Merge, MergeReason, SegmentFigures, with_successors};
use vicinal_segment::SegmentPart;
use vicinal_types::{Error, Result, SegmentId};

impl Merges {
    /// Gives the past the rows of an input that the merge leaves out. It gets the whole file instead of
    /// copies if that is far, or at most twice their size.
    pub(super) fn write_ended(&self, input: &Input, past: &mut Addition) -> Result<()> {
        let (horizon, splits) = self.files.manifest(|body| {
            (
                body.past.as_ref().map_or(body.applied().index, |past| past.horizon),
                body.splits.clone(),
            )
        });
        let counts = |index| index > horizon && splits.iter().all(|split| split.index != index);
        let mut ended =
            Vec::from_iter(input.ended.iter().copied().filter(|of| counts(of.version.index)));
        if ended.is_empty() {
            return Ok(());
        }
        let (rows, bytes) = (&input.view.file.rows, input.view.file.file_bytes);
        if rows.far.is_some() || input.is_replaced() && 2 * ended.len() >= rows.len() as usize {
            let leave = |past: &mut _| {
                self.files.leave_to_past(past, &input.view.file, &ended, input.bytes())
            };
            return self.files.add_past(past, Ended::of(&ended, 0), leave);
        }
        self.files.add_past(past, Ended::of(&ended, bytes / u64::from(rows.len())), |past| {
            ended.sort_unstable_by_key(|of| of.row);
            let kept = ended.iter().map(|of| of.row).collect();
            let parts = [SegmentPart { rows, hashes: None, kept, downloaded: None }];
            self.files.copy_to_past(past, &parts, &ended, &self.files.durable_settings().schema)
        })
    }

    /// Has these segments written anew, whether or not that pays off. Call it until they are gone.
    ///
    /// # Errors
    /// `Exhausted` if one has no room, `Unavailable` if a merge has just failed.
    pub(crate) fn rewrite(self: &Arc<Self>, segments: &[SegmentId]) -> Result<()> {
        let Some(background) = self.base.background.upgrade() else { return Ok(()) };
        let next = || {
            let is_free = |id: &&SegmentId| {
                !self.is_merging(**id) && self.base.state.read().sealed_at(**id).is_some()
            };
            let segments = vec![*segments.iter().find(is_free)?];
            let alone = Merge { segments, reason: MergeReason::Deleted, tenant: None };
            let figures = self.figures(Deletions::Durable);
            let take = |set: &[SegmentFigures], target| {
                let is_here = set.iter().any(|of| alone.segments.contains(&of.id));
                is_here.then(|| with_successors(alone.clone(), set, target))
            };
            let has_room = |merge: &Merge| {
                background.check_job("", self.merge_cost(merge.into(), Deletions::Durable)).is_ok()
            };
            let joint = self.choose_by_columns(&figures, self.segment_target(), &take);
            Some(joint.filter(has_room).unwrap_or(alone))
        };
        if !segments.is_empty() && !self.may_plan() {
            let failure = self.queue.lock().moving.failure_text(self.base.clock.now());
            let unknown = || "a merge has failed, as the node's log says".to_owned();
            return Err(Error::unavailable(failure.unwrap_or_else(unknown)));
        }
        self.check_steps()?;
        let Some(merge) = next() else { return Ok(()) };
        if !self.are_planned() {
            let what = format!("writing segment {} anew", merge.segments[0]);
            background.check_job(&what, self.merge_cost((&merge).into(), Deletions::Durable))?;
        }
        if self.base.peers().is_none() {
            self.queue_merge(&background, merge);
        } else if self.base.decides_layout()
            && self.propose_merge(&next, false)
            && !self.base.has_frozen()
        {
            // The files must hold the last fence first.
            self.base.freeze();
        }
        Ok(())
    }
}
