//! Certificates and handshakes that a process's ports must refuse, at once or after a revocation.

use std::fs;
use std::io;
use std::sync::Arc;
use std::time::{Duration, Instant};

use muniment_peer::tls::Credentials;
use muniment_proto::v1;
use muniment_proto::v1::ledger_service_client::LedgerServiceClient;
use rustix::process::Signal;
use rustls_pki_types::pem::PemObject as _;
use rustls_pki_types::{CertificateDer, PrivateKeyDer, ServerName, UnixTime};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio::time::timeout;
use tokio_rustls::TlsConnector;
use tokio_rustls::rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use tokio_rustls::rustls::version::TLS13;
use tokio_rustls::rustls::{ClientConfig, DigitallySignedStruct, Error, SignatureScheme};

use crate::authority::{CertificateSpec, Issued};
use crate::ledger::{Ledger, TIMEOUT, until};

/// An HTTP/2 client's first bytes: the preface and empty SETTINGS (RFC 9113 3.4).
const HELLO: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0";
/// ClientHello extensions: P-256, ECDSA with SHA-256.
const GROUPS_AND_SIGNATURES: &[u8] = &[0, 16, 0, 10, 0, 4, 0, 2, 0, 23, 0, 13, 0, 4, 0, 2, 4, 3];
/// How soon a revoked certificate's connections are cut.
const CUT_WITHIN: Duration = Duration::from_secs(5);

/// A client that accepts any server certificate and presents `issued`, if any.
fn unverifying_client(issued: Option<&Issued>) -> ClientConfig {
    let builder = ClientConfig::builder_with_provider(muniment_io::tls::provider());
    let builder = builder.with_protocol_versions(&[&TLS13]).expect("a version");
    let builder = builder.dangerous().with_custom_certificate_verifier(Arc::new(NoVerification));
    let mut config = match issued {
        None => builder.with_no_client_auth(),
        Some(Issued { certificate, key }) => {
            let chain = CertificateDer::pem_file_iter(certificate).expect("PEM").collect::<Result<_, _>>();
            let key = PrivateKeyDer::from_pem_file(key).expect("PEM");
            builder.with_client_auth_cert(chain.expect("PEM"), key).expect("a pair")
        }
    };
    config.alpn_protocols = vec![b"h2".to_vec()];
    config
}

/// Connects, sends `HELLO`, and returns the number of bytes received.
async fn hello(config: ClientConfig, address: &str) -> io::Result<usize> {
    let talk = async {
        let stream = TcpStream::connect(address).await?;
        let name = ServerName::try_from("127.0.0.1").expect("a name");
        let mut stream = TlsConnector::from(Arc::new(config)).connect(name, stream).await?;
        stream.write_all(HELLO).await?;
        stream.read(&mut [0; 64]).await
    };
    timeout(TIMEOUT, talk).await.expect("it is answered or refused")
}

/// Checks that offering only TLS 1.2 gets a `protocol_version` alert (RFC 8446 4.2.1, 6.2: alert 70).
async fn check_tls_1_2(address: &str) {
    let hello = [&[3, 3][..], &[0x5a; 32], &[0, 0, 2, 0xc0, 0x2b, 1, 0], GROUPS_AND_SIGNATURES].concat();
    let length = u8::try_from(hello.len()).expect("a short hello");
    let record = [&[0x16, 3, 1, 0, length + 4, 1, 0, 0, length][..], &hello].concat();
    let mut stream = TcpStream::connect(address).await.expect("the port is open");
    stream.write_all(&record).await.expect("sent");
    let mut response = Vec::new();
    let ended = timeout(TIMEOUT, stream.read_to_end(&mut response)).await.expect("the member ends it");
    assert!(ended.is_ok() && response == [0x15, 3, 3, 0, 2, 2, 70], "{ended:?}: {response:?}");
}

/// Checks that the client gets a response if `is_accepted`, and a TLS alert otherwise.
async fn check(what: &str, is_accepted: bool, config: ClientConfig, address: &str) {
    let result = hello(config, address).await;
    let alert = |error: &io::Error| error.to_string().contains("received fatal alert");
    let as_expected = match &result {
        Ok(bytes) => is_accepted && *bytes > 0,
        Err(error) => !is_accepted && alert(error),
    };
    assert!(as_expected, "{what}: {result:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn only_a_bureau_s_own_certificate_of_the_right_role_gets_in_at_each_port_of_a_process() {
    let ledger = Ledger::bootstrap().await;
    let (client, node) = (ledger.uri(1, "client"), ledger.uri(1, "node"));
    let named = CertificateSpec::named(&client);
    let two = CertificateSpec { uris: vec![client.clone(), ledger.uri(2, "client")], ..named.clone() };
    let common_name = CertificateSpec { uris: Vec::new(), common_name: client, ..named.clone() };
    let public = ledger.endpoint(0);
    let rows = [
        ("a good certificate", true, 1, named.clone()),
        ("expired", false, 1, CertificateSpec { until: 2024, ..named.clone() }),
        ("minted by another bureau's CA", false, 0, named.clone()),
        ("two URIs", false, 1, two),
        ("only a common name", false, 1, common_name),
        ("a node's", false, 1, CertificateSpec::named(&node)),
    ];
    for (what, is_accepted, authority, spec) in rows {
        let issued = ledger.issue(authority, what, &spec);
        check(what, is_accepted, unverifying_client(Some(&issued)), &public).await;
    }
    check("no certificate", false, unverifying_client(None), &public).await;
    let good = ledger.issue(1, "good", &named);
    check_tls_1_2(&public).await;

    let peer = &ledger.founding.founders[0].contact.peer_address;
    let refused =
        async || ledger.metric(0, "muniment_peer_connections_closed_total{reason=\"handshake\"}").await;
    let before = refused().await;
    let of_node = ledger.issue(1, "node", &CertificateSpec::named(&node));
    check("a node's, at the peer port", true, unverifying_client(Some(&of_node)), peer).await;
    check("a client's, at the peer port", false, unverifying_client(Some(&good)), peer).await;
    check("no certificate, at the peer port", false, unverifying_client(None), peer).await;
    check_tls_1_2(peer).await;
    until(async || (refused().await >= before + 3.0).then_some(())).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_certificate_that_is_revoked_loses_its_open_watch_on_sighup_and_no_other_does() {
    let mut ledger = Ledger::bootstrap().await;
    let list = ledger.dir.path().join("wuhu.crl");
    fs::write(&list, ledger.revocation_list(2, 1, &[])).expect("written");
    ledger.kill(0);
    ledger.start_with(0, &[&format!("crls=3={}", list.display())]);
    ledger.submit(&ledger.client(0), 2, muniment_proto::submission::Level::Cosigned).await;

    let ends = ledger.metric(0, "muniment_revocation_lists_expiry_timestamp_seconds").await;
    assert!((ends - 4_102_444_800.0).abs() < 0.5, "the beginning of 2100, not {ends}");

    let mut watches = Vec::new();
    for serial in [501, 502] {
        let spec = CertificateSpec { serial, ..CertificateSpec::named(&ledger.uri(2, "client")) };
        let issued = ledger.issue(2, &format!("serial {serial}"), &spec);
        let credentials = Credentials::load(&issued.certificate, &issued.key).expect("a pair");
        let dialler = ledger.dialler_to(&credentials, 0, ledger.endpoint(0));
        let mut service = LedgerServiceClient::new(dialler.channel().await.expect("a connection"));
        let watch = service.watch_records(v1::WatchRecordsRequest::default()).await.expect("it begins");
        let mut watch = watch.into_inner();
        watch.message().await.expect("it goes on").expect("a message");
        watches.push((watch, service, issued));
    }
    fs::write(&list, ledger.revocation_list(2, 2, &[501])).expect("written");
    let signalled_at = Instant::now();
    ledger.signal(0, Signal::HUP);
    let (cut, _, revoked) = &mut watches[0];
    let ended = async { while let Ok(Some(_)) = cut.message().await {} };
    timeout(CUT_WITHIN, ended).await.unwrap_or_else(|_| panic!("open after {:?}", signalled_at.elapsed()));
    check("revoked", false, unverifying_client(Some(revoked)), &ledger.endpoint(0)).await;
    let (kept, service, _) = &mut watches[1];
    service.get_statistics(v1::GetStatisticsRequest::default()).await.expect("the other is served");
    ledger.submit(&ledger.client(0), 3, muniment_proto::submission::Level::Cosigned).await;
    kept.message().await.expect("it goes on").expect("a message");

    // Another bureau's list in this file must be refused: it would lock out all this bureau's certificates.
    fs::write(&list, ledger.revocation_list(1, 3, &[])).expect("written");
    let refused = async || ledger.metric(0, "muniment_revocation_lists_refused").await == 1.0;
    until(async || refused().await.then_some(())).await;
    service.get_statistics(v1::GetStatisticsRequest::default()).await.expect("the lists in use stay");
}

#[derive(Debug)]
struct NoVerification;

impl ServerCertVerifier for NoVerification {
    fn verify_server_cert(
        &self,
        _: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        _: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        Ok(HandshakeSignatureValid::assertion())
    }

    fn verify_tls13_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        Ok(HandshakeSignatureValid::assertion())
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        vec![SignatureScheme::ECDSA_NISTP256_SHA256]
    }
}
