//! Clones of earlier moments, held against the states that the model remembers.

use super::check::{Expected, differs};
use super::step::Step;
use super::world::{Collection, World, rows_of};
use crate::blocking::wait_for;
use std::collections::BTreeMap;
use vicinal_engine::{Changed, Changes, Engine, Erasure, FeedStart, FeedVersions};
use vicinal_storage::SimDisk;
use vicinal_types::{Cancel, Error, ErrorKind, Ids, Result};

const CLONE: &str = "then";

impl World {
    /// Lets an earlier state follow one change of the catalogue, since a clone has today's columns.
    pub(crate) fn follow(&mut self, today: &Self) {
        self.collections.retain(|name, _| today.collections.contains_key(name));
        for (name, Collection { extras, rows }) in &mut self.collections {
            if *extras != today.collections[name].extras {
                extras.clone_from(&today.collections[name].extras);
                for row in rows.values_mut() {
                    let value = |(name, default): (&String, _)| {
                        (name.clone(), *row.extras.get(name).unwrap_or(default))
                    };
                    row.extras = extras.iter().map(value).collect();
                }
            }
        }
    }
}

/// Brings the latest drop of a name back.
pub(crate) fn undrop(engine: &Engine, name: &str, into: &str, cancel: &Cancel) -> Result<u64> {
    let drop = engine.drops(cancel)?.kept.into_iter().find(|of| of.name == name);
    Ok(engine.undrop(&drop.ok_or_else(|| Error::not_found("no drop"))?, into, None, cancel)?.rows)
}

pub(crate) fn erasure(name: &str) -> Erasure {
    Erasure { name: name.to_owned(), ..Erasure::default() }
}

/// Erases every collection and every drop, so that the store needs only the packs of segments.
pub(crate) fn erase_all(engine: &Engine, cancel: &Cancel) -> Result<()> {
    let live = engine.collections("").into_iter().map(|of| of.spec.name.clone());
    let names = live.chain(engine.drops(cancel)?.kept.into_iter().map(|of| of.name));
    std::collections::BTreeSet::from_iter(names).iter().try_for_each(|name| {
        engine
            .erase(
                &Erasure { only_dropped: engine.collection("", name).is_err(), ..erasure(name) },
                cancel,
            )
            .map(drop)
    })
}

/// Panics unless the feed alone gives each collection whose first write is in reach. Returns how many those are.
pub(crate) fn check_feeds(engine: &Engine, found: &World) -> usize {
    let check = |name: &str, expected: &Collection, versions: FeedVersions| {
        let of = engine.collection("", name).expect("it was just read");
        let (mut start, mut rows) = (FeedStart::Since(0), BTreeMap::new());
        loop {
            let asked =
                Changes { start, versions, filter: None, columns: Vec::new(), bytes_max: 8_000 };
            let page = match wait_for(|done| of.changes(asked, Cancel::never(), done)) {
                Err(error) if error.earliest_micros().is_some_and(|micros| micros > 0) => {
                    return false;
                }
                page => page.expect("a page of the feed"),
            };
            for change in page.changes {
                match change.what {
                    Changed::Written(written) => rows.extend(rows_of(&written, &of.spec.schema)),
                    // Nothing is written meanwhile, so a live version has no later change.
                    Changed::Deleted(Ids::Int(ids), _) if versions == FeedVersions::Live => {
                        assert!(ids.iter().all(|id| !rows.contains_key(id)), "{ids:?}")
                    }
                    Changed::Deleted(Ids::Int(ids), _) => {
                        // Erased rows come only as deletes. The feed then reaches further than an undo.
                        let unknown = ids.iter().filter(|id| rows.remove(*id).is_none()).count();
                        let reach =
                            || of.history(&Cancel::never()).expect("a past").earliest_micros;
                        assert!(unknown == 0 || reach() > 0, "{ids:?}")
                    }
                    Changed::Deleted(..) => panic!("integer ids"),
                }
            }
            if page.is_caught_up {
                assert_eq!(rows, expected.rows, "the feed of {name}");
                return true;
            }
            start = FeedStart::After(page.cursor);
        }
    };
    let both = [FeedVersions::All, FeedVersions::Live];
    let all = found.collections.iter();
    all.filter(|(name, rows)| both.iter().all(|versions| check(name, rows, *versions))).count()
}

/// After one crash in four, clones a collection as it was after some acknowledged step. The clone joins the world.
pub(super) fn check_clone(
    engine: &Engine,
    disk: &SimDisk,
    expected: &Expected<'_>,
    mut found: World,
) -> Result<World, String> {
    let (done, random) =
        (expected.done.len(), usize::try_from(disk.fingerprint()).expect("64 bits"));
    if expected.driver.options.history.keep.is_zero() || !(random >> 48).is_multiple_of(4) {
        return Ok(found);
    }
    check_feeds(engine, &found);
    let at = random % (done + 1);
    let mut then = expected.worlds[at].clone();
    expected.worlds[at..=done].iter().chain([&found]).for_each(|later| then.follow(later));
    let count = then.collections.len().max(1);
    let Some((name, rows)) = then.collections.into_iter().nth((random >> 32) % count) else {
        return Ok(found);
    };
    let mut later = expected.done[at..].iter().chain(expected.under_way.map(|(step, _)| step));
    let may_be_lost = expected.has_failed || later.any(|step| matches!(step, Step::Erase(_)));
    let micros = Some(expected.moments[at - 1]);
    match engine
        .collection("", &name)
        .and_then(|of| of.clone_as(CLONE, micros, &expected.driver.begin_call()))
    {
        Err(error) if error.kind() == ErrorKind::Invalid && may_be_lost => return Ok(found),
        cloned => {
            cloned.map_err(|error| format!("no clone of {name} after {at} steps: {error}"))?
        }
    };
    found.collections.insert(CLONE.to_owned(), rows);
    let read = World::read(engine).map_err(|error| format!("the clone cannot be read: {error}"))?;
    if read == found {
        Ok(found)
    } else {
        Err(differs(&format!("the clone of {name} after {at} steps"), &read, &[&found]))
    }
}
