//! The canonical form of protobuf messages: the one encoding that Muniment hashes, stores and accepts.
//!
//! It has fields in ascending order of their numbers, singular fields once, minimal varints, packed repeated
//! numbers, and no explicit defaults, groups or unknown fields. prost writes exactly this form for messages
//! without maps and floats (the schema has none), so bytes are canonical if they survive a round trip.

mod fields;

use prost::Message;
use thiserror::Error;

pub(crate) use self::fields::Fields;
use crate::schema::{self, Schema};

/// Why bytes are not the canonical encoding of a message.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum CanonicalError {
    /// Not an encoding of the message at all.
    #[error("not a message of this schema: {0}")]
    Malformed(String),
    /// An encoding, but not the canonical one.
    #[error(
        "not in canonical form from byte {at} on: encode with ascending field numbers, each singular field once, \
         minimal varints, packed numbers, no default values and no unknown fields"
    )]
    NotCanonical {
        /// The offset of the first byte that differs from the canonical encoding, or the shorter length if
        /// one encoding is a prefix of the other.
        at: usize,
    },
    /// A field that this build's schema does not have. The bytes are probably from a later schema.
    #[error("has a field of number {0}, which this build's schema does not have")]
    UnknownField(u64),
}

/// Decodes a message and checks that it is in canonical form.
///
/// # Errors
/// [`CanonicalError`].
pub fn decode<M: Schema>(bytes: &[u8]) -> Result<M, CanonicalError> {
    let mut message = M::default();
    decode_into(&mut message, bytes)?;
    Ok(message)
}

/// As [`decode`], but reuses the memory of an earlier message. After an error, its content is unspecified.
///
/// # Errors
/// [`CanonicalError`].
pub fn decode_into<M: Schema>(message: &mut M, bytes: &[u8]) -> Result<(), CanonicalError> {
    message.read(bytes).ok_or_else(|| diagnose::<M>(bytes))
}

/// Finds out what is wrong with bytes that are not canonical.
#[cold]
fn diagnose<M: Schema>(bytes: &[u8]) -> CanonicalError {
    if let Some(number) = schema::unknown_field::<M>(bytes) {
        return CanonicalError::UnknownField(number);
    }
    match M::decode(bytes) {
        Ok(message) => {
            let canonical = message.encode_to_vec();
            let same = canonical.iter().zip(bytes).take_while(|(ours, theirs)| ours == theirs).count();
            CanonicalError::NotCanonical { at: same }
        }
        Err(error) => CanonicalError::Malformed(error.to_string()),
    }
}

/// Encodes a message canonically.
#[must_use]
pub fn encode<M: Message>(message: &M) -> Vec<u8> {
    message.encode_to_vec()
}
