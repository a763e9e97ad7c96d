//! All rows of one moment, for an import.

use super::connection::oid;
use super::packed::raw;
use super::relation::Relation;
use super::rows::{Demand, Record, Records, opener};
use super::shape::TREE;
use super::spool::{self, Spool, Spooling};
use crate::error::{Error, Result};
use crate::pages::{Database, Pages, Sender, wait};
use futures_util::TryStreamExt as _;
use std::io::{self, BufReader};
use std::pin::Pin;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError, Weak};
use std::time::Duration;
use tokio_postgres::RowStream;
use tokio_postgres::error::SqlState;
use vicinal_files::FileError;

/// The bytes that are handed to the reader at once.
const PAGE_BYTES: usize = 256 << 10;

/// A reader that takes no page for so long is waiting for Vicinal. A write usually takes far less.
const STALL: Duration = Duration::from_secs(1);

/// How the rows will be taken.
pub struct Pace {
    /// If so, they go into a temporary file first, so that no lock waits for their reader.
    /// Otherwise that happens only when it stalls.
    pub is_slow: bool,
    /// No more will be asked for.
    pub rows_max: u64,
    /// The reader sets it before its last pass.
    pub is_last_pass: Arc<AtomicBool>,
}

/// Ends the transaction with its last reader, so that a pooler can keep the connection.
struct Snapshot {
    transaction: Arc<Transaction>,
    pace: Pace,
    /// All rows, once the transaction has ended before the last pass. A pass waits while they are written.
    spool: Mutex<Option<Spool>>,
}

struct Transaction {
    relation: Arc<Relation>,
    /// The statements for rows that have begun, and those that have ended.
    begun: AtomicU64,
    ended: AtomicU64,
    is_over: AtomicBool,
}

/// One statement for rows.
struct Pass {
    transaction: Arc<Transaction>,
    is_last: bool,
    /// None after its last row.
    rows: Option<Pin<Box<RowStream>>>,
}

impl Drop for Snapshot {
    /// If the rest of an answer is in the way, the end of the connection does it.
    fn drop(&mut self) {
        let _late = wait(async {
            tokio::time::timeout(Duration::from_secs(1), self.transaction.commit()).await
        });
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
        let transaction = Arc::new(Transaction {
            relation: Arc::clone(&relation),
            begun: AtomicU64::new(0),
            ended: AtomicU64::new(0),
            is_over: AtomicBool::new(false),
        });
        let snapshot = Arc::new(Snapshot { transaction, pace, spool: Mutex::new(None) });
        let mut given = rows;
        if snapshot.pace.is_slow {
            given = rows.min(snapshot.pace.rows_max);
            snapshot.spool_unless_read(0)?;
        } else {
            let watched = Arc::downgrade(&snapshot);
            let thread = std::thread::Builder::new().name("snapshot".to_owned());
            thread.spawn(move || watch(&watched)).map_err(Error::new)?;
        }
        let open = opener(relation, Some(given), move |demand| snapshot.records(demand));
        Ok(Database { name, open, count: Box::new(move || Ok(rows)) })
    }

    /// Whether it has other files than the snapshot shows.
    fn is_rewritten(&self) -> Result<bool> {
        let query = " SELECT EXISTS (SELECT FROM tree JOIN pg_class USING (oid) WHERE relfilenode <> pg_relation_filenode(oid))";
        self.session.holds(&format!("{TREE}{query}"), &[oid(&self.oid)])
    }
}

impl Snapshot {
    fn records(&self, demand: &Demand) -> Records {
        let count = self.transaction.relation.columns.len();
        let spool = self.spool.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(spool) = &*spool {
            let mut pass = BufReader::new(spool.clone());
            return Box::new(move || {
                Ok(spool::next_row(&mut pass, count).map_err(FileError::new)?.map(Record::Spooled))
            });
        }
        let pass = self.transaction.pass(demand, self.pace.is_last_pass.load(Ordering::SeqCst));
        let mut pages = Pages::start(|pages| async move { pass.await?.hand_over(&pages).await });
        Box::new(move || pages.next_row())
    }

    /// Puts all rows into a file and ends the transaction, unless more than so many statements have begun.
    fn spool_unless_read(&self, statement_count: u64) -> Result<()> {
        let mut spool = self.spool.lock().unwrap_or_else(PoisonError::into_inner);
        let Transaction { begun, is_over, .. } = &*self.transaction;
        if begun.load(Ordering::SeqCst) > statement_count || is_over.load(Ordering::SeqCst) {
            return Ok(());
        }
        let count = self.transaction.relation.columns.len();
        let demand = Demand { wanted: vec![true; count], rows_max: self.pace.rows_max };
        let mut spooling = Spooling::new().map_err(spool_failure)?;
        wait(async {
            let mut pass = self.transaction.pass(&demand, false).await?;
            while pass.rows.is_some() {
                write(&mut spooling, &pass.next_page().await?).map_err(spool_failure)?;
            }
            *spool = Some(spooling.written().map_err(spool_failure)?);
            self.transaction.commit().await
        })
    }
}

impl Transaction {
    fn pass(
        self: &Arc<Self>,
        demand: &Demand,
        is_last: bool,
    ) -> impl Future<Output = Result<Pass>> + use<> {
        let (relation, limit) = (&self.relation, i64::try_from(demand.rows_max));
        let limit = limit.map_or("ALL".to_owned(), |rows| rows.to_string());
        let query = format!(
            "SELECT {} {} LIMIT {limit}",
            relation.list(&demand.wanted),
            relation.rows_clause()
        );
        self.begun.fetch_add(1, Ordering::SeqCst);
        let transaction = Arc::clone(self);
        async move {
            let mut pass = Pass { transaction, is_last, rows: None };
            let none: [(bool, tokio_postgres::types::Type); 0] = [];
            let client = pass.transaction.relation.session.client();
            pass.rows =
                Some(Box::pin(client.query_typed_raw(&query, none).await.map_err(row_failure)?));
            Ok(pass)
        }
    }

    async fn commit(&self) -> Result<()> {
        if !self.is_over.swap(true, Ordering::SeqCst) {
            self.relation.session.client().batch_execute("COMMIT").await?;
        }
        Ok(())
    }
}

impl Pass {
    async fn hand_over(mut self, pages: &Sender<Record>) -> Result<()> {
        let mut has_room = true;
        while self.rows.is_some() {
            let page = self.next_page().await?;
            let is_stalled = self.rows.is_some()
                && has_room
                && tokio::time::timeout(STALL, pages.room()).await.is_err();
            if is_stalled {
                has_room = self.detour(page, pages).await?;
            } else {
                pages.send(page).await?;
            }
        }
        Ok(())
    }

    /// Reads the rest into a file, and hands it over from there. False if the file fails: the rest
    /// then comes from the statement, since a longer lock is better than a failed import.
    async fn detour(&mut self, mut page: Vec<Record>, pages: &Sender<Record>) -> Result<bool> {
        let Ok(mut spooling) = Spooling::new() else {
            return pages.send(page).await.map(|()| false);
        };
        let mut row_count = 0;
        while !page.is_empty() && write(&mut spooling, &page).is_ok() {
            row_count += page.len();
            page = self.next_page().await?;
        }
        let count = self.transaction.relation.columns.len();
        let mut spool = BufReader::new(spooling.written().map_err(spool_failure)?);
        while row_count > 0 {
            let (mut rows, mut bytes) = (Vec::new(), 0);
            while row_count > 0 && bytes < PAGE_BYTES {
                let row = spool::next_row(&mut spool, count).map_err(spool_failure)?;
                let row = row.expect("it was written");
                bytes += 8 * count + row.iter().flatten().map(Vec::len).sum::<usize>();
                rows.push(Record::Spooled(row));
                row_count -= 1;
            }
            pages.send(rows).await?;
        }
        let is_whole = page.is_empty();
        pages.send(page).await.map(|()| is_whole)
    }

    /// The transaction ends with the last row of the last pass, before that is handed over.
    async fn next_page(&mut self) -> Result<Vec<Record>> {
        let (mut page, mut bytes) = (Vec::new(), 0);
        while bytes < PAGE_BYTES
            && let Some(rows) = &mut self.rows
        {
            if let Some(row) = rows.try_next().await.map_err(row_failure)? {
                bytes += row.raw_size_bytes();
                page.push(Record::Sent(row));
            } else {
                self.rows = None;
                if self.is_last {
                    self.transaction.commit().await?;
                }
                self.transaction.ended.fetch_add(1, Ordering::SeqCst);
            }
        }
        Ok(page)
    }
}

/// Between its passes, the reader asks Vicinal for the collection. If the file fails, the transaction goes on.
fn watch(snapshot: &Weak<Snapshot>) {
    loop {
        let Some(ended) = snapshot.upgrade().map(|of| of.transaction.ended.load(Ordering::SeqCst))
        else {
            return;
        };
        wait(async { tokio::time::sleep(STALL).await });
        let Some(snapshot) = snapshot.upgrade() else { return };
        if snapshot.transaction.is_over.load(Ordering::SeqCst)
            || snapshot.spool_unless_read(ended).is_err()
        {
            return;
        }
    }
}

fn write(spooling: &mut Spooling, page: &[Record]) -> io::Result<()> {
    for record in page {
        let Record::Sent(row) = record else { unreachable!("a statement gives rows") };
        (0..row.len()).try_for_each(|at| spooling.push(raw(row, at)))?;
    }
    spooling.flush()
}

/// One statement reads all rows, and Postgres ends it at a byte that it cannot convert.
fn row_failure(error: tokio_postgres::Error) -> Error {
    let of_encoding = [SqlState::CHARACTER_NOT_IN_REPERTOIRE, SqlState::UNTRANSLATABLE_CHARACTER];
    if !error.code().is_some_and(|state| of_encoding.contains(state)) {
        return error.into();
    }
    Error::new(format!(
        "{}; an import cannot pass a text that has no form in UTF-8: leave its column out with --only, or copy the table with `vicinal sync --once`, which names such rows and keeps their other values",
        Error::from(error)
    ))
}

fn spool_failure(error: io::Error) -> Error {
    Error::new(format!(
        "the rows wait in a temporary file, which fails: {error}; name a folder with room in TMPDIR"
    ))
}
