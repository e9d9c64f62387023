//! Muniment's bytes on disk.
//!
//! Owns: the disk trait and the production disk, segment files, the Raft log, the evidence files, sync points, world
//! dumps, the node's identity, the check of all of these (`fsck`), and the copy of them to another node, and their repair.
//!
//! Promises: what a sync answered for survives any crash; damage is an error with file and offset, never cut, never
//! served; the first failed write or flush is for ever; evidence files of equal ledgers are equal byte by byte.
//!
//! Must never: know Raft's protocol, the network, a clock, or what a record means.

mod aborts;
mod damaged;
mod data_dir;
pub mod disk;
mod error;
mod file_disk;
mod frame;
pub mod fsck;
pub mod identity;
pub mod install;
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
mod twice;
mod unused;

pub use aborts::Aborts;
pub use data_dir::{DataDir, OpenError, RESERVE_BYTES, insist_on_room};
pub use error::{Health, StorageError};
pub use file_disk::FileDisk;
pub use identity::Identity;
pub use log_end::{insist_on_log_end, insist_on_log_start};
pub use read_only_disk::ReadOnlyDisk;
pub use segment::{FORMAT_VERSION, SEGMENT_BYTES};
pub use side_files::SideFile;
pub use unused::clear_unused;
