//! The values of options that several commands have.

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

/// How results are printed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum OutputFormat {
    /// Human-readable text.
    Table,
    /// JSON.
    Json,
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
