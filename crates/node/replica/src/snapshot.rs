//! A certified snapshot with all the proofs needed to verify it from the founding file alone.

use muniment_core::checkpoint::Checkpoint;
use muniment_core::roster::Roster;
use muniment_core::{Hash, Tree, TreeSize};
use muniment_raft::standalone::{Certified, CheckedOffer};

use crate::error::CopyError;

/// A [`Certified`] whose proofs are valid. Its files are not checked yet.
#[derive(Clone, Debug)]
pub(crate) struct Snapshot {
    /// The receiver's roster, with the later epochs of the sender's.
    pub(crate) roster: Roster,
    pub(crate) offer: CheckedOffer,
    /// The checkpoint of exactly the snapshot's leaves. Receipts cannot be made from it without one.
    pub(crate) checkpoint: Option<Checkpoint>,
}

impl Snapshot {
    /// Verifies a snapshot for a receiver that knows `roster` and whose tree is `held`, or empty.
    pub(crate) fn verify(
        certified: &Certified,
        roster: &Roster,
        held: Option<(TreeSize, Hash)>,
    ) -> Result<Snapshot, CopyError> {
        let roster = merged(roster, &certified.roster)?;
        let held = held.unwrap_or((TreeSize(0), roster.founding().suite.empty(Tree::Ledger)));
        let offer =
            certified.offer.check(&roster.trust_file(), held).map_err(CopyError::invalid("the snapshot"))?;

        let checkpoint = verified_checkpoint(&roster, &certified.checkpoint)?;
        let checkpoint = checkpoint.filter(|checkpoint| checkpoint.body.size == offer.manifest.size());
        if checkpoint.as_ref().is_some_and(|checkpoint| checkpoint.body.root != offer.manifest.root()) {
            return Err(CopyError::Invalid("the snapshot does not match its checkpoint".to_owned()));
        }
        Ok(Snapshot { roster, offer, checkpoint })
    }
}

/// Extends a roster with the later epochs of an encoded one.
pub(crate) fn merged(roster: &Roster, other: &[u8]) -> Result<Roster, CopyError> {
    let mut roster = roster.clone();
    let merged = Roster::decode(other).and_then(|other| roster.merge(&other));
    merged.map(|()| roster).map_err(CopyError::invalid("the member list"))
}

/// Parses a note, unless it is empty, and verifies that the members at its size cosigned it.
pub(crate) fn verified_checkpoint(roster: &Roster, note: &[u8]) -> Result<Option<Checkpoint>, CopyError> {
    let verify = |checkpoint: Checkpoint| {
        checkpoint.verify(roster.members_at(checkpoint.body.size)).map(|_| checkpoint)
    };
    let checkpoint = (!note.is_empty()).then(|| Checkpoint::parse(note).and_then(verify));
    checkpoint.transpose().map_err(CopyError::invalid("the checkpoint"))
}
