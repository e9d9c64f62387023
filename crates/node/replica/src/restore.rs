//! Seeding a data directory from a backup. It gets evidence and state, and never a right to vote.

use std::path::Path;
use std::sync::Arc;

use muniment_core::roster::{Roster, Standing};
use muniment_raft::standalone::begin_restored_log;
use muniment_storage::manifest::Manifest;
use muniment_storage::{DataDir, FileDisk, Identity, SideFile};

use crate::backup::Backup;
use crate::error::CopyError;
use crate::local_copy::{LocalCopy, state_dir, store_roster};
use crate::progress::Progress;
use crate::transfer::Source;

/// The settings of the node that will use a restored directory.
#[derive(Clone, Copy, Debug)]
pub struct Sizes {
    /// The bytes of one Raft log segment.
    pub log_segment_bytes: u64,
    /// The memory of changed objects at which they move to the object store.
    pub spill_bytes: u64,
}

/// Whether a member has run on a data directory, or it has leaves.
#[must_use]
pub fn has_been_used(dir: &Path) -> bool {
    let point = Manifest::describe(&FileDisk, &dir.join("ledger"));
    let has_leaves = point.map_or_else(|_| dir.join("ledger/CURRENT").exists(), |point| point.size().0 > 0);
    has_leaves || ["raft", SideFile::Vote.name()].iter().any(|name| dir.join(name).exists())
}

impl Backup {
    /// Checks the backup's files while it copies them into an unused data directory, a member's or a
    /// replica's.
    ///
    /// # Errors
    /// [`CopyError`]. The directory then has no leaves, and the call can be repeated.
    pub fn restore(
        &self,
        (dir, identity): (&Path, &Identity),
        roster: &Roster,
        Sizes { log_segment_bytes, spill_bytes }: Sizes,
        progress: &Progress,
    ) -> Result<(), CopyError> {
        let refused = |what: String| Err(CopyError::Refused(what));
        let mut roster = roster.clone();
        if let Err(error) = roster.merge(self.roster()) {
            let origin = &self.roster().founding().origin;
            return refused(format!("the backup of {origin} does not match the founding file: {error}"));
        }
        roster.drop_open_invitations(Some(identity.node_id));

        if roster.members().node_ids().eq([identity.node_id]) {
            return refused(
                "this ledger's only member would sign a second history from the backup on; use `munimentd recover`"
                    .to_owned(),
            );
        }
        if has_been_used(dir) {
            let remedy = "stop its node and move it away, or set `data` to a new directory";
            return refused(format!("{} has been used, and is never overwritten; {remedy}", dir.display()));
        }

        let data_dir = DataDir::open(Arc::new(FileDisk), dir, identity)?;
        store_roster(&data_dir, &roster)?;
        let dirs = (&data_dir, &state_dir(dir, spill_bytes));
        let state = Source::Backup(self.files().source()).install(dirs, &self.snapshot, progress)?;
        LocalCopy::open(dirs, roster.founding(), Some(state))?.sync(Some(self.checkpoint()))?;

        if !identity.is_replica() {
            let may_have_voted = roster.standing(identity.node_id) != Some(Standing::Invited);
            begin_restored_log(&data_dir, log_segment_bytes, may_have_voted)?;
        }
        Ok(())
    }
}
