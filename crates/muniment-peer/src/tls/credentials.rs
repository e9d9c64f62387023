//! This process's own certificate and key, replaced without a restart.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use arc_swap::ArcSwap;
use muniment_io::pem::{certificates, private_key};
use rustls::SignatureScheme;
use rustls::client::ResolvesClientCert;
use rustls::server::{ClientHello, ResolvesServerCert};
use rustls::sign::CertifiedKey;
use rustls_pki_types::{CertificateDer, UnixTime};
use thiserror::Error;
use x509_parser::parse_x509_certificate;

use super::config::provider;
use super::identity::{Identity, SpiffeId};
use super::trust::{KINDS_OF_KEYS, Purpose, Refusal, Trust};

/// A certificate chain and its key, from two PEM files. New handshakes take the newest; open connections stay.
#[derive(Debug)]
pub struct Credentials {
    certificate_file: PathBuf,
    key_file: PathBuf,
    holder: Option<Holder>,
    current: ArcSwap<CertifiedKey>,
    was_refused: AtomicBool,
    /// Whether a peer refuses what is in use: open connections stand on what was before.
    is_refused_by_peer: AtomicBool,
}

/// Whom a certificate must name to be taken by those who will see it. They say so only when it is too late: a member that
/// is refused by all others looks as if they were down.
#[derive(Clone, Debug)]
pub struct Holder {
    /// Whom the others believe.
    pub trust: Arc<Trust>,
    /// The one URI name that they expect.
    pub id: SpiffeId,
    /// What the certificate is shown for.
    pub purposes: &'static [Purpose],
}

/// Why files are no credentials. What was in use stays in use.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("credentials {}: {reason}", .file.display())]
pub struct CredentialsError {
    /// The file.
    pub file: PathBuf,
    /// What is wrong; never part of a key.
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

    /// As [`Credentials::load`]; `holder` must be whom the chain names, now and at each reload.
    ///
    /// # Errors
    /// [`CredentialsError`] names the file and what must stand in it.
    pub fn load_for(
        certificate_file: &Path,
        key_file: &Path,
        holder: Option<Holder>,
    ) -> Result<Arc<Self>, CredentialsError> {
        let current = ArcSwap::from_pointee(read(certificate_file, key_file, holder.as_ref())?);
        let (certificate_file, key_file) = (certificate_file.to_owned(), key_file.to_owned());
        let (was_refused, is_refused_by_peer) = Default::default();
        Ok(Arc::new(Self { certificate_file, key_file, holder, current, was_refused, is_refused_by_peer }))
    }

    /// Reads the files again.
    ///
    /// # Errors
    /// [`CredentialsError`] names file and reason; the old credentials stay in use. A reader between the two renames of
    /// a rotation sees a key that is not the certificate's: try again.
    pub fn reload(&self) -> Result<(), CredentialsError> {
        let read = read(&self.certificate_file, &self.key_file, self.holder.as_ref());
        self.was_refused.store(read.is_err(), Ordering::Relaxed);
        self.current.store(Arc::new(read?));
        Ok(())
    }

    /// Whether the last [`Credentials::reload`] failed, or a peer refuses what it took: what open connections stand on is no longer in the
    /// files, or no longer holds, and a restart would fail, or leave this process alone.
    #[must_use]
    pub fn was_refused(&self) -> bool {
        self.was_refused.load(Ordering::Relaxed) || self.is_refused_by_peer.load(Ordering::Relaxed)
    }

    /// Notes whether a peer refuses the chain in use.
    pub(crate) fn note_refusal_by_peer(&self, is_refused: bool) {
        self.is_refused_by_peer.store(is_refused, Ordering::Relaxed);
    }

    /// All files by which the next reload is judged: chain, key, and the revocation lists, which may revoke the chain.
    pub(super) fn watched_files(&self) -> Vec<PathBuf> {
        let lists = self.holder.iter().flat_map(|holder| holder.trust.revocation_files());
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

    /// Whom others will see in this chain, now.
    ///
    /// # Errors
    /// [`Refusal`]: others will refuse it for the same reason.
    pub fn identity(&self, trust: &Trust, purpose: Purpose) -> Result<Identity, Refusal> {
        trust.verify(&self.chain(), purpose, UnixTime::now())
    }

    /// When the first certificate of the chain in use expires, in seconds since 1970.
    #[must_use]
    pub fn expires_at(&self) -> i64 {
        let current = self.current.load();
        let ends = current.cert.iter().filter_map(|der| {
            let (_, certificate) = parse_x509_certificate(der).ok()?;
            Some(certificate.validity().not_after.timestamp())
        });
        ends.min().unwrap_or_default()
    }

    /// Whether that time is over.
    #[must_use]
    pub fn has_expired(&self) -> bool {
        u64::try_from(self.expires_at()).is_ok_and(|end| end < UnixTime::now().as_secs())
    }

    /// Whether a revocation list that the holder's own certificate needs has ended: this process then refuses every caller of that bureau. Takes
    /// about 0.2 ms.
    #[must_use]
    pub fn has_ended_list(&self) -> bool {
        self.is_refused_for(|error| matches!(error, webpki::Error::CrlExpired { .. }))
    }

    /// Whether this process's own lists revoke the chain in use: whoever has them refuses it. Takes about 0.2 ms.
    #[must_use]
    pub fn is_revoked(&self) -> bool {
        self.is_refused_for(|error| matches!(error, webpki::Error::CertRevoked))
    }

    /// Whether this process would refuse the chain in use itself, for such an error.
    fn is_refused_for(&self, is_wanted: impl Fn(&webpki::Error) -> bool) -> bool {
        self.holder.as_ref().is_some_and(|Holder { trust, purposes, .. }| {
            let verify = |purpose: &Purpose| trust.verify(&self.chain(), *purpose, UnixTime::now());
            let refusals = purposes.iter().filter_map(|purpose| verify(purpose).err());
            refusals
                .into_iter()
                .any(|refusal| matches!(refusal, Refusal::Chain { error, .. } if is_wanted(&error)))
        })
    }
}

impl Credentials {
    /// Why a caller of the holder's own bureau was refused in the last 5 minutes though its certificate may be sound: no revocation list says
    /// whether it is revoked.
    #[must_use]
    pub fn undecided_caller(&self) -> Option<String> {
        let Holder { trust, id, .. } = self.holder.as_ref()?;
        trust.undecided.of(&id.trust_domain)
    }
}

impl Holder {
    /// Looks at a chain as the others will.
    fn check(&self, chain: &[CertificateDer<'_>]) -> Result<(), String> {
        let Self { trust, id, purposes } = self;
        let found = purposes.iter().try_for_each(|purpose| {
            // The others have lists of their own.
            let named = trust.verify_by_any_list(chain, *purpose, UnixTime::now());
            let named = named.map_err(|refusal| refusal.to_string())?;
            if named.spiffe_id() != *id {
                return Err(format!("it identifies {named}"));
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
fn place_of_key(certified: &CertifiedKey) -> Option<usize> {
    let belongs = |certificate: &CertificateDer<'static>| {
        CertifiedKey::new(vec![certificate.clone()], Arc::clone(&certified.key)).keys_match().is_ok()
    };
    certified.cert.iter().position(belongs).map(|place| place + 1)
}

fn read(
    certificate_file: &Path,
    key_file: &Path,
    holder: Option<&Holder>,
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
        // Kinds of keys that can't be compared fail at the first handshake.
        Ok(()) | Err(rustls::Error::InconsistentKeys(rustls::InconsistentKeys::Unknown)) => {}
        Err(rustls::Error::InconsistentKeys(_)) => {
            let of = certificate_file.display();
            return Err(match place_of_key(&certified) {
                None => fault(key_file, format!("the key does not match the certificate in {of}")),
                Some(place) => of_certificate(format!(
                    "the key belongs to certificate number {place} in the file; put that certificate first, \
                     followed by its issuers"
                )),
            });
        }
        Err(error) => return Err(of_certificate(error.to_string())),
    }
    holder.map_or(Ok(()), |holder| holder.check(&certified.cert)).map_err(of_certificate)?;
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
