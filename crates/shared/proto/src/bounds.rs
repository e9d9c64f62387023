//! Limits of the public API that clients and servers share. The comments in `proto/` state them.

use std::time::Duration;

/// The largest request that a server decodes: a full batch with its admission and protobuf overhead.
pub const REQUEST_BYTES_MAX: usize = 2 * 1024 * 1024;
/// The largest response that a client decodes: the largest receipt and its envelope.
pub const RESPONSE_BYTES_MAX: usize = 4 * 1024 * 1024 + 64 * 1024;
/// The deadline of a call that sets none, except for streams.
pub const DEADLINE_DEFAULT: Duration = Duration::from_secs(30);
/// Bytes of records in one message of a list or a watch, unless the first record alone is larger.
pub const RECORDS_BYTES_MAX: usize = 1024 * 1024;
/// The most leaves that one page of a list examines.
pub const SCAN_LEAVES_MAX: u64 = 65_536;
/// The most rows that one import looks up. Stream positions depend on it, so it must never decrease.
pub const SMALL_IMPORT_ROWS_MAX: u64 = 4_096;

/// The first stream position of a small import that begins at a tree size. Other imports stay below all of these.
#[must_use]
pub const fn small_import_position(size: u64) -> u64 {
    (1 << 32) + size * SMALL_IMPORT_ROWS_MAX
}

/// The longest time between two messages of a watch.
pub const PROGRESS_INTERVAL: Duration = Duration::from_secs(10);
