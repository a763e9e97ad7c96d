//! A node's side of history. No answer waits for a flush, a merge or another node on its thread.

use super::asks::{Ask, Declared, Sealed};
use crate::engine::Engine;
use crate::peers::format::{from_json, to_json};
use bytes::Bytes;
use serde::Serialize;
use std::path::PathBuf;
use std::sync::Arc;
use vicinal_cluster::Freshness;
use vicinal_shard::{Branch, Reply, Shard};
use vicinal_types::{Cancel, Error, ErrorKind, GroupId, Result};

impl Engine {
    /// Answers another node, on a worker.
    pub(crate) fn answer_history(&self, request: &[u8], cancel: Cancel, done: Reply<Bytes>) {
        let (engine, ask) = match from_json::<Ask>(request) {
            Ok(ask) => (self.clone(), ask),
            Err(error) => return done(Err(error)),
        };
        let awaited = ask.awaited();
        let submit = move |fresh: Result<()>| match fresh {
            Ok(()) => Arc::clone(engine.cluster()).on_store_worker(
                cancel,
                Box::new(move |cancel| engine.carry_out(ask, cancel, done)),
            ),
            Err(error) => done(Err(error)),
        };
        self.await_groups(&awaited, Box::new(submit));
    }

    pub(super) fn await_groups(&self, groups: &[GroupId], done: Reply<()>) {
        let cluster = self.cluster();
        let groups = groups.iter().filter(|_| cluster.peers.is_in_cluster());
        cluster.await_fresh(
            groups.map(|group| (*group, Freshness::Latest)).collect(),
            cluster.patience(),
            done,
        );
    }

    pub(super) fn carry_out(&self, ask: Ask, cancel: &Cancel, done: Reply<Bytes>) {
        let done_with = |outcome: Result<()>| json(outcome.map(|()| true));
        let answer = match ask {
            _ if cancel.check().is_err() => {
                Err(Error::unavailable("the node is stopping or busy; try again"))
            }
            Ask::Seal(group) => json(self.replica(group).map(|shard| shard.begin_sealing())),
            Ask::Describe { group, times } => {
                json(self.reading_past(group, || self.describe_past(group, times.as_ref())))
            }
            Ask::Verify(group) => json(self.replica(group).and_then(|shard| shard.verify(cancel))),
            Ask::Keep { shard, drop } => json(self.keep_shard(shard, drop)),
            Ask::Drops => json(Ok(self.branches().dropped(Clone::clone))),
            Ask::Stage { folder, from, at } => json(self.stage_shard(folder, from, at, cancel)),
            Ask::Plan { folder, shard, writes, filter } => json(
                self.reading_past(shard.group, || self.plan_undo(folder, shard, writes, filter)),
            ),
            Ask::Step { folder, first } => {
                return self.step_undo(&folder, first, cancel, Box::new(|it| done(json(it))));
            }
            Ask::Renew { folder } => json(self.branches().renew(&folder, |_| true)),
            Ask::Release { prefix } => done_with(self.release(&prefix)),
            Ask::Rewrite { of, due } => json(self.unerased(&of, &due)),
            Ask::ErasePast(of) => json(self.erase_past(&of)),
            Ask::EraseLog(of) => return self.erase_log(&of, Box::new(|it| done(json(it)))),
            Ask::Expired { group, by } => json(self.holds_expired(group, &by, cancel)),
            Ask::Packs(of) => json(Ok(self.own_packs(&of))),
            Ask::Snapshotting => json(Ok(self.branches().snapshotted())),
            Ask::Settle { generation, of_tables } => {
                let changes = if of_tables { self.table_admissions() } else { self.admissions() };
                let is_known = self.catalogue().names().roles.generation >= generation;
                json(Ok((is_known && changes.have_ended(generation)).then_some(true)))
            }
            Ask::EraseCaches => {
                self.erase_other_caches();
                self.resources().filter_cache.clear();
                done_with(self.background().tiers().erase_caches(cancel))
            }
        };
        done(answer);
    }

    fn release(&self, prefix: &str) -> Result<()> {
        let folders = self.branches().end_leases(Some(prefix));
        let removed =
            (!folders.is_empty()).then(|| self.catalogue().remove_stages(folders.clone()));
        removed.unwrap_or(Ok(())).inspect_err(|_| self.catalogue().add_old_stages(folders))
    }

    pub(super) fn replica(&self, group: GroupId) -> Result<Arc<Shard>> {
        self.positions(&[group])?;
        let shard =
            self.catalogue().hosted().get(&group).and_then(|hosted| hosted.seeded().cloned());
        shard.ok_or_else(|| Error::unavailable(format!("shard {group} has moved; try again")))
    }

    /// Does work that reads a shard's past. If it meets damage, the horizon moves beyond that.
    pub(super) fn reading_past<T>(
        &self,
        group: GroupId,
        work: impl FnOnce() -> Result<T>,
    ) -> Result<T> {
        let outcome = work();
        if outcome.as_ref().is_err_and(|error| error.kind() == ErrorKind::Corrupt) {
            self.replica(group)?.files().lose_damaged_past()?;
        }
        outcome
    }

    /// A branch of a shard, with a declaration that knows all its columns. None while it is being sealed.
    pub(super) fn branch(&self, of: Sealed, dir: PathBuf) -> Result<Option<(Branch, Declared)>> {
        let shard = self.replica(of.group)?;
        if !shard.seal_up_to(of.index)? {
            return shard.is_freezing().map(|_| None);
        }
        let (branch, names) = (shard.files().branch(dir)?, self.catalogue().names());
        let live = names.numbered(shard.collection());
        let place = live.and_then(|live| {
            live.places().iter().find(|it| (it.group, it.slots) == (of.group, of.slots))
        });
        let Some((live, place)) = live.zip(place) else {
            return Err(Error::unavailable(format!(
                "shard {} has split or gone meanwhile",
                of.group
            )));
        };
        Ok(branch
            .fits(place.splits, live.info.schema_version)
            .then(|| (branch, Declared::of(live, &names))))
    }
}

fn json(answer: Result<impl Serialize>) -> Result<Bytes> {
    answer.map(|answer| to_json(&answer))
}
