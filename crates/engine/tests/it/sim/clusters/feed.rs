//! A reader that builds a copy from the feed, a small page at a time from any replica. The copy must be
//! the model's state wherever a page ends with a write.

use super::clients::at_once;
use super::history::Read;
use super::world::World;
use crate::crash::world::Row;
use std::collections::BTreeMap;
use vicinal_engine::{
    Changed, Changes, CollectionHandle, Consistency, Count, ExportPlace, FeedCursor, FeedStart,
    FeedVersions,
};
use vicinal_types::{Cancel, Ids, NodeId, Result, ShardId, SlotRange};

pub(super) const EVENTS: &[&str] = &[
    "feed compared",
    "feed ends inside a write",
    "feed crosses a split",
    "feed goes on from an export",
];

/// The parts that the reader has had. That of a shard replaces its parent's.
#[derive(Default)]
pub(super) struct FeedCopy(Vec<(SlotRange, Part)>);

#[derive(Clone, Default)]
struct Part {
    cursor: Option<FeedCursor>,
    schema_version: u32,
    /// The last write to each id, and what it has left.
    rows: BTreeMap<i64, (u64, Option<Row>)>,
}

impl World {
    /// Reads one page of a replica, unless that is behind the reader. Says whether it did.
    pub(super) fn follow_feed(&mut self, node: NodeId, shard: ShardId) -> bool {
        let Some((copy, collection)) = self.feed.as_ref().zip(self.collection(node)) else {
            return false;
        };
        let of = collection.part(&[shard]);
        let Some(slots) =
            of.routes().into_iter().flatten().find(|it| it.shard == shard).map(|it| it.slots)
        else {
            return false;
        };
        let (known, mut part) = copy
            .0
            .iter()
            .rfind(|it| it.0.meets(slots))
            .cloned()
            .unwrap_or((slots, Part::default()));
        let is_ahead = |cursor| is_ahead(&of, shard, slots, cursor);
        if of.schema_version < part.schema_version || !part.cursor.as_ref().is_none_or(is_ahead) {
            return false;
        }
        part.rows.retain(|id, _| {
            usize::try_from(*id).is_ok_and(|id| slots.contains(self.history.slots[id]))
        });
        let read = self.read_page(&of, &mut part).or_else(|error| {
            match error.message().contains("out of reach") {
                true => self.export(&of, &mut part),
                false => Err(error),
            }
        });
        let cursor = match read {
            Ok(cursor) => cursor,
            Err(error) => {
                let has_cause = self.hosts[&node].is_troubled
                    || error.retry_hint().is_some()
                    || error.message().contains("synchronise the clocks")
                    || self.store.as_ref().is_some_and(|it| it.excuses(&error, self.now));
                assert!(has_cause, "node {node} has no feed of shard {shard}: {error}");
                return false;
            }
        };
        let Some(mark) = cursor.mark(slots) else { return false };
        self.trace.count(EVENTS[usize::from(mark.row.is_some())]);
        (known != slots).then(|| self.trace.count("feed crosses a split"));
        if mark.row.is_none() {
            let rows = part
                .rows
                .range(0..)
                .filter_map(|(id, (_, row))| Some((*id, row.clone()?)))
                .collect();
            let place = format!("the feed of node {node} at {} ms", self.now);
            self.history.reads.push(Read { place, shard, slots, index: mark.index, rows });
        }
        (part.cursor, part.schema_version) =
            (FeedCursor::decode(&cursor.encode()).ok(), of.schema_version);
        let parts = &mut self.feed.as_mut().expect("it was just read").0;
        parts.retain(|it| it.0 != slots);
        parts.push((slots, part));
        true
    }

    fn read_page(&mut self, of: &CollectionHandle, part: &mut Part) -> Result<FeedCursor> {
        let start = part.cursor.clone().map_or(FeedStart::Since(0), FeedStart::After);
        let bytes_max = self.draw.pick(&[200, 2_000, 10_000]);
        let asked = Changes {
            start,
            versions: FeedVersions::All,
            filter: None,
            columns: Vec::new(),
            bytes_max,
        };
        let page = at_once(|done| of.changes(asked, Cancel::never(), done))?;
        for change in page.changes {
            let rows: Vec<_> = match change.what {
                Changed::Written(rows) => self
                    .columns
                    .rows(&rows, &of.spec.schema)
                    .into_iter()
                    .map(|(id, row)| (id, Some(row)))
                    .collect(),
                Changed::Deleted(Ids::Int(ids), _) => {
                    ids.into_iter().map(|id| (id, None)).collect()
                }
                Changed::Deleted(..) => panic!("integer ids"),
            };
            for (id, row) in rows.into_iter().filter(|(id, _)| *id >= 0) {
                let (index, is_written) = (change.position.1, row.is_some());
                let (before, old) = part.rows.insert(id, (index, row)).unwrap_or_default();
                assert!(before < index, "the feed has {id} at {index} after {before}");
                assert!(
                    is_written || old.is_some(),
                    "the feed deletes {id} at {index}, which its shard lacks"
                );
            }
        }
        Ok(page.cursor)
    }

    fn export(&mut self, of: &CollectionHandle, part: &mut Part) -> Result<FeedCursor> {
        let export = at_once(|done| of.export(&Count::default(), Cancel::never(), done))?;
        let mut from = ExportPlace::default();
        part.rows.clear();
        while let Some(page) = at_once(|done| export.page(from, Cancel::never(), done))? {
            let rows = self.columns.rows(&page.rows, &of.spec.schema);
            part.rows.extend(rows.into_iter().map(|(id, row)| (id, (0, Some(row)))));
            from = page.next;
        }
        self.trace.count("feed goes on from an export");
        Ok(export.cursor)
    }
}

/// Whether a replica has applied more than a cursor has.
fn is_ahead(of: &CollectionHandle, shard: ShardId, slots: SlotRange, cursor: &FeedCursor) -> bool {
    let own = cursor.clone().or(cursor, [slots].into_iter());
    let index = at_once(|done| of.fresh(&[shard], Consistency::Eventual, Default::default(), done));
    own.mark(slots).zip(index.ok()).is_some_and(|(mark, now)| mark.index <= now[0].1)
        && of.has_passed(&own) == Some(true)
}
