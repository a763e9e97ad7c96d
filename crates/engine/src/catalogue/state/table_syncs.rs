//! The owner of a collection that follows a table, and what it keeps there.
//!
//! As with a standby, whoever takes over chooses a token, and writes with an earlier one are refused.

use super::{CatalogueOutcome, State};
use serde::{Deserialize, Serialize};
use vicinal_types::{CollectionId, Error, Result};

/// An owner that has not reported for so long has lost its precedence.
pub(super) const SILENCE_MICROS: u64 = 15_000_000;

/// The size of all states, and that of all roles as JSON. The copies of the most collections and shards
/// take a quarter of that.
pub(super) const BYTES_MAX: usize = 8 << 20;

/// The sync of one collection.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct TableSync {
    /// That of its owner.
    pub token: u64,
    /// The process.
    pub owner: String,
    /// Only the sync reads it.
    pub state: String,
    /// The reports so far.
    pub reports: u64,
    /// The time of the last. 0 once the owner has stopped.
    pub reported_micros: u64,
}

/// A sync stores its state, and takes over unless it is the owner.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct TableReport {
    /// The collection.
    pub collection: CollectionId,
    /// With the reports that it knows of.
    pub sync: TableSync,
    /// Whether it gives way to an owner that still reports.
    pub waits: bool,
    /// Whether it stops, so that another need not wait.
    pub is_last: bool,
}

impl TableSync {
    pub(crate) fn refusal(&self) -> Error {
        if self.reports == 0 {
            return Error::conflict("the collection no longer knows this sync");
        }
        Error::conflict(format!("the collection belongs to another sync, {}", self.owner))
    }

    fn after(&self, report: TableReport) -> Result<Self> {
        let TableReport { sync, waits, is_last, .. } = report;
        if self.reports < sync.reports {
            return Err(Error::conflict("the collection has gone back to an earlier state"));
        }
        let gives_way = waits && sync.reported_micros < self.reported_micros + SILENCE_MICROS;
        if self.token != sync.token && (gives_way || self.reports > sync.reports) {
            return Err(self.refusal());
        }
        // The repeat of a report may come after the next.
        if self.reports > sync.reports + 1 {
            return Err(Error::conflict("a later report of this sync is stored"));
        }
        let reported_micros = if is_last { 0 } else { sync.reported_micros };
        Ok(Self { reports: sync.reports + 1, reported_micros, ..sync })
    }
}

impl State {
    pub(super) fn report_table(&mut self, report: TableReport) -> Result<CatalogueOutcome> {
        let collection = report.collection;
        self.entry(collection)?;
        let before = self.roles.tables.get(&collection).cloned().unwrap_or_default();
        let sync = before.after(report)?;
        let stored: usize = self.roles.tables.values().map(|sync| sync.state.len()).sum();
        let bytes = stored - before.state.len() + sync.state.len();
        if bytes > BYTES_MAX {
            return Err(Error::exhausted(format!(
                "the states of all syncs would take {bytes} bytes, the limit is {BYTES_MAX}"
            )));
        }
        self.roles.generation += u64::from(sync.token != before.token);
        self.roles.tables.insert(collection, sync);
        Ok(CatalogueOutcome::Altered)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn report(token: u64, reports: u64, seconds: u64) -> TableReport {
        let reported_micros = seconds * 1_000_000;
        let sync = TableSync { token, reports, reported_micros, ..TableSync::default() };
        TableReport { collection: CollectionId(1), sync, waits: true, is_last: false }
    }

    #[test]
    fn only_a_sync_that_knows_the_last_state_takes_over_from_a_silent_one() {
        let first = TableSync::default().after(report(7, 0, 100)).unwrap();
        assert_eq!(first.after(report(7, 0, 101)).unwrap().reports, 1);
        assert!(first.after(report(7, 2, 101)).is_err());
        assert!(first.after(report(8, 1, 114)).is_err());
        assert!(first.after(report(8, 0, 115)).is_err());
        let second = first.after(report(8, 1, 115)).unwrap();
        assert!(second.after(report(7, 1, 999)).is_err());
        let ended = second.after(TableReport { is_last: true, ..report(8, 2, 116) }).unwrap();
        assert!(ended.after(report(8, 1, 116)).is_err());
        assert_eq!(ended.after(report(9, 3, 116)).unwrap().token, 9);
    }
}
