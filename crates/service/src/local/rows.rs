//! Reading rows back, describing and flushing them.

use super::concealment::{self, has_history};
use super::{Local, missing_rows};
use crate::convert;
use vicinal_api::v1;
use vicinal_engine::{CollectionHandle, Count, Engine, FeedVersions, Get, TenantPage};
use vicinal_gate::{Call, CancelOnDrop};
use vicinal_types::{Cancel, Result};

/// Asks for the figures of one collection in `Admin.Stats`.
#[derive(Clone)]
pub(crate) struct StatsOf {
    pub(crate) database: String,
    pub(crate) collection: String,
}

/// Asks for the number of all rows that can be read, as a list of collections shows it.
#[derive(Clone, Default)]
pub(crate) struct ListedRows {
    pub(crate) database: String,
    pub(crate) collection: String,
}

impl From<ListedRows> for v1::CountRequest {
    fn from(ListedRows { database, collection }: ListedRows) -> Self {
        let options = Some(v1::ReadOptions { partial_ok: true, ..Default::default() });
        Self { database, collection, options, filter: None }
    }
}

impl Local {
    pub(crate) async fn get(
        &self,
        call: &Call,
        cancel: CancelOnDrop,
        collection: CollectionHandle,
        request: v1::GetRequest,
    ) -> Result<v1::GetResponse> {
        let options = request.options.as_ref();
        let collection = convert::keyed(collection, request.key.as_ref())?;
        if request.with_versions {
            collection.check_versions()?;
        }
        let ids = convert::fetch_ids_in(&collection, request.ids)?;
        let columns = convert::columns_in(request.columns)?;
        cancel.cancel().check()?;
        let get = Get { ids, columns, partial_ok: convert::partial_ok_in(options) };
        let get = |done| collection.get_then(get, cancel.cancel().clone(), done);
        let found = self.called_back(call, &cancel, get).await?;
        call.keep(found.memory).await;
        let missing_rows = [missing_rows(&collection, options)?, found.missing].concat();
        let rows = Some(convert::rows_out(&collection, found.rows)?);
        let versions = if request.with_versions { &found.versions[..] } else { &[] };
        let versions = convert::versions_out(collection.id, versions);
        Ok(v1::GetResponse { rows, missing_rows, read_at: Vec::new(), versions })
    }

    /// Counts the rows of the handle's shards.
    pub(crate) async fn count(
        &self,
        call: &Call,
        cancel: CancelOnDrop,
        collection: CollectionHandle,
        request: v1::CountRequest,
    ) -> Result<v1::CountResponse> {
        let options = request.options.as_ref();
        let filter = request.filter.map(convert::filter_in).transpose()?;
        let missing_rows = missing_rows(&collection, options)?;
        let asked = Count { filter, partial_ok: convert::partial_ok_in(options) };
        let count = |done| collection.count(&asked, cancel.cancel().clone(), done);
        let rows = self.called_back(call, &cancel, count).await?;
        Ok(v1::CountResponse { rows, missing_rows, read_at: Vec::new() })
    }

    pub(crate) async fn scroll(
        &self,
        call: &Call,
        cancel: CancelOnDrop,
        collection: CollectionHandle,
        request: v1::ScrollRequest,
    ) -> Result<v1::ScrollResponse> {
        let missing_rows = missing_rows(&collection, request.options.as_ref())?;
        let scroll = convert::scroll_in(request)?;
        let page = self.called_back(call, &cancel, |done| {
            collection.scroll(scroll, cancel.cancel().clone(), done);
        });
        let page = page.await?;
        call.keep(page.memory).await;
        let rows = Some(convert::rows_out(&collection, page.rows)?);
        let (next, missing_rows) =
            (page.next.unwrap_or_default(), [missing_rows, page.missing].concat());
        let keys = convert::keys_out(&collection, page.keys);
        Ok(v1::ScrollResponse { keys, rows, next, missing_rows, read_at: Vec::new() })
    }

    pub(crate) async fn changes(
        &self,
        call: &Call,
        cancel: CancelOnDrop,
        collection: CollectionHandle,
        request: v1::ChangesRequest,
    ) -> Result<v1::ChangesResponse> {
        let versions =
            if has_history(call, &collection) { FeedVersions::All } else { FeedVersions::Live };
        let asked = convert::changes_in(request, &collection, versions, self.message_bytes)?;
        let page = self.called_back(call, &cancel, |done| {
            collection.changes(asked, cancel.cancel().clone(), done)
        });
        let mut page = page.await?;
        // A call keeps the memory of one answer, and goes on to the next page if this one is empty.
        if !page.changes.is_empty() {
            let none = page.memory.another();
            call.keep(std::mem::replace(&mut page.memory, none)).await;
        }
        convert::changes_out(page)
    }

    pub(crate) async fn aggregate(
        &self,
        call: &Call,
        cancel: CancelOnDrop,
        collection: CollectionHandle,
        request: v1::AggregateRequest,
    ) -> Result<v1::AggregateResponse> {
        let missing_rows = missing_rows(&collection, request.options.as_ref())?;
        let asked = convert::aggregate_in(request)?;
        let answer = self.called_back(call, &cancel, |done| {
            collection.aggregate(asked, cancel.cancel().clone(), done);
        });
        Ok(v1::AggregateResponse { missing_rows, ..convert::aggregated_out(answer.await?) })
    }

    pub(crate) async fn list_tenants(
        &self,
        call: &Call,
        cancel: CancelOnDrop,
        collection: CollectionHandle,
        request: v1::ListTenantsRequest,
    ) -> Result<v1::ListTenantsResponse> {
        let missing_rows = missing_rows(&collection, request.options.as_ref())?;
        let asked = convert::list_tenants_in(&request)?;
        let list = |done| collection.tenants(asked, cancel.cancel().clone(), done);
        let TenantPage { tenants, has_more } = self.called_back(call, &cancel, list).await?;
        let tenants = tenants.into_iter().map(convert::tenant_out).collect();
        Ok(v1::ListTenantsResponse { tenants, has_more, missing_rows, read_at: Vec::new() })
    }

    pub(crate) async fn flush(
        &self,
        call: &Call,
        cancel: CancelOnDrop,
        collection: CollectionHandle,
        request: v1::FlushRequest,
    ) -> Result<v1::FlushResponse> {
        let flush =
            move |_: &Engine, cancel: &Cancel| collection.flush(request.wait_indexed, cancel);
        Ok(v1::FlushResponse { sealed_segments: self.blocking(call, &cancel, flush).await? })
    }

    pub(crate) async fn describe(
        &self,
        call: &Call,
        cancel: CancelOnDrop,
        collection: CollectionHandle,
        _: v1::DescribeCollectionRequest,
    ) -> Result<v1::DescribeCollectionResponse> {
        let mut answer = convert::description_out(collection.describe()?);
        if !has_history(call, &collection) {
            concealment::ended_values(&mut answer);
        }
        if collection.row_rule().is_none() {
            return Ok(answer);
        }
        let own = self.count(call, cancel, collection, ListedRows::default().into()).await?;
        Ok(concealment::description(answer, own.rows))
    }

    pub(crate) async fn stats(
        &self,
        _: &Call,
        _: CancelOnDrop,
        collection: CollectionHandle,
        _: StatsOf,
    ) -> Result<v1::CollectionStats> {
        collection.stats().map(convert::collection_stats_out)
    }
}
