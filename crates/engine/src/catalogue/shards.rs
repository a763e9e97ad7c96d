//! The shards of one collection, as requests use them.
//!
//! A read gets one view with the segments of all shards. Everything that merges segments then
//! merges shards as well. If shards lie on several nodes, each node reads a part: some of the shards.

mod tenants;

pub(crate) use tenants::Moments;

use crate::request::Collection;
use arc_swap::ArcSwapOption;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use vicinal_segment::{RowNames, View};
use vicinal_shard::{RowPlace, Shard};
use vicinal_types::{Error, ErrorKind, GroupId, Result, SlotRange};
use xxhash_rust::xxh3::xxh3_64_with_seed;

/// Parts of one collection whose views are kept. A new part pushes out the oldest.
const PARTS_KEPT_MAX: usize = 32;

/// Counts the sets of shards that were made.
static SETS_MADE: AtomicU64 = AtomicU64::new(0);

/// A set's view numbers begin this many bits above those of the set before.
const SET_SHIFT: u32 = 40;

/// A shard, or why it could not be opened.
pub(crate) type OpenedShard = Result<Arc<Shard>, (ErrorKind, String)>;

/// One shard of a collection.
#[derive(Clone)]
pub(crate) struct Member {
    pub(crate) group: GroupId,
    pub(crate) slots: SlotRange,
    /// The split count that its views and writes must have.
    pub(crate) splits: u32,
    pub(crate) opened: OpenedShard,
}

/// The shards of a collection.
pub(crate) struct Shards {
    collection: Arc<Collection>,
    /// In the order of their slots. Every slot belongs to one of them, unless this is a part.
    members: Vec<Member>,
    is_part: bool,
    /// Added to the view numbers. A shard that is opened anew counts its views from the start.
    first_number: u64,
    /// The parts that were read lately, so that their reads share a view too.
    parts: Mutex<Vec<Arc<Shards>>>,
    /// The last view over several shards. Reads share it until one of the shards changes.
    joined: ArcSwapOption<Joined>,
}

struct Joined {
    /// The number of each open shard's own view.
    numbers: Vec<u64>,
    view: Arc<View>,
}

/// Whether the error is temporary, so that opening may succeed without a restart.
pub(super) fn is_passing(kind: ErrorKind) -> bool {
    match kind {
        ErrorKind::Unavailable | ErrorKind::Exhausted => true,
        ErrorKind::Invalid
        | ErrorKind::NotFound
        | ErrorKind::AlreadyExists
        | ErrorKind::Conflict
        | ErrorKind::Deadline
        | ErrorKind::Cancelled
        | ErrorKind::Unauthenticated
        | ErrorKind::Denied
        | ErrorKind::Corrupt
        | ErrorKind::Internal => false,
    }
}

impl Member {
    /// Refuses a view with other slots than the catalogue's. Both change at nearly the same time.
    #[inline]
    fn check_splits<V: std::ops::Deref<Target = View>>(&self, view: V) -> Result<V> {
        if view.splits == self.splits {
            return Ok(view);
        }
        let reason = format!("shard {} is ending a split on this node; retry", self.group);
        Err(Error::unavailable(reason).retry_after(std::time::Duration::from_millis(10)))
    }
}

impl Shards {
    pub(super) fn new(collection: Arc<Collection>, members: Vec<Member>) -> Arc<Self> {
        let first_number = SETS_MADE.fetch_add(1, Ordering::Relaxed) << SET_SHIFT;
        let (parts, joined) = (Mutex::default(), ArcSwapOption::empty());
        Arc::new(Self { collection, members, is_part: false, first_number, parts, joined })
    }

    /// Some of the shards, for reads. `groups` is sorted and has no repetitions.
    ///
    /// # Errors
    /// `Unavailable` if the collection lacks one of them.
    pub(crate) fn part(&self, groups: &[GroupId]) -> Result<Arc<Self>> {
        let is_asked = |member: &Member| groups.binary_search(&member.group).is_ok();
        let is_it = |part: &&Arc<Self>| {
            part.members.len() == groups.len() && part.members.iter().all(is_asked)
        };
        let mut parts = self.parts.lock();
        if let Some(part) = parts.iter().find(is_it) {
            return Ok(Arc::clone(part));
        }
        let members: Vec<_> = self.members.iter().filter(|of| is_asked(of)).cloned().collect();
        if members.len() < groups.len() {
            let name = &self.collection.spec.name;
            return Err(Error::unavailable(format!(
                "collection `{name}` has other shards than this read asks for; try again"
            )));
        }
        let numbers: Vec<u8> = groups.iter().flat_map(|group| group.0.to_le_bytes()).collect();
        let part = Arc::new(Self {
            collection: Arc::clone(&self.collection),
            members,
            is_part: true,
            first_number: xxh3_64_with_seed(&numbers, self.first_number),
            parts: Mutex::default(),
            joined: ArcSwapOption::empty(),
        });
        if parts.len() == PARTS_KEPT_MAX {
            parts.remove(0);
        }
        parts.push(Arc::clone(&part));
        Ok(part)
    }

    /// Whether these are the shards of a part, whose answers will be merged with others.
    pub(crate) fn is_part(&self) -> bool {
        self.is_part
    }

    /// Estimates how many of the collection's `rows` these shards have.
    pub(crate) fn share_of(&self, rows: u64) -> u64 {
        let share = |member: &Member| member.slots.share_of(rows);
        if self.is_part { self.members.iter().map(share).sum() } else { rows }
    }

    /// All shards, open or not, in the order of their slots.
    pub(crate) fn members(&self) -> &[Member] {
        &self.members
    }

    /// The shard of a collection that has no other.
    pub(crate) fn only(&self) -> Option<&Member> {
        match &self.members[..] {
            [only] if only.slots == SlotRange::ALL => Some(only),
            _ => None,
        }
    }

    /// The shards that are open.
    pub(crate) fn open(&self) -> impl Iterator<Item = &Arc<Shard>> + Clone {
        self.members.iter().filter_map(|member| member.opened.as_ref().ok())
    }

    /// All shards.
    ///
    /// # Errors
    /// Why one of them could not be opened.
    pub(crate) fn all(&self) -> Result<impl Iterator<Item = &Arc<Shard>> + Clone> {
        self.members.iter().try_for_each(|member| self.shard(member).map(drop))?;
        Ok(self.open())
    }

    /// The shard of a member.
    ///
    /// # Errors
    /// Why it could not be opened.
    pub(crate) fn shard<'a>(&self, member: &'a Member) -> Result<&'a Arc<Shard>> {
        member.opened.as_ref().map_err(|(kind, reason)| {
            let (name, Member { group, slots, .. }) = (&self.collection.spec.name, member);
            let what = match self.only() {
                Some(_) => format!("collection `{name}`"),
                None => format!("shard {group} of collection `{name}`, with slots {slots},"),
            };
            let outlook = if is_passing(*kind) { "; this is tried again every second" } else { "" };
            Error::new(*kind, format!("{what} could not be opened: {reason}{outlook}"))
        })
    }

    /// The place among the members of the shard that owns a slot.
    fn owner_of(&self, slot: u16) -> Option<usize> {
        let owner = self.members.partition_point(|member| member.slots.last() < slot);
        self.members.get(owner).is_some_and(|member| member.slots.contains(slot)).then_some(owner)
    }

    /// The shards that own some of the rows, each with the places of its rows in ascending order.
    pub(crate) fn cut(&self, names: RowNames<'_>) -> Vec<(&Member, Vec<u32>)> {
        let mut places: BTreeMap<usize, Vec<u32>> = BTreeMap::new();
        for (at, name) in (0_u32..).zip(names.iter()) {
            if let Some(owner) = self.owner_of(name.slot()) {
                places.entry(owner).or_default().push(at);
            }
        }
        places.into_iter().map(|(owner, places)| (&self.members[owner], places)).collect()
    }

    /// The segments of all shards. The view has every write that was acknowledged before the call.
    ///
    /// # Errors
    /// If no shard is open. Without `partial_ok`, also if one is not open or is damaged.
    pub(crate) fn view(&self, partial_ok: bool) -> Result<Arc<View>> {
        self.wake();
        let view = match self.only() {
            Some(only) => only.check_splits(self.shard(only)?.view())?,
            None => self.shared_view()?,
        };
        self.check(&view, partial_ok).map(|()| view)
    }

    /// Like [`view`](Self::view), and all shards are as they were at one moment.
    pub(crate) fn view_at_once(&self, partial_ok: bool) -> Result<Arc<View>> {
        if self.only().is_some() {
            return self.view(partial_ok);
        }
        self.wake();
        let view = self.join_all(&Shard::views_at_once(self.open().map(Arc::as_ref)))?;
        self.check(&view, partial_ok).map(|()| view)
    }

    /// A number that changes whenever the view does. Different parts have different numbers.
    ///
    /// # Errors
    /// If no shard is open.
    pub(crate) fn view_number(&self) -> Result<u64> {
        self.check_any_open()?;
        // A shard that opens late changes the view, even if its own number is still zero.
        let sum: u64 = self.open().map(|shard| shard.view_number() + 1).sum();
        Ok(self.first_number.wrapping_add(sum))
    }

    /// Where the live rows of the ids are, in the order of the ids. The view has only their shards.
    ///
    /// # Errors
    /// As [`view`](Self::view), for those shards.
    pub(crate) fn locate(
        &self,
        names: RowNames<'_>,
        partial_ok: bool,
    ) -> Result<(Arc<View>, Vec<RowPlace>)> {
        self.wake();
        let (view, places) = match self.only() {
            Some(only) => {
                let (view, places) = self.shard(only)?.locate(names);
                (only.check_splits(view)?, places)
            }
            None => self.locate_in_several(names, partial_ok)?,
        };
        if !partial_ok {
            view.check_whole()?;
        }
        Ok((view, places))
    }

    /// Fails if there is nothing to answer from.
    pub(crate) fn check_any_open(&self) -> Result<()> {
        if self.open().next().is_some() { Ok(()) } else { self.all().map(drop) }
    }

    /// Lets go of an outdated view, which would keep replaced segments. Call this after a shard
    /// has changed.
    pub(crate) fn tidy(&self) {
        if self.joined.load().as_ref().is_some_and(|joined| !self.is_current(joined)) {
            self.joined.store(None);
        }
        let parts = self.parts.lock().clone();
        parts.iter().for_each(|part| part.tidy());
    }

    /// A read may give the shards work, and needs to know which of their pages are in memory.
    fn wake(&self) {
        self.open().for_each(|shard| shard.wake());
    }

    fn check(&self, view: &View, partial_ok: bool) -> Result<()> {
        if view.damaged.is_empty() {
            return Ok(());
        }
        if partial_ok { self.check_any_open() } else { self.all().and_then(|_| view.check_whole()) }
    }

    fn is_current(&self, joined: &Joined) -> bool {
        self.open().map(|shard| shard.view_number()).eq(joined.numbers.iter().copied())
    }

    fn shared_view(&self) -> Result<Arc<View>> {
        if let Some(joined) = self.joined.load().as_ref().filter(|of| self.is_current(of)) {
            return Ok(Arc::clone(&joined.view));
        }
        let views: Vec<_> = self.open().map(|shard| shard.view()).collect();
        let (numbers, view) = (views.iter().map(|of| of.number).collect(), self.join_all(&views)?);
        self.joined.store(Some(Arc::new(Joined { numbers, view: Arc::clone(&view) })));
        Ok(view)
    }

    /// Joins the views of the open shards. The others count as damaged.
    fn join_all(&self, views: &[Arc<View>]) -> Result<Arc<View>> {
        let mut all = View::default();
        let open = self.members.iter().filter(|member| member.opened.is_ok());
        open.zip(views).try_for_each(|(member, view)| append(&mut all, member, view))?;
        let failures = self.members.iter().filter_map(|member| self.shard(member).err());
        all.damaged.extend(failures.map(|error| error.to_string()));
        Ok(Arc::new(all))
    }

    fn locate_in_several(
        &self,
        names: RowNames<'_>,
        partial_ok: bool,
    ) -> Result<(Arc<View>, Vec<RowPlace>)> {
        self.check_any_open()?;
        let (mut all, mut found) = (View::default(), Vec::new());
        for (member, places) in self.cut(names) {
            if partial_ok && member.opened.is_err() {
                continue;
            }
            let places = places.into_iter().map(|at| at as usize);
            let (view, rows) = self.shard(member)?.locate_among(names, places);
            let before = all.segments.len();
            found
                .extend(rows.into_iter().map(|of| RowPlace { segment: before + of.segment, ..of }));
            append(&mut all, member, &view)?;
        }
        found.sort_unstable_by_key(|place| place.asked);
        Ok((Arc::new(all), found))
    }
}

fn append(all: &mut View, member: &Member, view: &View) -> Result<()> {
    let (group, view) = (member.group, member.check_splits(view)?);
    all.number += view.number;
    all.ends.extend_from_slice(&view.ends);
    all.segments.extend_from_slice(&view.segments);
    all.damaged.extend(view.damaged.iter().map(|reason| format!("shard {group}: {reason}")));
    Ok(())
}
