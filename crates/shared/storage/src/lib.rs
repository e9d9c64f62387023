//! Muniment's on-disk storage.
//!
//! Owns: the disk trait and the production disk, segment files, the Raft log, the evidence files, recovery
//! points, state dumps and the node's identity. It also checks these (`fsck`), copies them to another node
//! and repairs them.
//!
//! Guarantees: data survives any crash once its flush has returned. Damage is an error with file and offset,
//! and is never truncated or served. The first failed write or flush is permanent. Equal ledgers have
//! byte-identical evidence files.
//!
//! Must never: know Raft's protocol, the network, a clock, or what a record means.

#![cfg_attr(not(test), warn(clippy::too_many_lines))]

mod aborts;
mod damaged;
mod data_dir;
pub mod disk;
mod duplicated;
mod error;
mod file_disk;
mod frame;
pub mod fsck;
pub mod identity;
pub mod install;
pub mod last_backup;
pub mod ledger;
mod log_end;
pub mod manifest;
mod overlay;
mod put_in_place;
pub mod raft_log;
mod read_only_disk;
pub mod repair;
mod replace;
mod segment;
mod side_files;
pub mod snapshot_dir;
mod space;
mod stray_reports;
mod unused;

pub use aborts::Aborts;
pub use data_dir::{DataDir, OpenError};
pub use error::{Health, StorageError};
pub use file_disk::FileDisk;
pub use identity::Identity;
pub use log_end::{check_log_end, check_log_start};
pub use read_only_disk::ReadOnlyDisk;
pub use segment::{FORMAT_VERSION, SEGMENT_BYTES};
pub use side_files::SideFile;
pub use space::{RESERVE_BYTES, ensure_space};
pub use unused::clear_unused;
