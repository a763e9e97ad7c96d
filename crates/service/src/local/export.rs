//! Streaming a collection as it was at one moment.

use super::{Answers, Local, missing_rows};
use crate::convert;
use crate::shares::{Shares, Slot};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use vicinal_api::v1;
use vicinal_engine::{CollectionHandle, Count, Export, ExportPage, ExportPlace};
use vicinal_gate::{Call, CancelOnDrop};
use vicinal_observe::Tag;
use vicinal_types::{Error, Reason, Result, limits};

const IDLE_MAX: Duration = Duration::from_secs(limits::EXPORT_IDLE_S_MAX);

type Answer = Result<v1::ExportResponse>;

/// An export that has begun.
#[derive(Default)]
pub(crate) struct Flow {
    pub(crate) head: v1::ExportResponse,
    /// One stream for each node.
    pub(crate) pages: Vec<Answers<v1::ExportResponse>>,
}

/// Bounds the number of exports that run at once.
pub(crate) struct RunningExports(Shares);

/// An export on its way to the client.
struct Sending {
    local: Arc<Local>,
    call: Call,
    cancel: CancelOnDrop,
    export: Export,
    _permit: Slot,
}

impl Default for RunningExports {
    fn default() -> Self {
        Self(Shares::new(limits::EXPORTS_MAX))
    }
}

impl RunningExports {
    fn admit(&self, call: &Call) -> Result<Slot> {
        self.0.take(call).map_err(|held| {
            Error::exhausted(format!(
                "{held} exports are running, which is the limit; try again when one has ended"
            ))
            .because(Reason::Busy)
        })
    }
}

impl Local {
    pub(crate) async fn export(
        self: &Arc<Self>,
        call: &Call,
        _: CancelOnDrop,
        collection: CollectionHandle,
        request: v1::ExportRequest,
    ) -> Result<Flow> {
        let options = request.options.as_ref();
        // The export outlives this call, so it has a token of its own.
        let timeout_ms = options.map_or(0, |options| options.timeout_ms);
        let cancel = call.cancel(&self.clock, timeout_ms, None);
        let partial_ok = convert::partial_ok_in(options);
        let filter = request.filter.map(convert::filter_in).transpose()?;
        let missing_rows = missing_rows(&collection, options)?;
        let permit = self.exports.admit(call)?;
        let rows = Count { filter, partial_ok };
        let export = self.called_back(call, &cancel, |done| {
            collection.export(&rows, cancel.cancel().clone(), done);
        });
        let export: Export = export.await?;
        let spec = Some(convert::spec_out(&export.collection().spec));
        let head = v1::ExportResponse {
            spec,
            row_count: export.row_count(),
            cursor: export.cursor.encode(),
            missing_rows,
            ..Default::default()
        };
        let sending = Sending {
            local: Arc::clone(self),
            call: call.clone(),
            cancel,
            export,
            _permit: permit,
        };
        let (sender, receiver) = mpsc::channel(1);
        let pages = tokio::spawn(Tag::current().scope(sending.send_all(sender.clone())));
        // A second task reports the failure. The segments are then free while the report waits
        // for a slow client, and a panic cannot look like the end of the rows.
        let report = async move {
            let bug = |_| Err(Error::internal("the export met a bug in the server"));
            if let Err(error) = pages.await.unwrap_or_else(bug) {
                tracing::info!("an export ended early: {error}");
                // The client may be gone.
                drop(sender.send(Err(error)).await);
            }
        };
        tokio::spawn(Tag::current().scope(report));
        Ok(Flow { head, pages: vec![Box::pin(ReceiverStream::new(receiver))] })
    }
}

impl Sending {
    async fn send_all(self, sender: mpsc::Sender<Answer>) -> Result<()> {
        let mut from = ExportPlace::default();
        while let Some(ExportPage { rows, next, memory }) =
            self.cancel.wait(self.page(from)).await?
        {
            let rows = Some(convert::rows_out(self.export.collection(), rows)?);
            self.send(v1::ExportResponse { rows, ..Default::default() }, &sender).await?;
            drop(memory);
            from = next;
        }
        Ok(())
    }

    async fn send(&self, answer: v1::ExportResponse, sender: &mpsc::Sender<Answer>) -> Result<()> {
        let answer = self.local.fits(answer)?;
        let send = async {
            match tokio::time::timeout(IDLE_MAX, sender.send(Ok(answer))).await {
                Ok(sent) => sent.map_err(|_| Error::unavailable("the client went away")),
                Err(_) => Err(Error::deadline(format!(
                    "the export was not read for {} seconds; begin another",
                    IDLE_MAX.as_secs()
                ))),
            }
        };
        self.cancel.wait(send).await
    }

    /// Reads a page. A client cannot repeat one page, so this waits when the server is busy.
    async fn page(&self, from: ExportPlace) -> Result<Option<ExportPage>> {
        let mut waited = Duration::ZERO;
        loop {
            let page = self.local.called_back(&self.call, &self.cancel, |done| {
                self.export.page(from, self.cancel.cancel().clone(), done);
            });
            let page = page.await;
            let hint = page.as_ref().err().and_then(Error::retry_hint);
            let Some(pause) = hint.filter(|_| waited < IDLE_MAX) else { return page };
            tokio::time::sleep(pause).await;
            waited += pause;
        }
    }
}
