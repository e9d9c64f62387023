//! Reads the fields of an ASN.1 value in order, and keeps the exact bytes that signatures cover.
//!
//! Some authorities encode the unsigned parts of a token in BER, so lengths may be indefinite or padded.

use crate::Fault;

pub(super) const BOOLEAN: u8 = 0x01;
pub(super) const INTEGER: u8 = 0x02;
pub(super) const BITS: u8 = 0x03;
pub(super) const OCTETS: u8 = 0x04;
pub(super) const OID: u8 = 0x06;
pub(super) const GENERALIZED_TIME: u8 = 0x18;
pub(super) const SEQUENCE: u8 = 0x30;
pub(super) const SET: u8 = 0x31;
/// `[0]` and `[1]` of a primitive value.
pub(super) const PRIMITIVE: [u8; 2] = [0x80, 0x81];
/// `[0]` to `[4]` of a constructed value.
pub(super) const CONSTRUCTED: [u8; 5] = [0xa0, 0xa1, 0xa2, 0xa3, 0xa4];
/// A whole NULL.
pub(super) const NULL: &[u8] = &[0x05, 0x00];
const IS_CONSTRUCTED: u8 = 0x20;
/// How deeply values of indefinite length, or the chunks of a string, may be nested.
const DEPTH_MAX: usize = 16;

#[derive(Clone, Copy, Debug)]
pub(super) struct Value<'a> {
    pub(super) tag: u8,
    /// With its tag and length.
    pub(super) whole: &'a [u8],
    pub(super) content: &'a [u8],
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Fields<'a>(pub(super) &'a [u8]);

/// An `AlgorithmIdentifier`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Identifier<'a> {
    pub(super) oid: &'a [u8],
    /// Empty if they are absent or NULL.
    pub(super) parameters: &'a [u8],
}

impl<'a> Value<'a> {
    fn read(bytes: &'a [u8], depth: usize) -> Option<Self> {
        let (&[tag, first], rest) = bytes.split_first_chunk()?;
        // No field of a token has the tag 0, or a tag of several bytes.
        if tag == 0 || tag & 0x1f == 0x1f {
            return None;
        }
        let (content, after) = match first {
            0..0x80 => rest.split_at_checked(first.into())?,
            0x80 if tag & IS_CONSTRUCTED != 0 && depth < DEPTH_MAX => {
                let mut left = rest;
                while !left.starts_with(&[0, 0]) {
                    left = &left[Self::read(left, depth + 1)?.whole.len()..];
                }
                (&rest[..rest.len() - left.len()], &left[2..])
            }
            0x81..=0x84 => {
                let (length, rest) = rest.split_at_checked((first - 0x80).into())?;
                rest.split_at_checked(length.iter().fold(0, |sum, byte| sum << 8 | usize::from(*byte)))?
            }
            _ => return None,
        };
        Some(Self { tag, whole: &bytes[..bytes.len() - after.len()], content })
    }

    pub(super) const fn fields(self) -> Fields<'a> {
        Fields(self.content)
    }

    /// The value of an integer from 0 to 2^32 - 1.
    pub(super) fn number(self) -> Option<u64> {
        let is_positive = self.content.first().is_some_and(|first| *first < 0x80);
        let add = |number: u32, byte: &u8| Some(number.checked_mul(256)? + u32::from(*byte));
        self.content.iter().try_fold(0, add).filter(|_| is_positive).map(u64::from)
    }

    /// The bytes of an octet string, which BER may split into chunks.
    pub(super) fn octets(self) -> Option<Vec<u8>> {
        self.octets_within(DEPTH_MAX)
    }

    fn octets_within(self, depth: usize) -> Option<Vec<u8>> {
        if self.tag == OCTETS {
            return Some(self.content.to_vec());
        }
        let depth = depth.checked_sub(1).filter(|_| self.tag == OCTETS | IS_CONSTRUCTED)?;
        let chunks = self.fields().all()?.into_iter().map(|chunk| chunk.octets_within(depth));
        chunks.collect::<Option<Vec<_>>>().map(|chunks| chunks.concat())
    }

    /// Reads it as an `AlgorithmIdentifier`.
    pub(super) fn identifier(self) -> Option<Identifier<'a>> {
        let mut fields = (self.tag == SEQUENCE).then(|| self.fields())?;
        let oid = fields.optional(OID)?.content;
        Some(Identifier { oid, parameters: if fields.0 == NULL { &[] } else { fields.0 } })
    }
}

impl<'a> Fields<'a> {
    /// The next value, whatever its tag.
    pub(super) fn any(&mut self) -> Option<Value<'a>> {
        let value = Value::read(self.0, 0)?;
        self.0 = &self.0[value.whole.len()..];
        Some(value)
    }

    /// All values, unless something else is left.
    pub(super) fn all(mut self) -> Option<Vec<Value<'a>>> {
        let values = std::iter::from_fn(|| self.any()).collect();
        self.0.is_empty().then_some(values)
    }

    /// The next value, if it has this tag.
    pub(super) fn optional(&mut self, tag: u8) -> Option<Value<'a>> {
        if self.0.first() == Some(&tag) { self.any() } else { None }
    }

    /// The next value. `name` is the field's name in the RFCs.
    pub(super) fn next(&mut self, tag: u8, name: &str) -> Result<Value<'a>, Fault> {
        self.optional(tag).ok_or_else(|| invalid(name))
    }

    /// As [`Self::next`], for a value that nothing may follow.
    pub(super) fn only(mut self, tag: u8, name: &str) -> Result<Value<'a>, Fault> {
        self.optional(tag).filter(|_| self.0.is_empty()).ok_or_else(|| invalid(name))
    }

    /// Checks that nothing is left of the value `name`.
    pub(super) fn end(self, name: &str) -> Result<(), Fault> {
        if self.0.is_empty() { Ok(()) } else { Err(invalid(name)) }
    }

    /// The next value, which is an `AlgorithmIdentifier`.
    pub(super) fn algorithm(&mut self, name: &str) -> Result<Identifier<'a>, Fault> {
        self.any().and_then(Value::identifier).ok_or_else(|| invalid(name))
    }
}

pub(super) fn invalid(name: &str) -> Fault {
    Fault::malformed(format_args!("not an RFC 3161 time stamp: {name} is missing, cut off or invalid"))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;

    #[test]
    fn nesting_is_bounded() {
        let nested = |depth| [[0x24, 0x80].repeat(depth), vec![4, 1, 7], [0, 0].repeat(depth)].concat();
        assert_eq!(Fields(&nested(DEPTH_MAX)).any().and_then(Value::octets), Some(vec![7]));
        assert!(Fields(&nested(30_000)).any().is_none());
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

        #[test]
        fn a_string_in_chunks_with_any_form_of_length_is_whole(chunks: Vec<(Vec<u8>, bool)>) {
            let mut encoded = vec![0x24, 0x80];
            for (chunk, is_padded) in &chunks {
                let length = u8::try_from(chunk.len()).unwrap();
                encoded.extend(if *is_padded { vec![OCTETS, 0x82, 0, length] } else { vec![OCTETS, length] });
                encoded.extend(chunk);
            }
            encoded.extend([0, 0]);
            let expected: Vec<u8> = chunks.into_iter().flat_map(|(chunk, _)| chunk).collect();
            prop_assert_eq!(Fields(&encoded).any().and_then(Value::octets), Some(expected));
            prop_assert!(Fields(&encoded[..encoded.len() - 1]).any().is_none());
        }
    }
}
