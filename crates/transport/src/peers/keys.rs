//! Keys, certificates and the TLS settings made from them.
//!
//! Every key is an Ed25519 key that follows from 32 bytes. So an authority can be stored in the
//! catalogue as these bytes, or be derived from a secret.

use rcgen::{
    BasicConstraints, CertificateParams, DistinguishedName, DnType, ExtendedKeyUsagePurpose, IsCa,
    Issuer, KeyPair, KeyUsagePurpose, PKCS_ED25519, PublicKeyData as _, date_time_ymd,
};
use ring::hmac;
use ring::rand::{SecureRandom as _, SystemRandom};
use rustls::client::Resumption;
use rustls::pki_types::{CertificateDer, PrivatePkcs8KeyDer, UnixTime};
use rustls::server::{ParsedCertificate, WebPkiClientVerifier};
use rustls::time_provider::TimeProvider;
use rustls::version::TLS13;
use rustls::{ClientConfig, RootCertStore, ServerConfig, crypto};
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};
use std::fmt;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;
use vicinal_types::{Clock, Error, Result};

/// The start of an Ed25519 private key in PKCS #8. Its 32 bytes follow (RFC 8410, section 10.3).
const PKCS8_START: [u8; 16] =
    [0x30, 0x2e, 2, 1, 0, 0x30, 5, 6, 3, 0x2b, 0x65, 0x70, 4, 0x22, 4, 0x20];

/// The 32 bytes of an Ed25519 private key.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PrivateKey(pub [u8; 32]);

/// SHA-256 of a public key.
pub(crate) type Fingerprint = [u8; 32];

/// The purpose of a connection between nodes, which it names by ALPN.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Purpose {
    /// Frames and calls of the engine.
    Peers,
    /// Public requests that a node passes on.
    Requests,
    /// `Init` and `Join`.
    Entrance,
    /// The question where the other nodes are.
    Whereabouts,
}

/// The contents of a certificate.
pub(crate) struct Subject<'a> {
    pub name: &'a str,
    pub key: &'a PrivateKey,
    /// The time in which it is valid, counted from 1970.
    pub valid: Range<Duration>,
}

/// Mutual TLS 1.3 with one certificate, among the holders of one authority's certificates.
pub struct Mutual {
    pub server: Arc<ServerConfig>,
    client: ClientConfig,
}

impl PrivateKey {
    /// Draws a key from the system.
    pub fn random() -> Result<Self> {
        random().map(Self)
    }

    /// Makes a key that tells nothing about `secret`, or about the keys of other labels.
    pub(crate) fn derived(secret: &[u8], label: &str) -> Self {
        let tag = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, secret), label.as_bytes());
        Self(tag.as_ref().try_into().expect("SHA-256 has 32 bytes"))
    }

    /// The hash of its public key.
    pub fn fingerprint(&self) -> Fingerprint {
        Sha256::digest(self.pair().subject_public_key_info()).into()
    }

    fn pkcs8(&self) -> PrivatePkcs8KeyDer<'static> {
        [&PKCS8_START[..], &self.0].concat().into()
    }

    fn pair(&self) -> KeyPair {
        KeyPair::from_pkcs8_der_and_sign_algo(&self.pkcs8(), &PKCS_ED25519)
            .expect("any 32 bytes are an Ed25519 key")
    }
}

impl Purpose {
    /// All purposes.
    pub const ALL: [Self; 4] = [Self::Peers, Self::Requests, Self::Entrance, Self::Whereabouts];

    /// Whether it shows a pass instead of a node's certificate. The gRPC port takes these too.
    pub fn shows_pass(self) -> bool {
        matches!(self, Self::Entrance | Self::Whereabouts)
    }

    pub(crate) fn protocol(self) -> &'static [u8] {
        match self {
            Self::Peers => b"vicinal-peers",
            Self::Requests => b"vicinal-requests",
            Self::Entrance => b"vicinal-entrance",
            Self::Whereabouts => b"vicinal-whereabouts",
        }
    }
}

impl Mutual {
    /// Lets `authority` issue a certificate to `subject`.
    pub(crate) fn new(
        authority: &PrivateKey,
        subject: &Subject<'_>,
        clock: &Arc<dyn Clock>,
    ) -> Self {
        Self::build(authority, subject, clock).expect("our own keys and names make certificates")
    }

    /// The settings for a connection to another holder.
    pub(crate) fn client(&self, purpose: Purpose) -> Arc<ClientConfig> {
        let mut client = self.client.clone();
        client.alpn_protocols = vec![purpose.protocol().to_vec()];
        Arc::new(client)
    }

    fn build(
        authority: &PrivateKey,
        subject: &Subject<'_>,
        clock: &Arc<dyn Clock>,
    ) -> Result<Self, Box<dyn std::error::Error>> {
        let (root, certificate) = issue(authority, subject)?;
        let mut roots = RootCertStore::empty();
        roots.add(root)?;
        let roots = Arc::new(roots);
        #[expect(deprecated, reason = "see rustls in Cargo.toml")]
        let provider = Arc::new(crypto::ring::default_provider());
        let time: Arc<dyn TimeProvider> = Arc::new(Time(Arc::clone(clock)));
        let verifier =
            WebPkiClientVerifier::builder_with_provider(Arc::clone(&roots), Arc::clone(&provider));
        let mut server =
            ServerConfig::builder_with_details(Arc::clone(&provider), Arc::clone(&time))
                .with_protocol_versions(&[&TLS13])?
                .with_client_cert_verifier(verifier.build()?)
                .with_single_cert(vec![certificate.clone()], subject.key.pkcs8().into())?;
        server.alpn_protocols = Purpose::ALL.map(|purpose| purpose.protocol().to_vec()).into();
        // A resumed session would skip the check of the certificates.
        server.send_tls13_tickets = 0;
        let mut client = ClientConfig::builder_with_details(provider, time)
            .with_protocol_versions(&[&TLS13])?
            .with_root_certificates(roots)
            .with_client_auth_cert(vec![certificate], subject.key.pkcs8().into())?;
        client.resumption = Resumption::disabled();
        Ok(Self { server: Arc::new(server), client })
    }
}

/// Draws bytes from the operating system.
pub fn random<const BYTES: usize>() -> Result<[u8; BYTES]> {
    let mut bytes = [0; BYTES];
    let filled = SystemRandom::new().fill(&mut bytes);
    filled.map_err(|_| Error::unavailable("the operating system gives no random numbers"))?;
    Ok(bytes)
}

/// Spells bytes in hexadecimal digits.
pub fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}

/// The fingerprint of the key in a certificate.
pub(crate) fn fingerprint_of(certificate: &CertificateDer<'_>) -> Option<Fingerprint> {
    let parsed = ParsedCertificate::try_from(certificate).ok()?;
    Some(Sha256::digest(parsed.subject_public_key_info().as_ref()).into())
}

/// Returns the certificates of the authority and of the subject.
fn issue(
    authority: &PrivateKey,
    subject: &Subject<'_>,
) -> Result<(CertificateDer<'static>, CertificateDer<'static>), rcgen::Error> {
    let named = |name: &str| {
        let mut names = DistinguishedName::new();
        names.push(DnType::CommonName, name);
        names
    };
    let mut root = CertificateParams::default();
    root.distinguished_name = named("Vicinal cluster");
    root.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
    root.key_usages = vec![KeyUsagePurpose::KeyCertSign];
    let mut leaf = CertificateParams::new([subject.name.to_owned()])?;
    leaf.distinguished_name = named(subject.name);
    leaf.not_before = date_time_ymd(1970, 1, 1) + subject.valid.start;
    leaf.not_after = date_time_ymd(1970, 1, 1) + subject.valid.end;
    leaf.extended_key_usages =
        vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth];
    let signer = authority.pair();
    let root_certificate = root.self_signed(&signer)?;
    let certificate = leaf.signed_by(&subject.key.pair(), &Issuer::new(root, signer))?;
    Ok((root_certificate.der().clone(), certificate.der().clone()))
}

/// The server's clock, as rustls asks for it.
struct Time(Arc<dyn Clock>);

impl fmt::Debug for Time {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Time")
    }
}

impl TimeProvider for Time {
    fn current_time(&self) -> Option<UnixTime> {
        Some(UnixTime::since_unix_epoch(Duration::from_micros(self.0.unix_micros())))
    }
}
