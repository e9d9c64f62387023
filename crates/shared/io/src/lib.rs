//! Helpers for files, connections, the clock and the console, which the programs and the client share.
//!
//! It knows nothing of ledgers, TLS sessions or gRPC.

#![cfg_attr(not(test), warn(clippy::too_many_lines))]

mod clock;
pub mod console;
pub mod dial;
pub mod draft;
pub mod pem;
pub mod shell;
mod small;
pub mod state_dir;
pub mod tag_keys;
pub mod tls;
mod usage_error;

pub use clock::{now, utc};
pub use small::{read_small, read_small_text};
pub use usage_error::UsageError;
