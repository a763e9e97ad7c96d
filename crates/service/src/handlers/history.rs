//! Undo, clones, drops and erasure. All need the right manage, which no row rule limits.

use super::Service;
use super::snapshot_rights::is_listed;
use crate::convert;
use crate::route::Name;
use std::sync::Arc;
use vicinal_access::{Object, Right};
use vicinal_api::v1;
use vicinal_engine::{
    Cloned, Engine, Erased, Erasure, ErasureScope, KeptDrop, NodeStatus, SnapshotCollection,
    UndoOutcome,
};
use vicinal_gate::Call;
use vicinal_snapshots::Listed;
use vicinal_types::{Cancel, CollectionId, Error, ErrorKind, Reason, Result, TenantKey};

/// Calls of one caller at once. Each keeps a thread, and some keep memory for every row that has changed.
pub(super) const CALLS_MAX: usize = 16;

/// The first release with this level erases all that it should, and tells of its packs and snapshots.
const WHOLE_ERASURE_LEVEL: u32 = 18;

impl Service {
    pub(crate) async fn describe_history(
        &self,
        call: &Call,
        request: v1::DescribeHistoryRequest,
    ) -> Result<v1::DescribeHistoryResponse> {
        let (engine, database) = (&self.local.engine, &request.database);
        self.catch_up(call, None).await?;
        let name = Some(&request.collection).filter(|name| !name.is_empty());
        let name = name.map(|name| self.managed_name(call, database, name)).transpose()?;
        let is_shown = |of: &str| {
            name.as_ref().is_none_or(|name| name == of)
                && call.may(Object::Collection(database, of))
        };
        let mut handles = engine.collections(database);
        handles.retain(|handle| is_shown(&handle.spec.name));
        let (drops, histories) = self
            .lengthy(call, move |engine, cancel| {
                let histories = handles.iter().map(|of| (of.spec.name.clone(), of.history(cancel)));
                Ok((engine.drops(cancel)?, Vec::from_iter(histories)))
            })
            .await?;
        let reached = drops.kept.into_iter().filter(|drop| may_reach(call, drop));
        let shown = reached.filter(|drop| drop.is_of(database, None) && is_shown(&drop.name));
        let silent = drops
            .silent
            .iter()
            .map(|(node, error)| format!("drops on node {node} are not listed: {error}"));
        let mut answer = v1::DescribeHistoryResponse {
            collections: Vec::new(),
            drops: shown.map(convert::drop_out).collect(),
            keep_s: engine.history_keep().as_secs(),
            warnings: silent.collect(),
        };
        answer.warnings.extend(engine.history_figures().small_room.map(|bytes| {
            format!("this node's disk is so full that it keeps only {bytes} bytes of past; larger deletes and drops may be final")
        }));
        if let Some(name) = name.filter(|_| answer.drops.is_empty()) {
            engine.collection(database, &name)?;
        }
        for (name, history) in histories {
            match history {
                Ok(history) => answer.collections.push(convert::history_out(name, history)),
                Err(error) => {
                    answer.warnings.push(format!("the past of `{name}` is not known: {error}"))
                }
            }
        }
        self.local.fits(answer)
    }

    pub(crate) async fn clone_collection(
        &self,
        call: &Call,
        request: v1::CloneCollectionRequest,
    ) -> Result<v1::CloneCollectionResponse> {
        let v1::CloneCollectionRequest { database, collection, into, drop_id, .. } = request;
        let into = if into.is_empty() { collection.clone() } else { into };
        // Grants go by name, so the rows change hands.
        call.require(Object::Collection(&database, &into))?;
        self.check_sync(call, &database)?;
        let at = convert::moment_in(request.at_us, request.ago_us, self.local.clock.unix_micros())?;
        let (name, mut answer) = (into.clone(), v1::CloneCollectionResponse::default());
        call.add_detail(format_args!("into {}", Object::Collection(&database, &into)));
        call.add_details(at.map(|at| format!("at_us {at}")));
        let Cloned { rows, positions, lacks_ttl, .. } = if request.dropped || drop_id > 0 {
            let drop = self.find_drop(call, &database, &collection, drop_id).await?;
            call.add_detail(format_args!("drop {}", drop.id));
            let is_of_collection = drop.columns.is_empty();
            let cloned = self
                .lengthy(call, move |engine, cancel| engine.undrop(&drop, &name, at, cancel))
                .await?;
            for alias in cloned.aliases.iter().filter(|_| is_of_collection) {
                match self.bring_alias_back(call, &database, alias, &into).await {
                    Ok(()) => answer.aliases.push(alias.clone()),
                    Err(error) => answer
                        .warnings
                        .push(format!("the alias `{alias}` has not come back: {error}")),
                }
            }
            cloned
        } else {
            let original = self
                .fresh_collection(call, Name { database: &database, name: &collection })
                .await?;
            call.require(Object::Collection(&database, &original.spec.name))?;
            answer.warnings.extend(at.and_then(|at| self.warn_of_erasures(original.id, at)));
            self.lengthy(call, move |_, cancel| original.clone_as(&name, at, cancel)).await?
        };
        answer.warnings.extend(lacks_ttl.then(|| {
            "the copy has no ttl, so that the rows of that moment do not expire".to_owned()
        }));
        answer.warnings.extend(
            at.filter(|_| rows == 0)
                .map(|_| "the collection had no rows at that moment".to_owned()),
        );
        call.note_rows(rows);
        call.add_details(answer.aliases.iter().map(|alias| format!("alias {alias}")));
        Ok(v1::CloneCollectionResponse {
            collection: into,
            rows,
            positions: convert::positions_out(positions),
            ..answer
        })
    }

    fn warn_of_erasures(&self, collection: CollectionId, micros: u64) -> Option<String> {
        let erasures = self.local.engine.erasures_after(collection, micros);
        // After an erasure of all rows, a moment that lacks some is refused.
        let may_lack = erasures.iter().any(|erasure| !erasure.scope.is_all());
        may_lack.then(|| "the copy lacks the rows that were erased after that moment".to_owned())
    }

    pub(crate) async fn undo(
        &self,
        call: &Call,
        request: v1::UndoRequest,
    ) -> Result<v1::UndoResponse> {
        let began = self.local.clock.unix_micros();
        let collection = self
            .fresh_collection(call, Name { database: &request.database, name: &request.collection })
            .await?;
        call.note_filter(request.filter.as_ref());
        note_undo(call, &request, began)?;
        if !request.dry_run {
            self.admit_change(call, &collection.database)?;
        }
        let written = (!request.dry_run).then(|| Arc::clone(collection.info()));
        let undo = convert::undo_in(request, &collection, began)?;
        let UndoOutcome { restored, removed, skipped, positions, erased_micros } =
            self.lengthy(call, move |_, cancel| collection.undo(&undo, cancel)).await?;
        if let Some((follow, written)) = self.after_undo.get().zip(written) {
            follow(call.clone(), written).await?;
        }
        call.note_rows(restored + removed);
        let (positions, began_us) = (convert::positions_out(positions), convert::micros_out(began));
        let warnings = Vec::from_iter(erased_micros.map(|_| {
            "rows were erased since; they do not come back, and rows that may have replaced them are skipped".to_owned()
        }));
        Ok(v1::UndoResponse { restored, removed, skipped, positions, began_us, warnings })
    }

    pub(crate) async fn erase(
        &self,
        call: &Call,
        request: v1::EraseRequest,
    ) -> Result<v1::EraseResponse> {
        let v1::EraseRequest { database, collection, key: tenant, dropped, ids, repeat } = request;
        self.catch_up(call, None).await?;
        let name =
            if dropped { collection } else { self.managed_name(call, &database, &collection)? };
        call.require(Object::Collection(&database, &name))?;
        self.check_sync(call, &database)?;
        let key = tenant.clone().map(convert::key_in).transpose()?;
        let only = match (&ids, repeat) {
            (None, None) => ErasureScope::default(),
            (None, Some(repeat)) if key.is_none() && !dropped => convert::erasure_in(repeat)?,
            (Some(ids), None) if !dropped => {
                self.local.engine.check_erasure_of_rows()?;
                let collection = self.local.engine.collection(&database, &name)?;
                convert::erased_rows_in(&collection, ids, key.as_ref())?
            }
            _ => {
                return Err(Error::invalid(
                    "give only one of `ids`, `repeat` and `dropped`, and no `key` with `repeat`",
                ));
            }
        };
        call.add_details(
            (!only.is_all()).then(|| format!("rows or tenants {}", only.hash_count())),
        );
        let erasure = Erasure {
            only,
            database,
            name,
            key,
            only_dropped: dropped,
            spares_orphans: !call.has(Right::Admin, Object::Everything),
        };
        call.add_details(erasure.key.iter().map(|key| format!("tenant {key}")));
        call.add_details(dropped.then_some("only drops"));
        let asked = erasure.clone();
        let (erased, warnings) = self
            .lengthy(call, move |engine, cancel| erase_and_warn(engine, &asked, cancel))
            .await?;
        call.add_details((erased.drops > 0).then(|| format!("drops {}", erased.drops)));
        let mut answer = self.erased_out(call, &erasure, erased, warnings).await;
        if let Some(ids) = ids {
            answer.warnings.extend(self.warn_of_live_rows(call, &erasure, ids, tenant).await);
        } else if let Some(key) = erasure.key.as_ref().filter(|_| !dropped) {
            answer.warnings.extend(match self.count_tenant(call, &erasure, key).await {
                Ok(0) => None,
                Ok(rows) => Some(format!(
                    "tenant {key} still has {rows} live rows, which an erasure leaves; to remove them too, drop the tenant and erase again"
                )),
                Err(error) if error.kind() == ErrorKind::NotFound => None,
                Err(error) => Some(format!("tenant {key} may still have live rows: {error}")),
            });
        }
        Ok(answer)
    }

    async fn warn_of_live_rows(
        &self,
        call: &Call,
        erasure: &Erasure,
        ids: v1::Ids,
        key: Option<v1::Value>,
    ) -> Option<String> {
        let mut options = v1::ReadOptions::default();
        options.set_consistency(v1::Consistency::Strong);
        let request = v1::GetRequest {
            database: erasure.database.clone(),
            collection: erasure.name.clone(),
            options: Some(options),
            ids: Some(ids),
            key,
            ..Default::default()
        };
        let found =
            self.router.read(call, request).await.map(|found| found.rows.unwrap_or_default());
        match found.map(|rows| convert::ids_of(rows.ids.as_ref()).len()) {
            Ok(0) => None,
            Ok(rows) => Some(format!(
                "{rows} of these ids still have live rows, which an erasure leaves; to remove them too, delete them and erase again"
            )),
            Err(error) => Some(format!("these ids may still have live rows: {error}")),
        }
    }

    async fn count_tenant(&self, call: &Call, erasure: &Erasure, key: &TenantKey) -> Result<u64> {
        let collection = self.local.engine.collection(&erasure.database, &erasure.name)?;
        let mut options = v1::ReadOptions::default();
        options.set_consistency(v1::Consistency::Strong);
        let request = v1::CountRequest {
            database: erasure.database.clone(),
            collection: erasure.name.clone(),
            options: Some(options),
            filter: Some(convert::row_filter_out(&collection.filter_of_tenant(key)?)),
        };
        Ok(self.router.read(call, request).await?.rows)
    }

    /// Says what an erasure has done, and where the rows may still be.
    async fn erased_out(
        &self,
        call: &Call,
        erasure: &Erasure,
        erased: Erased,
        warnings: Vec<String>,
    ) -> v1::EraseResponse {
        let Erased { segments, drops, objects, clones, families, marks, .. } = erased;
        let mut answer =
            v1::EraseResponse { segments, drops, objects, warnings, ..Default::default() };
        let mut snapshots = self.snapshots.list("").await.unwrap_or_else(|error| {
            answer
                .warnings
                .push(format!("snapshots may have the rows, and cannot be listed: {error}"));
            Vec::new()
        });
        let database = if erasure.database.is_empty() { "default" } else { &erasure.database };
        answer.warnings.extend(self.warn_of_other_site(database).filter(|_| erasure.only_dropped));
        let is_kin = |of: &SnapshotCollection| {
            of.family.is_some_and(|it| families.contains(&it))
                || of.descent().marks.iter().any(|mark| marks.contains(mark))
                || of.database == database && of.spec.name == erasure.name
        };
        snapshots.retain(|listed| match listed {
            Listed::Whole(manifest) => manifest.collections.iter().any(|of| is_kin(&of.collection)),
            Listed::Damaged(..) => true,
        });
        answer.snapshots.extend(snapshots.iter().filter(|of| is_listed(call, of)).map(|listed| {
            match listed {
                Listed::Whole(manifest) => manifest.id.to_string(),
                Listed::Damaged(id, _) => id.to_string(),
            }
        }));
        let shown =
            clones.iter().filter(|(database, name)| call.may(Object::Collection(database, name)));
        answer.clones.extend(shown.map(|(database, name)| format!("{database}/{name}")));
        let hidden = snapshots.len() + clones.len() - answer.snapshots.len() - answer.clones.len();
        answer.warnings.extend((hidden > 0).then(|| {
            format!(
                "{hidden} more snapshots or clones may have the rows; an admin's erase names them"
            )
        }));
        answer
    }

    pub(crate) async fn verify_collection(
        &self,
        call: &Call,
        request: v1::VerifyCollectionRequest,
    ) -> Result<v1::VerifyCollectionResponse> {
        let collection = self
            .fresh_collection(call, Name { database: &request.database, name: &request.collection })
            .await?;
        let replicas = self.lengthy(call, move |_, cancel| collection.verify(cancel)).await?;
        self.local.fits(v1::VerifyCollectionResponse {
            replicas: replicas.into_iter().map(convert::verified_replica_out).collect(),
        })
    }

    /// Checks the right on a name that need not exist. An alias gives the name of its collection.
    fn managed_name(&self, call: &Call, database: &str, name: &str) -> Result<String> {
        match self.local.engine.collection(database, name) {
            Ok(_) => call.own_name(&self.local.engine, database, name),
            Err(_) => call.require(Object::Collection(database, name)).map(|()| name.to_owned()),
        }
    }

    /// The drop of a name that has this number, or the latest.
    async fn find_drop(
        &self,
        call: &Call,
        database: &str,
        name: &str,
        id: u64,
    ) -> Result<KeptDrop> {
        let mut drops = self.lengthy(call, |engine, cancel| engine.drops(cancel)).await?;
        drops.kept.retain(|drop| may_reach(call, drop));
        let find = |name: &str| {
            drops.kept.iter().find(|of| of.is_of(database, Some(name)) && [0, of.id].contains(&id))
        };
        // The name of a dropped collection may have become an alias.
        let own = if find(name).is_some() {
            name.to_owned()
        } else {
            self.managed_name(call, database, name)?
        };
        call.require(Object::Collection(database, &own))?;
        find(&own).cloned().ok_or_else(|| match drops.silent.first() {
            Some((_, error)) => Error::unavailable(format!(
                "no node that answers has this drop of `{name}`: {error}"
            )),
            None => Error::not_found(format!(
                "no such drop of `{name}` is kept; `vicinal history` lists those that are, and those of a dropped database only to an admin"
            )),
        })
    }

    async fn bring_alias_back(
        &self,
        call: &Call,
        database: &str,
        alias: &str,
        name: &str,
    ) -> Result<()> {
        if !call.may(Object::Collection(database, alias))
            || self.local.engine.collection(database, alias).is_ok()
        {
            return Err(Error::conflict("its name is taken, or not yours to manage"));
        }
        let [database, alias, name] = [database, alias, name].map(str::to_owned);
        self.change(call, None, move |engine, _| engine.set_alias(&database, &alias, &name, None))
            .await
            .map(drop)
    }

    /// Runs work that may take long. It stops when the client goes away.
    async fn lengthy<T: Send + 'static>(
        &self,
        call: &Call,
        work: impl FnOnce(&Engine, &Cancel) -> Result<T> + Send + 'static,
    ) -> Result<T> {
        let permit = self.history_calls.take(call).map_err(|held| {
            Error::exhausted(format!("{held} calls of history are at work, which is the limit; try again when one has ended"))
                .because(Reason::Busy)
        })?;
        let cancel = call.cancel(&self.local.clock, 0, None);
        let until = cancel.cancel().clone();
        let outcome = self
            .changing(call, &cancel, move |engine| {
                let _permit = permit;
                work(engine, &until)
            })
            .await;
        // The handler goes on, and its outcome counts.
        call.record().facts.lock().change_outcome = None;
        outcome
    }
}

fn erase_and_warn(
    engine: &Engine,
    erasure: &Erasure,
    cancel: &Cancel,
) -> Result<(Erased, Vec<String>)> {
    let erased = engine.erase(erasure, cancel)?;
    let warnings = warnings_of(&erased, &engine.cluster_status().nodes);
    Ok((erased, warnings))
}

fn warnings_of(erased: &Erased, nodes: &[NodeStatus]) -> Vec<String> {
    let spared = "drops of an earlier database of this name stay; an admin's erase removes them";
    let names = "the ids and shard keys of the rows stay on the disk for history.keep_s, since history.store_erased_ids is set";
    let untold =
        "below feature level 18 the feed does not tell of an erasure, so erase on a standby too";
    let fixed = [
        (erased.spared > 0).then_some(spared),
        erased.stores_names.then_some(names),
        (!erased.is_noted).then_some(untold),
    ];
    // Nodes of earlier releases are among these, because they refuse the question.
    let unfinished = erased.snapshotting.iter().map(|node| {
        match nodes.iter().find(|it| it.node == *node && it.level < WHOLE_ERASURE_LEVEL) {
            Some(NodeStatus { version, .. }) => format!(
                "node {node} runs release {version}, whose erasures can leave rows behind; erase again when all nodes are upgraded"
            ),
            None => format!(
                "a snapshot that node {node} has not finished may have the rows; erase again later to learn its id"
            ),
        }
    });
    let lost = erased.lost_packs.first().map(|first| {
        let others = match erased.lost_packs.len() - 1 {
            0 => String::new(),
            count => format!(" and {count} more"),
        };
        format!(
            "the store does not have {first}{others}, so those rows could not be removed from it; if a disk of the store is not mounted, mount it and erase again"
        )
    });
    fixed.into_iter().flatten().map(str::to_owned).chain(lost).chain(unfinished).collect()
}

/// Grants go by name, and the name of a dropped database may have gone to somebody else.
fn may_reach(call: &Call, drop: &KeptDrop) -> bool {
    !drop.is_orphan || call.has(Right::Admin, Object::Everything)
}

/// Tells the audit log which writes an undo takes back. That log holds no filters.
fn note_undo(call: &Call, request: &v1::UndoRequest, now_us: u64) -> Result<()> {
    let key = request.key.clone().map(convert::key_in).transpose()?;
    let since_us = convert::moment_in(request.since_us, request.ago_us, now_us)?;
    call.add_details(request.dry_run.then_some("dry run"));
    call.add_details(key.map(|key| format!("tenant {key}")));
    call.add_details(request.filter.as_ref().map(|_| "with a filter"));
    call.add_details(since_us.map(|since_us| format!("since_us {since_us}")));
    let positions = request.positions.iter();
    call.add_details(positions.map(|write| format!("write {}:{}", write.shard, write.index)));
    Ok(())
}
