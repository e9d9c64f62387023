//! The limits that the comments in `proto/` state, in one place for the code that enforces them.

use std::time::Duration;

/// The largest request that a server decodes: a full batch with its admission and protobuf overhead.
pub const REQUEST_BYTES_MAX: usize = 2 * 1024 * 1024;
/// The largest response that a client decodes: the largest receipt and its envelope.
pub const RESPONSE_BYTES_MAX: usize = 4 * 1024 * 1024 + 64 * 1024;
/// The largest message between nodes.
pub const PEER_PAYLOAD_BYTES_MAX: usize = 4 * 1024 * 1024;
/// The deadline of a call that sets none, except for streams.
pub const DEADLINE_DEFAULT: Duration = Duration::from_secs(30);
/// The percentage of its deadline for which a call waits for a level, a receipt or a checkpoint.
pub const WAIT_PERCENT: u32 = 90;
/// The number of `SubmitStream` items that may await a result before the server stops reading.
pub const STREAM_PENDING_MAX: usize = 4_096;
/// The bytes of `SubmitStream` records that may await a result before the server stops reading.
pub const STREAM_PENDING_BYTES_MAX: usize = 4 * 1024 * 1024;
/// How long a client may leave a stream's responses unread before it is disconnected (SLOW_READER).
pub const UNREAD_MAX: Duration = Duration::from_secs(30);
/// Bytes of records in one message of a list or a watch, unless the first record alone is larger.
pub const RECORDS_BYTES_MAX: usize = 1024 * 1024;
/// The most leaves that one page of a list examines.
pub const SCAN_LEAVES_MAX: u64 = 65_536;
/// The longest time between two messages of a watch.
pub const PROGRESS_INTERVAL: Duration = Duration::from_secs(10);
/// The most alarms in a node's status.
pub const ALARMS_MAX: usize = 64;
