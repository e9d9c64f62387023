//! The hash functions of tokens and manifests.

use std::io::{self, BufRead as _, BufReader, Read};

use ring::digest as sha;
use sm3::{Digest as _, Sm3};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Algorithm {
    /// Only where collisions do no harm, such as the certificate IDs of RFC 2634.
    Sha1,
    Sha256,
    Sha384,
    Sha512,
    Sm3,
}

enum Hasher {
    Sha(Box<sha::Context>),
    Sm3(Sm3),
}

impl Algorithm {
    pub(crate) fn hash(self, bytes: &[u8]) -> Vec<u8> {
        let mut hasher = self.hasher();
        hasher.update(bytes);
        hasher.finish()
    }

    /// Hashes a file of any size in constant memory.
    pub(crate) fn hash_all(self, file: impl Read) -> io::Result<Vec<u8>> {
        let mut hasher = self.hasher();
        let mut file = BufReader::new(file);
        loop {
            let bytes = file.fill_buf()?;
            let length = bytes.len();
            if length == 0 {
                return Ok(hasher.finish());
            }
            hasher.update(bytes);
            file.consume(length);
        }
    }

    fn hasher(self) -> Hasher {
        let sha = |algorithm| Hasher::Sha(Box::new(sha::Context::new(algorithm)));
        match self {
            Self::Sha1 => sha(&sha::SHA1_FOR_LEGACY_USE_ONLY),
            Self::Sha256 => sha(&sha::SHA256),
            Self::Sha384 => sha(&sha::SHA384),
            Self::Sha512 => sha(&sha::SHA512),
            Self::Sm3 => Hasher::Sm3(Sm3::new()),
        }
    }
}

impl Hasher {
    fn update(&mut self, bytes: &[u8]) {
        match self {
            Self::Sha(context) => context.update(bytes),
            Self::Sm3(context) => context.update(bytes),
        }
    }

    fn finish(self) -> Vec<u8> {
        match self {
            Self::Sha(context) => context.finish().as_ref().to_vec(),
            Self::Sm3(context) => context.finalize().to_vec(),
        }
    }
}
