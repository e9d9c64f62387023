//! The certificates of intermediate CAs that accompany a list between nodes.
//!
//! A node whose list has expired refuses that CA's chains, and a node that has just started has seen none. So
//! neither knows the key of the list's issuer.

use bytes::Bytes;
use x509_parser::certificate::X509Certificate;
use x509_parser::parse_x509_certificate;

/// The most certificates with one list. It bounds the signatures that a sender can make a node check.
const ISSUERS_MAX: usize = 8;
/// The largest such certificate. Its signature does not cover bytes that a relay appends inside it, and a padded
/// one would make its list too large to pass on.
const ISSUER_BYTES_MAX: usize = 16 * 1024;

/// Selects the certificates that have the name `issuer`, and those of the CAs above them. All are DER.
pub(super) fn above(issuer: &[u8], known: &[Vec<u8>]) -> Vec<Bytes> {
    let mut remaining: Vec<_> = known.iter().filter_map(|der| parse_ca(der)).collect();
    let mut names = vec![issuer.to_vec()];
    let mut selected = Vec::new();

    while let Some(name) = names.pop() {
        for (der, certificate) in remaining.extract_if(.., |(_, other)| other.subject().as_raw() == name) {
            names.push(certificate.issuer().as_raw().to_vec());
            selected.push(Bytes::copy_from_slice(der));
        }
    }

    selected.truncate(ISSUERS_MAX);
    selected
}

/// Selects the CA certificates that chain to `ca` by their signatures. Their validity is left to the chains
/// that contain them, because a list affects only its issuer's certificates.
pub(super) fn proven<'a>(
    ca: &X509Certificate<'_>,
    offered: &'a [Bytes],
) -> Vec<(&'a [u8], X509Certificate<'a>)> {
    let mut remaining: Vec<_> = offered.iter().take(ISSUERS_MAX).filter_map(|der| parse_ca(der)).collect();
    let mut take_issued_by = |issuer: &X509Certificate<'_>| -> Vec<_> {
        remaining.extract_if(.., |(_, certificate)| has_issued(issuer, certificate)).collect()
    };

    let mut unvisited = take_issued_by(ca);
    let mut proven = Vec::new();
    while let Some((der, issuer)) = unvisited.pop() {
        unvisited.extend(take_issued_by(&issuer));
        proven.push((der, issuer));
    }
    proven
}

fn parse_ca(der: &[u8]) -> Option<(&[u8], X509Certificate<'_>)> {
    let (rest, certificate) = parse_x509_certificate(der).ok()?;
    let is_plain = rest.is_empty() && der.len() <= ISSUER_BYTES_MAX;
    (is_plain && certificate.is_ca()).then_some((der, certificate))
}

fn has_issued(issuer: &X509Certificate<'_>, certificate: &X509Certificate<'_>) -> bool {
    certificate.issuer().as_raw() == issuer.subject().as_raw()
        && certificate.verify_signature(Some(issuer.public_key())).is_ok()
}
