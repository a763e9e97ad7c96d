//! Judges a server's certificate as psql does.
//!
//! rustls judges by the rules of the web. The manual of Postgres teaches certificates that break
//! them: of version 1, self-signed as authorities, or with only a common name. For those, and for
//! revocation, the chain is walked here. That walk refuses every constraint that it does not check.

use rustls::CertificateError::{self, BadEncoding, UnknownIssuer};
use rustls::pki_types::{
    CertificateDer, CertificateRevocationListDer, ServerName,
    SignatureVerificationAlgorithm as Algorithm, UnixTime,
};
use rustls::server::ParsedCertificate;
use std::net::IpAddr;
use x509_cert::crl::TbsCertList;
use x509_cert::der::asn1::{Any, AnyRef, BitStringRef};
use x509_cert::der::oid::AssociatedOid as _;
use x509_cert::der::oid::db::{rfc4519, rfc5280, rfc5912};
use x509_cert::der::{Decode as _, Encode as _, Tag, Tagged as _};
use x509_cert::ext::pkix::name::GeneralName;
use x509_cert::ext::pkix::{
    BasicConstraints, ExtendedKeyUsage, KeyUsage, NameConstraints, SubjectAltName,
};
use x509_cert::spki::AlgorithmIdentifierRef;

/// Ends a circle of issuers. rustls allows as many certificates.
const CHAIN_MAX: usize = 8;

pub(super) type Verdict<T> = Result<T, rustls::Error>;

#[derive(Debug)]
pub(super) struct Trust {
    pub(super) roots: Vec<CertificateDer<'static>>,
    /// If there is any, each authority of a chain needs a current one.
    pub(super) revocations: Vec<CertificateRevocationListDer<'static>>,
    pub(super) checks_name: bool,
}

/// What a server has shown, and what it is judged by.
pub(super) struct Chain<'a> {
    pub(super) trust: &'a Trust,
    pub(super) own: &'a CertificateDer<'a>,
    pub(super) between: &'a [CertificateDer<'a>],
    pub(super) now: UnixTime,
    pub(super) algorithms: &'a [&'static dyn Algorithm],
}

pub(super) struct Certificate<'a> {
    der: &'a [u8],
    signed: Signed<'a>,
    fields: x509_cert::TbsCertificate,
}

/// The envelope of a certificate or a revocation list.
struct Signed<'a> {
    content: Vec<u8>,
    algorithm: AnyRef<'a>,
    signature: &'a [u8],
}

/// The hash of `tls-server-end-point`, by RFC 5929.
pub(super) fn binding(der: &[u8]) -> Option<Vec<u8>> {
    let algorithm: AlgorithmIdentifierRef<'_> = Signed::read(der)?.algorithm.decode_as().ok()?;
    let hash = match algorithm.oid {
        rfc5912::SHA_1_WITH_RSA_ENCRYPTION
        | rfc5912::SHA_256_WITH_RSA_ENCRYPTION
        | rfc5912::ECDSA_WITH_SHA_256 => &ring::digest::SHA256,
        rfc5912::SHA_384_WITH_RSA_ENCRYPTION | rfc5912::ECDSA_WITH_SHA_384 => &ring::digest::SHA384,
        rfc5912::SHA_512_WITH_RSA_ENCRYPTION | rfc5912::ECDSA_WITH_SHA_512 => &ring::digest::SHA512,
        _ => return None,
    };
    Some(ring::digest::digest(hash, der).as_ref().to_vec())
}

/// A star stands for the whole first label, and for no more.
pub(super) fn name_fits(pattern: &str, host: &str) -> bool {
    let domains = pattern.strip_prefix("*.").zip(host.split_once('.'));
    pattern.eq_ignore_ascii_case(host)
        || domains.is_some_and(|(domain, (_, rest))| {
            !rest.is_empty() && domain.eq_ignore_ascii_case(rest)
        })
}

impl Chain<'_> {
    pub(super) fn verify(&self, name: &ServerName<'_>) -> Verdict<()> {
        if self.trust.revocations.is_empty() && self.verify_for_web(name).is_ok() {
            return Ok(());
        }
        let own = Certificate::read(self.own)?;
        self.walk(&own)?;
        if self.trust.checks_name && !own.names(&name.to_str())? {
            return Err(rustls::Error::General(format!(
                "the certificate is not valid for name `{}`; use a host that it names, or sslmode=verify-ca",
                name.to_str()
            )));
        }
        Ok(())
    }

    fn verify_for_web(&self, name: &ServerName<'_>) -> Verdict<()> {
        // rustls reads only the name and the key of a root.
        let sound = self.trust.roots.iter().filter(|der| {
            Certificate::read(der)
                .map_or(true, |root| root.check_time(self.now).is_ok() && self.may_issue(&root, 0))
        });
        let mut roots = rustls::RootCertStore::empty();
        roots.add_parsable_certificates(sound.cloned());
        let own = ParsedCertificate::try_from(self.own)?;
        rustls::client::verify_server_cert_signed_by_trust_anchor(
            &own,
            &roots,
            self.between,
            self.now,
            self.algorithms,
        )?;
        if self.trust.checks_name { rustls::client::verify_server_name(&own, name) } else { Ok(()) }
    }

    fn walk(&self, own: &Certificate<'_>) -> Verdict<()> {
        let all =
            self.trust.roots.iter().map(|der| &**der).chain(self.between.iter().map(|der| &**der));
        let mut all = Vec::from_iter(all.filter_map(|der| Certificate::read(der).ok()));
        // A renewed authority may stand behind its expired self.
        all.sort_by_key(|of| of.check_time(self.now).is_err());
        let mut current = own;
        for depth in 0..CHAIN_MAX {
            current.check_time(self.now)?;
            current.check_extensions()?;
            if self.is_root(current) {
                return self.check_revocation(current, current);
            }
            let issuer = all.iter().find(|of| {
                of.fields.subject() == current.fields.issuer()
                    && self.may_issue(of, depth)
                    && self.has_signed(of, &current.signed)
            });
            let issuer = issuer.ok_or(UnknownIssuer)?;
            self.check_revocation(current, issuer)?;
            current = issuer;
        }
        Err(UnknownIssuer.into())
    }

    fn is_root(&self, of: &Certificate<'_>) -> bool {
        of.fields.subject() == of.fields.issuer()
            && self.trust.roots.iter().any(|root| **root == *of.der)
    }

    /// `depth` counts the authorities below this one.
    fn may_issue(&self, of: &Certificate<'_>, depth: usize) -> bool {
        let Ok(usage) = of.fields.get_extension::<KeyUsage>() else { return false };
        let is_authority = match of.fields.get_extension::<BasicConstraints>() {
            Ok(Some((_, limits))) => {
                limits.ca && limits.path_len_constraint.is_none_or(|max| depth <= max.into())
            }
            Ok(None) => self.is_root(of),
            Err(_) => false,
        };
        is_authority && usage.is_none_or(|(_, usage)| usage.key_cert_sign())
    }

    fn has_signed(&self, issuer: &Certificate<'_>, signed: &Signed<'_>) -> bool {
        let mut fitting =
            self.algorithms.iter().filter(|of| *of.signature_alg_id() == *signed.algorithm.value());
        fitting.any(|of| issuer.verifies(*of, &signed.content, signed.signature))
    }

    fn check_revocation(&self, own: &Certificate<'_>, issuer: &Certificate<'_>) -> Verdict<()> {
        let now = self.now.as_secs();
        let mut is_known = self.trust.revocations.is_empty();
        for der in &self.trust.revocations {
            let signed = Signed::read(der).ok_or(BadEncoding)?;
            let list = signed.revocations().ok_or(BadEncoding)?;
            if list.issuer != *own.fields.issuer() || !self.has_signed(issuer, &signed) {
                continue;
            }
            if list
                .revoked_certificates
                .iter()
                .flatten()
                .any(|of| of.serial_number == *own.fields.serial_number())
            {
                return Err(CertificateError::Revoked.into());
            }
            // A critical extension makes it a partial list.
            is_known |= !list.crl_extensions.iter().flatten().any(|of| of.critical)
                && list.this_update.to_unix_duration().as_secs() <= now
                && list.next_update.is_none_or(|end| now <= end.to_unix_duration().as_secs());
        }
        if is_known { Ok(()) } else { Err(CertificateError::UnknownRevocationStatus.into()) }
    }
}

impl<'a> Certificate<'a> {
    pub(super) fn read(der: &'a [u8]) -> Verdict<Self> {
        let signed = Signed::read(der).ok_or(BadEncoding)?;
        let fields =
            x509_cert::TbsCertificate::from_der(&signed.content).map_err(|_| BadEncoding)?;
        Ok(Self { der, signed, fields })
    }

    pub(super) fn public_key(&self) -> Verdict<Vec<u8>> {
        Ok(self.fields.subject_public_key_info().to_der().map_err(|_| BadEncoding)?)
    }

    pub(super) fn verifies(
        &self,
        algorithm: &dyn Algorithm,
        message: &[u8],
        signature: &[u8],
    ) -> bool {
        let key = self.fields.subject_public_key_info();
        Any::encode_from(&key.algorithm)
            .is_ok_and(|kind| *kind.value() == *algorithm.public_key_alg_id())
            && key
                .subject_public_key
                .as_bytes()
                .is_some_and(|key| algorithm.verify_signature(key, message, signature).is_ok())
    }

    fn check_time(&self, now: UnixTime) -> Verdict<()> {
        let validity = self.fields.validity();
        if now.as_secs() > validity.not_after.to_unix_duration().as_secs() {
            return Err(CertificateError::Expired.into());
        }
        if now.as_secs() < validity.not_before.to_unix_duration().as_secs() {
            return Err(CertificateError::NotValidYet.into());
        }
        Ok(())
    }

    fn check_extensions(&self) -> Verdict<()> {
        let known =
            [BasicConstraints::OID, KeyUsage::OID, ExtendedKeyUsage::OID, SubjectAltName::OID];
        let mut all = self.fields.extensions().into_iter().flatten();
        if all.any(|of| {
            of.extn_id == NameConstraints::OID || of.critical && !known.contains(&of.extn_id)
        }) {
            return Err(CertificateError::UnhandledCriticalExtension.into());
        }
        let purposes = self.fields.get_extension::<ExtendedKeyUsage>().map_err(|_| BadEncoding)?;
        if purposes.is_some_and(|(_, all)| !all.0.contains(&rfc5280::ID_KP_SERVER_AUTH)) {
            return Err(CertificateError::InvalidPurpose.into());
        }
        Ok(())
    }

    /// The common name counts only if no alternative name is of the host's kind.
    fn names(&self, host: &str) -> Verdict<bool> {
        let ip = host.parse().ok().map(|ip| match ip {
            IpAddr::V4(ip) => ip.octets().to_vec(),
            IpAddr::V6(ip) => ip.octets().to_vec(),
        });
        let names = self.fields.get_extension::<SubjectAltName>().map_err(|_| BadEncoding)?;
        let mut has_kind = false;
        let mut fits = false;
        for name in names.into_iter().flat_map(|(_, all)| all.0) {
            if let GeneralName::DnsName(name) = &name {
                has_kind |= ip.is_none();
                fits |= name_fits(name.as_str(), host);
            } else if let GeneralName::IpAddress(own) = &name {
                has_kind |= ip.is_some();
                fits |= ip.as_deref() == Some(own.as_bytes());
            }
        }
        let common = self.fields.subject().iter().find(|of| of.oid == rfc4519::CN && !has_kind);
        Ok(fits
            || common.is_some_and(|of| name_fits(&String::from_utf8_lossy(of.value.value()), host)))
    }
}

impl<'a> Signed<'a> {
    fn read(der: &'a [u8]) -> Option<Self> {
        let [content, algorithm, signature] = Vec::<AnyRef<'a>>::from_der(der).ok()?[..] else {
            return None;
        };
        let signature = signature.decode_as::<BitStringRef<'a>>().ok()?.as_bytes()?;
        Some(Self { content: content.to_der().ok()?, algorithm, signature })
    }

    /// A list of version 1 lacks the field for its version, on which the library insists.
    fn revocations(&self) -> Option<TbsCertList> {
        let mut fields = Vec::<AnyRef<'_>>::from_der(&self.content).ok()?;
        if fields.first()?.tag() != Tag::Integer {
            fields.insert(0, AnyRef::new(Tag::Integer, &[0]).ok()?);
        }
        TbsCertList::from_der(&fields.to_der().ok()?).ok()
    }
}
