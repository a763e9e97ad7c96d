//! Merging the aggregates of some shards each into those of the collection.

use super::tally::Tally;
use super::{Aggregate, Aggregated, Figure, Group};
use crate::paging::marks::unreadable;
use crate::paging::scalar_column::Scalar;
use crate::request::Collection;
use crate::request::groups::GroupOrder;
use std::cmp::Ordering;
use std::mem::discriminant;
use vicinal_types::{Error, Result, ScalarValue, limits};

impl Aggregate {
    /// Merges the answers that [parts](crate::CollectionHandle::part) gave to this request.
    ///
    /// # Errors
    /// `Invalid` if they have too many groups together.
    pub fn merge(&self, collection: &Collection, parts: Vec<Aggregated>) -> Result<Aggregated> {
        let rows = parts.iter().map(|part| part.rows).sum();
        let mut all: Vec<Group> = parts.into_iter().flat_map(|part| part.groups).collect();
        self.check_shapes(collection, &all)?;
        all.sort_by(|a, b| by_keys(self.order, a, b));
        let mut runs: Vec<&[Group]> = all.chunk_by(|a, b| a.keys == b.keys).collect();
        let (count, max) = (runs.len(), limits::GROUPS_MAX);
        if count > max {
            return Err(Error::invalid(format!(
                "the rows make more groups than the limit of {max}; filter, or group by columns with fewer values"
            )));
        }
        let rows_of = |run: &[Group]| run.iter().map(|group| group.rows).sum::<u64>();
        // The sort is stable, so ties stay in the order of their keys.
        runs.sort_by(|a, b| self.order.of_rows(rows_of(a), rows_of(b)));
        runs.truncate(self.limit);
        let tally = |(at, figure): (usize, &Figure)| -> Result<Tally> {
            let column = Scalar::named(&collection.spec.schema, &figure.column)?;
            let mut tally = Tally::new(figure, column.scalar)?;
            tally.make_room(runs.len());
            for (group, run) in runs.iter().enumerate() {
                for share in run.iter().filter_map(|of| of.values[at].as_ref()) {
                    tally.add_share(group, share).ok_or_else(unreadable)?;
                }
            }
            Ok(tally)
        };
        let tallies = self.figures.iter().enumerate().map(tally).collect::<Result<Vec<_>>>()?;
        let group = |(at, run): (usize, &&[Group])| Group {
            keys: run[0].keys.clone(),
            rows: rows_of(run),
            values: tallies.iter().map(|tally| tally.value(at)).collect(),
        };
        let groups = runs.iter().enumerate().map(group).collect();
        Ok(Aggregated { rows, group_count: count as u64, groups })
    }

    /// Checks that all groups have the keys and figures asked for, and that keys can be compared.
    fn check_shapes(&self, collection: &Collection, groups: &[Group]) -> Result<()> {
        let mut kinds = vec![None; self.group_by.len()];
        let is_path = |by: &super::GroupColumn| collection.spec.schema.column(&by.column).is_none();
        let are_paths = Vec::from_iter(self.group_by.iter().map(is_path));
        for group in groups {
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

fn by_keys(by: GroupOrder, a: &Group, b: &Group) -> Ordering {
    let mut orders = a.keys.iter().zip(&b.keys).map(|(a, b)| by.of_keys(a.as_ref(), b.as_ref()));
    orders.find(|order| order.is_ne()).unwrap_or(Ordering::Equal)
}
