//! This node's certificate, and the nodes that it accepts.

use super::format::Secrets;
use super::keys::{Fingerprint, Mutual, PrivateKey, Subject, fingerprint_of, hex};
use crate::tls::certified;
use rustls::CommonState;
use std::sync::Arc;
use std::time::Duration;
use vicinal_types::{Clock, NodeId};

/// How long a node's certificate is valid.
const LIFE: Duration = Duration::from_secs(30 * 86_400);

/// A certificate is replaced at two thirds of its life.
const RENEW_AFTER: Duration = Duration::from_secs(20 * 86_400);

/// A certificate is valid from this long before it was made, for nodes whose clocks are behind.
const CLOCK_SLACK: Duration = Duration::from_secs(7 * 86_400);

/// The certificate that a node shows.
pub struct Certificate {
    pub tls: Mutual,
    /// When it was made, counted from 1970.
    issued: Duration,
}

/// The node at the other end of a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Caller {
    /// The node that its certificate names.
    pub node: NodeId,
    key: Fingerprint,
}

/// The catalogue's word on a [`Caller`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// A node of the cluster, with its key.
    Member,
    /// This node's copy of the catalogue has no key for that number yet.
    Unknown,
    /// A node that was removed.
    Removed,
    /// That number belongs to another key.
    Impostor,
}

/// A view of the catalogue, as far as connections need it.
pub struct Roll {
    pub cluster: [u8; 16],
    /// The version of the secrets.
    pub version: u64,
    pub(crate) secrets: Option<Arc<Secrets>>,
    /// None until the cluster has an authority.
    pub certificate: Option<Arc<Certificate>>,
}

impl Certificate {
    pub(crate) fn issue(
        authority: &PrivateKey,
        name: &str,
        key: &PrivateKey,
        clock: &Arc<dyn Clock>,
    ) -> Self {
        let issued = Duration::from_micros(clock.unix_micros());
        let valid = issued.saturating_sub(CLOCK_SLACK)..issued + LIFE;
        Self { tls: Mutual::new(authority, &Subject { name, key, valid }, clock), issued }
    }

    /// Says whether a new one should be made. That is also so after a wrong clock was set back.
    pub(crate) fn is_due(&self, clock: &dyn Clock) -> bool {
        let now = Duration::from_micros(clock.unix_micros());
        now > self.issued + RENEW_AFTER || now + CLOCK_SLACK / 2 < self.issued
    }

    pub fn left(&self, clock: &dyn Clock) -> Duration {
        (self.issued + LIFE).saturating_sub(Duration::from_micros(clock.unix_micros()))
    }
}

impl Roll {
    /// The name in a node's certificate.
    pub(crate) fn name_of(&self, node: NodeId) -> String {
        format!("node-{}.{}.vicinal", node.0, hex(&self.cluster))
    }

    /// Reads the certificate that a handshake has verified. None if it is of another cluster.
    pub fn caller(&self, session: &CommonState) -> Option<Caller> {
        let shown = session.peer_certificates()?.first()?;
        let name = certified(shown).ok()?.names.pop()?;
        let node = NodeId(name.strip_prefix("node-")?.split_once('.')?.0.parse().ok()?);
        (name == self.name_of(node)).then_some(Caller { node, key: fingerprint_of(shown)? })
    }

    /// Compares the caller's key with the stored one. Only the engine knows of removals.
    pub(super) fn judge(&self, caller: &Caller) -> Verdict {
        match self.secrets.as_ref().and_then(|secrets| secrets.nodes.get(&caller.node.0)) {
            None => Verdict::Unknown,
            Some(key) if *key != caller.key => Verdict::Impostor,
            Some(_) => Verdict::Member,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::peers::keys::Purpose;
    use std::collections::BTreeMap;
    use tokio_rustls::{TlsAcceptor, TlsConnector};
    use vicinal_types::SystemClock;

    const AUTHORITY: PrivateKey = PrivateKey([9; 32]);

    /// Shows a certificate to node 1, which knows the key of node 2. None if it is not taken.
    async fn verdict(authority: &PrivateKey, name: &str, key: u8) -> Option<Verdict> {
        let clock: Arc<dyn Clock> = Arc::new(SystemClock);
        let nodes = BTreeMap::from([(2, PrivateKey([2; 32]).fingerprint())]);
        let secrets = Secrets { authority: AUTHORITY, nodes, invitations: Vec::new() };
        let secrets = Some(Arc::new(secrets));
        let roll = Roll { cluster: [0xab; 16], version: 1, secrets, certificate: None };
        let own_name = roll.name_of(NodeId(1));
        let own = Certificate::issue(&AUTHORITY, &own_name, &PrivateKey([1; 32]), &clock);
        let shown = Certificate::issue(authority, name, &PrivateKey([key; 32]), &clock);
        let mut client = own.tls.client(Purpose::Peers).as_ref().clone();
        // The caller trusts the server in any case, so that only the server's check counts.
        client.client_auth_cert_resolver =
            Arc::clone(&shown.tls.client(Purpose::Peers).client_auth_cert_resolver);
        let (near, far) = tokio::io::duplex(1 << 16);
        let own_name = own_name.try_into().expect("a name");
        let connecting = TlsConnector::from(Arc::new(client)).connect(own_name, far);
        let accepting = TlsAcceptor::from(own.tls.server).accept(near);
        let (accepted, _connected) = tokio::join!(accepting, connecting);
        Some(roll.judge(&roll.caller(accepted.ok()?.get_ref().1)?))
    }

    #[tokio::test]
    async fn a_member_has_the_authority_the_cluster_and_its_own_key() {
        let name = |node: u64, cluster: &str| format!("node-{node}.{}.vicinal", cluster.repeat(16));
        assert_eq!(verdict(&AUTHORITY, &name(2, "ab"), 2).await, Some(Verdict::Member));
        assert_eq!(verdict(&AUTHORITY, &name(2, "ab"), 3).await, Some(Verdict::Impostor));
        assert_eq!(verdict(&AUTHORITY, &name(3, "ab"), 3).await, Some(Verdict::Unknown));
        assert_eq!(verdict(&AUTHORITY, &name(2, "cd"), 2).await, None);
        assert_eq!(verdict(&PrivateKey([8; 32]), &name(2, "ab"), 2).await, None);
    }
}
