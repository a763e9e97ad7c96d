//! Makes some rows of a collection, or all, equal to those of its table.

use super::filling::Filling;
use super::fitting::Fitted;
use super::flaws::{Flaws, Policy};
use super::job::{Aim, Job};
use super::patience::End;
use super::target::Target;
use super::writing::{Cause, Done, Writer};
use crate::import::{self, CHUNK, Options, StoredRows};
use indicatif::ProgressBar;
use std::sync::Arc;
use std::time::Duration;
use tokio::task::JoinSet;
use vicinal_client::{Client, Retry, Scroll};
use vicinal_files::ChunkSize;
use vicinal_sources::Error;
use vicinal_sources::postgres::{Cursor, Key, Page, Reads};
use vicinal_terminal::{output, way_back::WayBack};

/// The pages that are written at once. No two of them share a row.
const IN_FLIGHT: usize = 4;

/// A check looks again at so many rows that differ, since their changes may be on their way.
pub(super) const DOUBTS_MAX: usize = 100_000;

/// A sync names so many flawed rows of a kind.
const NAMED_MAX: usize = 100;

/// One call may take a slow model many rounds.
const FILLING_TIMEOUT: Duration = Duration::from_secs(600);

pub(super) struct Copy {
    pub(super) reads: Reads,
    pub(super) writer: Arc<Writer>,
    flying: JoinSet<Result<Done, Error>>,
    /// In a check, the rows that would be.
    pub(super) written: usize,
    pub(super) deleted: usize,
    pub(super) doubts: Vec<Key>,
}

/// A comparison of all rows. It first deletes those that the table lacks, and then writes the table's.
/// It needs no snapshot, since the slot has all later changes, and keeps nothing for each row.
pub(super) struct Pass {
    /// Until the first part is done.
    ours: Option<Scroll>,
    cursor: Cursor,
    cause: Cause,
    bar: ProgressBar,
}

impl Pass {
    /// Where another could go on, once all writes have landed.
    pub(super) fn cursor(&self) -> Option<Cursor> {
        self.ours.is_none().then(|| self.cursor.clone())
    }
}

impl Drop for Pass {
    fn drop(&mut self) {
        self.bar.finish_and_clear();
    }
}

impl Copy {
    pub(super) async fn new(
        job: &Job,
        client: Client,
        mut target: Target,
        fitted: Fitted,
    ) -> Result<Self, Error> {
        let Fitted { reads, layout, options, .. } = fitted;
        let is_check = job.aim == Aim::Check;
        target.tenancy = reads.keys.tenancy;
        target.collection = client.collection(job.collection());
        let target = Arc::new(target);
        let named_max = if is_check { usize::MAX } else { NAMED_MAX };
        let flaws = Arc::new(Flaws::new(&job.saved, named_max, Arc::clone(&job.report)));
        let fillings = fillings(job, &target, &flaws).await?;
        let size = match fillings.len() == target.embedded.len() {
            // A page is one write.
            true => ChunkSize { bytes: 2 * CHUNK.bytes, ..CHUNK },
            false => import::chunk_size(None, &layout, &Options::default()).map_err(Error::new)?,
        };
        let writer = Arc::new(Writer {
            is_check,
            client,
            stored: StoredRows::exact(target.collection.clone(), &layout),
            target,
            layout,
            options,
            size,
            policy: job.policy(),
            flaws,
            fillings,
            recall: Arc::clone(&job.recall),
            waits: job.waits(),
        });
        Ok(Self {
            reads,
            writer,
            flying: JoinSet::new(),
            written: 0,
            deleted: 0,
            doubts: Vec::new(),
        })
    }

    pub(super) async fn has_changed(&self) -> Result<bool, Error> {
        Ok(self.reads.relation.has_changed()?
            || self.writer.target.has_changed(&self.writer.client).await?)
    }

    pub(super) fn summary(&self) -> String {
        format!(
            "{} rows written, {} deleted{}",
            self.written,
            self.deleted,
            self.writer.flaws.counts().clauses()
        )
    }

    /// Writes the present rows of these keys where ours differ. A key without a good row is deleted.
    pub(super) async fn mend(&mut self, mut keys: &[Key], cause: Cause) -> Result<(), End> {
        if keys.is_empty() {
            return Ok(());
        }
        // A page of a comparison may have older values of these rows.
        self.land(0).await?;
        while !keys.is_empty() {
            let page = self.reads.of_keys(&mut keys)?;
            self.send(page, cause).await?;
        }
        Ok(self.land(0).await?)
    }

    /// Begins a comparison of all rows, or goes on with one.
    pub(super) async fn begin(&mut self, cursor: Option<Cursor>) -> Result<Pass, Error> {
        let writer = Arc::clone(&self.writer);
        let collection = &writer.target.collection;
        let ours = collection.count().await?;
        let cause = if ours == 0 && !writer.is_check { Cause::Copy } else { Cause::Comparison };
        let verb = if cause == Cause::Copy { "copying" } else { "comparing" };
        if let Some(cursor) = cursor {
            return Ok(Pass { ours: None, cursor, cause, bar: output::rows_bar(None, verb) });
        }
        output::note(format_args!("{verb} all rows of {}", self.reads.relation.name));
        writer.flaws.clear();
        writer.fillings.iter().for_each(|filling| filling.add_unlisted());
        if ours > 0 && !writer.is_check && self.reads.after(&mut Cursor::default())?.is_none() {
            writer.remember("true".into()).await?;
            let way_back = WayBack::ask(collection).await;
            let positions = collection.delete_where("true").await?.positions;
            let flags = way_back.write_flags(&positions);
            output::note(format_args!(
                "the table is empty, so all {ours} rows are deleted; to take it back: vicinal undo -c {} {flags}",
                collection.name()
            ));
            self.deleted += usize::try_from(ours).map_err(Error::new)?;
        }
        let theirs = Some(self.reads.relation.estimate()?).filter(|rows| *rows > 0);
        let bar = output::rows_bar(theirs.map(|rows| rows + ours), verb);
        Ok(Pass { ours: Some(writer.target.scroll(&[])), cursor: Cursor::default(), cause, bar })
    }

    /// Takes one page. False at the end.
    pub(super) async fn step(&mut self, pass: &mut Pass) -> Result<bool, End> {
        let Some(ours) = &mut pass.ours else {
            let Some(page) = self.reads.after(&mut pass.cursor)? else {
                return Ok(self.land(0).await.map(|()| false)?);
            };
            pass.bar.inc(page.keys.len() as u64);
            return self.send(page, pass.cause).await.map(|()| true);
        };
        if let Some(rows) = ours.next_page().await? {
            pass.bar.inc(rows.len() as u64);
            let page = self.reads.lacking(&self.writer.target.keys(&rows))?;
            self.send(page, Cause::Comparison).await?;
        } else {
            self.land(0).await?;
            pass.ours = None;
        }
        Ok(true)
    }

    async fn send(&mut self, page: Page, cause: Cause) -> Result<(), End> {
        if let Some(name) = page.first_vector() {
            output::note(format_args!("column `{name}` has got its first vector"));
            return Err(End::Changed);
        }
        self.land(IN_FLIGHT - 1).await?;
        self.flying.spawn(Arc::clone(&self.writer).write(page, cause));
        Ok(())
    }

    /// Waits until so many writes are left.
    pub(super) async fn land(&mut self, left_max: usize) -> Result<(), Error> {
        while self.flying.len() > left_max
            && let Some(outcome) = self.flying.join_next().await
        {
            let Done { written, deleted, .. } = outcome.map_err(Error::new)??;
            self.written += written.len();
            self.deleted += deleted.len();
            if self.writer.is_check && self.doubts.len() < DOUBTS_MAX {
                self.doubts.extend(written.into_iter().chain(deleted));
            }
        }
        Ok(())
    }

    /// After a failure. A write that is abandoned could land after a newer one.
    pub(super) async fn drain(&mut self) {
        while self.flying.join_next().await.is_some() {}
    }
}

/// One for each column whose model need not be awaited.
async fn fillings(
    job: &Job,
    target: &Arc<Target>,
    flaws: &Arc<Flaws>,
) -> Result<Vec<Arc<Filling>>, Error> {
    let mut all = Vec::new();
    if job.aim == Aim::Check || target.sync.is_none() || job.policy() == Policy::Stop {
        return Ok(all);
    }
    for embedded in target.embedded.iter().filter(|embedded| embedded.is_nullable) {
        let waits = job.waits_for(&format!("model {}", embedded.model));
        let at_limit = waits.clone();
        let builder = job.connection.builder().map_err(Error::new)?;
        // A running sync repeats a call itself, in parts.
        let builder = if waits.goes_on { builder.retry(Retry::NEVER) } else { builder };
        let at_retry = waits.clone();
        let builder = builder.on_retry(move |error, _| at_retry.begin(error)).wait_for_models(
            move |error, asked| {
                at_limit.begin(error);
                asked
            },
        );
        let client =
            builder.connect(&job.connection.address).await?.with_timeout(Some(FILLING_TIMEOUT));
        all.push(Arc::new(Filling {
            embedded: embedded.clone(),
            target: Arc::clone(target),
            collection: client.collection(job.collection()),
            waits,
            flaws: Arc::clone(flaws),
            policy: job.policy(),
            owed: Default::default(),
        }));
    }
    Ok(all)
}
