//! Makes the collection agree with one page of the table.

use super::filling::Filling;
use super::flaws::{Flaw, Flaws, Lack, Policy};
use super::patience::Waits;
use super::recall::Recall;
use super::target::{Embedded, Target};
use crate::import::StoredRows;
use crate::mirror::{self, places};
use std::collections::HashSet;
use std::sync::Arc;
use vicinal_client::{Client, Code, Filter, Rows};
use vicinal_files::{ChunkSize, Layout, Place, ReadOptions, Reader, Repeats, Source};
use vicinal_sources::Error;
use vicinal_sources::postgres::{Key, Page, Tenancy, Unreadable};

/// A smaller batch may pass after one of these.
const HALVED_AT: [Code; 3] = [Code::OutOfRange, Code::ResourceExhausted, Code::DeadlineExceeded];

/// The rows of a write that brings recalled vectors, which the size of its page did not count.
const RECALLED_ROWS: usize = 512;

pub(super) struct Writer {
    /// Whether it only tells what it would write.
    pub(super) is_check: bool,
    /// It has the owner's token.
    pub(super) client: Client,
    pub(super) target: Arc<Target>,
    pub(super) layout: Layout,
    pub(super) options: ReadOptions,
    pub(super) size: ChunkSize,
    pub(super) stored: StoredRows,
    pub(super) policy: Policy,
    pub(super) flaws: Arc<Flaws>,
    pub(super) fillings: Vec<Arc<Filling>>,
    pub(super) recall: Arc<Recall>,
    pub(super) waits: Waits,
}

/// Why a page is written.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Cause {
    /// The collection was empty, so nothing is compared.
    Copy,
    Comparison,
    Change,
    /// The model has refused its texts. The write waits for the model, to see if it still does.
    Refusal,
}

/// What was done for a page. In a check, what would be.
#[derive(Default)]
pub(super) struct Done {
    pub(super) written: Vec<Key>,
    pub(super) deleted: Vec<Key>,
    flaws: Vec<Flaw>,
}

impl Writer {
    /// Deletes come first, so that a text which has moved keeps its vector.
    pub(super) async fn write(self: Arc<Self>, page: Page, cause: Cause) -> Result<Done, Error> {
        let mut done = Done::default();
        let batches = self.convert(&page, &mut done)?;
        let Page { keys, absent, .. } = { page };
        let mut doubted = absent.clone();
        if self.target.tenancy == Tenancy::Outside && cause != Cause::Copy {
            doubted.extend_from_slice(&keys);
        } else {
            doubted.extend(
                done.flaws
                    .iter()
                    .filter(|flaw| flaw.lack == Lack::Row)
                    .map(|flaw| flaw.key.clone()),
            );
        }
        while let Err(error) = self.delete(&doubted, &batches, &mut done).await {
            self.waits.bear(error).await?;
        }
        self.upsert(batches, cause, &mut done).await?;
        for lack in [Lack::Row, Lack::Value] {
            self.flaws.replace(lack, keys.iter().chain(&absent), &done.flaws);
        }
        self.flaws.replace(Lack::Embedding, &done.deleted, &[]);
        Ok(done)
    }

    /// Keeps the vectors of the rows that pass.
    pub(super) async fn remember(&self, filter: Filter) -> vicinal_client::Result<()> {
        for embedded in self.recalled() {
            self.recall.remember(&self.target, embedded, filter.clone()).await?;
        }
        Ok(())
    }

    /// The columns whose vectors all come from a model.
    fn recalled(&self) -> Vec<&Embedded> {
        let is_fed = |name: &str| self.layout.column_names().any(|fed| fed == name);
        self.target.embedded.iter().filter(|embedded| !is_fed(&embedded.column)).collect()
    }

    fn convert(&self, page: &Page, done: &mut Done) -> Result<Vec<Rows>, Error> {
        let source = Source::of_database("the table", page.open(), self.options.clone())
            .map_err(Error::new)?;
        let lenient =
            if self.policy == Policy::KeepRow { self.target.lenient() } else { Vec::new() };
        let mut reader =
            Reader::new(source, self.layout.clone(), Repeats::default()).lenient_in(lenient);
        let key =
            |place: &Place| page.keys[usize::try_from(place.row).expect("it is in memory")].clone();
        let mut batches = Vec::new();
        for Unreadable { key, reason } in &page.unreadable {
            done.flaws.push(self.bad_row(key.clone(), reason.clone())?);
        }
        while let Some(chunk) = reader.next_chunk(self.size).map_err(Error::new)? {
            for row in chunk.bad {
                done.flaws.push(self.bad_row(key(&row.place), row.reason)?);
            }
            let gaps = chunk.gaps.into_iter();
            done.flaws.extend(gaps.map(|gap| Flaw {
                key: key(&gap.place),
                lack: Lack::Value,
                reason: gap.reason,
            }));
            batches.extend(chunk.batches.into_iter().map(|batch| batch.rows));
        }
        Ok(batches)
    }

    fn bad_row(&self, key: Key, reason: String) -> Result<Flaw, Error> {
        if self.policy == Policy::Stop && !self.is_check {
            return Err(Error::new(format!(
                "the row with {key} is refused: {reason}; mend it in Postgres, go on without --stop-at-bad, or sync into a new collection with --type or --leave-out"
            )));
        }
        Ok(Flaw { key, lack: Lack::Row, reason })
    }

    /// A batch that is refused is halved, to find its bad rows.
    async fn upsert(
        &self,
        mut parts: Vec<Rows>,
        cause: Cause,
        done: &mut Done,
    ) -> Result<(), Error> {
        parts.reverse();
        while let Some(rows) = parts.pop() {
            match self.try_upsert(&rows, cause).await {
                Ok(keys) => done.written.extend(keys),
                Err(error)
                    if (is_of_a_row(&error) || HALVED_AT.contains(&error.code()))
                        && rows.len() > 1 =>
                {
                    let all = places(&rows, |_| true);
                    parts.extend(all.rchunks(all.len().div_ceil(2)).map(|half| rows.take(half)));
                }
                Err(error)
                    if is_of_a_row(&error) && !self.target.has_changed(&self.client).await? =>
                {
                    let key = self.target.key(&rows, 0);
                    done.flaws.push(self.bad_row(key.clone(), error.to_string())?);
                    self.delete(&[key], &[], done).await?;
                }
                Err(error) => {
                    self.waits.bear(error).await?;
                    parts.push(rows);
                }
            }
        }
        Ok(())
    }

    async fn try_upsert(&self, rows: &Rows, cause: Cause) -> vicinal_client::Result<Vec<Key>> {
        let chosen = match cause {
            Cause::Copy | Cause::Refusal => places(rows, |_| true),
            Cause::Comparison | Cause::Change => {
                let found = self.stored.find(rows, &Vec::from_iter(0..rows.len())).await?;
                found.others.into_iter().chain(found.absent).flat_map(u32::try_from).collect()
            }
        };
        let keys = Vec::from_iter(chosen.iter().map(|row| self.target.key(rows, *row as usize)));
        if self.is_check || keys.is_empty() {
            return Ok(keys);
        }
        self.flaws.replace(Lack::Embedding, &keys, &[]);
        let sent = self.send(rows, &chosen, cause).await;
        // Also after a failure: the write may have been applied, and its repeat then finds no difference.
        for filling in &self.fillings {
            let written = chosen.iter().zip(&keys);
            let with_text =
                written.filter(|(row, _)| filling.embedded.text(rows, **row as usize).is_some());
            match cause {
                Cause::Change => filling.add(with_text.map(|(_, key)| key.clone())),
                Cause::Copy | Cause::Comparison => filling.add_unlisted(),
                Cause::Refusal => {}
            }
        }
        sent.map(|()| keys)
    }

    async fn send(&self, rows: &Rows, chosen: &[u32], cause: Cause) -> vicinal_client::Result<()> {
        let waits_for_model = self.fillings.is_empty() || cause == Cause::Refusal;
        let client = if waits_for_model {
            self.client.clone()
        } else {
            self.client.clone().embedding_later()
        };
        let mirror = self.mirror(&client);
        if self.target.embedded.is_empty() {
            return mirror.upsert(rows, chosen).await;
        }
        for chosen in chosen.chunks(RECALLED_ROWS) {
            let complete = |rows, embedded| self.recall.complete(&self.target, embedded, rows);
            let rows = self.recalled().into_iter().fold(rows.take(chosen), complete);
            mirror.upsert(&rows, &places(&rows, |_| true)).await?;
        }
        Ok(())
    }

    /// Deletes our rows of some keys, unless they are among the batches.
    async fn delete(
        &self,
        keys: &[Key],
        batches: &[Rows],
        done: &mut Done,
    ) -> vicinal_client::Result<()> {
        let ids = self.target.ids(keys);
        if ids.is_empty() {
            return Ok(());
        }
        let mirror = self.mirror(&self.client);
        let doubted: HashSet<_> = keys.iter().collect();
        let mut wanted = HashSet::new();
        for rows in batches {
            wanted.extend((0..rows.len()).map(|row| mirror.name(rows, row)));
        }
        let mut pages = self.target.scroll(&[]).filter(self.target.filter(keys));
        while let Some(rows) = pages.next_page().await? {
            let is_stale = |row| {
                doubted.contains(&self.target.key(&rows, row))
                    && !wanted.contains(&mirror.name(&rows, row))
            };
            let stale = places(&rows, is_stale);
            let keys = self.target.keys(&rows.take(&stale));
            if !self.is_check && !stale.is_empty() {
                self.remember(self.target.filter(&keys)).await?;
                mirror.delete(&rows, &stale).await?;
            }
            done.deleted.extend(keys);
        }
        Ok(())
    }

    fn mirror(&self, client: &Client) -> mirror::Writer {
        mirror::Writer::new(
            client.collection(self.target.collection.name()),
            self.target.shard_key(),
        )
    }
}

/// Whether one row of a batch can be the cause.
fn is_of_a_row(error: &vicinal_client::Error) -> bool {
    error.code() == Code::InvalidArgument
        || error.to_string().contains("does not pass your row rule")
}
