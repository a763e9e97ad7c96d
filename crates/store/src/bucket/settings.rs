//! The settings that `object_store` accepts at first, and panics at in the first request.

use object_store::ClientConfigKey;
use object_store::aws::{AmazonS3Builder, AmazonS3ConfigKey as Key};
use url::Url;

const LINE_BREAK: &str =
    "has a line break or another control character; `echo` adds one without -n";

/// Checks the `AWS_` variables that became settings of the builder, and the bucket's name. A
/// message names the variable. It never shows the value, which may be a secret.
pub(super) fn check(
    builder: &AmazonS3Builder,
    store: &Url,
    variables: &[(String, String)],
) -> Result<(), String> {
    for (name, value) in variables.iter().filter(|(name, _)| name.starts_with("AWS_")) {
        let Ok(key) = name.to_ascii_lowercase().parse::<Key>() else { continue };
        let is_used = builder.get_config_value(&key).as_ref() == Some(value);
        if is_used && let Some(fault) = fault(builder, key, value) {
            return Err(format!("{name} in the server's environment {fault}"));
        }
    }
    check_name(store)
}

/// The same for the variables of Google or Azure.
pub(super) fn check_other(
    store: &Url,
    variables: &[(String, String)],
    prefix: &str,
) -> Result<(), String> {
    for (name, value) in variables.iter().filter(|(name, _)| name.starts_with(prefix)) {
        let ends = |ends: &[&str]| ends.iter().any(|end| name.ends_with(end));
        if ends(&["_TOKEN", "_ACCOUNT_NAME", "_URL", "_ENDPOINT"])
            && value.contains(char::is_control)
        {
            return Err(format!("{name} in the server's environment {LINE_BREAK}"));
        }
        if ends(&["GOOGLE_BASE_URL", "AZURE_STORAGE_ENDPOINT", "AZURE_ENDPOINT"])
            && !is_web_url(value)
        {
            return Err(format!("{name} in the server's environment is not a URL with its scheme"));
        }
    }
    check_name(store)
}

fn check_name(store: &Url) -> Result<(), String> {
    if format!("/{}", store.host_str().unwrap_or_default()).parse::<http::Uri>().is_err() {
        return Err("the bucket's name has a character that no URL may have".to_owned());
    }
    Ok(())
}

fn fault(builder: &AmazonS3Builder, key: Key, value: &str) -> Option<&'static str> {
    let is_set = |key: Key| builder.get_config_value(&key).is_some();
    let is_endpoint = key == Key::S3Endpoint || key == Key::Endpoint && !is_set(Key::S3Endpoint);
    let is_region = matches!(key, Key::Region | Key::DefaultRegion);
    let is_sent = matches!(
        key,
        Key::AccessKeyId
            | Key::SecretAccessKey
            | Key::Token
            | Key::Client(ClientConfigKey::DefaultContentType)
    );
    if (is_endpoint || is_region || is_sent) && value.contains(char::is_control) {
        return Some(LINE_BREAK);
    }
    if is_endpoint && !is_web_url(value) {
        return Some("is not a URL such as https://s3.example.com or http://127.0.0.1:9000");
    }
    let is_in_host = is_region && !is_set(Key::Endpoint) && !is_set(Key::S3Endpoint);
    (is_in_host && !is_web_url(&format!("https://s3.{value}.amazonaws.com")))
        .then_some("is not a region such as eu-west-1")
}

/// The library parses a URL in both of these ways.
fn is_web_url(text: &str) -> bool {
    text.parse::<http::Uri>().is_ok_and(|uri| uri.scheme().is_some())
        && Url::parse(text).is_ok_and(|url| matches!(url.scheme(), "http" | "https"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_settings_that_are_used_can_be_wrong() {
        let plain = AmazonS3Builder::new();
        assert_eq!(fault(&plain, Key::Region, "eu-west-1"), None);
        assert!(fault(&plain, Key::Region, "eu west").is_some());
        assert!(fault(&plain, Key::Endpoint, "localhost:9000").is_some());
        assert_eq!(fault(&plain, Key::Endpoint, "http://[::1]:9000/s3/"), None);
        let own = plain.with_config(Key::S3Endpoint, "http://127.0.0.1:9000");
        assert_eq!(fault(&own, Key::Region, "my basement"), None);
        assert_eq!(fault(&own, Key::Endpoint, ""), None);
    }
}
