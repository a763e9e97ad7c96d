//! TLS, its reload, and client certificates as users.

use super::{client, fails, write_file};
use crate::serving::TestServer;
use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, DnType, IsCa, KeyPair};
use rustls::{ClientConfig, RootCertStore, SupportedProtocolVersion};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use tempfile::TempDir;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;
use vicinal_client::proto as v1;
use vicinal_client::{Client, ClientBuilder, Code, Retry};
use vicinal_config::{ClientCertificates, Config};

/// An authority with the folder of a server's files.
pub(super) struct Authority {
    issuer: CertifiedIssuer<'static, KeyPair>,
    folder: TempDir,
}

impl Authority {
    pub(super) fn new(name: &str) -> Self {
        let mut params = CertificateParams::default();
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        params.distinguished_name.push(DnType::CommonName, name);
        let issuer = CertifiedIssuer::self_signed(params, KeyPair::generate().unwrap()).unwrap();
        Self { issuer, folder: tempfile::tempdir().unwrap() }
    }

    fn issue(&self, name: &str) -> (rcgen::Certificate, String) {
        let (key, params) =
            (KeyPair::generate().unwrap(), CertificateParams::new([name.to_owned()]).unwrap());
        (params.signed_by(&key, &self.issuer).unwrap(), key.serialize_pem())
    }

    pub(super) fn put(&self, name: &str, text: &str) -> std::path::PathBuf {
        let path = self.folder.path().join(name);
        write_file(&path, &format!("\u{feff}{}", text.replace('\n', "\r\n")));
        path
    }

    pub(super) fn configure(&self, config: &mut Config, clients: ClientCertificates) {
        let (certificate, key) = self.issue(&config.server.address.ip().to_string());
        let tls = &mut config.server.tls;
        (tls.certificate, tls.key) =
            (self.put("certificate", &certificate.pem()), self.put("key", &key));
        (tls.client_ca, tls.clients) = (self.put("ca", &self.issuer.pem()), clients);
    }

    pub(super) fn trusting(&self) -> ClientBuilder {
        Client::builder()
            .ca(self.issuer.pem())
            .retry(Retry::NEVER)
            .connect_timeout(Duration::from_secs(30))
    }

    pub(super) fn showing(&self, issuer: &Self, name: &str) -> ClientBuilder {
        let (certificate, key) = issuer.issue(name);
        self.trusting().certificate(certificate.pem(), key)
    }

    pub(super) async fn handshake(
        &self,
        address: SocketAddr,
        version: &'static SupportedProtocolVersion,
    ) -> TlsStream<TcpStream> {
        let mut roots = RootCertStore::empty();
        roots.add(self.issuer.der().clone()).unwrap();
        #[expect(deprecated, reason = "see rustls in Cargo.toml")]
        let provider = Arc::new(rustls::crypto::ring::default_provider());
        let builder = ClientConfig::builder_with_provider(provider)
            .with_protocol_versions(&[version])
            .unwrap();
        let mut config = builder.with_root_certificates(roots).with_no_client_auth();
        config.alpn_protocols = vec![b"h2".to_vec(), b"http/1.1".to_vec()];
        let stream = TcpStream::connect(address).await.unwrap();
        TlsConnector::from(Arc::new(config)).connect(address.ip().into(), stream).await.unwrap()
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn twenty_changes_of_certificates_under_load_lose_no_request() {
    let authority = Authority::new("ours");
    let server =
        TestServer::start_with(|config| authority.configure(config, ClientCertificates::Optional))
            .await;
    let (address, (answered, mut answers)) =
        (server.running.grpc_addr(), tokio::sync::mpsc::unbounded_channel());
    for _ in 0..3 {
        let (builder, answered) = (authority.trusting(), answered.clone());
        let lasting = client(&server, builder.clone()).await;
        tokio::spawn(async move {
            let fresh = async || builder.clone().connect(&address.to_string()).await?.list().await;
            while answered.send(lasting.list().await.and(fresh().await)).is_ok() {}
        });
    }
    for change in 0..20 {
        let (certificate, key) = authority.issue("127.0.0.1");
        // Between the two files, certificate and key do not fit together.
        for (file, text) in [("certificate", certificate.pem()), ("key", key)] {
            authority.put(file, &text);
            server.running.reload().await;
            let stream = authority.handshake(address, rustls::ALL_VERSIONS[change % 2]).await;
            let session = stream.get_ref().1;
            assert_eq!(session.alpn_protocol(), Some(&b"h2"[..]));
            assert_eq!(
                session.peer_certificates().unwrap()[0] == *certificate.der(),
                file == "key"
            );
            for _ in 0..answers.len() + 4 {
                answers.recv().await.unwrap().expect("no request is lost");
            }
        }
    }
    let mut stream = authority.handshake(server.running.http_addr(), rustls::ALL_VERSIONS[0]).await;
    stream.write_all(b"GET /metrics HTTP/1.0\r\n\r\n").await.unwrap();
    let mut metrics = String::new();
    stream.read_to_string(&mut metrics).await.unwrap();
    assert!(metrics.contains("vicinal_reload_failures_total{setting=\"server.tls\"}"), "{metrics}");
    assert!(metrics.contains("vicinal_tls_certificate_left_seconds{port=\"grpc\"}"));
}

#[tokio::test]
async fn a_certificate_is_the_user_that_it_names_until_its_authority_is_withdrawn() {
    let (ours, other) = (Authority::new("ours"), Authority::new("other"));
    let server = TestServer::start_with(|config| {
        ours.configure(config, ClientCertificates::Required);
        config.server.connection_age_ms = 1_000;
    })
    .await;
    let address = server.running.grpc_addr().to_string();
    let who = async |builder: ClientBuilder| builder.connect(&address).await?.who_am_i().await;
    fails(who(Client::builder()).await, Code::Unauthenticated, "needs TLS");
    fails(who(other.trusting()).await, Code::Unavailable, "--ca");
    for unwelcome in [ours.trusting(), ours.showing(&other, "ada.test")] {
        fails(who(unwelcome).await, Code::Unavailable, "");
    }
    assert_eq!(server.http("/readyz").await.0, 200, "probes need no TLS");
    let ada = client(&server, ours.showing(&ours, "ada.test")).await;
    let (roles, certificate_names) = (vec!["admin".into()], vec!["ada.test".into()]);
    let request = v1::CreateUserRequest {
        name: "ada".into(),
        roles,
        certificate_names,
        ..Default::default()
    };
    ada.create_user(request).await.unwrap();
    assert_eq!(who(ours.showing(&ours, "ada.test")).await.unwrap().caller, "certificate:ada");
    fails(who(ours.showing(&ours, "ada")).await, Code::Unauthenticated, "names no user");
    ours.put("ca", &other.issuer.pem());
    server.running.reload().await;
    let ends = async { while ada.who_am_i().await.is_ok() {} };
    tokio::time::timeout(Duration::from_secs(30), ends).await.expect("the old connection ends");
    who(ours.showing(&other, "ada.test")).await.unwrap();
}
