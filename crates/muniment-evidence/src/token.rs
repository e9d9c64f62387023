//! RFC 3161 time-stamp tokens (`docs/reference/data-format.md`, "Time stamp").

mod authorities;
mod der;
mod info;
mod oid;
mod signer;

use muniment_core::verify::Outcome;
use muniment_core::{UnixMillis, hex};
use rustls_pki_types::CertificateDer;

pub use self::authorities::Authorities;
use self::authorities::{fingerprint, subject};
use self::der::{CONSTRUCTED, Fields, INTEGER, OCTETS, OID, SEQUENCE, SET, Value, invalid};
use self::info::Info;
use self::signer::Signer;
use crate::Fault;

/// The largest token or note: what an `anchor` record holds.
pub(crate) const ANCHOR_BYTES_MAX: usize = 16 * 1024;
/// RFC 3161 allows serial numbers of up to 160 bits, and DER may add a sign byte.
const SERIAL_BYTES_MAX: usize = 21;

/// What a verified token proves: a trusted authority saw the note at this time.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Stamp {
    /// The authority's time.
    pub time: UnixMillis,
    /// How far that time may be off, if the authority says so.
    pub accuracy_ms: Option<u64>,
    /// The token's serial number, in hexadecimal.
    pub serial: String,
    /// The subject of the authority's certificate.
    pub authority: String,
    /// The subject of the trusted CA.
    pub ca: String,
    /// The SHA-256 of that CA's certificate, in hexadecimal.
    pub ca_sha256: String,
}

/// A token that is parsed, but not verified.
#[derive(Debug)]
pub struct Token<'a> {
    bytes: &'a [u8],
    content: &'a [u8],
    info: Info<'a>,
    certificates: Vec<CertificateDer<'a>>,
    signer: Signer<'a>,
}

impl<'a> Token<'a> {
    /// Reads an authority's reply, or a bare token.
    ///
    /// # Errors
    /// If it is neither, or the reply is a refusal.
    pub fn parse(bytes: &'a [u8]) -> Result<Self, Fault> {
        if let Some(refusal) = refusal(bytes) {
            return Err(refusal);
        }
        let mut token = Fields(bytes).only(SEQUENCE, "the outer sequence")?;
        let mut reply = token.fields();
        if reply.optional(SEQUENCE).is_some() {
            token = reply.only(SEQUENCE, "timeStampToken")?;
        }
        Self::of_content_info(token)
    }

    fn of_content_info(token: Value<'a>) -> Result<Self, Fault> {
        let mut signed = content(token.fields(), oid::SIGNED_DATA)?.only(SEQUENCE, "SignedData")?.fields();
        signed.next(INTEGER, "version")?;
        signed.next(SET, "digestAlgorithms")?;
        let encapsulated = signed.next(SEQUENCE, "encapContentInfo")?.fields();
        let content = content(encapsulated, oid::TST_INFO)?.only(OCTETS, "eContent")?.content;
        let mut listed = signed.optional(CONSTRUCTED[0]).map_or(Fields(&[]), Value::fields);
        // Attribute certificates have other tags.
        let certificates = std::iter::from_fn(|| listed.any()).filter(|it| it.whole[0] == SEQUENCE);
        let certificates = certificates.map(|it| it.whole.into()).collect();
        signed.optional(CONSTRUCTED[1]);
        let signer = signed.only(SET, "signerInfos")?.fields().only(SEQUENCE, "its one SignerInfo")?;
        let (info, signer) = (Info::parse(content)?, Signer::parse(signer.fields())?);
        Ok(Self { bytes: token.whole, content, info, certificates, signer })
    }

    /// The bare token, without the reply around it.
    #[must_use]
    pub const fn bytes(&self) -> &'a [u8] {
        self.bytes
    }

    /// Checks that the token is about exactly `note`, and signed by the certificate in it. Anyone can make
    /// such a token, so it proves no time.
    ///
    /// # Errors
    /// The check that fails.
    pub fn check(&self, note: &[u8]) -> Result<(), Fault> {
        self.signer_of(note).map(drop)
    }

    /// As [`Self::check`], and verifies that the certificate was valid under `authorities` at the token's
    /// time. The current time plays no part.
    ///
    /// # Errors
    /// The check that fails.
    pub fn verify(&self, note: &[u8], authorities: &Authorities) -> Result<Stamp, Fault> {
        let (signer, Info { time, accuracy_ms, serial, .. }) = (self.signer_of(note)?, self.info);
        let ca = authorities.issuer(signer, &self.certificates, time)?;
        if serial.len() > SERIAL_BYTES_MAX {
            return Err(invalid("serialNumber"));
        }
        let (serial, authority) = (hex(serial), subject(signer));
        Ok(Stamp { time, accuracy_ms, serial, authority, ca: subject(ca), ca_sha256: fingerprint(ca) })
    }

    fn signer_of(&self, note: &[u8]) -> Result<&CertificateDer<'a>, Fault> {
        self.info.check_imprint(note)?;
        self.signer.verify(self.content, &self.certificates)
    }
}

/// Checks what can be checked of a token that this build need not understand.
pub(crate) fn check_opaque(bytes: &[u8], note: &[u8]) -> Result<(), Fault> {
    if bytes.is_empty() {
        return Err(Fault::malformed("the file is empty: request the time stamp again"));
    }
    let other_note = || Token::parse(bytes).ok()?.info.check_imprint(note).err();
    let fault = refusal(bytes).or_else(|| other_note().filter(|fault| fault.outcome == Outcome::Tampered));
    fault.map_or(Ok(()), Err)
}

/// The content of a `ContentInfo`, which must have this type.
fn content<'a>(mut fields: Fields<'a>, oid: &[u8]) -> Result<Fields<'a>, Fault> {
    if fields.next(OID, "contentType")?.content != oid {
        return Err(invalid("contentType"));
    }
    Ok(fields.only(CONSTRUCTED[0], "content")?.fields())
}

/// The fault of a reply whose status is not "granted" or "granted with modifications".
fn refusal(bytes: &[u8]) -> Option<Fault> {
    let mut fields = Fields(bytes).optional(SEQUENCE)?.fields().optional(SEQUENCE)?.fields();
    let status = fields.optional(INTEGER)?.number().filter(|status| (2..=5).contains(status))?;
    let text = fields.optional(SEQUENCE).and_then(|texts| texts.fields().any());
    let text = String::from_utf8_lossy(text.map_or(&[], |text| text.content));
    Some(Fault::malformed(format_args!(
        "the authority refused the request with status {status}: \"{text:.200}\""
    )))
}

#[cfg(test)]
mod tests;
