//! The clients of a bucket at Amazon, Google or Azure, set up by variables of the environment.

mod connection_string;
mod credentials;
mod settings;

use crate::failure;
use credentials::{Lasting, Profile};
use object_store::aws::{AmazonS3Builder, AmazonS3ConfigKey};
use object_store::azure::MicrosoftAzureBuilder;
use object_store::gcp::GoogleCloudStorageBuilder;
use object_store::{ObjectStore, RetryConfig};
use std::str::FromStr;
use std::sync::Arc;
use std::time::Duration;
use url::Url;

/// Names and values of variables.
type Variables = [(String, String)];

/// The client for quick requests, and the one for contents.
type Pair<T> = [T; 2];

/// Builds both clients from one builder. The three builders have the same methods, and no trait.
macro_rules! built {
    ($builder:expr, $ways:expr, $prefix:literal, $keeps_keys:expr) => {{
        let [quick, contents] = $ways.map(|(variables, retry)| {
            keys(&variables, $prefix)
                .fold($builder, |builder, (key, value)| builder.with_config(key, value))
                .with_retry(retry)
        });
        let source = Arc::clone(quick.clone().build()?.credentials());
        let lasting = Arc::new(Lasting::new(source));
        let [quick, contents] = [quick, contents]
            .map(|of| if $keeps_keys { of.with_credentials(lasting.clone()) } else { of });
        Ok([Arc::new(quick.build()?) as _, Arc::new(contents.build()?) as _])
    }};
}

/// The clients of a bucket, or why there are none.
pub(crate) fn clients(
    url: &Url,
    variables: &Variables,
    part_time: Duration,
    attempts: Option<u32>,
) -> Result<Pair<Arc<dyn ObjectStore>>, String> {
    // There is one provider per process, and it may already be installed.
    #[expect(deprecated, reason = "see rustls in Cargo.toml")]
    let _installed = rustls::crypto::ring::default_provider().install_default();
    let all = [variables.to_vec(), connection_string::variables(url, variables)?].concat();
    let variables = all.as_slice();
    let ways = |prefix| ways(variables, prefix, part_time, attempts);
    let built = match url.scheme() {
        "gs" => settings::check_other(url, variables, "GOOGLE_")
            .map(|()| google(url, ways("GOOGLE_")))?,
        "az" => {
            settings::check_other(url, variables, "AZURE_").map(|()| azure(url, ways("AZURE_")))?
        }
        _ => {
            let all = keys(variables, "AWS_")
                .fold(AmazonS3Builder::new(), |all, (key, value)| all.with_config(key, value));
            settings::check(&all, url, variables)?;
            amazon(url, &all, Profile::named_by(&all, variables), ways("AWS_"))
        }
    };
    built.map_err(|error| failure::reason(&error))
}

/// The variables and the retries of each client.
type Ways = Pair<(Vec<(String, String)>, RetryConfig)>;

fn ways(variables: &Variables, prefix: &str, part_time: Duration, attempts: Option<u32>) -> Ways {
    // A later value replaces an earlier one, so the user's timeout counts.
    let timeout = (format!("{prefix}TIMEOUT"), format!("{} ms", part_time.as_millis()));
    let contents = [&[timeout], variables].concat();
    let Some(attempts) = attempts else {
        return [(variables.to_vec(), RetryConfig::default()), (contents, RetryConfig::default())];
    };
    // The quick client then also reads ranges, which take their time on a slow link.
    [1, attempts].map(|attempts| {
        let (max_retries, retry_timeout) = (attempts as usize - 1, part_time * attempts);
        (contents.clone(), RetryConfig { max_retries, retry_timeout, ..RetryConfig::default() })
    })
}

/// The variables of one cloud that its builder knows.
fn keys<'a, K: FromStr>(
    variables: &'a Variables,
    prefix: &'a str,
) -> impl Iterator<Item = (K, &'a str)> {
    let is_own = move |name: &str| name.starts_with(prefix) || name == "IDENTITY_ENDPOINT";
    let own = variables.iter().filter(move |(name, _)| is_own(name));
    own.filter_map(|(name, value)| Some((name.to_ascii_lowercase().parse().ok()?, value.as_str())))
}

type Built = object_store::Result<Pair<Arc<dyn ObjectStore>>>;

fn amazon(url: &Url, all: &AmazonS3Builder, profile: Option<Profile>, ways: Ways) -> Built {
    // Objects are removed one by one, so stores without DeleteObjects serve as well.
    let mut builder = AmazonS3Builder::new().with_url(url.as_str()).with_disable_bulk_delete(true);
    if let Some(profile) = profile {
        builder = builder.with_credentials(Arc::new(profile));
    }
    // The keys of S3 Express are those of a session, and cannot open another.
    let express = all.get_config_value(&AmazonS3ConfigKey::S3Express);
    built!(builder.clone(), ways, "AWS_", express.as_deref().is_none_or(|is| is == "false"))
}

fn google(url: &Url, ways: Ways) -> Built {
    // Objects are removed one by one, and only Google's JSON API has batches.
    let builder =
        GoogleCloudStorageBuilder::new().with_url(url.as_str()).with_disable_bulk_delete(true);
    built!(builder.clone(), ways, "GOOGLE_", true)
}

fn azure(url: &Url, ways: Ways) -> Built {
    built!(MicrosoftAzureBuilder::new().with_url(url.as_str()), ways, "AZURE_", true)
}

#[cfg(test)]
mod tests {
    use super::*;
    use object_store::ClientConfigKey::Timeout;
    use std::io::Write as _;

    #[test]
    fn federated_credentials_of_google_are_refused_by_name() {
        let mut file = tempfile::NamedTempFile::new().expect("a file");
        file.write_all(br#"{"type": "external_account"}"#).expect("room for it");
        let url = Url::parse("gs://test").expect("a URL");
        for name in ["GOOGLE_APPLICATION_CREDENTIALS", "GOOGLE_SERVICE_ACCOUNT"] {
            let variables = [(name.to_owned(), file.path().display().to_string())];
            let fault = clients(&url, &variables, Duration::from_secs(1), None).expect_err(name);
            assert!(fault.contains("of type external_account"), "{fault}");
        }
    }

    #[test]
    fn parts_have_time_on_slow_links_unless_the_user_says_how_long() {
        let timeout = |variables: &Variables| {
            let [_, (variables, _)] = ways(variables, "AWS_", Duration::from_secs(900), None);
            keys(&variables, "AWS_")
                .fold(AmazonS3Builder::new(), |all, (key, value)| all.with_config(key, value))
                .get_config_value(&AmazonS3ConfigKey::Client(Timeout))
        };
        assert_eq!(timeout(&[]), Some("900000 ms".to_owned()));
        let named = [("AWS_TIMEOUT".to_owned(), "5 seconds".to_owned())];
        assert_eq!(timeout(&named), Some("5 seconds".to_owned()));
    }
}
