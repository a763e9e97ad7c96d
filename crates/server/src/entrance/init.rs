//! The caller's side of `Init`.

use super::asking::{Failure, ask};
use std::io;
use std::path::{Path, PathBuf};
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;
use vicinal_access::{Key, Reset, Secret};
use vicinal_api::peer::{InitRequest, InitResponse};
use vicinal_config::{GRPC_PORT, with_port};
use vicinal_storage::{Disk as _, FileDisk, read_file, replace_file};
use vicinal_transport::Pass;
use vicinal_types::{Clock, Error, ErrorKind, Result, SystemClock};

/// The pause between two rounds over the addresses.
const RETRY_PAUSE: Duration = Duration::from_millis(200);

/// The arguments of [`init_cluster`].
#[derive(Clone, Debug)]
pub struct InitOptions {
    /// The gRPC or peer addresses of one or more nodes.
    pub addresses: Vec<String>,
    /// The file with the secret that the nodes have.
    pub secret_file: PathBuf,
    /// The file that gets the first admin key.
    pub key_file: PathBuf,
    /// How long to try while the nodes are not ready.
    pub wait: Duration,
}

/// The outcome of [`init_cluster`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Initialised {
    /// The node that answered.
    pub node: u64,
    /// Whether this call gave the cluster its first key.
    pub is_new: bool,
    /// Whether the cluster accepts the key in the key file.
    pub has_key: bool,
}

/// Founds a cluster among nodes that have a secret file, unless they have one.
///
/// The key is made here and is in its file before the cluster gets it, so a lost answer does not
/// lose it. A key that is in the file already is offered again.
///
/// # Errors
/// `Invalid` if a file or an address cannot be used, `Denied` if the nodes have another secret,
/// and `Unavailable` if they are not ready in time.
pub fn init_cluster(
    options: &InitOptions,
) -> Pin<Box<dyn Future<Output = Result<Initialised>> + Send + '_>> {
    // Without the box, each crate that calls this would compile it again.
    Box::pin(found(options))
}

async fn found(options: &InitOptions) -> Result<Initialised> {
    let clock: Arc<dyn Clock> = Arc::new(SystemClock);
    let secret = Pass::read_secret(&options.secret_file)?;
    let addresses = options.addresses.iter().map(|text| with_port(text, GRPC_PORT));
    let addresses: Result<Vec<_>, _> = addresses.collect();
    let addresses = addresses.map_err(|reason| Error::invalid(format!("the address {reason}")))?;
    let (key, is_made) = key_in(&options.key_file, clock.unix_micros())?;
    let deadline = clock.now() + options.wait;
    let outcome = loop {
        match round(&addresses, &secret, &key, &clock).await {
            Err(error) if error.kind() == ErrorKind::Unavailable && clock.now() < deadline => {}
            outcome => break outcome,
        }
        tokio::time::sleep(RETRY_PAUSE).await;
    };
    let is_worthless = match &outcome {
        Ok(answer) => !answer.has_key,
        Err(error) => error.kind() == ErrorKind::Denied,
    };
    if is_made && is_worthless {
        FileDisk.remove(&options.key_file).map_err(|error| unusable(&options.key_file, error))?;
    }
    let InitResponse { node_id, is_new, has_key } = outcome?;
    Ok(Initialised { node: node_id, is_new, has_key })
}

/// Asks each address until one answers.
async fn round(
    addresses: &[String],
    secret: &Pass,
    key: &Secret,
    clock: &Arc<dyn Clock>,
) -> Result<InitResponse> {
    let mut failures: Vec<Failure> = Vec::new();
    for address in addresses {
        let request = InitRequest { admin_key: key.expose().to_owned() };
        match ask(address, secret, clock, async |mut client| client.init(request).await).await {
            Ok(answer) => return Ok(answer),
            Err(failure) => failures.push(failure),
        }
    }
    let is_final = failures.iter().all(|failure| failure.is_final);
    let reasons: Vec<_> = failures.into_iter().map(|failure| failure.reason).collect();
    let kind = if is_final { ErrorKind::Denied } else { ErrorKind::Unavailable };
    Err(Error::new(kind, reasons.join("; ")))
}

/// Returns the key in the file, and whether it was made just now.
fn key_in(path: &Path, now_us: u64) -> Result<(Secret, bool)> {
    let text = match read_file(&FileDisk, path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Vec::new(),
        read => read.map_err(|error| unusable(path, error))?,
    };
    if text.is_empty() {
        let (_, key) = Reset::admin_key(now_us)?;
        replace_file(&FileDisk, path, format!("{}\n", key.expose()).as_bytes())
            .map_err(|error| unusable(path, error.into_source()))?;
        return Ok((key, true));
    }
    let key = Secret::from(String::from_utf8_lossy(&text).trim().to_owned());
    Key::of_text("", &key, now_us).map(|_| (key, false)).map_err(|_| {
        Error::invalid(format!("{} exists and holds no key; name another file", path.display()))
    })
}

fn unusable(path: &Path, error: io::Error) -> Error {
    Error::invalid(format!("{} cannot hold the admin key", path.display())).caused_by(error)
}
