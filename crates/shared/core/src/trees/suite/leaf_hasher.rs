//! Hashes a leaf whose input is too large to hold.

use sha2::Digest as _;

use super::{BLAKE3_KEYS, Hash, Suite, Tree};

/// Computes [`Suite::leaf`] of an input that arrives in pieces.
#[derive(Clone, Debug)]
pub struct LeafHasher(Hasher);

#[derive(Clone, Debug)]
enum Hasher {
    Blake3(Box<blake3::Hasher>),
    Sha256(sha2::Sha256),
    Sm3(sm3::Sm3),
}

impl LeafHasher {
    /// Starts a leaf of `tree`.
    #[must_use]
    pub fn new(suite: Suite, tree: Tree) -> Self {
        let prefix = [tree.leaf_prefix()];
        Self(match suite {
            Suite::Blake3 => {
                Hasher::Blake3(blake3::Hasher::new_keyed(&BLAKE3_KEYS[tree.position()].0).into())
            }
            Suite::Sha256 => Hasher::Sha256(sha2::Sha256::new_with_prefix(prefix)),
            Suite::Sm3 => Hasher::Sm3(sm3::Sm3::new_with_prefix(prefix)),
        })
    }

    /// Adds the next piece.
    pub fn update(&mut self, piece: &[u8]) {
        match &mut self.0 {
            Hasher::Blake3(hasher) => _ = hasher.update(piece),
            Hasher::Sha256(hasher) => hasher.update(piece),
            Hasher::Sm3(hasher) => hasher.update(piece),
        }
    }

    /// The leaf's hash.
    #[must_use]
    pub fn finish(self) -> Hash {
        Hash(match self.0 {
            Hasher::Blake3(hasher) => hasher.finalize().into(),
            Hasher::Sha256(hasher) => hasher.finalize().into(),
            Hasher::Sm3(hasher) => hasher.finalize().into(),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pieces_give_the_hash_of_the_whole_input() {
        let input: Vec<u8> = (0..=u8::MAX).cycle().take(5_000).collect();
        for (suite, length) in Suite::ALL.into_iter().flat_map(|suite| [(suite, 0), (suite, 5_000)]) {
            let mut hasher = LeafHasher::new(suite, Tree::World);
            input[..length].chunks(777).for_each(|piece| hasher.update(piece));
            assert_eq!(hasher.finish(), suite.leaf(Tree::World, &input[..length]), "{suite}");
        }
    }
}
