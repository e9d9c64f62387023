//! What the ledger adds to the CAs: certificates that it pins, and keys that it revokes.
//!
//! A bureau without a member has no CA. Its certificate has the URI
//! `spiffe://<any domain>/outside/<bureau number>`, and its issuer counts for nothing: it is accepted only
//! while the ledger pins its SHA-256 to that bureau. [`super::Trust`] never accepts it, so a port without a
//! [`LedgerTrust`] does not either.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use muniment_core::{BureauNumber, Hash};
use parking_lot::Mutex;
use rustls_pki_types::{CertificateDer, UnixTime};
use thiserror::Error;
use x509_parser::parse_x509_certificate;

use super::guard::{Cutter, Guard, OpenConnections};
use super::identity::Identity;
use super::trust::{Purpose, Refusal};

/// The certificates that a majority has pinned, and the keys that bureaus have revoked.
pub trait Pins: Send + Sync {
    /// Checks that the certificate with this SHA-256 may now call in the bureau's name. It must not block.
    ///
    /// # Errors
    /// [`NotPinned`].
    fn check(&self, bureau: BureauNumber, certificate: Hash) -> Result<(), NotPinned>;

    /// Whether a certificate that its bureau's CA has issued may call. It is asked at the handshake, and
    /// once a second while the certificate has a connection.
    fn admits(&self, identity: &Identity) -> bool;
}

/// Why an outside certificate is refused. The text continues "the outside certificate of bureau N".
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum NotPinned {
    /// The node cannot tell now. The certificate may be valid.
    #[error("cannot be checked until this node can read the ledger")]
    Undecided,
    /// The ledger does not bind it to that bureau.
    #[error("has not been admitted by a majority")]
    NotBound,
    /// A bureau with a member binds its certificates without a vote.
    #[error("is refused, because that bureau has or had a member")]
    HadMember,
    /// A majority has revoked it.
    #[error("is revoked")]
    Revoked,
    /// Its own validity period, or that of its binding, does not include the present.
    #[error("has expired, or is not valid yet")]
    OutOfDate,
}

/// The open connections of one port, which are cut when the ledger refuses their certificates.
pub struct LedgerTrust {
    pins: Arc<dyn Pins>,
    /// Those of outside callers.
    open: OpenConnections,
    /// The others, by their certificate's fingerprint.
    issued: Mutex<BTreeMap<[u8; 32], Bearers>>,
}

/// A certificate's identity and its connections.
type Bearers = (Arc<Identity>, Vec<Cutter>);

impl LedgerTrust {
    /// Accepts the certificates that `pins` has.
    #[must_use]
    pub fn new(pins: Arc<dyn Pins>) -> Arc<Self> {
        Arc::new(Self { pins, open: OpenConnections::default(), issued: Mutex::default() })
    }

    /// Verifies a leaf certificate. `None` if it does not have an outside URI.
    pub(super) fn verify(&self, leaf: &[u8], now: UnixTime) -> Option<Result<Identity, Refusal>> {
        let identity = Identity::of_outsider(leaf)?;
        let bureau = identity.bureau;
        let checked =
            self.pins.check(bureau, Hash(identity.certificate)).and_then(|()| check_dates(leaf, now));
        Some(checked.map(|()| identity).map_err(|reason| Refusal::Outside { bureau, reason }))
    }

    /// As [`super::Trust::enter`]. `None` if the chain's leaf does not have an outside URI.
    pub(super) fn enter(&self, chain: &[CertificateDer<'_>]) -> Option<Result<(Identity, Guard), Refusal>> {
        let leaf = chain.first()?;
        let verified = self.verify(leaf, UnixTime::now())?;
        Some(
            verified.map(|identity| {
                (identity, self.open.enter(vec![leaf.clone().into_owned()], Purpose::Client))
            }),
        )
    }

    /// Refuses a certificate that its CA accepts, if the ledger does not.
    pub(super) fn verify_issued(&self, identity: &Identity) -> Result<(), Refusal> {
        if self.pins.admits(identity) { Ok(()) } else { Err(Refusal::Revoked { id: identity.spiffe_id() }) }
    }

    /// Ties a connection to [`Self::verify_issued`].
    pub(super) fn watch(&self, identity: &Arc<Identity>, connection: Cutter) {
        let mut issued = self.issued.lock();
        issued
            .entry(identity.certificate)
            .or_insert_with(|| (Arc::clone(identity), Vec::new()))
            .1
            .push(connection);
    }

    fn open_issued(&self) -> Vec<Bearers> {
        let mut issued = self.issued.lock();
        issued.retain(|_, (_, connections)| {
            connections.retain(Cutter::is_open);
            !connections.is_empty()
        });
        issued.values().cloned().collect()
    }

    /// Cuts the connections whose certificate is no longer accepted. Accept loops call it once a second.
    pub(super) fn cut_refused(&self, now: UnixTime) {
        for (identity, connections) in self.open_issued() {
            if let Err(refusal) = self.verify_issued(&identity)
                && connections.iter().filter(|connection| connection.cut()).count() > 0
            {
                tracing::warn!(%refusal, "closed its open connections");
            }
        }

        for bearer in self.open.bearers() {
            if let Some(Err(refusal)) = bearer.chain.first().and_then(|leaf| self.verify(leaf, now))
                && bearer.cut()
            {
                tracing::warn!(%refusal, "closed an open connection");
            }
        }
    }
}

/// A binding states its own period, which need not be the certificate's.
fn check_dates(leaf: &[u8], now: UnixTime) -> Result<(), NotPinned> {
    let (_, certificate) = parse_x509_certificate(leaf).map_err(|_| NotPinned::OutOfDate)?;
    let validity = certificate.validity();
    let period = validity.not_before.timestamp()..=validity.not_after.timestamp();
    let is_valid = i64::try_from(now.as_secs()).is_ok_and(|now| period.contains(&now));
    if is_valid { Ok(()) } else { Err(NotPinned::OutOfDate) }
}

impl fmt::Debug for LedgerTrust {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("LedgerTrust").finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use rcgen::{CertificateParams, KeyPair, SanType};

    use super::super::role::Role;
    use super::*;

    struct Everything;

    impl Pins for Everything {
        fn check(&self, _: BureauNumber, _: Hash) -> Result<(), NotPinned> {
            Ok(())
        }

        fn admits(&self, _: &Identity) -> bool {
            true
        }
    }

    /// A certificate that expires at the start of the year 3000.
    fn certificate(uris: &[&str]) -> CertificateDer<'static> {
        let mut params = CertificateParams::default();
        params.subject_alt_names = uris.iter().map(|uri| SanType::URI((*uri).try_into().unwrap())).collect();
        params.not_after = rcgen::date_time_ymd(3000, 1, 1);
        params
            .self_signed(&KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256).unwrap())
            .unwrap()
            .der()
            .clone()
    }

    #[test]
    fn only_one_canonical_outside_uri_names_an_outsider() {
        let ledger = LedgerTrust::new(Arc::new(Everything));
        let verify = |uris: &[&str]| ledger.verify(&certificate(uris), UnixTime::now());
        let identity = verify(&["spiffe://any.example/outside/4"]).unwrap().unwrap();
        assert_eq!((identity.bureau, identity.role), (BureauNumber(4), Role::Client));
        for path in
            ["client/4", "node/4", "Outside/4", "outside/04", "outside/+4", "outside/x", "outside/4/5"]
        {
            assert_eq!(verify(&[&format!("spiffe://any.example/{path}")]), None, "{path}");
        }
        assert_eq!(verify(&["spiffe://any.example/outside/4", "spiffe://any.example/admin/a"]), None);
        assert_eq!(verify(&[]), None);
    }

    #[test]
    fn a_connection_is_cut_when_its_certificate_expires_although_it_is_pinned() {
        let ledger = LedgerTrust::new(Arc::new(Everything));
        let (_, guard) = ledger.enter(&[certificate(&["spiffe://any.example/outside/4"])]).unwrap().unwrap();
        let last_second = u64::try_from(rcgen::date_time_ymd(3000, 1, 1).unix_timestamp()).unwrap();
        for (seconds, is_cut) in [(last_second, false), (last_second + 1, true)] {
            ledger.cut_refused(UnixTime::since_unix_epoch(Duration::from_secs(seconds)));
            assert_eq!(guard.is_cut(), is_cut);
        }
    }
}
