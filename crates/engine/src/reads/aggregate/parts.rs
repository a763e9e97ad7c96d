//! Merging the aggregates of some shards each into those of the collection.

use super::tally::Tally;
use super::{Aggregate, Aggregated, Figure, Group};
use crate::paging::marks::unreadable;
use crate::paging::scalar_column::Scalar;
use crate::request::Collection;
use crate::request::groups::GroupOrder;
use std::cmp::Ordering;
use std::mem::discriminant;
use vicinal_segment::SearchMemory;
use vicinal_types::{Error, Result, ScalarValue, limits};

/// The groups of the parts that have the same keys, in the order of the parts.
struct Run<'a> {
    keys: &'a [Option<ScalarValue>],
    rows: u64,
    shares: Vec<&'a Group>,
}

impl Aggregate {
    /// Merges the answers that [parts](crate::CollectionHandle::part) gave to this request.
    ///
    /// # Errors
    /// `Invalid` if they have too many groups together. Those of `memory`.
    pub fn merge(
        &self,
        collection: &Collection,
        parts: &[Aggregated],
        memory: &SearchMemory,
    ) -> Result<Aggregated> {
        let rows = parts.iter().map(|part| part.rows).sum();
        self.check_shapes(collection, parts, memory)?;
        let mut runs = self.runs(parts, memory)?;
        let count = runs.len();
        // The sort is stable, so ties stay in the order of their keys.
        runs.sort_by(|a, b| self.order.of_rows(a.rows, b.rows));
        runs.truncate(self.limit);
        let tally = |(at, figure): (usize, &Figure)| -> Result<Tally> {
            let column = Scalar::named(&collection.spec.schema, &figure.column)?;
            let mut tally = Tally::new(figure, column.scalar)?;
            memory.check_time()?;
            memory.take(runs.len() * tally.group_bytes())?;
            tally.make_room(runs.len());
            for (group, run) in runs.iter().enumerate() {
                for share in run.shares.iter().filter_map(|part| part.values[at].as_ref()) {
                    tally.add_share(group, share).ok_or_else(unreadable)?;
                }
            }
            Ok(tally)
        };
        let tallies = self.figures.iter().enumerate().map(tally).collect::<Result<Vec<_>>>()?;
        let group = |(at, run): (usize, &Run<'_>)| Group {
            keys: run.keys.to_vec(),
            rows: run.rows,
            values: tallies.iter().map(|tally| tally.value(at)).collect(),
        };
        let charged = |group: Group| memory.take(group.bytes()).map(|()| group);
        let groups = runs.iter().enumerate().map(group).map(charged).collect::<Result<_>>()?;
        Ok(Aggregated { rows, group_count: count as u64, groups })
    }

    /// The runs in the order of their keys. It takes one part at a time, so no sort is long.
    fn runs<'a>(&self, parts: &'a [Aggregated], memory: &SearchMemory) -> Result<Vec<Run<'a>>> {
        let mut runs: Vec<Run<'a>> = Vec::new();
        for part in parts {
            memory.check_time()?;
            let run =
                |group: &'a Group| Run { keys: &group.keys, rows: group.rows, shares: vec![group] };
            runs.extend(part.groups.iter().map(run));
            runs.sort_by(|a, b| by_keys(self.order, a, b));
            runs.dedup_by(|next, last| {
                let is_same = next.keys == last.keys;
                if is_same {
                    last.rows += next.rows;
                    last.shares.append(&mut next.shares);
                }
                is_same
            });
            let max = limits::GROUPS_MAX;
            if runs.len() > max {
                return Err(Error::invalid(format!(
                    "the rows make more groups than the limit of {max}; filter, or group by columns with fewer values"
                )));
            }
        }
        memory.take(size_of_val(&runs[..]))?;
        Ok(runs)
    }

    /// Checks that all groups fit the budget and have the keys and figures asked for, and that keys can be
    /// compared.
    fn check_shapes(
        &self,
        collection: &Collection,
        parts: &[Aggregated],
        memory: &SearchMemory,
    ) -> Result<()> {
        let mut kinds = vec![None; self.group_by.len()];
        let is_path = |by: &super::GroupColumn| collection.spec.schema.column(&by.column).is_none();
        let are_paths = Vec::from_iter(self.group_by.iter().map(is_path));
        for group in parts.iter().flat_map(|part| &part.groups) {
            memory.take(group.bytes())?;
            if group.keys.len() != kinds.len() || group.values.len() != self.figures.len() {
                return Err(unreadable());
            }
            for ((key, kind), is_path) in group.keys.iter().zip(&mut kinds).zip(&are_paths) {
                let (Some(key), false) = (key, is_path) else { continue };
                if matches!(key, ScalarValue::Float(_) | ScalarValue::Array(_)) {
                    return Err(unreadable());
                }
                if *kind.get_or_insert(discriminant(key)) != discriminant(key) {
                    return Err(Error::unavailable("a column was replaced meanwhile; try again"));
                }
            }
        }
        Ok(())
    }
}

fn by_keys(by: GroupOrder, a: &Run<'_>, b: &Run<'_>) -> Ordering {
    let mut orders = a.keys.iter().zip(b.keys).map(|(a, b)| by.of_keys(a.as_ref(), b.as_ref()));
    orders.find(|order| order.is_ne()).unwrap_or(Ordering::Equal)
}
