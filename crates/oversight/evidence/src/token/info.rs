//! What an authority states: RFC 3161's `TSTInfo`.

use chrono::NaiveDateTime;
use muniment_core::UnixMillis;

use super::der::{
    BOOLEAN, CONSTRUCTED, Fields, GENERALIZED_TIME, INTEGER, Identifier, OCTETS, OID, PRIMITIVE, SEQUENCE,
    invalid,
};
use super::oid;
use crate::Fault;
use crate::digest::Algorithm;

#[derive(Clone, Debug)]
pub(super) struct Info {
    pub(super) policy: String,
    /// `None` if it is not supported.
    imprint_algorithm: Option<Algorithm>,
    imprint: Vec<u8>,
    pub(super) serial: Vec<u8>,
    pub(super) time: UnixMillis,
    /// The `GeneralName` that the authority gives itself, if any.
    pub(super) name: Option<Vec<u8>>,
    /// Rounded up.
    pub(super) accuracy_ms: Option<u64>,
}

impl Info {
    pub(super) fn parse(bytes: &[u8]) -> Result<Self, Fault> {
        let mut fields = Fields(bytes).only(SEQUENCE, "TSTInfo")?.fields();
        if fields.next(INTEGER, "version")?.number() != Some(1) {
            return Err(Fault::undecidable("the token's version is not 1, which this build supports"));
        }
        let policy = oid::dotted(fields.next(OID, "policy")?.content);
        let mut imprint = fields.next(SEQUENCE, "messageImprint")?.fields();
        // Beijing CA writes a bare OID.
        let bare =
            imprint.optional(OID).map(|algorithm| Identifier { oid: algorithm.content, parameters: &[] });
        let imprint_algorithm = oid::digest(bare.map_or_else(|| imprint.algorithm("hashAlgorithm"), Ok)?);
        let imprint = imprint.only(OCTETS, "hashedMessage")?.content.to_vec();
        let serial = fields.next(INTEGER, "serialNumber")?.content.to_vec();
        let time =
            time(fields.next(GENERALIZED_TIME, "genTime")?.content).ok_or_else(|| invalid("genTime"))?;
        let accuracy = fields.optional(SEQUENCE).map(|accuracy| accuracy_ms(accuracy.fields()));
        let accuracy_ms = accuracy.map(|ms| ms.ok_or_else(|| invalid("accuracy"))).transpose()?;
        // The ordering and the nonce.
        for tag in [BOOLEAN, INTEGER] {
            fields.optional(tag);
        }
        let name = fields.optional(CONSTRUCTED[0]).map(|value| value.content.to_vec());
        if !fields.0.is_empty() {
            refuse_critical(fields.only(CONSTRUCTED[1], "extensions")?.fields())?;
        }
        Ok(Self { policy, imprint_algorithm, imprint, serial, time, name, accuracy_ms })
    }

    /// Checks that the authority stamped exactly these bytes.
    pub(super) fn check_imprint(&self, note: &[u8]) -> Result<(), Fault> {
        let algorithm = self.imprint_algorithm.ok_or_else(|| {
            Fault::undecidable("the token's imprint has an unsupported hash: request one with SHA-256 or SM3")
        })?;
        if algorithm.hash(note) != self.imprint {
            return Err(Fault::tampered("the token stamps other bytes than this note"));
        }
        Ok(())
    }
}

/// Reads `YYYYMMDDhhmmss[.s...]Z`.
fn time(bytes: &[u8]) -> Option<UnixMillis> {
    let text = str::from_utf8(bytes).ok()?;
    let has_digits = text.get(..14)?.bytes().all(|byte| byte.is_ascii_digit());
    let time = NaiveDateTime::parse_from_str(text, "%Y%m%d%H%M%S%.fZ").ok().filter(|_| has_digits)?;
    u64::try_from(time.and_utc().timestamp_millis()).ok().map(UnixMillis)
}

fn accuracy_ms(mut fields: Fields<'_>) -> Option<u64> {
    let mut part = |tag| fields.optional(tag).map_or(Some(0), |value| value.number());
    Some(part(INTEGER)? * 1_000 + part(PRIMITIVE[0])? + part(PRIMITIVE[1])?.div_ceil(1_000))
}

/// A critical extension may change what the token means.
fn refuse_critical(mut extensions: Fields<'_>) -> Result<(), Fault> {
    while !extensions.0.is_empty() {
        let mut extension = extensions.next(SEQUENCE, "extensions")?.fields();
        extension.next(OID, "extnID")?;
        if extension.optional(BOOLEAN).is_some_and(|critical| critical.content != [0]) {
            return Err(Fault::undecidable(
                "the token has a critical extension that this build does not know",
            ));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_time_is_utc_with_any_fraction() {
        for (text, expected) in [
            ("20201027123502Z", Some(1_603_802_102_000)),
            ("20201027123502.1Z", Some(1_603_802_102_100)),
            ("20201027123502.192837Z", Some(1_603_802_102_192)),
            ("20201027123502", None),
            ("20201027123502+0800", None),
            ("20201327123502Z", None),
            ("202010271235Z", None),
            ("19691231235959Z", None),
        ] {
            assert_eq!(time(text.as_bytes()), expected.map(UnixMillis), "{text}");
        }
    }

    #[test]
    fn only_a_critical_extension_is_refused() {
        assert!(refuse_critical(Fields(b"\x30\x05\x06\x01\x2a\x04\x00")).is_ok());
        assert!(refuse_critical(Fields(b"\x30\x08\x06\x01\x2a\x01\x01\xff\x04\x00")).is_err());
    }
}
