//! Gives each collection of the primary a copy of the same name, and a task that follows it.

use super::beside::Beside;
use super::follower::{CLOCKS_APART_US, End, Follower};
use super::keeping::Gap;
use super::site::{Catalogue, Place, Route, Sites};
use super::state::{Copied, State};
use super::{TICK, declaration, erasing, role};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use tokio::sync::Semaphore;
use tokio::task::JoinHandle;
use vicinal_client::proto::LastErasure;
use vicinal_client::{Code, Cursor, Error};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output;
use vicinal_types::{Clock as _, SystemClock};

/// Collections that are copied at once. A server allows 16 exports, and others need some too.
const COMPARISONS_MAX: usize = 4;

/// What a sync is asked for.
#[derive(Default)]
pub(super) struct Options {
    /// Whether it ends when all has caught up, or at the first failure.
    pub(super) ends: bool,
    /// Whether it begins by comparing all rows.
    pub(super) repairs: bool,
    /// Whether it takes over collections that have rows.
    pub(super) overwrites: bool,
    pub(super) has_role: bool,
    pub(super) has_access: bool,
    /// The snapshot that the standby was restored from, and its store.
    pub(super) snapshot: Option<String>,
    pub(super) store: String,
}

struct Survey<'a> {
    options: &'a Options,
    sites: Arc<Sites>,
    state: &'a Arc<State>,
    turns: Arc<Semaphore>,
    /// By the number of the primary's collection.
    tasks: BTreeMap<u32, Task>,
    /// With `--once`: the collections that have caught up.
    done: BTreeSet<u32>,
    standby: Catalogue,
}

struct Task {
    route: Route,
    copy_id: u32,
    end: JoinHandle<vicinal_client::Result<End>>,
}

impl Drop for Task {
    fn drop(&mut self) {
        self.end.abort();
    }
}

/// If it ends, it returns the number of collections that have caught up.
pub(super) async fn run(
    options: &Options,
    sites: &Arc<Sites>,
    state: &Arc<State>,
) -> Result<usize, Failure> {
    if options.repairs {
        state.known().copies.values_mut().for_each(|copy| copy.cursor = None);
    }
    let turns = Arc::new(Semaphore::new(COMPARISONS_MAX));
    let (tasks, done, standby) = Default::default();
    let mut survey =
        Survey { options, sites: Arc::clone(sites), state, turns, tasks, done, standby };
    let mut beside = Beside::new(options.has_access);
    loop {
        let listed_us = SystemClock.unix_micros();
        match sites.check_successor().await.and(sites.catalogues().await) {
            Ok([primary, standby]) => {
                // A demoted primary may have what was dropped or erased while it was away.
                if options.overwrites && state.known().listed_us == 0 {
                    let own = standby
                        .collections
                        .keys()
                        .filter(|at| !primary.collections.contains_key(at));
                    own.for_each(|place| {
                        output::note(format_args!("{place}: only on the standby, where it stays"))
                    });
                }
                survey.standby = standby;
                state.known().list(&primary, listed_us);
                let outcome = survey.round(&primary).await;
                let outcome = outcome.and(survey.learn_lineages().await);
                let outcome = outcome.and(beside.follow(sites, &primary).await);
                let outcome = outcome.and(survey.erase_dropped().await);
                survey.note(None, outcome.err())?;
                if options.ends && primary.collections.values().all(|id| survey.done.contains(id)) {
                    return Ok(survey.done.len());
                }
            }
            Err(error @ Error::Invalid(_)) => return Err(error.into()),
            Err(error) => survey.note(None, Some(error.into()))?,
        }
        if !options.ends {
            tokio::time::sleep(TICK).await;
        }
    }
}

impl Survey<'_> {
    async fn round(&mut self, primary: &Catalogue) -> Result<(), Failure> {
        self.reap().await?;
        for (place, id) in &primary.collections {
            if !self.tasks.contains_key(id)
                && !self.done.contains(id)
                && let Err(failure) = self.start(place, *id).await
            {
                self.note(Some(place), Some(failure))?;
            }
        }
        self.reap().await?;
        for (alias, target) in &primary.aliases {
            // An alias must not lead to half a copy.
            let copy = primary.collections.get(target).and_then(|id| self.copy(*id));
            let is_ready =
                copy.is_some_and(|of| of.is_whole && self.place_of(of.id).as_ref() == Some(target));
            if is_ready
                && self.standby.aliases.get(alias) != Some(target)
                && self.vacate(alias).await?
            {
                let client = self.sites.standby.database(&alias.database);
                client.set_alias(&alias.name, &target.name).await?;
            }
        }
        for name in
            primary.databases.keys().filter(|name| !self.standby.databases.contains_key(*name))
        {
            if primary.collections.keys().all(|place| place.database != *name) {
                self.sites.standby.client.create_database(name).await?;
            }
        }
        Ok(())
    }

    /// By them an erasure on the standby names the copies of the primary's clones.
    async fn learn_lineages(&self) -> Result<(), Failure> {
        let lacks = |copy: &Copied| copy.name.is_some() && copy.lineage == 0;
        if self.options.has_role && self.state.known().copies.values().any(lacks) {
            for lineage in self.sites.primary.client.standby().await?.lineages {
                let mut known = self.state.known();
                known
                    .copies
                    .entry(lineage.collection_id)
                    .and_modify(|of| of.lineage = lineage.mark);
            }
        }
        Ok(())
    }

    /// Erases the copies whose originals were dropped and erased, and forgets those that somebody has dropped.
    async fn erase_dropped(&self) -> Result<(), Failure> {
        let is_kept = |id: &u32, copy: &Copied| copy.name.is_none() && !self.tasks.contains_key(id);
        let mut kept = self.state.known().copies.clone();
        kept.retain(|id, copy| is_kept(id, copy));
        if kept.is_empty() || !self.options.has_role {
            return Ok(());
        }
        let primary = self.sites.primary.client.standby().await?;
        primary.last_erasures.iter().for_each(|last| self.note_missed(last));
        // After an undrop, the earlier copy serves until the new one is whole.
        let is_whole = self.state.known().is_whole();
        let erased = primary.erased_collections;
        for (id, copy) in kept {
            if let Some(place) = self.place_of(copy.id) {
                let Some(erased) = erased.iter().find(|of| of.collection_id == id) else {
                    continue;
                };
                if !erasing::is_copy_of(&place, erased) {
                    output::note(format_args!(
                        "{place}: it stays, though a collection with its number and another name was erased; if that was its original, drop it with --erase"
                    ));
                    self.state.known().retire(id);
                    continue;
                }
                self.state.known().copies.entry(id).and_modify(|copy| copy.owes_erasure = true);
                if !is_whole {
                    continue;
                }
                erasing::erase_whole(&self.sites.standby, &place).await?;
            } else {
                output::note(
                    "a kept copy was dropped on the standby, so no erasure of the primary reaches it; unless it was dropped with --erase, `vicinal history` lists it there, and `vicinal erase` removes it",
                );
            }
            self.state.known().copies.remove(&id);
        }
        Ok(())
    }

    /// Marks the copy of a dropped collection, if the feed may have ended before it told of an erasure.
    fn note_missed(&self, last: &LastErasure) {
        let mut known = self.state.known();
        let Some(copy) = known.copies.get_mut(&last.collection_id) else { return };
        let is_missed =
            !copy.is_whole || last.time_us.unsigned_abs() + CLOCKS_APART_US > copy.in_step_us;
        if let Some(place) = self.place_of(copy.id).filter(|_| is_missed && !copy.owes_erasure) {
            copy.owes_erasure = true;
            output::note(format_args!(
                "{place}: it may have rows that were erased just before its original was dropped; drop it with --erase"
            ));
        }
    }

    /// A failure ends `--once`. Otherwise the work is tried again, and the rest goes on.
    fn note(&self, place: Option<&Place>, failure: Option<Failure>) -> Result<(), Failure> {
        let start = place.map(|place| format!("{place}: ")).unwrap_or_default();
        match failure.map(|failure| Failure::new(format!("{start}{failure}"))) {
            Some(failure) if self.options.ends => return Err(failure),
            failure => self.state.note(start.trim_end_matches(": "), failure),
        }
        Ok(())
    }

    /// Takes the tasks that have ended or have lost their copy. With `--once` it waits for all.
    async fn reap(&mut self) -> Result<(), Failure> {
        let is_lost = |of: &Task| self.standby.collections.get(&of.route.copy) != Some(&of.copy_id);
        self.tasks.retain(|_, task| !is_lost(task));
        let has_ended = |_: &u32, task: &mut Task| self.options.ends || task.end.is_finished();
        for (id, mut task) in Vec::from_iter(self.tasks.extract_if(.., has_ended)) {
            match (&mut task.end).await.expect("a follower does not panic") {
                Ok(End::InStep) => drop(self.done.insert(id)),
                Ok(End::Moved) => {}
                Ok(End::Unfit) => self.state.known().retire(id),
                Err(error) => self.note(Some(&task.route.original), Some(error.into()))?,
            }
        }
        Ok(())
    }

    fn copy(&self, id: u32) -> Option<Copied> {
        self.state.known().copies.get(&id).cloned()
    }

    fn place_of(&self, copy_id: u32) -> Option<Place> {
        self.standby.collections.iter().find(|(_, id)| **id == copy_id).map(|(at, _)| at.clone())
    }

    /// The number of the standby's collection at a name, if this sync has made it or taken it over.
    fn copy_at(&self, place: &Place) -> Option<u32> {
        let id = *self.standby.collections.get(place)?;
        self.state.known().copies.values().any(|copy| copy.id == id).then_some(id)
    }

    /// The number of any other collection there.
    fn stranger_at(&self, place: &Place) -> Option<u32> {
        self.standby.collections.get(place).copied().filter(|_| self.copy_at(place).is_none())
    }

    async fn start(&mut self, place: &Place, id: u32) -> Result<(), Failure> {
        let known = self.copy(id).and_then(|copy| self.place_of(copy.id));
        let is_new = known.is_none();
        let own = match known {
            Some(own) => own,
            None => self.claim(place, id).await?,
        };
        let copy = self.copy(id).expect("it is claimed");
        // The state must name it, and say whether it is whole, before it gets a row.
        if is_new || copy.cursor.is_none() {
            role::store(&self.sites, self.state).await?;
        }
        let mut route = Route { id, original: place.clone(), copy: own };
        // Without a cursor it may lack rows, and must not pass for its original.
        if route.copy != *place && copy.cursor.is_some() {
            if !self.take_name(&route, &copy).await? {
                return Ok(());
            }
            route.copy = place.clone();
        }
        let follower = Follower {
            sites: Arc::clone(&self.sites),
            state: Arc::clone(self.state),
            turns: Arc::clone(&self.turns),
            route: route.clone(),
            ends: self.options.ends,
        };
        self.tasks.insert(id, Task { route, copy_id: copy.id, end: tokio::spawn(follower.run()) });
        Ok(())
    }

    /// Gives a copy the name of its original. False while another task still writes there.
    async fn take_name(&mut self, route: &Route, copy: &Copied) -> Result<bool, Failure> {
        let Route { original: place, copy: own, .. } = route;
        if !self.vacate(place).await? {
            return Ok(false);
        }
        // An application may have made its collection while the copy was filled.
        if let Some(id) = self.stranger_at(place).filter(|_| !copy.is_whole) {
            let rows = self.sites.standby.collection(place).describe().await?.rows;
            if rows > 0 && !self.options.overwrites {
                return Err(Failure::new(format!(
                    "the standby has {rows} rows here that this sync did not copy, so the copy stays in {own}; rename that collection, or give --overwrite to put it aside"
                )));
            }
            self.rename(place, &self.free_name(place, id)).await?;
        }
        // Aliases that the primary has dropped may hold the name, or hold the copy in its database.
        let leaves = |of: &Place| of == own && of.database != place.database;
        for (alias, _) in
            self.standby.aliases.extract_if(.., |alias, of| alias == place || leaves(of))
        {
            self.sites.standby.database(&alias.database).drop_alias(&alias.name).await?;
        }
        self.rename(own, place).await?;
        Ok(true)
    }

    /// Moves the copy of another collection away from a name. False while its task still writes there.
    async fn vacate(&mut self, place: &Place) -> Result<bool, Failure> {
        if self.tasks.values().any(|task| task.route.copy == *place) {
            return Ok(false);
        }
        if let Some(id) = self.copy_at(place) {
            self.rename(place, &self.free_name(place, id)).await?;
        }
        Ok(true)
    }

    /// Where a collection is put aside. After a fail-over, the other site's numbers have come here too.
    fn free_name(&self, place: &Place, id: u32) -> Place {
        let mut names = (u64::from(id)..u64::MAX).map(|number| place.kept(number));
        names.find(|name| !self.standby.collections.contains_key(name)).expect("one is free")
    }

    async fn rename(&mut self, from: &Place, to: &Place) -> Result<(), Failure> {
        self.sites.standby.collection(from).move_to(&to.database, &to.name).await?;
        output::note(format_args!("{from}: the standby's copy is now named {to}"));
        let id = self.standby.collections.remove(from).expect("the survey has seen it");
        self.standby.collections.insert(to.clone(), id);
        for target in self.standby.aliases.values_mut().filter(|target| **target == *from) {
            target.clone_from(to);
        }
        Ok(())
    }

    /// Makes or takes over a collection, and says where it is.
    async fn claim(&mut self, place: &Place, id: u32) -> Result<Place, Failure> {
        let mut partial = (id..u32::MAX).map(|number| place.partial(number));
        let mut own = match self.stranger_at(place) {
            Some(_) => place.clone(),
            None => partial.find(|name| self.copy_at(name).is_none()).expect("one is free"),
        };
        let mut cursor = None;
        if self.stranger_at(&own).is_some() {
            let rows = self.sites.standby.collection(&own).describe().await?.rows;
            cursor = self.restored(&own, rows).await?;
            if rows > 0 && cursor.is_none() && !self.options.overwrites {
                return Err(Failure::new(format!(
                    "the standby has {rows} rows in {own} that this sync did not copy; name the --snapshot that has exactly these, or give --overwrite to replace them"
                )));
            }
        } else {
            own = self.create(place, own).await?;
        }
        let (name, in_step_us) = (Some(place.to_string()), SystemClock.unix_micros());
        let copy = Copied {
            id: self.standby.collections[&own],
            name,
            cursor,
            in_step_us,
            is_whole: false,
            gap: Gap::Unknown,
            owes_erasure: false,
            lineage: 0,
        };
        self.state.known().copies.insert(id, copy);
        self.state.known().missing.remove(&place.to_string());
        Ok(own)
    }

    /// Makes an empty copy, and says where it is. A key may have a right only to the original's name.
    async fn create(&mut self, place: &Place, partial: Place) -> Result<Place, Failure> {
        let original = self.sites.primary.collection(place).declaration().await?;
        let client = self.sites.standby.database(&place.database);
        let spec = |name: &Place| declaration::for_standby(original.clone(), name);
        let mut own = partial;
        let mut made = client.create(spec(&own).into()).await;
        let is_denied = made.as_ref().is_err_and(|error| error.code() == Code::PermissionDenied);
        if is_denied && !self.standby.collections.contains_key(place) {
            made = Ok(client.create(spec(place).into()).await?);
            output::note(format_args!(
                "{place}: the standby's key may not make {own}, so readers see the copy while it is filled"
            ));
            own = place.clone();
        }
        self.standby.collections.insert(own.clone(), made?);
        Ok(own)
    }

    /// The cursor of a collection in the snapshot, if it has so many rows there.
    async fn restored(&self, place: &Place, rows: u64) -> Result<Option<String>, Failure> {
        let Some(id) = &self.options.snapshot else { return Ok(None) };
        let store = &self.options.store;
        let all = self.sites.standby.client.list_snapshots(store).await?;
        let missing =
            || Failure::new(format!("the store has no snapshot with the id `{id}`; check --store"));
        let mut parts = all.into_iter().find(|of| of.id == *id).ok_or_else(missing)?.collections;
        parts.retain(|of| of.database == place.database && of.collection == place.name);
        let part = parts.pop().filter(|of| of.rows == rows && !of.cursor.is_empty());
        Ok(part.map(|of| Cursor(of.cursor).to_string()))
    }
}
