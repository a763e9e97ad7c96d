//! One attempt of a sync: it gets its turn, and decides whether its slot and its rows can be trusted.

use super::copy::Copy;
use super::fitting::{self, Fitted};
use super::following::Following;
use super::job::{Aim, Job};
use super::owning::{self, Owner};
use super::pairing::{self, Pair};
use super::patience::End;
use super::saved::Saved;
use super::shape::{shape, spell_names};
use super::target::Target;
use crate::import::{self, Options};
use std::sync::Arc;
use vicinal_sources::Error;
use vicinal_sources::postgres::{Fact, Postgres, Replication, Slot};
use vicinal_terminal::output;
use xxhash_rust::xxh3::xxh3_64;

/// The log that a slot may keep while its table does not fit. Beyond that, all rows are compared later.
const UNFIT_LOG_BYTES_MAX: u64 = 256 << 20;

/// Follows the table for as long as both sides keep their shapes.
pub(super) async fn attempt(job: &mut Job) -> Result<(), End> {
    let mut first = Pair::open(job).await?;
    first.check_ours(job).await?;
    if first.slot.withdraw_if_harmful(&first.relation).map_err(|error| job.unfit(error))? {
        output::note(
            "the publication is dropped, since it made the table's updates and deletes fail; it is made again when the table fits",
        );
    }
    if !job.saved.is_established() {
        first.relation.keys(None)?;
    }
    first
        .relation
        .check_readable()
        .and(first.slot.check_needs(&first.relation))
        .map_err(|error| job.unfit(error))?;
    let lock = owning::await_turn(job, &first.slot).await?;
    let locked = first.slot.name.clone();
    drop(first);
    // The last owner may have changed anything.
    let pair = Pair::open(job).await?;
    pair.check_ours(job).await?;
    if pair.slot.name != locked {
        return Err(End::Changed);
    }
    let Some(target) = pair.destination.target.clone() else { return create(job, pair).await };
    let mut owner = Owner::take(job, &pair.destination.client, &target, lock.as_ref()).await?;
    let outcome = follow(job, pair, &mut owner, lock).await;
    owner.leave().await;
    outcome
}

/// Keeps the slot from filling the disk while its table does not fit.
pub(super) fn bound_slot(job: &mut Job) -> Result<(), Error> {
    let slot = Slot { name: job.saved.slot.clone(), session: job.connect()? };
    let end = slot.session.log_end()?;
    // Only a state with a position notices it.
    let is_due = job.saved.position > 0
        && slot.position()?.is_some_and(|position| end > position + UNFIT_LOG_BYTES_MAX);
    if is_due { slot.advance(end) } else { Ok(()) }
}

/// A sync that has failed before it has followed may have chosen only the name.
pub(super) fn may_have_slot(job: &mut Job) -> bool {
    let name = job.saved.slot.clone();
    let exists = |session: Arc<Postgres>| Ok(Slot::names(&session)?.contains(&name));
    job.saved.is_established() || !name.is_empty() && job.connect().and_then(exists).unwrap_or(true)
}

async fn create(job: &mut Job, pair: Pair) -> Result<(), End> {
    let Saved { slot, origin, pair: names, .. } = std::mem::take(&mut job.saved);
    job.saved = Saved { slot, origin, pair: names, ..Saved::default() };
    let fitted = fitting::fit(job, pair.relation, &pair.destination, None).await?;
    let spec = fitted.layout.spec(job.collection());
    import::create(&pair.destination.client, spec, &Options::default())
        .await
        .map_err(Error::new)?;
    Err(End::Changed)
}

async fn follow(
    job: &mut Job,
    pair: Pair,
    owner: &mut Owner,
    mut lock: Option<Replication>,
) -> Result<(), End> {
    let Pair { destination, relation, slot } = pair;
    let names = pairing::pair(job, &relation.name);
    if job.overwrites && !job.saved.pair.is_empty() && job.saved.pair != names {
        job.saved.origins.clear();
        job.saved.columns.clear();
    }
    slot.check_needs(&relation)?;
    let fitted = fitting::fit(job, relation, &destination, Some(owner)).await?;
    // It was meant for what is there now, and not for a collection that gets the name later.
    job.overwrites = false;
    job.saved.slot.clone_from(&slot.name);
    job.saved.pair = names;
    job.saved.owned = destination.identity().expect("it has an owner");
    let target = destination.target.expect("it has an owner");
    advise(job, &slot, &target, &fitted)?;
    let publication = slot.publish(&fitted.reads.relation)?;
    if !judge(job, &slot, &target, &fitted)? {
        job.saved.publication.clear();
        job.saved.ask_comparison();
        owner.save(job).await?;
        output::note(format_args!("making slot {}, which waits for open transactions", slot.name));
        job.saved.position = slot.renew()?;
    }
    job.saved.publication = publication;
    owner.save(job).await?;
    let is_awaited = owning::must_poll(job, &slot)?;
    let feed = slot.feed(&fitted.reads.keys, lock.take_if(|_| !is_awaited))?;
    let copy = Copy::new(job, owner.client.clone(), target, fitted).await?;
    job.has_followed = true;
    Following::new(job, owner, copy, slot).run(feed).await
}

/// Asks for a comparison if rows may differ. Returns whether the slot is sound.
fn judge(job: &mut Job, slot: &Slot, target: &Target, fitted: &Fitted) -> Result<bool, Error> {
    let Fitted { reads, layout, options, .. } = fitted;
    let publication = slot.publication(&reads.relation)?.unwrap_or_default();
    let mut facts = reads.relation.facts()?;
    let fed = job.saved.origins.iter().filter(|origin| !origin.is_awaited).map(|origin| {
        let ours = target.scalar_type(&origin.column).map(|scalar| scalar.to_string());
        format!("{} {} from {}", origin.column, ours.unwrap_or_default(), origin.number)
    });
    let exact = reads.relation.columns.iter().filter(|column| column.exact_as().is_some());
    let exact = Vec::from_iter(exact.map(|column| format!("exact {}", column.number)));
    let ours = fed.chain(exact.clone()).chain([job.saved.owned.clone(), job.saved.origin.clone()]);
    facts.extend(ours.map(|text| Fact { text, comes_quietly: false }));
    let policy =
        xxh3_64(format!("{} {}", job.policy() as u8, target.lenient().join(" ")).as_bytes());
    let saved = &mut job.saved;
    let has_flaws = saved.left_out.count() + saved.incomplete.count() > 0;
    let mut differs = saved.replace_facts(&facts)
        | (std::mem::replace(&mut saved.policy, policy) != policy && has_flaws);
    let hash = saved.shape.take();
    let Some(position) = slot.position()? else {
        if saved.position > 0 || hash.is_some() {
            output::note("the slot is lost");
        }
        return Ok(false);
    };
    let names = spell_names(layout.column_names().collect(), &options.renames);
    let both = format!(
        "{} {} {names} {} {publication} {}",
        reads.relation.shape,
        saved.owned,
        shape(&target.described),
        job.args.skip_bad
    );
    if hash == Some(format!("{:016x}", xxh3_64(both.as_bytes()))) {
        saved.position = position;
        saved.publication.clone_from(&publication);
        differs = job.args.part.row_condition.is_some() || !exact.is_empty();
    }
    if saved.position > 0 && !(position..=slot.session.log_end()?).contains(&saved.position) {
        output::note(
            "the collection's position is not in the slot, as after a restore of either side",
        );
        saved.position = position;
        differs = true;
    }
    if differs || job.aim == Aim::Repair && !job.has_followed {
        saved.ask_comparison();
    }
    Ok(saved.publication == publication)
}

fn advise(job: &mut Job, slot: &Slot, target: &Target, fitted: &Fitted) -> Result<(), Error> {
    if slot.is_unbounded()? {
        job.say_once("while this sync is stopped, its slot can fill the disk of Postgres; bound it with: ALTER SYSTEM SET max_slot_wal_keep_size = '10GB'; SELECT pg_reload_conf();");
    }
    let stem = |name: &str| name.rsplit_once('_').map(|(stem, _)| stem.to_owned());
    for other in Slot::names(&slot.session)? {
        if other != slot.name && stem(&other) == stem(&slot.name) {
            job.say_once(&format!("slot {other} is of another sync into a collection of this name; if that has ended, run: SELECT pg_drop_replication_slot('{other}'); DROP PUBLICATION {other};"));
        }
    }
    for embedded in target.embedded.iter().filter(|embedded| !embedded.is_nullable) {
        job.say_once(&format!(
            "all changes wait for the model, until you declare `{}` with `nullable: true`",
            embedded.column
        ));
    }
    let reasons = Vec::from_iter(fitted.unfed.iter().map(|unfed| &*unfed.reason));
    let columns = job.waits_for("columns");
    if reasons.is_empty() {
        columns.end()
    } else {
        columns.begin(reasons.join("; "))
    }
    job.unfed = fitted
        .unfed
        .iter()
        .map(|unfed| format!(", column `{}` left out", unfed.origin.column))
        .collect();
    Ok(())
}
