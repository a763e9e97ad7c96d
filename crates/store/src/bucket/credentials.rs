//! Keys that outlast a short failure of their source, and those of a profile in a file.

use crate::failure::{self, NO_KEYS};
use object_store::CredentialProvider;
use object_store::aws::{AmazonS3Builder, AmazonS3ConfigKey as Key, AwsCredential};
use parking_lot::Mutex;
use std::fmt;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// The library renews keys four or five minutes before they end. So they hold this long after it
/// has last handed them out.
const HOLD: Duration = Duration::from_secs(4 * 60);

/// The source is asked at most this often while the keys hold.
const ASKING_PAUSE: Duration = Duration::from_secs(1);

/// A source of keys whose last answer is used while it fails.
pub(super) struct Lasting<C> {
    source: Arc<dyn CredentialProvider<Credential = C>>,
    /// Rank: a leaf.
    last: Mutex<Option<Last<C>>>,
}

struct Last<C> {
    keys: Arc<C>,
    given: Instant,
    asked: Instant,
}

/// A profile in Amazon's file of credentials. The file is read anew each time, so that whoever
/// renews the keys needs no restart.
#[derive(Clone, Debug)]
pub(super) struct Profile {
    path: PathBuf,
    name: String,
}

impl<C> Lasting<C> {
    pub(super) fn new(source: Arc<dyn CredentialProvider<Credential = C>>) -> Self {
        Self { source, last: Mutex::new(None) }
    }

    /// The keys that still hold, and whether the source is to be asked anyway.
    fn holding(&self) -> Option<(Arc<C>, bool)> {
        let mut last = self.last.lock();
        let last = last.as_mut().filter(|last| last.given.elapsed() < HOLD)?;
        let is_due = last.asked.elapsed() >= ASKING_PAUSE;
        if is_due {
            last.asked = Instant::now();
        }
        Some((Arc::clone(&last.keys), is_due))
    }
}

#[async_trait::async_trait]
impl<C: Send + Sync> CredentialProvider for Lasting<C> {
    type Credential = C;

    async fn get_credential(&self) -> object_store::Result<Arc<C>> {
        let holding = match self.holding() {
            Some((keys, false)) => return Ok(keys),
            holding => holding,
        };
        match (self.source.get_credential().await, holding) {
            (Ok(keys), _) => {
                let (given, asked) = (Instant::now(), Instant::now());
                *self.last.lock() = Some(Last { keys: Arc::clone(&keys), given, asked });
                Ok(keys)
            }
            (Err(error), Some((keys, _))) => {
                let details = failure::details(&error);
                tracing::warn!("the keys of the store are not renewed, and still hold: {details}");
                Ok(keys)
            }
            (Err(error), None) => Err(error),
        }
    }
}

impl<C> fmt::Debug for Lasting<C> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Lasting")
    }
}

impl Profile {
    /// The profile that the variables name, unless they name another source of keys.
    pub(super) fn named_by(all: &AmazonS3Builder, variables: &[(String, String)]) -> Option<Self> {
        let others = [
            Key::AccessKeyId,
            Key::WebIdentityTokenFile,
            Key::ContainerCredentialsRelativeUri,
            Key::ContainerCredentialsFullUri,
        ];
        let value = |name: &str| {
            let given = variables.iter().find(|(of, value)| of == name && !value.is_empty());
            given.map(|(_, value)| value.clone())
        };
        let (name, path) = (value("AWS_PROFILE"), value("AWS_SHARED_CREDENTIALS_FILE"));
        if others.iter().any(|key| all.get_config_value(key).is_some())
            || name.is_none() && path.is_none()
        {
            return None;
        }
        let usual = || std::env::home_dir().unwrap_or_default().join(".aws/credentials");
        let name = name.unwrap_or_else(|| "default".to_owned());
        Some(Self { path: path.map_or_else(usual, PathBuf::from), name })
    }

    fn read(&self) -> Result<AwsCredential, String> {
        let text = std::fs::read_to_string(&self.path).map_err(|error| {
            format!(
                "the file of AWS_PROFILE or AWS_SHARED_CREDENTIALS_FILE cannot be read: {error}"
            )
        })?;
        self.keys_in(&text).ok_or_else(|| {
            "its file of credentials lacks aws_access_key_id or aws_secret_access_key for AWS_PROFILE; roles and single sign-on of profiles are not followed".to_owned()
        })
    }

    fn keys_in(&self, text: &str) -> Option<AwsCredential> {
        let section =
            |line: &str| Some(line.strip_prefix('[')?.split_once(']')?.0.trim() == self.name);
        let lines = text.trim_start_matches('\u{feff}').lines().map(str::trim);
        let own = lines.skip_while(|line| section(line) != Some(true)).skip(1);
        let pairs =
            own.take_while(|line| section(line).is_none()).filter_map(|of| of.split_once('='));
        let pairs = Vec::from_iter(pairs);
        let value = |key: &str| {
            let (_, value) = pairs.iter().find(|(of, _)| of.trim().eq_ignore_ascii_case(key))?;
            let value = value.split_whitespace().next()?;
            value.bytes().all(|byte| byte.is_ascii_graphic()).then(|| value.to_owned())
        };
        Some(AwsCredential {
            key_id: value("aws_access_key_id")?,
            secret_key: value("aws_secret_access_key")?,
            token: value("aws_session_token"),
        })
    }
}

#[async_trait::async_trait]
impl CredentialProvider for Profile {
    type Credential = AwsCredential;

    async fn get_credential(&self) -> object_store::Result<Arc<AwsCredential>> {
        let this = self.clone();
        let keys = tokio::task::spawn_blocking(move || this.read()).await;
        keys.unwrap_or_else(|bug| Err(bug.to_string())).map(Arc::new).map_err(|reason| {
            object_store::Error::Generic {
                store: "S3",
                source: format!("{NO_KEYS}: {reason}").into(),
            }
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_profile_is_found_in_a_file_as_people_save_it() {
        let text = "\u{feff}[default]\r\naws_access_key_id=a\r\n\r\n[ shop ] # ours\r\n# aws_access_key_id = old\r\nAWS_ACCESS_KEY_ID = b\r\naws_secret_access_key = c/d= ; new\r\n[last]\r\naws_session_token=e";
        let keys = |name: &str| Profile { path: PathBuf::new(), name: name.into() }.keys_in(text);
        let shop = keys("shop").expect("it has keys");
        assert_eq!((&*shop.key_id, &*shop.secret_key, shop.token), ("b", "c/d=", None));
        assert!(keys("default").is_none() && keys("none").is_none());
    }
}
