//! S3 buckets, with their timeouts and error messages.

mod settings;

use super::{FILES_AT_ONCE, Opened, PART_BYTES, PARTS_AT_ONCE};
use object_store::aws::{AmazonS3Builder, AmazonS3ConfigKey};
use object_store::client::{HttpError, HttpErrorKind};
use object_store::{ClientConfigKey, ObjectStore};
use std::error::Error;
use std::ffi::OsStr;
use std::sync::Arc;
use url::Url;

/// The slowest supported link, 1 Mbit/s, in bytes per second.
const LINK_BYTES_PER_S: usize = 125_000;

/// The timeout for one part: the time that the slowest link needs for all concurrent parts, plus
/// the half minute that any request gets.
const CONTENTS_TIMEOUT_S: usize =
    30 + FILES_AT_ONCE * PARTS_AT_ONCE * PART_BYTES / LINK_BYTES_PER_S;

/// The environment variable that overrides the request timeout.
const TIMEOUT_VARIABLE: &str = "AWS_TIMEOUT";

/// Opens a bucket, with the settings of the environment.
pub(super) fn open(url: &Url) -> Result<Opened, String> {
    // There is one provider per process, and it may already be installed.
    let _installed = rustls::crypto::ring::default_provider().install_default();
    let questions = AmazonS3Builder::from_env().with_url(url.as_str());
    let unopened = |reason: String| format!("cannot be opened: {reason}");
    settings::check(&questions, url).map_err(unopened)?;
    // Objects are removed one by one, so stores without DeleteObjects serve as well.
    let questions = questions.with_disable_bulk_delete(true);
    let timeout = std::env::var_os(TIMEOUT_VARIABLE);
    let contents = for_contents(questions.clone(), timeout.as_deref());
    let build = |builder: AmazonS3Builder| {
        let bucket = builder.build().map_err(|error| unopened(reason(&error)))?;
        Ok::<Arc<dyn ObjectStore>, String>(Arc::new(bucket))
    };
    Ok(Opened { objects: build(questions)?, contents: build(contents)? })
}

/// Sets the longer timeout for parts, unless the user has set a timeout.
fn for_contents(builder: AmazonS3Builder, timeout: Option<&OsStr>) -> AmazonS3Builder {
    if timeout.is_some() {
        return builder;
    }
    let key = AmazonS3ConfigKey::Client(ClientConfigKey::Timeout);
    builder.with_config(key, format!("{CONTENTS_TIMEOUT_S} seconds"))
}

/// A store's error message, with the causes that it omits. Adds the way out where it is known.
pub(super) fn reason(error: &object_store::Error) -> String {
    let mut reason = error.to_string().trim_end().to_owned();
    let (mut cause, mut is_late) = (error.source(), false);
    while let Some(error) = cause {
        let text = error.to_string();
        if !reason.contains(text.trim_end()) {
            reason = format!("{reason}: {text}");
        }
        let kind = error.downcast_ref::<HttpError>().map(HttpError::kind);
        is_late |= kind == Some(HttpErrorKind::Timeout);
        cause = error.source();
    }
    if is_late {
        reason.push_str(
            "; the link is too slow for all that is under way at once: set snapshots.bytes_per_second to what it carries, or AWS_TIMEOUT in the server's environment to a longer time, such as 60m",
        );
    }
    if reason.contains("No CA certificates") {
        reason.push_str(
            "; install the package ca-certificates on the server, or set SSL_CERT_FILE in its environment",
        );
    }
    if reason.contains("URL scheme is not allowed") {
        reason.push_str("; for http://, set AWS_ALLOW_HTTP=true in the server's environment");
    }
    reason
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parts_have_time_on_slow_links_unless_the_user_says_how_long() {
        let timeout = |of: &AmazonS3Builder| {
            of.get_config_value(&AmazonS3ConfigKey::Client(ClientConfigKey::Timeout))
        };
        let all_parts = (16 * 8 * 1024 * 1024 * 8) / 1_000_000;
        let builder = for_contents(AmazonS3Builder::new(), None);
        assert_eq!(timeout(&builder), Some(format!("{} seconds", 30 + all_parts)));
        let named = AmazonS3Builder::new()
            .with_config(AmazonS3ConfigKey::Client(ClientConfigKey::Timeout), "5 seconds");
        let builder = for_contents(named, Some(OsStr::new("5 seconds")));
        assert_eq!(timeout(&builder), Some("5 seconds".to_owned()));
    }

    #[test]
    fn errors_name_their_causes_and_the_way_out_of_slow_links() {
        let failed = |kind| {
            let cause = HttpError::new(kind, std::io::Error::other("no route to the store"));
            reason(&object_store::Error::Generic { store: "S3", source: Box::new(cause) })
        };
        let late = failed(HttpErrorKind::Timeout);
        for part in ["no route to the store", "snapshots.bytes_per_second", "AWS_TIMEOUT"] {
            assert!(late.contains(part), "{late:?} does not say {part:?}");
        }
        assert!(!failed(HttpErrorKind::Connect).contains("AWS_TIMEOUT"));
    }
}
