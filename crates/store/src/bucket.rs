//! The settings of the clients of an S3 bucket.

mod settings;

use object_store::aws::{AmazonS3Builder, AmazonS3ConfigKey as Key};
use object_store::{ClientConfigKey, RetryConfig};
use std::time::Duration;
use url::Url;

/// The environment variable that overrides the request timeout.
const TIMEOUT_VARIABLE: &str = "AWS_TIMEOUT";

/// The builders of the client for quick requests, and of the one for contents.
pub(crate) fn builders(
    url: &Url,
    variables: &[(String, String)],
    part_time: Duration,
    attempts: Option<u32>,
) -> Result<[AmazonS3Builder; 2], String> {
    // There is one provider per process, and it may already be installed.
    let _installed = rustls::crypto::ring::default_provider().install_default();
    let mut quick = AmazonS3Builder::new().with_url(url.as_str());
    for (name, value) in variables {
        if let Ok(key) = name.to_ascii_lowercase().parse() {
            quick = quick.with_config(key, value);
        }
    }
    settings::check(&quick, url, variables)
        .map_err(|reason| format!("cannot be opened: {reason}"))?;
    // Objects are removed one by one, so stores without DeleteObjects serve as well.
    let quick = quick.with_disable_bulk_delete(true);
    let mut contents = quick.clone();
    if variables.iter().all(|(name, _)| name != TIMEOUT_VARIABLE) {
        let timeout = format!("{} ms", part_time.as_millis());
        contents = contents.with_config(Key::Client(ClientConfigKey::Timeout), timeout);
    }
    let Some(attempts) = attempts else { return Ok([quick, contents]) };
    let tried = |builder: AmazonS3Builder, attempts: u32| {
        let (max_retries, retry_timeout) = (attempts as usize - 1, part_time * attempts);
        builder.with_retry(RetryConfig { max_retries, retry_timeout, ..RetryConfig::default() })
    };
    // This client also reads ranges, which take their time on a slow link.
    Ok([tried(contents.clone(), 1), tried(contents, attempts)])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parts_have_time_on_slow_links_unless_the_user_says_how_long() {
        let timeout = |variables: &[(String, String)]| {
            let url = Url::parse("s3://bucket").expect("a URL");
            let [_, contents] =
                builders(&url, variables, Duration::from_secs(900), None).expect("right settings");
            contents.get_config_value(&Key::Client(ClientConfigKey::Timeout))
        };
        assert_eq!(timeout(&[]), Some("900000 ms".to_owned()));
        let named = [(TIMEOUT_VARIABLE.to_owned(), "5 seconds".to_owned())];
        assert_eq!(timeout(&named), Some("5 seconds".to_owned()));
    }
}
