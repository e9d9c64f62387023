//! The record codec: canonical bytes in, a checked record out, and back.
//!
//! A record's bytes are made once by its submitter, then hashed, stored and handed out for ever; nothing re-encodes
//! them. So a node takes them only when they are the one canonical encoding of a record within the schema's bounds.

use bytes::Bytes;
use thiserror::Error;

use crate::canonical::{self, CanonicalError};
use crate::limits::RECORD_BYTES_MAX;
use crate::shape::{self, Fault};
use crate::v1::{Period, Record, Time, Visibility};
use crate::{Blind, Kind, LedgerId, Reason, RulesVersion, UnixMillis};

/// A record as its client made it: kept, with its blind and its submission's id, for every retry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NewRecord {
    /// 16 random bytes from whoever made the record.
    pub blind: Blind,
    /// The canonical bytes, up to 64 KiB; whoever holds them may not have decoded them yet.
    pub bytes: Bytes,
}

/// Version of the record schema that this build writes and accepts.
pub const SCHEMA_VERSION: u32 = 1;

/// Why a record is refused: nothing was written.
///
/// Never holds the offending value: it may be personal data, and errors end up in logs.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("{reason}: {}: {detail}", if field.is_empty() { "record" } else { field })]
pub struct RecordError {
    /// The reason on the wire.
    pub reason: Reason,
    /// Path of the field, "access_executed.subject_tags[3]"; empty when it concerns the record as a whole.
    pub field: String,
    /// What is wrong with it, and what to do.
    pub detail: String,
}

impl From<Box<Fault>> for RecordError {
    fn from(fault: Box<Fault>) -> Self {
        Self { reason: fault.reason, field: fault.field(), detail: fault.detail }
    }
}

impl From<CanonicalError> for RecordError {
    fn from(error: CanonicalError) -> Self {
        let reason = match error {
            CanonicalError::Malformed(_) => Reason::InvalidRecord,
            CanonicalError::NotCanonical { .. } | CanonicalError::UnknownField(_) => Reason::NotCanonical,
        };
        Self { reason, field: String::new(), detail: error.to_string() }
    }
}

/// Why the bytes of a record that is in a ledger can't be read.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum ReadError {
    /// Their encoding.
    #[error("record: {0}")]
    Encoding(#[from] CanonicalError),
    /// A later schema.
    #[error("record has schema version {0}, which this build does not support: use a newer build")]
    SchemaVersion(u32),
    /// A record of another ledger.
    #[error("record belongs to another ledger")]
    OtherLedger,
    /// A visibility of a later schema, which may hide terms.
    #[error("record has visibility {0}, which this build does not support: use a newer build")]
    Visibility(i32),
}

/// Reads record bytes that a ledger holds. Their encoding and their ledger are checked and no bound of a field: bounds were
/// the admission's, and a stricter one must not condemn what was recorded before.
///
/// # Errors
/// [`ReadError`].
pub fn read(bytes: &[u8], ledger: &LedgerId) -> Result<Record, ReadError> {
    let record: Record = canonical::decode(bytes)?;
    if record.schema_version > SCHEMA_VERSION {
        return Err(ReadError::SchemaVersion(record.schema_version));
    }
    if record.ledger_id != ledger.as_bytes() {
        return Err(ReadError::OtherLedger);
    }
    if Visibility::try_from(record.visibility).is_err() {
        return Err(ReadError::Visibility(record.visibility));
    }
    Ok(record)
}

/// Decodes record bytes and checks everything that needs no ledger state: size, canonical form, the bounds of every
/// field, identifiers, personal data in free text and, where `ledger` is given, that the record is for this ledger.
///
/// # Errors
/// [`RecordError`] with reason RECORD_TOO_LARGE, INVALID_RECORD, NOT_CANONICAL, INVALID_IDENTIFIER, PERSONAL_DATA or
/// LEDGER_ID_MISMATCH.
pub fn decode(bytes: &[u8], ledger: Option<&LedgerId>) -> Result<Record, RecordError> {
    let mut record = Record::default();
    decode_into(&mut record, bytes, ledger)?;
    Ok(record)
}

/// As [`decode`], but reuses the memory of an earlier record. After an error, its content is unspecified.
///
/// # Errors
/// As [`decode`].
pub fn decode_into(record: &mut Record, bytes: &[u8], ledger: Option<&LedgerId>) -> Result<(), RecordError> {
    within_size(bytes.len())?;
    canonical::decode_into(record, bytes)?;
    check(record, ledger)
}

/// Encodes a record canonically, after the same checks as [`decode`] does: the client library's side.
///
/// # Errors
/// [`RecordError`] as of [`decode`], save NOT_CANONICAL and LEDGER_ID_MISMATCH.
pub fn encode(record: &Record) -> Result<Vec<u8>, RecordError> {
    encode_for(record, None)
}

/// As [`encode`]; where `ledger` is given, the record must be for this ledger.
///
/// # Errors
/// [`RecordError`] as of [`decode`], save NOT_CANONICAL.
pub fn encode_for(record: &Record, ledger: Option<&LedgerId>) -> Result<Vec<u8>, RecordError> {
    check(record, ledger)?;
    let bytes = canonical::encode(record);
    within_size(bytes.len())?;
    Ok(bytes)
}

/// Checks a record that was decoded or built elsewhere.
///
/// # Errors
/// [`RecordError`] as of [`decode`], save NOT_CANONICAL and the record's size in bytes.
pub fn check(record: &Record, ledger: Option<&LedgerId>) -> Result<(), RecordError> {
    shape::check(record)?;
    if ledger.is_some_and(|ledger| record.ledger_id != ledger.as_bytes()) {
        return Err(RecordError {
            reason: Reason::LedgerIdMismatch,
            field: "ledger_id".to_owned(),
            detail: "names another ledger: submit the record to the ledger that it was made for".to_owned(),
        });
    }
    Ok(())
}

/// Checks what a rules version refuses although [`check`] accepts it. A record that the first and the newest
/// version accept is accepted by all.
///
/// # Errors
/// [`RecordError`] with reason PERSONAL_DATA: before version 3, for an exchange ID that looks like a resident number;
/// before version 5, for a licence's declared serial number that looks personal; from then on, for a disability
/// card's number in a text.
pub fn check_rules(record: &Record, rules: RulesVersion) -> Result<(), RecordError> {
    let Some(body) = &record.body else { return Ok(()) };
    if rules >= RulesVersion::LICENCE_TERMS {
        return Ok(shape::without_disability_number(body)?);
    }

    shape::without_misleading_serial(body)?;
    if rules >= RulesVersion::PARTIES {
        return Ok(());
    }
    shape::exchange_id(record, None).map_err(|fault| {
        let detail = "appears to contain a resident identity number: if it is a serial number with the record's \
                      date, adopt rules version 3 with `muniment cluster upgrade`";
        RecordError { detail: detail.to_owned(), ..fault.into() }
    })
}

/// Checks that a record brings no disability card's number into the ledger as that of a licence. `is_known` gets
/// the issuer and such a number: a licence that the ledger already has stays usable, since many permits look alike.
///
/// # Errors
/// [`RecordError`] with reason PERSONAL_DATA.
pub fn check_licence(record: &Record, is_known: impl FnOnce(&str, &str) -> bool) -> Result<(), RecordError> {
    let Some(body) = &record.body else { return Ok(()) };
    Ok(shape::without_new_disability_card(body, is_known)?)
}

/// Whether a stream has a name that the importer gives: `import-` and 16 letters from `a` to `p`. Its order is a file's.
#[must_use]
pub fn is_import_stream(id: &str) -> bool {
    let is_name = |rest: &str| rest.len() == 16 && rest.bytes().all(|letter| (b'a'..=b'p').contains(&letter));
    id.strip_prefix("import-").is_some_and(is_name)
}

/// The kind of a record; none when it has no body, which [`decode`] refuses.
#[must_use]
pub fn kind(record: &Record) -> Option<Kind> {
    record.body.as_ref().map(Kind::of)
}

/// Whether the record is confidential: its subject, holder and licence are no index terms until a record discloses them.
#[must_use]
pub fn is_confidential(record: &Record) -> bool {
    matches!(record.visibility(), Visibility::Deferred | Visibility::Hidden)
}

impl Time {
    /// An exact time.
    #[must_use]
    pub const fn at(instant: UnixMillis) -> Self {
        Self { from_ms: instant.0, until_ms: 0 }
    }

    /// The first millisecond after the span.
    #[must_use]
    pub const fn end(&self) -> UnixMillis {
        UnixMillis(if self.until_ms == 0 { self.from_ms.saturating_add(1) } else { self.until_ms })
    }

    /// Whether the span has more than one millisecond: stub byte 3, bit 5.
    #[must_use]
    pub const fn is_imprecise(&self) -> bool {
        self.end().0 > self.from_ms.saturating_add(1)
    }
}

impl Period {
    /// Whether an instant lies inside. An end of 0 is open.
    #[must_use]
    pub const fn contains(&self, instant: UnixMillis) -> bool {
        self.from_ms <= instant.0 && (self.to_ms == 0 || instant.0 < self.to_ms)
    }
}

fn within_size(bytes: usize) -> Result<(), RecordError> {
    if bytes <= RECORD_BYTES_MAX {
        return Ok(());
    }
    Err(RecordError {
        reason: Reason::RecordTooLarge,
        field: String::new(),
        detail: format!(
            "has {bytes} bytes, at most {RECORD_BYTES_MAX} are allowed: store digests, not content"
        ),
    })
}
