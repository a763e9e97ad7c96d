//! Adding the rows whose ids are new, several batches at a time, and comparing the others.

use super::comparison::{Found, StoredRows};
use std::sync::Arc;
use tokio::task::JoinSet;
use vicinal_client::proto::Copies;
use vicinal_client::{Answered, Halving, RowId, Rows};
use vicinal_files::{Batch, IdSource, Place};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output;

/// Rows that a message names.
const NAMED_MAX: usize = 3;

/// An import in progress that never replaces rows.
pub(super) struct Insertion {
    stored: Arc<StoredRows>,
    /// If they are positions in a file, none of them may be another row's id.
    ids: IdSource,
    /// Whether all rows so far already existed. While this holds, rows are looked up before they
    /// are sent. Afterwards the server skips existing rows itself.
    is_resuming: bool,
    in_flight: usize,
    halving: Halving,
    flying: JoinSet<Result<Added, Failure>>,
    added: Added,
}

/// The outcome of adding rows.
#[derive(Debug, Default)]
pub(super) struct Added {
    pub(super) inserted: u64,
    /// Rows that were acknowledged before they were applied.
    pub(super) pending: u64,
    pub(super) copies: Option<Copies>,
    /// Rows whose ids already existed.
    pub(super) already_there: u64,
    /// Rows that already existed with different vectors.
    pub(super) others: u64,
    /// The first rows with different vectors, with their positions in the file.
    first_others: Vec<(Place, RowId)>,
    /// Rows whose ids exist but cannot be read, and the first of them.
    hidden: u64,
    first_hidden: Option<(Place, RowId)>,
}

impl Insertion {
    pub(super) fn new(stored: StoredRows, ids: &IdSource, in_flight: usize) -> Self {
        let is_resuming = stored.rows_before > 0;
        let (stored, flying, added) = (Arc::new(stored), JoinSet::new(), Added::default());
        Self {
            stored,
            ids: ids.clone(),
            is_resuming,
            in_flight,
            halving: Halving::default(),
            flying,
            added,
        }
    }

    /// Whether all rows so far already existed, as after an interruption or when a file is imported
    /// again.
    pub(super) fn is_resuming(&self) -> bool {
        self.is_resuming
    }

    /// Adds rows; waits while enough batches are in flight.
    pub(super) async fn push(&mut self, Batch { rows, places, .. }: Batch) -> Result<(), Failure> {
        self.land(self.in_flight - 1).await?;
        let stored = Arc::clone(&self.stored);
        let halving = self.halving.clone();
        let (is_resuming, is_numbered) = (self.is_resuming, self.ids.may_be_positions());
        self.flying.spawn(async move {
            if is_resuming {
                // Rows that are there need not be sent.
                let found = stored.find(&rows, &(0..rows.len()).collect::<Vec<_>>()).await?;
                let is_refused = is_numbered && !found.others.is_empty();
                if is_refused || found.there == rows.len() {
                    return Ok(Added::of(0, &found, &places, &rows));
                }
            }
            insert(&stored, &halving, &places, rows).await
        });
        // Wait for the first batch. It reveals a clash with another file's row numbers before any
        // row is written.
        if is_resuming && self.added.already_there == 0 { self.land(0).await } else { Ok(()) }
    }

    /// Waits for every answer.
    pub(super) async fn finish(mut self) -> Result<Added, Failure> {
        self.land(0).await?;
        if let Some(others) = self.added.others_kept(self.stored.noun()) {
            output::note(others);
        }
        Ok(self.added)
    }

    /// Waits until at most `left_max` batches are in flight. Waits for all of them if a row's id
    /// turned out to be another row's.
    async fn land(&mut self, left_max: usize) -> Result<(), Failure> {
        let is_refused =
            |added: &Added| added.hidden > 0 || self.ids.may_be_positions() && added.others > 0;
        while (self.flying.len() > left_max || is_refused(&self.added))
            && let Some(outcome) = self.flying.join_next().await
        {
            let stopped = |error| Failure::new(format!("writing stopped: {error}"));
            let added = outcome.map_err(stopped)??;
            if let IdSource::Numbers(first) = self.ids
                && self.added.inserted + self.added.pending == 0
                && added.inserted + added.pending > 0
            {
                output::note(format_args!(
                    "ids are row numbers, from {first}; --id COLUMN or --columns FILE gives others"
                ));
            }
            self.is_resuming &= added.inserted + added.pending == 0;
            self.added.add(added);
        }
        if let Some((place, id)) = &self.added.first_hidden {
            return Err(self.hidden_id(place, id));
        }
        match self.added.first_others.first().filter(|_| self.ids.may_be_positions()) {
            Some((place, id)) => Err(self.taken_number(place, id)),
            None => Ok(()),
        }
    }

    fn hidden_id(&self, place: &Place, id: &RowId) -> Failure {
        let (name, Added { hidden, inserted, .. }) = (self.stored.collection.name(), &self.added);
        let advice = if self.ids.may_be_positions() { "--append" } else { "random ids" };
        Failure::new(format!(
            "{place} was not added: id {id} of collection `{name}` belongs to a row that your row rule hides, or that was deleted just now; use {advice}; the import stopped with {inserted} rows added and {hidden} such ids"
        ))
    }

    fn taken_number(&self, place: &Place, id: &RowId) -> Failure {
        let name = self.stored.collection.name();
        let inserted = match self.added.inserted {
            0 => String::new(),
            inserted => format!("; {inserted} of its rows were added before this was found"),
        };
        Failure::new(format!(
            "{place} differs from the stored row {id} of collection `{name}`: the file has no id column, so its row numbers are used as ids, and these are taken; add the rows after the existing ones with --append, give them ids (--id COLUMN, or --columns FILE), or replace the stored rows with --upsert{inserted}"
        ))
    }
}

/// Sends rows, and compares those that already exist.
async fn insert(
    stored: &StoredRows,
    halving: &Halving,
    places: &[Place],
    rows: Rows,
) -> Result<Added, Failure> {
    // Keep only what the comparison needs. The request consumes the rest.
    let sent = stored.compared(&rows);
    let mut written = Added::default();
    let mut there = Vec::new();
    let parts = halving.send(rows, |rows| stored.collection.insert(rows)).await?;
    for Answered { rows, answer } in parts {
        let counted = answer.inserted + answer.already_exists.len() as u64;
        written.add(Added {
            inserted: answer.inserted,
            pending: Copies::uncounted(answer.copies, rows.len() as u64, counted),
            copies: answer.copies,
            ..Added::default()
        });
        there.extend(answer.already_exists.iter().map(|at| rows.start + *at as usize));
    }
    let found = stored.find(&sent, &there).await?;
    Ok(Added {
        pending: written.pending,
        copies: written.copies,
        hidden: found.absent.len() as u64,
        first_hidden: found.absent.first().map(|at| (places[*at].clone(), sent.ids().get(*at))),
        ..Added::of(written.inserted, &found, places, &sent)
    })
}

impl Added {
    fn of(inserted: u64, found: &Found, places: &[Place], rows: &Rows) -> Self {
        let others = found.others.iter().take(NAMED_MAX);
        Self {
            inserted,
            already_there: found.there as u64,
            others: found.others.len() as u64,
            first_others: others.map(|at| (places[*at].clone(), rows.ids().get(*at))).collect(),
            ..Self::default()
        }
    }

    fn add(&mut self, more: Self) {
        self.inserted += more.inserted;
        self.pending += more.pending;
        self.copies = Copies::weakest(self.copies.into_iter().chain(more.copies));
        self.already_there += more.already_there;
        self.others += more.others;
        self.hidden += more.hidden;
        self.first_hidden = self.first_hidden.take().into_iter().chain(more.first_hidden).min();
        self.first_others.extend(more.first_others);
        self.first_others.sort_unstable();
        self.first_others.truncate(NAMED_MAX);
    }

    /// The message about rows that were kept although the file has different vectors, if there are
    /// any.
    fn others_kept(&self, compared: &str) -> Option<String> {
        let count = self.others;
        let first = self.first_others.iter().map(|(place, id)| format!("{id} (row {})", place.row));
        let first = first.collect::<Vec<_>>().join(", ");
        let more = if count > self.first_others.len() as u64 { ", …" } else { "" };
        (count > 0).then(|| {
            format!(
                "{count} of the rows that are there have other {compared} than the file: {first}{more}; they stay as they are, --upsert replaces them"
            )
        })
    }
}
