//! Makes a sync the only writer of its collection.
//!
//! A lock in Postgres says whose turn it is, and passes on as soon as a process dies. The token that
//! the collection keeps makes that safe: a former owner's write is refused.

use super::events::Event;
use super::job::{FileNeed, Job};
use super::patience::{End, PAUSE};
use super::target::Target;
use vicinal_client::Client;
use vicinal_client::proto::ReportTableSyncRequest;
use vicinal_sources::Error;
use vicinal_sources::postgres::{Replication, Slot};
use vicinal_terminal::output;
use xxhash_rust::xxh3::xxh3_64;

const POLLING: &str =
    "the sync polls its slot instead, which makes Postgres read its log many times";

pub(super) struct Owner {
    /// With the token.
    pub(super) client: Client,
    /// The next one. None if the state lies only in a file.
    report: Option<ReportTableSyncRequest>,
}

/// Opens a replication connection, and waits for the slot's lock. None if the slot must be polled.
pub(super) async fn await_turn(job: &mut Job, slot: &Slot) -> Result<Option<Replication>, Error> {
    let mut replication = match Replication::open(&slot.session) {
        Ok(replication) => replication,
        Err(error) if slot.session.is_pooled()? => {
            let advice = format!(
                "a sync needs a direct connection to Postgres, and --from leads to a pooler that passes on no stream of changes ({error}); give the host and port of the database itself"
            );
            if !job.saved.is_established() {
                return Err(Error::new(format!(
                    "{advice}. Nothing was changed, and `vicinal import` works through a pooler"
                )));
            }
            job.say_once(&format!("{advice}. Until then {POLLING}"));
            return Ok(None);
        }
        Err(error) => {
            job.say_once(&format!(
                "there is no replication connection ({error}), so {POLLING}; an admin allows one with ALTER ROLE … REPLICATION for the role that signs in, and with a free place under max_wal_senders"
            ));
            return Ok(None);
        }
    };
    let mut refusals = 0;
    while !replication.try_lock(&slot.name)? {
        refusals += 1;
        // Our own last connection may not have ended yet.
        if refusals == 20 {
            job.waits().end();
            job.was_spare = true;
            (job.report)(Event::Spare(true));
            output::note(
                "waiting: another sync follows the table into this collection, and this one takes over when that ends",
            );
        }
        tokio::time::sleep(if refusals > 20 { PAUSE / 2 } else { PAUSE / 20 }).await;
    }
    (job.report)(Event::Spare(false));
    Ok(Some(replication))
}

/// Whether a stream would harm the application.
pub(super) fn must_poll(job: &mut Job, slot: &Slot) -> Result<bool, Error> {
    let is_awaited = Replication::would_be_awaited(&slot.session)?;
    if is_awaited {
        job.say_once(&format!("synchronous_standby_names would take a stream of ours for a standby, so {POLLING}; name the standbys there"));
    }
    Ok(is_awaited)
}

impl Owner {
    /// Without the lock, it gives way to an owner that still reports.
    pub(super) async fn take(
        job: &mut Job,
        client: &Client,
        target: &Target,
        lock: Option<&Replication>,
    ) -> Result<Self, End> {
        let Some(sync) = target.sync.as_ref().filter(|sync| sync.is_supported) else {
            job.say_once("the sync's state is stored only in a file, and the server cannot refuse a late write of an earlier sync; to store it with the collection, use feature level 18 and an API key without a row rule");
            return Ok(Self { client: client.clone(), report: None });
        };
        let mut report = ReportTableSyncRequest::default();
        report.collection = job.collection().to_owned();
        report.token = xxh3_64(&client.request_id().0).max(1);
        report.process_id = std::process::id();
        let mut first = report.clone();
        first.state.clone_from(&sync.state);
        first.reports = sync.reports;
        first.waits = lock.is_none();
        first.settles = true;
        report.reports = client.report_table_sync(first).await?;
        report.state.clone_from(&sync.state);
        Ok(Self { client: client.clone().with_table_token(report.token), report: Some(report) })
    }

    /// Makes the job's state durable.
    pub(super) async fn save(&mut self, job: &Job) -> Result<(), End> {
        let mut need = FileNeed::Needed;
        if let Some(report) = &mut self.report {
            report.state = serde_json::to_string(&job.saved).map_err(Error::new)?;
            report.reports = self.client.report_table_sync(report.clone()).await?;
            need = FileNeed::Spare;
        }
        Ok((job.keep)(&job.saved, need).map_err(Error::new)?)
    }

    /// If this fails, a sync without the lock waits some seconds more.
    pub(super) async fn leave(self) {
        let Some(mut report) = self.report else { return };
        report.is_last = true;
        let _silent = self.client.with_timeout(Some(PAUSE)).report_table_sync(report).await;
    }
}
