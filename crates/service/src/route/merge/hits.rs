//! The hits of one query in all parts, and the nearest rows or groups among them.

use super::columns::{self, Block, Id, Pick};
use super::malformed;
use std::cmp::Ordering;
use std::collections::HashMap;
use vicinal_api::v1;
use vicinal_api::v1::value::Kind;
use vicinal_types::Result;

/// Which rows or groups of a query are wanted.
#[derive(Clone, Copy)]
pub(super) struct Window {
    pub(super) k: usize,
    pub(super) offset: usize,
    /// Rows of each group, if the search has groups.
    pub(super) group_size: Option<usize>,
}

/// The hits of one query, with one entry for each part.
pub(super) struct Found<'a> {
    hits: Vec<&'a v1::Hits>,
    blocks: Vec<Block<'a>>,
    is_higher_nearer: bool,
}

/// The merged hits of one query.
pub(super) struct Merged {
    pub(super) hits: v1::Hits,
    /// Whether a part may have rows of these groups that it did not send.
    pub(super) is_unsettled: bool,
}

/// One group, with the rows that the parts sent of it.
struct Group<'a> {
    key: Option<&'a v1::Value>,
    rows: Vec<Pick>,
}

/// The key of a group, for a map.
#[derive(PartialEq, Eq, Hash)]
enum Key<'a> {
    Null,
    Bool(bool),
    Other(Id<'a>),
}

impl<'a> Found<'a> {
    /// # Errors
    /// `Internal` if ids, scores and groups of a part do not agree.
    pub(super) fn new(hits: Vec<&'a v1::Hits>, nearer: v1::Nearer) -> Result<Self> {
        let blocks: Vec<_> =
            hits.iter().map(|of| Block::new(of.ids.as_ref(), &of.columns)).collect();
        for (hits, block) in hits.iter().zip(&blocks) {
            let grouped: usize = hits.groups.iter().map(|group| group.rows as usize).sum();
            let has_empty_group = hits.groups.iter().any(|group| group.rows == 0);
            if hits.scores.len() != block.ids.len() || grouped > block.ids.len() || has_empty_group
            {
                return Err(malformed());
            }
        }
        Ok(Self { hits, blocks, is_higher_nearer: nearer == v1::Nearer::Higher })
    }

    /// The wanted rows or groups. Each part has sent its nearest `k + offset`.
    pub(super) fn merge(&self, window: Window) -> Result<Merged> {
        match window.group_size {
            None => Ok(Merged { hits: self.take(&self.nearest(window))?, is_unsettled: false }),
            Some(size) => self.nearest_groups(window, size),
        }
    }

    /// Copies some rows.
    pub(super) fn take(&self, picks: &[Pick]) -> Result<v1::Hits> {
        let v1::RowBatch { ids, columns } = columns::take(&self.blocks, picks)?;
        let scores = picks.iter().map(|&(part, row)| self.hits[part].scores[row]).collect();
        Ok(v1::Hits { ids, scores, columns, groups: Vec::new() })
    }

    fn nearest(&self, window: Window) -> Vec<Pick> {
        let parts = self.hits.iter().enumerate();
        let rows =
            parts.flat_map(|(part, hits)| (0..hits.scores.len()).map(move |row| (part, row)));
        let mut rows: Vec<_> = rows.collect();
        // This sort finds the parts' sorted runs and merges them.
        rows.sort_by(|a, b| self.order(*a, *b));
        rows.into_iter().skip(window.offset).take(window.k).collect()
    }

    fn nearest_groups(&self, window: Window, size: usize) -> Result<Merged> {
        let (mut groups, mut numbers) = (Vec::<Group<'_>>::new(), HashMap::new());
        // For each part that may have more groups: the first row of the last one that it sent.
        let mut ends = Vec::new();
        for (part, hits) in self.hits.iter().enumerate() {
            let mut first = 0;
            for (count, group) in (1..).zip(&hits.groups) {
                let key = group.key.as_ref();
                let number = *numbers.entry(key_of(key)?).or_insert_with(|| {
                    groups.push(Group { key, rows: Vec::new() });
                    groups.len() - 1
                });
                let end = first + group.rows as usize;
                groups[number].rows.extend((first..end).map(|row| (part, row)));
                if count == window.k + window.offset {
                    ends.push((part, first));
                }
                first = end;
            }
        }
        groups.iter_mut().for_each(|group| group.rows.sort_by(|a, b| self.order(*a, *b)));
        groups.sort_by(|a, b| self.order(a.rows[0], b.rows[0]));
        let (mut picks, mut heads, mut is_unsettled) = (Vec::new(), Vec::new(), false);
        for Group { key, rows } in groups.iter().skip(window.offset).take(window.k) {
            // If a part did not send the group, its rows of it come after that part's end.
            let may_have_more = |end: &Pick| {
                rows.iter().all(|(part, _)| *part != end.0)
                    && rows.get(size - 1).is_none_or(|last| self.order(*end, *last).is_lt())
            };
            is_unsettled |= ends.iter().any(may_have_more);
            let kept = &rows[..size.min(rows.len())];
            picks.extend_from_slice(kept);
            let rows = u32::try_from(kept.len()).unwrap_or(u32::MAX);
            heads.push(v1::HitGroup { key: key.cloned(), rows });
        }
        Ok(Merged { hits: v1::Hits { groups: heads, ..self.take(&picks)? }, is_unsettled })
    }

    /// Nearer rows come first, and ties are ordered by id.
    fn order(&self, a: Pick, b: Pick) -> Ordering {
        let key = |(part, row): Pick| {
            let score = self.hits[part].scores[row];
            if self.is_higher_nearer { -score } else { score }
        };
        let id = |(part, row): Pick| self.blocks[part].ids[row];
        key(a).total_cmp(&key(b)).then_with(|| id(a).cmp(&id(b)))
    }
}

fn key_of(value: Option<&v1::Value>) -> Result<Key<'_>> {
    match value.and_then(|value| value.kind.as_ref()) {
        None => Ok(Key::Null),
        Some(Kind::BoolValue(value)) => Ok(Key::Bool(*value)),
        Some(Kind::IntValue(value)) => Ok(Key::Other(Id::Int(*value))),
        Some(Kind::StringValue(text)) => Ok(Key::Other(Id::Text(text))),
        Some(Kind::DoubleValue(_) | Kind::ListValue(_)) => Err(malformed()),
    }
}
