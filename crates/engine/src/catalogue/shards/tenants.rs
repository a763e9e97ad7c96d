//! The shards of some tenants, and the view of their rows.

use super::{Member, Shards};
use std::collections::BTreeMap;
use std::sync::Arc;
use vicinal_segment::{View, have_windows};
use vicinal_shard::Shard;
use vicinal_types::{Result, SlotRange, TenantKey};

/// When the views of several shards are taken.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Moments {
    /// One after another.
    Apart,
    /// At one moment.
    One,
}

impl Shards {
    /// The shards that own some of the tenants, each with its keys.
    fn owners<'k>(&self, keys: &'k [TenantKey]) -> Vec<(&Member, Vec<&'k TenantKey>)> {
        let mut owned: BTreeMap<usize, Vec<_>> = BTreeMap::new();
        for key in keys {
            if let Some(owner) = self.owner_of(SlotRange::slot_of(key.hash())) {
                owned.entry(owner).or_default().push(key);
            }
        }
        owned.into_iter().map(|(owner, keys)| (&self.members[owner], keys)).collect()
    }

    /// The shards that a request about some tenants goes to. One that is about none goes to the first.
    pub(crate) fn reached_by(&self, keys: &[TenantKey]) -> Vec<&Member> {
        let owners = Vec::from_iter(self.owners(keys).into_iter().map(|(member, _)| member));
        if owners.is_empty() { self.members.iter().take(1).collect() } else { owners }
    }

    /// Like [`view`](Self::view), for the shards of some tenants. It shows no other rows if the keys
    /// [are few](have_windows).
    pub(crate) fn view_of(
        &self,
        keys: &[TenantKey],
        moments: Moments,
        partial_ok: bool,
    ) -> Result<Arc<View>> {
        let (mut all, mut open) = (View::default(), Vec::new());
        for (member, keys) in self.owners(keys) {
            match self.shard(member) {
                Ok(shard) => open.push((shard, (member, keys))),
                Err(error) if partial_ok && self.only().is_none() => {
                    all.damaged.push(error.to_string())
                }
                Err(error) => return Err(error),
            }
        }
        open.iter().for_each(|(shard, _)| shard.wake());
        let views = match moments {
            Moments::Apart => open.iter().map(|(shard, _)| shard.view()).collect(),
            Moments::One => Shard::views_at_once(open.iter().map(|(shard, _)| &***shard)),
        };
        for ((shard, (member, own)), view) in open.iter().zip(views) {
            let view = member.check_splits(view)?;
            all.add_tenants(&view, own, have_windows(keys));
            all.ends.extend(view.ends.iter().filter(|_| moments == Moments::One));
            all.damaged
                .extend(view.damaged.iter().map(|why| format!("shard {}: {why}", shard.group)));
        }
        if !partial_ok {
            all.check_whole()?;
        }
        Ok(Arc::new(all))
    }
}
