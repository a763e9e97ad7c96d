//! The headers by which a client makes sure that its addresses lead to one cluster.

use http::header::HeaderName;
use http::{HeaderMap, HeaderValue};
use vicinal_engine::Engine;
use vicinal_transport::hex;
use vicinal_types::{Error, Result};

/// A cluster's id in hexadecimal digits: the one that a request is meant for, or that answers.
const CLUSTER: HeaderName = HeaderName::from_static("vicinal-cluster");

/// `true` if the cluster that answers has more than one node.
const HAS_PEERS: HeaderName = HeaderName::from_static("vicinal-has-peers");

/// Present while the node that answers reaches no majority, so that clients need not wait for it.
const CUT_OFF: HeaderName = HeaderName::from_static("vicinal-cut-off");

/// The cluster that this server belongs to.
pub(crate) struct Belonging {
    engine: Engine,
    id: HeaderValue,
}

impl Belonging {
    pub(crate) fn of(engine: &Engine) -> Self {
        let id = HeaderValue::try_from(hex(&engine.identity().cluster_id));
        Self { engine: engine.clone(), id: id.expect("digits are a header's value") }
    }

    /// Refuses a request that is meant for another cluster.
    pub(crate) fn check(&self, request: &HeaderMap) -> Result<()> {
        if request.get(CLUSTER).is_none_or(|meant| *meant == self.id) {
            return Ok(());
        }
        Err(Error::unavailable(
            "this server belongs to another cluster than the client's other addresses; if it has lost its data directory, empty that again and let it join",
        ))
    }

    /// Names the cluster in an answer, and says if this node is cut off from it.
    pub(crate) fn tell(&self, answer: &mut HeaderMap) {
        let has_peers = self.engine.known_nodes().len() > 1;
        answer.insert(CLUSTER, self.id.clone());
        answer
            .insert(HAS_PEERS, HeaderValue::from_static(if has_peers { "true" } else { "false" }));
        if has_peers && self.engine.check_reaches_majority().is_err() {
            answer.insert(CUT_OFF, HeaderValue::from_static("true"));
        }
    }
}
