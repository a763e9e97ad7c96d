//! The headers that a handle adds to its calls.

use super::Client;
use crate::error::{Error, Result};
use tonic::metadata::{AsciiMetadataValue, MetadataMap};

#[derive(Clone, Default)]
pub(super) struct Headers {
    traceparent: Option<AsciiMetadataValue>,
    sync_token: Option<u64>,
    table_token: Option<u64>,
    embeds_later: bool,
}

impl Headers {
    pub(super) fn add_to(&self, metadata: &mut MetadataMap) {
        if let Some(traceparent) = &self.traceparent {
            metadata.insert("traceparent", traceparent.clone());
        }
        if let Some(token) = self.sync_token {
            metadata.insert("vicinal-sync", token.into());
        }
        if let Some(token) = self.table_token {
            metadata.insert("vicinal-table-sync", token.into());
        }
        if self.embeds_later {
            metadata.insert("vicinal-embed", AsciiMetadataValue::from_static("later"));
        }
    }
}

impl Client {
    /// Marks the calls of this handle as those of a sync: with the token of its [`follow`](Self::follow),
    /// or with 0 if the server has no role. No model then embeds its rows.
    #[must_use]
    pub fn with_sync_token(mut self, token: u64) -> Self {
        self.headers.sync_token = Some(token);
        self
    }

    /// Lets the writes of this handle pass only while this is the token of the collection's last
    /// [`report_table_sync`](Self::report_table_sync).
    #[must_use]
    pub fn with_table_token(mut self, token: u64) -> Self {
        self.headers.table_token = Some(token);
        self
    }

    /// Keeps the writes of this handle from waiting for a model. In a nullable column, a new text then has
    /// no vector until [`Collection::embed`](crate::Collection::embed) fills it. An unchanged text keeps its own.
    #[must_use]
    pub fn embedding_later(mut self) -> Self {
        self.headers.embeds_later = true;
        self
    }

    /// Makes the calls of this handle part of a trace, on the same connection. The text is a W3C
    /// `traceparent` header. Every attempt sends it, and so do the collections and writers that
    /// are made from this handle. For a single call, use it on a clone.
    ///
    /// # Errors
    /// [`Error::Invalid`] if the text is no `traceparent`.
    pub fn with_traceparent(mut self, traceparent: &str) -> Result<Self> {
        let header = Some(traceparent.trim()).filter(|text| is_traceparent(text));
        let header = header.and_then(|text| text.parse().ok()).ok_or_else(|| {
            Error::Invalid(format!(
                "{traceparent:?} is no traceparent; one looks like 00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"
            ))
        })?;
        self.headers.traceparent = Some(header);
        Ok(self)
    }
}

/// Checks the version, the trace id, the span id and the flags. Later versions may add fields.
fn is_traceparent(text: &str) -> bool {
    let fields: Vec<_> = text.split('-').collect();
    let [version, trace, span, flags, ref more @ ..] = fields[..] else { return false };
    let is_hex = |(field, digits): (&str, usize)| {
        field.len() == digits
            && field.bytes().all(|digit| matches!(digit, b'0'..=b'9' | b'a'..=b'f'))
    };
    [(version, 2), (trace, 32), (span, 16), (flags, 2)].into_iter().all(is_hex)
        && [trace, span].iter().all(|id| id.bytes().any(|digit| digit != b'0'))
        && version != "ff"
        && (version != "00" || more.is_empty())
}
