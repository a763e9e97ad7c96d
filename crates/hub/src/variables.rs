//! The variables of the environment, as `huggingface_hub` reads them.

use crate::error::HubError;
use std::path::PathBuf;
use std::time::Duration;
use vicinal_access::Secret;

const ENDPOINT: &str = "https://huggingface.co";

/// The hub's library waits so long for an answer, and for each piece of a file.
const TIMEOUT: Duration = Duration::from_secs(10);

/// Where the hub and its cache are.
pub(crate) struct Variables {
    pub(crate) cache: PathBuf,
    pub(crate) endpoint: String,
    pub(crate) token: Option<Secret>,
    pub(crate) is_offline: bool,
    pub(crate) head_timeout: Duration,
    pub(crate) read_timeout: Duration,
}

impl Variables {
    pub(crate) fn read(variable: &dyn Fn(&str) -> Option<String>) -> Result<Self, HubError> {
        let text = |name: &str| variable(name).filter(|value| !value.trim().is_empty());
        let path = |name: &str| {
            let value = text(name)?;
            Some(match value.strip_prefix("~/").zip(text("HOME")) {
                Some((rest, home)) => PathBuf::from(home).join(rest),
                None => PathBuf::from(value),
            })
        };
        let seconds = |name: &str| {
            text(name).and_then(|it| it.trim().parse().ok()).map_or(TIMEOUT, Duration::from_secs)
        };
        let caches = path("XDG_CACHE_HOME").or_else(|| Some(path("HOME")?.join(".cache")));
        let home = path("HF_HOME").or_else(|| Some(caches?.join("huggingface")));
        let cache = path("HF_HUB_CACHE")
            .or_else(|| path("HUGGINGFACE_HUB_CACHE"))
            .or_else(|| Some(home.as_ref()?.join("hub")))
            .ok_or_else(|| {
                HubError::Variable("HOME is not set; set HF_HOME to a folder for models".to_owned())
            })?;
        let token_file = path("HF_TOKEN_PATH").or_else(|| Some(home?.join("token")));
        let token = text("HF_TOKEN").or_else(|| std::fs::read_to_string(token_file?).ok());
        let is_on = |value: String| ["1", "on", "yes", "true"].contains(&&*value.to_lowercase());
        Ok(Self {
            cache,
            endpoint: text("HF_ENDPOINT").unwrap_or_else(|| ENDPOINT.to_owned()),
            token: token
                .map(|it| it.trim().to_owned())
                .filter(|it| !it.is_empty())
                .map(Secret::from),
            is_offline: text("HF_HUB_OFFLINE").is_some_and(is_on),
            head_timeout: seconds("HF_HUB_ETAG_TIMEOUT"),
            read_timeout: seconds("HF_HUB_DOWNLOAD_TIMEOUT"),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_most_special_variable_names_the_cache() {
        let all = [
            ("HF_HUB_CACHE", "~/own", "/h/own"),
            ("HF_HOME", "/hf", "/hf/hub"),
            ("XDG_CACHE_HOME", "/x", "/x/huggingface/hub"),
            ("HOME", "/h", "/h/.cache/huggingface/hub"),
        ];
        for first in 0..all.len() {
            let set = |name: &str| Some(all[first..].iter().find(|it| it.0 == name)?.1.to_owned());
            assert_eq!(Variables::read(&set).unwrap().cache, PathBuf::from(all[first].2));
        }
        assert!(Variables::read(&|_| None).is_err());
    }
}
