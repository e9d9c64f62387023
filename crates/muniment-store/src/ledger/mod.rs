//! The evidence files: records, admissions, addresses, stubs, tree, checkpoints, world dumps, and the sync point that
//! binds them (`docs/internals/node-format.md`, "Files on disk").
//!
//! Nothing here is on the path of an acknowledgement: what a crash takes beyond the sync point is written again from
//! this node's own Raft log, by the same [`Writer::append`] that wrote it first.

pub(crate) mod address;
mod checkpoint_notes;
mod checkpoint_segments;
mod checkpoints;
mod closed;
pub(crate) mod current;
pub(crate) mod cursor;
pub(crate) mod damage;
pub(crate) mod derived_point;
mod entry_position;
mod extents;
mod file;
pub(crate) mod files;
mod kept;
mod lengths;
mod lock;
mod open;
mod open_notes;
mod ranges;
mod remains;
mod salvaged;
mod shared;
mod sync_point;
mod thinning;
mod upper_nodes;
mod view;
mod world_dump;
mod writer;

pub use checkpoints::Checkpoints;
pub use closed::{ClosedLedger, open_closed, open_to_read};
pub use current::SyncPoint;
pub use entry_position::EntryPosition;
pub use file::{LedgerFile, ROWS_PER_FILE};
pub use kept::{AdmissionOfLeaf, AdmissionPlace, AdmissionSeat, LeafPlace};
pub use open::{OpenLedger, open};
pub use remains::{FrameStart, Remains, StoredAddress};
pub use salvaged::SalvagedLeaf;
pub use sync_point::{BackgroundSync, SyncPointJob, SyncPointMeta};
pub use thinning::{CheckpointAges, Tier};
pub use view::View;
pub use world_dump::{DumpedWorld, WorldDump, WorldDumpRef};
pub use writer::{AppendBatch, AppendLeaf, Appended, Writer};

pub(crate) use checkpoint_segments::counting;
pub(crate) use extents::row_place;
pub(crate) use file::directories;
pub(crate) use files::list;
pub(crate) use open::insist_on_current;
pub(crate) use world_dump::{check_dump, directory as dumps, log_index_of, names as dump_names, read_dump};
