//! Cuts stored rows into writes, for an undo and for the restore of a tenant.

use vicinal_segment::{Source, Wanted, bring, fetch};
use vicinal_tier::{Caching, Fetcher};
use vicinal_types::{Result, RowBatch, Schema};

/// The size of one write. It holds up other writers for about 20 ms.
const WRITE_BYTES_MAX: usize = 4 << 20;

/// Reads the first rows that fit into a write, with their far values.
pub(super) fn first_rows(
    schema: &Schema,
    mut sources: Vec<Source<'_>>,
    fetcher: &Fetcher,
) -> Result<RowBatch> {
    let wanted = Wanted::exported(schema);
    keep_fitting(&mut sources, &wanted);
    let brought =
        bring(&sources, &|id| wanted.has(id), WRITE_BYTES_MAX, (fetcher, Caching::Neither))?;
    let mut sources = brought.sources(&sources);
    keep_fitting(&mut sources, &wanted);
    Ok(fetch(schema, &wanted, sources.into_iter()))
}

/// Keeps the first rows that fit into a write, and at least one.
fn keep_fitting(sources: &mut Vec<Source<'_>>, wanted: &Wanted<'_>) {
    let sums = sources.iter().scan(0, |bytes, source| {
        *bytes += wanted.size(*source).most();
        Some(*bytes)
    });
    sources.truncate(sums.take_while(|bytes| *bytes <= WRITE_BYTES_MAX).count().max(1));
}
