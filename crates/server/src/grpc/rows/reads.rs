//! Reading rows back, and flushing them.

use crate::call::{Call, CancelOnDrop};
use crate::convert;
use crate::grpc::{Api, missing_rows};
use crate::route::methods;
use tonic::Request;
use vicinal_api::v1;
use vicinal_engine::{CollectionHandle, Engine, Get};
use vicinal_types::{Cancel, Result};

impl Api {
    pub(in crate::grpc) async fn get_rows(
        &self,
        request: Request<v1::GetRequest>,
    ) -> Result<v1::GetResponse> {
        let (call, request) = Call::open(request)?;
        let call = &call;
        let here = |cancel: CancelOnDrop, collection: CollectionHandle, request: v1::GetRequest| async move {
            let options = request.options.as_ref();
            let ids = convert::fetch_ids_in(&collection, request.ids)?;
            let columns = convert::columns_in(request.columns)?;
            cancel.cancel().check()?;
            let get = Get { ids, columns, partial_ok: convert::partial_ok_in(options) };
            let found = collection.get(&get, cancel.cancel())?;
            call.keep(found.memory);
            let missing_rows = missing_rows(&collection, options)?;
            let rows = Some(convert::rows_out(&collection, found.rows)?);
            Ok(v1::GetResponse { rows, missing_rows, read_at: Vec::new() })
        };
        let answer = self.0.router.read(&methods::GET, call, request, here).await?;
        call.note_rows(row_count(answer.rows.as_ref()));
        self.0.fits(answer)
    }

    pub(in crate::grpc) async fn count_rows(
        &self,
        request: Request<v1::CountRequest>,
    ) -> Result<v1::CountResponse> {
        let (call, request) = Call::open(request)?;
        let here = |cancel, collection, request| self.0.count(&call, cancel, collection, request);
        self.0.router.read(&methods::COUNT, &call, request, here).await
    }

    pub(in crate::grpc) async fn scroll_rows(
        &self,
        request: Request<v1::ScrollRequest>,
    ) -> Result<v1::ScrollResponse> {
        let (call, request) = Call::open(request)?;
        let call = &call;
        let here = |cancel: CancelOnDrop,
                    collection: CollectionHandle,
                    request: v1::ScrollRequest| async move {
            let missing_rows = missing_rows(&collection, request.options.as_ref())?;
            let scroll = convert::scroll_in(request)?;
            let page = self.0.called_back(call, &cancel, |done| {
                collection.scroll(scroll, cancel.cancel().clone(), done);
            });
            let page = page.await?;
            call.keep(page.memory);
            let rows = Some(convert::rows_out(&collection, page.rows)?);
            let next = page.next.unwrap_or_default();
            Ok(v1::ScrollResponse { rows, next, missing_rows, read_at: Vec::new() })
        };
        let answer = self.0.router.read(&methods::SCROLL, call, request, here).await?;
        call.note_rows(row_count(answer.rows.as_ref()));
        self.0.fits(answer)
    }

    pub(in crate::grpc) async fn aggregate_rows(
        &self,
        request: Request<v1::AggregateRequest>,
    ) -> Result<v1::AggregateResponse> {
        let (call, request) = Call::open(request)?;
        let call = &call;
        let here = |cancel: CancelOnDrop,
                    collection: CollectionHandle,
                    request: v1::AggregateRequest| async move {
            let missing_rows = missing_rows(&collection, request.options.as_ref())?;
            let asked = convert::aggregate_in(request)?;
            let answer = self.0.called_back(call, &cancel, |done| {
                collection.aggregate(asked, cancel.cancel().clone(), done);
            });
            Ok(v1::AggregateResponse { missing_rows, ..convert::aggregated_out(answer.await?) })
        };
        self.0.fits(self.0.router.read(&methods::AGGREGATE, call, request, here).await?)
    }

    pub(in crate::grpc) async fn flush_rows(
        &self,
        request: Request<v1::FlushRequest>,
    ) -> Result<v1::FlushResponse> {
        let (call, request) = Call::open(request)?;
        let call = &call;
        let here = |cancel, collection: CollectionHandle, request: v1::FlushRequest| async move {
            let flush =
                move |_: &Engine, cancel: &Cancel| collection.flush(request.wait_indexed, cancel);
            Ok(v1::FlushResponse { sealed_segments: self.0.blocking(call, &cancel, flush).await? })
        };
        self.0.router.read(&methods::FLUSH, call, request, here).await
    }
}

fn row_count(rows: Option<&v1::RowBatch>) -> u64 {
    match rows.and_then(|rows| rows.ids.as_ref()?.kind.as_ref()) {
        Some(v1::ids::Kind::Ints(ids)) => ids.values.len() as u64,
        Some(v1::ids::Kind::Strings(ids)) => ids.values.len() as u64,
        None => 0,
    }
}
