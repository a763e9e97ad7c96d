//! The checks that must pass after a crash at any point.

use super::change::Change;
use super::driver::Driver;
use super::script::Script;
use super::step::Step;
use super::store::{Named, check_named, tiers_of};
use super::world::{World, counts};
use crate::blocking::Blocking as _;
use std::collections::BTreeSet;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;
use std::sync::Arc;
use vicinal_engine::{Engine, FileRole, VerifiedFile, verify};
use vicinal_storage::{Disk, SimDisk, Survivors};
use vicinal_types::{Error, RequestId};

/// The state that a run had reached when it ended.
pub(crate) struct Expected<'a> {
    /// The world after all acknowledged steps.
    pub(crate) acknowledged: &'a World,
    /// The step that was under way, and the world after it.
    pub(crate) under_way: Option<(&'a Step, &'a World)>,
    /// The completed steps, all acknowledged.
    pub(crate) done: &'a [Step],
    /// Opens the disk again.
    pub(super) driver: &'a Driver,
    /// The world after each number of steps, and the time after each step.
    pub(super) worlds: &'a [World],
    pub(super) moments: Vec<u64>,
    /// Whether a call of the disk has failed, which may cost the past.
    pub(super) has_failed: bool,
}

impl<'a> Expected<'a> {
    /// The expected state when the counter of [`Script::play`] was at `counter`.
    pub(crate) fn at(script: &'a Script, worlds: &'a [World], counter: u64) -> Self {
        let done = usize::try_from(counter / 2).expect("a number of steps");
        let under_way = (counter % 2 == 1).then(|| (&script.steps[done], &worlds[done + 1]));
        let Script { steps, driver, .. } = script;
        Self {
            acknowledged: &worlds[done],
            under_way,
            done: &steps[..done],
            driver,
            worlds,
            moments: super::script::MOMENTS.with_borrow(Clone::clone),
            has_failed: false,
        }
    }
}

/// Opens the disk after a crash and compares it with the model. A panic counts as an error.
pub(crate) fn check(disk: &SimDisk, expected: &Expected<'_>) -> Result<(), String> {
    catch_unwind(AssertUnwindSafe(|| check_all(disk, expected))).unwrap_or_else(|panic| {
        let text = panic.downcast_ref::<String>().map_or("without words", String::as_str);
        Err(format!("panic: {text}"))
    })
}

fn check_all(disk: &SimDisk, expected: &Expected<'_>) -> Result<(), String> {
    let engine = expected.driver.open(disk).map_err(said("it does not open"))?;
    let checked = check_store(&engine, disk, expected)
        .and_then(|()| check_open(&engine, expected))
        .and_then(|found| super::past::check_clone(&engine, disk, expected, found));
    // Everything that was visible must survive another crash.
    disk.power_off();
    engine.close();
    drop(engine);
    disk.crash_leaving(Survivors::Nothing);
    let shown = checked?;
    let engine = expected.driver.open(disk).map_err(said("it does not open twice"))?;
    let again = World::read(&engine).map_err(said("it cannot be read twice"))?;
    engine.close();
    drop(engine);
    if again != shown {
        return Err(differs("what was shown is lost by another crash", &again, &[&shown]));
    }
    is_sound(disk)
}

/// The store must have every object that a manifest names.
fn check_store(engine: &Engine, disk: &SimDisk, expected: &Expected<'_>) -> Result<(), String> {
    let Some(store) = &expected.driver.store else { return Ok(()) };
    check_named(&Named::on(disk, &tiers_of(engine)), &store.objects())
}

fn check_open(engine: &Engine, expected: &Expected<'_>) -> Result<World, String> {
    let found = World::read(engine).map_err(said("it cannot be read"))?;
    let after = expected.under_way.map(|(_, after)| after);
    if found != *expected.acknowledged && Some(&found) != after {
        let allowed: Vec<_> = [expected.acknowledged].into_iter().chain(after).collect();
        return Err(differs("wrong contents", &found, &allowed));
    }
    let found = retry(engine, expected, found)?;
    repeat(engine, expected, &found)?;
    write_more(engine, found)
}

/// Resubmits two acknowledged inserts with request ids, the last one and an earlier one. They must
/// return the same outcome and change nothing.
fn repeat(engine: &Engine, expected: &Expected<'_>, found: &World) -> Result<(), String> {
    let requested = expected.done.iter().rev().filter_map(|step| {
        let Step::Write { to, change, request: Some(request) } = step else { return None };
        let Change::Insert(ids, _) = change else { return None };
        Some((to, change, ids.len() as u64, *request))
    });
    for (to, change, count, request) in requested.step_by(3).take(2) {
        let write = change.write(engine, to).map_err(said("no write"))?;
        let outcome = engine.write_blocking("", to, write, Some(RequestId([request; 16])));
        let outcome = outcome.map_err(said("a repeated request is refused"))?;
        if outcome.inserted != count {
            return Err(format!("request {request} repeated came to {outcome:?}"));
        }
    }
    let again = World::read(engine).map_err(said("it cannot be read after a repetition"))?;
    if again == *found { Ok(()) } else { Err(differs("a repetition", &again, &[found])) }
}

/// Every checksum and invariant holds, and files that no manifest names are gone.
pub(crate) fn is_sound(disk: &SimDisk) -> Result<(), String> {
    let disk: Arc<dyn Disk> = Arc::new(disk.clone());
    let found = verify(&disk, Path::new("data")).map_err(said("it cannot be verified"))?;
    let is_bad = |file: &&VerifiedFile| file.problem.is_some() || file.kind == FileRole::Leftover;
    match found.files.iter().find(is_bad) {
        Some(file) => Err(format!("{:?} {}: {:?}", file.kind, file.path.display(), file.problem)),
        None => Ok(()),
    }
}

/// Resubmits an interrupted write with a request id. It must take effect exactly once.
fn retry(engine: &Engine, expected: &Expected<'_>, found: World) -> Result<World, String> {
    let Some((step @ Step::Write { to, change, request: Some(request) }, after)) =
        expected.under_way
    else {
        return Ok(found);
    };
    let request = Some(RequestId([*request; 16]));
    let write = change.write(engine, to).map_err(said("no write"))?;
    let outcome = engine.write_blocking("", to, write, request);
    let outcome = outcome.map_err(said("a retry is refused"))?;
    let found = World::read(engine).map_err(said("it cannot be read after a retry"))?;
    if found != *after {
        return Err(differs(&format!("{step:?} was handed in again"), &found, &[after]));
    }
    let is_right = expected.acknowledged.collections[*to].clone().apply(change) == counts(&outcome);
    if is_right { Ok(found) } else { Err(format!("the retry of {step:?} came to {outcome:?}")) }
}

/// Checks that the recovered database accepts writes.
fn write_more(engine: &Engine, mut found: World) -> Result<World, String> {
    const NEW: i64 = 1_000_000;
    let Some((name, collection)) = found.collections.iter_mut().next() else {
        return Ok(found);
    };
    let first = collection.rows.keys().next().copied().unwrap_or(NEW);
    for change in [Change::Insert(vec![NEW], 1), Change::Upsert(vec![first], 77)] {
        let write = change.write(engine, name).map_err(said("no write"))?;
        let outcome = engine.write_blocking("", name, write, None);
        outcome.map_err(said("a write after the restart is refused"))?;
        collection.apply(&change);
    }
    let read = World::read(engine).map_err(said("it cannot be read after a write"))?;
    if read == found { Ok(found) } else { Err(differs("after a write", &read, &[&found])) }
}

fn said(what: &str) -> impl FnOnce(Error) -> String {
    move |error| format!("{what}: {error}")
}

/// Where two worlds differ, in few words.
pub(crate) fn differs(what: &str, found: &World, allowed: &[&World]) -> String {
    let mut text = format!("{what}:");
    for (at, allowed) in allowed.iter().enumerate() {
        text += &format!(" [against allowed world {at}]");
        if found.aliases != allowed.aliases {
            text += &format!(" aliases {:?}, not {:?};", found.aliases, allowed.aliases);
        }
        let names: BTreeSet<_> =
            found.collections.keys().chain(allowed.collections.keys()).collect();
        for name in names {
            match (found.collections.get(name), allowed.collections.get(name)) {
                (Some(found), Some(allowed)) => {
                    if found.extras != allowed.extras {
                        text += &format!(" columns {:?} of {name};", found.extras);
                    }
                    let ids: BTreeSet<_> = found.rows.keys().chain(allowed.rows.keys()).collect();
                    let wrong =
                        ids.into_iter().filter(|id| found.rows.get(id) != allowed.rows.get(id));
                    for id in wrong.take(3) {
                        let (is, should) = (found.rows.get(id), allowed.rows.get(id));
                        text += &format!(" {name} {id}: {is:?}, not {should:?};");
                    }
                }
                (Some(_), None) => text += &format!(" {name} should not be there;"),
                (None, _) => text += &format!(" {name} is missing;"),
            }
        }
    }
    text
}
