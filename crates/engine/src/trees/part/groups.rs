//! Finds the best groups among the best rows of a stage.

use std::collections::HashSet;

use vicinal_segment::source;
use vicinal_types::Result;

use super::Job;
use crate::search::{GroupKey, Groups};
use crate::trees::format::{self, Place, Work};

impl Job<'_> {
    /// Takes the places of rows, best first. Returns the positions of the best rows of the best
    /// groups, or of the task's groups, and whether later rows can add nothing to them.
    pub(super) fn pick_groups(
        &self,
        places: impl Iterator<Item = Place>,
    ) -> Result<(Vec<usize>, bool)> {
        let (common, grouping) = (&self.part.forest.common, self.part.forest.grouping.as_ref());
        let (grouping, asked) = grouping.zip(common.group_by.as_ref()).ok_or_else(format::unfit)?;
        let only = self.task.rows.iter().map(|row| GroupKey::of(row.key.as_ref()));
        let only: HashSet<_> = only.collect::<Result<_>>()?;
        let (is_refill, mut groups) = (self.task.work == Work::Refill, Groups::new());
        let wanted = if is_refill { only.len() } else { common.k + common.offset };
        for (at, (segment, row)) in places.enumerate() {
            let source = source(self.view, segment, row);
            grouping.check_time(source, &self.part.cancel)?;
            let key = grouping.key(source);
            if !is_refill || only.contains(&key) {
                groups.add(key, at);
            }
            if !groups.is_closed() && groups.after(0).len() >= wanted {
                groups.close(wanted, Ord::cmp);
            }
        }
        groups.trim(asked.size, Ord::cmp);
        let picks = Vec::from_iter(groups.after(0).iter().flat_map(|(_, rows)| rows).copied());
        let are_full = picks.len() == wanted * asked.size;
        Ok((picks, are_full))
    }
}
