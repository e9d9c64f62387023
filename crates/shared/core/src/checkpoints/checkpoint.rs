//! Checkpoints: signed statements of origin, tree size and root, in the C2SP tlog-checkpoint format.

use thiserror::Error;

use crate::cosignature::{self, CosignatureError};
use crate::encoding::lines::{LineError, Lines, array_from_base64, decimal, to_base64};
use crate::members::MemberList;
use crate::note::{Line, Note, NoteError, is_origin};
use crate::signatures::HeldSignatures;
use crate::tree::TREE_SIZE_MAX;
use crate::{BureauNumber, Hash, Suite, TreeSize};

/// The text that members sign (`docs/reference/data-format.md`, "Checkpoint").
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CheckpointBody {
    /// The ledger's origin.
    pub origin: String,
    /// Number of leaves.
    pub size: TreeSize,
    /// Root of the ledger's tree.
    pub root: Hash,
    /// The ledger's suite.
    pub suite: Suite,
    /// Epoch of the members that sign.
    pub members_epoch: u64,
    /// Digest of that epoch's member list.
    pub members_digest: Hash,
}

/// A body and its signatures. [`Checkpoint::verify`] checks that they form a quorum.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Checkpoint {
    /// The signed body.
    pub body: CheckpointBody,
    /// The signature lines, in order.
    pub lines: Vec<Line>,
}

/// Which bureaus cosigned, and when.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CosignedAt {
    /// Bureau and time in seconds since 1970 UTC, ascending by bureau.
    pub times: Vec<(BureauNumber, u64)>,
    /// The time, in seconds, by which f + 1 bureaus had signed, so at least one honest bureau. At least two
    /// count unless q is 1, so that no single signer sets it.
    pub existed_no_later_than_s: u64,
}

/// Why a checkpoint is refused.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum CheckpointError {
    /// The signed note is malformed.
    #[error("checkpoint: {0}")]
    Note(#[from] NoteError),
    /// A line of the body is malformed.
    #[error("checkpoint: {0}")]
    Line(#[from] LineError),
    /// A body line that this build does not know.
    #[error("checkpoint: this build does not support line {line}: use a newer build")]
    UnknownLine {
        /// Line, from 1.
        line: usize,
    },
    /// The origin is invalid.
    #[error("checkpoint: origin {0:?} must be visible ASCII without plus, 1 to 255 bytes")]
    Origin(String),
    /// The size exceeds the maximum tree size.
    #[error("checkpoint: size {0} is over 2^62")]
    Size(TreeSize),
    /// The member list belongs to another ledger.
    #[error("the checkpoint's origin is {found:?}, but the member list's is {expected:?}")]
    OtherOrigin {
        /// The checkpoint's origin.
        found: String,
        /// The member list's origin.
        expected: String,
    },
    /// The member list is not the one that the body names.
    #[error(
        "the checkpoint's member digest for epoch {epoch} does not match the member list of epoch \
         {expected}"
    )]
    OtherMembers {
        /// The body's epoch.
        epoch: u64,
        /// The list's epoch.
        expected: u64,
    },
    /// A signature by a known key is invalid.
    #[error("checkpoint: {0}")]
    Cosignature(#[from] CosignatureError),
    /// Too few bureaus cosigned.
    #[error("checkpoint: {found} bureaus of epoch {epoch} cosigned; {needed} are needed")]
    TooFew {
        /// The epoch.
        epoch: u64,
        /// The number of bureaus with a valid cosignature.
        found: usize,
        /// The quorum.
        needed: u32,
    },
}

impl CheckpointBody {
    /// The body's text. Each line ends with a line feed.
    #[must_use]
    pub fn to_text(&self) -> String {
        let suite = match self.suite {
            Suite::Sha256 => String::new(),
            Suite::Blake3 | Suite::Sm3 => format!("suite {}\n", self.suite),
        };
        let root = to_base64(&self.root.0);
        let members = to_base64(&self.members_digest.0);
        let origin = &self.origin;
        let size = self.size;
        let epoch = self.members_epoch;
        format!("{origin}\n{size}\n{root}\n{suite}members {epoch} {members}\n")
    }

    /// Reads a body in its one canonical form.
    ///
    /// # Errors
    /// [`CheckpointError`] names the line.
    pub fn parse(text: &str) -> Result<Self, CheckpointError> {
        let mut lines = Lines::new(text.as_bytes())?;

        let origin = lines.next("the origin")?.to_owned();
        if !is_origin(&origin) {
            return Err(CheckpointError::Origin(origin));
        }

        let size = lines.next("the tree size")?;
        let size = TreeSize(lines.require(decimal(size), "the tree size, without leading zeros")?);
        if size.0 > TREE_SIZE_MAX {
            return Err(CheckpointError::Size(size));
        }

        let root = lines.next("the root hash")?;
        let root = read_hash(&lines, root)?;

        let suite = match lines.peek().and_then(|line| line.strip_prefix("suite ")) {
            None => Suite::Sha256,
            Some(name) => {
                lines.next("the suite")?;
                let known = Suite::from_name(name).filter(|suite| *suite != Suite::Sha256);
                known.ok_or_else(|| CheckpointError::UnknownLine { line: lines.line() })?
            }
        };

        let members = lines.next("members")?.strip_prefix("members ");
        let members = members.ok_or_else(|| CheckpointError::UnknownLine { line: lines.line() })?;
        let members = members.split_once(' ');
        let shape = "members, epoch and digest";
        let (epoch, digest) = lines.require(members, shape)?;
        let members_epoch = lines.require(decimal(epoch), shape)?;
        let members_digest = read_hash(&lines, digest)?;

        if lines.peek().is_some() {
            return Err(CheckpointError::UnknownLine { line: lines.line() + 1 });
        }

        Ok(Self { origin, size, root, suite, members_epoch, members_digest })
    }
}

fn read_hash(lines: &Lines<'_>, text: &str) -> Result<Hash, LineError> {
    lines.require(array_from_base64(text).map(Hash), "32 bytes in canonical base64")
}

impl Checkpoint {
    /// The note: body, blank line, signature lines.
    #[must_use]
    pub fn to_note(&self) -> String {
        Note { text: self.body.to_text(), lines: self.lines.clone() }.to_string()
    }

    /// Reads a checkpoint note.
    ///
    /// # Errors
    /// [`CheckpointError`] names the line.
    pub fn parse(note: &[u8]) -> Result<Self, CheckpointError> {
        let Note { text, lines } = Note::parse(note)?;
        Ok(Self { body: CheckpointBody::parse(&text)?, lines })
    }

    /// Sorts the signatures as receipts require: by key name, then by key ID.
    pub fn sort_lines(&mut self) {
        self.lines.sort_by(|a, b| (&a.name, a.key_id).cmp(&(&b.name, b.key_id)));
    }

    /// Whether the signatures are sorted as receipts require, with each key once.
    #[must_use]
    pub fn is_ordered(&self) -> bool {
        self.lines.is_sorted_by(|a, b| (&a.name, a.key_id) < (&b.name, b.key_id))
    }

    /// Verifies that q bureaus of the epoch that the body names cosigned it.
    ///
    /// Signatures by unknown keys are ignored, as C2SP signed-note requires.
    ///
    /// # Errors
    /// [`CheckpointError`] for a wrong origin or member list, a known key's bad signature, or no quorum.
    pub fn verify(&self, members: &MemberList) -> Result<CosignedAt, CheckpointError> {
        self.verify_once(members, &HeldSignatures::default())
    }

    /// As [`Self::verify`], but skips signatures that are already known to be valid.
    ///
    /// # Errors
    /// As [`Self::verify`].
    pub fn verify_once(
        &self,
        members: &MemberList,
        held: &HeldSignatures,
    ) -> Result<CosignedAt, CheckpointError> {
        let (epoch, expected) = (self.body.members_epoch, members.epoch);
        if epoch != expected || self.body.members_digest != members.digest(self.body.suite) {
            return Err(CheckpointError::OtherMembers { epoch, expected });
        }
        self.verify_quorum(members, held)
    }

    /// Verifies that q of `members` cosigned the body, whichever epoch it names, as a handover needs of both.
    pub(crate) fn verify_quorum(
        &self,
        members: &MemberList,
        held: &HeldSignatures,
    ) -> Result<CosignedAt, CheckpointError> {
        let body = &self.body;
        if body.origin != members.origin {
            let (found, expected) = (body.origin.clone(), members.origin.clone());
            return Err(CheckpointError::OtherOrigin { found, expected });
        }

        let mut times: Vec<(BureauNumber, u64)> = Vec::new();
        for line in &self.lines {
            if let Some(member) = members.by_cosigning_line(line) {
                let time_s = cosignature::verify_once(body, line, &member.cosigning_key, held)?;
                times.push((member.number, time_s));
            } else if let Some(key) = members.by_log_line(line).and_then(|member| member.log_key.as_ref()) {
                cosignature::verify_log_once(body, line, key, held)?;
            }
        }

        times.sort_unstable();
        times.dedup_by_key(|(number, _)| *number);
        if times.len() < usize::try_from(members.q).unwrap_or(usize::MAX) {
            return Err(CheckpointError::TooFew {
                epoch: members.epoch,
                found: times.len(),
                needed: members.q,
            });
        }

        let mut ascending: Vec<u64> = times.iter().map(|(_, time)| *time).collect();
        ascending.sort_unstable();
        let needed = members.q.min(members.f.max(1) + 1);
        let at = usize::try_from(needed - 1).expect("at most 32 members");
        let existed_no_later_than_s = ascending[at];
        Ok(CosignedAt { times, existed_no_later_than_s })
    }
}
