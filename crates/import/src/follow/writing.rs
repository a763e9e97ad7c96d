//! The calls of a sync to its collection. They wait out an outage, so that a long copy goes on.

use super::job::{Aim, Event, Job, Report};
use crate::import::StoredRows;
use futures_util::{StreamExt as _, TryStreamExt as _};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use vicinal_client::proto::DescribeCollectionResponse as Described;
use vicinal_client::{
    Code, Collection, CollectionSpec, IdType, Ids, RowId, Rows, ScalarType, TenantKey,
};
use vicinal_files::Layout;
use vicinal_sources::Error;
use vicinal_sources::postgres::Key;
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output;
use vicinal_types::frozen::{list, optional, quoted};
use vicinal_types::limits::ID_BYTES_MAX;

/// The wait before another attempt.
pub(super) const PAUSE: Duration = Duration::from_secs(1);

/// A delete names one tenant. So many are sent at once, and share a sync of the log.
const CALLS_MAX: usize = 32;

pub(super) struct Writer {
    /// Whether it only tells what it would write.
    pub(super) is_check: bool,
    /// The collection's number and columns.
    pub(super) shape: String,
    stored: StoredRows,
    id_type: IdType,
    tenant: Option<(String, ScalarType)>,
    skips_bad: bool,
    /// None if any failure ends the sync.
    report: Option<Report>,
}

/// Which rows are written.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Wanted {
    All,
    Absent,
    /// Also the absent ones.
    Different,
}

impl Writer {
    pub(super) fn new(
        collection: Collection,
        described: &Described,
        layout: &Layout,
        job: &Job,
    ) -> Self {
        let tenant = layout
            .scalars
            .iter()
            .find(|of| layout.key.as_ref().is_some_and(|key| key.name == of.name));
        Self {
            is_check: job.aim == Aim::Check,
            shape: shape(described),
            stored: StoredRows::exact(collection, layout),
            id_type: layout.ids.id_type(),
            tenant: tenant.map(|of| (of.name.clone(), of.scalar)),
            skips_bad: job.args.skip_bad,
            report: (job.aim == Aim::Follow).then(|| Arc::clone(&job.report)),
        }
    }

    pub(super) fn collection(&self) -> &Collection {
        &self.stored.collection
    }

    pub(super) async fn has_changed(&self) -> Result<bool, Error> {
        Ok(shape(&self.collection().describe_local().await?) != self.shape)
    }

    pub(super) fn keys(&self, rows: &Rows) -> impl Iterator<Item = Key> {
        (0..rows.len()).map(|row| {
            let id = match rows.ids().get(row) {
                RowId::Int(id) => id.to_string(),
                RowId::Str(id) => id,
            };
            let tenant = self.tenant.as_ref().and_then(|(name, _)| rows.key_in(name, row));
            [id].into_iter()
                .chain(
                    tenant.map(
                        |key| if let TenantKey::Str(key) = key { key } else { key.to_string() },
                    ),
                )
                .collect()
        })
    }

    /// Names a bad row, and fails unless such rows are skipped.
    pub(super) fn refuse(&self, which: &str, reason: &str) -> Result<(), Error> {
        if !self.skips_bad {
            return Err(Error::new(format!(
                "the row with {which} is refused: {reason}; mend it in Postgres, leave such rows out with --skip-bad, or sync into a new collection with --type or --leave-out"
            )));
        }
        output::note(format_args!("bad row: {which}: {reason}"));
        Ok(())
    }

    /// Returns the keys that were written. A batch that is refused is halved, to find its bad rows.
    pub(super) async fn write(
        self: Arc<Self>,
        rows: Rows,
        wanted: Wanted,
    ) -> Result<Vec<Key>, Error> {
        let (mut parts, mut written, mut has_waited) = (vec![rows], Vec::new(), false);
        while let Some(rows) = parts.pop() {
            match self.try_write(&rows, wanted).await {
                Ok(keys) => written.extend(keys),
                Err(error)
                    if [
                        Code::InvalidArgument,
                        Code::OutOfRange,
                        Code::ResourceExhausted,
                        Code::DeadlineExceeded,
                    ]
                    .contains(&error.code())
                        && rows.len() > 1 =>
                {
                    let all = Vec::from_iter((0..).take(rows.len()));
                    parts.extend(all.rchunks(all.len().div_ceil(2)).map(|half| rows.take(half)));
                }
                Err(error)
                    if error.code() == Code::InvalidArgument && !self.has_changed().await? =>
                {
                    let key = self.keys(&rows).next().unwrap_or_default();
                    self.refuse(&format!("id {}", key.join(" of tenant ")), &error.to_string())?;
                    self.delete([key]).await?;
                }
                Err(error) => {
                    let error = Error::from(error);
                    let Some(report) = self.report.as_ref().filter(|_| error.is_passing) else {
                        return Err(error);
                    };
                    report(Event::Waiting(Some(Failure::new(error)))).map_err(Error::new)?;
                    tokio::time::sleep(PAUSE).await;
                    has_waited = true;
                    parts.push(rows);
                }
            }
        }
        let waited = self.report.as_ref().filter(|_| has_waited);
        waited
            .map_or(Ok(()), |report| report(Event::Waiting(None)))
            .map(|()| written)
            .map_err(Error::new)
    }

    async fn try_write(&self, rows: &Rows, wanted: Wanted) -> vicinal_client::Result<Vec<Key>> {
        let rows = if wanted == Wanted::All {
            rows.clone()
        } else {
            let found = self.stored.find(rows, &Vec::from_iter(0..rows.len())).await?;
            let others = found.others.into_iter().filter(|_| wanted == Wanted::Different);
            rows.take(&Vec::from_iter(others.chain(found.absent).flat_map(u32::try_from)))
        };
        let keys = Vec::from_iter(self.keys(&rows));
        if !self.is_check
            && !keys.is_empty()
            && !self.collection().upsert(rows).await?.left_out.is_empty()
        {
            return Err(vicinal_client::Error::Invalid(
                "its id belongs to a row that your row rule hides".to_owned(),
            ));
        }
        Ok(keys)
    }

    /// Returns those of the keys that had a row.
    pub(super) async fn delete(
        &self,
        keys: impl IntoIterator<Item = Key>,
    ) -> Result<Vec<Key>, Error> {
        let mut tenants = BTreeMap::<_, Vec<_>>::new();
        // The table may have had a key that no row of ours can have.
        for mut key in keys.into_iter().filter(|key| (1..=ID_BYTES_MAX).contains(&key[0].len())) {
            tenants.entry(key.split_off(1).pop()).or_default().extend(key);
        }
        let calls =
            Vec::from_iter(tenants.into_iter().map(|(tenant, ids)| self.delete_of(tenant, ids)));
        futures_util::stream::iter(calls).buffer_unordered(CALLS_MAX).try_concat().await
    }

    async fn delete_of(&self, tenant: Option<String>, ids: Vec<String>) -> Result<Vec<Key>, Error> {
        let ids = match self.id_type {
            IdType::String => Ids::Str(ids),
            IdType::Int64 => Ids::Int(ids.iter().flat_map(|id| id.parse()).collect()),
        };
        let tenant = tenant.zip(self.tenant.as_ref()).map(|(key, (_, scalar))| {
            let number = key.parse().ok().filter(|_| *scalar != ScalarType::String);
            self.collection().tenant(number.map_or(TenantKey::Str(key), TenantKey::Int))
        });
        let found = match &tenant {
            Some(tenant) => {
                match tenant.get(ids, &Vec::from_iter(self.tenant.iter().map(|of| &*of.0))).await {
                    // Nor can it have this tenant.
                    Err(error) if error.code() == Code::InvalidArgument => return Ok(Vec::new()),
                    found => found?,
                }
            }
            None => self.collection().get(ids, &[]).await?,
        };
        match tenant {
            _ if self.is_check || found.is_empty() => {}
            Some(tenant) => _ = tenant.delete(found.ids().clone()).await?,
            None => _ = self.collection().delete(found.ids().clone()).await?,
        }
        Ok(self.keys(&found).collect())
    }
}

/// The state file has a hash of this, so its spelling stays as it is.
fn shape(described: &Described) -> String {
    let spec = CollectionSpec::of_description(described);
    let names = list(spec.column_names().into_iter().map(quoted));
    let columns = described.spec.iter().flat_map(|spec| &spec.columns);
    let types = columns.map(|column| optional(vicinal_client::scalar_type(column).map(spell_type)));
    format!("{} {names} {}", described.collection_id, list(types))
}

fn spell_type(scalar: ScalarType) -> String {
    let name = match scalar {
        ScalarType::Bool => "Bool",
        ScalarType::Int8 => "Int8",
        ScalarType::Int16 => "Int16",
        ScalarType::Int32 => "Int32",
        ScalarType::Int64 => "Int64",
        ScalarType::Float32 => "Float32",
        ScalarType::Float64 => "Float64",
        ScalarType::String => "String",
        ScalarType::Timestamp => "Timestamp",
        ScalarType::Json => "Json",
        ScalarType::Array(item) => return format!("Array({})", spell_type(item.scalar())),
    };
    name.to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;
    use vicinal_client::proto;

    #[test]
    fn the_shape_of_a_collection_keeps_its_spelling() {
        let column = |number: i32| proto::ScalarColumn {
            name: format!("c{number}"),
            r#type: number,
            is_array: number == 4,
            ..Default::default()
        };
        let spec =
            proto::CollectionSpec { columns: (1..=10).map(column).collect(), ..Default::default() };
        let described = Described { collection_id: 7, spec: Some(spec), ..Default::default() };
        let expected = [
            r#"7 ["c1", "c2", "c3", "c4", "c5", "c6", "c7", "c8", "c9", "c10"]"#,
            "[Some(Bool), Some(Int64), Some(Float64), Some(Array(String)), Some(Timestamp),",
            "Some(Json), Some(Int8), Some(Int16), Some(Int32), Some(Float32)]",
        ];
        assert_eq!(shape(&described), expected.join(" "));
    }
}
