//! The ASN.1 syntax of a certificate (RFC 5280, section 4.1).
//!
//! x509-parser overlooks wrong tags and trailing bytes. No signature reveals those in a certificate that the
//! path does not use, but other verifiers would refuse the whole token.

use super::der::{
    BITS, BOOLEAN, CONSTRUCTED, Fields, GENERALIZED_TIME, INTEGER, NULL, OCTETS, OID, SEQUENCE, SET, Value,
};
use super::name;

const UTC_TIME: u8 = 0x17;
/// NumericString, PrintableString, TeletexString and IA5String, whose bytes are not checked.
const BYTE_STRINGS: [u8; 4] = [0x12, 0x13, 0x14, 0x16];
/// The issuer's and the subject's unique IDs.
const UNIQUE_IDS: [u8; 2] = [0x81, 0x82];

/// `None` if the part that its issuer signs is not well-formed.
pub(super) fn certificate(value: Value<'_>) -> Option<()> {
    let mut outer = value.fields();
    let mut fields = outer.optional(SEQUENCE)?.fields();
    algorithm(outer.any()?)?;
    if let Some(version) = fields.optional(CONSTRUCTED[0]) {
        integer(only(version.fields())?)?;
    }
    integer(fields.any()?)?;
    algorithm(fields.any()?)?;
    name(fields.optional(SEQUENCE)?)?;
    let times = fields.optional(SEQUENCE)?.fields().all()?;
    check(times.len() == 2 && times.iter().all(|time| [UTC_TIME, GENERALIZED_TIME].contains(&time.tag)))?;
    name(fields.optional(SEQUENCE)?)?;
    let mut key = fields.optional(SEQUENCE)?.fields();
    algorithm(key.any()?)?;
    bits(only(key).filter(|value| value.tag == BITS)?)?;
    UNIQUE_IDS.into_iter().filter_map(|tag| fields.optional(tag)).try_for_each(bits)?;
    if let Some(extensions) = fields.optional(CONSTRUCTED[3]) {
        each(only(extensions.fields())?, SEQUENCE, extension)?;
    }
    check(fields.0.is_empty())
}

fn extension(value: Value<'_>) -> Option<()> {
    let mut fields = (value.tag == SEQUENCE).then(|| value.fields())?;
    oid(fields.any()?)?;
    check(fields.optional(BOOLEAN).is_none_or(|critical| critical.content.len() == 1))?;
    check(only(fields)?.tag == OCTETS)
}

fn name(value: Value<'_>) -> Option<()> {
    let attribute = |attribute: Value<'_>| {
        let mut fields = attribute.fields();
        oid(fields.any()?)?;
        match only(fields)? {
            value if value.tag == BITS => bits(value),
            value => {
                check(BYTE_STRINGS.contains(&value.tag) || name::text(value.tag, value.content).is_some())
            }
        }
    };
    each(value, SEQUENCE, |part| each(part, SET, attribute))
}

fn algorithm(value: Value<'_>) -> Option<()> {
    let mut fields = (value.tag == SEQUENCE).then(|| value.fields())?;
    oid(fields.any()?)?;
    if fields.0.is_empty() || fields.0 == NULL {
        return Some(());
    }
    only(fields).and_then(|parameters| if parameters.tag == SEQUENCE { Some(()) } else { oid(parameters) })
}

fn oid(value: Value<'_>) -> Option<()> {
    let is_padded = value.content.split_inclusive(|byte| *byte < 0x80).any(|arc| arc[0] == 0x80);
    check(value.tag == OID && *value.content.last()? < 0x80 && !is_padded)
}

fn integer(value: Value<'_>) -> Option<()> {
    check(value.tag == INTEGER && !matches!(value.content, [] | [0, 0..0x80, ..] | [0xff, 0x80..=0xff, ..]))
}

/// The first byte is the number of unused bits.
fn bits(value: Value<'_>) -> Option<()> {
    check(*value.content.first()? < 8)
}

fn each(list: Value<'_>, tag: u8, item: impl Fn(Value<'_>) -> Option<()>) -> Option<()> {
    list.fields().all().filter(|_| list.tag == tag)?.into_iter().try_for_each(item)
}

fn only(mut fields: Fields<'_>) -> Option<Value<'_>> {
    fields.any().filter(|_| fields.0.is_empty())
}

fn check(holds: bool) -> Option<()> {
    holds.then_some(())
}
