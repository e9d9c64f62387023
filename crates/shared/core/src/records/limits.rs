//! Limits of rules version 1. A later rules version may change them; a node's configuration never does.

/// The maximum size of a record.
pub const RECORD_BYTES_MAX: usize = 64 * 1024;
/// The maximum size of a batch (one Raft entry).
pub const BATCH_BYTES_MAX: usize = 1024 * 1024;
/// The maximum number of records in a batch.
pub const BATCH_RECORDS_MAX: usize = 2_048;
/// The maximum length of an identifier.
pub const IDENTIFIER_BYTES_MAX: usize = 256;
/// The maximum length of a free-text field.
pub const TEXT_BYTES_MAX: usize = 2_048;
/// The maximum number of values in a repeated field, unless the field has its own limit.
pub const REPEATED_MAX: usize = 64;
/// The maximum number of subject tags in a record.
pub const SUBJECT_TAGS_MAX: usize = 8;
/// The maximum number of index terms of a record, not counting flags.
pub const TERMS_MAX: usize = 16;
/// How far a `request_id`'s time may be from `accepted_at`, in milliseconds.
pub const REQUEST_ID_WINDOW_MS: u64 = 2 * 60 * 1000;
/// How far the time at which an admission was signed may be from `accepted_at`, in milliseconds.
pub const SIGNED_WINDOW_MS: u64 = 2 * 60 * 1000;
/// The longest span of a claimed time, in milliseconds: a month in any time zone, including a clock change.
pub const CLAIMED_TIME_MS: u64 = 32 * 24 * 60 * 60 * 1000;
/// How much later than `occurred_at` a record may arrive without T01, in milliseconds.
pub const LATE_REPORT_MS: u64 = 24 * 60 * 60 * 1000;
/// How far in the future `occurred_at` may lie without T02, in milliseconds.
pub const FUTURE_MS: u64 = 5 * 60 * 1000;
