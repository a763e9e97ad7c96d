//! All rows of one moment, for an import.

use super::connection::oid;
use super::relation::Relation;
use super::rows::{Demand, Record, opener, raw};
use super::shape::TREE;
use super::spool::{self, Spooling};
use crate::error::{Error, Result};
use crate::pages::{Database, Pages, wait};
use futures_util::TryStreamExt as _;
use std::io::BufReader;
use std::sync::Arc;
use std::time::Duration;
use tokio_postgres::Row;
use vicinal_files::{FileError, Opener};

/// The bytes that are handed to the reader at once.
const PAGE_BYTES: usize = 256 << 10;

/// How fast the rows will be taken.
#[derive(Clone, Copy)]
pub enum Pace {
    /// The transaction lasts until they are.
    Fast,
    /// They go into a temporary file first, so that no lock waits for their reader.
    Slow {
        /// No more will be asked for.
        rows_max: u64,
    },
}

/// Ends the transaction with its last reader, so that a pooler can keep the connection.
struct Snapshot(Arc<Relation>);

impl Drop for Snapshot {
    /// If the rest of an answer is in the way, the end of the connection does it.
    fn drop(&mut self) {
        let commit = self.0.session.client().batch_execute("COMMIT");
        let _late = wait(async { tokio::time::timeout(Duration::from_secs(1), commit).await });
    }
}

impl Relation {
    /// Takes a snapshot.
    ///
    /// # Errors
    /// Those of Postgres, and of the temporary file.
    pub fn snapshot(self, pace: Pace) -> Result<Database> {
        let name = self.name.clone();
        // A table that is rewritten after the snapshot's start would look empty. LOCK needs a right on all of it.
        let may_lock = "SELECT has_table_privilege($1, 'SELECT')";
        let locks = self.is_table && self.session.holds(may_lock, &[oid(&self.oid)])?;
        let lock = if locks { format!("LOCK {name} IN ACCESS SHARE MODE") } else { String::new() };
        self.session.begin_snapshot(&lock)?;
        let counted = self.session.one(&format!("SELECT count(*) {}", self.rows_clause()), &[])?;
        if self.is_table && !locks && self.is_rewritten()? {
            return Err(Error::passing(format!("{name} has just been rewritten; run this again")));
        }
        let rows = counted.get::<_, i64>(0).unsigned_abs();
        let relation = Arc::new(self);
        let open = match pace {
            Pace::Slow { rows_max } => relation.spooled(rows, rows_max)?,
            Pace::Fast => {
                let snapshot = Snapshot(Arc::clone(&relation));
                opener(relation, Some(rows), move |demand| {
                    let mut pages = Arc::clone(&snapshot.0).pages(demand);
                    Box::new(move || Ok(pages.next_row()?.map(Record::Sent)))
                })
            }
        };
        Ok(Database { name, open, count: Box::new(move || Ok(rows)) })
    }

    /// Whether it has other files than the snapshot shows.
    fn is_rewritten(&self) -> Result<bool> {
        let query = " SELECT EXISTS (SELECT FROM tree JOIN pg_class USING (oid) WHERE relfilenode <> pg_relation_filenode(oid))";
        self.session.holds(&format!("{TREE}{query}"), &[oid(&self.oid)])
    }

    fn spooled(self: Arc<Self>, rows: u64, rows_max: u64) -> Result<Opener> {
        let failed = |error| {
            Error::new(format!(
                "the rows wait in a temporary file, which fails: {error}; name a folder with room in TMPDIR"
            ))
        };
        let count = self.columns.len();
        let mut pages = Arc::clone(&self).pages(&Demand { wanted: vec![true; count], rows_max });
        let mut spooling = Spooling::new().map_err(failed)?;
        while let Some(row) = pages.next_row().map_err(Error::new)? {
            (0..count).try_for_each(|at| spooling.push(raw(&row, at))).map_err(failed)?;
        }
        self.session.end_snapshot()?;
        let spool = spooling.finish().map_err(failed)?;
        Ok(opener(self, Some(rows.min(rows_max)), move |_| {
            let mut pass = BufReader::new(spool.clone());
            Box::new(move || {
                Ok(spool::next_row(&mut pass, count).map_err(FileError::new)?.map(Record::Spooled))
            })
        }))
    }

    fn pages(self: Arc<Self>, demand: &Demand) -> Pages<Row> {
        let limit =
            i64::try_from(demand.rows_max).map_or("ALL".to_owned(), |rows| rows.to_string());
        let query =
            format!("SELECT {} {} LIMIT {limit}", self.list(&demand.wanted), self.rows_clause());
        Pages::start(|pages| async move {
            let none: [(bool, tokio_postgres::types::Type); 0] = [];
            let mut rows =
                std::pin::pin!(self.session.client().query_typed_raw(&query, none).await?);
            let mut page = Vec::new();
            let mut bytes = 0;
            while let Some(row) = rows.try_next().await? {
                if bytes >= PAGE_BYTES {
                    pages.send(std::mem::take(&mut page)).await?;
                    bytes = 0;
                }
                bytes += row.raw_size_bytes();
                page.push(row);
            }
            pages.send(page).await
        })
    }
}
