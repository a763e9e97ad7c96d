//! What a sync is asked to do, and what it remembers from one attempt to the next.

use super::events::Report;
use super::flaws::Policy;
use super::patience::{End, Patience, Waits};
use super::recall::Recall;
use super::saved::Saved;
use crate::column_flags::ColumnArgs;
use crate::import::address;
use crate::table_flags::PartArgs;
use std::collections::HashSet;
use std::sync::Arc;
use vicinal_sources::postgres::{Cursor, Postgres};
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

    #[command(flatten)]
    pub(super) part: PartArgs,

    /// Stop at the first row with a value that cannot be written. Otherwise it is kept without that value.
    #[arg(long, requires = "table", conflicts_with = "skip_bad")]
    stop_at_bad: bool,

    /// Leave out every row that has a value that cannot be written.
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

/// Whether the state must be in a file.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum FileNeed {
    /// The server cannot store it.
    Needed,
    /// It lies with the collection.
    Spare,
}

type Keep = Box<dyn Fn(&Saved, FileNeed) -> Result<(), Failure> + Send>;

#[derive(Clone)]
pub(super) struct Bookmark {
    pub(super) comparison: u64,
    pub(super) cursor: Cursor,
}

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
    /// Puts its state on the disk, if it has a file or needs one.
    pub keep: Keep,
    /// How far the last comparison of all rows has come.
    pub(super) bookmark: Option<Bookmark>,
    pub(super) recall: Arc<Recall>,
    /// Whether its flags have fitted the table.
    pub(super) has_followed: bool,
    /// Whether it has waited for another sync.
    pub(super) was_spare: bool,
    /// What the last line says of the columns that cannot be followed.
    pub(super) unfed: String,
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
                report: Arc::new(drop),
                keep: Box::new(|_, _| Ok(())),
                bookmark: None,
                unfed: String::new(),
                has_followed: false,
                was_spare: false,
                recall: Arc::default(),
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
        session.notes().iter().for_each(|note| self.say_once(note));
        Ok(session)
    }

    pub(super) fn collection(&self) -> &str {
        self.args.collection.as_deref().unwrap_or_default()
    }

    pub(super) fn policy(&self) -> Policy {
        match (self.args.stop_at_bad, self.args.skip_bad) {
            (true, _) => Policy::Stop,
            (false, true) => Policy::LeaveOut,
            (false, false) => Policy::KeepRow,
        }
    }

    /// What once has fitted may fit again, after the rest of a migration.
    pub(super) fn unfit(&self, error: Error) -> End {
        if self.has_followed && !error.is_passing { End::Unfit(error) } else { End::Failed(error) }
    }

    /// A login that has worked may work again, as after the change of a password.
    pub(super) fn graded(&self, end: End) -> End {
        let has_worked = self.has_followed || self.was_spare;
        match end {
            End::Failed(error) if has_worked && error.is_mendable && !error.is_passing => {
                End::Unfit(error)
            }
            End::Changed | End::Taken(_) | End::Unfit(_) | End::Failed(_) => end,
        }
    }

    /// The waits that hold up all changes.
    pub(super) fn waits(&self) -> Waits {
        self.waits_for("changes")
    }

    pub(super) fn waits_for(&self, subject: &str) -> Waits {
        Waits {
            subject: subject.to_owned(),
            report: Arc::clone(&self.report),
            goes_on: self.aim == Aim::Follow,
        }
    }

    pub(super) fn say_once(&mut self, note: &str) {
        if self.said.insert(note.to_owned()) {
            output::note(note);
        }
    }
}
