//! The tenants that a request is about.

use super::CollectionHandle;
use crate::request::Collection;
use crate::resources::sights::only_key;
use vicinal_filter::{Filter, RowFilter};
use vicinal_segment::{filter_of_keys, fixed_keys};
use vicinal_shard::{Selection, Update, Write, validate};
use vicinal_types::{Column, Error, Result, ShardId, TenantKey};

impl Collection {
    /// The column of the shard key.
    ///
    /// # Errors
    /// `Invalid` if there is none.
    pub fn shard_key(&self) -> Result<&Column> {
        self.spec.schema.shard_key().ok_or_else(|| {
            let name = &self.spec.name;
            Error::invalid(format!(
                "collection `{name}` has no shard key, so it has no tenants and takes no key"
            ))
        })
    }

    /// A filter for the rows of one tenant. A delete by it drops the tenant.
    ///
    /// # Errors
    /// `Invalid` if the key does not fit the collection.
    pub fn filter_of_tenant(&self, key: &TenantKey) -> Result<RowFilter> {
        validate::key(self.shard_key()?, key)?;
        filter_of_keys(self.shard_key()?, std::slice::from_ref(key))
    }
}

impl CollectionHandle {
    /// Returns the same collection, whose gets, deletes and updates are about one tenant.
    ///
    /// # Errors
    /// `Invalid` if the key does not fit the collection.
    pub fn with_key(self, key: TenantKey) -> Result<Self> {
        validate::key(self.shard_key()?, &key)?;
        Ok(Self { key: Some(key), ..self })
    }

    /// The shards that a read with this filter needs, if the filter or the caller's row rule fixes
    /// the key. There is at least one.
    ///
    /// # Errors
    /// `NotFound` if the collection was dropped.
    pub fn shards_for(&self, filter: Option<&RowFilter>) -> Result<Option<Vec<ShardId>>> {
        let Some(keys) = self.fixed_keys(filter) else { return Ok(None) };
        let live = self.live()?;
        Ok(Some(live.shards.reached_by(&keys).iter().map(|member| member.group).collect()))
    }

    /// The keys that both a filter and the caller's row rule allow, unless neither fixes them.
    pub(crate) fn fixed_keys(&self, filter: Option<&RowFilter>) -> Option<Vec<TenantKey>> {
        let each = self.row_rule().into_iter().chain(filter);
        each.filter_map(|filter| fixed_keys(&self.spec.schema, filter)).reduce(|mut both, other| {
            both.retain(|key| other.binary_search(key).is_ok());
            both
        })
    }

    /// The tenant of a request's ids, if the collection has a shard key. `what` names the request.
    ///
    /// # Errors
    /// `Invalid` if neither the handle, the row rule nor the request's filter gives one.
    pub(crate) fn key_of_ids(
        &self,
        filter: Option<&RowFilter>,
        what: &str,
    ) -> Result<Option<TenantKey>> {
        let Some(Column { name, .. }) = self.spec.schema.shard_key() else { return Ok(None) };
        let fixed = |filter| only_key(self.fixed_keys(filter).as_deref()).cloned();
        let key = self.key.clone().or_else(|| fixed(None)).or_else(|| fixed(filter));
        key.map(Some).ok_or_else(|| {
            Error::invalid(format!(
                "collection `{}` has the shard key `{name}`, and each tenant has its own ids; set `key` in {what} by ids",
                self.spec.name
            ))
        })
    }

    /// The tenant of a write's ids. Rows to be inserted have their own keys.
    pub(crate) fn key_of_write(&self, write: &Write) -> Result<Option<TenantKey>> {
        match write {
            Write::Delete(_) => self.key_of_ids(None, "a delete"),
            Write::Update(update) => match &update.rows {
                Selection::Ids(_) => self.key_of_ids(None, "an update"),
                Selection::IdsIf(_, filter) => self.key_of_ids(Some(filter), "an update"),
                Selection::Where(_) => Ok(None),
            },
            Write::Insert(_) | Write::Upsert(_) | Write::UpsertIf(..) | Write::DeleteWhere(_) => {
                Ok(None)
            }
        }
    }

    /// A write by filter that is limited to the handle's tenant. None for any other.
    pub(crate) fn within_key(&self, write: &Write) -> Result<Option<Write>> {
        let Some(key) = &self.key else { return Ok(None) };
        let within = |filter: &RowFilter| -> Result<RowFilter> {
            // Checked alone first, so that an error points into the caller's own text.
            let now = i64::try_from(self.resources().clock.unix_micros()).unwrap_or(i64::MAX);
            Filter::new(
                &filter.expression,
                &self.live()?.info.spec.schema,
                &filter.parameters,
                now,
            )?;
            Ok(self.filter_of_tenant(key)?.and(filter)?)
        };
        Ok(match write {
            Write::DeleteWhere(filter) => Some(Write::DeleteWhere(within(filter)?)),
            Write::Update(update @ Update { rows: Selection::Where(filter), .. }) => {
                Some(Write::Update(Update {
                    rows: Selection::Where(within(filter)?),
                    ..update.clone()
                }))
            }
            Write::Insert(_)
            | Write::Upsert(_)
            | Write::UpsertIf(..)
            | Write::Delete(_)
            | Write::Update(_) => None,
        })
    }
}
