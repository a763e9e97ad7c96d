//! Certificates and keys that cannot be used, and what is said about them.

use super::Desk;
use crate::process::Setup;
use rcgen::{
    BasicConstraints, CertificateParams, CertifiedIssuer, ExtendedKeyUsagePurpose, IsCa, KeyPair,
};

fn with_tls(desk: &Desk) -> Setup {
    desk.certify();
    Setup::new(desk.folder.path())
        .with("SERVER__TLS__CERTIFICATE", desk.folder.path().join("tls.pem").display())
        .with("SERVER__TLS__KEY", desk.folder.path().join("tls.key").display())
}

#[test]
fn both_sides_say_why_a_client_certificate_is_refused() {
    let (mut desk, mut params) = (Desk::new(), CertificateParams::default());
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    let authority = CertifiedIssuer::self_signed(params, KeyPair::generate().unwrap()).unwrap();
    let mut params = CertificateParams::new(["loader.test".to_owned()]).unwrap();
    params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth];
    let key = KeyPair::generate().unwrap();
    desk.put("own.pem", params.signed_by(&key, &authority).unwrap().pem() + &key.serialize_pem());
    let server = with_tls(&desk)
        .with("SERVER__TLS__CLIENT_CA", desk.put("clients.pem", authority.pem()))
        .with("SERVER__TLS__CLIENTS", "required")
        .start();
    let line = "whoami --ca tls.pem --certificate own.pem";
    desk.check(server.command(&[]), line, "error: the client certificate");
    let mut lines = server.stop().lines;
    lines.retain(|line| line.contains("certificate was refused"));
    // The command has tried six times.
    assert!((1..6).contains(&lines.len()) && lines[0].contains("key usage"), "{lines:?}");
}

#[test]
fn an_outdated_authority_is_named_as_the_cause() {
    let mut desk = Desk::new();
    let server = with_tls(&desk).start();
    desk.certify();
    desk.check(server.command(&[]), "list --ca tls.pem", "error: does not fit the server's");
    assert!(!desk.printed.contains("check that it runs"), "{}", desk.printed);
}

#[test]
fn a_kind_of_key_that_is_not_supported_is_named() {
    let desk = Desk::new();
    let setup = with_tls(&desk);
    // The start of a P-521 key in PKCS #8, up to the name of its curve.
    let start = "MIHuAgEAMBAGByqGSM49AgEGBSuBBAAj";
    let label = "PRIVATE KEY";
    desk.put("tls.key", format!("-----BEGIN {label}-----\n{start}\n-----END {label}-----\n"));
    setup.refused().says(&["ECDSA P-521, which is not supported"]);
}
