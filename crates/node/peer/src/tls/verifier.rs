//! The certificate verifiers for rustls, implemented with [`Trust`].

use std::sync::Arc;

use muniment_io::tls::provider;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::{WebPkiSupportedAlgorithms, verify_tls13_signature};
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::{
    CertificateError, DigitallySignedStruct, DistinguishedName, Error, OtherError, PeerMisbehaved,
    SignatureScheme,
};
use rustls_pki_types::{CertificateDer, ServerName, UnixTime};
use webpki::ExpirationPolicy;

use super::config::ServerPolicy;
use super::identity::SpiffeId;
use super::ledger_trust::NotPinned;
use super::trust::{Purpose, Refusal, Trust};

#[derive(Debug)]
pub(super) struct ClientVerifier {
    trust: Arc<Trust>,
    policy: ServerPolicy,
    algorithms: WebPkiSupportedAlgorithms,
}

/// Verifies that the server is the node that was called.
#[derive(Debug)]
pub(super) struct NodeVerifier {
    trust: Arc<Trust>,
    expected: SpiffeId,
    lists: ExpirationPolicy,
    algorithms: WebPkiSupportedAlgorithms,
}

impl ClientVerifier {
    pub(super) fn new(trust: Arc<Trust>, policy: ServerPolicy) -> Self {
        Self { trust, policy, algorithms: provider().signature_verification_algorithms }
    }
}

impl NodeVerifier {
    pub(super) fn new(trust: Arc<Trust>, expected: SpiffeId, lists: ExpirationPolicy) -> Self {
        Self { trust, expected, lists, algorithms: provider().signature_verification_algorithms }
    }
}

impl ClientCertVerifier for ClientVerifier {
    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        self.trust.hints.get()
    }

    fn client_auth_mandatory(&self) -> bool {
        !self.policy.anonymous
    }

    fn verify_client_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        if let Some(verified) = self.policy.ledger.as_ref().and_then(|ledger| ledger.verify(end_entity, now))
        {
            return verified.map(|_| ClientCertVerified::assertion()).map_err(alert);
        }

        let chain = chain(end_entity, intermediates);
        let verified = self.trust.verify(&chain, Purpose::Client, now);
        verified.as_ref().err().into_iter().for_each(|refusal| self.trust.undecided.record(refusal));
        let identity = verified.map_err(alert)?;

        if identity.is_former || !self.policy.names.contains(&identity.spiffe_id()) {
            Refusal::unless_role(&identity, &self.policy.roles).map_err(alert)?;
        }
        self.policy.ledger.iter().try_for_each(|ledger| ledger.verify_issued(&identity)).map_err(alert)?;
        Ok(ClientCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        Err(only_tls13())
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

impl ServerCertVerifier for NodeVerifier {
    fn verify_server_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let chain = chain(end_entity, intermediates);
        let found =
            self.trust.verify_by(self.lists, &chain, Purpose::Server, now).map_err(alert)?.spiffe_id();
        if found != self.expected {
            return Err(alert(Refusal::OtherNode { expected: Box::new(self.expected.clone()), found }));
        }
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        Err(only_tls13())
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

fn chain<'a>(
    end_entity: &CertificateDer<'a>,
    intermediates: &[CertificateDer<'a>],
) -> Vec<CertificateDer<'a>> {
    std::iter::once(end_entity).chain(intermediates).cloned().collect()
}

/// Chooses the alert that the other side sees. It reveals only what that side knows anyway: its own
/// certificate's dates and issuer. The full refusal is in this side's log.
fn alert(refusal: Refusal) -> Error {
    let error = match &refusal {
        Refusal::Chain { error, .. } => error,
        Refusal::Outside { reason: NotPinned::Revoked, .. } | Refusal::Revoked { .. } => {
            return CertificateError::Revoked.into();
        }
        Refusal::Outside { reason: NotPinned::OutOfDate, .. } => return CertificateError::Expired.into(),
        // This alert does not blame the certificate, so the client tries again.
        Refusal::Outside { reason: NotPinned::Undecided, .. } => return Error::General(refusal.to_string()),
        _ => return CertificateError::Other(OtherError(Arc::new(refusal))).into(),
    };

    match *error {
        webpki::Error::CertExpired { time, not_after } => {
            CertificateError::ExpiredContext { time, not_after }.into()
        }
        webpki::Error::CertNotValidYet { time, not_before } => {
            CertificateError::NotValidYetContext { time, not_before }.into()
        }
        webpki::Error::CertRevoked => CertificateError::Revoked.into(),
        webpki::Error::UnknownIssuer => CertificateError::UnknownIssuer.into(),
        _ => CertificateError::Other(OtherError(Arc::new(refusal))).into(),
    }
}

fn only_tls13() -> Error {
    PeerMisbehaved::AttemptedDowngradeToTls12WhenTls13IsSupported.into()
}
