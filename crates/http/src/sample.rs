//! The rows that the console offers to an empty server.

use crate::passage::Errand;
use crate::reply::Reply;
use bytes::Bytes;
use std::sync::{Arc, Weak};
use tokio::sync::Mutex;
use vicinal_types::{Error, Result};

/// Makes the JSON of `GET /v1/sample`: an object with a `declaration` and `rows`. It may block.
pub type Sample = fn() -> Result<Vec<u8>, String>;

pub(crate) struct Samples {
    make: Option<Sample>,
    /// Answers that are under way at once share one text.
    last: Mutex<Weak<Vec<u8>>>,
}

struct Shared(Arc<Vec<u8>>);

impl AsRef<[u8]> for Shared {
    fn as_ref(&self) -> &[u8] {
        &self.0
    }
}

impl Samples {
    pub(crate) fn new(make: Option<Sample>) -> Self {
        Self { make, last: Mutex::default() }
    }

    pub(crate) fn errand(self: &Arc<Self>) -> Errand {
        let samples = Arc::clone(self);
        // A task of its own keeps the lock if the caller goes away.
        let work = async move { tokio::spawn(samples.text()).await.map_err(bug)? };
        Errand::signed_in(move |_, _| Ok(Box::pin(work)))
    }

    async fn text(self: Arc<Self>) -> Result<Reply> {
        let make =
            self.make.ok_or_else(|| Error::not_found("only `vicinal serve` has a sample"))?;
        let mut last = self.last.lock().await;
        let text = match last.upgrade() {
            Some(text) => text,
            None => {
                let made = tokio::task::spawn_blocking(make).await.map_err(bug)?;
                Arc::new(made.map_err(Error::internal)?)
            }
        };
        *last = Arc::downgrade(&text);
        Ok(Reply::Json { text: Bytes::from_owner(Shared(text)), has_vectors: true })
    }
}

fn bug(error: tokio::task::JoinError) -> Error {
    Error::internal("reading the sample ended in a bug; report this line").caused_by(error)
}
