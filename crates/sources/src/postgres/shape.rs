//! What can change the rows of a table without a word in the log.

use super::connection::{Answer, Postgres, oid};
use crate::error::Result;
use crate::pages::wait;
use tokio_postgres::types::Type;

/// The table with the oid `$1`, and all beneath it.
pub(super) const TREE: &str = "
    WITH RECURSIVE tree AS (
        SELECT $1::oid AS oid, '' AS attached
        UNION SELECT inhrelid, i.xmin::text FROM pg_inherits i JOIN tree ON inhparent = tree.oid)";

/// All that changes when rows do without a word in the log: the table's name, files and partitions,
/// its columns, and the labels and members of their types. State files hold a hash of it, so it stays as it is.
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

/// The same in pieces, and only for the columns `$2`. The name of a column or a table is none.
const FACTS: &str = ", types AS (
        SELECT atttypid AS oid FROM pg_attribute WHERE attrelid = $1 AND attnum = ANY ($2)
        UNION SELECT unnest(ARRAY[typelem, typbasetype, atttypid])
        FROM types JOIN pg_type USING (oid) LEFT JOIN pg_attribute ON attrelid = typrelid AND attnum > 0)
    SELECT concat_ws(' ', 'file', oid, relfilenode, attached), coalesce(pg_relation_size(oid), 0) = 0
    FROM tree JOIN pg_class USING (oid)
    UNION ALL SELECT concat_ws(' ', 'column', attnum, atttypid, CASE attgenerated WHEN 'v' THEN d.oid END), false
    FROM pg_attribute LEFT JOIN pg_attrdef d ON adrelid = attrelid AND adnum = attnum WHERE attrelid = $1 AND attnum = ANY ($2)
    UNION ALL SELECT concat_ws(' ', 'member', attrelid, attnum, attname, atttypid), false
    FROM types JOIN pg_type USING (oid) JOIN pg_attribute ON attrelid = typrelid AND attnum > 0
    UNION ALL SELECT concat_ws(' ', 'label', e.oid, enumlabel), true FROM types JOIN pg_enum e ON enumtypid = types.oid
    UNION ALL SELECT concat_ws(' ', 'key', oid), false FROM pg_constraint WHERE conrelid = $1 AND contype = 'p'";

/// Something that the rows depend on. If it goes or comes, any of them may have changed.
pub struct Fact {
    /// It in words.
    pub text: String,
    /// Whether no row changes when it comes, as with a label or an empty partition.
    pub comes_quietly: bool,
}

/// Call it within a transaction.
pub(super) async fn shape(session: &Postgres, table: u32) -> Answer<String> {
    let row = match session.shape.get() {
        Some(prepared) => session.client().query_one(prepared, &[&table]).await,
        None => session.client().query_typed_one(&format!("{TREE}{SHAPE}"), &[oid(&table)]).await,
    };
    Ok(row?.get(0))
}

/// Planning takes most of its time. So it is prepared, if no other client will have the connection.
pub(super) fn prepare(session: &Postgres) -> Result<()> {
    if !session.is_pooled()? {
        let prepared =
            wait(session.client().prepare_typed(&format!("{TREE}{SHAPE}"), &[Type::OID]))?;
        session.shape.get_or_init(|| prepared);
    }
    Ok(())
}

pub(super) fn facts(session: &Postgres, table: u32, columns: &[i16]) -> Result<Vec<Fact>> {
    let rows =
        session.all(&format!("{TREE}{FACTS}"), &[oid(&table), (&columns, Type::INT2_ARRAY)])?;
    Ok(rows.iter().map(|row| Fact { text: row.get(0), comes_quietly: row.get(1) }).collect())
}
