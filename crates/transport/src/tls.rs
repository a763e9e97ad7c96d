//! TLS for both ports: rustls over ring, versions 1.2 and 1.3.

use crate::remote::{Certified, Remote};
use crate::watched::Watched;
use parking_lot::Mutex;
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::server::WebPkiClientVerifier;
use rustls::server::danger::ClientCertVerifier;
use rustls::{RootCertStore, ServerConfig, crypto};
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use tokio::net::TcpStream;
use tokio::time::Instant;
use tokio_rustls::TlsAcceptor;
use tokio_rustls::server::TlsStream;
use tokio_util::either::Either;
use vicinal_access::{PasswordMemo, Secret};
use vicinal_config::{ClientCertificates, Config, ConfigError, TlsConfig};
use x509_cert::der::Decode as _;
use x509_cert::ext::pkix::SubjectAltName;
use x509_cert::ext::pkix::name::GeneralName;

/// The first byte of every TLS connection. No HTTP request starts with it.
const HANDSHAKE_RECORD: u8 = 0x16;

/// The least time between two log lines about refused certificates. Strangers can cause them.
const LOG_PAUSE: Duration = Duration::from_secs(10);

/// How long a refused client has to read the reason and hang up.
const LINGER: Duration = Duration::from_secs(1);

/// Kinds of keys that tools make and ring lacks, by the DER of their object identifiers.
const UNSUPPORTED_KEYS: [(&str, &[u8]); 4] = [
    ("ECDSA P-521", &[0x06, 0x05, 0x2b, 0x81, 0x04, 0x00, 0x23]),
    ("ECDSA secp256k1", &[0x06, 0x05, 0x2b, 0x81, 0x04, 0x00, 0x0a]),
    ("Ed448", &[0x06, 0x03, 0x2b, 0x65, 0x71]),
    ("RSA-PSS", &[0x06, 0x09, 0x2a, 0x86, 0x48, 0x86, 0xf7, 0x0d, 0x01, 0x01, 0x0a]),
];

/// A connection without or with TLS.
pub type Stream = Either<TcpStream, Box<TlsStream<TcpStream>>>;

/// One version of a port's certificate, key and client authorities.
pub struct Tls {
    acceptor: TlsAcceptor,
    /// The end of the certificate, in microseconds since 1970.
    pub expires_us: u64,
}

/// Opens the connections of one port.
#[derive(Clone)]
pub struct Handshakes {
    tls: Option<Arc<Watched<Tls>>>,
    /// How long a handshake may take.
    pub timeout: Duration,
    /// Guards the time of the last line about a refused certificate, and the refusals since then.
    /// Rank: a leaf.
    logged: Arc<Mutex<(Option<Instant>, u64)>>,
}

impl Handshakes {
    /// Handshakes with this TLS, or without any.
    pub fn new(tls: Option<Arc<Watched<Tls>>>, config: &Config) -> Self {
        let timeout = Duration::from_millis(config.server.handshake_timeout_ms);
        Self { tls, timeout, logged: Arc::default() }
    }

    fn note_failure(&self, error: &io::Error, address: SocketAddr) {
        metrics::counter!("vicinal_auth_failures_total", "reason" => "handshake").increment(1);
        let reason = error.get_ref().and_then(|inner| inner.downcast_ref::<rustls::Error>());
        let Some(rustls::Error::InvalidCertificate(_) | rustls::Error::NoCertificatesPresented) =
            reason
        else {
            return;
        };
        let mut logged = self.logged.lock();
        if logged.0.is_some_and(|last| last.elapsed() < LOG_PAUSE) {
            logged.1 += 1;
            return;
        }
        let (_, not_logged) = std::mem::replace(&mut *logged, (Some(Instant::now()), 0));
        drop(logged);
        tracing::warn!(%address, not_logged, "a client's certificate was refused: {error}");
    }

    /// Does the TLS handshake if the port has TLS and the client starts one. A client without
    /// TLS is let through to the gate: health probes often have none, and others get a clear
    /// error there instead of a closed connection.
    pub async fn accept(&self, stream: TcpStream) -> io::Result<(Stream, Remote)> {
        stream.set_nodelay(true)?;
        let mut remote = Remote {
            has_caller: false.into(),
            hold: Default::default(),
            address: stream.peer_addr()?,
            skips_tls: self.tls.is_some(),
            certificate: None,
            last_password: PasswordMemo::default(),
            node: None,
        };
        let Some(tls) = &self.tls else { return Ok((Either::Left(stream), remote)) };
        let handshake = async {
            let mut first = [0];
            stream.peek(&mut first).await?;
            if first != [HANDSHAKE_RECORD] {
                return Ok((Either::Left(stream), remote));
            }
            let stream = match tls.get().acceptor.accept(stream).into_fallible().await {
                Ok(stream) => stream,
                Err((error, stream)) => {
                    self.note_failure(&error, remote.address);
                    let _late = tokio::time::timeout(LINGER, until_closed(&stream)).await;
                    return Err(error);
                }
            };
            let shown = stream.get_ref().1.peer_certificates().and_then(<[_]>::first);
            remote.certificate = shown.map(certified).transpose().map_err(io::Error::other)?;
            remote.skips_tls = false;
            Ok((Either::Right(Box::new(stream)), remote))
        };
        // Boxed, so that an open connection does not keep the handshake's memory.
        tokio::time::timeout(self.timeout, Box::pin(handshake)).await?
    }
}

impl Tls {
    /// Reads a port's files. `protocols` are announced by ALPN, which gRPC clients insist on.
    pub(crate) fn watch(
        setting: &'static str,
        config: &TlsConfig,
        protocols: &'static [&[u8]],
    ) -> Result<Option<Watched<Self>>, ConfigError> {
        if !config.is_on() {
            return Ok(None);
        }
        let TlsConfig { certificate, key, client_ca, clients } = config.clone();
        let mut paths = vec![certificate, key];
        paths.extend((clients != ClientCertificates::None).then_some(client_ca));
        let build = move |texts: &[Secret]| Self::new(texts, clients, protocols);
        Watched::new(setting, paths, Box::new(build)).map(Some)
    }

    fn new(
        texts: &[Secret],
        clients: ClientCertificates,
        protocols: &[&[u8]],
    ) -> Result<Self, String> {
        let chain = certificates("certificate", &texts[0])?;
        let expires_us = certified(&chain[0])?.expires_us;
        let key = PrivateKeyDer::from_pem_slice(texts[1].expose().as_bytes()).map_err(|_| {
            "the file of `key` has no private key in PEM; remove a passphrase with `openssl pkey`"
        })?;
        check_supported(&key)?;
        let verifier = match texts.get(2) {
            Some(authorities) => client_verifier(authorities, clients)?,
            None => WebPkiClientVerifier::no_client_auth(),
        };
        #[expect(deprecated, reason = "see rustls in Cargo.toml")]
        let provider = crypto::ring::default_provider().into();
        let mut config = ServerConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()
            .expect("ring has ciphers for both versions")
            .with_client_cert_verifier(verifier)
            .with_single_cert(chain, key)
            .map_err(|error| {
                format!("the private key does not match the first certificate in the file: {error}")
            })?;
        config.alpn_protocols = protocols.iter().map(|name| name.to_vec()).collect();
        Ok(Self { acceptor: Arc::new(config).into(), expires_us })
    }
}

/// Discards what the client sends. Closing with unread bytes would reset the connection, and the
/// client would lose the alert that says why it was refused.
async fn until_closed(stream: &TcpStream) {
    while stream.readable().await.is_ok() {
        match stream.try_read(&mut [0; 4_096]) {
            Ok(1..) => tokio::task::yield_now().await,
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
            Ok(0) | Err(_) => return,
        }
    }
}

fn check_supported(key: &PrivateKeyDer<'_>) -> Result<(), String> {
    if crypto::ring::sign::any_supported_type(key).is_ok() {
        return Ok(());
    }
    let has = |id: &[u8]| key.secret_der().windows(id.len()).any(|bytes| bytes == id);
    let known = UNSUPPORTED_KEYS.iter().find(|(_, id)| has(id));
    Err(format!(
        "the key is {}, which is not supported; use ECDSA P-256 or P-384, Ed25519, or RSA of 2048 to 4096 bits",
        known.map_or("damaged, or of a kind or size", |(name, _)| name)
    ))
}

fn client_verifier(
    authorities: &Secret,
    clients: ClientCertificates,
) -> Result<Arc<dyn ClientCertVerifier>, String> {
    let mut roots = RootCertStore::empty();
    for authority in certificates("client_ca", authorities)? {
        roots.add(authority).map_err(|error| format!("`client_ca`: {error}"))?;
    }
    #[expect(deprecated, reason = "see rustls in Cargo.toml")]
    let provider = crypto::ring::default_provider().into();
    let mut builder = WebPkiClientVerifier::builder_with_provider(roots.into(), provider);
    if clients == ClientCertificates::Optional {
        builder = builder.allow_unauthenticated();
    }
    builder.build().map_err(|error| format!("`client_ca`: {error}"))
}

/// Returns at least one certificate.
fn certificates(field: &str, text: &Secret) -> Result<Vec<CertificateDer<'static>>, String> {
    let all: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(text.expose().as_bytes()).collect();
    let all = all.ok().filter(|all| !all.is_empty());
    all.ok_or_else(|| format!("the file of `{field}` has no whole certificate in PEM"))
}

pub(crate) fn certified(der: &CertificateDer<'_>) -> Result<Certified, String> {
    let unreadable = |error| format!("the certificate cannot be read: {error}");
    let certificate = x509_cert::Certificate::from_der(der).map_err(unreadable)?;
    let content = certificate.tbs_certificate();
    let names = content.get_extension::<SubjectAltName>().map_err(unreadable)?;
    let names = names.into_iter().flat_map(|(_, names)| names.0).filter_map(|name| {
        let (GeneralName::DnsName(text)
        | GeneralName::UniformResourceIdentifier(text)
        | GeneralName::Rfc822Name(text)) = name
        else {
            return None;
        };
        Some(text.to_string())
    });
    let expires_s = content.validity().not_after.to_unix_duration().as_secs();
    Ok(Certified { names: names.collect(), expires_us: expires_s.saturating_mul(1_000_000) })
}
