//! Calls the public API of another node over its peer port.

use super::method::Line;
use crate::status::error_of;
use http::uri::PathAndQuery;
use prost::Message;
use tokio_stream::{Stream, StreamExt as _};
use tonic::client::Grpc;
use tonic::transport::Channel;
use tonic::{Request, Response, Status};
use vicinal_api::{SizedCodec, v1};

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

/// Begins an export, and returns its first message and the stream of the others.
pub(super) async fn export(
    line: Line,
    request: Request<v1::ExportRequest>,
) -> Result<Response<(v1::ExportResponse, impl Stream<Item = Page> + Send + 'static)>, Status> {
    let (node, path) = (line.node, PathAndQuery::from_static("/vicinal.v1.Rows/Export"));
    let answer = ready(line).await?.server_streaming(request, path, SizedCodec::default()).await?;
    let (metadata, mut pages, extensions) = answer.into_parts();
    let head = pages.message().await?;
    let head = head.ok_or_else(|| Status::unavailable("its export ended before it began"))?;
    let pages = pages.map(move |page| {
        page.map_err(|status| match error_of(&status) {
            Some(_) => status,
            None => Status::unavailable(format!(
                "the connection to node {node} broke during the export; begin another"
            )),
        })
    });
    Ok(Response::from_parts(metadata, (head, pages), extensions))
}

type Page = Result<v1::ExportResponse, Status>;

async fn ready(line: Line) -> Result<Grpc<Channel>, Status> {
    let mut grpc = Grpc::new(line.channel).max_decoding_message_size(line.message_bytes);
    grpc.ready().await.map_err(|error| Status::from_error(error.into()))?;
    Ok(grpc)
}
