//! TLS with the meanings that `sslmode` has for psql.

use super::certificates::{self, Certificate, Trust, Verdict};
use super::files;
use super::link::{Channel, Link, Stream, broken, strange};
use super::settings::Settings;
use crate::error::{Error, Result};
use rustls::client::ResolvesClientCert;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::{self, WebPkiSupportedAlgorithms};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{
    CertificateDer, CertificateRevocationListDer, PrivateKeyDer, ServerName, UnixTime,
};
use rustls::server::ParsedCertificate;
use rustls::sign::CertifiedKey;
use rustls::{CertificateError, ClientConfig, DigitallySignedStruct, SignatureScheme, version};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

#[derive(Debug)]
struct Verifier {
    /// Without an authority, the modes up to `require` take any certificate.
    trust: Option<Trust>,
    algorithms: WebPkiSupportedAlgorithms,
}

/// Our certificate. Unlike the resolver of rustls, it may be of version 1.
#[derive(Debug)]
struct Identity {
    key: Option<Arc<CertifiedKey>>,
    is_sent: AtomicBool,
}

/// Returns nothing if the server declines TLS. The files are read anew, since they get renewed.
pub(super) async fn secure(
    mut stream: Stream,
    settings: &Settings,
    host: &str,
) -> Result<Option<Link>> {
    let is_direct = settings.is("sslnegotiation", "direct");
    if !is_direct {
        let mut request = bytes::BytesMut::new();
        postgres_protocol::message::frontend::ssl_request(&mut request);
        stream.writer.write_all(&request).await.map_err(broken)?;
        // Only one byte is read, so that no plain text can pass for encrypted.
        match stream.reader.read_u8().await.map_err(broken)? {
            b'S' => {}
            b'N' => return Ok(None),
            tag => return Err(strange(tag)),
        }
    }
    let identity =
        Arc::new(Identity { key: own_key(settings)?.map(Arc::new), is_sent: false.into() });
    let connector =
        tokio_rustls::TlsConnector::from(Arc::new(config(settings, Arc::clone(&identity))?));
    let name = ServerName::try_from(host.to_owned()).map_err(Error::new)?;
    let stream = connector.connect(name, tokio::io::join(stream.reader, stream.writer)).await;
    let stream = stream.map_err(|error| Error {
        message: format!("Postgres: error performing TLS handshake: {error}"),
        ..broken(error)
    })?;
    let (_, session) = stream.get_ref();
    if is_direct && session.alpn_protocol().is_none() {
        return Err(Error::new("the server does not support sslnegotiation=direct; leave it out"));
    }
    let binding = session.peer_certificates().and_then(|all| certificates::binding(all.first()?));
    let channel =
        Channel { binding, has_sent_certificate: identity.is_sent.load(Ordering::Relaxed) };
    Ok(Some(Link { channel: Some(channel), ..Link::new(Stream::new(stream)) }))
}

fn config(settings: &Settings, identity: Arc<Identity>) -> Result<ClientConfig> {
    #[expect(deprecated, reason = "see rustls in Cargo.toml")]
    let provider = Arc::new(crypto::ring::default_provider());
    let verifier = Verifier {
        trust: trust(settings)?,
        algorithms: provider.signature_verification_algorithms,
    };
    let mut versions = Vec::new();
    versions
        .extend((!settings.is("ssl_max_protocol_version", "tlsv1.2")).then_some(&version::TLS13));
    versions
        .extend((!settings.is("ssl_min_protocol_version", "tlsv1.3")).then_some(&version::TLS12));
    let mut config = ClientConfig::builder_with_provider(provider)
        .with_protocol_versions(&versions)
        .map_err(Error::new)?
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(verifier))
        .with_client_cert_resolver(identity);
    config.alpn_protocols = vec![b"postgresql".to_vec()];
    config.enable_sni = !settings.is("sslsni", "0");
    Ok(config)
}

fn trust(settings: &Settings) -> Result<Option<Trust>> {
    let path = settings
        .file("sslrootcert", ".postgresql/root.crt")
        .filter(|_| !settings.is("sslrootcert", "system"));
    let is_public = settings.secrets.ca.is_none() && path.is_none();
    let roots = match (&settings.secrets.ca, path) {
        (Some(text), _) => from_pem(text.as_bytes(), "--from-ca")?,
        (None, Some(path)) => from_pem(&files::read(&path)?, "sslrootcert")?,
        (None, None) if settings.mode().starts_with("verify") => {
            rustls_native_certs::load_native_certs().certs
        }
        (None, None) => return Ok(None),
    };
    let is_named = settings.get("sslcrl").or(settings.get("sslcrldir")).is_some();
    let revocations = if is_public && !is_named { Vec::new() } else { revocations(settings)? };
    // Anybody can have some certificate from a public authority.
    let checks_name = is_public || settings.mode() == "verify-full";
    Ok(Some(Trust { roots, revocations, checks_name }))
}

fn revocations(settings: &Settings) -> Result<Vec<CertificateRevocationListDer<'static>>> {
    let folder = settings.get("sslcrldir");
    let file = settings
        .file("sslcrl", ".postgresql/root.crl")
        .filter(|_| folder.is_none() || settings.get("sslcrl").is_some());
    let mut texts = Vec::from_iter(file.map(|path| files::read(&path)).transpose()?);
    if let Some(folder) = folder {
        let failed = |error| Error::new(format!("sslcrldir {folder}: {error}"));
        for entry in std::fs::read_dir(folder).map_err(failed)? {
            let path = entry.map_err(failed)?.path();
            texts.extend(path.is_file().then(|| files::read(&path)).transpose()?);
        }
    } else if texts.is_empty() {
        return Ok(Vec::new());
    }
    from_pem(&texts.join(&b'\n'), "sslcrl or sslcrldir")
}

fn own_key(settings: &Settings) -> Result<Option<CertifiedKey>> {
    if settings.is("sslcertmode", "disable") {
        return Ok(None);
    }
    if let Some(both) = &settings.secrets.identity {
        return certified(from_pem(both.as_bytes(), "--from-certificate")?, both.as_bytes())
            .map(Some);
    }
    let own = settings.file("sslcert", ".postgresql/postgresql.crt").filter(|path| path.exists());
    let Some(own) = own else { return Ok(None) };
    let key = settings.file("sslkey", ".postgresql/postgresql.key").ok_or_else(|| {
        Error::new(format!(
            "{} has no key; name one by sslkey, or name an authority by sslrootcert",
            own.display()
        ))
    })?;
    certified(from_pem(&files::read(&own)?, "sslcert")?, &files::private_key(&key)?).map(Some)
}

fn certified(chain: Vec<CertificateDer<'static>>, key: &[u8]) -> Result<CertifiedKey> {
    let key = PrivateKeyDer::from_pem_slice(key).ok().or_else(|| key.try_into().ok());
    let key = key.and_then(|key| crypto::ring::sign::any_supported_type(&key).ok());
    let key = key.ok_or_else(|| Error::new("the private key cannot be used; sslpassword is not supported, so decrypt a key with `openssl pkey`"))?;
    Ok(CertifiedKey::new(chain, key))
}

fn from_pem<T: PemObject>(text: &[u8], setting: &str) -> Result<Vec<T>> {
    let all: Option<Vec<T>> = T::pem_slice_iter(text).map(|one| one.ok()).collect();
    all.filter(|all| !all.is_empty()).ok_or_else(|| {
        Error::new(format!("the file of {setting} is empty, of another kind, or not in PEM"))
    })
}

impl ResolvesClientCert for Identity {
    fn resolve(
        &self,
        _issuers: &[&[u8]],
        schemes: &[SignatureScheme],
    ) -> Option<Arc<CertifiedKey>> {
        let key = self.key.clone().filter(|own| own.key.choose_scheme(schemes).is_some());
        self.is_sent.store(key.is_some(), Ordering::Relaxed);
        key
    }

    fn has_certs(&self) -> bool {
        self.key.is_some()
    }
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        own: &CertificateDer<'_>,
        between: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        _ocsp: &[u8],
        now: UnixTime,
    ) -> Verdict<ServerCertVerified> {
        if let Some(trust) = &self.trust {
            certificates::Chain { trust, own, between, now, algorithms: self.algorithms.all }
                .verify(name)?;
        }
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        own: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Verdict<HandshakeSignatureValid> {
        if ParsedCertificate::try_from(own).is_ok() {
            return crypto::verify_tls12_signature(message, own, signed, &self.algorithms);
        }
        let own = Certificate::read(own)?;
        let fitting = self.algorithms.mapping.iter().filter(|(scheme, _)| *scheme == signed.scheme);
        if fitting
            .flat_map(|(_, all)| *all)
            .any(|of| own.verifies(*of, message, signed.signature()))
        {
            return Ok(HandshakeSignatureValid::assertion());
        }
        Err(CertificateError::BadSignature.into())
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        own: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Verdict<HandshakeSignatureValid> {
        if ParsedCertificate::try_from(own).is_ok() {
            return crypto::verify_tls13_signature(message, own, signed, &self.algorithms);
        }
        let key = Certificate::read(own)?.public_key()?.into();
        crypto::verify_tls13_signature_with_raw_key(message, &key, signed, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}
