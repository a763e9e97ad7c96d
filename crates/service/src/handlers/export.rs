//! Streams the rows of all nodes to a caller, for as long as it may read them.

use super::Service;
use crate::convert;
use crate::local::{Answers, Flow};
use std::sync::Arc;
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tokio_stream::{StreamExt as _, StreamMap};
use vicinal_api::v1;
use vicinal_gate::{Call, Lease, Tokens};
use vicinal_observe::Tag;
use vicinal_types::Result;

impl Service {
    pub(crate) async fn export(
        &self,
        call: &Call,
        request: v1::ExportRequest,
    ) -> Result<Answers<v1::ExportResponse>> {
        let Flow { mut head, pages } = self.read(call, request).await?;
        convert::repeat_declaration!(head);
        call.note_rows(head.row_count);
        // The nodes' streams are read in turn, because one that is not read ends.
        let pages: StreamMap<_, _> = pages.into_iter().enumerate().collect();
        let head = tokio_stream::once(Ok(self.local.fits(head)?));
        let lease = self.auth.lease(&call.place().record, Tokens::MustStayValid);
        let (sender, receiver) = mpsc::channel(1);
        let pages = Box::pin(pages.map(|(_, page)| page));
        tokio::spawn(Tag::current().scope(while_allowed(pages, lease, sender)));
        Ok(Box::pin(head.chain(ReceiverStream::new(receiver))))
    }
}

/// Passes pages on, and checks the caller before each. An export that is not read is checked as
/// well, so that it gives up its segments and its place on all nodes.
async fn while_allowed(
    mut pages: Answers<v1::ExportResponse>,
    lease: Arc<Lease>,
    sender: mpsc::Sender<Result<v1::ExportResponse>>,
) {
    let pass_on = async {
        while let Ok(place) = sender.reserve().await
            && let Some(page) = pages.next().await
        {
            lease.check().await?;
            place.send(page);
        }
        Ok(())
    };
    let outcome = tokio::select! {
        outcome = pass_on => outcome,
        reason = lease.lapsed() => Err(reason),
        () = sender.closed() => Ok(()),
    };
    drop(pages);
    if let Err(reason) = outcome {
        let end = lease.note_end(reason);
        drop(lease);
        // The client may be gone.
        drop(sender.send(Err(end)).await);
    }
}
