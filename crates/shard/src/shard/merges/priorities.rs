//! The priority of each merge, which follows how fast the rows of its segments are deleted.
//!
//! At the lowest priority, a merge gets only the time that searches leave. If rows are replaced
//! faster than that, dead rows and small segments pile up, and searches lose more than the merge would
//! take. So each merge hands a priority to its output, by the share of its rows that were deleted while
//! it ran. A priority is what a merge gets at least. What it takes at most is in `limits`.
//!
//! A thread cannot raise its priority, and cores that were idle for the last merge may be busy for the
//! next. So the [`Pace`] of deletes gives each merge a least priority, also the first one.
//!
//! None of this is stored or agreed on.

use super::pace::Pace;
use super::successors::used_count;
use super::{Merges, Queue};
use std::collections::BTreeMap;
use vicinal_exec::MergePriority;
use vicinal_planner::DELETED_ONE_IN;
use vicinal_segment::SegmentView;
use vicinal_types::SegmentId;

/// A merge should end before more than one in so many of its rows is deleted.
const LATE_ONE_IN: u64 = 10;

/// A merge that ends before one in so many is deleted would have been in time at the next lower priority.
/// The weights of two neighbouring priorities differ by a factor of three to seven.
const EARLY_ONE_IN: u64 = 50;

#[derive(Debug, Default)]
pub(super) struct Priorities {
    /// The segments whose present or next merge has more than the lowest priority.
    raised: BTreeMap<SegmentId, MergePriority>,
    pace: Pace,
}

/// The rows that a merge copies, and those of them that were deleted since it began.
#[derive(Clone, Copy, Debug)]
pub(super) struct Lag {
    pub(super) rows: u64,
    pub(super) deleted: u64,
}

impl Lag {
    /// Whether the output would need another merge at once.
    fn is_obsolete(self) -> bool {
        self.deleted * DELETED_ONE_IN > self.rows
    }

    fn next_priority(self, priority: MergePriority) -> MergePriority {
        use MergePriority::{Highest, Lowest, Raised};
        let is_late = self.deleted * LATE_ONE_IN > self.rows;
        let is_early = self.deleted * EARLY_ONE_IN < self.rows;
        match priority {
            _ if self.is_obsolete() => Highest,
            Lowest if is_late => Raised,
            Raised if is_late => Highest,
            Raised if is_early => Lowest,
            Highest if is_early => Raised,
            Lowest | Raised | Highest => priority,
        }
    }
}

impl Priorities {
    /// The priority of a merge of these segments.
    fn of(&self, inputs: &[SegmentId]) -> MergePriority {
        let known = inputs.iter().filter_map(|input| self.raised.get(input));
        known.copied().max().unwrap_or(MergePriority::Lowest)
    }

    /// Notes that a merge of these segments begins, and returns its priority.
    pub(super) fn note_start(&mut self, inputs: &[SegmentId]) -> MergePriority {
        let priority = self.of(inputs).max(self.pace.priority());
        if priority != MergePriority::Lowest {
            self.raised.extend(inputs.iter().map(|input| (*input, priority)));
        }
        priority
    }

    /// The rows that are deleted each second, if that rate raises the priority.
    pub(super) fn steady_rate(&self) -> Option<f64> {
        (self.pace.priority() != MergePriority::Lowest).then(|| self.pace.rate())
    }

    /// Notes that a merge of these segments was stopped, because it was too slow.
    fn note_stop(&mut self, inputs: &[SegmentId]) {
        self.raised.extend(inputs.iter().map(|input| (*input, MergePriority::Highest)));
    }

    /// Notes that a merge has replaced its inputs, with an output if any row was left.
    pub(super) fn note_end(&mut self, inputs: &[SegmentId], output: Option<SegmentId>, lag: Lag) {
        let next = lag.next_priority(self.of(inputs));
        self.raised.retain(|segment, _| !inputs.contains(segment));
        self.raised.extend(output.filter(|_| next != MergePriority::Lowest).map(|id| (id, next)));
    }
}

impl Merges {
    /// Call this several times a second.
    pub(super) fn note_deletions(&self) {
        let deleted = |segment: &SegmentView| match segment {
            SegmentView::Sealed(sealed) => u64::from(sealed.deleted_count),
            SegmentView::Memory(_) => 0,
        };
        let deleted = self.base.view().segments.iter().map(deleted).sum();
        let now = self.base.clock.now();
        self.queue.lock().priorities.pace.note(now, deleted);
    }

    /// Stops merges whose output would need another merge at once, because many of its rows are now
    /// deleted. They begin again at the highest priority. A merge above the lowest priority is never
    /// stopped, since none would end while rows are replaced at a steady rate.
    pub(super) fn stop_obsolete_merges(&self) {
        let state = self.base.state.read();
        let Queue { planned, priorities, .. } = &mut *self.queue.lock();
        for planned in planned.iter().filter(|planned| planned.is_running) {
            let inputs = &planned.merge.segments;
            let left =
                used_count(state.sealed.iter().filter(|of| inputs.contains(&of.view.file.id)));
            let lag = Lag { rows: planned.rows, deleted: planned.rows.saturating_sub(left) };
            // Inputs that are gone have been replaced by this very merge.
            let has_inputs = inputs.iter().all(|input| state.sealed_at(*input).is_some());
            if has_inputs && lag.is_obsolete() && priorities.of(inputs) == MergePriority::Lowest {
                priorities.note_stop(inputs);
                planned.cancel.cancel();
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use MergePriority::{Highest, Lowest, Raised};

    #[test]
    fn the_priority_rises_while_merges_are_late_and_falls_while_they_are_early() {
        let mut priorities = Priorities::default();
        let deleted = [10, 11, 5, 11, 11, 2, 1, 0, 21, 0, 0];
        let after = (0..).zip(deleted).map(|(input, deleted)| {
            let output = SegmentId(input + 1);
            let inputs = [SegmentId(input), SegmentId(99)];
            priorities.note_end(&inputs, Some(output), Lag { rows: 100, deleted });
            priorities.of(&[output])
        });
        let rising = [Lowest, Raised, Raised, Highest, Highest];
        let falling = [Highest, Raised, Lowest, Highest, Raised, Lowest];
        assert_eq!(Vec::from_iter(after), [&rising[..], &falling].concat());
        assert!(priorities.raised.is_empty(), "replaced segments are forgotten");
    }

    #[test]
    fn the_merge_of_other_segments_leaves_a_priority_alone() {
        let mut priorities = Priorities::default();
        priorities.note_stop(&[SegmentId(1)]);
        priorities.note_end(&[SegmentId(2)], Some(SegmentId(3)), Lag { rows: 9, deleted: 0 });
        assert_eq!(priorities.of(&[SegmentId(3)]), Lowest);
        assert_eq!(priorities.of(&[SegmentId(1), SegmentId(3)]), Highest);
    }
}
