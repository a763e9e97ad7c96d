//! A table or view: its name, its columns and its primary key.

use super::columns::{self, Column, Wire};
use super::connection::Postgres;
use crate::error::{Error, Result};
use std::sync::Arc;

/// The relations that a typed name may mean, the most exact first. It may have quotes or lack them.
const NAMED: &str = "
    SELECT c.oid, format('%I.%I', nspname, relname) AS name, relkind IN ('r', 'p') AS is_table, CASE
        WHEN NOT has_schema_privilege(n.oid, 'USAGE') OR NOT has_table_privilege(c.oid, 'SELECT')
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

const PRIMARY_KEY: &str = "
    SELECT attname::text FROM pg_constraint, unnest(conkey) WITH ORDINALITY AS k (number, place), pg_attribute
    WHERE conrelid = $1 AND contype = 'p' AND attrelid = $1 AND attnum = number ORDER BY place";

/// The table with the oid `$1`, and all beneath it.
pub(super) const TREE: &str = "
    WITH RECURSIVE tree AS (
        SELECT $1::oid AS oid, '' AS attached
        UNION SELECT inhrelid, i.xmin::text FROM pg_inherits i JOIN tree ON inhparent = tree.oid)";

/// All that changes when rows do without a word in the log: the table's name, files and partitions,
/// its columns, and the labels and members of their types.
const SHAPE: &str = ", types AS (
        SELECT reltype AS oid FROM pg_class WHERE oid = $1
        UNION SELECT unnest(ARRAY[typelem, typbasetype, atttypid])
        FROM types JOIN pg_type USING (oid) LEFT JOIN pg_attribute ON attrelid = typrelid AND attnum > 0)
    SELECT concat_ws(';',
        (SELECT string_agg(concat_ws(' ', oid, relnamespace, relname, relfilenode, relreplident, attached), ',' ORDER BY oid)
         FROM tree JOIN pg_class USING (oid)),
        (SELECT string_agg(concat_ws(' ', attname, atttypid, atttypmod, CASE attgenerated WHEN 'v' THEN d.oid END), ',' ORDER BY attrelid, attnum)
         FROM types JOIN pg_type USING (oid) JOIN pg_attribute ON attrelid = typrelid AND attnum > 0
         LEFT JOIN pg_attrdef d ON adrelid = attrelid AND adnum = attnum),
        (SELECT string_agg(enumlabel, ',' ORDER BY e.oid) FROM types JOIN pg_enum e ON enumtypid = types.oid),
        (SELECT oid FROM pg_constraint WHERE conrelid = $1 AND contype = 'p'))";

/// What names a row, as text: its id, and then its tenant if it has one.
pub type Key = Vec<String>;

/// A table or view, as it was when it was opened.
pub struct Relation {
    /// Its name in statements, with its schema.
    pub name: String,
    /// It differs after any change of rows that a slot does not show.
    pub shape: String,
    pub(super) session: Arc<Postgres>,
    pub(super) oid: u32,
    pub(super) is_table: bool,
    pub(super) columns: Vec<Column>,
    /// The columns of the primary key, in the order of its index.
    pub(super) primary: Vec<usize>,
    /// The same in the order of a [`Key`], or why they make none.
    pub(super) key: std::result::Result<Vec<usize>, String>,
    pub(super) notes: Vec<String>,
}

impl Relation {
    /// Finds a table by the name that a user has typed. `tenant` names the column of the shard key.
    ///
    /// # Errors
    /// If there is none, or the role may not read all its rows.
    pub fn open(session: Arc<Postgres>, typed: &str, tenant: Option<&str>) -> Result<Arc<Self>> {
        let Some(found) = session.all(NAMED, &[&typed])?.into_iter().next() else {
            let known: String = session.one(TABLES, &[&typed])?.get(0);
            let wanted = if typed.is_empty() {
                "name a table with --table".to_owned()
            } else {
                format!("there is no table `{typed}`")
            };
            return Err(Error::new(format!(
                "{wanted}; the database has, among its first tables: {known}"
            )));
        };
        let (oid, name): (u32, String) = (found.get("oid"), found.get("name"));
        if let Some(grant) = found.get::<_, Option<&str>>("lacking") {
            return Err(Error::new(format!(
                "the role cannot read all rows of {name}; have an admin run: {grant}"
            )));
        }
        // The shape comes first, so that a change in between shows later.
        let (shape, mut notes) = (shape(&session, oid)?, Vec::new());
        let mut columns = columns::read(&session, oid, &name, &mut notes)?;
        let place = |name: &str| columns.iter().position(|of| of.field.name == name);
        let primary = Vec::from_iter(
            session.all(PRIMARY_KEY, &[&oid])?.iter().filter_map(|row| place(row.get(0))),
        );
        primary.iter().for_each(|at| columns[*at].field.is_nullable = false);
        let key = key(&columns, &primary, tenant).map_err(|reason| format!("{name} {reason}"));
        Ok(Arc::new(Self {
            name,
            shape,
            session,
            oid,
            is_table: found.get("is_table"),
            columns,
            primary,
            key,
            notes,
        }))
    }

    /// Whether it has another shape by now.
    ///
    /// # Errors
    /// Those of the connection.
    pub fn has_changed(&self) -> Result<bool> {
        Ok(shape(&self.session, self.oid)? != self.shape)
    }

    /// For each part of a [`Key`], whether it is an integer.
    ///
    /// # Errors
    /// If the primary key cannot name our rows.
    pub fn key_integers(&self) -> Result<Vec<bool>> {
        Ok(self.key_columns()?.iter().map(|of| of.wire == Wire::Int).collect())
    }

    pub(super) fn key_columns(&self) -> Result<Vec<&Column>> {
        Ok(self.key.as_ref().map_err(Error::new)?.iter().map(|at| &self.columns[*at]).collect())
    }
}

fn shape(session: &Postgres, oid: u32) -> Result<String> {
    Ok(session.one(&format!("{TREE}{SHAPE}"), &[&oid])?.get(0))
}

fn key(
    columns: &[Column],
    primary: &[usize],
    tenant: Option<&str>,
) -> std::result::Result<Vec<usize>, String> {
    const TYPES: [&str; 8] =
        ["int2", "int4", "int8", "text", "varchar", "bpchar", "citext", "uuid"];
    let name = |at: &usize| columns[*at].field.name.clone();
    let is_tenant = |at| {
        tenant.is_some_and(|of| {
            vicinal_client::column_name(of)
                .eq_ignore_ascii_case(&vicinal_client::column_name(&name(at)))
        })
    };
    let has_types = primary.iter().all(|at| TYPES.contains(&&*columns[*at].base));
    match primary {
        [] => {
            Err("has no primary key; add one, as with ADD COLUMN id bigserial PRIMARY KEY"
                .to_owned())
        }
        [id] if has_types => Ok(vec![*id]),
        [tenant, id] | [id, tenant] if has_types && is_tenant(tenant) => Ok(vec![*id, *tenant]),
        _ => Err(format!(
            "has the primary key ({}); a sync needs one integer, text or uuid, or two of which --shard-key names the tenant's; `vicinal import --id COLUMN` copies it once",
            Vec::from_iter(primary.iter().map(name)).join(", ")
        )),
    }
}
