//! The statements by which a sync reads rows. Each is short, and has ended before its rows are used.
//! So a slow copy holds up neither vacuum nor migrations.

use super::columns::NULL;
use super::connection::Answer;
use super::encoding::{self, is_of_a_value};
use super::keys::{Key, Keys};
use super::packed::{Packed, VALUE_BYTES};
use super::relation::Relation;
use super::rows::{Record, opener};
use super::shape::{prepare, shape};
use crate::error::{Error, Result};
use crate::pages::{FIRST_ROWS, RUNTIME};
use futures_util::TryStreamExt as _;
use futures_util::future::join;
use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;
use tokio_postgres::types::Type;
use tokio_postgres::{Client, RowStream};
use vicinal_files::Opener;
use vicinal_types::limits::FETCH_ROWS_MAX;

/// What a page aims at.
const PAGE_BYTES: usize = 4 << 20;

/// A larger page is read again in parts, unless it is one row.
const PAGE_BYTES_MAX: usize = 2 * PAGE_BYTES;

/// The rows from which the types of a new collection are taken, unless they fill a page.
const SAMPLE_ROWS: usize = 1_000;

/// If the condition fails at so many rows in a row, the fault may be its own. It must not empty the collection.
const UNTESTED_MAX: usize = 50;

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
    rows: Arc<Packed>,
    /// Those of them that pass the condition.
    passing: Arc<[usize]>,
}

/// A row at which the condition fails, or whose key has no UTF-8 form.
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
    /// Those of them at which the condition fails, since it was last seen to work.
    untested_count: usize,
    /// Only the first, if they have too many bytes.
    rows: Packed,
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
        let passing = Arc::clone(&self.passing);
        opener(Arc::clone(&self.relation), None, move |_| {
            let rows = Arc::clone(&rows);
            let passing = Arc::clone(&passing);
            let mut places = (0..passing.len()).map(move |place| passing[place]);
            Box::new(move || {
                Ok(places.next().map(|at| Record::OfPage { rows: Arc::clone(&rows), at }))
            })
        })
    }

    /// The first column without a dimension in which a row has a vector.
    pub fn first_vector(&self) -> Option<&str> {
        let columns = self.relation.columns.iter().enumerate();
        let mut lacking = columns.filter(|(_, column)| column.lacks_dimension());
        let has_vector = |row, at| self.rows.value(row, at).is_some_and(|bytes| bytes != b"{}");
        let found = lacking.find(|(at, _)| self.passing.iter().any(|row| has_vector(*row, *at)));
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
        let mut rows = Packed::default();
        let mut passing_count = 0;
        for _ in 0..3 {
            if passing_count < SAMPLE_ROWS
                && rows.bytes() < PAGE_BYTES_MAX
                && let Some(page) = self.after(&mut cursor)?
            {
                passing_count += page.passing.len();
                rows.append(&page.rows);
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
        let fetched = self.fetch(&self.select(&self.values(&self.selected()), &tail), &lists);
        if fetched.as_ref().is_err_and(is_of_a_value) {
            let bytes = self.keys.list(|part, _| encoding::bytes_of(&part.printed()));
            let fetched = self
                .fetch(&format!("SELECT {bytes} FROM {} t {tail}", self.relation.name), &lists)?;
            return self.of_fetched_keys(fetched, cursor);
        }
        let rows = self.checked(fetched?)?.rows;
        let Some(last) = rows.len().checked_sub(1) else { return Ok(None) };
        cursor.0 = self.parts(&rows, last).map(str::to_owned).collect();
        Ok(Some(self.page(rows, &[])))
    }

    /// The page of keys that were read as bytes, and without their rows.
    fn of_fetched_keys(&mut self, fetched: Fetched, cursor: &mut Cursor) -> Result<Option<Page>> {
        let rows = self.checked(fetched)?.rows;
        if rows.is_empty() {
            return Ok(None);
        }
        let part =
            |at| rows.value(at / rows.width(), at % rows.width()).expect("a key has no null");
        let bytes = (0..rows.len() * rows.width()).map(part).map(<[u8]>::to_vec);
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
        loop {
            let (asked, rest) = keys.split_at(self.page_rows.min(keys.len()));
            let Fetched { rows, count, unreadable, .. } =
                self.checked(self.pick(&self.selected(), asked)?)?;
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
        let Fetched { rows, count, unreadable, .. } = self.pick(&[], keys)?;
        assert_eq!(rows.len(), count, "ids are short");
        Ok(Page { unreadable, ..self.page(Packed::default(), &self.page(rows, keys).absent) })
    }

    /// Keys are halved to find those at which the statement fails.
    fn pick(&self, selected: &[&str], keys: &[Key]) -> Result<Fetched> {
        let error = match self.try_keys(&self.values(selected), keys)? {
            Ok(fetched) => return Ok(fetched),
            Err(error) => error,
        };
        match keys {
            [] => return Err(error),
            [key] => return self.salvage(selected, key),
            _ => {}
        }
        let (first, second) = keys.split_at(keys.len() / 2);
        let mut both = self.pick(selected, first)?;
        let second = self.pick(selected, second)?;
        both.count += second.count;
        both.bytes += second.bytes;
        if both.bytes <= PAGE_BYTES_MAX || both.rows.is_empty() {
            both.rows.append(&second.rows);
        }
        both.unreadable.extend(second.unreadable);
        both.untested_count += second.untested_count;
        if both.untested_count >= UNTESTED_MAX {
            if !self.can_test_some_row()? {
                let reason = both.unreadable.pop().map_or(error.message, |row| row.reason);
                return Err(Error::new(format!(
                    "{reason}; the condition fails for every row that was tried, so correct --where or those rows"
                ))
                .mendable());
            }
            both.untested_count = 0;
        }
        Ok(both)
    }

    /// Whether the condition raises no error at one of some rows near the ends of the table.
    fn can_test_some_row(&self) -> Result<bool> {
        let (table, parts) = (&self.relation.name, self.keys.list(|part, _| part.quoted.clone()));
        for offset in [0, 10, 100, 1_000] {
            for direction in ["DESC", "ASC"] {
                let order = self.keys.list(|part, _| format!("{} {direction}", part.quoted));
                let key = format!(
                    "SELECT {parts} FROM {table} t ORDER BY {order} OFFSET {offset} LIMIT 1"
                );
                let query =
                    format!("SELECT {} FROM {table} t WHERE ({parts}) = ({key})", self.values(&[]));
                match self.fetch(&query, &Lists::default()) {
                    Ok(fetched) if fetched.count > 0 => return Ok(true),
                    Err(error) if !is_of_a_value(&error) => return Err(error.into()),
                    Ok(_) | Err(_) => {}
                }
            }
        }
        Ok(false)
    }

    /// Reads a row at which a statement has failed, without the values that cause it.
    fn salvage(&self, selected: &[&str], key: &Key) -> Result<Fetched> {
        let keys = std::slice::from_ref(key);
        // A migration also fails statements.
        let empty =
            Fetched { shape: self.fetch("SELECT", &Lists::default())?.shape, ..Fetched::default() };
        self.check_shape(&empty)?;
        let unreadable = |reason| vec![Unreadable { key: key.clone(), reason }];
        if let Err(error) = self.try_keys(&self.values(&[]), keys)? {
            return Ok(match self.try_keys("true", keys)? {
                Ok(_) => Fetched {
                    unreadable: unreadable(format!("--where: {error}")),
                    untested_count: 1,
                    ..empty
                },
                Err(_) if self.is_foreign(key) => empty,
                Err(error) => Fetched { unreadable: unreadable(error.message), ..empty },
            });
        }
        let mut sound = selected.to_vec();
        let mut gaps = BTreeMap::new();
        let may_fail = |field: &usize| self.relation.columns[*field].may_fail();
        for field in (0..selected.len()).filter(may_fail) {
            if let Err(error) = self.try_keys(&self.values(&[selected[field]]), keys)? {
                sound[field] = NULL;
                gaps.insert(field, error.message);
            }
        }
        Ok(match self.try_keys(&self.values(&sound), keys)? {
            Ok(mut fetched) => {
                gaps.into_iter().for_each(|(field, reason)| fetched.rows.add_gap(field, reason));
                fetched
            }
            // The row has changed meanwhile, and so is read again.
            Err(error) => Fetched { unreadable: unreadable(error.message), ..empty },
        })
    }

    /// A collection may have an id that is no value of the key's type.
    fn is_foreign(&self, key: &Key) -> bool {
        let lists = self.lists(std::slice::from_ref(key));
        let query = format!("SELECT count(keys) FROM ({}) AS keys", self.asked(&lists));
        self.fetch(&query, &lists).as_ref().is_err_and(is_of_a_value)
    }

    /// The inner error is one about a value.
    fn try_keys(&self, values: &str, keys: &[Key]) -> Result<Result<Fetched>> {
        let (parts, lists) = (self.keys.list(|part, _| part.quoted.clone()), self.lists(keys));
        let tail = format!("WHERE ({parts}) IN ({})", self.asked(&lists));
        match self.fetch(&self.select(values, &tail), &lists) {
            Ok(fetched) => self.check_shape(&fetched).map(|()| Ok(fetched)),
            Err(error) if is_of_a_value(&error) => Ok(Err(error.into())),
            Err(error) => Err(error.into()),
        }
    }

    fn selected(&self) -> Vec<&str> {
        self.relation.columns.iter().map(|column| &*column.selected).collect()
    }

    /// The expressions of some columns, and then whether the row passes. As a filter, the condition could
    /// make a statement search for long, or fail it at a row that was not asked for.
    fn values(&self, selected: &[&str]) -> String {
        let passes = self.relation.condition.as_deref().unwrap_or("true");
        let values = selected.iter().map(|value| format!("CASE WHEN {passes} THEN {value} END, "));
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
        let Relation { session, oid, .. } = &*self.relation;
        session.pipeline(async |client: &Client| {
            let values = lists.values.iter().map(|list| (list, Type::TEXT_ARRAY));
            let fetching = async {
                let rows = client.query_typed_raw(query, values).await?;
                RUNTIME.spawn(receive(rows)).await.expect("it does not panic")
            };
            // The statement's lock still keeps migrations away, so this is the shape that it has seen.
            let (fetched, shape) = join(fetching, shape(session, *oid)).await;
            let fetched = fetched?;
            Ok(Fetched { shape: shape?, ..fetched })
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
    fn parts<'a>(&self, rows: &'a Packed, row: usize) -> impl Iterator<Item = &'a str> + use<'a> {
        (rows.width() - self.keys.parts.len()..rows.width()).map(move |field| {
            let part = rows.value(row, field).expect("a key has no null");
            str::from_utf8(part).expect("Postgres checks the encoding of what it sends")
        })
    }

    /// In front of its key, each row tells whether it passes.
    fn page(&self, rows: Packed, asked: &[Key]) -> Page {
        let mut passing = Vec::with_capacity(rows.len());
        let mut keys = Vec::with_capacity(rows.len());
        for row in 0..rows.len() {
            if rows.value(row, rows.width() - self.keys.parts.len() - 1) == Some(&[1]) {
                passing.push(row);
                keys.push(self.keys.key(self.parts(&rows, row)));
            }
        }
        let found: HashSet<_> = keys.iter().take(asked.len()).collect();
        let absent = asked.iter().filter(|key| !found.contains(key)).cloned().collect();
        Page {
            keys,
            absent,
            unreadable: Vec::new(),
            relation: Arc::clone(&self.relation),
            rows: rows.into(),
            passing: passing.into(),
        }
    }
}

/// Run it on the connection's thread, which would otherwise wake ours for every few rows.
async fn receive(rows: RowStream) -> Answer<Fetched> {
    let mut rows = std::pin::pin!(rows);
    let mut fetched = Fetched::default();
    while let Some(row) = rows.try_next().await? {
        fetched.count += 1;
        fetched.bytes += row.raw_size_bytes() + VALUE_BYTES * row.len();
        if fetched.count == FIRST_ROWS + 1 {
            // Growing step by step would copy the page once more.
            fetched.rows.reserve_total(PAGE_BYTES);
        }
        if fetched.count == 1 || fetched.bytes <= PAGE_BYTES_MAX {
            fetched.rows.push(&row);
        }
    }
    Ok(fetched)
}
