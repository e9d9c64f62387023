//! RFC 3161 time-stamp tokens (`docs/reference/data-format.md`, "Time stamp").

mod authorities;
mod certificate;
mod der;
mod info;
mod name;
mod oid;
mod opaque;
mod policy;
mod signature;
mod signer;
mod syntax;

use muniment_core::checkpoint::CosignedAt;
use muniment_core::{UnixMillis, hex};
use muniment_io::utc;

pub use self::authorities::Authorities;
use self::authorities::Search;
use self::certificate::{Certificate, shown};
use self::der::{BITS, CONSTRUCTED, Fields, INTEGER, Identifier, OID, SEQUENCE, SET, Value, invalid};
use self::info::Info;
pub(crate) use self::opaque::check_opaque;
use self::signer::Signer;
use crate::Fault;
use crate::digest::Algorithm;

/// The largest token or note: what an `anchor` record holds.
pub(crate) const ANCHOR_BYTES_MAX: usize = 16 * 1024;
/// How far an authority's clock may differ from another.
const CLOCK_SKEW_MS: u64 = 10 * 60_000;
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
    /// The OID of the policy under which the authority made it.
    pub policy: String,
    /// The subject of the authority's certificate.
    pub authority: String,
    /// When that certificate expires.
    pub valid_until: UnixMillis,
    /// The subject of the trusted CA.
    pub ca: String,
    /// The SHA-256 of that CA's certificate, in hexadecimal.
    pub ca_sha256: String,
}

/// A token that is parsed, but not verified.
#[derive(Debug)]
pub struct Token<'a> {
    bytes: &'a [u8],
    content: Vec<u8>,
    info: Info,
    digest_algorithms: Vec<Identifier<'a>>,
    certificates: Vec<Certificate<'a>>,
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
        if opaque::is_page(bytes) {
            return Err(Fault::malformed(
                "not an RFC 3161 time stamp, but a web page: check the authority's address and login",
            ));
        }

        let mut token = Fields(bytes).only(SEQUENCE, "the outer sequence")?;
        let mut reply = token.fields();
        if let Some(status) = reply.optional(SEQUENCE) {
            let mut status = status.fields();
            status
                .optional(INTEGER)
                .filter(|number| matches!(number.content, [0 | 1]))
                .ok_or_else(|| invalid("status"))?;
            status.optional(SEQUENCE);
            status.optional(BITS);
            status.end("status")?;
            token = reply.only(SEQUENCE, "timeStampToken")?;
        }
        Self::of_content_info(token)
    }

    fn of_content_info(token: Value<'a>) -> Result<Self, Fault> {
        let mut signed = content(token.fields(), &oid::SIGNED_DATA)?.only(SEQUENCE, "SignedData")?.fields();
        signed
            .optional(INTEGER)
            .filter(|version| matches!(version.content, [1..=5]))
            .ok_or_else(|| invalid("version"))?;

        let digests = signed.next(SET, "digestAlgorithms")?.fields().all();
        let digest_algorithms = digests.and_then(|all| all.into_iter().map(Value::identifier).collect());
        let digest_algorithms = digest_algorithms.ok_or_else(|| invalid("digestAlgorithms"))?;

        let encapsulated = signed.next(SEQUENCE, "encapContentInfo")?.fields();
        let content = match content(encapsulated, &[oid::TST_INFO])?.all().as_deref() {
            Some([string]) => string.octets(),
            _ => None,
        };
        let content = content.ok_or_else(|| invalid("eContent"))?;

        let listed = signed.optional(CONSTRUCTED[0]).map_or(Fields(&[]), Value::fields).all();
        let certificates = listed.and_then(|listed| {
            // Attribute certificates have these tags.
            let listed = listed.into_iter().filter(|value| !CONSTRUCTED[..4].contains(&value.tag));
            listed
                .map(|value| syntax::certificate(value).and_then(|()| Certificate::parse(value.whole)))
                .collect()
        });
        let certificates = certificates.ok_or_else(|| invalid("a certificate"))?;

        // The revocation lists.
        signed.optional(CONSTRUCTED[1]);
        let signer = signed.only(SET, "signerInfos")?.fields().only(SEQUENCE, "its one SignerInfo")?;
        let info = Info::parse(&content)?;
        let signer = Signer::parse(signer.fields())?;
        Ok(Self { bytes: token.whole, content, info, digest_algorithms, certificates, signer })
    }

    /// The bare token, without the reply around it.
    #[must_use]
    pub const fn bytes(&self) -> &'a [u8] {
        self.bytes
    }

    /// Checks that the token is about exactly `note`, and signed by the certificate in it. Anyone can make
    /// such a token, so it proves no time.
    pub fn check(&self, note: &[u8]) -> Result<(), Fault> {
        self.info.check_imprint(note)?;
        self.signer().map(drop)
    }

    /// As [`Self::check`], and verifies that the certificate was valid under `authorities` at the token's
    /// time. The current time plays no part.
    pub fn verify(&self, note: &[u8], authorities: &Authorities) -> Result<Stamp, Fault> {
        self.info.check_imprint(note)?;
        self.stamp(authorities)
    }

    /// Checks that the token is not dated before the cosignatures that it stamps. Their lower median counts,
    /// so that no single member's clock can discredit a stamp.
    pub(crate) fn check_is_after(&self, cosigned: &CosignedAt) -> Result<(), Fault> {
        let mut times: Vec<u64> =
            cosigned.times.iter().map(|(_, second)| second.saturating_mul(1_000)).collect();
        times.sort_unstable();
        let cosigned = times.get(times.len().saturating_sub(1) / 2).copied().unwrap_or(0);

        let time = self.info.time;
        if time.0 + CLOCK_SKEW_MS >= cosigned {
            return Ok(());
        }
        Err(Fault::undecidable(format_args!(
            "contradiction: the token is dated {}, but the checkpoint that it stamps was cosigned only at {}. The \
             authority's clock or the members' clocks were wrong",
            utc(time),
            utc(UnixMillis(cosigned))
        )))
    }

    /// Checks that the token is not dated after `now`, nor over `age_max_ms` before it.
    pub(crate) fn check_age(&self, now: UnixMillis, age_max_ms: u64) -> Result<(), Fault> {
        if (now.0.saturating_sub(age_max_ms)..=now.0 + CLOCK_SKEW_MS).contains(&self.info.time.0) {
            return Ok(());
        }
        Err(Fault::undecidable(format_args!(
            "the token is dated {}, but it is now {}: check this machine's clock and the authority's, and request \
             the time stamp again",
            utc(self.info.time),
            utc(now)
        )))
    }

    /// What the token proves about the bytes that it stamps.
    fn stamp(&self, authorities: &Authorities) -> Result<Stamp, Fault> {
        let signer = self.signer()?;
        let trusted = authorities.certificates();
        let info = &self.info;
        let ca = Search::run(signer, (&trusted, &self.certificates), info.time)?;
        if info.serial.len() > SERIAL_BYTES_MAX {
            return Err(invalid("serialNumber"));
        }

        Ok(Stamp {
            time: info.time,
            accuracy_ms: info.accuracy_ms,
            serial: hex(&info.serial),
            policy: info.policy.clone(),
            authority: shown(signer.x509.subject()),
            valid_until: signer.valid_until(),
            ca: shown(ca.x509.subject()),
            ca_sha256: hex(&Algorithm::Sha256.hash(ca.der)),
        })
    }

    /// The certificate that signed the token, and may do so.
    fn signer(&self) -> Result<&Certificate<'a>, Fault> {
        let signer = self.signer.verify(&self.content, &self.certificates)?;

        let listed: Vec<_> = self.digest_algorithms.iter().copied().map(oid::any_digest).collect();
        let digest = oid::digest(self.signer.digest_algorithm);
        if !listed.contains(&digest) {
            return Err(invalid("digestAlgorithms"));
        }

        signer.check_may_stamp(digest == Some(Algorithm::Sm3))?;
        if self.info.name.as_ref().is_some_and(|name| !signer.has_name(name)) {
            return Err(
                signer.refused("is not of the authority that the token names (RFC 3161, section 2.4.2)")
            );
        }
        Ok(signer)
    }
}

/// The content of a `ContentInfo`, which must have one of these types.
fn content<'a>(mut fields: Fields<'a>, types: &[&[u8]]) -> Result<Fields<'a>, Fault> {
    if !types.contains(&fields.next(OID, "contentType")?.content) {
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
