//! Receipts: assembled from the evidence files, and verified before they are handed out.

use muniment_core::admission::AdmissionStatement;
use muniment_core::checkpoint::Checkpoint;
use muniment_core::leaf::{Content, LeafProof};
use muniment_core::receipt::{AdmissionProof, KeyBinding, Receipt};
use muniment_core::roster::Roster;
use muniment_core::tree::TreeAt;
use muniment_core::verify::ReceiptVerifier;
use muniment_core::{LeafIndex, Suite, Tree, v1};
use muniment_state_machine::state::entities::{AdmissionKey, Certificate};
use muniment_storage::ledger::View;

use crate::alarm::AlarmCode;
use crate::apply::published::{LedgerView, ReadError};
use crate::lifecycle::Lifecycle;
use crate::notary::TreeReader;
use crate::seal::admission_proof::{ReceiptError, admission_proof};

/// A receipt that this node made and verified.
#[derive(Clone, Debug)]
pub struct ProvenReceipt {
    /// The receipt.
    pub receipt: Receipt,
    /// Its text.
    pub text: Vec<u8>,
    /// The record, decoded; none for what the ledger writes itself.
    pub record: Option<v1::Record>,
}

impl ProvenReceipt {
    /// Omits the handovers up to `trusted_epoch`. A verifier whose trust file has that epoch skips them.
    pub fn shorten(&mut self, trusted_epoch: u64) {
        let handovers = &mut self.receipt.handovers;
        let known =
            handovers.partition_point(|handover| handover.checkpoint.body.members_epoch <= trusted_epoch);

        if known > 0 {
            handovers.drain(..known);
            self.text = self.receipt.encode();
        }
    }
}

/// Assembles a receipt and verifies it. One that fails raises an alarm.
///
/// # Errors
/// [`ReceiptError`].
pub fn prove(
    (roster, verifier): (&Roster, &ReceiptVerifier),
    view: &LedgerView,
    leaf: LeafIndex,
    checkpoint: &Checkpoint,
    lifecycle: &Lifecycle,
) -> Result<ProvenReceipt, ReceiptError> {
    let receipt = assemble(roster, view, leaf, checkpoint)?;
    let text = receipt.encode();

    let verification = verifier.verify(&text);
    let Some(failure) = verification.failure else {
        let record = verification.proven.and_then(|proven| proven.record);
        return Ok(ProvenReceipt { receipt, text, record });
    };

    let reason = format!("{:?}: {}", failure.step, failure.reason);
    lifecycle
        .alarm(AlarmCode::ProofInvalid, format!("this node's proof for leaf {leaf} is invalid: {reason}"));
    Err(ReceiptError::DoesNotVerify { leaf, reason })
}

/// The receipt of a leaf, from the files of `view` and under a checkpoint that covers it.
pub(crate) fn assemble(
    roster: &Roster,
    view: &LedgerView,
    leaf: LeafIndex,
    checkpoint: &Checkpoint,
) -> Result<Receipt, ReceiptError> {
    let suite = roster.founding().suite;
    let files = &view.files;
    let admission = admission_proof(suite, files, leaf)?;
    let binding = match &admission {
        Some(admission) => binding(suite, view, leaf, admission, checkpoint)?,
        None => None,
    };

    Ok(Receipt {
        suite,
        leaf: leaf_proof(suite, files, leaf, checkpoint)?,
        admission,
        binding,
        handovers: roster.handovers_to(checkpoint.body.members_epoch).to_vec(),
        checkpoint: checkpoint.clone(),
    })
}

/// The record that bound an admission's signing key, if it is a client's. No trust file lists such keys.
fn binding(
    suite: Suite,
    view: &LedgerView,
    leaf: LeafIndex,
    admission: &AdmissionProof,
    checkpoint: &Checkpoint,
) -> Result<Option<KeyBinding>, ReceiptError> {
    let unreadable = |what: String| ReceiptError::Unreadable { leaf, what };
    let statement = AdmissionStatement::decode(&admission.statement);
    let key = statement.map_err(|error| unreadable(error.to_string()))?.public_key;
    if view.state.members().by_admission_key(&key).is_some() {
        return Ok(None);
    }

    let bound = view.state.read(|state| {
        let key = state.get::<AdmissionKey>(&key)?;
        Some(state.get::<Certificate>(&(key.bureau, key.certificate?)).map(|certificate| certificate.leaf))
    });
    let Some(bound) = bound.map_err(ReadError::from)? else { return Ok(None) };
    let bound = bound.ok_or_else(|| unreadable("the certificate of its key is not known".to_owned()))?;

    let admission = admission_proof(suite, &view.files, bound)?;
    let admission = admission.ok_or_else(|| unreadable(format!("leaf {bound} has no admission")))?;
    Ok(Some(KeyBinding { leaf: leaf_proof(suite, &view.files, bound, checkpoint)?, admission }))
}

/// A leaf as the files hold it, and its path to a checkpoint's root.
fn leaf_proof(
    suite: Suite,
    files: &View,
    leaf: LeafIndex,
    checkpoint: &Checkpoint,
) -> Result<LeafProof, ReceiptError> {
    let (blind, record) = files.record(leaf)?;
    let path = TreeAt { suite, tree: Tree::Ledger, size: checkpoint.body.size }
        .inclusion_path(&TreeReader(files), leaf)
        .map_err(|error| ReceiptError::Unreadable { leaf, what: error.to_string() })?;
    Ok(LeafProof { index: leaf, stub: files.stub(leaf)?, content: Content::Open { blind, record }, path })
}
