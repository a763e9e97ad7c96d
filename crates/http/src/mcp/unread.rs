//! The body of a message that the gate has refused unread. A client matches the refusal by the id in it.

use crate::reply::Body;
use bytes::Bytes;
use http_body::{Frame, SizeHint};
use http_body_util::{BodyExt as _, Limited};
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;
use tokio::sync::oneshot;
use tonic::Status;

/// No budget pays for a refused message, so a longer one stays unread. A model hardly writes as much.
const BYTES_MAX: usize = 64 << 10;

/// The longest time by which a slow message delays its refusal.
const WAIT_MAX: Duration = Duration::from_secs(1);

/// Gets a body back that was dropped unread.
pub(super) struct Unread(oneshot::Receiver<Body>);

struct Lent {
    body: Body,
    /// None once reading has begun.
    owner: Option<oneshot::Sender<Body>>,
}

impl Unread {
    /// Replaces a body with one that comes back.
    pub(super) fn watch(body: &mut Body) -> Self {
        let (sender, receiver) = oneshot::channel();
        *body = Body::new(Lent { body: std::mem::take(body), owner: Some(sender) });
        Self(receiver)
    }

    /// None if the body has been read, or is too long or too slow.
    pub(super) async fn text(mut self) -> Option<Bytes> {
        let body = Body::new(Limited::new(self.0.try_recv().ok()?, BYTES_MAX));
        Some(tokio::time::timeout(WAIT_MAX, body.collect()).await.ok()?.ok()?.to_bytes())
    }
}

impl http_body::Body for Lent {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        self.owner = None;
        Pin::new(&mut self.body).poll_frame(context)
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}

impl Drop for Lent {
    fn drop(&mut self) {
        if let Some(owner) = self.owner.take() {
            // The owner is gone if the client has left.
            drop(owner.send(std::mem::take(&mut self.body)));
        }
    }
}
