//! `vicinal sync --from postgres://…`: keeps a collection equal to a table.
//!
//! The slot says which keys have changed. Their present rows are compared with ours, and the slot
//! advances once the differences are acknowledged. So a repeat does no harm. Whenever the slot may
//! have missed something, it is made anew and all rows are compared. The first copy is such a case.

mod copy;
mod job;
mod pairing;
mod patience;
mod writing;

pub use job::{Aim, Event, Job, Saved, TableArgs};

use copy::Copy;
use patience::Patience;
use std::time::Duration;
use vicinal_sources::Error;
use vicinal_sources::postgres::Slot;
use vicinal_terminal::connection::block_on;
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output;
use vicinal_types::{Clock as _, SystemClock};
use xxhash_rust::xxh3::xxh3_64;

/// The pause between two looks at a slot that has caught up.
const POLL: Duration = Duration::from_millis(250);

/// Runs a sync to its end. It blocks, and the process may end at any moment.
pub fn run(mut job: Job) -> Result<(), Failure> {
    if job.aim == Aim::Remove {
        return remove(&mut job).map_err(Failure::new);
    }
    block_on(async {
        loop {
            let error = match attempt(&mut job).await {
                Ok(true) => return Ok(()),
                Ok(false) => continue,
                Err(error) => error,
            };
            if job.aim != Aim::Follow || !job.patience.bears(&error) {
                if !job.saved.slot.is_empty() && job.aim != Aim::Check {
                    output::note(format_args!(
                        "slot {} keeps the log of Postgres until the sync runs again; --remove drops it",
                        job.saved.slot
                    ));
                }
                return Err(Failure::new(error));
            } else if error.is_passing {
                (job.report)(Event::Waiting(Some(Failure::new(error))))?;
            }
            tokio::time::sleep(writing::PAUSE).await;
        }
    })
}

fn remove(job: &mut Job) -> Result<(), Error> {
    let name = std::mem::take(&mut job.saved.slot);
    if name.is_empty() {
        return Err(Error::new(
            "the file of --state names no slot; pg_replication_slots lists them, and ours begin with vicinal_",
        ));
    }
    Slot::remove(&*job.connect()?, &name)?;
    job.forget()?;
    output::line(format_args!("slot and publication {name} are dropped; the collection stays"))
        .map_err(Error::new)
}

/// Follows the table for as long as both sides keep their shapes. True if the job is done.
async fn attempt(job: &mut Job) -> Result<bool, Error> {
    let (mut copy, slot) = pairing::open(job).await?;
    // It was meant for what is there now, and not for a collection that gets the name later.
    job.overwrites = false;
    let Some(slot) = slot else { return copy.check().await.map(|()| true) };
    let shape = format!("{} {} {}", copy.shape(), slot.publication, job.args.skip_bad);
    let shape = format!("{:016x}", xxh3_64(shape.as_bytes()));
    if job.saved.shape.as_ref() != Some(&shape) || job.aim == Aim::Repair {
        job.forget()?;
        output::note(format_args!(
            "making slot {}, which waits for open transactions",
            job.saved.slot
        ));
        slot.renew()?;
        if let Err(error) = copy.mend_all().await {
            if !copy.has_changed().await? {
                // A second pass over all rows would only find the same.
                job.patience = Patience::NONE;
            }
            return Err(error);
        }
        job.saved.shape = Some(shape);
        job.save()?;
    }
    output::note(format_args!("following {}", copy.relation.name));
    follow(job, &mut copy, &slot).await
}

async fn follow(job: &mut Job, copy: &mut Copy, slot: &Slot) -> Result<bool, Error> {
    loop {
        let (began_us, changes) = (SystemClock.unix_micros(), slot.peek()?);
        if copy.has_changed().await? {
            output::note("the table or the collection has changed as a whole");
            return Ok(false);
        }
        let Some(mut changes) = changes else {
            output::note("the slot is lost, or cannot list the changed rows");
            return job.forget().map(|()| false);
        };
        copy.mend(&Vec::from_iter(std::mem::take(&mut changes.keys))).await?;
        slot.advance(&changes)?;
        job.patience = Patience::FULL;
        (job.report)(Event::Waiting(None)).map_err(Error::new)?;
        if changes.is_caught_up {
            (job.report)(Event::InStep(began_us)).map_err(Error::new)?;
            if job.aim != Aim::Follow {
                return output::line(format_args!("in step: {}", copy.summary()))
                    .map(|()| true)
                    .map_err(Error::new);
            }
            tokio::time::sleep(POLL).await;
        }
    }
}
