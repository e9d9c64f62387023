//! Verification errors. They mean that a member is dishonest or that data is damaged.

use std::fmt;

use muniment_core::checkpoint::{CheckpointBody, CheckpointError};
use muniment_core::leaf::LeafError;
use muniment_core::tree::ProofError;
use muniment_core::verify::Failure;
use muniment_core::{Hash, LeafIndex, LedgerId, TreeSize};
use thiserror::Error;

/// A checkpoint in one line: size and root.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Summary {
    /// Its size.
    pub size: TreeSize,
    /// Its root.
    pub root: Hash,
}

impl From<&CheckpointBody> for Summary {
    fn from(body: &CheckpointBody) -> Self {
        Self { size: body.size, root: body.root }
    }
}

impl fmt::Display for Summary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "size {} root {}", self.size, self.root)
    }
}

/// Why a response failed verification. The pin is unchanged.
#[derive(Debug, Error)]
pub enum EvidenceError {
    /// A receipt that is invalid, or undecidable with this trust file.
    #[error("receipt of leaf {leaf}: {} at step {}: {}", .failure.outcome.name(), .failure.step.name(), .failure.reason)]
    Receipt {
        /// The leaf that was asked for.
        leaf: LeafIndex,
        /// What failed.
        failure: Failure,
    },
    /// A valid receipt for another record than the one requested or submitted.
    #[error("receipt of leaf {leaf} is valid but does not match the request: its {what} differs")]
    OtherReceipt {
        /// The leaf that was asked for.
        leaf: LeafIndex,
        /// What differs.
        what: &'static str,
    },
    /// A checkpoint that q bureaus did not cosign.
    #[error(transparent)]
    Checkpoint(#[from] CheckpointError),
    /// A checkpoint of an epoch that the trust file does not have.
    #[error("the checkpoint is from member epoch {epoch}, but the trust file ends at epoch {last}")]
    UnknownEpoch {
        /// The checkpoint's epoch.
        epoch: u64,
        /// The trust file's last.
        last: u64,
    },
    /// A record whose parts are inconsistent.
    #[error("leaf {leaf}: {error}")]
    Record {
        /// The leaf.
        leaf: LeafIndex,
        /// What is wrong.
        error: LeafError,
    },
    /// A record that is not the one that was asked for.
    #[error("the member returned leaf {leaf}, which does not match the request: {what}")]
    OtherRecord {
        /// The leaf that was returned.
        leaf: LeafIndex,
        /// What differs.
        what: String,
    },
    /// A leaf that is not in the tree under a verified checkpoint.
    #[error("leaf {leaf} is not shown to be in the tree of {checkpoint}: {error}")]
    Inclusion {
        /// The leaf.
        leaf: LeafIndex,
        /// The checkpoint.
        checkpoint: Summary,
        /// What is wrong.
        error: ProofError,
    },
    /// A leaf that was delivered as sealed, but without a proof.
    #[error("leaf {0} was delivered without a proof of inclusion in a cosigned tree")]
    Unproven(LeafIndex),
    /// A record that a member calls deleted, although no floor allows that.
    #[error("leaf {0} was delivered as deleted, but it is not a report from before the ledger's floor")]
    NotExpired(LeafIndex),
    /// A response from another ledger.
    #[error("the member serves ledger {found}, but the trust file is for {expected}")]
    OtherLedger {
        /// The trust file's ledger ID.
        expected: LedgerId,
        /// The member's ledger ID.
        found: LedgerId,
    },
    /// Leaves that are missing, come twice, or come in the wrong order.
    #[error("received leaf {found}, expected leaf {expected} or later: leaves are missing or repeated")]
    Sequence {
        /// The first leaf that may follow.
        expected: LeafIndex,
        /// What followed.
        found: LeafIndex,
    },
    /// A list of all leaves that ends before the tree does.
    #[error("the list of leaves below {until} is incomplete: it ends before leaf {next}")]
    Cut {
        /// The leaf after the last that was listed.
        next: LeafIndex,
        /// Where the list had to end.
        until: LeafIndex,
    },
    /// The ledger was rolled back: its tree is smaller than a cosigned one.
    #[error(
        "the ledger was rolled back: the pinned checkpoint has {pinned}, but the member offered {offered}"
    )]
    RolledBack {
        /// The checkpoint that was verified before.
        pinned: Summary,
        /// A description of the ledger's current tree.
        offered: String,
    },
    /// Two cosigned checkpoints of which neither is a prefix of the other.
    #[error("the ledger forked: the pinned checkpoint has {pinned}, but the member offered {offered}: {why}")]
    Forked {
        /// The checkpoint that was verified before.
        pinned: Summary,
        /// The checkpoint that the member offered.
        offered: Summary,
        /// Why they are inconsistent.
        why: String,
    },
}

impl EvidenceError {
    /// Whether the member serves another ledger than the trust file's. This means a wrong trust file: a
    /// member would gain nothing by such a lie.
    #[must_use]
    pub const fn is_of_another_ledger(&self) -> bool {
        matches!(self, Self::OtherLedger { .. })
    }

    /// Whether the evidence could not be decided, rather than being invalid.
    #[must_use]
    pub fn is_undecidable(&self) -> bool {
        match self {
            Self::UnknownEpoch { .. } => true,
            Self::Receipt { failure, .. } => failure.outcome == muniment_core::verify::Outcome::Undecidable,
            Self::Record { error, .. } => error.is_undecidable(),
            _ => false,
        }
    }
}
