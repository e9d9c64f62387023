//! The result of a verification: the steps that passed, the one that failed, and what is proven.

use crate::checkpoint::{Checkpoint, CheckpointBody, CosignedAt};
use crate::members::MemberList;
use crate::{Hash, LeafIndex, Stub, UnixMillis, v1};

/// How a verification ended; the exit code of `muniment verify`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// Every check passed.
    Verified,
    /// Not a file of this format.
    Malformed,
    /// A well-formed file that fails a check.
    Tampered,
    /// A valid conflict file: a bureau's key signed two contradictory checkpoints.
    Convicted,
    /// This verifier or trust file cannot decide: the file has a later format, is from another ledger, or has
    /// unknown members.
    Undecidable,
}

impl Outcome {
    /// 0 verified, 2 malformed, 3 tampered or convicted, 5 undecidable.
    #[must_use]
    pub const fn exit_code(self) -> u8 {
        match self {
            Self::Verified => 0,
            Self::Malformed => 2,
            Self::Tampered | Self::Convicted => 3,
            Self::Undecidable => 5,
        }
    }

    /// Name in reports and test vectors.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Verified => "verified",
            Self::Malformed => "malformed",
            Self::Tampered => "tampered",
            Self::Convicted => "convicted",
            Self::Undecidable => "undecidable",
        }
    }
}

/// The steps of a verification, in the order in which they are taken.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Step {
    /// The file is of a known format, in its one canonical form.
    Format,
    /// Its origin and suite match the trust file.
    Ledger,
    /// The stub is of a known version, without unknown bits.
    Stub,
    /// The record is canonical, belongs to this ledger, and matches the stub.
    Record,
    /// The stub's content digest matches the record and its index terms.
    Content,
    /// The stub is the leaf at that index of the checkpoint's tree.
    Inclusion,
    /// Every handover to an epoch that the trust file does not know is valid.
    Handover,
    /// The members of the checkpoint's epoch are known, and were in force at its size.
    Members,
    /// q bureaus of that epoch cosigned the checkpoint, and no known key's signature is invalid.
    Cosignatures,
    /// The submitter signed the record's admission, with its member's key or one bound by an earlier record.
    Admission,
    /// A conflict file: one key signed both statements.
    Conflict,
}

impl Step {
    /// Name in reports and test vectors.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Format => "format",
            Self::Ledger => "ledger",
            Self::Stub => "stub",
            Self::Record => "record",
            Self::Content => "content",
            Self::Inclusion => "inclusion",
            Self::Handover => "handover",
            Self::Members => "members",
            Self::Cosignatures => "cosignatures",
            Self::Admission => "admission",
            Self::Conflict => "conflict",
        }
    }
}

/// The step that failed, and why.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failure {
    /// The step.
    pub step: Step,
    /// The resulting outcome for the file.
    pub outcome: Outcome,
    /// What is wrong, for people.
    pub reason: String,
}

/// When the record existed, according to the receipt.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Existed {
    /// When the ledger accepted it, by the proposing member's clock.
    pub accepted_at: UnixMillis,
    /// The second, since 1970 UTC, by whose end an honest bureau had signed: the min(q, max(f, 1) + 1)-th
    /// smallest cosignature time, so that no single dishonest bureau sets it.
    pub no_later_than_s: u64,
}

impl Existed {
    /// The latest instant by which the record existed, rounded up because cosignatures have whole seconds.
    #[must_use]
    pub const fn no_later_than(&self) -> UnixMillis {
        UnixMillis(self.no_later_than_s.saturating_mul(1_000).saturating_add(999))
    }

    /// Whether the cosignatures predate the record's acceptance. Clocks differ, so the receipt stays valid.
    #[must_use]
    pub const fn contradicts_itself(&self) -> bool {
        self.no_later_than().0 < self.accepted_at.0
    }
}

/// What a verified receipt proves.
#[derive(Clone, Debug, PartialEq)]
pub struct Proven {
    /// The leaf.
    pub index: LeafIndex,
    /// Its stub.
    pub stub: Stub,
    /// Its record; none when its body is withheld or the ledger wrote it.
    pub record: Option<v1::Record>,
    /// Whether the receipt carries the record's digest only.
    pub body_withheld: bool,
    /// The record's digest.
    pub record_digest: Hash,
    /// The bureau that signed the admission: its code, or `bureau` and its number if it has no member. `None`
    /// for records that the ledger wrote.
    pub submitter: Option<String>,
    /// The leaf that bound the signing client's key; `None` if a member's node signed. The receipt does not
    /// prove that the key was still unrevoked; the cosigners attest to that.
    pub key_bound_at: Option<LeafIndex>,
    /// The checkpoint.
    pub checkpoint: CheckpointBody,
    /// The members whose cosignatures counted.
    pub members: MemberList,
    /// Whether the proof depends only on keys of an ended epoch, which may have been compromised since. This
    /// is true in two cases:
    ///
    /// - The trust file shows that the checkpoint's epoch has ended, and does not name this checkpoint as its
    ///   last.
    /// - The trust file does not know the epoch yet, so only the previous members vouch for its members.
    pub rests_on_old_keys: bool,
    /// Who cosigned, and when.
    pub cosigned: CosignedAt,
    /// When the record existed.
    pub existed: Existed,
}

/// A checkpoint that a quorum of its epoch has cosigned.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ValidCheckpoint {
    /// The checkpoint.
    pub checkpoint: Checkpoint,
    /// The members of its epoch.
    pub members: MemberList,
    /// Who cosigned, and when.
    pub cosigned: CosignedAt,
    /// As [`Proven::rests_on_old_keys`].
    pub rests_on_old_keys: bool,
}

/// The result of a verification.
#[derive(Clone, Debug, PartialEq)]
pub struct Verification {
    /// How it ended.
    pub outcome: Outcome,
    /// The steps that passed.
    pub steps: Vec<Step>,
    /// The step that failed, if any.
    pub failure: Option<Failure>,
    /// What is proven, if the outcome is [`Outcome::Verified`].
    pub proven: Option<Box<Proven>>,
}
