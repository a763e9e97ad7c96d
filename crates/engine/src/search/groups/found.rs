//! The groups found so far, and their nearest rows.

use super::{Among, Grouping};
use crate::request::HitGroup;
use crate::search::ranking::{GroupKey, Groups};
use std::collections::HashSet;
use vicinal_filter::RowFilter;
use vicinal_segment::{Candidate, GroupTexts, View, by_distance, source};
use vicinal_types::{Cancel, Result, limits};

/// The groups found so far.
///
/// Invariant: between calls, each group has at least one row, and its rows are in order. Once
/// closed, only the wanted groups remain, in order.
pub(super) struct Gathered<'a> {
    pub(super) grouping: &'a Grouping,
    /// The only groups that may be found, if no filter says so.
    pub(super) only: Option<HashSet<GroupKey<'a>>>,
    view: &'a View,
    groups: Groups<'a, Candidate>,
    /// The memory budget for the keys in the narrowing filter.
    texts: GroupTexts,
}

impl<'a> Gathered<'a> {
    pub(super) fn new(grouping: &'a Grouping, view: &'a View) -> Self {
        let texts = grouping.texts.others(limits::GROUP_BYTES_MAX);
        Self { grouping, only: None, view, groups: Groups::new(), texts }
    }

    /// Adds rows that were found. Some may have been added before.
    pub(super) fn add(&mut self, found: &[Candidate], cancel: &Cancel) -> Result<()> {
        for candidate in found {
            let source = source(self.view, candidate.segment, candidate.row);
            self.grouping.check_time(source, cancel)?;
            let key = self.grouping.key(source);
            if self.admits(&key) {
                self.groups.add(key, *candidate);
            }
        }
        self.groups.drop_repeats(|row| (row.segment, row.row));
        self.groups.trim(self.grouping.size, by_distance(self.view));
        if !self.is_closed() && self.groups.after(0).len() >= self.grouping.wanted {
            self.close();
        }
        Ok(())
    }

    pub(super) fn admits(&self, key: &GroupKey<'a>) -> bool {
        self.only.as_ref().is_none_or(|only| only.contains(key))
    }

    /// Keeps the nearest of the known groups, and accepts no new groups.
    pub(super) fn close(&mut self) {
        self.groups.close(self.grouping.wanted, by_distance(self.view));
    }

    /// Whether the groups that are wanted are known.
    pub(super) fn is_closed(&self) -> bool {
        self.groups.is_closed()
    }

    /// Whether all wanted groups are known and full.
    pub(super) fn is_done(&self) -> bool {
        self.is_closed() && self.open().next().is_none()
    }

    /// The groups that are not full.
    pub(super) fn open(&self) -> impl Iterator<Item = GroupKey<'a>> {
        self.by_fullness(false)
    }

    fn by_fullness(&self, is_full: bool) -> impl Iterator<Item = GroupKey<'a>> {
        let size = self.grouping.size;
        let groups =
            self.groups.after(0).iter().filter(move |(_, rows)| (rows.len() == size) == is_full);
        groups.map(|(key, _)| key.clone())
    }

    /// A filter for the rows that can still count. `None` means all rows.
    ///
    /// # Errors
    /// `Invalid` if the keys of that many groups are too long.
    pub(super) fn filter(&mut self) -> Result<Option<RowFilter>> {
        let among = if self.is_closed() { Among::Only } else { Among::AllBut };
        let groups: Vec<_> = self.by_fullness(among == Among::AllBut).collect();
        if groups.is_empty() && among == Among::AllBut || self.grouping.path.is_some() {
            return Ok(None);
        }
        // The keys are held twice: as parameters and in compiled form.
        self.texts.replace(2 * text_bytes(groups.iter()))?;
        self.grouping.filter(&groups, among).map(Some)
    }

    /// The rows of the answer, group after group.
    ///
    /// # Errors
    /// `Invalid` if the keys of all queries' groups are too long.
    pub(super) fn finish(mut self) -> Result<(Vec<Candidate>, Vec<HitGroup>)> {
        self.close();
        let offset = self.grouping.offset;
        self.grouping
            .texts
            .hold(text_bytes(self.groups.after(offset).iter().map(|(key, _)| key)))?;
        Ok(self.groups.answer(offset))
    }
}

fn text_bytes<'k>(keys: impl Iterator<Item = &'k GroupKey<'k>>) -> usize {
    keys.map(|key| key.text_bytes()).sum()
}
