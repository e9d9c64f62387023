//! The object identifiers in tokens, as their DER content.

use x509_parser::asn1_rs::oid;

use crate::digest::Algorithm;

pub(super) const SIGNED_DATA: &[u8] = &oid!(raw 1.2.840.113549.1.7.2);
pub(super) const TST_INFO: &[u8] = &oid!(raw 1.2.840.113549.1.9.16.1.4);
pub(super) const CONTENT_TYPE: &[u8] = &oid!(raw 1.2.840.113549.1.9.3);
pub(super) const MESSAGE_DIGEST: &[u8] = &oid!(raw 1.2.840.113549.1.9.4);
pub(super) const SIGNING_CERTIFICATE: &[u8] = &oid!(raw 1.2.840.113549.1.9.16.2.12);
pub(super) const SIGNING_CERTIFICATE_V2: &[u8] = &oid!(raw 1.2.840.113549.1.9.16.2.47);
pub(super) const TIME_STAMPING: &[u8] = &oid!(raw 1.3.6.1.5.5.7.3.8);
/// `rsaEncryption`, and PKCS #1 v1.5 with SHA-256, SHA-384 and SHA-512.
pub(super) const RSA: [&[u8]; 4] = [
    &oid!(raw 1.2.840.113549.1.1.1),
    &oid!(raw 1.2.840.113549.1.1.11),
    &oid!(raw 1.2.840.113549.1.1.12),
    &oid!(raw 1.2.840.113549.1.1.13),
];
/// `id-ecPublicKey`, and ECDSA with SHA-256 and SHA-384.
pub(super) const ECDSA: [&[u8]; 3] =
    [&oid!(raw 1.2.840.10045.2.1), &oid!(raw 1.2.840.10045.4.3.2), &oid!(raw 1.2.840.10045.4.3.3)];

const DIGESTS: [(&[u8], Algorithm); 4] = [
    (&oid!(raw 2.16.840.1.101.3.4.2.1), Algorithm::Sha256),
    (&oid!(raw 2.16.840.1.101.3.4.2.2), Algorithm::Sha384),
    (&oid!(raw 2.16.840.1.101.3.4.2.3), Algorithm::Sha512),
    (&oid!(raw 1.2.156.10197.1.401), Algorithm::Sm3),
];

/// The hash function that an OID names. SHA-1 is left out, because it has collisions.
pub(super) fn digest(oid: &[u8]) -> Option<Algorithm> {
    DIGESTS.into_iter().find(|(known, _)| *known == oid).map(|(_, algorithm)| algorithm)
}
