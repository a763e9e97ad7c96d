//! The owner of a collection that follows a table.

use super::SETTLING_MAX;
use crate::handlers::Service;
use crate::route::Name;
use std::collections::BTreeSet;
use vicinal_access::Object;
use vicinal_api::v1;
use vicinal_engine::{Admitted, Engine, TableReport, TableSync};
use vicinal_gate::Call;
use vicinal_types::{Cancel, CollectionId, Error, Result};

/// The state of one sync. It has some bytes for each column, partition and label of an enum.
const STATE_BYTES_MAX: usize = 256 << 10;

impl Service {
    /// Refuses the write of a former owner. Call it after any wait for a model, in which the owner may
    /// change. Keep the result until the write has its outcome.
    pub(in crate::handlers) fn admit_table_sync(
        &self,
        call: &Call,
        collection: CollectionId,
    ) -> Result<Option<Admitted>> {
        let admit = |token| self.local.engine.admit_table_sync(collection, token);
        call.record().table_sync.map(admit).transpose()
    }

    pub(crate) async fn describe_table_sync(
        &self,
        call: &Call,
        request: v1::DescribeTableSyncRequest,
    ) -> Result<v1::DescribeTableSyncResponse> {
        let name = Name::new(&request.database, &request.collection);
        let collection = self.fresh_collection(call, name).await?;
        let object = Object::Collection(&collection.database, &collection.spec.name);
        call.require(object)?;
        let registry = self.auth.registry()?;
        let grants = registry.roles().flat_map(|role| &role.grants);
        let rules = grants.filter(|grant| grant.scope.covers(object)).flat_map(|grant| &grant.rows);
        let mut ruled =
            BTreeSet::from_iter(rules.flat_map(|rule| rule.expression().column_names()));
        ruled.retain(|name| collection.spec.schema.column(name).is_some());
        let TableSync { state, reports, .. } = self.local.engine.table_sync(collection.id);
        Ok(v1::DescribeTableSyncResponse {
            is_supported: self.local.engine.has_roles(),
            state,
            reports,
            ruled_columns: ruled.into_iter().map(str::to_owned).collect(),
        })
    }

    pub(crate) async fn report_table_sync(
        &self,
        call: &Call,
        request: v1::ReportTableSyncRequest,
    ) -> Result<v1::ReportTableSyncResponse> {
        let name = Name::new(&request.database, &request.collection);
        let collection = self.fresh_collection(call, name).await?;
        call.require(Object::Collection(&collection.database, &collection.spec.name))?;
        self.admit_change(call, &collection.database)?;
        let v1::ReportTableSyncRequest { token, reports, state, waits, is_last, .. } = request;
        if token == 0 || state.len() > STATE_BYTES_MAX {
            return Err(Error::invalid(format!(
                "set `token`, and a `state` of at most {STATE_BYTES_MAX} bytes"
            )));
        }
        let clock = &self.local.clock;
        let owner =
            format!("process {} at {}", request.process_id, call.record().remote.address.ip());
        let sync = TableSync { token, owner, state, reports, reported_micros: clock.unix_micros() };
        let report = TableReport { collection: collection.id, sync, waits, is_last };
        self.change(call, None, move |engine, _| engine.report_table_sync(report)).await?;
        if request.settles {
            let until = Cancel::new(clock.clone(), Some(clock.now() + SETTLING_MAX));
            let settle = move |engine: &Engine, _: &Cancel| engine.settle_table_syncs(&until);
            // A node that is away must not stop the sync.
            for silent in self.local.blocking(call, &call.cancel(clock, 0, None), settle).await? {
                tracing::warn!("a write of a table's last sync may still be on its way: {silent}");
            }
        }
        Ok(v1::ReportTableSyncResponse { reports: reports + 1 })
    }
}
