//! The rows of a relation as a table of `vicinal-files`.

use super::columns::{Column, Wire};
use super::relation::{Key, Relation};
use crate::error::Result;
use crate::pages::{Database, Pages, Sender};
use futures_util::TryStreamExt as _;
use std::sync::Arc;
use tokio_postgres::Row;
use tokio_postgres::types::{FromSql, Type};
use vicinal_files::{Cell, FileError, Header, Opener, Table};

/// The rows of one statement of [`Scope::Paged`].
const STATEMENT_ROWS: u64 = 8_192;

/// The bytes that are handed to the reader at once.
const PAGE_BYTES: usize = 256 << 10;

/// Which rows are read.
#[derive(Clone)]
pub enum Scope {
    /// All, in one statement.
    Whole,
    /// All, in short statements by key. So a slow copy holds up neither vacuum nor migrations.
    Paged,
    /// Those with these keys.
    Keys(Arc<[Key]>),
}

#[derive(Clone)]
struct Query {
    relation: Arc<Relation>,
    scope: Scope,
    /// The expressions. A column that is not wanted is a null.
    list: String,
    rows_max: u64,
}

struct Rows {
    header: Header,
    query: Query,
    pages: Option<Pages<Row>>,
    row: Option<Row>,
    /// For each vector column, the row's numbers in little-endian.
    swapped: Vec<Vec<u8>>,
}

struct Raw<'a>(&'a [u8]);

impl Relation {
    /// Begins a snapshot, which all later reads of the session see.
    ///
    /// # Errors
    /// Those of Postgres.
    pub fn snapshot(self: Arc<Self>) -> Result<Database> {
        let name = self.name.clone();
        // A table that is rewritten after the snapshot's start would look empty.
        let lock =
            if self.is_table { format!("LOCK {name} IN ACCESS SHARE MODE") } else { String::new() };
        self.session.run(&format!("BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; {lock}"))?;
        let rows = self.count()?;
        Ok(Database {
            name,
            open: self.rows(Scope::Whole, Some(rows)),
            count: Box::new(move || Ok(rows)),
        })
    }

    /// Counts the rows.
    ///
    /// # Errors
    /// Those of Postgres.
    pub fn count(&self) -> Result<u64> {
        let row = self.session.one(&format!("SELECT count(*) FROM {}", self.name), &[])?;
        Ok(row.get::<_, i64>(0).unsigned_abs())
    }

    /// Some rows, with their count if that is known.
    pub fn rows(self: &Arc<Self>, scope: Scope, rows: Option<u64>) -> Opener {
        let fields = self.columns.iter().map(|column| column.field.clone()).collect();
        let (ids, notes) = (self.key.as_ref().ok().map(|key| key[0]), self.notes.clone());
        let header = Header { fields, rows, ids, notes, is_typed: true, ..Header::default() };
        let query =
            Query { relation: Arc::clone(self), scope, list: String::new(), rows_max: u64::MAX };
        Box::new(move || {
            let swapped = vec![Vec::new(); header.fields.len()];
            Box::new(Rows {
                header: header.clone(),
                query: query.clone(),
                pages: None,
                row: None,
                swapped,
            })
        })
    }
}

impl Query {
    async fn fetch(mut self, pages: Sender<Row>) -> Result<()> {
        let relation = Arc::clone(&self.relation);
        let joined = |columns: &[&Column], spell: &dyn Fn(usize, &Column) -> String| {
            Vec::from_iter(columns.iter().zip(1..).map(|(of, number)| spell(number, of))).join(", ")
        };
        let array = |number, of: &Column| {
            format!(
                "${number}::text[]::{}[]",
                if of.wire == Wire::Int { "int8" } else { &of.spelled }
            )
        };
        let name = |_, of: &Column| of.quoted.clone();
        if let Scope::Keys(keys) = &self.scope {
            let key = relation.key_columns()?;
            let keys = keys
                .iter()
                .filter(|parts| key.iter().zip(*parts).all(|(of, part)| may_hold(of, part)));
            let lists = Vec::from_iter(
                (0..key.len()).map(|at| keys.clone().map(|of| of[at].clone()).collect()),
            );
            let tail = format!(
                "WHERE ({}) IN (SELECT * FROM unnest({}))",
                joined(&key, &name),
                joined(&key, &array)
            );
            return self.stream(&tail, lists, &pages).await.map(drop);
        } else if let Scope::Whole = self.scope {
            let tail = i64::try_from(self.rows_max).map(|rows| format!("LIMIT {rows}"));
            return self.stream(&tail.unwrap_or_default(), Vec::new(), &pages).await.map(drop);
        }
        let key = Vec::from_iter(relation.primary.iter().map(|at| &relation.columns[*at]));
        self.list += &format!(", {}", joined(&key, &|_, of| format!("{}::text", of.quoted)));
        let (order, mut last) = (joined(&key, &name), Vec::new());
        let behind = format!(
            "WHERE ({order}) > ({})",
            joined(&key, &|number, of| format!("({})[1]", array(number, of)))
        );
        while self.rows_max > 0 {
            let rows = self.rows_max.min(STATEMENT_ROWS);
            let tail = format!(
                "{} ORDER BY {order} LIMIT {rows}",
                if last.is_empty() { "" } else { &behind }
            );
            let Some(row) = self.stream(&tail, last, &pages).await? else { break };
            last = (relation.columns.len()..row.len()).map(|at| vec![row.get(at)]).collect();
            self.rows_max -= rows;
        }
        Ok(())
    }

    /// Sends the rows of one statement, and returns the last.
    async fn stream(
        &self,
        tail: &str,
        lists: Vec<Vec<String>>,
        pages: &Sender<Row>,
    ) -> Result<Option<Row>> {
        let query = format!("SELECT {} FROM {} t {tail}", self.list, self.relation.name);
        let mut rows = std::pin::pin!(self.relation.session.client.query_raw(&query, lists).await?);
        let (mut page, mut bytes) = (Vec::new(), 0);
        while let Some(row) = rows.try_next().await? {
            if bytes >= PAGE_BYTES {
                pages.send(std::mem::take(&mut page)).await?;
                bytes = 0;
            }
            bytes += row.raw_size_bytes();
            page.push(row);
        }
        let last = page.last().cloned();
        pages.send(page).await.map(|()| last)
    }
}

/// Whether a column can hold this part of a key. A collection may have rows from elsewhere.
fn may_hold(column: &Column, part: &str) -> bool {
    if column.base == "uuid" {
        let is_hex = part.bytes().all(|byte| byte == b'-' || byte.is_ascii_hexdigit());
        return is_hex && part.split('-').map(str::len).eq([8, 4, 4, 4, 12]);
    }
    !part.contains('\0') && (column.wire != Wire::Int || part.parse::<i64>().is_ok())
}

impl Table for Rows {
    fn header(&self) -> &Header {
        &self.header
    }

    fn select(&mut self, wanted: &[bool]) {
        let columns = self.query.relation.columns.iter().zip(wanted);
        let list = columns.map(|(of, is_wanted)| if *is_wanted { &*of.selected } else { "NULL" });
        self.query.list = Vec::from_iter(list).join(", ");
    }

    fn limit(&mut self, rows: u64) {
        self.query.rows_max = rows;
    }

    fn advance(&mut self) -> std::result::Result<bool, FileError> {
        let start = || Pages::start(|pages| self.query.clone().fetch(pages));
        self.row = self.pages.get_or_insert_with(start).next_row()?;
        let Some(row) = &self.row else { return Ok(false) };
        for (at, column) in self.query.relation.columns.iter().enumerate() {
            if matches!(column.wire, Wire::Numbers(_))
                && let Some(Raw(bytes)) = row.get(at)
            {
                column.wire.swap(bytes, &mut self.swapped[at]);
            }
        }
        Ok(true)
    }

    fn cell(&self, field: usize) -> Cell<'_> {
        let Some(Raw(bytes)) = self.row.as_ref().and_then(|row| row.get(field)) else {
            return Cell::Null;
        };
        let cell = self.query.relation.columns[field].wire.cell(bytes, &self.swapped[field]);
        cell.unwrap_or_else(|| {
            Cell::Broken("the value is beyond what its type holds here".to_owned())
        })
    }
}

impl<'a> FromSql<'a> for Raw<'a> {
    fn from_sql(
        _: &Type,
        bytes: &'a [u8],
    ) -> std::result::Result<Self, Box<dyn std::error::Error + Sync + Send>> {
        Ok(Self(bytes))
    }

    fn accepts(_: &Type) -> bool {
        true
    }
}
