//! Lets `jsonwebtoken` check signatures with ring. Its own backends would each bring a second
//! crypto library.

use jsonwebtoken::crypto::{CryptoProvider, JwtVerifier, KeyUtils};
use jsonwebtoken::errors::ErrorKind;
use jsonwebtoken::signature::{Error, Verifier};
use jsonwebtoken::{Algorithm, DecodingKeyKind};
use ring::hmac;
use ring::signature::{
    ECDSA_P256_SHA256_FIXED, ED25519, RSA_PKCS1_2048_8192_SHA256, RsaPublicKeyComponents,
    UnparsedPublicKey,
};

static PROVIDER: CryptoProvider = CryptoProvider {
    signer_factory: |_, _| Err(ErrorKind::UnsupportedAlgorithm.into()),
    verifier_factory: |algorithm, key| {
        Ok(Box::new(Ring { algorithm: *algorithm, material: key.kind().clone() }))
    },
    // These turn private keys into JWKs, which a server never does.
    key_utils: KeyUtils::new_unimplemented(),
};

struct Ring {
    algorithm: Algorithm,
    material: DecodingKeyKind,
}

pub(super) fn install() {
    // This fails only if the process has a provider already, which serves as well.
    let _installed = PROVIDER.install_default();
}

impl Verifier<Vec<u8>> for Ring {
    fn verify(&self, message: &[u8], signature: &Vec<u8>) -> Result<(), Error> {
        let verified = match (self.algorithm, &self.material) {
            (Algorithm::HS256, DecodingKeyKind::SecretOrDer(bytes)) => {
                hmac::verify(&hmac::Key::new(hmac::HMAC_SHA256, bytes), message, signature)
            }
            (Algorithm::EdDSA, DecodingKeyKind::SecretOrDer(bytes)) => {
                UnparsedPublicKey::new(&ED25519, bytes).verify(message, signature)
            }
            (Algorithm::ES256, DecodingKeyKind::SecretOrDer(bytes)) => {
                UnparsedPublicKey::new(&ECDSA_P256_SHA256_FIXED, bytes).verify(message, signature)
            }
            (Algorithm::RS256, DecodingKeyKind::RsaModulusExponent { n, e }) => {
                // Some issuers put a zero in front of the modulus, and ring refuses that.
                let key =
                    RsaPublicKeyComponents { n: n.strip_prefix(&[0]).unwrap_or(n), e: &e[..] };
                key.verify(&RSA_PKCS1_2048_8192_SHA256, message, signature)
            }
            _ => return Err(Error::new()),
        };
        verified.map_err(|_| Error::new())
    }
}

impl JwtVerifier for Ring {
    fn algorithm(&self) -> Algorithm {
        self.algorithm
    }
}
