//! The evidence files (records, admissions, addresses, stubs and tree), the checkpoints, the state dumps, and
//! the recovery point that ties them together (`docs/internals/node-format.md`, "Files on disk").
//!
//! No acknowledgement waits for these files. After a crash, everything beyond the recovery point is rewritten
//! from the local Raft log, by the same [`Writer::append`] that first wrote it.

pub(crate) mod address;
mod checkpoint_notes;
mod checkpoint_segments;
mod checkpoints;
mod closed;
pub(crate) mod current;
pub(crate) mod cursor;
pub(crate) mod damage;
pub(crate) mod deleted;
mod deletion;
mod dump_files;
mod dump_reader;
mod dump_writer;
mod entry_position;
mod extents;
mod file;
pub(crate) mod files;
mod lengths;
mod locations;
mod open;
mod open_notes;
mod ranges;
mod recovery_point;
mod remains;
mod salvaged;
mod shared;
mod snapshot_job;
pub(crate) mod snapshots;
mod state_dump;
mod thinning;
mod upper_nodes;
mod view;
mod writer;

pub use checkpoints::Checkpoints;
pub use closed::{ClosedLedger, open_closed, open_to_read};
pub use current::RecoveryPoint;
pub use deleted::closes_reports;
pub use deletion::Deletion;
pub use dump_files::newest_partial_dump;
pub use dump_reader::{DumpReader, DumpedState};
pub use entry_position::EntryPosition;
pub use file::{LedgerFile, ROWS_PER_FILE};
pub use locations::{AdmissionLocation, AdmissionOfLeaf, AdmissionSlot, LeafAddress};
pub use open::{OpenLedger, open, open_from};
pub use recovery_point::{BackgroundSync, PartialDump, RecoveryPointJob, RecoveryPointMeta};
pub use remains::{FrameStart, Remains, StoredAddress};
pub use salvaged::SalvagedLeaf;
pub use snapshot_job::{SnapshotJob, SnapshotWriter};
pub use state_dump::{StateDump, StateDumpRef};
pub use thinning::{CheckpointAges, Tier};
pub use view::View;
pub use writer::{AppendBatch, AppendLeaf, Appended, Writer};

pub(crate) use checkpoint_segments::live_segments;
pub(crate) use dump_files::{check_dump, open_dump, read_dump};
pub(crate) use extents::locate_row;
pub(crate) use file::directories;
pub(crate) use files::list;
pub(crate) use open::check_no_evidence;
pub(crate) use state_dump::{directory as dumps, log_index_of, names as dump_names};
