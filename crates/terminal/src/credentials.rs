//! The flags by which a command signs in and uses TLS.
//!
//! No flag takes a secret itself, since other users of the machine can see command lines.

use crate::failure::Failure;
use crate::output::shell_word;
use std::io::{IsTerminal as _, Read as _};
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};
use vicinal_client::{Client, ClientBuilder};

/// Far more than a bundle of all public authorities takes.
const FILE_BYTES_MAX: u64 = 4 << 20;

const HEADING: &str = "Signing in";

/// How to sign in.
#[derive(Clone, Debug, Default, clap::Args)]
pub struct Credentials {
    /// A file with a key or a JWT. Otherwise VICINAL_KEY_FILE names one, or VICINAL_KEY holds the key.
    #[arg(long, value_name = "FILE", conflicts_with = "user", help_heading = HEADING)]
    key_file: Option<PathBuf>,

    /// Sign in as this user (or VICINAL_USER). The password is asked for, unless VICINAL_PASSWORD holds it.
    #[arg(long, value_name = "NAME", help_heading = HEADING)]
    user: Option<String>,

    /// A file with that user's password.
    #[arg(long, env = "VICINAL_PASSWORD_FILE", value_name = "FILE", help_heading = HEADING)]
    password_file: Option<PathBuf>,

    /// Use TLS and trust the authority in this PEM file. An https:// address alone trusts the system's.
    #[arg(long, env = "VICINAL_CA", value_name = "FILE", help_heading = HEADING)]
    ca: Option<PathBuf>,

    /// Use TLS and show the client certificate in this PEM file.
    #[arg(long, env = "VICINAL_CERTIFICATE", value_name = "FILE", help_heading = HEADING)]
    certificate: Option<PathBuf>,

    /// The file of that certificate's private key, if it has one of its own.
    #[arg(long, env = "VICINAL_CERTIFICATE_KEY", value_name = "FILE", help_heading = HEADING)]
    certificate_key: Option<PathBuf>,

    /// Send a key or password to another machine even without TLS.
    #[arg(long, help_heading = HEADING)]
    allow_plaintext: bool,

    /// A command may connect many times, but a pipe or a person answers only once.
    #[arg(skip)]
    read: Arc<OnceLock<ClientBuilder>>,

    /// What its variables have after `VICINAL_`.
    #[arg(skip)]
    infix: &'static str,
}

/// How to sign in at the server of `--from`. That one never gets the secrets of the other.
#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Signing in at the source")]
pub struct SourceCredentials {
    /// A file with its key, token or password. Otherwise VICINAL_FROM_KEY_FILE names one, or VICINAL_FROM_KEY holds it.
    #[arg(long, value_name = "FILE")]
    from_key_file: Option<PathBuf>,

    /// Use TLS and trust the authority in this PEM file.
    #[arg(long, env = "VICINAL_FROM_CA", value_name = "FILE")]
    from_ca: Option<PathBuf>,

    /// Use TLS and show the client certificate in this PEM file.
    #[arg(long, env = "VICINAL_FROM_CERTIFICATE", value_name = "FILE")]
    from_certificate: Option<PathBuf>,

    /// The file of that certificate's private key, if it has one of its own.
    #[arg(long, env = "VICINAL_FROM_CERTIFICATE_KEY", value_name = "FILE")]
    from_certificate_key: Option<PathBuf>,
}

impl SourceCredentials {
    /// Reads the key, the authority, and the certificate with its private key, for another database.
    pub fn texts(&self) -> Result<[Option<String>; 3], Failure> {
        let path = self
            .from_key_file
            .clone()
            .or_else(|| variable("VICINAL_FROM_KEY_FILE").map(Into::into));
        let key =
            path.as_deref().map(read_secret).transpose()?.or_else(|| variable("VICINAL_FROM_KEY"));
        let private =
            self.from_certificate_key.as_deref().map(read_secret).transpose()?.unwrap_or_default();
        let own = self.from_certificate.as_deref().map(certificates).transpose()?;
        let ca = self.from_ca.as_deref().map(certificates).transpose()?;
        Ok([key, ca, own.map(|own| format!("{own}\n{private}"))])
    }

    /// Returns a client's builder. Of the others, it takes only `--allow-plaintext`.
    pub fn builder(&self, others: &Credentials) -> Result<ClientBuilder, Failure> {
        let own = Credentials {
            key_file: self.from_key_file.clone(),
            ca: self.from_ca.clone(),
            certificate: self.from_certificate.clone(),
            certificate_key: self.from_certificate_key.clone(),
            allow_plaintext: others.allow_plaintext,
            infix: "FROM_",
            ..Credentials::default()
        };
        own.builder()
    }
}

impl Credentials {
    /// The flags that were given, for a shell. Each has a space before it.
    pub(crate) fn flags(&self) -> String {
        let text = |path: &Option<PathBuf>| path.as_ref().map(|path| path.display().to_string());
        let all = [
            ("key-file", text(&self.key_file)),
            ("user", self.user.clone()),
            ("password-file", text(&self.password_file)),
            ("ca", text(&self.ca)),
            ("certificate", text(&self.certificate)),
            ("certificate-key", text(&self.certificate_key)),
        ];
        let given = all.map(|(flag, value)| Some(format!(" --{flag} {}", shell_word(&value?))));
        let plaintext = self.allow_plaintext.then(|| " --allow-plaintext".to_owned());
        given.into_iter().flatten().chain(plaintext).collect()
    }

    /// Returns a client's builder with these credentials.
    pub fn builder(&self) -> Result<ClientBuilder, Failure> {
        if let Some(builder) = self.read.get() {
            return Ok(builder.clone());
        }
        let mut builder = self.signed_in(Client::builder())?;
        if let Some(path) = &self.ca {
            builder = builder.ca(certificates(path)?);
        }
        if let Some(path) = &self.certificate {
            let chain = certificates(path)?;
            let private =
                self.certificate_key.as_deref().map_or_else(|| Ok(chain.clone()), read_secret)?;
            if !private.contains("PRIVATE KEY-----") {
                return Err(Failure::new(
                    "the certificate needs its private key in PEM; name that file with --certificate-key",
                ));
            }
            builder = builder.certificate(chain, private);
        }
        if self.allow_plaintext {
            builder = builder.allow_plaintext();
        }
        Ok(self.read.get_or_init(|| builder).clone())
    }

    /// Flags win over variables, and among variables a key wins over a user.
    fn signed_in(&self, builder: ClientBuilder) -> Result<ClientBuilder, Failure> {
        let variable = |name| variable(&format!("VICINAL_{}{name}", self.infix));
        if self.user.is_none() {
            let path = self.key_file.clone().or_else(|| variable("KEY_FILE").map(Into::into));
            let key = path.as_deref().map(read_secret).transpose()?;
            // A pipe can be read only once.
            if let Some(path) = path.filter(|path| path != Path::new("-") && path.is_file()) {
                return Ok(builder.key_from(move || std::future::ready(read_secret(&path))));
            }
            if let Some(key) = key.or_else(|| variable("KEY")) {
                return Ok(builder.key(key));
            }
        }
        let Some(user) = self.user.clone().or_else(|| variable("USER")) else {
            return Ok(builder);
        };
        let password = match (&self.password_file, variable("PASSWORD")) {
            (Some(path), _) => read_secret(path)?,
            (None, Some(password)) => password,
            (None, None) => ask("password: ")?.ok_or_else(|| {
                Failure::new("there is no terminal to ask for the password; give --password-file")
            })?,
        };
        Ok(builder.password(user, password))
    }
}

/// Reads a new password from a file, or asks for it twice.
pub fn new_password(file: Option<&Path>) -> Result<String, Failure> {
    if let Some(path) = file {
        return read_secret(path);
    }
    match (ask("new password: ")?, ask("once more: ")?) {
        (Some(first), Some(second)) if first == second && !first.is_empty() => Ok(first),
        (Some(_), _) => Err(Failure::new("the passwords differ or are empty; nothing was changed")),
        (None, _) => Err(Failure::new(
            "there is no terminal to ask for the new password; give --new-password-file",
        )),
    }
}

fn ask(prompt: &str) -> Result<Option<String>, Failure> {
    let typed = std::io::stdin().is_terminal().then(|| rpassword::prompt_password(prompt));
    typed.transpose().map_err(|error| Failure::new(format!("cannot read the password: {error}")))
}

fn variable(name: &str) -> Option<String> {
    let value = std::env::var_os(name).filter(|value| !value.is_empty())?;
    Some(value.to_string_lossy().into_owned())
}

fn certificates(path: &Path) -> Result<String, Failure> {
    let text = read_secret(path)?;
    if text.contains("-----BEGIN CERTIFICATE-----") {
        return Ok(text);
    }
    Err(Failure::file(path, "it has no certificate in PEM"))
}

/// Reads a small text file, or standard input for `-`. The last line end is not part of the text.
fn read_secret(path: &Path) -> Result<String, Failure> {
    let (mut bytes, name) = (Vec::new(), path.to_string_lossy());
    let read = if name == "-" {
        std::io::stdin().take(FILE_BYTES_MAX + 1).read_to_end(&mut bytes)
    } else {
        std::fs::File::open(path)
            .and_then(|file| file.take(FILE_BYTES_MAX + 1).read_to_end(&mut bytes))
    };
    if read.is_err() && ["vk_", "eyJ", "-----"].iter().any(|start| name.starts_with(start)) {
        return Err(Failure::new(
            "a key was given in the place of a file; save it to a file, or use VICINAL_KEY",
        ));
    }
    if read.map_err(|error| Failure::file(path, error))? as u64 > FILE_BYTES_MAX {
        return Err(Failure::file(
            path,
            format!("it is larger than the limit of {FILE_BYTES_MAX} bytes"),
        ));
    }
    let text = decode(bytes)
        .ok_or_else(|| Failure::file(path, "it is not text; save it as UTF-8, or as PEM"))?;
    match text.trim_start_matches('\u{feff}').trim_end_matches(['\r', '\n']) {
        "" => Err(Failure::file(path, "it is empty")),
        text => Ok(text.to_owned()),
    }
}

/// Decodes UTF-8, or the UTF-16 that PowerShell's `>` writes.
fn decode(bytes: Vec<u8>) -> Option<String> {
    let Some(rest) = bytes.strip_prefix(&[0xff, 0xfe]) else {
        return String::from_utf8(bytes).ok();
    };
    let units = rest.as_chunks().0.iter().map(|pair| u16::from_le_bytes(*pair));
    char::decode_utf16(units).collect::<Result<_, _>>().ok()
}
