//! The secret and the tokens, with which a node gets into a cluster.
//!
//! Both ends derive an authority from the text and show each other a certificate of it. The
//! handshake succeeds only if both know the text, and the text itself is never sent.

use super::keys::{Mutual, PrivateKey, Subject, hex, random};
use crate::watched;
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use vicinal_types::{Clock, Error, Result};

/// The start of every token.
const TOKEN_PREFIX: &str = "vj_";

/// Bytes at the end of a token that tell a mistyped one from an unknown one.
const CHECK_BYTES: usize = 4;

/// Anybody who reaches a port can try guesses against its certificate, without asking again.
const SECRET_LETTERS_MIN: usize = 32;

/// The certificates of a pass do not expire, so that a wrong clock is no obstacle.
const FOR_EVER: Duration = Duration::from_secs(2_000 * 365 * 86_400);

/// The secret of a cluster, or a token.
#[derive(Clone)]
pub enum Pass {
    /// The cluster's secret, which lets any number of nodes in.
    Secret(PrivateKey),
    /// An invitation for one node.
    Token(PrivateKey),
}

/// Makes the text of a secret file, for nodes that start together.
///
/// # Errors
/// `Unavailable` if the system gives no random numbers.
pub fn new_cluster_secret() -> Result<String> {
    Ok(hex(&random::<32>()?))
}

impl Pass {
    /// Reads a secret from its file.
    pub fn read_secret(path: &Path) -> Result<Self> {
        let text = read(path)?;
        let text = text.expose().trim();
        if text.chars().count() < SECRET_LETTERS_MIN || text.starts_with(TOKEN_PREFIX) {
            return Err(Error::invalid(format!(
                "{} has no secret of at least {SECRET_LETTERS_MIN} characters; make one with `vicinal cluster secret`",
                path.display()
            )));
        }
        Ok(Self::Secret(PrivateKey::derived(text.as_bytes(), "secret")))
    }

    /// Reads a token from its file.
    pub fn read_token(path: &Path) -> Result<Self> {
        let text = read(path)?;
        let text = text.expose().trim();
        let bytes = text.strip_prefix(TOKEN_PREFIX).map(|rest| URL_SAFE_NO_PAD.decode(rest));
        let token = bytes.and_then(|bytes| bytes.ok()?.first_chunk().copied()).map(PrivateKey);
        token.filter(|token| token_text(token) == text).map(Self::Token).ok_or_else(|| {
            Error::invalid(format!(
                "{} has no whole token; it must hold the output of `vicinal cluster invite`",
                path.display()
            ))
        })
    }

    /// The server name of a handshake with this pass. It is public, and tells the server which
    /// token is meant.
    pub fn name(&self) -> String {
        match self {
            Self::Secret(_) => "secret.vicinal".to_owned(),
            Self::Token(token) => {
                format!("token-{}.vicinal", hex(&PrivateKey::derived(&token.0, "name").0[..16]))
            }
        }
    }

    /// The TLS in which both ends prove that they hold the pass.
    pub fn tls(&self, clock: &Arc<dyn Clock>) -> Mutual {
        let (Self::Secret(token) | Self::Token(token)) = self;
        let (name, key) = (self.name(), PrivateKey::derived(&token.0, "holder"));
        let subject = Subject { name: &name, key: &key, valid: Duration::ZERO..FOR_EVER };
        Mutual::new(&PrivateKey::derived(&token.0, "authority"), &subject, clock)
    }
}

/// The text that an admin carries to the new node.
pub(crate) fn token_text(token: &PrivateKey) -> String {
    let check = PrivateKey::derived(&token.0, "check");
    let bytes = [&token.0[..], &check.0[..CHECK_BYTES]].concat();
    format!("{TOKEN_PREFIX}{}", URL_SAFE_NO_PAD.encode(bytes))
}

fn read(path: &Path) -> Result<vicinal_access::Secret> {
    let name = path.to_string_lossy();
    // An error about such a "path" would print it.
    let is_content = name.starts_with(TOKEN_PREFIX)
        || name.len() >= SECRET_LETTERS_MIN && name.chars().all(|c| c.is_ascii_hexdigit());
    watched::read(path).map_err(|reason| {
        Error::invalid(if is_content {
            "a token or secret stands in the place of a file; give the file's path".to_owned()
        } else {
            format!("{name} cannot be read: {reason}")
        })
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use vicinal_storage::{FileDisk, replace_file};

    #[test]
    fn only_whole_tokens_and_long_secrets_are_read() {
        let directory = tempfile::tempdir().expect("a directory");
        let path = directory.path().join("file");
        let reads = |text: &str| {
            replace_file(&FileDisk, &path, text.as_bytes()).expect("written");
            (Pass::read_token(&path).is_ok(), Pass::read_secret(&path).is_ok())
        };
        let token = token_text(&PrivateKey([7; 32]));
        assert_eq!(reads(&format!("{token}\r\n")), (true, false));
        assert_eq!(reads(&token[..token.len() - 2]), (false, false));
        assert_eq!(reads(&token.replacen("Bwc", "Bwd", 1)), (false, false));
        assert_eq!(reads(&new_cluster_secret().expect("a secret")), (false, true));
        assert_eq!(reads("hunter2\n"), (false, false));

        let error = Pass::read_token(Path::new(&token)).err().expect("no such file").to_string();
        assert!(error.contains("give the file's path") && !error.contains(&token), "{error}");
    }
}
