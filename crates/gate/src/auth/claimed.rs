//! Whom refused credentials name, for the audit log.

use super::Auth;
use super::credentials::Credentials;
use http::HeaderMap;
use http::header::AUTHORIZATION;
use vicinal_access::{Caller, Key};
use vicinal_transport::Remote;

impl Auth {
    /// Returns only what cannot be a secret. An unknown user name may be a misplaced password.
    pub(super) fn claimed(&self, remote: &Remote, headers: &HeaderMap) -> Option<String> {
        let Some(header) = headers.get(AUTHORIZATION) else {
            let name = remote.certificate.as_ref()?.names.first()?;
            return Some(format!("certificate-name:{name}"));
        };
        match Credentials::parse(header)? {
            Credentials::Key(text) => Key::id_in(text).map(|id| format!("key-id:{id}")),
            Credentials::Cookie(_) => None,
            Credentials::Token(text) => {
                Some(Caller::Token(self.tokens.as_ref()?.get().remembered(text)?).to_string())
            }
            Credentials::Password { user, .. } => {
                self.registry().ok()?.user(&user).ok().map(|user| format!("user:{}", user.name))
            }
        }
    }
}
