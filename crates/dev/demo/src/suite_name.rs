//! The value of `--suite`.

use clap::ValueEnum;

/// Hash suites by name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum SuiteName {
    /// BLAKE3.
    Blake3,
    /// SHA-256 (RFC 9162, C2SP).
    Sha256,
    /// SM3 (Chinese commercial cryptography).
    Sm3,
}

impl From<SuiteName> for muniment_core::Suite {
    fn from(name: SuiteName) -> Self {
        match name {
            SuiteName::Blake3 => Self::Blake3,
            SuiteName::Sha256 => Self::Sha256,
            SuiteName::Sm3 => Self::Sm3,
        }
    }
}
