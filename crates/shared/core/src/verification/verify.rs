//! `muniment verify`: verifies a receipt or a conflict file against a trust file, offline.

mod cache;
mod classify;
mod report;

use std::borrow::Cow;

use cache::Cache;
pub use cache::ReceiptVerifier;
pub use report::{Existed, Failure, Outcome, Proven, Step, ValidCheckpoint, Verification};

use crate::admission::{AdmissionStatement, is_timely};
use crate::checkpoint::{Checkpoint, CheckpointBody, CosignedAt};
use crate::conflict::{Conflict, Ground};
use crate::format_8001::{self, VERIFY_ADVICE};
use crate::handover::Handover;
use crate::leaf::{CheckedLeaf, Content, LeafProof};
use crate::members::MemberList;
use crate::receipt::{AdmissionProof, KeyBinding, Receipt};
use crate::tree::TreeAt;
use crate::trust::TrustFile;
use crate::v1::record::Body;
use crate::{LeafIndex, Suite, Tree, TreeSize};

/// Verifies a receipt or a conflict file against a trust file.
#[must_use]
pub fn verify(bytes: &[u8], trust: &TrustFile) -> Verification {
    verify_cached(bytes, trust, &Cache::default())
}

/// Verifies a checkpoint against a trust file, with the handovers that lead to its epoch.
///
/// # Errors
/// The step that fails, as for a receipt.
pub fn verify_checkpoint(
    checkpoint: Checkpoint,
    handovers: &[Handover],
    trust: &TrustFile,
) -> Result<ValidCheckpoint, Failure> {
    let verifier = Verifier { trust, steps: &mut Vec::new(), cache: &Cache::default() };
    verifier.same_ledger(Step::Ledger, checkpoint.body.suite, &checkpoint.body)?;
    let epochs = verifier.epochs(handovers, &checkpoint.body)?;
    let members = verifier.members(&epochs, &checkpoint)?.clone();
    let cosigned = verifier.cosigned(&checkpoint, &members)?;
    let rests_on_old_keys = rests_on_old_keys(trust, &checkpoint.body);
    Ok(ValidCheckpoint { checkpoint, members, cosigned, rests_on_old_keys })
}

fn rests_on_old_keys(trust: &TrustFile, body: &CheckpointBody) -> bool {
    let is_newest = trust.epochs.last().is_some_and(|newest| newest.epoch == body.members_epoch);
    !is_newest && trust.last_checkpoints.get(&body.members_epoch).is_none_or(|last| last.size != body.size)
}

fn verify_cached(bytes: &[u8], trust: &TrustFile, cache: &Cache) -> Verification {
    let mut steps = Vec::new();

    let title = bytes.split(|byte| *byte == b'\n').next();
    let is_conflict =
        title.is_some_and(|title| title.starts_with(b"muniment/") && title.ends_with(b"/conflict"));
    let result = if is_conflict {
        Err(verify_conflict(bytes, trust))
    } else {
        Verifier { trust, steps: &mut steps, cache }.receipt(bytes)
    };

    match result {
        Ok(proven) => {
            Verification { outcome: Outcome::Verified, steps, failure: None, proven: Some(Box::new(proven)) }
        }
        Err(failure) => {
            Verification { outcome: failure.outcome, steps, failure: Some(failure), proven: None }
        }
    }
}

/// Always returns a failure: a valid conflict file proves only that a key misbehaved.
fn verify_conflict(bytes: &[u8], trust: &TrustFile) -> Failure {
    let conflict = match Conflict::decode(bytes).and_then(|conflict| conflict.verify().map(|()| conflict)) {
        Ok(conflict) => conflict,
        Err(error) => return Failure::of_conflict(&error),
    };

    let is_known = |list: &MemberList| {
        list.members.iter().any(|member| {
            member.cosigning_key == conflict.key || member.log_key.as_ref() == Some(&conflict.key)
        })
    };
    if !trust.epochs.iter().any(is_known) {
        let reason = format!("the trust file does not know the key {}", conflict.key);
        return Failure::new(Step::Conflict, Outcome::Undecidable, reason);
    }

    let how = match conflict.ground {
        Ground::SameSize => "signed two different checkpoints of the same size",
        Ground::Subtree { .. } => "signed two trees that differ in their common leaves",
        Ground::TimeWentBack => "signed a smaller size at a later time",
    };
    Failure::new(Step::Conflict, Outcome::Convicted, format!("the key {} {how}", conflict.key))
}

struct Verifier<'a> {
    trust: &'a TrustFile,
    steps: &'a mut Vec<Step>,
    cache: &'a Cache,
}

impl<'a> Verifier<'a> {
    fn receipt(&mut self, bytes: &[u8]) -> Result<Proven, Failure> {
        let receipt = Receipt::decode(bytes).map_err(|error| {
            let mut failure = Failure::of_receipt(&error);
            if failure.outcome == Outcome::Undecidable && format_8001::is_receipt(bytes) {
                failure.reason = format!(
                    "this is a receipt of format 8001, which this build does not read: {VERIFY_ADVICE}"
                );
            }
            failure
        })?;
        self.steps.push(Step::Format);

        let body = &receipt.checkpoint.body;
        self.same_ledger(Step::Ledger, receipt.suite, body)?;
        self.steps.push(Step::Ledger);

        let checked = receipt.leaf.check(receipt.suite, &self.trust.ledger_id);
        let leaf = checked.map_err(|error| Failure::of_leaf(&error))?;
        self.steps.extend([Step::Stub, Step::Record, Step::Content]);

        receipt.leaf.verify_inclusion(body).map_err(|error| Failure::tampered(Step::Inclusion, error))?;
        self.steps.push(Step::Inclusion);

        let epochs = self.epochs(&receipt.handovers, body)?;
        self.steps.push(Step::Handover);

        let members = self.members(&epochs, &receipt.checkpoint)?;
        self.steps.push(Step::Members);

        let cosigned = self.cosigned(&receipt.checkpoint, members)?;
        self.steps.push(Step::Cosignatures);

        let signer = self.admission(&receipt, &leaf, &epochs)?;
        self.steps.push(Step::Admission);

        let existed =
            Existed { accepted_at: leaf.stub.accepted_at, no_later_than_s: cosigned.existed_no_later_than_s };
        Ok(Proven {
            index: receipt.leaf.index,
            stub: leaf.stub,
            body_withheld: matches!(receipt.leaf.content, Content::Withheld { .. }),
            record: leaf.record,
            record_digest: leaf.record_digest,
            submitter: signer.as_ref().map(|signer| signer.bureau.clone()),
            key_bound_at: signer.and_then(|signer| signer.key_bound_at),
            members: members.clone(),
            rests_on_old_keys: rests_on_old_keys(self.trust, body),
            checkpoint: receipt.checkpoint.body,
            cosigned,
            existed,
        })
    }

    fn same_ledger(&self, step: Step, suite: Suite, body: &CheckpointBody) -> Result<(), Failure> {
        let trust = self.trust;
        let reason = if suite != trust.suite || body.suite != trust.suite {
            let found = if suite == trust.suite { body.suite } else { suite };
            format!("the receipt's suite is {found}, but the trust file's is {}", trust.suite)
        } else if body.origin != trust.origin {
            format!(
                "the receipt is for ledger {:?}, but the trust file is for {:?}",
                body.origin, trust.origin
            )
        } else {
            return Ok(());
        };

        Err(Failure::new(step, Outcome::Undecidable, reason))
    }

    /// The trust file's epochs and those that the handovers lead to, up to a checkpoint's.
    fn epochs(
        &self,
        handovers: &[Handover],
        last_body: &CheckpointBody,
    ) -> Result<Cow<'a, [MemberList]>, Failure> {
        let trust = self.trust;
        let mut epochs = Cow::from(&trust.epochs);
        let mut last = None;

        for handover in handovers {
            let body = &handover.checkpoint.body;
            let epoch = body.members_epoch;
            if last >= Some(epoch) || epoch > last_body.members_epoch {
                let reason = "handovers must ascend by epoch, up to the checkpoint's";
                return Err(Failure::tampered(Step::Handover, reason));
            }
            last = Some(epoch);

            // An epoch up to the trust file's newest needs no proof, but the receipt may have its handover.
            let newest = epochs.last().expect("a trust file has an epoch");
            if epoch <= newest.epoch {
                continue;
            }
            if newest.epoch.checked_add(1) != Some(epoch) {
                return Err(undecidable_epoch(Step::Handover, epoch, trust));
            }

            self.same_ledger(Step::Handover, body.suite, body)?;
            let new = handover.verify(newest).map_err(|error| Failure::of_handover(&error))?;
            epochs.to_mut().push(new);
        }

        Ok(epochs)
    }

    /// Returns the member list of the checkpoint's epoch, which must match the checkpoint's member digest.
    fn members<'b>(
        &self,
        epochs: &'b [MemberList],
        checkpoint: &Checkpoint,
    ) -> Result<&'b MemberList, Failure> {
        let body = &checkpoint.body;
        let refuse = |reason: String| Failure::tampered(Step::Members, reason);

        let position = epochs.iter().position(|list| list.epoch == body.members_epoch);
        let position =
            position.ok_or_else(|| undecidable_epoch(Step::Members, body.members_epoch, self.trust))?;
        let members = &epochs[position];
        let epoch = members.epoch;

        if self.cache.members_digest(members, body.suite) != body.members_digest {
            let other = format!("the checkpoint's member list differs from that of epoch {epoch}");
            let is_known = |line| {
                epochs.iter().any(|list| list.by_cosigning_line(line).or(list.by_log_line(line)).is_some())
            };
            if checkpoint.lines.iter().any(is_known) {
                return Err(refuse(format!(
                    "{other}, yet it has a signature attributed to a key in the trust file"
                )));
            }
            // Only the origin links the checkpoint to this ledger, and anyone can choose an origin.
            let reason = format!(
                "{other}, and no key in the trust file signed it: it is forged, or from another ledger with \
                 the same origin"
            );
            return Err(Failure::new(Step::Members, Outcome::Undecidable, reason));
        }

        // Revocation is by size: an epoch's keys are valid from its first size to just before the next's.
        let ended = epochs.get(position + 1).is_some_and(|next| body.size >= next.from);
        if body.size < members.from || ended {
            let size = body.size;
            return Err(refuse(format!("epoch {epoch}'s members were not in force at size {size}")));
        }

        if let Some(last) = self.trust.last_checkpoints.get(&epoch) {
            let is_fork = body.size == last.size && body.root != last.root;
            if body.size > last.size || is_fork {
                let size = last.size;
                return Err(refuse(format!("epoch {epoch} ended with another checkpoint, of size {size}")));
            }
        }

        Ok(members)
    }

    /// Verifies the checkpoint's signatures, skipping keys outside the epoch as C2SP signed-note requires.
    fn cosigned(&self, checkpoint: &Checkpoint, members: &MemberList) -> Result<CosignedAt, Failure> {
        if let Some(cosigned) = self.cache.checkpoint(checkpoint) {
            return Ok(cosigned);
        }
        let verified = checkpoint.verify_once(members, &self.cache.signatures);
        let cosigned = verified.map_err(|error| Failure::tampered(Step::Cosignatures, error))?;
        self.cache.remember_checkpoint(checkpoint, &cosigned);
        Ok(cosigned)
    }

    /// Verifies the record's admission and returns its signer; `None` if the ledger wrote the record.
    fn admission(
        &self,
        receipt: &Receipt,
        leaf: &CheckedLeaf,
        epochs: &[MemberList],
    ) -> Result<Option<Signer>, Failure> {
        let number = leaf.stub.submitter;
        let proof = match (&receipt.admission, number.0) {
            (None, 0) if receipt.binding.is_none() => return Ok(None),
            (Some(proof), 1..) => proof,
            (None, 1..) => return Err(refused("the receipt has no admission")),
            (_, 0) => return Err(refused("a record written by the ledger must not have an admission")),
        };

        let statement = self.statement(proof, leaf, receipt.suite)?;
        let in_force = in_force(epochs, receipt.leaf.index)?;
        let bureau =
            in_force.by_number(number).map_or_else(|| format!("bureau {number}"), |m| m.code.clone());

        match (in_force.by_admission_key(&statement.public_key), &receipt.binding) {
            (Some(signer), None) if signer.number == number => {
                Ok(Some(Signer { bureau, key_bound_at: None }))
            }
            (Some(_), None) => Err(refused(format!("the admission's key is not that of {bureau}'s node"))),
            (Some(_), Some(_)) => Err(refused("a node's key must not have a binding record")),
            (None, Some(binding)) => {
                self.binding(receipt, binding, &statement, leaf, epochs)?;
                Ok(Some(Signer { bureau, key_bound_at: Some(binding.leaf.index) }))
            }
            (None, None) => {
                let epoch = in_force.epoch;
                let reason = format!(
                    "the admission's key belongs to no member of epoch {epoch}, and the receipt lacks the \
                     record that binds it to {bureau}"
                );
                Err(Failure::new(Step::Admission, Outcome::Undecidable, reason))
            }
        }
    }

    /// Verifies a signed statement, and that it covers a leaf's record.
    fn statement(
        &self,
        proof: &AdmissionProof,
        leaf: &CheckedLeaf,
        suite: Suite,
    ) -> Result<AdmissionStatement, Failure> {
        let statement =
            AdmissionStatement::decode(&proof.statement).map_err(|error| Failure::of_statement(&error))?;

        if !is_timely(statement.signed_at, leaf.stub.accepted_at) {
            let (signed_at, accepted_at) = (statement.signed_at, leaf.stub.accepted_at);
            return Err(refused(format!(
                "the admission was signed at {signed_at} ms, more than two minutes from {accepted_at} ms, when the \
                 ledger accepted the record"
            )));
        }

        let tree = TreeAt { suite, tree: Tree::Admission, size: TreeSize(u64::from(statement.records)) };
        let digest = suite.leaf(Tree::Admission, &leaf.record_digest.0);
        let position = LeafIndex(u64::from(proof.position));
        tree.verify_inclusion(position, digest, &proof.path, statement.root)
            .map_err(|error| refused(format!("admission: {error}")))?;

        let signed = statement.verify_once(&self.trust.origin, &self.cache.signatures);
        signed.map_err(|error| refused(format!("admission: {error}")))?;
        Ok(statement)
    }

    /// Verifies that an earlier leaf, admitted by a member's node, bound the key of `statement` to the
    /// record's bureau. The cosigners judged the record, so they attest that the key was not revoked since.
    fn binding(
        &self,
        receipt: &Receipt,
        binding: &KeyBinding,
        statement: &AdmissionStatement,
        leaf: &CheckedLeaf,
        epochs: &[MemberList],
    ) -> Result<(), Failure> {
        let LeafProof { index, .. } = binding.leaf;
        if index >= receipt.leaf.index {
            return Err(refused("the record that binds the key does not precede this record"));
        }

        let checked = binding.leaf.check(receipt.suite, &self.trust.ledger_id);
        let bound = checked.map_err(|error| Failure::of_leaf(&error).in_step(Step::Admission))?;
        binding
            .leaf
            .verify_inclusion(&receipt.checkpoint.body)
            .map_err(|error| refused(format!("the record that binds the key: {error}")))?;

        let Some(Body::CertificateBound(body)) =
            bound.record.as_ref().and_then(|record| record.body.as_ref())
        else {
            return Err(refused(format!("leaf {index} binds no key")));
        };
        let valid = body.valid.as_ref().is_none_or(|valid| valid.contains(leaf.stub.accepted_at));

        // A bureau with a member binds its own keys; another bureau's record about it does not count. For one
        // without a member, a majority of member bureaus binds them, which the cosigners attest.
        let bureau = leaf.stub.submitter;
        let own = body.bureau == bureau.0
            && (bound.stub.submitter == bureau || in_force(epochs, index)?.by_number(bureau).is_none());
        if body.admission_key != statement.public_key || !own || !valid {
            return Err(refused(format!("leaf {index} does not bind this key to this bureau for that time")));
        }

        let signed = self.statement(&binding.admission, &bound, receipt.suite)?;
        let signer = in_force(epochs, index)?.by_admission_key(&signed.public_key);
        if signer.is_none_or(|signer| signer.number != bound.stub.submitter) {
            return Err(refused(format!(
                "leaf {index}, which binds the key, was not signed by its submitter's node"
            )));
        }

        Ok(())
    }
}

/// The bureau to which an admission attributes a record.
struct Signer {
    /// The bureau's code; its number if it has no member.
    bureau: String,
    /// The leaf that bound a client's key; none for the key of a member's node.
    key_bound_at: Option<LeafIndex>,
}

fn refused(reason: impl std::fmt::Display) -> Failure {
    Failure::tampered(Step::Admission, reason)
}

fn in_force(epochs: &[MemberList], index: LeafIndex) -> Result<&MemberList, Failure> {
    epochs.iter().rev().find(|list| list.from.0 <= index.0).ok_or_else(|| {
        let reason = format!("leaf {index} is older than the trust file's first epoch");
        Failure::new(Step::Admission, Outcome::Undecidable, reason)
    })
}

fn undecidable_epoch(step: Step, epoch: u64, trust: &TrustFile) -> Failure {
    let first = trust.epochs.first().map_or(0, |list| list.epoch);
    let last = trust.epochs.last().map_or(0, |list| list.epoch);
    let reason = format!(
        "the trust file covers epochs {first} to {last}, and no handover links them to epoch {epoch}: get a \
         newer trust file, or a receipt with the handovers"
    );
    Failure::new(step, Outcome::Undecidable, reason)
}
