//! A cache of valid signatures. A node sees each cosignature about half a dozen times, and verifies it once.

use std::collections::HashSet;
use std::sync::Arc;

use parking_lot::Mutex;

use crate::keys::{PUBLIC_KEY_LENGTH, SIGNATURE_LENGTH};

const GENERATION_SIZE: usize = 4_096;

/// A cache of valid signatures: at least the newest 4,096, in up to 600 KiB. Clones share the cache.
#[derive(Clone, Debug, Default)]
pub struct HeldSignatures(Arc<Mutex<Generations>>);

/// Digests of key, signature and message. When the young generation is full, it replaces the old one.
#[derive(Debug, Default)]
struct Generations {
    young: HashSet<[u8; 32]>,
    old: HashSet<[u8; 32]>,
}

impl HeldSignatures {
    /// Runs `verify`, unless this key, message and signature already passed. Failures are not cached.
    pub(crate) fn once<E>(
        &self,
        key: &[u8; PUBLIC_KEY_LENGTH],
        message: &[u8],
        signature: &[u8; SIGNATURE_LENGTH],
        verify: impl FnOnce() -> Result<(), E>,
    ) -> Result<(), E> {
        let mut hasher = blake3::Hasher::new();
        hasher.update(key).update(signature).update(message);
        let digest = hasher.finalize().into();

        if !self.has(&digest) {
            verify()?;
            self.remember(digest);
        }
        Ok(())
    }

    fn has(&self, digest: &[u8; 32]) -> bool {
        let known = self.0.lock();
        known.young.contains(digest) || known.old.contains(digest)
    }

    fn remember(&self, digest: [u8; 32]) {
        let mut known = self.0.lock();
        if known.young.len() == GENERATION_SIZE {
            known.old = std::mem::take(&mut known.young);
        }
        known.young.insert(digest);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::keys::{KeyError, PublicKey, SigningKey};

    #[test]
    fn only_valid_signatures_are_cached_by_key_message_and_signature() {
        let held = HeldSignatures::default();
        let [key, other] = [1, 2].map(|seed| SigningKey::from_seed(&[seed; 32]).public_key());
        let signature = SigningKey::from_seed(&[1; 32]).sign(b"message");
        let mut forged = signature;
        forged[0] ^= 1;
        let verify = |key: PublicKey, message: &[u8], signature| {
            held.once(&key.to_bytes(), message, signature, || key.verify(message, signature))
        };
        for _ in 0..2 {
            assert_eq!(verify(key, b"message", &forged), Err(KeyError::BadSignature));
            assert_eq!(verify(key, b"message", &signature), Ok(()));
            assert_eq!(verify(key, b"massage", &signature), Err(KeyError::BadSignature));
            assert_eq!(verify(other, b"message", &signature), Err(KeyError::BadSignature));
        }
        let never = || -> Result<(), KeyError> { panic!("it is verified again") };
        assert_eq!(held.once(&key.to_bytes(), b"message", &signature, never), Ok(()));
        let known = held.0.lock();
        assert_eq!((known.young.len(), known.old.len()), (1, 0));
    }

    #[test]
    fn the_newest_are_remembered_and_their_number_is_bounded() {
        let held = HeldSignatures::default();
        let digest = |number: usize| {
            let mut digest = [0; 32];
            digest[..8].copy_from_slice(&(number as u64).to_be_bytes());
            digest
        };
        for number in 0..3 * GENERATION_SIZE {
            held.remember(digest(number));
            assert!(held.has(&digest(number.saturating_sub(GENERATION_SIZE - 1))), "{number}");
        }
        let known = held.0.lock();
        assert!(known.young.len() + known.old.len() <= 2 * GENERATION_SIZE);
    }
}
