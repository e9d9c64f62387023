//! The authority's signature: RFC 5652's `SignerInfo`.

use x509_parser::extensions::ParsedExtension;

use super::certificate::Certificate;
use super::der::{
    CONSTRUCTED, Fields, INTEGER, Identifier, OCTETS, OID, PRIMITIVE, SEQUENCE, SET, Value, invalid,
};
use super::oid;
use super::signature::{SUPPORTED, Scheme};
use crate::Fault;
use crate::digest::Algorithm;

const SIGNING_CERTIFICATE: &str = "signingCertificate";

#[derive(Clone, Copy, Debug)]
pub(super) struct Signer<'a> {
    /// An issuer with a serial number, or a key identifier.
    id: Value<'a>,
    pub(super) digest_algorithm: Identifier<'a>,
    attributes: Value<'a>,
    signature_algorithm: Identifier<'a>,
    pub(super) signature: &'a [u8],
}

/// How a signed attribute names the signer's certificate (RFC 5035 or RFC 2634).
struct CertificateId<'a> {
    algorithm: Algorithm,
    digest: &'a [u8],
    issuer_and_serial: Option<Value<'a>>,
}

impl<'a> Signer<'a> {
    pub(super) fn parse(mut fields: Fields<'a>) -> Result<Self, Fault> {
        let id_tag = match fields.next(INTEGER, "version")?.content {
            [1] => SEQUENCE,
            [3] => PRIMITIVE[0],
            _ => return Err(invalid("the signer's version")),
        };
        let signer = Self {
            id: fields.next(id_tag, "sid")?,
            digest_algorithm: fields.algorithm("digestAlgorithm")?,
            attributes: fields.next(CONSTRUCTED[0], "signedAttrs")?,
            signature_algorithm: fields.algorithm("signatureAlgorithm")?,
            signature: fields.next(OCTETS, "signature")?.content,
        };
        // The unsigned attributes.
        fields.optional(CONSTRUCTED[1]);
        fields.end("SignerInfo").map(|()| signer)
    }

    /// Verifies the signature over `content`, and returns the one of `certificates` whose key made it.
    pub(super) fn verify<'c>(
        &self,
        content: &[u8],
        certificates: &'c [Certificate<'a>],
    ) -> Result<&'c Certificate<'a>, Fault> {
        let digest = oid::digest(self.digest_algorithm).ok_or_else(unsupported)?;
        let signed = |oid, tag, name| {
            Ok::<_, Fault>(self.attribute(oid)?.ok_or_else(|| invalid(name))?.only(tag, name)?.content)
        };
        if signed(oid::CONTENT_TYPE, OID, "contentType")? != oid::TST_INFO
            || signed(oid::MESSAGE_DIGEST, OCTETS, "messageDigest")? != digest.hash(content)
        {
            return Err(Fault::tampered("the token's content is not what the authority signed"));
        }
        let ids = self.certificate_ids()?;
        // Some SM2 authorities name their certificate only by `sid`.
        if ids.is_empty() && digest != Algorithm::Sm3 {
            return Err(invalid(SIGNING_CERTIFICATE));
        }
        let is_named = |certificate: &&Certificate<'_>| match &ids[..] {
            [] => self.names(certificate),
            ids => ids.iter().all(|id| id.names(certificate)),
        };
        let certificate = certificates.iter().find(is_named).ok_or_else(|| {
            Fault::undecidable("the token lacks its signer's certificate: request it with `-cert`")
        })?;
        if !self.names(certificate) {
            return Err(invalid("sid"));
        }
        // The signature covers the attributes under the tag of a set (RFC 5652, section 5.4).
        let message = [&[SET], &self.attributes.whole[1..]].concat();
        let (scheme, key) =
            (Scheme::with_digest(self.signature_algorithm, digest), certificate.x509.public_key());
        match scheme.and_then(|scheme| scheme.verify(key.raw, &message, self.signature)) {
            Some(true) => Ok(certificate),
            Some(false) if scheme == Some(Scheme::Sm2) => Err(Fault::undecidable(
                "the authority's signature is invalid, or was made with an SM2 user ID other than the default",
            )),
            Some(false) => Err(Fault::tampered("the authority's signature is invalid")),
            None => Err(unsupported()),
        }
    }

    /// Whether `sid` names this certificate. It is not signed, but other verifiers go by it.
    fn names(&self, certificate: &Certificate<'_>) -> bool {
        if self.id.tag != SEQUENCE {
            let is_id = |extension: &_| matches!(extension, ParsedExtension::SubjectKeyIdentifier(id) if id.0 == self.id.content);
            return certificate.extensions().any(is_id);
        }
        matches!(self.id.fields().all().as_deref(), Some([issuer, serial])
            if serial.tag == INTEGER && certificate.has_serial(issuer.whole, serial.content))
    }

    /// The values of a signed attribute, which must not occur twice.
    fn attribute(&self, oid: &[u8]) -> Result<Option<Fields<'a>>, Fault> {
        let mut attributes = self.attributes.fields();
        let mut found = None;
        while !attributes.0.is_empty() {
            let mut attribute = attributes.next(SEQUENCE, "signedAttrs")?.fields();
            let is_wanted = attribute.next(OID, "attrType")?.content == oid;
            if is_wanted && found.replace(attribute.only(SET, "attrValues")?.fields()).is_some() {
                return Err(invalid("signedAttrs"));
            }
        }
        Ok(found)
    }

    /// The first ID in each of the two attributes that has any. RFC 5035 section 2 requires both to hold.
    fn certificate_ids(&self) -> Result<Vec<CertificateId<'a>>, Fault> {
        let mut ids = Vec::new();
        for (oid, default) in
            [(oid::SIGNING_CERTIFICATE_V2, Algorithm::Sha256), (oid::SIGNING_CERTIFICATE, Algorithm::Sha1)]
        {
            ids.extend(self.attribute(oid)?.map(|values| CertificateId::parse(values, default)).transpose()?);
        }
        Ok(ids)
    }
}

impl<'a> CertificateId<'a> {
    fn parse(values: Fields<'a>, default: Algorithm) -> Result<Self, Fault> {
        const NAME: &str = SIGNING_CERTIFICATE;
        let mut ids = values.only(SEQUENCE, NAME)?.fields().next(SEQUENCE, NAME)?.fields();
        let mut first = ids.next(SEQUENCE, NAME)?.fields();
        let algorithm = match first.optional(SEQUENCE) {
            Some(named) => named.identifier().and_then(oid::any_digest).ok_or_else(unsupported)?,
            None => default,
        };
        Ok(Self { algorithm, digest: first.next(OCTETS, NAME)?.content, issuer_and_serial: first.any() })
    }

    fn names(&self, certificate: &Certificate<'_>) -> bool {
        let has_serial = |value: Value<'_>| {
            let mut fields = value.fields();
            let issuer = fields.optional(SEQUENCE)?.fields().optional(CONSTRUCTED[4])?.content;
            Some(certificate.has_serial(issuer, fields.optional(INTEGER)?.content))
        };
        self.algorithm.hash(certificate.der) == self.digest
            && self.issuer_and_serial.is_none_or(|value| has_serial(value) == Some(true))
    }
}

fn unsupported() -> Fault {
    Fault::undecidable(format_args!("this build cannot verify the token's signature: {SUPPORTED}"))
}
