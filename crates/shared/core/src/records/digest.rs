//! The digests that bind a record to its leaf. H is the suite's plain hash; 00 ends each label.

use crate::leaf::CHUNK_LEAVES;
use crate::{Blind, Hash, HashInputs, Suite};

const RECORD: &[u8] = b"muniment/v1/record\0";
const SALT: &[u8] = b"muniment/v1/salt\0";
const TERMS: &[u8] = b"muniment/v1/terms\0";
const CONTENT: &[u8] = b"muniment/v1/content\0";

/// `record_digest = H("muniment/v1/record" 00 blind[16] record_bytes)`.
#[must_use]
pub fn record_digest(suite: Suite, blind: &Blind, record: &[u8]) -> Hash {
    suite.hash(&[RECORD, &blind.0, record])
}

/// The [`record_digest`] of each record, in order. This is faster than hashing them one by one.
pub fn record_digests<'a>(
    suite: Suite,
    records: impl IntoIterator<Item = (&'a Blind, &'a [u8])>,
) -> Vec<Hash> {
    let mut digests = Vec::new();
    let mut inputs = HashInputs::new();
    for (blind, bytes) in records {
        push_record(&mut inputs, blind, bytes);
        if inputs.len() == CHUNK_LEAVES {
            digests.extend(suite.hash_each(&inputs));
            inputs.clear();
        }
    }

    digests.extend(suite.hash_each(&inputs));
    digests
}

/// Adds the input of [`record_digest`].
pub fn push_record(inputs: &mut HashInputs, blind: &Blind, record: &[u8]) {
    inputs.push([RECORD, &blind.0, record]);
}

/// Stops a terms digest from confirming guesses: a record has few index terms, often with only one unknown.
///
/// The salt is a one-way function of the blind, so it can be kept with the index terms when a body is pruned.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Salt(pub [u8; 16]);

impl Salt {
    /// `salt = the first 16 bytes of H("muniment/v1/salt" 00 blind[16])`.
    #[must_use]
    pub fn of(suite: Suite, blind: &Blind) -> Self {
        Self::from_hash(&suite.hash(&[SALT, &blind.0]))
    }

    /// Takes the salt from the hash of the input that `push_salt` added.
    #[must_use]
    pub fn from_hash(hash: &Hash) -> Self {
        let (salt, _) = hash.0.split_first_chunk().expect("16 of 32 bytes");
        Self(*salt)
    }
}

/// Adds the input of [`Salt::from_hash`].
pub fn push_salt(inputs: &mut HashInputs, blind: &Blind) {
    inputs.push([SALT, &blind.0]);
}

/// `terms_digest = H("muniment/v1/terms" 00 salt[16] term_keys)`. `term_keys` must be strictly ascending.
#[must_use]
pub fn terms_digest(suite: Suite, salt: Salt, term_keys: &[Hash]) -> Hash {
    debug_assert!(term_keys.is_sorted_by(|a, b| a < b), "term keys ascend, each once");
    let mut input = Vec::with_capacity(TERMS.len() + salt.0.len() + 32 * term_keys.len());
    input.extend_from_slice(TERMS);
    input.extend_from_slice(&salt.0);
    for key in term_keys {
        input.extend_from_slice(&key.0);
    }
    suite.hash(&[&input])
}

/// Adds the input of [`terms_digest`].
pub fn push_terms(inputs: &mut HashInputs, salt: Salt, term_keys: &[Hash]) {
    debug_assert!(term_keys.is_sorted_by(|a, b| a < b), "term keys ascend, each once");
    inputs.push([TERMS, &salt.0].into_iter().chain(term_keys.iter().map(AsRef::as_ref)));
}

/// `content = H("muniment/v1/content" 00 record_digest terms_digest)`: stub bytes 32-63.
#[must_use]
pub fn content_digest(suite: Suite, record_digest: &Hash, terms_digest: &Hash) -> Hash {
    suite.hash(&[CONTENT, &record_digest.0, &terms_digest.0])
}

/// Adds the input of [`content_digest`].
pub fn push_content(inputs: &mut HashInputs, record_digest: &Hash, terms_digest: &Hash) {
    inputs.push([CONTENT, &record_digest.0, &terms_digest.0]);
}
