//! Copies of the ledger outside Raft: read replicas, backups, and archives after a lost majority.
//! `docs/internals/storage.md` explains them.
//!
//! Guarantees: each copy checks what it is given, and applies entries with the code that members use
//! ([`muniment_raft::standalone`]).
//!
//! Must never: sign or vote; know about TLS or gRPC.

#![cfg_attr(not(test), warn(clippy::too_many_lines))]

mod archive;
mod backup;
mod deletion;
mod error;
mod follower;
mod local_copy;
mod progress;
mod replica;
mod restore;
mod salvage;
mod snapshot;
mod transfer;

pub use archive::Archive;
pub use backup::{Backup, BackupCheck};
pub use error::CopyError;
pub use progress::Progress;
pub use replica::{Following, Replica, ReplicaOptions};
pub use restore::{Sizes, has_been_used};
pub use salvage::losses::{Gap, Losses, LostPart};
pub use salvage::{Salvage, Salvaged};
