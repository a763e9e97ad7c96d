//! The two clients by which a store is reached.

use object_store::ObjectStore;
use object_store::local::LocalFileSystem;
use std::sync::Arc;
use std::time::Duration;
use url::Url;

/// The clients of a store.
#[derive(Clone, Debug)]
pub(crate) struct Clients {
    /// For requests that are quick.
    pub(crate) quick: Arc<dyn ObjectStore>,
    /// For contents, which may take long.
    pub(crate) contents: Arc<dyn ObjectStore>,
}

impl Clients {
    /// The clients of a directory. What they write is on stable storage when they report it.
    pub(crate) fn of_directory(files: LocalFileSystem) -> Self {
        let quick: Arc<dyn ObjectStore> = Arc::new(files.with_fsync(true));
        Self { contents: Arc::clone(&quick), quick }
    }

    /// The clients of a bucket, with its settings among `variables`. An attempt for contents
    /// may take `part_time`. With `attempts`, contents get so many and all other requests one.
    #[cfg(feature = "s3")]
    pub(crate) fn of_bucket(
        url: &Url,
        variables: &[(String, String)],
        part_time: Duration,
        attempts: Option<u32>,
    ) -> Result<Self, String> {
        let clients = crate::bucket::clients(url, variables, part_time, attempts);
        let [quick, contents] = clients.map_err(|reason| format!("cannot be opened: {reason}"))?;
        Ok(Self { quick, contents })
    }

    /// Refuses a bucket, since this build cannot reach one.
    #[cfg(not(feature = "s3"))]
    pub(crate) fn of_bucket(
        _: &Url,
        _: &[(String, String)],
        _: Duration,
        _: Option<u32>,
    ) -> Result<Self, String> {
        Err("is a bucket, and this build has no `s3`; name a directory".to_owned())
    }
}

/// The variables of the process that configure buckets.
pub(crate) fn variables_of_process() -> Vec<(String, String)> {
    let texts = std::env::vars_os()
        .filter_map(|(name, value)| Some((name.into_string().ok()?, value.into_string().ok()?)));
    let prefixes = ["AWS_", "GOOGLE_", "AZURE_", "IDENTITY_ENDPOINT"];
    texts.filter(|(name, _)| prefixes.iter().any(|prefix| name.starts_with(prefix))).collect()
}
