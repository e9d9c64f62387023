//! What the term index keeps of a record. It is computed while the record is decoded anyway.

use muniment_core::terms::Term;
use muniment_core::v1::Record;

/// A record as the term index sees it. The default is that of a record that the ledger writes itself.
///
/// No verdict, digest or signature depends on it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RecordTerms {
    /// The [`term_checksum`] of each of its index terms, without flags.
    pub checksums: Vec<u32>,
    /// The end of its claimed time; 0 if it has none.
    pub occurred_until_ms: u64,
}

impl RecordTerms {
    /// Summarises a record, given its index terms.
    #[must_use]
    pub fn of(record: &Record, terms: &[Term<'_>]) -> Self {
        Self {
            checksums: terms.iter().map(|term| term_checksum(term.field.number(), term.value())).collect(),
            occurred_until_ms: record.occurred_at.map_or(0, |time| time.end().0),
        }
    }
}

/// The key of a field's value in the term index. Stored indexes depend on it.
#[must_use]
pub fn term_checksum(field: u8, value: &[u8]) -> u32 {
    crc32c::crc32c_append(field.into(), value)
}
