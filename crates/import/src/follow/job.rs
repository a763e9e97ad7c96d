//! What a sync is asked to do, and what it remembers.

use super::patience::Patience;
use crate::column_flags::ColumnArgs;
use crate::import::address;
use serde::{Deserialize, Serialize};
use std::collections::HashSet;
use std::sync::Arc;
use vicinal_sources::postgres::Postgres;
use vicinal_sources::{Address, Error, System};
use vicinal_terminal::connection::Connection;
use vicinal_terminal::credentials::SourceCredentials;
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output;

/// The flags of a sync from Postgres.
#[derive(Clone, Debug, clap::Args)]
#[command(mut_arg("id", |of| of.hide(true)), mut_group("ColumnArgs", |of| of.requires("table")))]
pub struct TableArgs {
    /// The table of Postgres to follow.
    #[arg(long, value_name = "[SCHEMA.]NAME", requires = "collection")]
    pub table: Option<String>,

    /// The collection for that table. It is created if there is none.
    #[arg(long, short = 'c', value_name = "NAME", requires = "table")]
    pub collection: Option<String>,

    /// Name the table's bad rows, and keep them out of the collection. Otherwise the first one stops the sync.
    #[arg(long, requires = "table")]
    pub(super) skip_bad: bool,

    #[command(flatten)]
    pub(super) column: ColumnArgs,
}

/// When a sync ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Aim {
    /// Only at a failure that will not pass.
    Follow,
    /// When it has caught up.
    Once,
    /// The same, after all rows were compared.
    Repair,
    /// When all rows are compared. It changes neither side.
    Check,
    /// When slot and publication are dropped.
    Remove,
}

/// What a sync keeps between two runs. Its position is the slot's.
#[derive(Clone, Default, Serialize, Deserialize)]
pub struct Saved {
    pub(super) slot: String,
    /// The database of Postgres that has the slot.
    pub(super) origin: String,
    /// The names of the table and the collection.
    pub(super) pair: String,
    /// The cluster and the number of the collection that it may write.
    pub(super) owned: String,
    /// The columns of that collection that come from the table.
    pub(super) columns: Vec<String>,
    /// A hash of both sides, as they were when all rows were compared. None while that is due.
    pub(super) shape: Option<String>,
}

/// What a sync tells its caller.
pub enum Event {
    /// This must be on the disk before it goes on.
    Save(Saved),
    /// The collection has all commits before this time, in microseconds since 1970.
    InStep(u64),
    /// It waits because of this, or no longer does.
    Waiting(Option<Failure>),
}

pub(super) type Report = Arc<dyn Fn(Event) -> Result<(), Failure> + Send + Sync>;

/// A sync of one table.
pub struct Job {
    /// When it ends.
    pub aim: Aim,
    /// Whether it may take over a collection with other rows.
    pub overwrites: bool,
    /// What its last run has saved.
    pub saved: Saved,
    /// Gets its events.
    pub report: Report,
    pub(super) address: Address,
    pub(super) args: TableArgs,
    pub(super) connection: Connection,
    pub(super) patience: Patience,
    said: HashSet<String>,
}

impl Job {
    /// A check of the table, if the URL is one of Postgres.
    pub fn new(
        url: &str,
        credentials: &SourceCredentials,
        args: &TableArgs,
        connection: &Connection,
    ) -> Result<Option<Self>, Failure> {
        match System::of(url) {
            None => Ok(None),
            Some(System::Postgres) => Ok(Some(Self {
                aim: Aim::Check,
                overwrites: false,
                saved: Saved::default(),
                report: Arc::new(|_| Ok(())),
                address: address(url, credentials)?,
                args: args.clone(),
                connection: connection.clone(),
                patience: Patience::FULL,
                said: HashSet::new(),
            })),
            Some(other) => Err(Failure::new(format!(
                "{other:?} cannot be followed; `vicinal import` copies it once"
            ))),
        }
    }

    /// Connects to Postgres. The URL of a staging database must not empty the collection.
    pub(super) fn connect(&mut self) -> Result<Arc<Postgres>, Error> {
        let (session, saved) = (Postgres::connect(&self.address)?, &mut self.saved.origin);
        let origin = session.origin()?;
        if !saved.is_empty() && *saved != origin && !self.overwrites {
            return Err(Error::new(format!(
                "this sync follows the database {saved}, not {origin}; check --from, or move it there with --overwrite"
            )));
        }
        *saved = origin;
        Ok(session)
    }

    pub(super) fn save(&self) -> Result<(), Error> {
        (self.report)(Event::Save(self.saved.clone())).map_err(Error::new)
    }

    /// Has all rows compared, also if the process ends now.
    pub(super) fn forget(&mut self) -> Result<(), Error> {
        self.saved.shape = None;
        self.save()
    }

    pub(super) fn say_once(&mut self, note: &str) {
        if self.said.insert(note.to_owned()) {
            output::note(note);
        }
    }
}
