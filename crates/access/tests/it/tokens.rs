//! JWTs of all four algorithms.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use ring::hmac;
use ring::rand::SystemRandom;
use ring::signature::{
    ECDSA_P256_SHA256_FIXED_SIGNING, EcdsaKeyPair, Ed25519KeyPair, KeyPair as _,
};
use serde_json::{Value as Json, json};
use vicinal_access::{TokenRules, TokenVerifier};
use vicinal_filter::Value;
use vicinal_types::{Error, Result};

/// Made once with `openssl dgst -sign`, since ring cannot make RSA keys.
const RSA_MODULUS: &str = "2FHbpifLvtsbYjecea5icUDd1ePJSEGDgHnKoKmqdCuAdSP9ug5XgOUMdzGXeOXdxKro0V4HAgVMuRfPh8ypsn3MRJfkgpHPWFdQn-yAA-dDh8LGrxM40na7z7k6pX9PlBmPb0Z8sjs8V2xjVU5xSG-fbf8DN8PlslFtHGlQStrexv3B_kX0A9IkgJtgVDW01EMEk49TI5ODfUeyrMX0ovgPz8y4RUZmUx1MlvNr_oTTb4sCkEoUubd0NQlBYfIAUf1X-P94Fs3x4ikhbqgJ1pTsnwcF_9uJP_N4zAPui7nSU88ImSAD72Hv4ZiHXQ75nd-DTKvOPFOHa6VKua5mDQ";
const RSA_TOKEN: &str = "eyJhbGciOiJSUzI1NiIsImtpZCI6IjEifQ.eyJpc3MiOiJpZHAiLCJhdWQiOiJkYiIsImV4cCI6MjAwMCwicmVhbG0iOnsicm9sZXMiOlsicmVhZGVyIl19LCJodHRwczovL2EudGVzdC9vcmciOjd9.hbjQF-8x4xoSyzS21kXxs2j9NZomCXAtfb1ECkVCeRAVuikeT5PqycWRDVxn7Ux8nz3exKabuTsJkCou3s3X5SS4Q5B4nye8p_d5n75dktYSLJQKXrWTzv8lvIEN---hR_OdxdJ7OMsJ3S6cT7bdeIjqh2LVnDauV660XHqNGs5440oEc9MACP4ksa8jikC-UUq_GNDeshmutgB9SycWnBE9roXKMnmnB5yt5wbKi0SbGPx3D7P8XqJ2BX1gfiK4S0NnDiMGGhiCoNsKVdzFMvbQKirwbVjkNxH6mtZFod0OMwlQOsYUMygJASTAE8_R4i4gFcMCKxwiM_5LHdnBCA";

const SHARED: [u8; 32] = [7; 32];
const NOW_US: u64 = 1_000_000_000;

fn text(bytes: impl AsRef<[u8]>) -> String {
    URL_SAFE_NO_PAD.encode(bytes)
}

fn verifier(keys: &Json) -> Result<TokenVerifier> {
    let rules = TokenRules {
        issuer: "idp".into(),
        audience: "db".into(),
        roles_claim: "realm.roles".into(),
        claims: [("tenant".into(), "https://a.test/org".into())].into(),
    };
    TokenVerifier::new(&json!({ "keys": keys }).to_string().into(), rules)
}

fn payload() -> Json {
    json!({ "iss": "idp", "aud": ["db"], "exp": 2_000, "realm": { "roles": ["reader"] }, "https://a.test/org": 7 })
}

fn token<S: AsRef<[u8]>>(algorithm: &str, payload: &Json, sign: impl Fn(&[u8]) -> S) -> String {
    let signed =
        format!("{}.{}", text(json!({ "alg": algorithm }).to_string()), text(payload.to_string()));
    format!("{signed}.{}", text(sign(signed.as_bytes())))
}

fn shared_token(payload: &Json, shared: &[u8]) -> String {
    token("HS256", payload, |message| {
        hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, shared), message)
    })
}

#[test]
fn each_algorithm_accepts_its_signature_and_no_other() {
    let (random, curve) = (SystemRandom::new(), &ECDSA_P256_SHA256_FIXED_SIGNING);
    let edwards = Ed25519KeyPair::from_seed_unchecked(&[1; 32]).unwrap();
    let stored = EcdsaKeyPair::generate_pkcs8(curve, &random).unwrap();
    let p256 = EcdsaKeyPair::from_pkcs8(curve, stored.as_ref(), &random).unwrap();
    let (x, y) = p256.public_key().as_ref()[1..].split_at(32);
    let verifier = verifier(&json!([
        { "kty": "RSA", "use": "enc", "alg": "RSA-OAEP" },
        { "kty": "oct", "k": text([8; 32]) },
        { "kty": "oct", "k": text(SHARED) },
        { "kty": "OKP", "crv": "Ed25519", "x": text(edwards.public_key()) },
        { "kty": "EC", "crv": "P-256", "x": text(x), "y": text(y) },
        { "kty": "RSA", "alg": "RS256", "kid": "1", "n": RSA_MODULUS, "e": "AQAB" },
    ]))
    .unwrap();
    for token in [
        shared_token(&payload(), &SHARED),
        token("EdDSA", &payload(), |message| edwards.sign(message)),
        token("ES256", &payload(), |message| p256.sign(&random, message).unwrap()),
        RSA_TOKEN.to_owned(),
    ] {
        let profile = &verifier.verify(&token, NOW_US).unwrap().profile;
        assert_eq!(profile.roles, ["reader"]);
        assert_eq!(profile.claims["tenant"], Value::Int(7));
        assert!(verifier.verify(&token, 3 * NOW_US).is_err(), "a remembered token expires, too");
        let changed =
            token.replace(token.split('.').nth(1).unwrap(), &text(format!("{} ", payload())));
        assert!(verifier.verify(&changed, NOW_US).is_err());
    }
    let by_public_key = shared_token(&payload(), edwards.public_key().as_ref());
    for wrong in [by_public_key, token("none", &payload(), |_| []), "a.b".to_owned()] {
        assert!(verifier.verify(&wrong, NOW_US).is_err(), "{wrong}");
    }
}

#[test]
fn a_header_cannot_hide_its_depth_in_strings() {
    let verifier = verifier(&json!([{ "kty": "oct", "k": text(SHARED) }])).unwrap();
    let verify = |key: &str| {
        let header = format!(r#"{{"alg":"HS256","more":{{"{key}":"[]"}}}}"#);
        let signed = format!("{}.{}", text(header), text(payload().to_string()));
        let tag = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, &SHARED), signed.as_bytes());
        verifier.verify(&format!("{signed}.{}", text(tag)), NOW_US)
    };
    assert!(verify("plain").is_ok());
    for key in ["$serde_json::private::RawValue", r"\u0024serde_json::private::RawValue"] {
        assert!(verify(key).is_err(), "{key}");
    }
}

#[test]
fn issuer_audience_and_times_must_be_right() {
    let verifier = verifier(&json!([{ "kty": "oct", "k": text(SHARED) }])).unwrap();
    for (name, value, expected) in [
        ("iss", json!("other"), "auth.jwt.issuer"),
        ("aud", json!("other"), "auth.jwt.audience"),
        ("exp", json!(900), "expired"),
        ("nbf", json!(1_100), "not valid yet"),
        ("iss", Json::Null, "lacks"),
        ("aud", Json::Null, "lacks"),
        ("exp", Json::Null, "lacks"),
    ] {
        let mut payload = payload();
        payload[name] = value;
        payload.as_object_mut().unwrap().retain(|_, value| !value.is_null());
        let error =
            Error::from(verifier.verify(&shared_token(&payload, &SHARED), NOW_US).unwrap_err());
        assert!(error.message().contains(expected), "{name}: {error}");
    }
}

#[test]
fn unusable_key_sets_are_refused_without_quoting_them() {
    for keys in [
        json!("planted"),
        json!([{ "kty": "oct", "k": "plantedA" }]),
        json!([{ "kty": "RSA", "n": "planted" }]),
    ] {
        let error = verifier(&keys).err().expect("no usable key").to_string();
        assert!(!error.contains("planted"), "{error}");
    }
}

#[test]
fn names_with_dots_are_found_and_the_keys_of_an_object_are_roles() {
    let keys = json!({ "keys": [{ "kty": "oct", "k": text(SHARED) }] }).to_string();
    let token = shared_token(
        &json!({
            "iss": "idp", "aud": "db", "exp": 2_000,
            "kubernetes.io": { "namespace": "a" },
            "access": { "db.example.com": { "roles": ["a"] }, "db": { "roles": "b" } },
            "https://example.com/meta": { "tenant": "a" },
            "urn:roles": { "a": { "1": "example.com" }, "admin": false },
            "x.y": { "other": 1 }, "x": { "y": { "z": "a" } },
        }),
        &SHARED,
    );
    for path in [
        "kubernetes.io.namespace",
        "access.db.example.com.roles",
        "https://example.com/meta.tenant",
        "urn:roles",
        "x.y.z",
    ] {
        let rules = TokenRules {
            issuer: "idp".into(),
            audience: "db".into(),
            roles_claim: path.into(),
            claims: [].into(),
        };
        let verifier = TokenVerifier::new(&keys.clone().into(), rules).unwrap();
        assert_eq!(verifier.verify(&token, NOW_US).unwrap().profile.roles, ["a"], "{path}");
    }
}

#[test]
fn a_broken_key_leaves_the_others_usable() {
    let verifier = verifier(&json!([
        { "kty": "RSA", "n": format!("{RSA_MODULUS}=="), "e": "AQAB" },
        { "kty": "EC", "crv": "P-256" },
        { "kty": "oct", "k": "AAAA" },
        { "kty": "oct", "k": text(SHARED) },
    ]));
    verifier.unwrap().verify(&shared_token(&payload(), &SHARED), NOW_US).unwrap();
}

#[test]
fn an_algorithm_that_is_not_supported_is_named() {
    let known = verifier(&json!([{ "kty": "oct", "k": text(SHARED) }])).unwrap();
    for name in ["ES384", "ES512", "PS256"] {
        let refusal = known.verify(&token(name, &payload(), |_| [1]), NOW_US).unwrap_err();
        let of_set = verifier(&json!([{ "kty": "RSA", "alg": name }])).err().unwrap();
        for error in [Error::from(refusal), of_set] {
            assert!(
                error.message().contains(&format!("{name}, which is not supported")),
                "{error}"
            );
        }
    }
}
