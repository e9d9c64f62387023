//! One year's key.

use std::fmt;

use data_encoding::HEXLOWER;
use hmac::{EagerHash, Hmac, KeyInit as _, Mac as _};

use super::Person;
use crate::{Suite, hex};

/// The secret from which one bureau computes one year's tags.
#[derive(Clone)]
pub struct TagKey([u8; 32]);

impl TagKey {
    /// A key from 32 random bytes.
    #[must_use]
    pub const fn new(random: [u8; 32]) -> Self {
        Self(random)
    }

    /// Reads a key file: 64 lower-case hexadecimal digits, with or without a newline.
    #[must_use]
    pub fn from_file(bytes: &[u8]) -> Option<Self> {
        HEXLOWER.decode(bytes.strip_suffix(b"\n").unwrap_or(bytes)).ok()?.try_into().ok().map(Self)
    }

    /// The text of the key's file.
    #[must_use]
    pub fn to_file(&self) -> String {
        hex(&self.0) + "\n"
    }

    /// A person's tag in the ledger with this suite and origin.
    #[must_use]
    pub fn tag(&self, suite: Suite, origin: &str, person: &Person) -> [u8; 32] {
        self.mac(suite, &["muniment/v1/subject\0", origin, "\n", person.expose()])
    }

    /// The value by which an index recognises the key. It is not secret.
    #[must_use]
    pub fn check(&self, suite: Suite, origin: &str) -> [u8; 32] {
        self.mac(suite, &["muniment/v1/tag-key\0", origin, "\n"])
    }

    fn mac(&self, suite: Suite, parts: &[&str]) -> [u8; 32] {
        match suite {
            Suite::Sm3 => self.hmac::<sm3::Sm3>(parts),
            Suite::Blake3 | Suite::Sha256 => self.hmac::<sha2::Sha256>(parts),
        }
    }

    fn hmac<H: EagerHash>(&self, parts: &[&str]) -> [u8; 32] {
        let mut mac = Hmac::<H>::new_from_slice(&self.0).expect("HMAC takes a key of any length");
        for part in parts {
            mac.update(part.as_bytes());
        }
        mac.finalize().into_bytes()[..].try_into().expect("both hashes have 32 bytes")
    }
}

impl fmt::Debug for TagKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("TagKey(..)")
    }
}
