//! The header of a read that one node forwards to another.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD_NO_PAD;
use http::HeaderMap;
use serde::{Deserialize, Serialize};
use std::time::Duration;
use tonic::metadata::MetadataMap;
use vicinal_access::CallerName;
use vicinal_types::{CollectionId, ShardId};

/// The request header that holds an [`Errand`].
const ERRAND: &str = "vicinal-errand";

/// The response header with the microseconds that the errand took. The rest of the sender's wait
/// was spent in the network.
pub(crate) const TOOK_US: &str = "vicinal-took-us";

/// Tells a node which shards to read, and for which caller. It counts only on the peer port.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Errand {
    pub(crate) caller: CallerName,
    pub(crate) database: String,
    /// The name or alias that the caller gave.
    pub(crate) name: String,
    /// The collection that the sender found under the name.
    pub(crate) collection: CollectionId,
    pub(crate) schema_version: u32,
    pub(crate) shards: Vec<ShardId>,
    /// Whether the answer will be merged with others.
    pub(crate) is_part: bool,
    /// How long to wait for the replicas to become fresh.
    pub(crate) wait: Duration,
    /// Whether to answer even if they do not.
    pub(crate) is_lenient: bool,
}

impl Errand {
    /// Reads the header. A malformed one counts as none, so its request has no caller.
    pub(crate) fn of(headers: &HeaderMap) -> Option<Box<Self>> {
        serde_json::from_slice(&STANDARD_NO_PAD.decode(headers.get(ERRAND)?).ok()?).ok()
    }

    /// Adds the header to a request.
    pub(crate) fn put(&self, metadata: &mut MetadataMap) {
        let text = STANDARD_NO_PAD.encode(serde_json::to_vec(self).expect("an errand is JSON"));
        metadata.insert(ERRAND, text.try_into().expect("base64 fits into a header"));
    }
}
