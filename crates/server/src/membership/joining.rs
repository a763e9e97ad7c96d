//! Gives an empty data directory its cluster, before the engine opens it.

use super::{Membership, read_secret};
use crate::entrance::{Failure, Stage, ask};
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;
use vicinal_api::peer::{JoinRequest, JoinResponse};
use vicinal_engine::{Applicant, Welcome};
use vicinal_storage::{Disk as _, FileDisk};
use vicinal_transport::{Pass, PeerFile, PrivateKey, random};
use vicinal_types::{Error, Result};

/// The pause between two rounds over the addresses of `cluster.join`.
const RETRY_PAUSE: Duration = Duration::from_millis(250);

impl Membership {
    /// Returns once the directory belongs to a cluster, or may found one. `waiting` is called
    /// before a wait for other nodes or for `Init`.
    pub(super) async fn find_cluster(&self, waiting: impl FnOnce()) -> Result<()> {
        let (cluster, directory) = (&self.config.cluster, &self.config.storage.directory);
        let stored = PeerFile::read(directory)?;
        if vicinal_engine::identity_of(&FileDisk, directory)?.is_some() {
            return self.check_resumed(stored);
        }
        let pass = match read_secret(&self.config) {
            Ok(None) if cluster.has_token() => Pass::read_token(&cluster.token_file)?,
            Ok(None) if stored.is_none() => return Ok(()),
            Ok(None) => {
                return Err(Error::invalid(
                    "this node was joining a cluster or has lost its data; start it with --join, or empty its data directory to found a new cluster",
                ));
            }
            Ok(Some(secret)) => secret,
            Err(error) => return Err(Error::invalid(error.to_string())),
        };
        FileDisk.create_dir_all(directory).map_err(|error| {
            Error::unavailable(format!("{} cannot be used", directory.display())).caused_by(error)
        })?;
        let lock = FileDisk.lock(directory)?;
        // A node that has lost its log must not come back as the one it was: it would vote twice.
        let mut file = match stored.filter(|file| file.applies_as.is_some()) {
            Some(file) => file,
            None => PeerFile { applies_as: Some(random()?), ..PeerFile::fresh()? },
        };
        file.write(directory)?;
        self.entrance.stage.send_replace(Stage::Free);
        waiting();
        let mut stage = self.entrance.stage.subscribe();
        let founding = async move { drop(stage.wait_for(|stage| *stage == Stage::Taken).await) };
        let welcomed = tokio::select! {
            welcomed = self.apply(&pass, &file) => Some(welcomed?),
            () = founding => None,
        };
        self.entrance.stage.send_replace(Stage::Taken);
        self.wait_for("the data directory is being opened".to_owned());
        drop(lock);
        file.authority = welcomed.as_ref().map(|(_, authority)| authority.clone());
        if let Some((welcome, _)) = welcomed {
            file.write(directory)?;
            vicinal_engine::join(&FileDisk, directory, &welcome)?;
        }
        PeerFile { applies_as: None, ..file }.write(directory)
    }

    /// Checks a directory that has data.
    fn check_resumed(&self, stored: Option<PeerFile>) -> Result<()> {
        let directory = &self.config.storage.directory;
        match stored {
            // A crash came right after the join.
            Some(file) if file.applies_as.is_some() && file.authority.is_some() => {
                PeerFile { applies_as: None, ..file }.write(directory)
            }
            None if !self.config.cluster.join.is_empty() => Err(Error::invalid(format!(
                "{} holds a database of its own; join with an empty directory, or start without --join (cluster.join) and let the other nodes join this one",
                directory.display()
            ))),
            Some(_) | None => Ok(()),
        }
    }

    /// Asks the addresses of `cluster.join` until one lets this node in.
    async fn apply(&self, pass: &Pass, file: &PeerFile) -> Result<(Welcome, PrivateKey)> {
        let incarnation = file.applies_as.expect("a node that applies has an incarnation");
        let applicant = Applicant::new(incarnation, self.contact.clone());
        let request = JoinRequest {
            applicant: serde_json::to_vec(&applicant).expect("names and numbers are always JSON"),
            fingerprint: file.key.fingerprint().into(),
        };
        self.check_reachable()?;
        loop {
            let mut failures = Vec::new();
            for address in self.entrance.others() {
                let request = request.clone();
                let asked =
                    ask(address, pass, &self.clock, async |mut client| client.join(request).await);
                match asked.await {
                    Ok(answer) => return read_answer(&answer),
                    Err(failure) => failures.push(failure),
                }
            }
            self.wait_for(match (pass, failures.iter().find(|failure| failure.is_final)) {
                (Pass::Token(_), Some(refusal)) => return Err(Error::denied(&refusal.reason)),
                // The other node may be the one with the wrong secret, so this one goes on.
                (Pass::Secret(_), Some(refusal)) => refusal.reason.clone(),
                (Pass::Token(_), None) => format!("no node has let it in: {}", all(&failures)),
                (Pass::Secret(_), None) => {
                    tracing::debug!(reasons = all(&failures), "no node has let this one in");
                    "it waits for `vicinal cluster init`, or for a node of cluster.join to let it in"
                        .to_owned()
                }
            });
            tokio::time::sleep(RETRY_PAUSE).await;
        }
    }

    /// Refuses a peer address on loopback if the nodes to join are plainly elsewhere. They would
    /// give this node a number and then never reach it.
    fn check_reachable(&self) -> Result<()> {
        let ip = |address: &String| address.parse().ok().map(|parsed: SocketAddr| parsed.ip());
        let is_remote = |ip: IpAddr| std::net::UdpSocket::bind((ip, 0)).is_err();
        let own = &self.contact.peer_address;
        let remote = self.entrance.others().iter().find(|other| ip(other).is_some_and(is_remote));
        match remote.filter(|_| ip(own).is_some_and(|ip| ip.is_loopback())) {
            Some(other) => Err(Error::invalid(format!(
                "{other} is another machine, and could not reach this node at {own}; give --cluster-address (cluster.address) an address of this machine in that network"
            ))),
            None => Ok(()),
        }
    }
}

fn all(failures: &[Failure]) -> String {
    failures.iter().map(|failure| failure.reason.as_str()).collect::<Vec<_>>().join("; ")
}

fn read_answer(answer: &JoinResponse) -> Result<(Welcome, PrivateKey)> {
    let welcome = serde_json::from_slice(&answer.welcome).ok();
    welcome.zip(answer.authority[..].try_into().ok().map(PrivateKey)).ok_or_else(|| {
        Error::invalid("the cluster's answer cannot be read; run the same release on all nodes")
    })
}
