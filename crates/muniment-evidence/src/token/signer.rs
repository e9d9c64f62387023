//! The authority's signature: RFC 5652's `SignerInfo`.

use rustls_pki_types::CertificateDer;
use webpki::{EndEntityCert, ring as algorithms};
use x509_parser::certificate::X509Certificate;
use x509_parser::prelude::FromDer as _;
use x509_parser::public_key::PublicKey;

use super::der::{CONSTRUCTED, Fields, INTEGER, OCTETS, OID, SEQUENCE, SET, Value, invalid};
use super::oid;
use crate::Fault;
use crate::digest::Algorithm;

/// The sizes of the RSA keys that ring verifies. It reports a signature by any other as invalid.
const RSA_BITS: std::ops::RangeInclusive<usize> = 2_048..=8_192;

#[derive(Clone, Copy, Debug)]
pub(super) struct Signer<'a> {
    digest_algorithm: &'a [u8],
    attributes: Value<'a>,
    signature_algorithm: &'a [u8],
    signature: &'a [u8],
}

impl<'a> Signer<'a> {
    pub(super) fn parse(mut fields: Fields<'a>) -> Result<Self, Fault> {
        fields.next(INTEGER, "version")?;
        // It is not signed. A signed attribute names the certificate.
        fields.any().ok_or_else(|| invalid("sid"))?;
        Ok(Self {
            digest_algorithm: fields.algorithm("digestAlgorithm")?,
            attributes: fields.next(CONSTRUCTED[0], "signedAttrs")?,
            signature_algorithm: fields.algorithm("signatureAlgorithm")?,
            signature: fields.next(OCTETS, "signature")?.content,
        })
    }

    /// Verifies the signature over `content`, and returns the one of `certificates` whose key made it.
    pub(super) fn verify<'c>(
        &self,
        content: &[u8],
        certificates: &'c [CertificateDer<'a>],
    ) -> Result<&'c CertificateDer<'a>, Fault> {
        let digest = oid::digest(self.digest_algorithm).ok_or_else(unsupported)?;
        let signed = |oid, tag, name| {
            Ok::<_, Fault>(self.attribute(oid)?.ok_or_else(|| invalid(name))?.only(tag, name)?.content)
        };
        if signed(oid::CONTENT_TYPE, OID, "contentType")? != oid::TST_INFO
            || signed(oid::MESSAGE_DIGEST, OCTETS, "messageDigest")? != digest.hash(content)
        {
            return Err(Fault::tampered("the token's content is not what the authority signed"));
        }
        let (algorithm, id) = self.certificate_id()?;
        let certificate = certificates.iter().find(|it| algorithm.hash(it) == id).ok_or_else(|| {
            Fault::undecidable("the token lacks its signer's certificate: request it with `-cert`")
        })?;
        self.check_signature(digest, certificate)?;
        Ok(certificate)
    }

    /// The values of a signed attribute, which must not occur twice.
    fn attribute(&self, oid: &[u8]) -> Result<Option<Fields<'a>>, Fault> {
        let (mut attributes, mut found) = (self.attributes.fields(), None);
        while !attributes.0.is_empty() {
            let mut attribute = attributes.next(SEQUENCE, "signedAttrs")?.fields();
            let is_wanted = attribute.next(OID, "attrType")?.content == oid;
            if is_wanted && found.replace(attribute.only(SET, "attrValues")?.fields()).is_some() {
                return Err(invalid("signedAttrs"));
            }
        }
        Ok(found)
    }

    /// The digest of the signer's certificate (RFC 5035 or RFC 2634).
    fn certificate_id(&self) -> Result<(Algorithm, &'a [u8]), Fault> {
        const NAME: &str = "signingCertificate";
        let (values, default) = match self.attribute(oid::SIGNING_CERTIFICATE_V2)? {
            Some(values) => (values, Algorithm::Sha256),
            None => {
                (self.attribute(oid::SIGNING_CERTIFICATE)?.ok_or_else(|| invalid(NAME))?, Algorithm::Sha1)
            }
        };
        let mut ids = values.only(SEQUENCE, NAME)?.fields().next(SEQUENCE, NAME)?.fields();
        let mut first = ids.next(SEQUENCE, NAME)?.fields();
        let algorithm = match first.optional(SEQUENCE) {
            Some(named) => oid::digest(named.fields().next(OID, NAME)?.content).ok_or_else(unsupported)?,
            None => default,
        };
        Ok((algorithm, first.next(OCTETS, NAME)?.content))
    }

    fn check_signature(&self, digest: Algorithm, der: &CertificateDer<'_>) -> Result<(), Fault> {
        let (_, certificate) = X509Certificate::from_der(der).map_err(|_| invalid("certificates"))?;
        if !certificate.extended_key_usage().is_ok_and(|usage| usage.is_some_and(|it| it.value.time_stamping))
        {
            return Err(Fault::tampered("the signer's certificate lacks the usage timeStamping"));
        }
        let key = certificate.public_key().parsed();
        let is_rsa = oid::RSA.contains(&self.signature_algorithm)
            && matches!(key, Ok(PublicKey::RSA(key)) if RSA_BITS.contains(&key.key_size()));
        let is_ecdsa = oid::ECDSA.contains(&self.signature_algorithm);
        let candidates = match digest {
            Algorithm::Sha256 if is_rsa => vec![algorithms::RSA_PKCS1_2048_8192_SHA256],
            Algorithm::Sha384 if is_rsa => vec![algorithms::RSA_PKCS1_2048_8192_SHA384],
            Algorithm::Sha512 if is_rsa => vec![algorithms::RSA_PKCS1_2048_8192_SHA512],
            Algorithm::Sha256 if is_ecdsa => {
                vec![algorithms::ECDSA_P256_SHA256, algorithms::ECDSA_P384_SHA256]
            }
            Algorithm::Sha384 if is_ecdsa => {
                vec![algorithms::ECDSA_P256_SHA384, algorithms::ECDSA_P384_SHA384]
            }
            _ => Vec::new(),
        };
        let signer = EndEntityCert::try_from(der).map_err(|error| {
            Fault::undecidable(format_args!("this build cannot use the signer's certificate: {error}"))
        })?;
        // The signature covers the attributes under the tag of a set (RFC 5652, section 5.4).
        let message = [&[SET], &self.attributes.whole[1..]].concat();
        for algorithm in candidates {
            match signer.verify_signature(algorithm, &message, self.signature) {
                Ok(()) => return Ok(()),
                Err(webpki::Error::InvalidSignatureForPublicKey) => {
                    return Err(Fault::tampered("the authority's signature is invalid"));
                }
                // The key is on another curve.
                Err(_) => {}
            }
        }
        Err(unsupported())
    }
}

fn unsupported() -> Fault {
    Fault::undecidable(
        "this build cannot verify the token's signature: it supports RSA PKCS #1 v1.5 of 2,048 to 8,192 bits \
         with SHA-2, and ECDSA P-256 and P-384 with SHA-256 or SHA-384",
    )
}
