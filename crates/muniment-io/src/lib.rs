//! File and connection helpers that the node, the client and the command line share.
//!
//! It knows nothing of ledgers, TLS sessions or gRPC.

pub mod dial;
pub mod draft;
pub mod pem;
mod small;
pub mod tag_keys;

pub use small::{read_small, read_small_text};
