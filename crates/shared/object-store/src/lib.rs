//! Keeps the large part of a ledger's state on disk (`docs/internals/storage.md`).
//!
//! Owns: the directory `state/`, its object stores, and the rule for when a partial dump and a store together
//! are a state. It is the only crate that uses fjall.
//!
//! Guarantees: a store returns what was written or a fault, and its first fault is permanent. Everything here
//! can be deleted while the node is stopped, because a full dump and the log rebuild it.
//!
//! Must never: know Raft's protocol, the network, or what an object means.

#![cfg_attr(not(test), warn(clippy::too_many_lines))]

mod dumps;
mod engine;
mod fjall_checks;
mod fjall_engine;
mod fjall_versions;
mod object_store;
mod state_dir;
mod sweeper;

pub use dumps::{is_dump_due, with_dump};
pub use engine::{Engine, Table, TableSnapshot};
pub use fjall_engine::{Fjall, FjallTable};
pub use state_dir::{
    Resumed, SPILL_BYTES, STATE_DIR, StateDir, StateOptions, discard, disk_bytes, has_unfinished_write,
};
