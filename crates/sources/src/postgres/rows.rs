//! The rows of a relation as a table of `vicinal-files`.

use super::columns::Wire;
use super::packed::{Packed, raw};
use super::relation::Relation;
use std::sync::Arc;
use tokio_postgres::Row;
use vicinal_files::{Cell, FileError, Header, Opener, Table};

/// The values of a row in their binary forms.
pub(super) enum Record {
    Sent(Row),
    OfPage { rows: Arc<Packed>, at: usize },
    Spooled(Vec<Option<Vec<u8>>>),
}

/// What a reader will ask for.
pub(super) struct Demand {
    pub(super) wanted: Vec<bool>,
    pub(super) rows_max: u64,
}

/// Gives the next row of a pass.
pub(super) type Records = Box<dyn FnMut() -> Result<Option<Record>, FileError> + Send>;

struct Rows {
    header: Header,
    relation: Arc<Relation>,
    demand: Demand,
    begin: Arc<dyn Fn(&Demand) -> Records + Send + Sync>,
    records: Option<Records>,
    record: Option<Record>,
    /// For each vector column, the row's numbers in little-endian.
    swapped: Vec<Vec<u8>>,
}

/// `begin` starts a pass.
pub(super) fn opener(
    relation: Arc<Relation>,
    rows: Option<u64>,
    begin: impl Fn(&Demand) -> Records + Send + Sync + 'static,
) -> Opener {
    let begin = Arc::new(begin);
    Box::new(move || {
        let count = relation.columns.len();
        Box::new(Rows {
            header: relation.header(rows),
            relation: Arc::clone(&relation),
            demand: Demand { wanted: vec![true; count], rows_max: u64::MAX },
            begin: begin.clone(),
            records: None,
            record: None,
            swapped: vec![Vec::new(); count],
        })
    })
}

impl Record {
    fn get(&self, field: usize) -> Option<&[u8]> {
        match self {
            Self::Sent(row) => raw(row, field),
            Self::OfPage { rows, at } => rows.value(*at, field),
            Self::Spooled(values) => values[field].as_deref(),
        }
    }
}

impl Table for Rows {
    fn header(&self) -> &Header {
        &self.header
    }

    fn select(&mut self, wanted: &[bool]) {
        wanted.clone_into(&mut self.demand.wanted);
    }

    fn limit(&mut self, rows: u64) {
        self.demand.rows_max = rows;
    }

    fn advance(&mut self) -> Result<bool, FileError> {
        self.record = self.records.get_or_insert_with(|| (self.begin)(&self.demand))()?;
        let Some(record) = &self.record else { return Ok(false) };
        for (at, column) in self.relation.columns.iter().enumerate() {
            if matches!(column.wire, Wire::Numbers(_))
                && let Some(bytes) = record.get(at)
            {
                column.wire.swap(bytes, &mut self.swapped[at]);
            }
        }
        Ok(true)
    }

    fn cell(&self, field: usize) -> Cell<'_> {
        if let Some(Record::OfPage { rows, at }) = &self.record
            && let Some(reason) = rows.gap(*at, field)
        {
            return Cell::Broken(reason.to_owned());
        }
        let Some(bytes) = self.record.as_ref().and_then(|record| record.get(field)) else {
            return Cell::Null;
        };
        let column = &self.relation.columns[field];
        let cell = column.wire.cell(bytes, &self.swapped[field]).map(|cell| column.exact(cell));
        cell.unwrap_or_else(|| {
            Cell::Broken("the value is beyond what its type holds here".to_owned())
        })
    }
}
