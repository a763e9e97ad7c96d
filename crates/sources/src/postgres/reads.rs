//! The statements by which a sync reads rows. Each is short, and has ended before its rows are used.
//! So a slow copy holds up neither vacuum nor migrations.

use super::columns::Column;
use super::connection::Answer;
use super::encoding::{self, is_of_a_value};
use super::keys::{Key, Keys};
use super::relation::Relation;
use super::rows::{Record, opener, raw};
use super::shape::{prepare, shape};
use crate::error::{Error, Result};
use crate::pages::{FIRST_ROWS, RUNTIME};
use futures_util::TryStreamExt as _;
use std::collections::HashSet;
use std::sync::Arc;
use tokio_postgres::types::Type;
use tokio_postgres::{Client, Row, RowStream};
use vicinal_files::Opener;
use vicinal_types::limits::FETCH_ROWS_MAX;

/// What a page aims at.
const PAGE_BYTES: usize = 4 << 20;

/// A larger page is read again in parts, unless it is one row.
const PAGE_BYTES_MAX: usize = 2 * PAGE_BYTES;

/// The rows from which the types of a new collection are taken, unless they fill a page.
const SAMPLE_ROWS: usize = 1_000;

/// If so many rows in a row fail a statement, the fault is the statement's. It must not empty the collection.
const UNREADABLE_MAX: usize = 50;

/// Reads one table.
pub struct Reads {
    /// The table.
    pub relation: Arc<Relation>,
    /// Its primary key.
    pub keys: Keys,
    /// The rows of the next statement.
    page_rows: usize,
}

/// A place in the order of the primary key. The default is in front of all rows.
#[derive(Clone, Default)]
pub struct Cursor(Vec<String>);

/// Some rows as they are now.
pub struct Page {
    /// The key of each.
    pub keys: Vec<Key>,
    /// The keys that were asked for, and have none.
    pub absent: Vec<Key>,
    /// Those of them at whose row a statement fails.
    pub unreadable: Vec<Unreadable>,
    relation: Arc<Relation>,
    rows: Arc<[Row]>,
}

/// A row with a value at which the condition or a cast fails.
pub struct Unreadable {
    /// Its key.
    pub key: Key,
    /// What Postgres says.
    pub reason: String,
}

/// The parameters of a statement: one list of values for each part of the key.
#[derive(Default)]
struct Lists {
    values: Vec<Vec<String>>,
    /// Whether some have no UTF-8 form. Each then begins with `x` for hex or `t` for text.
    are_tagged: bool,
}

#[derive(Default)]
struct Fetched {
    unreadable: Vec<Unreadable>,
    /// Only the first, if they have too many bytes.
    rows: Vec<Row>,
    count: usize,
    bytes: usize,
    shape: String,
}

impl Lists {
    fn new(mut values: Vec<Vec<String>>) -> Self {
        let are_tagged = values.iter().flatten().any(|value| encoding::escaped(value).is_some());
        if are_tagged {
            for value in values.iter_mut().flatten() {
                *value = encoding::escaped(value)
                    .map_or_else(|| format!("t{value}"), |hex| format!("x{hex}"));
            }
        }
        Self { values, are_tagged }
    }

    /// The expression for the text that one of its values stands for.
    fn text(&self, value: &str) -> String {
        if !self.are_tagged {
            return value.to_owned();
        }
        let rest = format!("substr({value}, 2)");
        format!(
            "(CASE left({value}, 1) WHEN 'x' THEN {} ELSE {rest} END)",
            encoding::text_of(&rest)
        )
    }
}

impl Page {
    /// Its rows as a table.
    pub fn open(&self) -> Opener {
        let rows = Arc::clone(&self.rows);
        opener(Arc::clone(&self.relation), None, move |_| {
            let rows = Arc::clone(&rows);
            let mut places = 0..rows.len();
            Box::new(move || {
                Ok(places.next().map(|at| Record::OfPage { rows: Arc::clone(&rows), at }))
            })
        })
    }

    /// The first column without a dimension in which a row has a vector.
    pub fn first_vector(&self) -> Option<&str> {
        let columns = self.relation.columns.iter().enumerate();
        let mut lacking = columns.filter(|(_, column)| column.lacks_dimension());
        let has_vector = |row, at| raw(row, at).is_some_and(|bytes| bytes != b"{}");
        let found = lacking.find(|(at, _)| self.rows.iter().any(|row| has_vector(row, *at)));
        found.map(|(_, column)| &*column.name)
    }
}

impl Reads {
    /// The relation must be prepared.
    ///
    /// # Errors
    /// Those of the connection.
    pub fn new(relation: Relation, keys: Keys) -> Result<Self> {
        prepare(&relation.session)?;
        Ok(Self { relation: Arc::new(relation), keys, page_rows: FIRST_ROWS })
    }

    /// The first rows.
    ///
    /// # Errors
    /// As for [`after`](Self::after).
    pub fn sample(&mut self) -> Result<Page> {
        let mut cursor = Cursor::default();
        let mut rows = Vec::new();
        for _ in 0..3 {
            let bytes: usize = rows.iter().map(Row::raw_size_bytes).sum();
            if rows.len() < SAMPLE_ROWS && bytes < PAGE_BYTES_MAX {
                rows.extend(
                    self.after(&mut cursor)?.iter().flat_map(|page| page.rows.iter().cloned()),
                );
            }
        }
        Ok(self.page(rows, &[]))
    }

    /// The next rows in the order of the key. None at the end.
    ///
    /// # Errors
    /// Those of Postgres, and a passing one if the table has another shape by now.
    pub fn after(&mut self, cursor: &mut Cursor) -> Result<Option<Page>> {
        let order = self.keys.list(|part, _| part.quoted.clone());
        let lists = Lists::new(cursor.0.iter().map(|value| vec![value.clone()]).collect());
        let bounds = self.keys.list(|part, number| {
            format!("{}::{}", lists.text(&format!("(${number})[1]")), part.cast)
        });
        let behind = if cursor.0.is_empty() {
            String::new()
        } else {
            format!("WHERE ({order}) > ({bounds})")
        };
        let tail = format!("{behind} ORDER BY {order} LIMIT {}", self.page_rows);
        let fetched = self.fetch(&self.select(&self.values(&self.relation.columns), &tail), &lists);
        if fetched.as_ref().is_err_and(is_of_a_value) {
            let bytes = self.keys.list(|part, _| encoding::bytes_of(&part.printed()));
            let fetched = self
                .fetch(&format!("SELECT {bytes} FROM {} t {tail}", self.relation.name), &lists)?;
            return self.of_fetched_keys(fetched, cursor);
        }
        let rows = self.checked(fetched?)?.rows;
        let Some(last) = rows.last() else { return Ok(None) };
        cursor.0 = self.parts(last).map(str::to_owned).collect();
        Ok(Some(self.page(rows, &[])))
    }

    /// The page of keys that were read as bytes, and without their rows.
    fn of_fetched_keys(&mut self, fetched: Fetched, cursor: &mut Cursor) -> Result<Option<Page>> {
        let rows = self.checked(fetched)?.rows;
        if rows.is_empty() {
            return Ok(None);
        }
        let bytes = rows.iter().flat_map(|row| (0..row.len()).map(move |at| row.get(at)));
        let parts = encoding::texts(&self.relation.session, &Vec::from_iter(bytes))?;
        let parts = Vec::from_iter(parts.chunks(self.keys.parts.len()));
        let keys = Vec::from_iter(parts.iter().map(|parts| self.keys.key(*parts)));
        let mut left = &keys[..];
        let page = self.of_keys(&mut left)?;
        cursor.0 = parts[keys.len() - left.len() - 1].to_vec();
        Ok(Some(page))
    }

    /// The rows of the first keys, which are taken out of the list.
    ///
    /// # Errors
    /// The same.
    pub fn of_keys(&mut self, keys: &mut &[Key]) -> Result<Page> {
        let values = self.values(&self.relation.columns);
        loop {
            let (asked, rest) = keys.split_at(self.page_rows.min(keys.len()));
            let Fetched { rows, count, unreadable, .. } =
                self.checked(self.pick(&values, asked)?)?;
            if rows.len() == count {
                *keys = rest;
                return Ok(Page { unreadable, ..self.page(rows, asked) });
            }
        }
    }

    /// A page with those of a collection's keys that have no row.
    ///
    /// # Errors
    /// The same.
    pub fn lacking(&self, keys: &[Key]) -> Result<Page> {
        let Fetched { rows, count, unreadable, .. } = self.pick(&self.values(&[]), keys)?;
        assert_eq!(rows.len(), count, "ids are short");
        Ok(Page { unreadable, ..self.page(Vec::new(), &self.page(rows, keys).absent) })
    }

    /// Keys are halved to find those at which the statement fails.
    fn pick(&self, values: &str, keys: &[Key]) -> Result<Fetched> {
        let error = match self.fetch_keys(values, keys) {
            Ok(fetched) => return self.check_shape(&fetched).map(|()| fetched),
            Err(error) if is_of_a_value(&error) && !keys.is_empty() => Error::from(error),
            Err(error) => return Err(error.into()),
        };
        if let [key] = keys {
            let shape = self.fetch("SELECT", &Lists::default())?.shape;
            let unreadable = (!self.is_foreign(key))
                .then(|| Unreadable { key: key.clone(), reason: error.message });
            let fetched =
                Fetched { unreadable: Vec::from_iter(unreadable), shape, ..Fetched::default() };
            return self.check_shape(&fetched).map(|()| fetched);
        }
        let (first, second) = keys.split_at(keys.len() / 2);
        let mut both = self.pick(values, first)?;
        let second = self.pick(values, second)?;
        both.count += second.count;
        both.bytes += second.bytes;
        if both.bytes <= PAGE_BYTES_MAX || both.rows.is_empty() {
            both.rows.extend(second.rows);
        }
        both.unreadable.extend(second.unreadable);
        if both.unreadable.len() >= keys.len().max(UNREADABLE_MAX) { Err(error) } else { Ok(both) }
    }

    /// A collection may have an id that is no value of the key's type.
    fn is_foreign(&self, key: &Key) -> bool {
        let lists = self.lists(std::slice::from_ref(key));
        let query = format!("SELECT count(keys) FROM ({}) AS keys", self.asked(&lists));
        self.fetch(&query, &lists).as_ref().is_err_and(is_of_a_value)
    }

    fn fetch_keys(&self, values: &str, keys: &[Key]) -> Answer<Fetched> {
        let (parts, lists) = (self.keys.list(|part, _| part.quoted.clone()), self.lists(keys));
        self.fetch(
            &self.select(values, &format!("WHERE ({parts}) IN ({})", self.asked(&lists))),
            &lists,
        )
    }

    /// The expressions of some columns, and then whether the row passes. As a filter, the condition could
    /// make a statement search for long, or fail it at a row that was not asked for.
    fn values(&self, columns: &[Column]) -> String {
        let passes = self.relation.condition.as_deref().unwrap_or("true");
        let values = columns
            .iter()
            .map(|column| format!("CASE WHEN {passes} THEN {} END, ", column.selected));
        format!("{}{passes} IS TRUE", String::from_iter(values))
    }

    fn select(&self, values: &str, tail: &str) -> String {
        format!(
            "SELECT {values}, {} FROM {} t {tail}",
            self.keys.list(|part, _| part.printed()),
            self.relation.name
        )
    }

    /// The query for the keys in [`lists`](Self::lists).
    fn asked(&self, lists: &Lists) -> String {
        format!(
            "SELECT {} FROM unnest({}) AS asked ({})",
            self.keys.list(|part, number| format!(
                "{}::{}",
                lists.text(&format!("p{number}")),
                part.cast
            )),
            self.keys.list(|_, number| format!("${number}")),
            self.keys.list(|_, number| format!("p{number}"))
        )
    }

    fn lists(&self, keys: &[Key]) -> Lists {
        let mut lists = vec![Vec::new(); self.keys.parts.len()];
        for values in keys.iter().filter_map(|key| self.keys.values(key)) {
            lists.iter_mut().zip(values).for_each(|(list, value)| list.push(value));
        }
        Lists::new(lists)
    }

    fn fetch(&self, query: &str, lists: &Lists) -> Answer<Fetched> {
        self.relation.session.transaction(async |client: &Client| {
            let values = lists.values.iter().map(|list| (list, Type::TEXT_ARRAY));
            let rows = client.query_typed_raw(query, values).await?;
            let mut fetched = RUNTIME.spawn(receive(rows)).await.expect("it does not panic")?;
            // The statement's lock still keeps migrations away, so this is the shape that it has seen.
            fetched.shape = shape(&self.relation.session, self.relation.oid).await?;
            Ok(fetched)
        })
    }

    /// Also sizes the next statement. It grows slowly, since later rows may be larger.
    fn checked(&mut self, fetched: Fetched) -> Result<Fetched> {
        let fitting =
            (fetched.count.max(1) * PAGE_BYTES / fetched.bytes.max(1)).clamp(1, FETCH_ROWS_MAX);
        self.page_rows = fitting.min(4 * self.page_rows);
        self.check_shape(&fetched).map(|()| fetched)
    }

    fn check_shape(&self, fetched: &Fetched) -> Result<()> {
        let changed = || Error::passing(format!("{} has just been altered", self.relation.name));
        (fetched.shape == self.relation.shape).then_some(()).ok_or_else(changed)
    }

    /// The parts of the key end each row.
    fn parts<'a>(&self, row: &'a Row) -> impl Iterator<Item = &'a str> + use<'a> {
        (row.len() - self.keys.parts.len()..row.len()).map(|at| row.get(at))
    }

    fn page(&self, mut rows: Vec<Row>, asked: &[Key]) -> Page {
        rows.retain(|row| row.get(row.len() - self.keys.parts.len() - 1));
        let keys = Vec::from_iter(rows.iter().map(|row| self.keys.key(self.parts(row))));
        let found: HashSet<_> = keys.iter().take(asked.len()).collect();
        let absent = asked.iter().filter(|key| !found.contains(key)).cloned().collect();
        Page {
            keys,
            absent,
            unreadable: Vec::new(),
            relation: Arc::clone(&self.relation),
            rows: rows.into(),
        }
    }
}

/// Run it on the connection's thread, which would otherwise wake ours for every few rows.
async fn receive(rows: RowStream) -> Answer<Fetched> {
    let mut rows = std::pin::pin!(rows);
    let mut fetched = Fetched::default();
    while let Some(row) = rows.try_next().await? {
        fetched.count += 1;
        fetched.bytes += row.raw_size_bytes() + size_of::<Row>() + 24 * row.len();
        fetched.rows.extend((fetched.count == 1 || fetched.bytes <= PAGE_BYTES_MAX).then_some(row));
    }
    Ok(fetched)
}
