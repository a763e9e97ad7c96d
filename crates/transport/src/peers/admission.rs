//! Invitations, and letting nodes in. All of it blocks until the catalogue has the change.

use super::Peers;
use super::format::{Invitation, Secrets};
use super::keys::{Fingerprint, PrivateKey};
use super::pass::{Pass, token_text};
use std::collections::BTreeMap;
use std::time::Duration;
use vicinal_access::Secret;
use vicinal_engine::{Applicant, Welcome};
use vicinal_types::{Error, ErrorKind, Result, limits};

/// How long a token is valid.
pub const TOKEN_LIFE: Duration = Duration::from_secs(3_600);

/// Tokens that have not expired. They are stored in the catalogue.
const INVITATIONS_MAX: usize = 4 * limits::NODES_MAX;

/// How often a change is tried while other changes overtake it. All nodes may join at once.
const ATTEMPTS_MAX: usize = 2 * limits::NODES_MAX;

impl Peers {
    /// Makes a token for one node.
    pub fn invite(&self) -> Result<Secret> {
        let (token, now_us) = (PrivateKey::random()?, self.clock.unix_micros());
        let expires_us = now_us + TOKEN_LIFE.as_secs() * 1_000_000;
        self.change_secrets(|secrets| {
            secrets.invitations.retain(|one| one.expires_us > now_us && one.token != token);
            if secrets.invitations.len() >= INVITATIONS_MAX {
                return Err(Error::exhausted(format!(
                    "{} tokens were made within the last hour, which is the limit; use one of them, or wait",
                    INVITATIONS_MAX
                )));
            }
            secrets.invitations.push(Invitation { token: token.clone(), expires_us, used_by: None });
            Ok(())
        })?;
        Ok(token_text(&token).into())
    }

    /// Finds the token that a handshake names.
    pub fn token_named(&self, name: &str) -> Option<Pass> {
        let secrets = Secrets::decode(&self.engine().ok()?.cluster_secrets().1).ok()??;
        let mut tokens = secrets.invitations.into_iter().map(|one| Pass::Token(one.token));
        tokens.find(|token| token.name() == name)
    }

    /// Gives a number to a node that has shown a pass. Returns the key of the authority too.
    pub fn admit(
        &self,
        pass: &Pass,
        applicant: Applicant,
        key: Fingerprint,
    ) -> Result<(Welcome, PrivateKey)> {
        let now_us = self.clock.unix_micros();
        self.change_secrets(|secrets| match pass {
            Pass::Token(token) => use_up(secrets, token, key, now_us),
            Pass::Secret(_) => Ok(()),
        })?;
        let welcome = self.engine()?.admit(applicant)?;
        let node = welcome.node.0;
        let secrets = self.change_secrets(|secrets| {
            if *secrets.nodes.entry(node).or_insert(key) == key {
                return Ok(());
            }
            Err(Error::denied(format!(
                "node {node} has joined with another key; join with an empty directory"
            )))
        })?;
        Ok((welcome, secrets.authority))
    }

    /// Edits the secrets, and makes the authority if there is none yet.
    fn change_secrets(&self, edit: impl Fn(&mut Secrets) -> Result<()>) -> Result<Secrets> {
        let engine = self.engine()?;
        for _ in 0..ATTEMPTS_MAX {
            let (version, text) = engine.cluster_secrets();
            let before = Secrets::decode(&text)?;
            let mut secrets = before.clone().map_or_else(|| self.first_secrets(), Ok)?;
            edit(&mut secrets)?;
            if before.as_ref() != Some(&secrets) {
                match engine.set_cluster_secrets(version, secrets.encode()) {
                    Err(error) if error.kind() == ErrorKind::Conflict => continue,
                    stored => stored?,
                }
            }
            self.refresh()?;
            return Ok(secrets);
        }
        Err(Error::unavailable("too many nodes join at once; try again"))
    }

    fn first_secrets(&self) -> Result<Secrets> {
        // The key is durable before the catalogue names it.
        let file = self.file.lock();
        file.write(&self.directory)?;
        let nodes = BTreeMap::from([(self.engine()?.node_id().0, file.key.fingerprint())]);
        Ok(Secrets { authority: PrivateKey::random()?, nodes, invitations: Vec::new() })
    }
}

/// Binds a token to a node. That node may use it again, in case the answer was lost.
fn use_up(secrets: &mut Secrets, token: &PrivateKey, key: Fingerprint, now_us: u64) -> Result<()> {
    let found = secrets.invitations.iter_mut().find(|one| one.token == *token);
    let problem = match found.filter(|one| one.expires_us > now_us) {
        None => "has expired",
        Some(one) => {
            if *one.used_by.get_or_insert(key) == key {
                return Ok(());
            }
            "has let another node in"
        }
    };
    Err(Error::denied(format!("the token {problem}; make a new one with `vicinal cluster invite`")))
}
