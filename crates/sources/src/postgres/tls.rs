//! TLS with the meanings that `sslmode` has for psql.

use crate::address::Secrets;
use crate::error::{Error, Result};
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::{self, WebPkiSupportedAlgorithms};
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName, UnixTime};
use rustls::{ClientConfig, DigitallySignedStruct, RootCertStore, SignatureScheme};
use std::sync::Arc;
use tokio_postgres_rustls::MakeRustlsConnect;

type Verdict<T> = std::result::Result<T, rustls::Error>;

#[derive(Debug)]
struct Verifier {
    /// None under `prefer` and `require`, which take any certificate.
    roots: Option<RootCertStore>,
    checks_name: bool,
    algorithms: WebPkiSupportedAlgorithms,
}

pub(super) fn connector(mode: &str, secrets: &Secrets) -> Result<MakeRustlsConnect> {
    let wrong = |error| Error::new(format!("a certificate or its key is not in PEM: {error}"));
    let read = |pem: &String| {
        CertificateDer::pem_slice_iter(pem.as_bytes())
            .collect::<std::result::Result<Vec<_>, _>>()
            .map_err(wrong)
    };
    let own = secrets.ca.as_ref().map(read).transpose()?;
    // Anybody can have some certificate from a public authority.
    let checks_name = mode == "verify-full" || own.is_none();
    let system =
        || mode.starts_with("verify").then(|| rustls_native_certs::load_native_certs().certs);
    let roots = own.or_else(system).map(|all| {
        let mut roots = RootCertStore::empty();
        roots.add_parsable_certificates(all);
        roots
    });
    let provider = Arc::new(crypto::ring::default_provider());
    let verifier =
        Verifier { roots, checks_name, algorithms: provider.signature_verification_algorithms };
    let builder =
        ClientConfig::builder_with_provider(provider).with_safe_default_protocol_versions();
    let builder = builder
        .map_err(Error::new)?
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(verifier));
    let mut config = match &secrets.identity {
        Some(both) => {
            let key = PrivateKeyDer::from_pem_slice(both.as_bytes()).map_err(wrong)?;
            builder.with_client_auth_cert(read(both)?, key).map_err(Error::new)?
        }
        None => builder.with_no_client_auth(),
    };
    config.alpn_protocols = vec![b"postgresql".to_vec()];
    Ok(MakeRustlsConnect::new(config))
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
        if let Some(roots) = &self.roots {
            let (own, all) = (own.try_into()?, self.algorithms.all);
            rustls::client::verify_server_cert_signed_by_trust_anchor(
                &own, roots, between, now, all,
            )?;
            if self.checks_name {
                rustls::client::verify_server_name(&own, name)?;
            }
        }
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        own: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Verdict<HandshakeSignatureValid> {
        crypto::verify_tls12_signature(message, own, signed, &self.algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        own: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Verdict<HandshakeSignatureValid> {
        crypto::verify_tls13_signature(message, own, signed, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}
