//! The object identifiers in tokens, as their DER content.

use x509_parser::asn1_rs::oid;

use super::der::Identifier;
use crate::digest::Algorithm;

/// Of CMS, and of the Chinese standard GM/T 0010.
pub(super) const SIGNED_DATA: [&[u8]; 2] =
    [&oid!(raw 1.2.840.113549.1.7.2), &oid!(raw 1.2.156.10197.6.1.4.2.2)];
pub(super) const TST_INFO: &[u8] = &oid!(raw 1.2.840.113549.1.9.16.1.4);
pub(super) const CONTENT_TYPE: &[u8] = &oid!(raw 1.2.840.113549.1.9.3);
pub(super) const MESSAGE_DIGEST: &[u8] = &oid!(raw 1.2.840.113549.1.9.4);
pub(super) const SIGNING_CERTIFICATE: &[u8] = &oid!(raw 1.2.840.113549.1.9.16.2.12);
pub(super) const SIGNING_CERTIFICATE_V2: &[u8] = &oid!(raw 1.2.840.113549.1.9.16.2.47);
pub(super) const ANY_POLICY: &[u8] = &oid!(raw 2.5.29.32.0);
pub(super) const COMMON_NAME: &[u8] = &oid!(raw 2.5.4.3);
pub(super) const EMAIL_ADDRESS: &[u8] = &oid!(raw 1.2.840.113549.1.9.1);

pub(super) const RSA_KEY: &[u8] = &oid!(raw 1.2.840.113549.1.1.1);
/// A signature, or a key that makes only such signatures.
pub(super) const RSA_PSS: &[u8] = &oid!(raw 1.2.840.113549.1.1.10);
pub(super) const MGF1: &[u8] = &oid!(raw 1.2.840.113549.1.1.8);
pub(super) const EC_KEY: &[u8] = &oid!(raw 1.2.840.10045.2.1);
pub(super) const P256: &[u8] = &oid!(raw 1.2.840.10045.3.1.7);
pub(super) const P384: &[u8] = &oid!(raw 1.3.132.0.34);
pub(super) const P521: &[u8] = &oid!(raw 1.3.132.0.35);
pub(super) const SM2_CURVE: &[u8] = &oid!(raw 1.2.156.10197.1.301);
/// A signature or a key.
pub(super) const ED25519: &[u8] = &oid!(raw 1.3.101.112);

pub(super) const RSA_SIGNATURES: [(&[u8], Algorithm); 3] = [
    (&oid!(raw 1.2.840.113549.1.1.11), Algorithm::Sha256),
    (&oid!(raw 1.2.840.113549.1.1.12), Algorithm::Sha384),
    (&oid!(raw 1.2.840.113549.1.1.13), Algorithm::Sha512),
];
pub(super) const ECDSA_SIGNATURES: [(&[u8], Algorithm); 3] = [
    (&oid!(raw 1.2.840.10045.4.3.2), Algorithm::Sha256),
    (&oid!(raw 1.2.840.10045.4.3.3), Algorithm::Sha384),
    (&oid!(raw 1.2.840.10045.4.3.4), Algorithm::Sha512),
];
/// SM2 with SM3, and the names without a digest that tokens use for it.
pub(super) const SM2_SIGNATURES: [&[u8]; 3] =
    [&oid!(raw 1.2.156.10197.1.501), &oid!(raw 1.2.156.10197.1.301.1), SM2_CURVE];

const DIGESTS: [(&[u8], Algorithm); 6] = [
    (&oid!(raw 1.3.14.3.2.26), Algorithm::Sha1),
    (&oid!(raw 2.16.840.1.101.3.4.2.1), Algorithm::Sha256),
    (&oid!(raw 2.16.840.1.101.3.4.2.2), Algorithm::Sha384),
    (&oid!(raw 2.16.840.1.101.3.4.2.3), Algorithm::Sha512),
    (&oid!(raw 1.2.156.10197.1.401), Algorithm::Sm3),
    // "SM3 without a key".
    (&oid!(raw 1.2.156.10197.1.401.1), Algorithm::Sm3),
];

/// The hash function that a table has for an OID.
pub(super) fn look_up(table: &[(&[u8], Algorithm)], oid: &[u8]) -> Option<Algorithm> {
    table.iter().find(|(known, _)| *known == oid).map(|(_, algorithm)| *algorithm)
}

/// The hash function that an identifier names.
pub(super) fn any_digest(named: Identifier<'_>) -> Option<Algorithm> {
    look_up(&DIGESTS, named.oid).filter(|_| named.parameters.is_empty())
}

/// As [`any_digest`], but without SHA-1, which has collisions.
pub(super) fn digest(named: Identifier<'_>) -> Option<Algorithm> {
    any_digest(named).filter(|algorithm| *algorithm != Algorithm::Sha1)
}

/// An OID in its dotted form, or in hexadecimal if an arc has over 128 bits. asn1-rs misreads large arcs.
pub(super) fn dotted(oid: &[u8]) -> String {
    let add = |arc: u128, byte: &u8| Some(arc.checked_mul(128)? + u128::from(byte & 0x7f));
    let arcs = oid.split_inclusive(|byte| *byte < 0x80).map(|arc| arc.iter().try_fold(0, add));
    let text = match arcs.collect::<Option<Vec<_>>>().as_deref() {
        // The first number holds two arcs.
        Some([first, rest @ ..]) => {
            let top = (first / 40).min(2);
            [top, first - top * 40].iter().chain(rest).map(u128::to_string).collect::<Vec<_>>().join(".")
        }
        _ => muniment_core::hex(oid),
    };
    format!("{text:.200}")
}
