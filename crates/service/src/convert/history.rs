//! Moments, undos, the feed, and what the past has.

use super::access::value_out;
use super::{
    columns_in, filter_in, key_in, keys_out, positions_out, repeat_declaration, rows_out, spec_out,
};
use vicinal_api::v1;
use vicinal_engine::{
    Changed, Changes, ChangesPage, Collection, ErasureNote, ErasureScope, FeedCursor, FeedStart,
    FeedVersions, History, KeptDrop, PastWrite, RowChange, RowFilter, RowNames, Slip, Undo,
    VerifiedReplica,
};
use vicinal_types::{Error, GroupId, Result, RowBatch, TenantKey};

/// The positions of one undo. Each shard is sent its own.
const POSITIONS_MAX: usize = 65_536;

/// Most gRPC libraries take 4 MiB. A quarter is left for null flags, the cursor and the declaration.
pub(crate) const FEED_PAGE_BYTES_MAX: usize = 3 << 20;

/// A moment before 1973 was meant in seconds or milliseconds, and would take back everything.
const MOMENT_MICROS_MIN: u64 = 100_000_000_000_000;

pub(crate) fn moment_in(
    at_us: Option<i64>,
    ago_us: Option<u64>,
    now_micros: u64,
) -> Result<Option<u64>> {
    match (at_us, ago_us) {
        (Some(_), Some(_)) => {
            Err(Error::invalid("the moment is given as a time and by `ago_us`; leave out one"))
        }
        (Some(at), None) => match u64::try_from(at).ok().filter(|at| *at >= MOMENT_MICROS_MIN) {
            None => Err(Error::invalid(format!(
                "the moment {at} lies before 1973; give it in microseconds since 1970"
            ))),
            at => Ok(at),
        },
        (None, ago) => Ok(ago.map(|ago| now_micros.saturating_sub(ago))),
    }
}

pub(crate) fn undo_in(
    request: v1::UndoRequest,
    collection: &Collection,
    now_micros: u64,
) -> Result<Undo> {
    let slip = match (
        request.positions.len(),
        moment_in(request.since_us, request.ago_us, now_micros)?,
    ) {
        (0, Some(since)) => Slip::Since(since),
        (0, None) | (_, Some(_)) => {
            return Err(Error::invalid(
                "an undo takes either the positions of writes or a moment; give one of them",
            ));
        }
        (1..=POSITIONS_MAX, None) => {
            Slip::Writes(request.positions.iter().map(|of| (GroupId(of.shard), of.index)).collect())
        }
        (count, None) => {
            return Err(Error::invalid(format!(
                "the undo has {count} positions, the limit is {POSITIONS_MAX}; give a moment instead"
            )));
        }
    };
    let filter = rows_in(collection, request.key, request.filter)?;
    Ok(Undo { slip, filter, dry_run: request.dry_run })
}

/// One filter for a tenant and a filter.
fn rows_in(
    collection: &Collection,
    key: Option<v1::Value>,
    filter: Option<v1::Filter>,
) -> Result<Option<RowFilter>> {
    let tenant = key.map(|key| collection.filter_of_tenant(&key_in(key)?)).transpose()?;
    Ok(match (tenant, filter.map(filter_in).transpose()?) {
        (Some(tenant), Some(filter)) => Some(tenant.and(&filter)?),
        (tenant, filter) => tenant.or(filter),
    })
}

pub(crate) fn row_filter_out(filter: &RowFilter) -> v1::Filter {
    let parameters = filter.parameters.to_map().into_iter();
    v1::Filter {
        form: Some(v1::filter::Form::Text(filter.expression.text().to_owned())),
        parameters: parameters.map(|(name, value)| (name, value_out(&value))).collect(),
    }
}

/// The node that takes the request has put its moment into `since_us`.
pub(crate) fn changes_in(
    request: v1::ChangesRequest,
    collection: &Collection,
    versions: FeedVersions,
    message_bytes: usize,
) -> Result<Changes> {
    let start = match (&request.cursor[..], request.since_us) {
        ([], None) => FeedStart::Now,
        ([], Some(since)) => FeedStart::Since(since.unsigned_abs()),
        (cursor, None) => FeedStart::After(FeedCursor::decode(cursor)?),
        (_, Some(_)) => {
            return Err(Error::invalid("a feed begins at a cursor or at a moment; leave out one"));
        }
    };
    Ok(Changes {
        start,
        versions,
        filter: rows_in(collection, request.key, request.filter)?,
        columns: columns_in(request.columns)?,
        bytes_max: FEED_PAGE_BYTES_MAX.min(message_bytes / 4 * 3),
    })
}

pub(crate) fn changes_out(page: ChangesPage) -> Result<v1::ChangesResponse> {
    let collection = &page.collection;
    let change_out = |RowChange { position: (shard, index), micros, what }| {
        let what = match what {
            Changed::Written(rows) => v1::row_change::What::Written(rows_out(collection, rows)?),
            Changed::Deleted(ids, keys) => {
                let rows = RowBatch {
                    ids,
                    vectors: Vec::new(),
                    null_vectors: Vec::new(),
                    scalars: Vec::new(),
                };
                let (ids, keys) = (rows_out(collection, rows)?.ids, keys_out(collection, keys));
                v1::row_change::What::Deleted(v1::DeletedRows { ids, keys })
            }
        };
        let position = Some(v1::Position { shard: shard.0, index });
        Ok(v1::RowChange { position, time_us: micros_out(micros), what: Some(what) })
    };
    let declaration = page.added_columns.is_some().then(|| {
        let mut head =
            v1::ExportResponse { spec: Some(spec_out(&collection.spec)), ..Default::default() };
        repeat_declaration!(head);
        head
    });
    Ok(v1::ChangesResponse {
        changes: page.changes.into_iter().map(change_out).collect::<Result<_>>()?,
        cursor: page.cursor.encode(),
        is_caught_up: page.is_caught_up,
        declaration,
        added_columns: page.added_columns.unwrap_or_default(),
        ..Default::default()
    })
}

/// The tenants and rows of one erasure. The catalogue and the manifests keep a hash of each.
const ERASED_MAX: usize = 1_000;

fn check_erased(count: usize) -> Result<()> {
    if count <= ERASED_MAX {
        return Ok(());
    }
    Err(Error::invalid(format!(
        "the erasure names {count} rows, the limit is {ERASED_MAX}; erase in parts, or the whole tenant or collection"
    )))
}

pub(crate) fn erased_rows_in(
    collection: &Collection,
    ids: &v1::Ids,
    key: Option<&TenantKey>,
) -> Result<ErasureScope> {
    let ids = super::rows::write_ids_in(collection, Some(ids.clone()))?;
    check_erased(ids.len())?;
    if ids.is_empty() {
        return Err(Error::invalid("`ids` is empty; to erase all deleted rows, leave it out"));
    }
    if let Some(column) = collection.spec.schema.shard_key().filter(|_| key.is_none()) {
        return Err(Error::invalid(format!(
            "ids belong to a tenant; give its `{}` as `key`",
            column.name
        )));
    }
    Ok(ErasureScope::of_rows(RowNames::new(&ids, key).iter()))
}

pub(crate) fn erasure_in(erasure: v1::Erasure) -> Result<ErasureScope> {
    check_erased(erasure.tenant_hashes.len() + erasure.row_hashes.len())?;
    Ok(ErasureScope {
        tenants: erasure.tenant_hashes.into_iter().collect(),
        rows: erasure.row_hashes.into_iter().collect(),
    })
}

pub(crate) fn erasure_out(note: ErasureNote) -> v1::Erasure {
    v1::Erasure {
        time_us: micros_out(note.micros),
        tenant_hashes: note.scope.tenants.into_iter().collect(),
        row_hashes: note.scope.rows.into_iter().collect(),
    }
}

pub(crate) fn micros_out(micros: u64) -> i64 {
    i64::try_from(micros).unwrap_or(i64::MAX)
}

pub(crate) fn history_out(
    collection: String,
    History { earliest_micros, bytes, writes }: History,
) -> v1::CollectionHistory {
    let write_out = |PastWrite { micros, kind, has_filter, ended, positions }| v1::PastWrite {
        time_us: micros_out(micros),
        kind: kind.to_owned(),
        has_filter,
        ended,
        positions: positions_out(positions),
    };
    let writes = writes.into_iter().map(write_out).collect();
    v1::CollectionHistory { collection, earliest_us: micros_out(earliest_micros), bytes, writes }
}

pub(crate) fn drop_out(drop: KeptDrop) -> v1::KeptDrop {
    let KeptDrop { id, micros, name: collection, columns, rows, bytes, is_whole, .. } = drop;
    v1::KeptDrop { id, collection, columns, time_us: micros_out(micros), rows, bytes, is_whole }
}

pub(crate) fn verified_replica_out(
    VerifiedReplica { shard, node, verified }: VerifiedReplica,
) -> v1::VerifiedReplica {
    v1::VerifiedReplica {
        shard: shard.0,
        node_id: node.0,
        files: verified.files,
        bytes: verified.bytes,
        unreachable_rows: verified.unreachable_rows,
        problems: verified.problems,
    }
}
