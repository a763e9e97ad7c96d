//! `vicinal sync --from postgres://…`: keeps a collection equal to a table.
//!
//! The slot says which keys have changed. Their present rows are compared with ours, and the slot
//! advances once the differences are acknowledged. So a repeat does no harm. Whenever the slot may
//! have missed something, all rows are compared between the changes. The first copy is such a case.

mod events;
mod job;
mod patience;
mod saved;

mod altering;
mod fitting;
mod owning;
mod pairing;
mod shape;
mod target;

mod filling;
mod flaws;
mod flights;
mod recall;
mod suspects;
mod writing;

mod checking;
mod copy;
mod following;
mod removal;
mod starting;

pub use events::{Event, Flawed};
pub use job::{Aim, FileNeed, Job, TableArgs};
pub use saved::Saved;

use patience::{End, PAUSE};
use vicinal_terminal::connection::block_on;
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output;

/// Runs a sync to its end. It blocks, and the process may end at any moment.
pub fn run(mut job: Job) -> Result<(), Failure> {
    block_on(async {
        loop {
            let outcome = match job.aim {
                Aim::Remove => removal::remove(&mut job).await.map_err(End::Failed),
                Aim::Check => checking::check(&mut job).await,
                Aim::Follow | Aim::Once | Aim::Repair => starting::attempt(&mut job).await,
            };
            let goes_on = job.aim == Aim::Follow;
            let mut pause = PAUSE;
            match outcome.map_err(|end| job.graded(end)) {
                Ok(()) => return Ok(()),
                Err(End::Changed) => pause /= 20,
                Err(End::Taken(error)) => job.waits().begin(error),
                Err(End::Unfit(error)) if goes_on => {
                    job.waits().begin(error);
                    if let Err(error) = starting::bound_slot(&mut job) {
                        job.say_once(&format!("the slot cannot be advanced meanwhile: {error}"));
                    }
                    pause *= 5;
                }
                Err(End::Failed(error)) if goes_on && job.patience.bears(&error) => {
                    if error.is_passing {
                        job.waits().begin(error);
                    }
                }
                Err(End::Failed(error) | End::Unfit(error)) => {
                    if ![Aim::Check, Aim::Remove].contains(&job.aim)
                        && starting::may_have_slot(&mut job)
                    {
                        output::note(format_args!(
                            "slot {} keeps the log of Postgres until the sync runs again; --remove drops it",
                            job.saved.slot
                        ));
                    }
                    return Err(Failure::new(error));
                }
            }
            tokio::time::sleep(pause).await;
        }
    })
}
