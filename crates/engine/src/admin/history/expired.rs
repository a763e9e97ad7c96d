//! Deletes expired rows before an erasure. They are only hidden for their first hour, and no user's
//! delete reaches them.

use super::asking::{PAUSE_MAX, Replica, first_answers};
use super::asks::{Ask, Expiry};
use crate::engine::Engine;
use crate::handle::CollectionHandle;
use crate::request::Collection;
use vicinal_filter::RowFilter;
use vicinal_segment::CompiledFilter;
use vicinal_shard::Write;
use vicinal_shard::command::expired;
use vicinal_types::{Cancel, Error, GroupId, Result, TenantKey};

/// How often a delete is sent that is acknowledged before it is applied.
const ATTEMPTS_MAX: usize = 40;

impl Expiry {
    /// None if the collection has no `ttl`.
    fn filter(&self, collection: &Collection) -> Result<Option<RowFilter>> {
        let Some(filter) = expired(&collection.spec, self.micros) else { return Ok(None) };
        Ok(Some(match &self.key {
            Some(key) => collection.filter_of_tenant(key)?.and(&filter)?,
            None => filter,
        }))
    }
}

impl CollectionHandle {
    /// Deletes the rows that have expired by now, or those of a tenant.
    pub(super) fn delete_expired(&self, key: Option<&TenantKey>, cancel: &Cancel) -> Result<()> {
        let micros = self.engine.options().clock.unix_micros();
        let expiry = Expiry { micros, key: key.cloned() };
        let Some(filter) = expiry.filter(self)? else { return Ok(()) };
        let mut writer = self.clone();
        writer.reaches_expired = true;
        for _ in 0..ATTEMPTS_MAX {
            // A needless write would move the horizon beyond the cursors of the feed. A node that
            // does not tell may have some.
            if matches!(self.has_expired(&expiry, cancel), Ok(false)) {
                return Ok(());
            }
            cancel.check()?;
            self.engine.check_clock()?;
            let outcome = writer.write_blocking(Write::DeleteWhere(filter.clone()), None)?;
            if outcome.copies.is_none_or(|copies| !copies.is_pending) {
                return Ok(());
            }
            self.engine.background().pause(PAUSE_MAX);
        }
        Err(Error::unavailable(
            "no replica confirms that the expired rows are deleted; erase again when all nodes are up and of one release",
        ))
    }

    fn has_expired(&self, expiry: &Expiry, cancel: &Cancel) -> Result<bool> {
        let ask = |of: &Replica| (of.node, Ask::Expired { group: of.group, by: expiry.clone() });
        let answers = first_answers::<bool>(&self.replicas()?, |turn| {
            self.engine.ask_each(&Vec::from_iter(turn.iter().map(ask)), cancel)
        })?;
        Ok(answers.iter().any(|(_, has_some)| *has_some))
    }
}

impl Engine {
    /// Whether this node's replica has such rows.
    pub(super) fn holds_expired(
        &self,
        group: GroupId,
        by: &Expiry,
        cancel: &Cancel,
    ) -> Result<bool> {
        let shard = self.replica(group)?;
        let names = self.catalogue().names();
        let Some(live) = names.numbered(shard.collection()) else { return Ok(false) };
        let Some(filter) = by.filter(&live.info)? else { return Ok(false) };
        let filter = CompiledFilter::new(&live.info.spec.schema, &filter, by.micros)?;
        Ok(filter.count(&shard.view(), cancel)? > 0)
    }
}
