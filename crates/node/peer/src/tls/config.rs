//! The rustls configurations: TLS 1.3 with ring, and no session resumption.

use std::sync::Arc;

use muniment_io::tls::provider;
use rustls::client::Resumption;
use rustls::server::NoServerSessionStorage;
use rustls::version::TLS13;
use rustls::{ClientConfig, ServerConfig};
use webpki::ExpirationPolicy;

use super::credentials::Credentials;
use super::identity::SpiffeId;
use super::ledger_trust::LedgerTrust;
use super::role::Role;
use super::trust::Trust;
use super::verifier::{ClientVerifier, NodeVerifier};

/// Who may open connections to a port.
#[derive(Clone, Debug)]
pub struct ServerPolicy {
    /// Roles that are admitted; a certificate of another role fails the handshake.
    pub roles: Vec<Role>,
    /// Bearers that are admitted whatever their role, unless their CA has left the ledger.
    pub names: Vec<SpiffeId>,
    /// What the ledger says about callers. Pass the same value to [`super::accept()`].
    pub ledger: Option<Arc<LedgerTrust>>,
    /// Whether clients without a certificate are admitted. An invalid certificate is still refused.
    pub anonymous: bool,
    /// Whether HTTP/1.1 is offered besides HTTP/2 (ALPN).
    pub http1: bool,
}

impl ServerPolicy {
    /// Port 7444: nodes, by HTTP/2.
    #[must_use]
    pub fn peers() -> Self {
        Self { roles: vec![Role::Node], names: Vec::new(), ledger: None, anonymous: false, http1: false }
    }

    /// Port 7443: services and operators, by HTTP/2 and HTTP/1.1; browsers without a certificate if
    /// `anonymous`.
    #[must_use]
    pub fn clients(anonymous: bool) -> Self {
        let roles = Role::callers().collect();
        Self { roles, names: Vec::new(), ledger: None, anonymous, http1: true }
    }
}

/// Configures a port: TLS 1.3, client certificates as in `policy`, and no tickets, resumption or early data.
///
/// A resumed handshake presents no certificate, so resumption would admit one that has since been revoked.
///
/// # Errors
/// If rustls was built without TLS 1.3.
pub fn server_config(
    trust: &Arc<Trust>,
    credentials: &Arc<Credentials>,
    policy: ServerPolicy,
) -> Result<Arc<ServerConfig>, rustls::Error> {
    let mut alpn = vec![b"h2".to_vec()];
    if policy.http1 {
        alpn.push(b"http/1.1".to_vec());
    }

    let resolver = Arc::clone(credentials);
    let mut config = ServerConfig::builder_with_provider(provider())
        .with_protocol_versions(&[&TLS13])?
        .with_client_cert_verifier(Arc::new(ClientVerifier::new(Arc::clone(trust), policy)))
        .with_cert_resolver(resolver);

    config.alpn_protocols = alpn;
    config.session_storage = Arc::new(NoServerSessionStorage {});
    config.send_tls13_tickets = 0;
    config.max_early_data_size = 0;
    Ok(Arc::new(config))
}

/// Configures calls to one node: TLS 1.3 and HTTP/2. The server must be `expected`, whatever its host name.
///
/// # Errors
/// If rustls was built without TLS 1.3.
pub fn client_config(
    trust: &Arc<Trust>,
    credentials: &Arc<Credentials>,
    expected: SpiffeId,
) -> Result<Arc<ClientConfig>, rustls::Error> {
    client_config_by(ExpirationPolicy::Enforce, trust, credentials, expected)
}

/// Like [`client_config`], but `lists` decides whether an expired revocation list refuses the server.
pub(crate) fn client_config_by(
    lists: ExpirationPolicy,
    trust: &Arc<Trust>,
    credentials: &Arc<Credentials>,
    expected: SpiffeId,
) -> Result<Arc<ClientConfig>, rustls::Error> {
    let verifier = Arc::new(NodeVerifier::new(Arc::clone(trust), expected, lists));
    let resolver = Arc::clone(credentials);
    let mut config = ClientConfig::builder_with_provider(provider())
        .with_protocol_versions(&[&TLS13])?
        .dangerous()
        .with_custom_certificate_verifier(verifier)
        .with_client_cert_resolver(resolver);

    config.alpn_protocols = vec![b"h2".to_vec()];
    config.resumption = Resumption::disabled();
    config.enable_early_data = false;
    Ok(Arc::new(config))
}
