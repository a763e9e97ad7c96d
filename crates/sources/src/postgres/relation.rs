//! A table or view: its name, its columns and its primary key.

use super::columns::{self, Column, NULL};
use super::connection::{Postgres, oid, text};
use super::keys::{JOINED_ID, Keys};
use super::shape::{self, Fact, TREE};
use crate::error::{Error, Result};
use postgres_protocol::escape::escape_identifier;
use std::sync::Arc;
use vicinal_files::Header;
use vicinal_types::ScalarType;

/// The relations that a typed name may mean, the most exact first. It may have quotes or lack them.
const NAMED: &str = "
    SELECT c.oid, format('%I.%I', nspname, relname) AS name, relkind IN ('r', 'p') AS is_table, CASE
        WHEN NOT has_schema_privilege(n.oid, 'USAGE') OR NOT has_any_column_privilege(c.oid, 'SELECT')
        THEN format('GRANT USAGE ON SCHEMA %I TO %3$I; GRANT SELECT ON %1$I.%2$I TO %3$I;', nspname, relname, current_user)
        WHEN row_security_active(c.oid) THEN format('ALTER ROLE %I BYPASSRLS;', current_user) END AS lacking
    FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace,
        unnest(ARRAY[relname::text, '\"' || replace(relname, '\"', '\"\"') || '\"']) AS own,
        unnest(ARRAY['', nspname || '.', '\"' || replace(nspname, '\"', '\"\"') || '\".']) AS schema
    WHERE relkind IN ('r', 'p', 'v', 'm', 'f') AND lower(schema || own) = lower($1 COLLATE \"C\")
        AND (schema <> '' OR pg_table_is_visible(c.oid))
    ORDER BY schema || own = $1 DESC, schema || own = lower($1) DESC";

const TABLES: &str = "
    SELECT coalesce(string_agg(name, ', '), 'none') FROM (
        SELECT format('%I.%I', schemaname, tablename) AS name FROM pg_tables
        WHERE schemaname !~ '^(pg_|information_schema)' ORDER BY lower(tablename) <> lower($1), 1 LIMIT 20) AS first";

const PRIMARY_KEY: &str = "SELECT conkey FROM pg_constraint WHERE conrelid = $1 AND contype = 'p'";

/// As the last ANALYZE has seen them. A count would hold its lock for long.
const ROWS: &str = " SELECT coalesce(sum(greatest(reltuples, 0)), 0)::int8 FROM tree JOIN pg_class USING (oid) WHERE relkind = 'r'";

/// The rows that a user asks for.
#[derive(Clone, Copy)]
pub struct Wanted<'a> {
    /// The name of the table, as it was typed.
    pub table: &'a str,
    /// A condition in SQL.
    pub condition: Option<&'a str>,
}

/// A table or view, as it was when it was opened.
pub struct Relation {
    /// Its name in statements, with its schema.
    pub name: String,
    /// Its number, which a rename keeps.
    pub oid: u32,
    /// It differs after any change of rows that a slot does not show.
    pub shape: String,
    /// Its columns.
    pub columns: Vec<Column>,
    /// Its connection.
    pub session: Arc<Postgres>,
    pub(super) is_table: bool,
    /// In brackets.
    pub(super) condition: Option<String>,
    /// The columns of the primary key, in the order of its index.
    primary: Vec<i16>,
    /// The place of the column that has the ids.
    ids: Option<usize>,
    /// The statement that would let the role read all rows.
    lacking: Option<String>,
}

impl Relation {
    /// Finds a table. It reads none of its rows yet.
    ///
    /// # Errors
    /// If there is none.
    pub fn open(session: Arc<Postgres>, wanted: Wanted<'_>) -> Result<Self> {
        let typed = wanted.table;
        let Some(found) = session.all(NAMED, &[text(&typed)])?.into_iter().next() else {
            let known: String = session.one(TABLES, &[text(&typed)])?.get(0);
            let wanted = if typed.is_empty() {
                "name a table with --table".to_owned()
            } else {
                format!("there is no table `{typed}`")
            };
            return Err(Error::new(format!(
                "{wanted}; the database has, among its first tables: {known}"
            )));
        };
        let table: u32 = found.get("oid");
        let name: String = found.get("name");
        // The shape comes first, so that a change in between shows later.
        let shape = session.transaction(async |_| shape::shape(&session, table).await)?;
        let mut columns = columns::read(&session, table)?;
        let primary = session.all(PRIMARY_KEY, &[oid(&table)])?.pop();
        let primary: Vec<i16> = primary.map(|row| row.get(0)).unwrap_or_default();
        for column in &mut columns {
            column.field.is_nullable = !primary.contains(&column.number);
        }
        Ok(Self {
            name,
            oid: table,
            shape,
            columns,
            session,
            is_table: found.get("is_table"),
            // It may end with a comment.
            condition: wanted.condition.map(|condition| format!("({condition}\n)")),
            primary,
            ids: None,
            lacking: found.get("lacking"),
        })
    }

    /// Checks that the role may read all its rows.
    ///
    /// # Errors
    /// With the statement that allows it.
    pub fn check_readable(&self) -> Result<()> {
        let Some(grant) = &self.lacking else { return Ok(()) };
        Err(Error::new(format!(
            "the role cannot read all rows of {}; have an admin run: {grant}",
            self.name
        )))
    }

    /// The place of the column that a name means. Letter case counts only in doubt.
    pub fn place(&self, typed: &str) -> Option<usize> {
        let exact = self.columns.iter().position(|column| column.field.name == typed);
        exact.or_else(|| self.columns.iter().position(|column| column.is_named(typed)))
    }

    /// Its primary key. `tenant` is the place of the shard key. A part that can give the ids now does.
    ///
    /// # Errors
    /// If it has none.
    pub fn keys(&mut self, tenant: Option<usize>) -> Result<Keys> {
        let place = |number: &i16| self.columns.iter().position(|column| column.number == *number);
        let primary =
            Vec::from_iter(self.primary.iter().filter_map(place).map(|at| &self.columns[at]));
        if primary.is_empty() {
            let reason = match self.is_table {
                true => "has no primary key; add one, as with ADD COLUMN id bigserial PRIMARY KEY",
                false => {
                    "is no table, so the log has none of its rows; name the table beneath it, and choose rows by --where and columns by --only"
                }
            };
            return Err(Error::new(format!("{} {reason}", self.name)));
        }
        let keys = Keys::new(&primary, tenant.map(|at| &self.columns[at]));
        self.ids = keys.plain_id().and_then(|part| place(&part.number));
        Ok(keys)
    }

    /// Adds the column [`JOINED_ID`], which gives the ids.
    pub fn join_ids(&mut self, keys: &Keys) {
        self.ids = Some(self.columns.len());
        self.columns.push(Column {
            selected: keys.id_expression(),
            ..Column::absent(JOINED_ID, ScalarType::String)
        });
    }

    /// Checks the columns that are read and the condition. Vectors without a dimension get that of their first.
    ///
    /// # Errors
    /// If the role may not read a column, with the statement that grants it.
    pub fn prepare(&mut self) -> Result<()> {
        self.check_readable()?;
        let denied = self.columns.iter().filter(|column| column.is_read() && !column.is_readable);
        let denied =
            Vec::from_iter(denied.map(|column| escape_identifier(&column.name))).join(", ");
        if !denied.is_empty() {
            let role: String = self.session.one("SELECT quote_ident(current_user)", &[])?.get(0);
            return Err(Error::new(format!(
                "the role cannot read some columns; name them in --leave-out, or the others in --only, or have an admin run: GRANT SELECT ({denied}) ON {} TO {role};",
                self.name
            )));
        }
        let rows = self.rows_clause();
        if self.condition.is_some() {
            let tried = self.session.all(&format!("SELECT {rows} LIMIT 0"), &[]);
            tried.map_err(|error| Error { message: format!("--where: {error}"), ..error })?;
        }
        for column in
            self.columns.iter_mut().filter(|column| column.is_read() && column.lacks_dimension())
        {
            let vector = column.first_vector();
            let query = format!(
                "SELECT cardinality({vector}::real[]) {rows} AND {vector} IS NOT NULL LIMIT 1"
            );
            let found = self.session.all(&query, &[]).map_err(|error| match self.condition {
                Some(_) if !error.is_passing => {
                    Error { message: format!("--where: {error}"), ..error }
                }
                _ => error,
            })?;
            match found.first().zip(column.field.vectors.as_mut()) {
                Some((row, declared)) => declared.len = columns::length(row.get(0)),
                None => {
                    let name = &column.name;
                    column.note = Some(format!(
                        "column `{name}` has neither a dimension nor a value; declare it, as with vector(384), or a sync adds it at its first value"
                    ));
                }
            }
        }
        Ok(())
    }

    /// Whether it has another shape by now.
    ///
    /// # Errors
    /// Those of the connection.
    pub fn has_changed(&self) -> Result<bool> {
        Ok(self.session.pipeline(async |_| shape::shape(&self.session, self.oid).await)?
            != self.shape)
    }

    /// What the rows that are read depend on, beside their values.
    ///
    /// # Errors
    /// Those of the connection.
    pub fn facts(&self) -> Result<Vec<Fact>> {
        let condition = self.condition.clone().unwrap_or_default();
        let is_tested =
            |column: &Column| condition.to_lowercase().contains(&column.name.to_lowercase());
        let read = self.columns.iter().filter(|column| column.is_read() || is_tested(column));
        let mut facts = shape::facts(
            &self.session,
            self.oid,
            &Vec::from_iter(read.map(|column| column.number)),
        )?;
        facts.push(Fact { text: format!("where {condition}"), comes_quietly: false });
        Ok(facts)
    }

    /// About how many rows it has. 0 if that is not known.
    ///
    /// # Errors
    /// Those of the connection.
    pub fn estimate(&self) -> Result<u64> {
        let row = self.session.one(&format!("{TREE}{ROWS}"), &[oid(&self.oid)])?;
        Ok(row.get::<_, i64>(0).unsigned_abs())
    }

    pub(super) fn rows_clause(&self) -> String {
        format!("FROM {} t WHERE {}", self.name, self.condition.as_deref().unwrap_or("true"))
    }

    /// The expressions of all columns. Those that are not wanted are nulls.
    pub(super) fn list(&self, wanted: &[bool]) -> String {
        let columns = self.columns.iter().zip(wanted);
        let list =
            columns.map(|(column, is_wanted)| if *is_wanted { &*column.selected } else { NULL });
        Vec::from_iter(list).join(", ")
    }

    pub(super) fn header(&self, rows: Option<u64>) -> Header {
        Header {
            fields: self.columns.iter().map(Column::declared).collect(),
            notes: self.columns.iter().filter_map(|column| column.note.clone()).collect(),
            rows,
            ids: self.ids,
            is_typed: true,
            ..Header::default()
        }
    }
}
