//! Decides which cluster a client uses when its addresses name several.

use crate::proto;
use std::sync::Arc;
use tonic::metadata::MetadataMap;

/// The header with a cluster's id. A server refuses a request that names another one than its own.
pub(crate) const CLUSTER_HEADER: &str = "vicinal-cluster";

const HAS_PEERS_HEADER: &str = "vicinal-has-peers";

/// A cluster, as one of its nodes describes it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Claim {
    /// In hexadecimal digits. Empty while it is not known.
    pub(super) id: Arc<str>,
    /// It has several nodes. A node that has lost its directory has founded one without.
    pub(super) has_peers: bool,
}

/// The last word from an address.
pub(super) struct Voice {
    pub(super) address: String,
    pub(super) claim: Claim,
    pub(super) is_given: bool,
    pub(super) is_up: bool,
}

/// The cluster to use.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Decision {
    Cluster(Claim),
    /// The clusters at these two addresses have the same weight.
    Tie(String, String),
}

impl Claim {
    /// Answers to health checks have these headers, and so have refusals.
    pub(super) fn of_headers(headers: &MetadataMap) -> Option<Self> {
        let id = headers.get(CLUSTER_HEADER)?.to_str().ok()?.into();
        let has_peers = headers.get(HAS_PEERS_HEADER).and_then(|value| value.to_str().ok());
        Some(Self { id, has_peers: has_peers == Some("true") })
    }

    pub(super) fn of_route(route: &proto::RouteResponse) -> Self {
        let id: String = route.cluster_id.iter().map(|byte| format!("{byte:02x}")).collect();
        Self { id: id.into(), has_peers: !route.nodes.is_empty() }
    }
}

/// A cluster with peers beats a server without, and then more addresses beat fewer. Advertised
/// addresses count only for the cluster in use. That is never left for a server without peers.
pub(super) fn decide(voices: &[Voice], in_use: &Claim) -> Decision {
    let counts = |voice: &&Voice| {
        voice.claim.id == in_use.id
            || voice.is_given && (voice.claim.has_peers || !in_use.has_peers)
    };
    let weight = |of: &Voice| {
        let fellows = || voices.iter().filter(counts).filter(|it| it.claim.id == of.claim.id);
        let has_peers = fellows().any(|it| it.claim.has_peers);
        // Of two lone servers, one may stand in for the other.
        (has_peers, fellows().count(), !has_peers && fellows().any(|it| it.is_up))
    };
    let Some(best) = voices.iter().filter(counts).max_by_key(|voice| weight(voice)) else {
        return Decision::Cluster(in_use.clone());
    };
    let is_equal = |it: &&Voice| it.claim.id != best.claim.id && weight(it) == weight(best);
    match voices.iter().filter(counts).find(is_equal) {
        Some(other) if other.is_up || best.is_up => {
            Decision::Tie(other.address.clone(), best.address.clone())
        }
        Some(_) => Decision::Cluster(in_use.clone()),
        None => {
            Decision::Cluster(Claim { id: Arc::clone(&best.claim.id), has_peers: weight(best).0 })
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A capital names a cluster with peers. `+` marks an advertised address, and `-` a dead one.
    fn claim(word: &str) -> Claim {
        let id = word.trim_matches(['+', '-']);
        Claim { id: id.into(), has_peers: id.chars().any(char::is_uppercase) }
    }

    #[test]
    fn the_cluster_with_peers_and_with_most_addresses_is_used() {
        let check = |words: &str, in_use: &str, expected: Option<&str>| {
            let voice = |word: &str| Voice {
                address: word.to_owned(),
                claim: claim(word),
                is_given: !word.contains('+'),
                is_up: !word.contains('-'),
            };
            let voices: Vec<_> = words.split_whitespace().map(voice).collect();
            let found = match decide(&voices, &claim(in_use)) {
                Decision::Cluster(claim) => Some(claim),
                Decision::Tie(..) => None,
            };
            assert_eq!(found, expected.map(claim), "{words} after {in_use:?}");
        };
        check("", "", Some(""));
        check("x A", "x", Some("A"));
        check("x y A-", "A", Some("A"));
        check("x", "A", Some("A"));
        check("B A A", "B", Some("A"));
        check("B A+ A+", "A", Some("A"));
        check("A B+ B+", "A", Some("A"));
        check("A B", "A", None);
        check("A- B", "A", None);
        check("x y", "x", None);
        check("x- y", "x", Some("y"));
    }
}
