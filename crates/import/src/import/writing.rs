//! Batches on their way into a collection: as inserts, upserts or updates.

use super::comparison::StoredRows;
use super::insertion::{Added, Insertion};
use super::options::{Mode, Options};
use super::row_rule::update_failure;
use tokio::task::JoinSet;
use vicinal_client::proto::{Copies, UpdateResponse};
use vicinal_client::{Answered, Collection, Filter, Halving, OnExisting, Writer, WriterOptions};
use vicinal_files::{Batch, ChunkSize, Layout};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output;

/// The outcome of an import.
#[derive(Clone, Copy, Debug, Default)]
pub struct Loaded {
    /// Rows that are new.
    pub rows: u64,
    /// Rows whose ids existed.
    pub already_there: u64,
    /// Of these, rows that have other vectors there, or other texts where there are no vectors.
    pub other_vectors: u64,
    /// Rows that replaced others.
    pub replaced: u64,
    /// Rows in which columns were set.
    pub updated: u64,
    /// Rows that a condition left out, or whose ids were new where only existing ones count.
    pub left_out: u64,
    /// Rows that were acknowledged before they were applied, and are in no other count.
    pub pending: u64,
    /// The fewest copies that a batch had.
    pub copies: Option<Copies>,
    /// Rows that could not be imported.
    pub bad_rows: u64,
    /// From the first byte read to the last acknowledgement.
    pub seconds: f64,
    /// Seconds from the first byte read until everything was indexed, if the import waited for
    /// that.
    pub indexed_s: Option<f64>,
    /// After an import from a database: its rows, and those of the collection.
    pub counts: Option<[u64; 2]>,
}

/// Where batches go.
pub(super) struct Destination {
    pub(super) collection: Collection,
    /// Its rows before the import.
    pub(super) rows: u64,
    pub(super) size: ChunkSize,
}

/// The requests in flight.
pub(super) enum Writing {
    Insert(Box<Insertion>),
    Upsert(Box<Writer>),
    Update(Box<Updates>),
}

/// Updates, several at a time.
pub(super) struct Updates {
    collection: Collection,
    condition: Option<Filter>,
    in_flight: usize,
    halving: Halving,
    flying: JoinSet<vicinal_client::Result<Vec<Answered<UpdateResponse>>>>,
    loaded: Loaded,
}

impl Loaded {
    /// The rate of the import.
    pub fn rows_per_s(&self) -> f64 {
        (self.rows + self.updated + self.pending) as f64 / self.seconds.max(1e-9)
    }
}

impl Writing {
    pub(super) fn new(
        Destination { collection, rows, size }: Destination,
        layout: &Layout,
        options: &Options,
    ) -> Self {
        let (condition, in_flight) = (options.condition.clone(), options.in_flight);
        match options.mode {
            Mode::Insert => {
                let stored = StoredRows::new(collection, layout, rows);
                Self::Insert(Box::new(Insertion::new(stored, &layout.ids, in_flight)))
            }
            Mode::Upsert { existing_only } => {
                let (batch_rows, batch_bytes, on_existing) =
                    (size.rows, size.bytes, OnExisting::Replace);
                let mut writer = collection.writer(WriterOptions {
                    batch_rows,
                    batch_bytes,
                    in_flight,
                    on_existing,
                });
                if let Some(condition) = condition {
                    writer = writer.replace_if(condition);
                }
                Self::Upsert(Box::new(if existing_only { writer.existing_only() } else { writer }))
            }
            Mode::Update => Self::Update(Box::new(Updates {
                collection,
                condition,
                in_flight,
                halving: Halving::default(),
                flying: JoinSet::new(),
                loaded: Loaded::default(),
            })),
        }
    }

    pub(super) fn is_resuming(&self) -> bool {
        matches!(self, Self::Insert(insertion) if insertion.is_resuming())
    }

    /// Sends a batch. It waits while enough others are in flight.
    pub(super) async fn push(&mut self, batch: Batch) -> Result<(), Failure> {
        match self {
            Self::Insert(insertion) => insertion.push(batch).await,
            Self::Upsert(writer) => Ok(writer.push(batch.rows).await?),
            Self::Update(updates) => updates.push(batch).await,
        }
    }

    /// Waits for every answer. The outcome has no times yet.
    pub(super) async fn finish(self) -> Result<Loaded, Failure> {
        match self {
            Self::Insert(insertion) => {
                let added = insertion.finish().await?;
                let Added {
                    inserted: rows,
                    already_there,
                    others: other_vectors,
                    pending,
                    copies,
                    ..
                } = added;
                Ok(Loaded {
                    rows,
                    already_there,
                    other_vectors,
                    pending,
                    copies,
                    ..Loaded::default()
                })
            }
            Self::Upsert(writer) => {
                let (written, copies) = writer.finish_with_copies().await?;
                let (rows, already_there) = (written.inserted, written.already_there);
                let (replaced, left_out, pending) =
                    (written.replaced, written.left_out, written.pending());
                Ok(Loaded {
                    rows,
                    already_there,
                    replaced,
                    left_out,
                    pending,
                    copies,
                    ..Loaded::default()
                })
            }
            Self::Update(mut updates) => {
                updates.land(0).await?;
                if updates.loaded.left_out > 0 {
                    let or_fail =
                        if updates.condition.is_some() { " or fail the condition" } else { "" };
                    output::note(format_args!(
                        "rows are left out that are not in the collection{or_fail}"
                    ));
                }
                Ok(updates.loaded)
            }
        }
    }
}

impl Updates {
    async fn push(&mut self, Batch { rows, key, .. }: Batch) -> Result<(), Failure> {
        self.land(self.in_flight - 1).await?;
        let (collection, condition) = (self.collection.clone(), self.condition.clone());
        let halving = self.halving.clone();
        self.flying.spawn(async move {
            let tenant = key.map(|key| collection.tenant(key));
            let send = |rows| async {
                match (&tenant, condition.clone()) {
                    (None, None) => collection.update(rows).await,
                    (None, Some(condition)) => collection.update_if(rows, condition).await,
                    (Some(tenant), None) => tenant.update(rows).await,
                    (Some(tenant), Some(condition)) => tenant.update_if(rows, condition).await,
                }
            };
            halving.send(rows, send).await
        });
        Ok(())
    }

    /// Waits until at most `left_max` requests are in flight.
    async fn land(&mut self, left_max: usize) -> Result<(), Failure> {
        while self.flying.len() > left_max
            && let Some(outcome) = self.flying.join_next().await
        {
            let parts =
                outcome.map_err(|error| Failure::new(format!("writing stopped: {error}")))?;
            for Answered { rows, answer } in parts.map_err(update_failure)? {
                let count = rows.len() as u64;
                let (loaded, missing) = (&mut self.loaded, answer.missing.len() as u64);
                loaded.updated += answer.updated;
                loaded.left_out += missing;
                loaded.pending += Copies::uncounted(answer.copies, count, answer.updated + missing);
                loaded.copies = Copies::weakest(loaded.copies.into_iter().chain(answer.copies));
            }
        }
        Ok(())
    }
}
