//! A bureau's certificate revocation lists (RFC 5280 5).

mod deny_list;
mod fetched;
mod issuers;

use std::collections::BTreeMap;
use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;
use muniment_core::pem;
use rustls_pki_types::pem::PemObject as _;
use rustls_pki_types::{CertificateDer, CertificateRevocationListDer};
use thiserror::Error;
use webpki::{CertRevocationList, OwnedCertRevocationList};
use x509_parser::certificate::X509Certificate;
use x509_parser::der_parser::{Oid, oid};
use x509_parser::extensions::{ParsedExtension, X509Extension};
use x509_parser::num_bigint::BigUint;
use x509_parser::revocation_list::CertificateRevocationList;
use x509_parser::time::ASN1Time;
use x509_parser::{parse_x509_certificate, parse_x509_crl};

pub(super) use deny_list::DenyList;
pub(super) use fetched::{HeldScope, VerifiedList};

const AUTHORITY_KEY_IDENTIFIER: Oid<'static> = oid!(2.5.29.35);
const ISSUING_DISTRIBUTION_POINT: Oid<'static> = oid!(2.5.29.28);
const FILE_BYTES_MAX: usize = 32 * 1024 * 1024;

/// Why a file of revocation lists is not used.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("revocation lists {}: {reason}", .file.display())]
pub struct RevocationError {
    /// The file.
    pub file: PathBuf,
    /// What is wrong.
    pub reason: String,
}

/// Every file that was not used.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RevocationErrors(
    /// Never empty.
    pub Vec<RevocationError>,
);

impl std::error::Error for RevocationErrors {}

impl fmt::Display for RevocationErrors {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let faults: Vec<String> = self.0.iter().map(ToString::to_string).collect();
        f.write_str(&faults.join("; "))
    }
}

/// The CAs against which the lists in a bureau's files are matched, by their signatures.
pub(super) struct Signers<'a> {
    /// The CA whose lists are wanted.
    pub(super) ca: &'a X509Certificate<'a>,
    /// The intermediate CAs below it that are in use.
    pub(super) issuers: &'a [X509Certificate<'a>],
    /// All CAs that the bureau has, had or is about to have.
    pub(super) of_bureau: &'a [X509Certificate<'a>],
    /// The CAs of the other bureaus, with their codes.
    pub(super) of_others: &'a [(&'a str, X509Certificate<'a>)],
}

#[derive(Debug, Default)]
pub(super) struct Findings {
    /// Errors under any roster. They prevent a start.
    pub(super) faults: Vec<RevocationError>,
    /// CAs without a list, whose certificates are refused. A process still starts, because its roster may be
    /// out of date and the CA may have left.
    pub(super) gaps: Vec<RevocationError>,
    /// Lists that are not used, but may be correct.
    pub(super) remarks: Vec<RevocationError>,
}

enum Signer<'a> {
    /// The CA, or an intermediate CA, judging by the issuer's name.
    Wanted,
    /// Another CA of the same bureau signed it.
    Sibling,
    /// The CA of the bureau with this code signed it.
    Other(&'a str),
    /// It has the CA's name and an unknown key. `munimentd setup` gives all CAs of a bureau one name.
    SameName,
}

/// The lists of one CA: the newest of each scope that this process has read or fetched.
///
/// Lists are accepted individually, not by file. Otherwise one stale or missing list would block another in
/// that file, which may revoke a stolen certificate.
#[derive(Debug, Default)]
pub(super) struct RevocationLists(BTreeMap<Scope, ScopeLists>);

#[derive(Clone, Debug)]
struct ScopeLists {
    /// The primary list in the files. Chains are verified against it, unless a fetched one is newer.
    list: Arc<RevocationList>,
    /// Other lists that are not clearly older by both date and number: the CA's clock was put back, its
    /// counter restarted, or the newest list had expired when read. All of their revocations apply.
    others: Vec<Arc<RevocationList>>,
    /// Whether the files still have a list of this scope. If not, its revocations last until a restart.
    is_in_files: bool,
    /// The lists from other nodes that the primary one does not supersede, oldest first.
    fetched: Vec<Arc<RevocationList>>,
}

/// The certificates that a list covers: its issuer's name, and the extensions that identify the signing key
/// and the subset of certificates (RFC 5280 5.2.1, 5.2.5). All are DER.
type Scope = (Vec<u8>, [Vec<u8>; 2]);

#[derive(Debug)]
struct RevocationList {
    list: CertRevocationList<'static>,
    /// The list as it was signed.
    der: Bytes,
    /// The certificates of the intermediate CAs that came with a fetched list.
    issuers: Vec<Bytes>,
    /// The issuer's name, for messages.
    issuer: String,
    /// Identifies the list when it is read again.
    signature: Vec<u8>,
    /// Empty for a fetched list.
    file: PathBuf,
    /// The ID of the key that signed it.
    key: Option<Vec<u8>>,
    /// When it was issued, in seconds since 1970, and its number.
    age: (i64, BigUint),
    /// Whether it was dated in the future, so that `age` has the time at which it was read.
    was_ahead: bool,
    /// The date that it states, in seconds since 1970.
    issued: i64,
    end: Option<i64>,
}

/// The validity period of a revocation list, in seconds since 1970.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ListValidity {
    /// When it expires.
    pub end: i64,
    /// When it was issued.
    pub issued: i64,
}

impl RevocationLists {
    /// Reads all files, and returns the lists that replace `current`. No list replaces a newer one, and no
    /// expired list replaces a valid one. A faulty list is reported, and does not block the others.
    pub(super) fn load(files: &[PathBuf], signers: &Signers<'_>, current: &Self) -> (Self, Findings) {
        let (found, mut findings) = find(files, signers);

        // A list that does not name its signing key replaces all of its issuer's lists that left the files.
        let is_replaced = |(issuer, _): &Scope| {
            found.keys().any(|(name, [authority, _])| name == issuer && authority.is_empty())
        };
        let kept = current.0.iter().filter(|(scope, _)| found.contains_key(*scope) || !is_replaced(scope));
        let mut lists: BTreeMap<_, _> = kept
            .map(|(scope, entry)| {
                let is_in_files = found.contains_key(scope);
                (scope.clone(), ScopeLists { is_in_files, ..entry.clone() })
            })
            .collect();

        for (scope, found) in found {
            let entry = match current.0.get(&scope) {
                Some(used) => {
                    let mut merged = used.merge(found, &mut findings.faults);
                    merged.set_fetched(&used.fetched);
                    merged
                }
                None => ScopeLists::new(found),
            };
            lists.insert(scope, entry);
        }

        (Self(lists), findings)
    }

    /// The lists whose scope is still in the files, which are those that a restart would load.
    pub(super) fn in_files(&self) -> Self {
        let entry = self.0.iter().filter(|(_, entry)| entry.is_in_files);
        Self(entry.map(|(scope, entry)| (scope.clone(), entry.clone())).collect())
    }

    /// Orders the lists for verifying a chain. Each certificate is checked against the first list with its
    /// issuer's name. An issuer that changed its key has a list for each key, so the one for this chain's key
    /// comes first. Otherwise the list's signature would not verify and the chain would be refused.
    pub(super) fn lists_for(&self, chain: &[CertificateDer<'_>]) -> Vec<&CertRevocationList<'static>> {
        let chain: Vec<_> =
            chain.iter().filter_map(|der| Some(parse_x509_certificate(der).ok()?.1)).collect();
        let issuers = chain.iter().filter_map(|certificate| issuer_key(certificate.extensions()));
        // Some certificates do not name their issuer's key, so also take it from the issuer's certificate.
        let own = chain.iter().filter_map(|certificate| own_key(certificate.extensions()));
        let keys: Vec<_> = issuers.chain(own).collect();
        let rank = |entry: &ScopeLists| keys.iter().position(|key| entry.list.key.as_ref() == Some(key));
        let mut lists: Vec<_> = self.0.values().collect();
        lists.sort_by_key(|entry| (rank(entry).unwrap_or(usize::MAX), !entry.is_in_files));
        lists.into_iter().map(|entry| &entry.in_use().list).collect()
    }

    /// Whether a list other than the one in use revokes a certificate. `issuer` is DER, and `serial` is raw.
    pub(super) fn has_revoked(&self, issuer: &[u8], serial: &[u8]) -> bool {
        let of_issuer = self.0.iter().filter(|((name, _), _)| name == issuer).map(|(_, entry)| entry);
        let mut others = of_issuer.flat_map(ScopeLists::also_applied);
        others.any(|other| matches!(other.list.find_serial(serial), Ok(Some(_))))
    }

    /// The validity periods of the lists in use that have an expiry time, for the scopes in the files.
    pub(super) fn validities(&self) -> impl Iterator<Item = ListValidity> {
        let lists = self.0.values().filter(|entry| entry.is_in_files).map(ScopeLists::in_use);
        lists.filter_map(|list| Some(ListValidity { end: list.end?, issued: list.age.0 }))
    }
}

fn advice(error: &webpki::Error) -> String {
    let what = match error {
        webpki::Error::InvalidCrlNumber => {
            "its `crlNumber` is negative or longer than 20 bytes; reset the CA's counter"
        }
        webpki::Error::TrailingData(_) => "it has trailing data; copy the file again",
        webpki::Error::UnsupportedCrlIssuingDistributionPoint
        | webpki::Error::UnsupportedDeltaCrl
        | webpki::Error::UnsupportedIndirectCrl => {
            "it is a partial, delta or indirect list; use the CA's complete list of its own certificates"
        }
        _ => return error.to_string(),
    };

    format!("{what} ({error})")
}

/// The lists in the files that are for one CA and its intermediate CAs.
fn find(files: &[PathBuf], signers: &Signers<'_>) -> (BTreeMap<Scope, Vec<RevocationList>>, Findings) {
    let mut found = BTreeMap::new();
    let mut findings = Findings::default();
    let mut seen = Vec::new();
    let subject = signers.ca.subject();

    for file in files {
        let about = |reason| RevocationError { file: file.clone(), reason };
        let (lists, damaged) = read(file).unwrap_or_else(|reason| (Vec::new(), vec![reason]));
        for der in &lists {
            match add(&mut found, der, file, signers) {
                Ok(Signer::SameName) => {
                    findings.remarks.push(about(format!(
                        "a list has the name {subject}, but the bureau's CA did not sign it; it is ignored \
                         until a new CA that did is invited"
                    )));
                    seen.push(Signer::SameName);
                }
                Ok(signer) => seen.push(signer),
                Err(reason) => findings.faults.push(about(reason)),
            }
        }
        findings.faults.extend(damaged.into_iter().map(about));
    }

    let has_list = found.keys().any(|(issuer, _)| issuer == subject.as_raw());
    if let Some(file) = files.first().filter(|_| !has_list && findings.faults.is_empty()) {
        let about = |cause: &str| RevocationError {
            file: file.clone(),
            reason: format!("there is no list from the bureau's CA, {subject}{cause}"),
        };
        let refused = "so that CA's certificates are refused; add its list";
        match &seen[..] {
            [Signer::Other(code), rest @ ..]
                if rest.iter().all(|signer| matches!(signer, Signer::Other(_))) =>
            {
                findings.faults.push(about(&format!("; this is the file of bureau {code}")));
            }
            _ if seen.iter().any(|signer| matches!(signer, Signer::SameName)) => {
                let cause = format!(" (one has its name, but the bureau's CA did not sign it), {refused}");
                findings.gaps.push(about(&cause));
            }
            _ if seen.iter().any(|signer| matches!(signer, Signer::Sibling)) => {
                findings.gaps.push(about(&format!(" (only from another CA of that bureau), {refused}")));
            }
            _ => findings.gaps.push(about(&format!(", {refused}"))),
        }
    }

    (found, findings)
}

/// Checks a file for a bureau that the roster does not have. Returns the code of one of `known` if their CAs
/// signed all of its lists. Fails if no bureau could use the file.
pub(super) fn check_waiting<'a>(
    file: &Path,
    known: &[(&'a str, X509Certificate<'_>)],
) -> Result<Option<&'a str>, String> {
    let (lists, damaged) = read(file)?;
    damaged.into_iter().next().map_or(Ok(()), Err)?;
    let mut signers = Vec::new();
    for der in &lists {
        let list = parse(der)?;
        usable(der, &list, file)?;
        signers.push(known.iter().find(|(_, ca)| has_signed(ca, &list)).map(|(code, _)| *code));
    }
    Ok(signers.into_iter().reduce(|all, one| one.and(all)).flatten())
}

fn parse<'a>(der: &'a CertificateRevocationListDer<'_>) -> Result<CertificateRevocationList<'a>, String> {
    parse_x509_crl(der).map(|(_, list)| list).map_err(|error| format!("not a revocation list: {error}"))
}

fn has_signed(ca: &X509Certificate<'_>, list: &CertificateRevocationList<'_>) -> bool {
    list.issuer().as_raw() == ca.subject().as_raw() && list.verify_signature(ca.public_key()).is_ok()
}

/// Adds a list to those that were found, if it is wanted.
fn add<'a>(
    lists: &mut BTreeMap<Scope, Vec<RevocationList>>,
    der: &CertificateRevocationListDer<'_>,
    file: &Path,
    Signers { ca, issuers, of_bureau, of_others }: &Signers<'a>,
) -> Result<Signer<'a>, String> {
    let list = parse(der)?;
    let is_of_ca = has_signed(ca, &list);
    if !is_of_ca {
        if of_bureau.iter().any(|sibling| has_signed(sibling, &list)) {
            return Ok(Signer::Sibling);
        }

        if let Some((code, _)) = of_others.iter().find(|(_, other)| has_signed(other, &list)) {
            return Ok(Signer::Other(code));
        }

        if list.issuer().as_raw() == ca.subject().as_raw() {
            let key = issuer_key(list.extensions());
            if key.is_some() && key == own_key(ca.extensions()) {
                return Err("it names the CA's key, but the bureau's CA did not sign it".to_owned());
            }
            return usable(der, &list, file).map(|_| Signer::SameName);
        }
        check_issuer_signature(&list, issuers)?;
    }

    let (scope, found) = usable(der, &list, file)?;
    let others = lists.entry(scope).or_default();

    // The bureau's CA has one key. An intermediate CA may have several, with a list for each.
    if others.iter().any(|other| other.age != found.age && found.key.is_none() && !is_of_ca) {
        return Err(format!(
            "two lists of issuer {} do not identify their signing key, so one may be from an older key; have \
             that CA add `authorityKeyIdentifier` to its lists (in OpenSSL's configuration: \
             `crl_extensions`), or keep only the latest list",
            list.issuer()
        ));
    }

    others.push(found);
    Ok(Signer::Wanted)
}

/// A list with its scope, if it is of a supported kind.
fn usable(
    der: &CertificateRevocationListDer<'_>,
    list: &CertificateRevocationList<'_>,
    file: &Path,
) -> Result<(Scope, RevocationList), String> {
    if list.version().is_none() {
        // This is OpenSSL's default. It has no list number and no authority key identifier.
        let how = "issue a version 2 list (in OpenSSL's configuration: `crlnumber` and `crl_extensions`)";
        return Err(format!("it is a version 1 list; {how}"));
    }

    let extension = |oid: &Oid<'_>| {
        let found = list.extensions().iter().find(|extension| extension.oid == *oid);
        found.map_or_else(Vec::new, |extension| extension.value.to_vec())
    };
    let parts = [&AUTHORITY_KEY_IDENTIFIER, &ISSUING_DISTRIBUTION_POINT].map(extension);
    let scope = (list.issuer().as_raw().to_vec(), parts);

    let issued = list.last_update().timestamp();
    let now = ASN1Time::now().timestamp();
    let age = (issued.min(now), list.crl_number().cloned().unwrap_or_default());
    let key = issuer_key(list.extensions());
    let end = list.next_update().map(|end| end.timestamp());

    let owned = OwnedCertRevocationList::from_der(der).map_err(|error| advice(&error))?;
    let was_ahead = issued > now;
    let issuer = list.issuer().to_string();
    let signature = list.signature_value.data.to_vec();

    let found = RevocationList {
        list: owned.into(),
        der: Bytes::copy_from_slice(der),
        issuers: Vec::new(),
        issuer,
        signature,
        file: file.to_owned(),
        key,
        age,
        was_ahead,
        issued,
        end,
    };
    Ok((scope, found))
}

impl ScopeLists {
    /// Makes the newest of `found` the primary list. `found` must not be empty.
    fn new(found: Vec<RevocationList>) -> Self {
        let mut lists: Vec<_> = found.into_iter().map(Arc::new).collect();
        let newest = (1..lists.len())
            .fold(0, |newest, at| if lists[newest].is_newer_than(&lists[at]) { newest } else { at });
        let list = lists.swap_remove(newest);
        Self { list, others: Vec::new(), is_in_files: true, fetched: Vec::new() }.with_others(lists)
    }

    /// Adds the lists that are not clearly older than the primary one.
    fn with_others(mut self, others: impl IntoIterator<Item = Arc<RevocationList>>) -> Self {
        for other in others {
            // The same lists are read at every reload.
            let is_known = |known: &Arc<RevocationList>| known.signature == other.signature;
            if !is_known(&self.list) && !self.others.iter().any(is_known) {
                self.others.push(other);
            }
        }
        self.others.retain(|other| !self.list.is_clearly_newer_than(other));
        self
    }

    /// Merges new lists with the current ones. No list replaces a newer one, nor an expired list a valid one.
    fn merge(&self, found: Vec<RevocationList>, faults: &mut Vec<RevocationError>) -> Self {
        let found = Self::new(found);
        let (new, used) = (&found.list, &self.list);
        let both = "certificates revoked by either are refused";

        let reason = if used.is_newer_than(new) && used.is_clearly_newer_than(new) {
            format!("is older than list {}, which stays in use", used.age.1)
        } else if used.is_newer_than(new) {
            format!("is dated before list {}, which stays in use: {both}", used.age.1)
        } else if new.has_expired() && !used.has_expired() {
            format!("has expired, so the current list stays in use: {both}")
        } else {
            let Self { list, others, .. } = self.clone();
            return found.with_others(others.into_iter().chain([list]));
        };

        let reason = format!("list {} of {} {reason}", new.age.1, new.issuer);
        faults.push(RevocationError { file: new.file.clone(), reason });

        let Self { list, others, .. } = found;
        Self { is_in_files: true, ..self.clone() }.with_others(others.into_iter().chain([list]))
    }
}

impl RevocationList {
    fn has_expired(&self) -> bool {
        self.end.is_some_and(|end| end < ASN1Time::now().timestamp())
    }

    /// Whether it was issued after `other`. Using an older list would make revoked certificates valid again.
    /// A CA that lost its database restarts its numbers, so the date decides. If a date was in the future,
    /// the number counts too.
    fn is_newer_than(&self, other: &Self) -> bool {
        let is_higher = other.was_ahead && self.age.1 > other.age.1;
        let is_lower = self.was_ahead && self.age.1 < other.age.1;
        is_higher || !is_lower && self.age > other.age
    }

    /// Whether it is newer by date or number, and older by neither.
    fn is_clearly_newer_than(&self, other: &Self) -> bool {
        self.age != other.age && self.age.0 >= other.age.0 && self.age.1 >= other.age.1
    }
}

/// Checks that a known intermediate CA signed a list in its name, or all its certificates would be refused.
fn check_issuer_signature(
    list: &CertificateRevocationList<'_>,
    issuers: &[X509Certificate<'_>],
) -> Result<(), String> {
    let key = issuer_key(list.extensions());
    let is_named = |issuer: &&X509Certificate<'_>| {
        let own = own_key(issuer.extensions());
        let may_be_its_key = key.is_none() || own.is_none() || key == own;
        issuer.subject().as_raw() == list.issuer().as_raw() && may_be_its_key
    };

    let mut named = issuers.iter().filter(is_named).peekable();
    if named.peek().is_none() || named.any(|issuer| list.verify_signature(issuer.public_key()).is_ok()) {
        return Ok(());
    }
    Err(format!("{}, whose certificates are in use, did not sign the list issued in its name", list.issuer()))
}

/// The ID of the key that signed a certificate or a list, from its extensions.
pub(super) fn issuer_key(extensions: &[X509Extension<'_>]) -> Option<Vec<u8>> {
    extensions.iter().find_map(|extension| match extension.parsed_extension() {
        ParsedExtension::AuthorityKeyIdentifier(authority) => {
            Some(authority.key_identifier.as_ref()?.0.to_vec())
        }
        _ => None,
    })
}

/// The ID of a certificate's own key, from its extensions.
fn own_key(extensions: &[X509Extension<'_>]) -> Option<Vec<u8>> {
    extensions.iter().find_map(|extension| match extension.parsed_extension() {
        ParsedExtension::SubjectKeyIdentifier(key) => Some(key.0.to_vec()),
        _ => None,
    })
}

/// Returns the lists in a file, and the errors of any damaged ones.
fn read(file: &Path) -> Result<(Vec<CertificateRevocationListDer<'static>>, Vec<String>), String> {
    let bytes = muniment_io::read_small(file, FILE_BYTES_MAX).map_err(|error| format!("read: {error}"))?;
    // DER begins with a SEQUENCE's tag, which no PEM text does.
    if bytes.first() == Some(&0x30) {
        return Ok((vec![CertificateRevocationListDer::from(bytes)], Vec::new()));
    }

    let begins = |at: &usize| bytes[*at..].starts_with(BEGIN);
    let begins: Vec<usize> = (0..bytes.len()).filter(begins).collect();
    let ends = begins.iter().skip(1).copied().chain([bytes.len()]);

    let mut lists = Vec::new();
    let mut damaged = Vec::new();
    // Parse each section separately, because valid lists may follow a damaged one.
    for section in begins.iter().zip(ends).map(|(begin, end)| &bytes[*begin..end]) {
        match CertificateRevocationListDer::from_pem_slice(section) {
            Ok(list) => lists.push(list),
            Err(_) => damaged.push(pem::fault(section, pem::Wanted::RevocationList)),
        }
    }

    if begins.is_empty() {
        Err(pem::fault(&bytes, pem::Wanted::RevocationList))
    } else {
        Ok((lists, damaged))
    }
}

const BEGIN: &[u8] = b"-----BEGIN X509 CRL-----";
