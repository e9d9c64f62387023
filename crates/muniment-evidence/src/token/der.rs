//! Reads the fields of a DER value in order, and keeps the exact bytes that signatures cover.

use x509_parser::asn1_rs::{Any, FromDer as _};

use crate::Fault;

pub(super) const BOOLEAN: u8 = 0x01;
pub(super) const INTEGER: u8 = 0x02;
pub(super) const OCTETS: u8 = 0x04;
pub(super) const OID: u8 = 0x06;
pub(super) const GENERALIZED_TIME: u8 = 0x18;
pub(super) const SEQUENCE: u8 = 0x30;
pub(super) const SET: u8 = 0x31;
/// `[0]` and `[1]` of a primitive value.
pub(super) const PRIMITIVE: [u8; 2] = [0x80, 0x81];
/// `[0]` and `[1]` of a constructed value.
pub(super) const CONSTRUCTED: [u8; 2] = [0xa0, 0xa1];

/// One value.
#[derive(Clone, Copy, Debug)]
pub(super) struct Value<'a> {
    /// With its tag and length.
    pub(super) whole: &'a [u8],
    pub(super) content: &'a [u8],
}

/// The values that are left to read.
#[derive(Clone, Copy, Debug)]
pub(super) struct Fields<'a>(pub(super) &'a [u8]);

impl<'a> Value<'a> {
    pub(super) const fn fields(self) -> Fields<'a> {
        Fields(self.content)
    }

    /// The value of an integer from 0 to 2^32 - 1.
    pub(super) fn number(self) -> Option<u64> {
        let is_positive = self.content.first().is_some_and(|first| *first < 0x80);
        let add = |number: u32, byte: &u8| Some(number.checked_mul(256)? + u32::from(*byte));
        self.content.iter().try_fold(0, add).filter(|_| is_positive).map(u64::from)
    }
}

impl<'a> Fields<'a> {
    /// The next value, whatever its tag.
    pub(super) fn any(&mut self) -> Option<Value<'a>> {
        let (rest, value) = Any::from_der(self.0).ok()?;
        let whole = &self.0[..self.0.len() - rest.len()];
        self.0 = rest;
        Some(Value { whole, content: value.data })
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

    /// The OID of the next value, which is an `AlgorithmIdentifier`.
    pub(super) fn algorithm(&mut self, name: &str) -> Result<&'a [u8], Fault> {
        Ok(self.next(SEQUENCE, name)?.fields().next(OID, name)?.content)
    }
}

pub(super) fn invalid(name: &str) -> Fault {
    Fault::malformed(format_args!("not an RFC 3161 time stamp in DER: {name} is missing, cut off or invalid"))
}
