//! Maps each bureau to its CA, and verifies certificate chains.

mod exchange;
mod lists;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::path::PathBuf;
use std::sync::Arc;

use arc_swap::{ArcSwap, ArcSwapOption};
use muniment_core::BureauNumber;
use muniment_core::invitation::NodeEntry;
use muniment_core::roster::{Roster, Standing};
use muniment_io::tls::provider;
use parking_lot::Mutex;
use rustls::RootCertStore;
use rustls::crypto::CryptoProvider;
use rustls_pki_types::{CertificateDer, UnixTime};
use thiserror::Error;
use webpki::{
    EndEntityCert, ExpirationPolicy, KeyUsage, RevocationCheckDepth, RevocationOptionsBuilder,
    UnknownStatusPolicy,
};
use x509_parser::der_parser::oid;
use x509_parser::parse_x509_certificate;
use x509_parser::public_key::PublicKey;
use x509_parser::time::ASN1Time;

use super::guard::{Bearer, Guard, OpenConnections};
use super::hints::Hints;
use super::identity::{Identity, IdentityError, SpiffeId};
use super::ledger_trust::NotPinned;
use super::list_files::ListFiles;
use super::revocation::{DenyList, RevocationError, RevocationLists, issuer_key};
use super::role::Role;
use super::undecided::Undecided;
use lists::ListState;

/// The most issuers remembered for one bureau. A CA has few.
const ISSUERS_MAX: usize = 64;
/// The most bearers (nodes, services and administrators) per bureau whose latest certificate is remembered.
const BEARERS_MAX: usize = 1_024;

#[derive(Clone, Debug, PartialEq, Eq)]
struct BureauTrust {
    bureau: BureauNumber,
    code: String,
    trust_domain: String,
    /// Its CA certificate, DER.
    ca_certificate: Vec<u8>,
    /// Whether only removed nodes have this CA.
    is_former: bool,
}

/// The extended key usage that a certificate must allow, if it limits any (RFC 5280 4.2.1.12).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Purpose {
    /// Its bearer accepted the connection.
    Server,
    /// Its bearer opened the connection.
    Client,
}

impl Purpose {
    /// The usage's name in the settings of OpenSSL and cert-manager.
    pub(super) const fn extended_key_usage(self) -> &'static str {
        match self {
            Self::Server => "serverAuth",
            Self::Client => "clientAuth",
        }
    }
}

/// This process's trust store: each trust domain's CA, the revocation lists, and the dependent connections.
pub struct Trust {
    /// One for each CA, those in use first. A bureau uses two while its member is replaced with a new CA.
    bureaus: ArcSwap<Vec<Arc<Bureau>>>,
    lists: ListState,
    pub(super) hints: Hints,
    provider: Arc<CryptoProvider>,
    open: OpenConnections,
    /// Held while lists are read and installed, so that an older reload cannot overtake a newer one.
    reloading: Mutex<()>,
    pub(super) undecided: Undecided,
}

struct Bureau {
    about: BureauTrust,
    roots: RootCertStore,
    revocations: ArcSwap<RevocationLists>,
    /// The bureau's first revocation list file. Once set, it stays set, and a list must cover certificates.
    list_file: ArcSwapOption<PathBuf>,
    /// It applies until the bureau has a file.
    deny_list: ArcSwap<DenyList>,
    /// The last valid chain from each issuer of leaves. Its bearer may have disconnected.
    last: Mutex<BTreeMap<IssuerKey, Arc<PresentedChain>>>,
    /// The latest certificate of each bearer. Its earlier ones no longer matter.
    newest: Mutex<BTreeMap<String, Vec<u8>>>,
    /// The certificates of the intermediate CAs in chains that were verified.
    issuers: Mutex<BTreeSet<Vec<u8>>>,
}

type IssuerKey = (Vec<u8>, Option<Vec<u8>>);

/// A chain, leaf first, and the purpose that it was presented for.
struct PresentedChain {
    chain: Vec<CertificateDer<'static>>,
    purpose: Purpose,
}

/// Why a [`Trust`] cannot be created.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum TrustError {
    /// A CA certificate is not usable as one.
    #[error("CA certificate of trust domain {trust_domain}: {reason}")]
    CaCertificate {
        /// The CA's trust domain.
        trust_domain: String,
        /// What is wrong.
        reason: String,
    },
    /// Two bureaus share a trust domain or a CA's key, so that one could impersonate the other.
    #[error("trust domains {0} and {1} are not distinct: they share a name or a CA key")]
    Shared(String, String),
    /// A file of revocation lists is invalid.
    #[error(transparent)]
    Revocation(#[from] RevocationError),
}

/// Why a certificate is refused.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum Refusal {
    /// None was presented.
    #[error("no certificate was presented")]
    NoCertificate,
    /// It has no valid identity in this ledger.
    #[error(transparent)]
    Identity(#[from] IdentityError),
    /// Its chain is not valid under its own bureau's CA, or its revocation status is unknown.
    #[error("the certificate of {id} {}", describe(error))]
    Chain {
        /// The name in the certificate.
        id: Box<SpiffeId>,
        /// webpki's error.
        error: webpki::Error,
    },
    /// The port does not admit this role.
    #[error("{id} is refused on this port, because it is a {}", .id.role)]
    Role {
        /// The name in the certificate.
        id: SpiffeId,
    },
    /// Its CA is that of a member which has left or was replaced.
    #[error("the certificate of {id} is issued under a CA that has left the ledger")]
    Former {
        /// The name in the certificate.
        id: SpiffeId,
    },
    /// It has an outside URI, but the ledger does not pin it.
    #[error("the outside certificate of bureau {bureau} {reason}")]
    Outside {
        /// The bureau that it names.
        bureau: BureauNumber,
        /// Why it is refused.
        reason: NotPinned,
    },
    /// Its bureau has revoked its key in the ledger.
    #[error("the certificate of {id} is revoked in the ledger")]
    Revoked {
        /// The name in the certificate.
        id: SpiffeId,
    },
    /// The server is not the node that was called.
    #[error("{found} responded instead of {expected}")]
    OtherNode {
        /// The node that was called.
        expected: Box<SpiffeId>,
        /// The node that responded.
        found: SpiffeId,
    },
}

/// Describes a CA certificate that is expired or not yet valid, with both times. Members ignore a CA's
/// validity period when they verify its certificates, but third-party clients may not.
#[must_use]
pub fn out_of_date(ca_certificate: &[u8]) -> Option<String> {
    let (_, certificate) = parse_x509_certificate(ca_certificate).ok()?;
    let validity = certificate.validity();
    let now = ASN1Time::now();
    if now > validity.not_after {
        Some(format!("it expired on {}, and now it is {now}", validity.not_after))
    } else if now < validity.not_before {
        Some(format!("it is not valid before {}, and now it is {now}", validity.not_before))
    } else {
        None
    }
}

/// The supported key types of certificates and their CAs.
pub const KINDS_OF_KEYS: &str = "ECDSA with P-256 or P-384, Ed25519, or RSA with 2048 bits or more";

/// Whether a CA's key is of a supported type.
#[must_use]
pub fn has_usable_key(ca_certificate: &[u8]) -> bool {
    let Ok((_, certificate)) = parse_x509_certificate(ca_certificate) else { return false };
    let key = certificate.public_key();
    let curve = || key.algorithm.parameters.as_ref().and_then(|curve| curve.as_oid().ok());
    match key.parsed() {
        Ok(PublicKey::RSA(key)) => key.key_size() >= 2_048,
        Ok(PublicKey::EC(_)) => {
            curve().is_some_and(|curve| [oid!(1.2.840.10045.3.1.7), oid!(1.3.132.0.34)].contains(&curve))
        }
        _ => key.algorithm.algorithm == oid!(1.3.101.112),
    }
}

impl Trust {
    /// Reads the CA certificates of a roster, and the `revocation_files` of each bureau.
    ///
    /// # Errors
    /// [`TrustError`] names the trust domain or the file.
    pub fn new(
        roster: &Roster,
        revocation_files: &BTreeMap<BureauNumber, Vec<PathBuf>>,
    ) -> Result<Arc<Self>, TrustError> {
        Self::with_lists(roster, &ListFiles { by_bureau: revocation_files.clone(), ..ListFiles::default() })
    }

    /// Reads the CA certificates of a roster, and their revocation lists. The roster may be out of date, so a
    /// list whose CA it lacks is not an error, nor is a CA without a list: see [`Trust::revocation_remarks`].
    ///
    /// # Errors
    /// [`TrustError`] names the trust domain or the file.
    pub fn with_lists(roster: &Roster, files: &ListFiles) -> Result<Arc<Self>, TrustError> {
        let trust = Self {
            bureaus: ArcSwap::default(),
            lists: ListState::new(files.clone()),
            hints: Hints::default(),
            provider: provider(),
            open: OpenConnections::default(),
            reloading: Mutex::new(()),
            undecided: Undecided::default(),
        };

        let mut seen: Vec<(String, Vec<u8>)> = Vec::new();
        for about in roster.founding().founders.iter().map(|founder| BureauTrust::of(founder, true)) {
            let domain = about.trust_domain.clone();
            let key = Bureau::open(about)?.1;
            if let Some((other, _)) = seen.iter().find(|other| other.0 == domain || other.1 == key) {
                return Err(TrustError::Shared(other.clone(), domain));
            }
            seen.push((domain, key));
        }

        trust.set_authorities(roster, |_, _| {});
        trust.load_first_lists()?;
        Ok(Arc::new(trust))
    }

    /// Trusts the CAs of a later roster, and cuts the connections that depend on a CA that has left.
    pub fn set_roster(&self, roster: &Roster) {
        self.set_authorities(roster, |new, all| {
            self.load_lists_of_new(new, all);
            // A renewed CA certificate has the old key. With only the files, it would accept what fetched lists revoke.
            new.restore(&self.kept_lists());
        });
    }

    /// `prepare` is called with each new CA and the full set, before that CA verifies any certificate.
    fn set_authorities(&self, roster: &Roster, prepare: impl Fn(&Bureau, &[Arc<Bureau>])) {
        let _guard = self.reloading.lock();

        let is_removed = |node: &NodeEntry| roster.standing(node.node_id) == Some(Standing::Removed);
        let mut wanted: Vec<BureauTrust> =
            roster.nodes().map(|node| BureauTrust::of(node, is_removed(node))).collect();
        wanted.sort_by_key(|about| about.is_former);

        let known = self.bureaus.load_full();
        let mut bureaus = Vec::<Arc<Bureau>>::new();
        for about in wanted {
            let is_same = |other: &BureauTrust| {
                other.trust_domain == about.trust_domain && other.ca_certificate == about.ca_certificate
            };
            if bureaus.iter().any(|bureau| is_same(&bureau.about)) {
                continue;
            }

            match known.iter().find(|bureau| bureau.about == about) {
                Some(bureau) => bureaus.push(Arc::clone(bureau)),
                None => match Bureau::open(about) {
                    Ok((bureau, _)) => bureaus.push(Arc::new(bureau)),
                    // Only that bureau is affected, and a majority can cancel its invitation.
                    Err(error) => tracing::error!(%error, "cannot use the CA of an invited node"),
                },
            }
        }

        if bureaus.iter().map(|bureau| &bureau.about).ne(known.iter().map(|bureau| &bureau.about)) {
            let is_new = |bureau: &&Arc<Bureau>| !known.iter().any(|old| Arc::ptr_eq(old, bureau));
            bureaus.iter().filter(is_new).for_each(|new| prepare(new, &bureaus));
            self.hints.set(bureaus.iter().flat_map(|bureau| bureau.roots.subjects()).collect());
            self.bureaus.store(Arc::new(bureaus));
            self.cut_former();
            self.lists.mark_stale();
        }
    }

    /// Cuts the connections whose CA has left. A connection keeps the identity of its handshake, so a removed
    /// node must reconnect too.
    fn cut_former(&self) {
        for bearer in self.open.bearers().into_iter().filter(|bearer| !bearer.chain.is_empty()) {
            let identity = self.verify_ignoring_list_expiry(&bearer.chain, bearer.purpose, UnixTime::now());
            if !identity.is_ok_and(|identity| !identity.is_former) {
                bearer.cut();
            }
        }
    }

    /// Verifies a chain, leaf first, at time `now`. Its one URI must name a bearer in a known trust domain.
    /// It must be valid under that domain's CA alone: unexpired, fit for `purpose` and unrevoked (RFC 5280
    /// 6).
    ///
    /// If a bureau has revocation lists, they must be unexpired and cover each certificate of the chain.
    ///
    /// # Errors
    /// [`Refusal`].
    pub fn verify(
        &self,
        chain: &[CertificateDer<'_>],
        purpose: Purpose,
        now: UnixTime,
    ) -> Result<Identity, Refusal> {
        self.verify_by(ExpirationPolicy::Enforce, chain, purpose, now)
    }

    /// Like [`Trust::verify`], but accepts expired revocation lists. Certificates in them are still revoked.
    pub(super) fn verify_ignoring_list_expiry(
        &self,
        chain: &[CertificateDer<'_>],
        purpose: Purpose,
        now: UnixTime,
    ) -> Result<Identity, Refusal> {
        self.verify_by(ExpirationPolicy::Ignore, chain, purpose, now)
    }

    pub(super) fn verify_by(
        &self,
        lists: ExpirationPolicy,
        chain: &[CertificateDer<'_>],
        purpose: Purpose,
        now: UnixTime,
    ) -> Result<Identity, Refusal> {
        let leaf = chain.first().ok_or(Refusal::NoCertificate)?;
        let id = SpiffeId::of_certificate(leaf)?;

        let mut refusal = None;
        for bureau in self.bureaus.load().iter().filter(|bureau| bureau.about.trust_domain == id.trust_domain)
        {
            let BureauTrust { bureau: number, is_former, .. } = bureau.about;
            match self.verify_under(bureau, (&**bureau.revocations.load(), lists), chain, purpose, now) {
                // A former CA must not override the current one's revocation error: they may share a key.
                Ok(()) if is_former && refusal.as_ref().is_some_and(is_about_revocation) => {}
                Ok(()) if is_former && (id.role, purpose) != (Role::Node, Purpose::Client) => {
                    return Err(Refusal::Former { id });
                }
                Ok(()) => return Ok(Identity::new(number, id, leaf, is_former)),
                Err(error) if refusal.is_none() || is_about_revocation(&error) => refusal = Some(error),
                Err(_) => {}
            }
        }

        match refusal {
            Some(error) => Err(Refusal::Chain { id: Box::new(id), error }),
            None => Err(IdentityError::UnknownTrustDomain(id.trust_domain).into()),
        }
    }

    fn verify_under(
        &self,
        bureau: &Bureau,
        (revocations, expiration): (&RevocationLists, ExpirationPolicy),
        chain: &[CertificateDer<'_>],
        purpose: Purpose,
        now: UnixTime,
    ) -> Result<(), webpki::Error> {
        let (leaf, intermediates) = chain.split_first().ok_or(webpki::Error::UnknownIssuer)?;

        let lists = revocations.lists_for(chain);
        let revocation = RevocationOptionsBuilder::new(&lists).ok().map(|options| {
            options
                .with_depth(RevocationCheckDepth::Chain)
                .with_status_policy(UnknownStatusPolicy::Deny)
                .with_expiration_policy(expiration)
                .build()
        });

        let usage = match purpose {
            Purpose::Server => KeyUsage::server_auth(),
            Purpose::Client => KeyUsage::client_auth(),
        };

        // rustls' own verifiers do not fit: the one for servers requires a host name in the certificate, and
        // both hide the lists that a reload must check again.
        let leaf = EndEntityCert::try_from(leaf)?;
        let algorithms = self.provider.signature_verification_algorithms.all;
        let roots = &bureau.roots.roots;
        let path = leaf.verify_for_usage(algorithms, roots, intermediates, now, usage, revocation, None)?;

        if lists.is_empty() && bureau.list_file.load().is_some() {
            return Err(webpki::Error::UnknownRevocationStatus);
        }

        let below = path.intermediate_certificates().map(|issuer| issuer.der());
        for certificate in chain.iter().take(1).map(|leaf| CertificateDer::from(&**leaf)).chain(below) {
            let Ok((_, certificate)) = parse_x509_certificate(&certificate) else { continue };
            let is_listed = revocations.has_revoked(certificate.issuer().as_raw(), certificate.raw_serial());
            let is_denied =
                bureau.has_no_file() && bureau.deny_list.load().denies(&bureau.ca(), &certificate);
            if is_listed || is_denied {
                return Err(webpki::Error::CertRevoked);
            }
        }

        // Remember only the verified path, because other certificates in the chain prove nothing.
        let mut issuers = bureau.issuers.lock();
        for issuer in path.intermediate_certificates() {
            if issuers.len() < ISSUERS_MAX && !issuers.contains(&*issuer.der()) {
                issuers.insert(issuer.der().to_vec());
            }
        }

        Ok(())
    }

    /// Ties a new connection to its certificates, and returns the identity of the other end.
    ///
    /// # Errors
    /// [`Refusal`]: the lists changed since the handshake.
    pub fn enter(
        &self,
        chain: &[CertificateDer<'_>],
        purpose: Purpose,
    ) -> Result<(Identity, Guard), Refusal> {
        // Register first, so that a concurrent reload either applies to this check or sees the guard.
        let chain: Vec<_> = chain.iter().map(|certificate| certificate.clone().into_owned()).collect();
        let guard = self.open.enter(chain.clone(), purpose);
        let identity = self.verify(&chain, purpose, UnixTime::now())?;
        self.remember(&identity.spiffe_id(), &chain, purpose);
        Ok((identity, guard))
    }

    /// Remembers a valid chain, so that new lists can be checked to cover it.
    pub(super) fn remember(&self, id: &SpiffeId, chain: &[CertificateDer<'_>], purpose: Purpose) {
        if let Some(bureau) =
            self.bureaus.load().iter().find(|bureau| bureau.about.trust_domain == id.trust_domain)
            && let Some(Ok((_, leaf))) = chain.first().map(|leaf| parse_x509_certificate(leaf))
        {
            let mut newest = bureau.newest.lock();
            if newest.len() < BEARERS_MAX || newest.contains_key(&id.to_string()) {
                newest.insert(id.to_string(), chain[0].to_vec());
            }
            drop(newest);

            let issuer = (leaf.issuer().as_raw().to_vec(), issuer_key(leaf.extensions()));
            let chain = chain.iter().map(|certificate| certificate.clone().into_owned()).collect();
            let mut last = bureau.last.lock();
            if last.len() < ISSUERS_MAX || last.contains_key(&issuer) {
                last.insert(issuer, Arc::new(PresentedChain { chain, purpose }));
            }
        }
    }

    /// Registers a connection without a certificate, so that it can be cut.
    pub(super) fn enter_anonymous(&self) -> Guard {
        self.open.enter(Vec::new(), Purpose::Client)
    }

    /// Cuts every open connection, accepted or dialled, whose certificate has expired by `now`, and returns
    /// how many. It costs one comparison per connection, and accept loops call it once a second.
    pub fn cut_expired(&self, now: UnixTime) -> usize {
        let due = self.open.bearers().into_iter().filter(|bearer| bearer.take_expired(now));
        due.filter(|bearer| self.cut_unless_valid(bearer, now)).count()
    }

    /// Cuts every open connection whose certificate is no longer valid, and returns how many.
    fn cut_invalid(&self) -> usize {
        let now = UnixTime::now();
        let named = self.open.bearers().into_iter().filter(|bearer| !bearer.chain.is_empty());
        named.filter(|bearer| self.cut_unless_valid(bearer, now)).count()
    }

    fn cut_unless_valid(&self, bearer: &Bearer, now: UnixTime) -> bool {
        let Err(refusal) = self.verify_ignoring_list_expiry(&bearer.chain, bearer.purpose, now) else {
            return false;
        };
        tracing::warn!(%refusal, "closed an open connection");
        bearer.cut()
    }
}

impl fmt::Debug for Trust {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let bureaus = self.bureaus.load();
        let domains = bureaus.iter().map(|bureau| (&bureau.about.trust_domain, bureau.about.bureau));
        f.debug_map().entries(domains).finish()
    }
}

impl BureauTrust {
    fn of(node: &NodeEntry, is_former: bool) -> Self {
        Self {
            bureau: node.number,
            code: node.code.clone(),
            trust_domain: node.contact.trust_domain.clone(),
            ca_certificate: node.contact.ca_certificate.clone(),
            is_former,
        }
    }
}

impl Bureau {
    /// Also returns the CA's public key.
    fn open(about: BureauTrust) -> Result<(Self, Vec<u8>), TrustError> {
        let BureauTrust { trust_domain, ca_certificate, .. } = &about;
        let fault = |reason| TrustError::CaCertificate { trust_domain: trust_domain.clone(), reason };

        let key = {
            let (_, ca) = parse_x509_certificate(ca_certificate).map_err(|error| fault(error.to_string()))?;
            if !ca.is_ca() {
                return Err(fault("its basic constraints do not make it a CA".to_owned()));
            }
            ca.public_key().raw.to_vec()
        };

        let mut roots = RootCertStore::empty();
        roots.add(CertificateDer::from(ca_certificate.clone())).map_err(|error| fault(error.to_string()))?;

        let revocations = ArcSwap::from_pointee(RevocationLists::default());
        let (list_file, deny_list, last, newest, issuers) = Default::default();
        Ok((Self { about, roots, revocations, list_file, deny_list, last, newest, issuers }, key))
    }
}

/// Describes why a chain is invalid, continuing "the certificate of ID". Problems with lists are not blamed
/// on the certificate.
fn describe(error: &webpki::Error) -> String {
    let at = |time: &UnixTime| {
        let seconds = i64::try_from(time.as_secs()).ok();
        let time = seconds.and_then(|seconds| ASN1Time::from_timestamp(seconds).ok());
        time.map_or_else(|| "an unknown time".to_owned(), |time| time.to_string())
    };

    match (error, missing_list(error)) {
        (_, Some(list)) => format!("has an unknown revocation status: {list} ({error})"),
        (webpki::Error::CertNotValidYet { time, not_before }, _) => {
            format!(
                "is not valid before {}, and this machine's clock says {}; check the clock",
                at(not_before),
                at(time)
            )
        }
        (webpki::Error::CertExpired { time, not_after }, _) => {
            format!("expired on {}, and this machine's clock says {}", at(not_after), at(time))
        }
        _ => format!("is not valid under its bureau's CA: {}", cause(error)),
    }
}

fn cause(error: &webpki::Error) -> String {
    let cause = match error {
        webpki::Error::UnknownIssuer => {
            "another CA issued it, or an intermediate CA's certificate is missing after it in its file (UnknownIssuer)"
        }
        webpki::Error::UnsupportedSignatureAlgorithmContext(_)
        | webpki::Error::UnsupportedSignatureAlgorithmForPublicKeyContext(_) => {
            "it or an intermediate CA is signed in an unsupported way; sign with Ed25519, with ECDSA and SHA-256 \
             or SHA-384, or with RSA and SHA-2, where a PSS salt must be as long as the hash"
        }
        webpki::Error::NameConstraintViolation => {
            "a CA's name constraints forbid one of its names, or are on URIs, which members cannot check"
        }
        _ => return error.to_string(),
    };

    cause.to_owned()
}

fn is_about_revocation(error: &webpki::Error) -> bool {
    *error == webpki::Error::CertRevoked || missing_list(error).is_some()
}

/// Describes the problem with revocation lists, if that is why a chain is refused.
const fn missing_list(error: &webpki::Error) -> Option<&'static str> {
    match error {
        webpki::Error::UnknownRevocationStatus => {
            Some("`crls` has no list from its issuer, or from a CA above that")
        }
        webpki::Error::InvalidCrlSignatureForPublicKey => {
            Some("`crls` has a list in its issuer's name, but signed by a different key")
        }
        webpki::Error::CrlExpired { .. } => Some("its issuer's revocation list has expired"),
        _ => None,
    }
}

impl Refusal {
    /// The certificate's trust domain, if it was refused because its revocation status is unknown. That is
    /// always one of the ledger's domains.
    pub(super) fn undecided_domain(&self) -> Option<&str> {
        match self {
            Self::Chain { id, error } if missing_list(error).is_some() => Some(&id.trust_domain),
            _ => None,
        }
    }

    pub(super) fn unless_role(identity: &Identity, roles: &[Role]) -> Result<(), Self> {
        let admitted = roles.contains(&identity.role);
        if admitted { Ok(()) } else { Err(Self::Role { id: identity.spiffe_id() }) }
    }
}
