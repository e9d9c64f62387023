//! Handovers: the proof that the members of one epoch accepted the member list of the next.

use std::fmt;

use thiserror::Error;

use crate::checkpoint::{Checkpoint, CheckpointError};
use crate::encoding::lines::{LineError, Lines, to_base64};
use crate::members::{MemberList, MembersError};
use crate::receipt::ExtraError;
use crate::signatures::HeldSignatures;
use crate::v1;

/// The next epoch's members, and a checkpoint that names them and that both epochs' bureaus cosigned
/// (`docs/reference/data-format.md`, "Handover").
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Handover {
    /// Text of the new epoch's member list.
    pub members: Vec<u8>,
    /// A checkpoint of the new epoch.
    pub checkpoint: Checkpoint,
}

/// Why a handover is refused.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum HandoverError {
    /// The handover's line of text is malformed.
    #[error("handover: {0}")]
    Line(#[from] LineError),
    /// The new member list is invalid.
    #[error("handover: {0}")]
    Members(#[from] MembersError),
    /// The list is not the old one's successor.
    #[error(
        "handover: epoch {found} of {origin:?} does not follow epoch {old} of the ledger, with keys of its suite"
    )]
    Succession {
        /// The new list's epoch.
        found: u64,
        /// Its origin.
        origin: String,
        /// The old list's epoch.
        old: u64,
    },
    /// The checkpoint is older than the new epoch.
    #[error("handover: the checkpoint's size lies before the new epoch")]
    Size,
    /// The checkpoint's signatures are not sorted.
    #[error("handover: the checkpoint's signatures must ascend by key name and ID")]
    Lines,
    /// The checkpoint is invalid under one of the two epochs.
    #[error("handover: {0}")]
    Checkpoint(#[from] CheckpointError),
}

impl Handover {
    /// Verifies that quorums of `old` and the new list cosigned a body naming the new list, which it returns.
    ///
    /// # Errors
    /// [`HandoverError`].
    pub fn verify(&self, old: &MemberList) -> Result<MemberList, HandoverError> {
        let new = MemberList::decode(&self.members)?;

        let key_type = |list: &MemberList| list.members[0].cosigning_key.key_type();
        let follows = old.epoch.checked_add(1) == Some(new.epoch) && new.from > old.from;
        if !follows || new.origin != old.origin || key_type(&new) != key_type(old) {
            return Err(HandoverError::Succession { found: new.epoch, origin: new.origin, old: old.epoch });
        }

        if self.checkpoint.body.size < new.from {
            return Err(HandoverError::Size);
        }
        if !self.checkpoint.is_ordered() {
            return Err(HandoverError::Lines);
        }

        // A member of both epochs signs only once, so verify its signature only once.
        let verified = HeldSignatures::default();
        self.checkpoint.verify_once(&new, &verified)?;
        self.checkpoint.verify_quorum(old, &verified)?;

        Ok(new)
    }

    /// Converts to the message that a receipt contains.
    #[must_use]
    pub fn to_message(&self) -> v1::Handover {
        v1::Handover { members: self.members.clone(), checkpoint: self.checkpoint.to_note().into_bytes() }
    }

    /// Reads the line that `Display` writes.
    pub(crate) fn read(lines: &mut Lines<'_>) -> Result<Self, HandoverError> {
        let [members, note] =
            lines.blocks("handover", "handover, a member list and a checkpoint in base64")?;
        Ok(Self { members, checkpoint: Checkpoint::parse(&note)? })
    }

    /// Reads the message.
    ///
    /// # Errors
    /// [`ExtraError::Checkpoint`].
    pub fn from_message(message: &v1::Handover) -> Result<Self, ExtraError> {
        Ok(Self { members: message.members.clone(), checkpoint: Checkpoint::parse(&message.checkpoint)? })
    }
}

impl fmt::Display for Handover {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "handover {} {}", to_base64(&self.members), to_base64(self.checkpoint.to_note().as_bytes()))
    }
}
