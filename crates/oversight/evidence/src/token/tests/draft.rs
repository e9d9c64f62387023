//! Assembles a token field by field, for the shapes that `openssl ts` cannot write.

use x509_parser::asn1_rs::Oid;

use super::der::{GENERALIZED_TIME, OCTETS};
use super::*;

pub(super) const SHA256: &str = "2.16.840.1.101.3.4.2.1";
const TST_INFO: &str = "1.2.840.113549.1.9.16.1.4";

/// A token before it is signed. Fields of bytes are DER, and an empty one is left out.
#[derive(Clone)]
pub(super) struct Draft<'a> {
    authority: &'a Authority,
    pub(super) content_type: &'static str,

    pub(super) imprint: Vec<u8>,
    pub(super) serial: Vec<u8>,
    /// The optional fields of `TSTInfo`.
    pub(super) after_time: Vec<u8>,

    /// The signer's comes first, unless a test moves it.
    pub(super) certificates: Vec<Vec<u8>>,
    pub(super) revocation_lists: Vec<u8>,

    pub(super) signer_id: Vec<u8>,
    pub(super) digest: Algorithm,
    pub(super) digest_oid: &'static str,
    /// The signed attributes that name the signer's certificate.
    pub(super) certificate_ids: Vec<Vec<u8>>,
    pub(super) signature_oid: &'static str,
    /// Options of `openssl dgst`.
    pub(super) signing_options: &'static str,
    pub(super) unsigned_attributes: Vec<u8>,
}

impl<'a> Draft<'a> {
    /// A token about [`NOTE`] with only the required fields, for ECDSA with SHA-256.
    pub(super) fn new(authority: &'a Authority) -> Self {
        let signer = authority.run("openssl x509 -in tsa.pem -outform DER");
        let issuer = authority.run("openssl x509 -in intermediate.pem -outform DER");
        let x509 = Certificate::parse(&signer).unwrap().x509;

        Self {
            authority,
            content_type: "1.2.840.113549.1.7.2",
            imprint: imprint(&algorithm(SHA256), Algorithm::Sha256),
            serial: value(INTEGER, &[1]),
            after_time: Vec::new(),
            certificates: vec![signer.clone(), issuer],
            revocation_lists: Vec::new(),
            signer_id: sequence(&[x509.issuer().as_raw(), &value(INTEGER, x509.raw_serial())]),
            digest: Algorithm::Sha256,
            digest_oid: SHA256,
            certificate_ids: vec![certificate_id(Algorithm::Sha256, &signer)],
            signature_oid: "1.2.840.10045.4.3.2",
            signing_options: "-sha256",
            unsigned_attributes: Vec::new(),
        }
    }

    /// Signs a changed copy, and verifies it under the authority's root.
    pub(super) fn verify_with(&self, change: impl FnOnce(&mut Self)) -> Result<Stamp, Fault> {
        let mut draft = self.clone();
        change(&mut draft);
        verify(&draft.sign(), &self.authority.trusted())
    }

    pub(super) fn sign(&self) -> Vec<u8> {
        let info = self.info();
        let signed_data = sequence(&[
            &value(INTEGER, &[3]),
            &value(SET, &algorithm(self.digest_oid)),
            &sequence(&[&object_id(TST_INFO), &value(CONSTRUCTED[0], &value(OCTETS, &info))]),
            &value(CONSTRUCTED[0], &self.certificates.concat()),
            &self.revocation_lists,
            &value(SET, &self.signer_info(&info)),
        ]);
        sequence(&[&object_id(self.content_type), &value(CONSTRUCTED[0], &signed_data)])
    }

    fn info(&self) -> Vec<u8> {
        let version = value(INTEGER, &[1]);
        let policy = object_id("1.2.3.4.1");
        let time = value(GENERALIZED_TIME, Utc::now().format("%Y%m%d%H%M%SZ").to_string().as_bytes());
        sequence(&[&version, &policy, &self.imprint, &self.serial, &time, &self.after_time])
    }

    fn signer_info(&self, info: &[u8]) -> Vec<u8> {
        let content_type = attribute("1.2.840.113549.1.9.3", &object_id(TST_INFO));
        let message_digest = attribute("1.2.840.113549.1.9.4", &value(OCTETS, &self.digest.hash(info)));
        let mut attributes = self.certificate_ids.clone();
        attributes.extend([content_type, message_digest]);
        // DER orders a set by its members' bytes.
        attributes.sort();
        let attributes = attributes.concat();

        fs::write(self.authority.0.path().join("attributes"), value(SET, &attributes)).unwrap();
        let signature =
            self.authority.run(&format!("openssl dgst {} -sign tsa.key attributes", self.signing_options));

        let is_named_by_issuer = self.signer_id[0] == SEQUENCE;
        let version = if is_named_by_issuer { 1 } else { 3 };
        sequence(&[
            &value(INTEGER, &[version]),
            &self.signer_id,
            &algorithm(self.digest_oid),
            &value(CONSTRUCTED[0], &attributes),
            &algorithm(self.signature_oid),
            &value(OCTETS, &signature),
            &self.unsigned_attributes,
        ])
    }
}

/// The `MessageImprint` of [`NOTE`].
pub(super) fn imprint(identifier: &[u8], digest: Algorithm) -> Vec<u8> {
    sequence(&[identifier, &value(OCTETS, &digest.hash(NOTE))])
}

/// The attribute `signingCertificate` for SHA-1, or `signingCertificateV2` for SHA-256.
pub(super) fn certificate_id(digest: Algorithm, certificate: &[u8]) -> Vec<u8> {
    let oid = match digest {
        Algorithm::Sha1 => "1.2.840.113549.1.9.16.2.12",
        _ => "1.2.840.113549.1.9.16.2.47",
    };
    let id = sequence(&[&value(OCTETS, &digest.hash(certificate))]);
    attribute(oid, &sequence(&[&sequence(&[&id])]))
}

pub(super) fn attribute(oid: &str, content: &[u8]) -> Vec<u8> {
    sequence(&[&object_id(oid), &value(SET, content)])
}

pub(super) fn algorithm(oid: &str) -> Vec<u8> {
    sequence(&[&object_id(oid)])
}

pub(super) fn object_id(dotted: &str) -> Vec<u8> {
    value(OID, dotted.parse::<Oid<'_>>().unwrap().as_bytes())
}

pub(super) fn sequence(fields: &[&[u8]]) -> Vec<u8> {
    value(SEQUENCE, &fields.concat())
}

pub(super) fn value(tag: u8, content: &[u8]) -> Vec<u8> {
    let mut encoded = match u16::try_from(content.len()).unwrap().to_be_bytes() {
        [0, low @ 0..0x80] => vec![tag, low],
        [0, low] => vec![tag, 0x81, low],
        [high, low] => vec![tag, 0x82, high, low],
    };
    encoded.extend(content);
    encoded
}
