//! The header of a read that one node forwards to another.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD_NO_PAD;
use http::HeaderMap;
use serde::{Deserialize, Serialize};
use std::time::Duration;
use tonic::metadata::MetadataMap;
use vicinal_access::CallerName;
use vicinal_types::{CollectionId, ShardId};

/// The header's name. Nodes of other releases read it.
const NAME: &str = "vicinal-errand";

/// The response header with the microseconds that the read took. The rest of the sender's wait
/// was spent in the network.
pub const TOOK_US: &str = "vicinal-took-us";

/// Tells a node which shards to read, and for which caller. It counts only on the peer port.
#[derive(Debug, Serialize, Deserialize)]
pub struct ForwardHeader {
    /// Whom the sender has let in.
    pub caller: CallerName,
    /// The collection's database.
    pub database: String,
    /// The name or alias that the caller gave.
    pub name: String,
    /// The collection that the sender found under the name.
    pub collection: CollectionId,
    /// The version of its columns that the sender knows.
    pub schema_version: u32,
    /// The number of its shards that the sender knows. Releases without splits send none.
    #[serde(default)]
    pub shard_count: Option<usize>,
    /// The shards to read.
    pub shards: Vec<ShardId>,
    /// Whether the answer will be merged with others.
    pub is_part: bool,
    /// How long to wait for the replicas to become fresh.
    pub wait: Duration,
    /// Whether to answer even if they do not.
    pub is_lenient: bool,
    /// The id of the sender's request, so that the logs of both nodes match.
    #[serde(default)]
    pub request_id: Option<u64>,
}

impl ForwardHeader {
    /// The header of a request that is about a node, and not about a collection.
    pub fn about_node(caller: CallerName, request_id: u64) -> Self {
        Self {
            caller,
            database: String::new(),
            name: String::new(),
            collection: CollectionId::default(),
            schema_version: 0,
            shard_count: None,
            shards: Vec::new(),
            is_part: false,
            wait: Duration::ZERO,
            is_lenient: false,
            request_id: Some(request_id),
        }
    }

    /// Reads the header. A malformed one counts as none, so its request has no caller.
    pub fn of(headers: &HeaderMap) -> Option<Box<Self>> {
        serde_json::from_slice(&STANDARD_NO_PAD.decode(headers.get(NAME)?).ok()?).ok()
    }

    /// Adds the header to a request.
    pub fn put(&self, metadata: &mut MetadataMap) {
        let text = STANDARD_NO_PAD.encode(serde_json::to_vec(self).expect("the header is JSON"));
        metadata.insert(NAME, text.try_into().expect("base64 fits into a header"));
    }
}

#[cfg(test)]
mod tests;
