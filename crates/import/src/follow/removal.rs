//! `--remove`.

use super::job::{FileNeed, Job};
use super::owning::Owner;
use super::pairing::{Destination, wanted};
use super::patience::PAUSE;
use std::sync::Arc;
use vicinal_sources::Error;
use vicinal_sources::postgres::{Relation, Replication, Slot};
use vicinal_terminal::output;

pub(super) async fn remove(job: &mut Job) -> Result<(), Error> {
    // A file is enough, since the server may be gone.
    let destination = match Destination::open(job).await {
        Err(_) if !job.saved.slot.is_empty() => None,
        opened => Some(opened?),
    };
    let session = job.connect()?;
    // So may the table.
    let typed = wanted(job).table;
    let guessed =
        |_| if typed.contains('.') { typed.to_owned() } else { format!("public.{typed}") };
    let table = Relation::open(Arc::clone(&session), wanted(job))
        .map_or_else(guessed, |relation| relation.name);
    let name =
        destination.as_ref().map_or(job.saved.slot.clone(), |opened| opened.slot_name(job, &table));
    let slot = Slot { name, session };
    let mut lock = Replication::open(&slot.session).ok();
    if let Some(lock) = &mut lock
        && !lock.try_lock(&slot.name)?
    {
        tokio::time::sleep(PAUSE).await;
        if !lock.try_lock(&slot.name)? {
            return Err(Error::new(format!("a sync is using slot {}; stop it first", slot.name)));
        }
    }
    if !slot.remove()? && job.saved.slot.is_empty() {
        let names = Slot::names(&slot.session)?;
        let others = if names.is_empty() { "none".to_owned() } else { names.join(", ") };
        return Err(Error::new(format!(
            "this sync has no slot; those of other syncs are: {others}"
        )));
    }
    job.saved.slot.clear();
    job.saved.shape = None;
    job.saved.position = 0;
    (job.keep)(&job.saved, FileNeed::Spare).map_err(Error::new)?;
    if let Some(Destination { client, target: Some(target), .. }) = destination
        && target.sync.as_ref().is_some_and(|sync| sync.is_supported && !sync.state.is_empty())
    {
        let told = async {
            let mut owner = Owner::take(job, &client, &target, lock.as_ref()).await?;
            owner.save(job).await.map(|()| owner)
        };
        match told.await {
            Ok(owner) => owner.leave().await,
            Err(_) => output::note(
                "the collection still names the slot, and a sync that runs will make it again",
            ),
        }
    }
    output::line(format_args!(
        "slot and publication {} are dropped; the collection stays",
        slot.name
    ))
    .map_err(Error::new)
}
