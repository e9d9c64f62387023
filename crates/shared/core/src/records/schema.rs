//! Distinguishes bytes of a later schema from malformed ones, by their field numbers.
//!
//! A decoder skips unknown fields, so re-encoding loses them, which looks like tampering to a verifier. A
//! later schema may simply have more fields, so bytes that do not round-trip are scanned for unknown ones.

use prost::Message;

use crate::canonical::Fields;

/// A message of the schema, with its index in the table of fields.
pub trait Schema: Message + Default {
    /// The message's index in the table.
    const PLACE: usize;

    /// Replaces this message with the one in `bytes`; `None` if they are not canonical. Use
    /// [`crate::canonical`], which also says what is wrong.
    fn read(&mut self, bytes: &[u8]) -> Option<()>;
}

include!(concat!(env!("OUT_DIR"), "/schema.rs"));

/// The first field, at any depth, that this build's schema does not have. `None` if there is none, or if the
/// bytes are malformed: a field that runs past the end, a group, or an overlong varint.
pub(crate) fn unknown_field<M: Schema>(bytes: &[u8]) -> Option<u64> {
    let mut unknown = None;
    scan_fields(bytes, M::PLACE, &mut unknown).and(unknown)
}

/// Scans every field, and notes the first unknown one. Returns `None` if a field is malformed.
fn scan_fields(mut bytes: &[u8], message: usize, unknown: &mut Option<u64>) -> Option<()> {
    while !bytes.is_empty() {
        let tag = varint(&mut bytes).filter(|tag| u32::try_from(*tag).is_ok() && *tag >= 8)?;
        let (number, wire_type) = (tag >> 3, tag & 7);
        let field = MESSAGES[message].iter().find(|(known, _)| *known == number);
        if field.is_none() {
            unknown.get_or_insert(number);
        }

        match wire_type {
            0 => {
                varint(&mut bytes)?;
            }
            1 => bytes = bytes.get(8..)?,
            2 => {
                let length = usize::try_from(varint(&mut bytes)?).ok()?;
                let (content, rest) = bytes.split_at_checked(length)?;
                if let Some((_, Some(nested))) = field {
                    scan_fields(content, *nested, unknown)?;
                }
                bytes = rest;
            }
            5 => bytes = bytes.get(4..)?,
            _ => return None,
        }
    }
    Some(())
}

/// Takes a base-128 number of at most 64 bits.
pub(crate) fn varint(bytes: &mut &[u8]) -> Option<u64> {
    let mut value = 0_u64;
    for shift in (0..64).step_by(7) {
        let (byte, rest) = bytes.split_first()?;
        *bytes = rest;

        if shift == 63 && *byte > 1 {
            return None;
        }
        value |= u64::from(byte & 0x7f) << shift;
        if *byte < 0x80 {
            return Some(value);
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::v1::{Leaf, Record, Time, record::Body};
    use crate::{canonical, v1};

    #[test]
    fn an_unknown_field_is_found_at_any_depth_but_not_in_malformed_bytes() {
        let note = v1::Annotated { target: Some(Leaf { index: 3 }), note: "n".to_owned() };
        let record = Record {
            submitter: 1,
            occurred_at: Some(Time { from_ms: 5, until_ms: 0 }),
            body: Some(Body::Annotated(note)),
            ..Record::default()
        };
        let bytes = canonical::encode(&record);
        assert_eq!(unknown_field::<Record>(&bytes), None);
        // Field 900 after all others, and field 3 inside of `occurred_at`, whose two bytes become four.
        assert_eq!(unknown_field::<Record>(&[&bytes[..], &[0xa0, 0x38, 1]].concat()), Some(900));
        let at =
            bytes.windows(4).position(|bytes| bytes == [0x32, 2, 8, 5]).expect("occurred_at stands there");
        let inside = [&bytes[..at], &[0x32, 4, 8, 5, 0x18, 1], &bytes[at + 4..]].concat();
        assert_eq!(unknown_field::<Record>(&inside), Some(3));
        let later = [&[0xa0, 0x38, 1][..], &bytes].concat();
        for (what, broken) in [
            ("a field that runs over the end", &[0x0a, 9][..]),
            ("a group", &[0x0b]),
            ("field number 0", &[0x00, 1]),
            ("an endless number", &[0x08, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x7f]),
        ] {
            assert_eq!(unknown_field::<Record>(&[&later[..], broken].concat()), None, "{what}");
        }
    }
}
