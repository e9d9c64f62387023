//! The 32-bit keys of the term index.
//!
//! A collision only adds a candidate. But checking candidates takes time, so a caller who could make a name of its
//! own collide with another's term would learn where that term occurs. Keys therefore depend on a secret.

use muniment_core::terms::Term;
use muniment_core::{Hash, Kind, Stub, Suite};

/// Something that a leaf can be found by.
#[derive(Clone, Copy)]
pub(super) enum Feature<'a> {
    /// An index term, or a flag.
    Term(Term<'a>),
    Kind(Kind),
    Submitter(u32),
    Confidential,
}

/// The keys of one database.
#[derive(Clone, Copy)]
pub(super) struct Keys {
    pub(super) suite: Suite,
    pub(super) secret: [u8; 16],
}

impl Keys {
    pub(super) fn of(&self, feature: Feature<'_>) -> u32 {
        // The inputs differ in length.
        match feature {
            Feature::Term(term) => self.hash(&term.key(self.suite).0),
            Feature::Kind(kind) => self.hash(&[kind.number()]),
            Feature::Submitter(bureau) => self.hash(&bureau.to_be_bytes()),
            Feature::Confidential => self.hash(&[]),
        }
    }

    /// All keys of a leaf. `term_keys` are those that the leaf commits to, with its flags.
    pub(super) fn of_leaf(&self, stub: &Stub, kind: Kind, term_keys: &[Hash]) -> impl Iterator<Item = u32> {
        let of_stub = [Feature::Kind(kind), Feature::Submitter(stub.submitter.0)];
        let of_stub = of_stub.into_iter().chain(stub.confidential.then_some(Feature::Confidential));

        term_keys.iter().map(|key| self.hash(&key.0)).chain(of_stub.map(|feature| self.of(feature)))
    }

    fn hash(&self, input: &[u8]) -> u32 {
        // One contiguous input is hashed several times faster than two parts.
        let mut keyed = [0; 48];
        keyed[..16].copy_from_slice(&self.secret);
        keyed[16..][..input.len()].copy_from_slice(input);

        let Hash(hash) = Suite::Blake3.hash(&[&keyed[..16 + input.len()]]);
        u32::from_be_bytes([hash[0], hash[1], hash[2], hash[3]])
    }
}

/// The key in blocks that releases up to 0.4.0 wrote, if they indexed the feature.
pub(super) fn released_key(feature: Feature<'_>) -> Option<u32> {
    match feature {
        Feature::Term(term) => Some(crc32c::crc32c_append(term.field.number().into(), term.value())),
        Feature::Kind(kind) => released_key(Feature::Term(Term::kind(kind))),
        Feature::Submitter(bureau) => Some(crc32c::crc32c(&bureau.to_be_bytes())),
        Feature::Confidential => None,
    }
}

#[cfg(test)]
mod tests {
    use muniment_core::terms::Field;

    use super::*;

    #[test]
    fn a_collision_cannot_be_computed_without_the_secret() {
        let hidden = Feature::Term(Term::bytes(Field::DataSet, b"dataset:hiv"));
        let crafted = Feature::Submitter(714_619_099);
        assert_eq!(released_key(hidden), released_key(crafted));

        let [one, other] = [1, 2].map(|byte| Keys { suite: Suite::Sha256, secret: [byte; 16] });
        assert_ne!(one.of(hidden), one.of(crafted));
        assert_ne!(one.of(hidden), other.of(hidden));
    }
}
