//! This process's own certificate and key, replaced without a restart.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use arc_swap::ArcSwap;
use muniment_io::pem::{certificates, private_key};
use muniment_io::tls::provider;
use rustls::SignatureScheme;
use rustls::client::ResolvesClientCert;
use rustls::server::{ClientHello, ResolvesServerCert};
use rustls::sign::CertifiedKey;
use rustls_pki_types::{CertificateDer, UnixTime};
use thiserror::Error;
use x509_parser::parse_x509_certificate;

use super::identity::{Identity, SpiffeId};
use super::trust::{KINDS_OF_KEYS, Purpose, Refusal, Trust};

/// A certificate chain and its key, from two PEM files. A reload affects only new handshakes.
#[derive(Debug)]
pub struct Credentials {
    certificate_file: PathBuf,
    key_file: PathBuf,
    expected: Option<ExpectedIdentity>,
    current: ArcSwap<CertifiedKey>,
    was_refused: AtomicBool,
    /// Whether a peer refuses the current chain. Open connections still use the previous one.
    is_refused_by_peer: AtomicBool,
}

/// The identity that a certificate must have for others to accept it. It is checked locally, because
/// otherwise the error shows too late: to a member that all others refuse, they seem to be down.
#[derive(Clone, Debug)]
pub struct ExpectedIdentity {
    /// The CAs that the others trust.
    pub trust: Arc<Trust>,
    /// The one URI name that they expect.
    pub id: SpiffeId,
    /// The purposes that the certificate is used for.
    pub purposes: &'static [Purpose],
}

/// Why files are not valid credentials. The current ones stay in use.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("credentials {}: {reason}", .file.display())]
pub struct CredentialsError {
    /// The file.
    pub file: PathBuf,
    /// What is wrong. It never contains key material.
    pub reason: String,
}

impl Credentials {
    /// Reads a chain, leaf first, and the key of the leaf (PKCS #8, PKCS #1 or SEC 1).
    ///
    /// # Errors
    /// [`CredentialsError`] names the file.
    pub fn load(certificate_file: &Path, key_file: &Path) -> Result<Arc<Self>, CredentialsError> {
        Self::load_for(certificate_file, key_file, None)
    }

    /// Like [`Credentials::load`], but the chain must have the `expected` identity, now and at each reload.
    ///
    /// # Errors
    /// [`CredentialsError`] names the file and what it must contain.
    pub fn load_for(
        certificate_file: &Path,
        key_file: &Path,
        expected: Option<ExpectedIdentity>,
    ) -> Result<Arc<Self>, CredentialsError> {
        let current = ArcSwap::from_pointee(read(certificate_file, key_file, expected.as_ref())?);
        let certificate_file = certificate_file.to_owned();
        let key_file = key_file.to_owned();
        let (was_refused, is_refused_by_peer) = Default::default();
        Ok(Arc::new(Self { certificate_file, key_file, expected, current, was_refused, is_refused_by_peer }))
    }

    /// Reads the files again.
    ///
    /// # Errors
    /// [`CredentialsError`] names the file and the reason, and the old credentials stay in use. Between the
    /// two renames of a rotation, the key does not match the certificate: try again.
    pub fn reload(&self) -> Result<(), CredentialsError> {
        let read = read(&self.certificate_file, &self.key_file, self.expected.as_ref());
        self.was_refused.store(read.is_err(), Ordering::Relaxed);
        self.current.store(Arc::new(read?));
        Ok(())
    }

    /// Whether the last [`Credentials::reload`] failed, or a peer refuses the chain that it loaded. The chain
    /// of the open connections is then no longer in the files or no longer valid, and a restart would fail or
    /// isolate this process.
    #[must_use]
    pub fn was_refused(&self) -> bool {
        self.was_refused.load(Ordering::Relaxed) || self.is_refused_by_peer.load(Ordering::Relaxed)
    }

    pub(crate) fn set_refused_by_peer(&self, is_refused: bool) {
        self.is_refused_by_peer.store(is_refused, Ordering::Relaxed);
    }

    /// The files that affect the next reload: the chain, the key, and the lists that may revoke the chain.
    pub(super) fn watched_files(&self) -> Vec<PathBuf> {
        let lists = self.expected.iter().flat_map(|expected| expected.trust.revocation_files());
        [self.certificate_file.clone(), self.key_file.clone()].into_iter().chain(lists).collect()
    }

    /// The files: certificate chain, key.
    #[must_use]
    pub fn files(&self) -> (&Path, &Path) {
        (&self.certificate_file, &self.key_file)
    }

    /// The chain in use, DER, leaf first; never empty.
    #[must_use]
    pub fn chain(&self) -> Vec<CertificateDer<'static>> {
        self.current.load().cert.clone()
    }

    /// The identity that others would currently get from this chain.
    ///
    /// # Errors
    /// [`Refusal`]: others will refuse it for the same reason.
    pub fn identity(&self, trust: &Trust, purpose: Purpose) -> Result<Identity, Refusal> {
        trust.verify(&self.chain(), purpose, UnixTime::now())
    }

    /// The earliest expiry of any certificate in the current chain, in seconds since 1970.
    #[must_use]
    pub fn expires_at(&self) -> i64 {
        let current = self.current.load();
        let ends = current.cert.iter().filter_map(|der| {
            let (_, certificate) = parse_x509_certificate(der).ok()?;
            Some(certificate.validity().not_after.timestamp())
        });
        ends.min().unwrap_or_default()
    }

    /// Whether a certificate in the current chain has expired.
    #[must_use]
    pub fn has_expired(&self) -> bool {
        u64::try_from(self.expires_at()).is_ok_and(|end| end < UnixTime::now().as_secs())
    }

    /// Whether a revocation list that covers this process's own certificate has expired. The process then
    /// refuses every caller from its bureau. Takes about 0.2 ms.
    #[must_use]
    pub fn has_expired_crl(&self) -> bool {
        self.is_refused_for(|error| matches!(error, webpki::Error::CrlExpired { .. }))
    }

    /// Whether this process's lists revoke its chain, so any node with them refuses it. Takes about 0.2 ms.
    #[must_use]
    pub fn is_revoked(&self) -> bool {
        self.is_refused_for(|error| matches!(error, webpki::Error::CertRevoked))
    }

    /// Whether this process would refuse its own chain with a matching error.
    fn is_refused_for(&self, is_wanted: impl Fn(&webpki::Error) -> bool) -> bool {
        self.expected.as_ref().is_some_and(|ExpectedIdentity { trust, purposes, .. }| {
            let verify = |purpose: &Purpose| trust.verify(&self.chain(), *purpose, UnixTime::now());
            let refusals = purposes.iter().filter_map(|purpose| verify(purpose).err());
            refusals
                .into_iter()
                .any(|refusal| matches!(refusal, Refusal::Chain { error, .. } if is_wanted(&error)))
        })
    }
}

impl Credentials {
    /// Describes a caller from this process's own bureau that was refused in the last 5 minutes because no
    /// revocation list covers its certificate, which may be valid.
    #[must_use]
    pub fn undecided_caller(&self) -> Option<String> {
        let ExpectedIdentity { trust, id, .. } = self.expected.as_ref()?;
        trust.undecided.of(&id.trust_domain)
    }
}

impl ExpectedIdentity {
    /// Verifies a chain as the other nodes will.
    fn check(&self, chain: &[CertificateDer<'_>]) -> Result<(), String> {
        let Self { trust, id, purposes } = self;
        let found = purposes.iter().try_for_each(|purpose| {
            // The other nodes have their own revocation lists.
            let identity = trust.verify_ignoring_list_expiry(chain, *purpose, UnixTime::now());
            let identity = identity.map_err(|refusal| refusal.to_string())?;
            if identity.spiffe_id() != *id {
                return Err(format!("it identifies {identity}"));
            }
            trust.remember(id, chain, *purpose);
            Ok(())
        });

        let uses: Vec<&str> = purposes.iter().map(|purpose| purpose.extended_key_usage()).collect();
        found.map_err(|found| {
            format!(
                "{found}. Other members require a certificate that has {id} as its only URI name \
                 (subjectAltName), is currently valid, is issued under the founding file's CA for {}, and \
                 allows {} if it restricts key usage",
                id.trust_domain,
                uses.join(" and ")
            )
        })
    }
}

/// Which certificate of a chain the key belongs to, from 1, if it is not the first.
fn position_of_key(certified: &CertifiedKey) -> Option<usize> {
    let belongs = |certificate: &CertificateDer<'static>| {
        CertifiedKey::new(vec![certificate.clone()], Arc::clone(&certified.key)).keys_match().is_ok()
    };
    certified.cert.iter().position(belongs).map(|position| position + 1)
}

fn read(
    certificate_file: &Path,
    key_file: &Path,
    expected: Option<&ExpectedIdentity>,
) -> Result<CertifiedKey, CredentialsError> {
    let fault = |file: &Path, reason: String| CredentialsError { file: file.to_owned(), reason };
    let of_certificate = |reason: String| fault(certificate_file, reason);

    let chain = certificates(certificate_file).map_err(of_certificate)?;
    let key = private_key(key_file).map_err(|reason| fault(key_file, reason))?;

    let signing = provider().key_provider.load_private_key(key);
    let signing = signing.map_err(|_| {
        let reason =
            format!("the key is not usable; create a key and certificate with one of {KINDS_OF_KEYS}");
        fault(key_file, reason)
    })?;

    let certified = CertifiedKey::new(chain, signing);
    match certified.keys_match() {
        // If the key's type cannot be compared, a mismatch fails at the first handshake.
        Ok(()) | Err(rustls::Error::InconsistentKeys(rustls::InconsistentKeys::Unknown)) => {}
        Err(rustls::Error::InconsistentKeys(_)) => {
            let of = certificate_file.display();
            return Err(match position_of_key(&certified) {
                None => fault(key_file, format!("the key does not match the certificate in {of}")),
                Some(position) => of_certificate(format!(
                    "the key belongs to certificate number {position} in the file; put that certificate first, \
                     followed by its issuers"
                )),
            });
        }
        Err(error) => return Err(of_certificate(error.to_string())),
    }

    expected.map_or(Ok(()), |expected| expected.check(&certified.cert)).map_err(of_certificate)?;
    Ok(certified)
}

impl ResolvesServerCert for Credentials {
    fn resolve(&self, _: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        Some(self.current.load_full())
    }
}

impl ResolvesClientCert for Credentials {
    fn resolve(&self, _: &[&[u8]], _: &[SignatureScheme]) -> Option<Arc<CertifiedKey>> {
        Some(self.current.load_full())
    }

    fn has_certs(&self) -> bool {
        true
    }
}
