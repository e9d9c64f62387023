//! Reads the fields of a message in one pass, and only in canonical form.
//!
//! `build.rs` generates a [`Schema::read`] for each message, which reads its fields in ascending order. A
//! field that is unknown, repeated or out of order is never read, so it is left over at the end. `None`
//! always means that the bytes are not canonical.
//!
//! Values are overwritten in place. That avoids moving large messages, and lets a caller reuse their memory.

use crate::schema::{Schema, varint};

/// Wire types.
const VARINT: u64 = 0;
const DELIMITED: u64 = 2;

/// The fields of one message that have not been read yet.
pub(crate) struct Fields<'a> {
    /// The next field's tag, or `None` at the end.
    tag: Option<u64>,
    /// The bytes after that tag.
    rest: &'a [u8],
}

pub(crate) trait Value: Default {
    const WIRE_TYPE: u64;

    /// Replaces this value with one from the front of `bytes`.
    fn take(&mut self, bytes: &mut &[u8]) -> Option<()>;
}

impl<'a> Fields<'a> {
    #[inline]
    pub(crate) fn new(bytes: &'a [u8]) -> Option<Self> {
        let mut fields = Self { tag: None, rest: bytes };
        fields.advance()?;
        Some(fields)
    }

    /// The next field's number, which selects the alternative of a `oneof`.
    pub(crate) fn number(&self) -> Option<u64> {
        self.tag.map(|tag| tag >> 3)
    }

    /// Succeeds if all fields were read.
    pub(crate) fn end(&self) -> Option<()> {
        self.tag.is_none().then_some(())
    }

    /// The next field, which must have this number. It may be empty.
    #[inline]
    pub(crate) fn present<T: Value>(&mut self, number: u64, value: &mut T) -> Option<()> {
        self.is_at(number, T::WIRE_TYPE).then_some(())?;
        value.take(&mut self.rest)?;
        self.advance()
    }

    /// A message that may be left out.
    #[inline]
    pub(crate) fn optional<T: Value>(&mut self, number: u64, value: &mut Option<T>) -> Option<()> {
        if self.is_at(number, T::WIRE_TYPE) {
            return self.present(number, value.get_or_insert_default());
        }
        *value = None;
        Some(())
    }

    /// A field that must be left out if it has its default value.
    #[inline]
    pub(crate) fn scalar<T: Value>(&mut self, number: u64, value: &mut T) -> Option<()> {
        if self.is_at(number, T::WIRE_TYPE) {
            // Every default is one zero byte: the value, or its length.
            return if self.rest.first() == Some(&0) { None } else { self.present(number, value) };
        }
        *value = T::default();
        Some(())
    }

    /// A list with one field for each value.
    pub(crate) fn repeated<T: Value>(&mut self, number: u64, values: &mut Vec<T>) -> Option<()> {
        // Counting first is cheaper than growing the list.
        let mut ahead = Self { ..*self };
        let mut count = 0;
        while ahead.is_at(number, DELIMITED) {
            delimited(&mut ahead.rest)?;
            ahead.advance()?;
            count += 1;
        }
        values.resize_with(count, T::default);
        values.iter_mut().try_for_each(|value| self.present(number, value))
    }

    /// A list of numbers in one field, which must be left out if there are none.
    pub(crate) fn packed<T: Value>(&mut self, number: u64, values: &mut Vec<T>) -> Option<()> {
        values.clear();
        if !self.is_at(number, DELIMITED) {
            return Some(());
        }
        let mut content = delimited(&mut self.rest).filter(|content| !content.is_empty())?;
        while !content.is_empty() {
            let mut value = T::default();
            value.take(&mut content)?;
            values.push(value);
        }
        self.advance()
    }

    #[inline]
    fn is_at(&self, number: u64, wire_type: u64) -> bool {
        self.tag == Some(number << 3 | wire_type)
    }

    #[inline]
    fn advance(&mut self) -> Option<()> {
        self.tag = if self.rest.is_empty() { None } else { Some(minimal(&mut self.rest)?) };
        Some(())
    }
}

/// Takes a varint that has no more bytes than it needs.
#[inline]
fn minimal(bytes: &mut &[u8]) -> Option<u64> {
    let [value @ ..0x80, rest @ ..] = *bytes else { return minimal_long(bytes) };
    *bytes = rest;
    Some((*value).into())
}

#[inline(never)]
fn minimal_long(bytes: &mut &[u8]) -> Option<u64> {
    let before = *bytes;
    let value = varint(bytes)?;
    (before[before.len() - bytes.len() - 1] != 0).then_some(value)
}

#[inline]
fn delimited<'a>(bytes: &mut &'a [u8]) -> Option<&'a [u8]> {
    let length = usize::try_from(minimal(bytes)?).ok()?;
    bytes.split_off(..length)
}

/// Declares the types that are varints, with the conversion from 64 bits.
macro_rules! varints {
    ($($type:ty => $convert:expr,)+) => {$(
        impl Value for $type {
            const WIRE_TYPE: u64 = VARINT;

            #[inline]
            fn take(&mut self, bytes: &mut &[u8]) -> Option<()> {
                *self = minimal(bytes).and_then($convert)?;
                Some(())
            }
        }
    )+};
}

varints! {
    u64 => Some,
    u32 => |value| value.try_into().ok(),
    // An enumeration. Negative values are encoded with 64 bits.
    i32 => |value| value.cast_signed().try_into().ok(),
    bool => |value| (value <= 1).then_some(value == 1),
}

impl Value for String {
    const WIRE_TYPE: u64 = DELIMITED;

    fn take(&mut self, bytes: &mut &[u8]) -> Option<()> {
        let text = str::from_utf8(delimited(bytes)?).ok()?;
        if self.capacity() < text.len() {
            *self = text.to_owned()
        } else {
            text.clone_into(self)
        }
        Some(())
    }
}

impl Value for Vec<u8> {
    const WIRE_TYPE: u64 = DELIMITED;

    fn take(&mut self, bytes: &mut &[u8]) -> Option<()> {
        let content = delimited(bytes)?;
        if self.capacity() < content.len() {
            *self = content.to_vec()
        } else {
            content.clone_into(self)
        }
        Some(())
    }
}

impl<M: Schema> Value for M {
    const WIRE_TYPE: u64 = DELIMITED;

    fn take(&mut self, bytes: &mut &[u8]) -> Option<()> {
        self.read(delimited(bytes)?)
    }
}
