//! Which searches have cursors, and what these are tied to.

use vicinal_filter::RowFilter;
use vicinal_types::{Error, Result};

use super::{Action, Checked, Forest, Text};
use crate::request::Collection;
use crate::trees::cursor::Cursor;

impl Forest {
    pub(super) fn paging(
        &self,
        collection: &Collection,
        cursor: &[u8],
    ) -> Result<(u64, Option<Cursor>)> {
        if self.common.offset > 0 || self.grouping.is_some() || self.explain.is_some() {
            return Err(Error::invalid(
                "`cursor` does not go with offset, group_by or explain; leave one out",
            ));
        }
        let (stages, order) = match &self.stages[..] {
            [first @ .., Checked { action: Action::Order(order), .. }] => (first, Some(order)),
            all => (all, None),
        };
        if (order.is_some() || self.facets.is_some()) && !self.sources[0].handed.is_empty() {
            return Err(Error::invalid(
                "with `order_by`, `total` or `facets`, `cursor` needs a single text without a radius; page with `offset`",
            ));
        }
        let (id, mut keys, word_count) = match stages {
            [Checked { examples: Some(_), .. }] => {
                return Err(Error::invalid(
                    "`cursor` does not go with examples, whose vectors may change; page with `offset`",
                ));
            }
            [Checked { action: Action::Multi(query, _), .. }] => {
                (query.column, xxhash_rust::xxh3::xxh3_64(query.list().vectors).to_string(), 0)
            }
            [Checked { action: Action::Sparse(recipe, vector, _), .. }] => {
                (recipe.id, format!("{:?}", vector.pairs()), 0)
            }
            [Checked { action: Action::Text(recipe, text), .. }] => {
                let Text { query, bm25, words_min, .. } = &**text;
                (recipe.id, format!("{query:?} {bm25:?} {words_min}"), query.words().len())
            }
            _ => {
                return Err(Error::invalid(
                    "`cursor` needs a single stage without inputs; page through a tree with `offset`, and raise `depth` for more rows",
                ));
            }
        };
        keys.extend(order.iter().flat_map(|order| &order.written).map(RowFilter::key));
        let filter = self.filters[self.stages[0].filter].as_ref().map(RowFilter::key);
        let hash = xxhash_rust::xxh3::xxh3_64(
            format!("{} {id} {keys} {filter:?}", collection.id).as_bytes(),
        );
        let other = || {
            Error::invalid(
                "the cursor is of another search; repeat the query and the filter, or begin with an empty one",
            )
        };
        let decode = || Cursor::decode(cursor, hash, word_count, order.is_some()).ok_or_else(other);
        Ok((hash, (!cursor.is_empty()).then(decode).transpose()?))
    }
}
