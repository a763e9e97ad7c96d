//! Groups whose rows lie in several parts.
//!
//! Every part sends its best `k + offset` groups, which settles which groups are best. But a group may
//! have more rows in a part where it is not among the best. Then all parts are asked for those groups.

use std::collections::{HashMap, HashSet};

use vicinal_types::{Result, ScalarValue};

use super::Rounds;
use crate::search::{GroupKey, Groups, PartHits};
use crate::trees::forest::Ticks;
use crate::trees::format::{self, Reply, Row, Work};

impl Rounds {
    /// Takes each part's hits for each query of a [search for groups](crate::CollectionHandle::rounds_of_groups).
    /// If the parts must be asked again, returns the only groups that each query is to find.
    ///
    /// # Errors
    /// If the hits of a part do not fit.
    pub fn hear_hits(
        &mut self,
        parts: &[Vec<PartHits<'_>>],
    ) -> Result<Option<Vec<Vec<Option<ScalarValue>>>>> {
        let replies = |queries: &Vec<PartHits<'_>>| {
            self.asked
                .iter()
                .map(|(stage, _)| reply(queries.get(*stage).ok_or_else(format::unfit)?))
                .collect()
        };
        self.take(parts.iter().map(replies).collect::<Result<_>>()?)?;
        Ok(self.next_tasks()?.map(|tasks| {
            let mut keys = vec![Vec::new(); self.states.len()];
            tasks.iter().for_each(|task| keys[task.stage] = task.group_keys());
            keys
        }))
    }

    /// The places of the best rows of the best groups, group by group, after `skipped` groups.
    pub(super) fn grouped(&self, top: usize, skipped: usize) -> Result<Vec<usize>> {
        let (common, mut all) = (&self.forest.common, Groups::new());
        for (at, row) in self.states[top].rows.iter().enumerate() {
            all.add(GroupKey::of(row.key.as_ref())?, at);
        }
        all.trim(common.group_by.as_ref().map_or(1, |groups| groups.size), Ord::cmp);
        all.close(common.k + common.offset, Ord::cmp);
        Ok(all.answer(skipped).0)
    }

    /// Spares a stage its second round if that can add nothing. Then drops the rows that are among the best
    /// groups of their part, and not of all parts. They would count in the ranks of the others.
    pub(super) fn settle_groups(&mut self, at: usize) -> Result<()> {
        if self.states[at].due == Some(Work::Refill) && !self.may_lack_rows(at)? {
            self.states[at].due = None;
        }
        let stage = &self.forest.stages[at];
        let is_grouped =
            stage.is_top && stage.ticks != Ticks::Sift && self.forest.grouping.is_some();
        if is_grouped && self.states[at].due.is_none() {
            let mut places = self.grouped(at, 0)?;
            places.sort_unstable();
            let rows = &mut self.states[at].rows;
            *rows = places.into_iter().map(|place| rows[place].clone()).collect();
        }
        Ok(())
    }

    /// Whether a part may have rows of the best groups that it did not send.
    fn may_lack_rows(&self, top: usize) -> Result<bool> {
        let (common, rows) = (&self.forest.common, &self.states[top].rows);
        let keys =
            rows.iter().map(|row| GroupKey::of(row.key.as_ref())).collect::<Result<Vec<_>>>()?;
        // A part that may have more groups ends with the first row of the last one that it sent.
        let (mut sent, mut counts, mut ends) =
            (HashSet::new(), HashMap::<_, usize>::new(), Vec::new());
        for (at, row) in
            rows.iter().enumerate().filter(|(at, row)| sent.insert((row.part, &keys[*at])))
        {
            let count = counts.entry(row.part).or_default();
            *count += 1;
            ends.extend((*count == common.k + common.offset).then_some((row.part, at)));
        }
        let size = common.group_by.as_ref().map_or(1, |groups| groups.size);
        let places =
            self.grouped(top, if self.forest.stages[top].is_shown { 0 } else { common.offset })?;
        Ok(places.chunk_by(|a, b| keys[*a] == keys[*b]).any(|group| {
            let is_open = |end: &usize| group.get(size - 1).is_none_or(|last| end < last);
            ends.iter().any(|(part, end)| is_open(end) && !sent.contains(&(*part, &keys[group[0]])))
        }))
    }
}

/// How many groups some rows are in.
pub(super) fn count(rows: &[Row]) -> Result<usize> {
    let keys = rows.iter().map(|row| GroupKey::of(row.key.as_ref()));
    Ok(keys.collect::<Result<HashSet<_>>>()?.len())
}

fn reply(hits: &PartHits<'_>) -> Result<Reply> {
    hits.check()?;
    let keys = hits.groups.iter().flat_map(|group| std::iter::repeat_n(&group.key, group.rows));
    let row = |(at, key): (usize, &Option<ScalarValue>)| {
        Row::new(hits.ids[at].to_name(), hits.scores[at], None).in_group(key.clone())
    };
    Ok(Reply { rows: keys.enumerate().map(row).collect(), ..Reply::default() })
}
