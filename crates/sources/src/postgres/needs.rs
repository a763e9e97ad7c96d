//! What a sync needs of Postgres, each with the statement that grants it.

use super::connection::{oid, text};
use super::relation::Relation;
use super::shape::TREE;
use crate::error::{Error, Result};

/// A sentence or a null for each need. Once it is published, a table without a fitting replica
/// identity refuses the application's updates. So all this is checked first.
const NEEDS: &str = ", release AS (SELECT current_setting('server_version_num')::int / 10000 AS major)
    SELECT unnest(ARRAY[
        CASE WHEN major < 13 THEN 'PostgreSQL 13 or later.' END,
        CASE WHEN pg_is_in_recovery() THEN 'The address of the primary, not of a standby.' END,
        CASE WHEN current_setting('wal_level') <> 'logical'
        THEN 'Logical decoding, and then a restart: ALTER SYSTEM SET wal_level = logical;' END,
        CASE WHEN rolsuper OR rolreplication THEN NULL
        WHEN to_regrole('rds_replication') IS NULL THEN format('The right to use slots: ALTER ROLE %I REPLICATION;', rolname)
        WHEN NOT pg_has_role(to_regrole('rds_replication')::oid, 'MEMBER')
        THEN format('The right to use slots: GRANT rds_replication TO %I;', rolname) END
    ]) FROM release, pg_roles WHERE rolname = current_user
    UNION ALL
    SELECT format(unnest(ARRAY[
    CASE WHEN relpersistence <> 'p' THEN 'A logged table: ALTER TABLE %s SET LOGGED;' END, CASE
        WHEN relkind NOT IN ('r', 'p') THEN 'A table, which %s is not.'
        WHEN c.oid <> $1 AND NOT relispartition THEN 'Partitions instead of inheritance, or else a sync for %s alone.'
        WHEN relkind = 'p' THEN NULL
        WHEN major < 18 AND EXISTS (SELECT FROM pg_attribute WHERE attrelid = c.oid AND attnum = ANY (indkey) AND attgenerated <> '')
        THEN 'PostgreSQL 18, since the primary key of %s is generated.'
        WHEN NOT indimmediate AND relreplident <> 'f' THEN 'A full replica identity, because the primary key is deferrable: ALTER TABLE %s REPLICA IDENTITY FULL;'
        WHEN relreplident = 'n' OR relreplident = 'i' AND NOT indisreplident
            OR relreplident = 'f' AND EXISTS (SELECT FROM pg_attribute WHERE attrelid = c.oid AND attgenerated = 'v')
        THEN 'The primary key as the replica identity: ALTER TABLE %s REPLICA IDENTITY DEFAULT;'
    END]), format('%s.%I', relnamespace::regnamespace, relname))
    FROM release, tree JOIN pg_class c USING (oid) LEFT JOIN pg_index ON indrelid = c.oid AND indisprimary";

const MAY_PUBLISH: &str = "
    SELECT pg_has_role(relowner, 'USAGE') AND has_database_privilege(current_database(), 'CREATE')
        AND NOT current_setting('transaction_read_only')::bool
    FROM pg_class WHERE oid = $1";

/// The setting that makes room for the slot `$1`, if that is missing and all are in use.
const SLOTS_NEEDED: &str = "
    SELECT count(*) + 1 FROM pg_replication_slots
    HAVING count(*) >= current_setting('max_replication_slots')::int AND count(*) FILTER (WHERE slot_name = $1) = 0";

/// Whether Postgres refuses to update the table, or a partition, for as long as it is published.
pub(super) const BLOCKS_WRITES: &str = "
    SELECT EXISTS (SELECT FROM tree JOIN pg_class c USING (oid) WHERE relkind = 'r' AND (c.oid = $1 OR relispartition) AND CASE relreplident
        WHEN 'f' THEN EXISTS (SELECT FROM pg_attribute WHERE attrelid = c.oid AND attgenerated = 'v')
        ELSE NOT EXISTS (SELECT FROM pg_index WHERE indrelid = c.oid AND indimmediate
            AND CASE relreplident WHEN 'd' THEN indisprimary WHEN 'i' THEN indisreplident END) END)";

/// Fails with all that is lacking. `publishing` makes the publication, if there is none yet.
pub(super) fn check(relation: &Relation, slot: &str, publishing: Option<&str>) -> Result<()> {
    let Relation { session, name, .. } = relation;
    let rows = session.all(&format!("{TREE}{NEEDS}"), &[oid(&relation.oid)])?;
    let mut lacking = Vec::from_iter(rows.iter().filter_map(|row| row.get::<_, Option<String>>(0)));
    if let Some(row) = session.all(SLOTS_NEEDED, &[text(&slot)])?.first() {
        let count: i64 = row.get(0);
        lacking.push(format!("A free slot, by dropping one, or by this and a restart: ALTER SYSTEM SET max_replication_slots = {count};"));
    }
    if let Some(statements) = publishing
        && !session.holds(MAY_PUBLISH, &[oid(&relation.oid)])?
    {
        lacking.push(format!("A publication: {statements}"));
    }
    let list =
        String::from_iter(lacking.iter().zip(1..).map(|(need, at)| format!(" ({at}) {need}")));
    if list.is_empty() {
        Ok(())
    } else {
        Err(Error::new(format!("to follow {name}, an admin of Postgres must provide:{list}")))
    }
}
