//! Authenticates members: TLS 1.3, the node's SPIFFE name, and the CA of that name's bureau.
//!
//! A node's certificate has exactly one URI, `spiffe://<trust domain>/node/<name>` (X509-SVID 2). The trust
//! domain selects *one* CA, so no bureau can certify another's nodes. Host and common names are ignored.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use hyper_util::rt::TokioIo;
use muniment_core::acts_for::{ActsFor, ActsForError};
use muniment_io::{dial, pem};
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{Resumption, verify_server_cert_signed_by_trust_anchor};
use rustls::crypto::{CryptoProvider, WebPkiSupportedAlgorithms, verify_tls13_signature};
use rustls::server::ParsedCertificate;
use rustls::version::TLS13;
use rustls::{
    AlertDescription, CertificateError, ClientConfig, DigitallySignedStruct, Error, OtherError,
    PeerMisbehaved, RootCertStore, SignatureScheme,
};
use rustls_pki_types::{CertificateDer, ServerName, UnixTime};
use thiserror::Error as ThisError;
use tokio::net::TcpStream;
use tokio::sync::oneshot;
use tokio::time::timeout;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;
use x509_parser::extensions::GeneralName;
use x509_parser::parse_x509_certificate;

use crate::first_frame::FirstFrame;
use crate::identity::Identity;
use crate::options::{Options, OptionsError};

/// The timeout for a connection, including its handshake.
const DIAL_TIMEOUT: Duration = Duration::from_secs(3);

/// Why connecting to a member failed. No call was sent.
#[derive(Clone, Debug, ThisError)]
pub enum DialError {
    /// A network error, or a TLS alert from the member.
    #[error("{0}")]
    Io(String),
    /// The member did not respond in time.
    #[error("not connected within {} ms", .0.as_millis())]
    TimedOut(Duration),
    /// The member sent a TLS alert about the client's certificate.
    #[error("the member refused this client's certificate: {0}; {CHECK_CERTIFICATE}")]
    CertificateRefused(String),
    /// The member closed the connection before it accepted a call.
    #[error(
        "the member closed the connection before accepting a call: it is shutting down, or at its \
         connection limit in total or for this bureau"
    )]
    Closed,
}

/// What to do about [`DialError::CertificateRefused`].
pub(crate) const CHECK_CERTIFICATE: &str = "check that the certificate was issued by your bureau's CA for its trust domain, and is neither expired \
     nor revoked; a certificate from `muniment outside request` works once a majority has admitted it";

#[derive(Debug, ThisError)]
pub(crate) enum CertificateNameError {
    #[error("cannot parse the certificate: {0}")]
    Malformed(String),
    #[error("the certificate's URI must be spiffe://<trust domain>/node/<name>, not {0:?}")]
    Name(String),
    #[error("the certificate's scope is invalid: {0}")]
    Scope(#[from] ActsForError),
    #[error("no CA is configured for the node's trust domain {0:?}")]
    UnknownDomain(String),
}

#[derive(Clone)]
pub(crate) struct Dialler {
    config: Arc<ClientConfig>,
    identity: Arc<Identity>,
}

/// A connection to a member with a valid certificate.
pub(crate) struct Dialled {
    pub(crate) io: TokioIo<FirstFrame<TlsStream<TcpStream>>>,
    /// Reports whether the member accepted the connection, once HTTP/2 runs over it.
    pub(crate) first_frame: oneshot::Receiver<Result<(), DialError>>,
    /// The trust domain of the member's certificate.
    pub(crate) trust_domain: Option<String>,
}

impl Dialler {
    /// Reads the caller's certificate and key, and the authorities.
    pub(crate) fn new(options: &Options) -> Result<Self, OptionsError> {
        let provider = muniment_io::tls::provider();
        let identity = Identity::read(&options.identity, &provider)?;

        let mut authorities = BTreeMap::new();
        for authority in &options.authorities {
            let domain = authority.trust_domain.clone().unwrap_or_else(|| identity.trust_domain.clone());
            let mut roots = RootCertStore::empty();
            for certificate in certificates(&authority.ca)? {
                roots.add(certificate).map_err(|error| fault(&authority.ca, &error))?;
            }
            if authorities.insert(domain.clone(), roots).is_some() {
                return Err(OptionsError::TwoAuthorities(domain));
            }
        }

        if authorities.is_empty() {
            return Err(OptionsError::NoAuthority);
        }

        let verifier = NodeVerifier::new(authorities, &provider);
        let mut config = ClientConfig::builder_with_provider(provider)
            .with_protocol_versions(&[&TLS13])?
            .dangerous()
            .with_custom_certificate_verifier(Arc::new(verifier))
            .with_client_cert_resolver(Arc::<Identity>::clone(&identity));
        config.alpn_protocols = vec![b"h2".to_vec()];
        config.resumption = Resumption::disabled();

        Ok(Self { config: Arc::new(config), identity })
    }

    /// Whether the certificate is that of a bureau without a member.
    pub(crate) fn is_outside(&self) -> bool {
        self.identity.is_outside()
    }

    /// The name and the scope in a department's certificate.
    pub(crate) fn department(&self) -> Option<&(String, ActsFor)> {
        self.identity.department.as_ref()
    }

    /// The trust domain of the client's certificate.
    pub(crate) fn trust_domain(&self) -> &str {
        &self.identity.trust_domain
    }

    /// Dials a member with the certificate that is in the files now, within `limit` and [`DIAL_TIMEOUT`].
    pub(crate) async fn dial(&self, address: &str, limit: Duration) -> Result<Dialled, DialError> {
        let limit = limit.min(DIAL_TIMEOUT);
        timeout(limit, self.connect(address)).await.unwrap_or(Err(DialError::TimedOut(limit)))
    }

    async fn connect(&self, address: &str) -> Result<Dialled, DialError> {
        self.identity.refresh();
        let stream = dial::connect(address).await?;
        stream.set_nodelay(true)?;
        let name = server_name(address);
        let stream = TlsConnector::from(Arc::clone(&self.config)).connect(name, stream).await?;
        let (_, session) = stream.get_ref();
        let leaf = session.peer_certificates().and_then(|chain| chain.first());
        let domain = leaf.and_then(|leaf| uri_of(leaf).and_then(|uri| trust_domain(&uri, Some("node"))).ok());
        let (stream, first_frame) = FirstFrame::new(stream);
        Ok(Dialled { io: TokioIo::new(stream), first_frame, trust_domain: domain })
    }
}

/// The SNI name: the endpoint's host, for routing by proxies. IP addresses are not sent. Neither is verified.
fn server_name(address: &str) -> ServerName<'static> {
    let host = address.rsplit_once(':').map_or(address, |(host, _)| host);
    ServerName::try_from(host.to_owned()).unwrap_or_else(|_| std::net::Ipv4Addr::UNSPECIFIED.into())
}

impl From<io::Error> for DialError {
    fn from(error: io::Error) -> Self {
        Self::of(&error)
    }
}

impl DialError {
    /// Classifies a stream error that occurs before the member has sent any HTTP data.
    pub(crate) fn of(error: &io::Error) -> Self {
        let cause = error.get_ref().and_then(|error| error.downcast_ref::<Error>());
        match cause {
            Some(Error::AlertReceived(alert)) => match refused_certificate(*alert) {
                Some(why) => Self::CertificateRefused(why),
                None => Self::Io(error.to_string()),
            },
            _ if error.kind() == io::ErrorKind::UnexpectedEof => Self::Closed,
            _ => Self::Io(muniment_io::tls::handshake_fault(error)),
        }
    }
}

/// What an alert says about the caller's certificate (RFC 8446 6.2); none if it is about something else.
fn refused_certificate(alert: AlertDescription) -> Option<String> {
    let why = match alert {
        AlertDescription::CertificateExpired => "it has expired, or is not valid yet",
        AlertDescription::CertificateRevoked => "it is revoked",
        AlertDescription::UnknownCA => {
            "its issuer is not the CA of the bureau that it names, or an intermediate CA's certificate is \
             missing after it in its file"
        }
        AlertDescription::CertificateRequired => "none was presented",
        AlertDescription::AccessDenied => "access is denied",
        AlertDescription::CertificateUnknown => {
            "it is invalid, or its name or role is not allowed on this port"
        }
        AlertDescription::BadCertificate
        | AlertDescription::UnsupportedCertificate
        | AlertDescription::DecryptError => return Some(format!("it is invalid ({alert:?})")),
        _ => return None,
    };

    Some(format!("{why} ({alert:?})"))
}

pub(crate) fn fault(file: &std::path::Path, reason: &dyn std::fmt::Display) -> OptionsError {
    OptionsError::File { file: file.to_owned(), reason: reason.to_string() }
}

/// The certificates of a PEM file, at least one.
pub(crate) fn certificates(file: &std::path::Path) -> Result<Vec<CertificateDer<'static>>, OptionsError> {
    pem::certificates(file).map_err(|reason| fault(file, &reason))
}

/// The one URI among a certificate's names.
pub(crate) fn uri_of(der: &CertificateDer<'_>) -> Result<String, CertificateNameError> {
    let (rest, certificate) =
        parse_x509_certificate(der).map_err(|error| CertificateNameError::Malformed(error.to_string()))?;
    if !rest.is_empty() {
        return Err(CertificateNameError::Malformed(format!("{} trailing bytes", rest.len())));
    }

    // This also fails if the extension occurs twice.
    let names = certificate
        .subject_alternative_name()
        .map_err(|error| CertificateNameError::Malformed(error.to_string()))?;
    let names = names.map_or(&[][..], |extension| &extension.value.general_names);
    if names.iter().any(|name| matches!(name, GeneralName::Invalid(..))) {
        // It might be a URI that different parsers read differently.
        return Err(CertificateNameError::Malformed("it has a malformed name".to_owned()));
    }

    let uris =
        names.iter().filter_map(|name| if let GeneralName::URI(uri) = name { Some(*uri) } else { None });
    let uris: Vec<&str> = uris.collect();
    let [uri] = uris[..] else {
        return Err(CertificateNameError::Malformed(format!("it has {} URI names", uris.len())));
    };
    Ok(uri.to_owned())
}

/// The trust domain of a canonical `spiffe://<trust domain>/<role>/<name>`. A given `role` must match.
pub(crate) fn trust_domain(uri: &str, role: Option<&str>) -> Result<String, CertificateNameError> {
    let wrong = || CertificateNameError::Name(uri.chars().take(120).collect());
    let (id, acts_for) = ActsFor::split_uri(uri)?;
    // Neither a node nor an outside bureau has a scope.
    if role.is_some() && acts_for.is_some() {
        return Err(wrong());
    }
    let parts: Vec<&str> = id.strip_prefix("spiffe://").ok_or_else(wrong)?.split('/').collect();

    let allowed = |byte: u8| byte.is_ascii_alphanumeric() || b".-_".contains(&byte);
    let is_segment = |text: &str| {
        (1..=255).contains(&text.len()) && text.bytes().all(allowed) && !matches!(text, "." | "..")
    };

    match parts[..] {
        [domain, found, name]
            if is_segment(domain)
                && is_segment(name)
                && is_segment(found)
                && role.is_none_or(|role| role == found) =>
        {
            Ok(domain.to_owned())
        }
        _ => Err(wrong()),
    }
}

/// Verifies that the server is a node of a known trust domain.
#[derive(Debug)]
struct NodeVerifier {
    authorities: BTreeMap<String, RootCertStore>,
    algorithms: WebPkiSupportedAlgorithms,
}

impl NodeVerifier {
    fn new(authorities: BTreeMap<String, RootCertStore>, provider: &CryptoProvider) -> Self {
        Self { authorities, algorithms: provider.signature_verification_algorithms }
    }

    fn roots(&self, certificate: &CertificateDer<'_>) -> Result<&RootCertStore, CertificateNameError> {
        let domain = trust_domain(&uri_of(certificate)?, Some("node"))?;
        self.authorities.get(&domain).ok_or(CertificateNameError::UnknownDomain(domain))
    }
}

impl ServerCertVerifier for NodeVerifier {
    fn verify_server_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let roots = self.roots(end_entity);
        let roots =
            roots.map_err(|refusal| Error::from(CertificateError::Other(OtherError(Arc::new(refusal)))))?;

        let parsed = ParsedCertificate::try_from(end_entity)?;
        verify_server_cert_signed_by_trust_anchor(&parsed, roots, intermediates, now, self.algorithms.all)?;
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        Err(PeerMisbehaved::AttemptedDowngradeToTls12WhenTls13IsSupported.into())
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls13_signature(message, certificate, signed, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_canonical_node_uri_names_a_node() {
        let node = |uri: &str| trust_domain(uri, Some("node")).ok();
        assert_eq!(node("spiffe://hefei.example/node/hefei").as_deref(), Some("hefei.example"));
        for uri in [
            "spiffe://hefei.example/client/erp",
            "spiffe://hefei.example/node",
            "spiffe://hefei.example/node/1/2",
            "spiffe://hefei.example/node/1/acts-for/org_3Aa",
            "spiffe://hefei.example:443/node/1",
            "spiffe://x@hefei.example/node/1",
            "SPIFFE://hefei.example/node/1",
            "https://hefei.example/node/1",
            "spiffe:///node/1",
            "spiffe://hefei.example/node/..",
        ] {
            assert_eq!(node(uri), None, "{uri}");
        }
    }
}
