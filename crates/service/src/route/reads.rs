//! The requests that are routed.

use super::forward::{self, unary};
use super::merge;
use super::read::{Ask, Fields, Kind, Line, Read, Routing, RowFields, Sent};
use crate::convert::{self, Found, Inquiry};
use crate::local::{Boxed, Flow, ListedRows, Local, StatsOf};
use prost::Message as _;
use std::sync::Arc;
use tonic::Request;
use vicinal_api::v1;
use vicinal_engine::CollectionHandle;
use vicinal_gate::{Call, CancelOnDrop};
use vicinal_types::{Cancel, Error, Result};

/// The routing of a request that names a collection, with these further fields.
macro_rules! routing {
    ($request:expr, $kind:ident $(, $field:ident: $value:expr)*) => {
        Routing { kind: Kind::$kind, database: &$request.database, name: &$request.collection, $($field: $value,)* ..Routing::default() }
    };
}

macro_rules! row_fields {
    ($answer:expr) => {
        RowFields { read_at: &mut $answer.read_at, missing_rows: &mut $answer.missing_rows }
    };
}

/// A read whose parts are asked once. `here` names its method of `Local`.
macro_rules! read {
    ($request:ty => $answer:ty, here: $here:ident, merge: $merge:expr, send: $send:expr,
     routing: |$asked:ident| $routing:expr, fields: |$answered:pat_param| $fields:expr,) => {
        impl Read for $request {
            type Answer = $answer;
            fn routing(&self) -> Routing<'_> {
                let $asked = self;
                $routing
            }
            fn here<'a>(
                self,
                local: &'a Arc<Local>,
                call: &'a Call,
                cancel: CancelOnDrop,
                collection: CollectionHandle,
            ) -> Boxed<'a, Result<$answer>> {
                Box::pin(local.$here(call, cancel, collection, self.into()))
            }
            fn send(request: Request<Self>, line: Line) -> Sent<$answer> {
                Box::pin(($send)(line, request))
            }
            fn merge<'a>(
                self,
                collection: &'a CollectionHandle,
                ask: &'a Ask<'a, Self>,
                _: &'a Cancel,
            ) -> Boxed<'a, Result<$answer>> {
                Box::pin(async move {
                    let answers = ask(self.clone()).await?;
                    ($merge)(collection, self, answers)
                })
            }
            fn fields($answered: &mut $answer) -> Fields<'_> {
                $fields
            }
        }
    };
}

impl Read for Inquiry {
    type Answer = Found;

    fn routing(&self) -> Routing<'_> {
        let Self { batch, is_batch, cursor, explain } = self;
        let kind = if explain.is_some() {
            Kind::Explain
        } else if *is_batch {
            Kind::Batch
        } else {
            Kind::Search
        };
        let (options, filter) = (batch.options.as_ref(), batch.filter.as_ref());
        Routing {
            kind,
            options,
            filter,
            trees: &batch.queries,
            facets: &batch.facets,
            order: &batch.order_by,
            is_paged: cursor.is_some(),
            ..routing!(batch, Search)
        }
    }

    fn here<'a>(
        self,
        local: &'a Arc<Local>,
        call: &'a Call,
        cancel: CancelOnDrop,
        collection: CollectionHandle,
    ) -> Boxed<'a, Result<Found>> {
        Box::pin(local.search(call, cancel, collection, self))
    }

    fn send(request: Request<Self>, line: Line) -> Sent<Found> {
        Box::pin(forward::search(line, request))
    }

    fn merge<'a>(
        self,
        collection: &'a CollectionHandle,
        ask: &'a Ask<'a, Self>,
        cancel: &'a Cancel,
    ) -> Boxed<'a, Result<Found>> {
        Box::pin(merge::search(collection, self, ask, cancel))
    }

    fn fields(Found { batch, plan, .. }: &mut Found) -> Fields<'_> {
        match plan {
            Some(plan) => Fields::Plan(plan),
            None => Fields::Search(row_fields!(batch), batch.report.get_or_insert_default()),
        }
    }
}

read! {
    v1::GetRequest => v1::GetResponse, here: get, merge: merge::get,
    send: |line, request| unary(line, "/vicinal.v1.Rows/Get", request),
    routing: |request| routing!(request, Rows, options: request.options.as_ref(), ids: request.ids.as_ref(), key: request.key.as_ref()),
    fields: |answer| Fields::Rows(row_fields!(answer)),
}

read! {
    v1::CountRequest => v1::CountResponse, here: count, merge: merge::count,
    send: |line, request| unary(line, "/vicinal.v1.Rows/Count", request),
    routing: |request| routing!(request, Rows, options: request.options.as_ref(), filter: request.filter.as_ref()),
    fields: |answer| Fields::Rows(row_fields!(answer)),
}

read! {
    v1::ScrollRequest => v1::ScrollResponse, here: scroll, merge: merge::scroll,
    send: |line, request| unary(line, "/vicinal.v1.Rows/Scroll", request),
    routing: |request| routing!(request, Rows, options: request.options.as_ref(), filter: request.filter.as_ref()),
    fields: |answer| Fields::Rows(row_fields!(answer)),
}

impl Read for v1::AggregateRequest {
    type Answer = v1::AggregateResponse;

    fn routing(&self) -> Routing<'_> {
        routing!(self, Rows, options: self.options.as_ref(), filter: self.filter.as_ref())
    }

    fn here<'a>(
        self,
        local: &'a Arc<Local>,
        call: &'a Call,
        cancel: CancelOnDrop,
        collection: CollectionHandle,
    ) -> Boxed<'a, Result<Self::Answer>> {
        Box::pin(async move {
            let answer = local.aggregate(call, cancel, collection.clone(), self).await?;
            // Values take many times their encoded size, also while they wait for a thread aside.
            let waiting = collection.search_memory(Cancel::never());
            waiting.take(convert::aggregated_bytes(&answer))?;
            call.keep(collection.reserve_groups(answer.encoded_len())?).await;
            Ok(answer)
        })
    }

    fn send(request: Request<Self>, line: Line) -> Sent<Self::Answer> {
        Box::pin(unary(line, "/vicinal.v1.Rows/Aggregate", request))
    }

    fn merge<'a>(
        self,
        collection: &'a CollectionHandle,
        ask: &'a Ask<'a, Self>,
        cancel: &'a Cancel,
    ) -> Boxed<'a, Result<Self::Answer>> {
        Box::pin(async move {
            let answers = ask(self.clone()).await?;
            // A partial answer may be merged only when its time is over. The budget still bounds that.
            let partial_ok = convert::partial_ok_in(self.options.as_ref());
            let cancel = if partial_ok { Cancel::never() } else { cancel.clone() };
            merge::aggregate(collection, self, answers, &cancel)
        })
    }

    fn fields(answer: &mut Self::Answer) -> Fields<'_> {
        Fields::Rows(row_fields!(answer))
    }

    fn part_bytes(answer: &Self::Answer) -> usize {
        convert::aggregated_bytes(answer)
    }
}

read! {
    v1::ListTenantsRequest => v1::ListTenantsResponse, here: list_tenants, merge: merge::list_tenants,
    send: |line, request| unary(line, "/vicinal.v1.Rows/ListTenants", request),
    routing: |request| routing!(request, Rows, options: request.options.as_ref()),
    fields: |answer| Fields::Rows(row_fields!(answer)),
}

read! {
    v1::ExportRequest => Flow, here: export, merge: joined,
    send: forward::export,
    routing: |request| routing!(request, Export, options: request.options.as_ref(), filter: request.filter.as_ref()),
    fields: |answer| Fields::Rows(row_fields!(answer.head)),
}

read! {
    v1::ChangesRequest => v1::ChangesResponse, here: changes, merge: merge::changes,
    send: |line, request| unary(line, "/vicinal.v1.History/Changes", request),
    routing: |request| routing!(request, Export, filter: request.filter.as_ref()),
    fields: |_| Fields::Nothing,
}

read! {
    v1::FlushRequest => v1::FlushResponse, here: flush, merge: merge::flush,
    send: |line, request| unary(line, "/vicinal.v1.Rows/Flush", request),
    routing: |request| routing!(request, Rows, reaches_all: request.wait_indexed, is_for_all: true),
    fields: |_| Fields::Nothing,
}

read! {
    v1::DescribeCollectionRequest => v1::DescribeCollectionResponse, here: describe, merge: merge::describe,
    send: |line, request| unary(line, "/vicinal.v1.Collections/DescribeCollection", request),
    routing: |request| routing!(request, Figures, is_local: request.local),
    fields: |answer| Fields::Description(answer),
}

read! {
    StatsOf => v1::CollectionStats, here: stats, merge: |_, _, all: Vec<_>| Ok(all.into_iter().reduce(sum).unwrap_or_default()),
    send: forward::stats,
    routing: |request| routing!(request, Figures),
    fields: |answer| Fields::Stats(answer),
}

read! {
    ListedRows => v1::CountResponse, here: count, merge: merge::count,
    send: |line, request: Request<Self>| unary(line, "/vicinal.v1.Rows/Count", request.map(v1::CountRequest::from)),
    routing: |request| routing!(request, Figures),
    fields: |answer| Fields::Total(&mut answer.rows),
}

read! {
    v1::StartTrialRequest => v1::StartTrialResponse, here: start_trial, merge: only,
    send: |line, request| unary(line, "/vicinal.v1.Trials/StartTrial", request),
    routing: |request| routing!(request, Trial),
    fields: |_| Fields::Nothing,
}

read! {
    v1::GetTrialRequest => v1::GetTrialResponse, here: get_trial, merge: only,
    send: |line, request| unary(line, "/vicinal.v1.Trials/GetTrial", request),
    routing: |request| routing!(request, Trial),
    fields: |_| Fields::Nothing,
}

read! {
    v1::CancelTrialRequest => v1::CancelTrialResponse, here: cancel_trial, merge: only,
    send: |line, request| unary(line, "/vicinal.v1.Trials/CancelTrial", request),
    routing: |request| routing!(request, Trial),
    fields: |_| Fields::Nothing,
}

/// The answer to a request that needs one shard.
fn only<Q, A>(_: &CollectionHandle, _: Q, mut answers: Vec<A>) -> Result<A> {
    answers.pop().ok_or_else(|| Error::internal("a request was sent to no node"))
}

fn joined(_: &CollectionHandle, _: v1::ExportRequest, flows: Vec<Flow>) -> Result<Flow> {
    let (heads, pages): (Vec<_>, Vec<_>) =
        flows.into_iter().map(|flow| (flow.head, flow.pages)).unzip();
    Ok(Flow { head: merge::export_head(heads)?, pages: pages.into_iter().flatten().collect() })
}

fn sum(mut all: v1::CollectionStats, mut part: v1::CollectionStats) -> v1::CollectionStats {
    all.rows += part.rows;
    all.growing_segments += part.growing_segments;
    all.frozen_segments += part.frozen_segments;
    all.sealed_segments += part.sealed_segments;
    all.indexed_segments += part.indexed_segments;
    all.file_bytes += part.file_bytes;
    all.far_bytes += part.far_bytes;
    all.memory_bytes += part.memory_bytes;
    all.log_bytes += part.log_bytes;
    all.shards.append(&mut part.shards);
    let (space, more) = (all.space.get_or_insert_default(), part.space.unwrap_or_default());
    // The node with the most to reclaim speaks for all.
    if more.deleted_bytes > space.deleted_bytes {
        space.outlook = more.outlook;
    }
    space.live_bytes += more.live_bytes;
    space.deleted_bytes += more.deleted_bytes;
    space.removal_bytes += more.removal_bytes;
    space.merges_running += more.merges_running;
    space.merges_queued += more.merges_queued;
    all
}
