//! The parts of a node that work without Raft. Read replicas, backups and archives (`muniment-replica`) are
//! built from them, and so compute the same files and receipts as members.
//!
//! | Purpose | Items |
//! |---|---|
//! | Applying entries | [`Machine`], [`decode_entry`] |
//! | Opening and seeding a member's files | [`resume`], [`replay_whole_log`], [`begin_restored_log`] |
//! | Calling a member's [`Feed`](crate::Feed) | [`Request`], [`Entries`], [`Certified`] |
//! | Checking a snapshot | [`Offer`], [`StateCheck`], [`root_at`] |
//! | Serving reads | [`Lifecycle`], [`Published`], [`Cosigned`], [`prove`] |

use muniment_core::founding::Founding;
use muniment_object_store::StateDir;
use muniment_storage::ledger::{CheckpointAges, Checkpoints};
use muniment_storage::{DataDir, raft_log};

pub use crate::apply::machine::{ApplyError, Machine, Step};
pub use crate::apply::own_log::begin_restored_log;
use crate::apply::own_log::open_own_log;
pub use crate::apply::published::Published;
use crate::apply::recovery::open_machine;
pub use crate::apply::recovery::resume;
use crate::apply::start_error::StartError;
pub use crate::catch_up::offer::{CheckedOffer, Offer, OfferError};
pub use crate::feed::messages::{Certified, Entries, Request};
pub use crate::feed::server::LONG_POLL;
pub use crate::lifecycle::{Lifecycle, RAFT_DIR, panic_message};
pub use crate::log::codec::{CodecError, decode_entry};
pub use crate::log::type_config::{RaftEntry, RaftLogId, log_id};
pub use crate::notary::root_at;
pub use crate::seal::board::Cosigned;
pub use crate::seal::receipt::prove;
pub use crate::shared::state_check::StateCheck;

/// Bytes of a stopped member's log that are read at once.
pub const READ_BYTES: usize = 8 * 1024 * 1024;

/// Opens a stopped member's files, and applies its log to the end, including uncommitted entries.
///
/// # Errors
/// If the log or the files are damaged, or an entry cannot be applied.
pub fn replay_whole_log(
    data_dir: &mut DataDir,
    state_dir: &StateDir,
    founding: &Founding,
) -> Result<(Machine, Checkpoints), StartError> {
    let replay = |error: &dyn std::fmt::Display| StartError::Replay(error.to_string());
    // Open it as a node without peers, which refuses a damaged log instead of dropping entries.
    let log = open_own_log(data_dir, raft_log::Options::default(), false)?;
    let (mut machine, checkpoints) =
        open_machine((data_dir, state_dir), founding, None, &log.tail, CheckpointAges::DEFAULT, None)?;

    loop {
        let next = machine.next_index().0;
        let entries = log.tail.read(next..u64::MAX, READ_BYTES).map_err(|error| replay(&error))?;
        if entries.first().is_none_or(|entry| entry.log_id.index != next) {
            return Ok((machine, checkpoints));
        }

        entries
            .into_iter()
            .try_for_each(|entry| machine.apply_entry(entry))
            .map_err(|error| replay(&error))?;
    }
}
