//! The signature algorithms of tokens and certificates.

use p256::ecdsa::signature::Verifier as _;
use p256::ecdsa::signature::hazmat::PrehashVerifier as _;
use ring::signature::{self as ring_algorithms, UnparsedPublicKey, VerificationAlgorithm};

use super::der::{BITS, CONSTRUCTED, Fields, INTEGER, Identifier, OID, SEQUENCE, Value};
use super::oid;
use crate::digest::Algorithm;

/// The sizes of the RSA keys that ring verifies. It reports a signature by any other as invalid.
const RSA_BYTES: std::ops::RangeInclusive<usize> = 256..=1_024;
/// The default of GM/T 0009, and that of OpenSSL 3.
const SM2_USER_IDS: [&str; 2] = ["1234567812345678", ""];
/// The first byte of a point that is not compressed.
const UNCOMPRESSED: u8 = 4;

pub(super) const SUPPORTED: &str = "it supports RSA of 2,048 to 8,192 bits and ECDSA P-256, P-384 and P-521, with \
                                    SHA-256, SHA-384 or SHA-512; SM2 with SM3; and Ed25519";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Scheme {
    Rsa(Algorithm),
    RsaPss(Algorithm),
    Ecdsa(Algorithm),
    Sm2,
    Ed25519,
}

impl Scheme {
    /// The scheme of a certificate's signature, if it is supported.
    pub(super) fn named(named: Identifier<'_>) -> Option<Self> {
        match named.oid {
            oid::RSA_PSS => pss_digest(named.parameters).map(Self::RsaPss),
            _ if !named.parameters.is_empty() => None,
            oid::ED25519 => Some(Self::Ed25519),
            other if oid::SM2_SIGNATURES.contains(&other) => Some(Self::Sm2),
            other => (oid::look_up(&oid::RSA_SIGNATURES, other).map(Self::Rsa))
                .or_else(|| oid::look_up(&oid::ECDSA_SIGNATURES, other).map(Self::Ecdsa)),
        }
    }

    /// The scheme of a token's signature. CMS names the digest apart, and may name only the type of key.
    pub(super) fn with_digest(named: Identifier<'_>, digest: Algorithm) -> Option<Self> {
        let has_no_parameters = named.parameters.is_empty();
        match (named.oid, Self::named(named)) {
            (oid::RSA_KEY, _) | (_, Some(Self::Rsa(_))) => has_no_parameters.then_some(Self::Rsa(digest)),
            (oid::EC_KEY, _) if digest == Algorithm::Sm3 => Some(Self::Sm2),
            (oid::EC_KEY, _) | (_, Some(Self::Ecdsa(_))) => Some(Self::Ecdsa(digest)),
            (oid::ED25519, scheme) => scheme.filter(|_| digest == Algorithm::Sha512),
            (_, scheme) => scheme.filter(|named| (*named == Self::Sm2) == (digest == Algorithm::Sm3)),
        }
    }

    /// Whether the signature is valid under a `SubjectPublicKeyInfo`; `None` if that key is not supported
    /// with this scheme.
    pub(super) fn verify(self, key_info: &[u8], message: &[u8], signature: &[u8]) -> Option<bool> {
        use Algorithm::{Sha256, Sha384, Sha512};
        let mut fields = Fields(key_info).optional(SEQUENCE)?.fields();
        let named = fields.any()?.identifier()?;
        let key = fields.optional(BITS)?.content.strip_prefix(&[0])?;
        let curve = Fields(named.parameters).optional(OID).filter(|_| named.oid == oid::EC_KEY);
        let is_rsa = || fits_ring(key) == Some(true);
        // ring is much faster, but lacks SHA-512, P-521 and compressed points.
        let is_whole = key.first() == Some(&UNCOMPRESSED);
        let algorithm: &dyn VerificationAlgorithm =
            match (self, curve.map_or(named.oid, |value| value.content)) {
                (Self::Rsa(digest), oid::RSA_KEY) if is_rsa() => match digest {
                    Sha256 => &ring_algorithms::RSA_PKCS1_2048_8192_SHA256,
                    Sha384 => &ring_algorithms::RSA_PKCS1_2048_8192_SHA384,
                    Sha512 => &ring_algorithms::RSA_PKCS1_2048_8192_SHA512,
                    _ => return None,
                },
                (Self::RsaPss(digest), oid::RSA_KEY | oid::RSA_PSS) if is_rsa() => match digest {
                    Sha256 => &ring_algorithms::RSA_PSS_2048_8192_SHA256,
                    Sha384 => &ring_algorithms::RSA_PSS_2048_8192_SHA384,
                    Sha512 => &ring_algorithms::RSA_PSS_2048_8192_SHA512,
                    _ => return None,
                },
                (Self::Ed25519, oid::ED25519) => &ring_algorithms::ED25519,
                (Self::Ecdsa(Sha256), oid::P256) if is_whole => &ring_algorithms::ECDSA_P256_SHA256_ASN1,
                (Self::Ecdsa(Sha384), oid::P256) if is_whole => &ring_algorithms::ECDSA_P256_SHA384_ASN1,
                (Self::Ecdsa(Sha256), oid::P384) if is_whole => &ring_algorithms::ECDSA_P384_SHA256_ASN1,
                (Self::Ecdsa(Sha384), oid::P384) if is_whole => &ring_algorithms::ECDSA_P384_SHA384_ASN1,
                (Self::Ecdsa(digest @ (Sha256 | Sha384 | Sha512)), curve) => {
                    return ecdsa(curve, key, &digest.hash(message), signature);
                }
                (Self::Sm2, oid::SM2_CURVE) => return sm2(key, message, signature),
                _ => return None,
            };
        Some(UnparsedPublicKey::new(algorithm, key).verify(message, signature).is_ok())
    }
}

fn ecdsa(curve: &[u8], key: &[u8], digest: &[u8], signature: &[u8]) -> Option<bool> {
    macro_rules! on {
        ($curve:ident) => {{
            let key = $curve::ecdsa::VerifyingKey::from_sec1_bytes(key).ok()?;
            let signature = $curve::ecdsa::Signature::from_der(signature);
            Some(signature.is_ok_and(|parsed| key.verify_prehash(digest, &parsed).is_ok()))
        }};
    }
    match curve {
        oid::P256 => on!(p256),
        oid::P384 => on!(p384),
        oid::P521 => on!(p521),
        _ => None,
    }
}

fn sm2(key: &[u8], message: &[u8], signature: &[u8]) -> Option<bool> {
    use sm2::dsa::{Signature, VerifyingKey};
    let key = sm2::PublicKey::from_sec1_bytes(key).ok()?;
    let is_valid = |signature: Signature| {
        let under = |id| VerifyingKey::new(id, key).is_ok_and(|key| key.verify(message, &signature).is_ok());
        SM2_USER_IDS.into_iter().any(under)
    };
    Some(Signature::from_der(signature).is_ok_and(is_valid))
}

/// Whether ring takes an `RSAPublicKey`: its exponent must be below 2^33.
fn fits_ring(key: &[u8]) -> Option<bool> {
    let mut fields = Fields(key).optional(SEQUENCE)?.fields();
    let modulus = fields.optional(INTEGER)?.content;
    let exponent = fields.optional(INTEGER)?.content;
    let is_small = matches!(exponent, [0 | 1, _, _, _, _]) || exponent.len() < 5;
    Some(is_small && RSA_BYTES.contains(&modulus.strip_prefix(&[0]).unwrap_or(modulus).len()))
}

/// Whether any scheme works with a `SubjectPublicKeyInfo`.
pub(super) fn is_supported_key(key_info: &[u8]) -> bool {
    let schemes =
        [Scheme::RsaPss(Algorithm::Sha256), Scheme::Ecdsa(Algorithm::Sha256), Scheme::Sm2, Scheme::Ed25519];
    schemes.iter().any(|scheme| scheme.verify(key_info, &[], &[]).is_some())
}

/// The digest of `RSASSA-PSS-params`, if the mask uses it too and the salt is as long, as ring requires.
fn pss_digest(parameters: &[u8]) -> Option<Algorithm> {
    let mut fields = Fields(parameters).only(SEQUENCE, "").ok()?.fields();
    let mut field = |number: usize| fields.optional(CONSTRUCTED[number])?.fields().any();
    let digest = oid::digest(field(0)?.identifier()?)?;
    let mask = field(1)?.identifier()?;
    let mask_digest = oid::digest(Fields(mask.parameters).any()?.identifier()?);
    let salt = field(2)?.number()?;
    let trailer = field(3).map_or(Some(1), Value::number);
    let fits = mask.oid == oid::MGF1 && mask_digest == Some(digest) && salt == digest.hash(&[]).len() as u64;
    (fits && trailer == Some(1) && fields.0.is_empty()).then_some(digest)
}
