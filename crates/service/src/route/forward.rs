//! Calls the public API of another node over its peer port.

use super::read::{Line, Read};
use super::{Job, Router};
use crate::convert::{Found, Inquiry};
use crate::local::{Boxed, Flow, StatsOf};
use bytes::Bytes;
use http::uri::PathAndQuery;
use prost::Message;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tokio_stream::StreamExt as _;
use tonic::client::Grpc;
use tonic::metadata::AsciiMetadataValue;
use tonic::{Request, Response, Status};
use vicinal_api::{SizedCodec, v1};
use vicinal_gate::{Call, ForwardHeader, TOOK_US, WORK};
use vicinal_multiplex::Multiplexed;
use vicinal_transport::status::error_of;
use vicinal_types::{Cancel, Error, NodeId, Stopped};

/// The node that a request goes to.
#[derive(Clone, Copy)]
pub(super) struct Recipient {
    pub(super) node: NodeId,
    /// Whether another node has the same request, and is slow.
    pub(super) is_hedge: bool,
}

/// How a request to a replica ended.
pub(super) enum Outcome<A> {
    /// With the mean round trip to the node.
    Answered(A, Duration),
    Refused(Error),
    Unreached,
}

impl Job<'_> {
    /// Asks another node for its share.
    pub(super) async fn forward<Q: Read>(
        &self,
        Recipient { node, is_hedge }: Recipient,
        header: &ForwardHeader,
        cancel: &Cancel,
        request: Q,
    ) -> Outcome<Q::Answer> {
        let span = self.call.begin_attempt(node, &header.shards, is_hedge);
        let mut request = Request::new(request);
        if let Ok(mut parent) = AsciiMetadataValue::try_from(self.call.record().trace.header(span))
        {
            parent.set_sensitive(true);
            request.metadata_mut().insert("traceparent", parent);
        }
        let state = self.call.record().facts.lock().trace_state.clone();
        if let Some(state) =
            state.and_then(|state| AsciiMetadataValue::try_from(state.as_bytes()).ok())
        {
            request.metadata_mut().insert("tracestate", state);
        }
        let mut work = Bytes::new();
        let outcome = self.send(node, header, cancel, request, &mut work).await;
        let word = match outcome {
            Outcome::Answered(..) => "answered",
            Outcome::Refused(_) => "refused",
            Outcome::Unreached => "unreached",
        };
        self.call.end_attempt(span, word, work);
        outcome
    }

    /// Sends the request, and leaves in `work` what the node tells of its time.
    async fn send<Q: Read>(
        &self,
        node: NodeId,
        header: &ForwardHeader,
        cancel: &Cancel,
        mut request: Request<Q>,
        work: &mut Bytes,
    ) -> Outcome<Q::Answer> {
        let router = self.router;
        let Some(Ok(channel)) = router.peers.as_ref().map(|peers| peers.channel(node)) else {
            return Outcome::Unreached;
        };
        header.put(request.metadata_mut());
        if cancel.deadline().is_some() {
            request.set_timeout(cancel.time_left());
        }
        router.counts.forwarded.fetch_add(1, Ordering::Relaxed);
        let (line, sent) = (
            Line { node, channel, message_bytes: router.local.message_bytes },
            router.local.clock.now(),
        );
        let response = match Q::send(request, line).await {
            Ok(response) => response,
            Err(_) if cancel.check().is_err() => {
                return Outcome::Refused(Stopped::Deadline.into());
            }
            Err(status) => return error_of(&status).map_or(Outcome::Unreached, Outcome::Refused),
        };
        *work = response
            .metadata()
            .get_bin(WORK)
            .and_then(|work| work.to_bytes().ok())
            .unwrap_or_default();
        let there = response.metadata().get(TOOK_US).and_then(|us| us.to_str().ok()?.parse().ok());
        let network = router
            .local
            .clock
            .now()
            .saturating_duration_since(sent + Duration::from_micros(there.unwrap_or(0)));
        Outcome::Answered(response.into_inner(), router.loads.note_round_trip(node, network))
    }
}

impl Router {
    /// Asks another node about itself, in the caller's name.
    pub(crate) fn ask<Q: Message + 'static, A: Message + Default + 'static>(
        &self,
        call: &Call,
        node: NodeId,
        path: &'static str,
        request: Q,
    ) -> Boxed<'static, Result<A, Error>> {
        let channel = self.peers.as_ref().map(|peers| peers.channel(node));
        let (mut request, message_bytes) = (Request::new(request), self.local.message_bytes);
        ForwardHeader::about_node(call.principal().caller().name(), call.record().id)
            .put(request.metadata_mut());
        Box::pin(async move {
            let unreached = || Error::unavailable(format!("node {node} cannot be reached"));
            let line = Line { node, channel: channel.ok_or_else(unreached)??, message_bytes };
            unary(line, path, request).await.map(Response::into_inner).map_err(|status| {
                if status.code() == tonic::Code::Unimplemented {
                    return Error::unavailable(format!(
                        "node {node} runs a release without this call"
                    ));
                }
                error_of(&status).unwrap_or_else(unreached)
            })
        })
    }
}

pub(super) async fn unary<Q, A>(
    line: Line,
    path: &'static str,
    request: Request<Q>,
) -> Result<Response<A>, Status>
where
    Q: Message + 'static,
    A: Message + Default + 'static,
{
    let path = PathAndQuery::from_static(path);
    ready(line).await?.unary(request, path, SizedCodec::default()).await
}

/// Sends a search by the call that it came in.
pub(super) async fn search(
    line: Line,
    request: Request<Inquiry>,
) -> Result<Response<Found>, Status> {
    Ok(if request.get_ref().explain.is_some() {
        unary(line, "/vicinal.v1.Search/Explain", request.map(Inquiry::into_explain))
            .await?
            .map(Found::of_plan)
    } else if request.get_ref().is_batch {
        unary(line, "/vicinal.v1.Search/SearchBatch", request.map(|inquiry| *inquiry.batch))
            .await?
            .map(Found::of_batch)
    } else {
        unary(line, "/vicinal.v1.Search/Search", request.map(Inquiry::into_search))
            .await?
            .map(Found::of_search)
    })
}

/// Asks for the figures of the collection that the header names.
pub(super) async fn stats(
    line: Line,
    request: Request<StatsOf>,
) -> Result<Response<v1::CollectionStats>, Status> {
    let answer =
        unary(line, "/vicinal.v1.Admin/Stats", request.map(|_| v1::StatsRequest {})).await?;
    Ok(answer.map(|mut all: v1::StatsResponse| all.collections.pop().unwrap_or_default()))
}

/// Begins an export, and returns its first message and the stream of the others.
pub(super) async fn export(
    line: Line,
    request: Request<v1::ExportRequest>,
) -> Result<Response<Flow>, Status> {
    let (node, path) = (line.node, PathAndQuery::from_static("/vicinal.v1.Rows/Export"));
    let answer = ready(line).await?.server_streaming(request, path, SizedCodec::default()).await?;
    let (metadata, mut pages, extensions) = answer.into_parts();
    let head = pages.message().await?;
    let head = head.ok_or_else(|| Status::unavailable("its export ended before it began"))?;
    let pages = pages.map(move |page| {
        let broke = || {
            Error::unavailable(format!(
                "the connection to node {node} broke during the export; begin another"
            ))
        };
        page.map_err(|status| error_of(&status).unwrap_or_else(broke))
    });
    Ok(Response::from_parts(metadata, Flow { head, pages: vec![Box::pin(pages)] }, extensions))
}

async fn ready(line: Line) -> Result<Grpc<Multiplexed>, Status> {
    let mut grpc = Grpc::new(line.channel).max_decoding_message_size(line.message_bytes);
    grpc.ready().await.map_err(Status::from_error)?;
    Ok(grpc)
}
