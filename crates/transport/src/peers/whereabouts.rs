//! Asks any node of the cluster where the others are, and answers that question.
//!
//! The asker does not know which node it will meet. So both ends show a pass that follows from the
//! cluster's authority and id. The answer is all that the connection carries.

use super::dial::{CONNECT_TIMEOUT, connect};
use super::format::Secrets;
use super::keys::{PrivateKey, Purpose};
use super::{Pass, Peers};
use bytes::Bytes;
use std::io;
use std::sync::Arc;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio::task::JoinSet;
use tokio_rustls::TlsAcceptor;
use vicinal_engine::Recovery;
use vicinal_types::{Clock, Error, Result, SystemClock, limits};

/// Bytes of an answer. A host name has at most 253.
const ANSWER_BYTES_MAX: u64 = 512 * limits::NODES_MAX as u64;

impl Peers {
    /// Serves a connection whose purpose is [`Purpose::Whereabouts`].
    pub async fn tell_whereabouts(&self, stream: TcpStream) -> io::Result<()> {
        let tls = self.pass_of_members()?.tls(&self.clock);
        let telling = async {
            let mut stream = TlsAcceptor::from(tls.server).accept(stream).await?;
            let answer = self.engine().and_then(|engine| engine.whereabouts());
            stream.write_all(&answer.map_err(io::Error::other)?).await?;
            stream.shutdown().await
        };
        tokio::time::timeout(CONNECT_TIMEOUT, telling).await?
    }

    /// Asks at a gRPC or peer address.
    pub(super) fn whereabouts_at(
        &self,
        address: String,
    ) -> impl Future<Output = Result<Bytes>> + use<> {
        let (pass, clock) = (self.pass_of_members(), Arc::clone(&self.clock));
        ask(address, pass, clock)
    }

    fn pass_of_members(&self) -> io::Result<Pass> {
        let roll = self.roll();
        let stored = roll.secrets.as_ref().map(|secrets| secrets.authority.clone());
        let authority = stored.or_else(|| self.file.lock().authority.clone());
        let authority = authority.ok_or_else(|| io::Error::other("no authority yet"))?;
        Ok(pass_of(&authority, roll.cluster))
    }
}

/// Asks every node that still runs whom it hears, before a recovery gives any up.
///
/// # Errors
/// `Invalid` if one of those is heard.
pub async fn check_unheard(recovery: &Recovery) -> Result<()> {
    let ((cluster, secrets), mut asking) = (recovery.credentials(), JoinSet::new());
    // Without secrets no node was ever let in.
    let Some(Secrets { authority, .. }) = Secrets::decode(secrets)? else { return Ok(()) };
    for address in recovery.addresses.iter().cloned() {
        let answer = ask(address.clone(), Ok(pass_of(&authority, cluster)), Arc::new(SystemClock));
        asking.spawn(async move { (address, answer.await) });
    }
    for (address, answer) in asking.join_all().await {
        // A lost node gives no answer.
        answer.iter().try_for_each(|answer| recovery.check_unheard(&address, answer))?;
    }
    Ok(())
}

async fn ask(address: String, pass: io::Result<Pass>, clock: Arc<dyn Clock>) -> Result<Bytes> {
    let asking = async {
        let (pass, mut answer) = (pass?, Vec::new());
        let tls = pass.tls(&clock);
        let stream = connect(&address, pass.name(), &tls, Purpose::Whereabouts).await?;
        let mut stream = stream.take(ANSWER_BYTES_MAX);
        tokio::time::timeout(CONNECT_TIMEOUT, stream.read_to_end(&mut answer)).await??;
        Ok::<_, io::Error>(Bytes::from(answer))
    };
    asking.await.map_err(|error| {
        Error::unavailable(format!("no node of this cluster answers at {address}: {error}"))
    })
}

fn pass_of(authority: &PrivateKey, cluster: [u8; 16]) -> Pass {
    Pass::Token(PrivateKey::derived(&[&authority.0[..], &cluster[..]].concat(), "whereabouts"))
}
