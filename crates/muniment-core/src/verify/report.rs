//! What a verification answers: the steps that held, the one that did not, and what is proven.

use crate::checkpoint::{Checkpoint, CheckpointBody, CosignedAt};
use crate::members::MemberList;
use crate::{Hash, LeafIndex, Stub, UnixMillis, v1};

/// How a verification ended; the exit code of `muniment verify`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// Everything that the file binds holds.
    Verified,
    /// Not a file of this format.
    Malformed,
    /// A file of this format that does not hold.
    Tampered,
    /// A conflict file that holds: a bureau's key signed two statements that can't both be honest.
    Convicted,
    /// This verifier or this trust file can't tell: it is of a later format, of another ledger, or of members unknown to it.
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
    /// It is of the trust file's ledger: origin and suite.
    Ledger,
    /// The stub is of a known version, without unknown bits.
    Stub,
    /// The record is canonical, of this ledger, and what the stub says of it holds.
    Record,
    /// The stub's content digest is that of the record and its terms.
    Content,
    /// The stub is the leaf at that index of the checkpoint's tree.
    Inclusion,
    /// Every handover to an epoch that the trust file does not know holds.
    Handover,
    /// The members of the checkpoint's epoch are known, and were in force at its size.
    Members,
    /// q bureaus of that epoch cosigned the checkpoint, and no line fails.
    Cosignatures,
    /// The submitter signed for the record: by its member's node, or by a key that an earlier record bound to it.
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
    /// What that means for the file.
    pub outcome: Outcome,
    /// What is wrong, for people.
    pub reason: String,
}

/// When the record existed, as far as the evidence says.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Existed {
    /// When the ledger accepted it, by the proposing member's clock.
    pub accepted_at: UnixMillis,
    /// The second, since 1970 UTC, by whose end a bureau that no single liar can be had signed: the min(q, max(f, 1) + 1)-th
    /// smallest cosignature time.
    pub no_later_than_s: u64,
}

impl Existed {
    /// The last instant by which the record existed: cosigners count whole seconds.
    #[must_use]
    pub const fn no_later_than(&self) -> UnixMillis {
        UnixMillis(self.no_later_than_s.saturating_mul(1_000).saturating_add(999))
    }

    /// Whether the record existed before it was accepted. Clocks differ: the receipt holds all the same.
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
    /// The bureau in whose name it was signed: its code, or `bureau` and its number if it has no member; none for records of
    /// the ledger.
    pub submitter: Option<String>,
    /// Where the ledger bound the client's key that signed; none if a member's node did. That the key was not revoked by then
    /// is attested by the cosigners and not shown.
    pub key_bound_at: Option<LeafIndex>,
    /// The checkpoint.
    pub checkpoint: CheckpointBody,
    /// The members whose cosignatures counted.
    pub members: MemberList,
    /// Whether nothing else speaks for it than keys that others may have got hold of since: those of an epoch that is over. So it is
    /// with a checkpoint of such an epoch, by the trust file, that is not the last one that the file names; and with one of an epoch
    /// that the file does not know yet, since the members before it vouch for its own.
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
    /// The steps that held.
    pub steps: Vec<Step>,
    /// The step that did not.
    pub failure: Option<Failure>,
    /// What is proven, if the outcome is [`Outcome::Verified`].
    pub proven: Option<Box<Proven>>,
}
