//! Values that are made from files and made again when the files change.

use arc_swap::ArcSwap;
use parking_lot::Mutex;
use sha2::{Digest as _, Sha256};
use std::io::Read as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use vicinal_access::Secret;
use vicinal_config::ConfigError;
use vicinal_config::yaml_text;

/// Far more than a bundle of all public authorities takes.
const FILE_BYTES_MAX: u64 = 4 << 20;

/// The variable by which systemd names the folder of `LoadCredential`.
const CREDENTIALS: &str = "CREDENTIALS_DIRECTORY";

/// Makes the value from the files' texts, or says what is wrong without quoting them.
type Build<T> = Box<dyn Fn(&[Secret]) -> Result<T, String> + Send + Sync>;

/// A value with its files.
pub struct Watched<T> {
    setting: &'static str,
    paths: Vec<PathBuf>,
    build: Build<T>,
    value: ArcSwap<T>,
    /// Guards the hash of the texts in use. Only reloads take it, and hold it while they read.
    fingerprint: Mutex<[u8; 32]>,
}

impl<T> Watched<T> {
    /// Reads the files for the first time.
    pub fn new(
        setting: &'static str,
        paths: Vec<PathBuf>,
        build: Build<T>,
    ) -> Result<Self, ConfigError> {
        let wrong = |reason| ConfigError::Value {
            key: setting,
            reason: format!("cannot be used: {reason}"),
        };
        let texts = read_all(&paths).map_err(wrong)?;
        let value = ArcSwap::from_pointee(build(&texts).map_err(wrong)?);
        Ok(Self { setting, paths, build, value, fingerprint: Mutex::new(fingerprint(&texts)) })
    }

    /// The value as it is now.
    pub fn get(&self) -> Arc<T> {
        self.value.load_full()
    }

    /// Reads the files again. If they cannot be used, the old value stays. This blocks.
    pub fn reload(&self) {
        let (setting, mut in_use) = (self.setting, self.fingerprint.lock());
        let reloaded = read_all(&self.paths).and_then(|texts| {
            if fingerprint(&texts) != *in_use {
                self.value.store(Arc::new((self.build)(&texts)?));
                *in_use = fingerprint(&texts);
                tracing::info!("{setting} was reloaded");
            }
            Ok(())
        });
        if let Err(reason) = reloaded {
            metrics::counter!("vicinal_reload_failures_total", "setting" => setting).increment(1);
            tracing::error!("{setting} stays as it was: {reason}");
        }
    }
}

fn fingerprint(texts: &[Secret]) -> [u8; 32] {
    let add = |hash: Sha256, text: &Secret| hash.chain_update(text.expose()).chain_update([0]);
    texts.iter().fold(Sha256::new(), add).finalize().into()
}

fn read_all(paths: &[PathBuf]) -> Result<Vec<Secret>, String> {
    paths
        .iter()
        .map(|path| read(path).map_err(|reason| format!("{}: {reason}", path.display())))
        .collect()
}

/// Reads a small text file that holds a secret.
pub fn read(path: &Path) -> Result<Secret, String> {
    let path = match path.strip_prefix(format!("${CREDENTIALS}")) {
        Ok(name) => {
            Path::new(&std::env::var_os(CREDENTIALS).ok_or("that variable is not set")?).join(name)
        }
        Err(_) => path.to_owned(),
    };
    let mut bytes = Vec::new();
    std::fs::File::open(path)
        .and_then(|file| file.take(FILE_BYTES_MAX + 1).read_to_end(&mut bytes))
        .map_err(|error| error.to_string())?;
    if bytes.len() as u64 > FILE_BYTES_MAX {
        return Err(format!("it is larger than the limit of {FILE_BYTES_MAX} bytes"));
    }
    let mut text = yaml_text(bytes).map_err(|_| "it is not text; convert DER or PKCS#12 to PEM")?;
    text.retain(|letter| letter != '\u{feff}');
    Ok(text.into())
}
