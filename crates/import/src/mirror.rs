//! Writes rows to a copy in few calls. The syncs of a standby and of a table share it.

use std::collections::{BTreeMap, HashSet};
use tokio::task::JoinSet;
use vicinal_client::{Code, Collection, Error, Result, RowChange, RowId, Rows, TenantKey, Vectors};
use vicinal_types::limits::WRITE_ROWS_MAX;

/// A delete names one tenant. So many are sent at once, and share a sync of the log.
const CALLS_MAX: usize = 32;

/// Writes one collection.
pub struct Writer {
    collection: Collection,
    /// Empty if there is none.
    shard_key: String,
    /// The vector columns that have a model, if the standby would call that for a sync.
    embedded: Vec<String>,
}

impl Writer {
    /// The server treats rows without a vector as the handle asks.
    pub fn new(collection: Collection, shard_key: Option<&str>) -> Self {
        Self {
            collection,
            shard_key: shard_key.unwrap_or_default().to_owned(),
            embedded: Vec::new(),
        }
    }

    /// Rows without a vector stay so. `client` is that of a standby's sync.
    pub async fn of_standby(
        client: &vicinal_client::Client,
        collection: Collection,
    ) -> Result<Self> {
        let described = collection.describe().await?;
        let mut embedded = Vec::from_iter(described.embeddings.into_iter().map(|of| of.column));
        if !embedded.is_empty() && client.standby().await?.is_supported {
            embedded.clear();
        }
        Ok(Self {
            collection,
            shard_key: described.scaling.unwrap_or_default().shard_key,
            embedded,
        })
    }

    /// What tells a row from all others.
    pub fn name(&self, rows: &Rows, row: usize) -> (Option<TenantKey>, RowId) {
        (rows.key_in(&self.shard_key, row), rows.ids().get(row))
    }

    /// Writes only the last change of each row, so the order of the calls does not matter.
    pub async fn apply(&self, changes: Vec<RowChange>) -> Result<()> {
        let (mut seen, mut written, mut deleted) = (HashSet::new(), None::<Rows>, None);
        for RowChange { is_deleted, rows, .. } in changes.into_iter().rev() {
            let last = rows.take(&places(&rows, |row| seen.insert(self.name(&rows, row))));
            match if is_deleted { &mut deleted } else { &mut written } {
                Some(all) => all.append(last)?,
                none => *none = Some(last),
            }
        }
        if let Some(rows) = deleted {
            self.delete(&rows, &places(&rows, |_| true)).await?;
        }
        let Some(rows) = written else { return Ok(()) };
        self.upsert(&rows, &places(&rows, |_| true)).await
    }

    /// A server below feature level 18 may embed a row without a vector. So there it gets one, which an
    /// update then takes away.
    pub async fn upsert(&self, all: &Rows, chosen: &[u32]) -> Result<()> {
        for chosen in chosen.chunks(WRITE_ROWS_MAX) {
            // A clone shares the vectors.
            let rows = if chosen.len() == all.len() { all.clone() } else { all.take(chosen) };
            let (ids, vectors, scalars) = rows.into_parts();
            let add = |rows: Rows, (name, values)| rows.column(name, values);
            let (mut rows, mut gaps) = (scalars.into_iter().fold(Rows::new(ids), add), Vec::new());
            for (name, mut vectors) in vectors {
                let nulls = places(&rows, |row| vectors.is_null(row));
                if !nulls.is_empty() && self.embedded.contains(&name) {
                    let mut floats = vectors.to_f32().expect("the server names the element type");
                    let dim = floats.len() / rows.len();
                    nulls.iter().for_each(|row| floats[*row as usize * dim] = 1.0);
                    let null = std::mem::replace(&mut vectors, Vectors::from(floats));
                    let column = Rows::new(rows.ids().clone()).vectors(&name, null);
                    gaps.extend(
                        self.by_tenant(&rows, &nulls).map(|(key, own)| (key, column.take(&own))),
                    );
                }
                rows = rows.vectors(name, vectors);
            }
            if !self.collection.upsert(rows).await?.left_out.is_empty() {
                return Err(Error::Invalid(
                    "an id belongs to a row that your row rule hides".to_owned(),
                ));
            }
            self.send(gaps).await?;
        }
        Ok(())
    }

    /// Deletes the rows at some places, by their ids and tenants.
    pub async fn delete(&self, all: &Rows, chosen: &[u32]) -> Result<()> {
        let tenants = chosen.chunks(WRITE_ROWS_MAX).flat_map(|chosen| self.by_tenant(all, chosen));
        let parts =
            Vec::from_iter(tenants.map(|(key, own)| (key, Rows::new(all.ids().take(&own)))));
        self.send(parts).await
    }

    fn by_tenant(
        &self,
        rows: &Rows,
        chosen: &[u32],
    ) -> impl Iterator<Item = (Option<TenantKey>, Vec<u32>)> {
        let mut tenants = BTreeMap::<_, Vec<_>>::new();
        for row in chosen {
            tenants.entry(rows.key_in(&self.shard_key, *row as usize)).or_default().push(*row);
        }
        tenants.into_iter()
    }

    /// Updates the rows of some tenants, or deletes them if they have no column.
    async fn send(&self, mut parts: Vec<(Option<TenantKey>, Rows)>) -> Result<()> {
        while !parts.is_empty() {
            let mut calls = JoinSet::new();
            for (key, rows) in parts.split_off(parts.len().saturating_sub(CALLS_MAX)) {
                let (all, is_delete) = (self.collection.clone(), rows.column_names().count() == 0);
                calls.spawn(async move {
                    match (key.map(|key| all.tenant(key)), is_delete) {
                        (Some(tenant), true) => tenant.delete(rows.into_parts().0).await.map(drop),
                        (Some(tenant), false) => tenant.update(rows).await.map(drop),
                        (None, true) => all.delete(rows.into_parts().0).await.map(drop),
                        (None, false) => all.update(rows).await.map(drop),
                    }
                });
            }
            calls.join_all().await.into_iter().collect::<Result<()>>()?;
        }
        Ok(())
    }
}

/// The places of the rows that pass.
pub fn places(rows: &Rows, mut passes: impl FnMut(usize) -> bool) -> Vec<u32> {
    (0..).take(rows.len()).filter(|row| passes(*row as usize)).collect()
}

/// Whether a sync that goes on waits, and tries again.
pub fn is_passing(error: &Error) -> bool {
    [Code::Aborted, Code::Unavailable, Code::DeadlineExceeded, Code::ResourceExhausted]
        .contains(&error.code())
}
