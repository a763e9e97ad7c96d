//! What a reader of the feed learns of each change.
//!
//! A reader of live versions gets a row only if a get would show it. It still ends up with the rows of
//! its source, since every version that it misses has a later change.
//!
//! Its own filter never sees a version that has ended. Otherwise the deletes that come would tell it
//! which old values pass, and it could guess them letter by letter.

use super::Changes;
use super::marks::erased_since;
use crate::handle::CollectionHandle;
use crate::reads::Reading;
use crate::reads::past::passing;
use std::collections::HashSet;
use vicinal_filter::RowFilter;
use vicinal_segment::{CompiledFilter, Source};
use vicinal_shard::command::living;
use vicinal_shard::{ListedChange, Listing, Shard};
use vicinal_types::{Cancel, Error, Result, TenantKey, Version};

/// The versions of rows that a feed gives.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FeedVersions {
    /// Only those that have not been replaced or deleted, and have not expired.
    Live,
    /// Every version that was written.
    All,
}

/// The tests by which one reader sees rows.
pub(super) struct Visibility {
    versions: FeedVersions,
    /// The rows that come as written.
    written: Option<CompiledFilter>,
    /// The rows that the reader may hold, so that it must hear of their end.
    held: Option<CompiledFilter>,
    /// The row rule, which alone decides who hears of an erased row.
    rule: Option<CompiledFilter>,
    /// Whether that reads more than an id and a shard key.
    rule_needs_values: bool,
    /// The tenants that the feed is narrowed to.
    keys: Option<Vec<TenantKey>>,
}

/// Knows which versions have ended.
pub(super) enum Liveness<'a> {
    /// All that have ended up to some moment of this read. A page that reaches that moment lacks no row,
    /// however often the rows are replaced while it is made.
    Ended(HashSet<Version>),
    /// The shard is asked, since more changes follow than the page looks at.
    OfShard { shard: &'a Shard, splits: u32 },
}

/// The row that a change shows.
pub(super) struct Shown<'a> {
    pub(super) source: Source<'a>,
    /// Otherwise it comes as deleted, with only its name.
    pub(super) is_written: bool,
}

impl Visibility {
    pub(super) fn new(
        handle: &CollectionHandle,
        reading: &Reading,
        asked: &Changes,
        cancel: &Cancel,
    ) -> Result<Self> {
        let spec = &reading.live.info.spec;
        let now = handle.resources().clock.unix_micros();
        let compile = |filter: Option<&RowFilter>| {
            filter
                .map(|filter| CompiledFilter::until(&spec.schema, filter, now, cancel))
                .transpose()
        };
        let ruled = handle.ruled(&reading.live, asked.filter.as_ref())?;
        let filter = ruled.as_ref().or(asked.filter.as_ref());
        let mut written = compile(filter)?;
        if written.as_ref().is_some_and(CompiledFilter::tests_words) {
            return Err(Error::invalid(
                "the filter and the row rule of a change feed cannot use full-text functions such as has_words, because the history has no text index",
            ));
        }
        let held = match asked.versions {
            FeedVersions::All => compile(filter)?,
            FeedVersions::Live => {
                let unexpired = compile(living(spec, now).as_ref())?;
                written = written.into_iter().chain(unexpired).reduce(CompiledFilter::and);
                compile(handle.ruled(&reading.live, None)?.as_ref())?
            }
        };
        let rule = compile(handle.ruled(&reading.live, None)?.as_ref())?;
        let key = spec.schema.shard_key().map(|column| column.id);
        let rule_needs_values = rule.iter().flat_map(|rule| rule.reads()).any(|id| Some(id) != key);
        let keys = reading.keys.clone();
        Ok(Self { versions: asked.versions, written, held, rule, rule_needs_values, keys })
    }

    /// What the reader gets for each of some changes.
    pub(super) fn show<'l>(
        &self,
        listing: &'l Listing,
        changes: &[ListedChange],
        liveness: &Liveness<'_>,
    ) -> Result<Vec<Option<Shown<'l>>>> {
        let mut earlier = Vec::with_capacity(changes.len());
        let mut later = Vec::with_capacity(changes.len());
        let mut erased = Vec::with_capacity(changes.len());
        for change in changes {
            let [was_erased, is_erased] = listing.erased(change);
            // A change to an erased version is left out, since the end of that version follows.
            let is_seen = |row: &Source<'_>| !is_erased && self.is_of_tenants(*row);
            let [before, after] = listing.rows(change).map(|row| row.filter(is_seen));
            if was_erased && before.is_some() && self.rule_needs_values {
                let cause = "the row rule needs their values";
                return Err(erased_since(listing.micros_at(change.index), cause));
            }
            earlier.push(before.filter(|_| !was_erased));
            erased.push(before.filter(|_| was_erased));
            later.push(after);
        }
        let may_have_held = passing(self.rule.as_ref(), &erased)?;
        let mut ended = vec![None; changes.len()];
        if self.versions == FeedVersions::Live {
            for (at, is_live) in liveness.are_live(&later)?.into_iter().enumerate() {
                ended[at] = later[at].take_if(|_| !is_live);
            }
        }
        let is_written = passing(self.written.as_ref(), &later)?;
        let was_held = passing(self.held.as_ref(), &earlier)?;
        // The change that ends such a version comes to this reader, and settles the row.
        let is_settled_later = passing(self.held.as_ref(), &ended)?;
        let show = |at: usize| {
            let is_due = (was_held[at] || may_have_held[at]) && !is_settled_later[at];
            let deleted = earlier[at].or(erased[at]).filter(|_| is_due);
            let source = if is_written[at] { later[at] } else { deleted };
            source.map(|source| Shown { source, is_written: is_written[at] })
        };
        Ok((0..changes.len()).map(show).collect())
    }

    fn is_of_tenants(&self, source: Source<'_>) -> bool {
        let Some(keys) = &self.keys else { return true };
        let (block, row) = source;
        let own = block.name(row).key;
        keys.iter().any(|key| own == Some(key.into()))
    }
}

impl Liveness<'_> {
    /// As it is after some changes, for the versions that these have written.
    pub(super) fn after(listing: &Listing, changes: &[ListedChange]) -> Self {
        let ended = changes.iter().filter_map(|change| {
            let [before, _] = listing.rows(change);
            before.map(version)
        });
        Self::Ended(ended.collect())
    }

    fn are_live(&self, rows: &[Option<Source<'_>>]) -> Result<Vec<bool>> {
        match self {
            Self::Ended(ended) => {
                let is_live = |row: Source<'_>| !ended.contains(&version(row));
                Ok(rows.iter().map(|row| row.is_some_and(is_live)).collect())
            }
            Self::OfShard { shard, splits } => shard.are_live(rows, *splits),
        }
    }
}

fn version(source: Source<'_>) -> Version {
    let (block, row) = source;
    block.versions.get(row)
}
