//! Keys that change while a client runs.

use crate::error::Error;
use std::panic::AssertUnwindSafe;
use std::pin::Pin;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tonic::metadata::AsciiMetadataValue;

/// How long the caller's function may take.
const FETCH_TIMEOUT: Duration = Duration::from_secs(30);

type Fetching = Pin<Box<dyn Future<Output = Result<String, String>> + Send>>;
type Fetch = Box<dyn Fn() -> Fetching + Send + Sync>;

/// A key that comes from the caller's function. All links of a client share it.
pub(crate) struct KeySource {
    /// The lock lets one call of the function run at a time. A panic in it leaves the old key.
    fetch: AssertUnwindSafe<tokio::sync::Mutex<Fetch>>,
    /// This lock guards the key in use, and is held for a few instructions.
    current: Mutex<Current>,
}

#[derive(Default)]
struct Current {
    header: Option<AsciiMetadataValue>,
    version: u64,
}

impl KeySource {
    pub(crate) fn new(fetch: Fetch) -> Self {
        Self { fetch: AssertUnwindSafe(fetch.into()), current: Mutex::default() }
    }

    fn current(&self) -> MutexGuard<'_, Current> {
        self.current.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn header(&self) -> Option<AsciiMetadataValue> {
        self.current().header.clone()
    }

    /// A number that grows with each new key.
    pub(crate) fn version(&self) -> u64 {
        self.current().version
    }

    /// Asks the function for a key.
    pub(crate) async fn refresh(&self) -> Result<(), Error> {
        self.replace(self.version()).await.map(drop)
    }

    /// Says whether there is another key than that of `version`. Requests that were refused
    /// together share one call of the function.
    pub(crate) async fn replace(&self, version: u64) -> Result<bool, Error> {
        let failed = |reason| Error::Invalid(format!("the key cannot be fetched: {reason}"));
        let fetching = async {
            let fetch = self.fetch.0.lock().await;
            if self.version() != version {
                return Ok(true);
            }
            let key = fetch().await.map_err(failed)?;
            let header = Some(header_value(&format!("Bearer {}", key.trim()))?);
            let mut current = self.current();
            let is_new = current.header != header;
            *current = Current { header, version: version + u64::from(is_new) };
            Ok(is_new)
        };
        let late = || failed(format!("that takes more than {} s", FETCH_TIMEOUT.as_secs()));
        tokio::time::timeout(FETCH_TIMEOUT, fetching).await.map_err(|_| late())?
    }
}

/// Makes the value of the header `authorization`.
pub(crate) fn header_value(text: &str) -> Result<AsciiMetadataValue, Error> {
    let mut value = AsciiMetadataValue::try_from(text).map_err(|_| {
        Error::Invalid("the key has several lines or a control character; copy it again".into())
    })?;
    // This keeps it out of debug output and out of HTTP/2's table of headers.
    value.set_sensitive(true);
    Ok(value)
}
